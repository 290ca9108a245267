//! The one task that breaks the system and heals it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use checker::history::Stage;
use checker::nemesis::{FaultLine, Note};
use faultline_base::recorder::{Line, WriteCount};
use faultline_net::Links;
use faultline_spec::plan::{Damage, PlannedFault, RuleOccurrence};
use faultline_spec::workload::fault::{Fault, Harm};
use faultline_spec::workload::{Budget, RunProgress, Target, Upgrade, Version};
use faultline_systems::{Members, ReadCounts};
use serde_json::{Value, json};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::{JoinError, JoinSet};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::command::{Begun, DueFault, Ending};
use super::disk_use::DiskUse;
use super::dispatch::{self, Method};
use super::effect::Effect;
use super::hook::HookError;
use super::injection::{Inject, Injected, Injection, InjectionContext, Threat};
use super::last_heal::LastHeal;
use super::lines::{self, note_late, plan};
use super::members::{JoinRequest, follow_list};
use super::outage::OutageMonitor;
use super::requests::{FaultSummary, Inbox};
use super::roles::Roles;
use super::schedule_log::{FaultStart, ScheduleLog};
use super::supervisor::PendingRestarts;
use super::system::TestedSystem;
use crate::cluster::Exit;

/// How long a heal waits for a node that may be about to exit because of the fault.
const ENDING_GRACE: Duration = Duration::from_millis(300);
/// How long it waits for the reference node, which always exits after a disk failure, once it has
/// notified its clients.
const CERTAIN_ENDING_GRACE: Duration = Duration::from_secs(3);
/// The polling interval during these waits.
const ENDING_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How long a node may take to say how it has served reads.
const STATUS_LIMIT: Duration = Duration::from_secs(1);

/// Injects faults and heals them, in the order in which their time comes.
pub(crate) struct FaultInjector {
    pub(super) system: TestedSystem,
    pub(super) budget: Budget,
    pub(super) exits: mpsc::UnboundedReceiver<Exit>,
    /// Nodes that ended because of a fault that was over, and are still down.
    pub(super) ended_late: Vec<Exit>,
    pub(super) restarts: PendingRestarts,
    /// Whether any process has exited unexpectedly, or failed to start again.
    pub(super) has_death: bool,
    pub(super) active: Vec<ActiveFault>,
    /// Damage of faults that are being injected or ended, by their ids.
    pub(super) under_way: BTreeMap<String, Damage>,
    /// The damage of the latest fault that did any.
    pub(super) last_damage: Damage,
    /// How many terms had had a leader when faults last moved to the leader.
    pub(super) followed: u64,
    /// Operator actions under way.
    pub(super) operations: Operations,
    /// When a joining node was last started, on the clock of the run.
    pub(super) last_join: Option<Duration>,
    _list_of_members: Option<AbortOnDropHandle<()>>,
    /// Resolves when the latest operator action is over: they take turns.
    last_operation: Option<oneshot::Receiver<()>>,
    /// The members that a node reported last.
    pub(super) last_members: Option<Members>,
    /// The conditions that were recorded last.
    pub(super) conditions: Value,
    /// Set until the last heal, if no write may come right after that.
    pub(super) last_heal: Option<LastHeal>,
    /// Detects when the cluster needs an operator, if the system has one.
    pub(super) outages: Option<OutageMonitor>,
    pub(super) disk_use: DiskUse,
    /// The writes that were acknowledged since the last node stopped, while none runs.
    pub(super) writes_without_nodes: Option<Arc<WriteCount>>,
    pub(super) schedule_log: ScheduleLog,
    pub(super) inbox: Inbox,
    /// Scheduled faults are withheld until all of these are cancelled.
    pub(super) suspensions: Vec<CancellationToken>,
    /// Cancelled once the first fault was injected, or could not be.
    pub(crate) has_begun: CancellationToken,
    /// Cancelled once a node has crashed, or exited and will not be started again.
    pub(crate) has_lost_node: CancellationToken,
    actions: watch::Sender<Vec<FaultSummary>>,
    /// The nodes that run, for the scheduler.
    pub(super) running: watch::Sender<Vec<String>>,
    /// The nodes that have crashed, and that nothing will start.
    pub(super) lost: watch::Sender<Vec<String>>,
}

pub(super) struct ActiveFault {
    pub(super) planned: PlannedFault,
    /// Whether it stays active to the end of the run.
    pub(super) forever: bool,
    /// Whether a command requested it, and not the schedule.
    is_requested: bool,
    /// What was done, in words.
    pub(super) action: String,
    pub(super) injected: Box<dyn Injected>,
    pub(super) damage: Damage,
    /// The names that its sequence had given.
    pub(super) names: Vec<(String, String)>,
}

/// A fault that is being injected.
pub(super) struct Starting {
    due: DueFault,
    /// Notified when the fault is active, or will never be.
    done: oneshot::Sender<Begun>,
    /// The run's progress, for `schedule.jsonl`. None for a fault that is not written there.
    start: Option<FaultStart>,
    /// By how much it begins after its time.
    late: Duration,
    damage: Damage,
    /// Why the fault exceeds the fault budget, if it does.
    beyond_budget: Option<String>,
}

/// The operator actions under way.
pub(super) struct Operations {
    tasks: JoinSet<Operation>,
    joins: mpsc::UnboundedReceiver<JoinRequest>,
}

impl Operations {
    /// Waits until an action ends or needs the injector. Returns None if there is no action.
    pub(super) async fn next(&mut self) -> Option<Result<Operation, JoinError>> {
        tokio::select! {
            biased; // A simulation has to repeat itself.
            ended = self.tasks.join_next() => ended,
            Some(request) = self.joins.recv() => Some(Ok(Operation::Joins(request))),
        }
    }
}

/// News of an operator action, which runs beside the other faults.
pub(super) enum Operation {
    /// It needs something done to the process of a new member.
    Joins(JoinRequest),
    /// The cluster has executed the request that injects a fault, or failed to.
    Began(Box<Starting>, anyhow::Result<Injection>),
    /// The cluster was asked to undo the fault, which can heal now.
    Asked(Box<PlannedFault>, Ended, Box<dyn Injected>),
}

/// How a fault came to its end.
pub(super) struct Ended {
    /// By how much after its time.
    late: Duration,
    /// How far the run had come when the end began.
    progress: Option<RunProgress>,
    /// Why it ended although its condition was not met in time.
    unmatched: Option<String>,
    /// Whether a command has ended a scheduled fault, which may have had no time for an effect.
    is_cut_short: bool,
    /// Receives the effect when the fault has healed.
    healed: Option<oneshot::Sender<Effect>>,
}

impl FaultInjector {
    /// An injector that has done nothing yet. Deaths of nodes arrive through `exits`.
    pub(crate) fn new(
        system: TestedSystem,
        budget: Budget,
        exits: mpsc::UnboundedReceiver<Exit>,
        joins: mpsc::UnboundedReceiver<JoinRequest>,
        schedule_log: ScheduleLog,
    ) -> Self {
        Self {
            _list_of_members: follow_list(&system.operator),
            system,
            budget,
            exits,
            ended_late: Vec::new(),
            restarts: PendingRestarts::default(),
            has_death: false,
            active: Vec::new(),
            under_way: BTreeMap::new(),
            last_damage: Damage::default(),
            followed: 0,
            operations: Operations { tasks: JoinSet::new(), joins },
            last_join: None,
            last_operation: None,
            last_members: None,
            conditions: Value::Null,
            last_heal: None,
            outages: None,
            disk_use: DiskUse::default(),
            writes_without_nodes: None,
            schedule_log,
            inbox: Inbox::default(),
            suspensions: Vec::new(),
            has_begun: CancellationToken::new(),
            has_lost_node: CancellationToken::new(),
            actions: watch::Sender::new(Vec::new()),
            running: watch::Sender::new(Vec::new()),
            lost: watch::Sender::new(Vec::new()),
        }
    }

    /// The active faults, in words.
    pub(crate) fn actions(&self) -> watch::Receiver<Vec<FaultSummary>> {
        self.actions.subscribe()
    }

    /// The nodes that run.
    pub(crate) fn watch_running(&self) -> watch::Receiver<Vec<String>> {
        self.running.subscribe()
    }

    /// The links of the run.
    pub(crate) fn network(&self) -> &dyn Links {
        &*self.system.network
    }

    /// Whether a fault of the schedule was injected.
    pub(crate) fn has_injected(&self, planned: &PlannedFault) -> bool {
        self.schedule_log.has_begun(planned)
    }

    /// Ends every fault that is active and is to end, the latest first.
    pub(crate) async fn heal_all(&mut self) {
        self.inbox.close();
        if let Some(last_heal) = &mut self.last_heal {
            last_heal.faults_to_come.clear();
        }
        loop {
            while let Some(index) = self.active.iter().rposition(|active| !active.forever) {
                self.end(index, Ending::now()).await;
            }
            // An operator action may need the links that were just healed, and its own effect has
            // to be undone as well.
            let Some(operation) = self.operations.next().await else { break };
            self.operation_ended(operation).await;
        }
        self.note_deaths();
        self.restart_ended_late().await;
        self.disk_use.finish(&self.system);
        self.system.cluster.expect_all_ready();
        self.announce_last_heal();
        self.last_heal = None;
        self.note_conditions();
    }

    /// Ends the run: undoes what was to stay broken, without bringing nodes back, and stops all
    /// nodes.
    pub(crate) async fn stop_nodes(&mut self) {
        self.inbox.close();
        self.finish_operations().await;
        self.outages = None;
        self.system.cluster.starting_after_heal().clear();
        self.disk_use.record(&self.system);
        self.system.cluster.end();
        while !self.active.is_empty() {
            self.end(self.active.len() - 1, Ending::now()).await;
        }
        self.finish_operations().await;
        self.system.cluster.stop_nodes().await;
        self.note_deaths();
    }

    /// Ends all other processes, stores the disks and closes the network.
    pub(crate) async fn close(&mut self) {
        self.system.cluster.stop_all().await;
        self.note_deaths();
        self.system.network.finish();
        if let Some(messages) = self.system.messages() {
            messages.finish();
        }
    }

    /// Records how many reads nodes served from a lease or as followers.
    pub(crate) async fn note_reads(&mut self) {
        for node in self.system.cluster.running() {
            let status = self.system.system.monitor(&node).status(STATUS_LIMIT).await;
            let reads = status.map(|status| status.reads).unwrap_or_default();
            if reads != ReadCounts::default() {
                let value = json!({ "leased": reads.leased, "followed": reads.followed });
                let line = Line::nemesis("reads-served", value);
                self.system.recorder.record(Line { node: Some(node), ..line });
            }
        }
    }

    /// Injects a fault that is due, unless it is withheld. `done` gets the outcome.
    pub(super) async fn begin(&mut self, due: DueFault, done: oneshot::Sender<Begun>) {
        let late = due.at.elapsed();
        let planned = &due.planned;
        if let Some(last_heal) = &mut self.last_heal {
            last_heal.faults_to_come.remove(&planned.id);
        }

        // The scheduler has found the leader, but other faults may have stopped nodes since.
        let roles = Roles { running: self.running(&planned.fault), ..due.roles.clone() };
        let damage = Damage::of(&planned.fault, &roles.view(&self.system.layout(), planned.seed));
        let beyond_budget = self.beyond_budget(&damage);
        if let Err(refusal) = self.admit(&due, beyond_budget.as_deref()) {
            let _ = done.send(Err(refusal));
            return;
        }

        // The plan is recorded first, so that no effect precedes its cause in the history.
        lines::record(&self.system.recorder, planned, Stage::Plan, plan(planned), None);
        self.system.requests.announce_fault();
        // A requested fault stays out of the schedule: in a replay, the command requests it again.
        let start = if due.is_requested { None } else { self.schedule_log.fault_start() };
        // What is being broken is not healthy any more, however long that takes.
        self.under_way.insert(planned.id.clone(), damage.clone());
        if damage != Damage::default() {
            self.last_damage = damage.clone();
        }
        let starting = Starting { due, done, start, late, damage, beyond_budget };

        let planned = &starting.due.planned;
        let Some(fault) = self.direct(&planned.fault) else {
            self.begin_by_operator(starting, roles);
            return;
        };

        self.note_conditions();
        let context = InjectionContext { system: &mut self.system, planned, roles: &roles };
        let mut injection = fault.inject(context).await;
        if planned.fault.gives_new_address() {
            injection = injection.map(|it| it.with_addresses(self.network()));
        }
        let follows_leader = planned.fault.follows_leader();
        self.began(starting, injection);

        // The leader may have changed since the target was resolved.
        if follows_leader {
            self.follow_roles();
        }
    }

    /// Decides whether a fault may begin. If it is withheld, records and returns the reason.
    fn admit(&self, due: &DueFault, beyond_budget: Option<&str>) -> Result<(), String> {
        // A command that has suspended the schedule may still request faults of its own.
        let is_suspended =
            !due.is_requested && self.suspensions.iter().any(|it| !it.is_cancelled());
        let enforces_budget = self.budget == Budget::Minority;
        let why = match beyond_budget {
            Some(excess) if enforces_budget => excess,
            _ if is_suspended => "a command has suspended the faults",
            _ => return Ok(()),
        };

        let mut line = FaultLine::default()
            .rule(due.planned.rule.rule as u64)
            .detail("fault", plan(&due.planned))
            .detail("why", why);
        if is_suspended {
            line = line.suspended(true);
        }
        self.system.recorder.record(Line::note(Note::Withheld, line));
        Err(format!("it is withheld, because {why}"))
    }

    /// Leaves a fault to a task, because an operator may take seconds while other faults are due.
    fn begin_by_operator(&mut self, starting: Starting, roles: Roles) {
        let operator = self.system.operator.clone();
        let turn = self.turn();
        self.operations.tasks.spawn(async move {
            let _turn = turn.await;
            let planned = &starting.due.planned;
            let layout = operator.membership.layout();
            let injection = dispatch::by_operator(&operator, planned, &roles, &layout).await;
            Operation::Began(Box::new(starting), injection)
        });
        self.note_conditions();
    }

    /// Records the outcome of an injection. If it succeeded, the fault is active from now on.
    fn began(&mut self, starting: Starting, injection: anyhow::Result<Injection>) {
        let Starting { due, done, start, late, damage, beyond_budget } = starting;
        self.under_way.remove(&due.planned.id);

        let begun = match injection {
            Ok(Injection { action, evidence, injected }) => {
                if let Some(start) = start {
                    self.schedule_log.began(&due, start, &action);
                }
                self.disk_use.note_fault(&due.planned.fault);
                let line = with_circumstances(evidence.action(&action), &due, late, beyond_budget);
                lines::record(&self.system.recorder, &due.planned, Stage::Done, line, None);

                self.active.push(ActiveFault {
                    planned: due.planned,
                    forever: due.forever,
                    is_requested: due.is_requested,
                    action: action.clone(),
                    injected,
                    damage,
                    names: due.roles.names,
                });
                Ok(action)
            }
            Err(error) => {
                self.record_failure(&due, start, &error);
                Err(format!("{error:#}"))
            }
        };

        self.changed();
        let _ = done.send(begun);
    }

    /// Records an injection that failed. If it may have taken effect, a replay needs it too.
    fn record_failure(&mut self, due: &DueFault, start: Option<FaultStart>, error: &anyhow::Error) {
        let recorder = &self.system.recorder;
        let Some(failure @ HookError { possible: Some(fault), .. }) = error.downcast_ref() else {
            lines::not_applied(recorder, &due.planned, error, due.is_requested);
            return;
        };
        lines::outcome_unknown(recorder, due, fault, failure);

        let Some(start) = start else { return };
        self.schedule_log.began(due, start, &fault.action);
        if !due.forever {
            self.schedule_log.ended(&due.planned, self.schedule_log.progress());
        }
    }

    /// Returns how the harness injects a fault itself, or None if an operator does.
    fn direct<'a>(&self, fault: &'a Fault) -> Option<&'a dyn Inject> {
        match dispatch::method(fault) {
            Method::Direct(fault) if self.system.system.fault_commands().is_none() => Some(fault),
            Method::Direct(_) | Method::Operator(_) => None,
        }
    }

    /// Returns the nodes that a fault can affect now. One that still starts has nothing to lose.
    fn running(&self, fault: &Fault) -> Vec<String> {
        let mut running = self.system.cluster.running();
        let starting = self.system.cluster.starting().names();
        let is_held =
            |node: &str| self.system.cluster.file_calls(node).is_ok_and(|it| it.is_holding());
        let is_ready = |node: &String| !starting.contains(node) || is_held(node);
        if matches!(fault.harm(), Harm::NodesDown) && running.iter().any(is_ready) {
            running.retain(is_ready);
        }
        if matches!(fault, Fault::Replace(_)) {
            let layout = self.system.layout();
            running.retain(|node| layout.votes(node));
        }
        if let Fault::Upgrade(Upgrade { node: Target::Any, to, .. }) = fault {
            self.prefer_other_version(&mut running, *to);
        }
        if self.system.system.fault_commands().is_some() {
            // Only the faults themselves show what has become of nodes that run elsewhere.
            let down = self.damage().down;
            running.retain(|node| !down.contains(node));
        }
        running
    }

    /// Keeps the members that do not run a version yet, if there are any. So a repeated upgrade of
    /// `any` node reaches all of them.
    fn prefer_other_version(&self, nodes: &mut Vec<String>, version: Version) {
        let TestedSystem { cluster, membership, .. } = &self.system;
        let mut others = nodes.clone();
        others.retain(|node| cluster.is_upgraded(node) != (version == Version::Next));
        others.retain(|node| !membership.is_outside(node));
        if !others.is_empty() {
            *nodes = others;
        }
    }

    /// How long to wait for a node that may be about to end because of an active fault.
    fn ending_grace(&self, index: usize) -> Duration {
        let is_reference_node = self.system.system.follows_node_contract();
        match self.active[index].injected.threat() {
            Threat::None => Duration::ZERO,
            Threat::BrokenDisk if is_reference_node => CERTAIN_ENDING_GRACE,
            Threat::BrokenDisk | Threat::Shortage => ENDING_GRACE,
        }
    }

    /// Heals the active fault at `index`, and records its effect.
    pub(super) async fn end(&mut self, index: usize, ending: Ending) {
        let late = ending.at.elapsed();
        let progress = self.schedule_log.progress();
        self.hold_writes_before_last_heal().await;
        self.note_deaths();

        // Wait for an imminent exit. While the fault is active, it can still explain that exit.
        let healing = Instant::now();
        while healing.elapsed() < self.ending_grace(index) {
            tokio::time::sleep(ENDING_POLL_INTERVAL).await;
            self.note_deaths();
        }

        let missed_servers = self.serves_without_nodes();
        let ActiveFault { planned, injected, damage, is_requested, .. } = self.active.remove(index);
        let ended = Ended {
            late,
            progress: if is_requested { None } else { progress },
            unmatched: ending.unmatched,
            is_cut_short: ending.is_requested && !is_requested,
            healed: ending.healed,
        };
        if planned.fault.gives_new_address() {
            // The nodes start one by one here, but together under Docker or Kubernetes.
            damage.down.iter().for_each(|node| self.system.cluster.publish_names(node));
        }
        if injected.must_ask(self.system.cluster.is_over()) {
            self.under_way.insert(planned.id.clone(), damage);
            self.end_by_operator(planned, ended, injected);
            return;
        }

        let mut effect = injected.heal(&mut self.system).await;
        // If something served while all nodes were down, the fault missed the real servers.
        if missed_servers && matches!(planned.fault.harm(), Harm::NodesDown) {
            effect.effective = false;
            effect.effect += "; but writes were acknowledged while no node ran";
        }
        self.ended(&planned, ended, effect);
    }

    /// Asks the cluster to undo a fault, in a task. The fault heals when that task has ended.
    fn end_by_operator(
        &mut self,
        planned: PlannedFault,
        ended: Ended,
        mut injected: Box<dyn Injected>,
    ) {
        let operator = self.system.operator.clone();
        // Operator actions take turns, and the end of one is another.
        let needs_turn = self.direct(&planned.fault).is_none();
        let turn = if needs_turn { Some(self.turn()) } else { None };
        self.operations.tasks.spawn(async move {
            let turn = match turn {
                Some(turn) => Some(turn.await),
                None => None,
            };
            injected.ask(&operator).await;
            drop(turn);
            injected.settle().await;
            Operation::Asked(Box::new(planned), ended, injected)
        });
        self.changed();
    }

    /// Records the end of a fault, with the evidence that the check `faults-effective` reads.
    fn ended(&mut self, planned: &PlannedFault, ended: Ended, mut effect: Effect) {
        if planned.fault.gives_new_address() {
            effect = effect.with_addresses(self.network());
        }
        self.under_way.remove(&planned.id);
        self.schedule_log.ended(planned, ended.progress);
        for line in effect.evidence.read().nodes().filter(|it| it.did_not_start().is_some()) {
            self.note_failed_start(line.node().unwrap_or_default());
        }

        let mut line = effect
            .evidence
            .clone()
            .effective(effect.effective)
            .healed(effect.healed)
            .effect(&effect.effect);
        line = note_late(line, ended.late);
        if let Some(why) = ended.unmatched {
            line = line.unmatched(&why);
        }
        if ended.is_cut_short {
            line = line.cut_short(true);
        }
        lines::record(&self.system.recorder, planned, Stage::End, line, None);

        self.changed();
        self.announce_last_heal();
        if let Some(healed) = ended.healed {
            let _ = healed.send(effect);
        }
    }

    pub(super) async fn operation_ended(&mut self, operation: Result<Operation, JoinError>) {
        match operation {
            Ok(Operation::Joins(request)) => self.help_to_join(request).await,
            Ok(Operation::Began(starting, injection)) => self.began(*starting, injection),
            Ok(Operation::Asked(planned, ended, injected)) => {
                let effect = injected.heal(&mut self.system).await;
                self.ended(&planned, ended, effect);
            }
            Err(error) => {
                let what = format!("an operator action was lost: {error}");
                self.system.recorder.record_problem(&what);
            }
        }
    }

    /// Resolves when the operator actions before this one are over. The guard that it returns ends
    /// the turn.
    fn turn(&mut self) -> impl Future<Output = oneshot::Sender<()>> + use<> {
        let (guard, turn_ended) = oneshot::channel();
        let previous_turn = self.last_operation.replace(turn_ended);
        async move {
            if let Some(previous_turn) = previous_turn {
                // The sender is dropped and never used.
                let _ = previous_turn.await;
            }
            guard
        }
    }

    /// Waits for operator actions that are under way. Each gives up in the end.
    async fn finish_operations(&mut self) {
        while let Some(operation) = self.operations.next().await {
            self.operation_ended(operation).await;
        }
    }

    /// Whether an operator may be changing the members right now.
    pub(super) fn members_may_change(&self) -> bool {
        !self.operations.tasks.is_empty()
    }

    /// Publishes the active faults and the conditions.
    pub(super) fn changed(&mut self) {
        let summary = |it: &ActiveFault| FaultSummary {
            id: it.planned.id.clone(),
            action: it.action.clone(),
            forever: it.forever,
        };
        self.system.operator.note_fault();
        self.actions.send_replace(self.active.iter().map(summary).collect());
        if let Some(outages) = &mut self.outages {
            outages.reset();
        }
        self.note_conditions();
    }
}

/// Adds to the line of an injected fault which rule it belongs to, and how it came to begin.
fn with_circumstances(
    line: FaultLine,
    due: &DueFault,
    late: Duration,
    beyond_budget: Option<String>,
) -> FaultLine {
    let RuleOccurrence { rule, occurrence } = due.planned.rule;
    let mut line = note_late(line.rule(rule as u64).occurrence(occurrence as u64), late);
    if due.forever {
        line = line.forever(true);
    }
    if due.is_optional {
        line = line.optional(true);
    }
    if let Some(why) = &due.unmatched {
        line = line.unmatched(why);
    }
    if let Some(beyond) = beyond_budget {
        line = line.beyond_budget(&beyond);
    }
    line
}
