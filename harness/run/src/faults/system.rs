//! The system under test, as far as faults reach it.

use std::sync::Arc;

use faultline_base::recorder::Recorder;
use faultline_net::{Links, MessageLinks};
use faultline_spec::workload::Layout;
use faultline_systems::{Membership, System};

use super::operator::OperatorActions;
use super::responses::RequestWatch;
use crate::cluster::Cluster;
use crate::observer::Observer;

/// The system under test, as far as faults reach it.
pub(crate) struct TestedSystem {
    pub system: Arc<dyn System>,
    pub cluster: Cluster,
    pub network: Arc<dyn Links>,
    pub(crate) observer: Arc<Observer>,
    pub recorder: Arc<Recorder>,
    pub(crate) requests: Arc<RequestWatch>,
    pub(crate) operator: OperatorActions,
    pub(crate) membership: Membership,
}

impl TestedSystem {
    /// Returns all nodes, with their roles in the system file and their present standing.
    pub(super) fn layout(&self) -> Layout {
        self.membership.layout()
    }

    /// Returns the single messages between nodes, if this run sees them.
    pub(super) fn messages(&self) -> Option<&Arc<MessageLinks>> {
        self.system.messages()
    }
}
