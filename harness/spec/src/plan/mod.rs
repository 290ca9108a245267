//! Plans a run: derives the operations of every client and the fault schedule from workload and
//! seed. Pure.
//!
//! Some decisions depend on the state of the cluster, such as which node leads or which nodes run.
//! They stay open until the state is known, and are then resolved here as well.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod budget;
mod clock;
mod frame;
mod initial;
mod old_data;
mod omissions;
mod operations;
mod pace;
mod partition;
mod replay;
mod resolve;
mod schedule;
mod storm;
mod swarm;
mod upgrade;

pub use budget::Damage;
pub use clock::clock_change;
pub use frame::{final_steps, final_steps_by_key, last_changes, preparations};
pub use initial::{InitialState, initial_states};
pub use old_data::OldWrite;
pub use omissions::{Omission, omissions};
pub use operations::OperationStream;
pub use partition::partition;
pub use replay::{FaultBegan, ScheduleLine, postponement};
pub use resolve::{CLIENTS, ClusterView, links_between, links_of_responses, packet_links, targets};
pub use schedule::{Condition, Occurrence, PlannedFault, RuleOccurrence, Schedule, Step};
pub use storm::InStorm;
pub use swarm::{LeftOut, derive_schedule};

pub use crate::kind::{
    Action, Consumer, FinalStep, Lease, LeaseStep, Micro, Operation, Scan, SessionAction,
    StreamStep, WrongCas,
};

/// A directed link: from, to.
type Link = (String, String);
