//! The smaller workloads that the history of a failure suggests, and that are tried first.

use std::time::Duration;

use checker::analysis::Judgement;
use checker::history::{History, Stage};
use checker::nemesis::Note;
use faultline_spec::workload::{When, duration_words};
use serde_json::{Value, json};

use super::case::Case;
use super::faults::{FAULT_KEYS, is_storm, list, tidy};
use super::reproduction::is_same;

/// How long clients go on after the moment of the violation.
const AFTERMATH: Duration = Duration::from_secs(1);
/// How long they run before the first of the faults that are taken from a storm.
const LEAD_TIME: Duration = Duration::from_secs(1);
/// How many of the last faults of a storm are tried on their own.
const LAST_FAULTS: [usize; 5] = [2, 4, 8, 16, 32];

/// What a run had done when its violation occurred. Times count from the start of its clients.
#[derive(Clone, Debug)]
pub struct Timeline {
    violation: Duration,
    /// How many rules with `after` had begun.
    rules: usize,
    /// When the last of those rules began.
    last_rule: Duration,
    /// How many faults of that rule had begun.
    faults: usize,
    /// The faults of the whole run, as rules with the times at which they happened.
    recorded: Vec<Value>,
}

impl Timeline {
    /// Returns the timeline up to the first wanted violation, or up to the heal if it has no time.
    pub fn of<'a>(
        history: &History,
        verdict: &Judgement,
        wanted: impl IntoIterator<Item = &'a String> + Copy,
        recorded: Vec<Value>,
    ) -> Option<Self> {
        let start = history.phase("drive")?.time;
        let end = match first_violation_time(verdict, wanted) {
            Some(time) => time,
            None => history.phase("heal")?.time,
        };

        let rules = Vec::from_iter(Note::RuleStarted.lines(history).filter(|it| it.time <= end));
        let last_rule = rules.last().map_or(0, |rule| rule.time);
        let lines = history.nemesis().iter().filter(|it| (last_rule..=end).contains(&it.time));
        // Faults that were skipped have a plan too.
        let up_to_last_fault = lines.rev().skip_while(|it| it.stage != Some(Stage::Done));

        let since_start = |time: u64| Duration::from_nanos(time.saturating_sub(start));
        Some(Self {
            violation: since_start(end),
            rules: rules.len(),
            last_rule: since_start(last_rule),
            faults: up_to_last_fault.filter(|it| it.stage == Some(Stage::Plan)).count(),
            recorded,
        })
    }

    /// Returns workloads like a case, without what came after the violation.
    pub(super) fn shortcuts(&self, case: &Case) -> Vec<Value> {
        let is_chain = case.workload.faults.iter().all(|rule| rule.when.is_chained());
        if is_chain { self.shorter_chains(case) } else { vec![self.ending_after_violation(case)] }
    }

    /// Removes the rules whose time had not come, and ends the run soon after the others.
    fn ending_after_violation(&self, case: &Case) -> Value {
        let mut kept = Vec::new();
        let mut end = self.violation;
        for (written, rule) in list(&case.file["faults"]).iter().zip(&case.workload.faults) {
            if let When::At(at) = rule.when {
                if at > self.violation {
                    continue;
                }
                end = end.max(at + rule.length());
            }
            kept.push(written.clone());
        }

        let mut file = with_rules(case, kept);
        let duration = next_whole_second(end + AFTERMATH).min(case.workload.duration);
        file["duration"] = duration_words(duration).into();
        file
    }

    /// Of rules that follow each other, the last one that began is the likeliest cause. Returns it
    /// alone on a new cluster, alone on one of the same age, and after all earlier rules.
    fn shorter_chains(&self, case: &Case) -> Vec<Value> {
        let begun = self.rules.min(case.workload.faults.len());
        let mut rules = Vec::from_iter(list(&case.file["faults"]).iter().take(begun).cloned());
        if rules.last().is_some_and(is_storm) {
            return self.shorter_storms(case, rules);
        }
        let Some(last) = rules.pop() else { return Vec::new() };
        let last = self.until_violation(last);

        // The earlier rules may only have given the clients time, for example to fill a log.
        let mut aged = last.clone();
        if let Some(steps) = aged["sequence"].as_array_mut()
            && !rules.is_empty()
        {
            steps.insert(0, json!({ "wait": duration_words(next_whole_second(self.last_rule)) }));
        }

        rules.push(last.clone());
        vec![with_rules(case, vec![last]), with_rules(case, vec![aged]), with_rules(case, rules)]
    }

    /// For a violation in the storm with which some rules end: returns its last faults alone, each
    /// at its time, so that they can be removed one by one. A violation that needs luck gets the
    /// storm alone, and then with the earlier rules.
    fn shorter_storms(&self, case: &Case, rules: Vec<Value>) -> Vec<Value> {
        let storm = self.last_rule..=self.violation;
        let mut faults = self.recorded.clone();
        faults.retain(|rule| storm.contains(&time(&rule["at"])));

        let counts = LAST_FAULTS.map(|count| count.min(faults.len())).into_iter();
        let last = counts.filter(|count| *count > 0).map(|count| &faults[faults.len() - count..]);
        let mut all = Vec::from_iter(last.map(|faults| self.on_new_cluster(case, faults)));

        let first = rules.iter().rposition(|rule| !is_storm(rule)).map_or(0, |place| place + 1);
        all.extend([with_rules(case, rules[first..].to_vec()), with_rules(case, rules)]);
        all
    }

    /// Moves some rules with times to the start of a run that ends soon after the violation.
    fn on_new_cluster(&self, case: &Case, rules: &[Value]) -> Value {
        let first = time(&rules[0]["at"]);
        let mut end = self.violation - first;
        let mut moved = rules.to_vec();
        for rule in &mut moved {
            let at = time(&rule["at"]) - first;
            end = end.max(at + time(&rule["for"]));
            rule["at"] = duration_words(LEAD_TIME + at).into();
        }

        let mut file = with_rules(case, moved);
        file["duration"] = duration_words(next_whole_second(LEAD_TIME + end + AFTERMATH)).into();
        file
    }

    /// Cuts a sequence before its first step whose faults had not begun. The first step with faults
    /// is always kept.
    fn until_violation(&self, mut rule: Value) -> Value {
        let Some(steps) = rule["sequence"].as_array() else { return rule };
        let mut faults = 0;
        let has_begun = |step: &&Value| {
            let earlier_faults = faults;
            let own_faults: usize = FAULT_KEYS.iter().map(|key| list(&step[key]).len()).sum();
            faults += own_faults;
            own_faults == 0 || earlier_faults < self.faults.max(1)
        };
        rule["sequence"] = tidy(steps.iter().take_while(has_begun).cloned().collect()).into();
        rule
    }
}

/// A violation without a time of its own counts from the end of its last operation.
fn first_violation_time<'a>(
    verdict: &Judgement,
    wanted: impl IntoIterator<Item = &'a String> + Copy,
) -> Option<u64> {
    let mut times = Vec::new();
    for check in &verdict.checks {
        for violation in &check.violations {
            let fingerprint = check.fingerprint(violation);
            if wanted.into_iter().any(|it| is_same(it, &fingerprint)) {
                let ends = violation.operations.iter().map(|it| it.completed.unwrap_or(it.invoked));
                times.extend(violation.time.or_else(|| ends.max()));
            }
        }
    }
    times.into_iter().min()
}

fn with_rules(case: &Case, rules: Vec<Value>) -> Value {
    let mut file = case.file.clone();
    file["faults"] = if rules.is_empty() { "none".into() } else { rules.into() };
    file
}

fn time(text: &Value) -> Duration {
    text.as_str().and_then(|it| humantime::parse_duration(it).ok()).unwrap_or_default()
}

/// Returns the next whole second after `time`.
fn next_whole_second(time: Duration) -> Duration {
    Duration::from_secs(time.as_secs() + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the history of a run whose second rule has injected two faults at 7 s, and skipped
    /// one.
    fn history() -> History {
        let fault = |id, stage| json!({ "f": "kill", "fault": id, "stage": stage, "value": {} });
        let note = |f, value| json!({ "f": f, "value": value });
        let lines = [
            (1, note("phase", json!({ "phase": "drive" }))),
            (1, note("rule-started", json!({ "rule": 1 }))),
            (2, fault("f1", "plan")),
            (2, fault("f1", "done")),
            (6, note("rule-started", json!({ "rule": 2 }))),
            (7, fault("f2", "plan")),
            (7, fault("f2", "done")),
            (7, fault("f3", "plan")),
            (7, fault("f3", "done")),
            (8, fault("f4", "plan")),
            (9, note("phase", json!({ "phase": "heal" }))),
        ];
        let line = |(second, mut line): (u64, Value)| {
            (line["process"], line["type"]) = ("nemesis".into(), "info".into());
            line["time"] = (second * 1_000_000_000).into();
            format!("{line}\n")
        };
        let file = tempfile::Builder::new().suffix(".jsonl").tempfile().unwrap();
        std::fs::write(&file, lines.map(line).concat()).unwrap();
        History::read(file.path()).unwrap()
    }

    #[test]
    fn last_rule_is_tried_alone_and_without_what_came_after_the_violation() {
        let kill = |node| json!({ "inject": [{ "kill": { "node": node } }] });
        let rule = |steps: &[Value]| json!({ "after": "recovery", "sequence": steps });
        let first = rule(&[kill("n3")]);
        let last = rule(&[kill("n1"), kill("n2")]);
        let file = json!({
            "system": { "kind": "raft", "nodes": 3 },
            "clients": { "count": 3, "rate": "9/s" },
            "workload": { "kind": "register", "keys": 1 },
            "duration": "1m",
            "faults": [first, rule(&[kill("n1"), kill("n2"), kill("n3")]), first],
        });
        let timeline =
            Timeline::of(&history(), &Judgement::of_checks(Vec::new()), &[], Vec::new()).unwrap();
        let shortcuts = timeline.shortcuts(&Case::new(file).unwrap());
        let aged = rule(&[json!({ "wait": "6s" }), kill("n1"), kill("n2")]);
        let faults = Value::from_iter(shortcuts.iter().map(|file| file["faults"].clone()));
        assert_eq!(faults, json!([[last], [aged], [first, last]]));
    }

    #[test]
    fn last_faults_of_a_storm_are_tried_at_their_times_on_a_new_cluster() {
        let kill = json!([{ "kill": { "node": "any" } }]);
        let storm = json!({
            "after": "recovery", "every": "1s", "during": "0s..50s", "for": "500ms", "all_of": kill,
        });
        let file = json!({
            "system": { "kind": "raft", "nodes": 3 },
            "clients": { "count": 3, "rate": "9/s" },
            "workload": { "kind": "register", "keys": 1 },
            "duration": "1m",
            "faults": [{ "after": "recovery", "for": "1s", "all_of": kill }, storm],
        });
        let at = |at: &str| json!({ "at": at, "for": "500ms", "all_of": kill });
        // The storm begins after 5 s, and the faults end after 8 s.
        let recorded = ["1s", "5100ms", "6s", "7300ms", "9s"].map(at).into();
        let verdict = Judgement::of_checks(Vec::new());
        let timeline = Timeline::of(&history(), &verdict, &[], recorded).unwrap();
        let shortcuts = timeline.shortcuts(&Case::new(file).unwrap());
        assert_eq!(shortcuts[0]["faults"], json!([at("1s"), at("2300ms")]));
        assert_eq!(shortcuts[0]["duration"], "5s");
        assert_eq!(shortcuts[1]["faults"], json!([at("1s"), at("1900ms"), at("3200ms")]));
        assert!(shortcuts.iter().any(|file| file["faults"] == json!([storm])));
    }
}
