//! The binary as a user runs it, on real processes. `acceptance` has the basic subjects.

mod aftermath;
mod brokers;
mod bundle;
mod campaigns;
mod clock_faults;
mod commands;
mod compose;
#[path = "../engine/mod.rs"]
mod engine;
mod engines;
mod evidence;
mod existing_clusters;
mod host_network;
mod images;
mod incidents;
#[path = "../installed/mod.rs"]
mod installed;
mod invariants;
mod leaders;
mod left_behind;
mod machines;
mod maelstrom;
mod maelstrom_programs;
mod merged_logs;
mod network_faults;
mod nights;
mod nodes;
mod objects;
mod on_demand;
mod outages;
mod prepared;
mod processes;
mod protocols;
mod recovery;
mod regressions;
mod renames;
mod resources;
mod responses;
mod restart_policy;
mod rests;
mod roles;
#[path = "../scheduler/mod.rs"]
mod scheduler;
mod secret_arguments;
mod secrets;
mod serve;
mod setup;
mod shrink;
mod simulation;
mod starts;
mod storage_faults;
mod streams;
#[path = "../support/mod.rs"]
mod support;
mod systems;
mod tmp;
mod up;
mod zero;
