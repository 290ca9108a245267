//! What happens between the rules with `after`, which follow each other on one cluster.

use faultline_spec::workload::Workload;
use faultline_systems::system_file::file::SystemFile;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::limits::{FINAL_READS_LIMIT, RECOVERY_LIMIT, recovery_wait};
use super::readiness::leaders;
use super::test_bed::TestBed;
use crate::faults::{FullRecovery, Proof, RecoveryWait};

impl TestBed {
    /// Returns how a rule with `after` waits for the cluster to recover.
    pub(super) fn wait_between_rules(&self, workload: &Workload) -> RecoveryWait {
        // The commands of a suite cannot be paused.
        let file = if self.suite.is_some() { None } else { SystemFile::of(&workload.system) };
        let replicas = self.names.iter().filter(|node| file.is_some_and(|it| it.has_digest(node)));
        let full = if workload.expect.recovers_between_rules {
            Some(FullRecovery {
                recorder: self.recorder.clone(),
                system: self.system.clone(),
                steering: self.clients.steering.clone(),
                membership: self.membership.clone(),
                replicas: replicas.cloned().collect(),
                proof: proof_of_return(workload),
                follows_last_rule: !workload.guarantees.is_empty(),
            })
        } else {
            None
        };
        let is_strict = workload.expect.stall_limit.is_some();
        let has_violation = self.has_violation.clone();
        let has_second_chance = workload.has_known_failure();
        let limit = recovery_wait(workload);
        RecoveryWait { limit, is_strict, has_second_chance, full, has_violation }
    }

    /// Ends the faults soon after the run has failed for certain, until the task is dropped. A full
    /// recovery may never follow, so the current rule would only use up its limits.
    pub(super) fn end_after_failure(
        &self,
        workload: &Workload,
        faults_end: &CancellationToken,
    ) -> Option<AbortOnDropHandle<()>> {
        let is_chain = workload.faults.iter().all(|rule| rule.when.is_chained());
        // A known crash must not keep the rest of the rules from finding another failure.
        if !workload.expect.recovers_between_rules || !is_chain || workload.has_known_failure() {
            return None;
        }

        let crashed = self.injector.has_lost_node.clone();
        let has_violation = self.has_violation.clone();
        let first_fault = self.injector.has_begun.clone();
        let faults_end = faults_end.clone();
        Some(AbortOnDropHandle::new(tokio::spawn(async move {
            let violated = async {
                first_fault.cancelled().await;
                has_violation.cancelled().await;
            };
            crashed.run_until_cancelled(violated).await;
            tokio::time::sleep(RECOVERY_LIMIT).await;
            faults_end.cancel();
        })))
    }

    /// Stops a healed run that has a certain violation, once a healthy cluster would have recovered
    /// and been read. The run fails anyway, and no check blames a wait that was cut short.
    pub(super) fn stop_after_violation(&mut self, stop: &CancellationToken) {
        let has_violation = self.has_violation.clone();
        let recorder = self.recorder.clone();
        let stop = stop.clone();
        self.violation_watch = Some(AbortOnDropHandle::new(tokio::spawn(async move {
            has_violation.cancelled().await;
            tokio::time::sleep(RECOVERY_LIMIT + FINAL_READS_LIMIT).await;
            recorder.record_problem("the run has a violation, so it did not use up its limits");
            stop.cancel();
        })));
    }
}

fn proof_of_return(workload: &Workload) -> Proof {
    match SystemFile::of(&workload.system) {
        Some(file) if file.tells_rejoin() => Proof::Probe,
        Some(_) => Proof::Service(leaders(workload)),
        None => Proof::Readiness,
    }
}
