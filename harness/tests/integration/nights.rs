//! Campaigns of a server whose build changes from night to night.

use serde_json::Value;
use test_support::{Place, check, installed, repository};

const EXIT: &str = "nodes-alive: … terminated unexpectedly with exit code 1";

/// Installs the server of `tests/crashes/` with these bugs.
fn build(place: &Place, bugs: &str) {
    for name in ["server.py", "system.yaml", "workload.yaml"] {
        let text = std::fs::read_to_string(repository(&format!("harness/tests/crashes/{name}")));
        place.file(name, &text.unwrap().replace(r#"BUGS = """#, &format!("BUGS = {bugs:?}")));
    }
}

fn faultline(place: &Place, command: &str, code: i32, words: &[&str]) {
    check(place, &Vec::from_iter(command.split(' ')), code, words);
}

/// Requires that all reports in a directory have the result of an exit code other than 0.
fn assert_reports(place: &Place, directory: &str, code: i32, word: &str) -> Value {
    let read = |name| place.read(&format!("{directory}/{name}"));
    let json: Value = serde_json::from_str(&read("campaign.json")).unwrap();
    assert_eq!(json["exit_code"], code);
    assert!(read("summary.md").starts_with(&format!("## {word}")));
    assert!(read("report.html").contains(&format!("<h1>{word}")));
    assert!(read("junit.xml").contains(if code == 1 { "<failure" } else { "<error" }));
    json
}

#[test]
fn resumed_campaign_counts_only_the_runs_of_its_build() {
    if !installed("python3") {
        return;
    }
    let place = Place::new();
    let resume = "campaign workload.yaml --seeds=1..1 --resume=c";
    let runs = || place.read("c/trials.jsonl").matches(r#"{"trial""#).count();
    build(&place, "");
    faultline(&place, resume, 0, &["PASS  1 passed"]);
    faultline(&place, resume, 0, &["PASS  1 passed"]);
    assert_eq!(runs(), 1);
    build(&place, "append");
    faultline(&place, resume, 1, &["FAIL  1 with a violation", "Not counted: 1 run"]);
    build(&place, "");
    faultline(&place, &format!("{resume} --label=v3"), 0, &["PASS  1 passed", "build v3"]);
    assert_eq!(runs(), 3);
    place.file("system.yaml", "nodde: {}");
    faultline(&place, resume, 2, &[]);
    for merge in ["merge c --out=c", "merge c --out=whole"] {
        faultline(&place, merge, 2, &["c: its last --resume did not start"]);
    }
    faultline(&place, "report whole", 0, &[]);
    assert_reports(&place, "whole", 2, "ERROR");
}

#[test]
fn violation_of_an_unchanged_workload_counts_when_another_is_resumed() {
    let place = Place::new();
    let quiet = "system: { kind: raft, nodes: 3 }\nclients: { count: 3, rate: 50/s }\n\
                 workload: { kind: register, keys: 1 }\nduration: 1s\nfaults: none\n";
    place.file("fails.yaml", &format!("{quiet}expect: {{ gap_max: 1ms }}\n"));
    place.file("passes.yaml", quiet);
    let resume = "campaign --simulate --seeds=1..1 --resume=c passes.yaml";
    faultline(&place, &format!("{resume} fails.yaml"), 1, &[]);
    place.file("passes.yaml", &format!("{quiet}# edited\n"));
    faultline(&place, resume, 1, &["1 passed, 1 with a violation", "Not counted: 1 run that"]);
    faultline(&place, "merge c --out=whole", 1, &["1 passed, 1 with a violation"]);
}

#[test]
fn timed_campaign_without_a_shard_does_not_pass_in_any_report() {
    let place = Place::new();
    for part in ["1", "2"] {
        let campaign = "campaign quickstart --simulate --time=1h --seeds=1..2";
        faultline(&place, &format!("{campaign} --shard={part}/2 --out={part}"), 0, &[]);
    }
    faultline(&place, "merge 1 --out=whole", 3, &["No results of shard 2/2"]);
    assert_reports(&place, "whole", 3, "UNKNOWN");
    faultline(&place, "merge 1 2 --out=whole", 0, &["PASS  2 passed"]);
    faultline(&place, "merge 1 2 absent --out=whole", 2, &["absent/trials.jsonl"]);
    assert_reports(&place, "whole", 2, "ERROR");
}

#[test]
fn second_crash_is_new_while_the_first_is_known() {
    if !installed("python3") {
        return;
    }
    let place = Place::new();
    build(&place, "append");
    faultline(&place, "campaign workload.yaml --seeds=1..1 --label=one --out=nights/1", 1, &[]);
    let json = assert_reports(&place, "nights/1", 1, "FAIL");
    let first = json["failures"][0]["cause"].as_str().unwrap();
    assert!(first.starts_with(&format!("{EXIT}, AssertionError: assert not")), "{first}");
    place.file("known.txt", first);

    build(&place, "append compact");
    faultline(&place, "campaign workload.yaml --seeds=2..3 --label=two --out=part", 1, &[]);
    let merge = "merge part --out=nights/2 --earlier nights --allow-known=known.txt";
    faultline(&place, merge, 1, &["1 earlier result: 1 new, 1 known"]);
    std::fs::remove_dir_all(place.path().join("part")).unwrap();
    let json = assert_reports(&place, "nights/2", 1, "FAIL");
    let [new, known] = &json["earlier"]["failures"].as_array().unwrap()[..] else { panic!() };
    assert_eq!(new["fingerprint"], format!("{EXIT}, IndexError in compact < do_PUT"));
    assert_eq!((&known["fingerprint"], &known["all_runs"]), (&first.into(), &2.into()));
    assert_eq!(["first", "last"].map(|it| &known[it]["build"]["label"]), ["one", "two"]);
    for failure in [new, known] {
        let page = format!("{}/report.html", failure["run"].as_str().unwrap());
        assert!(place.read("nights/2/report.html").contains(&page));
        assert!(place.read(&format!("nights/2/{page}")).contains("Its log, from the error on"));
    }
}

#[test]
fn seed_that_failed_is_repeated_on_each_new_build_until_it_passes() {
    let place = Place::new();
    let passes = "system: { kind: raft, nodes: 3 }\nclients: { count: 3, rate: 50/s }\n\
                  workload: { kind: register, keys: 1 }\nduration: 1s\nfaults: none\n";
    let resume = |seed| {
        format!("campaign w.yaml --simulate --resume=c --seeds={seed}..{seed} --label={seed}")
    };
    place.file("w.yaml", &format!("{passes}expect: {{ gap_max: 1ms }}\n"));
    faultline(&place, &resume(1), 1, &["FAIL  1 with a violation"]);
    faultline(&place, &resume(2), 1, &["FAIL  2 with a violation"]);
    place.file("w.yaml", passes);
    faultline(&place, &resume(3), 0, &["PASS  3 passed"]);
    faultline(&place, &resume(4), 0, &["PASS  1 passed"]);
}

#[test]
fn warning_keeps_its_run_and_is_new_and_then_known() {
    let place = Place::new();
    // The only fault comes before the first write.
    place.file(
        "w.yaml",
        "system: { kind: raft, nodes: 3 }\nclients: { count: 3, rate: 50/s }\n\
         workload: { kind: register, keys: 1 }\nduration: 2s\n\
         faults: [{ at: 0s, for: 1s, all_of: [packets: { delay: 20ms }] }]\n",
    );
    let night = |number: u32, words: &[&str]| {
        let seeds = format!("--seeds={number}..{number}");
        faultline(&place, &format!("campaign w.yaml --simulate {seeds} --out={number}"), 3, &[]);
        let merge = format!("merge {number} --out=nights/{number} --earlier nights");
        faultline(&place, &merge, 3, words);
        place.read(&format!("nights/{number}/report.html"))
    };
    let name = "warning: no-write-before-faults";
    let page = night(1, &[&format!("new: {name}"), "UNKNOWN  1 unknown"]);
    assert!(page.contains("1 new failure; ") && page.contains("Report of a run"), "{page}");
    assert_eq!(page.matches("start a fault later").count(), 1, "{page}");
    let page = night(2, &[&format!("known: {name}")]);
    assert_eq!(page.matches("<b>1</b> of 1").count(), 2, "{page}");
}
