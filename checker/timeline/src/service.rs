//! Tracks how each node treats clients, and decides which nodes should serve at the end.
//!
//! A healthy follower may refuse every request, so a node is compared with the others. If several
//! nodes served a kind of operation in turns, without a fault, that kind needs no leader. Every
//! node should then serve it. A deposed leader takes no turns, because it may serve for a while
//! beside its successor.
//!
//! The harness feeds a [`Tracker`] while it records. Times are nanoseconds since the run began.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use checker_base::history::{Cause, Event, EventType, Process, Stage, operation_kind};

/// An operation that waits longer than this has no response yet, in nanoseconds.
const SILENCE_NANOS: u64 = 200_000_000;
/// How often successes must alternate between nodes to rule out a change of the leader.
const TURNS_MIN: u32 = 6;
/// Turns count after the first fault only until so many successes were seen.
const SAMPLE_SUCCESSES: u32 = 30;

/// How a node treated the operations that began after some moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Service {
    /// Whether it served any.
    pub served: bool,
    /// Whether it left any without a response, or has not responded for a while.
    pub unserved: bool,
}

/// What a node should have done since the heal, and has not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shortfall {
    /// For example `served no write`.
    pub what: String,
    /// How many such operations have ended since the heal.
    pub failures: u64,
}

/// How many nodes of a system lead at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leaders {
    /// A node cannot lose the right to serve.
    None,
    /// What several nodes serve in turns needs no leader.
    One,
    /// Any node may be a replica that refuses everything, however many others serve.
    PerShard,
}

/// What all nodes did for clients so far.
#[derive(Debug, Default)]
pub struct Tracker {
    /// The operation in flight of each process, if it went to a node.
    open: BTreeMap<Process, Open>,
    is_healed: bool,
    nodes: BTreeMap<String, Node>,
    /// By kind of operation.
    turns: BTreeMap<String, Turns>,
    first_fault: Option<u64>,
    last_fault: Option<u64>,
    active_faults: u32,
    /// The node that was last seen to lead.
    leader: Option<String>,
    /// The others that have led.
    deposed: BTreeSet<String>,
}

/// An operation in flight.
#[derive(Debug)]
struct Open {
    node: String,
    /// When it began.
    at: u64,
    is_after_heal: bool,
}

/// The successes of one kind of operation while no fault was active.
#[derive(Debug, Default)]
struct Turns {
    seen: u32,
    last_node: String,
    /// How often the node changed.
    changes: u32,
    /// The same before the first fault, which may depose a leader.
    changes_before_faults: u32,
}

/// How one node has treated clients.
#[derive(Debug, Default)]
struct Node {
    /// The number of operations that clients began on it.
    begun: u64,
    /// When the latest operation that it served began.
    served: Option<u64>,
    /// When the latest operation that it did not serve began.
    unserved: Option<u64>,
    /// Whether it ever accepted a request, as opposed to refusing the connection.
    listens: bool,
    /// Whether it ever gave an error that is no definite refusal.
    has_unclear_errors: bool,
    has_responded_since_heal: bool,
    kinds: BTreeMap<String, Kind>,
}

/// The operations of one kind on one node.
#[derive(Debug, Default)]
struct Kind {
    has_succeeded: bool,
    /// Whether the last one was served, and no fault has ended since.
    is_served: bool,
    is_served_since_heal: bool,
    ended_since_heal: u64,
    /// When the last one ended.
    ended: u64,
}

/// Whether an operation was served. One that the state of its object forbids, such as a failed
/// cas, was served too.
pub fn is_served(end: &Event, cause: Option<Cause>) -> bool {
    let failed_on_state = end.event_type == EventType::Fail && cause == Some(Cause::State);
    end.event_type == EventType::Ok || failed_on_state
}

impl Tracker {
    /// Notes the next line of the history.
    pub fn note(&mut self, event: &Event, cause: Option<Cause>) {
        match (event.process, event.event_type) {
            (Process::Nemesis, _) => self.note_nemesis(event),
            (_, EventType::Invoke) => self.note_invocation(event),
            _ => self.note_completion(event, cause),
        }
    }

    /// When the first fault began, in nanoseconds since the run began.
    pub fn first_fault(&self) -> Option<u64> {
        self.first_fault
    }

    /// When a fault last began or ended.
    pub fn last_fault(&self) -> Option<u64> {
        self.last_fault
    }

    /// Whether a fault has begun and not ended.
    pub fn has_active_fault(&self) -> bool {
        self.active_faults > 0
    }

    /// How many operations clients have begun on some nodes so far.
    pub fn begun_on(&self, nodes: &[String]) -> u64 {
        nodes.iter().filter_map(|node| self.nodes.get(node)).map(|node| node.begun).sum()
    }

    /// Reports how a node has treated the operations that began since a moment.
    pub fn service(&self, node: &str, since: u64, now: u64) -> Service {
        let known = self.nodes.get(node);
        let is_later = |began: fn(&Node) -> Option<u64>| known.and_then(began) >= Some(since);
        let waits = |open: &Open| {
            open.node == node && open.at >= since && now.saturating_sub(open.at) > SILENCE_NANOS
        };
        let unserved = is_later(|node| node.unserved) || self.open.values().any(waits);
        Service { served: is_later(|node| node.served), unserved }
    }

    /// Whether a node has served an operation that began after the heal.
    pub fn has_served_since_heal(&self, node: &str) -> bool {
        self.nodes.get(node).is_some_and(Node::has_served_since_heal)
    }

    /// Lists the kinds of operations that have succeeded on a node, and need no leader.
    pub fn owed_kinds(&self, node: &str, leaders: Leaders) -> Vec<String> {
        let kinds = self.nodes.get(node).into_iter().flat_map(|node| &node.kinds);
        let owed = kinds.filter(|(f, kind)| kind.has_succeeded && self.needs_no_leader(f, leaders));
        owed.map(|(f, _)| f.clone()).collect()
    }

    /// Returns what a node should have done since the heal, and has not. A node that no client has
    /// asked within the period `recently` falls short of nothing.
    pub fn shortfall(
        &self,
        node: &str,
        leaders: Leaders,
        recently: Duration,
        now: u64,
    ) -> Option<Shortfall> {
        let known = self.nodes.get(node)?;
        let is_waiting = self.open.values().any(|open| open.node == node);
        let is_recent =
            |kind: &Kind| Duration::from_nanos(now) < Duration::from_nanos(kind.ended) + recently;
        let is_shared = |f: &String| self.needs_no_leader(f, leaders);

        // A node that serves again must also serve each kind that needs no leader.
        if known.has_served_since_heal() {
            let is_owed =
                |(f, kind): &(&String, &Kind)| kind.is_overdue() && is_shared(f) && is_recent(kind);
            let (f, kind) = known.kinds.iter().find(is_owed)?;
            let what = format!("served no {f}");
            return Some(Shortfall { what, failures: kind.ended_since_heal });
        }

        // The node has served nothing since the heal. If it may be a follower, it need only
        // respond.
        let has_shared_kind = self.turns.keys().any(is_shared);
        let may_have_served = known.served.is_some() || known.has_unclear_errors;
        let keeps_right_to_serve = leaders == Leaders::None && may_have_served;
        let what = if has_shared_kind || keeps_right_to_serve {
            "served no request"
        } else if known.listens && !known.has_responded_since_heal {
            "responded to no request"
        } else {
            return None;
        };

        let is_asked = is_waiting || known.kinds.values().any(is_recent);
        if !is_asked {
            return None;
        }
        let failures = known.kinds.values().map(|kind| kind.ended_since_heal).sum();
        Some(Shortfall { what: what.into(), failures })
    }

    fn note_nemesis(&mut self, event: &Event) {
        if let Some(stage) = event.stage {
            self.note_fault(stage, event.time);
        }
        if event.f == "phase"
            && let Some(phase) = event.value["phase"].as_str()
        {
            self.is_healed = matches!(phase, "heal" | "final-reads");
        }
        if event.f == "leader"
            && let Some(node) = &event.node
        {
            self.deposed.extend(self.leader.replace(node.clone()));
            self.deposed.remove(node);
        }
    }

    fn note_fault(&mut self, stage: Stage, time: u64) {
        self.first_fault.get_or_insert(time);
        self.last_fault = Some(time);
        self.active_faults += u32::from(stage == Stage::Plan);
        if stage == Stage::End {
            self.active_faults = self.active_faults.saturating_sub(1);
            // A fault may change the leader, so turns before and after it must not add up.
            let unknown = self.turns.values_mut().filter(|turns| turns.changes < TURNS_MIN);
            for turns in unknown {
                turns.changes = 0;
            }
            let kinds = self.nodes.values_mut().flat_map(|node| node.kinds.values_mut());
            for kind in kinds {
                kind.is_served = false;
            }
        }
    }

    fn note_invocation(&mut self, event: &Event) {
        let Some(node) = &event.node else { return };
        self.nodes.entry(node.clone()).or_default().begun += 1;
        let open = Open { node: node.clone(), at: event.time, is_after_heal: self.is_healed };
        self.open.insert(event.process, open);
    }

    fn note_completion(&mut self, end: &Event, cause: Option<Cause>) {
        let Some(open) = self.open.remove(&end.process) else { return };
        let name = &open.node;
        if end.event_type == EventType::Ok
            && self.active_faults == 0
            && !self.deposed.contains(name)
        {
            let turns = self.turns.entry(operation_kind(&end.f, &end.value).into()).or_default();
            turns.seen = turns.seen.saturating_add(1);
            let counts_turns = self.first_fault.is_none() || turns.seen <= SAMPLE_SUCCESSES;
            if counts_turns && turns.last_node != *name {
                turns.last_node.clone_from(name);
                turns.changes = turns.changes.saturating_add(1);
                if self.first_fault.is_none() {
                    turns.changes_before_faults = turns.changes;
                }
            }
        }
        if let Some(node) = self.nodes.get_mut(name) {
            node.note(&open, end, cause);
        }
    }

    fn needs_no_leader(&self, f: &str, leaders: Leaders) -> bool {
        let Some(turns) = self.turns.get(f) else { return false };
        match leaders {
            Leaders::PerShard => false,
            // Without a `leader` probe, any node may have been deposed.
            Leaders::One if self.leader.is_none() => turns.changes_before_faults >= TURNS_MIN,
            Leaders::One | Leaders::None => turns.changes >= TURNS_MIN,
        }
    }
}

impl Node {
    fn note(&mut self, open: &Open, end: &Event, cause: Option<Cause>) {
        let is_served = is_served(end, cause);
        let latest = if is_served { &mut self.served } else { &mut self.unserved };
        *latest = (*latest).max(Some(open.at));
        let was_sent = cause != Some(Cause::NotSent);
        self.listens |= was_sent;
        self.has_unclear_errors |= end.event_type == EventType::Info;

        let kind = self.kinds.entry(operation_kind(&end.f, &end.value).into()).or_default();
        kind.has_succeeded |= end.event_type == EventType::Ok;
        kind.is_served = is_served;
        kind.ended = end.time;
        if open.is_after_heal {
            self.has_responded_since_heal |= was_sent && cause != Some(Cause::Timeout);
            kind.is_served_since_heal |= is_served;
            kind.ended_since_heal += 1;
        }
    }

    fn has_served_since_heal(&self) -> bool {
        self.kinds.values().any(|kind| kind.is_served_since_heal)
    }
}

impl Kind {
    /// Whether this kind once succeeded on the node, but has not been served again.
    fn is_overdue(&self) -> bool {
        self.has_succeeded && !self.is_served && !self.is_served_since_heal
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn event(mut line: Value) -> Event {
        line["index"] = 0.into();
        line["time"] = 0.into();
        serde_json::from_value(line).unwrap()
    }

    /// Plays operations such as `n1 read ok`, with `|` for a fault and the heal. Returns what n3
    /// owes.
    fn owed(script: &str, leaders: Leaders) -> Option<String> {
        let mut tracker = Tracker::default();
        for step in script.split(',') {
            let [node, f, outcome] = step.split_whitespace().collect::<Vec<_>>()[..] else {
                let end = json!({ "process": "nemesis", "type": "info", "f": "x", "stage": "end" });
                let heal = json!({
                    "process": "nemesis", "type": "info", "f": "phase", "value": { "phase": "heal" },
                });
                tracker.note(&event(end), None);
                tracker.note(&event(heal), None);
                continue;
            };
            let (event_type, cause) = match outcome {
                "ok" => (EventType::Ok, None),
                "refused" => (EventType::Fail, Some(Cause::Error)),
                "closed" => (EventType::Fail, Some(Cause::NotSent)),
                "hangs" => (EventType::Info, Some(Cause::Timeout)),
                _ => (EventType::Info, Some(Cause::Error)),
            };
            let invocation = event(json!({ "process": 0, "type": "invoke", "f": f, "node": node }));
            tracker.note(&invocation, None);
            let mut completion = invocation;
            completion.event_type = event_type;
            tracker.note(&completion, cause);
        }
        tracker.shortfall("n3", leaders, Duration::from_secs(3600), 0).map(|it| it.what)
    }

    #[test]
    fn follower_may_refuse_unless_other_followers_serve() {
        let shared = "n1 read ok, n2 read ok,".repeat(4);
        for outcome in ["refused", "closed", "error"] {
            let end = format!("n3 read {outcome}, |, n3 read {outcome}");
            assert_eq!(owed(&format!("n1 read ok, n2 read ok, {end}"), Leaders::One), None);
            assert_eq!(
                owed(&format!("{shared} {end}"), Leaders::One).unwrap(),
                "served no request"
            );
            assert_eq!(owed(&format!("{shared} {end}"), Leaders::PerShard), None);
        }
        assert_eq!(owed("n3 read ok, |, n1 read ok, n3 read refused", Leaders::One), None);
    }

    #[test]
    fn node_that_never_responds_is_owing() {
        let owed = owed("n1 read ok, n3 read hangs, |, n3 read hangs", Leaders::One);
        assert_eq!(owed.unwrap(), "responded to no request");
    }

    #[test]
    fn node_without_leaders_may_only_refuse_definitely_and_from_the_start() {
        assert_eq!(owed("n3 read refused, |, n3 read refused", Leaders::None), None);
        assert!(owed("n3 read error, |, n3 read error", Leaders::None).is_some());
        assert!(owed("n3 read ok, |, n3 read refused", Leaders::None).is_some());
    }

    #[test]
    fn node_serves_each_kind_again_that_it_served_beside_others() {
        let end = "|, n3 read ok, n3 add error";
        let shared = "n1 add ok, n3 add ok,".repeat(4);
        assert_eq!(owed(&format!("{shared} {end}"), Leaders::One).unwrap(), "served no add");
        assert_eq!(owed(&format!("{shared} {end}, n3 add ok, n3 add error"), Leaders::One), None);
        assert_eq!(owed(&format!("n3 add ok, {end}"), Leaders::One), None, "it was the leader");
    }
}
