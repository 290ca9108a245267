//! Asks one node for its status, again and again, and records what has changed.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use checker::nemesis::{NodeLine, Note};
use checker::timeline::roles::Role;
use checker::timeline::shard_leaders::ShardLeaders;
use faultline_base::recorder::{Line, Recorder};
use faultline_systems::{LeaderClaim, Monitor, Status};
use serde_json::json;

use super::claims::{Claims, Leadership};
use super::{Board, Bulletin, Leader, Seen, leader};

const POLL_PAUSE: Duration = Duration::from_millis(100);
/// How long to wait for a response. The probes of a system file have their own timeouts.
const POLL_LIMIT: Duration = Duration::from_millis(300);

/// Polls one node.
pub(super) struct Poll {
    pub(super) node: String,
    pub(super) records_roles: bool,
    /// None if the leaders are kept out of the history.
    pub(super) claims: Option<Arc<Claims>>,
    pub(super) monitor: Box<dyn Monitor>,
    pub(super) recorder: Arc<Recorder>,
    pub(super) bulletin: Arc<Bulletin>,
    pub(super) elections: Arc<Elections>,
}

impl Poll {
    pub(super) async fn run(mut self) {
        let mut last_claim = None;
        let mut last_role = None;
        loop {
            let asked = self.recorder.now();
            let poll_requested = self.bulletin.poll_requested.notified();
            let status = self.monitor.status(POLL_LIMIT).await;
            self.note_role(status.as_ref(), &mut last_role);
            self.bulletin.update(|board| {
                self.post(board, asked, status);
                self.note_leaders(board, &mut last_claim);
            });
            let _ = tokio::time::timeout(POLL_PAUSE, poll_requested).await;
        }
    }

    /// Records the role of the node if it has changed. It helps to explain an outage.
    fn note_role(&self, status: Option<&Status>, last_role: &mut Option<Role>) {
        let role = match status {
            None => Role::NoResponse,
            Some(status) if status.leads => Role::Leader,
            Some(status) if status.campaigns => Role::Candidate,
            Some(_) => Role::NotLeader,
        };
        if self.records_roles && last_role.replace(role) != Some(role) {
            let line = Line::note(Note::Role, NodeLine::default().role(role));
            self.recorder.record(Line { node: Some(self.node.clone()), ..line });
        }
    }

    /// Puts the result of a poll on the board. Records the leaders of shards if they have changed.
    fn post(&self, board: &mut Board, asked: Duration, status: Option<Status>) {
        let earlier = board.get(&self.node);
        let mut leads_since = earlier.and_then(|seen| seen.leads_since);
        let mut claimed = earlier.and_then(|seen| seen.claimed);
        match &status {
            Some(status) if status.leads => {
                leads_since = Some(status.leads_since.or(leads_since).unwrap_or(asked));
                claimed = Some(asked);
            }
            Some(_) => {
                leads_since = None;
                claimed = None;
            }
            // A node that does not respond has not reported that it leads no more.
            None => {}
        }
        if self.leads_again(board, status.as_ref()) {
            leads_since = Some(asked);
        }

        let earlier_leaders = self.bulletin.shard_leaders(board);
        board.insert(self.node.clone(), Seen { asked, leads_since, claimed, status });
        if let Some(nodes) = self.bulletin.shard_leaders(board)
            && Some(&nodes) != earlier_leaders.as_ref()
        {
            self.recorder.record(Line::nemesis(ShardLeaders::F, json!(nodes)));
        }
    }

    /// Whether a node without terms claims to lead, and its successor has stepped down. It may
    /// never have denied its own claim, for example because it was dead meanwhile.
    fn leads_again(&self, board: &Board, status: Option<&Status>) -> bool {
        let claims = |status: &Status| status.leads && status.term.is_none();
        let has_stepped_down = |node: String| {
            node != self.node && board.get(&node).is_some_and(|seen| seen.claimed.is_none())
        };
        !self.bulletin.is_sharded
            && status.is_some_and(|it| claims(it) && it.leads_since.is_none())
            && self.elections.newest().is_some_and(|newest| has_stepped_down(newest.node))
    }

    /// Passes on the claim of the node, and counts an election.
    fn note_leaders(&self, board: &Board, last_claim: &mut Option<Leader>) {
        let seen = &board[&self.node];
        let source = seen.status.as_ref().and_then(|status| status.source);
        // The lines of a log arrive in the order in which they were printed, which polls are not.
        let is_polled = !self.bulletin.is_sharded && source != Some("log");
        if let Some(claims) = &self.claims
            && let Some(own) = seen.leader(&self.node)
            && is_polled
        {
            let is_same = last_claim.as_ref() == Some(&own);
            let leadership = if is_same { Leadership::Continues } else { Leadership::Begins };
            let claim =
                LeaderClaim { node: own.node.clone(), term: own.term, source, started: None };
            claims.note(claim, leadership);
            *last_claim = Some(own);
        }

        if let Some(leader) = leader(board) {
            self.elections.note(leader);
        }
    }
}

/// The elections that were seen.
#[derive(Debug, Default)]
pub(super) struct Elections {
    newest: Mutex<Option<Leader>>,
    /// How often `newest` has changed.
    pub(super) count: AtomicU64,
}

impl Elections {
    pub(super) fn newest(&self) -> Option<Leader> {
        self.newest.lock().expect("no thread panics while it holds the leaders").clone()
    }

    /// Counts a leader that succeeds all before it.
    fn note(&self, leader: Leader) {
        let mut newest = self.newest.lock().expect("no thread panics while it holds the leaders");
        if newest.as_ref().is_none_or(|newest| leader.succeeds(newest)) {
            *newest = Some(leader);
            self.count.fetch_add(1, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use checker::history::History;
    use tokio::sync::Notify;

    use super::*;

    /// Leads each of these terms for one poll, and then signals that it has no more.
    struct Terms(std::vec::IntoIter<u64>, Arc<Notify>);

    #[async_trait::async_trait]
    impl Monitor for Terms {
        async fn status(&mut self, _: Duration) -> Option<Status> {
            let Some(term) = self.0.next() else {
                self.1.notify_one();
                return None;
            };
            Some(Status { term: Some(term), leads: true, ..Status::default() })
        }
    }

    #[tokio::test]
    async fn polled_term_that_was_seen_before_is_recorded_if_it_is_a_decrease() {
        let place = tempfile::tempdir().unwrap();
        let done = Arc::new(Notify::new());
        let path = place.path().join("history.jsonl");
        let recorder = Arc::new(Recorder::create(&path).unwrap());
        let poll = Poll {
            node: "n1".into(),
            records_roles: false,
            claims: Some(Arc::new(Claims::new(recorder.clone()))),
            monitor: Box::new(Terms(vec![1, 2, 2, 1, 1].into_iter(), done.clone())),
            recorder: recorder.clone(),
            bulletin: Arc::default(),
            elections: Arc::default(),
        };
        tokio::spawn(poll.run());
        done.notified().await;
        recorder.finish();
        let history = History::read(&path).unwrap();
        let terms = history.nemesis().iter().filter_map(|line| line.value["term"].as_u64());
        assert_eq!(Vec::from_iter(terms), [1, 2, 1]);
    }
}
