//! Decides whether a system has recovered, before a rule with `after` and after the last rule of a
//! guarantee. All parts share one limit, and a line of the history says which one was missing.
//!
//! Its nodes must run, and writes succeed. With `expect.recovers_between_rules`, the nodes must
//! also have rejoined, each kind of operation must work again, and the digests and the lists of
//! members must agree.
//!
//! For example, one rule makes a replica diverge, and the restart in the next one would repair it.
//! So no further rule begins, and the checks at the end of the run see the cluster as it is.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use checker::nemesis::{FaultLine, Note};
use checker::timeline::baseline::{DEFAULT_LIMIT, EXTRA_WAIT, RATE_PERIOD};
use faultline_base::recorder::{Line, Recorder};
use faultline_spec::plan::Condition;
use faultline_spec::workload::{Served, Target, Trigger};
use tokio::time::{Instant, sleep, timeout_at};
use tokio_util::sync::CancellationToken;

use super::events::Events;
use super::rejoin::{Absent, Return};
use super::replicas::{DIGEST_LIMIT, Replicas};
use crate::clients::Steering;

/// So many acknowledged writes show that a cluster serves.
const RECOVERED: Served = Served { writes: 5, without: None };
/// The time between two polls.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// What a cluster must show.
#[derive(Debug)]
pub(crate) struct Proof {
    pub(crate) limit: Duration,
    /// Whether every node must pass its probe, and any stall ends the rules, as in a search.
    pub(crate) is_strict: bool,
    /// Whether a cluster that has missed the limit gets as long again. The gate may accept that
    /// failure, which must not keep the next rules from finding another.
    pub(crate) has_second_chance: bool,
    pub(crate) full: Option<FullRecovery>,
    /// Is cancelled at a violation after which no further rule is to begin.
    pub(crate) has_violation: CancellationToken,
}

/// What `expect.recovers_between_rules` adds.
#[derive(Debug)]
pub(crate) struct FullRecovery {
    pub(crate) steering: Arc<Steering>,
    /// None with test commands, which cannot be paused.
    pub(crate) replicas: Option<Replicas>,
    pub(crate) of_node: Return,
    /// Whether a wait for the earlier rate has expired. The warning `degraded` reports that.
    pub(crate) has_given_up_rate: AtomicBool,
}

/// What a cluster lacks.
enum Missing {
    Writes,
    Node(Option<Absent>),
    Kind,
    Rate,
    EqualDigests,
    EqualMembers,
}

impl Proof {
    /// Waits until the cluster has recovered. Records it for a rule if that does not come.
    pub(super) async fn has_recovered(&self, events: &Events, rule: usize) -> bool {
        self.attempt(events, rule, self.recovery(events, rule)).await
            || self.has_second_chance
                && self.attempt(events, rule, self.recovery(events, rule)).await
    }

    /// The same without the comparisons, for which a new cluster has nothing yet.
    pub(super) async fn serves(&self, events: &Events, rule: usize) -> bool {
        self.attempt(events, rule, self.service(events, rule)).await
    }

    async fn attempt(
        &self,
        events: &Events,
        rule: usize,
        proof: impl Future<Output = Result<(), Missing>>,
    ) -> bool {
        let began = Instant::now();
        let result = tokio::select! {
            biased; // A simulation has to repeat itself.
            () = self.has_failed(events) => return false,
            result = proof => result,
        };
        let Err(missing) = result else { return true };
        let (line, node) = missing.describe();
        let line = line.waited_ns(began.elapsed()).rule(rule as u64);
        events.recorder.record(Line { node, ..Line::note(Note::NoRecovery, line) });
        false
    }

    /// Resolves when a violation makes a wait for a recovery pointless. A system that fails without
    /// any fault still gets its first one, if it serves in the usual time.
    async fn has_failed(&self, events: &Events) {
        let is_first = events.recorder.first_fault().is_none();
        self.has_violation.cancelled().await;
        if is_first {
            sleep(Duration::from_nanos(DEFAULT_LIMIT)).await;
        }
    }

    async fn recovery(&self, events: &Events, rule: usize) -> Result<(), Missing> {
        let began = Instant::now();
        self.service(events, rule).await?;
        let Some(full) = &self.full else { return Ok(()) };
        let recorder = &events.recorder;
        if recorder.first_fault().is_none() {
            // This measures the baseline.
            sleep(Duration::from_nanos(RATE_PERIOD)).await;
            return Ok(());
        }

        // The wait for a statistic does not use up the time of the replicas.
        let time_left = self.limit.saturating_sub(began.elapsed());
        let end = began + self.limit + Duration::from_nanos(EXTRA_WAIT);
        if !full.has_given_up_rate.load(Ordering::Relaxed)
            && timeout_at(end, await_baseline(recorder)).await.is_err()
        {
            if self.is_strict {
                return Err(Missing::Rate);
            }
            full.has_given_up_rate.store(true, Ordering::Relaxed);
        }
        timeout_at(end, await_kinds(recorder)).await.map_err(|_| Missing::Kind)?;
        full.await_agreement(events, time_left).await
    }

    /// Waits until the cluster accepts writes, and for a full recovery until all nodes are back.
    async fn service(&self, events: &Events, rule: usize) -> Result<(), Missing> {
        let began = Instant::now();
        let end = began + self.limit;
        let serves = async {
            events.started(&Target::All, 0).await;
            if self.is_strict {
                events.ready(&Target::All, 0).await;
            }
            events.wait(&Condition::Event(Trigger::Served(RECOVERED)), 0).await
        };
        timeout_at(end, serves).await.map_err(|_| Missing::Writes)?;

        // A node cannot return while another rule keeps it away.
        let full = self.full.as_ref().filter(|_| !events.recorder.has_active_fault());
        let Some(full) = full else { return Ok(()) };
        let mut absent = None;
        let rejoined = timeout_at(end, events.rejoined(&full.of_node, &mut absent)).await;
        rejoined.map_err(|_| Missing::Node(absent))?;
        let line = FaultLine::default().waited_ns(began.elapsed()).rule(rule as u64);
        events.recorder.record(Line::note(Note::Rejoined, line));
        Ok(())
    }
}

/// Waits until the system serves as it did before. With few operations, nobody waits for that.
pub(crate) async fn await_baseline(recorder: &Recorder) {
    while !recorder.compared(|comparisons| {
        let calm = comparisons.of_incidents.current();
        calm.is_none_or(|calm| !calm.needs_more_operations() && !calm.has_suspect)
    }) {
        sleep(POLL_INTERVAL).await;
    }
}

/// Waits while clients try a kind of operation in vain that has worked before.
pub(crate) async fn await_kinds(recorder: &Recorder) {
    loop {
        let now = recorder.now().as_nanos() as u64;
        if !recorder.compared(|comparisons| comparisons.of_incidents.lacks_kind(now)) {
            return;
        }
        sleep(POLL_INTERVAL).await;
    }
}

impl FullRecovery {
    /// Pauses the clients until the replicas agree. If they do not, the clients stay paused,
    /// because a new write may repair the difference.
    async fn await_agreement(&self, events: &Events, limit: Duration) -> Result<(), Missing> {
        let Some(replicas) = self.replicas.as_ref().filter(|it| it.can_differ()) else {
            return Ok(());
        };
        self.steering.set_paused(true);
        // The faults may end meanwhile, which drops this future.
        let resume = scopeguard::guard((), |()| self.steering.set_paused(false));
        // A replica needs a moment for the last write, however late the cluster was back.
        let deadline = events.recorder.slow.deadline(limit.max(DIGEST_LIMIT));
        while let Err(missing) = compare(replicas, events).await {
            if deadline.has_passed() {
                scopeguard::ScopeGuard::into_inner(resume);
                return Err(missing);
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }
}

/// Compares the responses of the members. One that gives none is left to the end of the run.
async fn compare(replicas: &Replicas, events: &Events) -> Result<(), Missing> {
    let members = events.membership.layout().members();
    let digests = replicas.digests(&members).await.into_iter().flat_map(|(_, digest)| digest);
    if BTreeSet::from_iter(digests.map(|digest| digest.value)).len() > 1 {
        return Err(Missing::EqualDigests);
    }

    // A node that another rule keeps away cannot learn of a change.
    if !events.recorder.has_active_fault() {
        let lists = replicas.lists(&members).await;
        if BTreeSet::from_iter(lists.nodes.values().flatten()).len() > 1 {
            return Err(Missing::EqualMembers);
        }
    }
    Ok(())
}

impl Missing {
    /// Returns the line that says so, and the node whose probe shows it. The line has `missed` if a
    /// promise may be broken, and `what` if the cluster serves, but not yet as before.
    fn describe(self) -> (FaultLine, Option<String>) {
        let line = FaultLine::default();
        let line = match self {
            Self::Node(Some(Absent::Probed { node, response })) => {
                let missed = format!("{node} did not rejoin in time ({response})");
                return (line.missed(&missed), Some(node));
            }
            Self::Writes => line.missed("the healed cluster did not serve in time"),
            Self::Node(Some(Absent::Silent { node })) => {
                line.what(&format!("{node} was slow to serve again"))
            }
            Self::Node(None) => line.what("a node was slow to get ready"),
            Self::Kind => line.what("a kind of operation did not work again"),
            Self::Rate => line.what("the healed cluster was slow to reach its baseline"),
            Self::EqualDigests => line.what("the replicas were slow to agree"),
            Self::EqualMembers => line.what("the members were slow to agree on who they are"),
        };
        (line, None)
    }
}
