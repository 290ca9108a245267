//! Compares the windows of one calm time with the baseline.
//!
//! One window has few operations, so it may look worse by chance. The windows in a row in which a
//! group looks worse are therefore summed up, as a *series*. A series that chance cannot explain is
//! a shortfall, from its first window on. A rare key needs many windows for that.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::calm::{Calm, Level};
use super::margins::{Baseline, Impression, Measure};
use super::shortfall::Shortfall;
use super::tally::{Group, Tally, Window, Windows};
use super::{MEMORY, RATE_PERIOD};

/// The calm time that goes on.
#[derive(Debug)]
pub(super) struct Comparison {
    pub(super) calm: Calm,
    /// The windows since the last shortfall. They join the baseline once the system is back.
    pub(super) candidates: Windows,
    /// All of the latest windows, good or bad.
    latest: Windows,
    series: BTreeMap<(Measure, Group), Series>,
    /// Without a baseline: whether any window so far had a success.
    has_served: bool,
}

#[derive(Debug)]
struct Series {
    from: u64,
    to: u64,
    tally: Tally,
    /// Its place among the shortfalls of the calm time, once it is one.
    shortfall: Option<usize>,
}

impl Comparison {
    pub(super) fn new(from: u64, baseline: Option<&Baseline>) -> Self {
        Self {
            calm: Calm::new(from, baseline.map(levels).unwrap_or_default()),
            candidates: Windows::default(),
            latest: Windows::default(),
            series: BTreeMap::new(),
            has_served: false,
        }
    }

    /// Adds a window for which there is no baseline, and returns whether it can be part of one.
    /// The wait for the first success, and the errors around that, belong to a start or a fault.
    pub(super) fn add_without_baseline(&mut self, window: &Window) -> bool {
        let all = window.tally(&Group::All);
        self.calm.add_window(window.to, all.served, false, None);
        let is_typical = self.has_served || all.served > all.errors;
        self.has_served |= all.served > 0;
        is_typical
    }

    /// Adds a window, and compares each of its groups with the baseline.
    pub(super) fn compare(&mut self, window: Arc<Window>, baseline: &Baseline) {
        self.latest.push(window.clone());
        let successes = window.tally(&Group::All).served;
        let mut all_look_worse = false;
        let mut shortfall_starts = Vec::new();

        for group in window.tallies.keys() {
            // While nothing at all is served, a window says nothing about single keys.
            if successes == 0 && matches!(group, Group::Key { .. }) {
                continue;
            }
            for measure in Measure::ALL {
                match baseline.impression(measure, group, &window, &self.latest) {
                    Impression::NotShown => {}
                    Impression::AsBefore => {
                        self.series.remove(&(measure, group.clone()));
                    }
                    Impression::Worse => {
                        all_look_worse |= *group == Group::All;
                        let start = self.extend_series(measure, group, &window, baseline);
                        shortfall_starts.extend(start);
                    }
                }
            }
        }

        let below_from = shortfall_starts.into_iter().min();
        self.calm.add_window(window.to, successes, all_look_worse, below_from);
        // The clients may never use a key again.
        self.series.retain(|_, series| window.to - series.to < MEMORY);
        self.calm.has_suspect = self.has_suspect(window.to, baseline);

        if below_from.is_some() {
            self.candidates = Windows::default();
        } else {
            self.candidates.push(window);
        }
    }

    /// Adds a worse window to the series of a group. If that is a shortfall, returns its start.
    fn extend_series(
        &mut self,
        measure: Measure,
        group: &Group,
        window: &Window,
        baseline: &Baseline,
    ) -> Option<u64> {
        let new =
            Series { from: window.from, to: window.to, tally: Tally::default(), shortfall: None };
        let series = self.series.entry((measure, group.clone())).or_insert(new);
        series.to = window.to;
        series.tally += window.tally(group);

        if let Some(place) = series.shortfall {
            let shortfall = &mut self.calm.shortfalls[place];
            shortfall.time.end = window.to;
            shortfall.during = series.tally;
            return Some(series.from);
        }

        if !baseline.is_significant(measure, group, &series.tally, window.tallies.len()) {
            return None;
        }
        series.shortfall = Some(self.calm.shortfalls.len());
        self.calm.shortfalls.push(Shortfall {
            measure,
            time: series.from..window.to,
            group: group.clone(),
            during: series.tally,
            before: baseline.tally(measure, group),
            fraction: baseline.fraction,
        });
        Some(series.from)
    }

    /// Whether a group that always succeeded has only failed lately. More operations will decide.
    fn has_suspect(&self, now: u64, baseline: &Baseline) -> bool {
        self.series.iter().any(|((measure, group), series)| {
            let has_just_failed = series.tally.served == 0 && now - series.to < RATE_PERIOD;
            *measure == Measure::Errors && has_just_failed && baseline.is_flawless(group)
        })
    }
}

/// Returns how each kind of operation was served.
fn levels(baseline: &Baseline) -> BTreeMap<String, Level> {
    let mut levels = BTreeMap::new();
    for kind in baseline.recent().kinds() {
        let tally = baseline.recent().tally(&Group::Kind(kind.clone()));
        levels.insert(kind.to_string(), Level { rate: tally.rate(), latency: tally.latency() });
    }
    levels
}
