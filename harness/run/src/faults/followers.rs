//! The last step of a guarantee: it needs each follower for a write.
//!
//! For example, the leader never replicates to n2 again after a lost connection. Clients notice
//! nothing, because n3 completes the majority. So n3 is paused, and a write must still succeed.
//! The leader stays, because an election would repair n2.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use checker::nemesis::{FaultLine, Note};
use faultline_base::recorder::Line;
use faultline_spec::plan::Damage;
use faultline_spec::workload::{Fault, Pause, Target, duration_words};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::events::{Events, TARGET_LIMIT};
use super::injector::FaultInjector;
use super::requests::Requests;

/// A leader is steady if it has kept its term for this time, and then serves a write.
const STEADY: Duration = Duration::from_millis(500);

struct Followers<'a> {
    requests: &'a Requests,
    events: &'a Events,
    /// The voters, first those that the last fault has hit.
    voters: Vec<String>,
    has_one_leader: bool,
    /// How long to wait for a write.
    limit: Duration,
}

/// A pause of some followers, and what became of the writes in it.
struct Round {
    paused: Vec<String>,
    /// The followers that were needed for the first time.
    needed: Vec<String>,
    writes: Writes,
    began: Duration,
    waited: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Writes {
    WentOn,
    ResumedAfterElection,
    Stopped,
}

impl FaultInjector {
    /// Needs each follower, and records it if one does not help.
    pub(crate) async fn need_each_follower(
        &mut self,
        requests: &Arc<Requests>,
        limit: Duration,
        stop: &CancellationToken,
    ) {
        let events = &requests.events;
        let mut voters = events.membership.layout().voters();
        // While another fault lasts, no minority is left to spare.
        if voters.len() < 3 || !self.active.is_empty() || events.membership.has_given_up() {
            return;
        }
        voters.sort_by_key(|node| Reverse(harm(&self.last_damage, node)));
        let has_one_leader = events.system.has_leaders() && !events.system.is_sharded();
        let followers = Followers { requests, events, voters, has_one_leader, limit };

        let has_ended = stop.child_token();
        let need = async {
            stop.run_until_cancelled(followers.need_each()).await;
            has_ended.cancel();
        };
        // Each round waits twice, and there is at most one for each voter and a control.
        let time = 4 * (followers.voters.len() as u32 + 1) * limit;
        tokio::join!(biased; self.serve_requests(time, &has_ended), need);
    }
}

/// Ranks how hard a fault has hit a node.
fn harm(damage: &Damage, node: &String) -> (bool, usize) {
    let links = damage.impaired.iter().filter(|(from, to)| from == node || to == node);
    (damage.down.contains(node), links.count())
}

impl Followers<'_> {
    async fn need_each(&self) {
        let mut unproven = self.voters.clone();
        while let Some(round) = self.round(&unproven).await {
            if round.writes != Writes::WentOn {
                return self.report(&round).await;
            }
            unproven.retain(|node| round.paused.contains(node));
            if unproven.is_empty() {
                return;
            }
        }
    }

    /// Pauses a minority of the followers, so that the first unproven ones are needed. Returns
    /// nothing if only the leader is unproven, or if the round cannot be played.
    async fn round(&self, unproven: &[String]) -> Option<Round> {
        let mut followers = self.voters.clone();
        if self.has_one_leader {
            let leader = self.steady_leader().await?;
            followers.retain(|node| *node != leader);
        }
        followers.sort_by_key(|node| !unproven.contains(node));
        let paused = followers.split_off(followers.len() - (self.voters.len() - 1) / 2);
        followers.retain(|node| unproven.contains(node));
        if followers.is_empty() {
            return None;
        }

        let terms = self.events.leaders();
        let pause = Fault::Pause(Pause { node: Target::Nodes(paused.clone()), process: None });
        let fault = match self.requests.begin(pause, false).await? {
            Ok(fault) => fault,
            Err(why) => {
                let what = format!("the followers were not tested, because a pause failed: {why}");
                self.events.recorder.record_problem(&what);
                return None;
            }
        };
        let began = self.events.recorder.now();
        let mut writes = Writes::WentOn;
        if self.events.within_stretched(self.limit, self.next_write()).await.is_err() {
            writes = Writes::Stopped;
        } else if self.has_one_leader && self.has_elected(terms, &paused).await {
            writes = Writes::ResumedAfterElection;
        }
        let waited = self.events.recorder.now() - began;
        self.requests.end(fault.id).await;
        Some(Round { paused, needed: followers, writes, began, waited })
    }

    /// Waits for a steady leader. The end of a pause may cause an election, which proves nothing.
    async fn steady_leader(&self) -> Option<String> {
        let steady = async {
            loop {
                let terms = self.events.leaders();
                sleep(STEADY).await;
                self.next_write().await;
                if !self.has_elected(terms, &[]).await
                    && let Some(leader) = self.events.observer.leader()
                {
                    return leader.node;
                }
            }
        };
        let began = self.events.recorder.now();
        let leader = self.events.within_stretched(self.limit, steady).await.ok();
        if leader.is_none() {
            let limit = duration_words(self.limit);
            let what = format!("no follower was tested, because no leader got steady in {limit}");
            self.record(&what, began, self.limit);
        }
        leader
    }

    async fn next_write(&self) {
        self.events.recorder.count_writes(None).reaches(1).await;
    }

    /// Whether more than so many terms have had a leader, by fresh responses of those that can.
    async fn has_elected(&self, terms: u64, paused: &[String]) -> bool {
        let mut running = self.voters.clone();
        running.retain(|node| !paused.contains(node));
        self.events.observer.refresh(&running, TARGET_LIMIT).await;
        self.events.leaders() > terms
    }

    async fn report(&self, round: &Round) {
        let result = match round.writes {
            Writes::WentOn => return,
            Writes::Stopped => format!("no write succeeded for {}", duration_words(self.limit)),
            Writes::ResumedAfterElection => {
                // The election has repaired the follower, so one more pause is a control.
                // Some systems, such as the monitors of Ceph, elect whenever a node is missing.
                let control = self.round(&self.voters).await;
                if control.is_some_and(|it| it.writes == Writes::ResumedAfterElection) {
                    return;
                }
                "writes resumed only after an election".into()
            }
        };
        let needed = round.needed.join(", ");
        let paused = round.paused.join(", ");
        let what = format!("a pause of {paused} made the cluster depend on {needed}, and {result}");
        self.record(&what, round.began, round.waited);
    }

    fn record(&self, what: &str, began: Duration, waited: Duration) {
        let line = FaultLine::default().what(what).began_ns(began).waited_ns(waited);
        self.events.recorder.record(Line::note(Note::FollowerNeeded, line));
    }
}
