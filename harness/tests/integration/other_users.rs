//! What a run stores or opens is closed to the other users of the machine.

use std::process::{Output, Stdio};

use test_support::{Place, expect, has_namespaces, installed, is_root, text};

/// The kernel shows this id for all users that a user namespace lacks.
const OWNER: u32 = 65_534;
const STRANGER: u32 = 54_321;
const SYSTEM: &str = "node:
  program: python3
  arguments: [-m, http.server, '8000']
  files: { server.conf: 'password {{ with.password }}' }
with: { password: none }
ready: { tcp: { port: 8000 } }
leader: none
";
const PASSWORD: &str = "made-up-Q7-password";
/// Prints the status of an HTTP request, or nothing.
const GET: &str = "import sys, http.client
connection = http.client.HTTPConnection(sys.argv[1])
connection.request('GET', '/')
print(connection.getresponse().status)";

fn place() -> Option<Place> {
    let place = (is_root() && installed("python3") && has_namespaces()).then(Place::new)?;
    place.file("system.yaml", SYSTEM);
    place.file("get.py", GET);
    Some(place)
}

fn shell(place: &Place, user: u32, script: &str) -> Output {
    place.shell_as(user, script).output().unwrap()
}

/// Returns what its owner, a stranger and root get from a port.
fn statuses(place: &Place, address: &str) -> [String; 3] {
    let get = |user| shell(place, user, &format!("python3 get.py {address}")).stdout;
    [OWNER, STRANGER, 0].map(|user| String::from_utf8(get(user)).unwrap().trim().into())
}

/// Lists the files of results that a stranger can read, also those that no listing shows.
fn readable(place: &Place, directories: &str) -> String {
    let all = text(&shell(place, 0, &format!("find {directories} -type f")));
    assert!(all.contains("history.jsonl"), "{all}");
    place.file("all", &all);
    text(&shell(
        place,
        STRANGER,
        "while read -r it; do [ ! -r \"$it\" ] || echo \"$it\"; done <all",
    ))
}

#[test]
fn stranger_reaches_neither_the_files_nor_the_ports_of_a_cluster() {
    let Some(place) = place() else { return };
    for (flag, of_stranger) in [("", ""), ("--publish-to-all", "200")] {
        let up = format!(
            "faultline up system.yaml --prepare-for none --owner {} --publish 8000 --json {flag} \
             --set system.with.password={PASSWORD}",
            std::process::id()
        );
        let output = shell(&place, OWNER, &up);
        expect(&place, &output, 0, &[]);
        let up: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        let address = up["nodes"][0]["ports"]["8000"].as_str().unwrap();

        assert_eq!(statuses(&place, address), ["200", of_stranger, "200"]);
        assert!(place.read("runs/latest/data/n1/files/server.conf").contains(PASSWORD));
        assert_eq!(readable(&place, "runs"), "");
        let processes = text(&shell(&place, STRANGER, "cat /proc/[0-9]*/cmdline || true"));
        assert!(processes.contains("--detached") && !processes.contains(PASSWORD));
        let down = expect(&place, &shell(&place, OWNER, "faultline down"), 0, &[]);
        assert_eq!(down.contains("--publish-to-all admits any user"), flag.is_empty(), "{down}");
    }
}

#[test]
fn stranger_reads_no_result_and_no_page() {
    let Some(place) = place() else { return };
    let workload = "system: { kind: raft, nodes: 3 }\nclients: { count: 5, rate: 200/s }\n\
        workload: { kind: register, keys: 1 }\nduration: 3s\n\
        faults: [{ every: 1s, for: 600ms, partition: { isolate: leader } }]\n";
    place.file("w.yaml", workload);
    let script = "mkdir runs campaign
        faultline campaign w.yaml --simulate --plant ack-before-commit --seeds 1..20 --until-failure || true
        faultline merge campaign --out runs/whole || true
        faultline bundle $(dirname $(find campaign -name run.json | head -1)) --tries 0";
    expect(&place, &shell(&place, OWNER, script), 0, &[]);
    assert_eq!(readable(&place, "runs campaign *.tar.gz"), "");

    let mut serve = place.shell_as(OWNER, "exec faultline serve --listen 127.0.0.1:0 >address");
    let mut serve = serve.stderr(Stdio::null()).spawn().unwrap();
    let printed = || std::fs::read_to_string(place.path().join("address")).unwrap_or_default();
    place.wait_until("it listens", || printed().ends_with("/\n"));
    let found = statuses(&place, printed().split('/').nth(2).unwrap());
    serve.kill().unwrap();
    serve.wait().unwrap();
    assert_eq!(found, ["200", "403", "200"]);
}

#[test]
fn node_of_another_user_works_in_a_run_that_strangers_cannot_enter() {
    let Some(place) = place() else { return };
    let script =
        "cat $PWD/get.py {{ node.files }}/a /etc/hosts && touch new {{ node.data }}/new && echo up";
    let system = format!(
        "node: {{ user: nobody, program: sh, arguments: [-c, '{script}; sleep 99'], files: {{ a: b }} }}\n\
         ready: {{ log: '^up' }}\nleader: none"
    );
    place.file("system.yaml", &system);
    // It works in a directory of its own that is closed to others, as under `sudo`.
    shell(
        &place,
        0,
        "mkdir -p home/project; mv get.py home/project; chown nobody home; chmod 700 home",
    );
    let with = [
        "with",
        "../../system.yaml",
        "--nodes=1",
        "--out",
        &format!("{}/runs", place.path().display()),
        "--",
        "true",
    ];
    let output = place.faultline(&with).current_dir(place.path().join("home/project")).output();
    expect(&place, &output.unwrap(), 0, &[]);
    assert!(!place.path().join("home/project/new").exists());
    assert_eq!(readable(&place, "runs"), "");
}
