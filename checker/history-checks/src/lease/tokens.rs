//! Fencing tokens: each grant has a greater one, and the storage rejects a write with an older one
//! than it has seen (Kleppmann 2016).

use checker_base::history::{History, Operation, ValueId};
use rustc_hash::FxHashSet;

use super::super::growing::{Rank, is_counted, not_grown, ranked};
use super::lines::{Action, Line, at, first};
use super::owners::Owner;
use super::requests::{Effect, Lease, Request};

const NO_TOKEN: &str = "this write has no fencing token: give it the number that `acquire` \
                        returned, as its value or in a field `token`";

/// Tokens in the order of the invocations of their operations.
#[derive(Debug, Default)]
pub(super) struct Ranking {
    /// The position of each among the different tokens, from 1.
    pub(super) ranks: Vec<u32>,
    /// The pairs of indices `(earlier, later)` in which the later token is not greater. `earlier`
    /// is the greatest token that had been received before.
    pub(super) not_grown: Vec<(usize, usize)>,
}

impl Ranking {
    /// Ranks the tokens of operations, given by place. Returns nothing if they cannot be compared.
    pub(super) fn of(
        history: &History,
        tokens: impl Iterator<Item = (u32, ValueId)>,
    ) -> Option<Self> {
        let with_token = |(place, token): (u32, ValueId)| {
            let mut operation = history.operations()[place as usize];
            operation.value = token;
            operation
        };
        let operations: Vec<Operation> = tokens.map(with_token).collect();
        let received = ranked(history.values(), &(0..).zip(&operations).collect::<Vec<_>>())?;

        let mut different: Vec<Rank<'_>> = received.iter().map(|token| token.rank).collect();
        different.sort();
        different.dedup();
        let rank = |rank| different.partition_point(|other| *other <= rank) as u32;
        let pairs = not_grown(&received).into_iter();
        Some(Self {
            ranks: received.iter().map(|token| rank(token.rank)).collect(),
            not_grown: pairs.map(|(a, b)| (a.place as usize, b.place as usize)).collect(),
        })
    }
}

/// Lists the indices of the requests that returned a fencing token. Any other token is an id.
pub(super) fn granted(history: &History, lease: &Lease) -> Vec<usize> {
    let is_fenced = |at: &usize| {
        let Request { place, effect, token, .. } = lease.requests[*at];
        let is_unnamed = lease.unnamed_numbers.binary_search_by_key(&place, |(at, _)| *at).is_ok();
        effect == Effect::Acquired && is_counted(history.values(), token) && !is_unnamed
    };
    (0..lease.requests.len()).filter(is_fenced).collect()
}

/// Doubts a lease whose responses have numbers that would be a violation if they were tokens.
pub(super) fn doubt_unnamed(history: &History, lease: &Lease) -> Option<String> {
    let Ranking { ranks, not_grown } = Ranking::of(history, lease.unnamed_numbers.iter().copied())?;
    let (_, after) =
        not_grown.into_iter().find(|(before, after)| ranks[*before] > ranks[*after])?;
    let message = "a number in this response is smaller than one before: put it in a map as \
                   `token` if it is the fencing token, or else leave it out";
    let (place, _) = lease.unnamed_numbers[after];
    Some(at(history, place, message))
}

/// Doubts a lease whose tokens fall, if they are fractions or strings that differ only in a final
/// number. They may be fencing tokens, as ZooKeeper's `lock-0000000041` is, or mere ids.
pub(super) fn doubt_numbered(history: &History, lease: &Lease) -> Option<String> {
    let values = history.values();
    let grants = lease.requests.iter().filter(|it| {
        let is_owner = lease.owners[it.owner as usize] == Owner::Named(it.token);
        it.effect == Effect::Acquired && it.token != ValueId::NIL && !is_owner
    });
    if grants.clone().all(|it| is_counted(values, it.token)) {
        return None;
    }

    // The greatest token so far as prefix and number, and the completion of its grant.
    let mut greatest: Option<((&str, u128), u32)> = None;
    let mut fallen = None;
    for grant in grants {
        let token: (&str, u128) = match values.as_text(grant.token) {
            Some(text) if text.parse::<f64>().is_err() => split_number(text)?,
            // Positive floats have the order of their bits.
            _ => ("", values.words(grant.token).parse::<f64>().ok()?.to_bits().into()),
        };
        let (prefix, _) = token;
        match greatest {
            Some(((other_prefix, _), _)) if other_prefix != prefix => return None,
            Some((before, end)) if before > token && end < grant.invoked => {
                fallen.get_or_insert(grant.place);
            }
            Some((before, _)) if before >= token => {}
            _ => greatest = Some((token, grant.completed)),
        }
    }
    let message = "the number in this token is smaller than one before: record an integer if it \
                   is a fencing token, or else leave it out (--map does either)";
    Some(at(history, fallen?, message))
}

/// Splits a string into a prefix and its final number.
fn split_number(text: &str) -> Option<(&str, u128)> {
    let (prefix, radix) = if text.starts_with("0x") {
        ("0x", 16)
    } else {
        (text.trim_end_matches(|it: char| it.is_ascii_digit()), 10)
    };
    Some((prefix, u128::from_str_radix(&text[prefix.len()..], radix).ok()?))
}

/// Returns the token of a write: the one that has this name, or else its value.
pub(super) fn of_write(line: &Line) -> ValueId {
    first([line.token, line.argument, line.response])
}

/// Checks that every write that succeeded has a number that can be its token.
pub(super) fn validate_writes(history: &History, locks: &[Vec<Line>]) -> Result<(), String> {
    let mut writes = locks.iter().flatten().filter(|it| it.action == Action::Write && it.is_ok());
    let without = writes.find(|line| !is_counted(history.values(), of_write(line)));
    without.map_or(Ok(()), |line| Err(at(history, line.place, NO_TOKEN)))
}

/// Doubts that the values of writes are tokens if no client was given most of them.
pub(super) fn doubt_writes(history: &History, locks: &[Vec<Line>]) -> Option<String> {
    let lines = locks.iter().flatten().filter(|line| line.is_ok());
    let is_unnamed = |line: &&Line| line.action == Action::Write && line.token == ValueId::NIL;
    let writes: Vec<_> = lines.clone().filter(is_unnamed).collect();
    if writes.is_empty() {
        return None;
    }
    let grants = lines.filter(|line| line.action != Action::Write);
    let tokens: FxHashSet<_> = grants.flat_map(|line| [line.token, line.response]).collect();
    let others: Vec<_> = writes.iter().filter(|line| !tokens.contains(&of_write(line))).collect();
    let are_data = !tokens.is_empty() && 2 * others.len() > writes.len();
    if !are_data {
        return None;
    }
    Some(at(history, others[0].place, NO_TOKEN))
}
