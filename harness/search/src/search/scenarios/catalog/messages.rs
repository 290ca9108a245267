//! Scenarios that reorder the messages of Raft.

use serde_json::{Value, json};

use crate::search::scenarios::scenario::{
    Family, Scenario, VICTIM, Writer, heal, inject_fault, name, timed,
};

/// The messages of an election, each with its likely receiver, and with those that would announce
/// the new term to it too early. A deposed leader is usually the first candidate.
const DELAYED: [(&str, &str, &[&str]); 3] = [
    ("request_vote", "follower", &["append_entries"]),
    ("request_vote_reply", "leader", &["request_vote", "append_entries"]),
    ("append_entries", "follower", &[]),
];

/// During an election, messages of one type reach a node only after the winner's heartbeats.
pub(super) fn late_messages(writer: &Writer<'_>) -> Vec<Scenario> {
    let is_decoded = writer.subject.file.as_ref().is_none_or(|file| file.links.read.is_some());
    if !is_decoded || !writer.subject.has_leader() || writer.voters() < 3 {
        return Vec::new();
    }
    DELAYED.map(|(kind, victim, dropped)| late_message(writer, kind, victim, dropped)).into()
}

fn late_message(writer: &Writer<'_>, kind: &str, victim: &str, dropped: &[&str]) -> Scenario {
    // The leader steps down but stays reachable, so another node can win without the victim.
    let unanswered = json!({ "messages": { "type": "append_reply", "drop": "100%" } });
    let unaware = json!({ "messages": { "type": dropped, "to": VICTIM, "drop": "100%" } });
    let steps = vec![
        name("victim", victim),
        inject_fault(json!({ "messages": { "type": kind, "to": VICTIM, "hold": true } })),
        until(timed(writer.timing.t(2.0), unanswered), json!({ "type": "request_vote" })),
        if dropped.is_empty() { vec![] } else { inject_fault(unaware) },
        until(writer.wait(3.0), json!({ "type": "heartbeat", "to": VICTIM, "nth": 2 })),
        heal(VICTIM),
        writer.wait(0.3),
        writer.expose("any"),
    ];
    writer.scenario(Family::Message, format!("delay {kind} to {victim} past an election"), steps)
}

/// Ends a step at a message.
fn until(mut step: Vec<Value>, message: Value) -> Vec<Value> {
    step[0]["until"] = json!({ "message": message });
    step
}
