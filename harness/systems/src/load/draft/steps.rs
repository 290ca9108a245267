//! The fault rules of a new workload. Each tests one guarantee, and says which.

use std::time::Duration;

use faultline_spec::workload::duration_words;

/// Waits until other nodes serve. The limit is above that of `progress`, which then fails the run.
const FAILOVER: &str = "{ on: { served: { writes: 20, without: $old } }, within: 45s }";
/// Waits until any nodes serve.
const SERVICE: &str = "{ on: { served: { writes: 20 } }, within: 45s }";
/// The fewest faults of a workload with a fixed duration.
const TIMED_FAULTS_MIN: usize = 4;

/// A rule of a new workload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GateStep {
    /// The names of its faults.
    pub kinds: Vec<String>,
    /// The comment above it.
    guarantee: String,
    action: Action,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Action {
    /// A fault on `$old`, the leader, which lasts until other nodes serve.
    Failover(&'static str),
    /// A fault that lasts so many seconds.
    For(u64, String),
    Sequence(Vec<&'static str>),
}

/// What kind of cluster a workload tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topology {
    /// No majority is left if a node fails.
    Single,
    /// No probe says which node leads.
    WithoutLeader,
    WithLeader,
}

impl GateStep {
    /// Returns the rules for a kind of cluster, the mildest first.
    pub fn all(topology: Topology) -> Vec<Self> {
        let mut steps = match topology {
            Topology::Single => of_single_server(),
            Topology::WithoutLeader => of_cluster(),
            Topology::WithLeader => [of_cluster(), of_elections()].concat(),
        };
        steps.extend(of_storage());
        steps
    }

    /// Returns a rule for a fault that no other rule has, such as `wipe: { node: any }`.
    pub fn of_example(kind: &str, fault: &str) -> Self {
        let guarantee = format!("The system tolerates `{kind}`.");
        Self::new(&[kind], &guarantee, Action::For(3, fault.into()))
    }

    fn new(kinds: &[&str], guarantee: &str, action: Action) -> Self {
        let kinds = kinds.iter().map(|kind| kind.to_string()).collect();
        Self { kinds, guarantee: guarantee.into(), action }
    }

    /// Returns the text of the rule, which begins when the cluster has recovered.
    pub(super) fn after_recovery(&self) -> String {
        let steps = match &self.action {
            Action::For(seconds, fault) => {
                let rule = format!("{{ after: recovery, for: {seconds}s, {fault} }}");
                return format!("{}  - {rule}\n", self.comment());
            }
            Action::Failover(fault) => {
                vec![format!("{{ name: {{ old: leader }}, inject: [{fault}] }}"), FAILOVER.into()]
            }
            Action::Sequence(steps) => steps.iter().map(|step| step.to_string()).collect(),
        };
        let steps = String::from_iter(steps.iter().map(|step| format!("      - {step}\n")));
        format!("{}  - after: recovery\n    sequence:\n{steps}", self.comment())
    }

    /// Whether it can have a fixed time.
    pub fn has_single_fault(&self) -> bool {
        self.single_fault().is_some()
    }

    fn comment(&self) -> String {
        format!("  # {}\n", self.guarantee)
    }

    /// Returns its fault, if it has only one.
    fn single_fault(&self) -> Option<String> {
        match &self.action {
            Action::Failover(fault) => Some(fault.replace("$old", "leader")),
            Action::For(_, fault) => Some(fault.clone()),
            Action::Sequence(_) => None,
        }
    }
}

/// Returns rules at fixed times that fill a duration. The first rule of each kind of fault and the
/// kill of all nodes take turns, each with as much time to recover as it lasts.
pub(super) fn at_fixed_times(steps: &[GateStep], duration: Duration) -> String {
    let mut chosen: Vec<(&GateStep, String)> = Vec::new();
    for step in steps {
        let Some(fault) = step.single_fault() else { continue };
        if fault == KILL_ALL || chosen.iter().all(|(other, _)| other.kinds != step.kinds) {
            chosen.push((step, fault));
        }
    }

    let count = chosen.len().max(TIMED_FAULTS_MIN);
    let period_ms = duration.as_millis() as u64 / count as u64;
    let lasts = duration_words(Duration::from_millis(period_ms / 2));
    let mut text = String::new();
    for (number, (step, fault)) in (0..).zip(chosen.iter().cycle().take(count)) {
        let at = duration_words(Duration::from_millis(number * period_ms + period_ms / 4));
        text += &format!("{}  - {{ at: {at}, for: {lasts}, {fault} }}\n", step.comment());
    }
    text
}

const KILL_ALL: &str = "kill: all";

fn of_single_server() -> Vec<GateStep> {
    vec![
        GateStep::new(
            &["partition"],
            "Clients that lose their connections leave no wrong state behind.",
            Action::For(2, "partition: { isolate: any, clients: true }".into()),
        ),
        GateStep::new(
            &["pause"],
            "A long pause, as for a garbage collection, changes no result.",
            Action::For(2, "pause: any".into()),
        ),
        GateStep::new(
            &["restart"],
            "A crash loop loses nothing, even if a crash interrupts the recovery from the last.",
            Action::For(4, "restart: { node: any, every: 1s }".into()),
        ),
    ]
}

fn of_cluster() -> Vec<GateStep> {
    vec![
        GateStep::new(
            &["partition"],
            "The majority goes on without an isolated node, which serves no stale reads.",
            Action::Failover("partition: { isolate: $old }"),
        ),
        GateStep::new(
            &["partition"],
            "A node that can send but not receive blocks nobody, and reports no false outcome.",
            Action::Failover("partition: { isolate: $old, direction: in }"),
        ),
        GateStep::new(
            &["kill"],
            "The others take over after a crash, and have every acknowledged write.",
            Action::Failover("kill: $old"),
        ),
        GateStep::new(
            &["pause"],
            "A node that resumes after a long pause does not act on what it knew before.",
            Action::Failover("pause: $old"),
        ),
        GateStep::new(
            &["partition"],
            "A replica that is isolated serves no stale reads, and can rejoin.",
            Action::For(3, "partition: { isolate: follower }".into()),
        ),
        GateStep::new(
            &["kill"],
            "Replicas that were down catch up, and can then stand in for another node.",
            Action::Sequence(vec![
                "{ inject: [kill: minority] }",
                SERVICE,
                "{ heal: all }",
                "{ on: { ready: all }, within: 60s }",
                "{ inject: [kill: leader] }",
                SERVICE,
            ]),
        ),
        GateStep::new(
            &["partition", "kill"],
            "No write is lost if replicas that have fallen behind are needed at once.",
            Action::Sequence(vec![
                "{ inject: [partition: { shape: halves }] }",
                "{ wait: 1s }",
                SERVICE,
                "{ heal: all }",
                "{ inject: [kill: leader] }",
                SERVICE,
            ]),
        ),
    ]
}

fn of_elections() -> Vec<GateStep> {
    vec![
        GateStep::new(
            &["partition"],
            "Logs stay consistent if each new leader is isolated at once.",
            Action::For(4, "partition: { isolate: leader, follow: true }".into()),
        ),
        GateStep::new(
            &["packets", "partition", "restart"],
            "Votes and logs stay consistent on a slow network, while nodes fail again and again.",
            Action::Sequence(vec![
                "{ inject: [packets: { delay: 50ms, jitter: 100ms, duplicate: 10% }] }",
                "{ for: 4s, partition: { isolate: leader, follow: true } }",
                "{ for: 4s, restart: { node: majority, every: 1s } }",
            ]),
        ),
    ]
}

fn of_storage() -> Vec<GateStep> {
    vec![
        GateStep::new(
            &["disk"],
            "Slow disks change no result. Delete this if your server writes no files.",
            Action::For(2, "disk: { node: all, on: write, delay: 100ms }".into()),
        ),
        GateStep::new(
            &["kill"],
            "Acknowledged writes are on disk: they survive a crash of all nodes.",
            Action::For(1, KILL_ALL.into()),
        ),
        GateStep::new(
            &["power_loss"],
            "Acknowledged writes are synced: they survive a power loss of all nodes.",
            Action::For(1, "power_loss: all".into()),
        ),
    ]
}
