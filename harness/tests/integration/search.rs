//! `faultline search`, on a store whose only bug needs a crash at one file operation.

use std::cell::Cell;
use std::process::Output;

use rustix::process::Signal;
use serde_json::Value;
use test_support::scheduler::{CLUSTER, Permit};
use test_support::{Place, check, expect, has_namespaces, installed, samples_of, signal};

use crate::sequences::store;

/// For a store that never serves: a light load, and a short wait for it to recover.
const IMPATIENT_SEARCH: [&str; 4] =
    ["search", "system.yaml", "--set=clients.rate=100/s", "--set=expect.stall_limit=3s"];

/// Leaves the crashes and the crash points, so that a short search gets to them.
fn with_few_faults(place: &Place, skipped: &str) {
    let others = "power_loss, pause, terminate, responses, clock, rest";
    let skip = format!("search: {{ skip: [{others}{skipped}], ");
    place.file("system.yaml", &place.read("system.yaml").replace("search: { ", &skip));
}

fn log(place: &Place, directory: &str) -> String {
    std::fs::read_to_string(place.path().join(directory).join("search.jsonl")).unwrap_or_default()
}

/// Returns `--time` for each attempt to get somewhere. A slow host takes more attempts; their
/// number only ends a test that hangs.
fn times(first_seconds: u32) -> impl Iterator<Item = String> {
    (0..5).map(move |attempt| format!("--time={}s", first_seconds << attempt))
}

/// Resumes a search until its log is as wanted, and ends it with a signal.
fn search_until(place: &Place, setting: &str, end: Signal, is_enough: impl Fn(&str) -> bool) {
    let _permit = Permit::acquire(2 * CLUSTER);
    let is_enough = || is_enough(&log(place, "search"));
    for time in times(180).take_while(|_| !is_enough()) {
        let arguments = ["search", "system.yaml", "--seed=1", "--resume=search", setting, &time];
        let mut child = place.start(&arguments);
        while child.try_wait().unwrap().is_none() && !is_enough() {
            std::thread::sleep(std::time::Duration::from_millis(100));
        }
        if child.try_wait().unwrap().is_none() {
            signal(&child, end);
        }
        child.wait().unwrap();
    }
}

/// Resumes a search until it has played enough scenarios for a conclusion. Returns its last output.
fn search_to_a_conclusion(place: &Place, shard: &str) -> Output {
    let search = |time: String| {
        let output =
            place.output(&["search", "system.yaml", "--jobs=1", "--resume=search", shard, &time]);
        let summary: Value = serde_json::from_str(&place.read("search/search.json")).unwrap();
        let conclusion = summary["conclusion"].as_str().unwrap();
        let needs_time =
            ["--time", "no scenario", "had a verdict"].iter().any(|it| conclusion.contains(it));
        (!needs_time).then_some(output)
    };
    times(25).find_map(search).unwrap_or_else(|| panic!("{}", log(place, "search")))
}

#[test]
fn search_survives_a_kill_finds_the_crash_point_and_writes_a_workload_that_shows_it() {
    let Some(place) = store() else { return };
    with_few_faults(&place, "");
    let setting = "--set=system.with.mode=in-place";
    search_until(&place, setting, Signal::KILL, |log| log.contains(r#""purpose":"files""#));
    search_until(&place, setting, Signal::INT, |log| {
        log.lines().any(|it| it.contains(r#""purpose":"confirm""#) && it.contains("fingerprint"))
    });
    assert_eq!(log(&place, "search").matches(r#""purpose":"baseline""#).count(), 1);

    let words = ["Finding 1: ", "(at write of value)", "FAIL  store: "];
    check(&place, &["merge", "search", "--out", "whole"], 1, &words);
    assert!(place.read("whole/summary.md").contains(r"no \`hooks\`"));
    let summary: Value = serde_json::from_str(&place.read("whole/search.json")).unwrap();
    let path = |key: &str| format!("whole/{}", summary["findings"][0][key].as_str().unwrap());
    assert!(place.path().join(path("bundle")).is_file(), "{summary}");
    check(&place, &["run", &path("workload_file")], 1, &["FAIL"]);
    // Another mode is another system.
    check(&place, &["search", "system.yaml", "--resume", "search"], 2, &["name another --out"]);
}

#[test]
fn correct_store_passes_unless_a_shard_is_missing() {
    let Some(place) = store() else { return };
    with_few_faults(&place, ", disk");
    let words = ["PASS  store: no violation", "`disk` is omitted", "one node was tested"];
    expect(&place, &search_to_a_conclusion(&place, "--shard=1/2"), 0, &words);
    check(&place, &["merge", "search", "--out", "whole"], 3, &["no results of 1 shard"]);
}

#[test]
fn pass_names_the_families_that_were_never_played() {
    let words = ["PASS  raft: no violation in 4 of 326 scenarios; never played: crash points,"];
    check(&samples_of("a79d9cbd"), &["merge", "a79d9cbd/raft", "--out", "whole"], 0, &words);
}

#[test]
fn store_that_keeps_its_state_elsewhere_does_not_pass() {
    let Some(place) = store() else { return };
    place.file(
        "system.yaml",
        &place.read("system.yaml").replace("{{ node.data }}", "{{ node.files }}"),
    );
    let output = search_to_a_conclusion(&place, "--shard=1/1");
    // A power loss or the run that watches files may notice it first, each in its own words.
    expect(&place, &output, 3, &["wrote nothing to"]);
}

#[test]
fn system_that_does_not_start_or_serve_gets_the_reason() {
    let Some(place) = store() else { return };
    let system = place.read("system.yaml");
    let server = place.read("store.py");
    place.file("store.py", "raise SystemExit('no licence')");
    check(&place, &IMPATIENT_SEARCH, 4, &["did not start", "no licence"]);
    // The same directory takes the next try.
    place.file("store.py", &server.replace("send_response(200)", "send_response(503)"));
    check(&place, &IMPATIENT_SEARCH, 4, &["no write succeeded", "503"]);
    place.file("system.yaml", &system.replace("search: { ", "search: { skip: [powerloss], "));
    check(&place, &["search", "system.yaml"], 2, &["system.yaml:9:", "did you mean `power_loss`"]);
    check(&place, &["search", "etdc"], 2, &["neither a system file nor a built-in system"]);
}

#[test]
fn outage_of_a_healthy_majority_is_a_finding_on_the_cluster_that_has_it() {
    let Some(place) = store().filter(|_| has_namespaces()) else { return };
    place.file("system.yaml", include_str!("majority_outage/system.yaml"));
    // If the host had this directory, all runs would share it, and the search would never end.
    let state = format!("/tmp/faultline-mock-{}", std::process::id());
    let server = include_str!("majority_outage/server.py").replace("/tmp/mock", &state);
    place.file("server.py", &server);
    let limits = "--set=expect={ recovers_within: 14s, stall_limit: 14s }";
    let outage = "progress: a healthy majority does not serve";
    search_until(&place, limits, Signal::INT, |log| log.contains(r#""certainty":"violation""#));
    let words = [&format!("Finding 1: {outage}"), "though a majority was healthy"];
    check(&place, &["merge", "search", "--out", "whole"], 1, &words);
    assert!(
        place.read("whole/findings/finding-1.yaml").contains("reproduces: [\"progress: no write")
    );
}

#[test]
fn search_stops_if_a_run_without_faults_cannot_pass() {
    let Some(place) = store() else { return };
    place.file("system.yaml", &place.read("system.yaml").replace("text | int", "body.count"));
    check(&place, &IMPATIENT_SEARCH, 3, &["without faults cannot pass", "read"]);
}

#[test]
fn store_that_serves_and_then_stalls_without_a_fault_is_searched_and_does_not_pass() {
    let Some(place) = store() else { return };
    with_few_faults(&place, ", disk");
    // Only the runs without faults stall, so nothing else keeps the search from passing.
    let stalls = "'baseline' in directory and self.command == 'GET' and read() >= 20";
    let reply = format!("send_response(503 if {stalls} else 200)");
    place.file("store.py", &place.read("store.py").replace("send_response(200)", &reply));
    let has_gone_on = || {
        let trials = std::fs::read_dir(place.path().join("search/trials"));
        let mut trials = trials.into_iter().flatten().flatten();
        trials.any(|it| !it.file_name().to_string_lossy().starts_with("baseline"))
    };
    let went_on = Cell::new(false);
    search_until(&place, "--jobs=1", Signal::INT, |_| {
        went_on.set(went_on.get() || has_gone_on());
        went_on.get()
    });
    assert!(went_on.get(), "{}", log(&place, "search"));
    let words = ["UNKNOWN  store: recovery: after the heal the system never served a read"];
    expect(&place, &search_to_a_conclusion(&place, "--shard=1/1"), 3, &words);
}

#[test]
fn member_of_etcd_that_is_kept_away_installs_a_snapshot_and_the_report_says_so() {
    if !installed("etcd") || !has_namespaces() {
        return;
    }
    // Only kills are left, so that the catch-ups come early.
    let skipped = "skip: [rw-register, stream, lease, lock, '3.5.1', partition, pause, terminate, \
                   responses, disk, power_loss, clock, connections, hook, rest]";
    let system = include_str!("../../../workloads/systems/etcd/system.yaml");
    let place = Place::new();
    place.file("system.yaml", &system.replace("skip: [rw-register]", skipped));
    search_until(&place, "--jobs=2", Signal::INT, |log| {
        let is_checked = |line: &&str| line.contains(r#""outcome":"checked""#);
        log.lines().filter(is_checked).any(|line| line.contains(r#""has_snapshot":true"#))
    });
    let report = place.output(&["merge", "search", "--out", "whole"]).stdout;
    let report = String::from_utf8_lossy(&report);
    assert!(report.contains("in which a node installed a snapshot"), "{report}");
}
