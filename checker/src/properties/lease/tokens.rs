//! Fencing tokens: each grant has a greater one, and the storage rejects a write with an older one
//! than it has seen (Kleppmann 2016).

use rustc_hash::FxHashSet;

use super::super::growing::{Rank, is_counted, not_grown, ranked};
use super::lines::{Action, Line, at, first};
use super::requests::{Effect, Lease};
use crate::history::{History, Operation, ValueId};

/// Tokens in the order of the invocations of their operations.
#[derive(Debug, Default)]
pub(super) struct Ranking {
    /// The position of each among the different tokens, from 1.
    pub(super) ranks: Vec<u32>,
    /// Each one that is not greater than an earlier one, behind the greatest of these. By index.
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
        let request = &lease.requests[*at];
        request.effect == Effect::Acquired && is_counted(history.values(), request.token)
    };
    (0..lease.requests.len()).filter(is_fenced).collect()
}

/// Returns the token of a write: the one that has this name, or else its value.
pub(super) fn of_write(line: &Line) -> ValueId {
    first([line.token, line.argument, line.response])
}

/// Checks that every write that may have succeeded has a token.
pub(super) fn validate_writes(history: &History, locks: &[Vec<Line>]) -> Result<(), String> {
    let lines = || locks.iter().flatten();
    let writes = || lines().filter(|line| line.action == Action::Write && line.is_ok());
    let has_none = |line: &&Line| !is_counted(history.values(), of_write(line));
    let unnamed: Vec<_> = writes().filter(|line| line.token == ValueId::NIL).collect();
    let Some(line) = writes().find(has_none).or_else(|| data(lines(), &unnamed)) else {
        return Ok(());
    };
    let message = "this write has no fencing token: give it the number that `acquire` returned, as \
                   its value or in a field `token`";
    Err(at(history, line.place, message))
}

/// Returns one of these writes if their values are data: no client was given most of them.
fn data<'a>(lines: impl Iterator<Item = &'a Line>, writes: &[&'a Line]) -> Option<&'a Line> {
    writes.first()?;
    let grants = lines.filter(|line| line.is_ok() && line.action != Action::Write);
    let tokens: FxHashSet<_> = grants.flat_map(|line| [line.token, line.response]).collect();
    let others: Vec<_> = writes.iter().filter(|line| !tokens.contains(&of_write(line))).collect();
    (!tokens.is_empty() && 2 * others.len() > writes.len()).then(|| *others[0])
}
