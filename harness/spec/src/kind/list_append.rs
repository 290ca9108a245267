//! `kind: list-append`

use checker::models::Model;

use super::transactions::{Transactional, profile, read};
use super::{Initial, Micro, Profile};

pub(super) struct ListAppend;

impl Transactional for ListAppend {
    fn profile() -> Profile {
        Profile {
            initial: Initial::List(read, Self::write_alone),
            ..profile(Model::ListAppend, &["r", "append"])
        }
    }

    fn write(key: String, element: i64) -> Micro {
        Micro::Append { key, element }
    }
}
