//! The generator and the validation that `list-append` and `rw-register` share.

use checker::models::Model;

use super::generator::key_name;
use super::{
    Action, FinalStep, Generator, Kind, Micro, Operation, Problems, Profile, Scan, Work, once,
};
use crate::check::Check;

/// A kind whose operations are transactions of reads and one type of write.
pub(super) trait Transactional {
    fn profile() -> Profile;

    fn write(key: String, value: i64) -> Micro;

    /// Returns a transaction that only writes.
    fn write_alone(key: &str, value: i64) -> Operation {
        transaction(vec![Self::write(key.into(), value)])
    }
}

impl<T: Transactional> Kind for T {
    fn profile(&self) -> Profile {
        <T as Transactional>::profile()
    }

    fn generate(&self, generator: &mut Generator) -> Operation {
        let length_max = generator.work.txn_length.unwrap_or(4);
        let length = 1 + generator.random.below(length_max.into());
        let step = |_| {
            let key = active_key(generator);
            match generator.f() {
                "r" => Micro::Read { key },
                "scan" => Micro::Scan(Scan::around(key, generator)),
                _ => T::write(key, generator.value()),
            }
        };
        transaction((0..length).map(step).collect())
    }

    fn final_steps(&self, _: &Work, key: &str, _: usize) -> Vec<FinalStep> {
        once([read(key)])
    }

    fn examples(&self, key: &str) -> Vec<Operation> {
        vec![transaction(vec![Micro::Read { key: key.into() }, T::write(key.into(), 1)])]
    }

    fn functions(&self, _: &Work) -> Vec<(&'static str, u32)> {
        vec![("txn", 1)]
    }

    fn validate(&self, work: &Work, problems: &mut Problems) {
        problems.within("txn_length", work.txn_length, 1..=64);
        problems.key_rotation(work);
        let is_checkable = !work.has_scans() || work.initial.is_none();
        problems.require(is_checkable, &["initial"], "`initial` cannot be combined with scans");
    }
}

pub(super) fn profile(model: Model, mix: &'static [&'static str]) -> Profile {
    Profile {
        keys: &["zero", "txn_length", "consistency", "writes_per_key", "active_keys"],
        optional: &["scan"],
        writes_numbers: true,
        keeps_writes: true,
        maelstrom_omits_zero: true,
        ..Profile::new(model, mix, &[Check::StrictSerializable])
    }
}

pub(super) fn read(key: &str) -> Operation {
    transaction(vec![Micro::Read { key: key.into() }])
}

fn transaction(steps: Vec<Micro>) -> Operation {
    Operation { key: None, action: Action::Transaction(steps) }
}

/// Chooses one of the active keys. All clients move over the keys at the same pace, so that every
/// key meets contention and no list grows without bound.
fn active_key(generator: &mut Generator) -> String {
    let keys = generator.planned_keys();
    let active = u64::from(generator.work.active_keys());
    // The window of active keys slides from the first keys to the last as the run progresses.
    let generated = generator.generated.min(generator.expected);
    let first = (keys - active) * generated / generator.expected;
    key_name(first + generator.random.below(active))
}
