//! Handles nodes that exit although the harness did not end them.
//!
//! A fault of the disk may end a node on purpose, at once or later. While the fault is active, it
//! reports that and starts the node again when it ends. Nodes that end later are started here.

use std::pin::pin;
use std::time::Duration;

use checker::nemesis::{FaultLine, NodeLine, Note, ProcessEnd};
use faultline_base::recorder::Line;

use super::injection::Threat;
use super::injector::FaultInjector;
use crate::cluster::Exit;

/// How often to look whether a starting node is ready. It is shorter than the pauses of callers.
const START_LOOK: Duration = Duration::from_millis(10);

impl FaultInjector {
    /// Records all deaths so far.
    pub(crate) fn note_deaths(&mut self) {
        while let Ok(exit) = self.exits.try_recv() {
            self.note_death(&exit);
        }
    }

    /// Records all deaths so far, and restarts the nodes that ended of a fault that was over.
    pub(crate) async fn restart_late_deaths(&mut self) {
        self.note_deaths();
        self.restart_ended_late().await;
    }

    /// Does something, and meanwhile records each death when it happens.
    pub(crate) async fn noting_deaths<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            if let Some(done) = self.until_death(&mut work).await {
                return done;
            }
        }
    }

    /// Waits for something unless the cluster dies. Meanwhile it records deaths, and restarts the
    /// nodes that ended of a fault that was over.
    pub(crate) async fn while_alive<T>(&mut self, wait: impl Future<Output = T>) -> Option<T> {
        let mut wait = pin!(wait);
        while !self.is_dead() {
            if let Some(done) = self.until_death(&mut wait).await {
                return Some(done);
            }
            self.restart_ended_late().await;
        }
        None
    }

    /// Whether the last node has died, and none will be restarted.
    pub(crate) fn is_dead(&self) -> bool {
        let may_return =
            !self.ended_late.is_empty() || !self.restarts.is_empty() || self.has_operator();
        let cluster = &self.system.cluster;
        let has_process = self.system.layout().nodes.iter().any(|node| cluster.pid(node).is_ok());
        self.has_death && !may_return && !has_process && cluster.running().is_empty()
    }

    /// Waits for something, or handles the next death or restart and returns None. Meanwhile it
    /// records when the nodes that were starting at the heal are ready.
    pub(crate) async fn until_death<T>(&mut self, work: impl Future<Output = T>) -> Option<T> {
        let mut work = pin!(work);
        loop {
            let is_starting = self.conditions.get("starting").is_some();
            tokio::select! {
                biased; // A simulation has to repeat itself.
                Some(exit) = self.exits.recv() => {
                    self.note_death(&exit);
                    return None;
                }
                Some(exit) = self.restarts.next() => {
                    self.restart_by_policy(exit).await;
                    return None;
                }
                () = tokio::time::sleep(START_LOOK), if is_starting => self.note_conditions(),
                done = &mut work => return Some(done),
            }
        }
    }

    /// Records the death of a node, unless an active fault explains it: that reports it when it
    /// ends.
    pub(super) fn note_death(&mut self, exit: &Exit) {
        if self.active.iter_mut().any(|active| active.injected.takes_over(exit)) {
            self.system.cluster.died(exit);
            return self.note_conditions();
        }

        let exit = &Exit { is_supervised: self.system.cluster.is_supervised(exit), ..exit.clone() };
        let restarts = self.system.cluster.restarts_after(exit);

        // A node restarts as a whole, so a sidecar that has to restart takes it down.
        let of_node = self.system.cluster.as_exit_of_node(exit);
        let is_explained = self.is_explained(of_node.as_ref().unwrap_or(exit));
        let must_restart =
            |it: &Exit| is_explained || restarts || self.system.cluster.had_errors(it.pid);
        let of_node = of_node.filter(must_restart);
        let exit = of_node.as_ref().unwrap_or(exit);

        let node = exit.sidecar_of.as_ref().unwrap_or(&exit.node);
        self.system.cluster.note_interrupted_call(node, &exit.output.lines);
        let was_up = self.system.cluster.died(exit);
        if !is_explained {
            self.note_unexplained_exit(exit, was_up, restarts);
        }
        self.note_conditions();
    }

    /// Records an exit that no active fault explains, and decides who starts the node again.
    /// `restarts` says whether its restart policy does.
    fn note_unexplained_exit(&mut self, exit: &Exit, was_up: bool, restarts: bool) {
        let value = NodeLine::default().pid(exit.pid).incarnation(exit.incarnation);
        let value = exit.add_to(value);
        let needs_operator = self.leave_to_operator(exit);
        let note =
            if needs_operator || exit.is_supervised { Note::NodeExited } else { Note::NodeDied };
        self.has_death = true;
        let line = Line::note(note, value);
        self.system.recorder.record(Line { node: Some(exit.node.clone()), ..line });

        if restarts && !needs_operator {
            self.schedule_restart(exit);
        }

        let stays_down = was_up && !restarts;
        if self.is_of_earlier_fault(exit) {
            // If a kill has come in between, its end starts the node.
            if stays_down {
                self.ended_late.push(exit.clone());
            }
        } else if !exit.is_supervised && !self.has_operator() {
            self.has_lost_node.cancel();
            if stays_down {
                self.lost.send_modify(|lost| lost.push(exit.node.clone()));
            }
        }
    }

    /// Notes that a node did not start at the end of a fault. It is lost, unless an operator, its
    /// restart policy or the end of a disk fault may start it again.
    pub(super) fn note_failed_start(&mut self, node: &str) {
        self.has_death = true;
        let has_broken_disk =
            self.active.iter().any(|it| it.injected.threat() == Threat::BrokenDisk);
        let may_return = self.has_operator() || !self.restarts.is_empty() || has_broken_disk;
        if !may_return && self.system.cluster.pid(node).is_err() {
            self.has_lost_node.cancel();
            self.lost.send_modify(|lost| lost.push(node.into()));
        }
    }

    /// Whether a node has ended because of errors that it had during a fault that is over. Only
    /// the reference node guarantees an exit status for that.
    fn is_of_earlier_fault(&self, exit: &Exit) -> bool {
        let follows_contract = self.system.system.follows_node_contract();
        let may_have_given_up = exit.status == ProcessEnd::COULD_NOT_GO_ON || !follows_contract;
        may_have_given_up && self.system.cluster.had_errors(exit.pid)
    }

    /// Whether an active fault explains an exit. The fault remembers that.
    fn is_explained(&mut self, exit: &Exit) -> bool {
        let follows_contract = self.system.system.follows_node_contract();
        let mut suspects: Vec<_> =
            self.active.iter_mut().map(|active| &mut active.injected).collect();
        // Ask faults with disk errors first: they are a likelier cause than a slow or full disk.
        suspects.sort_by_key(|suspect| suspect.threat() != Threat::BrokenDisk);
        suspects.into_iter().any(|suspect| suspect.explains(exit, follows_contract))
    }

    /// Starts the nodes again that ended because of a fault that was over.
    pub(super) async fn restart_ended_late(&mut self) {
        for exit in std::mem::take(&mut self.ended_late) {
            if !self.system.cluster.stays_down(&exit.node) {
                // Another fault may have started it meanwhile.
                let _ = self.restart_after(&exit).await;
            }
        }
    }

    /// Starts a node again, and records the result.
    pub(super) async fn restart_after(&mut self, exit: &Exit) -> anyhow::Result<()> {
        let line = NodeLine::new(&exit.node).pid(exit.pid);
        let started = self.system.cluster.restart(&exit.node).await;
        let line = match &started {
            Ok((pid, incarnation)) => line.new_pid(*pid).incarnation(*incarnation),
            Err(error) => line.error(&format!("{error:#}")),
        };
        let line = Line::note(Note::NodeRestarted, FaultLine::default().nodes(vec![line]));
        self.system.recorder.record(line);
        self.note_conditions();
        started.map(drop)
    }
}
