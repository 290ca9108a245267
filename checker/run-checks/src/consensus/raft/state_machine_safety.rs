//! State machine safety: no two nodes apply different entries at an index (Raft, figure 3).
//!
//! After each start a node applies every entry once and in order, from the first one or the first
//! one after its snapshot. Where `applied` lines carry a digest of the state, the same entries must
//! lead to the same state.

use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::trace::{Event, Trace};

use super::agreement::Agreement;
use super::{Place, conclude, counted, entries, places, violation};

/// Name of the check.
pub const NAME: &str = "state-machine-safety";

/// Checks the traces of a run.
pub fn check(traces: &[Trace]) -> CheckReport {
    let mut logs = Agreement::new();
    let mut states = Agreement::new();
    let mut violations = Vec::new();
    for trace in traces {
        let mut applied = 0;
        for place in places(trace) {
            let (at, state) = match &place.line().event {
                Event::Applied { at, state } => (at, state),
                Event::Installed { at, .. } | Event::Restarted { snapshot: Some(at), .. } => {
                    // The snapshot stands for the entries that it covers.
                    applied = at.index;
                    logs.record(at.index, at.hash, place);
                    continue;
                }
                _ => continue,
            };
            if at.index != applied + 1 {
                violations.push(skipped(applied, at.index, place));
            }
            applied = at.index;
            logs.record(at.index, at.hash, place);
            if let Some(state) = *state {
                states.record((at.index, at.hash), state, place);
            }
        }
    }

    let compared = logs.compared();
    let good = match states.compared() {
        0 => format!("{} applied identically", entries(compared)),
        states => {
            format!("{} applied identically, {} equal", entries(compared), counted(states, "state"))
        }
    };
    violations.extend(logs.contradictions().map(|(index, places)| {
        differ(index, places, "applied different entries, or in a different order")
    }));
    violations.extend(states.contradictions().map(|((index, _), places)| {
        differ(index, places, "applied the same entries and are in different states")
    }));
    conclude(NAME, compared, "no entry was applied by two nodes or incarnations", good, violations)
}

fn skipped(before: u64, index: u64, place: Place<'_>) -> Violation {
    let after = match before {
        0 => "right after its start".to_string(),
        _ => format!("after index {before}"),
    };
    violation(
        fingerprint!("{} applied index {N} {after}", place.who()),
        format!("{} applied index {index} {after}", place.who()),
        place.line().time,
        vec![
            place.cite(format_args!("applied index {index} {after}")),
            format!("The next index was {}.", before + 1),
        ],
    )
}

/// Describes two lines that disagree about the log or the state at an index.
fn differ(index: u64, places: [Place<'_>; 2], what: &str) -> Violation {
    let [first, second] = places.map(Place::who);
    let time = places.map(|place| place.line().time);
    let cites = places.map(|place| match &place.line().event {
        Event::Applied { at, state } => {
            let state = state.map(|state| format!(", state {state}")).unwrap_or_default();
            let term = at.entry_term;
            let hash = at.hash;
            place.cite(format_args!("applied index {index} of term {term}, log {hash}{state}"))
        }
        Event::Installed { at, .. } | Event::Restarted { snapshot: Some(at), .. } => {
            let index = at.index;
            let term = at.entry_term;
            let hash = at.hash;
            place
                .cite(format_args!("had a snapshot up to index {index} of term {term}, log {hash}"))
        }
        _ => place.who(),
    });
    let summary = format!("{first} and {second} {what}, up to index {index}");
    let fingerprint = fingerprint!("{first} and {second} {what}, up to index {N}");
    violation(fingerprint, summary, time[0].max(time[1]), cites.to_vec())
}

#[cfg(test)]
mod tests {
    use super::super::tests::{refuted, unknown, valid};
    use super::*;

    #[test]
    fn nodes_and_incarnations_apply_the_same() {
        let traces =
            "n1.1 1 apply 1@1 a\nn1.1 1 apply 2@1 b\nn1.2 2 apply 1@1 a\nn2.1 1 apply 1@1 a";
        valid(check, traces, "1 entry applied identically");
        let digests = "n1.1 1 apply 1@1 a 77\nn2.1 1 apply 1@1 a 77";
        valid(check, digests, "1 entry applied identically, 1 state equal");
    }

    #[test]
    fn nodes_that_applied_different_entries_are_named() {
        refuted(
            check,
            "n1.1 1 apply 1@1 a\nn1.1 1 apply 2@1 b\nn2.1 1 apply 1@1 a\nn2.1 2 apply 2@2 c",
            "n1.1 and n2.1 applied different entries, or in a different order, up to index 2",
            &[
                "n1.1 applied index 2 of term 1, log 000000000000000b: line 2",
                "n2.1 applied index 2 of term 2, log 000000000000000c: line 2",
            ],
        );
    }

    #[test]
    fn nodes_in_different_states_are_named() {
        refuted(
            check,
            "n1.1 1 apply 1@1 a 77\nn2.1 1 apply 1@1 a 78",
            "n1.1 and n2.1 applied the same entries and are in different states, up to index 1",
            &["log 000000000000000a, state 0000000000000077: line 1", "state 0000000000000078"],
        );
    }

    #[test]
    fn who_skipped_or_repeated_an_entry_is_named() {
        let cited = ["The next index was 2"];
        let skipped = "n1.1 1 apply 1@1 a\nn1.1 1 apply 3@1 c";
        refuted(check, skipped, "n1.1 applied index 3 after index 1", &cited);
        let repeated = "n1.1 1 apply 1@1 a\nn1.1 1 apply 1@1 a";
        refuted(check, repeated, "n1.1 applied index 1 after index 1", &cited);
        let late = "n1.2 1 apply 2@1 b";
        refuted(
            check,
            late,
            "n1.2 applied index 2 right after its start",
            &["The next index was 1"],
        );
    }

    #[test]
    fn without_two_that_applied_nothing_is_proved() {
        unknown(check, "n1.1 1 apply 1@1 a\nn1.1 1 apply 2@1 b\nn2.1 1 commit 1@1 a");
    }

    #[test]
    fn a_snapshot_stands_for_the_entries_that_it_covers() {
        let one = "n1.1 1 apply 1@1 a\nn1.1 1 apply 2@1 b\nn1.1 1 apply 3@1 c\n";
        valid(
            check,
            &(one.to_string() + "n2.1 1 install 2@1 b 2\nn2.1 1 apply 3@1 c"),
            "2 entries applied identically",
        );
        valid(
            check,
            &(one.to_string() + "n1.2 1 restart 2@1 b - 2@1 b\nn1.2 1 apply 3@1 c"),
            "2 entries applied identically",
        );
        refuted(
            check,
            &(one.to_string() + "n2.1 1 install 2@1 e 2"),
            "n1.1 and n2.1 applied different entries, or in a different order, up to index 2",
            &["n2.1 had a snapshot up to index 2 of term 1, log 000000000000000e: line 1"],
        );
        refuted(
            check,
            &(one.to_string() + "n2.1 1 install 2@1 b 2\nn2.1 1 apply 4@1 d"),
            "n2.1 applied index 4 after index 2",
            &[],
        );
    }
}
