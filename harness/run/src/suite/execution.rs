//! Executes one command, on a thread of its own that stays until its last process has ended.

use std::process::ExitStatus;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use checker::nemesis::ProcessEnd;
use checker::run_checks::commands::{End, Execution, LEFTOVERS};
use faultline_base::recorder::Line;
use faultline_systems::system_file::suite::{Command, Prefix};
use tokio::sync::oneshot;

use super::outcome::{Circumstances, Exposure, error_pattern, is_load_error};
use super::process::Processes;
use super::{Group, SuiteRunner, lock};
use crate::cluster::Host;
use crate::traffic::Reach;

/// The most commands that have ended and still have background processes.
const LINGERING_MAX: usize = 32;
/// The status of a command that ended because its node did.
const KILLED_WITH_NODE: &str = "killed with its node";

/// A command that is to be executed.
pub(super) struct Job {
    pub(super) runner: Arc<SuiteRunner>,
    pub(super) command: Command,
    pub(super) client: usize,
    pub(super) node: Option<String>,
    pub(super) host: Host,
    pub(super) group: Group,
    pub(super) had_disk_error: Arc<AtomicBool>,
}

impl Job {
    /// Executes and records it. Returns when the command itself has ended.
    pub(super) async fn run(self) -> End {
        let (done, end) = oneshot::channel();
        let runner = self.runner.clone();
        let tracked = self.group.threads.token();
        let started = std::thread::Builder::new().name("command".into()).spawn(move || {
            self.execute(done);
            drop(tracked);
        });
        if let Err(error) = started {
            runner.prevent_pass(&format!("cannot start a command: {error}"));
        }
        end.await.unwrap_or(End::Disturbed)
    }

    fn execute(&self, done: oneshot::Sender<End>) {
        let mut execution =
            self.runner.journal().begin(self.client, &self.command, self.node.clone());
        let pinned = || self.runner.suite.pinned_node(&self.command, self.client);
        execution.target = self.node.clone().or_else(pinned);
        // A node may be ready when the execution ends, and not have been when it began.
        self.runner.extend_grace_period();

        let id = execution.id;
        self.runner.traffic.begin_execution(id, self.node.as_deref());
        self.start_and_follow(execution, done);
        self.runner.traffic.end_execution(id);
    }

    fn start_and_follow(&self, mut execution: Execution, done: oneshot::Sender<End>) {
        let started = self.host.family.join(|| self.start(&execution));
        (execution.end, execution.status) = match started {
            Some(Ok((processes, file))) => return self.follow(processes, file, done),
            Some(Err(error)) if self.host.family.ending().is_none() => {
                (End::Disturbed, format!("not started: {error:#}"))
            }
            _ => (End::Killed, KILLED_WITH_NODE.into()),
        };
        self.complete(execution, &[], done);
    }

    /// Returns the processes, and the number of the file with their SDK records.
    fn start(&self, execution: &Execution) -> anyhow::Result<(Processes, u64)> {
        let suite = &self.runner.suite;
        let node = self.node.as_deref();
        let (mut program, placement) = self.runner.program(&self.command, node, self.client)?;
        program.calls.clone_from(&self.host.calls);
        // What `first` writes is state too, unlike the files of the node's own start.
        if self.command.prefix == Prefix::First
            && let Some(calls) = &self.host.calls
        {
            calls.note_serving();
        }
        program.had_disk_error = Some(self.had_disk_error.clone());
        let place = node.map(|node| format!(" on {node}")).unwrap_or_default();
        let name = format!("`{}`{place}", self.command.name);
        let file = suite.sdk.attach(&mut program, name, Some(execution.clone()))?;
        let announce = |pid| self.runner.traffic.note_process(execution.id, node, pid);
        let started =
            Processes::start(&suite.spawner, &program, placement, &self.host.family, announce);
        Ok((started.inspect_err(|_| suite.sdk.detach(file))?, file))
    }

    /// Waits for a command that has started, records its end, and ends what it has left running.
    fn follow(&self, mut processes: Processes, file: u64, done: oneshot::Sender<End>) {
        let runner = &self.runner;
        let prefix = self.command.prefix;
        let began = Instant::now();
        let is_late = || runner.timeout(prefix).is_some_and(|limit| began.elapsed() > limit);
        let process = runner.journal().process(self.client);
        let open_call = runner.recorder.calls.begin(&[process]);
        if let Some(open) = &open_call {
            open.call.state().programs.push(processes.pid());
        }
        if prefix == Prefix::Singleton {
            self.follow_faults(&mut processes);
        }
        let status = processes.wait(|| self.group.kill.is_cancelled() || is_late());
        drop(open_call);

        // Collect what happened during the execution.
        let mut execution = runner.suite.sdk.execution(file).unwrap_or_default();
        execution.output = processes.output.text();
        execution.has_ok_output = runner.rules.shows_work(&processes.output.since_mark());
        execution.requested_fault = runner.journal().requesters.has_requested(&execution);
        execution.had_disk_error = self.had_disk_error.load(Ordering::SeqCst);
        runner.extend_grace_period();
        execution.in_incident = if prefix.meets_faults() {
            Some(lock(&runner.grace_period).overlaps(&execution))
        } else {
            None
        };

        // Classify its end, and record it.
        let exposure = self.exposure(&execution);
        (execution.end, execution.status) = self.classify(status, &execution, exposure);
        execution.was_untouched = execution.end == End::Failed && exposure == Exposure::Untouched;
        if execution.end == End::Failed && runner.rules.may_tolerate(status, exposure) {
            execution.end = End::Disturbed;
            execution.needs_info_output = Some(error_pattern(&execution.output));
        }
        if self.failed_for_lack_of_fault(status, &execution) {
            execution.end = End::Tolerated;
            execution.in_incident = None;
            execution.status += ", it requested a fault after `duration`";
        }
        let is_ok = execution.end == End::Ok && !runner.journal().lacks_ok_output(&execution);
        if is_ok || runner.outline.is_success(&execution) {
            lock(&runner.grace_period).note_success(&execution, runner.now());
        }
        self.complete(execution, &processes.output.line_times(), done);

        // What `first` starts may serve the whole run.
        self.end_background_processes(&mut processes, || prefix != Prefix::First && is_late());
        runner.suite.sdk.detach(file);
    }

    /// Says whether a fault can have reached an execution that has just ended.
    fn exposure(&self, execution: &Execution) -> Exposure {
        let runner = &self.runner;
        // A driver that has requested a fault asserts how the system behaves during it.
        if execution.in_incident != Some(true) || execution.requested_fault {
            return Exposure::NoIncident;
        }
        // Drivers follow each other closely, so one of them starts just before each heal. Beside
        // the cluster, no fault can reach it until it connects.
        let first_contact = runner.traffic.first_contact(execution.id);
        let start = first_contact.filter(|_| self.node.is_none()).unwrap_or(execution.began);
        match runner.traffic.reach(execution.id) {
            _ if runner.has_had_fault_since(start) => Exposure::Reached,
            Reach::Troubled => Exposure::Reached,
            Reach::Untouched => Exposure::Untouched,
            // A node that is not ready yet is known to turn clients away.
            _ if lock(&runner.grace_period).was_disturbed(execution) => Exposure::Reached,
            Reach::Unseen | Reach::Unread => Exposure::Unknown,
        }
    }

    /// Faults are refused after `duration`, so a driver that asks for one then may exit with an
    /// error. It still may not crash.
    fn failed_for_lack_of_fault(&self, status: Option<ExitStatus>, execution: &Execution) -> bool {
        let has_exited = status.is_some_and(|it| ProcessEnd::from(it).signal().is_none());
        if execution.end != End::Failed || !has_exited {
            return false;
        }
        self.command.prefix.meets_faults() && self.runner.journal().requesters.was_late(execution)
    }

    /// Waits for what the command has left running, and kills it when its time is up.
    fn end_background_processes(&self, processes: &mut Processes, is_late: impl Fn() -> bool) {
        let runner = &self.runner;
        let is_crowded = self.group.threads.len() > runner.clients + LINGERING_MAX;
        let must_kill = || self.group.kill.is_cancelled() || is_crowded || is_late();
        let had_leftovers = processes.finish(must_kill);
        if had_leftovers {
            runner.journal().had_leftovers = true;
            runner.recorder.record(Line::nemesis(LEFTOVERS, self.command.name.as_str().into()));
        }
        if processes.has_crashed_orphan {
            runner
                .prevent_pass(&format!("a background process of `{}` crashed", self.command.name));
        }
    }

    /// Waits for a singleton, whose output counts as work only after the last fault.
    fn follow_faults(&self, processes: &mut Processes) {
        let mut marked_fault = None;
        let mut is_running = true;
        while is_running && !self.group.kill.is_cancelled() {
            // `is_running` waits briefly, so this loop does not spin.
            is_running = processes.is_running();
            let last = self.runner.recorder.last_fault();
            if marked_fault != last {
                marked_fault = last;
                processes.output.mark();
            }
        }
    }

    /// Decides how an execution has ended, and describes that. Without a `status`, the harness gave
    /// up waiting for it.
    fn classify(
        &self,
        status: Option<ExitStatus>,
        execution: &Execution,
        exposure: Exposure,
    ) -> (End, String) {
        let runner = &self.runner;
        if self.host.family.ending().is_some() {
            return (End::Killed, KILLED_WITH_NODE.into());
        }
        let Some(status) = status else {
            if self.group.kill.is_cancelled() {
                return (End::Killed, "killed at the end".into());
            }
            return (End::TimedOut, "timed out".into());
        };

        // The workload's rules decide what the status means in these circumstances.
        let circumstances = Circumstances {
            // A final command is not exempt if the system serves.
            may_lose_connection: self.command.prefix.meets_faults() || runner.lacks_work(),
            exposure,
            had_disk_error: execution.had_disk_error,
            is_intercepted: self.host.calls.is_some(),
            may_be_limited: runner.limits_files && self.node.is_some(),
        };
        let (end, status) = runner.rules.classify(status, &execution.output, circumstances);
        if end == End::Failed
            && let Some(advice) = self.setup_error(&execution.output)
        {
            return (End::Disturbed, format!("{status}, {advice}"));
        }
        (end, status)
    }

    /// Says why a command that has never succeeded did not get as far as testing anything.
    fn setup_error(&self, output: &str) -> Option<String> {
        let is_success = |it: &Execution| it.end == End::Ok && it.command == self.command.name;
        if self.runner.journal().executions.iter().any(is_success) {
            return None;
        }
        if let Some(advice) = self.misplaced(output) {
            return Some(advice);
        }
        if is_load_error(output) { Some("it could not be loaded".into()) } else { None }
    }

    /// Suggests a fix if the command looked for a file in the wrong directory.
    fn misplaced(&self, output: &str) -> Option<String> {
        let suite = &self.runner.suite;
        let (program, _) = suite.program(&self.command, self.node.as_deref(), self.client).ok()?;
        let word = suite.misplaced(&program, output)?;
        Some(format!("it starts in the node's directory: write `{{{{ here }}}}/{word}`"))
    }

    /// Records the end of an execution, and passes it to the waiting client.
    fn complete(&self, execution: Execution, printed: &[u64], done: oneshot::Sender<End>) {
        let end = execution.end;
        self.runner.journal().end(self.client, execution, printed);
        if end == End::Failed {
            self.runner.suite.sdk.violated().cancel();
        }
        let _ = done.send(end);
    }
}
