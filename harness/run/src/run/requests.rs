//! Connects a run with the commands that request faults.

use std::sync::Arc;
use std::time::Duration;

use faultline_base::console::err;
use faultline_base::run_directory::RunDirectory;
use faultline_net::Links;
use faultline_os::spawner::Spawner;
use faultline_spec::workload::Workload;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::test_bed::TestBed;
use crate::on_demand::{Handler, RequestHook, Server};

/// How often to look whether the drivers that request faults have ended.
const PAUSE: Duration = Duration::from_millis(50);

impl TestBed {
    /// Opens the socket. A file system without sockets must not stop a suite that needs none.
    pub(super) fn listen(
        &mut self,
        workload: &Workload,
        seed: u64,
        directory: &RunDirectory,
        (links, spawner): (Arc<dyn Links>, Spawner),
    ) {
        let suite = self.suite.clone();
        let note_request: RequestHook = Box::new(move |execution, is_late| {
            suite.iter().for_each(|suite| suite.note_request(execution, is_late));
        });
        let handler = Handler {
            workload: workload.clone(),
            requests: self.injector.requests(seed),
            system: self.system.clone(),
            observer: self.observer.clone(),
            hosts: self.injector.cluster().hosts.clone(),
            starting: self.injector.cluster().starting().clone(),
            links,
            spawner,
            note_request,
        };
        match Server::start(directory.path(), handler) {
            Ok((server, access)) => {
                self.server = Some(server);
                if let Some(suite) = &self.suite {
                    suite.access.get_or_init(|| access);
                }
            }
            Err(error) => err!(
                "faultline: warning: `faultline fault` will not work, because the run directory \
                 cannot have a socket ({error}): choose another with --out"
            ),
        }
    }

    /// Delays the heal until the drivers that request faults have ended, or have had their time.
    pub(super) async fn await_requesters(&mut self, workload: &Workload, stop: &CancellationToken) {
        let Some(suite) = &self.suite else { return };
        let deadline = Instant::now() + workload.clients.timeout;
        suite.stop_requesters();
        while suite.has_running_requester() && Instant::now() < deadline && !stop.is_cancelled() {
            self.injector.serve_requests(PAUSE, stop).await;
        }
    }
}
