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

/// The most lines for each node. What it says afterwards is not taken down.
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
    leads: BTreeSet<u64>,
    votes: BTreeSet<(u64, String)>,
    /// How far it has the log of each leader, by term.
    has: BTreeMap<(u64, String), u64>,
    /// The content of the entries that it sent, by their terms and indexes.
    entries: BTreeMap<(u64, u64), u64>,
    /// The highest commit index that it sent in each term.
    claimed: BTreeMap<u64, u64>,
    /// The last entry of each term whose commit is taken down.
    committed: BTreeMap<u64, u64>,
    /// The highest term of a leader that it was, or that sent it something.
    latest_leader: u64,
}

impl WireTrace {
    pub(super) fn new(protocol: Protocol, nodes: impl Iterator<Item = String>) -> Self {
        let nodes = nodes.map(|name| (name, Node::default())).collect();
        Self { protocol, nodes, voters: Voters::default(), is_truncated: false }
    }

    /// Takes down a message.
    pub(super) fn take(&mut self, link: &LinkName, time: Duration, observed: &Message) {
        self.voters.take(link, observed);
        let Message { term, content, .. } = observed;
        let term = *term;
        let from = link.0.as_str();
        let to = link.1.as_str();
        for name in [from, to].into_iter().filter(|_| matches!(content, Content::Leads { .. })) {
            if let Some(node) = self.nodes.get_mut(name) {
                node.latest_leader = node.latest_leader.max(term);
            }
        }
        let Some(node) = self.nodes.get_mut(from) else { return };
        if node.lines.len() >= LINES_MAX {
            self.is_truncated = true;
            return;
        }
        let mut note = |event| node.lines.push(line(time, term, event));
        match content {
            Content::Stands if node.votes.insert((term, from.into())) => {
                note(Event::VoteGranted { candidate: from.into() });
            }
            Content::Votes if node.votes.insert((term, to.into())) => {
                note(Event::VoteGranted { candidate: to.into() });
            }
            Content::Has(index) => {
                let known = node.has.entry((term, to.into())).or_default();
                if index > known {
                    *known = *index;
                    note(Event::Acked { leader: to.into(), match_index: *index });
                }
            }
            Content::Leads { entries, commit } => {
                if node.leads.insert(term) {
                    note(Event::BecameLeader { last_index: 0, last_term: 0 });
                }
                node.appends(term, time, entries);
                // A deposed leader of hashicorp/raft may send its old term with the commit index
                // that it has from a later leader.
                if self.protocol != Protocol::HashicorpRaft || node.latest_leader == term {
                    node.commits(term, time, *commit);
                }
            }
            Content::Stands | Content::Votes | Content::Nothing => {}
        }
    }

    /// Takes down that a node went back to a lower term.
    pub(super) fn regressed(&mut self, name: &str, time: Duration, regression: Regression) {
        let node = self.nodes.get_mut(name).filter(|node| node.regressions.len() < LINES_MAX);
        if let Some(node) = node {
            node.regressions.entry(regression).or_insert(time);
        }
    }

    /// Whether a node of hashicorp/raft only gave up a candidacy. A heartbeat of the term before is
    /// handled beside the election that it has just begun, and takes it back to that term. It
    /// cannot win then, and no node has relied on its term.
    pub(super) fn is_withdrawal(&self, name: &str, Regression { from, to }: Regression) -> bool {
        let Some(node) = self.nodes.get(name) else { return false };
        let mut votes = node.votes.iter().filter(|(term, _)| *term == from.term);
        self.protocol == Protocol::HashicorpRaft
            && to == from.term - 1
            && votes.next().is_some_and(|(_, candidate)| candidate == name)
            && votes.next().is_none()
            && !node.leads.contains(&from.term)
            && !node.has.iter().any(|((term, _), index)| *term == from.term && *index > 0)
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
        let voters = voters.filter(|_| is_complete && !self.is_truncated).unwrap_or_default();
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
    /// Takes down the entries that a leader sent.
    fn appends(&mut self, term: u64, time: Duration, entries: &[Entry]) {
        for entry in entries.iter().filter(|entry| !entry.is_bootstrap) {
            let place = (entry.term, entry.index);
            if self.entries.insert(place, entry.content) != Some(entry.content) {
                let at = position(place, entry.content);
                self.lines.push(line(time, term, Event::Appended { at }));
            }
        }
    }

    /// Takes down the last entry of its own term that a leader has sent and called committed. What
    /// an earlier leader may have committed proves nothing about this one.
    fn commits(&mut self, term: u64, time: Duration, commit: u64) {
        let claimed = self.claimed.entry(term).or_default();
        *claimed = commit.max(*claimed);
        let committed = self.committed.entry(term).or_default();
        if let Some((place, content)) = self.entries.range((term, 0)..=(term, *claimed)).next_back()
            && *committed < place.1
        {
            *committed = place.1;
            self.lines.push(line(time, term, Event::Committed { at: position(*place, *content) }));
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
            lines.extend(
                [follows(from.since, from.term), follows(time, to)].map(|it| (from.term, it)),
            );
        }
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

/// The content of an entry stands for the log up to it: that is all that a message shows.
fn position((entry_term, index): (u64, u64), content: u64) -> Position {
    Position { index, entry_term, hash: Hash(content) }
}
