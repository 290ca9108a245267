//! The workload file: the only configuration of a run.
//!
//! `shape.rs` defines the top level; `system.rs`, `maelstrom.rs`, `limits.rs`, `clients.rs`,
//! `expect.rs` and `kind/work.rs` define its sections. `rule.rs`, `step.rs` and `trigger.rs`
//! define when faults happen, `target.rs` to which nodes, and `fault/` has a file for each kind of
//! fault. `syntax.rs` has the short forms, and `gate.rs` turns each `guarantee.rs` into rules.
//! `faultline_systems::load` reads a workload with its system file, and validates them together.

mod clients;
#[doc(hidden)]
pub mod examples;
mod expect;
pub mod fault;
mod file_pattern;
mod gate;
mod guarantee;
mod layout;
mod leaderless;
mod limits;
mod maelstrom;
mod message_kind;
mod on_demand;
mod protocol;
mod rule;
mod selection;
mod shape;
mod step;
mod syntax;
mod system;
mod target;
mod trigger;
mod weakness;

pub use self::clients::{Routing, latest_generator};
pub use self::expect::{GapMax, LatencyLimits, Progress, Staleness};
pub use self::fault::*;
pub use self::file_pattern::FilePattern;
pub use self::gate::GateSyntax;
pub use self::guarantee::{DEFAULT_WAIT, Guarantee};
pub use self::layout::{Layout, ROLE_NODES_MAX, Role, Standing, VOTERS_MAX};
pub(crate) use self::layout::{is_member, standing, votes};
pub use self::limits::NodeLimits;
pub use self::maelstrom::{LatencyDistribution, MaelstromProgram, SetWorkload, Topology};
pub use self::message_kind::MessageKind;
pub use self::protocol::Protocol;
pub use self::rule::{FaultRule, REST, TIMES_MAX, When};
pub use self::selection::Selection;
pub use self::shape::{Budget, Expectations, Floors, Source, Workload};
pub(crate) use self::step::Weighted;
pub use self::step::{Assertion, Choice, Lasts, RuleStep};
pub use self::syntax::{WorkloadSyntax, allow_short_forms, allow_short_rules, is_file};
pub use self::system::{LinkKind, ReadPath, SystemFacts, SystemKind, SystemSection};
pub use self::target::{NODES_MAX, Part, Target, is_node_name};
pub use self::trigger::{
    Behind, CaughtUp, FileEvent, LogEvent, MessageEvent, RunProgress, Served, Trigger,
};
pub use self::units::{duration_words, percent_words};
pub use crate::check::Check;
pub use crate::kind::{MayFail, Names, ObjectKind, Profile, Suite, Work};
pub use crate::yaml::units;
