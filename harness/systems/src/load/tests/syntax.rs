//! Workloads that are no YAML, or whose keys are misspelt, missing or doubled.

use std::path::Path;

use super::{GOOD, check, read};
use crate::load::load;

#[test]
fn misspelt_key_is_reported_with_position_and_nearest_key() {
    check("duration:", "durration:", "11:1: unknown key `durration`; did you mean `duration`?");
    check("nodes: 5", "nodess: 5", "2:23: unknown key `nodess` in `system`; did you mean `nodes`?");
    check("  rate:", "  raet:", "5:3: unknown key `raet` in `clients`; did you mean `rate`?");
    check("cas: 1", "cass: 1", "10:29: unknown key `cass` in `mix`; did you mean `cas`?");
    check("    for:", "    fro:", "14:5: unknown key `fro` in `faults`; did you mean `for`?");
    check(
        "partition:",
        "partitoin:",
        "16:9: unknown key `partitoin` in `one_of`; did you mean `partition`?",
    );
    check(
        "isolate:",
        "isolat:",
        "16:22: unknown key `isolat` in `partition`; did you mean `isolate`?",
    );
    check("jitter:", "jiter:", "18:44: unknown key `jiter` in `packets`; did you mean `jitter`?");
    check(
        "expect:",
        "zzz:",
        "20:1: unknown key `zzz`; expected one of name, system, clients, workload, duration, guarantees, only, faults, seed, runs, swarm, budget, checks, expect, reproduces",
    );
}

#[test]
fn missing_duplicate_and_conflicting_keys_are_reported() {
    check("duration: 30s\n", "", "1:1: missing key `duration`");
    check(
        "duration: 30s",
        "duration: 30s\nduration: 10s",
        "12:1: duplicate key `duration` (first on line 11)",
    );
    check(
        "every: 5s",
        "every: 5s\n    at: 3s",
        "13:5: a fault rule has exactly one of `every`, `at`, `on` and `after`, except that a \
         storm's has `every` and `after: recovery`",
    );
    check(
        "kill: { node: any }",
        "kill: { node: any }\n        pause: { node: any }",
        &format!(
            "17:9: expected exactly one of `{}`",
            faultline_spec::workload::Fault::KINDS.join("`, `")
        ),
    );
    check(
        "isolate: leader",
        "isolate: leader, shape: halves",
        "16:20: a partition has exactly one of `isolate`, `shape` and `grudge`",
    );
}

#[test]
fn yaml_syntax_error_is_reported_with_position() {
    for (old, new) in
        [("{ kind: raft", "{ kind: raft, ["), ("  count", "\tcount"), ("10s\n", "10s\n---\na: b\n")]
    {
        let error = read(&GOOD.replacen(old, new, 1)).expect_err(new);
        assert!(error.problems[0].place.is_some_and(|place| place.line > 0), "{error}");
    }
    let aliased = GOOD.replacen("10s\n", "&a 10s\nname: *a\n", 1);
    assert!(read(&aliased).is_err());
    let empty = read("# nothing\n").unwrap_err();
    assert_eq!(empty.to_string(), "w.yaml:1:1: the file is empty\n  1 | # nothing\n    | ^");
}

#[test]
fn character_that_looks_like_a_blank_is_named() {
    let place =
        "; line 11 has a no-break space, U+00A0, in column 10, where a plain space is needed";
    let expected = format!("11:1: simple key expected ':'{place}");
    check("duration: 30s", "duration:\u{a0}30s", &expected);
    let place = "; line 9 has U+200B, in column 3, where a plain space is needed";
    let error = read(&GOOD.replace("keys: 8", "\u{200b}keys: 8")).unwrap_err().to_string();
    assert!(error.contains("9:3: unknown key `\\u200bkeys`") && error.contains(place), "{error}");
    // In a comment it may stand.
    let expected = "11:11: `30x` is not a duration; write 500ms, 1.5s or 2m";
    check("duration: 30s", "duration: 30x # 30\u{a0}s", expected);
}

#[test]
fn all_errors_are_reported_at_once_with_their_source_lines() {
    let text = GOOD.replacen("nodes: 5", "nodes: 0", 1).replacen("keys: 8", "keys: 0", 1);
    let error = read(&text).unwrap_err().to_string();
    let caret = "w.yaml:9:9: at least one key is needed\n  9 |   keys: 0\n    |         ^";
    assert!(error.contains("w.yaml:2:30: a cluster") && error.contains(caret), "{error}");
}

#[test]
fn unreadable_file_is_reported_by_name() {
    let error = load(Path::new("no/such.yaml")).unwrap_err().to_string();
    assert!(error.starts_with("no/such.yaml: cannot read the workload: "), "{error}");
    let dir = tempfile::tempdir().unwrap();
    let binary = dir.path().join("b.yaml");
    std::fs::write(&binary, [b'a', 0xff]).unwrap();
    assert!(load(&binary).unwrap_err().to_string().contains("not UTF-8"));
    std::fs::write(&binary, vec![b' '; (16 << 20) + 1]).unwrap();
    assert!(load(&binary).unwrap_err().to_string().contains("larger than the limit of 16 MiB"));
}
