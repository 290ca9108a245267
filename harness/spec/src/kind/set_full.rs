//! `kind: set-full`

use checker::Options;
use checker::models::Model;
use serde_json::{Value, json};

use super::{
    Action, FinalStep, Generator, Initial, Kind, Operation, Problems, Profile, Work, once,
};
use crate::check::Check;

pub(super) struct SetFull;

impl Kind for SetFull {
    fn profile(&self) -> Profile {
        Profile {
            keys: &["zero", "eventual", "linearizable"],
            initial: Initial::List(read, add),
            writes_numbers: true,
            keeps_writes: true,
            ..Profile::new(Model::SetFull, &["read", "add"], &[Check::SetFull])
        }
    }

    fn generate(&self, generator: &mut Generator) -> Operation {
        let key = generator.key();
        if generator.f() == "read" { read(&key) } else { add(&key, generator.value()) }
    }

    fn final_steps(&self, _: &Work, key: &str, _: usize) -> Vec<FinalStep> {
        once([read(key)])
    }

    fn examples(&self, key: &str) -> Vec<Operation> {
        vec![Operation::on(key, Action::Read { missing: Value::Null }), add(key, 1)]
    }

    fn options(&self, work: &Work, _: bool) -> Options {
        let linearizable = work.linearizable.unwrap_or(!work.eventual);
        let mut options = Options::default();
        options.linearizable = linearizable;
        options.eventual = work.eventual.then_some(true);
        options
    }

    fn validate(&self, work: &Work, problems: &mut Problems) {
        let is_both = work.eventual && work.linearizable == Some(true);
        problems.require(!is_both, &["linearizable"], "an `eventual` set is not linearizable");
    }
}

pub(super) fn read(key: &str) -> Operation {
    Operation::on(key, Action::Read { missing: json!([]) })
}

pub(super) fn add(key: &str, element: i64) -> Operation {
    Operation::on(key, Action::Insert { element, reports_change: false })
}
