//! What the machine lets us do is tried, and a run that needs what is missing is refused before it
//! starts.

use std::process::Command;

use test_support::{Place, can_lose_power, can_skew_clocks, check, has_namespaces, text};

/// In its fifth line, a fault that needs more than every run does.
const PAUSE: &str = "system: { kind: raft, nodes: 3 }\nclients: { count: 2, rate: 50/s }\n\
     workload: { kind: register, keys: 1 }\nduration: 1s\nfaults: [{ at: 100ms, for: 200ms, all_of: [pause: { node: any }] }]\n";

#[test]
fn version_and_doctor_say_if_the_build_is_unoptimised() {
    let place = Place::new();
    // Of Cargo's profiles, only `dev` has both.
    let is_unoptimised = cfg!(debug_assertions);
    for command in ["--version", "doctor"] {
        let output = text(&place.output(&[command]));
        assert_eq!(output.contains("unoptimised build"), is_unoptimised, "{output}");
    }
}

#[test]
fn the_doctor_says_of_each_fault_whether_it_works_here() {
    let place = Place::new();
    let doctor = place.output(&["doctor", "--json"]);
    let has_fuse = can_lose_power();
    let has_clocks = can_skew_clocks();
    let code = if has_fuse && has_clocks { 0 } else { 3 };
    assert_eq!(doctor.status.code(), Some(code), "{}", text(&doctor));
    let found: serde_json::Value = serde_json::from_slice(&doctor.stdout).unwrap();
    let works = |list: &str, name: &str| {
        let all = found[list].as_array().unwrap();
        all.iter().find(|each| each["name"] == name).unwrap()["works"].clone()
    };
    for capability in [
        "udp",
        "descriptors",
        "signals",
        "parent-death",
        "proc",
        "sync",
        "stop",
        "limits",
        "ecn",
        "refusal",
        "file-calls",
    ] {
        assert_eq!(works("capabilities", capability), true, "{capability}: {found}");
    }
    assert_eq!(works("capabilities", "switch"), has_namespaces(), "{found}");
    assert_eq!(works("capabilities", "lossy-disk"), has_fuse, "{found}");
    assert_eq!(works("capabilities", "clocks"), has_clocks, "{found}");
    assert!(
        !text(&doctor).contains("the harness has exited"),
        "the guard was there in time: {}",
        text(&doctor)
    );
    assert_eq!(works("faults", "pause"), true);

    let without = place.output(&["doctor", "--pretend-missing", "stop"]);
    assert_eq!(without.status.code(), Some(3), "{}", text(&without));
    for (word, fault) in [("DOES NOT", "pause"), ("works", "kill")] {
        let description = text(&without);
        let line = description.lines().find(|line| {
            line.contains(&format!(" {fault} ")) || line.ends_with(&format!(" {fault}"))
        });
        assert!(line.is_some_and(|line| line.contains(word)), "{fault}: {description}");
    }
}

#[test]
fn a_run_that_needs_what_is_missing_is_refused_before_it_starts() {
    let place = Place::new();
    place.file("pause.yaml", PAUSE);
    let words = [
        "pause.yaml:5:44: `pause` needs stop: disabled by --pretend-missing",
        "5 | faults:",
        "faultline doctor",
    ];
    check(&place, &["run", "pause.yaml", "--pretend-missing", "stop"], 4, &words);
    assert!(!place.path().join("runs/latest").exists(), "nothing was started");
    assert!(place.read("runs/junit.xml").contains("`pause` needs stop"));
    let as_json = ["run", "pause.yaml", "--pretend-missing", "stop", "--json"];
    check(&place, &as_json, 4, &[r#""error":"`pause` needs stop"#]);
    let changed = ["--seed=7", "--set=clients.count=3", "--summary=summary.md"];
    check(&place, &[&as_json[..], &changed].concat(), 4, &[]);
    let summary = place.read("summary.md");
    assert!(summary.contains("--seed 7") && summary.contains("clients.count=3"), "{summary}");
    // What no fault of it needs may be missing.
    check(
        &place,
        &["run", "pause.yaml", "--seed", "1", "--pretend-missing", "limits"],
        0,
        &["every check holds"],
    );
}

#[test]
fn refused_search_writes_its_summary_unless_it_has_results() {
    let place = Place::new();
    let search = ["search", "raft", "--resume", "search", "--pretend-missing", "udp"];
    check(&place, &search, 4, &["nothing was started"]);
    let summary = place.read("search/summary.md");
    assert!(summary.contains("every run needs udp"), "{summary}");
    assert!(summary.contains("faultline search raft"), "{summary}");
    place.file("search/search.jsonl", "{}\n");
    place.file("search/summary.md", "earlier results");
    check(&place, &search, 4, &["nothing was started"]);
    assert_eq!(place.read("search/summary.md"), "earlier results");
}

#[test]
fn doctor_says_which_faults_are_limited_without_the_switch() {
    let place = Place::new();
    let doctor = ["doctor", "--pretend-missing", "switch"];
    let json = text(&place.output(&[&doctor[..], &["--json"]].concat()));
    let is_limit = |line: &&str| line.contains(r#""limit": "#) && line.contains("system file");
    assert_eq!(json.lines().filter(is_limit).count(), 5, "{json}");
    assert!(json.contains(r#""custom systems""#), "a released value of `needed_by`: {json}");
    let output = test_support::unwrapped(&text(&place.output(&doctor)));
    for row in ["PARTLY partition", "DOES NOT connections", "works kill", "seccomp=unconfined"] {
        assert!(output.contains(row), "{row}: {output}");
    }
}

#[test]
#[cfg(target_arch = "aarch64")]
fn clock_is_refused_on_arm64() {
    let words =
        ["clock skew is not supported on aarch64", "leave out `clock`", "nothing was started"];
    check(&Place::new(), &["run", "clocks"], 4, &words);
}

#[test]
fn too_few_files_are_found_out_by_opening_them() {
    let place = Place::new();
    place.file("pause.yaml", PAUSE);
    let run = Command::new("sh")
        .args(["-c", "ulimit -n 64; exec \"$0\" run pause.yaml", env!("CARGO_BIN_EXE_faultline")])
        .current_dir(place.path())
        .output()
        .unwrap();
    assert_eq!(run.status.code(), Some(4), "{}", text(&run));
    for words in [
        "pause.yaml: every run needs descriptors: ",
        "sockets for 3 nodes could be opened",
        "ulimit -n",
    ] {
        assert!(text(&run).contains(words), "{words}: {}", text(&run));
    }
    assert!(!place.path().join("runs/latest").exists());
}
