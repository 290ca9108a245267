//! The rules that apply before, around and after a check, whoever calls it.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::Duration;

use checker_base::history::History;
use checker_base::models::Model;
use checker_base::report::CheckReport;
use checker_base::time_limit;
use checker_base::verdict::Verdict;

/// Returns the report for a history that lacks operations, which no model can check.
pub(crate) fn truncated(history: &History, model: Model) -> Option<CheckReport> {
    let reason =
        "the file is truncated, and other clients may have observed the missing operations";
    history.lacks_operations.then(|| CheckReport::new(model.name(), Verdict::Unknown, reason))
}

/// Runs a check. If it panics, also on another thread of its pool, returns the report for that.
pub(crate) fn isolated<T>(name: &str, check: impl FnOnce() -> T) -> Result<T, Box<CheckReport>> {
    // A check changes nothing that another one reads.
    catch_unwind(AssertUnwindSafe(check)).map_err(|panic| {
        if panic.is::<time_limit::Reached>() {
            resume_unwind(panic); // That is no bug, and `timed` reports it.
        }
        let detail = format!(
            "the check `{name}` panicked, which is a bug in it or in its model: {}",
            message(&*panic)
        );
        Box::new(CheckReport::new(name, Verdict::Unknown, detail))
    })
}

/// Runs a check. If it is stopped at its time limit, returns the report for that.
pub(crate) fn timed<T>(
    name: &str,
    limit: Duration,
    check: impl FnOnce() -> T,
) -> Result<T, Box<CheckReport>> {
    time_limit::within(limit, check).map_err(|time_limit::Reached| {
        let detail = format!("the time limit of {} s was reached", limit.as_secs_f64());
        let mut report = CheckReport::new(name, Verdict::Unknown, detail);
        report.attachments.reached_time_limit = true;
        Box::new(report)
    })
}

/// Removes the operations that stand for initial values from a report. No client invoked them.
pub(crate) fn without_initial(mut report: CheckReport) -> CheckReport {
    for violation in &mut report.violations {
        violation.operations.retain(|operation| !operation.is_initial());
    }
    report
}

/// Returns the first line of what a panic says.
fn message(panic: &(dyn Any + Send)) -> &str {
    let formatted = panic.downcast_ref::<String>().map(String::as_str);
    let text = formatted.or_else(|| panic.downcast_ref::<&str>().copied());
    text.and_then(|text| text.lines().next()).unwrap_or("no message")
}
