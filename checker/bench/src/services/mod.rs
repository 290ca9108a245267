//! Simulated services whose clients have a state of their own, or whose guarantees involve time.

mod broker;
mod leases;
mod logs;
mod replicas;

pub use self::broker::Broker;
pub use self::leases::Leases;
pub use self::logs::Logs;
pub use self::replicas::Replicas;

/// One millisecond in nanoseconds.
const MS: u64 = 1_000_000;
/// In so many last operations the clients only fetch what is left. They take about 400 ms.
const DRAIN_OPERATIONS: usize = 2_000;
