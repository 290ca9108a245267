//! What the tests of all crates share: running the binary, sharing the CPUs, visible skips,
//! stored samples, and generated files.

mod address;
mod generated;
mod place;
mod requirements;
mod samples;
pub mod scheduler;

pub use self::address::own_address;
pub use self::generated::{assert_current, updates_files};
pub use self::place::{PATH, Place, check, expect, repository, signal, text, unwrapped};
pub use self::requirements::{
    can_lose_power, can_skew_clocks, has_namespaces, installed, is_root, shared_data,
    skip_unless_required, skip_without,
};
pub use self::samples::{RELEASES, samples_of, unpack, unpack_release};
