//! What happens between the rules with `after`, which follow each other on one cluster.

use std::sync::Arc;

use faultline_spec::workload::{Fault, Pause, Progress, Routing, Target, Workload};
use faultline_systems::load::problem_with;
use faultline_systems::system_file::file::SystemFile;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::limits::{FINAL_READS_LIMIT, RECOVERY_LIMIT, recovery_wait};
use super::readiness::leaders;
use super::test_bed::TestBed;
use crate::faults::{Chain, FullRecovery, Opening, Proof, Requests, Return};

impl TestBed {
    /// Returns what happens around the rules with `after`. A guarantee injects its own further
    /// faults through `requests`.
    pub(super) fn chain(&self, workload: &Workload, requests: &Arc<Requests>) -> Chain {
        let opening = (!workload.guarantees.is_empty()).then(|| Opening {
            workload: workload.clone(),
            clients: self.clients.clone(),
            requests: requests.clone(),
        });
        Chain { proof: self.proof(workload), opening, has_recovered: CancellationToken::new() }
    }

    fn proof(&self, workload: &Workload) -> Proof {
        let full = workload.expect.recovers_between_rules.then(|| FullRecovery {
            steering: self.clients.steering.clone(),
            replicas: self.suite.is_none().then(|| self.replicas(workload)),
            of_node: sign_of_return(workload),
            has_given_up_rate: false.into(),
        });
        Proof {
            limit: recovery_wait(workload),
            is_strict: workload.expect.stall_limit.is_some(),
            has_second_chance: workload.has_known_failure(),
            full,
            has_violation: self.has_violation.clone(),
        }
    }

    /// Whether a guarantee ends with a test of each follower.
    pub(super) fn needs_followers(&self, workload: &Workload) -> bool {
        // Where no node leads, only a guarantee for clusters says that a minority can be spared.
        let has_followers = self.system.has_leaders() && !self.system.is_sharded();
        let spares_minority =
            has_followers || workload.chosen_guarantees().any(|it| it.min_nodes >= 3);
        let pause = Fault::Pause(Pause { node: Target::Any, process: None });
        // So few clients may all stay at the paused nodes.
        let minority = (workload.system.nodes - 1) / 2;
        let has_writer = workload.routing() != Routing::Pinned || workload.clients.count > minority;
        spares_minority
            && has_writer
            && workload.expect.progress != Progress::Off
            && problem_with(workload, &pause).is_none()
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

fn sign_of_return(workload: &Workload) -> Return {
    match SystemFile::of(&workload.system) {
        Some(file) if file.tells_rejoin() => Return::Probe,
        Some(_) => Return::Service(leaders(workload)),
        None => Return::Readiness,
    }
}
