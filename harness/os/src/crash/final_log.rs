//! What a process has printed before it ended, and when.

use std::collections::BTreeMap;
use std::time::Duration;

use checker::nemesis::{EndCause, ProcessEnd};
use checker::report::message::masked;

/// How long the shutdown after a failure may take, with its hooks and dumps.
const SHUTDOWN_MAX: Duration = Duration::from_secs(10);
/// How soon a process must end after an ordinary exception, for that to name its end. Servers log
/// those all the time while their peers are gone.
pub(super) const LAST_MOMENT: Duration = Duration::from_secs(2);
/// So many of the last lines show what a process prints as a matter of routine.
const RECENT_LINES: usize = 2_000;

/// The log of a process that has ended, and its most recent parts.
pub(super) struct FinalLog<'a> {
    pub(super) end: &'a ProcessEnd,
    pub(super) whole: &'a str,
    /// What was printed within [`SHUTDOWN_MAX`] before the end.
    pub(super) shutdown: &'a str,
    /// What was printed within [`LAST_MOMENT`] before the end.
    pub(super) last_moment: &'a str,
    pub(super) outputs: Outputs,
    /// How often each of the recent lines was printed, if its data is masked.
    counts: BTreeMap<String, usize>,
}

/// The last lines of standard error and of standard output.
#[derive(Debug, Default)]
pub struct Outputs {
    pub errors: Vec<Printed>,
    pub output: Vec<Printed>,
    /// The worst [`super::Failure`] in all their lines, unless the system file allows it.
    pub failure: Option<EndCause>,
}

/// A line, and how long before the end of the process it was printed.
#[derive(Debug)]
pub struct Printed {
    pub text: String,
    pub age: Duration,
}

impl<'a> FinalLog<'a> {
    pub(super) fn new(
        whole: &'a str,
        outputs: Outputs,
        end: &'a ProcessEnd,
        age: &dyn Fn(usize) -> Duration,
    ) -> Self {
        let before_shutdown = (1..=whole.lines().count()).take_while(|it| age(*it) > SHUTDOWN_MAX);
        let before_last_moment =
            (1..=whole.lines().count()).take_while(|it| age(*it) > LAST_MOMENT);
        let mut counts = BTreeMap::new();
        for line in whole.lines().rev().take(RECENT_LINES) {
            *counts.entry(masked(line.trim_end())).or_default() += 1;
        }
        Self {
            end,
            whole,
            shutdown: after_lines(whole, before_shutdown.count()),
            last_moment: after_lines(whole, before_last_moment.count()),
            outputs,
            counts,
        }
    }

    /// After a failure that it could survive, a process exits or aborts. Any other signal has a
    /// cause of its own.
    pub(super) fn has_ended_itself(&self) -> bool {
        self.end.signal().is_none() || self.end.is_abort()
    }

    /// Whether a line may say why the process ended. One that it has survived before, as of a
    /// request, does not.
    pub(super) fn is_new(&self, line: &str) -> bool {
        has_words(line) && self.count(line) <= 1
    }

    /// Returns how many of the recent lines are this one, if their data is masked.
    fn count(&self, line: &str) -> usize {
        self.counts.get(&masked(line.trim_end())).copied().unwrap_or_default()
    }
}

/// Whether anything is left of a line if its data is masked.
pub(super) fn has_words(line: &str) -> bool {
    masked(line).contains(char::is_alphabetic)
}

pub(super) fn first_lines(text: &str, count: usize) -> &str {
    &text[..text.split_inclusive('\n').take(count).map(str::len).sum()]
}

fn after_lines(text: &str, count: usize) -> &str {
    &text[first_lines(text, count).len()..]
}
