//! Measures how many operations clients and recorder manage against a system that does nothing.

mod http;

use std::collections::BTreeMap;
use std::fmt;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow};
use faultline_base::recorder::Recorder;
use faultline_run::clients::{ClientPool, Connect};
use faultline_systems::load;
use faultline_systems::raft::{Connections, RaftClient};
use node::client::{Client, Request, Response};
use node::kv::Answer;
use node::transport::{Authority, FRAME_BYTES_MAX, Identity, decode, encode, listening};
use quinn::{Connection, Endpoint};
use tokio_util::sync::CancellationToken;

use super::links::ServerThread;

/// A workload of writes in a closed loop.
const WORKLOAD: &str = "\
system: { kind: raft, nodes: 1 }
clients: { count: 32, rate: 1000000/s, routing: pinned, timeout: 5s }
workload: { kind: register, keys: 100, mix: { read: 0, write: 1, cas: 0 } }
duration: 60s
faults: none
";

/// The results for one protocol.
#[derive(Debug)]
pub struct Recording {
    protocol: &'static str,
    /// Recorded operations per second. Each is an invocation and a completion.
    rate: f64,
    /// The fraction of one core that the null system used.
    null_system: f64,
}

/// Measures clients of the reference node, and clients that perform each operation by a request
/// over HTTP.
pub fn bench_recording(duration: Duration) -> anyhow::Result<[Recording; 2]> {
    Ok([over_quic(duration)?, over_http(duration)?])
}

fn over_quic(duration: Duration) -> anyhow::Result<Recording> {
    let directory = tempfile::tempdir()?;
    let names = ["n1".to_string(), "client".to_string()];
    Authority::new()?.write(directory.path(), &names)?;
    let identity = Identity::load(directory.path(), "n1", [])?;
    let system = NullSystem::start(async move || {
        let endpoint = listening(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)), &identity)?;
        let address = endpoint.local_addr()?;
        tokio::spawn(serve_all(endpoint));
        Ok(address)
    })?;
    let addresses = BTreeMap::from([("n1".to_string(), system.address)]);
    let connect = || {
        let client = Client::open(directory.path(), "client")?;
        Ok::<Connect, anyhow::Error>(Box::new(move |_| {
            let connections = Connections::new(client.clone(), addresses.clone());
            Box::new(RaftClient::new(connections))
        }))
    };
    let rate = rate(directory.path(), connect, duration)?;
    system.recording("QUIC", rate, duration)
}

fn over_http(duration: Duration) -> anyhow::Result<Recording> {
    let directory = tempfile::tempdir()?;
    let system = NullSystem::start(http::listen)?;
    let rate =
        rate(directory.path(), || http::clients(directory.path(), system.address), duration)?;
    system.recording("HTTP", rate, duration)
}

/// Returns how many operations are recorded in a second.
fn rate(
    directory: &Path,
    connect: impl FnOnce() -> anyhow::Result<Connect>,
    duration: Duration,
) -> anyhow::Result<f64> {
    let file = directory.join("null.yaml");
    std::fs::write(&file, WORKLOAD)?;
    let workload = load::load(&file).map_err(|error| anyhow!("{error}"))?;
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    runtime.block_on(async {
        let recorder = Arc::new(Recorder::create(&directory.join("history.jsonl"))?);
        let pool = ClientPool::new(recorder.clone(), connect()?, vec!["n1".to_string()]);
        let stop = CancellationToken::new();
        let measured = async {
            tokio::time::sleep(duration / 4).await; // Warm up until the handshakes are done.
            let begin = recorder.now();
            let before = successes(&recorder);
            tokio::time::sleep(duration).await;
            let done = successes(&recorder) - before;
            let rate = done as f64 / (recorder.now() - begin).as_secs_f64();
            stop.cancel();
            rate
        };
        let clients = pool.open(&workload, 1).await;
        let ((), rate) = tokio::join!(pool.run(clients, &workload, 1, &stop), measured);
        Ok(rate)
    })
}

fn successes(recorder: &Recorder) -> u64 {
    recorder.counts().values().map(|counts| counts.ok).sum()
}

/// A system that acknowledges every request at once.
struct NullSystem {
    address: SocketAddr,
    thread: ServerThread,
}

impl NullSystem {
    /// Starts a system in a thread of its own. `listen` returns its address.
    fn start<L>(listen: L) -> anyhow::Result<Self>
    where
        L: AsyncFnOnce() -> anyhow::Result<SocketAddr> + Send + 'static,
    {
        let started = ServerThread::start(async move || Ok((listen().await?, ())));
        let (address, thread) = started.context("the no-op system did not start")?;
        Ok(Self { address, thread })
    }

    /// Stops the system and returns the results.
    fn recording(
        self,
        protocol: &'static str,
        rate: f64,
        duration: Duration,
    ) -> anyhow::Result<Recording> {
        let used = self.thread.stop("the no-op system")?;
        let null_system = used.as_secs_f64() / duration.as_secs_f64();
        Ok(Recording { protocol, rate, null_system })
    }
}

async fn serve_all(endpoint: Endpoint) {
    while let Some(incoming) = endpoint.accept().await {
        tokio::spawn(async move {
            if let Ok(connection) = incoming.await {
                serve(connection).await;
            }
        });
    }
}

async fn serve(connection: Connection) {
    let done = encode(&Response::Outcome(Ok(Answer::Done)));
    while let Ok((mut send, mut receive)) = connection.accept_bi().await {
        let Ok(bytes) = receive.read_to_end(FRAME_BYTES_MAX).await else { return };
        if decode::<Request>(&bytes).is_ok() && send.write_all(&done).await.is_ok() {
            let _ = send.finish(); // This fails only if the client is gone.
        }
    }
}

impl fmt::Display for Recording {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "clients and recorder over {}: {:.0} recorded operations/s against a no-op system \
             (which took {:.0} % of a core)",
            self.protocol,
            self.rate,
            self.null_system * 100.0
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_over_both_protocols_are_recorded() {
        for recording in bench_recording(Duration::from_millis(500)).unwrap() {
            println!("{recording}");
            assert!(recording.rate > 0.0, "{recording}");
        }
    }
}
