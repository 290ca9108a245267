use std::path::{Path, PathBuf};

use faultline_spec::workload::{Check, Routing, Workload};

use super::*;
use crate::load::check_text;

const FILE: &str = "\
roles:
  proxy:
    names: [lb]
    votes: false
    after: [store]
    node: { program: proxy, arguments: ['{{ roles.store[0].address }}', '{{ node.index }}'] }
    ready: { tcp: { port: 1 }, within: 5s }
  store:
    serves: false
    after: [meta]
    node: { program: store, start: in-order }
  meta:
    names: [meta_2, meta-1.local]
    serves: false
    digest: false
    node: { program: meta }
ready: { tcp: { port: 2 }, within: 10s }
leader: { log: leads }
digest: { command: [hash], value: output }
members: { add: { command: [add] }, remove: { command: [remove] } }
clients: { register: { stdio: { program: adapter } } }
";

/// Loads a workload for `FILE`, or returns the first line of the error.
fn workload(file: &str, system: &str, rest: &str) -> Result<Workload, String> {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("s.yaml"), file).unwrap();
    let text = format!(
        "system: {{ file: s.yaml, {system} }}\nclients: {{ count: 2, rate: 9/s }}\n\
         workload: {{ kind: register, keys: 1 }}\nduration: 5s\n{rest}"
    );
    let loaded = check_text(&directory.path().join("w.yaml"), &text);
    loaded.map_err(|error| error.to_string().lines().next().unwrap().to_string())
}

#[test]
fn roles_name_their_nodes_in_the_order_of_the_file_and_start_after_each_other() {
    let workload = workload(FILE, "nodes: 2", "faults: none").unwrap();
    let system = &workload.system;
    let layout = workload.system.layout();
    assert_eq!(layout.nodes, ["lb", "store-1", "store-2", "meta_2", "meta-1.local"]);
    assert_eq!(layout.voters(), layout.nodes[1..]);
    assert_eq!(layout.serving(), ["lb"]);
    assert_eq!(workload.routing(), Routing::Pinned, "two clients are enough for one proxy");
    let file = SystemFile::of(system).unwrap();
    let order = file.start_order(system).into_iter();
    let order: Vec<_> = order.map(|(node, after)| format!("{node}: {}", after.join(" "))).collect();
    let stores = ["store-1: meta_2 meta-1.local", "store-2: meta_2 meta-1.local store-1"];
    assert_eq!(
        order,
        [&["meta_2: ", "meta-1.local: "], &stores, &["lb: store-1 store-2"][..]].concat()
    );
    assert_eq!(file.start_limit(2), Duration::from_secs(50), "four stages, and `agree`");
}

#[test]
fn each_node_has_the_sections_of_its_role() {
    let workload = workload(FILE, "nodes: 2", "faults: none").unwrap();
    let file = SystemFile::of(&workload.system).unwrap();
    let facts = |node| {
        let within = file.ready_of(node).rules.within.as_secs();
        (
            file.role_of(node).unwrap().name.as_str(),
            within,
            file.may_lead(node),
            file.has_digest(node),
        )
    };
    assert_eq!(facts("lb"), ("proxy", 5, false, false));
    assert_eq!(facts("store-2"), ("store", 10, true, true));
    assert_eq!(facts("meta_2"), ("meta", 10, true, false));
    assert!(workload.checks().contains(&Check::StateDigests));
    let one_store = self::workload(FILE, "nodes: 1", "faults: none").unwrap();
    assert!(!one_store.checks().contains(&Check::StateDigests), "there is nothing to compare");
}

#[test]
fn errors_in_roles_have_their_positions() {
    for (right, wrong, wanted) in [
        ("after: [meta]", "after: [mta]", "10:12: unknown role `mta`; did you mean `meta`?"),
        ("after: [meta]", "after: [proxy]", "5:12: `after` has a cycle"),
        ("[lb]", "[store-7]", "3:12: `store-7` is also a node of the role `store`"),
        ("[lb]", "[lb, lb]", "3:12: `lb` is named twice"),
        ("[lb]", "[../lb]", "3:12: invalid node name `../lb`"),
        ("[lb]", "[clients]", "3:12: `clients` is reserved"),
        ("[lb]", "[]", "3:12: a role needs at least one node"),
        ("names: [lb]", "count: 4000000000", "at most 32 nodes"),
        ("names: [lb]", "names: [lb]\n    count: 1", "set `count` or `names`, not both"),
        ("votes: false", "serves: false", "at least one role must serve"),
        ("votes: false", "votes: false\n    leader: true", "5:13: only a role that votes"),
        ("votes: false", "vote: false", "4:5: unknown key `vote`"),
        ("\nready: { tcp: { port: 2 }, within: 10s }", "", "missing key `ready`"),
        ("leader:", "node: { program: x }\nleader:", "cannot be combined with `node`"),
        ("roles.store", "roles.stor", "did you mean `store`?"),
    ] {
        let text = FILE.replacen(right, wrong, 1);
        let error = SystemFile::parse(Path::new("s.yaml"), &text, PathBuf::new()).unwrap_err();
        assert!(error.to_string().contains(wanted), "{wrong}: {error}");
    }
}

#[test]
fn workloads_count_only_voters() {
    let fault = |fault: &str| format!("faults: [{{ at: 1s, for: 1s, all_of: [{fault}] }}]");
    for (system, rest, wanted) in [
        ("nodes: 0", "faults: none".into(), "set `nodes`: the role `store` has no `count`"),
        ("nodes: 11", "faults: none".into(), "at most 32 nodes, of which 12 vote"),
        ("nodes: 1", "faults: none\nexpect: { copies: 4 }".into(), "there are only 3 voters"),
        ("nodes: 1", fault("replace: { node: any of proxy }"), "the target must be a voter"),
        ("nodes: 2", fault("partition: { shape: majorities-ring }"), "needs at least 5 voters"),
        ("nodes: 2", fault("partition: { isolate: all of store }"), "takes a single node"),
    ] {
        let error = workload(FILE, system, &rest).unwrap_err();
        assert!(error.contains(wanted), "{rest}: {error}");
    }
    assert_eq!(workload(FILE, "", "faults: none").unwrap().system.nodes, 3);
    let grudge = fault("partition: { grudge: { any of proxy: all of store } }");
    assert_eq!(workload(FILE, "nodes: 10", &grudge).unwrap().system.node_names().len(), 13);
}
