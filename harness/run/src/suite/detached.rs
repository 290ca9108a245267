//! Records a test that runs outside the harness, between `faultline up` and `down`.

use std::time::Duration;

use checker::run_checks::commands::End;
use faultline_base::console::err;
use faultline_systems::system_file::suite::Prefix;
use tokio_util::sync::CancellationToken;

use super::SuiteRunner;
use crate::traffic::Recovery;

impl SuiteRunner {
    /// Only `down` shows that the test has come to its end.
    pub(crate) async fn await_detached_test(&self, limit: Duration, down: &CancellationToken) {
        let mut execution = self.journal().begin(0, self.suite.with(&[Prefix::Test])[0], None);
        self.traffic.recovery(Recovery::begin);
        let (end, status) = tokio::select! {
            biased;
            () = down.cancelled() => (End::Ok, "ended by `faultline down`"),
            () = self.interrupt.cancelled() => (End::Killed, "interrupted"),
            () = tokio::time::sleep(limit) => {
                err!("faultline: the cluster has ended, because it reached its --timeout");
                (End::TimedOut, "timed out")
            }
        };
        self.finish_traffic();
        execution.end = end;
        execution.status = status.into();
        self.journal().end(0, execution, &[]);
    }
}
