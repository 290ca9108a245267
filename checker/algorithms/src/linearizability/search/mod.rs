//! Just-in-time search (Lowe 2017) for a linearization of any object that has a sequential
//! specification.
//!
//! The search goes through the events in order and keeps all *configurations* that are consistent
//! with them: a state of the object, and which open operations have been linearized. An operation
//! is linearized no earlier than necessary, which is when some operation completes. If no
//! configuration survives a completion, the history is not linearizable. Memory depends on the
//! number of configurations and their states, not on the length of the history.
//!
//! These reductions keep the configurations few. Each is exact.
//!
//! * *Observers first.* An observer is linearized as soon as the state satisfies it, because it
//!   changes nothing.
//! * *Equal operations in order.* Of equal open operations, the one that completes first goes
//!   first. They can be exchanged.
//! * *Hidden changes are free.* Some changes hide others, as a `put` hides all changes before it.
//!   Each hidden change may have taken effect just before it. Such a change is *free*: it may
//!   complete at once, or still take effect visibly later.
//! * *Only useful steps.* A step that the specification calls useless to every open operation can
//!   always follow later.
//! * *Later steps wait.* A configuration that is one step from another is superfluous.
//! * *Dominance.* So is one that has more left to do than another, or less to choose from.
//! * *Info operations are counted by class.* They never complete, so equal ones differ only in
//!   number. They are forgotten when no later operation can observe them.
//!
//! Up to three passes run. The first is a beam search, which keeps only the most promising
//! configurations, and takes info operations only if it must. If any survive, the history is
//! linearizable. If none do, it goes back and keeps more. The second pass over-approximates: it
//! lets info operations take effect any number of times. If nothing survives even so, the history
//! is not linearizable. Only what both leave unknown needs the third pass, which is exact.
//!
//! Info operations with repeated values can explain a result in many ways, and keeping them all
//! fills the beam. So a long history first gets a *greedy* beam, which keeps only the cheapest way.
//! Those that never took effect pile up, and each step tries all of them, which takes quadratic
//! time. An operation usually takes effect soon or never, so the greedy beam first runs with only
//! the most recent ones.

mod calls;
mod checker;
mod custom;
mod explain;
mod frontier;
mod moves;
mod object;
mod passes;
mod shrink;
mod sweep;
mod window;

#[cfg(test)]
mod oracle;

pub(super) use self::checker::ObjectChecker;
pub(super) use self::custom::CustomSearch;
