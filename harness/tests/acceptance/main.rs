//! The tests of the README: the product from end to end, in about three minutes. They need no other
//! program installed. `integration` has the other subjects.

mod capabilities;
mod command_line;
mod golden;
mod planted;
mod recordings;
mod reported;
mod runs;
mod schedule;
mod schemas;
