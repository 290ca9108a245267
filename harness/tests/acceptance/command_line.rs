//! Commands that start nothing, and what `run` prints and writes beside its verdict.

use test_support::scheduler::{self, CPU};
use test_support::{Place, check, text};

const WORKLOAD: &str = "system: { kind: raft, nodes: 3 }\nclients: { count: 3, rate: 50/s }\n\
                        workload: { kind: register, keys: 1 }\nduration: 20s\nfaults: none\n";

#[test]
fn names_are_listed_and_explained() {
    let place = Place::new();
    check(&place, &["list"], 0, &["Faults", "kill", "Planted bugs", "double-vote", "Exit codes"]);
    check(&place, &["list", "systems"], 0, &["etcd", "raft"]);
    check(&place, &["list", "fault"], 2, &["expected one of workloads, guarantees"]);
    check(&place, &["explain", "kill"], 0, &["SIGKILL", "node", "- kill: { node: leader }"]);
    check(&place, &["explain", "linearizable"], 0, &["Checks: linearizable"]);
    check(&place, &["explain", "notices"], 0, &["Mutation testing", "lost_write"]);
    for name in [&["lost_write"][..], &["lost write"], &["lost", "write"]] {
        check(&place, &[&["explain"], name].concat(), 0, &["has no effect", "read_after_write"]);
    }
    check(&place, &["explain", "read 100 ms old"], 0, &["read_100ms_old"]);
    check(&place, &["explain", "search"], 0, &["faultline search --help", "docs/search.md"]);
    check(&place, &["explain", "3"], 0, &["Unknown"]);
    check(&place, &["explain", "partitoin"], 2, &["did you mean `partition`?"]);
    check(&place, &["explain", "xyzzy"], 2, &["`faultline list` has all names"]);
}

#[test]
fn workloads_are_written_validated_and_planned_without_a_run() {
    let place = Place::new();
    let new = ["new", "w.yaml", "--nodes", "3", "--faults", "kill,pause", "--duration", "8s"];
    check(&place, &new, 0, &["w.yaml written", "faultline run w.yaml"]);
    check(&place, &new, 4, &["it already exists"]);
    check(&place, &["new", "x.yaml", "--faults", "kil"], 2, &["did you mean `kill`?"]);
    check(&place, &["validate", "w.yaml"], 0, &["w.yaml: valid"]);
    check(&place, &["validate", "*.yaml", "--set", "system.nodes=0"], 2, &["a cluster has 1 to 9"]);
    place.file("system.yaml", "node: { program: x }\nclients: {}\n");
    check(&place, &["validate", "system.yaml"], 2, &["missing key `ready`"]);
    check(&place, &["plan", "w.yaml", "--seed", "7"], 0, &["3 nodes", "f4", "node: all"]);
    let faults = place.output(&["plan", "w.yaml", "--json"]).stdout;
    let faults = String::from_utf8(faults).unwrap();
    assert_eq!(faults.lines().count(), 4, "{faults}");
    assert!(faults.lines().all(|line| serde_json::from_str::<serde_json::Value>(line).is_ok()));
    check(&place, &["schema", "system"], 0, &["\"$schema\""]);
    check(&place, &["completions", "bash"], 0, &["_faultline"]);
    check(&place, &["man", "pages"], 0, &[]);
    assert!(place.path().join("pages/faultline-run.1").exists());
    assert!(!place.path().join("runs").exists(), "nothing was run");
}

#[test]
fn pattern_means_the_workloads_of_the_program_only_where_there_are_no_others() {
    let place = Place::new();
    let validate = ["validate", "workloads/swarm*.yaml"];
    check(&place, &validate, 0, &["swarm.yaml: valid"]);
    std::fs::create_dir(place.path().join("workloads")).unwrap();
    check(&place, &validate, 2, &["no workload matches"]);
}

#[test]
fn directory_of_workloads_is_validated_as_people_type_and_save_them() {
    let place = Place::new();
    let typed = WORKLOAD.replace("count: 3", "count: \"3\"").replace("20s", "0.5 min");
    place.file("Größe 1.yml", &typed.replace('\n', "\r\n"));
    check(&place, &["validate", ".", "--set", "clients.rate=3000 / min"], 0, &["1.yml: valid"]);
    place.file("wrong.yml", &WORKLOAD.replace("nodes: 3", "nodes: 300"));
    place.file("typo.yaml", &WORKLOAD.replace("workload", "Workload"));
    let mistakes = [
        "wrong.yml:1:30: a cluster has 1 to 9 nodes",
        "typo.yaml:3:1: unknown key `Workload`; did you mean `workload`?",
    ];
    check(&place, &["validate", "."], 2, &mistakes);
    check(&place, &["run", "."], 2, &mistakes);
}

#[test]
fn reports_cover_all_runs_of_a_command() {
    let place = Place::new();
    place.file("w.yaml", WORKLOAD);
    place.script("dies.sh", "#!/bin/sh\nexit 9\n");
    let output = |arguments: &[&str]| {
        let mut command = place.faultline(&["run", "w.yaml", "--duration", "1s", "--seed", "7"]);
        command.env("GITHUB_ACTIONS", "true").env("GITHUB_WORKSPACE", place.path());
        command.env("GITHUB_STEP_SUMMARY", place.path().join("page.md"));
        // Not repeated, because the runs are counted below.
        scheduler::run(command.args(arguments), CPU)
    };

    let two = output(&["--set", "clients.rate=90/s", "--json", "--repeat", "2"]);
    assert_eq!(two.status.code(), Some(0), "{}", text(&two));
    let runs: Vec<serde_json::Value> = two
        .stdout
        .split(|byte| *byte == b'\n')
        .filter_map(|line| serde_json::from_slice(line).ok())
        .collect();
    assert_eq!((runs.len(), runs[1]["seed"].as_u64()), (2, Some(8)), "{}", text(&two));
    let command = runs[0]["command"].as_str().unwrap();
    let settings = "--set clients.rate=90/s --duration 1s";
    assert!(command.replace('\'', "").contains(settings), "{command}");
    let junit = place.read("runs/junit.xml");
    assert!(junit.contains("name=\"w\"") && junit.contains("name=\"w #2\""), "{junit}");
    assert!(junit.contains("failures=\"0\" errors=\"0\""), "{junit}");
    assert!(place.read("runs/latest/workload.yaml").contains("rate: 90/s"));
    // Programs of users read these files, whatever the verdict.
    let files = ["history.jsonl", "trace/n1.1.jsonl", "logs/n1.1.log", "data/n1", "report.html"];
    for name in files.into_iter().chain(["junit.xml", "summary.md", "ledger.jsonl"]) {
        assert!(place.path().join("runs/latest").join(name).exists(), "{name}");
    }

    // A packed run can be checked and replayed all the same.
    assert_eq!(output(&["--compress", "--quiet"]).status.code(), Some(0));
    assert!(!place.path().join("runs/latest/history.jsonl").exists());
    check(&place, &["check", "runs/latest", "--quiet"], 0, &["PASS  runs/latest"]);
    let history = "runs/latest/history.jsonl";
    check(&place, &["report", history, "--out", "h.html"], 0, &["h.html"]);
    check(&place, &["convert", history, "-o", "h.edn"], 0, &[]);
    check(&place, &["check", history, "--follow", "--report", "f.html"], 0, &["PASS"]);
    check(&place, &["check", "runs/latest/history.jsonl.gz", "--quiet"], 0, &["PASS"]);
    check(&place, &["check", "runs/latest/history.jsonl", "--certificate", "c.json"], 0, &["PASS"]);
    check(&place, &["verify", "c.json", "runs/latest"], 0, &[]);
    check(&place, &["replay", "runs/latest", "--quiet"], 0, &["reproduced in 1 of 1 runs"]);

    let failed = output(&["--node-bin", "dies.sh", "--quiet", "--junit", "j.xml"]);
    assert_eq!(failed.status.code(), Some(4), "{}", text(&failed));
    assert!(text(&failed).contains("ERROR  w, seed 7"), "{}", text(&failed));
    assert!(text(&failed).contains("::error file=w.yaml,line=1,title=ERROR"), "{}", text(&failed));
    assert!(place.read("j.xml").contains("errors=\"1\""), "{}", place.read("j.xml"));
    assert!(place.read("page.md").contains("| ERROR | w | 7 |"), "{}", place.read("page.md"));

    check(&place, &["runs"], 0, &["PASS", "ERROR", "runs/w-"]);
    check(&place, &["prune"], 2, &["--keep"]);
    check(&place, &["prune", "--out", "runs"], 2, &["--keep"]);
    check(&place, &["prune", "--keep", "1"], 0, &["4 runs removed"]);
    check(&place, &["prune", "--older-than", "1d"], 0, &["nothing to remove"]);
}
