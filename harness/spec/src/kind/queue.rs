//! `kind: queue`

use std::time::Duration;

use checker::models::Model;

use super::{Action, FinalStep, Generator, Kind, Operation, Profile, Work, on};
use crate::check::Check;

pub(super) struct Queue;

impl Kind for Queue {
    fn profile(&self) -> Profile {
        let checks = &[Check::Linearizable, Check::TotalQueue];
        Profile {
            keys: &["zero"],
            writes_numbers: true,
            has_optional_value: true,
            quiet_time: Some(Duration::ZERO),
            is_connection_bound: true,
            ..Profile::new(Model::Queue, &["enqueue", "dequeue"], checks)
        }
    }

    fn generate(&self, generator: &mut Generator) -> Operation {
        let key = generator.key();
        let action = match generator.f() {
            "enqueue" => Action::Enqueue(generator.value()),
            _ => Action::Dequeue,
        };
        Operation::on(key, action)
    }

    fn final_steps(&self, _: &Work, key: &str, _: usize) -> Vec<FinalStep> {
        vec![FinalStep::drain(key, Action::Dequeue)]
    }

    fn examples(&self, key: &str) -> Vec<Operation> {
        on(key, [Action::Enqueue(1), Action::Dequeue])
    }
}
