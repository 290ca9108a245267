//! The phases of a run after its nodes have started, in their order.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use checker::history::Access;
use checker::nemesis::{FaultLine, Note};
use checker::report::WarningKind;
use faultline_base::recorder::{Line, STALLED};
use faultline_net::LinkName;
use faultline_spec::plan::{CLIENTS, Schedule};
use faultline_spec::workload::{When, Workload, duration_words};
use faultline_systems::StateDigest;
use serde_json::json;
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::Options;
use super::catch_up::CatchUp;
use super::description::{demands, required_successes};
use super::limits::{
    FINAL_READS_LIMIT, PREPARE_LIMIT, RECOVERY_LIMIT, clients_choose_nodes, final_reads_limit,
    longest_postponement, recovery_limit, recovery_wait, settle_limit, unreadable_key_wait,
};
use super::logs::record_log_positions;
use super::test_bed::{TestBed, phase};
use crate::faults::Postponement;

/// How long to wait for a restarted node before the operator looks at the cluster again.
const JOINED_LIMIT: Duration = Duration::from_secs(2);
/// How long clients wait for the first fault of a rule with `after: start`.
const HEAD_START: Duration = Duration::from_secs(5);
/// How long a healed link may stay silent.
const LINKS_LIMIT: Duration = Duration::from_secs(5);
/// How long to wait for recovery after an interruption. The limit is short because the user is
/// waiting, and the run only checks that the cluster is whole again.
const INTERRUPTED_LIMIT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The clients that are at work.
pub(super) struct Driving {
    clients: AbortOnDropHandle<()>,
    stop: CancellationToken,
    catch_up: Option<CatchUp>,
    _digest_samples: JoinSet<()>,
}

impl TestBed {
    /// Waits for the first leader, and returns whether the run can go on. Without a leader there is
    /// nothing to drive, and the history shows that the run proved nothing.
    pub(super) async fn settle(
        &mut self,
        workload: &Workload,
        interrupt: &CancellationToken,
    ) -> bool {
        // With a fixed first election timeout, the first election is part of the test.
        if workload.system.first_election_timeout.is_some() {
            return true;
        }
        if !self.system.has_leaders() {
            return true;
        }

        let members = self.membership.layout().members();
        let agreement = self.observer.settled(&members, settle_limit(workload));
        let settled = tokio::select! {
            biased; // A simulation has to repeat itself.
            leader = self.injector.while_alive(agreement) => leader.flatten().is_some(),
            () = interrupt.cancelled() => false,
        };

        if !settled
            && !interrupt.is_cancelled()
            && let Some(why) = self.system.why_no_leader().await
        {
            self.recorder.record_problem(&format!(
                "clients did not start, because no leader is known: {why}"
            ));
        }
        settled
    }

    /// Does what must precede the first operation. Returns whether the run can go on.
    pub(super) async fn set_up(&mut self, workload: &Workload) -> anyhow::Result<bool> {
        if !self.prepare(workload).await {
            return Ok(false);
        }
        if workload.system.sync_after_start {
            self.injector.cluster().sync_disks()?;
        }

        // After the sync, which would hide bugs in the creation of files.
        if let Some(suite) = &self.suite
            && !self.injector.noting_deaths(suite.run_first()).await
        {
            return Ok(false);
        }

        if workload.is_test() {
            self.publish()?;
        }
        Ok(true)
    }

    /// Creates the objects that clients will use, where the system needs that. Returns whether the
    /// run can go on.
    async fn prepare(&mut self, workload: &Workload) -> bool {
        if let Some(suite) = &self.suite {
            return self.injector.while_alive(suite.await_setup()).await == Some(true);
        }
        let prepared = self.injector.while_alive(self.clients.prepare(workload, PREPARE_LIMIT));
        let Some(prepared) = prepared.await else { return false };
        if let Err(error) = &prepared {
            self.recorder.record_problem(&format!("the objects could not be prepared: {error}"));
        }
        prepared.is_ok()
    }

    /// Lets clients work and faults fire for the duration of the workload. The clients go on
    /// afterwards.
    pub(super) async fn drive(
        &mut self,
        workload: &Workload,
        seed: u64,
        schedule: Schedule,
        options: &Options,
        interrupt: &CancellationToken,
    ) -> Driving {
        self.recorder.record_demands(&demands(workload));
        self.injector.accept_requests();
        let postponement = self.postponement(workload);

        // An interruption ends only the faults. The clients work until `heal` stops them.
        let stop = CancellationToken::new();
        let faults_end = interrupt.child_token();
        let clients = if let Some(suite) = &self.suite {
            phase(&self.recorder, "drive");
            if workload.is_test() {
                // A single test decides how long the faults last.
                let test = self.test(suite.clone(), workload, options);
                let ends_faults = faults_end.clone().drop_guard();
                tokio::spawn(async move {
                    test.await;
                    drop(ends_faults);
                })
            } else {
                tokio::spawn(suite.clone().drive(seed, stop.clone()))
            }
        } else {
            self.start_clients(workload, seed, stop.clone()).await
        };
        let clients = AbortOnDropHandle::new(clients);

        let end = Instant::now()
            + workload.duration
            + schedule.postponed.min(longest_postponement(workload));
        let requests = Arc::new(self.injector.requests('g', seed));
        let chain = self.chain(workload, &requests);
        let has_recovered = chain.has_recovered.clone();
        let _failure_watch = self.end_after_failure(workload, &faults_end);
        let catch_up = self.start_catch_up(workload, &schedule, interrupt);
        let _digest_samples = self.sample_digests(workload);

        // The run spends its duration here.
        let steering = &self.clients.steering;
        self.injector.run(schedule, end, postponement, chain, steering, &faults_end).await;
        self.recovered_at = has_recovered.is_cancelled().then(Instant::now);
        if has_recovered.is_cancelled() && self.needs_followers(workload) {
            let limit = workload.wait_for_writes();
            self.injector.need_each_follower(&requests, limit, &faults_end).await;
        }
        self.await_requesters(workload, interrupt).await;
        Driving { clients, stop, catch_up, _digest_samples }
    }

    /// Lets timed faults wait for the first write, if the verdict needs one before them.
    fn postponement(&self, workload: &Workload) -> Postponement {
        let mix = workload.workload.functions();
        let writes = mix.iter().any(|(name, weight)| *weight > 0 && Access::of(name).may_write());
        let generates_writes = writes && self.suite.is_none() && workload.clients.rate > 0.0;
        let tests_empty_store = workload.system.first_election_timeout.is_some()
            || demands(workload).allowed_warnings.contains(&WarningKind::NoWriteBeforeFaults);
        if !generates_writes || tests_empty_store {
            return Postponement::default();
        }
        Postponement::until_first_write(&self.recorder, recovery_wait(workload))
    }

    /// Opens the clients, begins the phase, and lets them send operations until `stop`.
    async fn start_clients(
        &mut self,
        workload: &Workload,
        seed: u64,
        stop: CancellationToken,
    ) -> JoinHandle<()> {
        let clients = self.clients.open(workload, seed).await;
        phase(&self.recorder, "drive");

        let first_fault = self.injector.has_begun.clone();
        let pool = self.clients.clone();
        let workload = workload.clone();
        tokio::spawn(async move {
            let fault_comes_first =
                workload.faults.iter().any(|rule| rule.when == When::AfterStart);
            if fault_comes_first {
                let _ = tokio::time::timeout(HEAD_START, first_fault.cancelled()).await;
            }
            pool.run(clients, &workload, seed, &stop).await
        })
    }

    /// Stops a run with `after` rules once most nodes have crashed, until the task is dropped.
    /// Without an operator, it could only wait for all its time limits.
    pub(super) fn stop_without_majority(
        &self,
        workload: &Workload,
        stop: &CancellationToken,
    ) -> Option<AbortOnDropHandle<()>> {
        let is_chained = workload.faults.iter().any(|rule| rule.when.is_chained());
        if !is_chained || self.injector.has_operator() {
            return None;
        }

        let lost = self.injector.cluster().majority_lost(&self.membership.layout().voters());
        let recorder = self.recorder.clone();
        let stop = stop.clone();
        Some(AbortOnDropHandle::new(tokio::spawn(async move {
            lost.await;
            let what = "most nodes are down, so the run did not wait for recovery";
            recorder.record_problem(what);
            stop.cancel();
        })))
    }

    /// Waits until the healed cluster serves as it did before, and stops the clients.
    pub(super) async fn heal(
        &mut self,
        workload: &Workload,
        mut driving: Driving,
        options: &Options,
        interrupt: &CancellationToken,
    ) -> anyhow::Result<()> {
        let passed = self.injector.network().passed();
        if let Some(suite) = &self.suite {
            suite.note_heal();
        }
        self.clients.acknowledged.note_heal();
        phase(&self.recorder, "heal");

        // Further writes could repair a replica that has stayed behind, and so hide it.
        self.behind_since = self.finish_catch_up(driving.catch_up.take()).await;
        if !self.has_lagging_replica() {
            self.await_service(workload, &passed, options, interrupt).await;
        }

        driving.stop.cancel();
        let ended = match &self.suite {
            Some(suite) => self.injector.noting_deaths(suite.stop_drivers(driving.clients)).await,
            None => self.injector.noting_deaths(driving.clients).await,
        };
        ended.context("a client panicked")
    }

    /// Lets the clients go on until the healed cluster has shown all that a pass needs, or has had
    /// its time. `passed` has the packets of each link until the heal.
    async fn await_service(
        &mut self,
        workload: &Workload,
        passed: &BTreeMap<LinkName, u64>,
        options: &Options,
        interrupt: &CancellationToken,
    ) {
        self.clients.steering.want(self.generated_kinds(workload));
        if let Some(suite) = &self.suite {
            let is_starting = |node: &&String| !self.injector.cluster().was_ready(node);
            suite.avoid(self.names.iter().filter(is_starting).cloned().collect());
        }

        // First the nodes must be back.
        self.await_operator(workload, interrupt).await;
        if let Some(suite) = self.suite.clone() {
            // Nothing else indicates when the nodes are back, and a command may not retry.
            self.await_readiness(workload, interrupt).await;
            suite.avoid(Vec::new());
        }

        // Then the cluster as a whole must serve.
        self.recover(workload, interrupt).await;
        if self.has_stalled(workload) {
            return self.give_up(workload, interrupt);
        }

        // A majority can serve while a link or a node is still broken, so look at each.
        self.verify_links(passed, interrupt).await;
        if let Some(suite) = &self.suite {
            let nodes = self.injector.expected_nodes();
            let has_leader = self.system.has_leaders();
            let work = suite.await_work(nodes, has_leader, recovery_limit(workload));
            self.injector.while_alive(work).await;
        } else if !workload.system.is_reference() {
            self.await_responses(workload, interrupt).await;
        }
        self.await_baseline(workload, options, interrupt).await;
    }

    /// Whether the healed cluster has used up `stall_limit` without serving. The final command of
    /// a suite runs anyway.
    pub(super) fn has_stalled(&self, workload: &Workload) -> bool {
        if workload.expect.stall_limit.is_none() || self.suite.is_some() {
            return false;
        }
        let has_requests = !self.has_lagging_replica() && workload.clients.rate > 0.0;
        has_requests && !self.serves_again(workload)
    }

    /// Whether clients no longer write, so that the checks see a replica that has stayed behind.
    fn has_lagging_replica(&self) -> bool {
        self.behind_since.is_some() || self.clients.steering.is_paused()
    }

    /// Ends a stalled run. A cluster that has not had its time to recover violates no limit.
    fn give_up(&self, workload: &Workload, stop: &CancellationToken) {
        if !stop.is_cancelled() {
            let stall = FaultLine::default().what(STALLED).stalled(true);
            self.recorder.record(Line::note(Note::Problem, stall));
        }
        if recovery_wait(workload) < recovery_limit(workload) {
            stop.cancel();
        }
    }

    /// Reads every object once more, and asks the nodes what they hold.
    pub(super) async fn read_finally(
        &mut self,
        workload: &Workload,
        first_digest: Option<&StateDigest>,
        since_heal: Duration,
        stop: &CancellationToken,
    ) {
        match &self.suite {
            Some(suite) => {
                phase(&self.recorder, "final-reads");
                self.injector.noting_deaths(suite.run_final()).await;
            }
            None if self.injector.is_dead() => phase(&self.recorder, "final-reads"),
            None if workload.workload.is_eventual() => self.read_every_node(workload, stop).await,
            None => self.read_every_object(workload, since_heal, stop).await,
        }

        if workload.system.facts.is_some() && self.suite.is_none() {
            self.await_readiness(workload, stop).await;
        }

        // Replicas may differ in ways that no read shows.
        self.record_agreement(workload, first_digest, stop).await;
        if workload.system.is_reference() {
            let mut members = self.injector.connected_majority();
            // A permanent cut of one link leaves two majorities, and the leader may be in either.
            let leader = self.observer.leader().map(|leader| leader.node);
            members
                .extend(leader.filter(|leader| !members.is_empty() && !members.contains(leader)));
            let untouched = self.injector.untouched_majority();
            record_log_positions(
                &*self.system,
                &members,
                &untouched,
                &self.recorder,
                FINAL_READS_LIMIT,
                self.knows_timeouts,
            )
            .await;
            self.injector.note_reads().await;
        }
    }

    /// Reads every object once more, and records a problem if a queue was not drained.
    async fn read_every_object(
        &mut self,
        workload: &Workload,
        since_heal: Duration,
        stop: &CancellationToken,
    ) {
        phase(&self.recorder, "final-reads");
        let leader = self.observer.leader().map(|leader| leader.node);
        let limit = FINAL_READS_LIMIT + unreadable_key_wait(workload).saturating_sub(since_heal);
        let finished = self.clients.finish(workload, leader.as_deref(), limit, stop);
        let left = self.injector.noting_deaths(finished).await;
        if !left.is_empty() && !stop.is_cancelled() {
            self.recorder.record_problem(&not_drained(workload, &left));
        }

        let mut nodes = self.serving_nodes(workload);
        if clients_choose_nodes(workload) {
            nodes.truncate(1);
        }
        let recover = recovery_limit(workload);
        // Only reads that still fail after that time show that a key has not recovered.
        let limit = recover + FINAL_READS_LIMIT;
        let old_data = self.clients.read_old_data(workload, &nodes, limit, recover, stop);
        self.injector.noting_deaths(old_data).await;
    }

    /// Reads every object on all nodes that no fault touches. The check `final-reads` requires a
    /// response from each.
    async fn read_every_node(&mut self, workload: &Workload, stop: &CancellationToken) {
        let mut nodes = self.injector.untouched_majority();
        nodes.retain(|node| self.clients.names.contains(node));
        let mut phase = json!({ "phase": "final-reads", "nodes": nodes });
        let mut limit = final_reads_limit(workload);
        if let Some(since) = self.behind_since {
            // The nodes have had their time already.
            phase["quiet_since"] = json!(since.as_nanos() as u64);
            limit = Duration::ZERO;
        }
        self.recorder.record(Line::nemesis("phase", phase));
        let reads = self.clients.read_every_node(workload, &nodes, limit, stop);
        self.injector.noting_deaths(reads).await;
    }

    /// Ends the commands and the nodes.
    pub(super) async fn shut_down(&mut self) {
        if let Some(suite) = &self.suite {
            suite.stop().await;
        }
        self.injector.stop_nodes().await;
        if let Some(suite) = self.system.suite() {
            suite.sdk.finish();
        }
        if let Some(suite) = &self.suite {
            suite.run_controls().await;
        }
        self.server = None;
        self.injector.close().await;
    }

    /// Stops the run at the first failure of its suite, until the task is dropped.
    pub(super) fn stop_at_failure(
        &self,
        stop: &CancellationToken,
    ) -> Option<AbortOnDropHandle<()>> {
        let violated = self.suite.as_ref()?.violated().clone();
        let stop = stop.clone();
        Some(AbortOnDropHandle::new(tokio::spawn(async move {
            violated.cancelled().await;
            stop.cancel();
        })))
    }

    /// Waits until the healed cluster agrees on a leader, and serves every kind of operation that
    /// it served before or that must succeed in this run. Clients continue meanwhile. The wait for
    /// agreement ends after `RECOVERY_LIMIT` at most, so a cluster that serves but never agrees
    /// holds up no run.
    async fn recover(&mut self, workload: &Workload, interrupt: &CancellationToken) {
        let limit =
            if interrupt.is_cancelled() { INTERRUPTED_LIMIT } else { recovery_wait(workload) };
        let began = self.recorder.now();
        let deadline = self.recorder.slow.deadline(limit);
        // The check counts the limit from the first request of each kind.
        let is_over =
            || deadline.has_passed_by(self.recorder.all_requested().saturating_sub(began));

        if self.system.has_leaders() {
            let alive = self.injector.connected_majority();
            self.injector
                .while_alive(self.observer.settled(&alive, limit.min(RECOVERY_LIMIT)))
                .await;
        }

        if workload.clients.rate == 0.0 {
            return; // Nothing is requested.
        }
        let is_stopped = |bed: &Self| interrupt.is_cancelled() || bed.injector.is_dead();
        while !self.serves_again(workload) && !is_over() && !is_stopped(self) {
            self.injector.while_alive(sleep(POLL_INTERVAL)).await;
        }
    }

    /// Whether every needed kind of operation has succeeded since the heal.
    pub(super) fn serves_again(&self, workload: &Workload) -> bool {
        if self.suite.as_ref().is_some_and(|suite| !suite.awaits_drivers()) {
            return true;
        }
        let served = self.recorder.served("heal");
        !served.is_empty()
            && served.is_superset(&self.needed_kinds(workload))
            && !self.clients.are_consumers_stuck(workload)
    }

    /// Returns the kinds of operations that must be served after the heal.
    fn needed_kinds(&self, workload: &Workload) -> BTreeSet<String> {
        let mut kinds = self.recorder.served("drive");
        // Unless the mix has `assign`, only a new consumer sends it, and none may come.
        if workload.workload.has_sessions() {
            kinds.remove("assign");
        }
        kinds.extend(required_successes(workload).into_keys());
        kinds
    }

    /// Returns the needed kinds that clients generate from the mix. Others follow from a response.
    fn generated_kinds(&self, workload: &Workload) -> BTreeSet<String> {
        let mut kinds = self.needed_kinds(workload);
        let mix = workload.workload.weights();
        kinds.retain(|kind| mix.iter().any(|(name, weight)| name == kind && *weight > 0));
        kinds
    }

    /// Waits until the healed cluster serves or an operator has bootstrapped it, if the system has
    /// one. A cluster that neither serves nor needs the operator has its usual time.
    async fn await_operator(&mut self, workload: &Workload, interrupt: &CancellationToken) {
        let deadline = Instant::now() + recovery_limit(workload);
        while self.injector.has_operator() && !interrupt.is_cancelled() {
            if self.injector.call_operator(interrupt).await {
                return;
            }
            let is_done = self.serves_again(workload)
                && !self.injector.awaits_restarts()
                && self.have_all_joined().await;
            let awaits_bootstrap = self.injector.awaits_bootstrap();
            let may_end = is_done || Instant::now() >= deadline;
            if may_end && !awaits_bootstrap {
                return;
            }
            self.injector.noting_deaths(sleep(POLL_INTERVAL)).await;
        }
    }

    /// Whether every restarted node is ready. One that is not may still exit for lack of a cluster.
    async fn have_all_joined(&self) -> bool {
        let cluster = self.injector.cluster();
        for node in cluster.running() {
            if cluster.was_ready(&node) || self.recorder.has_served_since_heal(&node) {
                continue;
            }
            let ready = self.system.ready(&node, cluster.incarnation(&node));
            if tokio::time::timeout(JOINED_LIMIT, ready).await.is_err() {
                return false;
            }
        }
        true
    }

    /// Verifies that every link has carried packets since the heal, between running nodes and
    /// between them and clients. `before` has the packets that each link had passed on until then.
    ///
    /// Nodes send keep-alives several times a second, and the observer polls every node. So a link
    /// that stays silent was not healed.
    async fn verify_links(&mut self, before: &BTreeMap<LinkName, u64>, stop: &CancellationToken) {
        let deadline = Instant::now() + LINKS_LIMIT;
        self.injector.network().probe();
        while !stop.is_cancelled() {
            let silent = self.silent_links(before);
            if silent.is_empty() {
                return;
            }
            if Instant::now() >= deadline {
                let what = format!("after the heal no packet passed on {}", silent.join(", "));
                return self.recorder.record_problem(&what);
            }
            self.injector.noting_deaths(sleep(POLL_INTERVAL)).await;
        }
    }

    /// Names the links between running nodes and clients that have passed no packet since `before`.
    fn silent_links(&self, before: &BTreeMap<LinkName, u64>) -> Vec<String> {
        let mut running = self.injector.connected_majority();
        let passed = self.injector.network().passed();
        running.push(CLIENTS.to_string());
        let is_between_running =
            |(from, to): &&LinkName| running.contains(from) && running.contains(to);
        let links =
            before.keys().filter(is_between_running).filter(|link| passed[*link] == before[*link]);
        links.map(|(from, to)| format!("{from}->{to}")).collect()
    }
}

/// Says that queues had elements left, and what to do.
fn not_drained(workload: &Workload, left: &[String]) -> String {
    let more = match left.len() - 1 {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    let first = &left[0];
    let limit = duration_words(workload.drains_within());
    let quiet = match workload.quiet_time() {
        Duration::ZERO => String::new(),
        time => format!(" for {}", duration_words(time)),
    };
    format!(
        "the drain timed out after {limit}, before {first}{more} had been empty{quiet}: increase \
         `drains_within` in `expect`"
    )
}
