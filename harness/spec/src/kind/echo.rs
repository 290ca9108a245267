//! `kind: echo`

use checker::models::Model;

use super::{Action, FinalStep, Generator, Kind, Operation, Profile, Work, on, once};
use crate::check::Check;

pub(super) struct Echo;

impl Kind for Echo {
    fn profile(&self) -> Profile {
        Profile::new(Model::Echo, &["echo"], &[Check::Echo])
    }

    fn generate(&self, generator: &mut Generator) -> Operation {
        let key = generator.key();
        let _ = generator.f();
        Operation::on(key, Action::Echo(format!("message {}", generator.value())))
    }

    fn final_steps(&self, _: &Work, key: &str, _: usize) -> Vec<FinalStep> {
        once(on(key, [Action::Echo("the last message".into())]))
    }

    fn examples(&self, key: &str) -> Vec<Operation> {
        on(key, [Action::Echo("message 1".into())])
    }
}
