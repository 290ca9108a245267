//! Records how far the log of each member goes in the end, for the check `convergence`.

use std::collections::BTreeMap;
use std::time::Duration;

use faultline_base::recorder::{Line, Recorder};
use faultline_systems::{LogEnds, Status, System};
use serde_json::{Value, json};

/// How long a node may take to respond, and the pause between two rounds of requests.
const STATUS_LIMIT: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(20);

/// Polls the nodes until every member has committed the whole log, at most for `limit`, and records
/// the last responses. Only the reference node reports how far its log goes.
///
/// It waits only for the `untouched` nodes, which no active fault affects. `is_checked` says
/// whether a member that is still behind is a violation: other programs may need longer.
pub(super) async fn record_log_positions(
    system: &dyn System,
    nodes: &[String],
    untouched: &[String],
    recorder: &Recorder,
    limit: Duration,
    is_checked: bool,
) {
    let mut monitors: BTreeMap<_, _> =
        nodes.iter().map(|node| (node, system.monitor(node))).collect();
    let began = recorder.now();
    loop {
        let mut logs = Logs::default();
        for (node, monitor) in &mut monitors {
            logs.add(node, monitor.status(STATUS_LIMIT).await);
        }
        let waited = recorder.now() - began;
        if logs.have_committed_all(untouched) || waited >= limit {
            if logs.are_reported() {
                let mut value = logs.value(waited);
                if !is_checked {
                    value["judged"] = false.into();
                }
                recorder.record(Line::nemesis("logs", value));
            }
            return;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// The responses of all nodes.
#[derive(Default)]
struct Logs {
    nodes: BTreeMap<String, Option<Status>>,
}

impl Logs {
    fn add(&mut self, node: &str, status: Option<Status>) {
        self.nodes.insert(node.to_string(), status);
    }

    /// Whether any node has reported how far its log goes.
    fn are_reported(&self) -> bool {
        self.nodes.values().flatten().any(|status| status.log.is_some())
    }

    /// The leader of the highest term.
    fn leader(&self) -> Option<(&String, &Status)> {
        let statuses =
            self.nodes.iter().filter_map(|(node, status)| Some((node, status.as_ref()?)));
        statuses.filter(|(_, status)| status.leads).max_by_key(|(_, status)| status.term)
    }

    /// The logs of the members, as far as the leader reports who they are.
    fn of_members(&self) -> impl Iterator<Item = (&String, Option<LogEnds>)> {
        let members = self.leader().and_then(|(_, leader)| leader.members.as_ref());
        let is_member = move |node: &str| members.is_none_or(|members| members.contains(node));
        let nodes = self.nodes.iter().filter(move |(node, _)| is_member(node));
        nodes.map(|(node, status)| (node, status.as_ref().and_then(|status| status.log)))
    }

    /// Whether these nodes have committed the whole log, as far as they are members.
    fn have_committed_all(&self, nodes: &[String]) -> bool {
        let Some(leader_log) = self.leader().and_then(|(_, leader)| leader.log) else {
            return false;
        };
        let committed = LogEnds { last: leader_log.last, commit: leader_log.last };
        self.of_members().all(|(node, log)| log == Some(committed) || !nodes.contains(node))
    }

    fn value(&self, waited: Duration) -> Value {
        let ends = |log: LogEnds| json!({ "last": log.last, "commit": log.commit });
        let nodes: BTreeMap<_, _> =
            self.of_members().map(|(node, log)| (node, log.map(ends))).collect();
        let leader = self.leader().map(|(node, _)| node);
        json!({ "leader": leader, "nodes": nodes, "waited_ns": waited.as_nanos() as u64 })
    }
}

#[cfg(test)]
mod tests {
    use faultline_systems::Members;

    use super::*;

    fn status(leads: bool, last: u64, commit: u64) -> Option<Status> {
        let voters = vec!["n1".into(), "n2".into()];
        let members = Some(Members { voters, ..Members::default() });
        let log = Some(LogEnds { last, commit });
        Some(Status { term: Some(3), leads, log, members, ..Status::default() })
    }

    #[test]
    fn members_are_whole_when_all_have_committed_the_leaders_log() {
        let mut logs = Logs::default();
        logs.add("n1", status(true, 9, 9));
        logs.add("n2", status(false, 9, 9));
        logs.add("n3", status(false, 4, 4)); // Removed.
        let all = ["n1".to_string(), "n2".to_string(), "n3".to_string()];
        assert!(logs.have_committed_all(&all));
        logs.add("n2", status(false, 9, 8));
        assert!(!logs.have_committed_all(&all) && logs.have_committed_all(&all[..1]));
        let value = logs.value(Duration::from_nanos(5));
        let nodes = json!({ "n1": { "last": 9, "commit": 9 }, "n2": { "last": 9, "commit": 8 } });
        assert_eq!(value, json!({ "leader": "n1", "nodes": nodes, "waited_ns": 5 }));
        logs.add("n2", None);
        assert!(!logs.have_committed_all(&all));
    }

    #[test]
    fn without_a_leader_no_log_is_whole() {
        let mut logs = Logs::default();
        logs.add("n1", status(false, 9, 9));
        assert!(!logs.have_committed_all(&[]) && logs.are_reported());
        logs.add("n1", None);
        assert!(!logs.are_reported());
    }
}
