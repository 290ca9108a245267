//! How clients reach simulated nodes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use checker::history::Cause;
use faultline_systems::raft::calls::Calls;
use node::client::{Request, Response};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use super::world::{Heard, SharedWorld};

/// The connections of one client to simulated nodes.
#[derive(Debug)]
pub(super) struct SimulatedCalls {
    world: Arc<SharedWorld>,
    names: Arc<[String]>,
    /// The process to which each connection leads, by node.
    open: BTreeMap<usize, u32>,
}

impl SimulatedCalls {
    pub(super) fn new(world: Arc<SharedWorld>, names: Arc<[String]>) -> Self {
        Self { world, names, open: BTreeMap::new() }
    }

    /// Makes one exchange with a node. Returns None if it does not respond in time.
    async fn exchange(
        &self,
        number: usize,
        pid: Option<u32>,
        request: &Request,
        deadline: Instant,
    ) -> Option<Heard> {
        let (call, heard): (u64, oneshot::Receiver<Heard>) =
            self.world.lock().call(number, pid, request);
        let heard = timeout_at(deadline, heard).await;
        if heard.is_err() {
            self.world.lock().forget(call);
        }
        heard.ok()?.ok()
    }
}

#[async_trait]
impl Calls for SimulatedCalls {
    async fn call(
        &mut self,
        node: &str,
        request: &Request,
        limit: Duration,
    ) -> Result<Response, (Cause, String)> {
        let deadline = Instant::now() + limit;
        let number = self.names.iter().position(|name| name == node);
        let number = number.expect("nodes are named by us");
        let pid = match self.open.get(&number) {
            Some(pid) => *pid,
            None => match self.exchange(number, None, request, deadline).await {
                Some((pid, _)) => pid,
                None => return Err((Cause::NotSent, "not sent: no connection".into())),
            },
        };
        self.open.insert(number, pid);
        let (cause, why) = match self.exchange(number, Some(pid), request, deadline).await {
            Some((_, Some(response))) => return Ok(*response),
            Some((_, None)) => (Cause::Disconnected, "no response: connection lost: reset by peer"),
            None => (Cause::Timeout, "timed out"),
        };
        self.open.remove(&number);
        Err((cause, why.into()))
    }

    fn disconnect(&mut self) {
        self.open.clear();
    }
}
