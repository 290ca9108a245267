//! The tests of the README: the product from end to end, in a few minutes. They need no server
//! installed. `integration` has the other subjects.

mod capabilities;
mod command_line;
mod continued;
mod disk_faults;
mod documentation;
mod golden;
#[path = "../installed/mod.rs"]
mod installed;
mod old_formats;
mod planted;
mod recordings;
mod reported;
mod runs;
mod schedule;
#[path = "../scheduler/mod.rs"]
mod scheduler;
mod search;
mod sequences;
mod starvation;
#[expect(dead_code, reason = "other test binaries use the rest")]
#[path = "../support/mod.rs"]
mod support;
