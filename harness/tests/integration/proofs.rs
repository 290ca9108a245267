//! A guarantee fails for a server that breaks its sentence, and passes the correct one. The servers
//! are in `tests/samples/proofs`, and their traits switch bugs and harmless quirks on.

use test_support::scheduler::concurrently;
use test_support::{Place, can_lose_power, check, has_namespaces, installed, repository};

/// A system file with the other keys of `system`.
type System = (&'static str, &'static str);

const STORE: System = ("store/system.yaml", "nodes: 1");
const CLUSTER: System = ("cluster/system.yaml", "nodes: 3");
const WITH_SPARES: System = ("cluster/system.yaml", "nodes: 5, members: 3");
const HEARTBEATS: System = ("heartbeats/system.yaml", "nodes: 3");

const LOST: &str = "lost write";
const SHORT_LIMITS: &str = "expect={ progress: 12s, recovers_within: 12s }";

/// Returns a directory with a gate of one guarantee.
fn gate((file, keys): System, with: &str, guarantee: &str) -> Option<Place> {
    if !installed("python3") || !can_lose_power() {
        return None;
    }
    let file = repository(&format!("harness/tests/samples/proofs/{file}"));
    let place = Place::new();
    let text = format!(
        "system: {{ file: '{file}', {keys}, sync_after_start: true, with: {{ {with} }} }}
clients: {{ rate: 50/s, routing: near }}
workload: {{ kind: register, keys: 50, mix: {{ read: 1, write: 1 }} }}
guarantees: [{guarantee}]
expect: {{ progress: 40s, recovers_within: 60s }}
"
    );
    place.file("gate.yaml", &text);
    Some(place)
}

/// Plays a guarantee on a server with some traits, and expects an exit code and a phrase.
fn play(system: System, traits: &str, guarantee: &str, code: i32, phrase: &str) {
    let Some(place) = gate(system, &format!("traits: '{traits}'"), guarantee) else { return };
    check(&place, &["run", "gate.yaml", "--seed=1"], code, &[phrase]);
}

/// Each guarantee, with a single server that breaks its sentence and a phrase of the report.
const BROKEN_STORES: [(&str, &str, &str); 16] = [
    ("survives-crash", "skips-first-segment", LOST),
    ("survives-crash", "shutdown-loses", LOST),
    ("survives-crash-loop", "truncates-before-snapshot", LOST),
    ("survives-crash-loop", "moves-snapshot-away", LOST),
    ("survives-disk-errors", "ignores-disk-errors", "FAIL"),
    ("survives-lost-connections", "undoes-last-write", "FAIL"),
    ("survives-lost-connections", "drops-session-keys", LOST),
    ("survives-pause", "expires-in-pause", LOST),
    ("survives-pause", "reloads-after-pause", "FAIL"),
    ("survives-power-loss", "never-syncs", LOST),
    ("survives-power-loss", "snapshot-not-synced", "FAIL"),
    ("survives-rollback", "new-format", LOST),
    ("survives-rollback", "new-log", LOST),
    ("survives-slow-disk", "refuses-slow-write", "FAIL"),
    ("survives-slow-disk", "undoes-slow-write", "FAIL"),
    ("survives-upgrade", "new-format,forgets-old-format", LOST),
];

const BROKEN_CLUSTERS: [(&str, System, &str); 9] = [
    ("survives-disk-errors", CLUSTER, "ignores-disk-errors"),
    ("survives-hung-disk", HEARTBEATS, "term"),
    ("survives-member-changes", WITH_SPARES, "quorum-fixed"),
    ("survives-member-changes", WITH_SPARES, "joiner-skips-history"),
    ("survives-member-changes", WITH_SPARES, "removed-serves"),
    ("survives-new-addresses", CLUSTER, "resolves-once"),
    ("survives-new-addresses", CLUSTER, "stores-addresses"),
    ("survives-power-loss", CLUSTER, "follower-no-fsync"),
    ("survives-upgrade", CLUSTER, "new-command"),
];

/// The guarantees about leaders, with bugs of the reference node.
const PLANTED: [(&str, &[&str]); 5] = [
    ("fails-over", &["local-leader-read", "endless-stickiness"]),
    ("replicas-catch-up", &["old-snapshot-installed", "minority-quorum"]),
    ("survives-elections", &["fixed-election-timeout", "ack-before-commit"]),
    ("survives-hung-disk", &["endless-stickiness"]),
    ("survives-storm", &["stale-log-wins", "ack-before-commit"]),
];

#[test]
fn each_guarantee_has_two_servers_that_break_it() {
    for file in std::fs::read_dir(repository("workloads/guarantees")).unwrap() {
        let name = file.unwrap().path().file_stem().unwrap().to_owned();
        let stores = BROKEN_STORES.iter().filter(|it| it.0 == name).count();
        let clusters = BROKEN_CLUSTERS.iter().filter(|it| it.0 == name).count();
        let planted = PLANTED.iter().filter(|it| it.0 == name).flat_map(|it| it.1).count();
        assert!(stores + clusters + planted >= 2, "{name:?}");
    }
}

#[test]
fn single_server_that_loses_data_fails_the_guarantee_that_names_its_bug() {
    concurrently(BROKEN_STORES, |(guarantee, traits, phrase)| {
        play(STORE, traits, guarantee, 1, phrase);
    });
}

#[test]
fn guarantees_about_leaders_find_their_bugs_with_failovers_of_one_and_six_seconds() {
    // An election begins after one to two timeouts.
    concurrently(["700ms", "4s"], |timeout| {
        for (guarantee, bugs) in PLANTED {
            let place = Place::new();
            let text = format!(
                "system: {{ kind: raft, nodes: 3, snapshot_entries: 20, election_timeout: {timeout} }}
clients: {{ count: 12, rate: 200/s, routing: near, follower_reads: true, read_after_write: 90% }}
workload: {{ kind: register, keys: 50 }}
guarantees: [{guarantee}]
checks: [linearizable]
expect: {{ progress: 40s, recovers_within: 60s }}
"
            );
            place.file("gate.yaml", &text);
            check(&place, &["simulate", "gate.yaml", "--seed=1"], 0, &[]);
            for bug in bugs {
                check(&place, &["simulate", "gate.yaml", "--seed=1", "--plant", bug], 1, &[]);
            }
        }
    });
}

#[test]
fn single_server_that_ignores_a_failed_sync_fails() {
    let guarantees = "survives-disk-errors, survives-power-loss";
    play(STORE, "ignores-sync-errors", guarantees, 1, "FAIL  1 of 2 guarantees: survives-disk");
}

#[test]
fn old_data_has_the_limit_of_the_gate_to_be_readable_again() {
    let cases = [("loads-old-keys-late", 0), ("cannot-read-old-keys", 1)];
    concurrently(cases, |(traits, code)| {
        let with = format!("traits: {traits}");
        let Some(place) = gate(STORE, &with, "survives-crash") else { return };
        let limit = "--set=expect.recovers_within=40s";
        check(&place, &["run", "gate.yaml", "--seed=1", limit], code, &[]);
    });
}

#[test]
fn correct_single_server_passes() {
    let guarantees = "survives-crash, survives-power-loss, survives-disk-errors, survives-upgrade";
    play(STORE, "new-format", guarantees, 0, "every guarantee holds");
}

#[test]
fn correct_single_server_passes_the_guarantees_that_a_gate_does_not_have_by_default() {
    let guarantees = "survives-crash-loop, survives-lost-connections, survives-pause, \
                      survives-rollback, survives-slow-disk";
    play(STORE, "none", guarantees, 0, "every guarantee holds");
}

#[test]
fn members_that_disagree_fail_although_the_next_rule_would_repair_them() {
    let Some(place) = gate(WITH_SPARES, "traits: lists-stale-members", "own.yaml") else { return };
    let rules = "[{ after: recovery, for: 1s, members: { add: any spare } }, \
                 { after: recovery, for: 1s, kill: all }]";
    place.file("own.yaml", &format!("promise: Members can join.\nfaults: {rules}\n"));
    check(&place, &["run", "gate.yaml", "--seed=1", "--set", SHORT_LIMITS], 1, &["members-agree"]);
}

#[test]
fn shutdown_that_outlasts_its_time_names_the_key_that_helps() {
    play(STORE, "drains", "survives-upgrade", 3, "stop.grace");
}

#[test]
fn cluster_fails_the_guarantee_that_names_its_bug() {
    concurrently(BROKEN_CLUSTERS, |(guarantee, system, traits)| {
        // Some rules are played only in a gate that promises a failover.
        let guarantees = format!("fails-over, replicas-catch-up, {guarantee}");
        let Some(place) = gate(system, &format!("traits: {traits}"), &guarantees) else { return };
        check(&place, &["run", "gate.yaml", "--seed=1", "--only", guarantee], 1, &[]);
    });
}

#[test]
fn correct_cluster_passes() {
    let guarantees = "fails-over, replicas-catch-up, survives-disk-errors, survives-upgrade, \
                      survives-hung-disk, survives-new-addresses, survives-power-loss";
    play(CLUSTER, "dns-cache", guarantees, 0, "every guarantee holds");
    play(WITH_SPARES, "none", "survives-member-changes", 0, "every guarantee holds");
}

#[test]
fn follower_that_gets_no_entries_until_an_election_does_not_pass() {
    concurrently(["traits: sender-dies", "traits: stays-pre-candidate"], |with| {
        let Some(place) = gate(CLUSTER, with, "replicas-catch-up") else { return };
        let arguments = ["run", "gate.yaml", "--seed=1", "--set", SHORT_LIMITS];
        // It fails if writes stop, and is unknown if an election repairs the follower first.
        let output = place.output_or_unknown(&arguments);
        let text = test_support::text(&output);
        assert!(matches!(output.status.code(), Some(1 | 3)), "{text}");
        assert!(text.contains("made the cluster depend on"), "{text}");
    });
}

#[test]
fn new_leader_is_cut_off_however_long_a_failover_takes() {
    let cases = [(1, "term+bug", 1), (6, "term+bug", 1), (1, "term", 0), (6, "term", 0)];
    concurrently(cases, |(failover, traits, code)| {
        let with = format!("failover: {failover}, traits: {traits}");
        let Some(place) = gate(HEARTBEATS, &with, "survives-elections") else { return };
        check(&place, &["run", "gate.yaml", "--seed=1", "--set=clients.routing=leader"], code, &[]);
    });
}

#[test]
fn disk_errors_reach_a_preallocated_log() {
    play(HEARTBEATS, "term+preallocated", "survives-disk-errors", 0, "every guarantee holds");
}

#[test]
fn replicas_have_the_limit_of_the_gate_to_agree() {
    let system = ("replicas/digest.yaml", "nodes: 3");
    let Some(place) = gate(system, "lag: 14", "survives-crash") else { return };
    check(&place, &["run", "gate.yaml", "--seed=1"], 0, &[]);
}

#[test]
fn replica_that_never_rejoins_does_not_pass_a_plain_run() {
    if !installed("python3") || !has_namespaces() {
        return;
    }
    let file = repository("harness/tests/samples/proofs/replicas/rejoined.yaml");
    let workload = format!(
        "system: {{ file: '{file}', nodes: 3 }}
clients: {{ count: 3, rate: 40/s, routing: pinned }}
workload: {{ kind: register, keys: 5, mix: {{ read: 1, write: 1 }} }}
duration: 4s
faults: [{{ at: 2s, for: 1s, kill: n2 }}]
expect: {{ recovers_within: 5s }}
"
    );
    Place::new().run(&workload, 3, &["n2 had not rejoined"]);
}

#[test]
fn wait_in_a_guarantee_is_an_assertion() {
    let kill_leader = "{ name: { old: leader }, inject: [kill: $old] }";
    let served = "on: { served: { writes: 1, without: $old } }";
    let cases = [
        (format!("{kill_leader}, {{ {served}, within: 100ms }}"), 1),
        (format!("{kill_leader}, {{ {served}, within: 5s }}"), 0),
        (format!("{kill_leader}, {{ inject: [kill: any] }}, {{ on: {{ leader: elected }} }}"), 1),
        (format!("{kill_leader}, {{ on: {{ leader: elected }} }}"), 0),
        // The clients send fewer, so the system is not to blame.
        (format!("{kill_leader}, {{ on: {{ served: {{ writes: 1000 }} }}, within: 5s }}"), 3),
    ];
    let gate = "system: { kind: raft, nodes: 3 }\nclients: { count: 6, rate: 30/s }\n\
                workload: register\nguarantees: [own.yaml]\n\
                expect: { progress: 8s, recovers_within: 8s }\n";
    for (steps, code) in cases {
        let place = Place::new();
        place.file("gate.yaml", gate);
        let rule = format!("{{ after: recovery, sequence: [{steps}] }}");
        place.file("own.yaml", &format!("promise: It fails over.\nfaults: [{rule}]\n"));
        check(&place, &["simulate", "gate.yaml", "--seed=1"], code, &[]);
    }
}

#[test]
fn guarantees_suit_test_commands_and_a_server_without_a_shutdown() {
    let place = Place::new();
    let node = "node: { program: sleep, arguments: [infinity], stop: { signal: KILL } }";
    place.file("system.yaml", &format!("{node}\nready: {{ tcp: {{ port: 1 }} }}\nleader: none\n"));
    let gate = "system: { file: system.yaml, nodes: 1 }\n\
                workload: { kind: commands, drivers: [['true']] }\n\
                guarantees: [survives-crash, survives-power-loss, survives-disk-errors]\n";
    place.file("gate.yaml", gate);
    let plan = check(&place, &["plan", "gate.yaml"], 0, &["fsync"]);
    assert!(!plan.contains("terminate"), "{plan}");
}
