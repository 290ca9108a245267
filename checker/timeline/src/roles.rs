//! The role that each node reported over time.

use std::collections::BTreeMap;
use std::ops::Range;

use checker_base::history::History;
use checker_base::nemesis::{NodeLine, Note};
use serde::{Deserialize, Serialize};

/// What a node responds when it is asked whether it leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    Leader,
    /// Only the reference node reports this.
    Candidate,
    NotLeader,
    NoResponse,
}

/// The changes of each node's role, in order.
pub struct Roles<'a>(BTreeMap<&'a str, Vec<(u64, Role)>>);

impl<'a> Roles<'a> {
    pub fn of(history: &'a History) -> Self {
        let mut changes = BTreeMap::<_, Vec<_>>::new();
        for line in Note::Role.lines(history) {
            if let Some(node) = line.node.as_deref()
                && let Ok(role) = Role::deserialize(NodeLine::of(line).role())
            {
                changes.entry(node).or_default().push((line.time, role));
            }
        }
        Self(changes)
    }

    /// Returns the role that each node had for most of a time.
    pub fn usual(&self, time: &Range<u64>) -> BTreeMap<&'a str, Role> {
        let of_node = |(node, changes): (&&'a str, &Vec<_>)| Some((*node, usual(changes, time)?));
        self.0.iter().filter_map(of_node).collect()
    }
}

fn usual(changes: &[(u64, Role)], time: &Range<u64>) -> Option<Role> {
    let begun = changes.partition_point(|(since, _)| *since < time.end);
    let mut lengths = BTreeMap::<Role, u64>::new();
    let mut until = time.end;
    for (since, role) in changes[..begun].iter().rev() {
        *lengths.entry(*role).or_default() += until.saturating_sub(time.start.max(*since));
        if *since <= time.start {
            break;
        }
        until = *since;
    }
    let (role, _) = lengths.into_iter().max_by_key(|(_, length)| *length)?;
    Some(role)
}
