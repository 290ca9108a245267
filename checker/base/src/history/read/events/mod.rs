//! Collects the events of a file, orders them, and pairs them into a history.

pub(crate) mod collected;
pub(crate) mod collector;
pub(crate) mod last_line;
pub(crate) mod order;
pub(crate) mod partial_event;
mod sessions;
