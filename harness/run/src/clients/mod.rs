//! Clients: they send operations and classify each response as *ok*, *fail* or *info*.

mod acknowledged;
mod active_keys;
mod consumer;
mod drain;
mod drain_progress;
mod driver;
mod every_node;
mod exchanges;
mod final_polls;
mod final_requests;
mod leases;
mod memory;
mod offset;
mod old_data;
mod patience;
mod pool;
mod recent_writes;
mod router;
mod runner;
mod session;
mod steering;
mod undelivered;
mod worked;
mod worker;
mod zeros;

pub(crate) use final_requests::ServingNode;
pub use pool::{ClientPool, Connect};
pub(crate) use router::Router;
pub(crate) use steering::{Rest, Steering};

#[cfg(test)]
mod tests;
