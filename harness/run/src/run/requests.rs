//! Connects a run with the commands that request faults.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use faultline_base::console::err;
use faultline_base::run_directory::RunDirectory;
use faultline_net::Links;
use faultline_os::spawner::Spawner;
use faultline_spec::workload::Workload;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::Options;
use super::test_bed::TestBed;
use crate::on_demand::{Handler, Ports, RequestHook, Server};
use crate::suite::SuiteRunner;

/// How often to look whether the drivers that request faults have ended.
const PAUSE: Duration = Duration::from_millis(50);

impl TestBed {
    /// Opens the socket. A file system without sockets must not stop a suite that needs none.
    pub(super) fn listen(
        &mut self,
        workload: &Workload,
        seed: u64,
        options: &Options,
        directory: &RunDirectory,
        links: Arc<dyn Links>,
        spawner: Spawner,
    ) {
        let suite = self.suite.clone();
        let note_request: RequestHook = Box::new(move |execution, is_late| {
            if let Some(suite) = &suite {
                suite.note_request(execution, is_late);
            }
        });
        let handler = Handler {
            workload: workload.clone(),
            requests: self.injector.requests('r', seed),
            system: self.system.clone(),
            observer: self.observer.clone(),
            leader_address: self.leader_address.clone(),
            hosts: self.injector.cluster().hosts.clone(),
            starting: self.injector.cluster().starting().clone(),
            links,
            spawner,
            note_request,
            ports: Ports::new(options.publish.clone()),
            down: OnceLock::new(),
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

    /// Opens the published ports, unless they are open, and prints their addresses.
    pub(super) fn publish(&self) -> anyhow::Result<()> {
        let Some(server) = &self.server else { return Ok(()) };
        let Handler { ports, workload, links, hosts, .. } = &*server.handler;
        ports.open(workload, &**links, hosts, self.leader_address.as_ref())
    }

    /// Lets `faultline down` cancel this token.
    pub(super) fn accept_down(&self, down: &CancellationToken) {
        if let Some(server) = &self.server {
            // If a token is set already, it stays.
            let _ = server.handler.down.set(down.clone());
        }
    }

    /// Returns the test of a workload: its command, or the wait for `faultline down`.
    pub(super) fn test(
        &self,
        suite: Arc<SuiteRunner>,
        workload: &Workload,
        options: &Options,
    ) -> impl Future<Output = ()> + use<> {
        let limit = workload.duration;
        let owns_output = options.progress;
        let down = if workload.is_detached() {
            let down = CancellationToken::new();
            self.accept_down(&down);
            Some(down)
        } else {
            None
        };
        if let Some(ready) = &options.ready {
            let _ = ready.send(self.injector.cluster().directory().into());
        }
        async move {
            match down {
                Some(down) => suite.await_detached_test(limit, &down).await,
                None => suite.run_test(limit, owns_output).await,
            }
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
