//! Campaigns with real runs: kills at any moment, known failures, parts, comparison.

use std::time::Duration;

use rustix::process::Signal;
use serde_json::Value;
use test_support::{Place, check, signal, text};

/// A run of a second, which passes.
const WORKLOAD: &str = "system: { kind: raft, nodes: 3 }\nclients: { count: 3, rate: 50/s }\n\
                        workload: { kind: register, keys: 1 }\nduration: 1s\nfaults: none\n\
                        checks: [linearizable]\nexpect: { recovers_within: 20s }\n";
/// A guarantee that no system meets: there is never a millisecond without a success.
const BROKEN: &str = "expect={ gap_max: 1ms }";

/// The runs of a campaign, by workload and seed.
fn runs(place: &Place, directory: &str) -> Vec<(String, u64, String)> {
    let log = std::fs::read_to_string(place.path().join(directory).join("trials.jsonl")).unwrap();
    let run = |line: &str| {
        let line: Value = serde_json::from_str(line).unwrap();
        let run = line.get("trial")?;
        let field = |name: &str| run[name].as_str().unwrap().to_string();
        Some((field("workload"), run["seed"].as_u64().unwrap(), field("outcome")))
    };
    let mut runs: Vec<_> = log.lines().filter_map(run).collect();
    runs.sort();
    runs
}

#[test]
fn campaign_killed_at_any_moment_goes_on_to_the_same_result() {
    let place = Place::new();
    place.file("a.yaml", WORKLOAD);
    place.file("b.yaml", WORKLOAD);
    let arguments = |directory: &'static str| {
        ["campaign", "a.yaml", "b.yaml", "--seeds", "1..2", "--jobs", "2", directory, "c"]
    };
    for pause_ms in [100, 900, 1_900, 2_900] {
        let mut child = place.start(&arguments("--resume"));
        std::thread::sleep(Duration::from_millis(pause_ms));
        signal(&child, Signal::KILL);
        child.wait().unwrap();
        place.assert_no_processes();
    }
    check(&place, &arguments("--resume"), 0, &["PASS  4 passed", "No new violation"]);
    let all =
        ["a.yaml", "b.yaml"].map(|file| [1, 2].map(|seed| (file.into(), seed, "valid".into())));
    assert_eq!(runs(&place, "c"), all.concat());
    let left = std::fs::read_dir(place.path().join("c/trials")).unwrap().count();
    assert_eq!(left, 0, "nothing is kept of a trial that passed");
    check(&place, &arguments("--out"), 2, &["--resume c"]);
}

#[test]
fn failures_are_grouped_kept_and_can_be_known() {
    let place = Place::new();
    place.file("w.yaml", WORKLOAD);
    let campaign = |more: &[&str]| {
        let common = ["campaign", "w.yaml", "--set", BROKEN, "--jobs", "1"];
        place.output(&[&common, more].concat())
    };
    let found = campaign(&["--seeds", "1..9", "--until-failure"]);
    assert_eq!(found.status.code(), Some(1), "{}", text(&found));
    // A slow host may leave earlier ones unknown.
    let mut outcomes = runs(&place, "campaign").into_iter().map(|(_, _, outcome)| outcome);
    assert_eq!(outcomes.next_back().unwrap(), "violation");
    assert!(outcomes.all(|outcome| outcome == "undecided"), "the first failure ends it");
    let summary = std::fs::read(place.path().join("campaign/campaign.json")).unwrap();
    let summary: Value = serde_json::from_slice(&summary).unwrap();
    let group = &summary["failures"][0];
    let run_files = group["example"]["recording"].as_str().unwrap();
    assert!(place.path().join(run_files).join("report.html").exists(), "{summary}");

    let violations = group["example"]["violations"].as_array().unwrap();
    let known: Vec<_> = violations.iter().map(|one| one.as_str().unwrap()).collect();
    place.file("known.txt", &known.join("\n"));
    let accepted = campaign(&["--seeds", "1..1", "--out", "k", "--allow-known", "known.txt"]);
    assert_eq!(accepted.status.code(), Some(0), "{}", text(&accepted));
    assert!(text(&accepted).contains("1 with a known violation"), "{}", text(&accepted));
}

#[test]
fn parts_merge_to_the_whole_and_a_lost_part_is_missing() {
    let place = Place::new();
    place.file("w.yaml", WORKLOAD);
    for part in ["1", "2"] {
        let shard = format!("{part}/2");
        let arguments = ["campaign", "w.yaml", "--seeds", "1..2", "--shard", &shard, "--out", part];
        check(&place, &arguments, 0, &["PASS  1 passed"]);
    }
    check(&place, &["merge", "1", "--out", "half"], 3, &["UNKNOWN  1 passed, 1 missing"]);
    check(&place, &["merge", "2", "1", "2", "--out", "whole"], 0, &["PASS  2 passed"]);
    check(&place, &["merge", "refused", "1", "--out", "rest"], 2, &["refused/trials.jsonl"]);
    assert!(place.read("rest/summary.md").contains("1 passed, 1 missing"));
    let other = ["campaign", "w.yaml", "--seeds=1..2", "--shard=2/2", "--simulate", "--out=other"];
    check(&place, &other, 0, &["PASS  1 passed"]);
    let words = ["2 passed, 2 missing", "the shards ran different workloads"];
    check(&place, &["merge", "1", "other", "--out", "mixed"], 3, &words);
    check(&place, &["diff", "whole", "whole"], 3, &["too few"]);
    place.output(&["campaign", "w.yaml", "--simulate", "--seeds=99..99", "--out=apart"]);
    check(&place, &["diff", "whole", "apart"], 2, &["no runs pair", "--seed=99"]);
    check(&place, &["diff", "whole", "nothing"], 2, &["nothing/trials.jsonl"]);
    check(&place, &["campaign", "w.yaml", "--shard", "3/2"], 2, &["no shard 3 of 2"]);
    check(&place, &["campaign", "w.yaml", "--seeds", "5..1"], 2, &["FIRST..LAST"]);
}

#[test]
fn workload_that_does_not_start_is_given_up() {
    let place = Place::new();
    place.file("w.yaml", WORKLOAD);
    place.script("node.sh", "#!/bin/sh\nexit 7\n");
    let arguments =
        ["campaign", "w.yaml", "--node-bin", "./node.sh", "--jobs", "1", "--time", "1h"];
    check(&place, &arguments, 4, &["no more runs of w", "3 failed to run", "exit status: 7"]);
    let summary = std::fs::read(place.path().join("campaign/campaign.json")).unwrap();
    let summary: Value = serde_json::from_slice(&summary).unwrap();
    assert_eq!(summary["errors"][0]["trials"], 3, "{summary}");
}

#[test]
fn campaign_removes_no_directory_unless_it_has_its_log() {
    let place = Place::new();
    place.file("w.yaml", WORKLOAD);
    let earlier = place.path().join("campaign/trials/earlier");
    std::fs::create_dir_all(&earlier).unwrap();
    let arguments = ["campaign", "w.yaml", "--seeds", "1..1", "--simulate"];
    std::fs::write(earlier.join("notes.txt"), "").unwrap();
    check(&place, &arguments, 2, &["trials belongs to no campaign"]);
    place.file("campaign/trials.jsonl", "");
    check(&place, &arguments, 0, &[]);
    assert!(!earlier.exists());
}

#[test]
fn runs_do_not_outlast_the_time_of_the_campaign() {
    let place = Place::new();
    let system = "node: { program: sleep, arguments: ['3600'] }\nleader: none\n\
                  ready: { tcp: { port: 8000 }, within: 1h }\n\
                  clients: { register: { redis: { port: 8000 } } }\n";
    place.file("system.yaml", system);
    place.file("never-ready.yaml", &WORKLOAD.replace("kind: raft", "file: system.yaml"));
    place.file("long.yaml", &WORKLOAD.replace("duration: 1s", "duration: 1h"));
    place.file("short.yaml", WORKLOAD);
    let files = ["campaign", "never-ready.yaml", "long.yaml", "short.yaml"];
    let arguments = [files, ["--jobs", "3", "--time", "3s"]].concat();
    let words = ["Within --time, no run of", "never-ready finished", "no run of long", " missing"];
    check(&place, &arguments, 3, &words);
}

#[test]
fn violation_of_a_check_that_is_left_out_is_shown_and_does_not_count() {
    let place = Place::new();
    let workload = "system: { kind: raft, nodes: 3 }\n\
         clients: { count: 30, rate: 600/s, routing: pinned }\n\
         workload: { kind: register, keys: 3, mix: { read: 4, write: 1 } }\nduration: 5s\n\
         faults: [{ at: 1s, for: 2s, all_of: [partition: { isolate: leader }] }]\nchecks: ";
    let simulate = ["simulate", "w.yaml", "--plant", "local-leader-read", "--seed", "1"];
    let shown = "left out by `checks`, and VIOLATED: linearizable";
    for (checks, warns) in [("[election-safety]", true), ("{ skip: [linearizable] }", false)] {
        place.file("w.yaml", &format!("{workload}{checks}\n"));
        let validated = text(&place.output(&["validate", "w.yaml"]));
        assert_eq!(validated.contains("omits linearizable"), warns, "{validated}");
        check(&place, &simulate, 0, &[]);
        assert!(place.json("verdict.json").to_string().contains("violated: linearizable"));
        let output = place.output(&["check", "runs/latest"]);
        let report = text(&output);
        assert!(output.status.success() && !report.contains("verdict      pass"), "{report}");
        assert!(report.trim_end().ends_with(shown), "{report}");
        for file in ["junit.xml", "summary.md", "report.html"] {
            let text =
                std::fs::read_to_string(place.path().join("runs/latest").join(file)).unwrap();
            assert!(text.contains("and VIOLATED: linearizable"), "{file}: {text:.2000}");
        }
    }
    let campaign = ["campaign", "w.yaml", "--simulate", "--seeds", "1..1", "--plant", simulate[3]];
    check(&place, &campaign, 0, &["VIOLATED in 1 of the runs: linearizable"]);
    place.file("w.yaml", &format!("{workload}{{ add: [election-safety] }}\n"));
    check(&place, &simulate, 1, &["linearizable"]);
    for (checks, words) in [
        ("{ skip: [bank] }", "6:18: `bank` cannot be skipped"),
        ("{ add: [bank] }", "6:17: `bank` does not apply to"),
        ("{ add: [vote-once], skip: [vote-once] }", "named twice"),
        ("{ skp: [vote-once] }", "skip"),
    ] {
        place.file("w.yaml", &format!("{workload}{checks}\n"));
        check(&place, &["validate", "w.yaml"], 2, &[words]);
    }
}
