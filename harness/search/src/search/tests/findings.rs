//! Confirming, shrinking and grouping, against systems that are functions of their workload.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use checker::report::CheckReport;
use checker::run_checks::{evidence, final_reads};
use checker::verdict::{ExitCode, Verdict};
use faultline_base::random::stream;
use serde_json::Value;

use super::{record, workload};
use crate::known::Known;
use crate::search::needs::Needs;
use crate::search::observing::sightings::withheld;
use crate::search::reporting::causes::grouped;
use crate::search::reporting::verdict::{conclude, why_unknown};
use crate::search::scenarios::scenario::Family;
use crate::search::state::State;
use crate::search::state::data_loss::{DATA_LOSS, STALE_READ};
use crate::search::state::findings::Group;
use crate::search::state::record::{
    Line, Outcome, Played, Purpose, Record, Suspicion, UnknownCause,
};
use crate::search::state::stalls::Stall;
use crate::search::subject::setup::{CLIENT, Setup};
use crate::search::{Archive, Summary};

const EXPLORE: Purpose = Purpose::Explore(Family::Return);
const LOST: &str = "linearizable: lost write";
const IMPOSSIBLE: &str = "linearizable: impossible result";
const STALL: &str = "progress: no operation succeeded";

/// Explores workloads, and after each one runs whatever the findings ask for.
pub(super) fn search(workloads: &[Value], system: impl Fn(&str) -> Vec<&'static str>) -> State {
    let mut state = State::default();
    let run = |state: &mut State, purpose, workload: &Value| {
        let violations = system(&Needs::of(workload).to_string());
        state.add(&Line::Run(Box::new(record(purpose, workload, &violations))));
    };
    for workload in workloads {
        run(&mut state, EXPLORE, workload);
        while let Some((_, next)) = state.findings.groups().iter().find_map(|it| it.next.clone()) {
            run(&mut state, Purpose::Confirm, &next);
            assert!(state.spent(Purpose::Confirm).runs < 100, "confirming does not end");
        }
    }
    state
}

fn findings(state: &State) -> Vec<String> {
    let groups = grouped(&state.findings, &Known::default()).into_iter();
    groups
        .map(|it| format!("{}; {}; {}; seen {}", it.fingerprint, it.needs, it.rate, it.count))
        .collect()
}

pub(super) fn exit_code(state: &State, known: &str) -> ExitCode {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, known).unwrap();
    let known = Known::read(file.path()).unwrap();
    conclude(state, &grouped(&state.findings, &known), &known).0
}

fn easy_and_hard_loss() -> State {
    let workloads = [
        workload(&[&["pause"], &["kill", "power_loss all"], &["terminate"]]),
        workload(&[&["power_loss all", "pause"]]),
        workload(&[&["terminate"], &["pause", "kill", "power_loss"]]),
    ];
    search(&workloads, |needs| {
        let is_lost = needs.contains("of all nodes") || needs.contains("pause + power_loss");
        Vec::from_iter(is_lost.then_some(LOST))
    })
}

#[test]
fn easy_data_loss_does_not_hide_a_hard_one() {
    let expected = [
        format!("{LOST}; power_loss of all nodes; 1 of 1 runs; seen 2"),
        format!("{LOST}; pause + power_loss; 1 of 1 runs; seen 1"),
    ];
    assert_eq!(findings(&easy_and_hard_loss()), expected);
}

#[test]
fn report_says_why_a_line_with_needs_does_not_accept_a_finding_yet() {
    let place = tempfile::tempdir().unwrap();
    let mut archive = Archive::open(&place.path().join("search"), false).unwrap();
    let run = record(EXPLORE, &workload(&[&["kill"]]), &[LOST]);
    archive.append(&Line::Run(Box::new(run))).unwrap();
    let notes = |line: String| {
        let file = place.path().join("known.txt");
        std::fs::write(&file, line).unwrap();
        Summary::of(&archive, &Known::read(&file).unwrap()).notes.len()
    };
    assert_eq!([format!("{LOST}; needs: kill"), LOST.into(), STALL.into()].map(notes), [1, 0, 0]);
}

#[test]
fn known_violation_can_be_accepted_for_certain_faults_only() {
    let state = easy_and_hard_loss();
    let easy = format!("{LOST}; needs: power_loss of all nodes");
    assert_eq!(exit_code(&state, &easy), ExitCode::Violation);
    assert_eq!(
        exit_code(&state, &format!("{easy}\n{LOST}; needs: pause + power_loss")),
        ExitCode::Valid
    );
    assert_eq!(exit_code(&state, LOST), ExitCode::Valid);
}

#[test]
fn crashes_with_two_signatures_are_two_findings() {
    let segv = "nodes-alive: … terminated unexpectedly with SIGSEGV";
    let abort = "nodes-alive: … terminated unexpectedly with SIGABRT";
    let state = search(&[workload(&[&["kill"]])], |_| vec![segv, abort]);
    assert_eq!(grouped(&state.findings, &Known::default()).len(), 2);
}

/// Returns the findings in their order, each with its faults and the fingerprints beside its own.
fn causes(state: &State) -> Vec<String> {
    let groups = grouped(&state.findings, &Known::default()).into_iter();
    let title = |it: &Group| format!("{}; {}; {} more", it.title, it.needs, it.also.len());
    groups.map(|it| title(&it)).collect()
}

#[test]
fn crashes_with_one_signature_are_one_finding_whatever_their_status() {
    let running = "nodes-alive: … terminated unexpectedly with SIGSEGV, in apply";
    let starting = "nodes-alive: … did not start again with exit code 1, in apply";
    let state = search(&[workload(&[&["kill"]]), workload(&[&["pause"]])], |needs| match needs {
        "kill" => vec![starting],
        "pause" => vec![running],
        _ => vec![],
    });
    assert_eq!(
        causes(&state),
        ["kill", "pause"].map(|needs| format!("{starting}; {needs}; 0 more"))
    );
}

#[test]
fn symptoms_that_need_no_fault_are_one_finding_and_hide_none_that_needs_one() {
    let state = search(&[workload(&[&["kill", "pause"]])], |needs| {
        let of_kill = [IMPOSSIBLE, LOST].into_iter().filter(|_| needs.contains("kill"));
        of_kill.chain(["set-full: stale", "state-digests: differ"]).collect()
    });
    let expected = [
        "state-digests: differ; no fault; 0 more".into(),
        "state-digests: differ; no fault; 0 more".into(),
        format!("{LOST}; kill; 1 more"),
    ];
    assert_eq!(causes(&state), expected);
}

#[test]
fn symptoms_of_different_runs_share_a_finding_if_their_faults_and_settings_agree() {
    let faults = [("responses", 1), ("pause", 2), ("kill", 2), ("power_loss", 3), ("damage", 4)];
    let symptoms = ["set-full: duplicate", "bank: wrong total"];
    for seed in 0..500 {
        let mut random = stream(seed, "causes");
        let mut state = State::default();
        let mut seen = BTreeMap::<&str, Vec<(&str, u8, bool)>>::new();
        for symptom in [symptoms[0], symptoms[1], symptoms[0], *random.pick(&symptoms).unwrap()] {
            let (fault, rank) = *random.pick(&faults).unwrap();
            let has_setting = random.chance(0.5);
            seen.entry(symptom).or_default().push((fault, rank, has_setting));
            let mut workload = workload(&[&[fault]]);
            if has_setting {
                workload["system"]["with"]["sync"] = false.into();
            }
            state.add(&Line::Run(Box::new(record(EXPLORE, &workload, &[symptom]))));
        }

        let [one, other] = symptoms.map(|symptom| &seen[symptom]);
        let mildest = |runs: &[(&str, u8, bool)]| runs.iter().map(|it| it.1).min();
        let share_fault = one.iter().any(|it| other.iter().any(|run| run.0 == it.0));
        let has_own_setting = [(one, other), (other, one)]
            .iter()
            .any(|(own, others)| own.iter().all(|it| it.2) && others.iter().all(|it| !it.2));
        let is_one = mildest(one) == mildest(other) && share_fault && !has_own_setting;
        let groups = grouped(&state.findings, &Known::default());
        let titles = BTreeSet::from_iter(groups.iter().map(|it| &it.title));
        assert_eq!(titles.len(), if is_one { 1 } else { 2 }, "seed {seed}");
    }
}

#[test]
fn violation_that_is_only_ever_seen_with_another_is_its_variant() {
    let duplicate = "set-full: duplicate";
    let titles = |last: &[&str]| {
        let mut state = State::default();
        for (faults, violations) in [
            (&["pause"][..], &[IMPOSSIBLE][..]),
            (&["pause", "power_loss"], &[IMPOSSIBLE, duplicate]),
            (&["power_loss"], last),
        ] {
            state.add(&Line::Run(Box::new(record(EXPLORE, &workload(&[faults]), violations))));
        }
        let groups = grouped(&state.findings, &Known::default());
        Vec::from_iter(BTreeSet::from_iter(groups.into_iter().map(|it| it.title)))
    };
    assert_eq!(titles(&[]), [IMPOSSIBLE]);
    assert_eq!(titles(&[duplicate]), [IMPOSSIBLE, duplicate]);
}

#[test]
fn stalls_that_break_no_guarantee_are_grouped_by_their_error_and_not_by_their_faults() {
    let mut state = State::default();
    for (fault, error) in [("kill", "busy"), ("power_loss", "busy"), ("kill", "no leader")] {
        let mut run = record(EXPLORE, &workload(&[&[fault]]), &[Stall::Other.fingerprint()]);
        run.violations[0].signature.errors.insert(error.into());
        state.add(&Line::Run(Box::new(run)));
    }
    let groups = grouped(&state.findings, &Known::default());
    assert_eq!(Vec::from_iter(groups.iter().map(|it| it.count)), [2, 1]);
}

#[test]
fn message_that_the_run_without_faults_logs_too_is_no_suspicion_in_any_order() {
    let run = |purpose, groups: &[&str]| {
        let mut run = record(purpose, &workload(&[]), &[]);
        let suspicion = |it: &&str| Suspicion { group: it.to_string(), text: it.to_string() };
        run.suspicions = groups.iter().map(suspicion).collect();
        Line::Run(Box::new(run))
    };
    let runs = [run(Purpose::Baseline, &["KeyError"]), run(EXPLORE, &["KeyError", "IndexError"])];
    for order in [[0, 1], [1, 0]] {
        let mut state = State::default();
        order.into_iter().for_each(|place| state.add(&runs[place]));
        assert_eq!(Vec::from_iter(state.suspicions.keys()), ["IndexError"]);
    }
}

#[test]
fn violation_that_never_reproduces_fails_the_search_unless_it_is_a_rare_timeout() {
    let seen_once = |fingerprints: &'static [&str]| {
        let is_first = Cell::new(true);
        let system = |_: &str| if is_first.replace(false) { fingerprints.into() } else { vec![] };
        search(&[workload(&[&["kill"]])], system)
    };
    assert_eq!(findings(&seen_once(&[LOST])), [format!("{LOST}; kill; 0 of 3 runs; seen 1")]);
    assert_eq!(exit_code(&seen_once(&[LOST]), ""), ExitCode::Violation);
    assert_eq!(exit_code(&seen_once(&[STALL]), ""), ExitCode::Valid);
    assert_eq!(exit_code(&seen_once(&[STALL, LOST]), ""), ExitCode::Violation);
}

#[test]
fn faults_are_not_called_needed_if_the_run_without_them_failed() {
    let mut state = State::default();
    let kill = workload(&[&["kill"]]);
    state.add(&Line::Run(Box::new(record(EXPLORE, &kill, &[LOST]))));
    while let Some((_, next)) = state.findings.groups()[0].clone().next {
        let mut run = record(Purpose::Confirm, &next, &[LOST]);
        if next != kill {
            run.outcome = Outcome::Failed("no start".into());
            run.violations = Vec::new();
        }
        state.add(&Line::Run(Box::new(run)));
    }
    assert_eq!(exit_code(&state, &format!("{LOST}; needs: kill")), ExitCode::Violation);
}

#[test]
fn scenario_passes_only_on_a_cluster_that_keeps_working() {
    let stall = Stall::Other.fingerprint();
    for (violations, has_passed) in [(&[][..], true), (&[stall], false), (&["nodes-alive"], false)]
    {
        let mut state = State::default();
        state.add(&Line::Scenarios(vec![(Family::Return, "a".into())]));
        let mut run = record(EXPLORE, &workload(&[&["kill"]]), violations);
        let name = "a".into();
        let needs = Needs::default();
        run.scenarios.push(Played { name, needs, seconds: 1.0, ..Played::default() });
        state.add(&Line::Run(Box::new(run)));
        assert_eq!(state.scenarios["a"].has_passed, has_passed, "{violations:?}");
    }
}

#[test]
fn conclusion_says_if_no_disk_fault_could_run() {
    let mut state = State::default();
    let mut run = record(Purpose::Files, &workload(&[]), &[]);
    run.outcome = Outcome::Failed("no start".into());
    state.add(&Line::Run(Box::new(run)));
    assert!(conclude(&state, &[], &Known::default()).1.ends_with(", without disk faults"));
}

#[test]
fn timeout_that_is_not_repeated_yet_is_unknown() {
    let mut state = State::default();
    state.add(&Line::Run(Box::new(record(EXPLORE, &workload(&[&["kill"]]), &[STALL]))));
    assert_eq!(exit_code(&state, ""), ExitCode::Undecided);
}

#[test]
fn sighting_that_did_not_reproduce_does_not_absorb_the_next() {
    let runs = Cell::new(0);
    let state = search(&[workload(&[&["kill"]]), workload(&[&["kill", "pause"]])], |needs| {
        let is_lost = runs.replace(runs.get() + 1) == 0 || needs == "kill + pause";
        Vec::from_iter(is_lost.then_some(LOST))
    });
    assert!(findings(&state).contains(&format!("{LOST}; kill + pause; 1 of 1 runs; seen 1")));
}

#[test]
fn stall_that_is_only_suspected_counts_if_it_repeats() {
    let code = |stall: Stall, times: u32| {
        let runs = Cell::new(0);
        let system = |_: &str| {
            Vec::from_iter((runs.replace(runs.get() + 1) < times).then_some(stall.fingerprint()))
        };
        exit_code(&search(&[workload(&[&["kill"]])], system), "")
    };
    let stalls = [Stall::Outage, Stall::Majority, Stall::Node, Stall::Other];
    assert_eq!(stalls.map(|stall| code(stall, 1)), [ExitCode::Valid; 4]);
    let repeated = [ExitCode::Violation, ExitCode::Violation, ExitCode::Undecided, ExitCode::Valid];
    assert_eq!(stalls.map(|stall| code(stall, 9)), repeated);
}

#[test]
fn every_confirming_run_is_counted() {
    let system = |needs: &str| Vec::from_iter(needs.contains("kill").then_some(LOST));
    let state = search(&[workload(&[&["pause"], &["kill", "terminate"]])], system);
    let group = state.findings.groups()[0].clone();
    assert_eq!(u64::from(group.confirming.runs), state.spent(Purpose::Confirm).runs);
    assert!(group.confirming.runs > group.rate.runs);
}

#[test]
fn fault_that_only_lets_time_pass_is_not_needed() {
    let mut state = State::default();
    let mut next = workload(&[&["pause"], &["kill"]]);
    next["duration"] = "1m".into();
    next["expect"]["stall_limit"] = "10s".into();
    state.add(&Line::Run(Box::new(record(EXPLORE, &next, &[LOST]))));
    while let Some((_, next)) = state.findings.groups()[0].clone().next {
        let has = |word| next.to_string().contains(word);
        let is_lost = has("kill") && (has("pause") || has("wait"));
        let run = record(Purpose::Confirm, &next, is_lost.then_some(LOST).as_slice());
        state.add(&Line::Run(Box::new(run)));
    }
    assert_eq!(findings(&state), [format!("{LOST}; kill; 1 of 1 runs; seen 1")]);
}

#[test]
fn outage_that_ended_does_not_hide_another_with_the_same_faults() {
    let runs = Cell::new(0);
    let state = search(&[workload(&[&["kill"]]), workload(&[&["kill n2"]])], |_| {
        Vec::from_iter((runs.replace(runs.get() + 1) != 1).then_some(Stall::Outage.fingerprint()))
    });
    assert_eq!(exit_code(&state, ""), ExitCode::Violation);
}

#[test]
fn one_withheld_violation_keeps_a_search_from_passing() {
    let mut check = CheckReport::new("commands", Verdict::Unknown, "required, but not reached: a");
    assert_eq!(withheld(&check, false), None);
    check.has_possible_violation = true;
    let why = withheld(&check, false);
    let mut state = search(&vec![workload(&[]); 9], |_| vec![]);
    let mut run = record(EXPLORE, &Value::Null, &[]);
    run.outcome = Outcome::Unknown(why.clone().unwrap());
    run.unknown_cause = Some(UnknownCause::PossibleViolation);
    state.add(&Line::Run(Box::new(run)));
    assert_eq!(why_unknown(&state), why);
}

#[test]
fn possible_violation_counts_whatever_its_words_and_however_many_reasons_came_before() {
    let mut state = search(&vec![workload(&[]); 99], |_| vec![]);
    let mut add = |outcome, unknown_cause| {
        let run = Record { outcome, unknown_cause, ..record(EXPLORE, &Value::Null, &[]) };
        state.add(&Line::Run(Box::new(run)));
    };
    for length in 1..=40 {
        add(Outcome::Failed("x".repeat(length)), None);
    }
    add(Outcome::Unknown("n1 exited".into()), Some(UnknownCause::PossibleViolation));
    assert_eq!(why_unknown(&state).unwrap(), "n1 exited");
}

#[test]
fn only_the_run_that_finds_an_operation_missing_may_lack_evidence() {
    let run = Line::Run(Box::new(Record {
        outcome: Outcome::Unknown("no cas ever succeeded".into()),
        unknown_cause: Some(UnknownCause::Check(evidence::NAME.into())),
        setup: Setup::default().with(CLIENT, "register"),
        unsupported: vec!["cas".into()],
        ..record(Purpose::Baseline, &Value::Null, &[])
    }));
    let mut state = State::default();
    for is_missing in [false, true] {
        state.add(&run);
        assert_eq!(state.missing_evidence.is_some(), is_missing);
    }
}

#[test]
fn search_that_has_only_let_its_clients_rest_does_not_pass() {
    let mut state = State::default();
    let mut play = |family, name: &str| {
        state.add(&Line::Scenarios([(family, name.to_string())].into()));
        let scenarios = vec![Played { name: name.into(), ..Played::default() }];
        let run = record(Purpose::Explore(family), &Value::Null, &[]);
        state.add(&Line::Run(Box::new(Record { scenarios, ..run })));
        why_unknown(&state)
    };
    assert!(
        play(Family::Rest, "clients rest").unwrap().starts_with("only the scenarios with rests")
    );
    assert_eq!(play(Family::Crash, "kill all"), None);
}

#[test]
fn stall_without_faults_lets_a_search_go_on_but_not_pass() {
    let after_stall = |cause| {
        let mut state = search(&vec![workload(&[]); 9], |_| vec![]);
        let mut run = record(Purpose::Baseline, &Value::Null, &[]);
        run.outcome = Outcome::Unknown("k1 was not read".into());
        run.cannot_pass = Some("k1 was not read".into());
        run.unknown_cause = Some(cause);
        run.note_stall_without_faults();
        state.add(&Line::Run(Box::new(run)));
        assert_eq!(state.cannot_pass, None);
        assert_eq!(why_unknown(&state).unwrap(), "k1 was not read");
        state
    };
    after_stall(UnknownCause::Check(final_reads::NAME.into()));
    assert!(after_stall(UnknownCause::PossibleViolation).possible_violation.is_some());
}

#[test]
fn limit_of_the_user_that_a_slow_host_exempted_is_a_possible_violation() {
    use checker::report::CheckReport;
    use checker::verdict::Verdict;
    let mut late = CheckReport::new("recovery", Verdict::Unknown, "late");
    late.exempt_ns = Some(1);
    assert_eq!(withheld(&late, true).unwrap(), "possible violation: recovery: late");
    assert_eq!(withheld(&late, false), None);
}

#[test]
fn variants_are_one_finding_but_stale_reads_without_faults_hide_no_loss() {
    let conclusion = |state: &State| {
        conclude(state, &grouped(&state.findings, &Known::default()), &Known::default()).1
    };
    assert!(conclusion(&easy_and_hard_loss()).starts_with("1 finding "));
    let state = search(&[workload(&[&["kill"]]), workload(&[&["kill", "power_loss"]])], |needs| {
        needs.contains("power_loss").then_some(DATA_LOSS).into_iter().chain([STALE_READ]).collect()
    });
    assert!(conclusion(&state).starts_with("2 findings "));
    assert_eq!(findings(&state)[1], format!("{DATA_LOSS}; power_loss; 1 of 1 runs; seen 1"));
    assert_eq!(exit_code(&state, &format!("{STALE_READ}; needs: no fault")), ExitCode::Violation);
    assert_eq!(exit_code(&state, STALE_READ), ExitCode::Valid);
}

#[test]
fn symptoms_of_the_same_faults_in_one_run_are_one_finding_with_the_worst_title() {
    let findings = |faults: &[&[&str]]| {
        let mut run = record(EXPLORE, &workload(faults), &[STALE_READ, "state-digests: differ"]);
        let mut state = State::default();
        run.directory = Some("trials/a/b".into());
        state.add(&Line::Run(Box::new(run)));
        causes(&state)
    };
    assert_eq!(findings(&[&["kill"]]), ["state-digests: differ; kill; 1 more"]);
    assert_eq!(findings(&[]).len(), 2);
}

#[test]
fn finding_was_first_seen_with_the_earliest_of_its_symptoms() {
    let kill = workload(&[&["kill"]]);
    let explored = record(Purpose::Explore(Family::Crash), &kill, &[IMPOSSIBLE]);
    let repeated = record(Purpose::Confirm, &kill, &[IMPOSSIBLE, LOST]);
    let mut state = State::default();
    state.add(&Line::Run(Box::new(Record { ended: 70.0, ..explored })));
    state.add(&Line::Run(Box::new(Record { ended: 140.0, ..repeated })));
    let findings = grouped(&state.findings, &Known::default());
    assert_eq!(Vec::from_iter(findings.iter().map(|it| (&*it.title, it.first))), [(LOST, 70.0)]);
}
