//! No node logged a failed assertion, a panic or a memory error, or a line that `logs.convict` of
//! the system file names. The harness records those lines (`log-match`). Lines that a broken disk
//! explains are no proof.

use checker_base::history::{Event, History};
use checker_base::nemesis::{EndCause, NodeLine, Note};
use checker_base::report::{BEFORE_LOG_SIGNATURE, CheckReport, Violation, fingerprint};
use checker_base::text::counted;
use checker_base::verdict::Verdict;
use checker_timeline::demands::Demands;
use checker_timeline::symptoms::Symptom;

use super::exemptions::crashes::{Blame, Blamed, Contract, Exemptions};

/// Name of the check.
pub const NAME: &str = "node-logs";

/// How long the shutdown after a failure may take, in nanoseconds.
const SHUTDOWN_MAX: u64 = 10_000_000_000;

/// Checks a run. Returns nothing if there is no such line, apart from those of crashes.
pub fn check(history: &History, demands: &Demands) -> Option<CheckReport> {
    Note::LogMatch.lines(history).next()?;
    let exemptions = Exemptions::of(history, demands, Contract::AnyProgram);
    let crashes = reported_crashes(history, &exemptions);
    let lines = Note::LogMatch.lines(history).filter(|line| !is_message_of_crash(line, &crashes));
    let mut lines = lines.peekable();
    lines.peek()?;
    let mut matches = Blamed::default();
    for line in lines {
        matches.add(violation(line, history), exemptions.blame(&Symptom::of(line)));
    }
    if !matches.violations.is_empty() {
        let lines = counted(matches.violations.len(), "line");
        let mut detail = format!("nodes printed {lines} matching a failure pattern");
        // A pattern of the user's explains itself, and a rule of ours does not.
        if Note::LogMatch.lines(history).all(|line| NodeLine::of(line).pattern().is_none()) {
            detail = format!("{}; {lines} in all", matches.violations[0].summary);
        }
        return Some(CheckReport::invalid(NAME, detail, matches.violations));
    }
    if let Some(unknown) = matches.doubt(NAME) {
        return Some(unknown);
    }
    let lines = counted(matches.exempt, "line");
    let detail = format!("{lines} of nodes whose disk a fault had broken, which explains them");
    Some(CheckReport::new(NAME, Verdict::Valid, detail))
}

/// Lists the panics and memory errors that `nodes-alive` reports. An exit that it exempts or
/// expects must not take an earlier line with it.
fn reported_crashes<'a>(history: &'a History, exemptions: &Exemptions<'a>) -> Vec<Symptom<'a>> {
    let processes = &exemptions.processes;
    let on_own_data = processes.failed_starts(history).filter(|start| start.line.aside().is_none());
    let died = Note::NodeDied.lines(history).map(Symptom::of).chain(processes.gave_up(history));
    let exits = died.chain(on_own_data.map(|start| start.symptom));
    let crashes = exits.filter(|exit| exit.evidence.end_cause() >= Some(EndCause::Panic));
    crashes.filter(|crash| exemptions.blame(crash) == Blame::System).collect()
}

/// Whether a line is that of a crash, which `nodes-alive` judges with a better signature. A pattern
/// of the user's keeps its own fingerprint.
fn is_message_of_crash(line: &Event, crashes: &[Symptom<'_>]) -> bool {
    let logged = Symptom::of(line);
    logged.evidence.pattern().is_none()
        && crashes.iter().any(|crash| {
            let ended = crash.evidence.ended_ns().unwrap_or(crash.time);
            crash.process() == logged.process() && ended.saturating_sub(line.time) <= SHUTDOWN_MAX
        })
}

/// Returns the fingerprint that this check has for the crash message of an exit, if that message
/// matched a pattern.
pub(super) fn fingerprint_of_crash(exit: &Symptom<'_>, history: &History) -> Option<String> {
    let of_node =
        |note: Note| note.lines(history).filter(|it| it.node.as_deref() == Some(exit.node));
    let message = Vec::from_iter(exit.crash_lines().map(str::trim)).join(" ");
    let mut crashes = of_node(Note::CrashMessage).map(NodeLine::of);
    let crash = crashes.rfind(|crash| crash.line().is_some_and(|line| message.contains(line)))?;
    let matched = of_node(Note::LogMatch).find(|it| Some(it.time) == crash.matched_ns())?;
    NodeLine::of(matched).pattern()?;
    Some(format!("{NAME}: {}", violation(matched, history).fingerprint))
}

fn violation(event: &Event, history: &History) -> Violation {
    let node = event.node.as_deref().unwrap_or("a node");
    let line = NodeLine::of(event);
    let mut signature = String::new();
    let first = line.line().unwrap_or_default();
    let mut explanation = vec![first.to_string()];
    let crashes = Note::CrashMessage.lines(history).filter(|crash| crash.node == event.node);
    if let Some(crash) = crashes.map(NodeLine::of).find(|it| it.matched_ns() == Some(event.time)) {
        signature.extend([BEFORE_LOG_SIGNATURE, crash.what().unwrap_or_default()]);
        explanation.extend(crash.line().filter(|text| !first.contains(text)).map(String::from));
    }
    if let Some(allow) = line.allow() {
        explanation.push(format!(
            "If the server logs this on purpose, add to its system file: logs: {{ allow: ['{}'] }}",
            allow.replace('\'', "''")
        ));
    }
    let did = match line.pattern() {
        Some(pattern) => format!("printed a line that matches `{pattern}`"),
        None => format!("logged {}", line.what().unwrap_or("a failure")),
    };
    let summary = format!("{node} {did}{signature}");
    Violation::new(fingerprint!("{node} {did}{signature}"), summary, explanation).at(event.time)
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::nemesis;
    use checker_base::fixtures::of_nemesis;
    use checker_base::history::Stage;

    use super::*;

    #[test]
    fn line_that_matches_a_pattern_is_a_violation() {
        assert_eq!(check(&History::default(), &Demands::default()), None);
        let line = r#"{"pattern":"^panic:","line":"panic: index out of range"}"#;
        let event = Event { node: Some("n2".into()), ..nemesis("log-match", line) };
        let report = check(&of_nemesis(vec![event]), &Demands::default()).unwrap();
        assert_eq!(report.verdict, Verdict::Invalid);
        assert_eq!(report.violations[0].summary, "n2 printed a line that matches `^panic:`");
        assert_eq!(report.violations[0].explanation, ["panic: index out of range"]);
    }

    #[test]
    fn panic_of_a_node_with_a_damaged_disk_is_no_proof() {
        let fault = r#"{"nodes":[{"node":"n2","pid":7,"damaged":[{"file":"1.wal","bytes":3}]}]}"#;
        let id = Some("f1".into());
        let stage = Some(Stage::Done);
        let damage = Event { fault: id, stage, ..nemesis("damage-files", fault) };
        let printed = |node: &str, line: &str| {
            let line = format!(r#"{{"incarnation":2,"pattern":"x","line":"{line}"}}"#);
            Event { node: Some(node.into()), ..nemesis("log-match", &line) }
        };
        let panic = |node: &str| printed(node, "panic: crc mismatch");
        let checked = |events| check(&of_nemesis(events), &Demands::default()).unwrap();
        assert_eq!(checked(vec![damage.clone(), panic("n2")]).verdict, Verdict::Valid);
        let race = printed("n2", "WARNING: DATA RACE");
        assert_eq!(checked(vec![damage.clone(), race]).verdict, Verdict::Invalid);
        let both = checked(vec![damage, panic("n2"), panic("n1")]);
        assert_eq!((both.verdict, both.violations.len()), (Verdict::Invalid, 1));
    }
}
