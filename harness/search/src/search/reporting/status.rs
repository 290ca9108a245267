//! Shows the user how a search is going: a progress line, and each piece of news once above it.

use std::collections::BTreeSet;
use std::time::Instant;

use faultline_base::console::{counted, err};
use faultline_base::sanitize;

use super::causes;
use super::verdict;
use crate::runner::Progress;
use crate::search::job::{Job, Jobs};
use crate::search::state::State;
use crate::search::state::findings::Group;
use crate::search::state::record::Purpose;

/// What there is to show at one moment.
pub(crate) struct Status {
    /// What has been learned and found so far.
    news: Vec<String>,
    counts: String,
}

/// The part of the terminal that shows the status.
pub(crate) struct StatusDisplay {
    progress: Progress,
    shows_news: bool,
    /// The news that has been shown.
    announced: BTreeSet<String>,
}

impl Status {
    pub(crate) fn of(jobs: &Jobs<'_>) -> Self {
        let groups = causes::grouped(&jobs.state.findings, jobs.known);

        let mut news = Vec::new();
        // Each measurement changes these lines, so they wait for the last one.
        if has_measured_timing(jobs) {
            if let Some(warning) = verdict::no_failover(jobs.state) {
                news.push(format!("warning: {warning}"));
            }
            news.push(format!("the system {}", jobs.state.timing));
        }
        news.extend(groups.iter().map(violation_line));

        Self { news, counts: counts(jobs, &groups) }
    }
}

impl StatusDisplay {
    /// Continues the count of runs in `state`, for a search that lasts until `end`.
    pub(crate) fn new(is_shown: bool, state: &State, end: Instant) -> Self {
        let mut progress = Progress::new(is_shown, None, Some(end));
        progress.ended = state.spent.values().map(|spent| spent.runs).sum();
        Self { progress, shows_news: is_shown, announced: BTreeSet::new() }
    }

    pub(crate) fn count_run(&mut self) {
        self.progress.ended += 1;
    }

    pub(crate) fn show(&mut self, status: Status) {
        for line in status.news {
            let is_new = self.announced.insert(line.clone());
            if is_new && self.shows_news {
                self.progress.above(|| err!("{}", sanitize::line(&line)));
            }
        }
        self.progress.show(&status.counts);
    }
}

fn has_measured_timing(jobs: &Jobs<'_>) -> bool {
    let is_measuring = |job: &&Job| matches!(job.purpose, Purpose::Baseline | Purpose::Failover);
    !jobs.running.iter().any(is_measuring) && !jobs.has_open_failover()
}

fn violation_line(group: &Group) -> String {
    if group.stall().is_some() && group.is_suspicion() {
        format!("stalled: {}", group.example.summary)
    } else if group.is_reproduced() {
        format!("reproduced: {}", group.fingerprint)
    } else {
        format!("seen: {}", group.fingerprint)
    }
}

fn counts(jobs: &Jobs<'_>, groups: &[Group]) -> String {
    let state = jobs.state;
    let played =
        counted(state.scenarios.values().map(|plays| plays.tries).sum::<u64>(), "scenario");
    let found = verdict::count_findings(groups.iter().filter(|it| !it.is_suspicion()));
    let unconfirmed = groups.iter().filter(|group| group.is_suspicion()).count();
    let suspected = counted(state.suspicions.len() + unconfirmed, "suspicion");
    let running = counted(jobs.running.len(), "cluster");
    format!("{played}, {found}, {suspected}; {running} at once")
}
