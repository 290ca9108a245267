//! Measures load by clients in a closed loop, and the time without a leader.

use std::fmt;
use std::time::{Duration, Instant};

use anyhow::bail;
use checker_base::quantiles::quantile;

use super::processes::Usage;
use super::{Client, Kind, System};

/// Warm-up time, which is not measured.
const WARM_UP: Duration = Duration::from_millis(500);
/// The number of keys.
const KEYS: u64 = 1_000;
/// The distance between the first keys of two clients.
const KEY_STRIDE: u64 = 7_919;
/// The timeout of a write while there may be no leader.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(200);
/// Pause after a refused attempt.
const RETRY_PAUSE: Duration = Duration::from_millis(5);
/// The limit for electing a leader.
const FAILOVER_MAX: Duration = Duration::from_secs(30);

/// The results of a load.
#[derive(Clone, Debug, Default)]
pub(super) struct LoadResult {
    pub(super) per_second: f64,
    pub(super) p50: Duration,
    pub(super) p99: Duration,
    /// Operations without a response.
    pub(super) failed: usize,
    /// CPU time of all nodes per operation.
    pub(super) cpu_per_operation: Duration,
    /// Resident memory of the largest node at the end.
    pub(super) memory_bytes: u64,
}

impl fmt::Display for LoadResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:.0}/s, p50 {:.2} ms, p99 {:.2} ms, {:.0} µs CPU per operation, {:.0} MB",
            self.per_second,
            self.p50.as_secs_f64() * 1e3,
            self.p99.as_secs_f64() * 1e3,
            self.cpu_per_operation.as_secs_f64() * 1e6,
            self.memory_bytes as f64 / 1e6
        )
    }
}

/// Runs clients that send one kind of operation.
pub(super) async fn load<S: System>(
    system: &mut S,
    clients: usize,
    kind: Kind,
    duration: Duration,
) -> anyhow::Result<LoadResult> {
    let leader = system.leader().await?;
    let mut connected = Vec::new();
    for _ in 0..clients {
        connected.push(system.connect(leader).await?);
    }

    let begin = Instant::now() + WARM_UP;
    let end = begin + duration;
    let clients = connected.into_iter().zip(0..);
    let running =
        clients.map(|(client, number)| tokio::spawn(run_client(client, number, kind, begin, end)));
    let running: Vec<_> = running.collect();
    tokio::time::sleep_until(begin.into()).await;
    let before = total_usage(system);
    tokio::time::sleep_until(end.into()).await;
    let after = total_usage(system);

    let mut latencies = Vec::new();
    let mut failed = 0;
    for client in running {
        let (client_latencies, client_failed) = client.await?;
        latencies.extend(client_latencies);
        failed += client_failed;
    }
    if latencies.is_empty() {
        bail!("no operation succeeded: nothing was measured");
    }

    latencies.sort_unstable();
    Ok(LoadResult {
        per_second: latencies.len() as f64 / duration.as_secs_f64(),
        p50: quantile(&latencies, 0.5).unwrap_or_default(),
        p99: quantile(&latencies, 0.99).unwrap_or_default(),
        failed,
        cpu_per_operation: (after.cpu - before.cpu).div_f64(latencies.len() as f64),
        memory_bytes: after.memory_bytes,
    })
}

/// Runs one client. Returns the durations of its operations within the measured time, and the
/// number of failures.
async fn run_client(
    mut client: impl Client,
    number: u64,
    kind: Kind,
    begin: Instant,
    end: Instant,
) -> (Vec<Duration>, usize) {
    let mut latencies = Vec::new();
    let mut failed = 0;
    for turn in 0.. {
        let key = format!("key-{}", (number * KEY_STRIDE + turn) % KEYS);
        let invoked = Instant::now();
        let is_done = match kind {
            Kind::Write => client.write(key, turn as i64).await,
            Kind::Read => client.read(key).await,
        };
        let completed = Instant::now();
        if completed >= end {
            break;
        }
        if !is_done {
            failed += 1;
            tokio::time::sleep(RETRY_PAUSE).await;
        } else if invoked >= begin {
            latencies.push(completed - invoked);
        }
    }
    (latencies, failed)
}

/// Returns the CPU time of all nodes and the memory of the largest.
fn total_usage(system: &mut impl System) -> Usage {
    let each = system.processes().iter().map(|process| process.usage());
    each.fold(Usage::default(), |sum, one| Usage {
        cpu: sum.cpu + one.cpu,
        memory_bytes: sum.memory_bytes.max(one.memory_bytes),
    })
}

/// Kills the leader and measures the time until another node acknowledges a write. Restarts the
/// node afterwards.
pub(super) async fn failover<S: System>(system: &mut S) -> anyhow::Result<Duration> {
    let leader = system.leader().await?;
    let others: Vec<_> = (0..system.processes().len()).filter(|place| *place != leader).collect();
    let mut clients = Vec::new();
    for place in &others {
        clients.push(system.connect(*place).await?);
    }
    let killed = Instant::now();
    system.processes()[leader].kill();
    first_write(&mut clients, killed).await?;
    let took = killed.elapsed();
    system.restart(leader).await?;
    Ok(took)
}

/// Tries the clients in turn until a write is acknowledged.
pub(super) async fn first_write(clients: &mut [impl Client], since: Instant) -> anyhow::Result<()> {
    let count = clients.len();
    for turn in 0.. {
        if since.elapsed() > FAILOVER_MAX {
            bail!("no leader for {} s", FAILOVER_MAX.as_secs());
        }
        let write = clients[turn % count].write("failover".into(), turn as i64);
        if tokio::time::timeout(ATTEMPT_TIMEOUT, write).await == Ok(true) {
            break;
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
    Ok(())
}
