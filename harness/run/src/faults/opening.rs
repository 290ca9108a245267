//! What the run of a guarantee does before its first rule: it writes old data, and calls the hooks.
//!
//! For example, a hook compacts the log. The faults then meet data that exists only in a snapshot.

use std::sync::Arc;

use checker::nemesis::{FaultLine, Note};
use checker::timeline::demands::OldData;
use faultline_base::recorder::Line;
use faultline_spec::workload::{Fault, Hook, RuleStep, Target, Workload};
use faultline_systems::system_file::file::SystemFile;

use super::occurrence::OccurrenceTask;
use super::proof::Proof;
use super::requests::Requests;
use crate::clients::ClientPool;

pub(crate) struct Opening {
    pub(crate) workload: Workload,
    pub(crate) clients: Arc<ClientPool>,
    pub(crate) requests: Arc<Requests>,
}

impl Opening {
    /// Returns whether the cluster has served, so that the rule of the task may have its turn.
    pub(super) async fn play(self, proof: &Proof, task: &OccurrenceTask) -> bool {
        let OccurrenceTask { events, rule, .. } = task;
        if let OldData::InNewKeys { .. } = self.workload.old_data() {
            if !proof.serves(events, *rule).await {
                return false;
            }
            self.clients.write_old_data(&self.workload).await;
            events.recorder.record(Line::note(Note::FirstWritesEnded, FaultLine::default()));
        }

        if self.has_hooks_to_call() {
            if !proof.has_recovered(events, *rule).await {
                return false;
            }
            self.call_hooks().await;
        }
        true
    }

    /// A guarantee that calls the hooks itself may first need data that is only in the log.
    fn has_hooks_to_call(&self) -> bool {
        let rules = self.workload.faults.iter().filter(|rule| rule.guarantee.is_some());
        let calls_them_itself = rules.flat_map(|rule| &rule.steps).any(RuleStep::runs_each_hook);
        let file = SystemFile::of(&self.workload.system);
        !calls_them_itself && file.is_some_and(|file| !file.maintenance_hooks().is_empty())
    }

    async fn call_hooks(&self) {
        let each = Fault::Hook(Hook { name: "*".into(), node: Target::All });
        match self.requests.begin(each, false).await {
            Some(Ok(fault)) => drop(self.requests.end(fault.id).await),
            Some(Err(why)) => self.clients.recorder.record_problem(&format!(
                "a gate calls each hook once, and one failed on every node ({why}): to leave it \
                 out, list it under `search.skip` in the system file"
            )),
            None => {}
        }
    }
}
