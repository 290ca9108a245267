//! Follows a run event by event, and compares each calm time with the baseline.

use std::collections::BTreeMap;
use std::sync::Arc;

use checker_base::history::Event;

use super::calm::{Calm, Level};
use super::clients::{Clients, Ending, Request};
use super::margins::{Baseline, Measure};
use super::shortfall::Shortfall;
use super::situation::{Change, Situation};
use super::tally::{Group, Tally, Window, Windows};
use super::{MEMORY, RATE_PERIOD, SECOND};
use crate::demands::Demands;

/// The length of a window.
const WINDOW: u64 = SECOND / 2;

/// Its methods take the events of a run in their order.
#[derive(Debug)]
pub struct Tracker {
    /// The share of the baseline's rate that is enough.
    share: f64,
    /// Whether the baseline stays as it is until the next incident. `recovers_to` promises a share
    /// of the earlier rate, however slowly the system declines.
    is_fixed: bool,
    situation: Situation,
    clients: Clients,
    /// The latest windows in which the system was well. They are the next incident's baseline.
    good: Windows,
    /// The baseline of the last incident.
    baseline: Option<Baseline>,
    /// The baseline from before the permanent faults, in case they end.
    original: Option<Baseline>,
    current: Option<Comparison>,
    ended: Vec<Calm>,
}

/// The calm time that goes on.
#[derive(Debug)]
struct Comparison {
    calm: Calm,
    latest: Windows,
    /// The windows after the last shortfall that are not yet known to be good.
    unproven: Windows,
    series: BTreeMap<(Measure, Group), Series>,
    /// Whether it has had a window with successes. The system settles until then.
    has_served: bool,
}

/// The windows in a row in which a group looked worse. A rare key needs many of them.
#[derive(Debug)]
struct Series {
    from: u64,
    to: u64,
    tally: Tally,
    /// Its place among the shortfalls, once it is significant.
    shortfall: Option<usize>,
}

impl Tracker {
    pub fn new(demands: &Demands) -> Self {
        Self {
            share: demands.share_of_baseline(),
            is_fixed: demands.recovers_to.is_some(),
            situation: Situation::default(),
            clients: Clients::default(),
            good: Windows::default(),
            baseline: None,
            original: None,
            current: None,
            ended: Vec::new(),
        }
    }

    /// Takes the demands of a workload that was not known at first, before its first fault.
    pub fn set_demands(&mut self, demands: &Demands) {
        self.share = demands.share_of_baseline();
        self.is_fixed = demands.recovers_to.is_some();
    }

    pub fn begin(&mut self, time: u64, request: Request<'_>) {
        self.advance(time);
        self.clients.begin(time, request, self.situation.role(request.node));
    }

    pub fn end(&mut self, time: u64, id: u64, ending: Ending) {
        self.advance(time);
        self.clients.end(time, id, ending);
    }

    /// Takes a line of the fault injector.
    pub fn note(&mut self, line: &Event) {
        self.advance(line.time);
        let down_before = self.situation.down.clone();
        let Some(change) = self.situation.note(line) else { return };
        let was_calm = self.end_calm(line.time);

        let is_fault = line.fault.is_some();
        match change {
            Change::PermanentFault => {
                self.original = self.original.take().or_else(|| self.baseline.take());
                self.baseline = None;
                self.good = Windows::default();
            }
            Change::NoPermanentFault => {
                self.baseline = self.original.take();
                self.good = Windows::default();
            }
            // A baseline is measured with the same nodes throughout.
            Change::Nodes if self.baseline.is_none() => self.good = Windows::default(),
            Change::Other if was_calm && is_fault && self.has_settled() => {
                let renewed = Baseline::new(&self.good, self.share, &down_before);
                self.baseline = renewed.or_else(|| self.baseline.take());
            }
            Change::Nodes | Change::Other => {}
        }

        if self.is_calm() {
            self.begin_calm(line.time);
        }
    }

    /// Compares the windows that have ended by a time.
    pub fn advance(&mut self, time: u64) {
        while let Some(from) = self.clients.counting_since()
            && time.saturating_sub(from) >= WINDOW
        {
            // A history may claim any time, so a long silence takes one step.
            let is_long_silence = time - from > 10 * MEMORY;
            self.close_window(if is_long_silence { time } else { from + WINDOW });
        }
    }

    /// Returns the calm time that goes on, up to its last complete window.
    pub fn current(&self) -> Option<&Calm> {
        self.current.as_ref().map(|comparison| &comparison.calm)
    }

    /// Whether a permanent fault has left no baseline to compare with.
    pub fn is_settling(&self) -> bool {
        self.baseline.is_none() && self.original.is_some()
    }

    /// Returns all calm times, in order.
    pub fn finish(mut self, time: u64) -> Vec<Calm> {
        self.advance(time);
        self.end_calm(time);
        self.ended
    }

    /// A permanent fault takes a while to show all its effects, such as timeouts.
    fn has_settled(&self) -> bool {
        !self.situation.has_permanent_fault() || self.good.tally(&Group::All).length >= SECOND
    }

    /// A system is only compared with itself, so the nodes of the baseline must be back.
    fn is_calm(&self) -> bool {
        let has_its_nodes = |baseline: &Baseline| self.situation.down.is_subset(&baseline.down);
        self.situation.is_free_of_faults() && self.baseline.as_ref().is_none_or(has_its_nodes)
    }

    fn begin_calm(&mut self, time: u64) {
        let mut levels = BTreeMap::new();
        if let Some(baseline) = &self.baseline {
            for kind in baseline.recent().kinds() {
                let tally = baseline.recent().tally(&Group::Kind(kind.clone()));
                let level = Level { rate: tally.rate(), latency: tally.latency() };
                levels.insert(kind.to_string(), level);
            }
        }
        self.clients.start_counting(time);
        self.current = Some(Comparison {
            calm: Calm::new(time, levels),
            latest: Windows::default(),
            unproven: Windows::default(),
            series: BTreeMap::new(),
            has_served: false,
        });
    }

    /// Returns whether it was calm.
    fn end_calm(&mut self, time: u64) -> bool {
        if self.clients.counting_since().is_some_and(|from| from < time) {
            self.close_window(time);
        }
        self.clients.stop_counting();
        let Some(Comparison { calm, unproven, .. }) = self.current.take() else { return false };
        if calm.has_recovered() {
            self.good.append(&unproven);
        }
        self.ended.push(calm);
        true
    }

    fn close_window(&mut self, to: u64) {
        let Some(window) = self.clients.close_window(to, self.baseline.is_none()) else { return };
        let Some(comparison) = &mut self.current else { return };
        let window = Arc::new(window);

        let Some(baseline) = &mut self.baseline else {
            if comparison.add_without_baseline(&window) {
                self.good.push(window);
            }
            return;
        };

        comparison.compare(window, baseline, self.share);
        if comparison.calm.is_back() {
            let proven = std::mem::take(&mut comparison.unproven);
            self.good.append(&proven);
            if !self.is_fixed {
                baseline.extend(&proven);
                comparison.calm.baseline_rate = baseline.recent().tally(&Group::All).rate();
            }
        }
    }
}

impl Comparison {
    /// Adds a window for which there is no baseline. Returns whether it can be part of one: the
    /// wait for the first success, and the errors around that, belong to the start or to a fault.
    fn add_without_baseline(&mut self, window: &Window) -> bool {
        let all = window.tally(&Group::All);
        self.calm.add_window(window.to, all.served, false, None);
        let has_settled = self.has_served || all.served > all.errors;
        self.has_served |= all.served > 0;
        has_settled
    }

    fn compare(&mut self, window: Arc<Window>, baseline: &Baseline, share: f64) {
        self.latest.push(window.clone());
        let mut all_look_worse = false;
        let mut below_from = None;

        for group in window.tallies.keys().filter(|group| is_telling(group, &window)) {
            for measure in Measure::ALL {
                match baseline.looks_worse(measure, group, &window, &self.latest) {
                    None => {}
                    Some(false) => drop(self.series.remove(&(measure, group.clone()))),
                    Some(true) => {
                        all_look_worse |= *group == Group::All;
                        let from = self.extend_series(measure, group, &window, baseline, share);
                        below_from = below_from.into_iter().chain(from).min();
                    }
                }
            }
        }

        let successes = window.tally(&Group::All).served;
        self.calm.add_window(window.to, successes, all_look_worse, below_from);
        self.series.retain(|_, series| window.to - series.to < MEMORY);
        // The errors in the first window with successes are the end of the outage.
        self.calm.has_suspect = self.has_served && self.has_suspect(window.to, baseline);
        if !self.has_served && successes > 0 {
            self.has_served = true;
            self.series.retain(|_, series| series.shortfall.is_some());
        }

        if below_from.is_some() {
            self.unproven = Windows::default();
        } else {
            self.unproven.push(window);
        }
    }

    /// Whether a group that always succeeded has only failed lately. More operations will decide.
    fn has_suspect(&self, now: u64, baseline: &Baseline) -> bool {
        self.series.iter().any(|((measure, group), series)| {
            let has_just_failed = series.tally.served == 0 && now - series.to < RATE_PERIOD;
            *measure == Measure::Errors && has_just_failed && baseline.is_flawless(group)
        })
    }

    /// Adds a worse window to the series of a group. If that is a shortfall, returns its start.
    fn extend_series(
        &mut self,
        measure: Measure,
        group: &Group,
        window: &Window,
        baseline: &Baseline,
        share: f64,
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
            share,
        });
        Some(series.from)
    }
}

/// While nothing at all is served, a window says nothing about single keys.
fn is_telling(group: &Group, window: &Window) -> bool {
    !matches!(group, Group::Key { .. }) || window.tally(&Group::All).served > 0
}
