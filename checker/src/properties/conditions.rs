//! Which nodes and links the faults in force leave alone, over the time of a run.
//!
//! The harness records a `conditions` line whenever that changes (`docs/formats.md`). It names what
//! faults touch. The lines of the faults themselves say which nodes did not run at all and which
//! links were cut, and that matters, too: a leader whose links are slow or lossy may stay in office
//! and serve nobody, whereas a leader that is dead or cut off is replaced.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::faults_effective::by_fault;
use crate::history::{Event, History, Stage};
use crate::nemesis::Effect;

/// A fault that begins or ends is recorded in several lines. What they say in between lasts no
/// longer than this, in nanoseconds, and deposes no leader.
const TRANSITION_MAX: u64 = 200_000_000;
/// With more voters no majority is looked for: every set of them is tried.
const VOTERS_MAX: usize = 12;

/// A directed link: from, to.
type Link = (String, String);

/// What must be healthy before progress can be expected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Premise {
    /// A majority of the voters, and all links between them.
    #[default]
    Majority,
    /// One voter, and its links to and from enough others for a majority: partial connectivity.
    OneVoter,
}

/// What is healthy from one moment on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub(super) struct Conditions {
    /// The sets of voters of which a majority is needed each: two while members change. Nothing
    /// while it is unknown.
    voters: Option<Vec<BTreeSet<String>>>,
    /// Nodes that a fault touches.
    #[serde(default)]
    down: BTreeSet<String>,
    /// Links between nodes that a fault touches.
    #[serde(default)]
    impaired: BTreeSet<Link>,
    /// Nodes whose links from or to clients a fault touches.
    #[serde(default)]
    clients_impaired: BTreeSet<String>,
    #[serde(skip)]
    outage: Outage,
}

/// Nodes that do not run at all, and links on which nothing passes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Outage {
    stopped: BTreeSet<String>,
    cut: BTreeSet<Link>,
}

/// The conditions from a moment on, until the next period begins.
#[derive(Debug)]
pub(super) struct Period {
    pub(super) from: u64,
    pub(super) conditions: Conditions,
}

/// A time in which one majority was healthy throughout.
#[derive(Debug)]
pub(super) struct HealthyStretch {
    pub(super) from: u64,
    pub(super) to: u64,
    /// The healthy voters. With [`Premise::OneVoter`] the first is the one that reaches the others.
    pub(super) voters: Vec<String>,
}

/// Reads the conditions of a run. There are none before the first `conditions` line.
pub(super) fn periods(history: &History) -> Vec<Period> {
    let plans = by_fault(history, Stage::Plan);
    let (mut stated, mut outages) = (None, BTreeMap::new());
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

/// The conditions at a moment. Older recordings do not tell them.
pub(super) fn conditions_at(history: &History, time: u64) -> Option<Conditions> {
    let before = periods(history).into_iter().take_while(|period| period.from <= time);
    before.last().map(|period| period.conditions)
}

/// Finds every time in which a majority was healthy throughout. None lies within another.
pub(super) fn healthy_stretches(
    periods: &[Period],
    premise: Premise,
    end: u64,
) -> Vec<HealthyStretch> {
    let begin = |place: usize| periods.get(place).map_or(end, |period| period.from);
    let mut stretches: Vec<HealthyStretch> = Vec::new();
    // A stretch never ends before the one that began earlier. So no period is added twice.
    let (mut touched, mut next) = (LastTouched::default(), 0);
    for (first, Period { from, conditions }) in periods.iter().enumerate() {
        if next == first {
            touched.add(next, conditions);
            next += 1;
        }
        let mut all = touched.since(first, conditions);
        let healthy = all.untouched_voters(premise);
        let Some(mut voters) = healthy.filter(|_| !conditions.leader_may_be_impaired()) else {
            continue;
        };
        while let Some(Period { conditions: new, .. }) = periods.get(next) {
            let is_brief = begin(next + 1).saturating_sub(begin(next)) <= TRANSITION_MAX;
            if new.voters != conditions.voters || !is_brief && new.leader_may_be_impaired() {
                break;
            }
            if all.add(new) {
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
            impaired: after(&self.impaired, first),
            clients_impaired: after(&self.clients_impaired, first),
            outage: Outage::default(),
        }
    }
}

impl Outage {
    /// What a fault stops altogether, from the lines that say what was done and what was planned.
    fn of(done: &Event, plan: Option<&Event>) -> Self {
        let mut outage = Self::default();
        if Effect::StopsNodes.starts_with(&done.f) {
            let nodes = done.value["nodes"].as_array().into_iter().flatten();
            let names = nodes.filter_map(|node| node["node"].as_str());
            outage.stopped = names.map(str::to_string).collect();
        }
        if Effect::CutsLinks.starts_with(&done.f) && plan.is_some_and(|plan| !is_flapping(plan)) {
            let links = done.value["cut"].as_array().into_iter().flatten();
            let ends = links.filter_map(|link| link.as_str()?.split_once("->"));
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
        self.untouched_voters(premise).filter(|_| !self.leader_may_be_impaired())
    }

    /// The voters for which the premise holds.
    fn untouched_voters(&self, premise: Premise) -> Option<Vec<String>> {
        match premise {
            Premise::Majority => self.connected_majority(),
            Premise::OneVoter => {
                let center = self.all_voters().into_iter().find(|node| self.can_serve(node))?;
                let others = self.all_voters().into_iter().filter(|node| *node != center);
                let reached = others.filter(|node| self.is_healthy(center, node));
                Some([center].into_iter().chain(reached).cloned().collect())
            }
        }
    }

    /// The largest majority of healthy voters that all reach each other and clients.
    fn connected_majority(&self) -> Option<Vec<String>> {
        let mut nodes = self.all_voters();
        nodes.retain(|node| !self.down.contains(*node) && !self.clients_impaired.contains(*node));
        if nodes.len() > VOTERS_MAX {
            return None;
        }
        let sets = (1_u32..1 << nodes.len()).map(|set| {
            let members = nodes.iter().enumerate().filter(|(place, _)| set & (1 << place) != 0);
            members.map(|(_, node)| *node).collect::<Vec<_>>()
        });
        let connected = sets.filter(|set| {
            self.is_majority(|node| set.contains(&node))
                && set.iter().all(|a| set.iter().all(|b| a == b || self.is_healthy(a, b)))
        });
        let largest = connected.max_by_key(Vec::len)?;
        Some(largest.into_iter().cloned().collect())
    }

    /// Whether a node that faults touch, but do not stop, may be the leader. It may keep its
    /// followers and serve nobody, and no promise of the system is broken.
    fn leader_may_be_impaired(&self) -> bool {
        self.possible_leaders().any(|node| !self.can_serve(node))
    }

    /// The voters that can exchange messages with a majority, however slowly.
    pub(super) fn possible_leaders(&self) -> impl Iterator<Item = &String> {
        self.all_voters().into_iter().filter(|node| self.can_lead(node))
    }

    /// Whether the voters are known, and no majority of them can be expected to serve: faults touch
    /// each of them, or a node that may lead.
    pub(super) fn leaves_no_healthy_majority(&self) -> bool {
        self.voters.is_some() && self.healthy_voters(Premise::Majority).is_none()
    }

    /// The largest majority of voters that no fault touches. Nothing if there is none.
    pub(super) fn untouched_majority(&self) -> Option<Vec<String>> {
        self.untouched_voters(Premise::Majority)
    }

    /// Whether a fault touches a node or its links with a leader, so that it may never catch up.
    pub(super) fn may_keep_behind(&self, node: &String, leader: &String) -> bool {
        node != leader && !self.is_healthy(leader, node)
    }

    /// Whether faults touch so many links of a leader that it may never commit.
    pub(super) fn may_keep_from_committing(&self, leader: &String) -> bool {
        !self.impaired.is_empty()
            && !self.is_majority(|node| node == leader || self.is_healthy(leader, node))
    }

    /// Whether the voters are known and none of them could lead.
    pub(super) fn leaves_no_leader(&self) -> bool {
        self.voters.is_some() && self.possible_leaders().next().is_none()
    }

    fn can_lead(&self, node: &String) -> bool {
        let Outage { stopped, cut } = &self.outage;
        let is_cut = |from: &String, to: &String| cut.contains(&(from.clone(), to.clone()));
        !stopped.contains(node)
            && self.is_majority(|other| {
                let is_apart = is_cut(node, other) || is_cut(other, node);
                other == node || !stopped.contains(other) && !is_apart
            })
    }

    /// Whether no fault keeps a node from leading a majority and from serving clients.
    fn can_serve(&self, node: &String) -> bool {
        !self.down.contains(node)
            && !self.clients_impaired.contains(node)
            && self.is_majority(|other| other == node || self.is_healthy(node, other))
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
        self.voters.as_ref().is_some_and(|sets| {
            let is_majority = |set: &BTreeSet<String>| {
                2 * set.iter().filter(|node| has(node)).count() > set.len()
            };
            !sets.is_empty() && sets.iter().all(is_majority)
        })
    }

    fn all_voters(&self) -> Vec<&String> {
        let all: BTreeSet<_> = self.voters.iter().flatten().flatten().collect();
        all.into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn conditions(value: serde_json::Value) -> Conditions {
        serde_json::from_value(value).unwrap()
    }

    fn set(names: &[&str]) -> BTreeSet<String> {
        names.iter().map(ToString::to_string).collect()
    }

    fn links(links: &[(&str, &str)]) -> BTreeSet<Link> {
        links.iter().map(|(from, to)| (from.to_string(), to.to_string())).collect()
    }

    fn five() -> Conditions {
        conditions(serde_json::json!({ "voters": [["n1", "n2", "n3", "n4", "n5"]] }))
    }

    fn healthy(conditions: &Conditions, premise: Premise) -> String {
        conditions.healthy_voters(premise).unwrap_or_default().join(" ")
    }

    #[test]
    fn a_majority_is_healthy_without_the_nodes_and_links_that_faults_touch() {
        let mut some = five();
        assert_eq!(healthy(&some, Premise::Majority), "n1 n2 n3 n4 n5");
        (some.down, some.outage.stopped) = (set(&["n1"]), set(&["n1"]));
        assert_eq!(healthy(&some, Premise::Majority), "n2 n3 n4 n5");
        some.impaired = links(&[("n2", "n3")]);
        assert_eq!(healthy(&some, Premise::Majority), "n3 n4 n5");
        some.impaired.extend(links(&[("n4", "n5")]));
        assert_eq!(healthy(&some, Premise::Majority), "");
    }

    #[test]
    fn a_ring_of_majorities_is_healthy_for_one_voter_only() {
        let mut ring = five();
        let cut = [("n1", "n3"), ("n1", "n4"), ("n2", "n4"), ("n2", "n5"), ("n3", "n5")];
        (ring.impaired, ring.outage.cut) = (links(&cut), links(&cut));
        assert_eq!(healthy(&ring, Premise::Majority), "");
        assert_eq!(healthy(&ring, Premise::OneVoter), "n1 n2 n5");
    }

    #[test]
    fn nothing_is_expected_while_a_slow_node_may_lead() {
        let mut some = five();
        let around_n1 = [("n1", "n2"), ("n1", "n3"), ("n1", "n4"), ("n1", "n5")];
        some.impaired = links(&around_n1);
        assert_eq!(healthy(&some, Premise::Majority), "", "its followers may still hear n1");
        some.outage.cut = links(&around_n1);
        assert_eq!(healthy(&some, Premise::Majority), "n2 n3 n4 n5", "n1 is cut off");
        some.clients_impaired = set(&["n3"]);
        assert_eq!(
            healthy(&some, Premise::Majority),
            "",
            "n3 may lead, and clients do not reach it"
        );
    }

    #[test]
    fn a_joint_change_needs_both_majorities() {
        let joint = |down: &[&str]| {
            let voters = serde_json::json!([["n1", "n2", "n3"], ["n3", "n4", "n5"]]);
            let mut joint = conditions(serde_json::json!({ "voters": voters }));
            (joint.down, joint.outage.stopped) = (set(down), set(down));
            healthy(&joint, Premise::Majority)
        };
        assert_eq!(joint(&["n1", "n5"]), "n2 n3 n4");
        assert_eq!(joint(&["n1", "n2"]), "");
        let unknown = conditions(serde_json::json!({ "voters": null }));
        assert_eq!(healthy(&unknown, Premise::Majority), "");
    }

    #[test]
    fn stretch_outlasts_the_lines_between_the_end_of_a_fault_and_its_conditions() {
        let second = 1_000_000_000;
        let at = |from, down: &[&str], stopped: &[&str]| {
            let mut conditions = five();
            (conditions.down, conditions.outage.stopped) = (set(down), set(stopped));
            Period { from, conditions }
        };
        let storm = |gap| {
            let ending = [at(2 * second, &["n1"], &[]), at(2 * second + gap, &[], &[])];
            [at(0, &[], &[]), at(second, &["n1"], &["n1"])].into_iter().chain(ending).collect()
        };
        let lengths = |periods: Vec<Period>| -> Vec<_> {
            let stretches = healthy_stretches(&periods, Premise::Majority, 9 * second);
            stretches.iter().map(|stretch| stretch.to - stretch.from).collect()
        };
        assert_eq!(lengths(storm(100_000)), [9 * second]);
        assert_eq!(lengths(storm(second)).len(), 2, "n1 is slow for a second and may lead");
    }

    #[test]
    fn a_stretch_lasts_while_one_majority_is_healthy() {
        let at = |from, down: &[&str]| {
            let mut conditions = five();
            (conditions.down, conditions.outage.stopped) = (set(down), set(down));
            Period { from, conditions }
        };
        let periods = [at(0, &[]), at(10, &["n1"]), at(20, &["n2"]), at(30, &["n3"]), at(40, &[])];
        let stretches = healthy_stretches(&periods, Premise::Majority, 50);
        let found: Vec<_> = stretches
            .iter()
            .map(|stretch| (stretch.from, stretch.to, stretch.voters.join(" ")))
            .collect();
        let expected = [(0, 30, "n3 n4 n5".to_string()), (20, 50, "n1 n4 n5".to_string())];
        assert_eq!(found, expected);
    }

    /// The stretches, found by looking from each period on its own.
    fn found_one_by_one(periods: &[Period], premise: Premise, end: u64) -> Vec<(u64, u64)> {
        let begin = |place: usize| periods.get(place).map_or(end, |period| period.from);
        let mut found: Vec<(u64, u64)> = Vec::new();
        for first in 0..periods.len() {
            let mut all = periods[first].conditions.clone();
            if healthy(&all, premise).is_empty() {
                continue;
            }
            let goes_on = |place: &usize| {
                let new = &periods[*place].conditions;
                all.add(new);
                let is_brief = begin(place + 1) - begin(*place) <= TRANSITION_MAX;
                all.voters == new.voters
                    && all.untouched_voters(premise).is_some()
                    && (is_brief || !new.leader_may_be_impaired())
            };
            let to = begin(first + 1 + (first + 1..periods.len()).take_while(goes_on).count());
            if found.last().is_none_or(|(_, last)| *last < to) {
                found.push((begin(first), to));
            }
        }
        found
    }

    proptest::proptest! {
        #[test]
        fn stretches_are_those_found_one_by_one(
            drawn in proptest::collection::vec((0_u8..12, 0_u8..12, 0_u64..3, 0_u8..20), 0..20)
        ) {
            let mut from = 0;
            let period = |(down, link, length, voters): (u8, u8, u64, u8)| {
                let mut conditions = five();
                let name = |number: u8| format!("n{}", number % 5 + 1);
                if voters == 0 {
                    conditions.voters.as_mut().unwrap()[0].remove("n5");
                }
                if down < 5 {
                    conditions.down.insert(name(down));
                    conditions.outage.stopped.extend((length > 0).then(|| name(down)));
                }
                if link < 5 {
                    conditions.impaired.insert((name(link), name(link + 1)));
                }
                from += 1 + length * TRANSITION_MAX;
                Period { from, conditions }
            };
            let periods: Vec<_> = drawn.into_iter().map(period).collect();
            for premise in [Premise::Majority, Premise::OneVoter] {
                let end = u64::MAX / 2;
                let found = healthy_stretches(&periods, premise, end);
                let found: Vec<_> = found.iter().map(|stretch| (stretch.from, stretch.to)).collect();
                proptest::prop_assert_eq!(found, found_one_by_one(&periods, premise, end));
            }
        }
    }
}
