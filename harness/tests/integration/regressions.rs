//! Situations that once got a wrong verdict: each workload of `workloads/regressions/` ends as its
//! comment says.

use std::path::Path;

use crate::support::{Place, text};

/// The exit code that the comment of a workload promises.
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
fn every_regression_workload_ends_with_its_promised_verdict() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../workloads/regressions");
    let mut files: Vec<_> =
        std::fs::read_dir(folder).unwrap().map(|file| file.unwrap().path()).collect();
    files.sort();
    assert!(files.len() >= 5, "{files:?}");
    for file in files {
        let workload = std::fs::read_to_string(&file).unwrap();
        let place = Place::new();
        let run = place.output(&["run", file.to_str().unwrap(), "--seed", "1"]);
        let code = run.status.code();
        assert_eq!(code, Some(promised(&workload)), "{}: {}", file.display(), text(&run));
    }
}
