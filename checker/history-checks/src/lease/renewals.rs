//! Numbers that renewals return. The check ignores them, but they may be new fencing tokens.

use checker_base::history::History;
use rustc_hash::FxHashSet;

use super::lines::{Action, Line, LockGuess, at, first};
use super::owners::take_tokens;
use super::{locks, reader};

/// Finds a grant that is a violation if renewals return tokens: `a` acquires 10 and renews to 30,
/// then `b` acquires 20.
pub fn token_below_renewal(history: &History) -> Option<String> {
    let renew = history.function("renew")?;
    let mut all = history.operations().iter().zip(history.recorded());
    all.find(|(operation, it)| operation.function == renew && it.response != it.argument)?;
    let mut lines = reader::read(history, LockGuess::KeyOrName).ok()?;
    take_tokens(&mut lines);
    let place = locks::group(history, lines).iter().find_map(|it| fallen_grant(history, it))?;
    let message = "this token is smaller than the number that an earlier renewal returned. If that \
                   was a new fencing token, the history is invalid; if not, give renewals \
                   `result: none` in a map (--draft-map)";
    Some(at(history, place, message))
}

fn fallen_grant(history: &History, lines: &[Line]) -> Option<u32> {
    let number = |value| history.values().as_integer(value);
    // The last renewal with its completion, and the last number of the current lease.
    let mut renewal = None;
    let mut current = None;
    let mut fallen = Vec::new();
    let mut has_risen = false;
    let mut seen = FxHashSet::default();
    for line in lines.iter().filter(|line| line.is_ok()) {
        let operation = history.operations()[line.place as usize];
        if line.is_grant() {
            current = number(line.token);
            match renewal.take().filter(|(_, completed)| *completed < operation.invoked) {
                Some((renewed, _)) if current? <= renewed => fallen.push(line.place),
                Some(_) => has_risen = true,
                None => {}
            }
        } else if line.action == Action::Renew && line.response != line.argument {
            let renewed = number(first([line.response, line.token]))?;
            // A time to live or a status repeats or falls, and a new token does neither.
            if renewed <= current? || !seen.insert(renewed) {
                return None;
            }
            renewal = Some((renewed, operation.completed));
            current = Some(renewed);
        }
    }
    // Times of expiry grow too, but every later token is below them.
    let is_other_sequence = fallen.len() > 1 && !has_risen;
    if is_other_sequence { None } else { fallen.first().copied() }
}
