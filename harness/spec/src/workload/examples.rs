//! Small workloads for the tests of all crates. They are parsed, but not validated.

use std::path::Path;

use super::{Workload, WorkloadSyntax};
use crate::yaml;

/// Returns a register workload without faults and with this mix.
pub fn workload(mix: &str) -> Workload {
    of_kind("register", &format!("keys: 8, {mix}"))
}

/// Returns a workload without faults on objects of this kind.
pub fn of_kind(kind: &str, keys: &str) -> Workload {
    parse(&format!("kind: {kind}, {keys}"), "none")
}

/// Returns a register workload with these faults.
pub fn with_faults(faults: &str) -> Workload {
    parse("kind: register, keys: 8, mix: { read: 5, write: 4, cas: 1 }", faults)
}

/// Returns a workload of five nodes, 10 clients, 500/s and 30 s.
fn parse(work: &str, faults: &str) -> Workload {
    let text = format!(
        "name: w\nsystem: {{ kind: raft, nodes: 5 }}\nclients: {{ count: 10, rate: 500/s }}\n\
         workload: {{ {work} }}\nduration: 30s\nfaults: {faults}\n"
    );
    let parsed = yaml::parse_as(&WorkloadSyntax::FILE, Path::new("w.yaml"), &text);
    parsed.unwrap_or_else(|error| panic!("{error}")).0
}
