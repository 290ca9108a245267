//! How services become roles, and that each node keeps its values.

use faultline_base::random::stream;
use serde_json::{Value, json};

use super::converted;

#[test]
fn replicas_share_a_role_with_readable_templates() {
    let replica = |number, port, zone| {
        format!(
            "  db-{number}: {{ image: i, hostname: host{number}, command: [--name=db-{number}, \
             --id={number}, '--join=db-1,db-2', 'h:{port}', 'zone={zone}!'] }}\n"
        )
    };
    let result =
        converted(&format!("services:\n{}{}", replica(1, 81, "east"), replica(2, 91, "up")));
    assert_eq!(result.roles(), json!({ "db": ["db-1", "db-2"] }));
    let node = &result.file["roles"]["db"]["node"];
    let arguments = json!([
        "--name={{ node.name }}",
        "--id={{ node.index + 1 }}",
        "--join=db-1,db-2",
        "h:{{ ['81', '91'][node.index] }}",
        "zone={{ ['east', 'up'][node.index] }}!",
    ]);
    assert_eq!(node["arguments"], arguments);
    assert_eq!(node["hostname"], "host{{ node.index + 1 }}");
}

#[test]
fn services_that_may_not_be_replicas_keep_their_own_roles() {
    for (services, roles) in [
        ("a1: { image: i }, a2: { image: j }", 2),
        ("a1: { image: i, user: u }, a2: { image: i }", 2),
        ("a1: { image: i, command: x }, a2: { image: i, command: x y }", 2),
        ("a1: { image: i, environment: [A=1] }, a2: { image: i, environment: [B=1] }", 2),
        ("server: { image: i, command: server }, proxy: { image: i, command: proxy }", 2),
        ("a1: { image: i, command: start -a }, a0: { image: i, command: proxy -b }", 2),
        ("a1: { image: i, command: --replSet a }, a2: { image: i, command: --replSet b }", 2),
        ("a1: { build: one }, a2: { build: two }", 2),
        ("a1: { build: . }, a2: { build: . }", 1),
        ("north: { image: i }, south: { image: i }", 1),
    ] {
        let result = converted(&format!("services: {{ {services} }}"));
        assert_eq!(result.roles().as_object().unwrap().len(), roles, "{services}");
    }
}

#[test]
fn no_text_changes_on_its_way_to_a_node() {
    const PARTS: [&str; 30] = [
        "{", "}", "{{", "}}", "{%", "%}", "{#", "#", "'", "\"", "\\", "\n", "\r", "\t", " ", "|x",
        "-", ": ", "db1", "db2", "db10", "1", "2", "3", "01", "é", "\u{85}", "null", "a", ",",
    ];
    let names = ["db1", "db2", "db10"];
    let mut random = stream(1, "texts");
    let mut text = || -> String {
        (0..random.below(4)).map(|_| PARTS[random.below(PARTS.len() as u64) as usize]).collect()
    };
    let mut values = [(); 3].map(|()| serde_json::Map::new());
    for key in 0..1_000 {
        let start = text();
        let end = text();
        for (values, name) in values.iter_mut().zip(names) {
            let middle = [text(), String::new(), name.into()];
            values.insert(format!("V{key}"), format!("{start}{}{end}", middle[key % 3]).into());
        }
    }
    let service = |(name, values)| (name, json!({ "image": "i", "environment": values }));
    let services: Value = names.into_iter().zip(&values).map(service).collect();
    let result = converted(&json!({ "services": services }).to_string().replace('\u{85}', r"\N"));
    assert_eq!(result.roles().as_object().unwrap().len(), 1);
    for (name, values) in names.into_iter().zip(&values) {
        let found = &result.node(name)["environment"];
        values.iter().for_each(|(key, value)| assert_eq!(found[key], *value, "{name} {key}"));
    }
}

#[test]
fn fixed_addresses_become_those_of_the_run() {
    let replica = |own: u32, other: u32| {
        format!(
            "  db{own}: {{ image: i, networks: {{ n: {{ ipv4_address: 10.0.0.{own} }} }}, command: \
             ['10.0.0.{own}:1', 'seed=10.0.0.1', 'to 10.0.0.{other}', 10.0.0.11 110.0.0.1] }}\n"
        )
    };
    let client = "  c: { image: j, extra_hosts: { first: 10.0.0.1 }, command: 10.0.0.2 }";
    let compose = format!("services:\n{}{}", replica(1, 2), replica(2, 1));
    let result = converted(&compose);
    let expected = json!(["<db2>:1", "seed=<db1>", "to <db1>", "10.0.0.11 110.0.0.1"]);
    assert_eq!(result.node("db2")["arguments"], expected);
    result.assert_contains("each node gets one new address");
    let result = converted(&(compose + client));
    assert_eq!(result.node("c")["arguments"], json!(["<db2>"]));
    assert_eq!(result.node("db1")["aliases"], json!(["first"]));
}

#[test]
fn other_names_of_a_service_become_aliases() {
    let result = converted(
        "services:\n  a: { image: i, container_name: box, \
         networks: { n: { aliases: [x, a] } } }\n  \
         leader: { image: j, links: ['a:linked'], command: shop-a-1:80, hostname: x }",
    );
    assert_eq!(result.node("a")["aliases"], json!(["box", "x", "shop-a-1", "linked"]));
    assert_eq!(result.node("leader-node")["aliases"], json!(["leader"]));
    result.assert_contains("x stands for each of a, leader-node");
}

#[test]
fn scaled_service_becomes_numbered_nodes() {
    let result = converted(
        "services: { db: { image: i, deploy: { replicas: 40 }, volumes: ['v:/v'] }, \
         off: { image: i, scale: 0 } }",
    );
    assert_eq!(result.roles()["db"][39], "db-40");
    assert_eq!(result.node("db-2")["aliases"], json!(["db", "shop-db-2"]));
    for words in ["these are 40 nodes", "/v is shared", "left out off"] {
        result.assert_contains(words);
    }
}

#[test]
fn dependencies_become_the_start_order() {
    let healthy = |name| format!("depends_on: {{ {name}: {{ condition: service_healthy }} }}");
    let result = converted(&format!(
        "services:\n  web: {{ image: w, depends_on: [db1, z2] }}\n  \
         db2: {{ image: i, {} }}\n  db1: {{ image: i }}\n  db3: {{ image: i, {} }}\n  \
         z1: {{ image: z }}\n  z2: {{ image: z, depends_on: [z1] }}",
        healthy("db1"),
        healthy("db1"),
    ));
    let roles = json!({ "db": ["db1", "db2"], "db3": ["db3"], "z": ["z1", "z2"], "web": ["web"] });
    assert_eq!(result.roles(), roles);
    assert_eq!(result.node("db1")["start"], "in-order");
    assert_eq!(result.node("z1")["start"], json!(null));
    assert_eq!(result.role_of("web")["after"], json!(["db", "z"]));
}

#[test]
fn init_containers_become_setup_steps() {
    let result = converted(
        "services:\n  db: { image: i, volumes: ['v:/v'] }\n  \
         schema: { image: s, command: create, depends_on: [db], volumes: ['v:/w'] }\n  \
         app: { image: a, \
         depends_on: { schema: { condition: service_completed_successfully } } }\n  \
         db-init: { image: j, hostname: h }",
    );
    assert_eq!(result.roles(), json!({ "db": ["db"], "app": ["app"] }));
    assert_eq!(result.role_of("app")["after"], json!(["db"]));
    let schema = json!({ "image": "s", "arguments": ["create"], "shared": { "/w": "db:/v" } });
    assert_eq!(result.file["setup"], json!([{ "run": schema }, { "run": { "image": "j" } }]));
    for words in ["runs this before app", "a guess from its name", "`hostname`"] {
        result.assert_contains(words);
    }
}

#[test]
fn init_container_with_a_health_check_is_a_node_with_a_todo() {
    converted("services: { setup: { image: i, healthcheck: { test: ok } } }")
        .assert_contains("the exit of a node is a violation");
}

#[test]
fn shared_volume_stays_the_data_of_its_only_writer() {
    let result = converted(
        "services:\n  leader: { image: i, volumes: ['./state:/data', 'both:/b'] }\n  \
         backup: { image: j, volumes: ['./state:/in:ro', 'both:/c'] }",
    );
    let owner = result.node("leader-node");
    assert_eq!([&owner["data"], &owner["shared"]], [&json!(["/data"]), &json!({ "/b": "both" })]);
    let shared = json!({ "/in": "leader-node:/data", "/c": "both" });
    assert_eq!(result.node("backup"), json!({ "image": "j", "shared": shared }));
}
