//! Runs the `test` of a workload, which is the command of `faultline with`, on the user's terminal.

use std::io::ErrorKind;
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::{Duration, Instant};

use checker::run_checks::commands::{End, Execution};
use faultline_base::sanitize::secrets::masked_bytes;
use faultline_os::session::{Session, Stream, Streams};
use faultline_systems::system_file::suite::{Command, Prefix};
use rustix::process::Signal;
use tokio::task::spawn_blocking;

use super::SuiteRunner;
use super::outcome::is_load_error;
use super::output::Output;
use crate::traffic::Recovery;

/// How long a test may clean up after SIGTERM.
const GRACE: Duration = Duration::from_secs(2);

impl SuiteRunner {
    /// Executes and records the test. Its output goes to standard error unless it `owns_output`.
    pub(crate) async fn run_test(self: Arc<Self>, limit: Duration, owns_output: bool) {
        let run = move || {
            let command = self.suite.with(&[Prefix::Test])[0];
            let mut execution = self.journal().begin(0, command, None);
            let mut output = Output::default();
            self.traffic.recovery(Recovery::begin);
            let status = self.run_session(command, &execution, limit, owns_output, &mut output);
            self.finish_traffic();
            execution.output = output.text().replace('\r', "");
            execution.has_ok_output = self.rules.shows_work(&execution.output);
            (execution.end, execution.status) = match status {
                Ok(Some(status)) => {
                    self.rules.classify(status, &execution.output, Default::default())
                }
                Ok(None) if self.interrupt.is_cancelled() => (End::Killed, "interrupted".into()),
                Ok(None) => (End::TimedOut, "timed out".into()),
                Err(error) => (End::Disturbed, format!("not started: {error:#}")),
            };
            let has_begun = self.recorder.first_fault().is_some();
            if execution.end == End::Failed && !has_begun && is_load_error(&execution.output) {
                execution.end = End::Disturbed;
                execution.status += ", it could not be loaded";
            }
            self.journal().end(0, execution, &output.line_times());
        };
        spawn_blocking(run).await.expect("recording a test does not panic");
    }

    /// Starts the test, and relays its input and output until it ends. None if it timed out or
    /// was interrupted.
    fn run_session(
        &self,
        command: &Command,
        execution: &Execution,
        limit: Duration,
        owns_output: bool,
        output: &mut Output,
    ) -> anyhow::Result<Option<ExitStatus>> {
        let (mut program, placement) = self.program(command, None, 0)?;
        self.suite.sdk.attach(
            &mut program,
            format!("`{}`", command.name),
            Some(execution.clone()),
        )?;
        let (mut streams, theirs) = Streams::open(owns_output)?;
        let mut session =
            Session::start(&self.suite.spawner, placement, program.session_command(), theirs)?;
        self.traffic.note_process(execution.id, None, session.pid());

        let mut relay_until = |session: &mut Session, must_stop: &dyn Fn() -> bool| loop {
            // Output is read last, so it is complete after an exit.
            let status = session.status();
            streams.relay(|stream, bytes| {
                output.push(bytes);
                let stream = if owns_output { stream } else { Stream::Errors };
                let is_reader_gone = stream
                    .write(&masked_bytes(bytes))
                    .is_err_and(|it| it.kind() == ErrorKind::BrokenPipe);
                if is_reader_gone {
                    self.interrupt.cancel();
                }
            });
            if status.is_some() || must_stop() {
                break status;
            }
        };
        let deadline = Instant::now() + limit;
        let status = relay_until(&mut session, &|| {
            self.interrupt.is_cancelled() || Instant::now() > deadline
        });

        // Let whatever still runs clean up, and relay its last output.
        session.signal(Signal::TERM);
        let deadline = Instant::now() + GRACE;
        relay_until(&mut session, &|| Instant::now() > deadline);

        // On a terminal only the test gets the signal, and many then exit as if they had failed.
        if streams.is_interrupted() && status.is_some_and(|status| !status.success()) {
            self.interrupt.cancel();
            return Ok(None);
        }
        Ok(status)
    }
}
