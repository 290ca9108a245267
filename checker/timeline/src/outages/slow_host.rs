//! Decides which part of an outage a slow host may explain.
//!
//! It may explain latency, timeouts, or a time in which nothing succeeded. It does not explain
//! errors while other operations succeed, and time that it lost during a rest explains nothing.

use std::ops::Range;

use super::gaps::GapTracker;
use super::steps::Change;
use super::{Gap, Selection, Timeline};
use crate::host::{Exemption, Host};
use crate::pauses::{united, without};
use crate::responses::is_error_response;

/// Other operations count as succeeding while their gaps are no longer than this, in nanoseconds.
/// The host is measured no more often either.
const OTHER_GAP_MAX: u64 = 1_000_000_000;

impl Timeline<'_> {
    /// Returns an exemption if an outage of some operations exceeds `limit` by no more than the
    /// time that a slow host took from it.
    pub fn exemption(
        &self,
        host: &Host,
        selection: Selection<'_>,
        outage: &Range<u64>,
        limit: u64,
    ) -> Option<Exemption> {
        host.exemption(outage.start, outage.end, u64::MAX)?;
        let explainable = without(&self.explainable(selection, outage), self.pauses(selection));
        let limit = limit.saturating_add(self.paused(selection, outage));
        host.exemption_for_parts(outage, &explainable, limit)
    }

    /// Does the same for a gap, whose idle time does not count either.
    pub fn exemption_of_gap(
        &self,
        host: &Host,
        selection: Selection<'_>,
        gap: &Gap,
        limit: u64,
    ) -> Option<Exemption> {
        let idle = gap.paused - self.paused(selection, &gap.time());
        self.exemption(host, selection, &gap.time(), limit.saturating_add(idle))
    }

    /// Lists the parts of an outage in which its requests waited, or no others succeeded either.
    fn explainable(&self, selection: Selection<'_>, outage: &Range<u64>) -> Vec<Range<u64>> {
        let around = self.selected(Selection::All, self.places_around(outage));
        let mut others = GapTracker::new(&self.rests, OTHER_GAP_MAX);
        let mut have_others_succeeded = false;
        for step in self.steps(around).filter(|it| !self.includes(selection, &it.operation)) {
            let is_success = matches!(step.change, Change::Completion { is_success: true });
            have_others_succeeded |= is_success && outage.contains(&step.time);
            others.add(&step);
        }
        if !have_others_succeeded {
            return vec![outage.clone()];
        }

        let waits = self.waits_among(selection, self.places_around(outage));
        let waits = waits.filter(|(operation, _)| !is_error_response(operation));
        let of_others = others.finish(self, Selection::All).long;
        let all = of_others.iter().map(Gap::time).chain(waits.map(|(_, time)| time));
        let parts = all.map(|time| time.start.max(outage.start)..time.end.min(outage.end));
        united(parts.filter(|part| !part.is_empty()))
    }
}
