//! Values that a seed draws or the command line sets.

use std::collections::BTreeSet;
use std::path::Path;

use faultline_spec::workload::Source;
use faultline_spec::yaml::Setting;

use super::{GOOD, read};
use crate::load::{for_seed, load_with, parse_all};

#[test]
fn seeds_draw_values_and_the_recorded_text_has_them() {
    let text = GOOD.replace("nodes: 5", "nodes: { draw: [3, 5] }");
    let workload = read(&text).unwrap();
    let mut seen = BTreeSet::new();
    for seed in 0..20 {
        let drawn = for_seed(&workload, seed).unwrap();
        let recorded = read(&drawn.text).unwrap();
        assert_eq!((recorded.system.nodes, recorded.drawn.len()), (drawn.system.nodes, 0));
        seen.insert(drawn.system.nodes);
    }
    assert_eq!(seen, BTreeSet::from([3, 5]));
    let wrong = |value: &str| read(&GOOD.replace("nodes: 5", value)).unwrap_err().to_string();
    let error = wrong("nodes: { draw: [3, 0] }");
    assert!(error.contains("(with the values chosen by seed"), "{error}");
    let error = wrong("nodes: 5, links: { draw: [relay] }");
    assert!(error.contains("`system.links` cannot use `draw`"), "{error}");
}

/// `--set clients.rate=50/s` works whether or not the seed draws the whole `clients`.
#[test]
fn setting_reaches_every_mapping_that_can_be_drawn() {
    let file = tempfile::Builder::new().suffix(".yaml").tempfile().unwrap();
    let clients = "{ count: 3, rate: 10/s }, { count: 4, rate: 20/s }";
    let text = format!(
        "system: {{ kind: raft, nodes: 3 }}\nclients: {{ draw: [{clients}] }}\n\
         workload: {{ kind: counter, keys: 1 }}\nfaults: none\nduration: 5s"
    );
    std::fs::write(file.path(), text).unwrap();
    let workload =
        load_with(file.path(), &[Setting::parse("clients.rate=50/s").unwrap()], None).unwrap();
    let rate = |seed| for_seed(&workload, seed).unwrap().clients.rate;
    assert!((0..9).all(|seed| rate(seed) == rate(0)) && format!("{:?}", rate(0)).contains("50"));
}

#[test]
fn some_drawn_object_must_show_what_a_run_must_detect() {
    let text = |mutant: &str| {
        format!(
            "system: {{ kind: raft, nodes: 3 }}\nclients: {{ count: 3, rate: 10/s }}\nworkload:\n  \
             draw: [{{ kind: lock, keys: 1 }}, {{ kind: counter, keys: 1 }}]\nfaults: none\n\
             duration: 5s\nexpect: {{ notices: {{ {mutant}: 95% }} }}"
        )
    };
    let workload = read(&text("lost_write")).unwrap();
    assert!((0..20).all(|seed| for_seed(&workload, seed).is_ok()));
    let error = read(&text("torn_snapshot")).unwrap_err().to_string();
    assert!(error.contains("the mutant `torn_snapshot` applies to none"), "{error}");
}

#[test]
fn settings_replace_values_and_are_checked_like_the_file() {
    let set = |text: &str| {
        let settings = vec![Setting::parse(text).unwrap()];
        let source = Source::new(Path::new("w.yaml"), GOOD, Path::new(""));
        parse_all(Source { settings, ..source }, None)
    };
    assert_eq!(set("clients.rate=20/s").unwrap().clients.rate, 20.0);
    assert_eq!(set("expect.ok.write=7").unwrap().expect.ok["write"], 7);
    assert_eq!(set("seed=7").unwrap().seed, Some(7));
    let changed = set("faults.0.one_of.1={ kill: { node: n3 } }").unwrap();
    assert!(changed.text.contains("node: n3"), "{}", changed.text);
    assert_eq!(read(&changed.text).unwrap().faults, changed.faults);
    let wrong = |text: &str, expected: &str, column: usize| {
        let error = set(text).unwrap_err().to_string();
        let caret = " ".repeat("  --set ".len() + column - 1);
        assert_eq!(error, format!("w.yaml: {expected}\n  --set {text}\n{caret}^"));
    };
    let keys = "expected one of time, versions (example: `staleness: { time: 2s, versions: 10 }`)";
    wrong("expect.staleness.old=1s", &format!("unknown key `old` in `staleness`; {keys}"), 18);
    wrong("clients.rate=9", "`9` is not a rate; write 500/s", 14);
    wrong("clients.count=0", "at least one client is needed", 15);
    wrong("duration.length=9", "`duration` is a value and has no keys", 10);
    wrong(
        "faults.1.for=1s",
        "`faults` is a list of 1: select an item by its index, starting at 0",
        8,
    );
    for text in ["clients.rate", "=5", "a..b=5", "clients.rate="] {
        assert!(Setting::parse(text).is_err(), "{text}");
    }
}
