//! What a rule waits for with `expect.recovers_between_rules`: all nodes (`rejoin.rs`), the
//! baseline, and equal digests.
//!
//! For example, one rule makes a replica diverge, and the restart in the next one would repair it.
//! So no further rule begins, and the checks at the end of the run see the cluster as it is.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use checker::timeline::baseline::RATE_PERIOD;
use faultline_base::recorder::Recorder;
use faultline_systems::{Membership, System};
use tokio::time::sleep;

use super::rejoin::Proof;
use crate::clients::Steering;

/// How long replicas may differ before the run ends. They get their full time after that.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(10);
/// How long a node may take to report its digest.
const DIGEST_LIMIT: Duration = Duration::from_secs(2);
/// The time between two polls.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(crate) struct FullRecovery {
    pub(crate) recorder: Arc<Recorder>,
    pub(crate) system: Arc<dyn System>,
    pub(crate) steering: Arc<Steering>,
    pub(crate) membership: Membership,
    /// The nodes whose digests are compared while they are members.
    pub(crate) replicas: Vec<String>,
    pub(crate) proof: Proof,
    /// Whether the nodes must also be back after the last rule, because a guarantee says so.
    pub(crate) follows_last_rule: bool,
}

/// Pauses the clients until it is dropped, which also happens if the faults end meanwhile.
struct Pause<'a>(&'a Steering);

impl FullRecovery {
    /// Waits until the system serves as it did before. Before the first fault, the system has
    /// just served its first writes, and the baseline begins with those.
    pub(crate) async fn await_baseline(&self) {
        if self.recorder.first_fault().is_none() {
            return sleep(Duration::from_nanos(RATE_PERIOD)).await;
        }
        while !self.is_back() {
            sleep(POLL_INTERVAL).await;
        }
    }

    /// With few operations nobody waits for the baseline, but a failing kind or key still shows.
    fn is_back(&self) -> bool {
        let now = self.recorder.now().as_nanos() as u64;
        self.recorder.compared(|comparisons| {
            let tracker = &comparisons.of_incidents;
            let Some(calm) = tracker.current() else { return true };
            !calm.needs_more_operations() && !calm.has_suspect && !tracker.lacks_kind(now)
        })
    }

    /// Whether the replicas come to agree while the clients pause. If not, the clients stay paused,
    /// because a new write may repair the difference.
    pub(super) async fn replicas_agree(&self) -> bool {
        if self.replicas.len() < 2 || self.recorder.first_fault().is_none() {
            return true;
        }
        let pause = Pause::begin(&self.steering);
        let deadline = self.recorder.slow.deadline(CATCH_UP_LIMIT);
        while self.digests().await.len() > 1 {
            if deadline.has_passed() {
                // Dropping the guard would resume the clients.
                std::mem::forget(pause);
                return false;
            }
            sleep(POLL_INTERVAL).await;
        }
        true
    }

    /// Returns the distinct digests. A node that reports none is left to the last comparison.
    async fn digests(&self) -> BTreeSet<String> {
        let mut digests = BTreeSet::new();
        for node in self.replicas.iter().filter(|node| !self.membership.is_outside(node)) {
            let digest = self.system.monitor(node).digest(DIGEST_LIMIT).await;
            digests.extend(digest.map(|digest| digest.value));
        }
        digests
    }
}

impl<'a> Pause<'a> {
    fn begin(steering: &'a Steering) -> Self {
        steering.set_paused(true);
        Self(steering)
    }
}

impl Drop for Pause<'_> {
    fn drop(&mut self) {
        self.0.set_paused(false);
    }
}
