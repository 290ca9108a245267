//! The tests of the README: the product from end to end, in a few minutes. They need no server
//! installed. `integration` has the other subjects.

mod capabilities;
mod command_line;
mod continued;
mod disk_faults;
mod documentation;
mod gate;
mod golden;
mod old_formats;
mod planted;
mod recordings;
mod reported;
mod runs;
mod schedule;
mod schemas;
mod search;
mod sequences;
mod starvation;
mod storm;
