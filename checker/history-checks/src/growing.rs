//! Values that must grow in real time: identifiers, timestamps, fencing tokens.

use checker_base::history::{Operation, Shape, ValueId, Values};

/// The place of a value in the order of its kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank<'a> {
    Number(i128),
    /// An entry of a Redis stream: milliseconds and a sequence number.
    Entry(u64, u64),
    Text(&'a str),
}

/// A value that a client received.
#[derive(Clone, Copy, Debug)]
pub(super) struct Received<'a> {
    /// The place of its operation in the history.
    pub(super) place: u32,
    pub(super) operation: &'a Operation,
    pub(super) rank: Rank<'a>,
}

/// What values must be, so that all of them can be compared.
pub(super) const COMPARABLE: &str =
    "they must be integers, entries of a Redis stream (`ms-seq`), or strings of equal length";

/// Ranks the values that some operations received. Returns nothing if they cannot all be compared.
pub(super) fn ranked<'a>(
    values: &'a Values,
    received: &[(u32, &'a Operation)],
) -> Option<Vec<Received<'a>>> {
    let ranked = rank_all(values, received, number)
        .or_else(|| rank_all(values, received, entry))
        .or_else(|| rank_all(values, received, text))?;

    // Strings of different lengths have no obvious order: "9" sorts after "10".
    let length = |value: &Received<'_>| match value.rank {
        Rank::Text(text) => text.len(),
        Rank::Number(_) | Rank::Entry(..) => 0,
    };
    let have_equal_lengths = ranked.iter().all(|value| length(value) == length(&ranked[0]));
    have_equal_lengths.then_some(ranked)
}

/// Ranks all values as one kind. Returns nothing if `read` rejects any of them.
fn rank_all<'a>(
    values: &'a Values,
    received: &[(u32, &'a Operation)],
    read: impl Fn(&'a Values, ValueId) -> Option<Rank<'a>>,
) -> Option<Vec<Received<'a>>> {
    let mut ranked = Vec::new();
    for &(place, operation) in received {
        let rank = read(values, operation.value)?;
        ranked.push(Received { place, operation, rank });
    }
    Some(ranked)
}

/// Whether a value is a number or an entry of a Redis stream. Other strings may be random.
pub(super) fn is_counted(values: &Values, id: ValueId) -> bool {
    number(values, id).is_some() || entry(values, id).is_some()
}

/// Finds the values that failed to grow, as pairs `(earlier, later)`. `earlier` is the greatest
/// value that a client had received before `later` was requested, and `later` does not exceed it.
///
/// `received` must be in order of invocation.
pub(super) fn not_grown<'a>(received: &[Received<'a>]) -> Vec<(Received<'a>, Received<'a>)> {
    let mut ended = received.to_vec();
    ended.sort_unstable_by_key(|value| value.operation.completed);
    let mut ended = ended.into_iter().peekable();

    let mut greatest: Option<Received<'a>> = None;
    let mut found = Vec::new();
    for later in received {
        // Catch up with the operations that completed before this one was invoked.
        while let Some(value) = ended.next_if(|value| precedes(value, later)) {
            if greatest.is_none_or(|greatest| value.rank > greatest.rank) {
                greatest = Some(value);
            }
        }
        if let Some(earlier) = greatest
            && earlier.rank >= later.rank
        {
            found.push((earlier, *later));
        }
    }
    found
}

/// Whether a value had been received before another was asked for.
pub(super) fn precedes(earlier: &Received<'_>, later: &Received<'_>) -> bool {
    earlier.operation.completed < later.operation.invoked
}

/// Reads an integer. One that 64 bits cannot hold is a string of digits.
fn number<'a>(values: &'a Values, id: ValueId) -> Option<Rank<'a>> {
    let number = match values.shape(id) {
        Shape::Integer(number) => Some(number.into()),
        Shape::Number(number) => number.as_u64().map(i128::from),
        Shape::Text(text) if is_digits(text) => text.parse().ok(),
        _ => None,
    };
    number.map(Rank::Number)
}

/// Reads the ID of an entry of a Redis stream, such as `1700-0`.
fn entry<'a>(values: &'a Values, id: ValueId) -> Option<Rank<'a>> {
    let (time, sequence) = values.as_text(id)?.split_once('-')?;
    if !is_digits(time) || !is_digits(sequence) {
        return None;
    }
    Some(Rank::Entry(time.parse().ok()?, sequence.parse().ok()?))
}

/// Reads any string.
fn text<'a>(values: &'a Values, id: ValueId) -> Option<Rank<'a>> {
    values.as_text(id).map(Rank::Text)
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}
