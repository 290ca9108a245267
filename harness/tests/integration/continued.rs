//! Continues the work that each release has stored. Nothing that failed may pass.

use serde_json::Value;
use test_support::scheduler::concurrently;
use test_support::{Place, check, has_namespaces, installed, samples_of, text};

use crate::old_formats::complete_releases;

const THIS_BINARY: &str = env!("CARGO_BIN_EXE_faultline");

#[test]
fn failures_of_every_release_are_continued() {
    concurrently(complete_releases(), |release| {
        let place = samples_of(release);
        if place.path().join(release).join("campaign").exists() {
            continue_campaign(&place, release);
        }
        continue_run(&place, release);
    });
}

#[test]
fn crash_that_was_stored_without_a_signature_is_reproduced() {
    if !installed("python3") || !has_namespaces() {
        return;
    }
    let place = samples_of("d54aa7dd");
    let run = "d54aa7dd/crash";
    let system = place.path().join(run).join("system");
    let info = format!("{run}/run.json");
    place.file(&info, &place.read(&info).replace("/project", system.to_str().unwrap()));

    check(&place, &["replay", run, "--trust"], 1, &["found the same violation"]);
    check(&place, &["bundle", run, "--trust", "--no-shrink", "--tries=1"], 0, &["1 of 1"]);
    let shrink = ["shrink", run, "--trust", "--times=1", "--time=5s"];
    check(&place, &shrink, 1, &["any message reproduced"]);
}

#[test]
fn outage_that_was_stored_with_a_signature_is_recognized() {
    let place = samples_of("570dc957");
    let run = "570dc957/outage";
    check(&place, &["shrink", run, "--trust", "--time=0s"], 3, &["-- without a leader"]);
    check(&place, &["bundle", run, "--tries=0"], 0, &[".tar.gz"]);
}

#[test]
fn campaign_that_was_stored_with_explanations_is_continued() {
    if !installed("python3") || !has_namespaces() {
        return;
    }
    let place = samples_of("570dc957");
    let stored = "570dc957/campaign";
    check(&place, &["merge", stored, "--out=nights/first"], 1, &["2 with a violation"]);

    let workload = "570dc957/lost-response/system/lost-response.yaml";
    place.file(workload, &place.read("570dc957/lost-response/workload.yaml"));
    check(&place, &["campaign", workload, "--seeds=2..2", "--resume", stored], 1, &[]);
    assert!(runs(&place, stored).iter().any(|run| run["seed"] == 2));
    let merge = ["merge", stored, "--out=nights/second", "--earlier=nights"];
    check(&place, &merge, 1, &["known: set-full: element … appears twice"]);
}

#[test]
fn violation_of_an_unknown_build_counts_until_its_seed_has_passed() {
    let place = samples_of("8c82c0e");
    // With some seeds, its only fault comes before the first write.
    let allowed = "expect:\n  allow_warnings: [no-write-before-faults]\n";
    place.file("small.yaml", &(place.read("8c82c0e/pass/workload.yaml") + allowed));
    // Seeds 2 to 4 have failed, with a planted bug that these runs lack.
    for (seeds, code, words) in [
        ("--seeds=7..7", 1, "3 with a violation"),
        ("--seeds=2..3", 1, "1 with a violation"),
        ("--seeds=4..4", 0, "4 passed"),
    ] {
        let resume = ["campaign", "small.yaml", "--simulate", "--resume=8c82c0e/campaign", seeds];
        check(&place, &resume, code, &[words]);
        check(&place, &["merge", "8c82c0e/campaign", "--out=whole"], code, &[words]);
    }
}

/// Resumes a failed campaign with a new seed, and compares the result with the stored one.
fn continue_campaign(place: &Place, release: &str) {
    let stored = format!("{release}/campaign");
    place.file("small.yaml", &place.read(&format!("{release}/pass/workload.yaml")));
    check(place, &["merge", &stored, "--out=nights/first"], 1, &[]);
    let before = runs(place, &stored);
    let failed = Vec::from_iter(before.iter().filter(|run| run["outcome"] == "violation"));

    let mut resume = vec!["campaign", "small.yaml", "--seeds=20..20", "--resume", &stored];
    resume.extend(["--plant", failed[0]["plant"].as_str().unwrap()]);
    if failed[0]["simulated"] == true {
        resume.push("--simulate");
    }
    let output = place.output(&resume);

    // A race decides whether a repetition fails again.
    let added = runs(place, &stored).split_off(before.len());
    let is_repeated = |run: &Value| added.iter().any(|new| new["seed"] == run["seed"]);
    let open = failed.iter().filter(|run| !is_repeated(run)).count();
    let violations = open + added.iter().filter(|run| run["outcome"] == "violation").count();
    if violations == 0 {
        return;
    }
    assert_eq!(output.status.code(), Some(1), "{release}: {}", text(&output));
    let words = [&format!("{violations} with a violation"), "known: linearizable: stale read"];
    check(place, &["merge", &stored, "--out=nights/second", "--earlier=nights"], 1, &words);
}

/// A race decides whether the stale read recurs. If it does, each command must recognize it.
fn continue_run(place: &Place, release: &str) {
    let run = format!("{release}/violation");
    let replay = text(&place.output(&["replay", &run, "--node-bin", THIS_BINARY]));
    assert!(replay.contains(" of 1 runs"), "{release}: {replay}");
    // The first release called it a lost write, and a replay looks for the stored name.
    let is_stale_read = place.read(&format!("{run}/verdict.json")).contains("stale read at");
    let anomaly = if is_stale_read { "stale read at" } else { "lost write at" };
    let has_recurred = place.read("runs/latest/verdict.json").contains(anomaly);
    assert_eq!(has_recurred, replay.contains("the same violation"), "{replay}");

    check(place, &["bundle", &run, "--tries=0"], 0, &[".tar.gz"]);
    let shrink =
        place.output(&["shrink", &run, "--node-bin", THIS_BINARY, "--time=2s", "--times=1"]);
    assert!(matches!(shrink.status.code(), Some(1 | 3)), "{release}: {}", text(&shrink));
    assert!(text(&shrink).contains("linearizable: stale read"), "{release}: {}", text(&shrink));
}

fn runs(place: &Place, campaign: &str) -> Vec<Value> {
    let log = place.read(&format!("{campaign}/trials.jsonl"));
    let lines = log.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    lines.filter_map(|line| line.get("trial").cloned()).collect()
}
