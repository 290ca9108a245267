//! Crash points: the file operations of a node in each phase of its life, and faults aimed at them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use checker::history::Event;
use checker::nemesis::{FaultLine, Note};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::scenario::{
    Family, Rank, Scenario, VICTIM, Writer, await_event, fault, heal, hook, inject, meanwhile,
    name, torn_power_loss, wait,
};
use crate::search::subject::setup::merge;
use crate::shrink::list;

/// The most points of one phase. The rarest ones are kept.
const POINTS_MAX: usize = 100;
/// A phase with up to so many operations of a point also has a crash at a later one.
const LATER_CRASH_COUNT_MAX: u64 = 50;
/// How long each phase is observed.
const OBSERVATION_TIME: Duration = Duration::from_secs(2);
/// The shortest wait for a point.
const POINT_WAIT_MIN: Duration = Duration::from_secs(5);
/// The phase in which nothing but clients keep a node busy.
pub(crate) const LOAD: &str = "load";
pub(crate) const RECOVERY: &str = "recovery";
pub(crate) const CATCH_UP: &str = "catch-up";
pub(crate) const ELECTION: &str = "an election";

/// One kind of operation on similar files, in one phase.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct CrashPoint {
    pub(crate) phase: String,
    /// The operation, such as `fsync`.
    pub(crate) on: String,
    /// The pattern of the files, such as `*.wal`.
    pub(crate) files: String,
    /// How often one node executed it in this phase.
    pub(crate) count: u64,
    /// How often all nodes did in all phases.
    pub(crate) total: u64,
}

/// A point, with the steps that enter its phase.
pub(crate) struct Target<'a> {
    pub(crate) point: &'a CrashPoint,
    pub(crate) entry: Vec<Value>,
    pub(crate) rank: Rank,
}

impl CrashPoint {
    /// Whether two points are the same operation, in whatever phases.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        self.on == other.on && self.files == other.files
    }

    /// Whether its phase is the execution of a hook.
    pub(crate) fn is_of_hook(&self) -> bool {
        self.phase.starts_with("hook")
    }

    /// Returns the event of its first operation on the victim.
    pub(crate) fn event(&self) -> Value {
        json!({ "node": VICTIM, "on": self.on, "files": self.files })
    }

    /// Returns the fault that holds these operations on the victim.
    pub(crate) fn stall(&self) -> Value {
        json!({ "disk": { "node": VICTIM, "on": self.on, "files": self.files, "stall": true } })
    }
}

/// Returns the step that waits for a file operation.
pub(crate) fn await_point(writer: &Writer<'_>, file: &Value) -> Vec<Value> {
    // The operations of a recovery may come at the end of a slow start.
    let limit = writer.timing.t(2.0).max(writer.timing.restart()).max(POINT_WAIT_MIN);
    await_event(json!({ "file": file }), limit)
}

/// Returns the step that waits for a file operation, and injects a fault there.
pub(crate) fn inject_at(writer: &Writer<'_>, file: &Value, fault: &Value) -> Vec<Value> {
    let mut step = await_point(writer, file);
    step[0]["inject"] = json!([fault]);
    step
}

/// Returns the points of this cluster's phases. The first round has each operation once, in the
/// phase that executes it most often. Each later round has it in one more phase.
pub(crate) fn targets<'a>(writer: &Writer<'_>, points: &'a [CrashPoint]) -> Vec<Target<'a>> {
    let mut all = Vec::new();
    for (phase, entry) in phases(writer).into_iter().chain([(LOAD.into(), vec![])]) {
        for point in points.iter().filter(|point| point.phase == phase).take(POINTS_MAX) {
            all.push(Target { point, entry: entry.clone(), rank: Rank::default() });
        }
    }

    all.sort_by_key(|target| Reverse(target.point.count));
    let mut earlier_phases = BTreeMap::<_, usize>::new();
    for Target { point, rank, .. } in &mut all {
        let earlier = earlier_phases.entry((&point.on, &point.files)).or_default();
        *rank = Rank { round: *earlier, frequency: point.total, ..Rank::default() };
        *earlier += 1;
    }
    all
}

/// Returns each phase with the steps that make the victim enter it.
fn phases(writer: &Writer<'_>) -> Vec<(String, Vec<Value>)> {
    let follower = writer.follower();
    let away = |fault| {
        [inject(fault, VICTIM), writer.fall_behind(&follower, fault), heal(VICTIM)].concat()
    };
    let mut phases = vec![(RECOVERY.to_string(), away("kill"))];
    match writer.voters() {
        0 | 1 => {}
        // One voter of two may serve no write.
        2 => phases.push((CATCH_UP.into(), away("partition"))),
        _ => phases.push((CATCH_UP.into(), writer.miss_many_writes("partition"))),
    }
    if writer.voters() > 2 && writer.subject.has_leader() {
        phases
            .push((ELECTION.into(), [name("other", "leader"), inject("kill", "$other")].concat()));
    }
    let hooks = writer.subject.hooks().into_iter();
    phases.extend(
        hooks.map(|it| (format!("hook {it}"), meanwhile(Duration::from_millis(1), hook(it)))),
    );
    phases
}

/// Returns the scenarios that take a node through the phases which are not `observed` yet. Each is
/// named after its phase.
pub(crate) fn tour(writer: &Writer<'_>, observed: &BTreeSet<String>) -> Vec<Scenario> {
    let mut tour = Vec::new();
    for (phase, steps) in phases(writer).into_iter().filter(|it| !observed.contains(&it.0)) {
        let is_first = observed.is_empty() && tour.is_empty();
        let load = if is_first { wait(2 * OBSERVATION_TIME) } else { vec![] };
        let begun = if phase == ELECTION { writer.election() } else { writer.ready() };
        let stay = wait(OBSERVATION_TIME.max(writer.timing.t(1.0)));
        let steps = vec![load, name("victim", &writer.follower()), steps, begun, stay];
        tour.push(writer.scenario(Family::CrashPoint, phase, steps));
    }

    let allows = |kind: &str| writer.subject.allows(kind);
    tour.retain(|scenario| allows("disk") && scenario.needs.kinds().all(allows));
    tour
}

/// Finds the points in the nemesis lines of a tour, whose rules are the `phases`.
pub(crate) fn observed(events: &[Event], phases: &[&str]) -> Vec<CrashPoint> {
    // Count each operation by phase and node, and in total. The history numbers rules from 1.
    let mut counts = BTreeMap::<_, BTreeMap<_, u64>>::new();
    let mut totals = BTreeMap::<_, u64>::new();
    let mut phase = None;
    let mut victim = None;
    for event in events {
        let rule = FaultLine::of(event).rule().unwrap_or_default() as usize;
        if Note::RuleStarted.is(event) && rule == 1 {
            phase = Some(LOAD);
        } else if Note::Named.is(event) && FaultLine::of(event).name() == Some("victim") {
            phase = phases.get(rule.wrapping_sub(1)).copied();
            victim = event.node.as_ref();
        } else if Note::RuleEnded.is(event) {
            phase = None;
        } else if event.f == "file-operations" {
            for entry in list(&event.value) {
                let on = entry["on"].as_str().unwrap_or_default();
                let files = entry["files"].as_str().unwrap_or_default();
                let count = entry["count"].as_u64().unwrap_or_default();
                *totals.entry((on, files)).or_default() += count;

                // Every node is under load, but only the victim goes through the other phases.
                let Some(phase) = phase else { continue };
                if phase == LOAD || event.node.as_ref() == victim {
                    let by_node = counts.entry((phase, on, files)).or_default();
                    *by_node.entry(&event.node).or_default() += count;
                }
            }
        }
    }

    let mut points = Vec::new();
    for ((phase, on, files), by_node) in counts {
        points.push(CrashPoint {
            count: by_node.into_values().max().unwrap_or_default(),
            total: totals[&(on, files)],
            phase: phase.into(),
            on: on.into(),
            files: files.into(),
        });
    }
    points.sort_by_key(|point| point.total);
    points
}

/// Whether nodes wrote files, and synced none.
pub(crate) fn never_syncs(points: &[CrashPoint]) -> bool {
    !points.is_empty() && points.iter().all(|point| point.on != "fsync")
}

/// A way to fail at a point.
#[derive(Clone, Copy)]
struct Crash<'a> {
    point: &'a CrashPoint,
    /// `kill`, `power_loss`, `tear`, or `fail` for a disk error.
    how: &'a str,
    /// Whether the fault comes after the operation, and not before it.
    is_after: bool,
    /// Which occurrence of the operation triggers the fault. None for the first.
    nth: Option<u64>,
    /// The fault that keeps a third node behind, so that only the leader has the victim's data too.
    third: Option<&'a str>,
}

/// Returns a scenario for each point and each way to fail there.
pub(crate) fn scenarios(writer: &Writer<'_>, points: &[CrashPoint]) -> Vec<Scenario> {
    let mut all = Vec::new();
    for target in targets(writer, points) {
        all.extend(crashes(writer, target.point).iter().map(|it| it.scenario(writer, &target)));
    }
    all
}

/// Returns all ways to fail at a point.
fn crashes<'a>(writer: &Writer<'_>, point: &'a CrashPoint) -> Vec<Crash<'a>> {
    // Each setting is an `nth` and a `third`.
    let mut settings = vec![(None, None)];
    if (2..=LATER_CRASH_COUNT_MAX).contains(&point.count) && point.phase != LOAD {
        // The count varies from run to run, so the very last one often does not come.
        settings.push((Some((2 * point.count / 3).max(2)), None));
    }
    // In the other phases, a node is missing already.
    let has_all_nodes = point.phase == LOAD || point.is_of_hook();
    if writer.voters() > 2 && has_all_nodes {
        settings.extend([(None, Some("partition")), (None, Some("kill"))]);
    }

    // Each way is a fault, and whether it comes after the operation.
    let mut ways = vec![("power_loss", false), ("kill", false), ("fail", false)];
    // A power loss undoes a write, and a kill is the same on both sides of a sync.
    ways.push((if point.on == "write" { "tear" } else { "power_loss" }, true));
    if point.on != "fsync" {
        ways.push(("kill", true));
    }

    let mut crashes = Vec::new();
    for (nth, third) in settings {
        for &(how, is_after) in &ways {
            crashes.push(Crash { point, how, is_after, nth, third });
        }
    }
    crashes
}

impl Crash<'_> {
    fn scenario(&self, writer: &Writer<'_>, target: &Target<'_>) -> Scenario {
        let CrashPoint { phase, on, files, .. } = self.point;
        let is_leader = phase == LOAD && self.third.is_none();
        let victim = if is_leader { writer.leader() } else { writer.follower() };
        let steps = vec![
            name("victim", &victim),
            self.leave_third_behind(writer),
            target.entry.clone(),
            self.step(writer),
            writer.wait(0.2),
            self.ending(writer, &victim),
        ];
        let how = format!("{} {}", self.how, if self.is_after { "after" } else { "at" });
        let which = if self.nth.is_some() { "a later" } else { "the first" };
        let third = self.third.map(|fault| format!("; {fault} a third node")).unwrap_or_default();
        let name = format!("{how} {which} {on} of {files} during {phase}{third}");
        let rank = Rank { round: self.round(target), ..target.rank };
        Scenario { rank, ..writer.scenario(Family::CrashPoint, name, steps) }
    }

    /// Right after a rename, one file is newer than the others. Such a crash comes first, if no
    /// third node can hide its damage.
    fn round(&self, target: &Target<'_>) -> usize {
        if self.is_after && self.point.on == "rename" && self.third == Some("partition") {
            return 0;
        }
        let is_variation = self.nth.is_some() || self.third.is_some();
        1 + target.rank.round + usize::from(is_variation)
    }

    fn leave_third_behind(&self, writer: &Writer<'_>) -> Vec<Value> {
        let Some(fault) = self.third else { return Vec::new() };
        let names = [name("other", &writer.leader()), name("third", &writer.follower())];
        [names.concat(), inject(fault, "$third"), writer.run_on()].concat()
    }

    /// Returns the step that waits for the file operation, and injects the fault there.
    fn step(&self, writer: &Writer<'_>) -> Vec<Value> {
        let CrashPoint { on, files, .. } = self.point;
        let mut file = self.point.event();
        merge(&mut file, &json!({ "nth": self.nth, "after": self.is_after.then_some(true) }));
        let error = if on == "write" { "ENOSPC" } else { "EIO" };
        let fault = match self.how {
            "fail" => {
                json!({ "disk": { "node": VICTIM, "on": on, "files": files, "error": error } })
            }
            "tear" => torn_power_loss(VICTIM),
            how => fault(how, VICTIM),
        };
        inject_at(writer, &file, &fault)
    }

    /// Brings the victim back, and tests its state.
    fn ending(&self, writer: &Writer<'_>, victim: &str) -> Vec<Value> {
        let has_survived = self.how == "fail";
        if self.third.is_some() {
            let steps = [
                inject("kill", "$other"),
                heal(VICTIM),
                if has_survived { writer.restart() } else { vec![] },
                heal("$third"),
                // A system may wait for its last leader after it has lost its majority.
                writer.run_on(),
                writer.run_on(),
            ];
            return steps.concat();
        }

        let back = if has_survived {
            [heal("all"), writer.run_on(), writer.restart()].concat()
        } else {
            heal(VICTIM)
        };
        let test = match self.point.phase.as_str() {
            ELECTION if has_survived => writer.verify_again(),
            // The leader is still down, so the majority needs the victim.
            ELECTION => [writer.ready(), writer.depend()].concat(),
            _ => writer.verify(victim),
        };
        [back, test].concat()
    }
}
