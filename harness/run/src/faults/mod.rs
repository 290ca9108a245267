//! The fault injector: executes the schedule, step by step, and records what each fault did.
//!
//! One task owns the cluster and the links while faults run. It applies one fault at a time, so two
//! faults never meet halfway; they overlap in time. Only operator actions, which may take seconds,
//! run beside the others. The `scheduler` decides *when* faults begin and end, with a task for
//! each `occurrence` of a rule. `events` observes the run for it. Tests send `requests`.
//!
//! Each fault has a file, which implements the traits of `injection`, and a row in `dispatch`.
//!
//! A scheduled fault, such as a partition or the kill of a leader, takes this path:
//!
//! 1. `occurrence` waits for its time, finds out who leads, and sends `Command::Begin`.
//! 2. `event_loop` receives that. `injector` applies the fault budget, and records the plan.
//! 3. `dispatch` finds its code: `network` for a partition, `process::end` for a kill. That code
//!    resolves the target to nodes, and changes the links or signals the processes.
//! 4. `occurrence` sends `Command::End`. `injector` heals the fault, and records its effect.

mod addresses;
mod by_command;
mod chain;
mod command;
mod conditions;
mod connections;
mod deaths;
mod disk_use;
mod dispatch;
mod effect;
mod event_loop;
mod event_stream;
mod events;
mod followers;
mod hook;
mod injection;
mod injector;
mod last_heal;
mod lines;
mod members;
mod messages;
mod network;
mod new_members;
mod occurrence;
mod ongoing;
mod opening;
mod operator;
mod outage;
mod postponement;
mod process;
mod proof;
mod protocol;
mod recovery;
mod rejoin;
mod replicas;
mod requests;
mod responses;
mod roles;
mod schedule_log;
mod scheduler;
mod supervisor;
mod system;
mod transfer;

pub(crate) use self::chain::Chain;
pub(crate) use self::injector::FaultInjector;
pub(crate) use self::members::Joins;
pub(crate) use self::opening::Opening;
pub(crate) use self::operator::OperatorActions;
pub(crate) use self::postponement::Postponement;
pub(crate) use self::proof::{FullRecovery, Proof};
#[cfg(test)]
pub(crate) use self::proof::{await_baseline, await_kinds};
pub(crate) use self::rejoin::Return;
pub(crate) use self::replicas::{DIGEST_LIMIT, Digests, Replicas};
pub(crate) use self::requests::Requests;
pub use self::requests::{FaultSummary, Healed};
pub(crate) use self::responses::RequestWatch;
pub(crate) use self::schedule_log::ScheduleLog;
pub(crate) use self::system::TestedSystem;
