//! Coverage: the situations that a run reached. What no run of a campaign reached, the campaign has
//! not tested.
//!
//! No verdict depends on this, so it may compare the clocks of traces.

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::{History, Outcome};
use checker_base::trace::{Event, Trace};
use checker_base::verdict::{FaultReport, Verdict};
use checker_run_checks::consensus::split_votes;

/// Steps of the protocol. Each is also recorded together with the faults active at that moment.
const STEPS: [&str; 8] = [
    "candidacy",
    "vote",
    "election",
    "step-down",
    "truncation",
    "snapshot install",
    "member change",
    "restart",
];
/// States of a log or of the cluster that bugs need.
const STATES: [&str; 8] = [
    "split vote",
    "10 entries truncated",
    "100 entries truncated",
    "member change undone",
    "restart from a snapshot",
    "restart of a leader",
    "restart of a candidate",
    "5 terms with a leader",
];
/// How operations can end, and the role of the node that was asked.
const OUTCOMES: [&str; 3] = ["ok", "fail", "info"];
const ROLES: [&str; 4] = ["leader", "deposed leader", "follower", "candidate"];

/// Returns every situation that a run can reach with these kinds of faults.
pub fn situations(faults: &[&str]) -> Vec<String> {
    let steps = STEPS.iter().chain(&STATES).map(ToString::to_string);
    let during = faults.iter().flat_map(|kind| STEPS.map(|step| format!("{step} during {kind}")));
    let outcomes =
        OUTCOMES.iter().flat_map(|outcome| ROLES.map(|role| format!("{outcome} from a {role}")));
    steps.chain(outcomes).chain(during).collect()
}

/// Returns the situations that a run reached, as [`situations`] names them.
pub fn reached(history: &History, traces: &[Trace]) -> BTreeSet<String> {
    let faults = checker_timeline::faults::faults(history);
    let faults = active(&faults);
    let mut situations = BTreeSet::new();
    let mut timelines: BTreeMap<&str, Timeline> = BTreeMap::new();
    for trace in traces {
        let timeline = timelines.entry(&trace.node).or_default();
        timeline.follow(trace, |time, step| {
            situations.insert(step.to_string());
            if STEPS.contains(&step) {
                let kinds = faults.iter().filter(|(_, times)| contains(times, time));
                situations.extend(kinds.map(|(kind, _)| format!("{step} during {kind}")));
            }
        });
    }
    if split_votes::check(traces, 1).verdict == Verdict::Valid {
        situations.insert("split vote".into());
    }
    let elections = elections(&timelines);
    if elections.len() >= 5 {
        situations.insert("5 terms with a leader".into());
    }
    for operation in history.views() {
        let Some(timeline) = operation.node().and_then(|node| timelines.get(node)) else {
            continue;
        };
        let time = operation.completed_time().unwrap_or_else(|| operation.invoked_time());
        let outcome = match operation.outcome() {
            Outcome::Ok => "ok",
            Outcome::Fail => "fail",
            Outcome::Info | Outcome::Open => "info",
        };
        if let Some(role) = timeline.role(time, &elections) {
            situations.insert(format!("{outcome} from a {role}"));
        }
    }
    situations
}

/// Returns when faults of each kind were active: the begin and the end of each such time, in order
/// and without overlap.
fn active(faults: &[FaultReport]) -> BTreeMap<&str, Vec<(u64, u64)>> {
    let mut kinds: BTreeMap<&str, Vec<(u64, u64)>> = BTreeMap::new();
    for fault in faults {
        if let Some(began) = fault.began {
            let times = kinds.entry(&fault.kind).or_default();
            times.push((began, fault.ended.unwrap_or(u64::MAX)));
        }
    }
    for times in kinds.values_mut() {
        times.sort_unstable();
        // Merge each interval into the previous one if they overlap.
        times.dedup_by(|(next_began, next_ended), (_, ended)| {
            let overlaps = *next_began <= *ended;
            if overlaps {
                *ended = u64::max(*ended, *next_ended);
            }
            overlaps
        });
    }
    kinds
}

fn contains(times: &[(u64, u64)], time: u64) -> bool {
    let next = times.partition_point(|(began, _)| *began <= time);
    next.checked_sub(1).is_some_and(|last| time <= times[last].1)
}

/// Returns each term with a leader, and when the first leader of this or a later term was elected.
fn elections(timelines: &BTreeMap<&str, Timeline>) -> BTreeMap<u64, u64> {
    let mut elections = BTreeMap::new();
    for &(time, term, role) in timelines.values().flat_map(|timeline| &timeline.roles) {
        if role == "leader" {
            let first = elections.entry(term).or_insert(time);
            *first = time.min(*first);
        }
    }
    let mut earliest = u64::MAX;
    for time in elections.values_mut().rev() {
        earliest = earliest.min(*time);
        *time = earliest;
    }
    elections
}

/// The roles of a node in the order of time: time, term, role.
#[derive(Default)]
struct Timeline {
    roles: Vec<(u64, u64, &'static str)>,
}

impl Timeline {
    /// Goes through an incarnation of the node, and reports steps and states with their times.
    fn follow(&mut self, trace: &Trace, mut report: impl FnMut(u64, &'static str)) {
        let mut log_end = 0;
        let mut has_truncated = false;
        for line in &trace.lines {
            let was = self.roles.last().map_or("follower", |(_, _, role)| *role);
            let mut role = was;
            let mut report = |step| report(line.time, step);
            match &line.event {
                Event::Restarted { last_index, snapshot, .. } => {
                    report("restart");
                    match was {
                        "leader" => report("restart of a leader"),
                        "candidate" => report("restart of a candidate"),
                        _ => {}
                    }
                    if snapshot.is_some() {
                        report("restart from a snapshot");
                    }
                    log_end = *last_index;
                    role = "follower";
                }
                Event::BecameFollower { .. } => {
                    if was == "leader" {
                        report("step-down");
                    }
                    role = "follower";
                }
                Event::BecameCandidate => {
                    report("candidacy");
                    role = "candidate";
                }
                Event::BecameLeader { .. } => {
                    report("election");
                    role = "leader";
                }
                Event::VoteGranted { candidate } if *candidate != trace.node => report("vote"),
                Event::Appended { at } => log_end = at.index,
                Event::Truncated { from } => {
                    report("truncation");
                    let removed = (log_end + 1).saturating_sub(*from);
                    if removed >= 10 {
                        report("10 entries truncated");
                    }
                    if removed >= 100 {
                        report("100 entries truncated");
                    }
                }
                Event::Installed { log_ends, .. } => {
                    report("snapshot install");
                    log_end = *log_ends;
                }
                Event::Configured { .. } if has_truncated => report("member change undone"),
                Event::Configured { outgoing, .. } if !outgoing.is_empty() => {
                    report("member change");
                }
                _ => {}
            }
            // A node returns to its former members right after it removed the entry that changed
            // them.
            has_truncated = matches!(line.event, Event::Truncated { .. });
            self.roles.push((line.time, line.term, role));
        }
    }

    /// Returns the role of the node at this time. None before its first event.
    fn role(&self, time: u64, elections: &BTreeMap<u64, u64>) -> Option<&'static str> {
        let next = self.roles.partition_point(|(since, ..)| *since <= time);
        let (_, term, role) = self.roles.get(next.checked_sub(1)?)?;
        let has_successor =
            || elections.range(term + 1..).next().is_some_and(|(_, elected)| *elected <= time);
        Some(if *role == "leader" && has_successor() { "deposed leader" } else { role })
    }
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::nemesis;
    use checker_base::fixtures::of_nemesis;
    use checker_base::fixtures::traces;
    use checker_base::history::{self, Stage};

    use super::*;

    /// The situations of these traces. The time of each line is its place in its trace.
    fn of(text: &str) -> BTreeSet<String> {
        let reached = reached(&History::default(), &traces(text));
        let known = situations(&["partition"]);
        assert!(reached.iter().all(|each| known.contains(each)), "{reached:?}");
        reached
    }

    #[test]
    fn steps_and_states_are_found_in_traces() {
        let reached = of("n1.1 1 candidate\nn1.1 1 leader\nn1.1 2 follower\nn1.1 2 vote n2");
        let expected = ["candidacy", "election", "step-down", "vote"];
        assert_eq!(reached.into_iter().collect::<Vec<_>>(), expected);
        let reached = of("n1.1 1 candidate\nn1.2 1 restart 0@0");
        assert!(reached.contains("restart of a candidate"), "{reached:?}");
        let log: String = (1..=12).map(|index| format!("n1.1 1 append {index}@1 a\n")).collect();
        assert!(of(&format!("{log}n1.1 2 truncate 3")).contains("10 entries truncated"));
        assert!(!of(&format!("{log}n1.1 2 truncate 4")).contains("10 entries truncated"));
        let undone = of("n1.1 1 members n1,n2 n1\nn1.1 2 truncate 3\nn1.1 2 members n1");
        assert!(undone.contains("member change undone"), "{undone:?}");
    }

    #[test]
    fn steps_are_combined_with_the_active_faults() {
        let event = |time, stage, value| history::Event {
            time,
            stage: Some(stage),
            fault: Some("f1".into()),
            ..nemesis("kill", value)
        };
        let history = of_nemesis(vec![
            event(0, Stage::Plan, r#"{"kill":{"node":"leader"}}"#),
            event(1, Stage::Done, r#"{"action":"kill n2"}"#),
            event(2, Stage::End, r#"{"effective":true}"#),
        ]);
        let text = "n1.1 1 candidate\nn1.1 1 candidate\nn1.1 2 leader\nn1.1 3 follower";
        let reached = reached(&history, &traces(text));
        assert!(reached.contains("election during kill"), "{reached:?}");
        assert!(!reached.contains("step-down during kill"), "{reached:?}");
    }

    #[test]
    fn responses_are_combined_with_the_role_of_their_node() {
        let elections = BTreeMap::from([(1, 0), (2, 5)]);
        let timeline = Timeline { roles: vec![(1, 1, "leader"), (9, 2, "follower")] };
        let role = |time| timeline.role(time, &elections);
        assert_eq!(role(0), None);
        assert_eq!(role(4), Some("leader"));
        assert_eq!(role(5), Some("deposed leader"));
        assert_eq!(role(9), Some("follower"));
    }
}
