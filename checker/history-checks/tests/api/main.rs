//! The checks that need only a history. Each has histories that it accepts, those that it rejects
//! with the culprit that it names, and those that prove nothing.

mod availability;
mod bank;
mod bounded_staleness;
mod by_definition;
mod counter_bounds;
mod delivery;
mod delivery_simulated;
mod echo;
mod eventual_counter;
mod latency;
mod lease;
mod long_fork;
mod monotonic_ids;
mod recordings;
mod sessions;
mod set_full;
mod simulated;
mod slow_host;
mod state_digests;
mod stream;
mod support;
mod total_queue;
mod unique_ids;
