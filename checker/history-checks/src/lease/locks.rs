//! Finds the lock that each operation is about: its key, and a name in its value or its fields.

use checker_base::history::{History, ValueId};
use rustc_hash::{FxHashMap, FxHashSet};

use super::super::growing::is_counted;
use super::lines::{Action, Ending, Line, LockGuess, first};

/// Groups lines by lock. Afterwards no argument names a lock.
pub(super) fn group(history: &History, mut lines: Vec<Line>) -> Vec<Vec<Line>> {
    if arguments_differ_from_owners(&lines) {
        let has_keys = history.operations().iter().any(|operation| operation.key != ValueId::NIL);
        take_arguments(&mut lines, has_keys);
    }
    if lines.iter().any(|line| line.lock != ValueId::NIL) {
        fill_in_locks(history, &mut lines);
    }
    let lock = |line: &Line| (history.operations()[line.place as usize].key, line.lock);
    if lines.iter().all(|line| lock(line) == lock(&lines[0])) {
        return vec![lines];
    }

    let mut numbers = FxHashMap::default();
    let mut groups = Vec::new();
    for line in lines {
        let number = *numbers.entry(lock(&line)).or_insert_with(|| {
            groups.push(Vec::new());
            groups.len() - 1
        });
        groups[number].push(line);
    }
    groups
}

/// Applies a guess to plain arguments, as in `acquire "a"`. Such an argument is likely the owner.
/// It may be the lock if several processes share it, and nothing else names a lock or an owner.
pub(super) fn guess_from_arguments(history: &History, lines: &mut [Line], lock_guess: LockGuess) {
    let key = |line: &Line| history.operations()[line.place as usize].key;
    let is_named = |line: &Line| first([key(line), line.lock, line.owner]) != ValueId::NIL;
    if lines.iter().any(|line| line.is_lock_guessed || is_named(line)) {
        return;
    }
    let Some(shared) = shared_argument(history, lines) else { return };
    lines[shared].is_lock_guessed = true;
    if lock_guess == LockGuess::ResponseOrArgument {
        let acquires = lines.iter().filter(|line| line.action == Action::Acquire);
        let names: FxHashSet<_> = acquires.map(|line| line.argument).collect();
        let is_named = |it: &&mut Line| it.action != Action::Write && names.contains(&it.argument);
        for line in lines.iter_mut().filter(is_named) {
            line.lock = std::mem::take(&mut line.argument);
        }
    }
}

/// Finds a grant with the argument of an earlier one to another process, unless it shows the same
/// owner: it has the same token, or that process crashed.
fn shared_argument(history: &History, lines: &[Line]) -> Option<usize> {
    let process = |line: &Line| history.operations()[line.place as usize].process;
    let mut last: FxHashMap<ValueId, &Line> = FxHashMap::default();
    let mut crashed = FxHashSet::default();
    lines.iter().position(|line| {
        if line.ending == Ending::Unknown {
            crashed.insert(process(line));
        }
        if !line.is_grant() || line.argument == ValueId::NIL {
            return false;
        }
        let Some(before) = last.insert(line.argument, line) else { return false };

        let has_token =
            line.response != line.argument && is_counted(history.values(), line.response);
        let has_same_token = has_token && before.response == line.response;
        let may_be_same_owner = has_same_token || crashed.contains(&process(before));
        process(before) != process(line) && !may_be_same_owner
    })
}

/// Whether an `acquire` has an owner, and something else as its argument. If that equals its token,
/// another operation has to show that it is not the token.
fn arguments_differ_from_owners(lines: &[Line]) -> bool {
    let others = lines.iter().filter(|line| {
        line.owner != ValueId::NIL && ![ValueId::NIL, line.owner].contains(&line.argument)
    });
    let is_no_token = |line: &Line| {
        let has_token = line.refers_back() && line.token != ValueId::NIL;
        let shows_token = line.action == Action::Acquire || has_token;
        shows_token && line.argument != line.token
    };
    others.clone().any(|line| line.action == Action::Acquire) && others.clone().any(is_no_token)
}

/// Reads the argument of each `acquire` as the name of its lock, unless something else names it.
/// Other operations have that name too, or else a token.
fn take_arguments(lines: &mut [Line], has_keys: bool) {
    let acquires = lines.iter().filter(|line| line.action == Action::Acquire);
    let names_locks = !has_keys && acquires.clone().all(|line| line.lock == ValueId::NIL);
    let names: FxHashSet<_> = acquires.clone().map(|line| line.argument).collect();
    let tokens: FxHashSet<_> = acquires.map(|line| line.token).collect();

    // Renewals and releases name either the lock or the token. The majority decides.
    let later = lines.iter().filter(|line| line.refers_back() && line.argument != ValueId::NIL);
    let named = later.clone().filter(|line| names.contains(&line.argument)).count();
    let by_token =
        later.filter(|line| line.token == ValueId::NIL && tokens.contains(&line.argument));
    let are_tokens = by_token.count() > named;

    for line in lines.iter_mut().filter(|line| line.action != Action::Write) {
        let argument = std::mem::take(&mut line.argument);
        let can_only_be_token = named == 0 && line.token == ValueId::NIL;
        let is_token = are_tokens || can_only_be_token;
        if line.refers_back() && is_token {
            line.token = first([line.token, argument]);
        } else if names_locks {
            line.lock = argument;
        }
    }
}

/// Who asks for a lock.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Client {
    Owner(ValueId),
    Process(u32),
}

/// Gives a lock to each operation that names none: the one that gave its client its token, or else
/// the last one that its client asked for.
fn fill_in_locks(history: &History, lines: &mut [Line]) {
    let mut locks: FxHashMap<(Client, ValueId), ValueId> = FxHashMap::default();
    for line in lines {
        let process = history.operations()[line.place as usize].process;
        let has_owner = line.owner != ValueId::NIL;
        let clients =
            [has_owner.then_some(Client::Owner(line.owner)), Some(Client::Process(process))];
        // The keys go from the most specific to the least. A nil token stands for any.
        let tokens = [first([line.token, line.argument]), ValueId::NIL];
        let keys = tokens
            .into_iter()
            .flat_map(|token| clients.into_iter().flatten().map(move |client| (client, token)));
        if line.action == Action::Acquire {
            locks.extend(keys.map(|key| (key, line.lock)));
        } else if line.lock == ValueId::NIL {
            line.lock = keys.filter_map(|key| locks.get(&key).copied()).next().unwrap_or_default();
        }
    }
}
