//! Measures how long our nodes do not serve: after a partition without a majority, after an
//! isolation of the leader, and after a restart with a long log.
//!
//! Only our nodes are measured, because etcd speaks TCP, which our relay does not forward.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};

use super::load::first_write;
use super::ours::Cluster;
use super::{Client, NODES, Plan, System, keep_logs, scratch};

/// Duration of the partition, long enough for connections to time out.
const PARTITION: Duration = Duration::from_secs(3);
/// The number of restarts with a long log.
const RESTARTS: usize = 3;
/// The limit for a node to serve again.
const RESTART_MAX: Duration = Duration::from_secs(60);
const RESTART_POLL: Duration = Duration::from_millis(2);
/// The timeout of each attempt.
const RESTART_ATTEMPT: Duration = Duration::from_millis(30);
/// Requests in flight while the log is filled.
const WRITERS: usize = 512;
/// Requests in flight on one connection.
const WRITERS_PER_CONNECTION: usize = 128;

/// Measures all outages, and returns their names and durations.
pub(super) async fn measure(plan: &Plan) -> anyhow::Result<Vec<(String, Vec<Duration>)>> {
    let mut outages = Vec::new();
    if plan.kills > 0 {
        let dir = scratch()?;
        let what = "from healing a full partition to the first acknowledged write";
        let took =
            measure_heals(dir.path(), plan.kills).await.map_err(|error| keep_logs(error, dir))?;
        outages.push((what.to_string(), took));
        let dir = scratch()?;
        let what = "from healing the leader's isolation until a write was acknowledged and that \
             node had caught up";
        let took =
            measure_rejoins(dir.path(), plan.kills).await.map_err(|error| keep_logs(error, dir))?;
        outages.push((what.to_string(), took));
    }
    if plan.restart_entries > 0 {
        // The log never reaches this threshold, so the node takes no snapshot.
        let without_snapshots =
            ["--snapshot-entries".to_string(), (2 * plan.restart_entries).to_string()];
        for (options, how) in [(&[][..], "default snapshots"), (&without_snapshots, "no snapshots")]
        {
            let dir = scratch()?;
            let restarted = measure_restarts(dir.path(), plan.restart_entries, options).await;
            let took = restarted.map_err(|error| keep_logs(error, dir))?;
            let entries = plan.restart_entries;
            let what = format!(
                "from a restart after {entries} entries ({how}) to the first successful read"
            );
            outages.push((what, took));
        }
    }
    Ok(outages)
}

async fn measure_heals(dir: &Path, times: usize) -> anyhow::Result<Vec<Duration>> {
    let system = Cluster::behind_links(dir)?;
    system.leader().await?;
    let mut took = Vec::new();
    for _ in 0..times {
        system.isolate_all(PARTITION).await;
        let healed = Instant::now();
        let mut clients = Vec::new();
        for place in 0..NODES {
            clients.push(system.connect(place).await?);
        }
        first_write(&mut clients, healed).await?;
        took.push(healed.elapsed());
    }
    Ok(took)
}

async fn measure_rejoins(dir: &Path, times: usize) -> anyhow::Result<Vec<Duration>> {
    let system = Cluster::behind_links(dir)?;
    let mut took = Vec::new();
    for _ in 0..times {
        took.push(rejoin(&system).await?);
    }
    Ok(took)
}

/// Isolates the leader while the others elect another, heals the links, and waits until the old
/// leader has caught up.
async fn rejoin(system: &Cluster) -> anyhow::Result<Duration> {
    let isolated = system.leader().await?;
    let mut clients = Vec::new();
    let begin = Instant::now();
    system.isolate(isolated);
    for place in (0..NODES).filter(|place| *place != isolated) {
        clients.push(system.connect(place).await?);
    }
    while begin.elapsed() < PARTITION {
        first_write(&mut clients, begin).await?;
    }

    let isolated_index = commit_index(system, isolated).await?;
    let healed = Instant::now();
    system.heal();
    first_write(&mut clients, healed).await?;

    // The old leader has caught up once it reaches the highest commit index of the others.
    let mut newest = 0;
    for place in (0..NODES).filter(|place| *place != isolated) {
        newest = newest.max(commit_index(system, place).await?);
    }
    ensure!(isolated_index < newest, "the leader was not isolated");
    while commit_index(system, isolated).await? < newest {
        ensure!(healed.elapsed() < RESTART_MAX, "the isolated node does not catch up");
        tokio::time::sleep(RESTART_POLL).await;
    }
    Ok(healed.elapsed())
}

/// Returns the commit index of a node.
async fn commit_index(system: &Cluster, place: usize) -> anyhow::Result<u64> {
    let state = system.state(place).await;
    Ok(state.with_context(|| format!("the node at index {place} does not respond"))?.index)
}

async fn measure_restarts(
    dir: &Path,
    entries: u64,
    options: &[String],
) -> anyhow::Result<Vec<Duration>> {
    let mut system = Cluster::alone(dir, options)?;
    fill(&system, entries).await?;
    let mut took = Vec::new();
    for _ in 0..RESTARTS {
        system.processes()[0].kill();
        let begin = Instant::now();
        system.processes()[0] = system.launch(0)?;
        until_it_serves(&system).await?;
        took.push(begin.elapsed());
    }
    Ok(took)
}

async fn until_it_serves(system: &Cluster) -> anyhow::Result<()> {
    let begin = Instant::now();
    while !serves(system).await {
        ensure!(begin.elapsed() < RESTART_MAX, "the node does not serve");
        tokio::time::sleep(RESTART_POLL).await;
    }
    Ok(())
}

/// Whether the node responds. The timeout is short, because a client that dials too early retries
/// at doubling intervals, which would distort the result.
async fn serves(system: &Cluster) -> bool {
    let read = async {
        match system.connect(0).await {
            Ok(mut client) => client.read("key-0".into()).await,
            Err(_) => false,
        }
    };
    tokio::time::timeout(RESTART_ATTEMPT, read).await == Ok(true)
}

/// Writes until the log has this many entries.
async fn fill(system: &Cluster, entries: u64) -> anyhow::Result<()> {
    until_it_serves(system).await?;
    let mut writers = tokio::task::JoinSet::new();
    for first in (0..WRITERS).step_by(WRITERS_PER_CONNECTION) {
        let client = system.connect(0).await?;
        for writer in first..first + WRITERS_PER_CONNECTION {
            let mut client = client.clone();
            writers.spawn(async move {
                for value in 0..entries / WRITERS as u64 + 1 {
                    if !client.write(format!("key-{}", writer % 1_000), value as i64).await {
                        bail!("a write was refused while the log was filled");
                    }
                }
                Ok(())
            });
        }
    }
    while let Some(written) = writers.join_next().await {
        written??;
    }
    let index = system.state(0).await.map_or(0, |state| state.index);
    ensure!(index >= entries, "the log has {index} entries, {entries} were wanted");
    Ok(())
}
