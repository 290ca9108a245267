//! Decides from a run without faults whether the search goes on.

use std::collections::BTreeSet;

use checker::analysis::Unknown;
use checker::history::Cause;
use checker::run_checks::{commands, evidence, final_reads, invariants, recovery};
use checker::verdict::Verdict;
use checker_timeline::responses::is_served;

use super::Observed;
use crate::search::state::record::{Outcome, Record};

impl Observed<'_> {
    pub(super) fn fill_baseline(&self, record: &mut Record) {
        record.cannot_pass = self.why_cannot_pass(record);
        let has_not_recovered =
            self.check(recovery::NAME).is_some_and(|it| it.verdict != Verdict::Valid);
        record.has_stalled = has_not_recovered || self.has_stopped_serving();

        let is_last_try = self.job.number > 0;
        if is_last_try && record.cannot_pass.is_some() && self.has_stopped_serving() {
            record.note_stall_without_faults();
        }
    }

    /// Says why a run without faults is unknown, unless that of later runs may differ: they may
    /// have a quicker host, and their faults may reach an assertion or an invariant.
    fn why_cannot_pass(&self, record: &Record) -> Option<String> {
        let Outcome::Unknown(why) = &record.outcome else { return None };
        let unknown = Unknown::of(self.run_verdict)?;
        let may_need_faults = [commands::NAME, invariants::NAME].contains(&&*unknown.check.name);
        let has_served = record.timing.rate > 0.0;
        let may_differ = may_need_faults || unknown.is_due_to_host();
        if has_served && may_differ {
            return None;
        }

        let error = unknown.common_error().map(|it| format!(" (clients got: {})", it.reason));
        Some(format!("{why}{}", error.unwrap_or_default()))
    }

    /// Whether the run is unknown because of its end, although the system file works: every kind
    /// of operation was served at some time, and every response was understood.
    fn has_stopped_serving(&self) -> bool {
        let is_unknown = |name| self.check(name).is_some_and(|it| it.verdict == Verdict::Unknown);
        let lacks_responses = is_unknown(evidence::NAME) || is_unknown(final_reads::NAME);

        let operations = || self.history.views();
        let served = BTreeSet::from_iter(operations().filter(is_served).map(|it| it.kind()));
        let has_served_all = operations().all(|it| served.contains(it.kind()));
        let has_understood_all = operations().all(|it| it.cause() != Some(Cause::NotUnderstood));
        lacks_responses && has_served_all && has_understood_all
    }
}
