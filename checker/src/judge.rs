//! Judges a recording: runs all checks that it calls for, and merges them into one judgement.

mod bare;
mod named_check;
mod plan;
mod redelivery;
mod settings;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use self::named_check::NamedCheck;
pub use self::plan::{Expectations, JudgePlan, RUN_FORMAT};
pub use self::settings::{Analysis, Settings};
use crate::certificate::{Certificate, Fingerprint, ObjectProof, consistency_of};
use crate::coverage;
use crate::history::{self, History, Tuples, is_initial};
use crate::input::InputLimits;
use crate::linearizability;
pub use crate::linearizability::Limits;
use crate::models::{self, Family, InitialValues, Model};
use crate::power::{self, Lie, Noticed};
pub use crate::properties::faults_effective::RuleExpectation;
use crate::properties::host::Host;
use crate::properties::progress::ProgressLimit;
use crate::properties::{
    self, availability, convergence, disk_repairs, durable_copies, faults_effective, final_reads,
    follower_reads, messages_per_operation, node_logs, nodes_alive, operations, progress, raft,
    recovery, run_complete, split_votes, wire_leaders,
};
use crate::specification::{DescribedObject, ObjectConsistency, Specification};
use crate::trace::{self, Trace};
use crate::transactions::{self, Consistency, Drawing, InvalidTransaction};
use crate::verdict::{CheckReport, Judgement, Verdict};

impl JudgePlan {
    /// The models by which the history is judged, and the consistency that transactions must have.
    ///
    /// # Errors
    ///
    /// If the model is not one of this version.
    pub fn models(&self, settings: &JudgeOptions) -> Result<(Vec<Model>, Consistency), String> {
        let model = self.model.parse()?;
        let (mut models, mut consistency) = (Vec::new(), settings.consistency);
        for check in self.named_checks(model, settings) {
            match check {
                NamedCheck::Model(demanded) => {
                    consistency = demanded;
                    models.insert(0, model);
                }
                NamedCheck::History(property) => models.push(property),
                NamedCheck::Traces(_) | NamedCheck::ElectionSafety | NamedCheck::Unknown(_) => {}
            }
        }
        Ok((models, consistency))
    }

    /// The checks that the plan names.
    fn named_checks(&self, model: Model, settings: &JudgeOptions) -> Vec<NamedCheck<'_>> {
        self.checks.iter().map(|name| NamedCheck::parse(name, model, settings)).collect()
    }

    /// Judges the optional checks of traces. Those that found nothing to judge are left out. Those
    /// that could not judge what they found have figures, and stay.
    fn judge_optional(&self, traces: &[Trace]) -> Vec<CheckReport> {
        let judged = self.optional_checks.iter().filter_map(|name| raft::check(name, traces));
        let found =
            |report: &CheckReport| report.verdict != Verdict::Unknown || !report.figures.is_empty();
        judged.filter(found).collect()
    }
}

/// An error that makes it impossible to judge a recording. All of them are malformed input.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The history is malformed.
    #[error(transparent)]
    History(#[from] history::Error),
    /// A trace is malformed.
    #[error(transparent)]
    Trace(#[from] trace::Error),
    /// `run.json` is missing or malformed.
    #[error("{}: {reason}", path.display())]
    Run {
        /// The file.
        path: PathBuf,
        /// The reason for the error.
        reason: String,
    },
    /// A certificate was requested for a check without proofs.
    #[error(
        "no certificate: a check of {model} gives no proofs; without --certificate it is judged"
    )]
    NoProofs {
        /// What the history was to be judged as.
        model: Model,
    },
    /// The history has an operation that the model does not know.
    #[error("{}: {reason}", path.display())]
    Operation {
        /// The history.
        path: PathBuf,
        /// Which operation, and what to do.
        reason: String,
    },
}

/// Settings of the checker that are not part of the recording.
#[derive(Clone, Debug, Default)]
pub struct JudgeOptions {
    /// The model of a bare history, guessed from its operations if missing. A run names its own.
    pub model: Option<Model>,
    /// The objects of [`Model::Described`], which a run has in a file of its own.
    pub object: Option<Arc<DescribedObject>>,
    /// The consistency that transactions must have.
    pub consistency: Consistency,
    /// The options of the checks of a bare history.
    pub options: properties::Options,
    /// Limits of time and memory.
    pub limits: Limits,
    /// Limits of the size of what is read.
    pub input_limits: InputLimits,
    /// Whether to make a certificate.
    pub certify: bool,
    /// Whether to measure what the recording would have shown ([`power`]). A run that must notice
    /// certain mistakes is always measured.
    pub measure_power: bool,
}

/// The name of [`JudgeOptions`] in commit aaf388e.
#[deprecated(note = "renamed to `JudgeOptions`")]
pub type Question = JudgeOptions;

/// The result of judging a recording.
#[derive(Clone, Debug)]
pub struct Judged {
    /// The model of the history.
    pub model: Model,
    /// All checks.
    pub judgement: Judgement,
    /// The certificate, if it was requested and the check gives proofs.
    pub certificate: Option<Certificate>,
    /// Drawings of the cycles that were found among transactions.
    pub drawings: Vec<Drawing>,
    /// The situations that a run reached ([`coverage`]).
    pub coverage: BTreeSet<String>,
    /// For a violation in a bare history: what its objects held before anything changed them, if
    /// that is not what a new object holds. They may have begun with it.
    pub initial: InitialValues,
}

/// Judges a run directory or a bare history file.
pub fn judge(path: &Path, settings: &JudgeOptions) -> Result<Judged, Error> {
    analyze(path, &settings.clone().into()).map(|analysis| analysis.judged)
}

/// Checks a run directory or a history file.
pub fn analyze(path: &Path, settings: &Settings) -> Result<Analysis, Error> {
    match path.is_dir() {
        true => Ok(Analysis { judged: run(path, settings)?, warnings: Vec::new() }),
        false => bare::analyze(path, settings),
    }
}

/// Judges a history as one model, within the limits of [`Limits::default`].
///
/// Operations that the model does not have must not be in it: [`fits`] tells.
pub fn check(history: &History, model: Model) -> CheckReport {
    let unknown = |detail| CheckReport::new(model.name(), Verdict::Unknown, detail);
    let history = match models::named(history, model) {
        Ok(history) => history,
        Err(reason) => return unknown(reason),
    };
    check_model(&history, model, &Settings::default()).map_or_else(
        |wrong| unknown(format!("line {}: {}", wrong.line, wrong.reason)),
        |found| found.report,
    )
}

/// Judges every object of a history by a specification of your own, within the limits of
/// [`Limits::default`].
pub fn check_object<S: Specification + Sync>(history: &History, specification: &S) -> CheckReport {
    let (consistency, limits) = (ObjectConsistency::default(), Limits::default());
    linearizability::check_described(history, specification, consistency, &limits, false).0
}

fn run(dir: &Path, settings: &Settings) -> Result<Judged, Error> {
    let plan = JudgePlan::read(dir)?;
    let settings = &Settings { options: plan.options.clone().into(), ..settings.clone() };
    let path = dir.join("history.jsonl");
    let history = History::read_within(&path, Tuples::Detect, &settings.input_limits)?;
    let model: Model =
        plan.model.parse().map_err(|reason| Error::Run { path: dir.join("run.json"), reason })?;
    let mut results = Results::new(&history, &path, model, settings)?;
    let read_traces = || read_traces(&dir.join("trace"), &settings.input_limits);
    let traces = read_traces()?;
    let is_running = history.phase("end").is_none();
    for check in plan.named_checks(model, settings) {
        if let NamedCheck::Model(consistency) = check {
            results.check_model(consistency)?;
            continue;
        }
        let judge = |traces: &[Trace]| check.judge(&history, &results.meant, &plan.options, traces);
        let report = judge(&traces);
        let is_suspect = is_running && report.verdict == Verdict::Invalid;
        let report = match is_suspect {
            true => confirmed(report, judge(&read_traces()?)),
            false => report,
        };
        results.checks.push(report);
    }
    // Our own node, which writes traces, is no broker.
    if traces.is_empty() {
        results.advise_on_queue();
    }
    // A running cluster is judged again when its traces are complete.
    if !is_running {
        results.checks.extend(plan.judge_optional(&traces));
    }
    results.checks.extend(wire_leaders::check(&history, &traces));
    if !is_running {
        let said = self::read_traces(&dir.join("wire"), &settings.input_limits)?;
        results.check_said(&said);
    }
    let host = Host::of(&history, plan.options.slow_host);
    // Nobody saw the processes of nodes that somebody else started.
    if !history.nemesis().iter().any(|event| event.f == "nodes-found") {
        // Nodes that write traces keep our contract.
        results.checks.push(nodes_alive::check_on(&history, &host, !traces.is_empty()));
    }
    results.checks.extend(node_logs::check(&history));
    results.checks.extend(disk_repairs::check(&history, &traces));
    results.check_liveness(&plan, &host);
    if let Some(within) = plan.expect.recovers_within {
        results.checks.push(recovery::check(&history, Duration::from_nanos(within), &host));
    }
    results.checks.extend(convergence::check(&history, &host));
    results.checks.push(faults_effective::check_rules(&history, &plan.expect.faults));
    results.checks.push(operations::check(&history, &plan.expect.ok));
    match model {
        Model::Described if plan.keys.is_empty() => {} // No operation shows their state.
        Model::Described => results.checks.push(final_reads::check_described(&history, &plan.keys)),
        _ => results.checks.push(final_reads::check(&history, &plan.keys)),
    }
    let is_measured = settings.measure_power || !plan.expect.notices.is_empty();
    if is_measured
        && !is_running
        && let Ok(models) = plan.models(settings)
    {
        let checks = plan.named_checks(model, settings);
        let in_traces = power::traces::measure(&traces, &|traces| {
            checks.iter().any(|check| check.convicts(traces))
        });
        results.measure_power(models, in_traces, &plan.expect.notices);
    }
    results.checks.extend(of_evidence(&plan, &history, &traces));
    results.checks.extend(host.check(&results.checks));
    results.checks.push(run_complete::check_files(&history, untraced(&plan.nodes, &traces)));
    Ok(Judged { coverage: coverage::reached(&history, &traces), ..results.finish() })
}

/// Judges what the workload expects a run to show, beyond its operations and faults.
fn of_evidence(
    plan: &JudgePlan,
    history: &History,
    traces: &[Trace],
) -> impl Iterator<Item = CheckReport> {
    let expect = &plan.expect;
    let split_votes = expect.split_votes.map(|expected| split_votes::check(traces, expected));
    let copies = expect.copies.map(|expected| durable_copies::check(history, expected));
    let reads = expect.follower_reads.map(|expected| follower_reads::check(history, expected));
    let messages = messages_per_operation::check(history, expect.messages_per_operation);
    [split_votes, copies, reads, messages].into_iter().flatten()
}

/// Names the nodes without a trace in a run whose other nodes have one. Without any trace, the
/// checks of traces are undecided anyway.
fn untraced(nodes: &[String], traces: &[Trace]) -> Vec<String> {
    let has_trace = |node: &&String| traces.iter().any(|trace| trace.node == **node);
    let missing = nodes.iter().filter(|node| !traces.is_empty() && !has_trace(node));
    missing.map(|node| format!("the trace of {node} is missing")).collect()
}

/// Returns the second of two reports on a running cluster if it repeats a violation of the first.
/// The trace files are read one after the other while nodes write them. So one reading may show a
/// message that a node received, and not yet the lines of its sender.
fn confirmed(first: CheckReport, second: CheckReport) -> CheckReport {
    let said = |summary: &String| first.violations.iter().any(|before| before.summary == *summary);
    if second.violations.iter().any(|violation| said(&violation.summary)) {
        return second;
    }
    let detail =
        "the traces are still being written, and a second reading did not confirm the violation";
    CheckReport::new(first.name, Verdict::Unknown, detail)
}

/// Checks a history that is not part of a run.
fn check_history(
    history: &History,
    path: &Path,
    model: Model,
    settings: &Settings,
) -> Result<Judged, Error> {
    let initial = &settings.options.initial;
    if let Some(reason) = initial.unknown_key(history, model) {
        return Err(Error::Operation { path: path.into(), reason });
    }
    let mut results = Results::new(history, path, model, settings)?;
    results.check_model(settings.consistency)?;
    results.advise_on_queue();
    let is_violated = results.checks.iter().any(|check| check.verdict == Verdict::Invalid);
    if is_violated && initial.is_empty() {
        results.initial = InitialValues::seen(&results.meant, model);
    }
    if settings.measure_power {
        results.measure_power((vec![model], settings.consistency), vec![], &BTreeMap::new());
    }
    results.checks.push(operations::check(history, &BTreeMap::new()));
    if history.phase("drive").is_some() || history.cut_off().is_some() {
        // An incomplete recording proves no pass.
        results.checks.push(run_complete::check(history));
    }
    Ok(results.finish())
}

/// A history, with the checks so far.
struct Results<'a> {
    history: &'a History,
    /// The history as the model reads it.
    meant: Cow<'a, History>,
    path: &'a Path,
    model: Model,
    settings: &'a Settings,
    checks: Vec<CheckReport>,
    certificate: Option<Certificate>,
    drawings: Vec<Drawing>,
    initial: InitialValues,
}

impl<'a> Results<'a> {
    fn new(
        history: &'a History,
        path: &'a Path,
        model: Model,
        settings: &'a Settings,
    ) -> Result<Self, Error> {
        let wrong = |reason| Error::Operation { path: path.into(), reason };
        let meant = models::prepare(history, model, &settings.options).map_err(wrong)?;
        if let Some(object) = settings.object.as_ref().filter(|_| model == Model::Described) {
            object.check_operations(history).map_err(wrong)?;
        }
        if settings.certify && model.family() == Family::Property {
            return Err(Error::NoProofs { model });
        }
        Ok(Self {
            history,
            meant,
            path,
            model,
            settings,
            checks: Vec::new(),
            certificate: None,
            drawings: Vec::new(),
            initial: InitialValues::default(),
        })
    }

    /// Judges the history by its model, with this consistency for transactions.
    fn check_model(&mut self, consistency: Consistency) -> Result<(), Error> {
        let Self { ref meant, path, model, settings, .. } = *self;
        let settings = &mut settings.clone();
        settings.base.consistency = consistency;
        let found = check_model(meant, model, settings).map_err(|wrong| Error::Operation {
            path: path.to_path_buf(),
            reason: format!("line {}: {}", wrong.line, wrong.reason),
        })?;
        if let Some(proofs) = found.proofs.filter(|_| settings.certify) {
            let file = Fingerprint::of(path)
                .map_err(|source| history::Error::Io { path: path.to_path_buf(), source })?;
            let object = settings.object.as_ref().filter(|_| model == Model::Described);
            let consistency = match (model.family(), object) {
                (Family::Transactions, _) => consistency.name(),
                (_, Some(object)) => object.consistency.name(),
                (_, None) => consistency_of(model),
            };
            let claim = (model, consistency);
            let certificate = Certificate::new(meant, file, claim, &found.report, &proofs);
            let initial = settings.options.initial.clone();
            let object = object.map(|object| object.text.clone());
            self.certificate = Some(Certificate { initial, object, ..certificate });
        }
        self.checks.push(found.report);
        self.drawings = found.drawings;
        Ok(())
    }

    /// Names the check for brokers if redelivery may explain the violation of a queue.
    fn advise_on_queue(&mut self) {
        if self.model == Model::Queue {
            let total = || properties::total_queue::check(&self.meant).verdict;
            redelivery::advise(&mut self.checks, || total() == Verdict::Invalid);
        }
    }

    /// Judges the rules of Raft by the messages between nodes, if they were read. A rule that they
    /// do not decide is left out, unless the run names it.
    fn check_said(&mut self, said: &[Trace]) {
        if said.is_empty() {
            return;
        }
        for report in raft::check_said(said) {
            // A named rule has been judged by the traces, which such nodes do not write.
            let is_named = |check: &CheckReport| {
                check.name == report.name && check.verdict == Verdict::Unknown
            };
            match self.checks.iter().position(is_named) {
                Some(named) => self.checks[named] = report,
                None if report.verdict == Verdict::Unknown => {}
                None => self.checks.push(report),
            }
        }
    }

    /// Measures what these checks of the history would have noticed, if they found nothing wrong.
    fn measure_power(
        &mut self,
        (models, consistency): (Vec<Model>, Consistency),
        in_traces: Vec<(Lie, Noticed)>,
        expected: &BTreeMap<String, f64>,
    ) {
        if self.checks.iter().any(|check| check.verdict == Verdict::Invalid) {
            return;
        }
        let options = properties::Options::clone(&self.settings.options);
        let checks = power::Checks { models, consistency, options };
        let judged_as = (self.model, consistency);
        let limits = &self.settings.limits;
        // Only the end shows what nodes know for good, and the measurement looks at short parts.
        let mut found = match checks.options.eventual {
            true => BTreeMap::new(),
            false => {
                power::measure(&self.meant, judged_as, limits, &|history| checks.convict(history))
            }
        };
        found.extend(in_traces);
        self.checks.extend(power::report(&found, expected));
    }

    /// Checks progress, and measures availability unless the plan names that check. What was not
    /// judged is said beside the longest time without a success.
    fn check_liveness(&mut self, plan: &JudgePlan, host: &Host) {
        let progress = match plan.expect.progress {
            Some(limit) => progress::check(self.history, limit, host),
            None => Err("the run sets no limit for it".to_string()),
        };
        let is_measured = |check: &CheckReport| check.name == availability::NAME;
        if !self.checks.iter().any(is_measured) {
            let report = availability::check(self.history, &plan.options);
            // Where nothing succeeded `operations` says so already.
            let is_wanted =
                report.verdict != Verdict::Unknown || plan.options.limits_availability();
            self.checks.extend(is_wanted.then_some(report));
        }
        match progress {
            Ok(report) => self.checks.push(report),
            Err(reason) => {
                if let Some(report) = self.checks.iter_mut().find(|check| is_measured(check)) {
                    report.detail += &format!("; {} was not judged: {reason}", progress::NAME);
                }
            }
        }
    }

    fn finish(self) -> Judged {
        Judged {
            model: self.model,
            judgement: judgement(self.history, self.checks),
            certificate: self.certificate,
            drawings: self.drawings,
            coverage: BTreeSet::new(),
            initial: self.initial,
        }
    }
}

/// The result of judging a history by its model.
pub(crate) struct ModelReport {
    pub(crate) report: CheckReport,
    /// Missing if the check gives no proofs, or if they are expensive and were not requested.
    proofs: Option<Vec<ObjectProof>>,
    drawings: Vec<Drawing>,
}

/// Judges a history by a model.
pub(crate) fn check_model(
    history: &History,
    model: Model,
    settings: &Settings,
) -> Result<ModelReport, InvalidTransaction> {
    if history.lacks_operations {
        let reason = "the file is cut off, and others may have seen the operations that it lacks";
        let report = CheckReport::new(model.name(), Verdict::Unknown, reason);
        return Ok(ModelReport { report, proofs: None, drawings: vec![] });
    }
    let limits = &settings.limits;
    let (mut report, proofs, drawings) = match model.family() {
        Family::Object if model == Model::Described => {
            let (report, proofs) = check_described(history, settings);
            (report, settings.certify.then_some(proofs), vec![])
        }
        Family::Object if settings.certify => {
            let (report, proofs) = linearizability::check_with_proofs(history, model, limits);
            (report, Some(proofs), vec![])
        }
        Family::Object => (linearizability::check(history, model, limits), None, vec![]),
        Family::Transactions => {
            let findings = transactions::check(history, model, settings.consistency, limits)?;
            let drawings = transactions::drawings(history, model, &findings);
            (findings.report, Some(findings.proofs), drawings)
        }
        Family::Property => {
            (properties::check_with(history, model, &settings.options), None, vec![])
        }
    };
    for violation in &mut report.violations {
        violation.operations.retain(|operation| !is_initial(operation));
    }
    Ok(ModelReport { report, proofs, drawings })
}

/// Judges objects that a file describes.
fn check_described(history: &History, settings: &JudgeOptions) -> (CheckReport, Vec<ObjectProof>) {
    let Some(object) = &settings.object else {
        let reason = "the file that describes the objects is missing";
        return (CheckReport::new(linearizability::NAME, Verdict::Unknown, reason), vec![]);
    };
    let (specification, consistency) = (&*object.specification, object.consistency);
    let JudgeOptions { limits, certify, .. } = settings;
    linearizability::check_described(history, specification, consistency, limits, *certify)
}

fn judgement(history: &History, checks: Vec<CheckReport>) -> Judgement {
    let verdicts = checks.iter().map(|check| check.verdict);
    Judgement {
        verdict: verdicts.fold(Verdict::Valid, Verdict::merge),
        faults: faults_effective::faults(history),
        operations: history.counts(),
        failures: history.failures(),
        checks,
    }
}

/// Reads the traces of a run. Without any, the checks of traces are undecided.
fn read_traces(dir: &Path, limits: &InputLimits) -> Result<Vec<Trace>, Error> {
    if dir.is_dir() { Ok(trace::read_dir_with(dir, limits)?) } else { Ok(Vec::new()) }
}

/// Checks that the model can read every operation and its values. The error names the first line
/// that does not fit, and what to do.
pub fn fits(history: &History, model: Model) -> Result<(), String> {
    models::meant(history, model, &InitialValues::default()).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::properties::raft::tests::traces;

    #[test]
    fn node_without_a_trace_is_named_unless_no_node_has_one() {
        let nodes = ["n1", "n2"].map(String::from);
        let missing = untraced(&nodes, &traces("n1.1 0 start"));
        assert_eq!(missing, ["the trace of n2 is missing"]);
        assert!(untraced(&nodes, &[]).is_empty());
        assert!(untraced(&nodes[..1], &traces("n1.1 0 start")).is_empty());
    }

    #[test]
    fn violation_in_a_running_cluster_needs_a_second_reading() {
        let check = |text: &str| raft::check("election-safety", &traces(text)).unwrap();
        let two = || check("n1.1 3 leader\nn2.1 3 leader");
        assert_eq!(confirmed(two(), two()).verdict, Verdict::Invalid);
        assert_eq!(confirmed(two(), check("n1.1 3 leader")).verdict, Verdict::Unknown);
        let other = check("n1.1 4 leader\nn2.1 4 leader");
        assert_eq!(confirmed(two(), other).verdict, Verdict::Unknown);
    }
}
