//! `kind: register`: reads, writes and compare-and-set (`cas`) on independent registers.

use checker::models::Model;
use serde_json::Value;

use super::generator::key_name;
use super::{Action, FinalStep, Generator, Initial, Kind, Operation, Profile, Work, on, once};
use crate::check::Check;

/// The fraction of successful `cas` after which the client sends one that must be refused.
const WRONG_CAS: f64 = 0.5;
/// If a smaller fraction of the operations read, most changes are replaced before anybody reads
/// them.
const READS_MIN: f64 = 0.25;
const READ: Action = Action::Read { missing: Value::Null };

pub(super) struct Register;

impl Kind for Register {
    fn profile(&self) -> Profile {
        Profile {
            keys: &["zero"],
            initial: Initial::Number(read, |key, value| Operation::on(key, Action::Write(value))),
            writes_numbers: true,
            keeps_writes: true,
            overwrites: true,
            has_optional_value: true,
            ..Profile::new(Model::CasRegister, &["read", "write", "cas"], &[Check::Linearizable])
        }
    }

    fn generate(&self, generator: &mut Generator) -> Operation {
        // The first keys are used often and the last rarely. Clients contend for the first, and a
        // wrong value of the last stays until a client reads it.
        let keys = 1 + generator.random.below(generator.planned_keys());
        let key = key_name(generator.random.below(keys));
        let action = match generator.f() {
            "read" => READ,
            "write" => Action::Write(generator.value()),
            _ => Action::Cas { old: None, new: generator.value() },
        };
        Operation::on(key, action)
    }

    fn final_steps(&self, _: &Work, key: &str, _: usize) -> Vec<FinalStep> {
        once([read(key)])
    }

    fn examples(&self, key: &str) -> Vec<Operation> {
        let cas = |old| Action::Cas { old, new: 2 };
        on(key, [READ, Action::Write(1), cas(None), cas(Some(1))])
    }

    fn model(&self, work: &Work) -> Model {
        if work.weight("cas") == 0 { Model::Register } else { Model::CasRegister }
    }

    fn weakness(&self, work: &Work) -> Option<String> {
        let total_weight: u32 = work.weights().iter().map(|(_, weight)| weight).sum();
        let reads = f64::from(work.weight("read")) / f64::from(total_weight.max(1));
        if reads == 1.0 {
            return Some(
                "no operation changes state, so no response can be wrong; add writes".into(),
            );
        }
        if reads < READS_MIN {
            let percent = (100.0 * reads).round();
            return Some(format!(
                "{percent} % of the operations are reads, so most writes are overwritten before \
                 they are read; a `mix` with more reads would detect more bugs"
            ));
        }
        None
    }
}

/// A `cas` that must be refused. It follows one that succeeded.
#[derive(Clone, Copy, Debug)]
pub struct WrongCas {
    /// The value that it expects. Without one, it expects the value that was just replaced.
    pub never_written: Option<i64>,
    pub new: i64,
}

impl Generator {
    /// Decides whether a `cas` that must be refused follows a successful one, and generates it.
    pub(crate) fn wrong_cas(&mut self) -> Option<WrongCas> {
        if !self.extras.provokes_refusals {
            return None;
        }
        let is_chosen = self.extras.random.chance(WRONG_CAS);
        if !is_chosen {
            return None;
        }

        let expects_unwritten = self.extras.random.below(3) == 0;
        let never_written = if expects_unwritten { Some(self.value()) } else { None };
        Some(WrongCas { never_written, new: self.value() })
    }
}

fn read(key: &str) -> Operation {
    Operation::on(key, READ)
}
