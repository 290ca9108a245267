//! Anomalies in the protocol, put into the traces of a run.

use checker_base::trace::{Event, Hash, Line, Trace};

use super::Subject;
use super::anomaly::Anomaly;
use super::sample::Series;
use super::spread::spread;

/// How many anomalies of a kind are injected.
const MUTANTS: usize = 20;
/// The most lines that all anomalies of a kind may go through.
const LINES_MAX: usize = 1_000_000;

/// Returns the mutants of one kind.
pub(super) fn series<'a>(subject: &'a Subject<'a>, anomaly: Anomaly) -> Series<'a> {
    let traces = subject.traces;
    Series::new(anomaly, move || {
        let lines: usize = traces.iter().map(|trace| trace.lines.len()).sum();
        let count = MUTANTS.min(LINES_MAX / lines.max(1)).max(1);
        let mut mutant = traces.to_vec();
        spread(&places(traces, anomaly), count).into_iter().map(move |(place, line)| {
            let nodes = traces.iter().map(|trace| trace.node.clone()).collect();
            make(anomaly, &mut mutant[place].lines, line, nodes);
            let is_detected = (subject.detects_in_traces)(&mutant);
            mutant[place].lines.clone_from(&traces[place].lines);
            Some(is_detected)
        })
    })
}

/// Lists the traces and lines at which an anomaly can be injected.
fn places(traces: &[Trace], anomaly: Anomaly) -> Vec<(usize, usize)> {
    let fits = |line: &Line| match line.event {
        Event::VoteGranted { .. } => anomaly == Anomaly::DoubleVote,
        Event::Committed { .. } => anomaly == Anomaly::ChangedEntry,
        _ => false,
    };
    let places = traces.iter().enumerate().flat_map(|(place, trace)| {
        let lines = (0..trace.lines.len()).filter(|line| fits(&trace.lines[*line]));
        lines.map(move |line| (place, line))
    });
    places.collect()
}

/// Injects an anomaly after a line of a trace.
fn make(anomaly: Anomaly, lines: &mut Vec<Line>, place: usize, nodes: Vec<String>) {
    let line = lines[place].clone();
    match line.event {
        Event::VoteGranted { candidate } => {
            let other = nodes.into_iter().find(|node| *node != candidate);
            let event = Event::VoteGranted { candidate: other.unwrap_or_default() };
            lines.insert(place + 1, Line { event, ..line });
        }
        Event::Committed { at: changed } if anomaly == Anomaly::ChangedEntry => {
            for line in &mut lines[place + 1..] {
                let (Event::Appended { at } | Event::Committed { at } | Event::Applied { at, .. }) =
                    &mut line.event
                else {
                    continue;
                };
                if at.index >= changed.index {
                    at.hash = Hash(!at.hash.0); // It covers the whole log before it.
                }
            }
        }
        _ => {}
    }
}
