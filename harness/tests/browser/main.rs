//! The report page in a real browser: Chromium, driven by playwright-core.
//!
//! The test needs `chromium`, `node`, and `npm install playwright-core axe-core` in
//! `target/browser`. Without them it is skipped, unless `FAULTLINE_REQUIRE_BROWSER` is set.

mod kinds;
mod served;

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;
use test_support::skip_unless_required;

#[test]
fn report_page_works_in_a_browser() {
    let Some(modules) = installed() else { return };
    let place = tempfile::tempdir().unwrap();
    record(place.path());
    let mut report = Command::new(env!("CARGO_BIN_EXE_faultline"));
    let report = report.arg("report").arg(place.path()).output().unwrap();
    assert!(report.status.success(), "{report:?}");
    read_in_browser("page.mjs", &place.path().join("report.html"), &modules);
}

/// Runs a script of this directory on a page, or on a directory of pages.
fn read_in_browser(script: &str, pages: &Path, modules: &Path) {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/browser").join(script);
    let used = Command::new("node").arg(script).arg(pages).arg(modules).output().unwrap();
    let description =
        [used.stdout, used.stderr].map(|text| String::from_utf8_lossy(&text).into_owned());
    assert!(used.status.success(), "{}", description.concat());
}

/// Returns the directory of the npm packages, if everything is installed.
fn installed() -> Option<PathBuf> {
    let modules = Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("target").join("browser");
    let runs = |program: &str| {
        Command::new(program).arg("--version").output().is_ok_and(|done| done.status.success())
    };
    let missing = [
        (!runs("chromium"), "chromium"),
        (!runs("node"), "node"),
        (!modules.join("node_modules/playwright-core").exists(), "playwright-core"),
        (!modules.join("node_modules/axe-core").exists(), "axe-core"),
    ];
    let missing: Vec<_> =
        missing.into_iter().filter_map(|(is_missing, name)| is_missing.then_some(name)).collect();
    if missing.is_empty() {
        return Some(modules);
    }
    skip_unless_required("FAULTLINE_REQUIRE_BROWSER", &missing.join(", "));
    None
}

/// Writes the recorded files of a run in which a follower responds to a read with an old value.
fn record(run: &Path) {
    let plan = json!({ "model": "register", "checks": ["linearizable", "election-safety"], "expect": { "copies": 2 } });
    let info = json!({
        "format": 1, "faultline": "0.1.0", "commit": null, "workload": "stale-reads", "seed": 7,
        "command": "faultline run stale-reads.yaml --seed 7", "started": "2026-12-17T15:12:25Z",
        "host": { "cpus": 2 }, "nodes": ["n1", "n2", "n3"], "node_binary": {}, "planted": null,
        "judge": plan,
    });
    write(run, "run.json", &info.to_string());
    write(run, "workload.yaml", "system: { kind: raft, nodes: 3 }\n");
    write(run, "history.jsonl", &history());
    std::fs::create_dir_all(run.join("trace")).unwrap();
    for (node, role) in [("n1", "became_leader"), ("n2", "became_follower")] {
        let line = |seq: u64, event: &str| {
            json!({
                "node": node, "incarnation": 1, "seq": seq, "time": seq * 1_000_000, "term": seq,
                "event": event, "last_index": 0, "last_term": 0, "leader": null,
            })
        };
        let lines = format!("{}\n{}\n", line(0, "became_follower"), line(1, role));
        write(run, &format!("trace/{node}.1.jsonl"), &lines);
    }
    let message = |number: u64| {
        let fate = [Some("dropped"), Some("delayed"), None][number as usize % 3];
        let kind = if number.is_multiple_of(2) { "heartbeat" } else { "append_entries" };
        json!({
            "time": number * 100_000_000, "from": "n1", "to": "n2", "type": kind,
            "term": 1, "fate": fate,
        })
    };
    let messages: String = (0..20).map(|number| format!("{}\n", message(number))).collect();
    write(run, "messages.jsonl", &messages);
}

fn write(run: &Path, name: &str, text: &str) {
    std::fs::write(run.join(name), text).unwrap();
}

/// Every read of process 2 returns the value 1, which process 0 has long replaced. What process 3
/// writes is on two disks when it is acknowledged, but once.
fn history() -> String {
    let mut events = Vec::new();
    let nemesis = |f: &str, value: serde_json::Value| json!({ "process": "nemesis", "type": "info", "f": f, "value": value });
    let client = |process: u64, kind: &str, f: &str, value: Option<u64>| {
        let node = format!("n{}", process + 1);
        json!({ "process": process, "type": kind, "f": f, "key": "k1", "value": value, "node": node })
    };
    events.push(nemesis("phase", json!({ "phase": "drive" })));
    for round in 1..=20 {
        events.push(client(0, "invoke", "write", Some(round)));
        events.push(client(0, "ok", "write", Some(round)));
        events.push(client(1, "invoke", "read", None));
        events.push(client(1, if round == 4 { "fail" } else { "ok" }, "read", Some(round)));
        events.push(client(2, "invoke", "read", None));
        events.push(client(2, "ok", "read", Some(1)));
        let number = 66_743_000_000_000 + round;
        let durable = |node: &str| {
            let mut line = nemesis("durable", json!([number]));
            line["node"] = node.into();
            line
        };
        let written = |kind| json!({ "process": 3, "type": kind, "f": "write", "key": "k2", "value": number, "node": "n1" });
        events.extend([written("invoke"), durable("n1")]);
        events.extend((round != 9).then(|| durable("n2")));
        events.extend([written("ok"), durable("n2"), durable("n3")]);
        if round == 2 {
            for (stage, value) in [
                ("plan", json!({ "partition": { "isolate": "n3" } })),
                ("done", json!({ "action": "isolate n3" })),
            ] {
                let mut fault = nemesis("start-partition", value);
                (fault["fault"], fault["stage"]) = ("f1".into(), stage.into());
                events.push(fault);
            }
        }
    }
    events.push(nemesis("phase", json!({ "phase": "end", "interrupted": false })));
    let mut text = String::new();
    for (index, mut event) in events.into_iter().enumerate() {
        (event["index"], event["time"]) = (index.into(), (index * 16_000_000).into());
        writeln!(text, "{event}").unwrap();
    }
    text
}
