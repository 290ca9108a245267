//! What each node was over time: leader, candidate or follower.

use std::collections::BTreeMap;

use checker::history::{History, Stage};
use checker::nemesis::{FaultKind, FaultLine, Note};
use checker::timeline::shard_leaders::ShardLeaders;
use checker::trace::{Event, Trace};

/// The faults that begin by ending the processes of their nodes.
const ENDING_FAULTS: [FaultKind; 4] =
    [FaultKind::Kill, FaultKind::Terminate, FaultKind::PowerLoss, FaultKind::Wipe];

/// A node and its roles, in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Lane {
    pub(super) node: String,
    pub(super) segments: Vec<Segment>,
}

/// A stretch of time in which a node had one role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Segment {
    pub(super) from: u64,
    pub(super) to: u64,
    pub(super) role: Role,
    /// The term, 0 if it is not known.
    pub(super) term: u64,
}

/// A node's role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Follower,
    Candidate,
    Leader,
}

impl Role {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Follower => "follower",
            Self::Candidate => "candidate",
            Self::Leader => "leader",
        }
    }
}

impl Lane {
    /// Returns what the node was at a moment. Nothing if it was down or its role is unknown.
    pub(super) fn at(&self, time: u64) -> Option<&Segment> {
        self.segments.iter().rfind(|segment| segment.from <= time && time < segment.to)
    }
}

/// Reads the roles from the traces.
pub(super) fn traced(traces: &[Trace], history: &History, end: u64) -> Vec<Lane> {
    let deaths = deaths(history);
    let mut lanes: Vec<Lane> = Vec::new();
    for trace in traces {
        let segments = segments(trace, &deaths, end);
        match lanes.last_mut().filter(|lane| lane.node == trace.node) {
            Some(lane) => lane.segments.extend(segments),
            None => lanes.push(Lane { node: trace.node.clone(), segments }),
        }
    }
    lanes
}

/// Reads the leaders that the harness saw when it asked the nodes. Of other roles it knows nothing.
pub(super) fn reported(history: &History, end: u64) -> Vec<Lane> {
    let reported = history.nemesis().iter().filter(|event| event.f == "leader");
    let leaders: Vec<_> = reported.filter_map(|event| Some((event.node.clone()?, event))).collect();
    let deaths = deaths(history);
    let mut lanes: BTreeMap<&str, Vec<Segment>> = BTreeMap::new();

    // A leader leads until the next one is reported, or until it dies.
    for (place, (node, event)) in leaders.iter().enumerate() {
        let next = leaders.get(place + 1).map_or(end, |(_, next)| next.time);
        let died = deaths.iter().filter(|(dead, time)| dead == node && *time >= event.time);
        let to = died.map(|(_, time)| *time).fold(next, u64::min);
        let term = event.value["term"].as_u64().unwrap_or(0);
        let segment = Segment { from: event.time, to, role: Role::Leader, term };
        lanes.entry(node).or_default().push(segment);
    }

    // With shards, several nodes lead at once. Adjacent segments of a node are merged.
    let ShardLeaders(changes) = ShardLeaders::of(history);
    for (place, (time, nodes)) in changes.iter().enumerate() {
        let to = changes.get(place + 1).map_or(end, |(next, _)| *next);
        for node in nodes {
            let lane = lanes.entry(node).or_default();
            let from = lane.pop_if(|last| last.to == *time).map_or(*time, |last| last.from);
            lane.push(Segment { from, to, role: Role::Leader, term: 0 });
        }
    }
    lanes.into_iter().map(|(node, segments)| Lane { node: node.into(), segments }).collect()
}

/// When which node was killed, or died.
fn deaths(history: &History) -> Vec<(String, u64)> {
    let mut deaths = Vec::new();
    for event in history.nemesis() {
        if Note::NodeDied.is(event) || Note::NodeExited.is(event) {
            deaths.extend(event.node.clone().map(|node| (node, event.time)));
        }
        if ENDING_FAULTS.iter().any(|kind| kind.start() == event.f)
            && event.stage == Some(Stage::Done)
        {
            // A node may go on leading without one of its processes.
            let whole = FaultLine::of(event).nodes().filter(|line| line.process().is_none());
            let names = whole.filter_map(|line| line.node());
            deaths.extend(names.map(|name| (name.to_string(), event.time)));
        }
    }
    deaths
}

/// Returns the roles of one process of a node, which last until its death or the end of the run.
fn segments(trace: &Trace, deaths: &[(String, u64)], end: u64) -> Vec<Segment> {
    let Some(first) = trace.lines.first() else { return Vec::new() };
    let mine = deaths.iter().filter(|(node, time)| *node == trace.node && *time >= first.time);
    let until = mine.map(|(_, time)| *time).min().unwrap_or(end);
    let mut segments: Vec<Segment> = Vec::new();
    for line in &trace.lines {
        let role = match line.event {
            Event::Started { .. } | Event::Restarted { .. } | Event::BecameFollower { .. } => {
                Role::Follower
            }
            Event::BecameCandidate => Role::Candidate,
            Event::BecameLeader { .. } => Role::Leader,
            _ => continue,
        };
        match segments.last_mut() {
            // A follower's segment goes on across terms.
            Some(last) if last.role == role && role == Role::Follower => last.term = line.term,
            Some(last) => {
                last.to = line.time;
                segments.push(Segment { from: line.time, to: until, role, term: line.term });
            }
            None => segments.push(Segment { from: line.time, to: until, role, term: line.term }),
        }
    }
    segments
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn leader_leads_only_until_its_process_ends() {
        let whole = json!({ "node": "n1" });
        let part = json!({ "node": "n1", "process": "agent" });
        for (fault, line, to) in
            [("kill", &whole, 5), ("power-loss", &whole, 5), ("kill", &part, 10)]
        {
            let events = json!([
                { "index": 0, "time": 1, "process": "nemesis", "type": "info", "f": "leader",
                  "node": "n1", "value": { "term": 1 } },
                { "index": 1, "time": 5, "process": "nemesis", "type": "info", "f": fault,
                  "fault": "f1", "stage": "done", "value": { "nodes": [line] } },
            ]);
            let lanes =
                reported(&History::pair(serde_json::from_value(events).unwrap()).unwrap(), 10);
            assert_eq!(lanes[0].segments, [Segment { from: 1, to, role: Role::Leader, term: 1 }]);
        }
    }
}
