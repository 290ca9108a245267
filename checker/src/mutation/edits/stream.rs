//! Mutants of streams: polls return other entries.

use checker_base::history::{History, Shape, ValueId, Values};
use checker_base::models::Model;
use rustc_hash::FxHashSet;
use serde_json::Value;

use super::{Edit, Kind, Mutants, at_places, invented, responds, successes};

pub(super) const LOST: Kind = Kind {
    name: "lost_entry",
    model: Model::Stream,
    operations: &["poll", "txn"],
    needs_end: false,
    mutants: lost,
    description: "No consumer gets an entry of a stream.",
    advice: "Detected if its `send` was acknowledged with an offset, and a consumer got past it.",
};

pub(super) const SKIPPED: Kind = Kind {
    name: "skipped_entry",
    mutants: |history, count| in_one_poll(history, count, 1, |list, at| drop(list.remove(at))),
    description: "One poll skips an entry of a stream.",
    advice: "Detected if the consumer's position is known before and after. Let consumers resume \
             from their last position, and poll more often.",
    ..LOST
};

pub(super) const DUPLICATED: Kind = Kind {
    name: "duplicated_entry",
    mutants: |history, count| {
        in_one_poll(history, count, 1, |list, at| list.insert(at, list[at].clone()))
    },
    description: "A poll returns an entry of a stream twice.",
    advice: "Detected in every poll, unless the stream may repeat entries.",
    ..LOST
};

pub(super) const REORDERED: Kind = Kind {
    name: "reordered_entries",
    mutants: |history, count| in_one_poll(history, count, 2, |list, at| list.swap(at, at + 1)),
    description: "A poll returns two entries of a stream in the wrong order.",
    advice: "It needs polls that return several entries. Give the `mix` more sends than polls.",
    ..LOST
};

pub(super) const INVENTED: Kind = Kind {
    name: "invented_entry",
    mutants: |history, count| {
        in_one_poll(history, count, 1, |list, at| list[at][1] = invented(list[at][1].take()))
    },
    description: "A poll returns a value that no producer sent.",
    advice: "Detected if the history has the sends of the producers.",
    ..LOST
};

/// The entries that one poll returned from one log.
struct Batch<'a> {
    operation: usize,
    /// The index of the step, in Jepsen's form.
    step: Option<usize>,
    log: String,
    /// Pairs of offset and value.
    entries: &'a [ValueId],
}

impl Batch<'_> {
    /// Returns its entries within the response of its operation.
    fn within<'a>(&self, response: &'a mut Value) -> Option<&'a mut Vec<Value>> {
        match self.step {
            Some(step) => response.get_mut(step)?.get_mut(1)?.get_mut(&self.log)?.as_array_mut(),
            None => response.as_array_mut(),
        }
    }
}

/// Removes an entry from all polls that returned it.
fn lost(history: &History, count: usize) -> Mutants<'_> {
    let values = history.values();
    let batches = batches(history);
    let mut places = places(&batches, 1);
    // Several polls may return one entry, which should give only one mutant.
    let mut seen = FxHashSet::default();
    places.retain(|(batch, at)| {
        let offset = values.pair(batches[*batch].entries[*at]).map(|(offset, _)| offset);
        seen.insert((&batches[*batch].log, offset))
    });
    at_places(&places, count, move |(batch, at)| {
        let log = &batches[batch].log;
        let entry = batches[batch].entries[at];
        let has_entry = |batch: &&Batch<'_>| {
            batch.log == *log && batch.entries.iter().any(|other| values.same(*other, entry))
        };
        let with_entry: Vec<_> = batches.iter().filter(has_entry).collect();
        let by_operation = with_entry.chunk_by(|a, b| a.operation == b.operation);
        by_operation.flat_map(|batches| without(history, batches, &values.json(entry))).collect()
    })
}

/// Removes an entry from batches of one operation.
fn without(history: &History, batches: &[&Batch<'_>], entry: &Value) -> Vec<Edit> {
    let mut response = response(history, batches[0]);
    for batch in batches {
        if let Some(list) = batch.within(&mut response) {
            list.retain(|other| other != entry);
        }
    }
    responds(batches[0].operation, response)
}

/// Changes a batch at a place from which it has `length` entries.
fn in_one_poll(
    history: &History,
    count: usize,
    length: usize,
    change: fn(&mut Vec<Value>, usize),
) -> Mutants<'_> {
    let batches = batches(history);
    at_places(&places(&batches, length), count, move |(batch, at)| {
        let batch = &batches[batch];
        let mut response = response(history, batch);
        if let Some(list) = batch.within(&mut response) {
            change(list, at);
        }
        responds(batch.operation, response)
    })
}

fn response(history: &History, batch: &Batch<'_>) -> Value {
    history.values().json(history.recorded()[batch.operation].response)
}

/// Lists each `(batch, index)` at which at least `length` entries of the batch remain.
fn places(batches: &[Batch<'_>], length: usize) -> Vec<(usize, usize)> {
    let of_batch = |(number, batch): (usize, &Batch<'_>)| {
        (0..(batch.entries.len() + 1).saturating_sub(length)).map(move |at| (number, at))
    };
    batches.iter().enumerate().flat_map(of_batch).collect()
}

fn batches(history: &History) -> Vec<Batch<'_>> {
    let values = history.values();
    let poll = history.function("poll");
    let mut batches = Vec::new();
    for operation in successes(history) {
        let Some(list) = values.list(history.recorded()[operation].response) else { continue };
        let mut add = |step, log, entries| {
            batches.push(Batch { operation, step, log: values.words(log), entries });
        };
        let of = &history.operations()[operation];
        if Some(of.function) == poll && are_entries(values, list) {
            add(None, of.key, list);
        }
        for (step, value) in list.iter().enumerate() {
            polled_by_step(values, *value).for_each(|(log, list)| add(Some(step), log, list));
        }
    }
    batches
}

/// Lists the logs and entries of a step `["poll", {log: entries}]`.
fn polled_by_step(values: &Values, step: ValueId) -> impl Iterator<Item = (ValueId, &[ValueId])> {
    let poll = values.pair(step).filter(|(f, _)| values.as_text(*f) == Some("poll"));
    let logs = match poll.map(|(_, logs)| values.shape(logs)) {
        Some(Shape::Map(logs)) => logs,
        _ => &[],
    };
    let logs = logs.iter().filter_map(|log| Some((log[0], values.list(log[1])?)));
    logs.filter(|(_, list)| are_entries(values, list))
}

/// Whether a list consists of `[offset, value]`, and not of steps.
fn are_entries(values: &Values, list: &[ValueId]) -> bool {
    let is_offset = |(offset, _): (ValueId, _)| values.as_text(offset) != Some("poll");
    list.iter().all(|entry| values.pair(*entry).is_some_and(is_offset))
}
