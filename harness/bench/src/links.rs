//! `faultline bench-links`: measures the cost of the packet relay, compared with no relay and with
//! a minimal forwarder.
//!
//! Round trips are measured on one core, which client, forwarder and echo server share, so that
//! they include no wake-up of another core. The routes take turns, so that other load on the
//! machine affects all of them. Throughput is in datagrams per second of the CPU time of the
//! forwarder, which other programs do not affect.

use std::fmt;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{self, RecvError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use faultline_net::{Impairment, Links, Loss, PacketRelays, Rule};
use quinn_udp::{EcnCodepoint, Transmit, UdpSocketState};
use rustix::thread::{CpuSet, sched_setaffinity};
use rustix::time::{ClockId, clock_gettime};
use tokio::sync::oneshot;

/// The size of a QUIC datagram on an ordinary network.
const DATAGRAM_BYTES: usize = 1_200;
/// The number of datagrams in flight, which every socket buffer can hold.
const WINDOW: u64 = 64;
/// The batch size of a sender with segmentation offload.
const BATCH: usize = 10;
/// How long to wait for a datagram before it counts as lost.
pub(super) const LOST_AFTER: Duration = Duration::from_millis(100);
/// How often each route is measured.
pub(super) const ROUNDS: usize = 5;

/// The extent of the measurement.
#[derive(Clone, Copy, Debug)]
pub struct LinksPlan {
    /// Round trips over each route, in each turn.
    pub pings: usize,
    /// How long each route is flooded.
    pub flood: Duration,
}

/// A route from client to server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Route {
    Direct,
    /// A minimal forwarder, which only copies datagrams.
    Bare,
    Relay,
    /// The packet relay during a fault that inspects every datagram and affects none.
    Checking,
}

impl Route {
    const ALL: [Self; 4] = [Self::Direct, Self::Bare, Self::Relay, Self::Checking];

    fn name(self) -> &'static str {
        match self {
            Self::Direct => "direct",
            Self::Bare => "bare forwarder",
            Self::Relay => "packet relay",
            Self::Checking => "packet relay, every datagram inspected",
        }
    }
}

/// The results.
#[derive(Debug)]
pub struct LinksTable {
    /// Whether the threads could be pinned to one core.
    pinned: bool,
    rows: Vec<Row>,
}

#[derive(Debug)]
struct Row {
    route: Route,
    p50: Duration,
    p99: Duration,
    /// Datagrams per second of CPU time, sent singly and in batches. The direct route has no
    /// forwarder.
    throughput: Option<[f64; 2]>,
}

/// Measures every route.
pub fn bench_links(plan: &LinksPlan) -> anyhow::Result<LinksTable> {
    let pinned = pin(0);
    let mut samples = vec![Vec::new(); Route::ALL.len()];
    for _ in 0..ROUNDS {
        for (route, times) in Route::ALL.into_iter().zip(&mut samples) {
            times.extend(ping(route, plan.pings)?);
        }
    }
    let mut rows = Vec::new();
    for (route, times) in Route::ALL.into_iter().zip(samples) {
        let (p50, p99) = p50_and_p99(times);
        let throughput = match route {
            Route::Direct => None,
            _ => Some([flood(route, plan.flood, 1)?, flood(route, plan.flood, BATCH)?]),
        };
        rows.push(Row { route, p50, p99, throughput });
    }
    Ok(LinksTable { pinned, rows })
}

pub(super) fn p50_and_p99(mut times: Vec<Duration>) -> (Duration, Duration) {
    times.sort_unstable();
    [0.5, 0.99].map(|it| checker_base::quantiles::quantile(&times, it).unwrap_or_default()).into()
}

/// Pins this thread to a core, if the machine allows it.
pub(super) fn pin(core: usize) -> bool {
    let mut cores = CpuSet::new();
    cores.set(core);
    sched_setaffinity(None, &cores).is_ok()
}

fn socket() -> anyhow::Result<UdpSocket> {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).context("cannot open a socket")?;
    socket.set_read_timeout(Some(LOST_AFTER))?;
    Ok(socket)
}

fn ping(route: Route, count: usize) -> anyhow::Result<Vec<Duration>> {
    let client = socket()?;
    let server = socket()?;
    let forwarder = Forwarder::start(route, client.local_addr()?, server.local_addr()?)?;
    let times = round_trips(route.name(), client, server, forwarder.entrance, count);
    forwarder.stop()?;
    times
}

/// Measures round trips to a server that echoes what is sent to `to`, without lost datagrams.
pub(super) fn round_trips(
    name: &str,
    client: UdpSocket,
    server: UdpSocket,
    to: SocketAddr,
    count: usize,
) -> anyhow::Result<Vec<Duration>> {
    let stop = Arc::new(AtomicBool::new(false));
    let echo = std::thread::spawn({
        let stop = stop.clone();
        move || echo(&server, &stop)
    });
    let mut buffer = [0; DATAGRAM_BYTES];
    let mut times = Vec::with_capacity(count);
    for _ in 0..count {
        let begin = Instant::now();
        client.send_to(&buffer, to)?;
        if client.recv(&mut buffer).is_ok() {
            times.push(begin.elapsed());
        }
    }
    stop.store(true, Ordering::Relaxed);
    echo.join().map_err(|_| anyhow!("the echo panicked"))??;

    // More than 90% of the pings must return.
    anyhow::ensure!(times.len() * 10 > count * 9, "{name}: most pings were lost");
    Ok(times)
}

fn echo(server: &UdpSocket, stop: &AtomicBool) -> anyhow::Result<()> {
    pin(0);
    let mut buffer = [0; DATAGRAM_BYTES];
    while !stop.load(Ordering::Relaxed) {
        if let Ok((length, source)) = server.recv_from(&mut buffer) {
            server.send_to(&buffer[..length], source)?;
        }
    }
    Ok(())
}

/// Floods a route, and returns the number of delivered datagrams per second of CPU time of the
/// forwarder. Client and server run on the other core.
fn flood(route: Route, duration: Duration, batch: usize) -> anyhow::Result<f64> {
    let client = socket()?;
    let server = socket()?;
    let forwarder = Forwarder::start(route, client.local_addr()?, server.local_addr()?)?;
    let arrived = Arc::new(AtomicU64::new(0));
    let stop = Arc::new(AtomicBool::new(false));

    let sink = std::thread::spawn({
        let arrived = arrived.clone();
        let stop = stop.clone();
        move || {
            pin(1);
            count_arrivals(&server, &arrived, &stop);
        }
    });
    let entrance = forwarder.entrance;
    let source = std::thread::spawn({
        let arrived = arrived.clone();
        move || {
            pin(1);
            send_window(&client, entrance, duration, batch, &arrived)
        }
    });

    source.join().map_err(|_| anyhow!("the source panicked"))??;
    let used = forwarder.stop()?;
    stop.store(true, Ordering::Relaxed);
    sink.join().map_err(|_| anyhow!("the sink panicked"))?;
    Ok(arrived.load(Ordering::Relaxed) as f64 / used.as_secs_f64())
}

pub(super) fn count_arrivals(server: &UdpSocket, arrived: &AtomicU64, stop: &AtomicBool) {
    let mut buffer = [0; DATAGRAM_BYTES];
    while !stop.load(Ordering::Relaxed) {
        if server.recv(&mut buffer).is_ok() {
            arrived.fetch_add(1, Ordering::Relaxed);
        }
    }
}

/// Sends datagrams with a fixed window in flight.
pub(super) fn send_window(
    client: &UdpSocket,
    to: SocketAddr,
    duration: Duration,
    batch: usize,
    arrived: &AtomicU64,
) -> anyhow::Result<()> {
    let state = UdpSocketState::new(client.into())?;
    let bytes = vec![0; DATAGRAM_BYTES * batch];
    let segment_size = if batch > 1 { Some(DATAGRAM_BYTES) } else { None };
    let ecn = Some(EcnCodepoint::Ect0);
    let transmit = Transmit { destination: to, ecn, contents: &bytes, segment_size, src_ip: None };

    let begin = Instant::now();
    let mut sent = 0;
    let mut last_progress = Instant::now();
    let mut last_arrived = 0;
    while begin.elapsed() < duration {
        let delivered = arrived.load(Ordering::Relaxed);
        if delivered != last_arrived {
            last_progress = Instant::now();
            last_arrived = delivered;
        }

        let in_flight = sent - delivered.min(sent);
        if in_flight + batch as u64 <= WINDOW {
            match state.try_send(client.into(), &transmit) {
                Ok(()) => sent += batch as u64,
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) => return Err(error).context("cannot send"),
            }
        } else if last_progress.elapsed() > LOST_AFTER {
            sent = delivered; // The rest is lost.
        } else {
            std::thread::yield_now();
        }
    }
    Ok(())
}

/// A forwarder between client and server, on its own thread.
struct Forwarder {
    entrance: SocketAddr,
    thread: Option<ServerThread>,
}

impl Forwarder {
    fn start(route: Route, client: SocketAddr, server: SocketAddr) -> anyhow::Result<Self> {
        if route == Route::Direct {
            return Ok(Self { entrance: server, thread: None });
        }
        let started = ServerThread::start(async move || forward(route, client, server).await);
        let (entrance, thread) = started.map_err(|_| anyhow!("{} did not start", route.name()))?;
        Ok(Self { entrance, thread: Some(thread) })
    }

    /// Ends the forwarder, and returns the CPU time that it used.
    fn stop(self) -> anyhow::Result<Duration> {
        self.thread.map_or(Ok(Duration::ZERO), |thread| thread.stop("the forwarder"))
    }
}

/// A server with a thread of its own, so that its CPU time can be measured.
pub(super) struct ServerThread {
    thread: JoinHandle<anyhow::Result<Duration>>,
    stop: oneshot::Sender<()>,
}

impl ServerThread {
    /// `listen` returns the address of the server, and what must live as long as it serves.
    pub(super) fn start<Address: Send + Sync + 'static, Kept>(
        listen: impl AsyncFnOnce() -> anyhow::Result<(Address, Kept)> + Send + 'static,
    ) -> Result<(Address, Self), RecvError> {
        let (stop, stopped) = oneshot::channel();
        let (ready, address) = mpsc::channel();
        let thread = std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(async {
                let (address, _kept) = listen().await?;
                ready.send(address)?;
                let begin = cpu_time();
                let _ = stopped.await;
                Ok(cpu_time().saturating_sub(begin))
            })
        });
        Ok((address.recv()?, Self { thread, stop }))
    }

    /// Ends the server, and returns the CPU time that it used.
    pub(super) fn stop(self, name: &str) -> anyhow::Result<Duration> {
        let _ = self.stop.send(());
        self.thread.join().map_err(|_| anyhow!("{name} panicked"))?
    }
}

/// Returns the CPU time of this thread.
fn cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// Starts forwarding on this thread. Returns the address, and values that must live as long.
async fn forward(
    route: Route,
    client: SocketAddr,
    server: SocketAddr,
) -> anyhow::Result<(SocketAddr, Option<PacketRelays>)> {
    pin(0);
    if route == Route::Bare {
        let entrance = Arc::new(tokio::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await?);
        let exit = Arc::new(tokio::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await?);
        let address = entrance.local_addr()?;
        tokio::spawn(copy(entrance.clone(), exit.clone(), server));
        tokio::spawn(copy(exit, entrance, client));
        return Ok((address, None));
    }
    let network = PacketRelays::open(&[("client".into(), "server".into())], 1)?;
    network.set_address("client", client);
    network.set_address("server", server);
    if route == Route::Checking {
        inspect_all(&network, "client", "server");
    }
    Ok((network.entrance("client", "server"), Some(network)))
}

/// Begins a fault that inspects every packet between two ends, and affects none.
pub(super) fn inspect_all(links: &dyn Links, a: &str, b: &str) {
    let rule =
        Rule::Impair(Impairment { loss: Some(Loss::Independent(0.0)), ..Impairment::default() });
    let both = [(a, b), (b, a)].map(|(from, to)| ((from.into(), to.into()), rule.clone()));
    links.begin("judging", &both);
}

/// Forwards every datagram that arrives at `from` to the address `to`, through the socket `by`.
async fn copy(from: Arc<tokio::net::UdpSocket>, by: Arc<tokio::net::UdpSocket>, to: SocketAddr) {
    let mut buffer = vec![0; 65_535];
    while let Ok((length, _)) = from.recv_from(&mut buffer).await {
        let _ = by.send_to(&buffer[..length], to).await; // What cannot be sent is lost.
    }
}

impl LinksTable {
    fn row(&self, route: Route) -> &Row {
        self.rows.iter().find(|row| row.route == route).expect("every route was measured")
    }

    /// Returns the latency that a route adds to the median round trip of the direct one.
    fn added(&self, route: Route) -> Duration {
        self.row(route).p50.saturating_sub(self.row(Route::Direct).p50)
    }
}

impl fmt::Display for LinksTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.pinned {
            writeln!(
                f,
                "Cannot pin threads to one core: round trips include cross-core wake-ups.\n"
            )?;
        }
        writeln!(
            f,
            "| route | RTT p50 µs | p99 µs | × direct | added p50 µs | × bare | datagrams/s a core | in batches of {BATCH} |"
        )?;
        writeln!(f, "|---|---|---|---|---|---|---|---|")?;
        let microseconds = |duration: Duration| duration.as_secs_f64() * 1e6;
        for row in &self.rows {
            let added = self.added(row.route);
            let ratio_to_direct = row.p50.as_secs_f64() / self.row(Route::Direct).p50.as_secs_f64();
            let ratio_to_bare = added.as_secs_f64() / self.added(Route::Bare).as_secs_f64();
            let [single, batched] = match row.throughput {
                Some(rates) => rates.map(|rate| format!("{rate:.0}")),
                None => ["".to_string(), "".to_string()],
            };
            writeln!(
                f,
                "| {} | {:.1} | {:.1} | {ratio_to_direct:.2} | {:.1} | {ratio_to_bare:.2} | {single} | {batched} |",
                row.route.name(),
                microseconds(row.p50),
                microseconds(row.p99),
                microseconds(added),
            )?;
        }
        Ok(())
    }
}
