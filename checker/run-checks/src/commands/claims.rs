//! Describes the violations that a test suite reports: failed commands and violated assertions.
//! Faultline cannot verify them, so each description also lists what may have misled the suite.

use checker_base::report::findings::evidence;
use checker_base::report::{Fingerprint, Violation, fingerprint};
use checker_base::text::{escaped, printable, seconds};

use super::{Assertion, Execution, Suite, counted, distinct_errors, quoted};

/// The most lines of output, distinct errors and killed commands that a violation shows.
const LINES_MAX: usize = 15;
const ERRORS_MAX: usize = 6;
const KILLED_MAX: usize = 5;

impl Suite<'_> {
    /// Describes a violated assertion, with the output of the command that reported it.
    pub(super) fn violated(&self, time: u64, assertion: &Assertion) -> Violation {
        let Assertion { message, kind, location, details, source, .. } = assertion;
        let what = if kind == "Unreachable" { "was reached" } else { "was false" };
        let summary = format!("{} {} {what}", printable(kind), quoted(message));
        let labeled = [("Reported by", source), ("Location:", location), ("Details:", details)];
        let mut facts = Vec::new();
        for (label, text) in labeled {
            if !text.is_empty() {
                facts.push(format!("{label} {}", escaped(text)));
            }
        }
        let fingerprint = fingerprint!("{} {} {what}", printable(kind), quoted(message));
        self.claim(fingerprint, &summary, time, facts, self.execution_of(assertion))
    }

    /// Describes the failures of a command, with the output of the first.
    pub(super) fn failed(&self, failures: &[&Execution]) -> Violation {
        let first = failures[0];
        // A failure that needs no fault is another finding, with its own fingerprint.
        let had_fault = !self.ended_before_faults(first);
        let when = if had_fault { "" } else { " before any fault" };
        let command = quoted(&first.command);
        let status = printable(&first.status);
        let summary = format!("{command} failed with {status}{when}");
        let fingerprint = fingerprint!("{command} failed with {status}{when}");
        if first.f == "test" {
            return self.claim(fingerprint, &summary, first.ended, Vec::new(), Some(first));
        }

        let mut facts = vec![format!("It failed {} in this run:", counted(failures.len(), "time"))];
        let errors = distinct_errors(failures.iter().copied(), ERRORS_MAX);
        facts.extend(errors.iter().map(|error| format!("  {error}")));
        if had_fault {
            facts.extend(advice(failures));
        }
        self.claim(fingerprint, &summary, first.ended, facts, Some(first))
    }

    /// Builds a violation. Faultline cannot verify it, so it adds what may have misled the suite.
    fn claim(
        &self,
        fingerprint: Fingerprint,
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
        if !self.outline.is_test {
            explanation.push(self.killed_before(time));
        }
        let id = execution.map(|it| it.id);
        let operation = id.and_then(|id| self.history.views().find(|it| it.value() == id));
        Violation::new(fingerprint, format!("{summary} at {}", seconds(time)), explanation)
            .at(time)
            .with_operations(evidence(Vec::from_iter(operation)))
    }

    /// Says which commands were killed up to a time, the latest first.
    fn killed_before(&self, time: u64) -> String {
        let killed = self.executions.iter().filter(|it| it.was_cut_short());
        let killed = killed.map(|it| (it.ended, &it.command, it.status.as_str()));
        let leftovers = self.leftovers.iter().map(|(at, it)| (*at, it, "background processes"));
        let mut killed: Vec<_> = killed.chain(leftovers).filter(|(at, ..)| *at <= time).collect();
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

/// Says how to determine whether failures after a fault are to be expected.
fn advice(failures: &[&Execution]) -> Option<String> {
    if failures[0].is_final() {
        return Some("A run with `faults: none` shows whether it works at all.".into());
    }
    if failures[0].requested_fault {
        return None;
    }
    if let Some(untouched) = failures.iter().find(|it| it.was_untouched) {
        return Some(format!(
            "No fault explains the failure at {}: it came after the heal, and none of its \
             requests was refused, reset, timed out or got a server error.",
            seconds(untouched.ended)
        ));
    }
    let Some(outside) = failures.iter().find(|it| it.in_incident != Some(true)) else {
        let advice = "Every failure was during an incident. If these errors are expected then, add \
            `drivers_may_fail: during-incidents` to `workload`. That excuses no crash.";
        return Some(advice.into());
    };
    // An execution that met no faults says nothing about incidents.
    outside.in_incident?;
    Some(format!(
        "The failure at {} was outside any incident. If its error is harmless, allow it with \
         `info_output`.",
        seconds(outside.ended)
    ))
}

/// Quotes the last lines that an execution printed.
fn output(execution: &Execution) -> Vec<String> {
    let lines: Vec<_> = execution.output.lines().filter(|line| !line.trim().is_empty()).collect();
    let last = &lines[lines.len().saturating_sub(LINES_MAX)..];
    last.iter().map(|line| format!("> {}", printable(&line.replace('\t', "    ")))).collect()
}
