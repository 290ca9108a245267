//! Situations that once got a wrong verdict: each workload of `workloads/regressions/` ends as its
//! comment says.

use test_support::scheduler::concurrently;
use test_support::{Place, can_skew_clocks, check, repository};

/// The exit code that the comment of a workload declares.
fn promised(workload: &str) -> i32 {
    let comment: Vec<_> = workload.lines().map_while(|line| line.strip_prefix('#')).collect();
    let comment = comment.concat();
    let (_, verdict) = comment.split_once("Expected verdict: ").expect("a verdict is promised");
    match verdict.split([' ', '.']).next() {
        Some("pass") => 0,
        Some("fail") => 1,
        Some("unknown") => 3,
        _ => panic!("unknown verdict: {verdict}"),
    }
}

#[test]
fn every_regression_workload_ends_with_its_declared_verdict() {
    let files = std::fs::read_dir(repository("workloads/regressions")).unwrap();
    let files: Vec<_> = files.map(|file| file.unwrap().path().display().to_string()).collect();
    assert!(files.len() >= 5, "{files:?}");
    concurrently(files, |file| {
        let workload = std::fs::read_to_string(&file).unwrap();
        if workload.contains("clock: {") && !can_skew_clocks() {
            return;
        }
        let code = promised(&workload);
        check(&Place::new(), &["run", &file, "--seed", "1"], code, &[]);
    });
}
