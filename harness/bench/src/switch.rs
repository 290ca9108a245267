//! Measures the switch between network namespaces, compared with the kernel's bridge.
//!
//! Round trips are measured on one core, as those of the relays are. The paths take turns. Packets
//! are counted for the CPU time of the switch's threads; that includes the way into the receiver,
//! which the kernel charges to whoever sends.

use std::fmt;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use faultline_net::{Bridge, Switch, enter_network_namespace};
use netns::Namespace;

use super::links::{
    LOST_AFTER, LinksPlan, ROUNDS, count_arrivals, inspect_all, p50_and_p99, pin, round_trips,
    send_window,
};

/// The number of nodes of the measured lab.
const LAB: usize = 5;
/// The size of one call that writes to a TCP connection.
const WRITE_BYTES: usize = 256 * 1024;

/// A path between two network namespaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Path {
    Bridge,
    Switch,
    /// The switch during a fault that inspects every packet and affects none.
    Checking,
}

impl Path {
    const ALL: [Self; 3] = [Self::Bridge, Self::Switch, Self::Checking];

    fn name(self) -> &'static str {
        match self {
            Self::Bridge => "kernel bridge",
            Self::Switch => "switch",
            Self::Checking => "switch, every packet inspected",
        }
    }
}

/// The results.
#[derive(Debug)]
pub struct SwitchTable {
    rows: Vec<Row>,
    /// How long it takes to create and join the namespaces of a lab.
    lab: Duration,
}

#[derive(Debug)]
struct Row {
    path: Path,
    p50: Duration,
    p99: Duration,
    /// Bits per second over one TCP connection.
    tcp: f64,
    /// Datagrams per second of CPU time. The bridge has no threads.
    datagrams: Option<f64>,
}

/// Measures every path.
pub fn bench_switch(plan: &LinksPlan) -> anyhow::Result<SwitchTable> {
    let plan = *plan;
    // A separate thread keeps the namespace and the pinning from affecting the caller.
    let thread = std::thread::spawn(move || {
        enter_network_namespace().context("cannot create a network namespace")?;
        measure(&plan)
    });
    thread.join().map_err(|_| anyhow!("the measurement panicked"))?
}

fn measure(plan: &LinksPlan) -> anyhow::Result<SwitchTable> {
    let mut labs = (0..ROUNDS).map(|_| open_lab()).collect::<Result<Vec<_>, _>>()?;
    labs.sort_unstable();
    let mut speeds = Vec::new();
    for path in Path::ALL {
        let joined = Joined::open(path)?;
        let tcp = stream(&joined, plan.flood)?;
        let datagrams = flood(path, plan.flood)?;
        speeds.push((tcp, datagrams));
    }

    pin(0);
    let mut samples = vec![Vec::new(); Path::ALL.len()];
    for _ in 0..ROUNDS {
        for (path, times) in Path::ALL.into_iter().zip(&mut samples) {
            times.extend(ping(path, plan.pings)?);
        }
    }

    let mut rows = Vec::new();
    for ((path, (tcp, datagrams)), times) in Path::ALL.into_iter().zip(speeds).zip(samples) {
        let (p50, p99) = p50_and_p99(times);
        rows.push(Row { path, p50, p99, tcp, datagrams });
    }
    let median_lab = labs[labs.len() / 2];
    Ok(SwitchTable { rows, lab: median_lab })
}

/// Returns how long it takes until a lab is up.
fn open_lab() -> anyhow::Result<Duration> {
    let names: Vec<_> = (1..=LAB).map(|number| format!("n{number}")).collect();
    // The clients' end stays behind in this thread's namespace, so each lab gets another one.
    enter_network_namespace()?;
    let begin = Instant::now();
    let _lab = Switch::open(&names, 1)?;
    Ok(begin.elapsed())
}

/// Two joined network namespaces.
struct Joined {
    client: (Arc<Namespace>, Ipv4Addr),
    server: (Arc<Namespace>, Ipv4Addr),
    /// Keeps the bridge or the switch alive.
    _path: Box<dyn std::any::Any>,
}

impl Joined {
    fn open(path: Path) -> anyhow::Result<Self> {
        if path == Path::Bridge {
            let bridge = Bridge::open(2)?;
            let client = bridge.ends[0].clone();
            let server = bridge.ends[1].clone();
            return Ok(Self { client, server, _path: Box::new(bridge) });
        }
        enter_network_namespace()?;
        let switch = Switch::open(&["n1".into(), "n2".into()], 1)?;
        if path == Path::Checking {
            inspect_all(&switch, "n1", "n2");
        }
        let client = (switch.namespace("n1"), switch.address("n1"));
        let server = (switch.namespace("n2"), switch.address("n2"));
        Ok(Self { client, server, _path: Box::new(switch) })
    }

    /// Opens a UDP socket at each end.
    fn sockets(&self) -> anyhow::Result<(UdpSocket, UdpSocket)> {
        let socket = |(namespace, address): &(Arc<Namespace>, Ipv4Addr)| {
            let socket = namespace.within(|| UdpSocket::bind((*address, 0)))?;
            socket.set_read_timeout(Some(LOST_AFTER))?;
            anyhow::Ok(socket)
        };
        Ok((socket(&self.client)?, socket(&self.server)?))
    }
}

fn ping(path: Path, count: usize) -> anyhow::Result<Vec<Duration>> {
    let joined = Joined::open(path)?;
    let (client, server) = joined.sockets()?;
    let to = server.local_addr()?;
    round_trips(path.name(), client, server, to, count)
}

/// Returns the bits per second that one TCP connection carries.
fn stream(joined: &Joined, duration: Duration) -> anyhow::Result<f64> {
    let (namespace, address) = &joined.server;
    let listener = namespace.within(|| TcpListener::bind((*address, 0)))?;
    let to = listener.local_addr()?;
    let mut client = joined.client.0.within(|| TcpStream::connect(to))?;
    let (mut server, _) = listener.accept()?;
    let sink = std::thread::spawn(move || {
        let mut buffer = vec![0; WRITE_BYTES];
        let mut arrived = 0;
        while let Ok(length @ 1..) = server.read(&mut buffer) {
            arrived += length;
        }
        arrived
    });
    let begin = Instant::now();
    let bytes = vec![0; WRITE_BYTES];
    while begin.elapsed() < duration {
        client.write_all(&bytes)?;
    }
    drop(client);
    let arrived = sink.join().map_err(|_| anyhow!("the sink panicked"))?;
    Ok(arrived as f64 * 8.0 / begin.elapsed().as_secs_f64())
}

/// Floods a path, and returns the delivered datagrams per second of the switch's CPU time.
fn flood(path: Path, duration: Duration) -> anyhow::Result<Option<f64>> {
    if path == Path::Bridge {
        return Ok(None);
    }
    let joined = Joined::open(path)?;
    let (client, server) = joined.sockets()?;
    let to: SocketAddr = server.local_addr()?;
    let arrived = Arc::new(AtomicU64::new(0));
    let stop = Arc::new(AtomicBool::new(false));
    let sink = std::thread::spawn({
        let arrived = arrived.clone();
        let stop = stop.clone();
        move || count_arrivals(&server, &arrived, &stop)
    });
    let before = cpu_time_of_ports()?;
    send_window(&client, to, duration, 1, &arrived)?;
    let used = cpu_time_of_ports()?.saturating_sub(before);
    stop.store(true, Ordering::Relaxed);
    sink.join().map_err(|_| anyhow!("the sink panicked"))?;
    Ok(Some(arrived.load(Ordering::Relaxed) as f64 / used.as_secs_f64()))
}

/// Returns the CPU time of the threads that forward packets for the switch.
fn cpu_time_of_ports() -> anyhow::Result<Duration> {
    let mut total = 0;
    for thread in procfs::process::Process::myself()?.tasks()?.flatten() {
        if thread.stat().is_ok_and(|stat| stat.comm.starts_with("port ")) {
            let times = thread.schedstat().context("the kernel does not report CPU times")?;
            total += times.sum_exec_runtime;
        }
    }
    Ok(Duration::from_nanos(total))
}

impl fmt::Display for SwitchTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "| path between namespaces | RTT p50 µs | p99 µs | added p50 µs | added × bridge | TCP Gbit/s | × bridge | datagrams/s a core |"
        )?;
        writeln!(f, "|---|---|---|---|---|---|---|---|")?;
        let bridge = &self.rows[0];
        let microseconds = |duration: Duration| duration.as_secs_f64() * 1e6;
        for row in &self.rows {
            let added = row.p50.saturating_sub(bridge.p50);
            writeln!(
                f,
                "| {} | {:.1} | {:.1} | {:.1} | {:.2} | {:.1} | {:.2} | {} |",
                row.path.name(),
                microseconds(row.p50),
                microseconds(row.p99),
                microseconds(added),
                added.as_secs_f64() / bridge.p50.as_secs_f64(),
                row.tcp / 1e9,
                row.tcp / bridge.tcp,
                row.datagrams.map(|rate| format!("{rate:.0}")).unwrap_or_default(),
            )?;
        }
        let lab = self.lab.as_secs_f64() * 1e3;
        writeln!(f, "\nLab of {LAB} nodes: up in {lab:.0} ms.")
    }
}
