//! The user's own tests: no command failed, no SDK assertion was violated, and the commands
//! succeed after the heal but not without the system (`docs/own-tests.md`).

mod claims;
mod errors;
mod lines;
#[cfg(test)]
mod tests;
mod warnings;
mod work;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use self::errors::{distinct_errors, error_line};
use self::lines::read;
pub use self::lines::{Assertion, End, Execution, Outline, Serving, State};
pub(super) use self::warnings::warnings;
pub use self::work::Work;
use super::conditions::conditions_at;
use super::evidence::printable;
use super::excuses::setup::{lost_shared_disk, open_refusals};
use crate::history::{Event, History, Stage};
use crate::nemesis::Note;
use crate::properties::findings::Findings;
use crate::text::counted;
use crate::verdict::{CheckReport, Judgement, POSSIBLE_VIOLATION, Verdict};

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

/// Returns for each assertion that a run should reach whether it did, by its message.
pub fn reached(judgement: &Judgement) -> BTreeMap<String, bool> {
    let report = judgement.checks.iter().find(|check| check.name == NAME);
    let figure = report.and_then(|report| report.figures.get("reached").cloned());
    figure.and_then(|figure| serde_json::from_value(figure).ok()).unwrap_or_default()
}

pub(crate) fn check(history: &History) -> CheckReport {
    match Suite::read(history) {
        Ok(suite) => suite.report(),
        Err(why) => CheckReport::new(NAME, Verdict::Unknown, why),
    }
}

/// Whether a command was running at a time, and did not fail later. Nobody knows whether the
/// system was serving it.
pub(crate) fn is_busy_at(history: &History, time: u64) -> bool {
    let is_busy = |it: &Execution| {
        (it.began..it.ended).contains(&time) && (it.end == End::Ok || it.was_killed())
    };
    Execution::all(history).is_ok_and(|all| all.iter().any(is_busy))
}

/// What a history says about its suite. Numbers are times.
struct Suite<'a> {
    history: &'a History,
    outline: Outline,
    executions: Vec<Execution>,
    /// The commands that have ever succeeded, or shown other signs of work.
    working: BTreeSet<String>,
    assertions: Vec<(u64, Assertion)>,
    serving: Serving,
    controls: Vec<Execution>,
    no_control: Vec<(u64, String)>,
    doubts: Vec<(u64, String)>,
    leftovers: Vec<(u64, String)>,
    first_fault: Option<u64>,
    /// The time of the heal, and why it left a cluster that cannot serve, if it did.
    outage: Option<(u64, String)>,
}

impl<'a> Suite<'a> {
    fn read(history: &'a History) -> Result<Self, String> {
        let first_fault = history.nemesis().iter().find(|line| line.stage.is_some());
        let heal = history.phase("heal").map(|line| line.time);
        let executions = Execution::all(history)?;
        let worked = |it: &&Execution| it.end == End::Ok || it.has_ok_output || !it.held.is_empty();
        Ok(Self {
            history,
            outline: read(history, Outline::F)?.pop().unwrap_or_default().1,
            working: executions.iter().filter(worked).map(|it| it.command.clone()).collect(),
            executions,
            assertions: read(history, Assertion::F)?,
            serving: read(history, Serving::F)?.pop().unwrap_or_default().1,
            controls: read(history, CONTROL)?.into_iter().map(|(_, control)| control).collect(),
            no_control: read(history, NO_CONTROL)?,
            doubts: read(history, DOUBT)?,
            leftovers: read(history, LEFTOVERS)?,
            first_fault: first_fault.map(|line| line.time),
            outage: heal.and_then(|heal| Some((heal, outage(history, heal)?))),
        })
    }

    fn report(&self) -> CheckReport {
        let (mut findings, mut doubts) = (Findings::default(), Vec::new());
        for (time, assertion) in self.assertions.iter().filter(|it| it.1.state == State::Violated) {
            match self.excuse_assertion(*time, assertion) {
                Some(cause) => {
                    doubts.push(format!("{} is violated, but {cause}", quoted(&assertion.message)))
                }
                None => findings.add("violated assertions", || self.violated(*time, assertion)),
            }
        }
        let mut failed = BTreeMap::<_, Vec<_>>::new();
        for execution in self.executions.iter().filter(|it| it.end == End::Failed) {
            match self.excuse(execution) {
                Some(cause) if doubts.iter().any(|it| it.ends_with(&cause)) => {}
                Some(cause) => doubts.push(format!("{}, but {cause}", last_words(execution))),
                None => failed.entry(&execution.command).or_default().push(execution),
            }
        }
        for failures in failed.into_values() {
            findings.add("failed commands", || self.failed(&failures));
        }
        let is_open = self.executions.iter().any(|it| it.is_final() && it.end == End::Disturbed);
        let possible = (is_open || !doubts.is_empty()).then_some((POSSIBLE_VIOLATION, json!(true)));
        let reached = self.reached();
        doubts.extend(self.doubts().into_iter().chain(self.unmet(&reached)));
        let figures = [("executions", json!(self.executions.len())), ("reached", json!(reached))];
        let reasons = (doubts.len() > 1).then(|| ("reasons", json!(doubts)));
        let figures = figures.into_iter().chain(possible).chain(reasons);
        let figures = figures.map(|(name, value)| (name.to_string(), value)).collect();
        let mut report = findings.report(NAME, self.scope(&reached), &doubts, figures);
        // An excuse can hide a real error, so a pass shows what it has excused.
        let excused = self.executions.iter().filter(|it| it.end == End::Excused);
        let errors = distinct_errors(excused, NAMED_MAX);
        if report.verdict == Verdict::Valid && !errors.is_empty() {
            report.detail += &format!("; allowed errors: {}", errors.join("; "));
        }
        report
    }

    /// Names a cause of a failure that lies in the test setup.
    fn excuse(&self, failed: &Execution) -> Option<String> {
        let has_died =
            |line: &Event| Note::NodeDied.lines(self.history).any(|it| it.node == line.node);
        let counts = |line: &Event| line.node == failed.node || has_died(line);
        (self.outage_during(failed).or_else(|| open_refusals(self.history, failed.ended, counts)))
            .or_else(|| self.lost_disk(failed, failed.ended))
            .or_else(|| self.broken(failed))
    }

    /// Says so if nothing shows that the suite can work at all. A final command or a singleton has
    /// no second execution to compare with, so only a failure before any fault discredits it.
    fn broken(&self, failed: &Execution) -> Option<String> {
        if failed.f == "test" || failed.requested_fault {
            return None; // Each of its executions is a whole test.
        }
        let is_early = |it: &Execution| self.first_fault.is_none_or(|fault| it.ended < fault);
        let never_worked = |it: &&Execution| {
            it.end == End::Failed && !it.is_final() && !self.working.contains(&it.command)
        };
        let broken = match failed.is_final() || self.outline.is_singleton && failed.f == "driver" {
            true => self.executions.iter().filter(never_worked).find(|it| is_early(it)),
            false => Some(failed).filter(never_worked),
        }?;
        let advice = if is_early(broken) { "fix the command" } else { "delay the first fault" };
        Some(format!(
            "{} never worked, so the suite may be broken: {advice}",
            quoted(&broken.command)
        ))
    }

    /// The same for an assertion that was violated at a time.
    fn excuse_assertion(&self, time: u64, assertion: &Assertion) -> Option<String> {
        if let Some(it) = self.executions.iter().find(|it| Some(it.id) == assertion.execution) {
            return self.outage_during(it).or_else(|| self.lost_disk(it, time));
        }
        let node = assertion.source.split(' ').next();
        lost_shared_disk(self.history, node.filter(|_| assertion.source != UNKNOWN_SOURCE), 0, time)
    }

    /// Names a shared disk that was lost to an execution, to a node that then died, or to the
    /// background processes of `first`.
    fn lost_disk(&self, execution: &Execution, until: u64) -> Option<String> {
        let lost = |node: &Option<String>, from, to| {
            lost_shared_disk(self.history, node.as_ref()?.split(' ').next(), from, to)
        };
        let mut deaths = Note::NodeDied.lines(self.history).filter(|it| it.time <= until);
        let has_leftovers =
            |it: &&Execution| self.leftovers.iter().any(|left| left.1 == it.command);
        let mut firsts =
            self.executions.iter().take_while(|it| it.f == "first").filter(has_leftovers);
        lost(&execution.node, execution.began, until)
            .or_else(|| firsts.find_map(|first| lost(&first.node, first.began, until)))
            .or_else(|| deaths.find_map(|death| lost(&death.node, 0, death.time)))
    }

    fn outage_during(&self, execution: &Execution) -> Option<String> {
        self.outage.clone().filter(|(heal, _)| execution.began >= *heal).map(|(_, why)| why)
    }

    /// Lists why the run cannot pass, the causes before their effects.
    fn doubts(&self) -> Vec<String> {
        let is_needed = |it: &Execution| it.is_final() || it.f == "first";
        let is_open =
            |it: &&Execution| it.end == End::Disturbed || it.end != End::Ok && is_needed(it);
        let open = self.executions.iter().find(is_open);
        let mut doubts = Vec::from_iter(self.outage.iter().map(|(_, why)| why.clone()));
        doubts.extend(open.map(|it| format!("a command has no result: {}", last_words(it))));
        doubts.extend(self.doubts.iter().map(|(_, doubt)| printable(doubt)));
        doubts.extend(match self.work() {
            Some(work) => {
                work.missing().or_else(|| self.failed_control().filter(|_| !self.trusts_output()))
            }
            None => Some("the run ended before the heal".into()),
        });
        if self.outline.has_final && !self.executions.iter().any(Execution::is_final) {
            doubts.push("the final command did not run".into());
        }
        doubts.extend(self.idle_final());
        if self.executions.len() != self.history.operations().len() {
            doubts.push("the history lacks the result of a command".into());
        }
        doubts
    }

    /// Says why the controls do not show that the drivers need the system.
    fn failed_control(&self) -> Option<String> {
        let Some((_, why)) = self.no_control.first() else {
            return self.work()?.same_as_controls(&self.controls);
        };
        Some(format!("no control shows that drivers work ({}): set `ok_output`", printable(why)))
    }

    /// Whether `ok_output` stands in for the control, with a warning: none could run, or the run
    /// has no faults and so claims nothing about them.
    fn trusts_output(&self) -> bool {
        self.outline.has_ok_output && (!self.no_control.is_empty() || self.first_fault.is_none())
    }

    fn work(&self) -> Option<Work<'_>> {
        let Self { outline, executions, serving, first_fault, .. } = self;
        Some(Work {
            outline,
            executions,
            first_fault: *first_fault,
            healed: self.healed()?,
            serving,
        })
    }

    /// Names a final command that may have skipped its checks. A silent one has only its exit code.
    fn idle_final(&self) -> Option<String> {
        let mut finals = self.executions.iter().filter(|it| it.is_final() && it.end == End::Ok);
        let idle = finals.find(|it| !it.has_ok_output && !it.output.trim().is_empty());
        let idle = idle.filter(|_| self.outline.has_ok_output)?;
        Some(format!("the final command's output does not match `ok_output`: {}", last_words(idle)))
    }

    /// Returns from when on work counts. A singleton driver need not last until the heal.
    fn healed(&self) -> Option<u64> {
        let heal = self.history.phase("heal")?.time;
        let is_fault = |line: &&Event| {
            line.time <= heal && matches!(line.stage, Some(Stage::Done | Stage::End))
        };
        let last_fault = self.history.nemesis().iter().rfind(is_fault).map_or(0, |line| line.time);
        Some(if self.outline.is_singleton { last_fault } else { heal })
    }

    fn reached(&self) -> BTreeMap<&str, bool> {
        let required = self.outline.required.iter();
        let mut reached: BTreeMap<_, _> = required.map(|it| (it.as_str(), false)).collect();
        for (_, assertion) in self.assertions.iter().filter(|it| it.1.kind != "Unreachable") {
            *reached.entry(&assertion.message).or_default() |= assertion.state >= State::Reached;
        }
        reached
    }

    fn unmet(&self, reached: &BTreeMap<&str, bool>) -> Option<String> {
        let Outline { required, requires_all, .. } = &self.outline;
        if *requires_all && reached.is_empty() {
            return Some("`require: all` is set, but no assertion was recorded".into());
        }
        let unmet = unreached(reached, |message| *requires_all || required.contains(message))?;
        Some(format!("required, but not reached: {unmet}"))
    }

    fn scope(&self, reached: &BTreeMap<&str, bool>) -> String {
        let mut scope = counted(self.executions.len(), "execution");
        if let Some(template) = &self.outline.template {
            scope += &format!(" of the template {}", quoted(template));
        }
        let count = |end| self.executions.iter().filter(|it| it.end == end).count();
        let counts = [
            (count(End::Killed), "killed"),
            (count(End::TimedOut), "timed out"),
            (count(End::Excused), "failed as allowed"),
            (self.leftovers.len(), "left processes that were killed"),
        ];
        scope.extend(counts.iter().filter(|it| it.0 > 0).map(|(n, what)| format!(", {n} {what}")));
        if !reached.is_empty() {
            let count = reached.values().filter(|is_reached| **is_reached).count();
            scope += &format!("; {count} of {} reached", counted(reached.len(), "assertion"));
        } else if self.assertions.is_empty() {
            scope += "; no SDK assertion was seen";
        }
        scope.extend(unreached(reached, |_| true).map(|names| format!(", not {names}")));
        scope
    }
}

/// Says why the cluster cannot be expected to serve after the heal.
fn outage(history: &History, heal: u64) -> Option<String> {
    let is_down = conditions_at(history, heal)?.untouched_majority().is_none();
    // Without a permanent fault, its nodes have crashed or are still starting.
    let is_permanent = history.nemesis().iter().any(|line| line.value["forever"] == true);
    (is_down && is_permanent).then(|| "a permanent fault leaves no healthy majority".into())
}

/// Names the assertions that count and were not reached.
fn unreached(reached: &BTreeMap<&str, bool>, counts: impl Fn(&str) -> bool) -> Option<String> {
    let mut open = reached.iter().filter(|(message, is_reached)| !**is_reached && counts(message));
    let names: Vec<_> = open.by_ref().take(NAMED_MAX).map(|(message, _)| quoted(message)).collect();
    match open.count() {
        0 => (!names.is_empty()).then(|| names.join(", ")),
        more => Some(format!("{} and {more} more", names.join(", "))),
    }
}

fn quoted(text: &str) -> String {
    format!("`{}`", printable(text))
}

/// Describes an execution by its status and its error.
fn last_words(execution: &Execution) -> String {
    let line = error_line(execution).map(|line| format!(": {line}")).unwrap_or_default();
    format!("{} ({}{line})", quoted(&execution.command), printable(&execution.status))
}
