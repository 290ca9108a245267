//! The user's own tests: no command failed, no SDK assertion was violated, and the commands
//! succeed after the heal but not without the system (`docs/own-tests.md`).
//!
//! A failed command or a violated assertion fails the run (`claims`), unless the test setup can
//! have caused it (`setup`). A run without a violation passes only if it shows that the commands
//! used the system (`work`), and that their requests work again (`recovery`). Any other run is
//! unknown.
//!
//! A *driver* runs repeatedly under the faults, and a *singleton* is a driver that runs once. A
//! *final* command runs once after the heal. A *control* is one more execution with the nodes
//! stopped, which should fail.

mod claims;
mod errors;
mod recovery;
mod setup;
#[cfg(test)]
mod tests;
pub(super) mod warnings;
mod work;

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::{History, Stage};
use checker_base::report::CheckReport;
use checker_base::report::findings::Findings;
use checker_base::text::{counted, printable};
use checker_base::verdict::Verdict;
use checker_timeline::suite::read;
pub use checker_timeline::suite::{Assertion, End, Execution, Outline, Serving, State};
use serde_json::json;

use self::errors::{distinct_errors, error_line};
#[doc(hidden)]
pub use self::recovery::{Failure, Unrecovered};
pub use self::work::Work;

/// Name of the check.
pub const NAME: &str = "commands";
/// The name of the lines that say why a suite cannot pass.
pub const DOUBT: &str = "suite-doubt";
/// The name of the lines that name a command whose background processes were killed.
pub const LEFTOVERS: &str = "background-killed";
/// The name of the lines with an execution after the nodes have stopped, which is no operation.
pub const CONTROL: &str = "control";
/// The name of the line that says why the controls could not run.
pub const NO_CONTROL: &str = "no-control";
/// The name of the line that says whether the responses to the commands were `readable`.
pub const RESPONSES: &str = "responses";
/// The source of the records of a process whose environment was cleared.
pub const UNKNOWN_SOURCE: &str = "a process";

/// The most unreached assertions, and the most errors, that the one-line detail names.
const NAMED_MAX: usize = 3;
/// The most allowed errors that reports list. The one that matters is often the rarest.
const ALLOWED_MAX: usize = 8;

/// Returns for each assertion that a run should reach whether it did, by its message.
pub fn reached(checks: &[CheckReport]) -> BTreeMap<String, bool> {
    let report = checks.iter().find(|check| check.name == NAME);
    let metric = report.and_then(|report| report.figures.get("reached").cloned());
    metric.and_then(|metric| serde_json::from_value(metric).ok()).unwrap_or_default()
}

pub fn check(history: &History) -> CheckReport {
    match Suite::read(history) {
        Ok(suite) => suite.report(),
        Err(why) => CheckReport::new(NAME, Verdict::Unknown, why),
    }
}

/// Whether a command was running at a time, and did not fail later. It is unknown whether the
/// system was serving it.
pub fn is_busy_at(history: &History, time: u64) -> bool {
    let Ok(executions) = Execution::all(history) else { return false };
    let mut running = executions.iter().filter(|it| (it.began..it.ended).contains(&time));
    running.any(|it| it.end == End::Ok || it.was_killed())
}

/// A failure that is no violation, because the test setup can have caused it.
struct Withheld {
    failure: String,
    cause: String,
}

impl Withheld {
    fn reason(&self) -> String {
        format!("{}, but {}", self.failure, self.cause)
    }
}

/// What a history records about its test suite. Every `u64` is a time in nanoseconds.
pub(crate) struct Suite<'a> {
    history: &'a History,
    outline: Outline,
    executions: Vec<Execution>,
    /// The commands that ever exited with 0, matched `ok_output`, or found an Always true.
    working: BTreeSet<String>,
    assertions: Vec<(u64, Assertion)>,
    serving: Serving,
    controls: Vec<Execution>,
    /// Why the controls could not run.
    no_control: Vec<(u64, String)>,
    /// The reasons against a pass that the harness found during the run.
    recorded_reasons: Vec<(u64, String)>,
    /// The commands whose background processes were killed.
    leftovers: Vec<(u64, String)>,
    unrecovered: Vec<Unrecovered>,
    first_fault: Option<u64>,
    /// The time of the heal, and why it left a cluster that cannot serve, if it did.
    outage: Option<(u64, String)>,
}

impl<'a> Suite<'a> {
    pub(super) fn read(history: &'a History) -> Result<Self, String> {
        let first_fault = history.nemesis().iter().find(|line| line.stage.is_some());
        let heal = history.phase("heal").map(|line| line.time);
        let executions = Execution::all(history)?;
        let worked = |it: &&Execution| it.end == End::Ok || it.has_ok_output || !it.held.is_empty();
        let (_, outline) = read(history, Outline::F)?.pop().unwrap_or_default();
        let assertions = read(history, Assertion::F)?;
        let (_, serving) = read(history, Serving::F)?.pop().unwrap_or_default();
        Ok(Self {
            history,
            outline,
            working: executions.iter().filter(worked).map(|it| it.command.clone()).collect(),
            executions,
            assertions,
            serving,
            controls: read(history, CONTROL)?.into_iter().map(|(_, control)| control).collect(),
            no_control: read(history, NO_CONTROL)?,
            recorded_reasons: read(history, DOUBT)?,
            leftovers: read(history, LEFTOVERS)?,
            unrecovered: read(history, Unrecovered::F)?.into_iter().map(|(_, it)| it).collect(),
            first_fault: first_fault.map(|line| line.time),
            outage: heal.and_then(|heal| Some((heal, setup::outage(history, heal)?))),
        })
    }

    fn report(&self) -> CheckReport {
        let mut findings = Findings::default();
        let mut withheld = Vec::new();
        self.check_assertions(&mut findings, &mut withheld);
        self.check_failures(&mut findings, &mut withheld);
        self.check_recovery(&mut findings);
        withheld.extend(self.unexplained_failure());
        // Without a violation, any of these reasons makes the verdict unknown.
        let mut reasons = Vec::from_iter(withheld.iter().map(Withheld::reason));

        let reached = self.reached();
        let mut figures = BTreeMap::new();
        figures.insert("executions".into(), json!(self.executions.len()));
        figures.insert("reached".into(), json!(reached));
        // The system may have caused a withheld failure after all. A final command without a
        // result may hide one too. A search must not pass after either.
        let has_possible_violation =
            !withheld.is_empty() || self.finals().any(|it| it.end == End::Disturbed);
        reasons.extend(self.missing_evidence());
        reasons.extend(self.unmet_requirement(&reached));
        if reasons.len() > 1 {
            figures.insert("reasons".into(), json!(reasons));
        }

        let mut report = findings.report(NAME, self.scope(&reached), &reasons, figures);
        report.has_possible_violation = has_possible_violation;
        // That is the likely cause of whatever else has gone wrong.
        if let Some(stale) = self.former_leader()
            && report.verdict != Verdict::Valid
        {
            report.detail = format!("{stale}; {}", report.detail);
        }
        // An allowed failure can hide a real error, so a pass shows what it has allowed.
        let errors = distinct_errors(self.ended_as(End::Tolerated), NAMED_MAX);
        if report.verdict == Verdict::Valid && !errors.is_empty() {
            report.detail += &format!("; allowed errors: {}", errors.join("; "));
        }
        report.attachments.allowed_errors =
            distinct_errors(self.ended_as(End::Tolerated), ALLOWED_MAX);
        report
    }

    /// Adds each violated assertion to the findings, or withholds it if the setup explains it.
    fn check_assertions(&self, findings: &mut Findings, withheld: &mut Vec<Withheld>) {
        let violated = self.assertions.iter().filter(|(_, it)| it.state == State::Violated);
        for (time, assertion) in violated {
            if let Some(cause) = self.setup_cause_of_violation(*time, assertion) {
                let failure = format!("{} is violated", quoted(&assertion.message));
                withheld.push(Withheld { failure, cause });
            } else {
                findings.add("violated assertions", || self.violated(*time, assertion));
            }
        }
    }

    /// Adds one finding for each failed command, and withholds one for each cause in the setup.
    fn check_failures(&self, findings: &mut Findings, withheld: &mut Vec<Withheld>) {
        let mut by_command = BTreeMap::<_, Vec<_>>::new();
        for execution in self.ended_as(End::Failed) {
            let Some(cause) = self.setup_cause_of_failure(execution) else {
                by_command.entry(&execution.command).or_default().push(execution);
                continue;
            };
            if withheld.iter().all(|known| known.cause != cause) {
                withheld.push(Withheld { failure: describe(execution), cause });
            }
        }
        for failures in by_command.into_values() {
            findings.add("failed commands", || self.failed(&failures));
        }
    }

    /// Names a failure of which it is not known whether a fault can have caused it.
    fn unexplained_failure(&self) -> Option<Withheld> {
        let failed = self.executions.iter().find(|it| it.needs_info_output.is_some())?;
        let allowance = match printable(failed.needs_info_output.as_ref()?) {
            pattern if pattern.is_empty() => "its exit code in `info_exits`".into(),
            pattern => format!("`info_output: '{}'`", pattern.replace('\'', "''")),
        };
        Some(Withheld {
            failure: format!("{} failed after a fault had ended", quoted(&failed.command)),
            cause: format!(
                "Faultline cannot read its requests, as under TLS; if the fault explains the \
                 failure, allow it with {allowance}"
            ),
        })
    }

    /// Lists why the run cannot pass, the causes before their effects.
    fn missing_evidence(&self) -> Vec<String> {
        let mut reasons = Vec::from_iter(self.outage.iter().map(|(_, why)| why.clone()));
        reasons.extend(self.missing_result());
        reasons.extend(self.recorded_reasons.iter().map(|(_, reason)| printable(reason)));
        reasons.extend(self.missing_recovery());
        reasons.extend(self.missing_work());
        if self.outline.has_final && self.finals().next().is_none() {
            reasons.push("the final command did not run".into());
        }
        reasons.extend(self.unmatched_final_output());
        if self.executions.len() != self.history.operations().len() {
            reasons.push("the history lacks the result of a command".into());
        }
        reasons
    }

    /// Names an execution that has no result, and that other executions cannot replace.
    fn missing_result(&self) -> Option<String> {
        let execution = self.executions.iter().find(|it| match it.end {
            End::Ok => false,
            End::Disturbed => it.needs_info_output.is_none(),
            // Drivers run again, but these commands run only once.
            _ => it.is_final() || it.f == "first",
        })?;
        Some(format!("a command has no result: {}", describe(execution)))
    }

    /// Returns a reason unless the commands succeeded after the heal, and needed the system for it.
    fn missing_work(&self) -> Option<String> {
        let Some(work) = self.work() else { return Some("the run ended before the heal".into()) };
        match work.missing() {
            Some(reason) => Some(reason),
            None if self.trusts_output() => None,
            None => self.inconclusive_controls(),
        }
    }

    /// Says why the controls do not show that the drivers need the system.
    fn inconclusive_controls(&self) -> Option<String> {
        let Some((_, why)) = self.no_control.first() else {
            return self.work()?.same_as_controls(&self.controls);
        };
        Some(format!("no control shows that drivers work ({}): set `ok_output`", printable(why)))
    }

    /// Whether `ok_output` stands in for the control, with a warning: none could run, or the run
    /// has no faults and so claims nothing about them.
    fn trusts_output(&self) -> bool {
        let may_lack_control = !self.no_control.is_empty() || self.first_fault.is_none();
        self.outline.has_ok_output && may_lack_control
    }

    fn work(&self) -> Option<Work<'_>> {
        let Self { outline, executions, serving, first_fault, .. } = self;
        let healed = self.healed()?;
        Some(Work { outline, executions, first_fault: *first_fault, healed, serving })
    }

    /// Names a final command that exited with 0, but may have skipped its checks.
    fn unmatched_final_output(&self) -> Option<String> {
        if !self.outline.has_ok_output {
            return None;
        }
        // A silent command has only its exit code.
        let mut with_output = self.finals().filter(|it| it.end == End::Ok && !it.is_silent());
        let execution = with_output.find(|it| !it.has_ok_output)?;
        let unmatched = describe(execution);
        Some(format!("the final command's output does not match `ok_output`: {unmatched}"))
    }

    /// Returns the time from which successes show that the system has recovered.
    fn healed(&self) -> Option<u64> {
        let heal = self.history.phase("heal")?.time;
        if !self.outline.is_singleton {
            return Some(heal);
        }
        // A singleton need not last until the heal, but only until the last fault has ended.
        let mut earlier = self.history.nemesis().iter().filter(|line| line.time <= heal);
        let last_fault = earlier.rfind(|line| matches!(line.stage, Some(Stage::Done | Stage::End)));
        Some(last_fault.map_or(0, |line| line.time))
    }

    /// Returns for each required or recorded assertion whether the run reached it. An Unreachable
    /// is left out, because no run should reach it.
    fn reached(&self) -> BTreeMap<&str, bool> {
        let required = self.outline.required.iter();
        let mut reached: BTreeMap<_, _> = required.map(|it| (it.as_str(), false)).collect();
        for (_, assertion) in self.assertions.iter().filter(|(_, it)| it.kind != "Unreachable") {
            let is_reached =
                matches!(assertion.state, State::Reached | State::Held | State::Violated);
            *reached.entry(&assertion.message).or_default() |= is_reached;
        }
        reached
    }

    /// Names the required assertions that were not reached. Others do not affect the verdict.
    fn unmet_requirement(&self, reached: &BTreeMap<&str, bool>) -> Option<String> {
        let Outline { required, requires_all, .. } = &self.outline;
        if *requires_all && reached.is_empty() {
            return Some("`require: all` is set, but no assertion was recorded".into());
        }
        let unmet = unreached(reached, |message| *requires_all || required.contains(message))?;
        Some(format!("required, but not reached: {unmet}"))
    }

    /// Summarizes what was checked, as in `12 executions, 2 killed; 3 of 3 assertions reached`.
    fn scope(&self, reached: &BTreeMap<&str, bool>) -> String {
        let mut scope = if self.outline.is_detached {
            "the test ran outside Faultline, so its own result was not checked".into()
        } else {
            counted(self.executions.len(), "execution")
        };
        if let Some(template) = &self.outline.template {
            scope += &format!(" of the template {}", quoted(template));
        }
        let count = |end| self.ended_as(end).count();
        let counts = [
            (count(End::Killed), "killed"),
            (count(End::TimedOut), "timed out"),
            (count(End::Tolerated), "failed as allowed"),
            (self.leftovers.len(), "left processes that were killed"),
        ];
        for (count, what) in counts {
            if count > 0 {
                scope += &format!(", {count} {what}");
            }
        }
        if !reached.is_empty() {
            let count = reached.values().filter(|is_reached| **is_reached).count();
            scope += &format!("; {count} of {} reached", counted(reached.len(), "assertion"));
        } else if self.assertions.is_empty() {
            scope += "; no SDK assertion was seen";
        }
        if let Some(names) = unreached(reached, |_| true) {
            scope += &format!(", not {names}");
        }
        scope
    }

    fn ended_as(&self, end: End) -> impl Iterator<Item = &Execution> {
        self.executions.iter().filter(move |it| it.end == end)
    }

    fn finals(&self) -> impl Iterator<Item = &Execution> {
        self.executions.iter().filter(|it| it.is_final())
    }

    /// Returns the execution that reported an assertion, if a command did.
    fn execution_of(&self, assertion: &Assertion) -> Option<&Execution> {
        self.executions.iter().find(|it| Some(it.id) == assertion.execution)
    }

    fn ended_before_faults(&self, execution: &Execution) -> bool {
        self.first_fault.is_none_or(|fault| execution.ended < fault)
    }
}

/// Names the assertions that count and were not reached.
fn unreached(reached: &BTreeMap<&str, bool>, counts: impl Fn(&str) -> bool) -> Option<String> {
    let mut open = reached.iter().filter(|(message, is_reached)| !**is_reached && counts(message));
    let names: Vec<_> = open.by_ref().take(NAMED_MAX).map(|(message, _)| quoted(message)).collect();
    match open.count() {
        0 if names.is_empty() => None,
        0 => Some(names.join(", ")),
        more => Some(format!("{} and {more} more", names.join(", "))),
    }
}

fn quoted(text: &str) -> String {
    format!("`{}`", printable(text))
}

/// Describes an execution by its status and its error.
fn describe(execution: &Execution) -> String {
    let line = error_line(execution).map(|line| format!(": {line}")).unwrap_or_default();
    format!("{} ({}{line})", quoted(&execution.command), printable(&execution.status))
}
