//! Faults on an existing cluster, which commands of the user inject. Evidence: how
//! each command ended, and whether the nodes showed the fault.

mod watch;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{bail, ensure};
use async_trait::async_trait;
use checker::nemesis::{FaultLine, NodeLine};
use checker::timeline::service::Service;
use faultline_base::recorder::Recorder;
use faultline_spec::plan::{self, ClusterView};
use faultline_spec::workload::{Cut, Fault, Partition};
use faultline_systems::system_file::{Begun, CommandHook, FaultCommands, HookRun};
use serde_json::{Value, json};
use tokio::time::Instant;

use self::watch::{LOOK_PAUSE, Looks, Watch};
use super::effect::Effect;
use super::hook::{HookError, PossibleFault, failed_hook};
use super::injection::{Injected, Injection};
use super::operator::OperatorActions;
use super::roles::Roles;
use super::system::TestedSystem;
use crate::observer::Observer;

/// The hook of the fault that lasts until it is ended.
const PAUSE: &str = "pause";
const PARTITION: &str = "partition";
/// The hooks that are to keep a node down until the fault ends.
const OUTAGES: [&str; 3] = ["kill", "terminate", PAUSE];
/// How long a node may show a fault before it is injected.
const CALM_LIMIT: Duration = Duration::from_secs(2);
const ALL_SERVED: Service = Service { served: true, unserved: false };

/// What a fault is to do.
pub(super) struct CommandPlan {
    /// A description of the fault, for people.
    action: String,
    /// The name of the hook.
    hook: String,
    /// The nodes on which its command runs, each with those from which it is partitioned.
    nodes: Vec<(String, Vec<String>)>,
    /// Whether each of the nodes has to fall silent.
    silences: bool,
}

/// Resolves a fault to nodes and commands. Returns nothing if it is a request.
pub(super) fn resolve(
    fault: &Fault,
    commands: &FaultCommands,
    view: &ClusterView<'_>,
    roles: &Roles,
) -> anyhow::Result<Option<CommandPlan>> {
    if let Fault::Partition(partition) = fault {
        return cut(partition, commands, view, roles).map(Some);
    }
    let hook = fault.hook_name().to_string();
    let silences = !matches!(fault, Fault::Hook(_));
    if matches!(fault, Fault::Transfer(_)) || commands.find(&hook).is_none() {
        return Ok(None);
    }
    let &[(_, target)] = fault.targets().as_slice() else { return Ok(None) };
    let nodes = plan::targets(target, view)?;
    let action = format!("{hook} {}", roles.describe_all(&nodes));
    let nodes = nodes.into_iter().map(|node| (node, Vec::new())).collect();
    Ok(Some(CommandPlan { action, hook, nodes, silences }))
}

/// Resolves a partition. A command that knows the other nodes runs on each node that is to receive
/// nothing from them; any other isolates its node completely.
fn cut(
    partition: &Partition,
    commands: &FaultCommands,
    view: &ClusterView<'_>,
    roles: &Roles,
) -> anyhow::Result<CommandPlan> {
    let cut = plan::partition(partition, view)?;
    let action = cut.describe(|node| roles.describe(node));
    let hook = PARTITION.to_string();
    let names_others = commands.find(&hook).is_some_and(CommandHook::names_others);
    let nodes = match &partition.cut {
        Cut::Isolate(node) if !names_others => {
            plan::targets(node, view)?.into_iter().map(|node| (node, Vec::new())).collect()
        }
        _ => {
            let mut deaf: BTreeMap<String, Vec<String>> = BTreeMap::new();
            for (from, to) in cut.links {
                deaf.entry(to).or_default().push(from);
            }
            deaf.into_iter().collect()
        }
    };
    Ok(CommandPlan { action, hook, nodes, silences: false })
}

impl CommandPlan {
    /// Runs the commands that begin the fault. If one fails, those that end it follow at once.
    pub(super) async fn begin(
        self,
        operator: &OperatorActions,
        commands: &FaultCommands,
    ) -> anyhow::Result<Injection> {
        let Self { action, hook, nodes, silences } = self;

        // No node may show the fault yet. This also measures how long a probe usually takes.
        let mut usual = Duration::ZERO;
        for (node, _) in &nodes {
            usual = usual.max(calm(commands, &hook, node).await?);
        }
        let recorder = operator.recorder.clone();
        let observer = operator.observer.clone();
        let mut fault = CommandFault {
            commands: commands.clone(),
            hook,
            silences,
            affected: Vec::new(),
            since: Duration::ZERO,
            leaders: observer.terms_led(),
            recorder,
            observer,
        };

        // Watch from before the commands, because one that restarts a node may only end when the
        // node is back.
        let watches: Vec<_> = nodes.iter().map(|(node, _)| fault.watch(node, usual)).collect();
        let begins = nodes.iter().cloned().map(|(node, others)| {
            let commands = commands.clone();
            let hook = fault.hook.clone();
            async move { commands.begin(&hook, &node, &others).await }
        });
        let began = fault.recorder.now();
        let results = on_all(begins).await;
        let may_be_active = results.iter().flatten().any(|begun| begun.run.may_have_succeeded());

        let mut failures = Vec::new();
        let mut first_failure = None;
        for (((node, _), watch), begun) in nodes.iter().zip(watches).zip(results) {
            match begun {
                Ok(begun) => {
                    let is_done = begun.run.succeeded();
                    if fault.hook == PAUSE {
                        watch.begin_again();
                    }
                    watch.injected();
                    if !is_done {
                        failures.push(format!("{node}: {}", describe_run(&begun.run)));
                        first_failure.get_or_insert_with(|| failed_command(node, &begun.run));
                    }
                    fault.affected.push(AffectedNode::new(node.clone(), begun, watch));
                }
                Err(why) => {
                    failures.push(format!("{node}: {why}"));
                    let what = format!("the hook `{}`", fault.hook);
                    first_failure.get_or_insert_with(|| failed_hook(&what, node, &why));
                }
            }
        }

        // If any command has failed, end the fault on all nodes, so that it is not half injected.
        if let Some(hook) = first_failure {
            fault.end_all().await;
            let ends = fault.affected.iter().filter_map(|affected| affected.end.as_ref());
            let failed = ends.filter(|end| !end.succeeded());
            failures.extend(failed.map(|end| format!("and {}", describe_run(end))));
            let message = format!("{}: {}", fault.hook, failures.join("; "));
            let possible = may_be_active.then_some(PossibleFault { action, began });
            bail!(HookError { message, hook, possible });
        }

        fault.since = fault.recorder.now();
        let lines = fault.affected.iter().map(AffectedNode::line).collect();
        Ok(Injection::on_nodes(action, lines, fault))
    }
}

/// Does something on all nodes at once. Returns the results in their order.
async fn on_all<T: Send + 'static>(
    tasks: impl Iterator<Item = impl Future<Output = T> + Send + 'static>,
) -> Vec<T> {
    let tasks: Vec<_> = tasks.map(tokio::spawn).collect();
    let mut results = Vec::new();
    for task in tasks {
        results.push(task.await.expect("no task for a node panics"));
    }
    results
}

/// Fails if a fault shows on a node already: then it would prove nothing. Returns how long a look
/// takes.
async fn calm(commands: &FaultCommands, hook: &str, node: &str) -> anyhow::Result<Duration> {
    let clock = Instant::now();
    loop {
        let look = Instant::now();
        if !commands.shows(hook, node).await {
            return Ok(look.elapsed());
        }
        ensure!(clock.elapsed() < CALM_LIMIT, "{node} was not ready, or shows the fault already");
        tokio::time::sleep(LOOK_PAUSE).await;
    }
}

/// An active fault.
struct CommandFault {
    commands: FaultCommands,
    hook: String,
    silences: bool,
    affected: Vec<AffectedNode>,
    /// When all commands had run, on the clock of the run.
    since: Duration,
    /// The number of terms with a leader: first those before the fault, and after `ask` those
    /// during it.
    leaders: u64,
    recorder: Arc<Recorder>,
    observer: Arc<Observer>,
}

/// A node on which the command ran.
struct AffectedNode {
    node: String,
    begun: Begun,
    watch: Watch,
    /// Whether it served clients during the fault. None until the fault is to end.
    clients: Option<Service>,
    /// When it recovered before the fault was to end, on the clock of the run.
    returned: Option<Duration>,
    /// The run of the command that ends the fault, if there is one.
    end: Option<HookRun>,
    /// How long it took to serve again. None if it did not.
    back: Option<Duration>,
}

impl CommandFault {
    fn watch(&self, node: &str, usual: Duration) -> Watch {
        let commands = self.commands.clone();
        let hook = self.hook.clone();
        let node = node.to_string();
        Watch::start(commands, hook, node, self.recorder.clone(), usual)
    }

    /// Runs the commands that end the fault.
    async fn end_all(&mut self) {
        let ends = self.affected.iter().map(|affected| {
            let commands = self.commands.clone();
            let begun = affected.begun.clone();
            async move { commands.end(&begun).await }
        });
        let ends = on_all(ends).await;
        for (affected, end) in self.affected.iter_mut().zip(ends) {
            affected.end = end;
        }
    }

    /// Whether the hook has a request that proves the fault.
    fn is_proved(&self) -> bool {
        self.commands.find(&self.hook).is_some_and(CommandHook::has_effect)
    }

    /// Whether a node shows the fault.
    fn shows(&self, affected: &AffectedNode) -> bool {
        // What clients saw counts only if the hook has no proof of its own.
        let clients = if self.is_proved() { None } else { affected.clients };
        let is_silent = |clients: Service| {
            if self.silences { clients.unserved && !clients.served } else { clients.unserved }
        };
        let Looks { count, showed, gone, .. } = affected.watch.looks();
        // A node that serves every client is not down, whatever its probe says.
        if self.silences && gone.is_none() && clients == Some(ALL_SERVED) {
            return false;
        }
        // A killed node may be back at once. One that is paused shows it all the time, and one late
        // response of a busy node is no pause.
        let least = if self.hook == PAUSE { count.div_ceil(2).max(1) } else { 1 };
        showed >= least || clients.is_some_and(is_silent)
    }

    /// When the last node recovered, if all did so before the fault was to end.
    fn over(&self) -> Option<Duration> {
        let returns: Option<Vec<_>> = self.affected.iter().map(|it| it.returned).collect();
        returns?.into_iter().max()
    }

    /// Warns if the fault ended early on a node. Without `end`, the node is expected to be
    /// restored externally.
    fn warning(&self, affected: &AffectedNode) -> Option<String> {
        (affected.returned.is_some() && affected.end.is_some()).then(|| {
            format!(
                "{} was back before the end of the {}: keep its supervisor from restarting or \
                 resuming it",
                affected.node, self.hook
            )
        })
    }

    /// Says if an isolated node served nobody, as many correct ones do.
    fn note(&self, affected: &AffectedNode) -> Option<String> {
        let served_nobody = affected.clients.is_some_and(|clients| !clients.served);
        (self.hook == PARTITION && served_nobody).then(|| {
            format!(
                "{} served no client during the partition, so its stale reads could not have been \
                 seen: unless it refuses by design, let clients reach it",
                affected.node
            )
        })
    }
}

#[async_trait]
impl Injected for CommandFault {
    fn must_ask(&self, _run_is_over: bool) -> bool {
        true
    }

    async fn ask(&mut self, _operator: &OperatorActions) {
        for affected in &mut self.affected {
            affected.watch.stop();
            affected.clients = Some(self.recorder.service(&affected.node, self.since));
            if OUTAGES.contains(&self.hook.as_str()) {
                affected.returned = affected.early_return(&self.recorder);
            }
        }
        self.leaders = self.observer.terms_led() - self.leaders;
        self.end_all().await;
    }

    async fn settle(&mut self) {
        let waits = self.affected.iter().map(|affected| {
            let commands = self.commands.clone();
            let hook = self.hook.clone();
            let node = affected.node.clone();
            let clock = Instant::now();
            async move {
                let is_back = commands.comes_back(&hook, &node).await;
                is_back.then(|| clock.elapsed())
            }
        });
        let waits = on_all(waits).await;
        for (affected, back) in self.affected.iter_mut().zip(waits) {
            affected.back = back;
        }
    }

    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let shown = self.affected.iter().filter(|affected| self.shows(affected)).count();
        let effective = if self.silences {
            shown == self.affected.len()
        } else {
            // A new leader counts as evidence only if the hook has no proof of its own.
            let shown_by_election = self.leaders > 0 && !self.is_proved();
            shown > 0 || shown_by_election
        };
        let mut words: Vec<_> = self.affected.iter().map(AffectedNode::describe).collect();
        if self.leaders > 0 {
            words.push("another node led then".into());
        }
        for affected in self.affected.iter().filter(|affected| affected.back.is_none()) {
            system.cluster.lost(&affected.node);
        }
        let nodes: Vec<_> = self.affected.iter().map(AffectedNode::line).collect();
        let mut evidence = FaultLine::default().nodes(nodes);
        if let Some(over) = self.over() {
            evidence = evidence.over_ns(over);
        }
        if let Some(hook) = self.affected.iter().find_map(AffectedNode::failed_end) {
            evidence = evidence.failed_hook(hook);
        }
        let warnings: Vec<_> = self.affected.iter().filter_map(|it| self.warning(it)).collect();
        Effect {
            effective,
            healed: self.affected.iter().all(AffectedNode::is_healed),
            effect: words.join("; "),
            evidence,
        }
        .with_warnings(warnings)
        .with_notes(self.affected.iter().filter_map(|it| self.note(it)).collect())
    }
}

impl AffectedNode {
    fn new(node: String, begun: Begun, watch: Watch) -> Self {
        Self { node, begun, watch, clients: None, returned: None, end: None, back: None }
    }

    /// When the fault stopped showing, unless clients have waited in vain ever since: a probe may
    /// get a response from a proxy, or from the kernel for a paused process.
    fn early_return(&self, recorder: &Recorder) -> Option<Duration> {
        let gone = self.watch.looks().gone?;
        let clients = recorder.service(&self.node, gone);
        let waited_in_vain = clients.unserved && !clients.served;
        if waited_in_vain { None } else { Some(gone) }
    }

    fn failed_end(&self) -> Option<NodeLine> {
        let end = self.end.as_ref().filter(|end| !end.succeeded())?;
        Some(failed_command(&self.node, end))
    }

    fn is_healed(&self) -> bool {
        self.back.is_some() && self.end.as_ref().is_none_or(HookRun::succeeded)
    }

    /// `docker pause db-1` (exit status: 0 after 0.12 s): db-1 was not ready 12 of 39 times, …
    fn describe(&self) -> String {
        let Self { node, begun, clients, end, back, .. } = self;
        let Looks { count, showed, .. } = self.watch.looks();
        let mut words =
            format!("{}: {node} showed it in {showed} of {count} looks", describe_run(&begun.run));
        match clients {
            Some(Service { served: false, unserved: true }) => words += ", and served no client",
            Some(Service { served: true, unserved: true }) => words += ", and left clients waiting",
            Some(Service { served: true, unserved: false }) => words += ", and served every client",
            _ => {}
        }
        if let Some(returned) = self.returned {
            words += &format!("; it was back early, at {:.3} s", returned.as_secs_f64());
        }
        match end {
            Some(end) => words += &format!("; {}", describe_run(end)),
            None => words += "; no command ends it",
        }
        match back {
            Some(back) => words += &format!(", ready again after {:.1} s", back.as_secs_f64()),
            None => words += ", NOT ready again",
        }
        words
    }

    fn line(&self) -> NodeLine {
        let mut line = NodeLine::new(&self.node).detail("begin", evidence(&self.begun.run));
        let Some(clients) = self.clients else { return line };
        let Looks { count, showed, .. } = self.watch.looks();
        line = line.detail("looks", json!({ "count": count, "showed": showed }));
        let Service { served, unserved } = clients;
        line = line.detail("clients", json!({ "served": served, "unserved": unserved }));
        if let Some(returned) = self.returned {
            line = line.detail("returned_ns", returned.as_nanos() as u64);
        }
        let back = self.back.map(|back| back.as_nanos() as u64);
        line.detail("end", self.end.as_ref().map(evidence)).detail("back_ns", back)
    }
}

/// Describes a command and its result: `docker pause db-1` (exit status: 0 after 0.12 s).
fn describe_run(run: &HookRun) -> String {
    format!("`{}` ({})", run.command, run.outcome())
}

fn failed_command(node: &str, run: &HookRun) -> NodeLine {
    failed_hook(&format!("`{}`", run.command), node, &run.outcome())
}

fn evidence(run: &HookRun) -> Value {
    match &run.ran {
        Ok(ran) => json!({
            "command": run.command,
            "exit": ran.status.and_then(|status| status.code()),
            "took_ns": ran.took.as_nanos() as u64,
            "output": ran.output,
        }),
        Err(why) => json!({ "command": run.command, "error": why }),
    }
}
