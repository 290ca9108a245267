//! Systems that a system file describes: verdicts, refusals, and what is left behind.

use test_support::{Place, check, installed, repository, text, unwrapped};

/// Clients of a toy server, without faults.
const WORKLOAD: &str = "system: { file: system.yaml, nodes: 3 }\n\
     clients: { count: 4, rate: 100/s, timeout: 500ms }\nworkload: { kind: counter, keys: 1 }\n\
     duration: 2s\nfaults: none\n";

/// A directory with the toy server and its system file, or None without Python.
pub(crate) fn toy() -> Option<Place> {
    if !installed("python3") {
        return None;
    }
    let place = Place::new();
    for name in ["server.py", "mended.py", "system.yaml"] {
        let from = repository(&format!("workloads/systems/toy/{name}"));
        std::fs::copy(from, place.path().join(name)).unwrap();
    }
    // Like the file of a new user, it has no `ports`.
    place.file("system.yaml", &place.read("system.yaml").replace("  ports: [8000]", ""));
    place.file("toy.yaml", WORKLOAD);
    Some(place)
}

#[test]
fn missing_program_is_named_with_what_to_install() {
    let Some(place) = toy() else { return };
    let system = "name: no-such-db\ninstall: apt install no-such-db\n\
         node: { program: no-such-db }\nready: { tcp: { port: 1 } }\n\
         clients: { counter: { stdio: { program: cat } } }\n";
    place.file("system.yaml", system);
    let words = ["cannot find the executable `no-such-db`", "apt install no-such-db"];
    check(&place, &["run", "toy.yaml"], 4, &words);
}

#[test]
fn new_workload_is_written_for_a_system_file() {
    let Some(place) = toy() else { return };
    let new = ["new", "own.yaml", "--system", "system.yaml", "--kind", "counter", "--faults"];
    let with = |faults| [&new[..], &[faults]].concat();
    check(&place, &with("kill"), 0, &["next: faultline run own.yaml"]);
    assert!(place.read("own.yaml").contains("kill: any"), "toy has no leader");
    check(&place, &["validate", "own.yaml"], 0, &[]);
}

#[test]
fn fault_on_an_unknown_leader_is_refused_with_its_place() {
    let Some(place) = toy() else { return };
    let fault = "faults: [{ at: 1s, for: 500ms, all_of: [kill: { node: leader }] }]";
    place.file("leader.yaml", &WORKLOAD.replace("faults: none", fault));
    check(&place, &["run", "leader.yaml"], 2, &["leader.yaml:5:", "toy has no leader"]);
    let fault = "faults: [{ at: 1s, for: 500ms, all_of: [hook: { name: compact, node: n1 }] }]";
    place.file("hook.yaml", &WORKLOAD.replace("faults: none", fault));
    check(&place, &["run", "hook.yaml"], 2, &["hook.yaml:5:", "toy has no hook `compact`"]);
    let kind = WORKLOAD.replace("counter", "queue");
    place.file("kind.yaml", &kind);
    check(&place, &["run", "kind.yaml"], 2, &["toy defines no client for `queue`"]);
}

#[test]
fn clients_that_never_reach_the_server_prove_nothing() {
    let Some(place) = toy() else { return };
    let system = place.read("system.yaml");
    // Nodes are ready on their port, and clients ask another one.
    let misspelt = system.replace("{{ node.address }}\"", "{{ node.adress }}\"");
    assert_ne!(system, misspelt);
    place.file("system.yaml", &misspelt);
    check(&place, &["run", "toy.yaml"], 2, &["system.yaml:", "{{ node.adress }}"]);
    let wrong = system.replace("}}:8000/", "}}:8001/");
    assert_ne!(system, wrong);
    place.file("system.yaml", &wrong);
    let words = ["the most common error", "Connection refused", "the result is unknown"];
    check(&place, &["run", "toy.yaml", "--seed", "1"], 3, &words);
}

#[test]
fn request_that_cannot_be_filled_in_is_an_error_of_the_file() {
    let Some(place) = toy() else { return };
    let system = place.read("system.yaml");
    let (first, clients) = system.split_at(system.find("clients:").unwrap());
    place.file(
        "system.yaml",
        &(first.to_string() + &clients.replace("node.address", "node.adress")),
    );
    let wrong = ["system.yaml:17:21", "has no field `adress`; did you mean `address`?"];
    check(&place, &["run", "toy.yaml"], 2, &wrong);
    // A server would take the text `null` for a value, and fail the check for it.
    let cas = "cas: { http: { url: 'http://x/', text: '{{ old }}' }, ok: status == 200 }";
    place.file("system.yaml", &format!("{first}clients: {{ register: {{ {cas} }} }}\n"));
    check(&place, &["run", "toy.yaml"], 2, &["system.yaml:", "a value can be none here"]);
}

#[test]
fn run_without_a_known_leader_shows_what_nodes_returned() {
    let Some(place) = toy() else { return };
    let system = place.read("system.yaml");
    let source =
        "leader: { http: { url: \"http://{{ node.address }}:8000/x\" }, leads: body.leads }";
    let asked = system.replace("leader: none", source);
    assert_ne!(system, asked);
    place.file("system.yaml", &asked);
    let words = ["no leader is known", "n1 responded: status 200, text 0", "verdict      unknown"];
    check(&place, &["run", "toy.yaml"], 3, &words);
}

#[test]
fn our_own_node_has_the_same_verdicts_over_the_switch() {
    let place = Place::new();
    let workload = repository("workloads/planted/local-leader-read.yaml");
    let run = ["run", &workload, "--set", "system.links=switch", "--seed", "1"];
    check(&place, &run, 0, &["PASS  every check holds"]);
    let planted = [&run[..], &["--plant", "local-leader-read"]].concat();
    check(&place, &planted, 1, &["FAIL  linearizable"]);
}

#[test]
fn node_that_is_never_ready_is_shown_with_the_end_of_its_log() {
    let Some(place) = toy() else { return };
    place.file("server.py", "import sys\nsys.exit('cannot open the store')\n");
    let words = ["ended before it was ready", "cannot open the store"];
    check(&place, &["run", "toy.yaml"], 4, &words);
}

#[test]
fn sidecar_that_ends_early_fails_the_run() {
    let Some(place) = toy() else { return };
    let system = place.read("system.yaml");
    let sidecar = |name: &str| {
        let sidecars = format!("node:\n  sidecars: {{ {name}: {{ program: \"false\" }} }}");
        place.file("system.yaml", &system.replacen("node:", &sidecars, 1));
    };
    sidecar("agent");
    check(&place, &["run", "toy.yaml"], 4, &["its sidecar agent has ended (exit status: 1)"]);
    sidecar("a/b");
    check(&place, &["run", "toy.yaml"], 2, &["`a/b` names a log file"]);
}

/// Nodes that are ready only while another one runs, as most systems with a quorum are.
const QUORUM: &str = "name: quorum\nnode:\n  program: python3\n  arguments: [\"{{ here }}/server.py\", \
     \"{{ node.address }}\", \"{{ peers | map(attribute='address') | join(',') }}\"]\nready:\n  \
     command: [python3, -c, \"import socket, sys; \
     [socket.create_connection((a, 8000)) for a in sys.argv[1:]]\", \"{{ nodes[0].address }}\", \
     \"{{ nodes[1].address }}\"]\n  when: exit == 0\n  within: 20s\nleader: none\n";

#[test]
fn nodes_that_are_only_ready_together_restart_together() {
    let Some(place) = toy() else { return };
    let system = place.read("system.yaml");
    let clients = &system[system.find("clients:").unwrap()..];
    place.file("system.yaml", &format!("{QUORUM}{clients}"));
    let fault = "faults: [{ at: 500ms, for: 500ms, all_of: [kill: { node: all }] }]";
    let workload = WORKLOAD.replace("faults: none", fault).replace("duration: 2s", "duration: 9s");
    place.file("toy.yaml", &workload);
    // The counters are in memory, so the kill loses additions. That is not the point here.
    check(&place, &["run", "toy.yaml", "--seed", "1"], 1, &["1 fault with effect, all healed"]);
}

#[test]
fn run_directory_starts_the_programs_of_its_system_file_only_on_trust() {
    let Some(place) = toy() else { return };
    place.file("toy.yaml", &WORKLOAD.replace("nodes: 3", "nodes: 3, with: { server: mended.py }"));
    check(&place, &["run", "toy.yaml", "--seed", "1"], 0, &["verdict      pass"]);
    let run = place.path().join("runs/latest").canonicalize().unwrap();
    let run = run.to_str().unwrap();
    check(&place, &["replay", run], 2, &["are not started automatically", "--trust"]);
    check(&place, &["replay", run, "--trust"], 0, &["reproduced in 1 of 1 runs"]);
    // A run directory that hides where its system file was has one all the same.
    let info = std::fs::read_to_string(format!("{run}/run.json")).unwrap();
    let line = info.lines().find(|line| line.contains("\"folder\"")).unwrap();
    std::fs::write(format!("{run}/run.json"), info.replace(line, "")).unwrap();
    std::fs::copy(place.path().join("system.yaml"), format!("{run}/system.yaml")).unwrap();
    check(&place, &["replay", run], 2, &["are not started automatically"]);
}

/// A run of the fixed server with one fault.
pub(crate) fn fixed(place: &Place, links: &str, fault: &str) {
    let system = format!("nodes: 3, with: {{ server: mended.py }}{links}");
    let faults = format!("faults: [{{ at: 500ms, for: 1s, all_of: [{fault}] }}]");
    let workload = WORKLOAD.replace("nodes: 3", &system).replace("faults: none", &faults);
    place.file("toy.yaml", &workload.replace("duration: 2s", "duration: 3s"));
}

#[test]
fn connections_of_clients_are_reset() {
    let Some(place) = toy() else { return };
    fixed(&place, "", "connections: { reset: true, from: clients }");
    check(&place, &["run", "toy.yaml", "--seed", "1"], 0, &["broken connection"]);
}

#[test]
fn partition_works_without_network_namespaces() {
    let Some(place) = toy() else { return };
    fixed(&place, ", links: proxy", "partition: { isolate: n1 }");
    let words = ["toy.yaml:1:", "`links: proxy` needs `ports`"];
    check(&place, &["run", "toy.yaml"], 2, &words);
    let system = place.read("system.yaml");
    place.file("system.yaml", &system.replace("node:\n", "node:\n  ports: [8000]\n"));
    let run = ["run", "toy.yaml", "--seed", "1", "--pretend-missing", "switch"];
    check(&place, &run, 0, &["data kept waiting"]);
    fixed(&place, ", links: proxy", "packets: { loss: 10% }");
    check(&place, &["run", "toy.yaml"], 2, &["toy.yaml:5:", "need the switch"]);
}

#[test]
fn replaced_node_is_removed_and_joins_with_an_empty_disk() {
    let Some(place) = toy() else { return };
    fixed(&place, "", "replace: { node: n2 }");
    let run = ["run", "toy.yaml", "--seed", "1"];
    check(&place, &run, 2, &["toy.yaml:5:", "under `members` in the system file of toy"]);
    let system = place.read("system.yaml");
    let members = |remove: &str| {
        let members = "node:\n  files: { joins: \"{{ node.joins }}\" }\n  program:";
        let request = |program| format!("{{ command: [\"{program}\"], when: exit == 0 }}");
        let rules =
            format!("members: {{ add: {}, remove: {} }}\n", request("true"), request(remove));
        place.file("system.yaml", &(system.replace("node:\n  program:", members) + &rules));
        unwrapped(&text(&place.output_or_unknown(&run)))
    };
    // The counters are in memory, so verdicts mean nothing here.
    let replaced = members("true");
    assert!(replaced.contains("removed, added again, back as pid"), "{replaced}");
    let joins = |node: &str| {
        let path = place.path().join("runs/latest/data").join(node).join("files/joins");
        std::fs::read_to_string(path).unwrap()
    };
    assert_eq!([joins("n1"), joins("n2")], ["false", "true"]);
    let refused = members("false");
    assert!(refused.contains("not added again: it is still a member"), "{refused}");
}

#[test]
fn nodes_that_differ_at_one_index_get_only_the_stall_limit() {
    let Some(place) = toy() else { return };
    let digest = "digest: { command: [echo, '{{ node.name }}'], value: output, index: '7' }\n";
    place.file("system.yaml", &(place.read("system.yaml") + digest));
    let limits = "--set=expect={recovers_within: 1h, stall_limit: 4s}";
    let run = ["run", "toy.yaml", "--set=faults=none", "--set=duration=1s", limits];
    check(&place, &run, 1, &["after applying 7"]);
}

#[test]
fn node_has_the_time_of_the_workload_to_reach_the_state_of_the_others() {
    let Some(place) = toy() else { return };
    // n1 is behind in its first 60 responses, which take more than the default of ten seconds.
    let lags = "#!/bin/sh\necho >> \"$0.$1\"\n\
                if [ $1 = n1 ] && [ $(wc -l < \"$0.$1\") -le 60 ]; then echo old; else echo new; fi\n";
    place.script("lags", lags);
    let system = place.read("system.yaml");
    let digest = "digest: { command: ['{{ here }}/lags', '{{ node.name }}'], value: output }\n";
    place.file("system.yaml", &(system + digest));
    let run = ["run", "toy.yaml", "--set", "checks=[state-digests]"];
    check(&place, &run, 1, &["FAIL  state-digests"]);
    std::fs::remove_file(place.path().join("lags.n1")).unwrap();
    let patient = [&run[..], &["--set", "expect={recovers_within: 2m}"]].concat();
    check(&place, &patient, 0, &["3 digests of 3 nodes"]);
}
