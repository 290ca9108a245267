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
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use faultline_net::{Impairment, LinkName, Links, Loss, PacketRelays, Rule};
use quinn_udp::{EcnCodepoint, Transmit, UdpSocketState};
use rustix::thread::{CpuSet, sched_setaffinity};
use rustix::time::{ClockId, clock_gettime};
use tokio::sync::oneshot;

/// The size of a QUIC datagram on an ordinary network.
pub(super) const DATAGRAM_BYTES: usize = 1_200;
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
    Bare,
    Relay,
    /// The packet relay during a fault that inspects every datagram and affects none.
    Judging,
}

impl Route {
    const ALL: [Self; 4] = [Self::Direct, Self::Bare, Self::Relay, Self::Judging];

    fn name(self) -> &'static str {
        match self {
            Self::Direct => "direct",
            Self::Bare => "bare forwarder",
            Self::Relay => "packet relay",
            Self::Judging => "packet relay, every datagram inspected",
        }
    }
}

/// The results.
#[derive(Debug)]
pub struct LinksTable {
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
    let mut round_trips = vec![Vec::new(); Route::ALL.len()];
    for _ in 0..ROUNDS {
        for (route, times) in Route::ALL.into_iter().zip(&mut round_trips) {
            times.extend(ping(route, plan.pings)?);
        }
    }
    let mut rows = Vec::new();
    for (route, mut times) in Route::ALL.into_iter().zip(round_trips) {
        times.sort_unstable();
        let quantile = |share: f64| times[((times.len() - 1) as f64 * share) as usize];
        let throughput = match route {
            Route::Direct => None,
            _ => Some([flood(route, plan.flood, 1)?, flood(route, plan.flood, BATCH)?]),
        };
        rows.push(Row { route, p50: quantile(0.5), p99: quantile(0.99), throughput });
    }
    Ok(LinksTable { pinned, rows })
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

/// Measures round trips over a route, without lost datagrams.
fn ping(route: Route, count: usize) -> anyhow::Result<Vec<Duration>> {
    let (client, server) = (socket()?, socket()?);
    let forwarder = Forwarder::start(route, client.local_addr()?, server.local_addr()?, 0)?;
    let stop = Arc::new(AtomicBool::new(false));
    let echo = std::thread::spawn({
        let stop = stop.clone();
        move || echo(&server, &stop)
    });
    let mut buffer = [0; DATAGRAM_BYTES];
    let mut times = Vec::with_capacity(count);
    for _ in 0..count {
        let begin = Instant::now();
        client.send_to(&buffer, forwarder.entrance)?;
        if client.recv(&mut buffer).is_ok() {
            times.push(begin.elapsed());
        }
    }
    stop.store(true, Ordering::Relaxed);
    echo.join().map_err(|_| anyhow!("the echo panicked"))??;
    forwarder.stop()?;
    anyhow::ensure!(times.len() * 10 > count * 9, "{}: most pings were lost", route.name());
    Ok(times)
}

pub(super) fn echo(server: &UdpSocket, stop: &AtomicBool) -> anyhow::Result<()> {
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
    let (client, server) = (socket()?, socket()?);
    let forwarder = Forwarder::start(route, client.local_addr()?, server.local_addr()?, 0)?;
    let (arrived, stop) = (Arc::new(AtomicU64::new(0)), Arc::new(AtomicBool::new(false)));
    let sink = std::thread::spawn({
        let (arrived, stop) = (arrived.clone(), stop.clone());
        move || {
            pin(1);
            let mut buffer = [0; DATAGRAM_BYTES];
            while !stop.load(Ordering::Relaxed) {
                if server.recv(&mut buffer).is_ok() {
                    arrived.fetch_add(1, Ordering::Relaxed);
                }
            }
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
    let segment_size = (batch > 1).then_some(DATAGRAM_BYTES);
    let ecn = Some(EcnCodepoint::Ect0);
    let transmit = Transmit { destination: to, ecn, contents: &bytes, segment_size, src_ip: None };
    let (begin, mut sent, mut progress) = (Instant::now(), 0, (Instant::now(), 0));
    while begin.elapsed() < duration {
        let there = arrived.load(Ordering::Relaxed);
        if there != progress.1 {
            progress = (Instant::now(), there);
        }
        if sent - there.min(sent) + batch as u64 <= WINDOW {
            match state.try_send(client.into(), &transmit) {
                Ok(()) => sent += batch as u64,
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) => return Err(error).context("cannot send"),
            }
        } else if progress.0.elapsed() > LOST_AFTER {
            sent = there; // The rest is lost.
        } else {
            std::thread::yield_now();
        }
    }
    Ok(())
}

/// A forwarder between client and server, on its own thread.
struct Forwarder {
    entrance: SocketAddr,
    thread: Option<(JoinHandle<anyhow::Result<Duration>>, oneshot::Sender<()>)>,
}

impl Forwarder {
    fn start(
        route: Route,
        client: SocketAddr,
        server: SocketAddr,
        core: usize,
    ) -> anyhow::Result<Self> {
        if route == Route::Direct {
            return Ok(Self { entrance: server, thread: None });
        }
        let (stop, stopped) = oneshot::channel();
        let (ready, entrance) = std::sync::mpsc::channel();
        let thread = std::thread::spawn(move || {
            pin(core);
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(async {
                let _running = forward(route, client, server, &ready).await?;
                let begin = cpu_time();
                let _ = stopped.await;
                Ok(cpu_time().saturating_sub(begin))
            })
        });
        let entrance = entrance.recv().map_err(|_| anyhow!("{} did not start", route.name()))?;
        Ok(Self { entrance, thread: Some((thread, stop)) })
    }

    /// Ends the forwarder, and returns the CPU time that it used.
    fn stop(self) -> anyhow::Result<Duration> {
        let Some((thread, stop)) = self.thread else { return Ok(Duration::ZERO) };
        let _ = stop.send(());
        thread.join().map_err(|_| anyhow!("the forwarder panicked"))?
    }
}

/// Returns the CPU time of this thread.
pub(super) fn cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// Starts forwarding and reports the address. Returns values that must live as long.
async fn forward(
    route: Route,
    client: SocketAddr,
    server: SocketAddr,
    ready: &std::sync::mpsc::Sender<SocketAddr>,
) -> anyhow::Result<Option<PacketRelays>> {
    if route == Route::Bare {
        let entrance = Arc::new(tokio::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await?);
        let exit = Arc::new(tokio::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await?);
        ready.send(entrance.local_addr()?)?;
        tokio::spawn(copy(entrance.clone(), exit.clone(), server));
        tokio::spawn(copy(exit, entrance, client));
        return Ok(None);
    }
    let link = |from: &str, to: &str| -> LinkName { (from.into(), to.into()) };
    let network = PacketRelays::open(&[link("client", "server")], 1)?;
    network.set_address("client", client);
    network.set_address("server", server);
    if route == Route::Judging {
        let impairment = Impairment { loss: Some(Loss::Share(0.0)), ..Impairment::default() };
        let rule = Rule::Impair(impairment);
        let both = [link("client", "server"), link("server", "client")];
        network.begin("judging", &both.map(|link| (link, rule.clone())));
    }
    ready.send(network.entrance("client", "server"))?;
    Ok(Some(network))
}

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
            let by_direct = row.p50.as_secs_f64() / self.row(Route::Direct).p50.as_secs_f64();
            let by_bare = added.as_secs_f64() / self.added(Route::Bare).as_secs_f64();
            let [single, batched] = match row.throughput {
                Some(rates) => rates.map(|rate| format!("{rate:.0}")),
                None => ["".to_string(), "".to_string()],
            };
            writeln!(
                f,
                "| {} | {:.1} | {:.1} | {by_direct:.2} | {:.1} | {by_bare:.2} | {single} | {batched} |",
                row.route.name(),
                microseconds(row.p50),
                microseconds(row.p99),
                microseconds(added),
            )?;
        }
        Ok(())
    }
}
