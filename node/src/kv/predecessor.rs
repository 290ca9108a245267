//! Chooses the size limits for entries of the releases aaf388e and 8c82c0e, which record none.
//!
//! aaf388e executed every command, and 8c82c0e refused those beyond today's limits. Their entries
//! and their files are the same byte for byte. For nearly every entry that makes no difference. For
//! the others the operator has to say which release the cluster ran.

use std::io;
use std::str::FromStr;

use super::command::Proposal;
use super::limits::Limits;
use super::session::Admission;
use super::store::Store;

/// The release that a cluster ran before this one, if its entries do not name their limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Predecessor {
    /// aaf388e, which had no limits.
    WithoutLimits,
    /// 8c82c0e, which had today's limits.
    WithLimits,
}

impl Predecessor {
    /// Returns the error for the entry at `index`, whose effect depends on the predecessor.
    pub(crate) fn is_needed_for(index: u64) -> io::Error {
        io::Error::other(format!(
            "entry {index} of the log exceeds a size limit, and does not say which release wrote \
             it: aaf388e executed such commands, and 8c82c0e refused them. Name the release that \
             the cluster ran last, with `--upgrade-from aaf388e` or `--upgrade-from 8c82c0e`"
        ))
    }

    fn limits(self) -> Limits {
        match self {
            Self::WithoutLimits => Limits::UNNAMED,
            Self::WithLimits => Limits::CURRENT,
        }
    }
}

impl FromStr for Predecessor {
    type Err = &'static str;

    fn from_str(commit: &str) -> Result<Self, Self::Err> {
        match commit {
            "aaf388e" => Ok(Self::WithoutLimits),
            "8c82c0e" => Ok(Self::WithLimits),
            _ => Err("expected aaf388e or 8c82c0e; later releases need no flag"),
        }
    }
}

impl Store {
    /// Returns the limits for an entry that names none, or `None` if that would be a guess.
    pub(crate) fn unnamed_limits(
        &self,
        proposal: &Proposal,
        predecessor: Option<Predecessor>,
    ) -> Option<Limits> {
        // A leader of 8c82c0e kept commands that fail this check out of the log. So only aaf388e
        // can have written one.
        let writer = proposal.check().is_err().then_some(Predecessor::WithoutLimits);
        match predecessor.or(writer) {
            Some(release) => Some(release.limits()),
            None if self.depends_on_limits(proposal) => None,
            None => Some(Limits::UNNAMED),
        }
    }

    /// Whether the two releases may come to different states with this proposal.
    fn depends_on_limits(&self, proposal: &Proposal) -> bool {
        let limited = &Limits::CURRENT;
        let unlimited = &Limits::UNNAMED;
        let size_matters =
            |command| self.check_size(limited, command) != self.check_size(unlimited, command);
        match proposal {
            Proposal::Register => false,
            Proposal::Plain(command) => size_matters(command),
            Proposal::Once { session, sequence, answered, command } => {
                let admission =
                    |limits| self.sessions.admission(limits, *session, *sequence, *answered);
                match admission(limited) {
                    Admission::Execute => size_matters(command) || self.sessions.may_evict(limited),
                    other => other != admission(unlimited),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::{ANSWER_BYTES_MAX, Command, OBJECT_BYTES_MAX, Object, Step};

    /// A store with a full list, and the session 1.
    fn store() -> Store {
        let mut store = Store::default();
        store.objects.insert("full".into(), Object::List(vec![0; OBJECT_BYTES_MAX / 8]));
        store.apply(1, &Proposal::Register).unwrap();
        store
    }

    fn append(key: &str) -> Command {
        Command::Append { key: key.into(), element: 1 }
    }

    fn reads(key: &str, count: usize) -> Command {
        Command::Transaction { steps: vec![Step::Read { key: key.into() }; count] }
    }

    fn once(session: u64, sequence: u64, command: Command) -> Proposal {
        Proposal::Once { session, sequence, answered: 0, command }
    }

    #[test]
    fn command_that_only_one_release_refused_needs_the_release() {
        let store = store();
        for command in [append("full"), reads("full", 2)] {
            for proposal in [Proposal::Plain(command.clone()), once(1, 1, command)] {
                let limits = |commit: &str| store.unnamed_limits(&proposal, commit.parse().ok());
                assert_eq!(limits(""), None);
                assert_eq!(limits("aaf388e"), Some(Limits::UNNAMED));
                assert_eq!(limits("8c82c0e"), Some(Limits::CURRENT));
            }
        }
    }

    #[test]
    fn command_that_both_releases_treated_alike_needs_no_release() {
        let store = store();
        for command in [append("other"), reads("full", 1), reads("full", 200)] {
            assert!(store.unnamed_limits(&Proposal::Plain(command), None).is_some());
        }
        assert!(store.unnamed_limits(&once(7, 1, append("full")), None).is_some(), "no session");
    }

    #[test]
    fn command_that_only_aaf388e_put_into_a_log_has_no_limits() {
        let proposal = Proposal::Plain(reads("other", ANSWER_BYTES_MAX / 64 + 1));
        assert_eq!(store().unnamed_limits(&proposal, None), Some(Limits::UNNAMED));
    }

    #[test]
    fn limits_of_sessions_need_the_release_too() {
        let mut store = store();
        store.apply(2, &once(1, 1, reads("full", 1))).unwrap();
        assert_eq!(store.unnamed_limits(&once(1, 2, append("other")), None), None);

        // Up to the entry at which 8c82c0e removes a session, the states are equal.
        let mut limited = store.clone();
        for session in (3..100).step_by(2) {
            for (index, proposal) in
                [Proposal::Register, once(session, 1, reads("full", 1))].iter().enumerate()
            {
                let index = session + index as u64;
                let Some(limits) = store.unnamed_limits(proposal, None) else { return };
                store.apply_within(&limits, index, proposal).unwrap();
                limited.apply(index, proposal).unwrap();
                assert!(store == limited, "they differ at entry {index}");
            }
        }
        panic!("the answers of all sessions never reached their limit");
    }
}
