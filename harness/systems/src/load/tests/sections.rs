//! Values that make no sense, in the sections on system, clients, objects and expectations.

use faultline_spec::workload::Routing;

use super::{GOOD, check, read};
use crate::load::load;
use crate::system_file::file::SystemFile;

#[test]
fn invalid_value_is_reported_with_position() {
    check("500/s", "500", "5:9: `500` is not a rate; write 500/s");
    check("500/s", "-5/s", "5:9: `-5/s` is not a rate; write 500/s");
    check("500/s", "0/s", "5:9: a rate of 0 sends no operations");
    check("30s", "5x", "11:11: `5x` is not a duration; write 500ms, 1.5s or 2m");
    check("30s", "0s", "11:11: the duration must be above 0");
    check("nodes: 5", "nodes: 0", "2:30: a cluster has 1 to 9 nodes");
    check("nodes: 5", "nodes: -1", "2:30: invalid value: integer `-1`, expected a whole number");
    check(
        "nodes: 5",
        "nodes: many",
        "2:30: invalid type: string \"many\", expected a whole number",
    );
    check("keys: 8", "keys: 0", "9:9: at least one key is needed");
    check("count: 10", "count: 0", "4:10: at least one client is needed");
    check("pinned", "pined", "6:12: unknown value `pined`; did you mean `pinned`?");
    check(
        "kind: raft",
        "kind: paxos",
        "2:17: unknown value `paxos`; expected one of raft, maelstrom, consul, etcd, galera, kafka, minio, mongodb, mysql, nats, nomad, patroni, postgres, rabbitmq, redis, seaweedfs, valkey-cluster, vault, zookeeper",
    );
    check(
        "[linearizable]",
        "[linearisable]",
        "19:10: unknown value `linearisable`; did you mean `linearizable`?",
    );
    check("10%", "110%", "18:26: `110%` is not a percentage; write 0% to 100%");
    check(
        "isolate: leader",
        "isolate: laeder",
        "16:31: unknown target `laeder`; did you mean `leader`?",
    );
    check("node: any", "node: n6", "17:23: there is no node n6: the nodes are n1 to n5");
    check("for: 2s", "for: 5s", "14:10: a fault must be shorter than its period of 5s");
    check(
        "every: 5s",
        "every: 40s",
        "13:12: the period is longer than the run: the fault would never happen",
    );
    check("jitter: 20ms", "from: leader, to: leader", "18:18: a node has no link to itself");
    check("read: 100 }", "reed: 100 }", "21:9: unknown operation `reed`; did you mean `read`?");
    check("mix: { read: 5,", "mix: {", "21:9: the mix has no read, so none can succeed");
    check(
        "nodes: 5",
        "nodes: 5.5",
        "2:30: invalid type: floating point `5.5`, expected a whole number",
    );
    check("{ kind: raft, nodes: 5 }", "[raft]", "2:9: invalid type: sequence, expected a mapping");
    check("checks: [linearizable]", "checks: []", "19:9: at least one check is needed");
    check("[linearizable]", "[linearizable, linearizable]", "19:9: a check is named twice");
    check("rate: 500/s", "rate: 0.0000000001/s", "5:9: at least 0.01/s");
    check(
        "nodes: 5",
        "nodes: 5, election_timeout: 10ms",
        "2:51: must be at least 100ms, because heartbeats are sent every 50ms",
    );
    for (limit, expected) in [
        ("segment: 10B", "2:52: from 1kB to 64MiB"),
        ("snapshot_chunk: 1MB", "2:59: from 100B to 256KiB"),
        ("append_entries: 1B", "2:59: from 100B to 256KiB"),
        ("in_flight: 0", "2:54: from 1 to 64 messages"),
        ("in_flight: 4kB", "2:54: invalid type: string \"4kB\", expected a whole number"),
    ] {
        check("nodes: 5", &format!("nodes: 5, limits: {{ {limit} }}"), expected);
    }
    check(
        "kind: register",
        "kind: broker",
        "8:9: the reference node is not a message broker; try the built-in `kind: nats`",
    );
    check(
        "keys: 8",
        "keys: 8\n  delivery: exactly-once",
        "10:13: `delivery` does not apply to `kind: register`",
    );
    check("read: 100", "read: 0", "21:9: a minimum of 0 is always met");
    let expects = |written: &str, expected: &str| check("recovers_within: 10s", written, expected);
    expects(
        "drains_within: 5m",
        "22:18: `drains_within` applies only to `kind: queue` and `kind: broker`",
    );
    expects("gap_max: 0s", "22:12: the time limit must be above 0");
    expects("gap_max: soon", "22:12: `soon` is not a duration; write 500ms, 1.5s or 2m");
    expects("gap_max: { reed: 2s }", "22:14: unknown operation `reed`; did you mean `read`?");
    expects("copies: 9", "22:11: there are only 5 nodes");
    expects("copies: most", "22:11: expected a number of disks, or `majority`");
    expects(
        "notices: { lost_wirte: 95% }",
        "22:14: unknown mutant `lost_wirte`; did you mean `lost_write`?",
    );
    expects("staleness: {}", "22:14: no limit is set: write `staleness: { time: 2s }`");
    expects("staleness: { time: 2s }", "22:14: this limit needs `bounded-staleness` in `checks`");
    expects(
        "progress: on",
        "22:13: invalid value: string \"on\", expected a duration such as 8s, `off`, or a mapping \
         such as { within: 8s }",
    );
    expects(
        "progress: { witin: 8s }",
        "22:15: unknown key `witin` in `progress`; did you mean `within`?",
    );
    expects("progress: { within: 0s }", "22:23: the time limit must be above 0");
}

/// A pinned client for each node but the leader would never succeed.
#[test]
fn fewer_clients_than_nodes_follow_the_leader() {
    let routing = |clients: &str| {
        let text = format!(
            "system: {{ kind: raft, nodes: 3 }}\nclients: {{ rate: 10/s, {clients} }}\n\
             workload: {{ kind: counter, keys: 1 }}\nfaults: none\nduration: 5s"
        );
        read(&text).unwrap().routing()
    };
    assert_eq!(routing("count: 2"), Routing::Leader);
    assert_eq!(routing("count: 3"), Routing::Pinned);
    assert_eq!(routing("count: 2, routing: any"), Routing::Any);
}

#[test]
fn cluster_of_one_skips_checks_that_compare_nodes() {
    let alone = |checks: &str| {
        let clients = "clients: { count: 1, rate: 10/s }";
        let work = "workload: { kind: counter, keys: 1 }";
        let text = format!(
            "system: {{ kind: raft, nodes: 1 }}\n{clients}\n{work}\nfaults: none\nduration: 5s\n{checks}"
        );
        read(&text).map_err(|error| error.to_string())
    };
    let names: Vec<_> = alone("").unwrap().checks().iter().map(|check| check.name()).collect();
    assert!(names.contains(&"commit-quorum"), "{names:?}");
    assert!(!names.contains(&"state-digests") && !names.contains(&"log-matching"), "{names:?}");
    let wrong = alone("checks: [state-digests]").unwrap_err();
    let expected = "6:10: `state-digests` compares nodes, and there is only one";
    assert!(wrong.contains(expected), "{wrong}");
}

#[test]
fn options_of_another_kind_of_object_are_rejected() {
    check("register", "registre", "8:9: unknown value `registre`; did you mean `register`?");
    check(
        "keys: 8",
        "keys: 8\n  accounts: 3",
        "10:13: `accounts` does not apply to `kind: register`",
    );
    check(
        "kind: register",
        "kind: counter",
        "10:19: unknown key `write` in `mix`; expected one of read, add",
    );
    let mix = "mix: { read: 5, write: 4, cas: 1 }";
    check(
        "kind: register\n  keys: 8\n  mix: { read: 5, write: 4, cas: 1 }",
        "kind: lock\n  keys: 8\n  mix: {}",
        "10:8: `mix` does not apply to locks: each client alternates between acquire and release",
    );
    check(mix, "mix: { read: 0 }", "10:8: at least one operation must have a weight above 0");
    check("[linearizable]", "[bank]", "19:10: `bank` does not apply to `kind: register`");
    check(
        "rate: 500/s",
        "rate: 500/s\n  retry_for: 1s",
        "6:14: must be longer than the timeout of one attempt, and at most 30s",
    );
    let kind = |spoilt: &str, expected: &str| {
        check("kind: register\n  keys: 8\n  mix: { read: 5, write: 4, cas: 1 }", spoilt, expected);
    };
    kind("kind: bank\n  keys: 1\n  accounts: 1", "10:13: must be from 2 to 1000");
    kind("kind: rw-register\n  keys: 1\n  txn_length: 0", "10:15: must be from 1 to 64");
    kind(
        "kind: set\n  keys: 1\n  elements: x",
        "10:13: invalid type: string \"x\", expected a whole number",
    );
}

#[test]
fn our_own_node_has_no_leases() {
    let mix = "mix: { read: 5, write: 4, cas: 1 }";
    let lease = GOOD.replacen("kind: register", "kind: lease", 1).replacen(mix, "ttl: 1s", 1);
    let error = read(&lease.replacen("[linearizable]", "[lease]", 1)).unwrap_err().to_string();
    assert!(error.contains("only locks that do not expire: use `kind: lock`"), "{error}");
}

#[test]
fn eventually_consistent_objects_are_read_on_every_node() {
    let written = |work: &str, clients: &str, expect: &str| {
        read(&format!(
            "system: {{ kind: raft, nodes: 3 }}\nclients: {{ count: 3, rate: 10/s{clients} }}\n\
             workload: {{ keys: 1, {work} }}\nduration: 5s\nexpect: {{ {expect} }}\n"
        ))
    };
    let fails = |work: &str, clients: &str, expect: &str, expected: &str| {
        let error = written(work, clients, expect).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    };
    let followers = ", follower_reads: true";
    let set = "kind: set-full, eventual: true";
    for work in [set, "kind: pn-counter", "kind: pn-counter, grow_only: true"] {
        written(work, followers, "").unwrap();
        fails(work, "", "", "followers reject them without `follower_reads: true`");
    }
    fails("kind: counter, eventual: true", followers, "", "`eventual` does not apply to");
    fails("kind: set-full, commits: true", "", "", "`commits` does not apply to");
    fails(
        "kind: stream, commits: true",
        "",
        "",
        "the reference node does not store consumer offsets",
    );
    fails("kind: echo", "", "", "the reference node has no echo");
    let limited = written(set, followers, "stable_latency: { median: 400ms, max: 1s }").unwrap();
    let limits = limited.expect.stable_latency.unwrap().limits();
    let limits: Vec<_> = limits.map(|(name, limit)| (name, limit.as_millis())).collect();
    assert_eq!(limits, [("p50", 400), ("max", 1000)]);
    fails(set, followers, "stable_latency: {}", "no limit is set");
    let limit = "stable_latency: { max: 1s }";
    fails(
        "kind: pn-counter",
        followers,
        limit,
        "`stable_latency` applies only to `kind: set-full`",
    );
}

#[test]
fn consumers_commit_only_where_clients_can() {
    for system in ["redis", "postgres"] {
        for mix in ["", ", mix: { send: 1 }"] {
            let written = |commits: &str| {
                read(&format!(
                    "system: {{ kind: {system}, nodes: 3 }}\nclients: {{ count: 3, rate: 10/s }}\n\
                     workload: {{ kind: stream, keys: 1{commits}{mix} }}\nduration: 5s\n"
                ))
            };
            written("").unwrap();
            let error = written(", commits: true").unwrap_err().to_string();
            assert!(error.contains("or remove `commits`"), "{error}");
        }
    }
}

#[test]
fn bounded_staleness_needs_a_bound() {
    let text = GOOD.replacen("checks: [linearizable]", "checks: [bounded-staleness]", 1);
    let error = read(&text).unwrap_err().to_string();
    assert!(error.contains("`bounded-staleness` needs a bound"), "{error}");
}

#[test]
fn register_whose_reads_may_be_old_is_checked_by_their_age() {
    let text = GOOD.replacen("checks: [linearizable]\n", "", 1).replacen(
        "recovers_within: 10s",
        "staleness: { versions: 3 }",
        1,
    );
    let names: Vec<_> = read(&text).unwrap().checks().iter().map(|check| check.name()).collect();
    assert_eq!(names[0], "bounded-staleness");
    assert!(names.contains(&"commit-quorum") && !names.contains(&"linearizable"), "{names:?}");
}

#[test]
fn bank_is_rejected_when_the_first_election_is_under_test() {
    let text = GOOD
        .replacen("kind: register", "kind: bank", 1)
        .replacen("mix: { read: 5, write: 4, cas: 1 }", "mix: { read: 1 }", 1)
        .replacen("[linearizable]", "[bank]", 1);
    read(&text).unwrap();
    let early = text.replacen("nodes: 5", "nodes: 5, first_election_timeout: 1s", 1);
    let error = read(&early).unwrap_err().to_string();
    assert!(error.starts_with("w.yaml:2:57: accounts are funded before"), "{error}");
}

#[test]
fn port_above_the_last_one_is_refused_wherever_it_stands() {
    let directory = tempfile::tempdir().unwrap();
    let place = |name: &str| directory.path().join(name);
    let problems = |ready: &str, client: &str, with: &str| {
        let system = format!(
            "with: {{ port: 80 }}\nnode: {{ program: x }}\nready: {{ {ready} }}\n\
             clients: {{ register: {{ redis: {{ port: {client} }} }} }}\n"
        );
        std::fs::write(place("system.yaml"), system).unwrap();
        let workload = format!(
            "system: {{ file: system.yaml, nodes: 3, with: {{ {with} }} }}\n\
             clients: {{ count: 3, rate: 5/s }}\nworkload: {{ kind: register, keys: 1 }}\n\
             duration: 1s\n"
        );
        std::fs::write(place("w.yaml"), workload).unwrap();
        load(&place("w.yaml")).err().map(|error| error.to_string()).unwrap_or_default()
    };
    let tcp = "tcp: { port: 80 }";
    let given = "'{{ with.port }}'";
    assert_eq!(problems(tcp, given, "port: 81"), "");
    let expected = "`port: 80000` is not a valid port";
    let url = "`http://10.0.0.1:80000/` needs a port";
    for (ready, client, with, place, expected) in [
        ("http: { url: 'http://{{ node.address }}:80000/' }", given, "", "system.yaml:3:8", url),
        ("tcp: { port: 80000 }", given, "", "system.yaml:3:17", expected),
        (tcp, "80000", "", "system.yaml:4:33", expected),
        (tcp, given, "port: 80000", "w.yaml:1:54", expected),
    ] {
        let found = problems(ready, client, with);
        assert!(found.contains(&format!("{place}: {expected}")), "{found}");
    }
    let listed =
        "node: { program: x, ports: [80000] }\nready: { tcp: { port: 80 } }\nclients: {}\n";
    std::fs::write(place("system.yaml"), listed).unwrap();
    let error = SystemFile::load(&place("system.yaml"), None).unwrap_err().to_string();
    assert!(error.contains("system.yaml:1:29: "), "{error}");
    assert!(error.contains("expected a whole number up to 65535"), "{error}");
}

#[test]
fn rules_of_raft_can_be_named_where_messages_show_them() {
    let description = |system: &str, check: &str| {
        let text = format!(
            "system: {{ nodes: 3, {system} }}\nclients: {{ count: 3, rate: 10/s }}\n\
             workload: {{ kind: register, keys: 1 }}\nduration: 9s\nfaults: none\n\
             checks: [{check}]\n"
        );
        read(&text).map_or_else(|error| error.to_string(), |_| String::new())
    };
    assert_eq!(description("kind: etcd", "vote-once, log-matching"), "");
    assert!(description("kind: etcd", "index-order").contains("only the reference node writes"));
    assert!(description("kind: redis", "vote-once").contains("its system file names no protocol"));
    assert!(description("kind: etcd, links: proxy", "vote-once").contains("not `links: proxy`"));
    assert!(
        description("kind: etcd, links: relay", "vote-once")
            .contains("`links: relay` applies only to")
    );
}

#[test]
fn scans_need_a_client_that_has_them() {
    for (system, words) in [("raft", "scans need a system file"), ("redis", "cannot scan")] {
        let text = format!(
            "system: {{ kind: {system}, nodes: 3 }}\nclients: {{ count: 2, rate: 10/s }}\n\
             workload: {{ kind: rw-register, keys: 9, mix: {{ scan: 1, w: 1 }} }}\nduration: 5s\n"
        );
        let error = read(&text).unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}
