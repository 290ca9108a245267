//! JUnit for CI, one report for all runs of a command. A violation is a failure, an unknown check
//! is an error, and only the checks and guarantees that are left out are skipped.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use checker::analysis::{GuaranteeResult, Judgement};
use checker::report::CheckReport;
use checker::run_checks::run_complete;
use checker::verdict::Verdict;
use faultline_base::sanitize;
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestRerun, TestSuite};

use super::run_record::{Outcome, RunRecord};
use super::{NO_FAULTS, cause, decisive, gate, had_no_faults, not_started, skipped};
use crate::gate::{Gate, Row, Standing};

/// A run or bare history as a suite of tests.
struct Suite<'a> {
    name: String,
    /// None for a history about which nothing more is known.
    run: Option<&'a RunRecord>,
    command: String,
    took: Duration,
    /// The verdict, or why there is none.
    outcome: Result<&'a Judgement, &'a str>,
}

/// Returns JUnit with a suite for each run. `left` runs have not started.
pub(super) fn junit(runs: &[RunRecord], left: u64) -> anyhow::Result<String> {
    let mut report = quick_junit::Report::new("faultline");
    let mut runs_by_workload: BTreeMap<&str, usize> = BTreeMap::new();
    for run in runs {
        let number = runs_by_workload.entry(&run.workload).or_default();
        *number += 1;
        // Seeds change from one build to the next. CI compares tests of different builds by name.
        let name = match number {
            1 => run.workload.clone(),
            number => format!("{} #{number}", run.workload),
        };
        let outcome = match &run.outcome {
            Outcome::Checked { run_verdict, .. } => Ok(run_verdict),
            Outcome::Gate(gate) => {
                report.add_test_suite(suite_of_gate(&name, run, gate));
                continue;
            }
            Outcome::Failed(reason) => Err(reason.as_str()),
        };
        let command = run.command.clone();
        let took = run.took;
        let entry = Suite { name, run: Some(run), command, took, outcome };
        report.add_test_suite(entry.suite());
    }
    if left > 0 {
        let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
        status.set_message(not_started(left));
        let mut suite = TestSuite::new("faultline");
        suite.add_test_case(TestCase::new("every run started", status));
        report.add_test_suite(suite);
    }
    report.set_time(runs.iter().map(|run| run.took).sum());
    text(&report)
}

/// Returns one suite with a test for each guarantee. The checks are in the report of each run.
fn suite_of_gate(name: &str, run: &RunRecord, gate: &Gate) -> TestSuite {
    let name = sanitize::line(&name);
    let mut suite = TestSuite::new(name.as_str());
    suite.timestamp = run.started.parse().ok();
    suite.set_time(run.took);
    suite.add_property(("seed", run.seed.to_string().as_str()));
    suite.add_property(("command", sanitize::line(&run.command).as_str()));
    suite.add_property(("verdict", gate::cause(gate.exit_code())));

    let mut cases = Vec::from_iter(gate.rows.iter().map(|row| case_of_row(row, run)));
    for guarantee in &gate.left_out {
        let mut status = TestCaseStatus::skipped();
        status.set_description("left out by --only or --shard");
        cases.push(TestCase::new(sanitize::line(&guarantee.name), status));
    }
    for mut case in cases {
        case.set_classname(format!("{name}.guarantees"));
        suite.add_test_case(case);
    }
    if let Some(error) = &gate.error {
        let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
        status.set_message(sanitize::line(error));
        let mut case = TestCase::new(run_complete::NAME, status);
        case.set_classname(name);
        suite.add_test_case(case);
    }
    suite
}

fn case_of_row(row: &Row, gate: &RunRecord) -> TestCase {
    let detail = sanitize::line(&row.detail);
    let mut status = match row.standing {
        Standing::Pass | Standing::Known => TestCaseStatus::success(),
        Standing::Fail => TestCaseStatus::non_success(NonSuccessKind::Failure),
        Standing::NotPlayed | Standing::Unknown | Standing::Error => {
            TestCaseStatus::non_success(NonSuccessKind::Error)
        }
    };
    let checks = row.verdict.iter().flat_map(|verdict| &verdict.checks);
    let mut lines = Vec::from_iter(checks.flat_map(proofs).map(|line| sanitize::line(line)));
    lines.push(format!("again with: {}", sanitize::line(&gate.command)));
    status.set_message(detail.as_str()).set_description(lines.join("\n"));
    let earlier = row.earlier.iter();
    status.add_reruns(earlier.map(|it| rerun(&it.reason, Duration::from_millis(it.took_ms))));

    let mut case = TestCase::new(sanitize::line(&row.guarantee.name), status);
    case.set_time(row.took.unwrap_or_default());
    if row.standing == Standing::Known {
        case.set_system_out(format!("known failure: {detail}"));
    }
    case
}

/// Lists the summary and the steps of each violation.
fn proofs(check: &CheckReport) -> impl Iterator<Item = &String> {
    check.violations.iter().flat_map(|it| std::iter::once(&it.summary).chain(&it.explanation))
}

/// Returns JUnit for the verdict of a history file.
pub(super) fn of_history(path: &Path, run_verdict: &Judgement) -> anyhow::Result<String> {
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let path = path.to_string_lossy();
    let quoted = shlex::try_quote(&path).unwrap_or_else(|_| path.clone());
    let command = format!("faultline check {quoted}");
    let outcome = Ok(run_verdict);
    let entry = Suite { name, run: None, command, took: Duration::ZERO, outcome };
    let mut report = quick_junit::Report::new("faultline");
    report.add_test_suite(entry.suite());
    text(&report)
}

/// Describes an earlier attempt. It becomes a `flakyError` of a test that passed, and a
/// `rerunError` of any other. The schema of Jenkins allows it no `time`, so that is its text.
pub(super) fn rerun(reason: &str, took: Duration) -> TestRerun {
    let mut rerun = TestRerun::new(NonSuccessKind::Error);
    rerun.set_type("unknown").set_message(sanitize::line(&reason));
    rerun.set_description(format!("the attempt took {:.3} s", took.as_secs_f64()));
    rerun
}

/// Formats a report. The schema of Jenkins allows no count of skipped tests at the top, and
/// each suite has its own.
pub(super) fn text(report: &quick_junit::Report) -> anyhow::Result<String> {
    let skipped_attribute = format!(" skipped=\"{}\"", report.skipped);
    Ok(report.to_string()?.replacen(&skipped_attribute, "", 1))
}

impl Suite<'_> {
    fn suite(&self) -> TestSuite {
        let mut suite = TestSuite::new(sanitize::line(&self.name));
        if let Some(run) = self.run {
            suite.timestamp = run.started.parse().ok();
            suite.add_property(("seed", run.seed.to_string().as_str()));
        }
        suite.set_time(self.took);
        suite.add_property(("command", sanitize::line(&self.command).as_str()));
        match self.outcome {
            Ok(run_verdict) => {
                add_warnings(&mut suite, run_verdict);
                suite.add_property(("verdict", cause(run_verdict).as_str()));
                if had_no_faults(run_verdict) {
                    suite.add_property(("faults", NO_FAULTS));
                }
                for result in &run_verdict.guarantees {
                    suite.add_test_case(self.guarantee_case(&sanitize::texts(result)));
                }
                for check in skipped::counted(run_verdict) {
                    suite.add_test_case(self.case(&sanitize::texts(check)));
                }
                for check in run_verdict.skipped() {
                    suite.add_test_case(self.skipped_case(&sanitize::texts(check)));
                }
            }
            Err(reason) => {
                let check = CheckReport::new(run_complete::NAME, Verdict::Unknown, reason);
                suite.add_property(("verdict", "the run failed"));
                suite.add_test_case(self.case(&sanitize::texts(&check)));
            }
        }
        suite
    }

    fn case(&self, check: &CheckReport) -> TestCase {
        let mut status = match check.verdict {
            Verdict::Valid => TestCaseStatus::success(),
            Verdict::Invalid => self.non_success(NonSuccessKind::Failure, check),
            Verdict::Unknown => self.non_success(NonSuccessKind::Error, check),
        };
        let earlier = self.run.iter().flat_map(|run| &run.earlier);
        let unknown_here = earlier.filter(|attempt| self.case_of(attempt) == check.name);
        status.add_reruns(unknown_here.map(|attempt| rerun(&attempt.reason(), attempt.took)));
        let mut case = TestCase::new(check.name.as_str(), status);
        case.set_classname(sanitize::line(&self.name));
        // CI adds the times of all cases up, and only the run as a whole has one.
        let is_whole = check.name == run_complete::NAME;
        case.set_time(if is_whole { self.took } else { Duration::ZERO });
        case
    }

    /// Guarantees have a class of their own, because one may be named like a check.
    fn guarantee_case(&self, result: &GuaranteeResult) -> TestCase {
        let report = CheckReport::new(&result.name, result.verdict, &result.detail);
        let mut case = self.case(&report);
        case.set_classname(format!("{}.guarantees", sanitize::line(&self.name)));
        case
    }

    /// Returns the test that an earlier attempt makes flaky: the check that was unknown, if this
    /// attempt has it too.
    fn case_of<'a>(&self, attempt: &'a RunRecord) -> &'a str {
        let is_here = |name: &&str| self.outcome.is_ok_and(|it| it.check(name).is_some());
        let name = attempt.run_verdict().and_then(decisive).map(|check| check.name.as_str());
        name.filter(is_here).unwrap_or(run_complete::NAME)
    }

    fn skipped_case(&self, check: &CheckReport) -> TestCase {
        let mut case = self.case(check);
        case.status = TestCaseStatus::skipped();
        // The older schema of Jenkins allows no `message` here.
        case.status.set_description(skipped::result(check));
        case
    }

    /// Builds the status of a check that did not pass, with its proofs and the command to repeat.
    fn non_success(&self, kind: NonSuccessKind, check: &CheckReport) -> TestCaseStatus {
        let mut status = TestCaseStatus::non_success(kind);
        let first = check.violations.first();
        let message = first.map_or(&check.detail, |violation| &violation.summary);
        status.set_message(message.as_str());
        let mut lines: Vec<_> = proofs(check).map(String::as_str).collect();
        if lines.is_empty() {
            lines.push(&check.detail);
        }
        let again = format!("again with: {}", sanitize::line(&self.command));
        lines.push(&again);
        status.set_description(lines.join("\n"));
        status
    }
}

/// The test `warnings` names only the first, so all are properties and output.
fn add_warnings(suite: &mut TestSuite, verdict: &Judgement) {
    let lines: Vec<_> = verdict.warnings.iter().map(|it| sanitize::line(&it)).collect();
    suite.add_properties(lines.iter().map(|line| ("warning", line.as_str())));
    if !lines.is_empty() {
        suite.set_system_err(format!("warning: {}", lines.join("\nwarning: ")));
    }
}

#[cfg(test)]
mod tests {
    use super::super::run_record::tests::{all, record};
    use super::*;

    #[test]
    fn violation_is_a_failure_and_everything_unknown_is_an_error() {
        let counts = |verdict| {
            let xml = junit(&[record(verdict)], 0).unwrap();
            assert!(!xml.contains("<skipped"), "{xml}");
            let report = quick_junit::Report::deserialize_from_str(&xml).unwrap();
            (report.tests, report.failures, report.errors)
        };
        assert_eq!(counts(Some(Verdict::Valid)), (2, 0, 0));
        assert_eq!(counts(Some(Verdict::Invalid)), (2, 1, 0));
        assert_eq!(counts(Some(Verdict::Unknown)), (2, 0, 1));
        assert_eq!(counts(None), (1, 0, 1));
    }

    #[test]
    fn attempt_has_its_time_in_its_text_because_jenkins_allows_no_such_attribute() {
        let mut run = record(Some(Verdict::Valid));
        run.earlier.push(RunRecord {
            took: Duration::from_millis(1_500),
            ..record(Some(Verdict::Unknown))
        });
        let xml = junit(&[run], 0).unwrap();
        let (tag, text) = xml.split_once("<flakyError").unwrap().1.split_once('>').unwrap();
        assert!(!tag.contains("time=") && text.starts_with("the attempt took 1.500 s"), "{xml}");
    }

    #[test]
    fn one_report_covers_all_runs() {
        insta::assert_snapshot!(junit(&all(), 3).unwrap());
    }
}
