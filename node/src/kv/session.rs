//! Client sessions: remembered responses, by which a retried command is not executed again.
//!
//! Every replica removes the same sessions and responses at the same entry of the log. At most
//! [`SESSIONS_MAX`] sessions are kept; a new one replaces the least recently used. A session keeps
//! at most [`RESULTS_MAX`] responses, so clients must acknowledge them. Bytes are limited too:
//! [`Limits`] has the sizes for each session and for all. A command of a removed session is
//! refused, because it may have been executed before.
//!
//! Sessions do not expire by time. The log would have to carry the leader's clock, and a session
//! could expire while its client waits for the end of a fault.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::command::{Answer, Outcome};
use super::limits::{Limits, RESULTS_MAX, SESSIONS_MAX, SLOT_BYTES};
use super::refusal::Refusal;

/// All sessions, by id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Sessions {
    by_id: BTreeMap<u64, Session>,
    /// The size of all remembered responses. Not part of a snapshot; see [`Self::restored`].
    #[serde(skip)]
    bytes: usize,
}

/// A client session.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Session {
    /// The index of its last entry. No two sessions share one.
    used: u64,
    /// The client has acknowledged the responses to all numbers below this one.
    answered: u64,
    /// The remembered responses, by command number.
    results: BTreeMap<u64, Outcome>,
    /// The size of these responses. Not part of a snapshot.
    #[serde(skip)]
    bytes: usize,
}

/// How to treat a command of a session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Admission {
    /// Execute it.
    Execute,
    /// It was executed before, with this outcome.
    Repeated(Outcome),
    /// Do not execute it.
    Refused(Refusal),
}

impl Sessions {
    /// Opens a session. Its id is the index of this entry.
    pub(super) fn register(&mut self, index: u64) -> u64 {
        if self.by_id.len() >= SESSIONS_MAX {
            self.forget_oldest(|_| true);
        }
        self.by_id.insert(index, Session { used: index, ..Session::default() });
        index
    }

    /// Marks the session as used at `index`, removes its responses below `answered`, and returns
    /// how to treat the command.
    pub(super) fn admit(
        &mut self,
        limits: &Limits,
        id: u64,
        sequence: u64,
        answered: u64,
        index: u64,
    ) -> Admission {
        if let Some(session) = self.by_id.get_mut(&id) {
            session.used = index;
            self.bytes -= session.acknowledge(answered);
        }
        self.admission(limits, id, sequence, answered)
    }

    /// How to treat a command of a client that acknowledges the responses below `answered`.
    pub(super) fn admission(
        &self,
        limits: &Limits,
        id: u64,
        sequence: u64,
        answered: u64,
    ) -> Admission {
        let Some(session) = self.by_id.get(&id) else {
            return Admission::Refused(Refusal::NoSession);
        };
        let answered = answered.max(session.answered);
        if sequence < answered {
            return Admission::Refused(Refusal::Answered);
        }
        match session.results.get(&sequence) {
            Some(outcome) => Admission::Repeated(outcome.clone()),
            None if session.is_full(limits, answered) => {
                Admission::Refused(Refusal::Unacknowledged)
            }
            None => Admission::Execute,
        }
    }

    /// Remembers the outcome of a command.
    pub(super) fn remember(&mut self, limits: &Limits, id: u64, sequence: u64, outcome: Outcome) {
        let Some(session) = self.by_id.get_mut(&id) else { return };
        let bytes = outcome_bytes(&outcome);
        session.results.insert(sequence, outcome);
        session.bytes += bytes;
        self.bytes += bytes;
        while self.bytes > limits.sessions_bytes {
            // This session stays: it was used last, and it fits.
            self.forget_oldest(|session| session.bytes > 0);
        }
    }

    /// Whether one more response may exceed the limit of all sessions.
    pub(super) fn may_evict(&self, limits: &Limits) -> bool {
        self.bytes.saturating_add(limits.response_bytes) > limits.sessions_bytes
    }

    /// Computes the sizes after a snapshot was read.
    pub(super) fn restored(mut self) -> Self {
        for session in self.by_id.values_mut() {
            session.bytes = session.results.values().map(outcome_bytes).sum();
        }
        self.bytes = self.by_id.values().map(|session| session.bytes).sum();
        self
    }

    /// Removes the least recently used session that matches.
    fn forget_oldest(&mut self, matches: impl Fn(&Session) -> bool) {
        let candidates = self.by_id.iter().filter(|(_, session)| matches(session));
        let oldest = candidates.min_by_key(|(_, session)| session.used);
        let Some((&id, _)) = oldest else { return };
        if let Some(session) = self.by_id.remove(&id) {
            self.bytes -= session.bytes;
        }
    }
}

impl Session {
    /// Removes the responses below `answered`. Returns their size.
    fn acknowledge(&mut self, answered: u64) -> usize {
        if answered <= self.answered {
            return 0;
        }
        self.answered = answered;
        let kept = self.results.split_off(&answered);
        let forgotten = std::mem::replace(&mut self.results, kept);
        let bytes = forgotten.values().map(outcome_bytes).sum();
        self.bytes -= bytes;
        bytes
    }

    /// Whether the client must acknowledge more than the responses below `answered` before it may
    /// send more commands.
    fn is_full(&self, limits: &Limits, answered: u64) -> bool {
        let kept = || self.results.range(answered..).map(|(_, outcome)| outcome);
        kept().count() >= RESULTS_MAX
            || kept().map(outcome_bytes).sum::<usize>() >= limits.session_bytes
    }
}

fn outcome_bytes(outcome: &Outcome) -> usize {
    outcome.as_ref().map_or(SLOT_BYTES, Answer::bytes)
}
