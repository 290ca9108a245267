//! Starts a replica from its data directory.

use super::network::Network;
use super::state::{Parts, Replica};
use super::ticker::{HEARTBEAT_TICKS, Ticker, election_timeout_ticks};
use crate::error::Error;
use crate::id::LogIndex;
use crate::kv::Store;
use crate::limits::LowerLimits;
use crate::options::Options;
use crate::raft::{Config, Durable, Limits, Raft, Snapshot};
use crate::storage::{Directory, Recovered, Repair, Settings, Storage, StoredSnapshot, TornTail};
use crate::trace_file::TraceFile;

/// Opens the data directory and logs any damage.
pub(crate) fn open_storage(
    options: &Options,
    limits: &LowerLimits,
    dir: impl Into<Directory>,
) -> Result<(Storage, Recovered), Error> {
    let Options { id, repair, plant, .. } = options;
    let settings = limits.of_storage(Settings { bug: *plant, ..Settings::default() });
    let (storage, recovered) = if *repair {
        let (storage, recovered, repair) = Storage::open_or_repair(dir, *id, settings)?;
        if let Some(Repair { damage, set_aside }) = repair {
            tracing::error!(%damage, set_aside = %set_aside.display(),
                "moved the damaged data directory aside");
        }
        (storage, recovered)
    } else {
        Storage::open_with(dir, *id, settings)?
    };
    if let Some(TornTail { path, offset, bytes }) = &recovered.torn_tail {
        tracing::warn!(path = %path.display(), offset, bytes,
            "truncated a torn write left by a crash");
    }
    if let Some(up_to) = recovered.repairing {
        tracing::warn!(%up_to,
            "the log is incomplete: not voting until it is repaired up to this position");
    }
    Ok((storage, recovered))
}

/// Starts the core and the replica with what the data directory holds.
pub(crate) fn start(
    options: &Options,
    limits: &LowerLimits,
    storage: Storage,
    recovered: Recovered,
    ticker: &Ticker,
    trace: TraceFile,
    peers: Box<dyn Network>,
) -> Result<Replica, Error> {
    let snapshot = recovered.snapshot.map(decode_snapshot).transpose()?;
    let snapshot_index = snapshot.as_ref().map_or(LogIndex(0), |own| own.meta.last_index);
    let durable = Durable {
        hard_state: recovered.hard_state,
        snapshot,
        entries: recovered.entries,
        damaged_up_to: recovered.repairing,
    };

    let mut config = core_config(options, limits, ticker);
    if durable.is_new() {
        let shortest = config.election_timeout_ticks.start;
        config
            .first_election_timeout_ticks
            .get_or_insert_with(|| ticks_of_new_node(options.seed, shortest));
    }

    let (raft, effects) = Raft::new(config, durable);
    let parts = Parts { raft, effects, snapshot_index, storage, trace, peers };
    Ok(Replica::new(parts, options))
}

/// The first election timeout of a new node: at most the shortest one of other nodes. Those wait
/// longer because a leader may live. A new cluster has none. If a new node joins a cluster that has
/// one, its pre-vote fails and disturbs no node.
fn ticks_of_new_node(seed: u64, shortest: u32) -> u32 {
    1 + (seed % u64::from(shortest)) as u32
}

/// Converts a stored snapshot for the core.
fn decode_snapshot(stored: StoredSnapshot) -> Result<Snapshot, Error> {
    let meta = postcard::from_bytes(&stored.metadata).map_err(Error::SnapshotMeta)?;
    Ok(Snapshot { meta, data: stored.data.into() })
}

/// The settings of the core.
fn core_config(options: &Options, limits: &LowerLimits, ticker: &Ticker) -> Config {
    let limits = limits.of_raft(Limits::default());
    // Tests that take snapshots often also keep a shorter log, so that peers need snapshots.
    let retained_entries = limits.retained_entries.min(options.snapshot_entries / 4);
    let election_timeout_ticks = election_timeout_ticks(options.election_timeout);
    Config {
        id: options.id,
        founders: options.founders.clone(),
        heartbeat_ticks: HEARTBEAT_TICKS,
        lease_ticks: options.reads.lease_ticks(election_timeout_ticks.start),
        election_timeout_ticks,
        first_election_timeout_ticks: ticker.first_election_ticks(),
        limits: Limits { retained_entries, ..limits },
        is_traced: options.trace.is_some(),
        is_readable,
        seed: options.seed,
        bug: options.plant,
    }
}

/// Whether the state in a leader's snapshot can be decoded. Logs the error if not.
fn is_readable(state: &[u8]) -> bool {
    let restored = Store::restore(state);
    if let Err(error) = &restored {
        tracing::error!(%error, "a leader sent a snapshot that cannot be read");
    }
    restored.is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_nodes_wait_at_most_for_the_shortest_timeout_of_others() {
        let ticks: Vec<_> = (0..1_000).map(|seed| ticks_of_new_node(seed, 25)).collect();
        assert_eq!(ticks.iter().min(), Some(&1));
        assert_eq!(ticks.iter().max(), Some(&25));
    }
}
