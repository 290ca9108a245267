//! Takes down what nodes said to each other, in the form of traces.
//!
//! It is less than a node would write: a message shows what its sender did before, not when. So the
//! lines of a node are in the order of their terms.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::time::Duration;

use checker::trace::{Event, Hash, Line, Position, TraceLine};

use super::{Entry, Message, Protocol, Says};
use crate::links::LinkName;

/// The most lines for each node. What it says afterwards is not taken down.
const LINES_MAX: usize = 1_000_000;

/// What all nodes said.
#[derive(Debug)]
pub(super) struct Said {
    protocol: Protocol,
    nodes: BTreeMap<String, Node>,
    /// Whether the voters are not all nodes, or something that they said is not taken down.
    hides_voters: bool,
}

/// What a node said.
#[derive(Debug, Default)]
struct Node {
    lines: Vec<Line>,
    /// Terms lower than one that it had said before on the same connection.
    returned: Vec<Line>,
    leads: BTreeSet<u64>,
    votes: BTreeSet<(u64, String)>,
    /// How far it has the log of each leader, by term.
    has: BTreeMap<(u64, String), u64>,
    /// Term and content of the entries that it sent.
    entries: HashMap<u64, (u64, u64)>,
    /// Its latest term as a leader, and how far it was committed then.
    committed: (u64, u64),
}

impl Said {
    pub(super) fn new(protocol: Protocol, nodes: impl Iterator<Item = String>) -> Self {
        let nodes = nodes.map(|name| (name, Node::default())).collect();
        Self { protocol, nodes, hides_voters: false }
    }

    /// Takes down a message.
    pub(super) fn take(&mut self, (from, to): &LinkName, time: Duration, said: &Message) {
        let Message { term, says, .. } = said;
        let (term, from, to) = (*term, from.as_str(), to.as_str());
        let count = self.nodes.len() as u64;
        let Some(node) = self.nodes.get_mut(from) else { return };
        if node.lines.len() >= LINES_MAX {
            self.hides_voters = true;
            return;
        }
        let mut note = |event| {
            node.lines.push(Line { time: time.as_nanos() as u64, term, event });
        };
        match says {
            Says::Stands if node.votes.insert((term, from.into())) => {
                note(Event::VoteGranted { candidate: from.into() });
            }
            Says::Votes if node.votes.insert((term, to.into())) => {
                note(Event::VoteGranted { candidate: to.into() });
            }
            Says::Has(index) => {
                let known = node.has.entry((term, to.into())).or_default();
                if index > known {
                    *known = *index;
                    note(Event::Acked { leader: to.into(), match_index: *index });
                }
            }
            Says::Leads { entries, commit } => {
                if node.leads.insert(term) {
                    note(Event::BecameLeader { last_index: 0, last_term: 0 });
                }
                node.leads(term, time, entries, *commit);
                // The first entries of etcd and Consul say who the members are.
                let changes = |entry: &Entry| entry.is_membership && entry.index > count;
                self.hides_voters |= entries.iter().any(changes);
            }
            Says::Stands | Says::Votes | Says::Nothing => {}
        }
    }

    /// Takes down that a node said a lower term than before on the same connection.
    pub(super) fn returned(&mut self, from: &str, time: Duration, term: u64) {
        let event = Event::BecameFollower { leader: None };
        if let Some(node) = self.nodes.get_mut(from) {
            node.returned.push(Line { time: time.as_nanos() as u64, term, event });
        }
    }

    /// Writes a trace for each node. It names the voters only if nothing was missed and the members
    /// stayed the same: leaders and commits would seem to lack a majority.
    pub(super) fn write(self, folder: &Path, knows_voters: bool) -> io::Result<()> {
        std::fs::create_dir_all(folder)?;
        let voters: Box<[String]> = match knows_voters && !self.hides_voters {
            true => self.nodes.keys().cloned().collect(),
            false => Box::default(),
        };
        for (name, mut node) in self.nodes {
            if self.protocol == Protocol::HashicorpRaft {
                node.forget_withdrawn_votes(&name);
            }
            let mut file = BufWriter::new(File::create(folder.join(format!("{name}.1.jsonl")))?);
            let started = Event::Started { voters: voters.clone() };
            let started = Line { time: 0, term: 0, event: started };
            for (seq, line) in [started].into_iter().chain(node.in_order()).enumerate() {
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
    /// Takes down the entries that a leader sent, and how far it is committed.
    fn leads(&mut self, term: u64, time: Duration, entries: &[Entry], commit: u64) {
        let time = time.as_nanos() as u64;
        for Entry { index, term: entry_term, content, .. } in entries.iter().copied() {
            if self.entries.insert(index, (entry_term, content)) != Some((entry_term, content)) {
                let event = Event::Appended { at: position(index, (entry_term, content)) };
                self.lines.push(Line { time, term, event });
            }
        }
        if self.committed.0 < term {
            self.committed = (term, 0);
        }
        // What an earlier leader had committed before proves nothing about this one.
        if let Some(entry) = self.entries.get(&commit)
            && entry.0 == term
            && self.committed.0 == term
            && self.committed.1 < commit
        {
            self.committed.1 = commit;
            self.lines.push(Line {
                time,
                term,
                event: Event::Committed { at: position(commit, *entry) },
            });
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

    fn in_order(mut self) -> Vec<Line> {
        self.lines.sort_by_key(|line| line.term);
        self.lines.extend(self.returned);
        self.lines
    }
}

/// The content of an entry stands for the log up to it: that is all that a message shows.
fn position(index: u64, (entry_term, content): (u64, u64)) -> Position {
    Position { index, entry_term, hash: Hash(content) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lets n1 say these things to n2 in one term, and counts the votes in its trace.
    fn votes(protocol: Protocol, all: &[Says]) -> usize {
        let mut said = Said::new(protocol, ["n1", "n2"].map(String::from).into_iter());
        for says in all.iter().cloned() {
            let message = Message { kind: None, term: 2, says, in_turn: true };
            said.take(&("n1".into(), "n2".into()), Duration::ZERO, &message);
        }
        let folder = tempfile::tempdir().unwrap();
        said.write(folder.path(), true).unwrap();
        let trace = std::fs::read_to_string(folder.path().join("n1.1.jsonl")).unwrap();
        trace.matches("\"candidate\"").count()
    }

    #[test]
    fn candidate_of_hashicorp_may_vote_for_another_one_unless_it_wins() {
        assert_eq!(votes(Protocol::HashicorpRaft, &[Says::Stands, Says::Votes]), 1);
        let leads = Says::Leads { entries: vec![], commit: 0 };
        assert_eq!(votes(Protocol::HashicorpRaft, &[Says::Stands, Says::Votes, leads]), 2);
    }
}
