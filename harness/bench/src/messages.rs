//! Compares the message relay with a direct connection: round trips and throughput of Raft messages
//! over QUIC.
//!
//! Both ends share a thread, and the relay has its own. For round trips all share one core. For
//! throughput the relay has its own core, and messages are counted per second of its CPU time.

use std::fmt;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use faultline_base::recorder::Recorder;
use faultline_net::{Journal, MessageLinks};
use faultline_systems::raft::MessageRelay;
use node::raft::{Body, Entry, LogIndex, Message, Payload, Term};
use node::transport::{
    Authority, FRAME_BYTES_MAX, Identity, PEER_ALPN, client_config, connect, dialing, encode,
    listening,
};
use quinn::{Connection, Endpoint};

use super::links::{ServerThread, p50_and_p99, pin};

/// The size of the entry in each message.
const ENTRY_BYTES: usize = 256;
/// The number of messages in flight.
const WINDOW: usize = 64;
/// The core on which the relay runs.
const RELAY_CORE: usize = 0;
/// The core on which the nodes run while throughput is measured.
const OTHER_CORE: usize = 1;

/// The results.
#[derive(Debug)]
pub struct MessagesTable {
    direct: Row,
    relay: Row,
}

#[derive(Debug)]
struct Row {
    p50: Duration,
    p99: Duration,
    /// Delivered messages per second.
    rate: f64,
    /// Delivered messages per second of CPU time of the relay.
    rate_per_core: Option<f64>,
}

/// Measures both routes.
pub fn bench_messages(pings: usize, flood: Duration) -> anyhow::Result<MessagesTable> {
    let direct = row(Route::Direct, pings, flood)?;
    let relay = row(Route::Relay, pings, flood)?;
    Ok(MessagesTable { direct, relay })
}

/// A route between the two nodes.
#[derive(Clone, Copy)]
enum Route {
    Direct,
    Relay,
}

fn row(route: Route, pings: usize, flood: Duration) -> anyhow::Result<Row> {
    let (times, _) = with_ends(route, RELAY_CORE, async |ends| ends.ping(pings).await)?;
    let (p50, p99) = p50_and_p99(times);
    let (count, used) = with_ends(route, OTHER_CORE, async |ends| ends.flood(flood).await)?;
    Ok(Row {
        p50,
        p99,
        rate: count as f64 / flood.as_secs_f64(),
        rate_per_core: used.map(|used| count as f64 / used.as_secs_f64()),
    })
}

/// Two nodes with a connection in each direction. Each sends on the connection that it opened.
struct NodePair {
    /// The connection from n1 to n2.
    there: Channel,
    /// The connection from n2 to n1.
    back: Channel,
}

/// The two ends of one connection.
struct Channel {
    sender: Connection,
    receiver: Connection,
}

/// Runs a measurement on this core, and returns the CPU time that a relay used meanwhile.
fn with_ends<T>(
    route: Route,
    core: usize,
    work: impl AsyncFnOnce(NodePair) -> anyhow::Result<T>,
) -> anyhow::Result<(T, Option<Duration>)> {
    pin(core);
    let directory = tempfile::tempdir()?;
    let names = ["n1".to_string(), "n2".to_string()];
    Authority::new()?.write(directory.path(), &names)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let listener = |name: &str| -> anyhow::Result<Endpoint> {
            let identity = Identity::load(directory.path(), name, [])?;
            Ok(listening(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)), &identity)?)
        };
        let n1_listener = listener("n1")?;
        let n2_listener = listener("n2")?;
        let n1 = n1_listener.local_addr()?;
        let n2 = n2_listener.local_addr()?;

        let relay = match route {
            Route::Direct => None,
            Route::Relay => Some(start_relay(directory.path(), n1, n2)?),
        };
        let (to_n1, to_n2) = relay.as_ref().map_or((n1, n2), |(entrances, _)| *entrances);
        let ends = NodePair {
            there: join(directory.path(), "n1", &n2_listener, to_n2, "n2").await?,
            back: join(directory.path(), "n2", &n1_listener, to_n1, "n1").await?,
        };

        let done = work(ends).await?;
        let used = relay.map(|(_, thread)| thread.stop("the message relay")).transpose()?;
        Ok((done, used))
    })
}

/// Dials a listener under a node name, and returns both ends of the connection.
async fn join(
    certificates: &Path,
    from: &str,
    listener: &Endpoint,
    to: SocketAddr,
    name: &str,
) -> anyhow::Result<Channel> {
    let identity = Identity::load(certificates, from, [])?;
    let dialer = dialing()?;
    let config = client_config(&identity, PEER_ALPN)?;
    let accepted = async {
        let incoming = listener.accept().await.context("the listener is gone")?;
        Ok::<_, anyhow::Error>(incoming.await?)
    };
    let dialled = async { Ok::<_, anyhow::Error>(connect(&dialer, config, to, name).await?) };
    let (sender, receiver) = tokio::try_join!(dialled, accepted)?;
    Ok(Channel { sender, receiver })
}

impl NodePair {
    /// Measures round trips one after the other.
    async fn ping(self, count: usize) -> anyhow::Result<Vec<Duration>> {
        let frame = encode(&message());
        let mut times = Vec::with_capacity(count);
        for _ in 0..count {
            let begin = Instant::now();
            send(&self.there.sender, &frame).await?;
            receive(&self.there.receiver).await?;
            send(&self.back.sender, &frame).await?;
            receive(&self.back.receiver).await?;
            times.push(begin.elapsed());
        }
        Ok(times)
    }

    /// Counts delivered messages, with a fixed number in flight.
    async fn flood(self, duration: Duration) -> anyhow::Result<u64> {
        let frame = encode(&message());
        for _ in 0..WINDOW {
            send(&self.there.sender, &frame).await?;
        }
        let begin = Instant::now();
        let mut count = 0;
        while begin.elapsed() < duration {
            receive(&self.there.receiver).await?;
            count += 1;
            send(&self.there.sender, &frame).await?;
        }
        Ok(count)
    }
}

async fn send(connection: &Connection, frame: &[u8]) -> anyhow::Result<()> {
    let mut stream = connection.open_uni().await?;
    stream.write_all(frame).await?;
    let _ = stream.finish(); // Reading says whether the connection is gone.
    Ok(())
}

async fn receive(connection: &Connection) -> anyhow::Result<()> {
    connection.accept_uni().await?.read_to_end(FRAME_BYTES_MAX).await?;
    Ok(())
}

fn message() -> Message {
    let payload = Payload::Command(vec![7; ENTRY_BYTES]);
    let entry = Entry { index: LogIndex(8), term: Term(3), payload };
    let prev_index = LogIndex(7);
    let prev_term = Term(3);
    let body = Body::AppendEntries {
        prev_index,
        prev_term,
        entries: vec![entry],
        commit: LogIndex(7),
        round: 5,
    };
    Message { term: Term(3), body }
}

/// Starts a message relay in front of n1 and n2, and returns their addresses behind it.
fn start_relay(
    directory: &Path,
    n1: SocketAddr,
    n2: SocketAddr,
) -> anyhow::Result<((SocketAddr, SocketAddr), ServerThread)> {
    let directory = directory.to_path_buf();
    let started = ServerThread::start(async move || {
        pin(RELAY_CORE);
        let recorder = Arc::new(Recorder::create(&directory.join("history.jsonl"))?);
        let journal = Journal::create(&directory.join("messages.jsonl"), recorder)?;
        let names = ["n1".to_string(), "n2".to_string()];
        let onward = |_: &str, to: &str| if to == "n1" { n1 } else { n2 };
        let messages = Arc::new(MessageLinks::new(&names, 1, journal));
        let relay = MessageRelay::open(&names, &directory, messages, onward)?;
        Ok(((relay.entrance("n2", "n1"), relay.entrance("n1", "n2")), relay))
    });
    started.map_err(|_| anyhow!("the message relay did not start"))
}

impl fmt::Display for MessagesTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "| messages of {ENTRY_BYTES} bytes | RTT p50 µs | p99 µs | × direct | messages/s | messages/s a core of the relay |"
        )?;
        writeln!(f, "|---|---|---|---|---|---|")?;
        let microseconds = |duration: Duration| duration.as_secs_f64() * 1e6;
        for (name, row) in [("direct", &self.direct), ("message relay", &self.relay)] {
            let by_direct = row.p50.as_secs_f64() / self.direct.p50.as_secs_f64();
            let a_core = row.rate_per_core.map_or_else(String::new, |rate| format!("{rate:.0}"));
            writeln!(
                f,
                "| {name} | {:.1} | {:.1} | {by_direct:.2} | {:.0} | {a_core} |",
                microseconds(row.p50),
                microseconds(row.p99),
                row.rate,
            )?;
        }
        Ok(())
    }
}
