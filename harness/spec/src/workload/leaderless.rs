//! Adapts swarm workloads and guarantees to a system without a known leader.
//!
//! They are written for any system. Where all nodes are equal, a fault that is aimed at the leader
//! or a follower hits any node, so that no rule is lost. Other workloads test a certain scenario,
//! and are refused instead.

use serde_json::Value;

use super::fault::{Cut, Fault, Shape};
use super::rule::{FaultRule, When};
use super::shape::Workload;
use super::target::Target;
use super::trigger::{Served, Trigger};

/// So many operations stand for an election: one every few seconds.
const OPERATIONS: u64 = 500;

impl Workload {
    /// Replaces the targets `leader` and `follower` and the event `leader` in a swarm workload, and
    /// notes in [`Self::adapted`] what it replaced.
    pub fn adapt_to_no_leader(&mut self) {
        if !self.swarm {
            return;
        }
        let mut targets = false;
        let mut events = false;
        for rule in &mut self.faults {
            if let When::On(trigger @ Trigger::Leader(_), _) = &mut rule.when {
                *trigger = Trigger::Operations(OPERATIONS);
                events = true;
            }
            for weighted in rule.steps.iter_mut().flat_map(|step| &mut step.faults) {
                if let Some(fault) = on_any_node(&weighted.fault) {
                    weighted.fault = fault;
                    targets = true;
                }
            }
        }
        if targets {
            self.adapted.push("`leader` and `follower` meant `any`".into());
        }
        if events {
            self.adapted.push(format!("an election meant {OPERATIONS} operations"));
        }
    }

    /// Lets guarantees wait for a write instead of an election, which no single leader shows.
    pub fn await_no_elections(&mut self) {
        let rules = self.faults.iter_mut().filter(|rule| rule.guarantee.is_some());
        for step in rules.flat_map(|rule| &mut rule.steps) {
            if let Some(event @ Trigger::Leader(_)) = &mut step.on {
                *event = Trigger::Served(Served { writes: 1, without: None });
            }
        }
    }

    /// Aims the rules of guarantees at any node. Each guarantee that this changes gets `weakness`.
    pub fn aim_guarantees_at_any_node(&mut self, weakness: Option<&str>) {
        for guarantee in &mut self.guarantees {
            for rule in &mut self.faults {
                if rule.guarantee.as_ref() == Some(&guarantee.name) && aim_at_any_node(rule) {
                    guarantee.weakness = weakness.map(String::from);
                }
            }
        }
        self.await_no_elections();
    }
}

/// Returns whether the rule was about a leader.
fn aim_at_any_node(rule: &mut FaultRule) -> bool {
    let before = rule.clone();
    let mut awaits_election = false;
    for step in &mut rule.steps {
        awaits_election |= matches!(step.on, Some(Trigger::Leader(_)));
        step.until.take_if(|event| matches!(event, Trigger::Leader(_)));
        for target in step.names.values_mut() {
            if matches!(target, Target::Leader | Target::Follower) {
                *target = Target::Any;
            }
        }
        for weighted in &mut step.faults {
            if let Fault::Partition(partition) = &mut weighted.fault {
                partition.follow = false;
                if partition.cut == Cut::Shape(Shape::LeaderWithFollower) {
                    partition.cut = Cut::Shape(Shape::Minority);
                }
            }
            if let Some(fault) = on_any_node(&weighted.fault) {
                weighted.fault = fault;
            }
        }
    }
    *rule != before || awaits_election
}

/// Returns the fault with other targets. None if it needs no leader, or cannot do without one.
fn on_any_node(fault: &Fault) -> Option<Fault> {
    if !fault.needs_leader() || fault.follows_leader() {
        return None;
    }
    let mut written = serde_json::to_value(fault).ok()?;
    let parameters = written.get_mut(fault.kind())?;
    for (key, _) in fault.targets() {
        if matches!(parameters[key].as_str(), Some("leader" | "follower")) {
            parameters[key] = Value::from("any");
        }
    }
    serde_json::from_value(written).ok().filter(|fault: &Fault| !fault.needs_leader())
}
