//! `faultline new --from-compose`.

use std::process::Command;

use serde_yaml::Value;
use test_support::{Place, check, installed, text};

const COMPOSE: &str = r#"
name: shop
include: [lib/proxy.yaml]
x-db: &db
  extends: { file: lib/common.yaml, service: db }
  healthcheck: { test: "probe $$HOSTNAME", interval: 2s, retries: 4 }
  secrets: [key]
  restart: always
services:
  db-1:
    <<: *db
    command: serve --id 1 --format '{{.Name}}' "${GREETING:-a b}" ${EMPTY-x} ${EMPTY:-y} c\ d
    volumes: ["./state/1:/data"]
    networks: { default: { ipv4_address: 172.30.0.11, aliases: [first] } }
    environment: { LEVEL: 1.10, MASK: 022, QUOTED: "022", GONE: !reset null, SEED: 172.30.0.11 }
  db-2:
    <<: *db
    command: serve --id 2 --format '{{.Name}}' "${GREETING:-a b}" ${EMPTY-x} ${EMPTY:-y} c\ d
    volumes: ["./state/2:/data"]
    networks: { default: { ipv4_address: 172.30.0.12, aliases: [second] } }
    environment: { LEVEL: 1e7, MASK: 0x10, QUOTED: True, GONE: !reset null, SEED: 172.30.0.11 }
  db-init: { image: "db:${TAG}", command: [create, "${TAG:+$TAG}"], depends_on: [db-1] }
  debug: { image: debug, profiles: [debug] }
secrets: { key: { file: lib/key } }
"#;

const FILES: [(&str, &str); 7] = [
    ("compose.yaml", COMPOSE),
    ("more.yaml", "services: { proxy: { command: !reset [], user: nobody } }"),
    (".env", "MAJOR=3\nTAG=\"${MAJOR}.6\" # pinned\nEMPTY=\n"),
    ("lib/db.env", "export FILED='$TAG'\nLEVEL=0\nLINES=\"a\\n$TAG\"\n"),
    ("lib/key", ""),
    (
        "lib/common.yaml",
        "services: { db: { image: 'db:$TAG', env_file: db.env, \
         environment: { GONE: 1, MAJOR: null }, \
         volumes: ['/data', './key:/etc/key:ro'], stop_signal: SIGINT } }",
    ),
    ("lib/proxy.yaml", "services: { proxy: { build: ., command: run, ports: ['80:8080'] } }"),
];

fn project() -> Place {
    let place = Place::new();
    std::fs::create_dir(place.path().join("lib")).unwrap();
    for (name, text) in FILES {
        place.file(name, text);
    }
    place
}

#[test]
fn printed_steps_lead_from_a_compose_file_to_a_valid_workload() {
    let place = project();
    let new = ["new", "--from-compose", "compose.yaml"];
    let printed = check(&place, &new, 0, &["system.yaml written", "proxy: ignored `ports`"]);
    check(&place, &new, 4, &["it already exists"]);
    let written = place.read("system.yaml");
    assert!(written.contains("restart: always"), "{written}");
    let (start, example) = written.split_at(written.find("# clients:").unwrap());
    place.file("system.yaml", &(start.to_string() + &example.replace("# ", "")));
    let steps: Vec<_> =
        printed.lines().filter_map(|line| line.strip_prefix("  faultline ")).collect();
    assert_eq!(steps.last(), Some(&"run faults.yaml"));
    for step in &steps[..steps.len() - 1] {
        check(&place, &Vec::from_iter(step.split(' ')), 0, &[]);
    }
    let faults = ["isolate: $old } }], name: { old: any }", "kill: all"];
    assert_eq!(place.read("faults.yaml").contains("clock: {"), cfg!(target_arch = "x86_64"));
    assert!(faults.iter().all(|fault| place.read("faults.yaml").contains(fault)));
    check(&place, &["plan", "faults.yaml"], 0, &["3 nodes"]);
}

#[test]
fn nothing_is_written_for_wrong_arguments_or_a_wrong_file() {
    let place = project();
    let new = |more: &[&str], words| {
        check(&place, &[&["new", "--from-compose"], more].concat(), 2, &[words]);
    };
    new(&["none.yaml"], "none.yaml: cannot read it");
    new(&["more.yaml"], "more.yaml: service `proxy`: `image` is missing");
    new(&["compose.yaml", "--nodes", "3"], "cannot be used with");
    new(&["compose.yaml", "system"], "ends with .yaml");
    check(&place, &["new"], 2, &["<FILE>"]);
    assert!(!place.path().join("system.yaml").exists());
}

/// `docker-compose config` prints a Compose file in which nothing is left to substitute or merge.
#[test]
fn project_is_read_as_docker_compose_reads_it() {
    if !installed("docker-compose") {
        return;
    }
    let place = project();
    let mut config = Command::new("docker-compose");
    config.args(["-f", "compose.yaml", "-f", "more.yaml", "config", "--format", "json"]);
    let output = config.current_dir(place.path()).output().unwrap();
    assert!(output.status.success(), "{}", text(&output));
    place.file("resolved.json", &String::from_utf8(output.stdout).unwrap());
    let both =
        ["new", "--from-compose", "compose.yaml", "--from-compose", "more.yaml", "ours.yaml"];
    check(&place, &both, 0, &[]);
    check(&place, &["new", "--from-compose", "resolved.json", "theirs.yaml"], 0, &[]);
    let read = |name| serde_yaml::from_str::<Value>(&place.read(name)).unwrap();
    assert_eq!(read("ours.yaml"), read("theirs.yaml"));
    assert_eq!(read("ours.yaml")["roles"]["db"]["node"]["image"], "db:3.6");
}

#[test]
fn existing_workload_is_kept_beside_converted_test_templates() {
    let place = project();
    let service = "{ image: 'oci:none', volumes: ['./lib:/opt/antithesis/test/v1/db'] }";
    place.file("suite.yaml", &format!("services: {{ a: {service} }}"));
    place.file("faults.yaml", "mine");
    let printed = ["faults.yaml was kept", "system.yaml written"];
    check(&place, &["new", "--from-compose", "suite.yaml"], 0, &printed);
    assert_eq!(place.read("faults.yaml"), "mine");
}
