//! Every fault did something to the system, let nothing through and was healed, and every rule of
//! the workload fired as often as it had to. A fault without effect proves nothing.

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::{Event, History, Stage};
use checker_base::nemesis::{FaultLine, Note};
use checker_base::report::CheckReport;
use checker_base::text::counted;
use checker_base::verdict::{FaultReport, Verdict};
use checker_timeline::faults::faults;
use checker_timeline::not_ready::NotReady;
use checker_timeline::operator;
use checker_timeline::plan::RuleExpectation;
use serde::Deserialize;
use serde_json::Value;

/// Name of the check.
pub const NAME: &str = "faults-effective";

/// Checks a history. `rules` says how often each rule of the fault schedule must have fired.
pub fn check(history: &History, rules: &[RuleExpectation]) -> CheckReport {
    let mut report = confirm(history, rules);
    report.attachments.damaged_files = damaged_files(history);
    report.attachments.never_injected = never_injected(history);
    report.attachments.unknown_outcomes = unknown_outcomes(history);
    report
}

/// Returns the faults whose hook may or may not have taken effect.
fn unknown_outcomes(history: &History) -> BTreeSet<String> {
    let lines = history.nemesis().iter();
    let unknown = lines.filter(|it| FaultLine::of(it).outcome_unknown() == Some(true));
    unknown.filter_map(|event| event.fault.clone()).collect()
}

/// Returns the faults of `one_of` that each rule never injected.
fn never_injected(history: &History) -> BTreeMap<u64, Vec<String>> {
    let mut by_rule = BTreeMap::new();
    for line in Note::NeverInjected.lines(history).map(FaultLine::of) {
        let faults = Vec::from_iter(line.left_out().map(String::from));
        if let Some(rule) = line.rule()
            && !faults.is_empty()
        {
            by_rule.insert(rule, faults);
        }
    }
    by_rule
}

/// Returns the files that each power loss damaged, as `on n1, vote is missing`.
fn damaged_files(history: &History) -> BTreeMap<String, String> {
    let of_fault = |event: &Event| {
        let mut by_node = Vec::new();
        for line in FaultLine::of(event).nodes() {
            if let Some(node) = line.node()
                && let Some(files) = line.damaged_files()
            {
                by_node.push(format!("on {node}, {files}"));
            }
        }
        let words = by_node.join("; ");
        if words.is_empty() {
            return None;
        }
        Some((event.fault.clone()?, words))
    };
    history.nemesis().iter().filter_map(of_fault).collect()
}

/// Reports whether the faults had an effect and were healed, and the rules fired often enough.
fn confirm(history: &History, rules: &[RuleExpectation]) -> CheckReport {
    let faults = faults(history);
    let may_miss = may_miss(history, rules);
    // Of the faults without effect, the `missed` ones are allowed and the `vacuous` ones are not.
    let (missed, vacuous): (Vec<_>, Vec<_>) = faults
        .iter()
        .filter(|fault| !fault.effective)
        .partition(|fault| may_miss.contains(&*fault.id));
    let without_effect =
        |fault: &&FaultReport| format!("{} ({}): {}", fault.id, fault.action, fault.effect);
    let mut doubts: Vec<_> = vacuous.iter().map(without_effect).collect();
    // A schedule is there to have an effect, but a test may assert that its fault has none.
    let waived = waived(history);
    let unknown = unknown_outcomes(history);
    let all_missed = missed.len() == faults.len();
    if all_missed && missed.iter().any(|fault| !waived.contains(&*fault.id)) {
        let had = if unknown.is_empty() { "had" } else { "is known to have had" };
        doubts.push(format!("no fault {had} an effect"));
    }
    doubts.extend(unclean(history));
    doubts.extend(unknown_processes(history));

    let injections = Injections::of(history, &faults);
    let mut affected = Vec::new();
    for rule in rules.iter().filter(|rule| !injections.left_out.contains(&rule.rule)) {
        let (count, words) = injections.describe(rule);
        // A suite may ask for quiet periods, but not for a run without any fault.
        let is_exempt =
            injections.suspended.contains_key(&rule.rule) && !injections.affected.is_empty();
        if count < rule.at_least && !is_exempt {
            doubts.push(format!("{words}, expected at least {}", rule.at_least));
        } else {
            affected.push(words);
        }
    }
    if !doubts.is_empty() {
        doubts.extend(operator::remarks(history));
        return not_confirmed(history, doubts);
    }

    let mut detail = match faults.len() {
        0 => "no faults were planned".to_string(),
        count => {
            let count = count - missed.len();
            format!("{} with effect, {}", counted(count, "fault"), healed(history, count))
        }
    };
    let (possible, missed): (Vec<_>, Vec<_>) =
        missed.into_iter().partition(|fault| unknown.contains(&fault.id));
    if !missed.is_empty() {
        let missed: Vec<_> = missed.iter().map(without_effect).collect();
        detail += &format!("; without effect: {}", listed(missed, ", "));
    }
    let possible = possible.iter().map(without_effect).collect();
    for more in [possible, affected, remarks(history)] {
        if !more.is_empty() {
            detail += &format!("; {}", listed(more, "; "));
        }
    }
    CheckReport::new(NAME, Verdict::Valid, detail)
}

/// Reports the doubts. A hook that failed comes first, because it is their likely cause.
fn not_confirmed(history: &History, doubts: Vec<String>) -> CheckReport {
    let detail = format!("faults not confirmed: {}", listed(doubts, "; "));
    // The caller that requested a rejected fault got its error.
    let lines = history.nemesis().iter().map(FaultLine::of);
    let hook = lines.filter(|it| it.rejected() != Some(true)).find_map(|it| it.failed_hook());
    let Some(hook) = hook else { return CheckReport::new(NAME, Verdict::Unknown, detail) };

    let what = hook.what().unwrap_or_default();
    let node = hook.node().unwrap_or_default();
    let error = hook.error().unwrap_or_default();
    let detail = format!("{what} failed for {node} ({error}); {detail}");
    let mut report = CheckReport::new(NAME, Verdict::Unknown, detail);
    report.attachments.failed_hook = Some(what.into());
    report
}

/// The most items of a list that are named.
const LISTED_MAX: usize = 20;

/// Joins the items of a list. Of a long one it names the first, and counts the others.
fn listed(mut items: Vec<String>, separator: &str) -> String {
    let others = items.len().saturating_sub(LISTED_MAX);
    items.truncate(LISTED_MAX);
    if others > 0 {
        items.push(format!("{others} more"));
    }
    items.join(separator)
}

/// The requested faults for which the request or the run accepts that they have no effect.
fn waived(history: &History) -> BTreeSet<&str> {
    let lines = history.nemesis().iter().filter(|it| FaultLine::of(it).optional() == Some(true));
    lines.filter_map(|event| event.fault.as_deref()).collect()
}

/// The faults of storms and of rules that need not fire at all, and those that a command has healed
/// early or waived.
fn may_miss<'a>(history: &'a History, rules: &[RuleExpectation]) -> BTreeSet<&'a str> {
    let optional: BTreeSet<_> = rules
        .iter()
        .filter(|rule| rule.at_least == 0 || rule.in_storm)
        .map(|rule| rule.rule as u64)
        .collect();
    let of_rule =
        |event: &&Event| FaultLine::of(event).rule().is_some_and(|rule| optional.contains(&rule));
    let is_optional =
        |event: &&Event| of_rule(event) || FaultLine::of(event).cut_short() == Some(true);
    history
        .nemesis()
        .iter()
        .filter(is_optional)
        .filter_map(|event| event.fault.as_deref())
        .chain(waived(history))
        .collect()
}

/// Names the processes that faults looked for and never found. A process may be absent for a while,
/// but a misspelt name must not pass as the bad luck of a rule that may miss.
fn unknown_processes(history: &History) -> Vec<String> {
    let lines = history.nemesis().iter().map(FaultLine::of);
    let nodes = lines.clone().flat_map(|line| line.nodes());
    let found = BTreeSet::from_iter(nodes.filter_map(|node| node.process()));
    // The caller that requested a rejected fault got its error.
    let scheduled = lines.filter(|line| line.rejected() != Some(true));
    let missing = BTreeSet::from_iter(scheduled.filter_map(|line| line.missing_process()));
    missing.difference(&found).map(|name| format!("no fault found a process `{name}`")).collect()
}

/// Faults that were not healed, or let through what they should have stopped.
fn unclean(history: &History) -> Vec<String> {
    let mut doubts = Vec::new();
    for end in history.nemesis().iter().filter(|event| event.stage == Some(Stage::End)) {
        let id = end.fault.as_deref().unwrap_or("a fault");
        if FaultLine::of(end).healed() == Some(false) {
            doubts.push(format!("{id} was not healed"));
        }
        let leaked = leaked(end);
        if leaked > 0 {
            doubts.push(format!("{id} let {leaked} packets through that it should have stopped"));
        }
    }
    doubts
}

/// Describes the faults as `all healed`, unless some were permanent or a node did not restart.
fn healed(history: &History, count: usize) -> String {
    let missing: BTreeSet<_> = NotReady::all(history).map(|line| line.node()).collect();
    if !missing.is_empty() {
        return format!("and {} did not serve in the end", Vec::from_iter(missing).join(", "));
    }
    let stay = |event: &&Event| {
        event.stage == Some(Stage::Done) && FaultLine::of(event).forever() == Some(true)
    };
    match history.nemesis().iter().filter(stay).count() {
        0 => "all healed".into(),
        forever if forever == count => "active until the end of the run".into(),
        forever => format!("{} healed, {forever} active until the end of the run", count - forever),
    }
}

/// How often the rules of a fault schedule fired.
struct Injections {
    /// The occurrences of each rule in which a fault had an effect.
    affected: BTreeMap<usize, BTreeSet<u64>>,
    /// Events on which a rule did not fire, because its own faults were still active.
    skipped: BTreeMap<usize, u64>,
    /// Faults that the budget withheld, by rule.
    withheld: BTreeMap<usize, u64>,
    /// Faults that fell into a quiet period of a command, by rule.
    suspended: BTreeMap<usize, u64>,
    /// Rules that a swarm left out.
    left_out: BTreeSet<usize>,
    /// The rules that injected only some of their faults, in words that name only those.
    narrowed: BTreeMap<usize, String>,
}

impl Injections {
    fn of(history: &History, faults: &[FaultReport]) -> Self {
        let effective: BTreeSet<_> =
            faults.iter().filter(|fault| fault.effective).map(|fault| &fault.id).collect();
        let mut injections = Self {
            affected: BTreeMap::new(),
            skipped: BTreeMap::new(),
            withheld: BTreeMap::new(),
            suspended: BTreeMap::new(),
            left_out: swarm(history).flat_map(rules_left_out).collect(),
            narrowed: BTreeMap::new(),
        };
        for event in history.nemesis() {
            let Some(rule) = FaultLine::of(event).rule().map(|rule| rule as usize) else {
                continue;
            };
            if Note::EventsSkipped.is(event) {
                let events = FaultLine::of(event).events().unwrap_or_default();
                *injections.skipped.entry(rule).or_default() += events;
            } else if Note::NeverInjected.is(event) {
                let what = FaultLine::of(event).what();
                injections.narrowed.extend(what.map(|what| (rule, what.into())));
            } else if FaultLine::of(event).suspended() == Some(true) {
                *injections.suspended.entry(rule).or_default() += 1;
            } else if Note::Withheld.is(event) {
                *injections.withheld.entry(rule).or_default() += 1;
            } else if event.fault.as_ref().is_some_and(|id| effective.contains(id)) {
                let occurrence = FaultLine::of(event).occurrence().unwrap_or_default();
                injections.affected.entry(rule).or_default().insert(occurrence);
            }
        }
        injections
    }

    /// Returns how often a rule fired, also in words: "`every 5s: kill` fired 3 of 6 times".
    fn describe(&self, rule: &RuleExpectation) -> (u64, String) {
        let count = self.affected.get(&rule.rule).map_or(0, |occurrences| occurrences.len() as u64);
        let what = self.narrowed.get(&rule.rule).unwrap_or(&rule.what);
        let mut words = match rule.times {
            Some(times) => format!("`{what}` fired {count} of {times} times"),
            None => format!("`{what}` fired {count} times"),
        };
        for (counts, what) in [
            (&self.skipped, "skipped while its own faults were active"),
            (&self.withheld, "withheld by the fault budget"),
            (&self.suspended, "withheld, because a command had stopped the faults"),
        ] {
            if let Some(count) = counts.get(&rule.rule) {
                words += &format!(" ({count} {what})");
            }
        }
        (count, words)
    }
}

/// Returns the numbers of the rules that a swarm left out entirely.
fn rules_left_out(swarm: FaultLine<&Value>) -> Vec<usize> {
    Vec::deserialize(swarm.rules_left_out()).unwrap_or_default()
}

/// What a pass must not hide: an operator's help, faults beyond the budget, late ones, and what a
/// swarm left out.
fn remarks(history: &History) -> Vec<String> {
    let events = history.nemesis();
    let mut remarks = Vec::from_iter(operator::remarks(history));
    let beyond = events.iter().filter_map(|event| FaultLine::of(event).beyond_budget()).count();
    if beyond > 0 {
        let faults = counted(beyond, "fault");
        remarks.push(format!("{faults} exceeded the fault budget: no majority was connected then"));
    }
    for event in events {
        let Some(late) = FaultLine::of(event).late_ns() else { continue };
        let verb = if event.stage == Some(Stage::End) { "ended" } else { "began" };
        let id = event.fault.as_deref().unwrap_or("a fault");
        remarks.push(format!("{id} {verb} {:.1} s late", late as f64 / 1e9));
    }
    for wait in Note::Waited.lines(history).map(FaultLine::of) {
        let rule = wait.rule().unwrap_or_default();
        remarks.extend(wait.missed().map(|missed| format!("rule {rule} {missed}")));
    }
    let adapted: Vec<_> = swarm(history).flat_map(|swarm| swarm.adapted()).collect();
    if !adapted.is_empty() {
        remarks.push(format!("the system has no leader, so {}", adapted.join(", and ")));
    }
    let left_out: Vec<_> = swarm(history).flat_map(|swarm| swarm.left_out()).collect();
    if !left_out.is_empty() {
        remarks.push(format!("the swarm left out {}", left_out.join(", ")));
    }
    remarks
}

/// Returns the line, if any, that lists the rules that a swarm left out of this run or adapted.
fn swarm(history: &History) -> impl Iterator<Item = FaultLine<&Value>> {
    Note::Swarm.lines(history).take(1).map(FaultLine::of)
}

/// Counts the packets that a fault let through on all links, from the line that ends it.
fn leaked(end: &Event) -> u64 {
    let links = FaultLine::of(end).links().as_object().into_iter().flat_map(|links| links.values());
    links.filter_map(|link| link["leaked"].as_u64()).sum()
}

#[cfg(test)]
pub(crate) mod tests;
