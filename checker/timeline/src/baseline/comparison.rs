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
use super::{MEMORY, RATE_PERIOD, Scope};

/// The calm time that goes on.
#[derive(Debug)]
pub(super) struct Comparison {
    scope: Scope,
    pub(super) calm: Calm,
    /// The windows since the last shortfall. They join the baseline once the system is back.
    pub(super) candidates: Windows,
    /// All of the latest windows, good or bad.
    latest: Windows,
    series: BTreeMap<(Measure, Group), Series>,
    /// Without a baseline: whether any window so far had a success.
    has_served: bool,
}

#[derive(Debug, Default)]
struct Series {
    from: u64,
    to: u64,
    tally: Tally,
    /// The length of its windows in which anything succeeded.
    serving_time: u64,
    /// Its place among the shortfalls of the calm time, once it is one.
    shortfall: Option<usize>,
}

impl Comparison {
    pub(super) fn new(scope: Scope, from: u64, baseline: Option<&Baseline>) -> Self {
        Self {
            scope,
            calm: Calm::new(scope, from, baseline.map(levels).unwrap_or_default()),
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
        let is_typical = self.has_served || all.served > 0 && all.errors == 0;
        self.has_served |= all.served > 0;
        is_typical
    }

    /// Adds a window, and compares each of its groups with the baseline.
    pub(super) fn compare(&mut self, window: Arc<Window>, baseline: &Baseline) {
        self.latest.push(window.clone());
        self.calm.final_rate = self.latest.last(RATE_PERIOD).tally(&Group::All).rate();
        let successes = window.tally(&Group::All).served;
        let mut all_look_worse = false;
        let mut shortfall_starts = Vec::new();

        for (group, now) in window.groups() {
            // While nothing at all is served, a window says nothing about single keys or nodes.
            if successes == 0 && matches!(group, Group::Key { .. } | Group::Node { .. }) {
                continue;
            }
            for measure in Measure::ALL {
                if !self.is_in_scope(measure, group) {
                    continue;
                }
                match baseline.impression(measure, (group, now), &window, &self.latest) {
                    Impression::NotShown => {}
                    Impression::Undecided => {
                        if let Some(series) = self.series.get_mut(&(measure, group.clone())) {
                            series.tally += now;
                        }
                    }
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
        self.calm.has_suspect =
            self.has_suspect(window.to, baseline) || baseline.has_overdue_request(&window);

        if below_from.is_some() {
            self.candidates = Windows::default();
        } else {
            self.candidates.push(window);
        }
    }

    fn is_in_scope(&self, measure: Measure, group: &Group) -> bool {
        match self.scope {
            Scope::Incident => true,
            Scope::Run => measure.lowers_rate() && !matches!(group, Group::Node { .. }),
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
        let new = Series { from: window.from, ..Series::default() };
        let series = self.series.entry((measure, group.clone())).or_insert(new);
        series.to = window.to;
        series.tally += window.tally(group);
        if window.tally(&Group::All).served > 0 {
            series.serving_time += window.length();
        }

        if let Some(place) = series.shortfall {
            let shortfall = &mut self.calm.shortfalls[place];
            shortfall.time.end = window.to;
            shortfall.during = series.tally;
            shortfall.serving_time = series.serving_time;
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
            serving_time: series.serving_time,
            fraction: baseline.fraction_of(group),
        });
        Some(series.from)
    }

    /// Whether a group has failed more than before lately, or a node has been slow. More operations
    /// will decide. Among many keys one always has by chance, so a key counts only if it had no
    /// error.
    fn has_suspect(&self, now: u64, baseline: &Baseline) -> bool {
        let mut recent = self.series.iter().filter(|(_, series)| now - series.to < RATE_PERIOD);
        recent.any(|((measure, group), _)| match measure {
            Measure::Errors => !matches!(group, Group::Key { .. }) || baseline.is_flawless(group),
            Measure::Latency => matches!(group, Group::Node { .. }),
            Measure::Rate | Measure::Successes => false,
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
