//! Polls the status of all nodes: which one leads, and whether all agree.
//!
//! The fault injector uses it to find the leader, the run to know when the cluster has settled.

mod claims;
mod poll;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use faultline_base::recorder::Recorder;
use faultline_systems::{KnownLeader, Status, System};
use tokio::sync::Notify;
use tokio::task::JoinSet;

use self::claims::Claims;
use self::poll::{Elections, Poll};

/// How long a search for the leader waits for all nodes: two polls and the pause between them.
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
        Self::polling(system, names, recorder, true)
    }

    /// Starts polling an unsharded system, and keeps the results out of the history.
    pub(crate) fn start_unrecorded(
        system: &dyn System,
        names: &[String],
        recorder: &Arc<Recorder>,
    ) -> Self {
        Self::polling(system, names, recorder, false)
    }

    fn polling(
        system: &dyn System,
        names: &[String],
        recorder: &Arc<Recorder>,
        is_recorded: bool,
    ) -> Self {
        let bulletin =
            Arc::new(Bulletin { is_sharded: system.is_sharded(), ..Bulletin::default() });
        let elections = Arc::new(Elections::default());
        let mut polls = JoinSet::new();
        let claims = is_recorded.then(|| Arc::new(Claims::new(recorder.clone())));
        if let Some(claims) = &claims
            && let Some(logged) = system.logged_claims()
        {
            polls.spawn(claims.clone().follow(logged));
        }
        for name in names {
            let poll = Poll {
                node: name.clone(),
                records_roles: is_recorded && system.has_leaders(),
                claims: claims.clone(),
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

    /// Returns the latest leader that was seen, even if it leads no more.
    pub(crate) fn last_leader(&self) -> Option<Leader> {
        self.elections.newest()
    }

    /// Returns the leader, unless another node claims to lead too. An older term is no such claim.
    pub(crate) fn sole_leader(&self) -> Option<Leader> {
        sole_leader(&self.bulletin.board())
    }

    /// Waits until there is a sole leader other than this node. Returns None after the limit.
    pub(crate) async fn find_sole_leader(
        &self,
        except: Option<&str>,
        limit: Duration,
    ) -> Option<Leader> {
        let found = |board: &Board| sole_leader(board).filter(|it| Some(&*it.node) != except);
        self.bulletin.find(limit, found).await
    }

    /// Waits until another node has succeeded a leader. Returns None after the limit.
    pub(crate) async fn find_successor(
        &self,
        old: Option<&Leader>,
        limit: Duration,
    ) -> Option<Leader> {
        let is_successor =
            |new: &Leader| old.is_none_or(|it| new.node != it.node && new.succeeds(it));
        self.bulletin.find(limit, |board| leader(board).filter(is_successor)).await
    }

    /// Returns all nodes whose latest status says that they lead, the newest last.
    pub(crate) fn leaders(&self) -> Vec<Leader> {
        let mut all = Vec::from_iter(leaders(&self.bulletin.board()));
        all.sort_by_key(|leader| (leader.term, leader.since));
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

    /// Asks all nodes at once, and waits until these have responded, or for the limit.
    pub(crate) async fn refresh(&self, nodes: &[String], limit: Duration) {
        let since = self.recorder.now();
        self.poll_now();
        let is_fresh = |board: &Board, node| board.get(node).is_some_and(|it| it.asked >= since);
        let are_fresh = |board: &Board| nodes.iter().all(|it| is_fresh(board, it)).then_some(());
        self.bulletin.find(limit, are_fresh).await;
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

fn sole_leader(board: &Board) -> Option<Leader> {
    let newest = leader(board)?;
    let is_deposed = |other: &Leader| other.term.is_some() && other.term < newest.term;
    let has_rival = leaders(board).any(|other| other.node != newest.node && !is_deposed(&other));
    if has_rival { None } else { Some(newest) }
}

fn leaders(board: &Board) -> impl Iterator<Item = Leader> {
    board.iter().filter_map(|(name, seen)| seen.leader(name))
}

/// Returns the leader of the highest term, because a deposed leader may still claim to lead.
fn newest(leaders: impl Iterator<Item = Leader>) -> Option<Leader> {
    leaders.max_by_key(|leader| (leader.term, leader.since))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each claim is a node with its term.
    fn sole_leader_of(claims: &[(&str, Option<u64>)]) -> Option<String> {
        let mut board = Board::new();
        for (second, (node, term)) in (0..).zip(claims) {
            let status = Some(Status { leads: true, term: *term, ..Status::default() });
            let asked = Duration::from_secs(second);
            board
                .insert(node.to_string(), Seen { asked, leads_since: None, claimed: None, status });
        }
        sole_leader(&board).map(|leader| leader.node)
    }

    #[test]
    fn only_a_newer_term_decides_between_two_claims() {
        assert_eq!(sole_leader_of(&[]), None);
        assert_eq!(sole_leader_of(&[("n1", None)]).unwrap(), "n1");
        assert_eq!(sole_leader_of(&[("n1", None), ("n2", None)]), None);
        assert_eq!(sole_leader_of(&[("n1", Some(3)), ("n2", Some(3))]), None);
        assert_eq!(sole_leader_of(&[("n1", Some(4)), ("n2", Some(3))]).unwrap(), "n1");
    }
}
