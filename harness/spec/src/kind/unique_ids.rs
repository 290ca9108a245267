//! `kind: unique-ids`

use checker::models::Model;

use super::{Action, FinalStep, Generator, Kind, Operation, Profile, Work, on, once};
use crate::check::Check;

pub(super) struct UniqueIds;

impl Kind for UniqueIds {
    fn profile(&self) -> Profile {
        Profile::new(Model::UniqueIds, &["generate"], &[Check::UniqueIds])
    }

    fn generate(&self, generator: &mut Generator) -> Operation {
        let key = generator.key();
        let _ = generator.f();
        Operation::on(key, Action::Generate)
    }

    fn final_steps(&self, _: &Work, key: &str, _: usize) -> Vec<FinalStep> {
        once(on(key, [Action::Generate]))
    }

    fn examples(&self, _: &str) -> Vec<Operation> {
        vec![Operation { key: None, action: Action::Generate }]
    }
}
