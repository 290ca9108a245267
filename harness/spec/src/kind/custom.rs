//! `object: FILE`: a custom object, whose operations the file defines.

use checker::models::Model;
use serde_json::Value;

use super::{Action, FinalStep, Generator, Initial, Kind, Operation, Profile, Work};
use crate::check::Check;
use crate::objects::ArgumentSource;

/// How often an operation is repeated that takes something from the object. It may never return
/// nothing.
const TAKEN_MAX: usize = 1_000;

pub(super) struct Custom;

impl Kind for Custom {
    fn profile(&self) -> Profile {
        Profile {
            initial: Initial::Elsewhere("use `state` in the object file to set the initial state"),
            is_connection_bound: true,
            ..Profile::new(Model::Described, &[], &[Check::Linearizable])
        }
    }

    fn generate(&self, generator: &mut Generator) -> Operation {
        let key = generator.key();
        let f = generator.f();
        let Generator { work, random, next_value, clients, client, .. } = generator;
        let mut unique = || {
            *next_value += *clients;
            *next_value - *clients
        };
        let mut source = ArgumentSource::new(random, &mut unique, *client);
        let object = work.custom.as_ref();
        let argument = object.map_or(Value::Null, |object| object.generate(f, &mut source));
        Operation::on(key, Action::Call { f, argument })
    }

    fn final_steps(&self, work: &Work, key: &str, _: usize) -> Vec<FinalStep> {
        let call = |(f, takes)| FinalStep {
            operation: Operation::on(key, Action::Call { f, argument: Value::Null }),
            times: if takes { TAKEN_MAX } else { 1 },
        };
        work.custom.iter().flat_map(|object| object.readers()).map(call).collect()
    }

    fn examples(&self, _: &str) -> Vec<Operation> {
        Vec::new()
    }
}
