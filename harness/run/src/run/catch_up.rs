//! Under an eventual model, reads from every node before the first write after the last heal.
//!
//! For example, n3 misses an update during a partition, and would get it only with the next one.
//! If clients wrote right after the heal, n3 would be repaired before anybody had looked.

use std::pin::pin;
use std::time::Duration;

use checker::timeline::pauses::WRITES_HELD;
use faultline_base::recorder::Line;
use faultline_spec::plan::Schedule;
use faultline_spec::workload::Workload;
use serde_json::json;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::limits::catch_up_limit;
use super::test_bed::TestBed;

/// The task that waits until all nodes have caught up, and then lets clients write again.
pub(super) struct CatchUp {
    /// Its result is since when a node has been behind, if one never caught up.
    task: AbortOnDropHandle<Option<Duration>>,
    /// Tells the task that the faults have ended.
    faults_end: CancellationToken,
}

impl TestBed {
    /// Starts the task. Returns None if the workload needs no such reads, or if there is an
    /// operator, who must not wait for them.
    pub(super) fn start_catch_up(
        &mut self,
        workload: &Workload,
        schedule: &Schedule,
        stop: &CancellationToken,
    ) -> Option<CatchUp> {
        if !workload.workload.is_eventual() || self.injector.has_operator() {
            return None;
        }
        let healed =
            self.injector.hold_writes_at_last_heal(schedule, self.clients.steering.clone());
        let start_limit = self.readiness_limit(workload).max(catch_up_limit(workload));
        let limit = catch_up_limit(workload);
        let pool = self.clients.clone();
        let workload = workload.clone();
        let stop = stop.clone();
        let faults_end = CancellationToken::new();
        let mut running = self.injector.watch_running();
        let has_ended = faults_end.clone();

        let task = AbortOnDropHandle::new(tokio::spawn(async move {
            let mut healed = healed.await.ok()?;
            healed.nodes.retain(|node| pool.names.contains(node));

            // A node that exits would never respond. The later phases deal with it.
            let stop_reads = stop.child_token();
            let exited =
                running.wait_for(|now| !healed.nodes.iter().all(|node| now.contains(node)));
            let mut reads = pin!(pool.await_catch_up(
                &workload,
                &healed.nodes,
                start_limit,
                limit,
                &has_ended,
                &stop_reads
            ));
            let behind_since = tokio::select! {
                biased; // A simulation has to repeat itself.
                behind_since = &mut reads => behind_since,
                () = async { drop(exited.await) } => {
                    stop_reads.cancel();
                    reads.await
                }
            };

            // If a node is still behind, writes stay held, because they could repair it.
            let held = json!({ "from": healed.held_since.as_nanos() as u64 });
            pool.recorder.record(Line::nemesis(WRITES_HELD, held));
            if behind_since.is_none() {
                pool.steering.release_writes();
            }
            behind_since
        }));
        Some(CatchUp { task, faults_end })
    }

    /// Waits for the task. If a node has stayed behind, returns since when. No client writes then.
    pub(super) async fn finish_catch_up(&mut self, catch_up: Option<CatchUp>) -> Option<Duration> {
        let CatchUp { task, faults_end } = catch_up?;
        faults_end.cancel();
        self.injector.noting_deaths(task).await.expect("no client panics")
    }
}
