//! `tmpfs`, `/etc/hosts` and shared volumes, from a Compose file to a run.

use serde_json::json;
use test_support::{Place, can_lose_power, check, installed};

use super::archive::build;

/// `db` counts its starts in its volume. It is ready when `reader`, which never restarts, has
/// copied the current count to a volume of both.
const COMPOSE: &str = r#"
services:
  db:
    image: docker-archive:app.tar
    tmpfs: /run
    volumes: ["state:/data", "common:/common"]
    healthcheck: { test: cmp /run/starts /common/seen, interval: 100ms }
    command:
      - mkdir /run/lock; grep -q added /etc/hosts && exit 1; echo 127.0.0.1 added >>/etc/hosts;
        printf x >>/data/starts; sync /data/starts /data; cp /data/starts /run; exec sleep 999
  reader:
    image: docker-archive:app.tar
    volumes: ["state:/var/lib/db:ro", "common:/out"]
    healthcheck: { test: "true", interval: 100ms }
    command: ["while sleep 0.1; do cp /var/lib/db/starts /out/new && mv /out/new /out/seen; done"]
"#;

const CLIENTS: &str = "leader: none\nclients: { echo: { echo: \
    { command: [echo, '{{ value }}'], ok: exit == 0, value: output } } }\n";

#[test]
fn restart_renews_tmpfs_and_hosts_and_keeps_volumes_shared() {
    if !installed("busybox") {
        return;
    }
    let place = Place::new();
    build(&place, "app.tar", &[], "", json!({ "Entrypoint": ["sh", "-ec"] }));
    place.file("compose.yaml", COMPOSE);
    check(&place, &["new", "--from-compose", "compose.yaml"], 0, &[]);
    let system = place.read("system.yaml") + CLIENTS;
    place.file("system.yaml", &system);
    let fault = if can_lose_power() { "power_loss" } else { "kill" };
    let rule = format!("{{ at: 300ms, for: 200ms, all_of: [{fault}: {{ node: db }}] }}");
    let workload = format!("{}faults: [{rule}]", super::WORKLOAD.replace(", nodes: 1", ""));
    place.run(&workload, 0, &[]);
    assert_eq!(place.read("runs/latest/data/shared+common/seen"), "xx");
    for (wrong, why) in [("bd:/data", "no such node"), ("db:/etc", "not in the `data`")] {
        place.file("system.yaml", &system.replace("db:/data", wrong));
        place.run(&workload, 4, &[wrong, why]);
    }
}

#[test]
fn crash_on_the_disk_of_a_node_that_lost_power_is_unknown() {
    if !installed("busybox") || !can_lose_power() {
        return;
    }
    let place = Place::new();
    build(&place, "app.tar", &[], "", json!({ "Entrypoint": ["sh", "-ec"] }));
    let compose = r#"
services:
  db:
    image: docker-archive:app.tar
    volumes: ["state:/data"]
    healthcheck: { test: "true", interval: 100ms }
    command: [exec sleep 999]
  reader:
    image: docker-archive:app.tar
    volumes: ["state:/var/lib/db:ro"]
    depends_on: [db]
    healthcheck: { test: test -s /var/lib/db/log, interval: 100ms }
    command: ["while sleep 0.1; do echo a; done >/var/lib/db/log"]
"#;
    place.file("compose.yaml", compose);
    check(&place, &["new", "--from-compose", "compose.yaml"], 0, &[]);
    place.file("system.yaml", &(place.read("system.yaml") + CLIENTS));
    let faults = "faults: [{ at: 300ms, for: 200ms, all_of: [power_loss: { node: db }] }]";
    let workload = super::WORKLOAD.replace(", nodes: 1", "") + faults;
    place.run(&workload, 3, &["reader shares the data of db"]);
}
