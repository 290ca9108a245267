//! A data directory under changing internal limits.

use std::path::Path;
use std::time::Duration;

use node::client::{Request, Response};
use node::kv::{Answer, Command, Proposal};
use node::limits::LowerLimits;
use node::server::Options;
use node::simulation::{SimulatedNode, VirtualClock};

use crate::support::options;

const TICK: Duration = Duration::from_millis(10);

/// Starts a node that is alone in its cluster, and lets it add 1 to a counter so many times.
/// Returns the sum.
fn count(options: &Options, limits: &LowerLimits, times: usize) -> i64 {
    let clock = VirtualClock::default();
    let trace = Box::new(std::io::sink());
    let data = options.data_dir.as_path().into();
    let mut node = SimulatedNode::start_with((options, limits), data, &clock, trace).unwrap();
    let mut sums = Vec::new();
    for tick in 1.. {
        clock.set(tick * TICK);
        let add = Command::Add { key: "sum".into(), amount: 1 };
        node.request(0, Request::Propose(Proposal::Plain(add)));
        for (_, response) in node.carry_out().unwrap().answers {
            match response {
                Response::Outcome(Ok(Answer::Integer(sum))) => sums.push(sum),
                Response::NotLeader { .. } => {}
                other => panic!("{other:?}"),
            }
        }
        if sums.len() >= times {
            break;
        }
    }
    *sums.last().unwrap()
}

fn segments(data: &Path) -> usize {
    let names = std::fs::read_dir(data).unwrap().map(|entry| entry.unwrap().file_name());
    names.filter(|name| name.to_string_lossy().ends_with(".wal")).count()
}

#[test]
fn segments_of_any_size_open_under_any_limit() {
    let dir = tempfile::tempdir().unwrap();
    let options = Options { snapshot_entries: 10_000, ..options(dir.path(), dir.path()) };
    let usual = LowerLimits::default();
    let small = serde_json::from_str(r#"{"segment":1000}"#).unwrap();
    assert_eq!(count(&options, &usual, 100), 100);
    assert_eq!(segments(&options.data_dir), 1);
    assert_eq!(count(&options, &small, 100), 200);
    let many = segments(&options.data_dir);
    assert!(many > 5, "{many} segments");
    assert_eq!(count(&options, &usual, 100), 300);
    assert_eq!(segments(&options.data_dir), many);
}
