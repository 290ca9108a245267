//! How many messages the nodes needed for each operation, as Maelstrom counts them.
//!
//! The links count all messages of the run (nemesis line `messages`). Without a limit the check
//! only informs.

use std::collections::BTreeMap;

use checker_base::history::History;
use checker_base::report::findings::Findings;
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_timeline::final_requests::FinalRequests;
use checker_timeline::last_reads::before_final_reads;
use serde_json::json;

/// Name of the check.
pub const NAME: &str = "messages-per-operation";
/// More messages for each operation are hardly what a program means to send.
const STORM: f64 = 1_000.0;

/// Compares the messages between servers with the limit for each operation. None if they were not
/// counted, and none is demanded.
pub fn check(history: &History, limit: Option<f64>) -> Option<CheckReport> {
    let counted = history.nemesis().iter().rfind(|event| event.f == "messages");
    let count = |of| counted.and_then(|event| event.value[of].as_u64()).unwrap_or_default();
    let clients = count("clients");
    let servers = count("nodes") + count("services");
    // The final requests are no part of the history, but they cause messages too.
    let final_requests = FinalRequests::of(history).map_or(0, |it| it.served as usize);
    let operations = before_final_reads(history).len() + final_requests;
    if counted.is_none() && limit.is_none() {
        return None;
    }
    let each = |messages: u64| messages as f64 / operations.max(1) as f64;
    // The links also count the messages of the final reads.
    let with_clients = clients as f64 / (history.operations().len() + final_requests).max(1) as f64;
    let mut scope = format!(
        "{:.2} messages for each of {operations} operations: {with_clients:.2} with clients, \
         {:.2} between servers{}",
        with_clients + each(servers),
        each(servers),
        limit.map_or_else(String::new, |limit| format!(", of which at most {limit} are allowed"))
    );
    if each(servers) > STORM {
        scope += "; do the nodes forward the same messages forever?";
    }
    let mut findings = Findings::default();
    let mut doubts = Vec::new();
    match limit {
        Some(_) if counted.is_none() => doubts.push("the messages were not counted".to_string()),
        Some(_) if operations == 0 => doubts.push("there were no operations".to_string()),
        Some(limit) if each(servers) > limit => {
            findings.add("too many messages", || too_many(servers, operations, limit));
        }
        _ => {}
    }
    let figures = BTreeMap::from([
        ("messages_per_operation".to_string(), json!(with_clients + each(servers))),
        ("messages_per_operation_with_clients".to_string(), json!(with_clients)),
        ("messages_per_operation_between_servers".to_string(), json!(each(servers))),
    ]);
    Some(findings.report(NAME, scope, &doubts, figures))
}

fn too_many(servers: u64, operations: usize, limit: f64) -> Violation {
    let each = servers as f64 / operations as f64;
    Violation::new(
        fingerprint!("{N} messages between servers for each operation, not {N}"),
        format!("{each:.2} messages between servers for each operation, not {limit}"),
        vec![format!(
            "Nodes sent {servers} messages to each other and to services, for {operations} \
             operations of clients."
        )],
    )
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::history;
    use checker_base::verdict::Verdict;

    use super::*;

    #[test]
    fn messages_between_servers_are_limited() {
        let lines = [
            (1, "0 invoke read null"),
            (2, "0 ok read 1"),
            (3, "0 invoke read null"),
            (4, "0 ok read 1"),
            (5, r#"nemesis info phase {"phase":"final-reads"}"#),
            (6, "0 invoke read null"),
            (7, "0 ok read 1"),
            (8, r#"nemesis info messages {"clients":6,"nodes":20,"services":2}"#),
        ];
        let history = history(&lines);
        let verdict = |limit| check(&history, limit).unwrap().verdict;
        assert_eq!(
            [None, Some(11.0), Some(10.9)].map(verdict),
            [Verdict::Valid, Verdict::Valid, Verdict::Invalid]
        );
        let report = check(&history, None).unwrap();
        let words = "13.00 messages for each of 2 operations: 2.00 with clients, 11.00 between";
        assert!(report.detail.starts_with(words), "{}", report.detail);
        assert_eq!(check(&History::default(), None), None);
        assert_eq!(check(&History::default(), Some(1.0)).unwrap().verdict, Verdict::Unknown);
    }

    #[test]
    fn storm_of_messages_is_named() {
        let is_storm = |count: u32| {
            let counted = format!(r#"nemesis info messages {{"nodes":{count}}}"#);
            let history = history(&[(1, "0 invoke read null"), (2, &counted)]);
            check(&history, None).unwrap().detail.contains("forever")
        };
        assert_eq!([600, 15_000].map(is_storm), [false, true]);
    }
}
