//! The signatures of outages, on real processes.

use test_support::{Place, check, has_namespaces, installed};

const SYSTEM: &str = r#"
node:
  program: python3
  arguments: [-S, "{{ here }}/server.py", "{{ node.number }}", "{{ node.incarnation }}"]
ready: { tcp: { port: 8000 } }
leader: { http: { method: POST, url: "URL/leads" }, leads: status == 200 }
clients:
  set-full:
    add: { http: { method: POST, url: "URL/{{ value }}" }, ok: status == 200, fail: status == 421 }
    read: { http: { method: POST, url: "URL/read" }, ok: status == 200, value: body }
"#;
const RELEASED: &str = "progress: no write succeeded for … from … to … though a majority was \
                        healthy; the limit is …";

/// Returns a workload in which a node restarts while the one before it is down.
fn workload(down: &str, restarted: &str) -> String {
    format!(
        "system: {{ file: system.yaml, nodes: 3 }}\nclients: {{ count: 2, rate: 20/s }}\n\
         workload: {{ kind: set-full, keys: 1, mix: {{ add: 1 }} }}\nduration: 13s\nfaults:\n\
         - {{ at: 1s, for: 11s, all_of: [kill: {{ node: {down} }}] }}\n\
         - {{ at: 2s, for: 100ms, all_of: [kill: {{ node: {restarted} }}] }}\n\
         expect: {{ progress: {{ within: 2s, of: writes }} }}\n"
    )
}

#[test]
fn campaign_tells_two_outages_apart_and_a_released_line_accepts_both() {
    if !(installed("python3") && has_namespaces()) {
        return;
    }
    let place = Place::new();
    place.file("server.py", include_str!("../programs/two_outages.py"));
    place.file("system.yaml", &SYSTEM.replace("URL", "http://{{ node.address }}:8000"));
    place.file("lease.yaml", &workload("n1", "n2"));
    place.file("peers.yaml", &workload("n2", "n3"));

    let campaign = ["campaign", "lease.yaml", "peers.yaml", "--seeds=1..1"];
    let lease = "-- without a leader / cannot join: the lease of … has not been released";
    let peers = "-- without a leader / cannot join: the list of peers is empty";
    let words = [lease, peers, "the lease of n1 has not", "2 distinct violations"];
    let output = check(&place, &campaign, 1, &words);
    assert!(!output.contains("heartbeat"), "{output}");

    let merge = |known: &str, out: &str, code: i32, words: &[&str]| {
        place.file("known.txt", known);
        let arguments = ["merge", "campaign", "--allow-known=known.txt", "--out", out];
        check(&place, &arguments, code, words);
    };
    merge(&format!("{RELEASED} {lease}"), "one", 1, &["1 with a known violation"]);
    merge(RELEASED, "both", 0, &["2 with a known violation"]);
}
