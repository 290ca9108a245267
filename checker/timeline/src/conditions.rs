//! Which nodes and links the active faults leave alone, over the time of a run.
//!
//! The harness records a `conditions` line whenever that changes
//! (`checker/base/src/nemesis/README.md`). It names what faults touch. The lines of the faults
//! themselves say which nodes did not run at all and which links were cut, and that matters, too: a
//! leader whose links are slow or lossy may stay in office and serve no client, whereas a leader
//! that is dead or isolated is replaced. So is one whose disk hangs.

mod roles;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::{Event, History, Stage};
use checker_base::nemesis::{Effect, FaultLine};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use self::roles::Roles;
pub use self::roles::non_voters;
use super::faults::{by_fault, is_disk_stall};

/// A fault that begins or ends is recorded in several lines. What they say in between lasts no
/// longer than this, in nanoseconds, and deposes no leader.
const TRANSITION_MAX: u64 = 200_000_000;
/// The most voters among which a majority is searched, because the search tries every subset.
const VOTERS_MAX: usize = 12;

/// A directed link: from, to.
type Link = (String, String);

/// What must be healthy before progress can be expected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Premise {
    /// A majority of the voters, and all links between them.
    #[default]
    Majority,
    /// One voter, and its links to and from enough others for a majority: partial connectivity.
    OneVoter,
}

/// What it means that a fault touches a node that may lead, and does not stop it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SlowLeader {
    /// It may stay in office and serve no client, so no progress can be demanded.
    Excuses,
    Ignored,
}

/// What is healthy from one moment on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct Conditions {
    /// The sets of voters of which a majority is needed each: two while members change. Nothing
    /// while it is unknown.
    voters: Option<Vec<BTreeSet<String>>>,
    /// Nodes that a fault touches.
    #[serde(default)]
    down: BTreeSet<String>,
    /// Nodes that are still starting after the heal.
    #[serde(default)]
    starting: BTreeSet<String>,
    /// Links between nodes that a fault touches.
    #[serde(default)]
    impaired: BTreeSet<Link>,
    /// Nodes whose links from or to clients a fault touches.
    #[serde(default)]
    clients_impaired: BTreeSet<String>,
    /// What the nodes do, in a system with roles.
    roles: Option<Roles>,
    /// Whether the cluster is sharded. Any two voters may then be all that a shard has.
    #[serde(default)]
    sharded: bool,
    #[serde(skip)]
    outage: Outage,
}

/// Nodes that do not run at all or whose disk hangs, and links on which nothing passes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Outage {
    stopped: BTreeSet<String>,
    cut: BTreeSet<Link>,
}

/// The conditions from a moment on, until the next period begins.
#[derive(Debug)]
pub struct Period {
    pub from: u64,
    pub conditions: Conditions,
}

/// A time in which one majority was healthy throughout.
#[derive(Debug)]
pub struct HealthyStretch {
    pub from: u64,
    pub to: u64,
    /// The healthy voters. With [`Premise::OneVoter`] the first is the one that reaches the others.
    pub voters: Vec<String>,
}

/// Reads the conditions of a run. There are none before the first `conditions` line.
/// A node that is still starting is not healthy.
pub fn periods(history: &History) -> Vec<Period> {
    let mut periods = periods_of_faults(history);
    for Period { conditions, .. } in &mut periods {
        conditions.down.append(&mut conditions.starting);
    }
    periods
}

/// Reads the conditions that faults cause. Nodes that are starting after the heal do not count as
/// down here, because that ends by itself.
pub fn periods_of_faults(history: &History) -> Vec<Period> {
    let plans = by_fault(history, Stage::Plan);
    let mut stated = None;
    let mut outages = BTreeMap::new();
    let mut periods: Vec<Period> = Vec::new();
    for event in history.nemesis() {
        match (event.f.as_str(), event.stage, event.fault.as_deref()) {
            ("conditions", ..) => {
                let read = serde_json::from_value::<Conditions>(event.value.clone());
                stated = Some(read.unwrap_or_default());
            }
            (_, Some(Stage::Done), Some(fault)) => {
                outages.insert(fault, Outage::of(event, plans.get(&Some(fault)).copied()));
            }
            (_, Some(Stage::End), Some(fault)) => drop(outages.remove(fault)),
            _ => continue,
        }

        let Some(stated) = &stated else { continue };
        let mut conditions = stated.clone();
        for outage in outages.values() {
            // A fault may have moved on to other nodes since it began.
            let stopped = outage.stopped.intersection(&stated.down).cloned();
            conditions.outage.stopped.extend(stopped);
            conditions.outage.cut.extend(outage.cut.intersection(&stated.impaired).cloned());
        }
        if periods.last().is_none_or(|last| last.conditions != conditions) {
            periods.push(Period { from: event.time, conditions });
        }
    }
    periods
}

/// Whether the system began with a single voter.
pub fn has_one_voter(history: &History) -> bool {
    let line = history.nemesis().iter().find(|event| event.f == "conditions");
    let conditions = line.and_then(|line| Conditions::deserialize(&line.value).ok());
    conditions.is_some_and(|conditions| conditions.all_voters().len() == 1)
}

/// Lists the nodes that no fault has stopped, from each moment at which that may change.
pub(crate) fn running_nodes(history: &History) -> Vec<(u64, BTreeSet<String>)> {
    let non_voters = non_voters(history);
    let running = |Period { from, conditions }: Period| {
        let all = conditions.all_voters().into_iter().chain(&non_voters);
        (from, all.filter(|node| !conditions.outage.stopped.contains(*node)).cloned().collect())
    };
    periods(history).into_iter().map(running).collect()
}

/// The conditions at a moment, if the history records any.
pub fn conditions_at(history: &History, time: u64) -> Option<Conditions> {
    let before = periods_of_faults(history).into_iter().take_while(|period| period.from <= time);
    before.last().map(|period| period.conditions)
}

/// Finds every time in which a majority was healthy throughout. None lies within another.
pub fn healthy_stretches(
    periods: &[Period],
    premise: Premise,
    slow_leader: SlowLeader,
    end: u64,
) -> Vec<HealthyStretch> {
    let is_excused = slow_leader == SlowLeader::Excuses;
    let begin = |place: usize| periods.get(place).map_or(end, |period| period.from);
    let mut stretches: Vec<HealthyStretch> = Vec::new();
    // A stretch never ends before the one that began earlier. So no period is added twice.
    let mut touched = LastTouched::default();
    let mut next = 0;
    for (first, Period { from, conditions }) in periods.iter().enumerate() {
        if next == first {
            touched.add(next, conditions);
            next += 1;
        }
        // `all` accumulates everything that faults touch during the stretch.
        let mut all = touched.since(first, conditions);
        if is_excused && conditions.leader_may_be_impaired() {
            continue;
        }
        let Some(mut voters) = all.untouched_voters(premise) else {
            continue;
        };

        // Extend the stretch while some majority stays untouched.
        while let Some(Period { conditions: new, .. }) = periods.get(next) {
            let is_brief = begin(next + 1).saturating_sub(begin(next)) <= TRANSITION_MAX;
            let may_impair_leader = || is_excused && !is_brief && new.leader_may_be_impaired();
            if new.voters != conditions.voters || may_impair_leader() {
                break;
            }
            let touches_more = all.add(new);
            if touches_more {
                let Some(healthy) = all.untouched_voters(premise) else { break };
                voters = healthy;
            }
            touched.add(next, new);
            next += 1;
        }

        if stretches.last().is_none_or(|last| last.to < begin(next)) {
            stretches.push(HealthyStretch { from: *from, to: begin(next), voters });
        }
    }
    stretches
}

/// The last period in which faults touched each node and link.
#[derive(Default)]
struct LastTouched {
    down: BTreeMap<String, usize>,
    impaired: BTreeMap<Link, usize>,
    clients_impaired: BTreeMap<String, usize>,
}

impl LastTouched {
    fn add(&mut self, place: usize, period: &Conditions) {
        self.down.extend(period.down.iter().map(|node| (node.clone(), place)));
        self.impaired.extend(period.impaired.iter().map(|link| (link.clone(), place)));
        let clients = period.clients_impaired.iter().map(|node| (node.clone(), place));
        self.clients_impaired.extend(clients);
    }

    /// Returns the conditions of a period with everything that was touched since.
    fn since(&self, first: usize, period: &Conditions) -> Conditions {
        fn after<T: Ord + Clone>(touched: &BTreeMap<T, usize>, first: usize) -> BTreeSet<T> {
            let later = touched.iter().filter(|(_, last)| **last >= first);
            later.map(|(each, _)| each.clone()).collect()
        }
        Conditions {
            voters: period.voters.clone(),
            down: after(&self.down, first),
            starting: BTreeSet::new(),
            impaired: after(&self.impaired, first),
            clients_impaired: after(&self.clients_impaired, first),
            roles: period.roles.clone(),
            sharded: period.sharded,
            outage: Outage::default(),
        }
    }
}

impl Outage {
    /// What a fault stops altogether, from the lines that say what was done and what was planned.
    fn of(done: &Event, plan: Option<&Event>) -> Self {
        let mut outage = Self::default();
        if Effect::StopsNodes.starts_with(&done.f) || plan.is_some_and(is_disk_stall) {
            let names = FaultLine::of(done).nodes().filter_map(|line| line.node());
            outage.stopped = names.map(str::to_string).collect();
        }
        if Effect::CutsLinks.starts_with(&done.f) && plan.is_some_and(|plan| !is_flapping(plan)) {
            let ends = FaultLine::of(done).cut().filter_map(|link| link.split_once("->"));
            outage.cut = ends.map(|(from, to)| (from.to_string(), to.to_string())).collect();
        }
        outage
    }
}

/// Whether the links of a partition are whole now and then.
fn is_flapping(plan: &Event) -> bool {
    !plan.value["partition"]["flapping"].is_null()
}

impl Conditions {
    /// Adds what is touched under other conditions. Returns whether that is more than before.
    fn add(&mut self, other: &Self) -> bool {
        let count = |all: &Self| all.down.len() + all.impaired.len() + all.clients_impaired.len();
        let before = count(self);
        self.down.extend(other.down.iter().cloned());
        self.impaired.extend(other.impaired.iter().cloned());
        self.clients_impaired.extend(other.clients_impaired.iter().cloned());
        count(self) > before
    }

    /// The voters on which progress rests, where it can be expected.
    fn healthy_voters(&self, premise: Premise) -> Option<Vec<String>> {
        if self.leader_may_be_impaired() {
            return None;
        }
        self.untouched_voters(premise)
    }

    /// The voters for which the premise holds, if clients can be served through some node.
    fn untouched_voters(&self, premise: Premise) -> Option<Vec<String>> {
        let voters = match premise {
            Premise::Majority => self.connected_majority(),
            Premise::OneVoter => {
                let center = self.all_voters().into_iter().find(|node| self.can_serve(node))?;
                let others = self.all_voters().into_iter().filter(|node| *node != center);
                let reached = others.filter(|node| self.is_healthy(center, node));
                Some([center].into_iter().chain(reached).cloned().collect())
            }
        };
        voters.filter(|voters| self.serves_clients(voters.iter().collect()))
    }

    /// The largest majority of healthy voters that all reach each other and clients.
    fn connected_majority(&self) -> Option<Vec<String>> {
        let mut nodes = self.all_voters();
        nodes.retain(|node| !self.down.contains(*node) && !self.clients_impaired.contains(*node));
        if nodes.len() > VOTERS_MAX {
            return None;
        }

        // Each bit of a number says whether one node is in the set.
        let sets = (1_u32..1 << nodes.len()).map(|set| {
            let members = nodes.iter().enumerate().filter(|(place, _)| set & (1 << place) != 0);
            members.map(|(_, node)| *node).collect::<Vec<_>>()
        });
        let connected = sets
            .filter(|set| self.is_majority(|node| set.contains(&node)) && self.are_connected(set));
        let largest = connected.max_by_key(Vec::len)?;
        Some(largest.into_iter().cloned().collect())
    }

    /// Whether all of these nodes reach each other over healthy links.
    fn are_connected(&self, nodes: &[&String]) -> bool {
        nodes.iter().all(|a| nodes.iter().all(|b| a == b || self.is_healthy(a, b)))
    }

    /// Whether a node that faults touch, but do not stop, may be the leader. It may keep its
    /// followers and serve no client, and no guarantee of the system is broken.
    fn leader_may_be_impaired(&self) -> bool {
        self.possible_leaders().any(|node| !self.can_serve(node))
            || !self.serves_clients(self.possible_leaders().collect())
    }

    /// The voters that can exchange messages with a majority, however slowly.
    pub(crate) fn possible_leaders(&self) -> impl Iterator<Item = &String> {
        self.all_voters().into_iter().filter(|node| self.can_lead(node))
    }

    /// Those of them whose links to clients a fault touches.
    pub fn leaders_out_of_reach(&self) -> impl Iterator<Item = &String> {
        self.possible_leaders().filter(|node| self.clients_impaired.contains(*node))
    }

    /// The nodes that a partition cuts off from a majority that could go on without them.
    pub(crate) fn minority(&self) -> BTreeSet<&str> {
        if self.outage.cut.is_empty() || self.possible_leaders().next().is_none() {
            return BTreeSet::new();
        }
        let ends = BTreeSet::from_iter(self.outage.cut.iter().flat_map(|(from, to)| [from, to]));
        let cut_off =
            ends.into_iter().filter(|node| !self.is_majority(|it| !self.is_cut(node, it)));
        cut_off.map(String::as_str).collect()
    }

    /// Whether the voters are known, and no majority of them can be expected to serve: faults touch
    /// each of them, or a node that may lead.
    pub fn leaves_no_healthy_majority(&self) -> bool {
        self.voters.is_some() && self.healthy_voters(Premise::Majority).is_none()
    }

    /// The largest majority of voters that no fault touches. Nothing if there is none.
    pub fn untouched_majority(&self) -> Option<Vec<String>> {
        self.connected_majority()
    }

    /// Whether a node runs, is ready, and has no fault of its own.
    pub fn is_up(&self, node: &str) -> bool {
        !self.down.contains(node)
    }

    /// Whether a node is up, and no fault separates it from an untouched majority.
    pub fn is_healthy_node(&self, node: &str) -> bool {
        let is_voter = self.all_voters().iter().any(|voter| *voter == node);
        let is_outside = |majority: Vec<String>| !majority.iter().any(|voter| voter == node);
        let is_separated = is_voter && self.connected_majority().is_some_and(is_outside);
        self.is_up(node) && !is_separated
    }

    /// Whether a fault touches a node or its links with a leader, so that it may never catch up.
    pub fn may_keep_behind(&self, node: &String, leader: &String) -> bool {
        node != leader && !self.is_healthy(leader, node)
    }

    /// Whether a node and one that is ahead of it are both healthy members of a working cluster.
    pub fn lets_catch_up(&self, node: &String, ahead: &String) -> bool {
        let Some(voters) = self.healthy_voters(Premise::Majority) else { return false };
        let is_healthy =
            |node: &String| voters.contains(node) || self.is_untouched_non_voter(node, &voters);
        is_healthy(node) && is_healthy(ahead)
    }

    /// Whether faults touch so many links of a leader that it may never commit.
    pub fn may_keep_from_committing(&self, leader: &String) -> bool {
        !self.impaired.is_empty()
            && !self.is_majority(|node| node == leader || self.is_healthy(leader, node))
    }

    /// Whether the voters are known and none of them could lead.
    pub fn leaves_no_leader(&self) -> bool {
        self.voters.is_some() && self.possible_leaders().next().is_none()
    }

    /// Whether a leader is stopped or isolated, while another node could take over.
    pub fn call_for_failover(&self, leader: &String) -> bool {
        !self.can_lead(leader) && self.possible_leaders().next().is_some()
    }

    /// Whether a node runs, and can exchange messages with a majority.
    fn can_lead(&self, node: &String) -> bool {
        let stopped = &self.outage.stopped;
        !stopped.contains(node)
            && self.is_majority(|other| !stopped.contains(other) && !self.is_cut(node, other))
    }

    /// Whether nothing passes between two nodes, in at least one direction.
    fn is_cut(&self, one: &str, other: &str) -> bool {
        let cut = &self.outage.cut;
        cut.contains(&(one.into(), other.into())) || cut.contains(&(other.into(), one.into()))
    }

    /// Whether no fault keeps a node from leading a majority and from serving clients.
    fn can_serve(&self, node: &String) -> bool {
        let is_touched = self.down.contains(node) || self.clients_impaired.contains(node);
        !is_touched && self.is_majority(|other| other == node || self.is_healthy(node, other))
    }

    /// Whether no fault touches the other node or the links between the two.
    fn is_healthy(&self, node: &String, other: &String) -> bool {
        let is_impaired =
            |from: &String, to: &String| self.impaired.contains(&(from.clone(), to.clone()));
        !self.down.contains(other) && !is_impaired(node, other) && !is_impaired(other, node)
    }

    /// Whether these nodes are a majority of each set of voters. Never, where the voters are
    /// unknown.
    fn is_majority(&self, has: impl Fn(&String) -> bool) -> bool {
        let Some(sets) = &self.voters else { return false };
        let is_majority = |set: &BTreeSet<String>| {
            let count = set.iter().filter(|node| has(node)).count();
            // Any two missing voters may be all that a shard has.
            let may_lack_shard = self.sharded && count + 1 < set.len();
            2 * count > set.len() && !may_lack_shard
        };
        !sets.is_empty() && sets.iter().all(is_majority)
    }

    fn all_voters(&self) -> Vec<&String> {
        let all: BTreeSet<_> = self.voters.iter().flatten().flatten().collect();
        all.into_iter().collect()
    }
}
