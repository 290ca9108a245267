//! The nodes as hosts of test commands, which start while the fault injector owns the cluster.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use faultline_os::disk::FileCalls;
use faultline_os::processes::Family;

/// The latest start of each node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Hosts {
    starts: Arc<Mutex<BTreeMap<String, Host>>>,
}

/// What a command joins to share the faults of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Host {
    pub(crate) family: Family,
    pub(crate) calls: Option<Arc<FileCalls>>,
}

impl Hosts {
    /// Returns a node that is neither down nor paused.
    pub(crate) fn running(&self, node: &str) -> Option<Host> {
        self.lock().get(node).filter(|host| host.family.is_running()).cloned()
    }

    /// Returns the processes of a node, unless it belongs to an existing cluster.
    pub(crate) fn family(&self, node: &str) -> Option<Family> {
        Some(self.lock().get(node)?.family.clone())
    }

    /// Returns the processes of each node that has been started on this machine.
    pub(crate) fn families(&self) -> BTreeMap<String, Family> {
        self.lock().iter().map(|(node, host)| (node.clone(), host.family.clone())).collect()
    }

    /// Whether all processes of a node have ended. One that shuts down may still serve.
    pub(crate) fn is_down(&self, node: &str) -> bool {
        self.family(node).is_some_and(|it| it.ending().is_some() && it.pids().is_empty())
    }

    /// Whether no node is down or paused.
    pub(crate) fn are_all_running(&self) -> bool {
        self.lock().values().all(|host| host.family.is_running())
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Host>> {
        self.starts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
