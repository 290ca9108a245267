//! Polls the status of all nodes: which one leads, and whether all agree.
//!
//! The fault injector uses it to find the leader, the run to know when the cluster has settled.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use checker::nemesis::{NodeLine, Note};
use checker::properties::roles::Role;
use checker::properties::shard_leaders::ShardLeaders;
use checker::sort::SharedSort;
use faultline_base::recorder::{Line, Recorder};
use faultline_systems::{KnownLeader, Monitor, Status, System};
use serde_json::json;
use tokio::sync::Notify;
use tokio::task::JoinSet;

const POLL_PAUSE: Duration = Duration::from_millis(100);
/// How long to wait for a response. The probes of a system file have their own timeouts.
const POLL_LIMIT: Duration = Duration::from_millis(300);
/// How long a search for the leader waits for all nodes: two such polls and the pause between them.
const ALL_NODES_LIMIT: Duration = Duration::from_millis(750);

/// How often to look for a new leader. Reading a counter costs nothing.
const ELECTION_POLL_INTERVAL: Duration = Duration::from_millis(1);

/// A node that leads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Leader {
    pub node: String,
    /// Its term. None if the system does not expose it.
    pub term: Option<u64>,
    /// When it was first seen to lead, on the clock of the run.
    since: Duration,
}

impl fmt::Display for Leader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.term {
            Some(term) => write!(f, "leader {} (term {term})", self.node),
            None => write!(f, "leader {}", self.node),
        }
    }
}

impl Leader {
    /// Whether this leader came after another: in a higher term, or later where there are no terms.
    pub(crate) fn succeeds(&self, other: &Self) -> bool {
        match (self.term, other.term) {
            (Some(term), Some(before)) => term > before,
            _ => self.node != other.node && self.since > other.since,
        }
    }
}

/// The latest status of a node; None if it did not respond.
#[derive(Clone, Debug)]
pub(crate) struct Seen {
    /// When the node was asked, on the clock of the run.
    asked: Duration,
    /// Since when it has claimed to lead, as far as its responses show.
    leads_since: Option<Duration>,
    /// When it was asked for the latest of these claims.
    claimed: Option<Duration>,
    pub status: Option<Status>,
}

impl Seen {
    fn leader(&self, node: &str) -> Option<Leader> {
        let status = self.status.as_ref().filter(|status| status.leads)?;
        let since = self.leads_since.unwrap_or(self.asked);
        Some(Leader { node: node.to_string(), term: status.term, since })
    }
}

/// The latest status of every node.
pub(crate) type Board = BTreeMap<String, Seen>;

/// Shares the board with the tasks that wait for it to change. It wakes them in arrival order,
/// which keeps simulations deterministic. Tokio's `watch` would wake them in random order.
#[derive(Debug, Default)]
struct Bulletin {
    board: Mutex<Board>,
    changed: Notify,
    /// Cuts the pause between two polls short.
    poll_requested: Notify,
    is_sharded: bool,
}

impl Bulletin {
    fn board(&self) -> MutexGuard<'_, Board> {
        self.board.lock().expect("no thread panics while it holds the board")
    }

    fn shard_leaders(&self, board: &Board) -> Option<Vec<String>> {
        if !self.is_sharded {
            return None;
        }
        Some(leaders(board).map(|leader| leader.node).collect())
    }

    fn update(&self, update: impl FnOnce(&mut Board)) {
        update(&mut self.board());
        self.changed.notify_waiters();
    }

    /// Waits until something is found on the board. Returns None after the limit.
    async fn find<T>(&self, limit: Duration, found: impl Fn(&Board) -> Option<T>) -> Option<T> {
        let search = async {
            loop {
                // Subscribe before reading the board, so that no update is missed in between.
                let changed = self.changed.notified();
                let now = found(&self.board());
                match now {
                    Some(found) => return found,
                    None => changed.await,
                }
            }
        };
        tokio::time::timeout(limit, search).await.ok()
    }
}

/// Polls all nodes until dropped.
#[derive(Debug)]
pub(crate) struct Observer {
    recorder: Arc<Recorder>,
    bulletin: Arc<Bulletin>,
    names: Vec<String>,
    elections: Arc<Elections>,
    _polls: JoinSet<()>,
}

impl Observer {
    /// Starts polling.
    pub(crate) fn start(system: &dyn System, names: &[String], recorder: &Arc<Recorder>) -> Self {
        let bulletin =
            Arc::new(Bulletin { is_sharded: system.is_sharded(), ..Bulletin::default() });
        let elections = Arc::new(Elections::default());
        let mut polls = JoinSet::new();
        for name in names {
            let poll = Poll {
                node: name.clone(),
                records_roles: system.has_leaders(),
                monitor: system.monitor(name),
                recorder: recorder.clone(),
                bulletin: bulletin.clone(),
                elections: elections.clone(),
            };
            polls.spawn(poll.run());
        }
        let names = names.to_vec();
        Self { recorder: recorder.clone(), bulletin, names, elections, _polls: polls }
    }

    /// Returns the leader of the highest term, as nodes claim.
    pub(crate) fn leader(&self) -> Option<Leader> {
        leader(&self.bulletin.board())
    }

    /// Returns all nodes whose latest status says that they lead, the newest last.
    pub(crate) fn leaders(&self) -> Vec<Leader> {
        let mut all = Vec::from_iter(leaders(&self.bulletin.board()));
        all.shared_sort_by_key(|leader| (leader.term, leader.since));
        all
    }

    /// Returns the names of all leaders, if the cluster is sharded.
    pub(crate) fn shard_leaders(&self) -> Option<Vec<String>> {
        self.bulletin.shard_leaders(&self.bulletin.board())
    }

    /// Returns when a node last claimed to lead, unless it has denied that since.
    pub(crate) fn claimed(&self, node: &str) -> Option<Duration> {
        self.bulletin.board().get(node)?.claimed
    }

    /// Asks all nodes at once, for a user who waits.
    pub(crate) fn poll_now(&self) {
        self.bulletin.poll_requested.notify_waiters();
    }

    /// Returns the nodes that are candidates according to their latest status.
    pub(crate) fn candidates(&self) -> Vec<String> {
        candidates(&self.bulletin.board())
    }

    /// Waits for candidates. Returns all of them, or none after the limit.
    pub(crate) async fn find_candidates(&self, limit: Duration) -> Vec<String> {
        let since = self.recorder.now();
        let found = |board: &Board| {
            let fresh = board.iter().filter(|(_, seen)| seen.asked >= since);
            let fresh = fresh.map(|(name, seen)| (name.clone(), seen.clone())).collect();
            let found = candidates(&fresh);
            if found.is_empty() { None } else { Some(found) }
        };
        self.bulletin.find(limit, found).await.unwrap_or_default()
    }

    /// Returns the number of terms in which a leader was seen.
    pub(crate) fn terms_led(&self) -> u64 {
        self.elections.count.load(Ordering::Relaxed)
    }

    /// Waits until a node leads in a term in which none has been seen to lead.
    pub(crate) async fn another_leader(&self) {
        self.led_more_than(self.terms_led()).await;
    }

    /// Waits until more than so many terms have had a leader.
    pub(crate) async fn led_more_than(&self, terms: u64) {
        while self.terms_led() <= terms {
            tokio::time::sleep(ELECTION_POLL_INTERVAL).await;
        }
    }

    /// The latest status of every node.
    pub(crate) fn board(&self) -> Board {
        self.bulletin.board().clone()
    }

    /// Finds the current leader by asking every node anew. Returns None if no node claims to lead
    /// within the limit.
    pub(crate) async fn find_leader(&self, limit: Duration) -> Option<Leader> {
        let since = self.recorder.now();
        let after_all_responses = |board: &Board| {
            let fresh = board.values().filter(|seen| seen.asked >= since).count();
            if fresh == self.names.len() { leader(board) } else { None }
        };
        let found = self.bulletin.find(limit.min(ALL_NODES_LIMIT), after_all_responses).await;
        if found.is_some() || limit <= ALL_NODES_LIMIT {
            return found;
        }

        // The probe of a paused node hangs until its timeout. So stop waiting for all nodes, and
        // accept a fresh response of the leader alone.
        let confirmed = |board: &Board| {
            let is_fresh = |leader: &Leader| board[&leader.node].asked >= since;
            if self.bulletin.is_sharded {
                leaders(board).find(is_fresh)
            } else {
                leader(board).filter(is_fresh)
            }
        };
        self.bulletin.find(limit.saturating_sub(ALL_NODES_LIMIT), confirmed).await
    }

    /// Waits until all members among `names` follow the same leader, which is one of them. Returns
    /// None after the limit.
    pub(crate) async fn settled(&self, names: &[String], limit: Duration) -> Option<Leader> {
        let since = self.recorder.now();
        self.bulletin.find(limit, |board| agreed(board, names, since)).await
    }
}

fn candidates(board: &Board) -> Vec<String> {
    let stands = |seen: &Seen| seen.status.as_ref().is_some_and(|status| status.campaigns);
    board.iter().filter(|(_, seen)| stands(seen)).map(|(name, _)| name.clone()).collect()
}

/// Returns the leader that all members among `names` follow, as far as they report it.
fn agreed(board: &Board, names: &[String], since: Duration) -> Option<Leader> {
    let mut statuses: BTreeMap<&String, &Status> = BTreeMap::new();
    for name in names {
        let seen = board.get(name).filter(|seen| seen.asked >= since)?;
        statuses.insert(name, seen.status.as_ref()?);
    }
    let leading = statuses.keys().filter_map(|name| board[*name].leader(name));
    let leader = newest(leading)?;
    // Nodes that are not members hear of no leader.
    let members = statuses[&leader.node].members.as_ref();
    let is_member = |name: &str| members.is_none_or(|members| members.contains(name));
    let follows = |status: &Status| match &status.leader {
        KnownLeader::Untold => true,
        KnownLeader::Nobody => false,
        KnownLeader::Node(node) => *node == leader.node && status.term == leader.term,
    };
    let all_follow = statuses.iter().all(|(name, status)| !is_member(name) || follows(status));
    all_follow.then_some(leader)
}

fn leader(board: &Board) -> Option<Leader> {
    newest(leaders(board))
}

fn leaders(board: &Board) -> impl Iterator<Item = Leader> {
    board.iter().filter_map(|(name, seen)| seen.leader(name))
}

/// Returns the leader of the highest term, because a deposed leader may still claim to lead.
fn newest(leaders: impl Iterator<Item = Leader>) -> Option<Leader> {
    leaders.max_by_key(|leader| (leader.term, leader.since))
}

/// Polls one node.
struct Poll {
    node: String,
    records_roles: bool,
    monitor: Box<dyn Monitor>,
    recorder: Arc<Recorder>,
    bulletin: Arc<Bulletin>,
    elections: Arc<Elections>,
}

impl Poll {
    async fn run(mut self) {
        let mut last_term = None;
        let mut last_role = None;
        loop {
            let asked = self.recorder.now();
            let poll_requested = self.bulletin.poll_requested.notified();
            let status = self.monitor.status(POLL_LIMIT).await;
            self.note_role(status.as_ref(), &mut last_role);
            self.bulletin.update(|board| {
                self.post(board, asked, status);
                self.note_leaders(board, &mut last_term);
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
            && self.elections.newest_node().is_some_and(has_stepped_down)
    }

    /// Records a leader that was not seen before in the history, or whose term has decreased.
    fn note_leaders(&self, board: &Board, last_term: &mut Option<u64>) {
        // What a log says is recorded when it is printed.
        let source = board[&self.node].status.as_ref().and_then(|status| status.source);
        let records_polls = !self.bulletin.is_sharded && source != Some("log");
        if records_polls && let Some(own) = board[&self.node].leader(&self.node) {
            let is_new = self.elections.insert_seen(&own);
            let has_regressed = own.term.is_some() && own.term < *last_term;
            if is_new || has_regressed {
                *last_term = own.term;
                let mut value = own.term.map_or_else(|| json!({}), |term| json!({ "term": term }));
                if let Some(source) = source {
                    value["source"] = source.into();
                }
                let line = Line::nemesis("leader", value);
                self.recorder.record(Line { node: Some(own.node), ..line });
            }
        }

        if let Some(leader) = leader(board) {
            self.elections.note(leader);
        }
    }
}

/// The elections that were seen.
#[derive(Debug, Default)]
struct Elections {
    /// Every leader, by term and node.
    seen: Mutex<BTreeSet<(Option<u64>, Duration, String)>>,
    newest: Mutex<Option<Leader>>,
    /// How often `newest` has changed.
    count: AtomicU64,
}

impl Elections {
    /// Remembers a leader. Returns whether it is seen for the first time.
    fn insert_seen(&self, leader: &Leader) -> bool {
        // In a system without terms, a node may lead again.
        let since = if leader.term.is_some() { Duration::ZERO } else { leader.since };
        let mut seen = self.seen.lock().expect("no thread panics while it holds the leaders");
        seen.insert((leader.term, since, leader.node.clone()))
    }

    fn newest_node(&self) -> Option<String> {
        let newest = self.newest.lock().expect("no thread panics while it holds the leaders");
        newest.as_ref().map(|leader| leader.node.clone())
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
