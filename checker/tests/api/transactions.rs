//! Transactions: Elle's own cases, an exhaustive oracle on small random histories, and what a
//! person is shown.

mod definitions;
mod deletes;
mod elle;
mod faulty_store;
mod levels;
mod long_histories;
mod read_atomic;
mod scans;
mod shown;
mod support;
mod version_orders;
