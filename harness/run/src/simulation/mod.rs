//! Runs without processes: the nodes of the reference node run in the thread of the harness, on a
//! clock that jumps from one event to the next.
//!
//! The rest of the harness is the same as in a real run. Clients, faults and phases are tasks that
//! sleep, and tokio's paused clock wakes them in order. A run depends on workload and seed only, so
//! it gives the same history each time.
//!
//! [`cluster`] is the system under test. [`world`] holds its state: a [`host`] for each node with
//! its [`disk`] and its [`clock`], and the [`network`]. [`calls`] connects clients with it, and
//! [`refusal`] says which workloads cannot be simulated. The node itself is that of
//! `node/src/simulation.rs`.
//!
//! The tests of the node have a simulation of their own, of the Raft core alone
//! (`node/src/raft/tests/simulation/`): there a node can crash between any two effects.

mod calls;
mod clock;
mod cluster;
mod disk;
mod host;
mod network;
mod refusal;
mod world;

pub(crate) use self::clock::SimulatedClock;
pub(crate) use self::cluster::{SimulatedProcess, Simulation, SimulationSetup};
pub use self::refusal::problems;
