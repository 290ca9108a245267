//! Small histories of a store that is wrong now and then.

use std::collections::HashMap;

use checker::history::History;
use checker::models::Model;
use serde_json::{Value, json};

use super::support::{Random, of_events};

type State = HashMap<String, Value>;

/// A small history: each transaction takes effect at one moment, most of the time.
pub(super) fn random_history(model: Model, random: &mut Random) -> History {
    let clients = 2 + random.below(3);
    let keys = 1 + random.below(2);
    let noise = 2 + random.below(12);
    let mut state = State::new();
    let mut old = vec![State::new()];
    let mut next_value = 0;
    let mut open: HashMap<u64, (Value, Option<Value>)> = HashMap::new();
    let mut number_of: HashMap<u64, u64> = (0..clients).map(|client| (client, client)).collect();
    let mut events = Vec::new();
    let mut begun = 0;
    let mut number = clients;
    let transactions = 2 + random.below(5);
    while begun < transactions || (!open.is_empty() && !random.one_in(20)) {
        let client = random.below(clients);
        let process = number_of[&client];
        match open.get_mut(&client) {
            None if begun < transactions => {
                let steps = random_steps(model, keys, &mut next_value, random);
                events.push((process, "invoke".to_string(), steps.clone()));
                open.insert(client, (steps, None));
                begun += 1;
            }
            Some((steps, seen @ None)) => {
                let before = state.clone();
                *seen = Some(effect(model, steps, &mut state, &old, noise, random));
                old.push(before);
            }
            Some((steps, Some(seen))) => {
                let (value, event_type) = match random.below(10) {
                    0 => (steps.clone(), "fail"),
                    1 => (steps.clone(), "info"),
                    _ => (seen.clone(), "ok"),
                };
                if event_type == "info" {
                    number += 1;
                    number_of.insert(client, number);
                }
                events.push((process, event_type.into(), value));
                open.remove(&client);
            }
            None => {}
        }
    }
    of_events(events)
}

fn random_steps(model: Model, keys: u64, next_value: &mut u64, random: &mut Random) -> Value {
    let write = if model == Model::ListAppend { "append" } else { "w" };
    let mut step = |random: &mut Random| {
        let key = random.below(keys);
        if random.one_in(2) {
            return json!(["r", key, null]);
        }
        *next_value += 1;
        json!([write, key, *next_value])
    };
    (0..1 + random.below(3)).map(|_| step(random)).collect()
}

/// What a transaction sees when it takes effect: the state, or now and then an old one, or
/// nonsense, or it has no effect at all.
fn effect(
    model: Model,
    steps: &Value,
    state: &mut State,
    old: &[State],
    noise: u64,
    random: &mut Random,
) -> Value {
    let mut stale = old[random.below(old.len() as u64) as usize].clone();
    let lost = random.one_in(4 * noise);
    let is_stale = random.one_in(noise);
    let mut seen = steps.clone();
    let list = model == Model::ListAppend;
    for step in seen.as_array_mut().unwrap() {
        let key = step[1].to_string();
        if step[0] == "r" {
            let from = if is_stale { &stale } else { &*state };
            let value = from.get(&key).cloned();
            step[2] = value.unwrap_or_else(|| if list { json!([]) } else { Value::Null });
            if random.one_in(4 * noise) {
                spoil(&mut step[2], random);
            }
        } else {
            write(&mut stale, step);
            if !lost {
                write(state, step);
            }
        }
    }
    seen
}

fn spoil(value: &mut Value, random: &mut Random) {
    match value {
        Value::Array(list) if list.len() > 1 && random.one_in(2) => list.swap(0, 1),
        Value::Array(list) if random.one_in(2) => {
            list.pop();
        }
        Value::Array(list) => list.push(json!(1 + random.below(6))),
        other => *other = json!(1 + random.below(6)),
    }
}

fn write(state: &mut State, step: &Value) {
    let value = state.entry(step[1].to_string()).or_insert_with(|| json!([]));
    if step[0] == "append" {
        value.as_array_mut().unwrap().push(step[2].clone())
    } else {
        *value = step[2].clone()
    }
}
