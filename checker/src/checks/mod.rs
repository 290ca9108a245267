//! One interface for all checks, as Jepsen's `Checker`, and the table that lists them.
//!
//! `table.rs` has a row for each check, which says when it runs and of which [`Class`] it is.
//! `select.rs` chooses the rows for a history or a run, and `compose.rs` runs them. A check that
//! panics or reaches the time limit is *unknown*, and the others still report.

pub(crate) mod by_model;
mod class;
mod compose;
pub(crate) mod guard;
mod input;
mod models;
mod mutation_score;
mod runs;
mod select;
mod table;
mod tag;
#[cfg(test)]
mod tests;
mod traces;
mod unavailability;
mod unframed;

use checker_algorithms::transactions::{Consistency, Drawing, InvalidTransaction};
use checker_base::models::Model;
use checker_base::proof::ObjectProof;
use checker_base::report::{CheckReport, ViolationGroup};
use checker_base::trace;
use checker_base::verdict::Verdict;

pub use self::class::Class;
pub(crate) use self::compose::{Results, compose};
pub(crate) use self::input::{Input, Run};
pub(crate) use self::select::{check_model, models_of, of_history, of_model, of_run};
use self::table::{CHECKS, Row};
pub(crate) use self::tag::Tag;

/// Lists the names of the checks in the table, except those of models.
pub fn check_names() -> impl Iterator<Item = &'static str> {
    CHECKS.iter().flat_map(Row::names)
}

impl Class {
    /// Returns the class of the check that made a report.
    pub fn of(report: &CheckReport) -> Self {
        Row::of(&report.name).class
    }
}

/// Returns the violations of a report by kind. One without operations is on those of the `nodes`
/// that its summary names.
pub fn violation_groups(report: &CheckReport, nodes: &[String]) -> Vec<ViolationGroup> {
    ViolationGroup::all(report, nodes, Row::of(&report.name).stops_early)
}

/// Whether the check that made a report has a tag.
pub(crate) fn has_tag(report: &CheckReport, tag: Tag) -> bool {
    Row::of(&report.name).tags.contains(&tag)
}

/// Says what to do if a check is unknown.
pub(crate) fn next_step(report: &CheckReport) -> &'static str {
    if report.attachments.reached_time_limit {
        return "check it again with a higher --time-limit";
    }
    let row = Row::of(&report.name);
    if report.has_possible_violation { row.next_step_if_suspect } else { row.next_step }
}

/// Returns the rank of a check among those that often leave others unknown, the lowest first.
pub(crate) fn rank_as_cause(report: &CheckReport) -> Option<u8> {
    Row::of(&report.name).cause
}

/// A check of a history or of a run.
trait Check: Sync {
    /// Returns the name of its report: by default the one under which it was selected.
    fn name<'a>(&self, input: &Input<'a>) -> &'a str {
        input.name
    }

    /// Checks the input. With nothing to check, or at a limit, the verdict is unknown.
    fn check(&self, input: &Input<'_>) -> Result<Output, Error>;

    /// Checks a history that is still being recorded. A violation that it reports stays one,
    /// whatever follows. By default only the end can show one.
    fn check_so_far(&self, _input: &Input<'_>) -> Result<Output, Error> {
        Ok(Output::default())
    }

    /// Whether the check finds a violation in a mutant. It need not explain it, and its search
    /// should be short.
    fn detects(&self, mutant: &Input<'_>) -> bool {
        self.check(mutant).is_ok_and(|output| output.is_invalid())
    }

    /// Whether the check ends by itself at the time limit, and so is not stopped. A search does,
    /// because it must still report the violations that it has found.
    fn keeps_time_limit(&self, _input: &Input<'_>) -> bool {
        false
    }
}

/// A check that was selected.
#[derive(Clone, Copy)]
pub(crate) struct Task<'a> {
    name: &'a str,
    check: &'static dyn Check,
    reads: Reads,
    /// The model that it checks, or else that of the history.
    pub(crate) model: Model,
    /// The consistency that transactions must have.
    pub(crate) consistency: Consistency,
}

/// What a check is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reads {
    /// The operations of clients, by a model.
    Operations,
    /// The traces of nodes, by a rule of Raft.
    Traces,
    /// How the run went, and what it proves.
    Run,
}

impl Task<'_> {
    /// Whether it checks the operations of clients by its model.
    pub(crate) fn is_of_model(&self) -> bool {
        self.reads == Reads::Operations
    }
}

/// What a check returns. The default is that of a check that does not apply.
#[derive(Debug, Default)]
pub(crate) struct Output {
    pub(crate) report: Option<CheckReport>,
    /// The proofs of the verdict, if the check has any.
    proofs: Option<Vec<ObjectProof>>,
    /// Drawings of the cycles among transactions.
    drawings: Vec<Drawing>,
    /// The name of an earlier check, and a remark for its report.
    remark: Option<(&'static str, String)>,
}

impl Output {
    /// Whether a violation was found.
    pub(crate) fn is_invalid(&self) -> bool {
        self.report.as_ref().is_some_and(|report| report.verdict == Verdict::Invalid)
    }
}

impl From<Option<CheckReport>> for Output {
    fn from(report: Option<CheckReport>) -> Self {
        Self { report, ..Self::default() }
    }
}

impl From<CheckReport> for Output {
    fn from(report: CheckReport) -> Self {
        Some(report).into()
    }
}

/// Malformed input that a check came upon.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// The model cannot read an operation.
    #[error("line {}: {}", .0.line, .0.reason)]
    Operation(InvalidTransaction),
    /// A trace is malformed.
    #[error(transparent)]
    Trace(#[from] trace::Error),
}
