//! `faultline logs`, and the reports that quote it.

use serde_json::Value;
use test_support::{Place, check, text};

use crate::incidents::server;

const FULL_DISK: &str = "disk: { node: n1, on: write, error: ENOSPC }";
const CAUSE: &str = "cannot append <b>now</b>";

fn rows(place: &Place, options: &[&str]) -> Vec<Value> {
    let output = place.output(&[&["logs", "runs/latest", "--json"], options].concat());
    assert!(output.status.success(), "{}", text(&output));
    serde_json::Deserializer::from_slice(&output.stdout).into_iter().map(Result::unwrap).collect()
}

fn position(rows: &[Value], words: &str) -> usize {
    let found = rows.iter().position(|row| row["text"].as_str().unwrap().contains(words));
    found.unwrap_or_else(|| panic!("no {words} in {rows:#?}"))
}

#[test]
fn last_words_of_a_node_stand_between_the_fault_and_the_violation() {
    let Some(place) = server("segfault", Some(FULL_DISK)) else { return };
    let status = "status:\n  http: { url: 'http://{{ node.address }}:8000/' }\n  \
        invariants: { responds: { holds: status == 200 } }\n";
    place.file("system.yaml", &(place.read("system.yaml") + status));
    check(&place, &["run", "w.yaml", "--short"], 1, &["← violations begin", "--around violation"]);
    let around = rows(&place, &["--around=violation"]);
    let order =
        ["incident 1 begins", CAUSE, "terminated unexpectedly"].map(|it| position(&around, it));
    assert!(order.is_sorted() && around[order[1]]["new"] == true, "{around:#?}");

    let all = rows(&place, &["--all"]);
    assert_eq!(all[position(&all, "status: 200")]["source"], "n1 (status)");
    let own = all.iter().filter(|row| row["file"] == "logs/n1.1.log");
    let log = place.read("runs/latest/logs/n1.1.log");
    assert!(
        own.map(|row| row["text"].as_str().unwrap())
            .eq(log.lines().filter(|it| !it.trim().is_empty()))
    );
    let folded: u64 = rows(&place, &[]).iter().map(|row| row["count"].as_u64().unwrap()).sum();
    assert_eq!(folded, all.len() as u64);
    assert!(place.read("runs/latest/report.html").contains("cannot append &lt;b&gt;now"));

    check(&place, &["logs", "--node=n7"], 2, &["no node `n7`, only n1"]);
    check(&place, &["logs", "--incident=2"], 2, &["the run has 1 incident"]);
    check(&place, &["logs", "--from=2", "--to=1s"], 2, &["ends before it begins"]);
    check(&place, &["logs", "runs"], 2, &["not the directory of a run"]);
}

#[test]
fn campaign_marks_the_lines_that_passing_runs_lack() {
    let Some(place) = server("segfault", Some(FULL_DISK)) else { return };
    place.file("calm.yaml", &place.read("w.yaml").replace(FULL_DISK, "pause: { node: n1 }"));
    check(
        &place,
        &["campaign", "w.yaml", "calm.yaml", "--seeds=1..1", "--out=c"],
        1,
        &["1 passed"],
    );
    let page = place.read("c/report.html");
    let is_marked =
        |words| page.lines().find(|line| line.contains(words)).unwrap().contains("<span>!</span>");
    assert!(
        is_marked("<span>cannot append") && !is_marked("HTTP/1.1&quot; 200 -</span>"),
        "{page}"
    );
}

#[test]
fn failed_setup_step_shows_the_log_of_its_node() {
    let Some(place) = server("cold", None) else { return };
    let step = "setup: [{ http: { url: 'http://{{ node.address }}:8000/join' }, when: text == 'yes', within: 2s }]\n";
    place.file("system.yaml", &(place.read("system.yaml") + step));
    check(&place, &["run", "w.yaml"], 4, &["step 1 of `setup`", "GET /join HTTP/1.1"]);
    check(&place, &["logs"], 0, &["GET /join HTTP/1.1"]);
    check(&place, &["logs", "--around=violation"], 2, &["the run has no violation"]);
}
