//! The entry points that only this module sees, in the form that the table of checks takes.

use super::CheckOptions;
use crate::history::History;
use crate::verdict::CheckReport;

pub(crate) fn delivery_so_far(history: &History, options: &CheckOptions) -> CheckReport {
    super::delivery::check_so_far(history, options.delivery)
}

pub(crate) fn eventual_counter(history: &History, options: &CheckOptions) -> CheckReport {
    super::eventual_counter::check_with(history, options)
}

pub(crate) fn set_full(history: &History, options: &CheckOptions) -> CheckReport {
    super::set_full::check_with(history, options)
}

pub(crate) fn set_full_so_far(history: &History, options: &CheckOptions) -> CheckReport {
    super::set_full::check_so_far(history, options.linearizable)
}

pub(crate) fn stream_so_far(history: &History, options: &CheckOptions) -> CheckReport {
    super::stream::check_so_far(history, options.stream())
}

pub(crate) fn total_queue_so_far(history: &History, _: &CheckOptions) -> CheckReport {
    super::total_queue::check_so_far(history)
}
