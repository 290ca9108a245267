//! The pages of `faultline serve`, and those of campaigns and searches. `served.mjs` uses them.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Command;

use test_support::{Place, check, repository, text, unpack_release};

const QUIET: &str = "system: { kind: raft, nodes: 3 }\nclients: { count: 3, rate: 50/s }\n\
                     workload: { kind: register, keys: 1 }\nduration: 2s\n";

#[test]
fn served_pages_work_in_a_browser() {
    let Some(modules) = super::installed() else { return };
    let place = Place::new();
    record_compared_runs(&place);
    record_campaigns(&place);
    record_search(&place);
    record_old_runs(&place);
    let live = record_run_without_verdict(&place);
    // A command that is running holds these locks.
    let locked = [live, place.path().join("busy/trials.jsonl")].map(|it| File::open(it).unwrap());
    locked.iter().for_each(|file| file.lock().unwrap());

    let mut browser = Command::new("node");
    browser.arg(repository("harness/tests/browser/served.mjs")).current_dir(place.path());
    let used = browser.arg(env!("CARGO_BIN_EXE_faultline")).arg(modules).output().unwrap();
    assert!(used.status.success(), "{}", text(&used));
}

fn faultline(place: &Place, command: &str, code: i32) {
    check(place, &Vec::from_iter(command.split(' ')), code, &[]);
}

/// Records two pairs of runs, of which the second is the worse one.
fn record_compared_runs(place: &Place) {
    for (name, delay) in [("fast", "1ms"), ("slow", "20ms")] {
        let faults = format!("faults: [{{ at: 500ms, for: 1s, packets: {{ delay: {delay} }} }}]");
        place.file(&format!("{name}.yaml"), &format!("{QUIET}{faults}\n"));
        faultline(place, &format!("simulate {name}.yaml --seed 1"), 0);
    }
    let recipe = fs::read_to_string(repository("workloads/planted/prevote-deadlock.yaml")).unwrap();
    place.file("recovers.yaml", &recipe);
    place.file("stuck.yaml", &recipe);
    faultline(place, "simulate recovers.yaml --seed 1 --report-failures-only", 0);
    faultline(place, "simulate stuck.yaml --seed 1 --plant prevote-deadlock", 1);
}

/// Records campaigns whose runs miss two limits.
fn record_campaigns(place: &Place) {
    let limits = "expect: { gap_max: 1ms, latency_max: { read: { max: 1ms } } }";
    place.file("strict.yaml", &format!("{QUIET}faults: none\n{limits}\n"));
    let campaign = "campaign strict.yaml --simulate --seeds 1..1";
    faultline(place, campaign, 1);
    faultline(place, &format!("{campaign} --out busy"), 1);
    faultline(place, "merge campaign --out nights/1", 1);
    faultline(place, "campaign fast.yaml --simulate --seeds 1..1 --out nights/2", 0);
    faultline(place, "merge nights/2 --out nights/2 --earlier nights", 0);
    faultline(place, "merge busy --out nights/3 --earlier nights", 1);

    let stored: serde_json::Value =
        serde_json::from_str(&place.read("campaign/campaign.json")).unwrap();
    let violations = stored["failures"][0]["example"]["violations"].as_array().unwrap();
    let known = Vec::from_iter(violations.iter().map(|it| it.as_str().unwrap()));
    place.file("known.txt", &known.join("\n"));
    faultline(place, &format!("{campaign} --out accepted --allow-known known.txt"), 0);
}

/// Writes today's reports of a stored search, because a real one takes minutes.
fn record_search(place: &Place) {
    let samples = tempfile::tempdir().unwrap();
    unpack_release("29748b8e", samples.path());
    let stored = samples.path().join("29748b8e/store");
    check(place, &["merge", stored.to_str().unwrap()], 1, &["2 findings"]);
}

/// Writes more runs than fit on a page. They ended before they recorded anything.
fn record_old_runs(place: &Place) {
    let mut info = place.json("run.json");
    info["workload"] = "old".into();
    info["started"] = "2001-01-01T00:00:00Z".into();
    for number in 0..120 {
        let run = format!("runs/old-{number:03}");
        fs::create_dir(place.path().join(&run)).unwrap();
        place.file(&format!("{run}/run.json"), &info.to_string());
        place.file(&format!("{run}/workload.yaml"), "");
    }
}

/// Records the latest run, and moves its verdict aside. Returns its directory.
fn record_run_without_verdict(place: &Place) -> PathBuf {
    place.file("live.yaml", &format!("{QUIET}faults: none\n"));
    faultline(place, "simulate live.yaml --seed 1", 0);
    let run = place.path().join("runs/latest");
    fs::rename(run.join("verdict.json"), place.path().join("verdict.json")).unwrap();
    run
}
