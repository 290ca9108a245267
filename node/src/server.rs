//! Runs a node: connects the core to a clock, a disk and a network.
//!
//! One thread owns Raft, the store and the durable log. It processes inputs in batches and carries
//! out the effects of a batch in order, with one write and one sync. The network runs on a tokio
//! runtime and passes inputs over a bounded queue.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use tokio::sync::mpsc;

use crate::client::Response;
pub use crate::error::Error;
use crate::kv::Predecessor;
use crate::limits::LowerLimits;
use crate::listener::{Listener, NodeInput, SHUTTING_DOWN, trace_connection};
pub use crate::options::{Options, SNAPSHOT_ENTRIES};
use crate::replica::{self, Replica, open_storage, start};
use crate::trace_file::{RunClock, TraceFile};
use crate::transport::{Identity, Peers, listening};

/// The capacity of the input queue. Beyond it messages are dropped and requests refused.
const INPUTS_MAX: usize = 8_192;
/// The time limit for a leadership transfer at shutdown: a few round trips, which save an election
/// timeout.
const TRANSFER_MAX: Duration = Duration::from_millis(200);
/// The time limit at shutdown for the delivery of responses.
const RESPONSES_MAX: Duration = Duration::from_millis(500);
/// How long a node that shuts down stays to notify its peers that it closes their connections. A
/// connection is closed permanently only after three probe timeouts (RFC 9000, 10.2), some 300 ms,
/// but nothing waits for that.
const FAREWELL: Duration = Duration::from_millis(30);

/// Runs a node until it receives SIGTERM or SIGINT, or fails. Calls `ready` with the bound address
/// once the node serves. Without a `predecessor`, the node stops at an entry of its log whose
/// effect depends on that.
pub fn run(
    options: Options,
    limits: LowerLimits,
    predecessor: Option<Predecessor>,
    ready: impl FnOnce(SocketAddr),
) -> Result<(), Error> {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
    let _within = runtime.enter();

    let clock = RunClock::Machine { epoch: options.epoch };
    let (storage, recovered) = open_storage(&options, &limits, options.data_dir.as_path())?;
    let trace = options.trace.as_deref();
    let trace = TraceFile::create(trace, options.id, options.incarnation, clock.clone())?;

    let identity = Arc::new(Identity::load(
        &options.certs,
        &options.id.to_string(),
        options.peers.keys().copied(),
    )?);
    let endpoint = listening(options.listen, &identity)?;
    let (inputs, queue) = sync_channel(INPUTS_MAX);
    let refused = trace_connection(&inputs);
    let peers = Peers::dial(&endpoint, &identity, &options.peers, refused)?;
    let address = endpoint.local_addr()?;

    // Each pending request holds a sender, so the channel closes when the last one is served.
    let (pending_requests, mut under_way) = mpsc::channel(1);
    let listener = Listener::new(identity, inputs.clone(), pending_requests.downgrade());
    runtime.spawn(listener.accept(endpoint.clone()));
    runtime.spawn(shutdown_on_signal(inputs));

    let ticker = replica::Ticker::new(clock, options.first_election_at);
    let mut replica =
        start(&options, &limits, storage, recovered, &ticker, trace, Box::new(peers))?;
    replica.predecessor = predecessor;
    ready(address);
    let ended = drive(replica, ticker, &queue);

    // Give the pending responses time to arrive, and then tell the peers.
    drop((pending_requests, queue));
    runtime.block_on(async {
        let _ = tokio::time::timeout(RESPONSES_MAX, under_way.recv()).await;
        endpoint.close(0u32.into(), SHUTTING_DOWN.as_bytes());
        let _ = tokio::time::timeout(FAREWELL, endpoint.wait_idle()).await;
    });
    ended
}

/// The main loop: processes inputs and executes their effects.
fn drive(
    mut replica: Replica,
    mut ticker: replica::Ticker,
    queue: &Receiver<NodeInput>,
) -> Result<(), Error> {
    // After a signal, the loop goes on only while a leadership transfer can still succeed.
    let mut shutdown_deadline: Option<Instant> = None;
    while shutdown_deadline.is_none_or(|at| replica.is_transferring() && Instant::now() < at) {
        // Wait for one input or the next tick, then take what else is queued, to share one sync.
        let first = queue.recv_timeout(ticker.until_next()).ok();
        let batch = first.into_iter().chain(queue.try_iter().take(replica::BATCH_INPUTS_MAX));
        for input in batch {
            match input {
                NodeInput::Peer { from, message } => replica.receive(from, message),
                NodeInput::Client { request, reply } => replica.request(request, reply),
                NodeInput::Connection(event) => replica.trace_connection(event),
                NodeInput::Shutdown => {
                    replica.transfer_leadership();
                    shutdown_deadline = Some(Instant::now() + TRANSFER_MAX);
                }
            }
        }
        if ticker.is_due() {
            replica.tick();
        }
        replica.execute(&mut ticker)?;
    }

    // The core has never seen these requests, so they certainly have no effect.
    for input in queue.try_iter() {
        if let NodeInput::Client { reply, .. } = input {
            reply.send(Response::Refused { reason: SHUTTING_DOWN.into() });
        }
    }
    replica.shut_down(SHUTTING_DOWN)
}

async fn shutdown_on_signal(inputs: SyncSender<NodeInput>) {
    use tokio::signal::unix::{SignalKind, signal};
    let (Ok(mut terminate), Ok(mut interrupt)) =
        (signal(SignalKind::terminate()), signal(SignalKind::interrupt()))
    else {
        tracing::warn!("cannot listen for signals");
        return;
    };
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }
    // The queue may be full, and blocking on it would stall the runtime.
    let _ = tokio::task::spawn_blocking(move || drop(inputs.send(NodeInput::Shutdown))).await;
}
