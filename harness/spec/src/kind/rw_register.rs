//! `kind: rw-register`

use checker::models::Model;

use super::transactions::{Transactional, profile, read};
use super::{Initial, Micro, Profile};

pub(super) struct RwRegister;

impl Transactional for RwRegister {
    fn profile() -> Profile {
        Profile {
            initial: Initial::Number(read, Self::write_alone),
            overwrites: true,
            has_optional_value: true,
            ..profile(Model::RwRegister, &["r", "w", "scan"])
        }
    }

    fn write(key: String, value: i64) -> Micro {
        Micro::Write { key, value }
    }
}
