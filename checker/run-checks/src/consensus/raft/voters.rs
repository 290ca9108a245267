//! The voters of a node's latest configuration, and majorities of them (Raft, 6).
//!
//! A node uses the latest configuration in its log, committed or not. During a joint change, a
//! decision needs a majority of the old voters and one of the new voters.

use std::fmt;

use checker_base::trace::Event;

/// The voters that a node uses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Voters<'a> {
    /// Empty if the trace does not name them.
    pub(super) voters: &'a [String],
    /// The old voters during a joint change, else empty.
    pub(super) outgoing: &'a [String],
}

impl<'a> Voters<'a> {
    /// Takes the next event of the node's trace.
    pub(super) fn follow(&mut self, event: &'a Event) {
        match event {
            Event::Started { voters } | Event::Restarted { voters, .. } => {
                *self = Self { voters, outgoing: &[] };
            }
            Event::Configured { voters, outgoing, .. } => *self = Self { voters, outgoing },
            _ => {}
        }
    }

    /// Whether the trace does not name the voters.
    pub(super) fn are_unknown(self) -> bool {
        self.voters.is_empty()
    }

    /// Whether old and new voters decide together.
    pub(super) fn are_joint(self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Returns the set of voters in which fewer than a majority agree, if there is one.
    pub(super) fn without_majority(self, agrees: impl Fn(&'a str) -> bool) -> Option<&'a [String]> {
        let lacks = |voters: &&'a [String]| {
            let agreeing = voters.iter().filter(|voter| agrees(voter)).count();
            !voters.is_empty() && agreeing <= voters.len() / 2
        };
        [self.voters, self.outgoing].into_iter().find(lacks)
    }
}

impl fmt::Display for Voters<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.voters.join(", "))?;
        match self.outgoing {
            [] => Ok(()),
            outgoing => write!(f, " and {}", outgoing.join(", ")),
        }
    }
}
