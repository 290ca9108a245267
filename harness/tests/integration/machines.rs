//! A node is a machine: faults act on all its processes and on its memory.

use std::path::Path;

use faultline_os::processes::kernel;
use rustix::process::Signal;
use test_support::scheduler::concurrently;
use test_support::{Place, can_lose_power, installed, signal, text};

/// Writes a system whose nodes run a shell script in their data directory, with the number of the
/// start as `$1`, and a workload with these faults. `node` has more keys of the node.
fn machine(place: &Place, script: &str, node: &str, nodes: u32, faults: &str) {
    place.file("node.sh", script);
    let system = format!(
        "node: {{ program: sh, \
         arguments: ['{{{{ here }}}}/node.sh', '{{{{ node.incarnation }}}}'], \
         working_directory: '{{{{ node.data }}}}', {node} }}\nready: {{ log: up }}\nleader: none\n\
         clients: {{ echo: {{ echo: {{ exec: [sh, -c, 'cat /dev/shm/boot >>seen; echo $0', \
         '{{{{ value }}}}'], ok: exit == 0, value: output }} }} }}\n"
    );
    place.file("system.yaml", &system);
    let workload = format!(
        "system: {{ file: system.yaml, nodes: {nodes} }}\n\
         clients: {{ count: {nodes}, rate: 10/s }}\n\
         workload: {{ kind: echo, keys: 1 }}\nduration: 2s\nfaults: [{faults}]\n"
    );
    place.file("w.yaml", &workload);
}

fn fault(at: &str, fault: &str) -> String {
    format!("{{ at: {at}, for: 100ms, all_of: [{fault}] }}")
}

/// Runs the workload once, however slow the host is. Returns the report.
fn run(place: &Place) -> String {
    text(&place.output_expecting(&["run", "w.yaml", "--seed", "1"], |_| true))
}

/// The processes whose last argument is this one.
fn marked(mark: &str) -> Vec<u32> {
    let entries = std::fs::read_dir("/proc").unwrap().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let command = |pid: &u32| std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    pids.filter(|pid| command(pid).ends_with(format!("\0{mark}\0").as_bytes())).collect()
}

#[test]
fn faults_reach_the_daemons_of_the_program_of_a_sidecar_and_of_a_hook() {
    let place = Place::new();
    let mark = format!("4{}", std::process::id());
    let daemon = |name: &str| {
        format!(
            "exec 9>{name}.lock; flock -n 9 || echo {name} >>locked; \
             setsid sh -c \"env -i sleep {mark} &\" >/dev/null 2>&1; echo up"
        )
    };
    let node = format!(
        "before_start: [[sh, -c, '{}']], \
         sidecars: {{ beside: {{ program: sh, arguments: [-c, '{}; exec sleep 99'] }} }}",
        daemon("hook"),
        daemon("sidecar")
    );
    let faults = fault("200ms", "restart: { node: n1 }")
        + ", { at: 1s, for: 50s, all_of: [limit: { node: n1, open_files: 77 }] }\
           , { at: 2s, for: 50s, all_of: [pause: { node: n1 }] }";
    machine(&place, &format!("{}; exec sleep 99", daemon("program")), &node, 1, &faults);
    place.file("w.yaml", &place.read("w.yaml").replace("duration: 2s", "duration: 60s"));
    let paused = r#""f":"pause","value":{"action""#;
    let mut harness = place.start_until(&["run", "w.yaml", "--seed", "1"], paused);
    let state = |pid| (kernel::state(pid), kernel::open_files_limit(pid).ok());
    let daemons: Vec<_> = marked(&mark).into_iter().map(state).collect();
    signal(&harness, Signal::KILL);
    harness.wait().unwrap();
    assert_eq!(daemons, [(Some('T'), Some(77)); 3]);
    assert!(!place.path().join("runs/latest/data/n1/data/locked").exists());
}

#[test]
fn graceful_stop_gives_each_server_one_signal_and_its_time() {
    let place = Place::new();
    // Each server has a worker in a session of its own, which it ends itself.
    let server = "setsid sh -c \"trap 'echo worker >>stops' TERM; touch $1; sleep 99\" &\n\
         worker=$!\n\
         trap 'echo $1 >>stops; sleep 0.3; kill -9 -$worker; echo flushed >>stops; exit' TERM\n\
         while sleep 0.05; do :; done";
    let server = place.file("server.sh", server).display().to_string();
    let script = format!(
        "[ $1 = 1 ] || {{ echo up; exec sleep 99; }}\n\
         sh {server} child & setsid sh {server} session & setsid --fork sh {server} daemon\n\
         until [ -e child -a -e session -a -e daemon ]; do sleep 0.05; done; echo up; wait"
    );
    machine(&place, &script, "stop: { grace: 30s }", 1, &fault("300ms", "terminate: { node: n1 }"));
    let report = run(&place);
    let stops = place.read("runs/latest/data/n1/data/stops");
    let mut stops: Vec<_> = stops.lines().collect();
    stops.sort_unstable();
    assert_eq!(stops, ["child", "daemon", "flushed", "flushed", "flushed", "session"], "{report}");
}

#[test]
fn server_gets_the_signal_that_its_wrapper_ignores() {
    let place = Place::new();
    let script = "trap : TERM\n\
         setsid sh -c 'trap \"touch stopped; exit\" TERM; echo up; while sleep 0.05; do :; done'";
    machine(&place, script, "stop: { grace: 1s }", 1, &fault("100ms", "terminate: { node: n1 }"));
    let report = run(&place);
    assert!(place.path().join("runs/latest/data/n1/data/stopped").exists(), "{report}");
}

#[test]
fn crash_is_a_violation_also_during_a_stop_or_a_restart() {
    let on_stop = |action| format!("trap \"{action}\" TERM; echo up; while :; do sleep 0.05; done");
    let crashes = on_stop("kill -SEGV \\$\\$");
    let terminate = "terminate: { node: n1 }";
    // It outlives its wrapper, which could otherwise reap it and discard its status.
    let wrapped = on_stop("while kill -0 $PPID; do sleep 0.01; done; kill -SEGV \\$\\$");
    let at_start = "[ $1 = 2 ] && kill -ABRT $$; echo up; exec sleep 99";
    let daemon = "setsid --fork sh -c 'until [ -e seen ]; do sleep 0.05; done; kill -BUS $$'\n\
                  echo up; exec sleep 99";
    let cases = [
        (crashes, Some(terminate), Some("signal 11")),
        (format!("sh -c '{wrapped}'; :"), Some(terminate), Some("signal 11")),
        (on_stop("exit 134"), None, Some("exit status: 134")),
        (at_start.into(), Some("restart: { node: n1 }"), Some("signal 6")),
        (daemon.into(), None, Some("signal 7")),
        (on_stop("exit 1"), Some(terminate), None),
    ];
    concurrently(cases, |(script, stop, crash)| {
        let place = Place::new();
        let faults = stop.map(|stop| fault("300ms", stop)).unwrap_or_default();
        machine(&place, &format!("ulimit -c 0; {script}"), "", 1, &faults);
        let report = run(&place);
        match crash {
            Some(status) => {
                let summary = format!("n1 terminated unexpectedly ({status})");
                assert!(report.contains(&summary), "{script}: {report}");
            }
            None => assert!(!place.history().contains("node-died"), "{script}: {report}"),
        }
    });
}

#[test]
fn memory_of_a_node_is_its_own_and_lasts_until_the_power_fails() {
    if !can_lose_power() || !installed("ipcmk") {
        return;
    }
    let place = Place::new();
    let kept = tempfile::tempdir_in("/dev/shm").unwrap();
    let script = format!(
        "echo $1 >>/dev/shm/boot; ipcmk -M 1 >/dev/null; echo $1 >>{}/starts\n\
         echo up $(cat /dev/shm/boot) with $(ipcs -m | grep -c 0x).; exec sleep 99",
        kept.path().display()
    );
    let faults = [fault("200ms", "kill: { node: n1 }"), fault("1s", "power_loss: { node: n1 }")];
    machine(&place, &script, "", 2, &faults.join(", "));
    let report = run(&place);
    for (log, memory) in
        [("n1.1", "1 with 1"), ("n2.1", "1 with 1"), ("n1.2", "1 2 with 2"), ("n1.3", "3 with 1")]
    {
        let log = place.read(&format!("runs/latest/logs/{log}.log"));
        assert_eq!(log, format!("up {memory}.\n"), "{report}");
    }
    assert!(place.read("runs/latest/data/n2/data/seen").starts_with("1\n"), "a hook sees it");
    assert_eq!(std::fs::read_to_string(kept.path().join("starts")).unwrap(), "1\n1\n2\n3\n");
    assert!(!Path::new("/dev/shm/boot").exists());
}

#[test]
fn node_has_its_own_name_and_tmp_and_reboots_after_a_power_loss() {
    if !can_lose_power() {
        return;
    }
    let place = Place::new();
    let script = "printf $1 >>/tmp/faultline-starts\n\
         echo up $(uname -n) $(cat /tmp/faultline-starts) \
         $(cat /proc/sys/kernel/random/boot_id /proc/uptime); exec sleep 99";
    let faults = [fault("200ms", "kill: { node: n1 }"), fault("1s", "power_loss: { node: n1 }")];
    machine(&place, script, "", 2, &faults.join(", "));
    place.file("system.yaml", &(place.read("system.yaml") + "tmp: per-node\n"));
    let report = run(&place);
    let logs = ["n2.1", "n1.1", "n1.2", "n1.3"]
        .map(|it| place.read(&format!("runs/latest/logs/{it}.log")));
    let column = |number| logs.each_ref().map(|log| log.split(' ').nth(number).unwrap());
    assert_eq!(column(1), ["n2", "n1", "n1", "n1"], "{report}");
    assert_eq!(column(2), ["1", "1", "12", "3"]);
    let [_, first, restarted, rebooted] = column(3);
    assert!(first == restarted && first != rebooted, "{logs:?}");
    if Path::new("/proc/self/timens_offsets").exists() {
        let [_, first, restarted, rebooted] = column(4).map(|it| it.parse::<f64>().unwrap());
        assert!(rebooted < first && first <= restarted, "{logs:?}");
    }
}

#[test]
fn node_that_could_mount_its_own_proc_still_can_after_a_reboot() {
    if !can_lose_power() {
        return;
    }
    let place = Place::new();
    let script = "unshare --user --map-current-user --pid --fork --mount-proc true 2>/dev/null\n\
         echo up $?; exec sleep 99";
    machine(&place, script, "", 1, &fault("200ms", "power_loss: { node: n1 }"));
    run(&place);
    let [first, rebooted] =
        ["n1.1", "n1.2"].map(|it| place.read(&format!("runs/latest/logs/{it}.log")));
    assert_eq!(first, rebooted);
}

#[test]
fn disk_stays_full_through_a_restart_and_allows_overwrites() {
    if !can_lose_power() {
        return;
    }
    let place = Place::new();
    let script = "exec 2>/dev/null\n\
         echo up $(stat -fc %a .) $(mkdir $1 && echo created) $(echo $1 1<>old && echo wrote)\n\
         exec sleep 99";
    let faults = "{ at: 100ms, sequence: [\
         { inject: [disk: { node: n1, on: write, error: ENOSPC }] }, \
         { for: 10ms, all_of: [kill: { node: n1 }] }, { wait: 50s }] }";
    machine(&place, script, "", 1, faults);
    place.file("w.yaml", &place.read("w.yaml").replace("duration: 2s", "duration: 60s"));
    let mut harness = place.start_until(&["run", "w.yaml", "--seed", "1"], r#""f":"restart""#);
    let log = || std::fs::read_to_string(place.path().join("runs/latest/logs/n1.2.log"));
    while !log().is_ok_and(|log| log.ends_with('\n')) && harness.try_wait().unwrap().is_none() {
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    signal(&harness, Signal::TERM);
    harness.wait().unwrap();
    assert_eq!(log().unwrap(), "up 0 wrote\n");
}
