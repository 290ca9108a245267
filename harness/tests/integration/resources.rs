//! Hosts with too few open files, processes or disk space.

use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Output};

use serde_json::Value;
use test_support::scheduler::{self, CLUSTER};
use test_support::{Place, check, expect, has_namespaces, installed, skip_without};

const SYSTEM: &str = "node: { program: sh, arguments: ['{{ here }}/server.sh', '{{ node.data }}'] }
ready: { log: started }
leader: none
commands: { drivers: [[sh, -c, 'echo limit $(ulimit -n)']], ok_output: limit }
";
const WORKLOAD: &str = "system: { file: system.yaml, nodes: 1 }\nclients: { count: 1, rate: 5/s }\n\
    workload: { kind: commands }\nduration: 1m\nfaults: none\n";
const COMMANDS: [&str; 3] = ["up system.yaml", "run w.yaml --repeat 9", "search system.yaml"];

fn place(server: &str) -> Option<Place> {
    let place = has_namespaces().then(Place::new)?;
    place.file("server.sh", server);
    place.file("system.yaml", SYSTEM);
    place.file("w.yaml", WORKLOAD);
    Some(place)
}

/// Runs a script in which `$0` is the binary.
fn shell(place: &Place, wrapper: &[&str], script: &str) -> Output {
    let faultline = place.faultline(&[]);
    let mut command = Command::new("env");
    command.args(wrapper).args(["sh", "-ec", script]).arg(faultline.get_program());
    command.envs(faultline.get_envs().filter_map(|(name, value)| Some((name, value?))));
    scheduler::run(command.current_dir(place.path()), CLUSTER)
}

fn shell_with_own_mounts(place: &Place, script: &str) -> Output {
    let flags = if rustix::process::getuid().is_root() { "-m" } else { "-rm" };
    shell(place, &["unshare", flags], script)
}

fn on_small_disk(place: &Place, command: &str) -> Output {
    let (name, rest) = command.split_once(' ').unwrap();
    let script = format!(
        r#"mkdir -p disk; mount -t tmpfs -o size=16m none disk; "$0" {name} --out disk/out {rest}"#
    );
    shell_with_own_mounts(place, &script)
}

#[track_caller]
fn expect_shortage(place: &Place, output: &Output, resource: &str) {
    let text = expect(place, output, 4, &[&format!("the host is short of {resource}")]);
    assert!(!text.contains("FAIL") && !text.contains("a node did not start"), "{text}");
    assert!(text.matches("again with").count() <= 1, "{text}");
}

#[test]
fn only_the_harness_gets_more_open_files() {
    let Some(place) = place("test $(ulimit -n) = 40 && echo started && sleep 999") else { return };
    place.file("system.yaml", &SYSTEM.replace("ok_output: limit", "ok_output: limit 40"));
    let script = r#"ulimit -Sn 40
        "$0" up system.yaml
        "$0" exec n1 -- sh -c 'echo "exec has $(ulimit -n)."'
        "$0" down
        "$0" campaign w.yaml --seeds 1..1 --set duration=1s"#;
    expect(&place, &shell(&place, &[], script), 0, &["exec has 40."]);
}

#[test]
fn connections_beyond_the_hard_limit_end_the_cluster_with_an_error() {
    let server = "python3 -uc 'import socket, time
server = socket.create_server((\"\", 8000), backlog=999)
print(\"started\")
time.sleep(999)'";
    let Some(place) = place(server).filter(|_| installed("python3")) else { return };
    let script = r#"ulimit -n 200; "$0" up system.yaml --publish 8000 --json --owner $PPID"#;
    let output = shell(&place, &[], script);
    expect(&place, &output, 0, &[]);
    let up: Value = serde_json::from_slice(&output.stdout).unwrap();
    let address = up["nodes"][0]["ports"]["8000"].as_str().unwrap();
    let _pool = Vec::from_iter((0..120).map(|_| TcpStream::connect(address)));
    let node = format!("/proc/{}", up["nodes"][0]["pid"]);
    place.wait_until("the node is gone", || !std::fs::exists(&node).unwrap());
    check(&place, &["down"], 4, &["short of file descriptors", "200 open files"]);
}

#[test]
fn node_sees_more_entries_of_shared_memory_than_the_harness_can_open() {
    let server = "test $(ls /dev/shm/*/file | wc -l) = 300 && echo started && sleep 999";
    let Some(place) = place(server) else { return };
    let script = r#"mount -t tmpfs none /dev/shm
        for name in $(seq 300); do mkdir /dev/shm/$name; : >/dev/shm/$name/file; done
        ulimit -n 200
        "$0" with system.yaml --nodes 1 -- true"#;
    expect(&place, &shell_with_own_mounts(&place, script), 0, &["PASS"]);
}

#[test]
fn command_without_enough_open_files_does_not_start() {
    let Some(place) = place("") else { return };
    for command in COMMANDS {
        let output = shell(&place, &[], &format!(r#"ulimit -n 20; "$0" {command}"#));
        expect_shortage(&place, &output, "file descriptors");
    }
}

#[test]
fn disk_that_fills_up_ends_the_command() {
    let Some(place) = place("head -c 20000000 /dev/zero >$1/log; sleep 999") else { return };
    for command in COMMANDS {
        expect_shortage(&place, &on_small_disk(&place, command), "disk space");
    }
}

#[test]
fn crash_after_a_failed_preallocation_is_no_violation() {
    let server = "echo started; until test -e $0.go; do sleep 0.05; done; fallocate -l 64m $1/log";
    let Some(place) = place(server) else { return };
    place.file("test.sh", "touch server.sh.go; until faultline status | grep down; do :; done");
    let output = on_small_disk(&place, "with system.yaml --nodes 1 -- sh test.sh");
    expect_shortage(&place, &output, "disk space");
}

#[test]
fn processes_that_run_out_end_the_command() {
    // The limit counts all processes of a user, so the test needs one of its own.
    if !rustix::process::getuid().is_root() {
        return skip_without("root");
    }
    let Some(place) = place("while :; do sleep 999 & done") else { return };
    std::fs::set_permissions(place.path(), PermissionsExt::from_mode(0o777)).unwrap();
    let user = 50_000 + std::process::id() % 10_000;
    for command in COMMANDS {
        // That user may not reach the binary where it is.
        let script = format!(
            r#"touch faultline; mount --bind "$0" faultline
            setpriv --reuid {user} --regid {user} --clear-groups \
                prlimit --nproc=80 ./faultline {command}"#
        );
        expect_shortage(&place, &shell(&place, &["unshare", "-m"], &script), "processes");
    }
}
