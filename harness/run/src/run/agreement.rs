//! Records what the replicas hold in the end, for the checks `state-digests` and `members-agree`.

use std::time::Duration;

use checker::history::Access;
use checker::run_checks::members_agree::{self, Lists};
use checker::run_checks::state_digests::APPLIED_INDEX;
use faultline_base::recorder::Line;
use faultline_base::sanitize::shortened;
use faultline_spec::workload::Workload;
use faultline_systems::StateDigest;
use faultline_systems::system_file::file::SystemFile;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::limits::catch_up_limit;
use super::test_bed::TestBed;
use crate::faults::{DIGEST_LIMIT, Digests, Replicas};

/// The pause between two rounds of requests.
const PAUSE: Duration = Duration::from_millis(200);
/// The most characters of an error that are recorded.
const ERROR_CHARS_MAX: usize = 200;

impl TestBed {
    pub(super) fn replicas(&self, workload: &Workload) -> Replicas {
        Replicas::new(workload, self.system.clone(), self.membership.clone())
    }

    /// Returns the digest of a node before clients begin, if their writes must change it.
    pub(super) async fn first_digest(&self, workload: &Workload) -> Option<StateDigest> {
        let file = SystemFile::of(&workload.system).filter(|file| file.has_digest_probe())?;
        let node = self.names.iter().find(|node| file.has_digest(node))?;
        if workload.workload.kind.profile().keeps_writes {
            self.system.monitor(node).digest(DIGEST_LIMIT).await.ok()
        } else {
            None
        }
    }

    /// Waits until all nodes have the same digest and list the same members, because replicas may
    /// be a little behind. Records their last responses.
    pub(super) async fn record_agreement(
        &mut self,
        workload: &Workload,
        first: Option<&StateDigest>,
        stop: &CancellationToken,
    ) {
        let replicas = self.replicas(workload);
        let (mut digests, mut lists) = self.ask(&replicas).await;
        // Others may differ for as long as a fault touches them.
        let untouched = self.injector.untouched_majority();
        if !are_equal(&digests, &untouched) {
            self.record_indexes(&digests);
        }

        // The limits begin only now, so that a replica that stands still does so for all of them.
        // Replicas that have stopped the rules have had a part of their time.
        let time_used = self.clients.steering.time_paused();
        let began = self.recorder.now().saturating_sub(time_used);
        let deadline =
            self.recorder.slow.deadline(catch_up_limit(workload).saturating_sub(time_used));
        let mut stall = workload.expect.stall_limit.map(|limit| self.recorder.slow.deadline(limit));
        let has_short_stall_limit = workload.expect.stall_limit < Some(catch_up_limit(workload));

        // `stall` becomes None once its limit has passed, so that it acts only once.
        while !are_equal(&digests, &untouched) || !are_as_expected(&lists) {
            let is_due = stall.as_ref().is_some_and(|stall| stall.has_passed());
            if is_due && !deadline.has_passed() {
                stall = None;
                self.record_lagging_nodes().await;
            }
            let has_stalled = workload.expect.stall_limit.is_some() && stall.is_none();
            if has_stalled && have_one_index(&digests) && are_as_expected(&lists) {
                break; // No node has anything left to catch up with.
            }
            let gives_up =
                has_short_stall_limit && self.has_stalled_node(workload) && are_as_expected(&lists);
            if stop.is_cancelled() || gives_up {
                return; // Nodes have not had their time, so a difference proves nothing.
            }
            if deadline.has_passed() {
                self.record_lagging_nodes().await;
                break;
            }
            if self.injector.while_alive(tokio::time::sleep(PAUSE)).await.is_none() {
                break;
            }
            (digests, lists) = self.ask(&replicas).await;
        }

        if !lists.nodes.is_empty() {
            lists.waited_ns = (self.recorder.now() - began).as_nanos() as u64;
            self.recorder.record(Line::nemesis(members_agree::LINE, json!(lists)));
        }
        let doubt = self.why_no_digests(&digests, first);
        for (node, digest) in digests {
            let line = Line::nemesis("state-digest", line_value(digest, doubt));
            self.recorder.record(Line { node: Some(node), ..line });
        }
    }

    /// Records where the replicas are as the wait begins, to show later which have stood still.
    fn record_indexes(&self, digests: &Digests) {
        for (node, digest) in digests {
            if let Ok(StateDigest { index: Some(index), .. }) = digest {
                let line = Line::nemesis(APPLIED_INDEX, json!({ "applied": index }));
                self.recorder.record(Line { node: Some(node.clone()), ..line });
            }
        }
    }

    /// Returns why the responses say nothing about the state, if so: for example, all are 404.
    fn why_no_digests(&self, digests: &Digests, first: Option<&StateDigest>) -> Option<&str> {
        let all = |is_such: &dyn Fn(&StateDigest) -> bool| {
            digests.iter().all(|(_, digest)| digest.as_ref().is_ok_and(is_such))
        };
        let counts = self.recorder.counts();
        let has_writes =
            counts.iter().any(|(f, counts)| Access::of(f).may_write() && counts.ok > 0);
        if all(&|digest| digest.is_not_found) {
            Some("every node responds with status 404")
        } else if has_writes && all(&|digest| first.is_some_and(|it| it.value == digest.value)) {
            Some("the response is the same as before the first write")
        } else {
            None
        }
    }

    /// Asks the nodes that run. A list counts only from one that no fault touches.
    async fn ask(&mut self, replicas: &Replicas) -> (Digests, Lists) {
        self.injector.note_conditions();
        let running = self.injector.cluster().running();
        let mut expected = self.injector.expected_nodes();
        expected.retain(|node| running.contains(node));
        let lists = replicas.lists(&expected).await;
        (replicas.digests(&self.injector.connected_majority()).await, lists)
    }
}

/// Whether the digests of these nodes are equal, if the system has any.
fn are_equal(digests: &Digests, nodes: &[String]) -> bool {
    let mut of_nodes = digests.iter().filter(|(node, _)| nodes.contains(node));
    let first = of_nodes.next().and_then(|(_, digest)| digest.as_ref().ok());
    digests.is_empty()
        || first.is_some() && of_nodes.all(|(_, digest)| digest.as_ref().ok() == first)
}

fn are_as_expected(lists: &Lists) -> bool {
    lists.nodes.is_empty() || lists.are_as_expected()
}

/// Whether all nodes report the same applied index.
fn have_one_index(digests: &Digests) -> bool {
    let mut indexes = digests.iter().map(|(_, digest)| digest.as_ref().ok()?.index);
    let first = indexes.next().flatten();
    first.is_some() && indexes.all(|index| index == first)
}

/// Builds the history's value for a digest. With a `doubt`, the digest is recorded as an error.
fn line_value(digest: Result<StateDigest, String>, doubt: Option<&str>) -> Value {
    let error = match (digest, doubt) {
        (Ok(StateDigest { value, index: None, .. }), None) => return json!({ "digest": value }),
        (Ok(StateDigest { value, index, .. }), None) => {
            return json!({ "digest": value, "applied": index });
        }
        (Ok(digest), Some(doubt)) => format!("{doubt}: {}", digest.value),
        (Err(error), _) => error,
    };
    json!({ "error": shortened(&error, ERROR_CHARS_MAX) })
}
