//! Replaces a broken machine as an operator does: the node is killed and removed from the members,
//! and later joins again with an empty disk.
//!
//! Evidence: the wait status, the new location of the data, and the responses of the system.

use anyhow::bail;
use async_trait::async_trait;
use checker::nemesis::NodeLine;
use faultline_spec::workload::fault::{EndedBy, Replace, ReturnAddress};
use tokio_util::task::AbortOnDropHandle;

use super::report::{Report, exit_line, is_wanted};
use crate::cluster::Ended;
use crate::faults::effect::Effect;
use crate::faults::injection::{Inject, Injected, Injection, InjectionContext};
use crate::faults::members::FileOperator;
use crate::faults::operator::OperatorActions;
use crate::faults::system::TestedSystem;

const NO_MEMBERS: &str = "the system file has no `members`";

/// The response of the system, or why it has not changed its members.
type Response = Result<String, String>;

/// A node that was killed and is being removed.
struct ReplacedNode {
    node: String,
    /// It changes only after the removal, because a system may know its members by address.
    address: ReturnAddress,
    ended: Ended,
    /// Where the node's old data was moved, or why that failed.
    aside: Result<String, String>,
    removal: AbortOnDropHandle<Response>,
    /// The response to the removal, once it was awaited.
    removed: Option<Response>,
    /// None until the node was added again, and if the run ends without it.
    added: Option<Response>,
}

#[async_trait]
impl Inject for Replace {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let operator = context.system.operator.clone();
        let (cluster, names, roles) = context.resolve(&self.node)?;
        let [node] = names.as_slice() else { bail!("one node is meant") };
        cluster.ensure_up(&names)?;
        let ended = cluster.kill(node).await?;
        let aside = cluster.set_data_aside(node).map_err(|error| format!("{error:#}"));

        // The removal may take many seconds, so it runs in a task. The heal awaits it.
        let removal = AbortOnDropHandle::new(tokio::spawn(remove(operator, node.clone())));

        let node = node.clone();
        let action = format!("kill and remove {}", roles.describe(&node));
        let replaced = ReplacedNode {
            node,
            address: self.address,
            ended,
            aside,
            removal,
            removed: None,
            added: None,
        };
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
    async fn ask(&mut self, operator: &OperatorActions) {
        self.added = Some(match self.removed().await {
            Ok(_) => add(operator, &self.node, self.address).await,
            // With an empty disk it must not rejoin as the member that it was.
            Err(_) => Err("it is still a member".into()),
        });
    }

    async fn heal(mut self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let cluster = &system.cluster;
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
                done += ", added again";
                if let Ok(pid) = cluster.pid(node) {
                    done += &format!(", back as pid {pid}");
                    line = line.new_pid(pid).incarnation(cluster.incarnation(node));
                }
                report.words.push(done);
                report.nodes.push(line);
            }
            Some(Err(why)) => {
                report.effective = false;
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

async fn remove(actions: OperatorActions, node: String) -> Response {
    let operator = FileOperator::new(&actions).ok_or(NO_MEMBERS)?;
    operator.remove(&node).await.map_err(|why| format!("{why:#}"))
}

async fn add(actions: &OperatorActions, node: &str, address: ReturnAddress) -> Response {
    let operator = FileOperator::new(actions).ok_or(NO_MEMBERS)?;
    operator.add(node, address).await.map_err(|why| format!("{why:#}"))
}
