//! Builds a scenario from random moves: each is a fault or a heal, and what to wait for afterwards.

use std::time::Duration;

use faultline_base::random::Random;
use faultline_spec::workload::REST;
use faultline_spec::yaml::in_line;
use serde_json::{Value, json};

use super::pool::{Effect, Entry, Pool};
use crate::search::scenarios::crash_points::CrashPoint;
use crate::search::scenarios::scenario::{
    Family, INSTANT, Scenario, VICTIM, Writer, heal, inject, inject_fault, name, rest, timed, wait,
};

/// The names of the voters. The first one leads when the scenario begins.
const NODES: [&str; 5] = ["$a", "$b", "$c", "$d", "$e"];
/// The fewest and the most moves.
const MOVES_MIN: u64 = 2;
const MOVES_MAX: u64 = 5;
/// How often a move tries before it gives up.
const ATTEMPTS_MAX: usize = 30;
/// A fault that lasts less may meet nothing to affect.
const FAULT_TIME_MIN: Duration = Duration::from_millis(500);
/// The probability that the cluster is chosen at random, instead of being the first one.
const ANY_CLUSTER_PROBABILITY: f64 = 0.5;
/// A rest takes longer than most scenarios, so it is chosen less often than the other waits.
const REST_PROBABILITY: f64 = 0.5;
/// The probability that the ending restarts a node, if all faults have ended before it.
const RESTART_PROBABILITY: f64 = 0.5;
/// How much each active fault adds to the probability that a move is a heal.
const HEAL_PROBABILITY_PER_FAULT: f64 = 0.35;

/// Returns a random scenario, unless it has no fault. It may wait for one of the `points`.
pub(crate) fn combination(
    writers: &[Writer<'_>],
    points: &[CrashPoint],
    pool: &Pool,
    random: &mut Random,
) -> Option<Scenario> {
    let usual = writers[0];
    let writer =
        if random.chance(ANY_CLUSTER_PROBABILITY) { *random.pick(writers)? } else { usual };

    let mut combination = Combination::new(writer, usual, points, pool);
    for _ in 0..MOVES_MIN + random.below(MOVES_MAX - MOVES_MIN + 1) {
        combination.add_move(random);
    }
    let is_first = random.chance(0.5);
    combination.finish(is_first, random)
}

/// A scenario that is being built, move by move.
struct Combination<'a> {
    writer: Writer<'a>,
    /// The writer of the usual cluster, which decides what the system supports.
    usual: Writer<'a>,
    points: &'a [CrashPoint],
    pool: &'a Pool,
    nodes: &'static [&'static str],
    steps: Vec<Value>,
    /// The description of each move, from which the name is built.
    words: Vec<String>,
    /// All faults so far.
    used: Vec<&'a Entry>,
    /// The faults that await their heal, each with its node.
    active: Vec<(&'static str, &'a Entry)>,
}

impl<'a> Combination<'a> {
    fn new(
        writer: Writer<'a>,
        usual: Writer<'a>,
        points: &'a [CrashPoint],
        pool: &'a Pool,
    ) -> Self {
        let nodes = &NODES[..writer.nameable().clamp(1, NODES.len())];
        let target = |node| {
            if node == NODES[0] {
                writer.leader()
            } else if writer.subject.is_sharded() {
                writer.any_voter()
            } else {
                writer.follower()
            }
        };
        let steps = nodes.iter().flat_map(|node| name(&node[1..], &target(*node))).collect();
        Self {
            writer,
            usual,
            points,
            pool,
            nodes,
            steps,
            words: Vec::new(),
            used: Vec::new(),
            active: Vec::new(),
        }
    }

    fn add_move(&mut self, random: &mut Random) {
        // The more faults are active, the less a further one has to affect.
        let heals = random.chance(HEAL_PROBABILITY_PER_FAULT * self.active.len() as f64);
        if let Some(&(node, _)) = random.pick(&self.active)
            && heals
        {
            self.active.retain(|(other, _)| *other != node);
            self.add(format!("heal {node}"), heal(node));
        } else if let Some((entry, target)) = (0..ATTEMPTS_MAX).find_map(|_| self.choose(random)) {
            self.add_fault(entry, target, random);
        }
        self.add_wait(random);
    }

    /// Chooses a fault and its target. Returns none if they do not fit the faults so far.
    fn choose(&self, random: &mut Random) -> Option<(&'a Entry, &'static str)> {
        let entry = self.pool.choose(&self.usual, random).filter(|it| self.may_join(it))?;

        // The first node, which is the leader, is listed twice to double its chance. A node takes a
        // further fault only if its active ones just impair it, and are of other kinds.
        let mut targets = [self.nodes, &NODES[..1]].concat();
        targets.retain(|node| {
            let mut own = self.active.iter().filter(|(other, _)| other == node);
            own.all(|(_, it)| it.effect == Effect::Impairs && it.kind != entry.kind)
        });
        if entry.effect == Effect::Stops || entry.kind == "hook" {
            targets.extend(self.unnamed_targets());
        }
        Some((entry, *random.pick(&targets)?))
    }

    /// Whether a fault can be combined with those so far. No system survives the loss of several
    /// copies, so a fault that may cost a node its data excludes all others that may. A cluster has
    /// one version to upgrade to.
    fn may_join(&self, entry: &Entry) -> bool {
        let corrupts = |it: &Entry| matches!(it.effect, Effect::Breaks | Effect::Erases);
        let loses = |it: &Entry| corrupts(it) || it.kind == "power_loss";
        let conflicts = |a: &Entry, b: &Entry| {
            let both_lose_data = corrupts(a) && loses(b);
            let need_other_setups = a.kind == b.kind && a.setup != b.setup;
            both_lose_data || need_other_setups
        };

        // Removing a member needs all the others.
        if entry.effect == Effect::Erases && !self.active.is_empty() {
            return false;
        }
        !self.used.iter().any(|used| conflicts(used, entry) || conflicts(entry, used))
    }

    fn has_healthy_majority(&self) -> bool {
        2 * self.active.len() < self.writer.voters()
    }

    /// Returns the targets that are resolved when the fault begins.
    fn unnamed_targets(&self) -> Vec<&'static str> {
        let may_have_leader = self.writer.leader() == "leader" && self.has_healthy_majority();
        let all_run = self.active.iter().all(|(_, it)| it.effect == Effect::Impairs);
        let targets = [("leader", may_have_leader), ("all", all_run), ("any", all_run)];
        targets.into_iter().filter_map(|(target, applies)| applies.then_some(target)).collect()
    }

    fn add_fault(&mut self, entry: &'a Entry, target: &'static str, random: &mut Random) {
        let mut options = entry.options.clone();
        // Replace the placeholder for the victim by the target.
        let place = options.as_object_mut().and_then(|it| it.values_mut().find(|it| *it == VICTIM));
        let can_heal_by_name = place.is_some() && NODES.contains(&target);
        if let Some(place) = place {
            *place = target.into();
        }

        let words = format!("{} {}", entry.kind, in_line(&options));
        let fault = json!({ &entry.kind: options });
        let time =
            self.writer.timing.t(if random.chance(0.5) { 0.3 } else { 1.5 }).max(FAULT_TIME_MIN);
        let steps = match entry.effect {
            Effect::Acts => timed(INSTANT, fault),
            Effect::Breaks => {
                // The restart ends with a heal of its node.
                self.active.retain(|(other, _)| *other != target);
                [
                    timed(time.max(4 * FAULT_TIME_MIN), fault),
                    self.writer.run_on(),
                    self.writer.restart_of(target),
                ]
                .concat()
            }
            Effect::Impairs | Effect::Stops if can_heal_by_name => {
                self.active.push((target, entry));
                let lasts =
                    if entry.effect == Effect::Impairs { wait(FAULT_TIME_MIN) } else { vec![] };
                [inject_fault(fault), lasts].concat()
            }
            _ => timed(time, fault),
        };
        self.used.push(entry);
        self.add(words, steps);
    }

    /// Waits for the moment of the next move. No event has to come, because a majority may be down.
    fn add_wait(&mut self, random: &mut Random) {
        let writer = self.writer;
        let until = |factor: f64, event: Value| {
            let mut step = writer.wait(factor);
            step[0]["until"] = event;
            step
        };
        let kind = random.below(12);
        let (words, steps) = match (kind, random.pick(self.points), random.pick(self.nodes)) {
            (0..3, ..) => return,
            (3, ..) if writer.leader() == "leader" => {
                ("an election".into(), until(1.5, json!({ "leader": "elected" })))
            }
            (4, Some(point), Some(node)) => {
                let file = json!({ "node": node, "on": point.on, "files": point.files });
                (
                    format!("{} of {} on {node}", point.on, point.files),
                    until(1.0, json!({ "file": file })),
                )
            }
            (5..8, ..) => ("some writes".into(), until(2.0, json!({ "served": { "writes": 5 } }))),
            (8, ..) if self.has_healthy_majority() => ("many writes".into(), writer.many_writes()),
            (9, ..) => ("long".into(), writer.wait(1.5)),
            (10, ..) if writer.subject.allows(REST) && random.chance(REST_PROBABILITY) => {
                ("a rest of the clients".into(), rest())
            }
            _ => ("a moment".into(), writer.wait(0.2)),
        };
        self.add(format!("wait for {words}"), steps);
    }

    /// Adds the ending that makes the cluster depend on its nodes. None if there was no fault.
    fn finish(mut self, is_first: bool, random: &mut Random) -> Option<Scenario> {
        if self.used.is_empty() {
            return None;
        }

        let writer = self.writer;
        let is_last =
            self.used.iter().any(|it| it.effect == Effect::Erases || !it.setup.0.is_empty());
        if writer.voters() > 2 && writer.subject.allows("kill") {
            self.heal_and_kill(is_last, random);
            self.steps.extend(if is_last { writer.wait(2.0) } else { writer.depend() });
        }

        let start = if is_first { ", from the start" } else { "" };
        let name = format!("{} nodes{start}: {}", writer.nodes, self.words.join("; "));
        let mut scenario = writer.scenario(Family::Random, name, vec![self.steps]);
        scenario.setup.0.extend(self.used.iter().flat_map(|it| it.setup.0.clone()));
        Some(Scenario { is_first, is_last, ..scenario })
    }

    /// Takes one node away, which may be the only one with the right data. The others return before
    /// or after that.
    fn heal_and_kill(&mut self, may_stay_down: bool, random: &mut Random) {
        let is_faulty = |node: &&str| self.active.iter().any(|(other, _)| other == node);
        let (mut faulty, mut healthy): (Vec<_>, Vec<_>) =
            self.nodes.iter().copied().partition(is_faulty);

        // Most faults have ended by now. Without this restart, a majority would seldom depend on a
        // node that has just read its files.
        if faulty.is_empty()
            && random.chance(RESTART_PROBABILITY)
            && let Some(&node) = random.pick(self.nodes)
        {
            self.add(format!("kill {node}"), inject("kill", node));
            healthy.retain(|other| *other != node);
            faulty.push(node);
        }
        let heals = Vec::from_iter(faulty.iter().flat_map(|node| heal(node)));

        if let Some(node) = random.pick(&healthy)
            && !heals.is_empty()
            && random.chance(0.5)
        {
            self.add(
                format!("kill {node}; heal the others"),
                [inject("kill", node), heals].concat(),
            );
        } else if let Some(node) = random.pick(self.nodes) {
            let ready = if may_stay_down { self.writer.wait(1.0) } else { self.writer.all_ready() };
            self.add(
                format!("heal all; kill {node}"),
                [heals, ready, inject("kill", node)].concat(),
            );
        }
    }

    fn add(&mut self, words: String, steps: Vec<Value>) {
        self.words.push(words);
        self.steps.extend(steps);
    }
}
