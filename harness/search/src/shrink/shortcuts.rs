//! The smaller workloads that the history of a failure suggests, and that are tried first.

use std::time::Duration;

use checker::history::{History, Stage};
use checker::judge::RunVerdict;
use checker::nemesis::{FaultLine, Note};
use faultline_spec::workload::{When, duration_words};
use serde_json::{Value, json};

use super::case::Case;
use super::faults::{FAULT_KEYS, list, tidy};
use super::reproduction::is_same;

/// How long clients go on after the moment of the violation.
const AFTERMATH: Duration = Duration::from_secs(1);

/// What a run had done when its violation occurred. Times count from the start of its clients.
#[derive(Clone, Debug)]
pub struct Timeline {
    violation: Duration,
    /// How many rules with `after` had begun, and when the last one had.
    rules: usize,
    last_rule: Duration,
    /// How many faults of that rule had begun.
    faults: usize,
}

impl Timeline {
    /// Returns that of the first wanted violation, or of the whole run if that has no time.
    pub fn of<'a>(
        history: &History,
        verdict: &RunVerdict,
        wanted: impl IntoIterator<Item = &'a String> + Copy,
    ) -> Option<Self> {
        let violations = verdict.checks.iter().flat_map(|check| {
            let is_wanted = |found: String| wanted.into_iter().any(|it| is_same(it, &found));
            check.violations.iter().filter(move |it| is_wanted(check.fingerprint(it)))
        });
        let times = violations.filter_map(|violation| {
            let ends = violation.operations.iter().map(|it| it.completed.unwrap_or(it.invoked));
            violation.time.or_else(|| ends.max())
        });
        let (start, end) = (history.phase("drive")?.time, times.min());
        let end = end.or_else(|| history.phase("heal").map(|heal| heal.time))?;
        let rules = Vec::from_iter(Note::RuleStarted.lines(history).filter(|it| it.time <= end));
        let began = history.nemesis().iter().filter(|event| {
            let is_of_last = FaultLine::of(event).rule() == Some(rules.len() as u64);
            is_of_last && event.stage == Some(Stage::Plan) && event.time <= end
        });
        let since_start = |time: u64| Duration::from_nanos(time.saturating_sub(start));
        Some(Self {
            violation: since_start(end),
            rules: rules.len(),
            last_rule: since_start(rules.last().map_or(0, |rule| rule.time)),
            faults: began.count(),
        })
    }

    /// Returns a case without what came after the violation. Of rules that follow each other, it
    /// first returns the last one alone, on a new cluster and on one of the same age.
    pub(super) fn shortcuts(&self, case: &Case) -> Vec<Value> {
        let rules = list(&case.file["faults"]).iter().zip(&case.workload.faults);
        let with = |rules: Vec<Value>| {
            let mut file = case.file.clone();
            file["faults"] = if rules.is_empty() { "none".into() } else { rules.into() };
            file
        };
        if !case.workload.faults.iter().all(|rule| rule.when.is_chained()) {
            let is_later = |when: &When| matches!(when, When::At(at) if *at > self.violation);
            let earlier = Vec::from_iter(rules.filter(|(_, rule)| !is_later(&rule.when)));
            let mut file = with(earlier.iter().map(|(rule, _)| (*rule).clone()).collect());
            let ends = earlier.iter().map(|(_, rule)| match rule.when {
                When::At(at) => at + rule.length(),
                _ => Duration::ZERO,
            });
            let end = ends.fold(self.violation, Duration::max) + AFTERMATH;
            file["duration"] = duration_words(in_seconds(end).min(case.workload.duration)).into();
            return vec![file];
        }
        let mut earlier = Vec::from_iter(rules.take(self.rules).map(|(rule, _)| rule.clone()));
        let Some(last) = earlier.pop().map(|rule| self.until_violation(rule)) else {
            return Vec::new();
        };
        let mut aged = last.clone();
        if let Some(steps) = aged["sequence"].as_array_mut().filter(|_| !earlier.is_empty()) {
            steps.insert(0, json!({ "wait": duration_words(in_seconds(self.last_rule)) }));
        }
        earlier.push(last.clone());
        [vec![last], vec![aged], earlier].map(with).into()
    }

    /// Removes the steps from the first fault on that had not begun.
    fn until_violation(&self, mut rule: Value) -> Value {
        let Some(steps) = rule["sequence"].as_array() else { return rule };
        let mut faults = 0;
        let has_begun = |step: &&Value| {
            let before = faults;
            faults += FAULT_KEYS.iter().map(|key| list(&step[key]).len()).sum::<usize>();
            faults == before || before < self.faults.max(1)
        };
        rule["sequence"] = tidy(steps.iter().take_while(has_begun).cloned().collect()).into();
        rule
    }
}

fn in_seconds(time: Duration) -> Duration {
    Duration::from_secs(time.as_secs() + 1)
}
