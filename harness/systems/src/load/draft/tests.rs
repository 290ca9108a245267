use clap::ValueEnum;
use faultline_spec::plan::derive_schedule;
use faultline_spec::workload::{Fault, FaultRule, Workload};

use super::super::check_text;
use super::*;

fn draft(system: &str, nodes: u32, duration: Option<Duration>) -> Draft {
    let file = Draft::system_file(system, "w.yaml".as_ref());
    let mut draft = Draft { duration, ..Draft::of_system(system, file, Some(nodes)) };
    draft.steps = GateStep::all(draft.topology());
    draft
}

#[track_caller]
fn parse(draft: &Draft) -> Workload {
    check_text("w.yaml".as_ref(), &draft.text()).unwrap_or_else(|error| panic!("{error}"))
}

#[test]
fn every_seed_plans_every_fault_of_the_workload() {
    let durations = [None, Some(Duration::from_secs(8)), Some(Duration::from_secs(600))];
    for (system, nodes) in [("raft", 5), ("raft", 2), ("etcd", 3), ("postgres", 1), ("postgres", 3)]
    {
        for duration in durations {
            let workload = parse(&draft(system, nodes, duration));
            let listed = Vec::from_iter(workload.faults.iter().flat_map(FaultRule::faults));
            assert!(listed.iter().any(|fault| matches!(fault, Fault::PowerLoss(_))));
            for seed in 0..20 {
                let (schedule, _) = derive_schedule(&workload, seed);
                let planned = Vec::from_iter(schedule.faults().map(|planned| &planned.fault));
                assert_eq!(planned, listed, "{system} {nodes} {duration:?} {seed}");
            }
        }
    }
}

#[test]
fn step_names_exactly_the_kinds_of_its_faults() {
    for topology in [Topology::Single, Topology::WithLeader] {
        for step in GateStep::all(topology) {
            let workload = parse(&Draft { steps: vec![step.clone()], ..draft("raft", 3, None) });
            let mut kinds = Vec::from_iter(workload.faults[0].faults().map(Fault::kind));
            kinds.dedup();
            assert_eq!(kinds, step.kinds);
        }
    }
}

fn gate(system: &str, nodes: u32) -> Draft {
    let draft = draft(system, nodes, None);
    Draft { guarantees: draft.usual_guarantees(), steps: Vec::new(), ..draft }
}

#[test]
fn gate_is_short_and_has_the_rules_of_its_guarantees() {
    for (system, nodes) in [("raft", 4), ("etcd", 3), ("postgres", 1), ("redis", 3)] {
        let gate = gate(system, nodes);
        assert!(gate.text().lines().count() < 40, "{}", gate.text());
        let steps = gate.guarantees.iter().copied().flat_map(GateStep::of_guarantee);
        // The storm of Redis lacks its rule about members.
        assert_eq!(parse(&gate).faults.len(), steps.count() - usize::from(system == "redis"));
    }
}

#[test]
fn draft_suits_its_kind_of_object() {
    let without_faults = |system| Draft { steps: Vec::new(), ..draft(system, 3, None) };
    assert!(parse(&without_faults("raft")).faults.is_empty());
    let broker = Draft { kind: "broker".into(), ..without_faults("nats") };
    assert!(parse(&broker).expect.redelivers_within.is_some());
    let custom = Draft {
        kind: "../../workloads/objects/account.yaml".into(),
        ..without_faults("../../workloads/systems/toy-objects/system.yaml")
    };
    assert_eq!(parse(&custom).workload.kind.name(), "account");
}

/// Removes the `#` of each line that is YAML, and not prose.
fn enable_all(text: &str) -> String {
    let mut enabled = String::new();
    for line in text.lines().filter(|line| *line != "leader: none") {
        let comment = line.trim_start().strip_prefix('#');
        let is_prose = comment.is_none_or(|it| it.starts_with(' ') && !it.starts_with("  "));
        let is_example = comment.is_some_and(|it| it.starts_with("   ") && !it.starts_with("    "));
        enabled += &if is_prose || is_example { line.into() } else { line.replacen('#', "", 1) };
        enabled += "\n";
    }
    enabled
}

#[test]
fn system_file_is_valid_as_written_and_with_all_its_options() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("system.yaml");
    let command = [
        "server",
        "--at={{ node.address }}",
        "yes",
        "007",
        "a: b # c",
        "@PORT@",
        "a\u{85} \u{2028}\u{7f}\u{9b}",
    ]
    .map(String::from);
    for &protocol in Protocol::value_variants() {
        for &kind in ObjectKind::BUILT_IN {
            let is_unsupported = matches!(kind, ObjectKind::Lease | ObjectKind::Echo);
            if protocol == Protocol::Postgres && is_unsupported {
                continue;
            }
            for is_cluster in [false, true] {
                let origin = Path::new("");
                let nodes = is_cluster.then_some(3);
                let draft = ServerDraft {
                    command: &command,
                    passwords: &[],
                    protocol,
                    port: 81,
                    kind,
                    nodes,
                    is_cluster,
                    has_no_leader: false,
                    origin,
                };
                for (text, is_enabled) in [(draft.text(), false), (enable_all(&draft.text()), true)]
                {
                    std::fs::write(&path, &text).unwrap();
                    let file = SystemFile::load(&path, None).unwrap_or_else(|it| panic!("{it}"));
                    let has_probe = is_cluster && protocol.default_port().is_some();
                    assert_eq!(file.reports_leader(), has_probe || is_enabled, "{text}");
                    assert_eq!(file.tells_rejoin(), is_enabled, "{text}");
                    assert_eq!(file.has_status(), is_enabled, "{text}");
                    assert_eq!(file.cluster_sizes(), [nodes.unwrap_or(1)], "{text}");

                    let yaml: serde_yaml::Value = serde_yaml::from_str(&text).unwrap();
                    let arguments = yaml["node"]["arguments"].clone();
                    assert_eq!(
                        serde_yaml::from_value::<Vec<String>>(arguments).unwrap(),
                        command[1..]
                    );
                }
            }
        }
    }
}
