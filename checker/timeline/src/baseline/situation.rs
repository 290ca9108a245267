//! What the lines of the fault injector have said so far.

use std::collections::BTreeSet;

use checker_base::history::{Event, Stage};
use checker_base::nemesis::{FaultLine, Note};
use serde::Deserialize;
use serde_json::Value;

use super::Throughput;
use crate::conditions::Conditions;
use crate::leaders::Succession;
use crate::shard_leaders::ShardLeaders;

#[derive(Debug, Default)]
pub(super) struct Situation {
    are_clients_at_work: bool,
    do_clients_rest: bool,
    /// When the phase `heal` began.
    pub(super) final_heal: Option<u64>,
    /// The ids of the active faults that will end, or whose injection is under way.
    temporary_faults: BTreeSet<String>,
    permanent_faults: BTreeSet<String>,
    /// The members of the cluster that do not run, or are not ready yet.
    pub(super) down: BTreeSet<String>,
    /// All nodes that have ever been voters.
    members: BTreeSet<String>,
    /// Those of them that are no voters any more.
    removed: BTreeSet<String>,
    /// The value of the last `conditions` line.
    conditions: Value,
    /// The voters that permanent faults affect, if they leave a majority alone.
    singled_out: BTreeSet<String>,
    succession: Succession,
    /// One node, or one for each shard. Empty if no leader is known.
    leaders: BTreeSet<String>,
}

/// A change that ends a calm time, and may begin another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    /// A permanent fault has made the system another one.
    PermanentFault,
    /// The last of them has ended after all, at the event that its `until` names.
    NoPermanentFault,
    /// A node went down or came back.
    Nodes,
    /// The first writes of a guarantee have ended, which came as fast as the system took them.
    UsualLoad,
    Other,
}

/// What a node is to a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// It leads, or it is not known who does.
    Server,
    Follower,
    /// It has left the cluster, or a permanent fault has singled it out. It owes clients nothing.
    Outside,
}

impl Situation {
    pub(super) fn is_free_of_faults(&self) -> bool {
        self.are_clients_at_work && !self.do_clients_rest && self.temporary_faults.is_empty()
    }

    /// Whether only a rest of the clients keeps it from being free of faults.
    pub(super) fn only_rests(&self) -> bool {
        self.are_clients_at_work && self.do_clients_rest && self.temporary_faults.is_empty()
    }

    pub(super) fn has_permanent_fault(&self) -> bool {
        !self.permanent_faults.is_empty()
    }

    pub(super) fn role(&self, node: Option<&str>) -> Role {
        match node {
            Some(node) if self.removed.contains(node) || self.singled_out.contains(node) => {
                Role::Outside
            }
            Some(node) if !self.leaders.is_empty() && !self.leaders.contains(node) => {
                Role::Follower
            }
            _ => Role::Server,
        }
    }

    pub(super) fn note(&mut self, line: &Event) -> Option<Change> {
        if let Some(leader) = self.succession.note(line) {
            self.leaders = BTreeSet::from([leader.clone()]);
        }
        if let Some(id) = &line.fault
            && let Some(stage) = line.stage
        {
            let change = self.note_fault(id, stage, line);
            self.single_out();
            return change;
        }
        match line.f.as_str() {
            "phase" => self.note_phase(line),
            "conditions" => self.note_conditions(&line.value),
            // The clients stop here. Their last operations are the slow ones.
            Throughput::F => {
                self.are_clients_at_work = false;
                Some(Change::Other)
            }
            ShardLeaders::F => {
                self.leaders = names(&line.value).collect();
                None
            }
            _ if Note::FirstWritesEnded.is(line) => Some(Change::UsualLoad),
            // The time that a cluster has to recover begins when the operator is done.
            _ if Note::Operator.is(line) => Some(Change::Other),
            _ if Note::RestStarted.is(line) || Note::RestEnded.is(line) => {
                self.do_clients_rest = Note::RestStarted.is(line);
                Some(Change::Other)
            }
            _ => None,
        }
    }

    fn note_fault(&mut self, id: &str, stage: Stage, line: &Event) -> Option<Change> {
        if stage == Stage::Plan {
            self.temporary_faults.insert(id.into());
            return Some(Change::Other);
        }
        if stage == Stage::End {
            self.temporary_faults.remove(id);
            let was_last = self.permanent_faults.remove(id) && self.permanent_faults.is_empty();
            return Some(if was_last { Change::NoPermanentFault } else { Change::Other });
        }
        if FaultLine::of(line).forever() != Some(true) {
            return None;
        }
        self.temporary_faults.remove(id);
        self.permanent_faults.insert(id.into());
        Some(Change::PermanentFault)
    }

    fn note_phase(&mut self, line: &Event) -> Option<Change> {
        if line.value["phase"] == "heal" {
            self.final_heal = Some(line.time);
        }
        let were_at_work = self.are_clients_at_work;
        self.are_clients_at_work = matches!(line.value["phase"].as_str(), Some("drive" | "heal"));
        if self.are_clients_at_work == were_at_work { None } else { Some(Change::Other) }
    }

    fn note_conditions(&mut self, conditions: &Value) -> Option<Change> {
        // The voters are unknown while they may change.
        if let Some(sets) = conditions["voters"].as_array() {
            let voters = BTreeSet::from_iter(sets.iter().flat_map(names));
            self.members.extend(voters.iter().cloned());
            self.removed = &self.members - &voters;
        }
        self.conditions = conditions.clone();
        self.single_out();

        let unready = names(&conditions["down"]).chain(names(&conditions["starting"]));
        let down = BTreeSet::from_iter(unready.filter(|node| !self.removed.contains(node)));
        if down == self.down {
            return None;
        }
        self.down = down;
        Some(Change::Nodes)
    }

    /// How such a node fails may change with the leader, so it cannot be compared with its past.
    fn single_out(&mut self) {
        self.singled_out.clear();
        if self.has_permanent_fault()
            && self.temporary_faults.is_empty()
            && let Ok(conditions) = Conditions::deserialize(&self.conditions)
            && let Some(majority) = conditions.untouched_majority()
        {
            self.singled_out = &self.members - &BTreeSet::from_iter(majority);
        }
    }
}

fn names(list: &Value) -> impl Iterator<Item = String> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str).map(String::from)
}
