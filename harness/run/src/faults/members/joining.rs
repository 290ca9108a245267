//! Lets an operator start a new member. Only the injector may touch processes, so the operator asks
//! it for each step.

use faultline_spec::workload::fault::ReturnAddress;
use faultline_systems::Refusal;
use tokio::sync::{mpsc, oneshot};

/// What the injector does for a node that joins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::faults) enum JoinStep {
    /// Ends it, and sets the data aside that it had as a member. It may get a new address.
    Wipe(ReturnAddress),
    /// Starts it.
    Launch,
    /// Starts it if it is down, and refuses until it is ready.
    GetReady,
}

pub(in crate::faults) type JoinResult = Result<(), Refusal>;

pub(crate) struct JoinRequest {
    pub(in crate::faults) step: JoinStep,
    pub(in crate::faults) node: String,
    pub(in crate::faults) reply: oneshot::Sender<JoinResult>,
}

/// The operator's end of the channel to the injector.
#[derive(Clone)]
pub(crate) struct Joins(pub(crate) mpsc::UnboundedSender<JoinRequest>);

impl Joins {
    pub(super) async fn ask(&self, step: JoinStep, node: &str) -> JoinResult {
        let (reply, result) = oneshot::channel();
        let _ = self.0.send(JoinRequest { step, node: node.into(), reply });
        result.await.unwrap_or_else(|_| Err(Refusal::Declined("the run is over".into())))
    }
}
