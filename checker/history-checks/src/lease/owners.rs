//! Finds the owner that each operation acts for: the one that it names, the one that got its
//! token, or else its process.

use checker_base::history::{History, ValueId};
use checker_base::text::describe_value;
use rustc_hash::{FxHashMap, FxHashSet};

use super::lines::{Action, Ending, Line, at, first};

/// Who has a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Owner {
    Named(ValueId),
    Process(u32),
}

/// Reads the response of each `acquire` as its token, unless all of them repeat the request. One
/// that equals the number of its owner is a token like the others.
pub(super) fn take_tokens(lines: &mut [Line]) {
    let is_new = |line: &Line| {
        let repeated = [ValueId::NIL, ValueId::TRUE, line.argument, line.owner, line.lock];
        line.is_grant() && !repeated.contains(&line.response)
    };
    if lines.iter().any(is_new) {
        for line in lines.iter_mut().filter(|line| line.is_grant()) {
            line.token = first([line.token, line.response]);
        }
    }
}

/// The owners of one lock.
pub(super) struct Owners<'a> {
    history: &'a History,
    /// The owners that some `acquire` names.
    names: FxHashSet<ValueId>,
    /// Whether an argument that is both a name and a token means the token.
    prefers_tokens: bool,
    /// Whether an argument that no `acquire` has may be a token.
    may_use_tokens: bool,
    /// Who got each token, and the token with which that lease began.
    by_token: FxHashMap<ValueId, (Owner, ValueId)>,
    /// The last owner of each process, which an operation without an argument means.
    last: FxHashMap<u32, Owner>,
}

impl<'a> Owners<'a> {
    /// Fails if clients renew and release by something else than the owner or the token.
    pub(super) fn new(history: &'a History, lines: &[Line]) -> Result<Self, String> {
        let acquires = lines.iter().filter(|line| line.action == Action::Acquire);
        let names = acquires.clone().map(|line| first([line.owner, line.argument])).collect();
        let by_name = Evidence::of(history, lines, &names, |line| line.argument);
        let mut prefers_tokens = false;
        // Arguments are read as tokens only if names explain them poorly.
        if by_name.known < by_name.all || by_name.own == 0 {
            let tokens = acquires.map(|line| line.token).collect();
            let by_token = Evidence::of(history, lines, &tokens, |line| line.token);
            let fits_neither = by_name.known == 0 && by_token.known == 0;
            if fits_neither && let Some(line) = by_name.stray {
                return Err(unknown_argument(history, &line));
            }
            prefers_tokens = by_token.known > by_name.known || by_token.own == by_token.all;
        }

        let may_use_tokens = prefers_tokens || by_name.known == 0;
        Ok(Self {
            history,
            names,
            prefers_tokens,
            may_use_tokens,
            by_token: FxHashMap::default(),
            last: FxHashMap::default(),
        })
    }

    /// Returns the owner of the next operation, and the token of the lease that it is about. That
    /// is nil if it means any lease of the owner. Records both for the operations that follow.
    pub(super) fn resolve(&mut self, line: &Line) -> (Owner, ValueId) {
        let process = self.history.operations()[line.place as usize].process;
        let (owner, token) = match (line.action, first([line.owner, line.argument])) {
            (Action::Acquire, ValueId::NIL) => (Owner::Process(process), line.token),
            (Action::Acquire, name) => (Owner::Named(name), line.token),
            _ => self.referred(line, process),
        };
        self.last.insert(process, owner);
        if line.is_grant() && token != ValueId::NIL {
            self.by_token.insert(token, (owner, token));
        } else if line.action == Action::Renew && line.ending == Ending::Ok {
            // A server may return a new token for the same lease.
            let is_new = |new: &ValueId| ![ValueId::NIL, line.argument].contains(new);
            for new in [line.token, line.response].into_iter().filter(is_new) {
                self.by_token.entry(new).or_insert((owner, token));
            }
        }
        (owner, token)
    }

    /// Whether an operation may name its lease by a token that no response has shown so far.
    pub(super) fn has_unseen_token(&self, line: &Line) -> bool {
        let has_only_argument = line.owner == ValueId::NIL && line.argument != ValueId::NIL;
        let is_token = self.may_use_tokens && self.may_be_token(line.argument);
        // A renewal shows a token too, but not who got it.
        let is_unseen = |token: ValueId| {
            self.by_token.get(&token).is_none_or(|(_, first)| *first == ValueId::NIL)
        };
        if !has_only_argument || !is_token {
            return false;
        }
        is_unseen(line.argument) && is_unseen(line.token)
    }

    /// Whether an argument may mean a token, and not the name of an owner.
    fn may_be_token(&self, argument: ValueId) -> bool {
        self.prefers_tokens || !self.names.contains(&argument)
    }

    /// Returns the owner and the token of the lease that a renewal or a release refers to.
    fn referred(&self, line: &Line, process: u32) -> (Owner, ValueId) {
        let is_token =
            self.may_be_token(line.argument) && self.by_token.contains_key(&line.argument);
        let (name, token) = if is_token {
            (line.owner, first([line.token, line.argument]))
        } else {
            (first([line.owner, line.argument]), line.token)
        };

        let granted = self.by_token.get(&token).copied();
        let last = self.last.get(&process).copied();
        let owner = match (name, granted, last) {
            (ValueId::NIL, Some((owner, _)), _) | (ValueId::NIL, None, Some(owner)) => owner,
            (ValueId::NIL, None, None) => Owner::Process(process),
            // Its `acquire` named no owner and returned no token.
            (_, _, Some(own @ Owner::Process(_)))
                if self.by_token.is_empty() && !self.names.contains(&name) =>
            {
                own
            }
            _ => Owner::Named(name),
        };
        match granted {
            Some((to, token)) if to == owner => (owner, token),
            _ => (owner, ValueId::NIL),
        }
    }
}

/// How well one reading fits the arguments of renewals and releases.
#[derive(Default)]
struct Evidence {
    /// The number of renewals and releases with an argument.
    all: usize,
    /// How many are among the values of acquisitions.
    known: usize,
    /// How many are the value of the last acquisition of the same process.
    own: usize,
    /// The first one that succeeded for a process whose acquisition had a value.
    stray: Option<Line>,
}

impl Evidence {
    fn of(
        history: &History,
        lines: &[Line],
        all: &FxHashSet<ValueId>,
        value: fn(&Line) -> ValueId,
    ) -> Self {
        let mut evidence = Self::default();
        let mut last = FxHashMap::default();
        for line in lines {
            let process = history.operations()[line.place as usize].process;
            if line.action == Action::Acquire {
                last.insert(process, value(line));
            } else if line.refers_back() && line.argument != ValueId::NIL {
                let own = last.get(&process).filter(|own| **own != ValueId::NIL);
                evidence.all += 1;
                evidence.known += usize::from(all.contains(&line.argument));
                evidence.own += usize::from(own == Some(&line.argument));
                if own.is_some() && line.ending == Ending::Ok && line.owner == ValueId::NIL {
                    evidence.stray.get_or_insert(*line);
                }
            }
        }
        evidence
    }
}

fn unknown_argument(history: &History, line: &Line) -> String {
    let value = describe_value(&history.values().json(line.argument));
    let message = format!(
        "no `acquire` has {value} as its owner or its token: give `renew` and `release` one of \
         them, or give all operations a field `owner`"
    );
    at(history, line.place, &message)
}
