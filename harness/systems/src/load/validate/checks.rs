//! Validates the key `checks`.

use checker::run_checks::consensus::raft;
use faultline_spec::workload::{Check, Selection};
use faultline_spec::yaml::Segment;

use super::Validation;

impl Validation<'_> {
    pub(super) fn checks(&mut self) {
        let Some(selection) = &self.workload.checks else { return };
        let is_empty = self.workload.checks().is_empty();
        self.require(!is_empty, &path!["checks"], "at least one check is needed");
        let all = [selection.named(), selection.skipped()].concat();
        let twice = (1..all.len()).any(|place| all[..place].contains(&all[place]));
        self.require(!twice, &path!["checks"], "a check is named twice");

        for (place, check) in selection.named().iter().enumerate() {
            match selection {
                Selection::Only(_) => self.named_check(&path!["checks", place], *check),
                Selection::Changes(_) => self.named_check(&path!["checks", "add", place], *check),
            }
        }
        for (place, check) in selection.skipped().iter().enumerate() {
            let message = format!(
                "`{}` cannot be skipped: it is not a default check of this workload",
                check.name()
            );
            self.require(self.may_skip(*check), &path!["checks", "skip", place], message);
        }
    }

    fn named_check(&mut self, path: &[Segment], check: Check) {
        let kind = self.workload.workload.kind;
        let message = format!("`{}` does not apply to `kind: {}`", check.name(), kind.name());
        self.require(check.fits(self.workload.workload.model()), path, message);
        self.traced(path, check);
        let message = format!("`{}` compares nodes, and there is only one", check.name());
        let is_comparable = check != Check::StateDigests || self.workload.system.has_replicas();
        self.require(is_comparable, path, message);
    }

    /// Whether the check would run, with this seed or with another.
    fn may_skip(&self, check: Check) -> bool {
        let workload = self.workload;
        let is_of_objects = !check.checks_nodes() && check != Check::Availability;
        let is_default = workload.default_checks().contains(&check)
            || workload.default_optional_checks().contains(&check);
        let lacks_replicas = check.compares_nodes() && !workload.system.has_replicas();
        let reads_messages =
            workload.system.protocol().is_some() && raft::OF_MESSAGES.contains(&check.name());
        let depends_on_seed = workload.draws_objects() && is_of_objects;
        is_default || lacks_replicas || reads_messages || depends_on_seed
    }
}
