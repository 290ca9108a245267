//! Checks that compare measurements with limits, or with each other. Each reference server gets the
//! tightest limit that it keeps.

use checker::Model;
use checker::history::Outcome;
use serde_json::{Value, json};

use crate::case::{Case, Op};
use crate::mutation;
use crate::random::Random;
use crate::schedule::{MS, Slot, schedule};
use crate::subject::Subject;

pub(crate) fn subjects() -> Vec<Box<dyn Subject>> {
    vec![Box::new(Availability), Box::new(Latency), Box::new(StateDigests)]
}

/// Generates reads and writes. Their clients record when they give up.
fn operations(random: &mut Random) -> Vec<Op> {
    let slots = schedule(random, 3, 8);
    let op = |mut slot: Slot| {
        if slot.outcome == Outcome::Open {
            slot.outcome = Outcome::Info;
        }
        let value = random.pick(&[json!(0), json!(false), json!(""), json!(1), Value::Null]);
        if random.one_in(2) {
slot.op("read", Value::Null, value)
} else {
slot.op("write", value.clone(), value)
}
    };
    slots.into_iter().map(op).collect()
}

/// Delays an operation, or changes it like that of any model.
fn delay(case: &mut Case, random: &mut Random) {
    if random.one_in(2) {
        return mutation::mutate(case, random);
    }
    let place = random.below(case.ops.len());
    case.ops[place].end += random.within(1..=40) * MS;
}

/// Limits of the time in which clients go without a success, and of the fraction of successes.
struct Availability;

impl Subject for Availability {
    fn name(&self) -> String {
        "availability".into()
    }

    fn model(&self) -> Model {
        Model::Availability
    }

    fn generate(&self, random: &mut Random) -> Case {
        let ops = operations(random);
        let f = ops[0].f.as_str();
        let options = match random.below(4) {
            0 => json!({"success_share_min": success_fraction(&ops)}),
            1 => json!({"gap_max_by_operation": {f: longest_gap(&ops, Some(f))}}),
            _ => json!({"gap_max": longest_gap(&ops, None)}),
        };
        Case::new(ops, options)
    }

    fn is_valid(&self, Case { ops, options, .. }: &Case) -> Option<bool> {
        let keeps = |f, limit: &Value| limit.as_u64().is_none_or(|max| longest_gap(ops, f) <= max);
        let by_operation = |f| keeps(Some(f), &options["gap_max_by_operation"][f]);
        let fraction = options["success_share_min"].as_f64().unwrap_or(0.0);
        let gaps =
            keeps(None, &options["gap_max"]) && by_operation("read") && by_operation("write");
        Some(gaps && success_fraction(ops) >= fraction)
    }

    /// The attempts that keep a gap open, and others that show how long the history goes on.
    fn is_context(&self, op: &Op, listed: &[&Op]) -> bool {
        !op.is_ok() || listed.iter().all(|other| other.f != op.f)
    }

    fn mutate(&self, case: &mut Case, random: &mut Random) {
        delay(case, random);
    }
}

fn success_fraction(ops: &[Op]) -> f64 {
    ops.iter().filter(|op| op.is_ok()).count() as f64 / ops.len() as f64
}

/// Returns the most time between two successes in which the service is down as far as clients know:
/// one of them waits, or one has tried since the last success.
fn longest_gap(all: &[Op], f: Option<&str>) -> u64 {
    let ops = || all.iter().filter(|op| f.is_none_or(|f| op.f == f));
    let successes = || ops().filter(|op| op.is_ok()).map(|op| op.end);
    let is_down_after = |time: u64| {
        let last_success = successes().filter(|end| *end <= time).max();
        ops().any(|op| op.start <= time && (time < op.end || Some(op.start) > last_success))
    };
    let mut times: Vec<_> = all.iter().flat_map(|op| [op.start, op.end]).collect();
    times.sort_unstable();
    let mut gap = 0;
let mut longest = 0;
    for span in times.windows(2) {
        gap = if successes().any(|end| end == span[0]) { 0 } else { gap };
        gap += if is_down_after(span[0]) { span[1] - span[0] } else { 0 };
        longest = longest.max(gap);
    }
    longest
}

/// The quantiles, each with how many of a thousand operations keep it.
const QUANTILES: [(&str, usize); 6] =
    [("p50", 500), ("p90", 900), ("p95", 950), ("p99", 990), ("p99.9", 999), ("max", 1000)];

/// Objectives such as "99 % of the reads take at most 5 ms".
struct Latency;

impl Subject for Latency {
    fn name(&self) -> String {
        "latency".into()
    }

    fn model(&self) -> Model {
        Model::Latency
    }

    fn generate(&self, random: &mut Random) -> Case {
        let mut ops = operations(random);
        let (quantile, fraction) = random.pick(&QUANTILES);
        // With a timeout among so few operations, most limits could not be kept. Mutants have some.
        for op in ops.iter_mut().filter(|op| op.outcome == Outcome::Info) {
            op.outcome = Outcome::Fail;
        }
        let f = ops[0].f.as_str();
        let limits = ops.iter().map(|op| op.end - op.start);
        let limit = limits.filter(|limit| is_kept(&ops, f, fraction, *limit) == Some(true)).min();
        let options = json!({"latency_max": {f: {quantile: limit}}});
        Case::new(ops, options)
    }

    fn is_valid(&self, case: &Case) -> Option<bool> {
        let (f, limits) = case.options["latency_max"].as_object()?.iter().next()?;
        let (quantile, fraction) = QUANTILES.iter().find(|(it, _)| limits[it].is_u64())?;
        is_kept(&case.ops, f, *fraction, limits[quantile].as_u64()?)
    }

    fn mutate(&self, case: &mut Case, random: &mut Random) {
        delay(case, random);
    }
}

/// Returns None if that depends on a response for which no client has waited.
fn is_kept(ops: &[Op], f: &str, per_thousand: usize, limit: u64) -> Option<bool> {
    let (late, early): (Vec<_>, Vec<_>) =
        ops.iter().filter(|op| op.f == f).partition(|op| op.end - op.start > limit);
    let fast = early.iter().filter(|op| op.is_ok()).count();
    let undecided = early.iter().filter(|op| op.outcome == Outcome::Info).count();
    let all = fast + undecided + late.len();
    let at_worst = 1000 * fast >= per_thousand * all;
    let at_best = 1000 * (fast + undecided) >= per_thousand * all;
    if at_worst == at_best { Some(at_best) } else { None }
}

/// Replicas of a deterministic state machine: the state is a function of the applied index.
struct StateDigests;

/// Returns the digests of the states. Some states are equal.
fn digests() -> [Value; 5] {
    [json!(0), json!(false), json!(""), json!("9c1f"), json!(0)]
}

impl Subject for StateDigests {
    fn name(&self) -> String {
        "state-digests".into()
    }

    fn model(&self) -> Model {
        Model::StateDigests
    }

    fn generate(&self, random: &mut Random) -> Case {
        let mut case = Case::new(operations(random), json!({}));
        let has_index = !random.one_in(3);
let mut applied = [0; 3];
        for report in 0..9 {
            let node = if report < 6 { random.below(3) } else { report % 3 };
            // In the end all are quiet, and have applied everything.
            applied[node] = if report < 6 { (applied[node] + random.below(3)).min(4) } else { 4 };
            let index = random.pick(&[json!(applied[node]), json!(applied[node].to_string())]);
            let index = has_index.then_some(index);
let digest = &digests()[applied[node]];
            let value = json!({"node": format!("n{node}"), "applied": index, "digest": digest});
            case.nemesis.push((report as u64 * MS, "state-digest".into(), value));
        }
        case
    }

    fn is_valid(&self, case: &Case) -> Option<bool> {
        let reports: Vec<_> = case.nemesis.iter().map(|(_, _, value)| value).collect();
        let position = |at: usize| match &reports[at]["applied"] {
            Value::Null => {
                let is_last = reports[at + 1..].iter().all(|of| of["node"] != reports[at]["node"]);
                is_last.then(|| "the end".to_string())
            }
            index => Some(index.to_string().replace('"', "")),
        };
        let differ = |a: usize, b: usize| {
            let is_same_position = position(a).is_some() && position(a) == position(b);
            is_same_position && reports[a]["digest"] != reports[b]["digest"]
        };
        Some(!(0..reports.len()).any(|a| (0..a).any(|b| differ(a, b))))
    }

    fn mutate(&self, case: &mut Case, random: &mut Random) {
        let place = random.below(case.nemesis.len());
        let report = &mut case.nemesis[place].2;
        match random.below(4) {
            0 => drop(case.nemesis.remove(place)),
            1 => report["node"] = json!(format!("n{}", random.below(4))),
            2 if !report["applied"].is_null() => report["applied"] = json!(random.below(6)),
            _ => report["digest"] = random.pick(&digests()),
        }
    }
}
