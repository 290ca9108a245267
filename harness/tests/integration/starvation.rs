//! A correct system on a host that gives it hardly any CPU.

use std::process::{Child, Command};

use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};
use test_support::scheduler::{CPU, Permit};
use test_support::{Place, installed, text};

/// Every deadline that the reference node can have.
const WORKLOAD: &str = "system: { kind: raft, nodes: 5 }\n\
     clients: { count: 6, rate: 150/s, routing: any, timeout: 400ms }\n\
     workload: { kind: register, keys: 4, mix: { read: 1, write: 1 } }\nduration: 5s\n\
     faults: [{ at: 500ms, for: 1s, all_of: [kill: { node: [n2, n3] }] }]\n\
     expect: { recovers_within: 3s, gap_max: 3s }\n";

/// Keeps a CPU busy until it is dropped.
struct BusyLoop(Child);

impl Drop for BusyLoop {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Binds this thread and its children to one CPU, on which a loop then competes with them.
fn occupy_one_cpu() -> BusyLoop {
    let allowed = sched_getaffinity(None).unwrap();
    let mut one = CpuSet::new();
    one.set((0..CpuSet::MAX_CPU).find(|cpu| allowed.is_set(*cpu)).unwrap());
    sched_setaffinity(None, &one).unwrap();
    BusyLoop(Command::new("sh").args(["-c", "while :; do :; done"]).spawn().unwrap())
}

/// Only the nodes have a low priority, so the harness itself is scheduled in time.
#[test]
fn starved_nodes_pass_or_are_unknown() {
    if !installed("nice") {
        return;
    }
    let place = Place::new();
    place.file("w.yaml", WORKLOAD);
    let binary = env!("CARGO_BIN_EXE_faultline");
    place.script("node.sh", &format!("#!/bin/sh\nexec nice -n 15 '{binary}' \"$@\"\n"));
    let _permit = Permit::acquire(CPU);
    let _busy = occupy_one_cpu();
    let runs = std::env::var("FAULTLINE_STARVED_RUNS").map_or(1, |runs| runs.parse().unwrap());
    for seed in 1..=runs {
        let seed = format!("--seed={seed}");
        let run = place.faultline(&["run", "w.yaml", "--node-bin", "./node.sh", &seed]).output();
        let run = run.unwrap();
        let code = run.status.code();
        let report = text(&run);
        assert!(matches!(code, Some(0 | 3)), "{report}");
        assert!(!report.contains(" 0 µs of "), "no time was slow: {report}");
    }
}
