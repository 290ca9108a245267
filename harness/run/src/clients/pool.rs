//! State that all clients of a run share.

use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex};

use faultline_base::recorder::Recorder;
use faultline_systems::{Client, Membership};

use super::acknowledged::Acknowledged;
use super::drain_progress::DrainProgress;
use super::exchanges::Exchanges;
use super::old_data::OldKeys;
use super::recent_writes::RecentWrites;
use super::router::Router;
use super::runner::ClientProcess;
use super::steering::Steering;
use super::undelivered::Undelivered;
use super::worked::Worked;

/// Opens the connections of a client process, given its number.
pub type Connect = Box<dyn Fn(usize) -> Box<dyn Client> + Send + Sync>;

/// The clients of a run.
pub struct ClientPool {
    pub recorder: Arc<Recorder>,
    /// Opens the connections of a client process, given its number.
    pub connect: Connect,
    /// The nodes that serve clients while they are members.
    pub names: Vec<String>,
    pub(crate) membership: Membership,
    /// The next unused process number.
    pub next_process: Arc<AtomicU64>,
    /// What clients changed last.
    pub recent_writes: Arc<RecentWrites>,
    /// What was acknowledged to clients for eventually consistent objects and streams.
    pub acknowledged: Arc<Acknowledged>,
    /// How far queues are drained after the heal.
    pub drain_progress: Arc<Mutex<DrainProgress>>,
    /// Missing if clients look for the leader themselves.
    pub(crate) router: Option<Router>,
    pub(crate) steering: Arc<Steering>,
    pub(crate) undelivered: Arc<Undelivered>,
    pub(crate) exchanges: Arc<Exchanges>,
    pub(crate) worked: Arc<Worked>,
    pub(crate) old_keys: Arc<OldKeys>,
    /// The clients of a broker after their work, still connected.
    pub(crate) consumers: Mutex<Vec<ClientProcess>>,
}

impl ClientPool {
    pub fn new(recorder: Arc<Recorder>, connect: Connect, names: Vec<String>) -> Self {
        let (next_process, recent_writes, acknowledged, drain_progress) = Default::default();
        Self {
            recorder,
            connect,
            names,
            next_process,
            recent_writes,
            acknowledged,
            drain_progress,
            membership: Membership::default(),
            router: None,
            steering: Arc::default(),
            undelivered: Arc::default(),
            exchanges: Arc::default(),
            worked: Arc::default(),
            old_keys: Arc::default(),
            consumers: Mutex::default(),
        }
    }

    /// Whether the workload's own operations of this name succeeded, and were served after the
    /// heal. Otherwise a change among the final steps could hide that from the checks.
    pub(super) fn has_succeeded(&self, f: &str) -> bool {
        self.recorder.counts().get(f).is_some_and(|counts| counts.ok > 0)
            && self.recorder.served("heal").contains(f)
    }
}
