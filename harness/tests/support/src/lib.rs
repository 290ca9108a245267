//! What the tests of all crates share: running the binary, sharing the CPUs, and visible skips.

mod address;
mod place;
mod requirements;
pub mod scheduler;

pub use self::address::own_address;
pub use self::place::{PATH, Place, check, expect, repository, signal, text, unwrapped};
pub use self::requirements::{
    can_lose_power, can_skew_clocks, has_namespaces, installed, shared_data, skip_unless_required,
    skip_without,
};
