//! `kind: stream`

use checker::models::Model;
use checker::properties::Options;
use checker::properties::delivery::Guarantee;
use serde_json::json;

use super::generator::key_name;
use super::{Action, FinalStep, Generator, Kind, Objections, Operation, Profile, Work, on, once};
use crate::check::Check;

/// The share of polls that name further keys, and the most that they name.
const WIDE_POLLS: f64 = 0.5;
const MORE_KEYS_MAX: u64 = 3;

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
            ],
            writes_numbers: true,
            keeps_writes: true,
            maelstrom_omits_zero: true,
            is_log: true,
            ..Profile::new(Model::Stream, &["send", "poll"], &[Check::Stream])
        }
    }

    fn generate(&self, generator: &mut Generator) -> Operation {
        let key = generator.key();
        let action = match generator.f() {
            "send" => Action::Send(generator.value()),
            _ => poll(),
        };
        Operation::on(key, action)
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
        if work.commits {
            weights.extend(["commit", "committed"].map(|f| (f, work.weight("poll"))));
        }
        weights
    }

    /// Most systems let consumers lag behind. The reference node does not.
    fn options(&self, work: &Work, is_reference_node: bool) -> Options {
        let linearizable = work.linearizable.unwrap_or(is_reference_node);
        Options { linearizable, delivery: work.delivery.unwrap_or_default(), ..Options::default() }
    }

    fn validate(&self, work: &Work, objections: &mut Objections) {
        objections.key_rotation(work);
        let message = "a stream is `at-least-once` or `exactly-once`";
        objections.require(work.delivery != Some(Guarantee::AtMostOnce), &["delivery"], message);
    }
}

impl Generator {
    pub(crate) fn polls_beside(&mut self, operation: &Operation) -> Vec<Operation> {
        let is_poll = matches!(operation.action, Action::Poll { .. });
        if !(is_poll && self.extras.polls_several_keys && self.extras.random.chance(WIDE_POLLS)) {
            return Vec::new();
        }
        let (count, keys) = (1 + self.extras.random.below(MORE_KEYS_MAX), self.planned_keys());
        let keys = (0..count).map(|_| key_name(self.extras.random.below(keys)));
        keys.map(|key| Operation::on(key, operation.action.clone())).collect()
    }
}

fn poll() -> Action {
    Action::Poll { from: json!(0) }
}
