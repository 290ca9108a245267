//! Records which members each node lists in the end, for the check `members-agree`.

use std::collections::BTreeSet;
use std::time::Duration;

use checker::run_checks::members_agree::{LINE, List, Lists};
use faultline_base::recorder::Line;
use faultline_spec::workload::Workload;
use faultline_systems::system_file::file::SystemFile;
use serde_json::json;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::limits::catch_up_limit;
use super::test_bed::TestBed;
use crate::faults::lists_of;

/// The pause between two rounds of requests.
const PAUSE: Duration = Duration::from_millis(200);

impl TestBed {
    /// Waits until the members agree on who they are, if an operator has changed that.
    pub(super) async fn record_members(&mut self, workload: &Workload, stop: &CancellationToken) {
        let rules = SystemFile::of(&workload.system).and_then(SystemFile::members);
        if !self.membership.has_changed() || rules.is_some_and(|rules| !rules.has_list()) {
            return;
        }
        let began = self.recorder.now();
        let deadline = self.recorder.slow.deadline(catch_up_limit(workload));
        loop {
            let lists = self.lists_of_members(self.recorder.now() - began).await;
            if lists.nodes.is_empty() || stop.is_cancelled() {
                return;
            }
            if lists.are_as_expected() || deadline.has_passed() {
                self.recorder.record(Line::nemesis(LINE, json!(lists)));
                return;
            }
            if self.injector.while_alive(sleep(PAUSE)).await.is_none() {
                return;
            }
        }
    }

    /// Asks the members that run, and that no fault touches.
    async fn lists_of_members(&mut self, waited: Duration) -> Lists {
        self.injector.note_conditions();
        let expected = BTreeSet::from_iter(self.membership.layout().listed());
        let running = self.injector.cluster().running();
        let mut asked = self.injector.expected_nodes();
        asked.retain(|node| expected.contains(node) && running.contains(node));

        let mut lists = Lists { expected, waited_ns: waited.as_nanos() as u64, ..Lists::default() };
        for (node, members) in lists_of(&self.system, &asked).await {
            let list = members.ok().map(|members| List {
                voters: members.voters.into_iter().chain(members.outgoing).collect(),
                learners: members.learners.into_iter().collect(),
            });
            lists.nodes.insert(node, list);
        }
        lists
    }
}
