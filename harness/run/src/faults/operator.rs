//! The requests that an operator sends to a cluster, repeated until they are executed.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use faultline_base::recorder::Recorder;
use faultline_systems::system_file::{FaultCommands, SystemFromFile};
use faultline_systems::{
    HookFailure, Members as Known, Membership, Operator, Refusal, Roster, System,
};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::members::Joins;
use crate::observer::{Leader, Observer};

/// How long the operator repeats a transfer, or looks for the leader.
const RETRY_LIMIT: Duration = Duration::from_secs(5);
/// How long it repeats a change of members. etcd, for one, adds no member while a node was seen to
/// be away in the last five seconds, and an election of NATS alone takes up to nine.
pub(super) const CHANGE_LIMIT: Duration = Duration::from_secs(30);
/// How long to wait for one response: it comes when both steps of a change are committed.
const RESPONSE_LIMIT: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// Changes members and transfers leadership, as an operator of the cluster would. Every action has
/// connections of its own, so that several can go on at once.
#[derive(Clone)]
pub(crate) struct OperatorActions {
    pub(super) system: Arc<dyn System>,
    pub(super) observer: Arc<Observer>,
    pub(super) recorder: Arc<Recorder>,
    pub(super) membership: Membership,
    pub(super) joins: Joins,
    /// When a fault last began or ended.
    last_fault: watch::Sender<Instant>,
    /// Is cancelled when the run must end soon.
    stop: CancellationToken,
}

/// One action of the operator: requests to whoever leads, repeated until they are executed.
pub(super) struct Session {
    operator: Box<dyn Operator>,
    actions: OperatorActions,
}

/// A membership change that is idempotent: it names the role that each node is to have, whatever
/// the members are.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Edit {
    /// The nodes that become voters.
    pub(super) voters: Vec<String>,
    /// The nodes that become learners.
    pub(super) learners: Vec<String>,
    /// The nodes that leave the cluster.
    pub(super) removed: Vec<String>,
}

impl Edit {
    /// Returns the members that result from applying this edit to the current ones.
    pub(super) fn of(&self, now: &Known) -> Roster {
        let is_edited = |id: &String| {
            [&self.voters, &self.learners, &self.removed].into_iter().any(|ids| ids.contains(id))
        };
        let merge = |now: &[String], new: &[String]| -> BTreeSet<String> {
            now.iter().filter(|id| !is_edited(id)).chain(new).cloned().collect()
        };
        let voters = merge(&now.voters, &self.voters);
        Roster { voters, learners: merge(&now.learners, &self.learners) }
    }
}

impl OperatorActions {
    pub(crate) fn new(
        system: Arc<dyn System>,
        observer: Arc<Observer>,
        recorder: Arc<Recorder>,
        membership: Membership,
        joins: Joins,
        stop: CancellationToken,
    ) -> Self {
        let last_fault = watch::Sender::new(Instant::now());
        Self { system, observer, recorder, membership, joins, last_fault, stop }
    }

    pub(super) fn note_fault(&self) {
        self.last_fault.send_replace(Instant::now());
    }

    /// Begins to repeat a change of members. It goes on for as long as other faults come and go,
    /// because a change that is given up may still take effect.
    pub(super) fn retry(&self, limit: Duration) -> Retry {
        let last_fault = Some(self.last_fault.subscribe());
        Retry { last_fault, stop: self.stop.clone(), ..Retry::new(limit) }
    }

    /// Returns the commands that inject faults into an existing cluster.
    pub(super) fn commands(&self) -> Option<&FaultCommands> {
        self.system.fault_commands()
    }

    pub(super) fn system_file(&self) -> Option<&SystemFromFile> {
        self.system.system_file()
    }

    pub(super) async fn leader(&self) -> anyhow::Result<Leader> {
        self.find_leader(RETRY_LIMIT).await.context("no leader was found")
    }

    /// Asks the nodes at once, so that a request can still reach a leader that was just cut off.
    async fn find_leader(&self, limit: Duration) -> Option<Leader> {
        self.observer.poll_now();
        self.observer.find_leader(limit).await
    }

    /// Executes an action of the system file on a node. Returns its response.
    pub(super) async fn hook(&self, name: &str, node: &str) -> Result<String, HookFailure> {
        self.system.hook(name, node).await
    }

    /// Changes members back.
    pub(super) async fn undo(&self, back: &Edit) -> anyhow::Result<Known> {
        self.session()?.edit(back).await
    }

    /// Connects to the cluster.
    pub(super) fn session(&self) -> anyhow::Result<Session> {
        let operator = self.system.operator().context("the system has no operator")?;
        Ok(Session { operator, actions: self.clone() })
    }
}

impl Session {
    /// Transfers leadership to a node. Returns the term in which it leads.
    pub(super) async fn hand_over(&mut self, to: &str) -> anyhow::Result<u64> {
        let retry = Retry::new(RETRY_LIMIT);
        loop {
            let handed_over = match self.current_leader().await {
                Ok(leader) => self.operator.transfer(&leader, to, RESPONSE_LIMIT).await,
                Err(refusal) => Err(refusal),
            };
            match handed_over {
                Ok(term) => return Ok(term),
                Err(refusal) => retry.wait_after(refusal, RETRY_PAUSE).await?,
            }
        }
    }

    pub(super) async fn leader(&self) -> anyhow::Result<Leader> {
        self.actions.leader().await
    }

    /// Changes the members. Returns them as they are then.
    pub(super) async fn edit(&mut self, edit: &Edit) -> anyhow::Result<Known> {
        if *edit == Edit::default() {
            return self.members().await;
        }
        self.actions.membership.note_change();
        let retry = self.actions.retry(CHANGE_LIMIT);
        loop {
            match self.edit_once(edit).await {
                Ok(members) => return Ok(members),
                Err(refusal) => retry.wait_after(refusal, RETRY_PAUSE).await?,
            }
        }
    }

    async fn edit_once(&mut self, edit: &Edit) -> Result<Known, Refusal> {
        let (leader, now) = self.leader_with_members().await?;
        self.operator.change_members(&leader, &edit.of(&now), RESPONSE_LIMIT).await
    }

    async fn current_leader(&self) -> Result<String, Refusal> {
        let leader = self.actions.find_leader(RESPONSE_LIMIT).await;
        let leader = leader.ok_or_else(|| Refusal::NotNow("no leader was found".into()))?;
        Ok(leader.node)
    }

    /// The members as the leader has them.
    pub(super) async fn members(&mut self) -> anyhow::Result<Known> {
        let retry = self.actions.retry(CHANGE_LIMIT);
        loop {
            match self.leader_with_members().await {
                Ok((_, members)) => return Ok(members),
                Err(refusal) => retry.wait_after(refusal, RETRY_PAUSE).await?,
            }
        }
    }

    async fn leader_with_members(&mut self) -> Result<(String, Known), Refusal> {
        let leader = self.current_leader().await?;
        // A leader that was just killed does not respond, and has a successor soon.
        match self.operator.members(&leader, RESPONSE_LIMIT).await {
            Some(members) => Ok((leader, members)),
            None => Err(Refusal::NotNow(format!("{leader} does not respond"))),
        }
    }
}

/// Repeats a request until it is executed or declined. Requests are idempotent, so a lost
/// response does no harm.
pub(super) struct Retry {
    began: Instant,
    limit: Duration,
    /// If set, the limit counts anew from each fault.
    last_fault: Option<watch::Receiver<Instant>>,
    stop: CancellationToken,
}

impl Retry {
    fn new(limit: Duration) -> Self {
        Self { began: Instant::now(), limit, last_fault: None, stop: CancellationToken::new() }
    }

    /// Waits before the next attempt. Fails if the refusal is final, or time has run out.
    pub(super) async fn wait_after(&self, refusal: Refusal, pause: Duration) -> anyhow::Result<()> {
        match refusal {
            Refusal::Declined(why) => bail!(why),
            Refusal::NotNow(why) => self.wait(&why, pause).await,
        }
    }

    /// Waits before the next attempt. Fails with this reason if time has run out.
    pub(super) async fn wait(&self, why: &str, pause: Duration) -> anyhow::Result<()> {
        let since = self.last_fault.as_ref().map_or(self.began, |it| self.began.max(*it.borrow()));
        ensure!(!self.stop.is_cancelled(), "the run was stopped first ({why})");
        ensure!(Instant::now() + pause < since + self.limit, "{why}");
        tokio::time::sleep(pause).await;
        Ok(())
    }
}
