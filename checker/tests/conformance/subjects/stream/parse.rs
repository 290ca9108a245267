//! Reads the operations of a case for the oracle. Returns nothing for one that is malformed.

use checker::history::Outcome;
use serde_json::Value;

use super::{KEYS, Stream};
use crate::case::Op;

/// The oracle knows the offsets below this.
pub(super) const OFFSETS: u32 = 48;

/// An offset and a value.
pub(super) type Entry<'a> = (u32, &'a Value);

pub(super) struct Request<'a> {
    pub(super) op: &'a Op,
    pub(super) steps: Vec<Step<'a>>,
}

pub(super) enum Step<'a> {
    Send {
        key: usize,
        value: &'a Value,
        offset: Option<u32>,
    },
    Poll {
        key: usize,
        from: Option<u32>,
        entries: Vec<Entry<'a>>,
    },
    /// A poll whose result was not recorded.
    LostPoll,
    /// With the keys in which the consumer seeks to the beginning.
    Assign(Vec<usize>),
    /// An assignment without a seek, with the keys in which the consumer stays where it is.
    Reassign(Vec<usize>),
    Subscribe,
    Commit(usize, u32),
    Committed(usize, u32),
}

pub(super) fn request<'a>(kind: &Stream, op: &'a Op) -> Option<Request<'a>> {
    let steps = match op.f.as_str() {
        "subscribe" => vec![Step::Subscribe],
        "assign" => {
            let mut keys = op.argument.as_array()?.iter().map(key).collect::<Option<Vec<_>>>()?;
            if op.fields.contains_key("seek_to_beginning") {
                vec![Step::Assign(keys)]
            } else {
                keys.retain(|_| kind.has_steps && op.is_ok());
                vec![Step::Reassign(keys)]
            }
        }
        _ if kind.has_steps => steps(kind, op)?,
        "committed" if op.response.is_null() => vec![],
        _ => vec![keyed(kind, op)?],
    };
    Some(Request { op, steps })
}

fn keyed<'a>(kind: &Stream, op: &'a Op) -> Option<Step<'a>> {
    let key = key(&op.key)?;
    Some(match op.f.as_str() {
        "commit" => Step::Commit(key, offset(kind, &op.response)?),
        "committed" => Step::Committed(key, offset(kind, &op.response)?),
        "poll" | "watch" if !op.is_ok() => Step::LostPoll,
        "poll" | "watch" => {
            let from = optional_offset(kind, &op.argument)?;
            Step::Poll { key, from, entries: entries(kind, &op.response)? }
        }
        _ => send(kind, key, &op.argument, &op.response)?,
    })
}

fn steps<'a>(kind: &Stream, op: &'a Op) -> Option<Vec<Step<'a>>> {
    let response = if op.outcome == Outcome::Open { &op.argument } else { &op.response };
    let begun = op.argument.as_array()?;
let ended = response.as_array()?;
    let mut steps = Vec::new();
    for (begun, ended) in begun.iter().zip(ended) {
        match (begun.as_array()?.as_slice(), ended.as_array()?.as_slice()) {
            ([f, name, value], [g, other, result]) if f == "send" && (f, name) == (g, other) => {
                steps.push(send(kind, key(name)?, value, result)?);
            }
            ([f], [g]) if f == "poll" && f == g => steps.push(Step::LostPoll),
            ([f], [g, Value::Object(by_key)]) if f == "poll" && f == g => {
                for (key, name) in KEYS.into_iter().enumerate() {
                    let entries = by_key.get(name).map_or(Some(vec![]), |it| entries(kind, it))?;
                    steps.push(Step::Poll { key, from: None, entries });
                }
            }
            _ => return None,
        }
    }
    (begun.len() == ended.len() && !begun.is_empty()).then_some(steps)
}

fn send<'a>(kind: &Stream, key: usize, value: &'a Value, result: &Value) -> Option<Step<'a>> {
    let offset = match result.as_array().map(Vec::as_slice) {
        _ if value.is_array() => return None,
        None if result == value => None,
        Some([offset, sent]) if sent == value => optional_offset(kind, offset)?,
        _ => return None,
    };
    Some(Step::Send { key, value, offset })
}

fn entries<'a>(kind: &Stream, list: &'a Value) -> Option<Vec<Entry<'a>>> {
    let entry = |entry: &'a Value| match entry.as_array()?.as_slice() {
        [at, value] => Some((offset(kind, at)?, value)),
        _ => None,
    };
    list.as_array()?.iter().map(entry).collect()
}

fn optional_offset(kind: &Stream, value: &Value) -> Option<Option<u32>> {
    if value.is_null() { Some(None) } else { offset(kind, value).map(Some) }
}

fn offset(kind: &Stream, value: &Value) -> Option<u32> {
    let offset = match value {
        _ if kind.has_ids => value.as_str()?.strip_prefix("1700-")?.parse().ok(),
        Value::String(digits) => digits.parse().ok(),
        _ => value.as_u64()?.try_into().ok(),
    };
    offset.filter(|offset| *offset < OFFSETS)
}

fn key(name: &Value) -> Option<usize> {
    KEYS.iter().position(|key| name == key)
}
