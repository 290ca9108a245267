//! What each release has stored opens, whole. `tests/samples/releases/` has an archive for each.

use std::path::{Path, PathBuf};

use faultline_base::bounded_file::read_text;
use faultline_results::stored::read_verdict;
use faultline_spec::plan::Schedule;
use serde_json::Value;
use test_support::scheduler::concurrently;
use test_support::{Place, RELEASES, check, has_namespaces, repository, samples_of, text};

/// The runs of a complete set of samples, with the word for their verdicts.
const RUNS: [(&str, &str); 4] =
    [("pass", "PASS"), ("violation", "FAIL"), ("undecided", "UNKNOWN"), ("interrupted", "UNKNOWN")];

/// Returns the releases that have [`RUNS`] and certificates. The archive of 570dc957 has only what
/// that stored differently.
pub(crate) fn complete_releases() -> Vec<&'static str> {
    RELEASES.into_iter().filter(|release| *release != "570dc957").collect()
}

#[test]
fn every_stored_run_opens_with_its_operations_faults_and_verdict() {
    concurrently(RELEASES, |release| {
        let place = samples_of(release);
        for run in directories_with("run.json", &place) {
            let name = run.to_str().unwrap();
            let history = place.output(&["convert", name, "--to=json"]);
            let read = json_lines(&String::from_utf8_lossy(&history.stdout));
            assert_contains(&read, &stored_lines(&run.join("history.jsonl")), name);

            let verdict = serde_json::to_value(read_verdict(&run).unwrap()).unwrap();
            assert_contains(&verdict, &json(&run.join("verdict.json")), name);

            assert_replay_has_every_fault(&run);
        }
    });
}

/// No check has changed its mind about a sample, but a warning now makes a pass unknown.
#[test]
fn every_stored_run_is_checked_again_and_reported() {
    concurrently(RELEASES, |release| {
        let place = samples_of(release);
        for run in directories_with("run.json", &place) {
            let name = run.to_str().unwrap();
            let stored = json(&run.join("verdict.json"));
            let output = place.output(&["check", name, "--json", "--no-notices"]);
            let now: Value = serde_json::from_slice(&output.stdout).expect(name);
            let is_warned = stored["verdict"] == "valid" && now["warnings"][0].is_object();
            let expected = if is_warned { &Value::from("unknown") } else { &stored["verdict"] };
            assert_eq!(&now["verdict"], expected, "{name}: {}", text(&output));

            check(&place, &["report", name, "--out=r.html", "--junit=j.xml"], 0, &["r.html"]);
            let has_failure = place.read("j.xml").contains("<failure");
            assert_eq!(has_failure, stored["verdict"] == "invalid", "{name}");
        }
    });
}

#[test]
fn stored_certificates_are_accepted() {
    for release in complete_releases() {
        let place = samples_of(release);
        for (run, words) in [("pass", "valid"), ("violation", "invalid")] {
            let run = format!("{release}/{run}");
            check(&place, &["verify", &format!("{run}.json"), &run], 0, &[words]);
        }
    }
}

#[test]
fn every_stored_campaign_opens_with_its_runs_and_failures() {
    for release in RELEASES.into_iter().filter(|it| !["aaf388e", "144655a"].contains(it)) {
        let place = samples_of(release);
        let campaign = format!("{release}/campaign");
        let stored = json(&place.path().join(&campaign).join("campaign.json"));
        check(&place, &["merge", &campaign, "--out=whole", "--quiet"], 1, &[]);
        assert_same_campaign(&place, "whole", &stored);
        check(&place, &["diff", &campaign, "whole"], 3, &["too few runs"]);
        check(&place, &["report", &campaign], 0, &[]);
    }
}

#[test]
fn every_stored_search_opens_with_its_findings() {
    // The first three releases had no search.
    for release in &RELEASES[3..] {
        let place = samples_of(release);
        for search in directories_with("search.json", &place) {
            let name = search.to_str().unwrap();
            let stored = json(&search.join("search.json"));
            let code = stored["exit_code"].as_i64().unwrap() as i32;
            let out = format!("{name}-merged");
            check(&place, &["merge", name, "--out", &out], code, &[]);
            let read = json(&Path::new(&out).join("search.json"));
            // Every violation stays, but today's rules may group them into fewer findings.
            assert_eq!(without_findings(&read), without_findings(&stored), "{name}");
            for key in ["runs", "scenarios", "coverage"] {
                assert_contains(&read[key], &stored[key], name);
            }
            for key in ["fingerprint", "also", "summary", "run"] {
                assert_eq!(column(&read["findings"], key), column(&stored["findings"], key));
            }
        }
    }
}

/// Returns the conclusion of a search without the number of its findings.
fn without_findings(search: &Value) -> &str {
    let conclusion = search["conclusion"].as_str().unwrap();
    let rest = [" findings in ", " finding in "].iter().find_map(|it| conclusion.split_once(it));
    rest.map_or(conclusion, |(_, rest)| rest)
}

#[test]
fn stored_runs_are_listed_converted_and_pruned() {
    for release in complete_releases() {
        let place = samples_of(release);
        std::fs::create_dir(place.path().join("runs")).unwrap();
        for (name, word) in RUNS {
            // Runs are listed under the name of their workload.
            let run = format!("runs/{name}-20261224-120000-1");
            let directory = place.path().join(&run);
            std::fs::rename(place.path().join(release).join(name), &directory).unwrap();
            let mut info = json(&directory.join("run.json"));
            info["workload"] = name.into();
            place.file(&format!("{run}/run.json"), &info.to_string());
            check(&place, &["convert", &run, "-o", "h.edn"], 0, &[]);
            check(&place, &["runs"], 0, &[word, &run]);
        }
        check(&place, &["prune", "--keep", "1"], 0, &["3 runs removed"]);
    }
}

#[test]
fn stored_runs_are_replayed_with_their_verdicts() {
    for release in complete_releases() {
        let place = samples_of(release);
        let run = format!("{release}/pass");
        let this = env!("CARGO_BIN_EXE_faultline");
        let words = ["a pass reproduced in 1 of 1 runs"];
        check(&place, &["replay", &run, "--node-bin", this, "--quiet"], 0, &words);
    }
}

#[test]
fn stored_run_of_with_is_replayed_with_the_fault_that_its_command_requests() {
    if !has_namespaces() {
        return;
    }
    for (release, recorded_in) in
        [("d54aa7dd", "/srv/w/with"), ("2852b448", "/tmp/faultline/w/with")]
    {
        let place = samples_of(release);
        let run = format!("{release}/with-pass");
        // A run does not store the script of its command, but the directory in which that ran.
        let directory = place.path().join(release).join("with");
        let info = place.read(&format!("{run}/run.json"));
        let info = info.replace(recorded_in, directory.to_str().unwrap());
        place.file(&format!("{run}/run.json"), &info);
        let words = ["pause n1", "a pass reproduced in 1 of 1 runs"];
        check(&place, &["replay", &run, "--trust"], 0, &words);
    }
}

#[test]
fn stored_run_of_up_has_ended_and_shows_its_requested_fault() {
    let place = samples_of("2852b448");
    let run = "2852b448/up";
    let words = ["had already ended", "1 fault with effect", "the test ran outside Faultline"];
    check(&place, &["down", "--run", run], 0, &words);
    // The second line is from the node after its restart.
    check(&place, &["logs", run, "--all"], 0, &["r1: kill n1", "GET / HTTP/1.1"]);
    check(&place, &["heal", "--run", run], 2, &["no cluster takes requests"]);
    check(&place, &["replay", run, "--trust"], 2, &["run your test again"]);
}

#[test]
fn violation_of_a_stored_run_is_looked_for_in_words_of_today() {
    let this = env!("CARGO_BIN_EXE_faultline");
    for release in complete_releases() {
        let place = samples_of(release);
        let run = format!("{release}/violation");
        // As another version worded it.
        let verdict = place.path().join(&run).join("verdict.json");
        let text = std::fs::read_to_string(&verdict).unwrap().replace("stale read", "old answer");
        std::fs::write(&verdict, text).unwrap();
        let shrink = ["shrink", &run, "--node-bin", this, "--time", "0s", "--violation"];
        let looks_for = |violation: &str, code, words: &str| {
            check(&place, &[&shrink[..], &[violation]].concat(), code, &[words]);
        };
        looks_for("linearizable: stale read", 3, "stale read did not reproduce");
        // Without the history, only the name of the check is certain.
        let history = place.path().join(&run).join("history.jsonl");
        std::fs::remove_file(history).unwrap();
        looks_for("linearizable", 3, "linearizable did not reproduce");
        looks_for("linearizable: old answer", 2, "but: linearizable");
    }
}

#[test]
fn stored_shards_are_resumed_and_merged() {
    let place = samples_of("d54aa7dd");
    place.file("small.yaml", &place.read("d54aa7dd/pass/workload.yaml"));
    let [one, other] = ["d54aa7dd/part-1", "d54aa7dd/part-2"];
    check(&place, &["merge", other, "--out", "half"], 3, &["2 passed"]);
    let words = ["3 passed, 1 with a violation", "An older Faultline wrote"];
    check(&place, &["merge", other, one, "--out", "whole"], 1, &words);
    assert_same_campaign(
        &place,
        "whole",
        &json(&place.path().join("d54aa7dd/campaign/campaign.json")),
    );

    // It is unknown which build the old runs have tested, so they are repeated, and stay in the
    // log.
    let log = place.read(&format!("{one}/trials.jsonl"));
    let campaign = ["campaign", "small.yaml", "--seeds=7..10", "--plant=ack-before-commit"];
    let output = place.output(&[&campaign[..], &["--shard=1/2", "--resume", one]].concat());
    assert!(text(&output).contains("Not counted: "), "{output:?}");
    let resumed = place.read(&format!("{one}/trials.jsonl"));
    assert_eq!(resumed.strip_prefix(&log).unwrap().matches(r#"{"trial""#).count(), 2);
    place.output(&["merge", other, one, "--out", "mixed"]);
    assert_eq!(json(&place.path().join("mixed/campaign.json"))["trials"]["missing"], 0);
}

#[test]
fn stored_shards_are_merged_with_their_origins() {
    let place = samples_of("2852b448");
    let one = "2852b448/part-1";
    let other = "2852b448/part-2";
    let words = ["1 passed, 3 with a violation", "Tested build 7f447796", "2 shards, on example"];
    check(&place, &["merge", one, other, "--out", "whole"], 1, &words);
    assert_same_campaign(
        &place,
        "whole",
        &json(&place.path().join("2852b448/campaign/campaign.json")),
    );
}

/// Monday's build has a planted bug. Tuesday's has none, and was merged with `--earlier`.
#[test]
fn stored_nights_are_compared_with_each_other_and_with_a_new_one() {
    let place = nights();
    std::fs::rename(place.path().join("nights/tuesday"), place.path().join("part")).unwrap();
    let then = json(&place.path().join("part/campaign.json"));
    let merge = ["merge", "part", "--out", "nights/again", "--earlier", "nights"];
    check(&place, &merge, 0, &["1 earlier result: 1 gone", "gone: linearizable: stale read"]);
    assert_same_campaign(&place, "nights/again", &then);
    let run = then["earlier"]["failures"][0]["run"].as_str().unwrap();
    check(&place, &["check", &format!("nights/again/{run}")], 1, &["stale read"]);

    // Only the passes of the released Tuesday make this failure one that has returned.
    let place = nights();
    let campaign = ["campaign", "reads.yaml", "--simulate", "--seeds=1..3", "--out=part"];
    check(&place, &[&campaign[..], &["--plant=local-leader-read", "--label=v3"]].concat(), 1, &[]);
    // The clock of this machine may be behind that of the recorded run.
    let started = json(&place.path().join("part/campaign.json"))["origins"][0]["started"].clone();
    let log = place.read("part/trials.jsonl");
    place.file(
        "part/trials.jsonl",
        &log.replace(started.as_str().unwrap(), "2027-01-02T00:00:00.000Z"),
    );
    check(&place, &merge, 1, &["2 earlier results: 1 returned"]);
    let now = json(&place.path().join("nights/again/campaign.json"));
    let failure = &now["earlier"]["failures"][0];
    assert_eq!(failure["first"], then["earlier"]["failures"][0]["first"]);
    assert_eq!(failure["last"]["build"]["label"], "v3");
}

#[test]
fn newer_format_is_refused() {
    let place = Place::new();
    let info = place.read(&repository("harness/tests/samples/run-v1/pass/run.json"));
    std::fs::create_dir(place.path().join("run")).unwrap();
    place.file("run/run.json", &info.replace("\"format\": 1", "\"format\": 999"));
    place.file("run/history.jsonl", "");
    check(&place, &["check", "run"], 2, &["the run has format 999", "use a newer"]);
}

/// Returns a place with `nights` and their workload, at the paths where they were recorded.
fn nights() -> Place {
    let place = samples_of("2852b448");
    for name in ["nights", "reads.yaml"] {
        std::fs::rename(place.path().join("2852b448").join(name), place.path().join(name)).unwrap();
    }
    place
}

/// Requires that what was read has every stored field and item, with the stored value. An upgrade
/// may add fields.
fn assert_contains(read: &Value, stored: &Value, path: &str) {
    match (read, stored) {
        (Value::Object(_), Value::Object(stored)) => {
            for (key, stored) in stored {
                assert_contains(&read[key], stored, &format!("{path}.{key}"));
            }
        }
        (Value::Array(read), Value::Array(stored)) => {
            assert_eq!(read.len(), stored.len(), "{path}");
            for (index, (read, stored)) in read.iter().zip(stored).enumerate() {
                assert_contains(read, stored, &format!("{path}[{index}]"));
            }
        }
        _ => assert_eq!(read, stored, "{path}"),
    }
}

fn assert_replay_has_every_fault(run: &Path) {
    let text = read_text(&run.join("schedule.jsonl"), 1).unwrap();
    let schedule = Schedule::again(&text).unwrap();
    let lines = json_lines(&text);
    let began = lines.as_array().unwrap().iter().filter(|line| line["stage"] == "began");
    assert_eq!(schedule.faults().count(), began.clone().count(), "{run:?}");
    for stored in began {
        let read = schedule.faults().find(|fault| stored["id"] == fault.id).unwrap();
        let read = serde_json::to_value(&read.fault).unwrap();
        assert_contains(&read, &stored["fault"], run.to_str().unwrap());
    }
}

fn assert_same_campaign(place: &Place, merged: &str, stored: &Value) {
    let read = json(&place.path().join(merged).join("campaign.json"));
    assert_contains(&read["trials"], &stored["trials"], merged);
    for key in ["cause", "trials", "command"] {
        assert_eq!(column(&read["failures"], key), column(&stored["failures"], key));
    }
}

/// Returns one field of each item of a list.
fn column<'a>(list: &'a Value, key: &str) -> Vec<&'a Value> {
    list.as_array().unwrap().iter().map(|item| &item[key]).collect()
}

/// Lists the directories that have a file of this name. There must be one.
fn directories_with(file: &str, place: &Place) -> Vec<PathBuf> {
    let files = glob::glob(&format!("{}/**/{file}", place.path().display())).unwrap();
    let directories = files.map(|file| file.unwrap().parent().unwrap().to_owned());
    let directories = Vec::from_iter(directories.filter(|directory| !directory.is_symlink()));
    assert!(!directories.is_empty(), "no {file}");
    directories
}

fn json(path: &Path) -> Value {
    serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
}

/// Reads the lines of a file that may be compressed.
fn stored_lines(path: &Path) -> Value {
    json_lines(&read_text(path, 16).unwrap())
}

fn json_lines(text: &str) -> Value {
    text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()).collect()
}
