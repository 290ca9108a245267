//! What becomes of the keys of one service.

use serde_json::json;

use super::{attempt, converted, service};

#[test]
fn local_images_come_from_the_daemon() {
    for (keys, image) in [
        ("image: db:1", "db:1"),
        ("image: db:1, pull_policy: never", "docker-daemon:db:1"),
        ("image: db:1, build: .", "docker-daemon:db:1"),
        ("image: db:1, build: ., pull_policy: always", "db:1"),
        ("build: .", "docker-daemon:shop-a"),
    ] {
        let result = converted(&format!("services: {{ a: {{ {keys} }} }}"));
        assert_eq!(result.node("a")["image"], image, "{keys}");
    }
    let named = converted("name: my-app\nservices: { a: { build: . } }");
    assert_eq!(named.node("a")["image"], "docker-daemon:my-app-a");
    named.assert_contains("docker compose build");
}

#[test]
fn image_that_one_service_builds_is_local_for_all() {
    for (builder, user, image, roles) in [
        ("image: db, build: .", "image: db", "docker-daemon:db", 1),
        ("image: 'db:latest', build: .", "image: db", "docker-daemon:db:latest", 1),
        ("image: db, build: .", "image: 'docker.io/library/db:latest'", "docker-daemon:db", 1),
        ("image: db, build: .", "image: db, pull_policy: never", "docker-daemon:db", 1),
        ("image: db, build: ., profiles: [build]", "image: db", "docker-daemon:db", 1),
        ("build: .", "image: 'shop-a2:latest'", "docker-daemon:shop-a2", 1),
        ("image: db, build: { tags: ['db:dev'] }", "image: 'db:dev'", "docker-daemon:db", 1),
        ("image: db, build: .", "image: 'db:1'", "db:1", 2),
        ("image: db, build: .", "image: db, pull_policy: always", "db", 2),
        ("image: db, build: ., pull_policy: always", "image: db", "db", 2),
    ] {
        let compose = format!("services: {{ a1: {{ {user} }}, a2: {{ {builder} }} }}");
        let result = converted(&compose);
        assert_eq!(result.node("a1")["image"], image, "{compose}");
        assert_eq!(result.roles().as_object().unwrap().len(), roles, "{compose}");
    }
}

#[test]
fn entrypoint_and_command_become_program_and_arguments() {
    for (keys, program, arguments) in [
        (r#"command: a 'b c' "d\"" e\ f#g"#, None, json!(["a", "b c", "d\"", "e f#g"])),
        ("entrypoint: sh -c, command: [a b]", Some("sh"), json!(["-c", "a b"])),
        ("entrypoint: [x], command: null", Some("x"), json!(null)),
        ("entrypoint: [], command: a b", Some("a"), json!(["b"])),
        ("entrypoint: [''], command: [a, 1]", Some("a"), json!(["1"])),
        ("command: --save ''", None, json!(["--save", ""])),
    ] {
        let node = converted(&service(keys)).node("a");
        assert_eq!((node["program"].as_str(), &node["arguments"]), (program, &arguments), "{keys}");
    }
    let cut = converted(&service("command: a && b"));
    assert_eq!(cut.node("a")["arguments"], json!(["a"]));
    cut.assert_contains("`command` ends at `&`");
}

#[test]
fn volumes_become_data_or_mounts() {
    let compose = service(
        "volumes: ['named:/n/', /anonymous, './new:/new', './old:/var/lib/db', './kept:/kept', \
         './a.conf:/a.conf', './etc:/etc/db', './other:/other', './old:/seed:ro', \
         '/run/engine.sock:/engine.sock', { type: tmpfs, target: /t }]",
    );
    let files = ["old/wal", "kept/.gitkeep", "a.conf", "etc/b", "other/c"].map(|name| (name, ""));
    let result = attempt(&compose, &files, &[]).unwrap();
    let node = result.node("a");
    assert_eq!(node["data"], json!(["/n", "/anonymous", "/new", "/var/lib/db", "/kept"]));
    let mounts =
        json!({ "/a.conf": "./a.conf", "/etc/db": "./etc", "/other": "./other", "/seed": "./old" });
    assert_eq!(node["mounts"], mounts);
    result.assert_contains("a guess: /var/lib/db is data");
    result.assert_contains("a guess: /other is configuration");
    result.assert_contains("/run/engine.sock is not mounted");
    assert_eq!(node["tmpfs"], json!(["/t"]));
}

#[test]
fn neighbouring_mount_stays_relative_and_a_tmpfs_volume_is_a_todo() {
    let compose = service("volumes: ['../common/c:/c:ro', '/etc/hosts:/h:ro', 'mem:/m']")
        + "volumes: { mem: { driver_opts: { type: tmpfs } } }";
    let result = converted(&compose);
    assert_eq!(result.node("a")["mounts"], json!({ "/c": "../common/c", "/h": "/etc/hosts" }));
    result.assert_contains("/m is a tmpfs volume");
}

#[test]
fn configs_and_secrets_are_mounted() {
    let compose =
        service("configs: [c, { source: t, target: /etc/t, mode: 256 }], secrets: [s, e]")
            + "configs: { c: { file: c.txt }, t: { content: \"a: {{ b }}\\n\" } }\n\
           secrets: { s: { environment: KEY }, e: { external: true } }";
    let result = attempt(&compose, &[("c.txt", "")], &[("KEY", "k")]).unwrap();
    let node = result.node("a");
    assert_eq!(node["files"], json!({ "1-t": "a: {{ b }}\n", "2-s": "<KEY>" }));
    let mounts = json!({ "/c": "./c.txt", "/etc/t": "/f/1-t", "/run/secrets/s": "/f/2-s" });
    assert_eq!(node["mounts"], mounts);
    for words in ["/run/secrets/e is external", "`configs.mode`"] {
        result.assert_contains(words);
    }
}

#[test]
fn health_check_or_a_port_says_when_a_node_is_ready() {
    for (keys, ready) in [
        (
            "healthcheck: { test: [CMD, ok], interval: 5s, timeout: 2s, retries: 5, \
             start_period: 9s }",
            json!({ "exec": ["ok"], "delay": "5s", "within": "44s" }),
        ),
        (
            "healthcheck: { test: [CMD, ok], timeout: 1s, start_period: 27s, start_interval: 2s }",
            json!({ "exec": ["ok"], "delay": "2s", "within": "2m" }),
        ),
        (
            "healthcheck: { test: a || b, interval: 1s, timeout: 1s }",
            json!({ "exec": ["/bin/sh", "-c", "a || b"], "delay": "1s", "within": "31s" }),
        ),
        (
            "healthcheck: { test: [NONE] }, ports: ['53:53/udp', '127.0.0.1:81-82:8001-8002']",
            json!({ "tcp": { "port": 8001 } }),
        ),
        (
            "healthcheck: { test: [CMD, ok], retries: 1 }",
            json!({ "exec": ["ok"], "delay": "30s", "within": "1m", "timeout": "30s" }),
        ),
        ("ports: [{ target: 7, published: 8 }]", json!({ "tcp": { "port": 7 } })),
        ("healthcheck: { test: '' }", json!(null)),
        ("healthcheck: { test: a, disable: true }", json!(null)),
    ] {
        let result = converted(&service(keys));
        assert_eq!(result.role_of("a")["ready"], ready, "{keys}");
        assert_eq!(result.conversion.text.contains("TODO: a guess"), ready["tcp"].is_object());
    }
}

#[test]
fn stop_signal_and_grace_period_are_kept() {
    let result = converted(&service("stop_signal: SIGINT, stop_grace_period: 1m30s"));
    assert_eq!(result.node("a")["stop"], json!({ "signal": "INT", "grace": "90s" }));
    assert_eq!(converted(&service("stop_signal: SIGUSR2")).node("a")["stop"]["signal"], "USR2");
    converted(&service("stop_signal: SIGRTMIN+3")).assert_contains("cannot be SIGRTMIN+3");
}

#[test]
fn each_key_that_is_not_converted_is_named() {
    let compose = service(
        "read_only: true, enviroment: {}, deploy: { resources: {} }, \"a\\nb: c\": 1, \
         networks: { n: { priority: 1 } }, extra_hosts: ['far:192.0.2.1'], network_mode: host",
    ) + "networks: { n: {} }\nvolumes: { v: { driver: nfs } }";
    let result = converted(&compose);
    let of_service = ["read_only", "enviroment", "deploy.resources", "networks.n.priority"];
    let others = ["extra_hosts: far", "network_mode: host", "networks", "volumes.v.driver"];
    for key in of_service.iter().chain(&others) {
        result.assert_contains(&format!("`{key}`"));
    }
    assert_eq!(result.node("a"), json!({ "image": "i" }));
    assert_eq!(result.conversion.text.matches("# TODO: ").count(), result.conversion.todos);
}

#[test]
fn key_that_may_change_behaviour_is_a_todo_with_its_consequence() {
    let todos = |keys| converted(&service(keys)).conversion.todos;
    assert_eq!(todos("restart: 'no', labels: [a], init: true, tmpfs: /run"), todos(""));
    for (keys, consequence) in [
        ("restart: 'on-failure:3'", "loses its limit"),
        ("deploy: { restart_policy: { delay: 5s } }", "a second after each exit"),
        ("tmpfs: '/run:size=1m'", "the default size"),
        ("volumes: ['./compose.yaml:/c']", "`chmod` fails"),
        ("unheard_of: 1", "as if it were not set"),
    ] {
        assert_eq!(todos(keys), todos("") + 1, "{keys}");
        converted(&service(keys)).assert_contains(consequence);
    }
    converted(&service("")).assert_contains("Set `user`");
}

#[test]
fn restart_policy_is_converted() {
    for (keys, policy) in [
        ("restart: 'no'", json!(null)),
        ("restart: unless-stopped", json!("always")),
        ("restart: 'on-failure:3'", json!("on-failure")),
        ("restart: always, deploy: { restart_policy: { condition: none } }", json!(null)),
        ("deploy: { restart_policy: { delay: 5s } }", json!("always")),
    ] {
        assert_eq!(converted(&service(keys)).node("a")["restart"], policy, "{keys}");
    }
}
