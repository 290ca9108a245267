//! `kind: stream`: sends to logs whose entries have offsets, and polls that read them.

use std::collections::BTreeSet;

use checker::Options;
use checker::history_checks::delivery::Guarantee;
use checker::models::Model;
use serde_json::json;

use super::generator::key_name;
use super::{
    Action, FinalStep, Generator, Kind, Operation, Problems, Profile, SessionAction, StreamStep,
    Work, on, once,
};
use crate::check::Check;

/// The fraction of polls that name further keys.
const WIDE_POLLS: f64 = 0.5;
/// The maximum number of further keys in one poll.
const MORE_KEYS_MAX: u64 = 3;
/// The most keys of an `assign` or a `subscribe`.
const ASSIGNED_MAX: u64 = 4;
/// The default of `aborts`.
const ABORTS: f64 = 0.1;
/// The default of `txn_length`.
const TXN_LENGTH: u32 = 4;
/// The operations that `mix` can weigh. All but the first two are optional.
const MIX: &[&str] = &["send", "poll", "txn", "assign", "subscribe", "crash"];

pub(super) struct Stream;

impl Kind for Stream {
    fn profile(&self) -> Profile {
        Profile {
            keys: &[
                "zero",
                "commits",
                "writes_per_key",
                "active_keys",
                "delivery",
                "compacted",
                "linearizable",
                "txn_length",
                "aborts",
                "in_flight",
            ],
            optional: &MIX[2..],
            writes_numbers: true,
            keeps_writes: true,
            maelstrom_omits_zero: true,
            is_log: true,
            is_connection_bound: true,
            ..Profile::new(Model::Stream, MIX, &[Check::Stream])
        }
    }

    fn generate(&self, generator: &mut Generator) -> Operation {
        let key = generator.key();
        match generator.f() {
            "send" => Operation::on(key, Action::Send(generator.value())),
            "txn" => transaction(generator).into(),
            "assign" => SessionAction::Assign(some_keys(generator)).into(),
            "subscribe" => SessionAction::Subscribe(some_keys(generator)).into(),
            "crash" => SessionAction::Crash.into(),
            _ if generator.work.has_sessions() => SessionAction::Poll.into(),
            _ => Operation::on(key, poll()),
        }
    }

    /// A new client begins at the beginning, and polls until the end.
    fn final_steps(&self, _: &Work, key: &str, _: usize) -> Vec<FinalStep> {
        once(on(key, [poll()]))
    }

    fn examples(&self, key: &str) -> Vec<Operation> {
        on(key, [Action::Send(1), poll(), Action::Commit(json!(0)), Action::Committed])
    }

    fn functions(&self, work: &Work) -> Vec<(&'static str, u32)> {
        let mut weights = work.weights();
        // A crash never succeeds, so no expectation can name it.
        let optional = self.profile().optional;
        weights.retain(|(f, weight)| {
            let can_succeed = *weight > 0 && *f != "crash";
            !optional.contains(f) || can_succeed
        });
        if work.commits {
            weights.extend(["commit", "committed"].map(|f| (f, work.weight("poll"))));
        }
        weights
    }

    /// Most systems let consumers lag behind. The reference node does not.
    fn options(&self, work: &Work, is_reference_node: bool) -> Options {
        let linearizable = work.linearizable.unwrap_or(is_reference_node);
        let mut options = Options::default();
        options.linearizable = linearizable;
        options.delivery = work.delivery;
        options.compacted = work.compacted;
        options
    }

    fn validate(&self, work: &Work, problems: &mut Problems) {
        problems.key_rotation(work);
        let message = "a stream is `at-least-once` or `exactly-once`";
        problems.require(work.delivery != Some(Guarantee::AtMostOnce), &["delivery"], message);
        problems.within("txn_length", work.txn_length, 1..=64);
        problems.within("in_flight", work.in_flight, 1..=64);

        let has = |f| work.weight(f) > 0;
        for (key, is_given) in
            [("txn_length", work.txn_length.is_some()), ("aborts", work.aborts.is_some())]
        {
            problems.require(!is_given || has("txn"), &[key], "this needs `txn` in `mix`");
        }
        let message = "this needs `send` in `mix`";
        problems.require(work.in_flight.is_none() || has("send"), &["in_flight"], message);
        let message = "must be below 100%, because a pass needs a transaction that commits";
        problems.require(work.aborts.is_none_or(|fraction| fraction.0 < 1.0), &["aborts"], message);

        let assigns_keys = has("assign") || has("subscribe");
        let is_idle = assigns_keys && !work.has_polling_sessions();
        problems.require(!is_idle, &["mix"], "`assign` and `subscribe` need `poll` or `txn`");
        let message =
            "with `txn`, `assign` or `subscribe`, a poll need not reach the end of its keys";
        let is_too_strict = work.has_sessions() && work.linearizable == Some(true);
        problems.require(!is_too_strict, &["linearizable"], message);
        // The history does not show which offsets a transaction of unknown outcome has committed.
        let commits_twice = work.commits && has("txn") && has("subscribe");
        let message = "the transactions of subscribers commit their offsets: remove `commits`";
        problems.require(!commits_twice, &["commits"], message);
    }
}

impl Work {
    /// Whether the clients of a stream have a consumer that keeps its own positions. Otherwise each
    /// poll names its key and its offset.
    pub fn has_sessions(&self) -> bool {
        self.kind.profile().is_log
            && ["txn", "assign", "subscribe"].into_iter().any(|f| self.weight(f) > 0)
    }

    /// Whether clients have such a consumer and poll with it. A transaction of one step never
    /// polls, because each transaction has a send.
    pub fn has_polling_sessions(&self) -> bool {
        let transactions_poll = self.weight("txn") > 0 && self.txn_length != Some(1);
        let polls = self.weight("poll") > 0 || transactions_poll;
        self.has_sessions() && polls
    }
}

impl Generator {
    pub(crate) fn first_assignment(&self) -> SessionAction {
        let keys = (0..self.planned_keys()).map(key_name).collect();
        match self.work.weight("subscribe") {
            0 => SessionAction::Assign(keys),
            _ => SessionAction::Subscribe(keys),
        }
    }

    /// Generates the sends that are in flight behind a send. They go to the same key, because only
    /// there their order shows.
    pub(crate) fn sends_behind(&mut self, operation: &Operation) -> Vec<Operation> {
        let (Action::Send(_), Some(most)) = (&operation.action, self.work.in_flight) else {
            return Vec::new();
        };
        let count = self.extras.random.below(most.into());
        let send = |_| Operation { key: operation.key.clone(), action: Action::Send(self.value()) };
        (0..count).map(send).collect()
    }

    /// Generates the polls of the further keys that a poll names, if any.
    pub(crate) fn polls_beside(&mut self, operation: &Operation) -> Vec<Operation> {
        let is_poll = matches!(operation.action, Action::Poll { .. });
        if !is_poll || !self.extras.polls_several_keys {
            return Vec::new();
        }
        let is_wide = self.extras.random.chance(WIDE_POLLS);
        if !is_wide {
            return Vec::new();
        }
        let count = 1 + self.extras.random.below(MORE_KEYS_MAX);
        let keys = self.planned_keys();
        let keys = (0..count).map(|_| key_name(self.extras.random.below(keys)));
        keys.map(|key| Operation::on(key, operation.action.clone())).collect()
    }
}

/// Generates a transaction with at least one send, so that its success shows that writes work.
fn transaction(generator: &mut Generator) -> SessionAction {
    let length_max = generator.work.txn_length.unwrap_or(TXN_LENGTH);
    let length = 1 + generator.random.below(length_max.into());
    let certain_send = generator.random.below(length);
    let abort_probability = generator.work.aborts.map_or(ABORTS, |fraction| fraction.0);
    let aborts = generator.random.chance(abort_probability);

    let step = |place| {
        if place == certain_send || generator.random.chance(0.5) {
            StreamStep::Send { key: generator.key(), value: generator.value() }
        } else {
            StreamStep::Poll
        }
    };
    SessionAction::Transaction { steps: (0..length).map(step).collect(), aborts }
}

fn some_keys(generator: &mut Generator) -> Vec<String> {
    let count = 1 + generator.random.below(ASSIGNED_MAX);
    Vec::from_iter(BTreeSet::from_iter((0..count).map(|_| generator.key())))
}

fn poll() -> Action {
    Action::Poll { from: json!(0) }
}
