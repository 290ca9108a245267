//! Changes one field or event of a history, whatever its model.

use checker::history::Outcome;
use serde_json::Value;

use crate::case::{Case, Op};
use crate::random::Random;

/// Changes one operation: its response, its outcome, its time, or that it exists.
pub(crate) fn mutate(case: &mut Case, random: &mut Random) {
    let place = random.below(case.ops.len());
    let other = random.pick(&case.ops);
    let unused = case.ops.iter().map(|op| op.process + 1).max().unwrap_or(0);
    let op = &mut case.ops[place];
    match random.below(8) {
        0 => drop(case.ops.remove(place)),
        1 if op.is_ok() => {
            let outcome = random.pick(&[Outcome::Fail, Outcome::Info]);
            (op.outcome, op.response) = (outcome, op.argument.clone());
        }
        2 => {
            // Odd, so that it differs from the moments of a schedule.
            let start = random.pick(&[other.start, other.end]) + 501;
            (op.start, op.end, op.process) = (start, start + (op.end - op.start), unused);
        }
        _ => change_response(op, &other, random),
    }
}

/// Changes the response, and an argument that it repeats. `other` supplies values.
fn change_response(op: &mut Op, other: &Op, random: &mut Random) {
    let repeats_argument = !op.argument.is_null() && op.argument == op.response;
    let donor =
        if other.f == op.f && other.is_ok() { &other.response } else { &op.response.clone() };
    if op.is_ok() {
        change_value(&mut op.response, donor, random);
    }
    if repeats_argument {
        op.argument = op.response.clone();
    }
}

/// Changes one part of a value: to the same part of `donor`, or to a value nearby.
pub(crate) fn change_value(value: &mut Value, donor: &Value, random: &mut Random) {
    match value {
        Value::Array(elements) if !elements.is_empty() => {
            let place = random.below(elements.len());
            let other = random.below(elements.len());
            match random.below(6) {
                0 => drop(elements.remove(place)),
                1 => elements.insert(other, elements[place].clone()),
                2 => elements.swap(place, other),
                _ => change_value(&mut elements[place], &donor[place], random),
            }
        }
        Value::Object(fields) if !fields.is_empty() => {
            let place = random.below(fields.len());
            let (name, field) = fields.iter_mut().nth(place).unwrap();
            change_value(field, &donor[name], random);
        }
        Value::Number(number) if random.one_in(2) || donor.as_number() == Some(number) => {
            *value = (number.as_i64().unwrap_or(0) + random.pick(&[-1, 1])).into();
        }
        Value::Bool(truth) if donor.is_boolean() => *truth = !*truth,
        _ => *value = donor.clone(),
    }
}
