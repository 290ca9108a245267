//! Directories of searches: resuming, merging, and what is refused.

use std::path::{Path, PathBuf};

use checker::verdict::ExitCode;
use proptest::prelude::*;
use serde_json::json;

use super::{record, workload};
use crate::known::Known;
use crate::runner::{Build, Owner, Variant};
use crate::search::Archive;
use crate::search::Summary;
use crate::search::state::record::{Ending, FORMAT, Header, Line, Outcome, Purpose, UnknownCause};

fn header(shard: &str, build: &str) -> Header {
    let system = "toy".into();
    let variant = Variant::default();
    let shard = shard.parse().unwrap();
    Header {
        format: FORMAT,
        system,
        build: Build { system: build.into(), label: None },
        variant,
        seed: 1,
        shard,
        gaps: vec![],
        origin: None,
    }
}

/// Writes a shard with one run. Without an ending, it was killed.
fn shard(directory: &Path, name: &str, violations: &[&str], why_unknown: Option<Option<&str>>) {
    let mut archive = Archive::open(directory, false).unwrap();
    let header = header(name, "a");
    let shard = header.shard;
    archive.claim(header).unwrap();
    let run = record(Purpose::Baseline, &workload(&[]), violations);
    archive.append(&Line::Run(Box::new(run))).unwrap();
    if let Some(why_unknown) = why_unknown {
        let ending = Ending {
            shard,
            seconds: 1.0,
            why_unknown: why_unknown.map(String::from),
            skipped: vec![],
        };
        archive.append(&Line::End(ending)).unwrap();
    }
}

#[test]
fn merge_passes_only_if_every_shard_has_ended_well() {
    let place = tempfile::tempdir().unwrap();
    let at = |name: &str| place.path().join(name);
    shard(&at("first"), "1/2", &[], Some(None));
    shard(&at("second"), "2/2", &[], Some(None));
    shard(&at("killed"), "2/2", &[], None);
    shard(&at("empty"), "2/2", &[], Some(Some("no scenario was played")));
    shard(&at("failing"), "2/2", &["lost write"], None);
    for (parts, code, words) in [
        (&["second", "first", "first"][..], ExitCode::Valid, "no violation"),
        (&["first"], ExitCode::Undecided, "no results of 1 shard"),
        (&["first", "killed"], ExitCode::Undecided, "shard 2/2: the search has not ended"),
        (&["empty", "first"], ExitCode::Undecided, "shard 2/2: no scenario was played"),
        (&["first", "failing"], ExitCode::Violation, "1 finding"),
    ] {
        let mut archive = Archive::open(&at(&parts.join("+")).join("out"), true).unwrap();
        parts.iter().for_each(|part| archive.merge(&at(part)).unwrap());
        let summary = Summary::of(&archive, &Known::default());
        assert!(summary.exit_code == code && summary.conclusion.contains(words), "{summary:?}");
    }
}

#[test]
fn merge_with_another_search_of_the_shard_keeps_a_possible_violation() {
    let place = tempfile::tempdir().unwrap();
    let at = |name: &str| place.path().join(name);
    shard(&at("passing"), "1/1", &[], Some(None));
    shard(&at("unknown"), "1/1", &[], Some(Some("n1 exited")));
    let mut run = record(Purpose::Baseline, &workload(&[]), &[]);
    run.outcome = Outcome::Unknown("n1 exited".into());
    run.unknown_cause = Some(UnknownCause::PossibleViolation);
    Archive::open(&at("unknown"), true).unwrap().append(&Line::Run(Box::new(run))).unwrap();

    for parts in [["passing", "unknown"], ["unknown", "passing"]] {
        let mut archive = Archive::open(&at(&parts.join("+")), true).unwrap();
        parts.iter().for_each(|part| archive.merge(&at(part)).unwrap());
        let summary = Summary::of(&archive, &Known::default());
        assert_eq!((summary.exit_code, &*summary.conclusion), (ExitCode::Undecided, "n1 exited"));
    }
}

/// A copy of a search, which was taken after some of its endings.
#[derive(Clone, Debug)]
struct Part {
    search: usize,
    endings: usize,
}

/// Writes a copy of a search. `doubts` says which endings of that search are unknown.
fn write_part(directory: &Path, part: &Part, doubts: &[bool]) {
    let mut archive = Archive::open(directory, false).unwrap();
    let header = Header { seed: part.search as u64, ..header("1/1", "a") };
    let shard = header.shard;
    archive.claim(header).unwrap();
    archive.append(&Line::Run(Box::new(record(Purpose::Baseline, &workload(&[]), &[])))).unwrap();
    for (is_unknown, seconds) in doubts[..part.endings].iter().zip(1..) {
        let why_unknown = is_unknown.then(|| format!("search {} proved too little", part.search));
        let ending = Ending { shard, seconds: f64::from(seconds), why_unknown, skipped: vec![] };
        archive.append(&Line::End(ending)).unwrap();
    }
}

/// Returns the worst of the latest endings of the searches.
fn expected_code(parts: &[Part], doubts: &[[bool; 2]]) -> ExitCode {
    let mut latest = Vec::new();
    for (search, doubts) in doubts.iter().enumerate() {
        let copies = parts.iter().filter(|part| part.search == search);
        let endings = copies.map(|part| part.endings).max().unwrap_or(0);
        latest.extend(doubts[..endings].last().copied());
    }
    if latest.is_empty() || latest.contains(&true) { ExitCode::Undecided } else { ExitCode::Valid }
}

fn permutations(items: &[PathBuf]) -> Vec<Vec<PathBuf>> {
    let Some((first, rest)) = items.split_first() else { return vec![Vec::new()] };
    let mut all = Vec::new();
    for others in permutations(rest) {
        for place in 0..=others.len() {
            let mut order = others.clone();
            order.insert(place, first.clone());
            all.push(order);
        }
    }
    all
}

/// Executes one merge for each list of parts, all into one new directory.
fn merged<'a>(merges: impl IntoIterator<Item = &'a [PathBuf]>) -> Summary {
    let out = tempfile::tempdir().unwrap();
    let mut summary = None;
    for parts in merges {
        let mut archive = Archive::open(out.path(), true).unwrap();
        assert!(archive.merge_all(parts).is_empty());
        summary = Some(Summary::of(&archive, &Known::default()));
    }
    summary.unwrap()
}

fn parts() -> impl Strategy<Value = Vec<Part>> {
    let part = (0..3_usize, 0..=2_usize).prop_map(|(search, endings)| Part { search, endings });
    prop::collection::vec(part, 2..=4)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn no_order_of_a_merge_matters(parts in parts(), doubts: [[bool; 2]; 3]) {
        let place = tempfile::tempdir().unwrap();
        let paths = Vec::from_iter((0..parts.len()).map(|it| place.path().join(it.to_string())));
        for (path, part) in paths.iter().zip(&parts) {
            write_part(path, part, &doubts[part.search]);
        }

        let first = merged([&paths[..]]);
        prop_assert_eq!(first.exit_code, expected_code(&parts, &doubts));
        for order in permutations(&paths) {
            prop_assert_eq!(format!("{:?}", merged([&order[..]])), format!("{first:?}"));
            prop_assert_eq!(&merged(order.chunks(1)).conclusion, &first.conclusion);
        }
    }
}

#[test]
fn only_the_same_search_resumes_even_after_a_torn_line() {
    let place = tempfile::tempdir().unwrap();
    shard(place.path(), "1/2", &["lost write"], Some(None));
    let log = Owner::Search.log(place.path());
    let text = std::fs::read(&log).unwrap();
    std::fs::write(&log, &text[..text.len() - 5]).unwrap();
    let refusal = Archive::open(place.path(), false).unwrap_err().to_string();
    assert!(refusal.contains("--resume"), "{refusal}");
    let mut archive = Archive::open(place.path(), true).unwrap();
    assert!(
        archive.claim(header("2/2", "a")).is_err() && archive.claim(header("1/2", "b")).is_err()
    );
    archive.claim(header("1/2", "a")).unwrap();
    assert_eq!(Summary::of(&archive, &Known::default()).findings.len(), 1);
}

#[test]
fn search_of_another_build_is_not_merged_but_a_stored_merge_opens_whole() {
    let place = tempfile::tempdir().unwrap();
    let at = |name: &str| place.path().join(name);
    shard(&at("a"), "1/2", &["lost write"], Some(None));
    Archive::open(&at("b"), false).unwrap().claim(header("2/2", "b")).unwrap();
    let mut archive = Archive::open(&at("out"), true).unwrap();
    archive.merge(&at("a")).unwrap();
    let error = format!("{:#}", archive.merge(&at("b")).unwrap_err());
    assert!(error.contains("another build"), "{error}");

    let mut stored = json!(header("2/2", "b"));
    stored["revision"] = stored["build"].take()["system"].take();
    archive.append(&json!({ "search": stored })).unwrap();
    drop(archive);
    let mut again = Archive::open(&at("again"), true).unwrap();
    again.merge(&at("out")).unwrap();
    assert_eq!(Summary::of(&again, &Known::default()).findings.len(), 1);
}

#[test]
fn files_of_others_are_neither_removed_nor_read() {
    let place = tempfile::tempdir().unwrap();
    let own = place.path().join("own");
    let other = place.path().join("other");
    std::fs::create_dir_all(own.join("trials/mine")).unwrap();
    assert!((0..2).all(|_| Archive::open(&own, true).is_err()) && own.join("trials/mine").is_dir());

    shard(&other, "1/1", &[], None);
    let text = std::fs::read_to_string(Owner::Search.log(&other)).unwrap();
    let text = text.replace(r#""directory":null"#, r#""directory":"trials/../../own""#);
    std::fs::write(Owner::Search.log(&other), text).unwrap();
    let error = Archive::open(&place.path().join("out"), true).unwrap().merge(&other).unwrap_err();
    assert!(format!("{error:#}").contains("outside"), "{error:#}");
}
