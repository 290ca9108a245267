//! Checks that compare responses alone: identifiers and echoes.

use serde_json::{Value, json};

use super::{element, requests, successes};
use crate::case::{Case, Op};
use crate::random::Random;

/// Identifiers of any type, in no order.
pub(super) fn unique_ids(random: &mut Random) -> Case {
    let mut ids: Vec<_> = (0..12).map(element).filter(|id| !id.is_null()).collect();
    let slots = requests(random).into_iter();
    let ops =
        slots.map(|slot| slot.op("generate", Value::Null, ids.remove(random.below(ids.len()))));
    Case::new(ops.collect(), json!({}))
}

pub(super) fn are_unique(case: &Case) -> Option<bool> {
    all_pairs(case, |a, b| a == b || a.response != b.response)
}

/// Integers, entries of a Redis stream, or strings of equal length.
pub(super) fn growing_ids(random: &mut Random) -> Case {
    let form = random.below(3);
let mut next = random.below(10) as u64;
    let slots = requests(random).into_iter();
    let ops = slots.map(|slot| {
        let id = match form {
            0 => json!(next),
            1 => json!(format!("{}-{}", 7 + next / 12, next % 12)),
            _ => json!(format!("id{next:03}")),
        };
        next += random.within(1..=3);
        slot.op("generate", Value::Null, id)
    });
    Case::new(ops.collect(), json!({}))
}

pub(super) fn grow(case: &Case) -> Option<bool> {
    let numbers = |id: &Value| {
        let text = id.to_string();
        let parts = text.split(|it: char| !it.is_ascii_digit()).filter_map(|it| it.parse().ok());
        id.as_i64().map_or_else(|| parts.collect(), |number| vec![number])
    };
    all_pairs(case, |a, b| !a.precedes(b) || numbers(&a.response) < numbers(&b.response))
}

/// The response is the value, or a body as Maelstrom records it.
pub(super) fn echoes(random: &mut Random) -> Case {
    let has_bodies = random.one_in(3);
let slots = requests(random).into_iter();
    let ops = slots.map(|slot| {
        let value = element(random.below(8));
        let response = if has_bodies { json!({"echo": value}) } else { value.clone() };
        slot.op("echo", value, response)
    });
    Case::new(ops.collect(), json!({}))
}

pub(super) fn are_echoes(case: &Case) -> Option<bool> {
    Some(
        successes(case, "echo")
            .all(|op| *op.response.get("echo").unwrap_or(&op.response) == op.argument),
    )
}

fn all_pairs(case: &Case, holds: impl Fn(&Op, &Op) -> bool) -> Option<bool> {
    let ids = || successes(case, "generate");
    ids().all(|id| !id.response.is_null()).then(|| ids().all(|a| ids().all(|b| holds(a, b))))
}
