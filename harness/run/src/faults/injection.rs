//! What a fault implements: [`Inject`] or [`Request`] starts it, and [`Injected`] heals it.

use async_trait::async_trait;
use checker::nemesis::{FaultLine, NodeLine};
use faultline_spec::plan::{self, ClusterView, PlannedFault};
use faultline_spec::workload::Target;
use tokio::time::Instant;

use super::effect::Effect;
use super::operator::OperatorActions;
use super::roles::Roles;
use super::system::TestedSystem;
use crate::cluster::{Cluster, Exit};

/// A fault that the harness injects itself. The injector does nothing else meanwhile.
#[async_trait]
pub(super) trait Inject: Sync {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection>;
}

/// A fault that an operator requests from the cluster. That may take seconds, so it runs
/// concurrently with other faults.
#[async_trait]
pub(super) trait Request: Sync {
    async fn request(
        &self,
        operator: &OperatorActions,
        view: &ClusterView<'_>,
        roles: &Roles,
    ) -> anyhow::Result<Injection>;
}

/// An active fault, with all that is needed to undo it. Most faults only heal.
#[async_trait]
pub(super) trait Injected: Send + Sync {
    /// Undoes the fault, and reports its effect.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect;

    /// Whether the cluster must first be asked to undo something, by [`Self::ask`].
    fn must_ask(&self, _run_is_over: bool) -> bool {
        false
    }

    /// Asks the cluster to undo something. That may take seconds, so other faults go on meanwhile.
    async fn ask(&mut self, _operator: &OperatorActions) {}

    /// Waits, after [`Self::ask`], until the cluster has undone the effect.
    async fn settle(&mut self) {}

    /// Whether the fault explains that a node ended. It then starts the node again when it heals.
    fn explains(&mut self, _exit: &Exit, _follows_contract: bool) -> bool {
        false
    }

    /// Whether the fault has caused the exit of this very program, and starts it again when it
    /// heals. Unlike [`Self::explains`], this leaves the node of a sidecar running.
    fn takes_over(&mut self, _exit: &Exit) -> bool {
        false
    }

    /// Whether a node may be about to end because of the fault.
    fn threat(&self) -> Threat {
        Threat::None
    }

    /// Returns when the fault repeats, if it is periodic.
    fn next_repeat(&self) -> Option<Instant> {
        None
    }

    /// Repeats a periodic fault, at the time that [`Self::next_repeat`] returned.
    async fn repeat(&mut self, _cluster: &mut Cluster) {}

    /// Moves the fault to the nodes that it targets now, for example to a new leader. Returns a
    /// description of the move, or None if the targets are unchanged.
    fn follow(
        &mut self,
        _system: &TestedSystem,
        _planned: &PlannedFault,
        _roles: &Roles,
    ) -> anyhow::Result<Option<String>> {
        Ok(None)
    }
}

/// Whether a node may be about to end because of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Threat {
    None,
    /// It has run out of a resource, or lost a process. Some programs exit then.
    Shortage,
    /// Its disk has failed. The reference node always exits then.
    BrokenDisk,
}

/// A fault that was just injected.
pub(super) struct Injection {
    /// What was done, in words.
    pub(super) action: String,
    pub(super) evidence: FaultLine,
    pub(super) injected: Box<dyn Injected>,
}

impl Injection {
    pub(super) fn new(action: String, evidence: FaultLine, fault: impl Injected + 'static) -> Self {
        Self { action, evidence, injected: Box::new(fault) }
    }

    /// A fault of processes, with one line of evidence for each node.
    pub(super) fn on_nodes(
        action: String,
        nodes: Vec<NodeLine>,
        fault: impl Injected + 'static,
    ) -> Self {
        Self::new(action, FaultLine::default().nodes(nodes), fault)
    }
}

/// The system and the roles of its nodes when a fault is injected.
pub(super) struct InjectionContext<'a> {
    pub(super) system: &'a mut TestedSystem,
    pub(super) planned: &'a PlannedFault,
    pub(super) roles: &'a Roles,
}

impl<'a> InjectionContext<'a> {
    /// Resolves a target. Returns the cluster, the selected nodes, and the roles of all nodes.
    pub(super) fn resolve(
        self,
        target: &Target,
    ) -> anyhow::Result<(&'a mut Cluster, Vec<String>, &'a Roles)> {
        let Self { system, planned, roles } = self;
        let nodes = plan::targets(target, &roles.view(&system.layout(), planned.seed))?;
        Ok((&mut system.cluster, nodes, roles))
    }
}
