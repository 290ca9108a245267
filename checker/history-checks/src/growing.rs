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
    let readers = [number, entry, text];
    let mut readings = readers.iter().map(|read| {
        let rank = |(place, operation): &(u32, &'a Operation)| {
            let rank = read(values, operation.value)?;
            Some(Received { place: *place, operation, rank })
        };
        received.iter().map(rank).collect::<Option<Vec<_>>>()
    });
    let ranked = readings.find_map(|ranks| ranks)?;
    let length = |value: &Received<'_>| match value.rank {
        Rank::Text(text) => text.len(),
        Rank::Number(_) | Rank::Entry(..) => 0,
    };
    ranked.iter().all(|value| length(value) == length(&ranked[0])).then_some(ranked)
}

/// Whether a value is a number or an entry of a Redis stream. Other texts may grow, or be random.
pub(super) fn is_counted(values: &Values, id: ValueId) -> bool {
    number(values, id).or_else(|| entry(values, id)).is_some()
}

/// Lists the values that are not greater than one that a client had received before they were asked
/// for, each behind the greatest such value. `received` is in the order of the invocations.
pub(super) fn not_grown<'a>(received: &[Received<'a>]) -> Vec<(Received<'a>, Received<'a>)> {
    let mut ended = received.to_vec();
    ended.sort_unstable_by_key(|value| value.operation.completed);
    let mut ended = ended.into_iter().peekable();
    let mut greatest: Option<Received<'a>> = None;
    let mut found = Vec::new();
    for later in received {
        while let Some(value) = ended.next_if(|value| precedes(value, later)) {
            greatest = greatest.filter(|greatest| greatest.rank >= value.rank).or(Some(value));
        }
        found.extend(greatest.filter(|before| before.rank >= later.rank).map(|it| (it, *later)));
    }
    found
}

/// Whether a value had been received before another was asked for.
pub(super) fn precedes(earlier: &Received<'_>, later: &Received<'_>) -> bool {
    earlier.operation.completed < later.operation.invoked
}

/// Reads an integer. One that 64 bits cannot hold is a text of digits.
fn number<'a>(values: &'a Values, id: ValueId) -> Option<Rank<'a>> {
    let number = match values.shape(id) {
        Shape::Integer(number) => Some(number.into()),
        Shape::Number(number) => number.as_u64().map(i128::from),
        Shape::Text(text) if is_digits(text) => text.parse().ok(),
        _ => None,
    };
    number.map(Rank::Number)
}

fn entry<'a>(values: &'a Values, id: ValueId) -> Option<Rank<'a>> {
    let (time, sequence) = values.as_text(id)?.split_once('-')?;
    let is_entry = is_digits(time) && is_digits(sequence);
    is_entry.then_some(Rank::Entry(time.parse().ok()?, sequence.parse().ok()?))
}

fn text<'a>(values: &'a Values, id: ValueId) -> Option<Rank<'a>> {
    values.as_text(id).map(Rank::Text)
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}
