//! Runs the user's own tests in place of clients (`docs/own-tests.md`).

mod after_heal;
mod control;
mod detached;
mod drivers;
mod execution;
mod foreground;
mod grace_period;
mod idle;
mod journal;
mod outcome;
mod output;
mod process;
mod requesters;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use anyhow::Context;
use checker::run_checks::commands::{DOUBT, End, Execution, Outline, Serving};
use faultline_base::recorder::{Line, Recorder};
use faultline_base::run_directory::RunDirectory;
use faultline_base::run_directory::logs::LogWriter;
use faultline_os::spawner::Placement;
use faultline_spec::workload::{Fault, FaultRule, Workload, duration_words};
use faultline_systems::Program;
use faultline_systems::system_file::suite::{Command, InstalledSuite, Prefix};
use serde_json::json;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::after_heal::Pair;
use self::execution::Job;
use self::grace_period::GracePeriod;
use self::journal::Journal;
use self::outcome::Rules;
use crate::cluster::{Cluster, Host, Hosts, StartingNodes};
use crate::on_demand::Access;
use crate::traffic::Traffic;

/// How long background processes may go on after the last command of their group.
const BACKGROUND_GRACE: Duration = Duration::from_secs(3);
/// How long drivers may go on before an `eventually_` command kills them.
const DRIVER_GRACE: Duration = Duration::from_secs(10);
/// How long a command that runs once waits for its node.
const NODE_LIMIT: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(100);

/// The suite of a run.
pub(crate) struct SuiteRunner {
    suite: Arc<InstalledSuite>,
    outline: Outline,
    rules: Rules,
    recorder: Arc<Recorder>,
    journal: Mutex<Journal>,
    hosts: Hosts,
    starting: StartingNodes,
    /// The nodes that are still starting after the heal.
    avoided: watch::Sender<Vec<String>>,
    voters: Vec<String>,
    is_existing_cluster: bool,
    /// The number of clients that run at once.
    clients: usize,
    /// The number of clients that take turns. Each node has one, if commands are pinned to nodes.
    turns: usize,
    /// The least time between the starts of two drivers.
    interval: Duration,
    timeout: Duration,
    /// Whether a fault limits the open files of nodes.
    limits_files: bool,
    interrupt: CancellationToken,
    first: Group,
    drivers: Group,
    last: Group,
    heal_began: OnceLock<u64>,
    /// Set when the nodes are ready after the heal.
    serving: OnceLock<Serving>,
    /// The pairs of command and node that no client has begun since then.
    untried: Mutex<BTreeSet<Pair>>,
    grace_period: Mutex<GracePeriod>,
    traffic: Arc<Traffic>,
    /// How commands reach the run, if it has a socket.
    pub(crate) access: OnceLock<Access>,
}

/// Commands that are killed together.
#[derive(Clone)]
struct Group {
    threads: TaskTracker,
    kill: CancellationToken,
}

impl Group {
    /// Kills what is left after a time, and waits until it is gone.
    async fn end(&self, grace: Duration) {
        self.threads.close();
        let _ = timeout(grace, self.threads.wait()).await;
        self.kill.cancel();
        self.threads.wait().await;
    }
}

/// Returns how much longer a run may take because of its suite.
pub(crate) fn time_limit(workload: &Workload) -> Duration {
    workload.workload.suite().map_or(Duration::ZERO, |suite| {
        // A final command runs again as a control.
        let one_off_commands =
            3 * (suite.listed().count() as u32 + 2) * (suite.long_timeout + NODE_LIMIT);
        let controls = 4 * (workload.duration + workload.clients.timeout);
        suite.await_setup.unwrap_or_default()
            + one_off_commands
            + controls
            + 6 * workload.clients.timeout
    })
}

impl SuiteRunner {
    /// Creates the runner and its log. Cancelling `stop` kills all commands.
    pub(crate) fn new(
        suite: Arc<InstalledSuite>,
        workload: &Workload,
        cluster: &Cluster,
        directory: &RunDirectory,
        recorder: &Arc<Recorder>,
        traffic: Arc<Traffic>,
        stop: &CancellationToken,
    ) -> anyhow::Result<Arc<Self>> {
        let log =
            LogWriter::create(&directory.file("logs/commands.log"), recorder.epoch(), u64::MAX)
                .context("cannot create the log of the commands")?;
        let group = || Group { threads: TaskTracker::new(), kill: stop.child_token() };
        let mut faults = workload.faults.iter().flat_map(FaultRule::faults);
        let clients = workload.clients.count as usize;
        let turns = clients.max(suite.pinned_nodes());
        let outline = suite.outline();
        let voters = workload.system.layout().voters();
        Ok(Arc::new(Self {
            outline,
            is_existing_cluster: workload.system.is_existing_cluster(),
            rules: Rules::of(&suite.spec),
            suite,
            recorder: recorder.clone(),
            journal: Mutex::new(Journal::new(recorder.clone(), log, turns as u64 + 1)),
            hosts: cluster.hosts.clone(),
            starting: cluster.starting().clone(),
            avoided: watch::Sender::default(),
            voters,
            clients,
            turns,
            interval: Duration::from_secs_f64(1.0 / workload.clients.rate),
            timeout: workload.clients.timeout,
            limits_files: faults.any(|fault| matches!(fault, Fault::Limit(_))),
            interrupt: stop.clone(),
            first: group(),
            drivers: group(),
            last: group(),
            heal_began: OnceLock::new(),
            serving: OnceLock::new(),
            untried: Mutex::default(),
            grace_period: Mutex::default(),
            traffic,
            access: OnceLock::new(),
        }))
    }

    /// Waits for the setup record if one is needed. Returns whether the run can go on.
    pub(crate) async fn await_setup(&self) -> bool {
        self.recorder.record(Line::nemesis(Outline::F, json!(self.outline)));
        let Some(limit) = self.suite.spec.await_setup else { return true };
        let set_up =
            timeout(limit, self.first.kill.run_until_cancelled(self.suite.sdk.set_up())).await;
        if set_up.is_err() {
            let limit = duration_words(limit);
            self.prevent_pass(&format!(
                "no process wrote the setup record within {limit} (`await_setup`)"
            ));
        }
        set_up == Ok(Some(()))
    }

    /// Runs the first commands. Returns whether the run can go on.
    pub(crate) async fn run_first(self: &Arc<Self>) -> bool {
        self.run_in_order(&self.suite.with(&[Prefix::First]), &self.first).await
    }

    /// Notes that an execution has requested a fault, and whether the faults were over by then.
    pub(crate) fn note_request(&self, execution: u64, is_late: bool) {
        self.journal().requesters.note_request(execution, is_late);
    }

    /// Starts no more drivers that request faults.
    pub(crate) fn stop_requesters(&self) {
        self.journal().requesters.close();
    }

    pub(crate) fn has_running_requester(&self) -> bool {
        self.journal().requesters.is_one_running()
    }

    /// Notes that executions count as work from now on.
    pub(crate) fn note_heal(&self) {
        self.heal_began.get_or_init(|| self.now());
    }

    /// Starts no command in these nodes until the next call.
    pub(crate) fn avoid(&self, nodes: Vec<String>) {
        self.avoided.send_replace(nodes);
    }

    /// Waits for the drivers that still run, whose task ends with `ended`. They get time even
    /// before an `eventually_` command, because many check their work at their end.
    pub(crate) async fn stop_drivers<T>(&self, ended: impl Future<Output = T>) -> T {
        let must_kill_early = self.suite.template.is_some()
            && self.final_commands().iter().any(|it| it.prefix == Prefix::Eventually);
        let mut ended = std::pin::pin!(ended);
        let limit =
            if must_kill_early { DRIVER_GRACE.min(self.timeout) } else { self.timeout + PAUSE };
        let in_time = timeout(limit, &mut ended).await;
        self.drivers.end(if in_time.is_ok() { BACKGROUND_GRACE } else { Duration::ZERO }).await;
        self.finish_traffic();
        match in_time {
            Ok(result) => result,
            Err(_) => ended.await,
        }
    }

    /// Runs the final commands.
    pub(crate) async fn run_final(self: &Arc<Self>) {
        let commands = self.final_commands();
        if commands.is_empty() && self.outline.has_final {
            self.prevent_pass(
                "a command was cut short, so no `finally_` command may run: add an `eventually_` one",
            );
        }
        self.run_in_order(&commands, &self.last).await;
        self.last.end(BACKGROUND_GRACE).await;
    }

    /// Kills all that is left of the commands.
    pub(crate) async fn stop(&self) {
        for group in [&self.last, &self.drivers, &self.first] {
            group.end(Duration::ZERO).await;
        }
    }

    /// Returns what the first failed command or violated assertion cancels.
    pub(crate) fn violated(&self) -> &CancellationToken {
        self.suite.sdk.violated()
    }

    /// Whether a failed command may have used the host name `leader`.
    pub(crate) fn has_failure_about_leader(&self) -> bool {
        self.journal().has_failure_about_leader
    }

    /// Whether a driver has to succeed after the heal. A singleton does not start again, and a
    /// failure has decided the run.
    pub(crate) fn awaits_drivers(&self) -> bool {
        self.repeated().next().is_some()
            && !self.outline.is_singleton
            && !self.violated().is_cancelled()
    }

    /// Whether the commands after the heal are those from before the faults.
    pub(crate) fn repeats_all_drivers(&self) -> bool {
        let all = self.suite.commands.iter().filter(|command| command.prefix.meets_faults());
        self.awaits_drivers() && self.repeated().count() == all.count()
    }

    /// Selects the final commands. `finally_` commands run only if no earlier command was cut
    /// short, and no background process was killed. A template gets only one, because each may
    /// destroy the data.
    fn final_commands(&self) -> Vec<&Command> {
        let journal = self.journal();
        let had_kills =
            journal.had_leftovers || journal.executions.iter().any(Execution::was_cut_short);
        let mut commands = if had_kills {
            self.suite.with(&[Prefix::Eventually])
        } else {
            self.suite.with(&[Prefix::Eventually, Prefix::Finally])
        };
        if self.suite.template.is_some() {
            commands.truncate(1);
        }
        commands
    }

    /// Runs commands until one does not succeed. Returns whether all did.
    async fn run_in_order(self: &Arc<Self>, commands: &[&Command], group: &Group) -> bool {
        for command in commands {
            if !self.run_once(command, group).await {
                return false;
            }
        }
        true
    }

    /// Runs a command as soon as one of its nodes is up. Returns whether it succeeded.
    async fn run_once(self: &Arc<Self>, command: &Command, group: &Group) -> bool {
        let began = Instant::now();
        while !group.kill.is_cancelled() {
            if let Some(job) = self.job(command, 0, group) {
                return job.run().await == End::Ok;
            }
            if began.elapsed() > NODE_LIMIT && !command.prefix.meets_faults() {
                self.prevent_pass(&format!(
                    "`{}` did not run, because its node was down",
                    command.name
                ));
                break;
            }
            sleep(PAUSE).await;
        }
        false
    }

    /// Prepares an execution in the first node of the command that is up. None if none is.
    fn job(self: &Arc<Self>, command: &Command, client: usize, group: &Group) -> Option<Job> {
        let up = |node: &String| {
            let host = self.hosts.running(node)?;
            if self.starting.is_unready(node) || self.avoided.borrow().contains(node) {
                return None;
            }
            Some((Some(node.clone()), host))
        };
        let (node, host) = if command.nodes.is_empty() {
            (None, Host::default())
        } else {
            command.nodes.iter().find_map(up)?
        };
        let runner = self.clone();
        let command = command.clone();
        let group = group.clone();
        Some(Job { runner, command, client, node, host, group, had_disk_error: Arc::default() })
    }

    /// Returns the time limit of a command. A singleton has none: it runs for the whole duration.
    fn timeout(&self, prefix: Prefix) -> Option<Duration> {
        if prefix == Prefix::Singleton {
            return None;
        }
        Some(if prefix.meets_faults() { self.timeout } else { self.suite.spec.long_timeout })
    }

    /// Lists the commands that have to succeed after the heal.
    fn repeated(&self) -> impl Iterator<Item = &Command> {
        self.suite
            .commands
            .iter()
            .filter(|command| command.prefix.meets_faults() && self.may_start(command))
    }

    fn may_start(&self, command: &Command) -> bool {
        self.journal().requesters.may_start(&command.name)
    }

    /// Returns how a client starts a command, in a node or beside the cluster.
    fn program(
        &self,
        command: &Command,
        node: Option<&str>,
        client: usize,
    ) -> anyhow::Result<(Program, Placement)> {
        let (mut program, placement) =
            self.suite.program(command, node, client).map_err(anyhow::Error::msg)?;
        if let Some(access) = self.access.get() {
            access.grant(&mut program);
        }
        Ok((program, placement))
    }

    /// Whether a fault has been active at some time since this one.
    fn has_had_fault_since(&self, time: u64) -> bool {
        self.recorder.has_active_fault() || self.recorder.last_fault() >= Some(time)
    }

    /// Extends the grace period if a fault is active, or a node is not back from one.
    fn extend_grace_period(&self) {
        let are_nodes_back = self.hosts.are_all_running()
            && self.starting.names().is_empty()
            && self.avoided.borrow().is_empty();
        let has_healed = are_nodes_back && !self.recorder.has_active_fault();
        if let Some(last_fault) = self.recorder.last_fault() {
            let mut grace_period = lock(&self.grace_period);
            let disturbed_until = if has_healed { last_fault } else { self.now() };
            grace_period.note_disturbance(disturbed_until);
        }
    }

    /// Records what the traffic has shown. An application that was cut short may not have had the
    /// time to recover.
    fn finish_traffic(&self) {
        self.traffic.finish(!self.interrupt.is_cancelled());
    }

    /// Records why the suite cannot pass.
    fn prevent_pass(&self, why: &str) {
        self.recorder.record(Line::nemesis(DOUBT, why.into()));
    }

    fn now(&self) -> u64 {
        self.recorder.now().as_nanos() as u64
    }

    fn journal(&self) -> MutexGuard<'_, Journal> {
        lock(&self.journal)
    }
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}
