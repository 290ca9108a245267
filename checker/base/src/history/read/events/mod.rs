//! Collects the events of a file, orders them, and pairs them into a history.

pub(super) mod collected;
pub(super) mod collector;
pub(super) mod last_line;
pub(super) mod order;
pub(super) mod partial_event;
mod sessions;
