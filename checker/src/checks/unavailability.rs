//! Which reports may only show that nodes did not serve. The test setup can exempt those.

use checker_base::models::Model;
use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;
use checker_run_checks::exemptions::outages::Unavailability;
use checker_run_checks::state_digests;

use super::class::Class;
use super::input::Input;
use super::{Tag, Task, has_tag};

impl Task<'_> {
    /// Returns what a report that is not valid may only mean.
    pub(super) fn unavailability(
        &self,
        report: &CheckReport,
        input: &Input<'_>,
    ) -> Option<Unavailability> {
        let may_be_lag = match Class::of(report) {
            Class::Outage => {
                // Faultline writes the requests to the reference node, which has traces.
                return Some(Unavailability::Outage {
                    may_be_misaddressed: input.traces.is_empty(),
                });
            }
            // Too few successes may be an outage that lasted the whole run.
            Class::Evidence if has_tag(report, Tag::CountsSuccesses) => {
                return Some(Unavailability::Outage { may_be_misaddressed: false });
            }
            Class::Lag => true,
            // Digests at the same index must be equal however far behind a node is.
            Class::Divergence => state_digests::are_without_index(input.history),
            // Its violations are crashes, which have their own exemptions.
            Class::Crash => report.verdict == Verdict::Unknown,
            // A node that stops serving cannot violate linearizability, for example. But for an
            // eventual model, this covers every violation, not only an update that is late.
            Class::Safety => self.requires_spreading(input),
            Class::Protocol | Class::Evidence | Class::Completeness | Class::Host => false,
        };
        may_be_lag.then_some(Unavailability::Lag)
    }

    /// Whether the check requires that changes reach every node in the end.
    fn requires_spreading(&self, input: &Input<'_>) -> bool {
        if !self.is_of_model() {
            return false;
        }
        match self.model {
            Model::EventualCounter => true,
            Model::SetFull => input.settings.options.is_eventual(),
            _ => false,
        }
    }
}
