//! Short forms, which must mean exactly what their long forms mean.

use std::path::Path;

use faultline_spec::plan::derive_schedule;
use faultline_spec::shipped::BUILT_IN;
use faultline_spec::workload::{Fault, Source, Workload, WorkloadSyntax, fault_schema};
use faultline_spec::yaml::{self, Diagnostics, Setting, in_line};

use super::{check, read};
use crate::load::{check_text, parse_all};

const SHORT: &str = "\
system: raft
clients: { count: 3, rate: 10/s }
workload: register
duration: 20s
faults:
  - { at: 2s, for: 3s, kill: leader }
  - { at: 9s, sequence: [{ inject: { pause: n1 } }, { wait: 1s }] }
";

/// Each place of a fault in a short form, and in the long one. `FAULT` stands for the fault.
const PLACES: [(&str, &str); 6] = [
    ("every: 5s, for: 2s, FAULT", "every: 5s, for: 2s, all_of: [FAULT]"),
    ("at: 1s, for: 2s, all_of: { FAULT }", "at: 1s, for: 2s, all_of: [FAULT]"),
    ("every: 5s, for: 2s, one_of: [FAULT, FAULT]", "every: 5s, for: 2s, one_of: [FAULT, FAULT]"),
    ("at: 1s, sequence: [{ FAULT, for: 1s }]", "at: 1s, sequence: [{ for: 1s, all_of: [FAULT] }]"),
    ("at: 1s, sequence: [inject: { FAULT }]", "at: 1s, sequence: [inject: [FAULT]]"),
    (
        "draw: [{ at: 1s, for: 1s, FAULT }, { at: 2s, for: 1s, FAULT }]",
        "draw: [{ at: 1s, for: 1s, all_of: [FAULT] }, { at: 2s, for: 1s, all_of: [FAULT] }]",
    ),
];

/// Returns the parameters of a kind of fault, each in a short form and in the long one.
fn parameters(kind: &str) -> Vec<(String, String)> {
    let example = in_line(&fault_schema()["properties"][kind]["examples"][0]);
    let mut forms = vec![(example.clone(), example)];
    for key in Fault::main_keys(kind) {
        let words = match *key {
            "shape" => ["halves", "minority", "majorities-ring", "one"],
            "name" => ["defragment", "leader", "halves", "n1"],
            _ => ["leader", "[n1, n2]", "$old", "any of proxy"],
        };
        let long = words.map(|word| format!("{{ {key}: {word} }}"));
        let drawn = [words.join(", "), long.join(", ")].map(|all| format!("{{ draw: [{all}] }}"));
        forms.push(drawn.into());
        forms.extend(words.map(String::from).into_iter().zip(long));

        // The path of a draw selects its random numbers.
        let within = format!("{{ {key}: {{ draw: [{}] }} }}", words.join(", "));
        forms.push((within.clone(), within));
    }
    forms
}

/// Parses a workload with one rule. No system supports every fault, so it is not validated.
fn with_rule(rule: &str, fault: &str, seed: u64) -> Workload {
    let (sections, _) = SHORT.split_once("faults:").unwrap();
    let sections = sections.replace("raft", "{ kind: raft, nodes: 5 }");
    let text = format!("{sections}faults: [{{ {} }}]", rule.replace("FAULT", fault));
    let parsed = yaml::parse_with(&WorkloadSyntax::FILE, Path::new("w.yaml"), &text, &[], seed);
    parsed.unwrap_or_else(|error| panic!("{error}")).value
}

#[test]
fn every_fault_has_the_same_plan_in_every_short_form() {
    for kind in Fault::KINDS {
        for (short, long) in parameters(kind) {
            for (seed, (short_rule, long_rule)) in (0..).zip(PLACES) {
                let short = with_rule(short_rule, &format!("{kind}: {short}"), seed);
                let long = with_rule(long_rule, &format!("{kind}: {long}"), seed);
                assert_eq!(short.faults, long.faults);
                assert_eq!(derive_schedule(&short, seed).0, derive_schedule(&long, seed).0);
            }
        }
    }
}

#[test]
fn fault_takes_a_word_exactly_if_its_example_needs_only_one_key() {
    let schema = fault_schema();
    for kind in Fault::KINDS {
        let example = &schema["properties"][kind]["examples"][0];
        let Some(word) = Fault::main_keys(kind).iter().find_map(|key| example.get(key)) else {
            // `members` has four actions, of which none is the main one.
            assert!(example.as_object().unwrap().len() > 1 || kind == "members", "{kind}");
            continue;
        };
        let text = format!("{kind}: {}", in_line(word));
        let parsed = yaml::parse_as::<Fault>(&WorkloadSyntax::FAULT, Path::new("fault"), &text);
        assert_eq!(serde_json::to_value(parsed.unwrap().0).unwrap()[kind], *example);
    }
}

#[test]
fn errors_in_short_forms_point_at_what_was_written() {
    let list = "    one_of:\n      - partition: { isolate: leader, direction: out }\n      \
                - kill: { node: any }\n      - packets: { loss: 10%, delay: 40ms, jitter: 20ms }\n";
    let advice = "list several faults, as in `all_of: [kill: leader, pause: follower]`";
    check(list, "    kill: n9\n", "15:11: there is no node n9: the nodes are n1 to n5");
    check("kill: { node: any }", "kill: n9", "17:15: there is no node n9: the nodes are n1 to n5");
    check(
        list,
        "    kill: n1\n    pause: n2\n",
        &format!("15:5: `kill` cannot stand beside `pause`: {advice}"),
    );
    check(
        "    one_of:",
        "    wipe: n1\n    one_of:",
        &format!("15:5: `wipe` cannot stand beside `one_of`: {advice}"),
    );
}

fn set(settings: &[&str]) -> Result<Workload, Diagnostics> {
    let settings = settings.iter().map(|text| Setting::parse(text).unwrap()).collect();
    parse_all(Source { settings, ..Source::new(Path::new("w.yaml"), SHORT, Path::new("")) }, None)
}

#[test]
fn settings_reach_into_short_forms_and_may_be_short_themselves() {
    assert_eq!(set(&["system.nodes=5"]).unwrap().system.nodes, 5);
    assert_eq!(set(&["system=etcd", "system.nodes=5"]).unwrap().system.nodes, 5);
    let drawn = set(&["workload={ draw: [counter, set] }", "workload.keys=2"]).unwrap();
    assert_eq!(drawn.workload.keys, 2);

    for (old, new, setting) in [
        ("leader", "n2", "faults.0.kill=n2"),
        ("leader", "n2", "faults.0.kill.node=n2"),
        ("leader", "n2", "faults.0.all_of.0.kill.node=n2"),
        ("kill: leader", "pause: n2", "faults.0={ at: 2s, for: 3s, pause: n2 }"),
        ("n1", "n3", "faults.1.sequence.0.inject.pause=n3"),
    ] {
        let changed = set(&[setting]).unwrap();
        assert_eq!(changed.faults, read(&SHORT.replace(old, new)).unwrap().faults, "{setting}");
        assert_eq!(read(&changed.text).unwrap().faults, changed.faults, "{setting}");
    }
}

#[test]
fn nodes_and_keys_have_defaults_that_fit_the_system() {
    let sizes = |system: &str, work: &str| {
        let (sections, _) = SHORT.split_once("faults:").unwrap();
        let workload = read(&sections.replace("raft", system).replace("register", work)).unwrap();
        (workload.system.node_names().len(), workload.workload.keys)
    };
    assert_eq!(sizes("raft", "register"), (3, 8));
    assert_eq!(sizes("{ kind: etcd }", "{ kind: register }"), (3, 8));
    assert_eq!(sizes("postgres", "bank"), (1, 8));
    assert_eq!(sizes("{ kind: maelstrom, program: x }", "set-full"), (3, 1));
    assert_eq!(sizes("{ kind: maelstrom, program: x, names: [a, b] }", "register"), (2, 8));
    for system in BUILT_IN {
        sizes(system.name, "{ kind: commands, drivers: [[x]] }");
    }
}

#[test]
fn name_of_a_yaml_file_means_that_file() {
    let place = tempfile::tempdir().unwrap();
    let system = "node: { program: x }\nready: { tcp: { port: 1 } }\nleader: none\n\
                  with: { x: 1 }\nclients: { register: { redis: {} } }";
    std::fs::write(place.path().join("system.yml"), system).unwrap();
    let path = place.path().join("w.yaml");
    let (sections, _) = SHORT.split_once("faults:").unwrap();
    let text = sections.replace("raft", "system.yml");
    assert_eq!(check_text(&path, &text).unwrap().system.nodes, 1, "it names no peers");

    let error = check_text(&path, &text.replace("register", "seat.yaml")).unwrap_err().to_string();
    assert!(error.contains("seat.yaml: cannot read the object file"), "{error}");
}
