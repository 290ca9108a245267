//! `kind: broker`

use checker::Options;
use checker::models::Model;
use serde_json::json;

use super::{Action, Consumer, FinalStep, Generator, Kind, Operation, Profile, Work, on};
use crate::check::Check;

const RECEIVE: Action = Action::Receive(Consumer::Acknowledges);

pub(super) struct Broker;

impl Kind for Broker {
    fn profile(&self) -> Profile {
        Profile {
            keys: &["zero", "delivery"],
            writes_numbers: true,
            quiet_time: Some(checker::history_checks::delivery::REDELIVERS_WITHIN),
            is_connection_bound: true,
            ..Profile::new(Model::Delivery, &["publish", "receive"], &[Check::Delivery])
        }
    }

    fn generate(&self, generator: &mut Generator) -> Operation {
        let key = generator.key();
        let action = match generator.f() {
            "publish" => Action::Publish(generator.value()),
            _ => Action::Receive(consumer(generator)),
        };
        Operation::on(key, action)
    }

    fn final_steps(&self, _: &Work, key: &str, _: usize) -> Vec<FinalStep> {
        vec![FinalStep::drain(key, RECEIVE)]
    }

    fn examples(&self, key: &str) -> Vec<Operation> {
        on(key, [Action::Publish(1), RECEIVE, Action::Ack(json!("1"))])
    }

    fn functions(&self, work: &Work) -> Vec<(&'static str, u32)> {
        [work.weights(), vec![("ack", work.weight("receive"))]].concat()
    }

    fn options(&self, work: &Work, _: bool) -> Options {
        let mut options = Options::default();
        options.delivery = work.delivery;
        options
    }
}

/// Chooses what a client does with the message that it gets. A client that crashes starts again,
/// which takes CPU time, so few do.
fn consumer(generator: &mut Generator) -> Consumer {
    match generator.random.below(100) {
        0..2 => Consumer::Crashes,
        2..8 => Consumer::Forgets,
        _ => Consumer::Acknowledges,
    }
}
