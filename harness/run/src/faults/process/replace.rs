//! Replaces a broken machine as an operator does: the node is killed and removed from the members,
//! and later joins again with an empty disk.
//!
//! Evidence: the wait status, the new location of the data, and the responses of the system.

use std::sync::Arc;
use std::time::Duration;

use anyhow::bail;
use async_trait::async_trait;
use checker::nemesis::NodeLine;
use faultline_spec::workload::fault::{EndedBy, Replace};
use faultline_systems::{MemberChange, System};
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use super::report::{Report, exit_line, is_wanted};
use crate::cluster::Ended;
use crate::faults::effect::Effect;
use crate::faults::injection::{Inject, Injected, Injection, InjectionContext};
use crate::faults::operator::OperatorActions;
use crate::faults::system::TestedSystem;

/// How long to repeat a request. etcd, for one, adds no member while a node was seen to be away in
/// the last five seconds, and an election of NATS alone takes up to nine.
const RETRY_LIMIT: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(200);

/// The response of the system, or why it has not changed its members.
type Response = Result<String, String>;

/// A node that was killed and is being removed.
struct ReplacedNode {
    node: String,
    ended: Ended,
    /// Where the node's old data was moved, or why that failed.
    aside: Result<String, String>,
    operator: MemberOperator,
    removal: AbortOnDropHandle<Response>,
    /// The response to the removal, once it was awaited.
    removed: Option<Response>,
    /// None until the node was added again, and if the run ends without it.
    added: Option<Response>,
}

#[async_trait]
impl Inject for Replace {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let system = context.system.system.clone();
        let voters = context.system.layout.voters();
        let (cluster, names, roles) = context.resolve(&self.node)?;
        let [node] = names.as_slice() else { bail!("one node is meant") };
        cluster.ensure_up(&names)?;
        let ended = cluster.kill(node).await?;
        let aside = cluster.set_data_aside(node).map_err(|error| format!("{error:#}"));

        // The removal may take many seconds, so it runs in a task. The heal awaits it.
        let others = voters.into_iter().filter(|name| name != node).collect();
        let operator = MemberOperator { system, node: node.clone(), others };
        let remover = operator.clone();
        let task =
            tokio::spawn(async move { remover.request_with_retries(MemberChange::Remove).await });
        let removal = AbortOnDropHandle::new(task);

        let node = node.clone();
        let action = format!("kill and remove {}", roles.describe(&node));
        let replaced =
            ReplacedNode { node, ended, aside, operator, removal, removed: None, added: None };
        Ok(Injection::on_nodes(action, vec![replaced.line()], replaced))
    }
}

impl ReplacedNode {
    /// Waits until the node is removed.
    async fn removed(&mut self) -> Response {
        if let Some(response) = &self.removed {
            return response.clone();
        }
        let response = (&mut self.removal).await.unwrap_or_else(|error| Err(error.to_string()));
        self.removed.insert(response).clone()
    }

    fn line(&self) -> NodeLine {
        let mut line = exit_line(&self.node, &self.ended);
        match &self.aside {
            Ok(aside) => line = line.aside(aside),
            Err(why) => line = line.error(why),
        }
        line
    }
}

#[async_trait]
impl Injected for ReplacedNode {
    fn must_ask(&self, run_is_over: bool) -> bool {
        !run_is_over
    }

    /// Waits until the node is removed, and has it added again.
    async fn ask(&mut self, _operator: &OperatorActions) {
        self.added = Some(match self.removed().await {
            Ok(_) => self.operator.request_with_retries(MemberChange::Add).await,
            // With an empty disk it must not rejoin as the member that it was.
            Err(_) => Err("it is still a member".into()),
        });
    }

    /// Starts the node as a new member.
    async fn heal(mut self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let cluster = &mut system.cluster;
        let removed = self.removed().await;
        let Self { node, ended: Ended { pid, status }, aside, .. } = &*self;
        let mut report = Report::new();
        report.effective = is_wanted(EndedBy::Kill, status) && aside.is_ok() && removed.is_ok();
        let mut line = self.line();
        let (Ok(response) | Err(response)) = &removed;
        line = line.detail("removed", response);
        let mut done = format!("pid {pid} killed ({status})");
        match &removed {
            Ok(_) => done += " and removed",
            Err(why) => done += &format!(", not removed ({why})"),
        }
        match &self.added {
            Some(Ok(response)) => {
                line = line.detail("added", response);
                cluster.set_joining(node);
                report.bring_back(cluster, node, format!("{done}, added again"), line).await;
            }
            Some(Err(why)) => {
                report.healed = false;
                report.words.push(format!("{done}, not added again: {why}"));
                report.nodes.push(line);
            }
            None => {
                report.words.push(format!("{done}, permanently"));
                report.nodes.push(line);
            }
        }
        report.effect()
    }
}

/// Has the other nodes change the membership of one.
#[derive(Clone)]
struct MemberOperator {
    system: Arc<dyn System>,
    node: String,
    others: Vec<String>,
}

impl MemberOperator {
    /// Asks one node after the other until one has made the change.
    async fn request_with_retries(&self, change: MemberChange) -> Response {
        let deadline = Instant::now() + RETRY_LIMIT;
        let mut last_error = String::new();
        for through in self.others.iter().cycle() {
            match self.system.change_member(change, &self.node, through).await {
                Ok(response) => return Ok(format!("{through}: {response}")),
                Err(why) => last_error = format!("{through}: {why}"),
            }
            if Instant::now() + PAUSE >= deadline {
                break;
            }
            tokio::time::sleep(PAUSE).await;
        }
        Err(last_error)
    }
}
