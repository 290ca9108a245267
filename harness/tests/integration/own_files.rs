//! Neither nodes nor commands change the files of the user.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use test_support::{Place, check, expect, has_namespaces, installed, is_root, text};

const STORE: &str = include_str!("../programs/file_store.py");
const SYSTEM: &str = r#"
node: { program: python3, arguments: [-S, ../store.py, "{{ node.address }}", store.json] }
ready: { tcp: { port: 8000 } }
leader: none
clients:
  register:
    read:
      http: { url: "http://{{ node.address }}:8000/{{ key }}" }
      ok: status in [200, 404]
      value: body.value
    write:
      http: { method: PUT, url: "http://{{ node.address }}:8000/{{ key }}", json: { value: "{{ value }}" } }
      ok: status == 200
"#;
const WORKLOAD: &str = "system: system.yaml
clients: { count: 2, rate: 30/s }
workload: { kind: register, keys: 2, mix: { read: 3, write: 1 } }
duration: 2s
faults: [{ at: 1s, for: 100ms, kill: n1 }]
";
const MINE: &str = r#"{"mine": 1}"#;
const NOBODY: u32 = 65_534;

/// A project whose server keeps its data in its working directory.
fn project() -> Option<Place> {
    let place = (installed("python3") && has_namespaces()).then(Place::new)?;
    std::fs::create_dir(place.path().join("project")).unwrap();
    place.file("store.py", STORE);
    place.file("project/system.yaml", SYSTEM);
    place.file("project/w.yaml", WORKLOAD);
    place.file("project/store.json", MINE);
    Some(place)
}

#[test]
fn node_keeps_its_working_directory_over_a_restart_and_shares_it_with_nobody() {
    let Some(place) = project() else { return };
    for seed in ["1", "2"] {
        let mut run = place.faultline(&["run", "w.yaml", "--seed", seed]);
        run.current_dir(place.path().join("project"));
        expect(&place, &test_support::scheduler::run_cluster(&mut run, |_| false), 0, &[]);
    }
    assert_eq!(place.read("project/store.json"), MINE);
}

#[test]
fn ordinary_user_gets_the_same_with_and_without_namespaces() {
    let Some(place) = project().filter(|_| is_root()) else { return };
    place.file("project/unnamed.txt", "a file that no argument names");
    let script = "cd project
        faultline run w.yaml --seed 1 --retries 2
        faultline run w.yaml --seed 2 --retries 2
        faultline with system.yaml --nodes 1 --prepare-for none -- faultline exec n1 -- sh -c 'cat un*'
        rm -r runs";
    let output = place.shell_as(NOBODY, script).output().unwrap();
    expect(&place, &output, 0, &["a file that no argument names"]);

    // Within a network of its own, so that it meets no other test there.
    let script = "ip link set lo up; echo 0 >/proc/sys/user/max_user_namespaces; cd project
        for seed in 1 2; do
            setpriv --bounding-set=-all --inh-caps=-all faultline run w.yaml --seed $seed --retries 2
        done";
    place.file("confined.sh", script);
    let output = place.shell_as(NOBODY, "unshare -rn sh -e confined.sh").output().unwrap();
    expect(&place, &output, 0, &["allows no network namespaces"]);
    assert_eq!(place.read("project/store.json"), MINE);
}

#[test]
fn nodes_do_not_see_what_others_write_there() {
    let Some(place) = project() else { return };
    let node = "node: { program: sh, arguments: [-c, 'echo {{ node.name }} >>seen; sleep 99'] }";
    place.file("system.yaml", &format!("{node}\nready: {{ exec: [grep, n, seen] }}\nleader: none"));
    place.file("seen", "first\n");
    let with = ["with", "system.yaml", "--nodes=2", "--prepare-for=none", "--"];
    let exec = ["sh", "-c", "faultline exec n2 -- cat seen"];
    check(&place, &[&with[..], &exec].concat(), 0, &["first\nn2\n"]);
    assert_eq!(place.read("seen"), "first\n");
}

#[test]
fn start_script_and_relative_working_directory_are_copies_too() {
    let Some(place) = project() else { return };
    place.script("project/start", "#!/bin/sh -e\necho >store.json; cd ${0%/*}; echo >store.json; find . >&2; echo up; sleep 99");
    let node = "node: { program: project/start, working_directory: project }";
    place.file("system.yaml", &format!("{node}\nready: {{ log: '^up' }}\nleader: none"));
    // The node also sees a file that it has looked for in vain.
    let test = "! faultline exec n1 -- cat late && echo found it >project/late && faultline exec n1 -- cat late";
    let with = ["with", "system.yaml", "--nodes=1", "--out=project/runs", "--", "sh", "-c", test];
    check(&place, &with, 0, &["found it"]);
    assert_eq!(place.read("project/store.json"), MINE);
}

#[test]
fn node_can_change_the_files_of_a_group_of_its_user() {
    let Some(place) = project().filter(|_| is_root()) else { return };
    let node = "node: { program: sh, arguments: [-ec, 'echo >>project/store.json; mktemp -p project; echo up; sleep 99'] }";
    place.file("system.yaml", &format!("{node}\nready: {{ log: '^up' }}\nleader: none"));
    let mut with = place.shell_as(54_321, "faultline with system.yaml --nodes 1 -- true");
    assert!(
        Command::new("chgrp")
            .args(["-R", "100"])
            .arg(place.path().join("project"))
            .status()
            .unwrap()
            .success()
    );
    expect(&place, &with.output().unwrap(), 0, &[]);
    assert_eq!(place.read("project/store.json"), MINE);
}

#[test]
fn team_directory_keeps_its_files_from_a_start_script_and_from_links() {
    let Some(place) = project().filter(|_| is_root()) else { return };
    let start =
        "#!/bin/sh -e\ncd ${0%/*}; echo >store.json; rm -r data; ln -s $1 data; echo up; sleep 99";
    place.script("project/start", start);
    std::fs::create_dir(place.path().join("project/data")).unwrap();
    place.file("project/data/seed", MINE);
    let node = r#"node: { program: ./start, arguments: ["{{ here }}/data"] }"#;
    place.file("project/system.yaml", &format!("{node}\nready: {{ log: '^up' }}\nleader: none"));
    let script =
        "cd project; faultline with system.yaml --nodes 1 -- faultline exec n1 -- cat data/seed";
    let mut with = place.shell_as(54_321, script);
    let mut share = Command::new("sh");
    share
        .args(["-c", "chgrp -R 100 . && chmod g+ws . data"])
        .current_dir(place.path().join("project"));
    assert!(share.status().unwrap().success());
    expect(&place, &with.output().unwrap(), 0, &[MINE]);
    assert_eq!([place.read("project/store.json"), place.read("project/data/seed")], [MINE; 2]);
}

#[test]
fn start_script_is_a_copy_without_namespaces_too() {
    let Some(place) = project().filter(|_| is_root()) else { return };
    let start =
        "#!/bin/sh -e\nD=${0%/*}; grep mine $D/store.json; echo >$D/store.json; echo up; sleep 99";
    place.script("project/start", start);
    place.file(
        "project/system.yaml",
        "node: { program: ./start }\nready: { log: '^up' }\nleader: none",
    );
    let script = "ip link set lo up; echo 0 >/proc/sys/user/max_user_namespaces; cd project
        setpriv --bounding-set=-all --inh-caps=-all faultline with system.yaml --nodes 1 -- true";
    place.file("confined.sh", script);
    let output = place.shell_as(NOBODY, "unshare -rn sh -e confined.sh").output().unwrap();
    expect(&place, &output, 0, &["allows no network namespaces"]);
    assert_eq!(place.read("project/store.json"), MINE);
}

#[test]
fn program_for_maelstrom_writes_beside_its_own_copy() {
    let Some(place) = project() else { return };
    place.script("project/start", "#!/bin/sh\ncd ${0%/*}; echo >store.json; echo has written >&2");
    let run = ["maelstrom", "-w", "echo", "--bin", "project/start", "--node-count", "1"];
    check(&place, &run, 4, &["has written"]);
    assert_eq!(place.read("project/store.json"), MINE);
}

#[test]
fn new_shares_no_file_that_the_server_writes() {
    let Some(place) = project() else { return };
    let elsewhere = Place::new();
    let absolute = elsewhere.file("store.json", MINE);
    std::os::unix::fs::symlink(&absolute, place.path().join("link.json")).unwrap();
    let absent = elsewhere.path().join("new.json");
    for file in
        ["project/store.json", "link.json", absolute.to_str().unwrap(), absent.to_str().unwrap()]
    {
        let new = ["new", "--client=http", "--port=8000", "--", "python3", "store.py"];
        check(&place, &[&new[..], &["{{ node.address }}", file]].concat(), 0, &[]);
        check(&place, &["doctor", "system.yaml"], 0, &["works"]);
        assert_eq!([place.read("project/store.json"), elsewhere.read("store.json")], [MINE; 2]);
        assert!(!absent.exists());
        for written in ["system.yaml", "gate.yaml"] {
            std::fs::remove_file(place.path().join(written)).unwrap();
        }
    }
}

#[test]
fn no_command_changes_a_file_that_has_a_name_of_its_results() {
    let place = Place::new();
    let workload = "system: { kind: raft, nodes: 3 }\nclients: { count: 5, rate: 200/s }\n\
        workload: { kind: register, keys: 1 }\nduration: 3s\n\
        faults: [{ every: 1s, for: 600ms, partition: { isolate: leader } }]\n";
    place.simulate_violation("w.yaml", workload);
    let run = std::fs::canonicalize(place.path().join("runs/latest")).unwrap();
    let seed = place.json("run.json")["seed"].clone();
    let run = run.to_str().unwrap();
    check(&place, &["campaign", "w.yaml", "--simulate", "--seeds=1..1", "--out=part"], 0, &[]);
    let txn = |kind, step| format!(r#"{{"process":0,"type":"{kind}","f":"txn","value":[{step}]}}"#);
    let steps =
        [r#"["append","x",1]"#; 2].into_iter().chain([r#"["r","x",null]"#, r#"["r","x",[]]"#]);
    let lines = ["invoke", "ok"].into_iter().cycle().zip(steps).map(|(kind, step)| txn(kind, step));
    place.file("h.jsonl", &Vec::from_iter(lines).join("\n"));

    let names = format!(
        "system.yaml gate.yaml adapter.py workload.yaml junit.xml summary.md report.html latest \
         campaign.json search.json audit.json trials/a/b findings/finding-1.yaml w-{seed}.tar.gz \
         w-system/system.yaml h.jsonl.html G-single-item-realtime.svg faultline.1 n1.key"
    );
    for directory in ["", "runs", "campaign", "search", "audit", "shrunk"] {
        for file in names.split(' ').map(|name| place.path().join(directory).join(name)) {
            let _ = std::fs::remove_file(&file);
            std::fs::create_dir_all(file.parent().unwrap()).unwrap();
            std::fs::write(file, "mine").unwrap();
        }
    }
    for log in ["logs/trials.jsonl", "other/search.jsonl"].map(|log| place.path().join(log)) {
        std::fs::create_dir(log.parent().unwrap()).unwrap();
        std::fs::write(log, "mine").unwrap();
    }
    let before = users_files(place.path());

    let audit = test_support::repository("workloads/audit.yaml");
    let refused = "name another --out";
    for (line, words) in [
        ("new --client redis -- redis-server", "already exists"),
        ("new gate.yaml --system raft", "already exists"),
        ("run w.yaml", refused),
        ("run w.yaml --duration 1s --set faults=none --out real", "again"),
        ("run w.yaml --duration 1s --set faults=none --junit own.xml", "again"),
        ("simulate w.yaml", "PASS"),
        ("with redis -- true", refused),
        ("up redis", refused),
        ("maelstrom -w echo --bin /bin/cat", refused),
        ("replay real/latest", "report"),
        (&format!("bundle {run} --tries 0"), &format!("w-{seed}.2.tar.gz")),
        (&format!("shrink {run} --time 1s"), ""),
        (&format!("report {run}"), "report"),
        ("campaign w.yaml --simulate", refused),
        ("campaign w.yaml --simulate --out .", refused),
        ("campaign w.yaml --simulate --resume logs", refused),
        ("search raft --time 1s", refused),
        ("search raft --time 1s --resume other", refused),
        ("merge part", refused),
        (&format!("audit {audit} --kind recipe --bugs ack-before-commit"), refused),
        ("report h.jsonl --model list-append", "h.jsonl.2.html"),
        ("check h.jsonl --model list-append --drawings .", "FAIL"),
        ("man .", "no generated page"),
        ("certs . n1", "only one of"),
        ("cleanup", ""),
        ("prune --keep 0", ""),
    ] {
        let output = text(&place.output_expecting(&Vec::from_iter(line.split(' ')), |_| true));
        assert!(output.contains(words), "{line}: {output}");
        assert_eq!(users_files(place.path()), before, "{line}");
    }
}

/// Returns the files that say `mine`, with their inodes.
fn users_files(directory: &Path) -> BTreeMap<PathBuf, u64> {
    let found = Command::new("grep").args(["-rlx", "mine"]).arg(directory).output().unwrap();
    let with_inode = |file: &str| (file.into(), rustix::fs::stat(file).unwrap().st_ino);
    text(&found).lines().map(with_inode).collect()
}
