//! The planted bugs of the core. The other files of this directory follow the protocol, and here a
//! node departs from it. [`Bug`] says where each bug was seen.
//!
//! Most bugs are a function of their name around a whole step: the node misreads its input, or
//! spoils the effects. A bug that breaks a rule in the middle of a step belongs to that rule, at
//! the end of this file.

use std::collections::BTreeSet;
use std::ops::Range;

use super::configuration::{Configuration, majority};
use super::core::Raft;
use super::effects::{Answer, Apply, ConfirmedRead, HardState, Input, LogWrite};
use super::log::Payload;
use super::message::{Body, Message};
use super::role::{PendingRead, Role};
use super::snapshot::SnapshotChunk;
use crate::bug::Bug;
use crate::id::{LogIndex, NodeId};
use crate::trace::Event;

impl Raft {
    /// Processes one input as a node with this bug does.
    pub(super) fn process_with(&mut self, bug: Bug, input: Input) {
        match bug {
            Bug::ConflictTailKept => self.conflict_tail_kept(input),
            Bug::DefiniteFailureLie => self.definite_failure_lie(input),
            Bug::DoubleVote => self.double_vote(input),
            Bug::DuplicateVoteCounted => self.duplicate_vote_counted(input),
            Bug::EndlessStickiness => self.endless_stickiness(input),
            Bug::Figure8 => self.figure_8(input),
            Bug::FollowerReadOnTimeout => self.follower_read_on_timeout(input),
            Bug::LeaseDrift => self.lease_drift(input),
            Bug::LocalLeaderRead => self.local_leader_read(input),
            Bug::NoNoop => self.no_noop(input),
            Bug::OldSnapshotInstalled => self.old_snapshot_installed(input),
            Bug::PrevLogUnchecked => self.prev_log_unchecked(input),
            Bug::PrevoteDeadlock => self.prevote_deadlock(input),
            Bug::ReadIndexReused => self.read_index_reused(input),
            Bug::SelfVoteNotPersisted => self.self_vote_not_persisted(input),
            Bug::SingleServerChange2015 => self.single_server_change_2015(input),
            Bug::StaleAppendTruncates => self.stale_append_truncates(input),
            Bug::StaleLogWins => self.stale_log_wins(input),
            Bug::TermAndVoteSplit => self.term_and_vote_split(input),
            Bug::TermRegresses => self.term_regresses(input),
            Bug::VoteNotPersisted => self.vote_not_persisted(input),
            Bug::WipedNodeVotes => self.wiped_node_votes(input),
            _ => self.process(input), // It breaks a rule below, or belongs to the shell.
        }
    }

    /// Forgets its vote when another candidate asks for one.
    fn double_vote(&mut self, input: Input) {
        let before = self.hard_state;
        if let Input::Message { from, message: Message { body: Body::RequestVote { .. }, .. } } =
            &input
            && before.vote != Some(*from)
        {
            self.hard_state.vote = None;
        }
        self.process(input);
        if self.hard_state == (HardState { vote: None, ..before }) {
            self.hard_state = before; // The candidate got no vote.
        }
    }

    /// Takes a repeated vote for that of another voter.
    fn duplicate_vote_counted(&mut self, mut input: Input) {
        if let Input::Message { from, message } = &mut input
            && message.body == (Body::RequestVoteReply { granted: true })
            && let Role::Candidate { votes, .. } = &self.role
            && votes.contains(from)
            && let Some(missing) = self.configuration().voters.difference(votes).next()
        {
            *from = *missing;
        }
        self.process(input);
    }

    /// Takes the log of every candidate for as good as its own.
    fn stale_log_wins(&mut self, mut input: Input) {
        if let Input::Message { message: Message { body, .. }, .. } = &mut input
            && let Body::PreVote { last_index, last_term }
            | Body::RequestVote { last_index, last_term, .. } = body
        {
            *last_index = self.log.last_index();
            *last_term = self.log.last_term();
        }
        self.process(input);
    }

    /// Drops pre-vote requests of lower terms.
    fn prevote_deadlock(&mut self, input: Input) {
        match &input {
            Input::Message { message: Message { term, body: Body::PreVote { .. } }, .. }
                if *term < self.term() => {}
            _ => self.process(input),
        }
    }

    /// Counts no ticks since the last message of a leader.
    fn endless_stickiness(&mut self, input: Input) {
        if matches!(input, Input::Tick) {
            self.ticks_since_leader = self.ticks_since_leader.saturating_sub(1);
        }
        self.process(input);
    }

    /// Writes every term without the vote.
    fn vote_not_persisted(&mut self, input: Input) {
        self.process(input);
        if let Some(written) = &mut self.effects.hard_state {
            written.vote = None;
        }
    }

    /// Writes the vote only if it is for another node.
    fn self_vote_not_persisted(&mut self, input: Input) {
        self.process(input);
        if let Some(written) = &mut self.effects.hard_state {
            written.vote = written.vote.filter(|vote| *vote != self.config.id);
        }
    }

    /// Writes a term only with a vote, or with a leader whose entries may follow: the log must not
    /// be ahead of the durable term.
    fn term_regresses(&mut self, input: Input) {
        let before = (self.term(), self.leader());
        self.process(input);
        let follows = matches!(self.role, Role::Follower { leader: Some(_) });
        if follows && (self.term(), self.leader()) != before {
            self.effects.hard_state = Some(self.hard_state);
        } else {
            self.effects.hard_state.take_if(|written| written.vote.is_none());
        }
    }

    /// Writes a term with the vote of before. The vote follows with the next entry of the log.
    fn term_and_vote_split(&mut self, input: Input) {
        let before = self.hard_state;
        self.process(input);
        if self.effects.log.iter().any(|write| matches!(write, LogWrite::Append(_))) {
            self.effects.hard_state = Some(self.hard_state);
        } else if let Some(written) = &mut self.effects.hard_state {
            written.vote = before.vote;
        }
    }

    /// Deletes the vote when the members change and this node is no voter among them.
    fn wiped_node_votes(&mut self, input: Input) {
        let before = self.configured_at();
        self.process(input);
        let votes = self.configuration().voters.contains(&self.config.id);
        if self.configured_at() != before && !votes {
            self.set_hard_state(HardState { term: self.term(), vote: None });
        }
    }

    /// Truncates the log after the previous entry of an append, without a conflict.
    fn stale_append_truncates(&mut self, input: Input) {
        if let Input::Message { from, message: Message { term, body } } = &input
            && let Body::AppendEntries { prev_index, prev_term, .. } = body
            && (*term > self.term() || *term == self.term() && !self.leads())
            && self.has_previous(*prev_index, *prev_term)
        {
            if *term > self.term() {
                self.become_follower(*term, None);
            }
            if self.leader() != Some(*from) {
                self.become_follower(*term, Some(*from));
            }
            let end = (*prev_index).max(self.commit).next();
            if end <= self.log.last_index() {
                self.truncate(end);
            }
        }
        self.process(input);
    }

    /// Reads an append as if the previous entry had the term of the own one.
    fn prev_log_unchecked(&mut self, mut input: Input) {
        if let Input::Message { message: Message { body, .. }, .. } = &mut input
            && let Body::AppendEntries { prev_index, prev_term, .. } = body
            && let Some(own_term) = self.log.term(*prev_index)
        {
            // Terms must not decrease along the log, or the node would crash.
            *prev_term = own_term.min(*prev_term);
        }
        self.process(input);
    }

    /// Reads an append as if it had the node's own entries, where those are of an earlier term.
    fn conflict_tail_kept(&mut self, mut input: Input) {
        if let Input::Message { message: Message { body, .. }, .. } = &mut input
            && let Body::AppendEntries { prev_index, prev_term, entries, .. } = body
            && self.has_previous(*prev_index, *prev_term)
        {
            for entry in entries.iter_mut().filter(|entry| entry.index > self.commit) {
                match self.log.entry(entry.index) {
                    Some(own) if own.term < entry.term => *entry = own.clone(),
                    Some(own) if own.term > entry.term => break, // The rest is truncated.
                    _ => {}
                }
            }
        }
        self.process(input);
    }

    /// Sends entries one at a time. Otherwise the empty entry of the term would travel with the
    /// entries that [`Self::may_commit`] is wrong about.
    fn figure_8(&mut self, input: Input) {
        self.config.limits.message_bytes_max = 0;
        self.config.limits.inflight_messages_max = 1;
        self.process(input);
    }

    /// Installs a snapshot of entries that are applied already. Log and commit index stay.
    fn old_snapshot_installed(&mut self, input: Input) {
        match input {
            Input::Message {
                from,
                message:
                    Message { term, body: Body::InstallSnapshot { meta, offset, chunk, done, round } },
            } if meta.last_index <= self.commit && term >= self.term() => {
                if term > self.term() {
                    self.become_follower(term, None);
                }
                self.install_old(from, SnapshotChunk { meta, offset, data: chunk, done, round });
            }
            input => self.process(input),
        }
    }

    fn install_old(&mut self, leader: NodeId, chunk: SnapshotChunk) {
        let at = chunk.meta.position();
        let round = chunk.round;
        if !self.follow(leader) {
            return;
        }
        let Some(snapshot) = self.collect(leader, chunk) else { return };
        self.trace(Event::Installed { at, log_ends: self.log.last_index() });
        self.effects.apply.push(Apply::Restore(snapshot));
        // Removes no entry, but marks the effects as standing alone, because they restore a state.
        self.effects.compact = Some(self.log.base_index().next());
        self.acknowledge(leader, at.index, round);
    }

    /// Changes the members in one step, whatever other change is in progress.
    fn single_server_change_2015(&mut self, input: Input) {
        match input {
            Input::ChangeMembers { id, voters, learners } if self.leads() => {
                match self.check_members(&voters, &learners) {
                    Ok(()) => {
                        self.append_final(self.configuration().with(voters, learners), Some(id));
                    }
                    Err(refusal) => self.respond(id, Answer::Refused(refusal)),
                }
            }
            input => self.process(input),
        }
    }

    /// Reports the writes of a lost leadership as failed.
    fn definite_failure_lie(&mut self, input: Input) {
        let change = match &self.role {
            Role::Leader(leadership) => leadership.change,
            _ => None,
        };
        self.process(input);
        for (id, answer) in &mut self.effects.answers {
            if *answer == Answer::OutcomeUnknown && Some(*id) != change {
                *answer = Answer::NotLeader { leader: None };
            }
        }
    }

    /// Confirms a leader's reads without asking anybody.
    fn local_leader_read(&mut self, input: Input) {
        match input {
            Input::Read { id, .. } if self.leads() => {
                self.effects.reads.push(ConfirmedRead { id, leased: false });
            }
            input => self.process_without_check_quorum(input),
        }
    }

    /// Counts the lease from the responses, with a clock that is ten times too slow.
    fn lease_drift(&mut self, input: Input) {
        self.config.lease_ticks = Some(10 * self.config.election_timeout_ticks.end);
        if let Role::Leader(leadership) = &mut self.role {
            leadership.rounds_began.values_mut().for_each(|began| *began = leadership.ticks);
        }
        self.process_without_check_quorum(input);
    }

    /// Keeps a leader from stepping down when it has no majority.
    fn process_without_check_quorum(&mut self, input: Input) {
        let end = self.config.election_timeout_ticks.end;
        if self.leads() && matches!(input, Input::Tick) {
            self.config.election_timeout_ticks.end = u32::MAX;
        }
        self.process(input);
        self.config.election_timeout_ticks.end = end;
    }

    /// Lets all reads wait for the round of the first one.
    fn read_index_reused(&mut self, input: Input) {
        self.process(input);
        if let Role::Leader(leadership) = &mut self.role
            && let Some(first) = leadership.pending_reads.first().copied()
        {
            leadership.pending_reads.iter_mut().for_each(|read| read.round = first.round);
        }
    }

    /// Responds to reads at the commit index that a new leader knows. See also
    /// [`Self::append_noop`].
    fn no_noop(&mut self, input: Input) {
        self.process(input);
        if let Role::Leader(leadership) = &mut self.role {
            let known = |read: &mut PendingRead| read.read_index = read.read_index.min(self.commit);
            leadership.pending_reads.iter_mut().for_each(known);
            self.maybe_confirm_reads();
        }
    }

    /// Responds to the forwarded reads that time out with this tick.
    fn follower_read_on_timeout(&mut self, input: Input) {
        if matches!(input, Input::Tick) {
            let late = self.forwarded.extract_if(.., |_, read| read.ticks_left == 1);
            let reads = late.map(|(id, _)| ConfirmedRead { id, leased: false });
            self.effects.reads.extend(reads);
        }
        self.process(input);
    }
}

/// The rules that some bugs break in the middle of a step.
impl Raft {
    /// The highest number that a majority of the voters has reached.
    pub(super) fn agreed(&self, reached: impl Fn(NodeId) -> u64) -> u64 {
        let members = self.configuration();
        match self.config.bug {
            Some(Bug::MinorityQuorum) => members.agreed(|nodes| (nodes / 2).max(1), reached),
            Some(Bug::ChangeUnderPartition) => {
                let new = Configuration { outgoing: BTreeSet::new(), ..members.clone() };
                new.agreed(majority, reached)
            }
            _ => members.agreed(majority, reached),
        }
    }

    /// The last index that a majority of the voters has in its log.
    pub(super) fn replicated(&self, matched: impl Fn(NodeId) -> u64) -> LogIndex {
        if self.config.bug != Some(Bug::LearnerCounts) {
            return LogIndex(self.agreed(matched));
        }
        let needed = majority(self.configuration().voters.len());
        let mut indexes: Vec<_> = self.configuration().members().into_iter().map(matched).collect();
        indexes.sort_unstable_by(|a, b| b.cmp(a));
        LogIndex(indexes[needed - 1])
    }

    /// Whether a leader may commit an entry that a majority has: only one of its own term (5.4.2).
    pub(super) fn may_commit(&self, index: LogIndex) -> bool {
        self.log.term(index) == Some(self.term()) || self.config.bug == Some(Bug::Figure8)
    }

    /// Appends the entry with which a new leader commits those of earlier terms.
    pub(super) fn append_noop(&mut self) {
        match self.config.bug {
            Some(Bug::NoNoop) => self.start_round(),
            _ => self.append_and_replicate(Payload::Noop),
        }
    }

    /// Chooses the length of an election timeout.
    pub(super) fn choose_election_timeout(&mut self) -> u32 {
        let Range { start, end } = self.config.election_timeout_ticks;
        match self.config.bug {
            Some(Bug::FixedElectionTimeout) => start,
            _ => self.random.between(start, end),
        }
    }
}
