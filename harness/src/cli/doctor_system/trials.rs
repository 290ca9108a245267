//! The short runs with which `doctor` ends, each on a new cluster.
//!
//! The first has the clients and checks of a gate, and no fault. So it finds any mistake for which
//! the gate would blame the server. The second performs the actions of an operator.

use checker::analysis::Unknown;
use checker::history::History;
use checker::nemesis::Note;
use checker::report::WarningKind::UnknownOutcomes;
use checker::verdict::{ExitCode, FaultReport, Verdict};
use faultline_base::console::{Screen, counted, err, out};
use faultline_base::sanitize;
use faultline_results::report;
use faultline_run::{Diagnosis, Finished, Options};
use faultline_spec::workload::Workload;
use faultline_systems::system_file::doctor::{Kinds, Observation, Step, Surprise};
use faultline_systems::system_file::file::SystemFile;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::super::run::explain_start_failure;
use super::loader::Loader;
use super::show;

const SEED: u64 = 1;
const ONE_CLIENT: [&str; 2] = ["clients.count=1", "clients.routing=leader"];

pub(super) struct Trials<'a> {
    pub(super) loader: &'a Loader<'a>,
    pub(super) options: &'a Options,
    pub(super) interrupt: &'a CancellationToken,
}

/// Why the actions of an operator were not all done.
pub(super) enum Failure {
    /// The reason was printed.
    Exit(ExitCode),
    Action(Diagnosis),
}

/// Something that a system file lets an operator do.
struct Action {
    /// Its key in the file.
    key: Vec<String>,
    /// The faults that perform it. It works if any of them does.
    faults: Vec<Value>,
}

impl Trials<'_> {
    /// Runs the clients of the gate, and shows the report unless their history passes.
    pub(super) async fn try_clients(&self) -> Result<(), ExitCode> {
        let Some(run) = self.failing_run(&[]).await? else { return Ok(()) };
        let report = report::short(None, Some(run.directory.path()), &run.run_verdict, &screen());
        out!("{}", report.trim_end());

        // A wrong request is wrong for a single client too, unlike a race or a lagging follower.
        // But only a follower, or load, may give the response for which a rule is missing.
        let lacks_rule = run.run_verdict.warnings.iter().any(|it| it.kind == UnknownOutcomes);
        let may_be_race = self.loader.kinds == Kinds::All && !lacks_rule;
        if may_be_race && self.failing_run(&ONE_CLIENT).await?.is_none() {
            let advice = "so the server, and not the file, is the likelier cause. A gate will \
                report it too; if followers may lag, give that `routing: leader`";
            show(Observation::Note(advice.into()));
            return Ok(());
        }
        err!(
            "\nThe gate would not pass, even without a fault. Unless the server has this flaw, a \
             request or a rule of the system file is wrong."
        );
        Err(ExitCode::Undecided)
    }

    /// Runs clients without faults. Returns the run if it speaks against the system or its file.
    async fn failing_run(&self, settings: &[&str]) -> Result<Option<Finished>, ExitCode> {
        let settings = [&["faults=none", "duration=3s"], settings].concat();
        let Some(workload) = self.loader.for_trial(&settings).filter(has_clients) else {
            return Ok(None);
        };
        let run = self.run(&workload).await?;
        let verdict = &run.run_verdict;
        let successes: u64 = verdict.operations.values().map(|counts| counts.ok).sum();
        let unknown = Unknown::of(verdict);
        let is_chance =
            unknown.is_some_and(|it| it.only_lacks_evidence() || it.is_only_due_to_host());
        let is_harmless = verdict.verdict == Verdict::Valid || is_chance;

        let clients = counted(workload.clients.count as usize, "client");
        let result = if is_harmless { "no check objects" } else { "some check does not pass" };
        step(
            format!("{clients}, without faults"),
            format!("{successes} operations succeeded, and {result}"),
        );
        if is_harmless { remove(&run).map(|()| None) } else { Ok(Some(run)) }
    }

    /// Tries `transfer`, `members` and the hooks. Returns those that it could not try.
    pub(super) async fn try_operator(&self, file: &SystemFile) -> Result<Vec<String>, Failure> {
        // An existing cluster is never changed without the user's confirmation.
        let is_possible = |action: &Action| {
            !file.is_existing_cluster() && self.with_actions(std::slice::from_ref(action)).is_some()
        };
        let (possible, impossible): (Vec<_>, Vec<_>) =
            actions(file).into_iter().partition(is_possible);
        let mut untried = Vec::from_iter(impossible.iter().map(Action::name));
        let workload = self.with_actions(&possible).filter(|_| !possible.is_empty());
        let Some(workload) = workload else { return Ok(untried) };

        let run = self.run(&workload).await.map_err(Failure::Exit)?;
        // Each rule has one fault. None begins after an action from which the cluster does not
        // recover.
        let mut faults = run.run_verdict.faults.iter().take(rules_begun(&run));
        for action in &possible {
            let own = Vec::from_iter(faults.by_ref().take(action.faults.len()));
            match own.iter().find(|fault| fault.effective).or_else(|| own.first()) {
                Some(fault) => action.show(fault, &run)?,
                None => untried.push(action.name()),
            }
        }
        remove(&run).map_err(Failure::Exit)?;
        Ok(untried)
    }

    fn with_actions(&self, actions: &[Action]) -> Option<Workload> {
        let faults = actions.iter().flat_map(|action| &action.faults);
        let rules =
            faults.map(|fault| json!({ "after": "recovery", "for": "500ms", "all_of": [fault] }));
        let rules = format!("faults={}", Value::from_iter(rules));
        self.loader.for_trial(&[&rules, "duration=10m"]).filter(has_clients)
    }

    async fn run(&self, workload: &Workload) -> Result<Finished, ExitCode> {
        let run = faultline_run::run(workload, SEED, self.options, self.interrupt, &mut None).await;
        let run = run.inspect_err(explain_start_failure).map_err(|_| ExitCode::RunFailed)?;
        if self.interrupt.is_cancelled() { Err(ExitCode::RunFailed) } else { Ok(run) }
    }
}

impl Action {
    fn new(key: &[&str], faults: Vec<Value>) -> Self {
        Self { key: key.iter().map(ToString::to_string).collect(), faults }
    }

    fn name(&self) -> String {
        format!("`{}`", self.key.join("."))
    }

    /// Shows what its fault did, and fails if that was nothing.
    fn show(&self, fault: &FaultReport, run: &Finished) -> Result<(), Failure> {
        step(format!("{}: {}", self.key.join("."), fault.action), fault.effect.clone());
        if fault.effective {
            return Ok(());
        }
        let key = Vec::from_iter(self.key.iter().map(String::as_str));
        let surprise =
            Surprise::new(&key, format!("{} did not work: {}", self.name(), fault.effect));
        let directory = run.directory.clone();
        Err(Failure::Action(Diagnosis { surprise, directory, is_set_up: true }))
    }
}

/// Lists the actions of a file. Hooks come last, because one may leave the cluster broken.
fn actions(file: &SystemFile) -> Vec<Action> {
    // A hook may work only on the leader, or only on a follower.
    let targets: &[&str] =
        if file.require_one_leader().is_ok() { &["follower", "leader"] } else { &["any"] };
    let mut actions = Vec::new();
    if file.transfer_limit().is_some() {
        actions.push(Action::new(&["transfer"], vec![json!({ "transfer": "follower" })]));
    }
    if file.members().is_some() {
        actions.push(Action::new(&["members"], vec![json!({ "replace": targets[0] })]));
    }
    for name in file.hooks.keys() {
        let faults = targets.iter().map(|node| json!({ "hook": { "name": name, "node": node } }));
        actions.push(Action::new(&["hooks", name], faults.collect()));
    }
    actions
}

fn rules_begun(run: &Finished) -> usize {
    let history = History::read(&run.directory.file("history.jsonl"));
    history.map_or(0, |history| Note::RuleStarted.lines(&history).count())
}

/// The doctor executes no test commands.
fn has_clients(workload: &Workload) -> bool {
    workload.workload.suite().is_none()
}

fn step(title: String, result: String) {
    show(Observation::Step(Step { title, transcript: Default::default(), result }));
}

fn screen() -> Screen {
    Screen::of(&std::io::stdout())
}

fn remove(run: &Finished) -> Result<(), ExitCode> {
    run.directory.remove(None).map_err(|error| {
        err!(
            "faultline: cannot remove {}: {error}",
            sanitize::line(&run.directory.path().display())
        );
        ExitCode::RunFailed
    })
}
