use std::sync::atomic::{AtomicU64, Ordering};

use checker::report::without_signature;

use super::night::{Occurrences, RunSet, Runs, Workload};
use super::*;
use crate::runner::Build;

const CRASH: &str = "nodes-alive: … terminated unexpectedly with SIGSEGV";

/// A night on which so many runs of a workload crashed, and so many passed.
fn night(build: &str, workload: &str, failed: u64, passed: u64) -> Night {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    let runs = |count| RunSet::from_iter((0..count).map(|_| RUNS.fetch_add(1, Ordering::Relaxed)));
    let failed = runs(failed);
    let passed = runs(passed);
    let path = workload.into();
    let mut workload = Workload::default();
    workload.path = path;
    let occurrences = Occurrences {
        runs: failed.clone(),
        by_workload: [(workload.clone(), failed.clone())].into(),
        run: Some("trials/w/run".into()),
        ..Occurrences::default()
    };
    let tested = Build { system: build.into(), label: None };
    Night {
        directory: Path::new("/nights").join(build),
        tested: Tested { name: build.into(), started: None, build: Some(tested) },
        failures: BTreeMap::from_iter((!failed.is_empty()).then(|| (CRASH.into(), occurrences))),
        runs: [(workload, Runs { checked: &failed | &passed, passed })].into(),
    }
}

/// Compares the last night with the others.
fn failures(nights: &[Night]) -> Vec<Failure> {
    let (tonight, earlier) = nights.split_last().unwrap();
    Nights::compare(earlier, tonight, &Known::default()).failures
}

fn status(nights: &[(&str, u64, u64)]) -> Status {
    let nights = nights.iter().map(|(build, failed, passed)| night(build, "w", *failed, *passed));
    failures(&Vec::from_iter(nights))[0].status
}

#[test]
fn failure_is_new_once_and_again_when_it_returns() {
    assert_eq!(status(&[("a", 0, 9), ("b", 4, 0)]), Status::New);
    assert_eq!(status(&[("b", 4, 0), ("c", 1, 9)]), Status::Known);
    assert_eq!(status(&[("b", 1, 9), ("c", 0, 9), ("d", 1, 9)]), Status::Known);
    assert_eq!(status(&[("b", 4, 0), ("c", 0, 9), ("d", 1, 9)]), Status::Returned);
}

#[test]
fn rare_failure_needs_many_passes_to_have_gone() {
    assert_eq!(status(&[("a", 4, 0), ("b", 0, 2)]), Status::NotSeen, "1 in 15");
    assert_eq!(status(&[("a", 4, 0), ("b", 0, 3)]), Status::Gone, "1 in 35");
    assert_eq!(status(&[("a", 1, 9), ("b", 0, 189)]), Status::NotSeen);
    assert_eq!(status(&[("a", 1, 9), ("b", 0, 100), ("c", 0, 91)]), Status::Gone);
}

#[test]
fn passes_of_the_same_build_or_of_other_workloads_prove_no_fix() {
    assert_eq!(status(&[("a", 4, 0), ("a", 0, 999)]), Status::NotSeen);
    let other = failures(&[night("a", "w", 4, 0), night("b", "other", 0, 999)]);
    assert_eq!((other[0].status, other[0].passes), (Status::NotSeen, 0));
    let one_of_two = [night("a", "w", 4, 0), night("b", "other", 4, 0), night("c", "w", 0, 999)];
    assert_eq!(failures(&one_of_two)[0].status, Status::NotSeen);
}

#[test]
fn failure_has_its_builds_and_its_latest_run() {
    let found = failures(&[night("a", "w", 1, 0), night("b", "w", 2, 0), night("c", "w", 0, 1)]);
    let Failure { runs, all_runs, first, last, run, .. } = &found[0];
    assert_eq!((*runs, *all_runs, &*first.name, &*last.name), (0, 3, "a", "b"));
    assert_eq!(run.as_deref(), Some(Path::new("../b/trials/w/run")));
}

#[test]
fn crash_without_a_signature_gets_one_if_only_one_fits() {
    let mut unsigned = night("a", "w", 4, 0);
    let occurrences = unsigned.failures.remove(CRASH).unwrap();
    unsigned.failures.insert(without_signature(CRASH).into(), occurrences);
    let mut nights = [unsigned, night("b", "w", 4, 99)];
    let found = failures(&nights);
    let found = Vec::from_iter(found.iter().map(|it| (&*it.fingerprint, it.status, it.all_runs)));
    assert_eq!(found, [(CRASH, Status::Known, 8)]);

    nights[1].failures.insert(CRASH.replace("SEGV", "ABRT"), Occurrences::default());
    let statuses = Vec::from_iter(failures(&nights).iter().map(|it| it.status));
    assert_eq!(statuses, [Status::New, Status::New, Status::Known]);
}

#[test]
fn run_that_several_nights_have_counts_once() {
    let mut nights =
        Vec::from([night("a", "w", 4, 0), night("b", "w", 0, 2), night("b", "w", 0, 0)]);
    let passed = nights[1].runs.values().flat_map(|runs| runs.passed.clone()).collect();
    nights[2].runs.values_mut().next().unwrap().passed = passed;
    assert_eq!((failures(&nights)[0].status, failures(&nights)[0].passes), (Status::NotSeen, 2));
}
