//! Records the messages between nodes as traces.
//!
//! It is less than a node would write: a message shows what its sender did before, not when. So the
//! lines of a node are in the order of their terms, except where messages prove another (`terms`).

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::time::Duration;

use checker::trace::{Event, Hash, Line, Position, TraceLine};

use super::terms::Regression;
use super::voters::Voters;
use super::{Content, Entry, Message, Protocol};
use crate::LinkName;

/// The most lines for each node. Its later messages are not recorded.
const LINES_MAX: usize = 1_000_000;

/// The wire traces of all nodes.
#[derive(Debug)]
pub(super) struct WireTrace {
    protocol: Protocol,
    nodes: BTreeMap<String, Node>,
    voters: Voters,
    /// Whether a node sent more than is recorded.
    is_truncated: bool,
}

/// The wire trace of a node.
#[derive(Debug, Default)]
struct Node {
    lines: Vec<Line>,
    /// When it was first seen to have gone back from one term to another.
    regressions: BTreeMap<Regression, Duration>,
    /// The terms in which it led.
    leads: BTreeSet<u64>,
    /// Its votes, each as term and candidate.
    votes: BTreeSet<(u64, String)>,
    /// How far it has the log of each leader, by term.
    has: BTreeMap<(u64, String), u64>,
    /// The content of the entries that it sent, by their terms and indexes.
    entries: BTreeMap<(u64, u64), u64>,
    /// The highest commit index that it sent in each term.
    claimed: BTreeMap<u64, u64>,
    /// The last entry of each term whose commit is recorded.
    committed: BTreeMap<u64, u64>,
    /// The highest term of a leader that it was, or that sent it something.
    latest_leader: u64,
}

impl WireTrace {
    pub(super) fn new(protocol: Protocol, nodes: impl Iterator<Item = String>) -> Self {
        let nodes = nodes.map(|name| (name, Node::default())).collect();
        Self { protocol, nodes, voters: Voters::default(), is_truncated: false }
    }

    /// Records what a message proves about its sender.
    pub(super) fn take(&mut self, link: &LinkName, time: Duration, observed: &Message) {
        self.voters.take(link, observed);
        let Message { term, content, .. } = observed;
        let term = *term;
        let (from, to) = link;
        let from = from.as_str();
        let to = to.as_str();

        if matches!(content, Content::Leads { .. }) {
            for name in [from, to] {
                if let Some(node) = self.nodes.get_mut(name) {
                    node.latest_leader = node.latest_leader.max(term);
                }
            }
        }

        // Record each fact only the first time that a message shows it.
        let Some(node) = self.nodes.get_mut(from) else { return };
        if node.lines.len() >= LINES_MAX {
            self.is_truncated = true;
            return;
        }
        let mut note = |event| node.lines.push(line(time, term, event));
        match content {
            Content::Stands | Content::Votes => {
                // A candidate votes for itself.
                let candidate = if matches!(content, Content::Stands) { from } else { to };
                let is_new = node.votes.insert((term, candidate.into()));
                if is_new {
                    note(Event::VoteGranted { candidate: candidate.into() });
                }
            }
            Content::Has(index) => {
                let known = node.has.entry((term, to.into())).or_default();
                if index > known {
                    *known = *index;
                    note(Event::Acked { leader: to.into(), match_index: *index });
                }
            }
            Content::Leads { entries, commit } => {
                let is_new = node.leads.insert(term);
                if is_new {
                    note(Event::BecameLeader { last_index: 0, last_term: 0 });
                }
                node.record_entries(term, time, entries);
                // A deposed leader of hashicorp/raft may send its old term with the commit index
                // that it has from a later leader.
                if self.protocol != Protocol::HashicorpRaft || node.latest_leader == term {
                    node.record_commit(term, time, *commit);
                }
            }
            Content::Nothing => {}
        }
    }

    /// Records that a node went back to a lower term.
    pub(super) fn regressed(&mut self, name: &str, time: Duration, regression: Regression) {
        let Some(node) = self.nodes.get_mut(name) else { return };
        if node.regressions.len() < LINES_MAX {
            node.regressions.entry(regression).or_insert(time);
        }
    }

    /// Whether a node of hashicorp/raft only gave up a candidacy. A heartbeat of the term before is
    /// handled beside the election that it has just begun, and takes it back to that term. It
    /// cannot win then, and no node has relied on its term.
    pub(super) fn is_withdrawal(&self, name: &str, regression: Regression) -> bool {
        let Regression { from, to } = regression;
        let Some(node) = self.nodes.get(name) else { return false };
        if self.protocol != Protocol::HashicorpRaft || to != from.term - 1 {
            return false;
        }

        let mut votes = node.votes.iter().filter(|(term, _)| *term == from.term);
        let voted_for_itself = votes.next().is_some_and(|(_, candidate)| candidate == name);
        let voted_again = votes.next().is_some();
        if !voted_for_itself || voted_again {
            return false;
        }

        let has_led = node.leads.contains(&from.term);
        let has_acknowledged =
            node.has.iter().any(|((term, _), index)| *term == from.term && *index > 0);
        !has_led && !has_acknowledged
    }

    /// Whether a leader sent an entry that changes the members.
    pub(super) fn has_member_changes(&self) -> bool {
        self.voters.changed_in().is_some()
    }

    /// Writes a trace for each node. It names the voters only if nothing was missed, and until the
    /// members change: leaders and commits would seem to lack a majority.
    pub(super) fn write(self, directory: &Path, is_complete: bool) -> io::Result<()> {
        std::fs::create_dir_all(directory)?;
        let voters = self.voters.initial(self.protocol);
        let has_all_messages = is_complete && !self.is_truncated;
        let voters = match voters {
            Some(voters) if has_all_messages => voters,
            _ => Default::default(),
        };
        for (name, mut node) in self.nodes {
            if self.protocol == Protocol::HashicorpRaft {
                node.forget_withdrawn_votes(&name);
            }
            let mut file = BufWriter::new(File::create(directory.join(format!("{name}.1.jsonl")))?);
            let started = Event::Started { voters: voters.clone() };
            let started = Line { time: 0, term: 0, event: started };
            let lines = node.in_order(self.voters.changed_in());
            for (seq, line) in [started].into_iter().chain(lines).enumerate() {
                let line = TraceLine { node: name.clone(), incarnation: 1, seq: seq as u64, line };
                serde_json::to_writer(&mut file, &line)?;
                file.write_all(b"\n")?;
            }
            file.flush()?;
        }
        Ok(())
    }
}

impl Node {
    /// Records the entries that a leader sent.
    fn record_entries(&mut self, term: u64, time: Duration, entries: &[Entry]) {
        for entry in entries.iter().filter(|entry| !entry.is_bootstrap) {
            let known = self.entries.insert((entry.term, entry.index), entry.content);
            if known != Some(entry.content) {
                let at = position(entry.term, entry.index, entry.content);
                self.lines.push(line(time, term, Event::Appended { at }));
            }
        }
    }

    /// Records the last entry of its own term that a leader has sent and called committed. What
    /// an earlier leader may have committed proves nothing about this one.
    fn record_commit(&mut self, term: u64, time: Duration, commit: u64) {
        let claimed = self.claimed.entry(term).or_default();
        *claimed = commit.max(*claimed);
        let committed = self.committed.entry(term).or_default();
        let last_committed = self.entries.range((term, 0)..=(term, *claimed)).next_back();
        if let Some((&(entry_term, index), &content)) = last_committed
            && *committed < index
        {
            *committed = index;
            let at = position(entry_term, index, content);
            self.lines.push(line(time, term, Event::Committed { at }));
        }
    }

    /// Forgets its own vote in terms in which it voted for another node, unless it led them. A
    /// candidate of hashicorp/raft asks for votes before it stores its own, and gives up if that
    /// fails.
    fn forget_withdrawn_votes(&mut self, name: &str) {
        let for_others = self.votes.iter().filter(|(_, candidate)| candidate != name);
        let terms = for_others.map(|(term, _)| *term);
        let withdrawn: BTreeSet<_> = terms.filter(|term| !self.leads.contains(term)).collect();
        self.lines.retain(|line| match &line.event {
            Event::VoteGranted { candidate } if **candidate == *name => {
                !withdrawn.contains(&line.term)
            }
            _ => true,
        });
    }

    /// Returns its lines by term. A regression is a line of the higher term with one of the lower
    /// term behind it. From the term `changed_in` on, a configuration without voters applies.
    fn in_order(self, changed_in: Option<u64>) -> Vec<Line> {
        let mut lines: Vec<_> = self.lines.into_iter().map(|line| (line.term, line)).collect();
        for (Regression { from, to }, time) in self.regressions {
            let follows = |time, term| line(time, term, Event::BecameFollower { leader: None });
            lines.push((from.term, follows(from.since, from.term)));
            lines.push((from.term, follows(time, to)));
        }
        // The sort is stable, so the two lines of a regression stay together.
        lines.sort_by_key(|(term, _)| *term);
        let first = lines.partition_point(|(term, _)| changed_in.is_none_or(|it| *term < it));
        if let Some((term, Line { time, .. })) = lines.get(first) {
            let event =
                Event::Configured { voters: [].into(), outgoing: [].into(), learners: [].into() };
            lines.insert(first, (*term, Line { time: *time, term: *term, event }));
        }
        lines.into_iter().map(|(_, line)| line).collect()
    }
}

fn line(time: Duration, term: u64, event: Event) -> Line {
    Line { time: time.as_nanos() as u64, term, event }
}

/// Builds the position of an entry. The trace of the reference node has a hash of the whole log up
/// to the entry. A message shows only the entry, so the hash of its content is used instead.
fn position(entry_term: u64, index: u64, content: u64) -> Position {
    Position { index, entry_term, hash: Hash(content) }
}
