//! Applies committed entries and serves confirmed reads.

use super::clients::members;
use super::state::Replica;
use super::ticker::Ticker;
use crate::client::{Request, Response};
use crate::error::Error;
use crate::id::LogIndex;
use crate::kv::{Limits, Predecessor, Proposal};
use crate::raft::{Answer, Commit, ConfirmedRead, Payload, Role};
use crate::trace::{Event, Hash, Record};

/// The trace gets a state digest at every multiple of this index, and at the first entry of every
/// leader and every change of the members. All nodes use the same indexes, so that digests can be
/// compared. A digest costs time in proportion to the state, so none is computed without a trace.
const DIGEST_ENTRIES: u64 = 64;

impl Replica {
    /// Applies a committed entry, and responds to the client that proposed it.
    pub(super) fn apply(&mut self, commit: Commit) -> Result<(), Error> {
        let index = commit.entry.index;
        self.maybe_snapshot_early(index);
        match &commit.entry.payload {
            // The entry may have come from a peer. Unreadable commands have no effect on any
            // replica.
            Payload::Command(bytes) => {
                self.applied_bytes += bytes.len();
                match Proposal::from_entry(bytes) {
                    Ok((proposal, limits)) => {
                        let limits = self.limits_of(index, &proposal, limits)?;
                        let outcome = self.apply_proposal(index, &proposal, &limits);
                        if let Some(id) = commit.request {
                            self.respond(id, |_| Response::Outcome(outcome));
                        }
                    }
                    Err(error) => tracing::error!(%index, %error, "unreadable command"),
                }
            }
            Payload::Configuration(configuration) => {
                if let Some(id) = commit.request {
                    let committed = true;
                    let members = members(configuration, index, committed);
                    self.respond(id, |_| Response::Changed(members));
                }
            }
            Payload::Noop => {}
        }

        self.applied = index;
        self.idle_ticks = 0;
        let is_command = matches!(commit.entry.payload, Payload::Command(_));
        let is_digest_point = index.0.is_multiple_of(DIGEST_ENTRIES) || !is_command;
        if is_digest_point { self.trace_state() } else { Ok(()) }
    }

    /// Returns the limits of an entry. Stops the node if it could only guess them: a wrong guess
    /// would make its state differ from that of the other replicas.
    fn limits_of(
        &self,
        index: LogIndex,
        proposal: &Proposal,
        named: Limits,
    ) -> Result<Limits, Error> {
        if named != Limits::UNNAMED {
            return Ok(named);
        }
        let limits = self.store.unnamed_limits(proposal, self.predecessor);
        limits.ok_or_else(|| Error::Io(Predecessor::is_needed_for(index.0)))
    }

    /// Adds a digest of the state to the trace, unless this state has one already.
    pub(super) fn trace_state(&mut self) -> Result<(), Error> {
        if !self.trace.is_wanted() || self.digested == self.applied {
            return Ok(());
        }
        self.digested = self.applied;
        let state = Hash(self.store.digest().0);
        let event = Event::StateDigest { index: self.applied, state };
        let term = self.trace.term().unwrap_or_else(|| self.raft.term());
        self.trace.write(vec![Record { term, event }])
    }

    /// Serves a confirmed read from the store, unless it relies on a lease that has expired since.
    pub(super) fn respond_to_read(
        &mut self,
        ConfirmedRead { id, leased }: ConfirmedRead,
        ticker: &mut Ticker,
    ) {
        // The disk may have taken long since the lease was checked.
        if leased && ticker.is_due() {
            self.tick();
        }
        if leased && !self.raft.lease_holds() {
            self.respond(id, |node| node.response(Answer::ReadAbandoned));
            return;
        }

        let request = self.waiting.get(&id).map(|waiting| &waiting.request);
        let Some(Request::Query(query) | Request::QueryHere(query)) = request else { return };
        self.reads.leased += u64::from(leased);
        self.reads.followed += u64::from(!matches!(self.raft.role(), Role::Leader(_)));
        let outcome = self.store.query(query);
        self.respond(id, |_| Response::Outcome(outcome));
    }
}
