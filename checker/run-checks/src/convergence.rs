//! Convergence: in the end, healed and quiet, every member has the whole log and has committed it.
//! A follower that is permanently stuck serves no client, and the next fault may need it.
//!
//! After the final reads the harness asks every node that runs how far its log goes, until all
//! agree or the time is over. It records the last responses in a line `logs`
//! (`checker/base/src/nemesis/README.md`). Removed nodes are left out. So is a node that is behind,
//! if a fault that stays active touches its links with the leader: no system can guarantee that it
//! catches up.

use std::collections::BTreeMap;

use checker_base::history::{Event, History};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::counted;
use checker_base::verdict::Verdict;
use checker_timeline::conditions::conditions_at;
use checker_timeline::host::Host;
use serde::Deserialize;

use super::recovery::no_majority;

/// Name of the check.
pub const NAME: &str = "convergence";

/// The time in which a quiet cluster must converge on a host that is fast enough, in nanoseconds.
const LIMIT: u64 = 5_000_000_000;

/// The value of a `logs` line.
#[derive(Deserialize)]
struct Logs {
    /// The leader of the highest term.
    leader: Option<String>,
    /// How far the log of each member goes; nothing for a node that did not respond.
    nodes: BTreeMap<String, Option<LogEnds>>,
    /// How long the harness waited, in nanoseconds.
    waited_ns: u64,
    /// False if it is unknown how long the nodes may take.
    #[serde(default = "yes")]
    #[serde(rename = "judged")]
    checked: bool,
}

fn yes() -> bool {
    true
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
struct LogEnds {
    last: u64,
    commit: u64,
}

/// Checks a history. Returns nothing if the harness did not ask for the logs.
pub fn check(history: &History, host: &Host) -> Option<CheckReport> {
    let line = history.nemesis().iter().rfind(|event| event.f == "logs")?;
    Some(match serde_json::from_value(line.value.clone()) {
        Ok(logs) => evaluate(history, host, line, logs),
        Err(_) => unknown("the line with the logs is malformed"),
    })
}

fn unknown(why: &str) -> CheckReport {
    CheckReport::new(NAME, Verdict::Unknown, why)
}

fn evaluate(history: &History, host: &Host, line: &Event, logs: Logs) -> CheckReport {
    let Logs { leader, nodes, waited_ns, checked } = logs;
    let started = line.time.saturating_sub(waited_ns);
    let silent = |what: &str| {
        host.mostly_slow(started, line.time)
            .map_or_else(|| unknown(what), |it| it.report(NAME, what))
    };
    let leader_with_log = leader.and_then(|leader| {
        let log = nodes.get(&leader).copied().flatten()?;
        Some((leader, log))
    });
    let Some((leader, leader_log)) = leader_with_log else {
        return silent("no leader reported its last log index");
    };

    // Every member, the leader included, must have committed the leader's whole log.
    let whole = LogEnds { last: leader_log.last, commit: leader_log.last };
    let active = conditions_at(history, line.time).unwrap_or_default();
    let behind = nodes.iter().filter(|(_, log)| **log != Some(whole));
    let (kept_behind, behind): (Vec<_>, Vec<_>) =
        behind.partition(|(node, _)| active.may_keep_behind(node, &leader));
    if behind.is_empty() {
        return converged(nodes.len(), &kept_behind);
    }

    // Some member is behind. That is a violation only if none of these exemptions applies.
    if active.may_keep_from_committing(&leader) {
        return unknown(&format!("faults that are still active may keep {leader} from committing"));
    }
    let heal = history.phase("heal").map_or(line.time, |heal| heal.time);
    if let Some(why) = no_majority(history, heal) {
        return unknown(&why);
    }
    if !checked {
        let waited = waited_ns as f64 / 1e9;
        if let Some((node, _)) = behind.iter().find(|(_, log)| log.is_none()) {
            return silent(&format!(
                "{node} did not respond {waited:.1} s after the last operation"
            ));
        }
        let behind: Vec<_> = behind.iter().map(|(node, _)| node.as_str()).collect();
        let detail =
            format!("behind {waited:.1} s after the last operation: {}", behind.join(", "));
        let detail = format!("{detail}; how long these nodes may take is unknown");
        return CheckReport::new(NAME, Verdict::Valid, detail);
    }
    if let Some(exemption) = host.exemption(started, line.time, LIMIT) {
        return exemption.report(NAME, "in the end not every member had the whole log");
    }

    let mut explanation =
        vec![format!("{leader} leads, and its log goes up to index {}.", whole.last)];
    explanation.extend(behind.into_iter().map(|(node, log)| describe(node, *log)));
    violation(line, waited_ns, explanation)
}

/// The report if every member has the whole log that no fault may keep from it.
fn converged(members: usize, kept_behind: &[(&String, &Option<LogEnds>)]) -> CheckReport {
    let whole = members - kept_behind.len();
    let mut detail = format!("{} with the same log in the end", counted(whole, "member"));
    if kept_behind.is_empty() {
        return CheckReport::new(NAME, Verdict::Valid, detail);
    }
    let names: Vec<_> = kept_behind.iter().map(|(node, _)| node.as_str()).collect();
    detail += &format!("; not checked, because a fault is still active: {}", names.join(", "));
    let verdict = if whole > 1 { Verdict::Valid } else { Verdict::Unknown };
    CheckReport::new(NAME, verdict, detail)
}

/// Reports the members that are behind. `explanation` has a line for the leader, and one for each
/// of them.
fn violation(line: &Event, waited_ns: u64, explanation: Vec<String>) -> CheckReport {
    let waited = waited_ns as f64 / 1e9;
    let who = if explanation.len() == 2 { "a member did" } else { "some members did" };
    let summary = format!("{waited:.1} s after the last operation {who} not have the whole log");
    let violation = Violation::new(
        fingerprint!("{N} after the last operation {who} not have the whole log"),
        summary.clone(),
        explanation,
    )
    .at(line.time);
    CheckReport::invalid(NAME, summary, vec![violation])
}

fn describe(node: &str, log: Option<LogEnds>) -> String {
    match log {
        Some(LogEnds { last, commit }) => {
            format!("The log of {node} goes up to index {last}, committed up to {commit}.")
        }
        None => format!("{node} did not respond."),
    }
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::nemesis;
    use checker_base::fixtures::noise;
    use checker_base::fixtures::{history as recorded, of_nemesis};

    use super::*;

    fn logs(leader: &str, nodes: &str) -> Option<CheckReport> {
        let value = format!(r#"{{"leader":{leader},"nodes":{nodes},"waited_ns":9000000000}}"#);
        let history = of_nemesis(vec![nemesis("logs", &value)]);
        check(&history, &Host::of(&history, None))
    }

    #[test]
    fn members_with_equal_logs_have_converged() {
        assert_eq!(logs_verdict(r#"{"last":9,"commit":9}"#), Verdict::Valid);
        let history = of_nemesis(vec![]);
        assert_eq!(check(&history, &Host::of(&history, None)), None);
    }

    /// The verdict if n2 says this and n1 leads with nine entries.
    fn logs_verdict(follower: &str) -> Verdict {
        let nodes = format!(r#"{{"n1":{{"last":9,"commit":9}},"n2":{follower}}}"#);
        logs("\"n1\"", &nodes).unwrap().verdict
    }

    #[test]
    fn member_that_stays_behind_is_a_violation() {
        for follower in [r#"{"last":7,"commit":7}"#, r#"{"last":9,"commit":7}"#, "null"] {
            assert_eq!(logs_verdict(follower), Verdict::Invalid, "{follower}");
        }
        // The leader itself cannot commit.
        let stuck = logs("\"n1\"", r#"{"n1":{"last":9,"commit":8}}"#).unwrap();
        assert_eq!(stuck.verdict, Verdict::Invalid);
        let cited = "The log of n1 goes up to index 9, committed up to 8.".to_string();
        assert!(stuck.violations[0].explanation.contains(&cited), "{stuck:#?}");
    }

    /// The verdict if these links stay impaired, and these of three nodes are behind n1.
    fn impaired(links: &str, behind: &[&str]) -> CheckReport {
        let conditions = format!(r#"{{"voters":[["n1","n2","n3"]],"impaired":{links}}}"#);
        let ends = |node| {
            let last = if behind.contains(&node) { 7 } else { 9 };
            serde_json::json!({ "last": last, "commit": last })
        };
        let logs = serde_json::json!({
            "leader": "n1",
            "waited_ns": 9_000_000_000_u64,
            "nodes": { "n1": ends("n1"), "n2": ends("n2"), "n3": ends("n3") },
        });
        let events = vec![nemesis("conditions", &conditions), nemesis("logs", &logs.to_string())];
        let history = of_nemesis(events);
        check(&history, &Host::of(&history, None)).unwrap()
    }

    #[test]
    fn node_that_a_fault_isolates_permanently_need_not_catch_up() {
        for one_way in [r#"[["n1","n3"],["n2","n3"]]"#, r#"[["n3","n1"],["n3","n2"]]"#] {
            let report = impaired(one_way, &["n3"]);
            assert_eq!(report.verdict, Verdict::Valid, "{report:?}");
            assert!(report.detail.ends_with("a fault is still active: n3"), "{report:?}");
            // No fault keeps n2 from the whole log.
            assert_eq!(impaired(one_way, &["n2", "n3"]).verdict, Verdict::Invalid);
        }
        assert_eq!(impaired("[]", &["n3"]).verdict, Verdict::Invalid);
        let around_n1 = r#"[["n1","n2"],["n1","n3"]]"#;
        assert_eq!(impaired(around_n1, &["n2", "n3"]).verdict, Verdict::Unknown);
        assert_eq!(impaired(around_n1, &[]).verdict, Verdict::Valid);
    }

    #[test]
    fn member_of_a_system_with_unknown_timeouts_may_be_behind() {
        let nodes = r#"{"n1":{"last":9,"commit":9},"n2":{"last":7,"commit":7}}"#;
        let value =
            format!(r#"{{"leader":"n1","nodes":{nodes},"waited_ns":9000000000,"judged":false}}"#);
        let history = of_nemesis(vec![nemesis("logs", &value)]);
        let report = check(&history, &Host::of(&history, None)).unwrap();
        assert_eq!(report.verdict, Verdict::Valid);
        assert!(
            report.detail.starts_with("behind 9.0 s after the last operation: n2;"),
            "{report:?}"
        );
    }

    #[test]
    fn member_that_does_not_respond_never_passes() {
        let nodes = r#"{"n1":{"last":9,"commit":9},"n2":null}"#;
        let value = format!(r#"{{"leader":"n1","nodes":{nodes},"waited_ns":9,"judged":false}}"#);
        let history = of_nemesis(vec![nemesis("logs", &value)]);
        assert_eq!(check(&history, &Host::of(&history, None)).unwrap().verdict, Verdict::Unknown);
    }

    #[test]
    fn without_a_leader_nothing_is_proved() {
        assert_eq!(logs("null", r#"{"n1":null}"#).unwrap().verdict, Verdict::Unknown);
        assert_eq!(logs("\"n1\"", r#"{"n1":null}"#).unwrap().verdict, Verdict::Unknown);
    }

    #[test]
    fn slow_host_exempts_a_member_that_is_behind() {
        let checked = |slow: u64| {
            let noises = [noise(1, slow, 1), noise(2, slow, 1)];
            let mut events: Vec<_> =
                noises.iter().map(|(time, line)| (*time, line.as_str())).collect();
            events.push((
                6_500_000_000,
                "nemesis info logs {\"leader\":\"n1\",\"waited_ns\":6500000000,\"nodes\":{\"n1\":{\"last\":9,\"commit\":9},\"n2\":null}}",
            ));
            let history = recorded(&events);
            check(&history, &Host::of(&history, Some(75_000_000))).unwrap().verdict
        };
        assert_eq!(checked(900), Verdict::Unknown);
        assert_eq!(checked(1), Verdict::Invalid);
    }
}
