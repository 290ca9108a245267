//! Follows a run event by event, and decides which baseline each calm time is compared with.

use std::collections::BTreeSet;
use std::sync::Arc;

use checker_base::history::Event;

use super::calm::Calm;
use super::clients::{Clients, Ending, Request};
use super::comparison::Comparison;
use super::margins::Baseline;
use super::situation::{Change, Situation};
use super::tally::{Group, Windows};
use super::{MEMORY, SECOND, WINDOW};
use crate::demands::Demands;

/// The fraction of the rate that is enough after an incident.
const FRACTION: f64 = 0.5;
/// The same for the end of a run. It is less, because a system may slow down as its data grows.
/// That of a gate hardly does.
const FRACTION_OF_RUN: f64 = 0.25;

/// What is compared with what.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Scope {
    /// For `degraded`: everything after each incident, with the time before that incident.
    #[default]
    Incident,
    /// The rate after the final heal, with that before the first fault.
    Run,
}

/// Its methods take the events of a run in their order.
#[derive(Debug)]
pub struct Tracker {
    scope: Scope,
    /// The fraction of the baseline's rate that is enough.
    fraction: f64,
    /// Whether all incidents are compared with the time before the first. The calm times of a gate
    /// are so short that they may show only the burst that a rate limit allows after a fault.
    keeps_first_baseline: bool,
    situation: Situation,
    clients: Clients,
    /// The latest windows in which the system was well. They are the next incident's baseline.
    good: Windows,
    /// The baseline of the last incident.
    baseline: Option<Baseline>,
    /// The baseline from before the permanent faults, in case they end.
    original: Option<Baseline>,
    current: Option<Comparison>,
    /// Whether the last change was a rest that began before the system was back.
    rests_during_recovery: bool,
    ended: Vec<Calm>,
}

impl Scope {
    /// Returns the fraction of the baseline's rate that is enough.
    pub fn fraction(self, demands: &Demands) -> f64 {
        match self {
            // A rate that the workload accepts gets no warning.
            Self::Incident => demands.recovers_to.unwrap_or(FRACTION).min(FRACTION),
            Self::Run if demands.is_gate => demands.recovers_to.unwrap_or(FRACTION),
            Self::Run => demands.recovers_to.unwrap_or(FRACTION_OF_RUN),
        }
    }
}

impl Tracker {
    pub fn new(scope: Scope, demands: &Demands) -> Self {
        Self {
            scope,
            fraction: scope.fraction(demands),
            keeps_first_baseline: scope == Scope::Run || demands.is_gate,
            situation: Situation::default(),
            clients: Clients::default(),
            good: Windows::default(),
            baseline: None,
            original: None,
            current: None,
            rests_during_recovery: false,
            ended: Vec::new(),
        }
    }

    /// Takes the demands of a workload that was not known at first, before its first fault.
    pub fn set_demands(&mut self, demands: &Demands) {
        self.fraction = self.scope.fraction(demands);
        self.keeps_first_baseline |= demands.is_gate;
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
        let was_rest = self.situation.only_rests();
        let Some(change) = self.situation.note(line) else { return };
        let continues_recovery = std::mem::take(&mut self.rests_during_recovery);
        let was_calm = self.end_calm(line.time) || was_rest;

        match change {
            // The system is another one from now on, so it needs a baseline of its own.
            Change::PermanentFault => {
                self.original = self.original.take().or_else(|| self.baseline.take());
                self.baseline = None;
                self.good = Windows::default();
            }
            Change::NoPermanentFault => {
                self.baseline = self.original.take();
                self.good = Windows::default();
            }
            // A baseline is measured with the same nodes and the same load throughout.
            Change::Nodes | Change::UsualLoad if self.baseline.is_none() => {
                self.good = Windows::default();
            }
            Change::Other if was_calm && line.fault.is_some() => self.renew_baseline(&down_before),
            Change::Nodes | Change::UsualLoad | Change::Other => {}
        }

        if self.is_calm() {
            self.clients.start_counting(line.time);
            let mut comparison = Comparison::new(self.scope, line.time, self.baseline.as_ref());
            comparison.calm.continues_recovery = continues_recovery;
            self.current = Some(comparison);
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

    /// Lists the calm times that have ended.
    pub fn earlier(&self) -> &[Calm] {
        &self.ended
    }

    /// Whether clients have just tried a kind of operation in vain that worked before this calm
    /// time, and has not worked in it. That needs no baseline.
    pub fn lacks_kind(&self, now: u64) -> bool {
        self.clients.lacks_kind(now)
    }

    /// Whether a permanent fault has left no baseline to compare with.
    pub fn has_lost_baseline(&self) -> bool {
        self.baseline.is_none() && self.original.is_some()
    }

    /// Returns all calm times, in order.
    pub fn finish(mut self, time: u64) -> Vec<Calm> {
        self.advance(time);
        self.end_calm(time);
        self.ended
    }

    /// Takes the latest good windows as the baseline of the fault that begins. If the last incident
    /// has not ended, they are still those from before it.
    fn renew_baseline(&mut self, down: &BTreeSet<String>) {
        if self.keeps_first_baseline && self.baseline.is_some() {
            return;
        }
        // A permanent fault takes a while to show all its effects, such as timeouts.
        if self.situation.has_permanent_fault() && self.good.tally(&Group::All).length < SECOND {
            return;
        }
        if let Some(baseline) = Baseline::new(&self.good, self.fraction, down) {
            self.baseline = Some(baseline);
        }
    }

    /// A system is only compared with itself, so the nodes of the baseline must be back.
    fn is_calm(&self) -> bool {
        let has_its_nodes = |baseline: &Baseline| self.situation.down.is_subset(&baseline.down);
        self.situation.is_free_of_faults() && self.baseline.as_ref().is_none_or(has_its_nodes)
    }

    /// Ends the calm time, and returns whether there was one.
    fn end_calm(&mut self, time: u64) -> bool {
        if self.clients.counting_since().is_some_and(|from| from < time) {
            self.close_window(time);
        }
        self.clients.stop_counting();
        let Some(Comparison { calm, candidates, .. }) = self.current.take() else { return false };
        self.rests_during_recovery = self.situation.only_rests() && calm.is_still_recovering();
        if calm.has_recovered() {
            self.good.append(&candidates);
        }
        if !calm.time.is_empty() {
            self.ended.push(calm);
        }
        true
    }

    fn close_window(&mut self, to: u64) {
        let Some(window) = self.clients.close_window(to, self.baseline.is_none()) else { return };
        let Some(comparison) = &mut self.current else { return };
        let window = Arc::new(window);
        if self.scope == Scope::Run {
            let calm = &mut comparison.calm;
            calm.limit_from = calm.time.start.max(self.situation.final_heal.unwrap_or(to));
        }

        let Some(baseline) = &mut self.baseline else {
            if comparison.add_without_baseline(&window) {
                self.good.push(window);
            }
            return;
        };

        comparison.compare(window, baseline);
        if comparison.calm.is_back() {
            let candidates = std::mem::take(&mut comparison.candidates);
            self.good.append(&candidates);
            if self.scope == Scope::Incident {
                baseline.extend(&candidates);
                comparison.calm.baseline_rate = baseline.recent().tally(&Group::All).rate();
            }
        }
    }
}
