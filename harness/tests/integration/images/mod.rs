//! Nodes that run from images.

mod archive;
mod storage;

use serde_json::json;
use test_support::{
    Place, can_lose_power, can_skew_clocks, check, expect, installed, is_root, repository,
};

use self::archive::build;

/// One node, and clients that need nothing of it.
const WORKLOAD: &str = "system: { file: system.yaml, nodes: 1 }\n\
    clients: { count: 1, rate: 5/s }\nworkload: { kind: echo, keys: 1 }\nduration: 2s\n";

/// Writes a system file whose clients run a command where the node runs.
fn system(place: &Place, node: &str, rest: &str) {
    let echo = "{ exec: [echo, '{{ value }}'], ok: exit == 0, value: output }";
    let clients = format!("leader: none\nclients: {{ echo: {{ echo: {echo} }} }}");
    place.file("system.yaml", &format!("node: {{ {node} }}\n{rest}\n{clients}\n"));
}

#[test]
fn image_runs_as_its_configuration_says() {
    if !installed("busybox") {
        return;
    }
    let place = Place::new();
    let report = r#"echo "$0 $*|$(id -u):$(id -g) $HOME $PWD $(hostname) $A $B$CARGO_PKG_NAME|$(
        cat /var/lib/db/seed /etc/app.conf /starts)|$(ls /bin/vi)"; sleep 99"#;
    let config = json!({
        "Entrypoint": ["sh", "-c", report], "Cmd": ["default"], "Env": ["A=image", "B=image"],
        "User": "db", "WorkingDir": "/work", "Volumes": { "/var/lib/db": {} },
    });
    let changes = "mkdir -p bin var/lib/db; touch bin/.wh.vi; printf 'seed ' >var/lib/db/seed";
    build(&place, "app.tar", &[], changes, config);
    place.file("app.conf", "conf ");
    let node = r#"image: "docker-archive:app.tar", arguments: ["{{ node.data }}", "", last],
        environment: { B: file }, mounts: { /etc/app.conf: app.conf }, aliases: [db.local],
        before_start: [[sh, -c, "printf {{ node.incarnation }} >>/starts"]]"#;
    let ready = "ready: { log: '\\|' }\nsetup: [{ run: { image: 'docker-archive:app.tar', \
        program: nslookup, arguments: [db.local] } }]";
    system(&place, node, ready);
    let kill = "faults: [{ at: 500ms, for: 100ms, all_of: [kill: { node: n1 }] }]";
    place.run(&format!("{WORKLOAD}{kill}"), 0, &[]);
    let log = place.read("runs/latest/logs/n1.2.log");
    let expected = "/var/lib/db  last|999:998 /var/lib/db /work n1 image file|seed conf 12|\n";
    assert!(log.contains(expected), "{log}");
    assert_eq!(place.read("runs/latest/data/n1/data/seed"), "seed ");
}

#[test]
fn image_finds_its_new_address_in_dns_and_in_its_hosts_file() {
    if !installed("busybox") {
        return;
    }
    let place = Place::new();
    let script = "nslookup db.local; cat /etc/hosts; echo up; sleep 99";
    build(&place, "app.tar", &[], "", json!({ "Cmd": ["sh", "-c", script] }));
    system(&place, "image: 'docker-archive:app.tar', aliases: [db.local]", "ready: { log: up }");
    let kill = "faults: [{ at: 500ms, for: 100ms, kill: { node: n1, address: new } }]";
    place.run(&format!("{WORKLOAD}{kill}"), 0, &[]);
    let log = place.read("runs/latest/logs/n1.2.log");
    assert!(log.contains("Address: 10.77.0.101") && log.contains("10.77.0.101\tn1"), "{log}");
}

#[test]
fn ordinary_user_runs_an_image_twice() {
    if !installed("busybox") || !is_root() {
        return;
    }
    let place = Place::new();
    let script = "mkdir /var/lib/db/first && echo up; sleep 99";
    build(&place, "app.tar", &[], "", json!({ "Cmd": ["sh", "-c", script] }));
    system(&place, "image: 'docker-archive:app.tar'", "ready: { log: up }");
    place.file("w.yaml", WORKLOAD);
    let twice = "faultline run w.yaml --repeat 2 --retries 2; faultline prune --keep 0";
    expect(&place, &place.shell_as(65_534, twice).output().unwrap(), 0, &["2 passed"]);
}

#[test]
fn entrypoint_that_changes_the_user_needs_the_key_user() {
    if !installed("busybox") {
        return;
    }
    let place = Place::new();
    let script = "if [ $(id -u) = 0 ]; then chown db /var/lib/db; fi; echo up; sleep 99";
    build(&place, "app.tar", &[], "", json!({ "Cmd": ["sh", "-ec", script] }));
    for (user, code, words) in [
        ("", 4, &["chown", "set `user`"][..]),
        (", user: bd", 4, &["the image has no user `bd`"]),
        (", user: db, program: nothing", 4, &["cannot run `nothing` of the image"]),
        (", user: db", 0, &[]),
    ] {
        system(&place, &format!("image: 'docker-archive:app.tar'{user}"), "ready: { log: up }");
        place.run(WORKLOAD, code, words);
    }
}

#[test]
fn upgrade_changes_the_image_and_a_replay_uses_those_of_the_run() {
    if !installed("busybox") {
        return;
    }
    let place = Place::new();
    let version = |file: &str, version: &str| {
        let script = format!(
            "trap exit TERM; printf {version} | tee -a /data/kept >>/lost; \
             echo up $(cat /data/kept) $(cat /lost); while sleep 0.1; do :; done"
        );
        let config = json!({ "Cmd": ["sh", "-c", script], "Volumes": { "/data": {} } });
        build(&place, file, &[], "", config)
    };
    let ids = json!({
        "docker-archive:old.tar": version("old.tar", "a"),
        "docker-archive:new.tar": version("new.tar", "b"),
    });
    let rest = "ready: { log: up }\nwith: { tag: old }\nversions: { new: { tag: new } }";
    system(&place, "image: 'docker-archive:{{ with.tag }}.tar'", rest);
    let upgrade = "faults: [{ at: 500ms, for: 500ms, all_of: [upgrade: { node: n1, to: next }] }]";
    let workload = WORKLOAD.replace("nodes: 1", "nodes: 1, next: new") + upgrade;
    place.run(&workload, 0, &["runs the next version"]);
    assert_eq!(place.json("run.json")["images"], ids);

    version("new.tar", "c");
    check(&place, &["replay", "runs/latest", "--trust"], 0, &[]);
    assert!(place.read("runs/latest/logs/n1.2.log").contains("up ab b\n"));
    place.run(&workload, 0, &[]);
    assert!(place.read("runs/latest/logs/n1.2.log").contains("up ac c\n"));

    for file in ["old.tar", "new.tar"] {
        build(&place, file, &[], "", json!({ "Cmd": [file] }));
    }
    place.run(&workload, 4, &["the image has no volume"]);
}

#[test]
fn faults_of_network_clock_and_disk_have_their_effect_on_etcd_in_an_image() {
    if !installed("busybox") || !installed("etcd") {
        return;
    }
    let place = Place::new();
    let config = json!({ "Entrypoint": ["etcd"], "User": "db", "Volumes": { "/var/lib/db": {} } });
    build(&place, "etcd.tar", &["etcd"], "", config);
    let bare = std::fs::read_to_string(repository("workloads/systems/etcd/system.yaml")).unwrap();
    let program = "  program: \"{{ with.program }}\"\n  version: [--version]\n";
    assert!(bare.contains(program));
    place.file("system.yaml", &bare.replace(program, "  image: docker-archive:etcd.tar\n"));
    let mut faults = vec![
        "partition: { isolate: n1 }",
        "packets: { from: all, to: all, delay: 5ms }",
        "messages: { type: append_entries, drop: 30% }",
        "clock: { node: n2, jump: +1d }",
        "disk: { node: all, files: 'member/wal/*.wal', on: fsync, delay: 5ms }",
        "pause: { node: n3 }",
    ];
    faults.retain(|fault| !fault.starts_with("clock:") || can_skew_clocks());
    if can_lose_power() {
        faults.push("power_loss: { node: n1 }");
    }
    let rule = |(at, fault)| format!("  - {{ at: {at}s, for: 900ms, all_of: [{fault}] }}\n");
    let rules: String = (1..).zip(&faults).map(rule).collect();
    let workload = "system: { file: system.yaml, nodes: 3 }\nclients: { count: 3, rate: 60/s }\n\
        workload: { kind: register, keys: 2 }\nduration: 10s\nexpect: { recovers_within: 30s }\n";
    let workload = format!("{workload}faults:\n{rules}");
    place.run(&workload, 0, &[&format!("{} faults with effect", faults.len())]);
    if workload.contains("power_loss") {
        let system = place.read("system.yaml").replace("  image:", "  data: /logs\n  image:");
        place.file("system.yaml", &system);
        place.run(&workload, 4, &["would miss the volume /var/lib/db"]);
    }
}

#[test]
fn bundle_pins_the_image_and_keeps_its_paths() {
    if !installed("busybox") {
        return;
    }
    let place = Place::new();
    let script = "mkdir -p opt/app; echo 'cat /conf/word; sleep 99' >opt/app/start";
    let id = build(&place, "app.tar", &[], script, json!({}));
    std::fs::create_dir_all(place.path().join("conf/n1/empty")).unwrap();
    place.file("conf/n1/word", "panic\n");
    let node = "image: 'docker-archive:app.tar', program: sh, arguments: [/opt/app/start], \
        mounts: { /conf: './conf/{{ node.name }}', /empty: conf/n1/empty }";
    system(&place, node, "ready: { log: panic }\nlogs: { convict: [panic] }");
    place.run(WORKLOAD, 1, &[]);
    let bundle = ["bundle", "runs/latest", "--trust", "--no-shrink", "--tries", "1", "-o", "b.tgz"];
    check(&place, &bundle, 0, &["1 of 1 runs", "needs        system/app.tar", "empty cache"]);
    let mut tar = std::process::Command::new("tar");
    assert!(tar.args(["-xf", "b.tgz"]).current_dir(place.path()).status().unwrap().success());
    assert!(place.read("w-1/workload.yaml").contains(&id));
    assert!(place.read("w-1/bug-report.md").contains(&id));
}

#[test]
fn daemons_of_an_image_end_with_its_node() {
    if !installed("busybox") {
        return;
    }
    let place = Place::new();
    // A daemon that survived would still have the port.
    let script = "httpd -p 80; echo up; sleep 99";
    build(&place, "app.tar", &[], "", json!({ "Cmd": ["sh", "-ec", script] }));
    system(&place, "image: 'docker-archive:app.tar'", "ready: { log: up }");
    for fault in ["kill", "terminate"] {
        let rule = format!("{{ at: 500ms, for: 300ms, all_of: [{fault}: {{ node: n1 }}] }}");
        place.run(&format!("{WORKLOAD}faults: [{rule}]"), 0, &[]);
    }
}

#[test]
fn command_that_an_image_lacks_is_not_sent() {
    if !installed("busybox") {
        return;
    }
    let place = Place::new();
    build(&place, "app.tar", &[], "", json!({ "Cmd": ["sleep", "99"] }));
    let ready = "ready: { exec: [nothing], when: exit != 0, within: 2s }";
    system(&place, "image: 'docker-archive:app.tar'", ready);
    place.run(WORKLOAD, 4, &["not sent", "cannot run `nothing`"]);
}

#[test]
fn power_loss_warns_of_state_outside_the_volume() {
    let place = Place::new();
    if !installed("busybox") || !can_lose_power() {
        return;
    }
    let script = "echo up | tee /data/pid; while sleep 0.05; do echo entry >>/journal; done";
    let config = json!({ "Cmd": ["sh", "-c", script], "Volumes": { "/data": {} } });
    build(&place, "app.tar", &[], "", config);
    system(&place, "image: 'docker-archive:app.tar'", "ready: { log: up }");
    let fault = "faults: [{ at: 500ms, for: 300ms, all_of: [power_loss: { node: n1 }] }]";
    place.run(&format!("{WORKLOAD}{fault}"), 3, &["warnings: n1 was writing /journal"]);
}

#[test]
fn template_of_an_image_runs_after_the_setup_record_and_past_the_placeholder_library() {
    if !installed("busybox") {
        return;
    }
    let place = Place::new();
    let changes = r"mkdir -p usr/lib v1/main; touch usr/lib/libvoidstar.so
        printf '#!/bin/sh -e\ntest -e /up\ngrep -q fuzz_json_data /usr/lib/libvoidstar.so' >a
        printf '\necho {} >/usr/lib/faultline-sdk/0; echo ok' >>a
        chmod +x a; mv a v1/main/anytime_a";
    let entrypoint = r#"sleep 1; touch /up
        echo '{"antithesis_setup":{"status":"complete"}}' >$ANTITHESIS_OUTPUT_DIR/sdk.jsonl
        sleep 99"#;
    build(&place, "app.tar", &[], changes, json!({ "Cmd": ["sh", "-c", entrypoint] }));
    let rest = "ready: { exec: ['true'] }\n\
        commands: { template: /v1, await_setup: 1m, ok_output: ok }";
    system(&place, "image: 'docker-archive:app.tar'", rest);
    place.run(&WORKLOAD.replace("echo, keys: 1", "commands"), 0, &["of the template `main`"]);
}

#[test]
fn command_in_an_image_without_a_c_library_controls_its_run() {
    if !installed("busybox") {
        return;
    }
    let place = Place::new();
    build(&place, "app.tar", &[], "", json!({ "Cmd": ["sleep", "99"] }));
    let rest = "ready: { exec: ['true'] }\ncommands: { on: n1, ok_output: running, \
        drivers: [[sh, -ec, '$ANTITHESIS_STOP_FAULTS 1; faultline exec n1 -- true; \
        faultline status']] }";
    system(&place, "image: 'docker-archive:app.tar'", rest);
    place.run(&WORKLOAD.replace("echo, keys: 1", "commands"), 0, &[]);
}

#[test]
fn final_command_that_cannot_find_its_file_in_the_image_is_unknown() {
    if !installed("busybox") {
        return;
    }
    let place = Place::new();
    build(&place, "app.tar", &[], "", json!({ "Cmd": ["sleep", "99"] }));
    place.file("check.sh", "true");
    let rest = "ready: { exec: ['true'] }\ncommands: { on: n1, ok_output: a, \
        drivers: [[echo, a]], eventually: [[sh, check.sh]] }";
    system(&place, "image: 'docker-archive:app.tar'", rest);
    place.run(&WORKLOAD.replace("echo, keys: 1", "commands"), 3, &["{{ here }}/check.sh"]);
}

#[test]
fn compose_file_runs_without_a_conversion_by_the_user() {
    if !installed("busybox") {
        return;
    }
    let place = Place::new();
    build(&place, "app.tar", &[], "", json!({ "Cmd": ["sleep", "999"] }));
    let service = "image: 'docker-archive:app.tar', environment: { A: b }, read_only: true";
    place.file("compose.yaml", &format!("services: {{ worker: {{ {service} }} }}"));
    let with = ["with", "compose.yaml", "--", "sh", "-c", "faultline exec worker -- env"];
    check(&place, &with, 0, &["A=b", "worker: ignored `read_only`"]);
    check(&place, &["replay", "runs/latest", "--trust"], 0, &["A=b"]);
    check(&place, &["up", "compose.yaml", "--json"], 0, &[r#""name":"worker""#]);
    check(&place, &["down"], 0, &[]);
}
