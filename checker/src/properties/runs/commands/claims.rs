//! Explains what a suite claims, with what may have misled it.

use super::super::evidence::printable;
use super::{Assertion, Execution, Suite, counted, distinct_errors, quoted};
use crate::properties::findings::evidence;
use crate::text::{escaped, seconds};
use crate::verdict::Violation;

/// The most lines of output, distinct errors and killed commands that a violation shows.
const LINES_MAX: usize = 15;
const ERRORS_MAX: usize = 6;
const KILLED_MAX: usize = 5;

impl Suite<'_> {
    pub(super) fn violated(&self, time: u64, assertion: &Assertion) -> Violation {
        let Assertion { message, kind, location, details, source, execution, .. } = assertion;
        let what = if kind == "Unreachable" { "was reached" } else { "was false" };
        let summary = format!("{} {} {what}", printable(kind), quoted(message));
        let facts = [("Reported by", source), ("Location:", location), ("Details:", details)];
        let facts = facts.iter().filter(|(_, text)| !text.is_empty());
        let facts = facts.map(|(label, text)| format!("{label} {}", escaped(text))).collect();
        let execution = self.executions.iter().find(|it| Some(it.id) == *execution);
        self.claim(&summary, time, facts, execution)
    }

    /// Describes the failures of a command, with the output of the first.
    pub(super) fn failed(&self, failures: &[&Execution]) -> Violation {
        let first = failures[0];
        // A failure that needs no fault is another finding, with its own fingerprint.
        let had_fault = self.first_fault.is_some_and(|fault| fault <= first.ended);
        let when = if had_fault { "" } else { " before any fault" };
        let (command, status) = (quoted(&first.command), printable(&first.status));
        let summary = format!("{command} failed with {status}{when}");
        if first.f == "test" {
            return self.claim(&summary, first.ended, Vec::new(), Some(first));
        }
        let mut facts = vec![format!("It failed {} in this run:", counted(failures.len(), "time"))];
        let errors = distinct_errors(failures.iter().copied(), ERRORS_MAX);
        facts.extend(errors.iter().map(|error| format!("  {error}")));
        facts.extend(had_fault.then(|| advice(failures)).flatten());
        self.claim(&summary, first.ended, facts, Some(first))
    }

    fn claim(
        &self,
        summary: &str,
        time: u64,
        mut explanation: Vec<String>,
        execution: Option<&Execution>,
    ) -> Violation {
        explanation.extend(execution.into_iter().flat_map(output));
        explanation.push("This is the suite's claim, not a proof.".into());
        if execution.is_some_and(|it| it.had_disk_error) {
            explanation.push("A disk error had been injected into this command.".into());
        }
        explanation.extend((!self.outline.is_test).then(|| self.killed_before(time)));
        let id = execution.map(|it| it.id);
        let operation = id.and_then(|id| self.history.views().find(|it| it.value() == id));
        Violation {
            summary: format!("{summary} at {}", seconds(time)),
            time: Some(time),
            key: None,
            explanation,
            operations: evidence(Vec::from_iter(operation)),
            cycle: Vec::new(),
        }
    }

    fn killed_before(&self, time: u64) -> String {
        let killed = self.executions.iter().filter(|it| it.was_cut_short());
        let killed = killed.map(|it| (it.ended, &it.command, it.status.as_str()));
        let leftovers = self.leftovers.iter().map(|(at, it)| (*at, it, "background processes"));
        let mut killed: Vec<_> = killed.chain(leftovers).filter(|it| it.0 <= time).collect();
        if killed.is_empty() {
            return "No command was killed before it.".into();
        }
        killed.sort_unstable();
        let latest = killed.iter().rev().take(KILLED_MAX).map(|(at, command, how)| {
            format!("{} at {} ({})", quoted(command), seconds(*at), printable(how))
        });
        format!(
            "{} had been killed, which can leave the suite's own records inconsistent. The latest: \
             {}.",
            counted(killed.len(), "command"),
            Vec::from_iter(latest).join(", ")
        )
    }
}

/// Says how to tell whether failures after a fault are to be expected.
fn advice(failures: &[&Execution]) -> Option<String> {
    if failures[0].is_final() {
        return Some("A run with `faults: none` shows whether it works at all.".into());
    }
    if failures[0].requested_fault {
        return None;
    }
    match failures.iter().find(|it| it.in_incident != Some(true)) {
        None => Some(
            "Every failure was during an incident. If these errors are expected then, add \
             `drivers_may_fail: during-incidents` to `workload`. That excuses no crash."
                .into(),
        ),
        Some(outside) => outside.in_incident.map(|_| {
            format!(
                "The failure at {} was outside any incident. If its error is harmless, allow it \
                 with `info_output`.",
                seconds(outside.ended)
            )
        }),
    }
}

fn output(execution: &Execution) -> Vec<String> {
    let lines: Vec<_> = execution.output.lines().filter(|line| !line.trim().is_empty()).collect();
    let last = &lines[lines.len().saturating_sub(LINES_MAX)..];
    last.iter().map(|line| format!("> {}", printable(&line.replace('\t', "    ")))).collect()
}
