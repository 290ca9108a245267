//! Faults that make no sense.

use super::{GOOD, check, read};

#[test]
fn workload_without_faults_is_valid_however_it_says_so() {
    let faults = &GOOD[GOOD.find("faults:").unwrap()..GOOD.find("checks:").unwrap()];
    for none in ["", "faults: none\n", "faults: []\n", "faults:\n", "faults: ~\n"] {
        let parsed = read(&GOOD.replace(faults, none)).unwrap();
        assert!(parsed.faults.is_empty(), "{none}");
    }
}

#[test]
fn number_of_planned_faults_is_limited_over_all_rules() {
    let day = GOOD.replace("duration: 30s", "duration: 24h").replace("for: 2s", "for: 50ms");
    let each_second = day.replace("every: 5s", "every: 1s");
    read(&each_second).unwrap_or_else(|error| panic!("{error}"));
    let second_rule = "  - { every: 2s, for: 1s, pause: any }\nchecks:";
    for (text, count) in [
        (day.replace("every: 5s", "every: 100ms"), 864_000),
        (each_second.replace("one_of", "all_of"), 259_200),
        (each_second.replace("checks:", second_rule), 129_600),
    ] {
        let error = read(&text).unwrap_err().to_string();
        assert!(error.starts_with("w.yaml:13:"), "{error}");
        assert!(error.contains(&format!("the rules plan {count} faults")), "{error}");
    }
}

#[test]
fn expected_faults_are_one_number_or_one_for_each_rule() {
    for good in ["faults: 3", "faults: [2]"] {
        let text = GOOD.replace("ok: { read: 100 }", good);
        read(&text).unwrap_or_else(|error| panic!("{error}"));
    }
    let message = "expected one number for each of the 1 rules, in order";
    check("ok: { read: 100 }", "faults: [1, 2]", &format!("21:11: {message}"));
}

#[test]
fn only_faults_that_target_a_role_can_follow_it() {
    let partition = "partition: { isolate: leader, direction: out }";
    let follow = |what: &str| format!("partition: {{ {what}, follow: true }}");
    for good in ["isolate: leader", "grudge: { leader: followers }"] {
        let text = GOOD.replace(partition, &follow(good));
        read(&text).unwrap_or_else(|error| panic!("{error}"));
    }
    let message =
        "`follow` needs a target that depends on the leader, and cannot be combined with `reject`";
    check(partition, &follow("isolate: n1"), &format!("16:43: {message}"));
    check(partition, &follow("isolate: leader, mode: reject"), &format!("16:61: {message}"));
}

#[test]
fn invalid_targets_and_process_faults_are_rejected() {
    for (fault, message) in [
        (
            "kill: { node: clients }",
            "17:23: `clients` is not a node: use it only in `from` or `to` of `packets`, \
             `connections` or `responses`",
        ),
        ("kill: { node: [n1, n9] }", "17:23: there is no node n9: the nodes are n1 to n5"),
        ("kill: { node: [n1, n1] }", "17:23: n1 is named twice"),
        ("kill: { node: [] }", "17:23: the list of nodes is empty"),
        (
            "kill: { node: [n1, leader] }",
            "17:23: a list may contain only node names, and `leader` is not one",
        ),
        ("kill: { node: folower }", "17:23: unknown target `folower`; did you mean `follower`?"),
        (
            "restart: { node: n2, every: 50ms }",
            "17:37: must be at least 100ms, so that the node has time to start",
        ),
        (
            "restart: { node: n2, how: stop }",
            "17:35: unknown value `stop`; expected one of kill, terminate",
        ),
        (
            "starve: { node: n2, cpu: 95% }",
            "17:34: must be from 1% to 90%; use `pause` to stop a process completely",
        ),
        ("limit: { node: n1, open_files: 0 }", "17:40: must allow at least 1 file descriptor"),
        (
            "clock: { node: n1 }",
            "17:16: the clock fault has no effect: set `jump`, `rate` or `strobe`",
        ),
        (
            "clock: { node: n1, jump: 5 }",
            "17:34: `5` is not a clock offset; write +1d, -300s or 4ms..262s",
        ),
        (
            "clock: { node: n1, jump: -1s, which: monotonic }",
            "17:34: a monotonic clock never runs backwards on a real kernel: add `backwards: \
             true` to force it",
        ),
        ("clock: { node: n1, rate: 0 }", "17:34: must be from 0.01 to 100 times real time"),
        (
            "clock: { node: n1, jump: 1s, reset: true }",
            "17:45: `reset` removes clock skew and cannot be combined with other changes",
        ),
        ("clock: { node: n1, strobe: { by: 1s, every: 0s } }", "17:53: must be at least 1ms"),
        (
            "messages: { type: heartbeats, drop: 100% }",
            "17:27: unknown value `heartbeats`; did you mean `heartbeat`?",
        ),
        (
            "messages: { type: [heartbeat, votes], drop: 100% }",
            "17:39: unknown value `votes`; expected one of pre_vote, pre_vote_reply, request_vote, \
             request_vote_reply, append_entries, heartbeat, append_reply, read_index, \
             read_index_reply, install_snapshot, snapshot_reply, timeout_now",
        ),
        ("upgrade: { node: n1 }", "17:18: missing key `to` in `upgrade`"),
        (
            "upgrade: { node: n1, to: last }",
            "17:34: unknown value `last`; expected one of next, original",
        ),
        (
            "partition: { isolate: minority }",
            "17:20: `isolate` takes a single node; for several, use `shape` or a grudge, as in \
             `partition: { grudge: { n1: [n2, n3] } }`",
        ),
        ("transfer: { to: majority }", "17:25: the target must be a single node"),
        (
            "packets: { loss: 5%, from: majority, to: majority }",
            "17:18: a node has no link to itself",
        ),
    ] {
        check("kill: { node: any }", fault, message);
    }
}

#[test]
fn invalid_membership_changes_are_rejected() {
    let fault = |spoilt: &str, expected: &str| check("kill: { node: any }", spoilt, expected);
    fault("members: { promote: follower }", "17:18: name the new voter, such as n4 or `any spare`");
    fault(
        "members: { replace: leader }",
        "17:18: expected one of `add`, `remove`, `demote`, `promote`, or `replace` with `by`",
    );
    fault("members: { promote: n9 }", "17:29: there is no node n9: the nodes are n1 to n5");
    fault("members: { demote: all }", "17:28: the target must be a single node");
    fault("transfer: { to: leader }", "17:19: cannot transfer leadership to the current leader");
    let some = "2:42: must be from 1 to the number of nodes";
    check("nodes: 5", "nodes: 5, members: 6", some);
    check("nodes: 5", "nodes: 5, members: 0", some);
    check(
        "nodes: 5",
        "nodes: 5, reads: leases",
        "2:40: unknown value `leases`; did you mean `lease`?",
    );
}

#[test]
fn invalid_partitions_and_packet_faults_are_rejected() {
    for (cut, message) in [
        (
            "shape: minority-thirds",
            "16:29: unknown value `minority-thirds`; did you mean `minority-third`?",
        ),
        (
            "isolate: n1, mode: refuse",
            "16:41: unknown value `refuse`; expected one of drop, reject, hold",
        ),
        ("grudge: {}", "16:30: an empty grudge cuts nothing"),
        ("grudge: { n1: [n1] }", "16:36: a node has no link to itself"),
        ("grudge: { n1: [n7, n7] }", "16:36: there is no node n7: the nodes are n1 to n5"),
        (
            "isolate: n1, flapping: { up: 0s, down: 1s }",
            "16:45: `flapping` needs both `up` and `down` to be above 0",
        ),
        (
            "isolate: n1, mode: reject, flapping: { up: 1s, down: 1s }",
            "16:59: `flapping` needs the mode `drop` or `hold`",
        ),
    ] {
        check("isolate: leader, direction: out", cut, message);
    }
    for (packets, message) in [
        ("from: n1", "18:18: the packet fault has no effect: set `loss`, `delay`, …"),
        ("loss: 1%, from: clients, to: clients", "18:18: there is no traffic between clients"),
        ("delay: 61s", "18:18: the delay must be at most a minute"),
        ("delay: 1s, distribution: normal", "18:45: `distribution` needs `jitter`"),
        (
            "reorder: 5%",
            "18:18: `reorder` (the fraction of packets) and `reorder_by` (their delay) must be \
             set together",
        ),
        (
            "delay: 1s, correlation: 5%",
            "18:44: `correlation` needs a random impairment, such as `loss`",
        ),
        (
            "loss: 1%, correlation: 100%",
            "18:43: must be below 100%, or every packet would repeat the outcome of the first",
        ),
        (
            "loss_bursts: { begin: 0%, end: 5% }",
            "18:33: the probabilities of starting a burst, ending it and losing a packet in it \
             must be above 0",
        ),
        (
            "loss: 1%, loss_bursts: { begin: 1%, end: 5% }",
            "18:43: `loss` and `loss_bursts` cannot be combined",
        ),
        ("rate: 5", "18:26: `5` is not a speed; write 200kB/s"),
        ("rate: 0kB/s", "18:26: a rate of 0 is a partition"),
        ("rate: 5kB/s, queue: 1kB", "18:40: a queue of less than 1500B has no room for a packet"),
        ("mtu: 1300B, queue: 2kB", "18:39: a queue needs a bandwidth limit: set `rate`"),
        ("mtu: 0B", "18:25: an MTU of 0 is a partition"),
        ("mtu: 1300", "18:25: `1300` is not a size; write 1300B, 64kB or 2MB"),
        ("ecn: blech", "18:25: unknown value `blech`; did you mean `bleach`?"),
    ] {
        check("loss: 10%, delay: 40ms, jitter: 20ms", packets, message);
    }
}

#[test]
fn messages_of_other_programs_get_faults_where_their_protocol_can_be_read() {
    let description = |system: &str, rule: &str| {
        let text = format!(
            "system: {{ nodes: 3, {system} }}\nclients: {{ count: 3, rate: 10/s }}\n\
             workload: {{ kind: register, keys: 1, mix: {{ read: 1 }} }}\nduration: 9s\nfaults: [{{ {rule} }}]\n"
        );
        read(&text).map_or_else(|error| error.to_string(), |_| String::new())
    };
    let inject = |messages: &str| format!("at: 1s, for: 1s, all_of: [messages: {{ {messages} }}]");
    let wait = "on: { message: { type: request_vote } }, for: 1s, all_of: [kill: { node: n1 }]";
    for (system, rule, expected) in [
        ("kind: etcd", wait.to_string(), ""),
        ("kind: etcd", inject("type: propose, delay: 10ms"), ""),
        ("kind: etcd", inject("duplicate: 10%"), ""),
        ("kind: etcd", inject("type: [heartbeat, propose], duplicate: 10%"), "a copy of `propose`"),
        ("kind: etcd", inject("type: install_snapshot, duplicate: 10%"), "a new request"),
        ("kind: consul", inject("type: append_reply, hold: true"), ""),
        ("kind: consul", inject("duplicate: 10%"), "they cannot be duplicated"),
        ("kind: consul", inject("reorder: 10%"), "use `delay` instead"),
        ("kind: etcd", inject("reorder: 10%"), ""),
        ("kind: consul", inject("type: propose, drop: 1%"), "unknown value `propose`"),
        ("kind: raft", inject("type: propose, drop: 1%"), "unknown value `propose`"),
        ("kind: redis", inject("drop: 1%"), "cannot decode the messages"),
        ("kind: redis", wait.to_string(), "cannot decode the messages"),
    ] {
        let message = description(system, &rule);
        assert!(
            message.contains(expected) && message.is_empty() == expected.is_empty(),
            "{message}"
        );
    }
}
