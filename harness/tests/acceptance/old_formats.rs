//! What released versions recorded and offered works with this one. `tests/samples/` has a
//! directory for each released commit. From 570dc957 on, it has only what that stores differently.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use test_support::scheduler::concurrently;
use test_support::{Place, check, has_namespaces, text};

/// The released commits that have a sample of everything.
pub(crate) const RELEASES: [&str; 7] =
    ["aaf388e", "8c82c0e", "144655a", "a79d9cbd", "fe4d92ec", "d54aa7dd", "2852b448"];
/// The recorded runs of each, with the exit code and the word for their verdicts.
const RUNS: [(&str, i32, &str); 4] = [
    ("pass", 0, "valid"),
    ("violation", 1, "violation"),
    ("undecided", 3, "undecided"),
    ("interrupted", 3, "undecided"),
];
/// Other recorded runs, with their exit codes. The first two map a refused `cas` to
/// `fail` and to `mismatch`.
const OTHER_RUNS: [(&str, i32); 21] = [
    ("fe4d92ec/cas-fail", 0),
    ("fe4d92ec/cas-mismatch", 0),
    ("fe4d92ec/commands-pass", 0),
    ("fe4d92ec/commands-violation", 1),
    ("d54aa7dd/cas-mismatch", 0),
    ("d54aa7dd/commands-pass", 0),
    ("d54aa7dd/commands-violation", 1),
    ("d54aa7dd/with-pass", 0),
    ("d54aa7dd/with-violation", 1),
    ("2852b448/cas-mismatch", 0),
    ("2852b448/commands-pass", 0),
    ("2852b448/commands-violation", 1),
    ("2852b448/with-pass", 0),
    ("2852b448/with-violation", 1),
    ("2852b448/up", 0),
    ("570dc957/broker", 0),
    ("570dc957/degraded", 0),
    ("570dc957/digests", 0),
    ("570dc957/lost-response", 1),
    ("570dc957/outage", 1),
    ("570dc957/rest", 0),
];

/// Copies the samples of a release, because commands write into the directories of runs.
pub(crate) fn copy_of(release: &str) -> Place {
    let place = Place::new();
    let copied = Command::new("cp").arg("-r").arg(sample(release)).arg(place.path()).status();
    assert!(copied.unwrap().success());
    place
}

fn unpacked(archive: &str) -> Place {
    let place = Place::new();
    let tar =
        Command::new("tar").arg("xzf").arg(sample(archive)).current_dir(place.path()).status();
    assert!(tar.unwrap().success());
    place
}

fn sample(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples").join(name)
}

fn json(path: &Path) -> Value {
    serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
}

/// Reads the results of a search, with the commands that its findings get in `search/`.
fn results_before_merge(place: &Place, directory: &str) -> Value {
    let results = place.read(&format!("{directory}/search.json"));
    serde_json::from_str(&results.replace(&format!("run {directory}/"), "run search/")).unwrap()
}

/// Gives a warning the wording of 570dc957, in which `degraded` had the same parts in another order
/// and named no fault.
fn without_new_wording(warning: &Value) -> Value {
    let mut warning = warning.clone();
    let message = warning["message"].as_str().unwrap_or_default();
    let parts = message.strip_prefix("degraded since ").and_then(|it| it.split_once("): "));
    if let Some((figures, time)) = parts.and_then(|(_, rest)| rest.rsplit_once("; ")) {
        warning["message"] = format!("{time} ({figures})").into();
    }
    warning
}

#[test]
fn released_runs_keep_their_verdicts_counts_and_fields() {
    let runs_of = |release| RUNS.map(|(run, code, _)| (format!("{release}/{run}"), code));
    let others = OTHER_RUNS.map(|(run, code)| (run.to_string(), code));
    for (name, code) in RELEASES.into_iter().flat_map(runs_of).chain(others) {
        let run = sample(&name);
        let place = Place::new();
        let output = place.output(&["check", run.to_str().unwrap(), "--json"]);
        assert_eq!(output.status.code(), Some(code), "{run:?}: {}", text(&output));
        let now: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_kept(&json(&run.join("verdict.json")), &now, &format!("{name}: "));
    }
}

/// Requires that a verdict has everything that an earlier one of the same input had: all fields,
/// the same verdicts, counts and evidence. Only sentences and measurements may differ.
fn assert_kept(then: &Value, now: &Value, path: &str) {
    const FREE: [&str; 5] = ["detail", "summary", "explanation", "figures", "effect"];
    match (then, now) {
        (Value::Object(then), Value::Object(now)) => {
            for (key, value) in then {
                let path = format!("{path}.{key}");
                let kept = now.get(key).unwrap_or_else(|| panic!("{path} is gone"));
                if !FREE.contains(&key.as_str()) {
                    assert_kept(value, kept, &path);
                }
            }
        }
        (Value::Array(then), Value::Array(now)) if path.ends_with(".checks") => {
            for check in then {
                let name = &check["name"];
                let kept = now.iter().find(|kept| kept["name"] == *name);
                let kept = kept.unwrap_or_else(|| panic!("{path}: {name} is gone"));
                assert_kept(check, kept, &format!("{path}.{name}"));
            }
        }
        (Value::Array(then), Value::Array(now)) if path.ends_with(".warnings") => {
            // Earlier releases gave `low-rate` also to runs that had tested enough.
            let is_kept = |it: &&Value| it["name"] != "low-rate" || now.contains(it);
            let then = Vec::from_iter(then.iter().filter(is_kept).cloned());
            assert_eq!(then, Vec::from_iter(now.iter().map(without_new_wording)), "{path}");
        }
        (Value::Array(then), Value::Array(now))
            if path.ends_with(r#""linearizable".violations"#) =>
        {
            assert_eq!(then.len(), now.len(), "{path}");
            for then in then {
                let now = now.iter().find(|now| now["key"] == then["key"]).expect(path);
                // Earlier releases proved the last stale read of a key.
                let is_stale = |it: &Value| it["summary"].as_str().unwrap().contains("stale read");
                if !(is_stale(then)
                    && is_stale(now)
                    && now["time"].as_u64() < then["time"].as_u64())
                {
                    assert_kept(then, now, &format!("{path}.{}", then["key"]));
                }
            }
        }
        (Value::Array(then), Value::Array(now))
            if path.contains(r#""progress".violations"#) && path.ends_with(".operations") =>
        {
            // Earlier releases left out the first attempts of an outage.
            assert!(now[0]["invoked"].as_u64() <= then[0]["invoked"].as_u64(), "{path}");
            assert_eq!(then[1..], now[1..], "{path}");
        }
        (Value::Array(then), Value::Array(now)) => {
            assert_eq!(then.len(), now.len(), "{path}");
            let pairs = then.iter().zip(now).enumerate();
            pairs.for_each(|(place, (then, now))| {
                assert_kept(then, now, &format!("{path}.{place}"))
            });
        }
        (then, now) => assert_eq!(then, now, "{path}"),
    }
}

#[test]
fn commands_for_run_directories_take_released_ones() {
    for release in RELEASES {
        let place = copy_of(release);
        std::fs::create_dir(place.path().join("runs")).unwrap();
        for (name, code, word) in RUNS {
            let run = format!("runs/{name}-20261224-120000-1");
            let info =
                std::fs::read_to_string(place.path().join(release).join(name).join("run.json"));
            let workload =
                json(&place.path().join(release).join(name).join("run.json"))["workload"].clone();
            std::fs::rename(place.path().join(release).join(name), place.path().join(&run))
                .unwrap();
            // Runs are listed under the name of their workload.
            let info = info.unwrap().replace(
                &format!("\"workload\": {workload}"),
                &format!("\"workload\": \"{name}\""),
            );
            place.file(&format!("{run}/run.json"), &info);
            check(&place, &["report", &run, "--out", "r.html", "--junit", "j.xml"], 0, &["r.html"]);
            assert!(place.read("r.html").contains("isolate leader"), "{release}: {run}");
            let failures = format!("failures=\"{}\"", i32::from(code == 1));
            assert!(place.read("j.xml").contains(&failures), "{release}: {}", place.read("j.xml"));
            let history = format!("{run}/history.jsonl");
            check(&place, &["convert", &history, "-o", "h.edn"], 0, &[]);
            check(&place, &["runs"], 0, &[word, &run]);
        }
        check(&place, &["prune", "--keep", "1"], 0, &["3 runs removed"]);
    }
}

#[test]
fn released_runs_are_replayed_with_their_verdicts() {
    for release in RELEASES {
        let place = copy_of(release);
        let run = format!("{release}/pass");
        let this = env!("CARGO_BIN_EXE_faultline");
        let words = ["valid reproduced in 1 of 1 runs"];
        check(&place, &["replay", &run, "--node-bin", this, "--quiet"], 0, &words);
        let recorded = |name| std::fs::read_to_string(place.path().join("runs/latest").join(name));
        // These generated other operations from a seed.
        let is_older = ["aaf388e", "8c82c0e", "144655a"].contains(&release);
        assert_eq!(recorded("workload.yaml").unwrap().contains("generator: 1"), is_older);
        assert_eq!(recorded("run.json").unwrap().contains("\"generator\": 1"), is_older);
    }
}

#[test]
fn other_released_runs_are_reported() {
    for (path, code) in OTHER_RUNS {
        let place = copy_of(path);
        let run = path.split_once('/').unwrap().1;
        check(&place, &["report", run, "--out", "r.html", "--junit", "j.xml"], 0, &["r.html"]);
        let failures = format!("failures=\"{}\"", i32::from(code == 1));
        assert!(place.read("j.xml").contains(&failures), "{path}: {}", place.read("j.xml"));
    }
}

#[test]
fn released_run_of_with_is_replayed_with_the_fault_that_its_command_requests() {
    if !has_namespaces() {
        return;
    }
    for (release, recorded_in) in
        [("d54aa7dd", "/srv/w/with"), ("2852b448", "/tmp/faultline/w/with")]
    {
        let place = copy_of(release);
        let run = format!("{release}/with-pass");
        // A run does not store the script of its command, but the directory in which that ran.
        let directory = place.path().join(release).join("with");
        let info = place.read(&format!("{run}/run.json"));
        let info = info.replace(recorded_in, directory.to_str().unwrap());
        place.file(&format!("{run}/run.json"), &info);
        let words = ["pause n1", "valid reproduced in 1 of 1 runs"];
        check(&place, &["replay", &run, "--trust"], 0, &words);
    }
}

#[test]
fn released_run_of_up_has_ended_and_shows_its_requested_fault() {
    let place = copy_of("2852b448/up");
    let words = ["had already ended", "1 fault with effect", "the test ran outside Faultline"];
    check(&place, &["down", "--run", "up"], 0, &words);
    // The second line is from the node after its restart.
    check(&place, &["logs", "up", "--all"], 0, &["r1: kill n1", "GET / HTTP/1.1"]);
    check(&place, &["heal", "--run", "up"], 2, &["no cluster takes requests"]);
    check(&place, &["replay", "up", "--trust"], 2, &["run your test again"]);
}

#[test]
fn violation_of_a_released_run_is_looked_for_in_words_of_today() {
    let this = env!("CARGO_BIN_EXE_faultline");
    for release in RELEASES {
        let place = copy_of(release);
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
fn released_certificates_are_accepted() {
    for release in RELEASES {
        let place = copy_of(release);
        for (run, words) in [("pass", "valid"), ("violation", "invalid")] {
            let [certificate, run] = [format!("{release}/{run}.json"), format!("{release}/{run}")];
            check(&place, &["verify", &certificate, &run], 0, &[words]);
        }
    }
}

#[test]
fn released_workloads_are_valid() {
    for release in RELEASES {
        let place = unpacked(&format!("{release}/workloads.tar.gz"));
        check(&place, &["validate", "workloads"], 0, &["valid"]);
    }
    let place = unpacked("570dc957/workloads.tar.gz");
    check(&place, &["validate", "workloads/systems/*/*.yaml"], 0, &["valid"]);
}

#[test]
fn released_campaigns_are_merged_compared_and_reported() {
    for (release, counts) in [
        ("8c82c0e", "3 passed, 3 with a violation"),
        ("a79d9cbd", "2 passed, 2 with a violation"),
        ("fe4d92ec", "2 passed, 2 with a violation"),
        ("d54aa7dd", "3 passed, 1 with a violation"),
        ("2852b448", "1 passed, 3 with a violation"),
        ("570dc957", "2 with a violation"),
    ] {
        let place = copy_of(release);
        let campaign = &format!("{release}/campaign");
        let then = json(&place.path().join(campaign).join("campaign.json"));
        check(&place, &["merge", campaign, "--out", "whole", "--quiet"], 1, &[counts]);
        assert_kept(&then, &json(&place.path().join("whole/campaign.json")), "campaign");
        check(&place, &["diff", campaign, "whole"], 3, &["too few runs"]);
        check(&place, &["report", campaign], 0, &[]);
    }
}

#[test]
fn released_shards_are_resumed_and_merged() {
    let place = copy_of("d54aa7dd");
    place.file("small.yaml", &place.read("d54aa7dd/pass/workload.yaml"));
    let [one, other] = ["d54aa7dd/part-1", "d54aa7dd/part-2"];
    check(&place, &["merge", other, "--out", "half"], 3, &["2 passed"]);
    let words = ["3 passed, 1 with a violation", "An older Faultline wrote"];
    check(&place, &["merge", other, one, "--out", "whole"], 1, &words);
    let then = json(&sample("d54aa7dd/campaign/campaign.json"));
    assert_kept(&then, &json(&place.path().join("whole/campaign.json")), "campaign");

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
fn released_shards_are_merged_with_their_origins() {
    let place = copy_of("2852b448");
    let one = "2852b448/part-1";
    let other = "2852b448/part-2";
    let words = ["1 passed, 3 with a violation", "Tested build 7f447796", "2 shards, on example"];
    check(&place, &["merge", one, other, "--out", "whole"], 1, &words);
    let then = json(&sample("2852b448/campaign/campaign.json"));
    assert_kept(&then, &json(&place.path().join("whole/campaign.json")), "campaign");
}

/// Monday's build has a planted bug. Tuesday's has none, and was merged with `--earlier`.
#[test]
fn released_nights_are_compared_with_each_other_and_with_a_new_one() {
    let place = unpacked("2852b448/nights.tar.gz");
    std::fs::rename(place.path().join("nights/tuesday"), place.path().join("part")).unwrap();
    let then = json(&place.path().join("part/campaign.json"));
    let merge = ["merge", "part", "--out", "nights/again", "--earlier", "nights"];
    check(&place, &merge, 0, &["1 earlier result: 1 gone", "gone: linearizable: stale read"]);
    assert_kept(&then, &json(&place.path().join("nights/again/campaign.json")), "night");
    let run = then["earlier"]["failures"][0]["run"].as_str().unwrap();
    check(&place, &["check", &format!("nights/again/{run}")], 1, &["stale read"]);

    // Only the passes of the released Tuesday make this failure one that has returned.
    let place = unpacked("2852b448/nights.tar.gz");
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
fn released_search_is_merged_with_its_outage() {
    let place = unpacked("2852b448/outage.tar.gz");
    let then = results_before_merge(&place, "outage");
    let words = [
        "Finding 1: progress: a healthy majority does not serve",
        "no write succeeded for 14.456 s",
        "1 finding in 13 of 62 scenarios",
    ];
    check(&place, &["merge", "outage", "--out", "search"], 1, &words);
    assert_kept(&then, &json(&place.path().join("search/search.json")), "search");
    let workload = place.read("search/findings/finding-1.yaml");
    assert!(workload.contains("reproduces: [\"progress: no write"), "{workload}");

    let run = format!("search/{}", then["findings"][0]["run"].as_str().unwrap());
    let output = place.output(&["check", &run, "--json"]);
    assert_eq!(output.status.code(), Some(1), "{}", text(&output));
    let now = serde_json::from_slice(&output.stdout).unwrap();
    assert_kept(&json(&place.path().join(run).join("verdict.json")), &now, "outage: ");
}

#[test]
fn released_search_is_merged_with_its_finding() {
    for (release, conclusion, anomaly) in [
        ("a79d9cbd", "1 finding in 19 of 25 scenarios", "stale read"),
        ("fe4d92ec", "2 findings in 32 of 32 scenarios", "stale read"),
        ("d54aa7dd", "1 finding in 19 of 41 scenarios", "stale read"),
        ("2852b448", "1 finding in 46 of 68 scenarios", "stale read"),
        ("570dc957", "1 finding in 4 of 22 scenarios", "appears twice"),
    ] {
        let place = unpacked(&format!("{release}/searches.tar.gz"));
        let then = results_before_merge(&place, "store");
        check(&place, &["merge", "store", "--out", "search"], 1, &[conclusion]);
        assert_kept(&then, &json(&place.path().join("search/search.json")), "search");
        let run = format!("search/{}", then["findings"][0]["run"].as_str().unwrap());
        check(&place, &["check", &run], 1, &[anomaly]);
    }
}

#[test]
fn released_search_is_resumed() {
    // Since 2852b448, another node binary is another build. So those searches have a script as
    // their node, which starts the `faultline` on the PATH.
    let script = &["--node-bin=./node.sh"][..];
    let searches = [
        ("a79d9cbd", 66, &[][..]),
        ("fe4d92ec", 40, &[]),
        ("d54aa7dd", 86, &[]),
        ("2852b448", 65, script),
        ("570dc957", 150, script),
    ];
    concurrently(searches, |(release, used_seconds, flags)| {
        let place = unpacked(&format!("{release}/searches.tar.gz"));
        std::fs::create_dir(place.path().join("bin")).unwrap();
        let this = env!("CARGO_BIN_EXE_faultline");
        std::os::unix::fs::symlink(this, place.path().join("bin/faultline")).unwrap();
        let search = [&["search", "raft", "--resume", "raft"], flags].concat();
        let then = json(&place.path().join("raft/search.json"));
        // Its time is used up, so it only reads its log.
        check(&place, &[&search[..], &["--time", "1s"]].concat(), 0, &["PASS"]);
        assert_kept(&then, &json(&place.path().join("raft/search.json")), "search");
        // A slow host needs more time to start a run.
        let log = place.read("raft/search.jsonl");
        let mut attempts = [16, 60, 180].into_iter().map(|more_seconds| {
            let time = format!("--time={}s", used_seconds + more_seconds);
            place.output(&[&search[..], &[&time, "--jobs=1"]].concat());
            place.read("raft/search.jsonl").strip_prefix(&log).unwrap().to_string()
        });
        let added = attempts.find(|added| added.contains(r#""explore""#)).unwrap();
        assert!(!added.contains(r#""baseline""#), "{added}");
        assert_eq!(json(&place.path().join("raft/search.json"))["findings"], then["findings"]);
    });
}

#[test]
fn newer_format_is_refused() {
    let place = Place::new();
    let info = std::fs::read_to_string(sample("run-v1/pass/run.json")).unwrap();
    std::fs::create_dir(place.path().join("run")).unwrap();
    place.file("run/run.json", &info.replace("\"format\": 1", "\"format\": 999"));
    place.file("run/history.jsonl", "");
    check(&place, &["check", "run"], 2, &["the run has format 999", "use a newer"]);
}
