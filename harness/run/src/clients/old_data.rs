//! Writes the old data of a guarantee, and reads it back.
//!
//! The clients overwrite each of their keys twice a second, which repairs whatever a snapshot or a
//! new member has lost. So some writes get a key of their own: about a thousand before the faults,
//! and a share of all later ones. The check `durability` looks at those.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use checker::history::EventType;
use checker::timeline::demands::OldData;
use faultline_base::recorder::Recorder;
use faultline_spec::plan::{OldWrite, Operation};
use faultline_spec::workload::{Routing, Work, Workload};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::driver::CONNECT_LIMIT;
use super::final_requests::ServingNode;
use super::patience::Patience;
use super::pool::ClientPool;
use super::runner::ClientProcess;

/// The first writes end with this number, or after this time.
const FIRST_WRITES: usize = 1_000;
const FIRST_WRITES_LIMIT: Duration = Duration::from_secs(5);
/// Their values begin this far above the initial ones, beyond all that the other clients write.
const VALUE_OFFSET: i64 = 500_000_000;
/// After them, one in so many writes adds to the old data, and one in so many reads goes to it.
const EVERY: usize = 8;
/// The clients that share the first writes, and the reads in the end.
const CLIENTS: usize = 5;
/// The pause after a request that has failed.
const PAUSE: Duration = Duration::from_millis(100);

/// The old data of a run. There is none before the system has accepted a new key.
#[derive(Debug, Default)]
pub(crate) struct OldKeys(Mutex<Option<Keys>>);

#[derive(Debug)]
struct Keys {
    work: Work,
    /// How many keys were tried.
    used: u64,
    acknowledged: Vec<OldWrite>,
    /// How many of the clients' own operations have come by.
    planned_writes: usize,
    planned_reads: usize,
}

/// An operation on old data.
pub(super) enum OldOperation {
    Write(OldWrite),
    Read(Operation),
}

impl OldKeys {
    /// Returns what a client does in place of a planned operation, if it is that one's turn.
    pub(super) fn instead_of(&self, planned: &mut Operation) -> Option<OldOperation> {
        let mut keys = self.lock();
        let keys = keys.as_mut()?;
        if let Some((_, value)) = planned.written_mut() {
            keys.planned_writes += 1;
            let is_due = keys.planned_writes.is_multiple_of(EVERY);
            return is_due.then(|| OldOperation::Write(keys.next_write(*value)));
        }
        keys.planned_reads += 1;
        if !keys.planned_reads.is_multiple_of(EVERY) || keys.acknowledged.is_empty() {
            return None;
        }
        // Multiples of a large prime jump between writes of all ages.
        let place = keys.planned_reads * 7_919 % keys.acknowledged.len();
        Some(OldOperation::Read(keys.acknowledged[place].read.clone()))
    }

    /// Performs an operation, and returns whether it has succeeded.
    pub(super) async fn perform(&self, client: &mut ClientProcess, old: OldOperation) -> bool {
        let operation = match &old {
            OldOperation::Write(it) => &it.write,
            OldOperation::Read(read) => read,
        };
        let is_ok = client.perform_apart(operation.clone()).await.event_type == EventType::Ok;
        if let (OldOperation::Write(write), Some(keys), true) = (old, &mut *self.lock(), is_ok) {
            keys.acknowledged.push(write);
        }
        is_ok
    }

    /// Returns the next of the first writes, unless there are enough.
    fn next_first_write(&self) -> Option<OldWrite> {
        let mut keys = self.lock();
        let keys = keys.as_mut().filter(|keys| keys.acknowledged.len() < FIRST_WRITES)?;
        Some(keys.next_first_write())
    }

    fn lock(&self) -> MutexGuard<'_, Option<Keys>> {
        self.0.lock().expect("no client panics")
    }
}

impl Keys {
    fn new(work: &Work) -> Self {
        let work = work.clone();
        Self { work, used: 0, acknowledged: Vec::new(), planned_writes: 0, planned_reads: 0 }
    }

    fn next_write(&mut self, value: i64) -> OldWrite {
        self.used += 1;
        OldWrite::new(&self.work, self.used - 1, value)
    }

    fn next_first_write(&mut self) -> OldWrite {
        self.next_write(self.work.greatest_initial() + VALUE_OFFSET + self.used as i64)
    }
}

/// How the old data is read back.
#[derive(Clone)]
struct Reading {
    /// The node to begin with. Clients follow the leader from there.
    first: Option<String>,
    /// The further nodes at which clients have read.
    others: Vec<String>,
    limit: Duration,
    /// Until when a read that lacks its write is repeated.
    stale_until: Instant,
    stop: CancellationToken,
    recorder: Arc<Recorder>,
}

impl ClientPool {
    /// Performs the first writes, while the other clients work. Does nothing if the system refuses
    /// or ignores a new key.
    pub(crate) async fn write_old_data(&self, workload: &Workload) {
        let mut keys = Keys::new(&workload.workload);
        let mut first = self.client_of_old_data(0, workload);
        let _ = timeout(CONNECT_LIMIT, first.connect()).await;
        if !self.keeps(&mut first, &keys.next_first_write()).await {
            return;
        }
        *self.old_keys.lock() = Some(keys);

        let others = (1..CLIENTS).map(|index| self.client_of_old_data(index, workload));
        let mut writers = JoinSet::new();
        for client in [first].into_iter().chain(others) {
            writers.spawn(write_first(self.old_keys.clone(), client));
        }
        writers.join_all().await;
    }

    /// Tries a write and its read outside the history, at each node in turn.
    async fn keeps(&self, client: &mut ClientProcess, trial: &OldWrite) -> bool {
        let end = Instant::now() + FIRST_WRITES_LIMIT;
        while Instant::now() < end {
            for node in self.names.iter().filter(|node| !self.membership.is_outside(node)) {
                client.turn_to(Some(node));
                if client.attempt_unrecorded(trial.write.clone()).await.event_type == EventType::Ok
                    && trial.is_in(&client.attempt_unrecorded(trial.read.clone()).await.value)
                {
                    return true;
                }
            }
            sleep(PAUSE).await;
        }
        false
    }

    /// Reads all old data at the first of the nodes, which is the likeliest leader. Then reads it
    /// at the others, if the workload's clients read there. Stale reads get the time to `recover`.
    pub(crate) async fn read_old_data(
        &self,
        workload: &Workload,
        nodes: &[ServingNode],
        limit: Duration,
        recover: Duration,
        stop: &CancellationToken,
    ) {
        let Some(keys) = self.old_keys.lock().take() else { return };
        let may_be_stale = workload.old_data() == OldData::InNewKeys { may_be_stale: true };
        let read = OldWrite::new(&keys.work, 0, 0).read;
        let has_readers = |node: &&ServingNode| {
            workload.routing() != Routing::Leader && node.kinds.iter().any(|f| f == read.f())
        };
        let reading = Reading {
            first: nodes.first().map(|node| node.name.clone()),
            others: nodes.iter().skip(1).filter(has_readers).map(|it| it.name.clone()).collect(),
            limit,
            stale_until: Instant::now() + if may_be_stale { recover } else { Duration::ZERO },
            stop: stop.clone(),
            recorder: self.recorder.clone(),
        };
        let mut readers = JoinSet::new();
        let share = keys.acknowledged.len().div_ceil(CLIENTS).max(1);
        for (index, writes) in keys.acknowledged.chunks(share).enumerate() {
            let client = self.client_of_old_data(index, workload);
            readers.spawn(reading.clone().read_everywhere(client, writes.to_vec()));
        }
        readers.join_all().await;
    }

    fn client_of_old_data(&self, index: usize, workload: &Workload) -> ClientProcess {
        let mut client =
            ClientProcess::new(self, workload.clients.count as usize + index, workload, 0);
        client.routing = Routing::Leader;
        client.retry_for = None;
        client
    }
}

async fn write_first(old_keys: Arc<OldKeys>, mut client: ClientProcess) {
    // The time in which an adapter starts is not the system's.
    let _ = timeout(CONNECT_LIMIT, client.connect()).await;
    let end = Instant::now() + FIRST_WRITES_LIMIT;
    while Instant::now() < end
        && let Some(write) = old_keys.next_first_write()
    {
        if !old_keys.perform(&mut client, OldOperation::Write(write)).await {
            sleep(PAUSE).await;
        }
    }
}

impl Reading {
    async fn read_everywhere(self, mut client: ClientProcess, writes: Vec<OldWrite>) {
        client.turn_to(self.first.as_deref());
        self.stop.run_until_cancelled(timeout(CONNECT_LIMIT, client.connect())).await;
        self.read_until_current(&mut client, &writes).await;

        client.routing = Routing::Pinned;
        for node in &self.others {
            // The guarantees of a session hold on one node only.
            client.crash();
            client.turn_to(Some(node));
            let connected = timeout(CONNECT_LIMIT, client.connect_to_target());
            self.stop.run_until_cancelled(connected).await;
            self.read_until_current(&mut client, &writes).await;
        }
    }

    /// Reads the writes, and those that are missing again until the node has had its time.
    async fn read_until_current(&self, client: &mut ClientProcess, writes: &[OldWrite]) {
        let mut missing = Vec::from_iter(writes);
        let mut pause = PAUSE;
        loop {
            let is_last_round = Instant::now() >= self.stale_until;
            missing = self.read_once(client, missing).await;
            if missing.is_empty() || is_last_round {
                return;
            }
            let next_round = self.stale_until.min(Instant::now() + pause);
            self.stop.run_until_cancelled(tokio::time::sleep_until(next_round)).await;
            pause *= 2;
        }
    }

    /// Returns the writes that their reads lack, or none if the reads stop succeeding.
    async fn read_once<'a>(
        &self,
        client: &mut ClientProcess,
        writes: Vec<&'a OldWrite>,
    ) -> Vec<&'a OldWrite> {
        let mut patience = Patience::new(self.limit, &self.stop);
        let mut missing = Vec::new();
        for write in writes {
            let response = loop {
                if patience.is_over() {
                    self.note_unread();
                    return Vec::new();
                }
                let outcome = client.perform_apart(write.read.clone()).await;
                if outcome.event_type == EventType::Ok {
                    break outcome.value;
                }
                sleep(PAUSE).await;
            };
            patience.renew();
            if !write.is_in(&response) {
                missing.push(write);
            }
        }
        missing
    }

    /// Another node may have returned the writes, which says nothing about this one.
    fn note_unread(&self) {
        if !self.stop.is_cancelled() {
            self.recorder.record_problem("the reads of the old data kept failing at a node");
        }
    }
}
