//! Empties and starts the nodes that an operator adds to the members.
//!
//! Such a node may exit until the cluster accepts it, for example during a partition. It is then
//! started again. A crash is a violation as ever.

use checker::nemesis::{FaultLine, NodeLine, Note};
use faultline_base::recorder::Line;
use faultline_spec::workload::fault::ReturnAddress;
use faultline_systems::Refusal;

use super::injector::FaultInjector;
use super::members::{JoinRequest, JoinResult, JoinStep};
use crate::cluster::RESTART_DELAY;

impl FaultInjector {
    pub(super) async fn help_to_join(&mut self, request: JoinRequest) {
        let JoinRequest { step, node, reply } = request;
        let result = self.take_join_step(step, &node).await;
        self.note_conditions();
        let _ = reply.send(result);
    }

    async fn take_join_step(&mut self, step: JoinStep, node: &String) -> JoinResult {
        self.note_deaths();
        if self.system.cluster.is_over() {
            return Err(Refusal::Declined("the run is over".into()));
        }
        // That fault would not find the process that it has to heal.
        if self.active.iter().any(|active| active.damage.down.contains(node)) {
            return Err(Refusal::NotNow(format!("another fault holds {node}")));
        }
        if let JoinStep::Wipe(address) = step {
            return self.wipe_for_join(node, address).await.map_err(declined);
        }

        self.start_joiner(node).await?;
        let cluster = &self.system.cluster;
        let is_ready = cluster.pid(node).is_ok() && !cluster.starting().is_unready(node);
        if is_ready || step == JoinStep::Launch {
            return Ok(());
        }
        Err(Refusal::NotNow(match self.system.system.unready_response(Some(node)) {
            Some(response) if cluster.pid(node).is_ok() => format!("not ready: {response}"),
            _ => format!("{node} exits after each start: {}", cluster.last_words(node)),
        }))
    }

    async fn wipe_for_join(&mut self, node: &str, address: ReturnAddress) -> anyhow::Result<()> {
        let layout = self.system.layout();
        let cluster = &mut self.system.cluster;
        if cluster.pid(node).is_ok() {
            cluster.kill(node).await?;
        }
        if cluster.has_data(node) {
            let line = NodeLine::new(node).incarnation(cluster.incarnation(node));
            let nodes = vec![line.aside(&cluster.set_data_aside(node)?)];
            self.system
                .recorder
                .record(Line::note(Note::NodeWiped, FaultLine::default().nodes(nodes)));
        }
        cluster.set_addresses(&[node.into()], address).await;
        // An operator installs the version that the cluster has by now.
        cluster.set_upgraded(node, layout.members().iter().all(|it| cluster.is_upgraded(it)));
        self.system.membership.begin_join(node);
        Ok(())
    }

    /// Starts a node that is down, unless its last start was only a moment ago.
    async fn start_joiner(&mut self, node: &String) -> Result<(), Refusal> {
        if self.lost.borrow().contains(node) {
            return Err(Refusal::Declined(format!("{node} has crashed")));
        }
        let now = self.system.recorder.now();
        let is_too_soon = self.last_join.is_some_and(|last| now < last + RESTART_DELAY);
        if self.system.cluster.pid(node).is_ok() || is_too_soon {
            return Ok(());
        }

        self.last_join = Some(now);
        let started = self.system.cluster.restart(node).await;
        let (pid, incarnation) = started.map_err(|error| {
            self.system.cluster.report_failed_start(node, &error);
            declined(error)
        })?;
        let nodes = vec![NodeLine::new(node).new_pid(pid).incarnation(incarnation)];
        self.system
            .recorder
            .record(Line::note(Note::NodeRestarted, FaultLine::default().nodes(nodes)));
        Ok(())
    }
}

fn declined(error: anyhow::Error) -> Refusal {
    Refusal::Declined(format!("{error:#}"))
}
