//! What a search for a smaller workload has tried, and how it goes on.

use std::cell::RefCell;
use std::time::Instant;

use faultline_base::console::out;
use faultline_base::sanitize;
use serde::Serialize;

use super::case::Case;
use crate::campaign::CampaignProgress;

/// The most attempts that are listed for people.
const LISTED_MAX: usize = 40;

/// A smaller workload that was tried.
#[derive(Clone, Debug, Serialize)]
pub struct Attempt {
    /// What it lacks, or has less of.
    pub change: String,
    /// Whether it still showed the violation. None if there was no time to tell.
    pub(crate) still_there: Option<bool>,
    /// How often it ran.
    pub runs: u64,
}

/// Shows the progress of a search, and remembers what was tried.
#[derive(Default)]
pub struct Journal(RefCell<State>);

#[derive(Default)]
struct State {
    /// None if nobody watches.
    progress: Option<CampaignProgress>,
    attempts: Vec<Attempt>,
    /// What is being tried.
    current: String,
    runs: u64,
    /// Why runs failed, the last one.
    failure: Option<String>,
    failed: u64,
}

impl Journal {
    /// Begins a journal that people watch. The search ends at `end`.
    pub fn shown(end: Instant) -> Self {
        let progress = Some(CampaignProgress::new(None, Some(end)));
        Self(RefCell::new(State { progress, ..State::default() }))
    }

    /// Says something that stays on the screen.
    pub fn tell(&self, text: &str) {
        if let Some(progress) = &self.0.borrow().progress {
            progress.above(|| out!("faultline: {text}"));
        }
    }

    /// Notes that the runs of a case begin.
    pub(super) fn measure(&self, case: &Case) {
        self.0.borrow_mut().current = case.to_string();
        self.update();
    }

    /// Notes that a simpler case is tried.
    pub(super) fn begin(&self, change: String) {
        let mut state = self.0.borrow_mut();
        state.current = format!("trying {change}");
        state.attempts.push(Attempt { change, still_there: None, runs: 0 });
        drop(state);
        self.update();
    }

    /// Notes that a run has ended, with the reason if it failed.
    pub(super) fn ran(&self, failure: Option<String>) {
        let mut state = self.0.borrow_mut();
        state.runs += 1;
        if failure.is_some() {
            state.failed += 1;
            state.failure = failure;
        }
        if let Some(attempt) = state.attempts.last_mut().filter(|tried| tried.still_there.is_none())
        {
            attempt.runs += 1;
        }
        drop(state);
        self.update();
    }

    /// Notes the result of the last attempt.
    pub(super) fn decide(&self, still_there: Option<bool>) {
        if let Some(attempt) = self.0.borrow_mut().attempts.last_mut() {
            attempt.still_there = still_there;
        }
    }

    fn update(&self) {
        let State { progress, current, runs, .. } = &mut *self.0.borrow_mut();
        if let Some(progress) = progress {
            progress.update(*runs, current);
        }
    }

    /// Removes the progress from the screen.
    pub fn close(&self) {
        self.0.borrow_mut().progress = None;
    }

    /// Returns the number of runs.
    pub fn count(&self) -> u64 {
        self.0.borrow().runs
    }

    /// Returns what was tried.
    pub fn attempts(&self) -> Vec<Attempt> {
        self.0.borrow().attempts.clone()
    }

    /// Returns the number of runs, and why some of them failed.
    pub fn runs(&self) -> String {
        let State { runs, failed, failure, .. } = &*self.0.borrow();
        let failure = failure.as_ref().map_or_else(String::new, |reason| {
            format!(" ({failed} failed: {})", sanitize::line(reason))
        });
        format!("{runs} runs{failure}")
    }

    /// Says what was tried, a line for each attempt.
    pub fn summary(&self) -> String {
        let attempts = &self.0.borrow().attempts;
        let line = |attempt: &Attempt| {
            let result = match attempt.still_there {
                Some(true) => "reproduced",
                Some(false) => "gone",
                None => "out of time",
            };
            format!("\n  {result:<11}  {}", sanitize::line(&attempt.change))
        };
        let more = attempts.len().saturating_sub(LISTED_MAX);
        let more = if more > 0 { format!("\n  and {more} more") } else { String::new() };
        let lines: String = attempts.iter().take(LISTED_MAX).map(line).collect();
        format!("tried {} smaller workloads in {}{lines}{more}", attempts.len(), self.runs())
    }
}
