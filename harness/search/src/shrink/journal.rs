//! Records the smaller workloads that shrinking has tried, and shows its progress.

use std::cell::RefCell;

use faultline_base::console::out;
use faultline_base::sanitize;
use serde::Serialize;

use super::case::Case;
use crate::runner::Progress;

/// The most attempts that are listed for people.
const LISTED_MAX: usize = 40;

/// A smaller workload that was tried.
#[derive(Clone, Debug, Serialize)]
pub struct Attempt {
    /// What it lacks, or has less of.
    pub change: String,
    /// Whether it still showed the violation. None if there was no time or no need to find out.
    pub(crate) still_there: Option<bool>,
    /// How often it ran.
    pub runs: u64,
}

/// Shows the progress of a search, and remembers what was tried.
pub struct Journal(RefCell<State>);

struct State {
    progress: Progress,
    attempts: Vec<Attempt>,
    /// What is being tried.
    current: String,
    /// Why the latest failed run failed.
    failure: Option<String>,
    /// The number of runs that failed.
    failed: u64,
}

impl Journal {
    pub(super) fn new(progress: Progress) -> Self {
        Self(RefCell::new(State {
            progress,
            attempts: Vec::new(),
            current: String::new(),
            failure: None,
            failed: 0,
        }))
    }

    /// Prints a permanent line above the progress line, if progress is shown.
    pub(super) fn print(&self, text: &str) {
        let progress = &self.0.borrow().progress;
        if progress.is_shown {
            progress.above(|| out!("faultline: {text}"));
        }
    }

    /// Notes that the runs of a case begin.
    pub(super) fn begin(&self, case: &Case) {
        self.update(|state| state.current = case.to_string());
    }

    pub(super) fn add(&self, attempts: impl Iterator<Item = Attempt>) {
        self.0.borrow_mut().attempts.extend(attempts);
    }

    /// Notes that a run has ended, with the reason if it failed.
    pub(super) fn ran(&self, failure: Option<String>) {
        self.update(|state| {
            state.progress.ended += 1;
            if failure.is_some() {
                state.failed += 1;
                state.failure = failure;
            }
        });
    }

    fn update(&self, change: impl FnOnce(&mut State)) {
        let state = &mut *self.0.borrow_mut();
        change(state);
        state.progress.show(&state.current);
    }

    /// Removes the progress from the screen.
    pub fn close(&self) {
        self.0.borrow_mut().progress.clear();
    }

    /// Returns the number of runs.
    pub fn count(&self) -> u64 {
        self.0.borrow().progress.ended
    }

    /// Returns what was tried.
    pub fn attempts(&self) -> Vec<Attempt> {
        self.0.borrow().attempts.clone()
    }

    /// Returns the number of runs, and why some of them failed.
    pub fn runs(&self) -> String {
        let State { progress, failed, failure, .. } = &*self.0.borrow();
        let failure = failure.as_ref().map_or_else(String::new, |reason| {
            format!(" ({failed} failed: {})", sanitize::line(reason))
        });
        format!("{} runs{failure}", progress.ended)
    }

    /// Says what was tried, a line for each attempt.
    pub fn summary(&self) -> String {
        let attempts = &self.0.borrow().attempts;
        let line = |attempt: &Attempt| {
            let result = match attempt.still_there {
                Some(true) => "reproduced",
                Some(false) => "gone",
                None => "undecided",
            };
            format!("\n  {result:<11}  {}", sanitize::line(&attempt.change))
        };
        let unlisted = attempts.len().saturating_sub(LISTED_MAX);
        let more = if unlisted > 0 { format!("\n  and {unlisted} more") } else { String::new() };
        let lines: String = attempts.iter().take(LISTED_MAX).map(line).collect();
        format!("tried {} smaller workloads in {}{lines}{more}", attempts.len(), self.runs())
    }
}
