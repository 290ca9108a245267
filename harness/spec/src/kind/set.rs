//! `kind: set`

use checker::models::Model;
use serde_json::Value;

use super::set_full::{add, read};
use super::{
    Action, FinalStep, Generator, Initial, Kind, Operation, Problems, Profile, Work, on, once,
};
use crate::check::Check;

pub(super) struct Set;

impl Kind for Set {
    fn profile(&self) -> Profile {
        Profile {
            keys: &["elements"],
            initial: Initial::List(read, add),
            ..Profile::new(
                Model::Set,
                &["read", "add", "remove", "contains"],
                &[Check::Linearizable],
            )
        }
    }

    fn generate(&self, generator: &mut Generator) -> Operation {
        let key = generator.key();
        let f = generator.f();
        // There are few elements, so that additions and removals of the same element meet.
        let element = generator.random.below(elements(&generator.work).into()) as i64;
        match f {
            "read" => read(&key),
            "add" => Operation::on(key, Action::Insert { element, reports_change: true }),
            "remove" => Operation::on(key, Action::Remove(element)),
            _ => Operation::on(key, Action::Contains(element)),
        }
    }

    /// Reading the whole set would make its elements depend on each other. That would make the
    /// history hard to check.
    fn final_steps(&self, work: &Work, key: &str, _: usize) -> Vec<FinalStep> {
        once(on(key, (0..elements(work).into()).map(Action::Contains)))
    }

    fn examples(&self, key: &str) -> Vec<Operation> {
        let read = Action::Read { missing: Value::Null };
        let add = Action::Insert { element: 1, reports_change: true };
        on(key, [read, add, Action::Remove(1), Action::Contains(1)])
    }

    fn validate(&self, work: &Work, problems: &mut Problems) {
        problems.within("elements", work.elements, 1..=10_000);
    }
}

fn elements(work: &Work) -> u32 {
    work.elements.unwrap_or(16)
}
