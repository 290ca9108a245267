//! The address `leader`, which follows the leader as the endpoint of a managed database does
//! (`docs/failover.md`).
//!
//! It moves to a node when that is the only one which claims to lead. Otherwise it stays.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use checker::nemesis::{NodeLine, Note};
use faultline_base::recorder::{Line, Recorder};
use faultline_net::{Links, Names};
use faultline_systems::System;
use tokio_util::task::AbortOnDropHandle;

use crate::observer::{Leader, Observer};

/// How long one wait for another leader lasts.
const WAIT_LIMIT: Duration = Duration::from_secs(1);
/// How long applications wait for the first leader, after their servers are ready. It is short,
/// because some systems have a leader only after their `setup`.
const FIRST_LEADER_LIMIT: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(crate) struct LeaderAddress {
    recorder: Arc<Recorder>,
    /// None if the run has only published ports, or a node is called `leader`.
    names: Option<Arc<Names>>,
    /// The nodes that cannot lead. They may be applications, which use the address.
    applications: Vec<String>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    node: Option<String>,
}

/// Moves the address while the nodes start, because an application may need it to get ready.
pub(crate) struct EarlyWatch {
    address: Arc<LeaderAddress>,
    observer: Arc<Observer>,
    has_waited: AtomicBool,
    _task: AbortOnDropHandle<()>,
}

impl LeaderAddress {
    /// Returns None unless Faultline starts the nodes from a system file, and they have one leader.
    pub(crate) fn of(
        system: &dyn System,
        links: &dyn Links,
        nodes: &[String],
        recorder: &Arc<Recorder>,
    ) -> Option<Arc<Self>> {
        let system = system.system_file()?;
        let file = system.file();
        if file.is_existing_cluster() || file.require_one_leader().is_err() {
            return None;
        }
        Some(Arc::new(Self {
            recorder: recorder.clone(),
            names: links.names().filter(|names| !names.is_leader_taken()).cloned(),
            applications: nodes.iter().filter(|node| !file.may_lead(node)).cloned().collect(),
            state: Mutex::default(),
        }))
    }

    /// Returns the node that has the address. None until the first leader is known.
    pub(crate) fn node(&self) -> Option<String> {
        self.state().node.clone()
    }

    /// Keeps the address up to date, until the task is dropped.
    pub(crate) fn follow(self: &Arc<Self>, observer: &Arc<Observer>) -> AbortOnDropHandle<()> {
        let address = self.clone();
        let observer = observer.clone();
        AbortOnDropHandle::new(tokio::spawn(async move {
            loop {
                observer.find_sole_leader(address.node().as_deref(), WAIT_LIMIT).await;
                address.update(&observer);
            }
        }))
    }

    /// Applies the latest polls at once, for a caller whose next connection depends on them.
    pub(crate) fn update(&self, observer: &Observer) {
        let mut state = self.state();
        let Some(Leader { node, .. }) = observer.sole_leader() else { return };
        if state.node.as_ref() == Some(&node) {
            return;
        }
        self.names.iter().for_each(|names| names.set_leader(&node));

        let mut line = NodeLine::default();
        if let Some(old) = state.node.replace(node.clone()) {
            line = line.detail("from", &old);
        }
        self.recorder.record(Line { node: Some(node), ..Line::note(Note::LeaderAddress, line) });
    }

    pub(crate) fn applications(&self) -> &[String] {
        &self.applications
    }

    fn is_application(&self, node: &str) -> bool {
        self.applications.iter().any(|application| application == node)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no thread panics while it holds the address")
    }
}

impl EarlyWatch {
    /// Returns None if no node can be an application.
    pub(crate) fn start(
        address: &Arc<LeaderAddress>,
        system: &dyn System,
        nodes: &[String],
    ) -> Option<Self> {
        if address.names.is_none() || address.applications.is_empty() {
            return None;
        }
        let observer = Arc::new(Observer::start_unrecorded(system, nodes, &address.recorder));
        let _task = address.follow(&observer);
        Some(Self { address: address.clone(), observer, has_waited: false.into(), _task })
    }

    /// Is called when the nodes that another one waits for are ready. The last poll may be older.
    pub(crate) async fn before_start(&self, node: &str) {
        if self.address.is_application(node) && !self.has_waited.swap(true, Ordering::Relaxed) {
            self.observer.poll_now();
            self.observer.find_sole_leader(None, FIRST_LEADER_LIMIT).await;
            self.address.update(&self.observer);
        }
    }
}
