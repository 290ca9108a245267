//! `--node-bin` with a system file: what runs, what is reported, and what runs again.

use test_support::{Place, check};

/// The file's own program does not exist. A sidecar and a command name it too.
const SYSTEM: &str = "
with: { size: 1 }
versions: { large: { size: 2 } }
node:
  program: '{{ node.here }}/server'
  arguments: [serve, '{{ node.address }}', '{{ with.size }}']
  version: [version]
  initialize: [['{{ node.here }}/server', version]]
  sidecars: { helper: { program: '{{ node.here }}/server', arguments: [help] } }
  ports: [8000]
ready: { tcp: { port: 8000 } }
leader: none
logs: { convict: [BROKEN] }
clients:
  register:
    read: { http: { url: 'http://{{ node.address }}:8000/' }, ok: status == 200, value: none }
";
const WORKLOAD: &str = "system: { file: system.yaml, nodes: 1 }\nclients: { count: 1, rate: 50/s }
workload: { kind: register, keys: 1, mix: { read: 1 } }\nduration: 500ms\nfaults: none\n";

/// Returns a server that logs these words.
fn build(words: &str) -> String {
    format!(
        "#!/bin/sh\necho \"$(basename \"$0\") {words}\"\ncase $1 in\n\
         serve) exec python3 -S -m http.server --bind \"$2\" 8000 ;;\n\
         help) exec sleep 1000 ;;\nesac\n"
    )
}

fn place() -> Place {
    let place = Place::new();
    place.file("system.yaml", SYSTEM);
    place.file("w.yaml", WORKLOAD);
    place.script("new", &build("is BROKEN"));
    place
}

#[test]
fn binary_runs_by_its_name_and_runs_again_in_a_replay_and_a_bundle() {
    let place = place();
    std::os::unix::fs::symlink("new", place.path().join("link")).unwrap();
    check(&place, &["run", "w.yaml", "--node-bin=link", "--out=first"], 1, &["link is BROKEN"]);
    let run = "first/latest";
    assert!(place.read("first/latest/run.json").contains("/link\""));

    check(&place, &["replay", run, "--trust"], 1, &["link is BROKEN"]);
    let bundle = ["bundle", run, "--trust", "--no-shrink", "--tries=1", "-o", "b.tgz"];
    check(&place, &bundle, 0, &["1 of 1", "the bundle runs in an empty directory"]);

    place.script("new", &build("is fixed"));
    check(&place, &["replay", run, "--trust"], 2, &["link, which has changed"]);
    check(&place, &["shrink", run, "--trust"], 2, &["link, which has changed"]);
}

#[test]
fn binary_stays_after_an_upgrade_that_keeps_the_program() {
    let place = place();
    let upgrade = "--set=faults=[{ at: 0s, for: 100ms, upgrade: { node: n1, to: next } }]";
    let run = ["run", "w.yaml", "--node-bin=new", upgrade];
    check(&place, &run, 1, &["new is BROKEN"]);
    let info = place.json("run.json");
    assert_eq!(info["next_binary"], info["node_binary"]);
}

#[test]
fn build_of_a_campaign_depends_on_the_binary_and_not_on_the_program_that_it_replaces() {
    let place = place();
    let build_in = |out: &str| {
        place.output(&["campaign", "w.yaml", "--seeds=1..1", "--node-bin=new", "--out", out]);
        let log = place.read(&format!("{out}/trials.jsonl"));
        let (_, rest) = log.split_once(r#""build":{"system":""#).unwrap();
        rest[..16].to_string()
    };
    place.script("new", "#!/bin/sh\nexit 1\n");
    let first = build_in("first");
    place.script("server", "#!/bin/sh\n");
    assert_eq!(build_in("second"), first);
    place.script("new", "#!/bin/sh\nexit 2\n");
    assert_ne!(build_in("third"), first);
}
