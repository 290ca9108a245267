//! Plays a script with the real clients, recorder and checker, on a virtual clock.
//!
//! Only the fault injector is replaced: this file writes its lines. The conditions on which a run
//! waits after the heal are the real ones.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use checker::analysis::{Judgement, Settings, analyze};
use checker::history::Stage;
use checker::nemesis::{NodeLine, Note};
use checker::timeline::baseline::{EXTRA_WAIT, Throughput};
use checker::timeline::host;
use faultline_base::recorder::{Line, Recorder};
use faultline_os::processes::Programs;
use faultline_spec::workload::Workload;
use faultline_systems::System;
use faultline_systems::load::check_text;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

use super::script::{Cluster, Fault, Goal, Millis, Script};
use super::server::{Log, Server};
use crate::clients::{ClientPool, Rest, Router, ServingNode};
use crate::faults::{await_baseline, await_kinds};
use crate::observer::Observer;
use crate::run::Options;
use crate::run::baseline::end_of_wait;
use crate::run::description::{demands, is_routed, plan};
use crate::run::limits::{FINAL_READS_LIMIT, recovery_limit, slow_host_limit, unreadable_key_wait};
use crate::run::readiness::leaders;
use crate::run::test_bed::phase;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A run that has ended.
pub(super) struct Played {
    pub(super) verdict: Judgement,
    /// What the server saw.
    pub(super) log: Log,
    /// When a rule with `after: recovery` could begin after the last fault.
    pub(super) next_rule: Option<Millis>,
}

struct Player<'a> {
    script: &'a Script,
    workload: &'a Workload,
    recorder: Arc<Recorder>,
    server: Server,
    pool: ClientPool,
    start: Instant,
}

/// Plays a script, and leaves its run in a directory.
pub(super) fn play(script: &Script, directory: &Path) -> Played {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/run/oracle/workload.yaml");
    let workload = check_text(&path, &script.workload()).unwrap_or_else(|error| panic!("{error}"));

    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_time().start_paused(true).build().unwrap();
    let (log, next_rule) = runtime.block_on(async {
        let player = Player::new(script, &workload, directory);
        let next_rule = tokio::select! {
            biased;
            next_rule = player.run() => next_rule,
            () = player.measure_host() => unreachable!(),
        };
        assert_eq!(player.recorder.finish(), None);
        (player.server.log(), next_rule)
    });

    write_plan(&workload, directory);
    let verdict = analyze(directory, &Settings::default()).unwrap().judgement;
    Played { verdict, log, next_rule }
}

impl<'a> Player<'a> {
    fn new(script: &'a Script, workload: &'a Workload, directory: &Path) -> Self {
        let history = directory.join("history.jsonl");
        let recorder = Arc::new(Recorder::buffered(&history, 1 << 20).unwrap());
        let server = Server::new(script, recorder.clone());
        let system: Arc<dyn System> = Arc::new(server.clone());
        let names = workload.system.node_names();

        let has_probe = matches!(script.cluster, Cluster::Led { .. });
        let probed = if has_probe { &names[..] } else { &[] };
        let observer = Arc::new(Observer::start(&*system, probed, &recorder));
        let router = Router { observer, system: system.clone() };
        let connect = Box::new(move |number| system.client(number));
        let mut pool = ClientPool::new(recorder.clone(), connect, names);
        if is_routed(workload) {
            pool.router = Some(router);
        } else {
            // The observer polls until the runtime ends.
            tokio::spawn(async move {
                let _router = router;
                std::future::pending::<()>().await;
            });
        }
        Self { script, workload, recorder, server, pool, start: Instant::now() }
    }

    /// Goes through the phases. Returns when the next rule could begin.
    async fn run(&self) -> Option<Millis> {
        let Self { workload, recorder, pool, script, .. } = self;
        recorder.record_demands(&demands(workload));
        let clients = pool.open(workload, script.seed).await;
        phase(recorder, "drive");
        self.record_conditions(&[]);

        let stop = CancellationToken::new();
        let control = async {
            let (next_rule, ()) = tokio::join!(biased; self.inject(), self.rest());
            self.until(script.duration).await;
            self.heal().await;
            stop.cancel();
            next_rule
        };
        let work = pool.run(clients, workload, script.seed, &stop);
        let (next_rule, ()) = tokio::join!(biased; control, work);

        phase(recorder, "final-reads");
        let since_heal = self.start.elapsed().saturating_sub(workload.duration);
        let limit = FINAL_READS_LIMIT + unreadable_key_wait(workload).saturating_sub(since_heal);
        pool.finish(workload, None, limit, &CancellationToken::new()).await;
        self.send_final_requests().await;

        sleep(Duration::from_millis(script.epilogue)).await;
        recorder.record(Line::nemesis("phase", json!({ "phase": "end", "interrupted": false })));
        next_rule
    }

    async fn inject(&self) -> Option<Millis> {
        for (number, Fault { node, time, .. }) in self.script.faults.iter().enumerate() {
            let nodes = json!({ "action": format!("kill {node}"), "nodes": [{ "node": node }] });
            self.until(time.start).await;
            self.record_fault(number, "kill", Stage::Plan, json!({ "kill": { "node": node } }));
            self.record_conditions(&[node]);
            self.record_fault(number, "kill", Stage::Done, nodes);
            self.until(time.end).await;
            let healed = json!({ "effective": true, "healed": true });
            self.record_fault(number, "restart", Stage::End, healed);
            self.record_conditions(&[]);
        }
        let is_back = self.script.goal == Goal::RecoversBetweenRules && self.await_recovery().await;
        is_back.then(|| self.recorder.now().as_millis() as Millis)
    }

    /// Waits as a rule with `after: recovery` does under `recovers_between_rules`.
    async fn await_recovery(&self) -> bool {
        let limit = recovery_limit(self.workload);
        let end = Instant::now() + limit + Duration::from_nanos(EXTRA_WAIT);
        let has_served = timeout(limit, self.recorder.count_writes(None).reaches(3)).await.is_ok();
        let is_back = async {
            await_baseline(&self.recorder).await;
            await_kinds(&self.recorder).await;
        };
        has_served && tokio::time::timeout_at(end, is_back).await.is_ok()
    }

    async fn rest(&self) {
        if self.script.rest.is_empty() {
            return;
        }
        self.until(self.script.rest.start).await;
        let _rest = Rest::begin(self.pool.steering.clone(), self.recorder.clone());
        self.until(self.script.rest.end).await;
    }

    /// Lets the clients go on until the cluster has shown all that a pass needs.
    async fn heal(&self) {
        let Self { workload, recorder, .. } = self;
        phase(recorder, "heal");
        let kinds = ["read", "write"].map(String::from);
        self.pool.steering.want(kinds.clone().into());

        let began = recorder.now();
        let deadline = recorder.slow.deadline(recovery_limit(workload));
        while !recorder.served("heal").is_superset(&kinds.clone().into()) {
            if deadline.has_passed_by(recorder.all_requested().saturating_sub(began)) {
                return;
            }
            sleep(POLL_INTERVAL).await;
        }

        self.await_responses().await;
        let deadline = recorder.slow.deadline(recovery_limit(workload));
        loop {
            if let Some(throughput) = end_of_wait(recorder, workload, &deadline) {
                recorder.record(Line::nemesis(Throughput::F, json!(throughput)));
                return;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Records the nodes that do not come to serve as they should.
    async fn await_responses(&self) {
        let leaders = leaders(self.workload);
        let deadline = Instant::now() + FINAL_READS_LIMIT;
        for node in self.script.nodes() {
            while self.recorder.shortfall(node, leaders, Duration::from_secs(2)).is_some() {
                if Instant::now() >= deadline {
                    let value = NodeLine::default().running(true).what("served no request");
                    let line = Line::note(Note::NotReady, value);
                    self.recorder.record(Line { node: Some(node.to_string()), ..line });
                    break;
                }
                sleep(POLL_INTERVAL).await;
            }
        }
    }

    async fn send_final_requests(&self) {
        let Self { workload, recorder, .. } = self;
        if recorder.served("heal").len() < 2 {
            return;
        }
        let nodes = Vec::from_iter(self.script.nodes().iter().map(|node| ServingNode {
            name: node.to_string(),
            incarnation: 1,
            kinds: recorder.owed_kinds(node, leaders(workload)),
        }));
        self.pool.request_what_worked(workload, &nodes, recovery_limit(workload)).await;
    }

    /// Records a measurement of the host each second, for ever.
    async fn measure_host(&self) {
        let bound = slow_host_limit(self.workload).as_nanos() as u64;
        for from in (0..).step_by(1_000) {
            self.until(from + 1_000).await;
            let stall = if self.script.noise.contains(&from) { 4 * bound } else { 0 };
            let measurement = json!({
                "from": from * 1_000_000, "to": (from + 1_000) * 1_000_000,
                "phase": self.recorder.phase(),
                "scheduling": { "p50_ns": 0, "p99_ns": 0, "max_ns": stall },
                "fsync": { "p50_ns": 0, "p99_ns": 0, "max_ns": 0 },
            });
            self.recorder.slow.add(Duration::from_nanos(host::lost_time(&measurement, bound)));
            self.recorder.record(Line::nemesis("host-noise", measurement));
        }
    }

    async fn until(&self, time: Millis) {
        sleep_until(self.start + Duration::from_millis(time)).await;
    }

    fn record_fault(&self, number: usize, f: &str, stage: Stage, value: Value) {
        let fault = Some(format!("f{}", number + 1));
        self.recorder.record(Line { fault, stage: Some(stage), ..Line::nemesis(f, value) });
    }

    fn record_conditions(&self, down: &[&str]) {
        let conditions = json!({ "voters": [self.script.nodes()], "down": down });
        self.recorder.record(Line::nemesis("conditions", conditions));
    }
}

/// Writes `run.json`, without the checks of consistency.
fn write_plan(workload: &Workload, directory: &Path) {
    let mut plan = plan(workload, &options());
    plan.model = "availability".into();
    plan.checks.clear();
    plan.optional_checks.clear();
    plan.keys.clear();
    std::fs::write(directory.join("run.json"), json!(plan).to_string()).unwrap();
}

pub(super) fn options() -> Options {
    Options {
        out: Default::default(),
        programs: Programs::none(),
        plant: None,
        mutant: None,
        directory: Default::default(),
        command: String::new(),
        commit: None,
        fail_fast: false,
        ends_after_violation: false,
        is_in_gate: false,
        watches: true,
        hold: false,
        publish: Default::default(),
        ready: None,
        limits: Default::default(),
        compresses: false,
        reports_passes: false,
        tests_mutants: false,
        progress: false,
        simulated: true,
        schedule: None,
        prepared: None,
        flaws: None,
    }
}
