//! Chooses the next run: scenarios in their `order` with their `settings`, or a violation that
//! needs `confirming`.

pub(super) mod confirming;
pub(super) mod order;
pub(super) mod settings;
