//! The checks that compare totals, with oracles after the definitions of Jepsen and Maelstrom.

mod bank;
mod counters;
mod queue;
mod responses;
mod sets;

use checker::Model;
use checker::history::Outcome;
use serde_json::{Value, json};

use crate::case::{Case, Op};
use crate::mutation;
use crate::random::Random;
use crate::schedule::{MS, Slot, schedule};
use crate::subject::Subject;

/// Longer than an eventually consistent system takes to converge.
const QUIET: u64 = 10_000 * MS;

pub(crate) fn subjects() -> Vec<Box<dyn Subject>> {
    let all = [
        Totals(Model::SetFull, "", sets::plain, sets::is_valid),
        Totals(Model::SetFull, ", linearizable", sets::linearizable, sets::is_valid),
        Totals(Model::SetFull, ", eventual", sets::eventual, sets::is_valid),
        Totals(Model::TotalQueue, "", queue::generate, queue::is_valid),
        Totals(Model::CounterBounds, "", counters::atomic, counters::is_within_bounds),
        Totals(Model::EventualCounter, "", counters::eventual, counters::converges),
        Totals(Model::Bank, "", bank::generate, bank::is_valid),
        Totals(Model::UniqueIds, "", responses::unique_ids, responses::are_unique),
        Totals(Model::MonotonicIds, "", responses::growing_ids, responses::grow),
        Totals(Model::Echo, "", responses::echoes, responses::are_echoes),
    ];
    all.into_iter().map(|subject| Box::new(subject) as _).collect()
}

/// A model, what is special, its reference server and its oracle.
struct Totals(Model, &'static str, fn(&mut Random) -> Case, fn(&Case) -> Option<bool>);

impl Subject for Totals {
    fn name(&self) -> String {
        format!("{}{}", self.0, self.1)
    }

    fn model(&self) -> Model {
        self.0
    }

    fn generate(&self, random: &mut Random) -> Case {
        self.2(random)
    }

    fn is_valid(&self, case: &Case) -> Option<bool> {
        self.3(case)
    }

    fn mutate(&self, case: &mut Case, random: &mut Random) {
        let place = random.below(case.ops.len());
let other = random.pick(&case.ops);
        match &mut case.ops[place] {
            op if op.f == "echo" && op.is_ok() => {
                mutation::change_value(&mut op.response, &other.response, random);
            }
            _ => mutation::mutate(case, random),
        }
    }

    /// A sum needs all additions, and an element may be enqueued several times.
    fn is_context(&self, op: &Op, listed: &[&Op]) -> bool {
        let is_listed = listed.iter().any(|it| it.f == op.f && it.argument == op.argument);
        (op.f == "add" && self.0 != Model::SetFull) || (op.f == "enqueue" && is_listed)
    }

    fn output(&self, op: &Op) -> Value {
        let is_repeated = op.response == op.argument && op.f != "echo";
        if is_repeated { Value::Null } else { op.response.clone() }
    }
}

/// Generates the requests of a few clients.
fn requests(random: &mut Random) -> Vec<Slot> {
    let clients = random.within(1..=3);
let count = random.within(4..=10);
    schedule(random, clients, count)
}

/// Returns a request for each client after all others, and after a pause. They overlap.
fn last_requests(slots: &[Slot], pause: u64) -> Vec<Slot> {
    let start = slots.iter().map(|slot| slot.at.max(slot.end)).max().unwrap_or(0) + pause;
    let mut last = slots.to_vec();
    last.sort_by_key(|slot| (slot.client, u64::MAX - slot.start));
    last.dedup_by_key(|slot| slot.client);
    let request = |slot: Slot| {
        let is_retired = matches!(slot.outcome, Outcome::Info | Outcome::Open);
        let process = if is_retired { 100 + slot.client } else { slot.process };
        let [start, at, end] = [1, 2, 3].map(|step| start + step * MS + slot.client);
        Slot { process, start, at, end, outcome: Outcome::Ok, is_executed: true, ..slot }
    };
    last.into_iter().map(request).collect()
}

/// Returns a value for a number: first those that readers may mistake for none.
fn element(number: usize) -> Value {
    [json!(0), json!(false), json!(""), Value::Null, json!([1, "x"])]
        .get(number)
        .cloned()
        .unwrap_or_else(|| json!(number))
}

/// Lists the operations with a name that did not fail.
fn attempts<'a>(case: &'a Case, f: &'a str) -> impl Iterator<Item = &'a Op> + Clone {
    case.ops.iter().filter(move |op| op.f == f && op.outcome != Outcome::Fail)
}

/// Lists the operations with a name that succeeded.
fn successes<'a>(case: &'a Case, f: &'a str) -> impl Iterator<Item = &'a Op> + Clone {
    attempts(case, f).filter(|op| op.is_ok())
}

/// Lists the reads that must be up to date in an eventually consistent system: those that are
/// marked, or else the last of each process, if it began long after the last change.
fn final_reads(case: &Case) -> Vec<&Op> {
    let reads = successes(case, "read");
    if case.ops.iter().any(|op| op.fields.contains_key("final")) {
        return reads.filter(|read| read.fields.contains_key("final")).collect();
    }
    let is_last = |read: &&Op| {
        let mut others = case.ops.iter().filter(|op| op.f == "add" || op.process == read.process);
        others.all(|op| op == *read || op.start + QUIET / 2 < read.start)
    };
    reads.filter(is_last).collect()
}

/// Whether the completion of each operation with this name repeats its argument.
fn repeats_arguments(case: &Case, f: &str) -> bool {
    case.ops.iter().all(|op| op.f != f || op.argument == op.response)
}
