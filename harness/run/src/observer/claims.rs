//! Decides which claims to lead are news, and records those as the lines `leader` of the history.
//!
//! For example, n1 logs `now leading` every second. That is one line, until another node has led.
//! Claims from logs and from polls both come here, so the history has one source of leadership.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use checker::nemesis::NodeLine;
use faultline_base::recorder::{Line, Recorder};
use faultline_systems::LeaderClaim;
use tokio::sync::mpsc::UnboundedReceiver;

/// How many elections of one process are recorded from its log. A correct one wins few.
const LOGGED_MAX: u64 = 1_000;

/// The claims of a run.
#[derive(Debug)]
pub(super) struct Claims {
    recorder: Arc<Recorder>,
    recorded: Mutex<Recorded>,
}

#[derive(Debug, Default)]
struct Recorded {
    last_leader: Option<String>,
    /// A response can overtake a log line, so each source of each node has its own order.
    by_source: BTreeMap<(String, Option<&'static str>), Latest>,
}

#[derive(Debug)]
struct Latest {
    claim: LeaderClaim,
    /// How many claims its process has had recorded.
    count: u64,
}

impl Claims {
    pub(super) fn new(recorder: Arc<Recorder>) -> Self {
        Self { recorder, recorded: Mutex::default() }
    }

    /// Notes the claims in the logs, until the system is gone.
    pub(super) async fn follow(self: Arc<Self>, mut logged: UnboundedReceiver<LeaderClaim>) {
        while let Some(claim) = logged.recv().await {
            self.note(claim, Leadership::MayContinue);
        }
    }

    /// Records a claim, unless it only repeats the last one.
    pub(super) fn note(&self, claim: LeaderClaim, leadership: Leadership) {
        let mut recorded = self.recorded.lock().expect("no thread panics while it holds claims");
        let source = (claim.node.clone(), claim.source);
        let mut count = 1;
        if let Some(latest) = recorded.by_source.get(&source)
            && latest.claim.started == claim.started
        {
            let is_news = match (claim.term, leadership) {
                (Some(_), _) => claim.term != latest.claim.term,
                (None, Leadership::Begins) => true,
                (None, Leadership::Continues) => false,
                (None, Leadership::MayContinue) => {
                    recorded.last_leader.as_ref() != Some(&claim.node)
                }
            };
            let is_flood = leadership == Leadership::MayContinue && latest.count >= LOGGED_MAX;
            if !is_news || is_flood {
                return;
            }
            count += latest.count;
        }
        self.recorder.record(line(&claim));
        recorded.last_leader = Some(claim.node.clone());
        recorded.by_source.insert(source, Latest { claim, count });
    }
}

/// What is known of a claim without a term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Leadership {
    /// Polls show that the node has become the leader.
    Begins,
    /// They show that it has led since its last claim.
    Continues,
    /// A log does not say whether its line is an election or a heartbeat. It is an election if
    /// another node has led since the last one.
    MayContinue,
}

fn line(claim: &LeaderClaim) -> Line {
    let mut value = NodeLine::default();
    if let Some(term) = claim.term {
        value = value.detail("term", term);
    }
    if let Some(source) = claim.source {
        value = value.detail("source", source);
    }
    if let Some(started) = claim.started {
        value = value.started_ns(started);
    }
    Line { node: Some(claim.node.clone()), ..Line::nemesis("leader", value.into()) }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use checker::history::History;

    use super::*;

    /// Each line has a node, its term and the second of its start. Returns the recorded nodes.
    fn recorded(lines: &[(&str, Option<u64>, u64)]) -> String {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("history.jsonl");
        let recorder = Arc::new(Recorder::create(&path).unwrap());
        let claims = Claims::new(recorder.clone());
        for (node, term, started) in lines.iter().copied() {
            let started = Some(Duration::from_secs(started));
            let claim = LeaderClaim { node: node.into(), term, source: Some("log"), started };
            claims.note(claim, Leadership::MayContinue);
        }
        recorder.finish();
        let history = History::read(&path).unwrap();
        Vec::from_iter(history.nemesis().iter().filter_map(|line| line.node.clone())).join(" ")
    }

    #[test]
    fn node_without_terms_is_recorded_each_time_that_it_takes_over() {
        let n1 = ("n1", None, 0);
        let n2 = ("n2", None, 0);
        assert_eq!(recorded(&[n1, n1, n2, n2, n1, n1, n2]), "n1 n2 n1 n2");
        assert_eq!(recorded(&[n1, ("n1", None, 9)]), "n1 n1", "it has restarted");
        let heartbeats = [vec![n1; 2 * LOGGED_MAX as usize], vec![n2, n1]].concat();
        assert_eq!(recorded(&heartbeats), "n1 n2 n1");
    }

    #[test]
    fn deposed_leader_that_repeats_its_term_is_no_news() {
        let old = ("n1", Some(1), 0);
        let new = ("n2", Some(2), 0);
        assert_eq!(recorded(&[old, new, old, new, ("n1", Some(3), 0), old]), "n1 n2 n1 n1");
    }
}
