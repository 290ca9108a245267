//! Finds out whether a cluster was still broken when the search ended.
//!
//! The worst bugs take longest to prove, because a cluster gets a minute to recover. So a search
//! often ends during that wait, and must then report what it has seen.

use std::ops::Range;

use checker::analysis::Outages;
use checker::nemesis::{FaultLine, Note};

use super::stalls::Stalled;
use super::{Observed, seconds};
use crate::search::state::record::Purpose;
use crate::search::state::stalls::{Certainty, Stall, stall_limit};

impl Observed<'_> {
    /// Returns the outage in which a run was interrupted, if that was long after the last fault.
    pub(super) fn unfinished_outage(&self) -> Option<Range<u64>> {
        let calm = self.last_calm().filter(|calm| self.is_long(calm))?;
        if let Some(time) = self.without_writes(&calm) {
            return Some(time);
        }
        // Reads may fail while writes succeed, and they may have begun to after the heal.
        let latest = calm.end - self.job.usual_wait.as_nanos() as u64..calm.end;
        let outages = self.outages();
        [calm, latest].into_iter().find(|time| outages.has_outage(time))
    }

    /// Returns what was wrong in an interrupted run that shows no outage. A repetition shows
    /// nothing then, so that it does not count, and `--resume` plays it again.
    pub(super) fn unfinished_stall(&self) -> Option<Stalled> {
        if self.job.purpose == Purpose::Confirm {
            return None;
        }
        self.absent_node().or_else(|| self.unfinished_recovery()).or_else(|| self.other_stall())
    }

    /// Returns the stall of a node that had used up its time to return. Only the final checks would
    /// have shown whether it ever does.
    fn absent_node(&self) -> Option<Stalled> {
        let limit = stall_limit(&self.job.workload)?.as_nanos() as u64;
        let of_steps =
            self.waits().filter(|it| it.is_for_node() && it.has_run_out()).map(|it| it.line);
        let mut waits = of_steps.chain(self.lines(Note::NoRecovery).map(FaultLine::of));
        let wait = waits.find(|it| it.waited_ns() >= Some(limit))?;
        let summary = wait.missed().or_else(|| wait.what())?;
        Some(Stalled::new(Stall::Node, Certainty::Suspected, summary))
    }

    /// Returns a lower rate, or failures that have lasted for half of the usual wait.
    fn unfinished_recovery(&self) -> Option<Stalled> {
        let calm = self.last_calm()?;
        let length = calm.end - calm.start;
        if !self.is_long(&(0..2 * length)) {
            return None;
        }
        let ended = format!("the search ended {:.0} s after the heal", seconds(length));
        if self.outages().has_outage(&calm) {
            let summary = format!("{ended}, and operations still failed");
            let stalled = Stalled::new(Stall::Other, Certainty::Suspected, summary);
            return Some(self.with_outage(stalled, calm));
        }

        let incident = self.run_verdict.incidents.last().filter(|it| it.recovered.is_none())?;
        let shortfall = incident.shortfall.as_ref()?;
        let summary = format!("{ended}, and the system was below its baseline ({shortfall})");
        Some(Stalled::new(Stall::Other, Certainty::Suspected, summary))
    }

    pub(super) fn outages(&self) -> Outages<'_> {
        Outages::new(self.directory, &self.history, self.run_verdict)
    }

    /// Returns the time from the end of the last fault to the last operation of an interrupted run.
    fn last_calm(&self) -> Option<Range<u64>> {
        if !self.history.is_interrupted() {
            return None;
        }
        // A fault whose turn never came ends with the run.
        let injected = self.run_verdict.faults.iter().filter(|fault| fault.began.is_some());
        let healed = injected.map(|fault| fault.ended.unwrap_or(u64::MAX)).max();
        let start = healed.or_else(|| self.history.phase("drive").map(|drive| drive.time))?;
        let end = self.history.views().next_back()?.invoked_time();
        (start < end).then_some(start..end)
    }

    /// Returns the end of a time in which clients were writing in vain, if it is long.
    fn without_writes(&self, time: &Range<u64>) -> Option<Range<u64>> {
        let gap = self.write_gaps_after(time.start).last().filter(|gap| gap.after.is_none())?;
        Some(gap.from.max(time.start)..gap.to.min(time.end)).filter(|time| self.is_long(time))
    }
}
