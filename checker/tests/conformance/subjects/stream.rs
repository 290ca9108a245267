//! Logs with offsets, as Kafka, etcd and Redis document them.

mod oracle;
mod parse;
mod server;

use checker::Model;
use serde_json::{Value, json};

use crate::case::{Case, Op};
use crate::mutation;
use crate::random::Random;
use crate::subject::Subject;

pub(crate) fn subjects() -> Vec<Box<dyn Subject>> {
    let plain = Stream::default();
    let kafka = Stream { has_steps: true, ..plain };
    let subjects = [
        Stream { name: "polls from an offset", ..plain },
        Stream { name: "IDs of Redis", has_ids: true, ..plain },
        Stream { name: "assign, seek and subscribe", ..kafka },
        Stream { name: "transactions", has_transactions: true, ..kafka },
        Stream { name: "watches", has_revisions: true, ..plain },
        Stream { name: "linearizable", linearizable: true, ..plain },
        Stream { name: "linearizable, omitted keys", linearizable: true, ..kafka },
        Stream { name: "at-least-once", at_least_once: true, ..plain },
        Stream { name: "compacted", compacted: true, ..plain },
    ];
    subjects.into_iter().map(|subject| Box::new(subject) as Box<dyn Subject>).collect()
}

/// A kind of log, and the way in which its clients are recorded.
#[derive(Clone, Copy, Default)]
struct Stream {
    name: &'static str,
    /// Operations have Jepsen's form.
    has_steps: bool,
    has_transactions: bool,
    has_revisions: bool,
    has_ids: bool,
    linearizable: bool,
    at_least_once: bool,
    compacted: bool,
}

const KEYS: [&str; 2] = ["a", "b"];

impl Subject for Stream {
    fn name(&self) -> String {
        format!("stream: {}", self.name)
    }

    fn model(&self) -> Model {
        Model::Stream
    }

    fn generate(&self, random: &mut Random) -> Case {
        let mut options = json!({"linearizable": self.linearizable, "compacted": self.compacted});
        if self.at_least_once {
            options["delivery"] = "at-least-once".into();
        }
        Case::new(server::run(self, random), options)
    }

    fn is_valid(&self, case: &Case) -> Option<bool> {
        let requests = case.ops.iter().map(|op| parse::request(self, op));
        Some(oracle::is_valid(self, &requests.collect::<Option<Vec<_>>>()?))
    }

    fn mutate(&self, case: &mut Case, random: &mut Random) {
        match random.below(6) {
            0 => lose_entry(case, random),
            1 if self.has_steps => poll_another_entry(case, random),
            _ => mutation::mutate(case, random),
        }
    }

    /// That no producer sent an entry shows only beside the sends.
    fn is_context(&self, op: &Op, listed: &[&Op]) -> bool {
        let steps = parse::request(self, op).map(|request| request.steps).unwrap_or_default();
        listed.len() == 1 && steps.iter().any(|step| matches!(step, parse::Step::Send { .. }))
    }

    /// A server returns the offset alone.
    fn output(&self, op: &Op) -> Value {
        let is_send = matches!(op.f.as_str(), "send" | "put" | "delete") && !self.has_steps;
        match op.response == op.argument && op.f != "committed" {
            true => Value::Null,
            false if is_send && op.response[1] == op.argument => op.response[0].clone(),
            false => op.response.clone(),
        }
    }
}

/// Removes one entry from all responses.
fn lose_entry(case: &mut Case, random: &mut Random) {
    let mut lists: Vec<_> = case.ops.iter_mut().flat_map(polled_lists).collect();
    let all: Vec<_> = lists.iter().flat_map(|list| list.iter().cloned()).collect();
    if !all.is_empty() {
        let lost = random.pick(&all);
        lists.iter_mut().for_each(|list| list.retain(|entry| *entry != lost));
    }
}

/// Lets a poll also get what some operation sent, committed or not.
fn poll_another_entry(case: &mut Case, random: &mut Random) {
    let steps = case.ops.iter().filter_map(|op| op.response.as_array()).flatten();
    let sent: Vec<_> = steps.filter(|step| step[2].is_array()).cloned().collect();
    let steps = case.ops.iter_mut().filter_map(|op| op.response.as_array_mut()).flatten();
    let mut polls: Vec<_> = steps.filter_map(|step| step.get_mut(1)?.as_object_mut()).collect();
    if !sent.is_empty() && !polls.is_empty() {
        let send = random.pick(&sent);
let poll = random.below(polls.len());
        let list = polls[poll].entry(send[1].as_str().unwrap()).or_insert_with(|| json!([]));
        list.as_array_mut().unwrap().push(send[2].clone());
    }
}

fn polled_lists(op: &mut Op) -> Vec<&mut Vec<Value>> {
    let Some(list) = op.response.as_array_mut() else { return vec![] };
    if matches!(op.f.as_str(), "poll" | "watch") && !op.argument.is_array() {
        return vec![list];
    }
    let polls = list.iter_mut().filter_map(|step| step.get_mut(1)?.as_object_mut());
    polls.flat_map(|by_key| by_key.values_mut().filter_map(Value::as_array_mut)).collect()
}
