//! Records digests that have an index while the clients work. A replica may diverge, and be
//! repaired by a later restart before the last comparison.

use std::sync::Arc;
use std::time::Duration;

use checker::run_checks::state_digests::SAMPLE as DIGEST_SAMPLE;
use faultline_base::recorder::{Line, Recorder};
use faultline_spec::workload::Workload;
use faultline_systems::system_file::file::SystemFile;
use faultline_systems::{Monitor, StateDigest};
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval_at};

use super::test_bed::TestBed;
use crate::cluster::StartingNodes;
use crate::faults::DIGEST_LIMIT;

/// All nodes are asked at the same moments, so that they often have the same index.
const INTERVAL: Duration = Duration::from_millis(250);
/// Computing a digest may block a node, so the pause after a sample is this many times its cost.
const REST_FACTOR: u32 = 10;

struct Sampler {
    node: String,
    monitor: Box<dyn Monitor>,
    recorder: Arc<Recorder>,
    /// The nodes that are starting, and those that are still starting after the heal.
    starting: [StartingNodes; 2],
}

impl TestBed {
    /// Takes samples until the tasks are dropped.
    pub(super) fn sample_digests(&self, workload: &Workload) -> JoinSet<()> {
        let mut tasks = JoinSet::new();
        let start = Instant::now() + INTERVAL;
        let Some(file) = SystemFile::of(&workload.system) else { return tasks };
        let cluster = self.injector.cluster();
        for node in self.names.iter().filter(|node| file.has_digest_with_index(node)) {
            let sampler = Sampler {
                node: node.clone(),
                monitor: self.system.monitor(node),
                recorder: self.recorder.clone(),
                starting: [cluster.starting().clone(), cluster.starting_after_heal().clone()],
            };
            tasks.spawn(sampler.run(start));
        }
        tasks
    }
}

impl Sampler {
    async fn run(mut self, start: Instant) {
        let mut ticks = interval_at(start, INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let mut rests_until = start;
        loop {
            let due = ticks.tick().await;
            if due < rests_until {
                continue;
            }
            let began = Instant::now();
            let Some((first, second, digest_time)) = self.two_digests().await else {
                rests_until = Instant::now() + began.elapsed();
                continue;
            };
            rests_until = Instant::now() + 2 * REST_FACTOR * digest_time;
            // A write may come between the hash and the index of one response, but then the next
            // response differs.
            if first == second {
                let value = json!({ "digest": first.value, "applied": first.index });
                let line = Line::nemesis(DIGEST_SAMPLE, value);
                self.recorder.record(Line { node: Some(self.node.clone()), ..line });
            }
        }
    }

    /// Takes two digests in a row. Also returns how long the quicker one took, because the other
    /// may have waited for a fault to end.
    async fn two_digests(&mut self) -> Option<(StateDigest, StateDigest, Duration)> {
        let began = Instant::now();
        let first = self.digest().await?;
        let between = Instant::now();
        let second = self.digest().await?;
        Some((first, second, (between - began).min(between.elapsed())))
    }

    /// Returns None if a node does not respond, or may still be loading its state.
    async fn digest(&mut self) -> Option<StateDigest> {
        if self.starting.iter().any(|nodes| nodes.is_unready(&self.node)) {
            return None;
        }
        let digest = self.monitor.digest(DIGEST_LIMIT).await.ok()?;
        let is_usable = digest.index.is_some() && !digest.is_not_found;
        is_usable.then_some(digest)
    }
}
