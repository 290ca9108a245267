//! Builds the lines of a merged log that come from the history, the verdict and the traces.

use std::rc::Rc;

use checker::analysis::Judgement;
use checker::history::{self, History};
use checker::nemesis::{FaultLine, NodeLine, Note};
use checker::trace::{Event, Trace};
use serde_json::json;

use super::{Line, Origin, Source};
use crate::story::Entry;
use crate::story::seconds;

/// Lists incidents, faults, leaders and exits.
pub(super) fn of_run(history: &History, verdict: &Judgement) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut add = |time: Option<u64>, name, node, text: String| {
        if let Some(time) = time {
            lines.push(line(Origin::Event, time, name, node, &text));
        }
    };
    for (number, incident) in (1..).zip(&verdict.incidents) {
        // A fault is recorded once it is active, which nodes may notice sooner.
        let cause = match incident.faults.first() {
            Some(fault) => format!(": injecting {fault}"),
            None => " without a fault".into(),
        };
        add(Some(incident.began), "incident", None, format!("incident {number} begins{cause}"));
        let ends = format!("incident {number} ends: the system serves again");
        add(incident.recovered, "incident", None, ends);
    }
    for fault in verdict.faults.iter().filter(|fault| fault.began.is_some()) {
        add(fault.began, "fault", None, format!("{}: {}", fault.id, fault.action));
        let ends = format!("{} ends: {}; {}", fault.id, fault.action, fault.effect);
        add(fault.ended, "heal", None, ends);
    }
    add(shutdown(history), "phase", None, "the test is over, and the nodes are stopped".into());
    lines.extend(history.nemesis().iter().filter_map(of_observation));
    lines
}

/// Describes a line of the history, if it helps to read the logs.
fn of_observation(event: &history::Event) -> Option<Line> {
    let node = event.node.as_deref().unwrap_or_default();
    let field = |name| event.value[name].as_str().unwrap_or_default();
    let (name, text): (_, String) = match event.f.as_str() {
        "phase" => ("phase", field("phase").into()),
        "operator" => ("operator", field("action").into()),
        "leader" => {
            let term = event.value["term"].as_u64().map(|term| format!(" of term {term}"));
            ("leader", format!("{node} is the leader{}", term.unwrap_or_default()))
        }
        "leaders" => ("leader", format!("the leaders are {}", event.value)),
        _ => describe_note(event)?,
    };
    Some(line(Origin::Event, event.time, name, event.node.as_deref(), &text))
}

/// Returns the name and the text for a note about a node, if it helps to read the logs.
fn describe_note(event: &history::Event) -> Option<(&'static str, String)> {
    let node = event.node.as_deref().unwrap_or_default();
    let what = event.value["what"].as_str().unwrap_or_default();
    if Note::NodeDied.is(event) || Note::NodeExited.is(event) {
        let text = format!("{node} exited ({})", NodeLine::of(event).status().unwrap_or_default());
        Some(("exit", text))
    } else if Note::NodeRestarted.is(event) {
        let nodes = Vec::from_iter(FaultLine::of(event).nodes().filter_map(|it| it.node()));
        Some(("restart", format!("{} restarted", nodes.join(", "))))
    } else if Note::ResponseLost.is(event) {
        let process = FaultLine::of(event).processes()[0].as_u64();
        let of_process = process.map(|it| format!(" of process {it}")).unwrap_or_default();
        Some(("response", format!("{what}{of_process}")))
    } else if Note::RequestAfterLoss.is(event) {
        let request = FaultLine::of(event);
        let status = request.status().map(|status| format!(" with {status}")).unwrap_or_default();
        let process = &request.processes()[0];
        Some((
            "client",
            format!("{node} responded{status} to {} of process {process}", request.name()?),
        ))
    } else if Note::LeaderAddress.is(event) {
        Some(("address", format!("new connections to `leader` go to {node}")))
    } else if Note::RestStarted.is(event) {
        Some(("client", "the clients rest".into()))
    } else if Note::RestEnded.is(event) {
        Some(("client", "the clients go on".into()))
    } else if Note::Unsupported.is(event) {
        Some(("refused", format!("{node} used {what}")))
    } else if Note::NotReady.is(event) || Note::Problem.is(event) {
        Some(("problem", format!("{node} {what}").trim().into()))
    } else {
        None
    }
}

/// Returns when the harness began to stop all nodes.
pub(super) fn shutdown(history: &History) -> Option<u64> {
    history.nemesis().iter().rfind(|event| event.f == "phase")?.value["shutdown_ns"].as_u64()
}

/// Lists the operations of a proof as they completed, and then the violation.
pub(super) fn of_violation(Entry { check, proof, .. }: &Entry<'_>) -> Vec<Line> {
    let operations = proof.operations.iter().map(|it| {
        let on = it.node.as_ref().map(|node| format!(" on {node}")).unwrap_or_default();
        let key = proof.key.as_ref().map(|key| format!(", key {key}")).unwrap_or_default();
        let text = format!(
            "process {}{on}{key}: {} ({}, invoked at {} s)",
            it.process,
            it.operation,
            it.outcome,
            seconds(it.invoked)
        );
        let time = it.completed.unwrap_or(it.invoked);
        // The successes around an outage only show when it began and ended.
        let is_harmless = proof.outage.is_some() && it.outcome == "ok";
        let origin = if is_harmless { Origin::Event } else { Origin::Violation };
        line(origin, time, "client", it.node.as_deref(), &text)
    });
    let summary = format!("{check}: {}", proof.summary);
    let time = proof.moment();
    let violation = time.map(|time| line(Origin::Violation, time, "VIOLATION", None, &summary));
    operations.chain(violation).collect()
}

/// Lists the events of the traces in a directory, except those that every write causes.
pub(super) fn of_traces(traces: &[Trace], directory: &str) -> Vec<Line> {
    use Event::{Acked, Appended, Applied, Committed, StateDigest};
    let mut all = Vec::new();
    for Trace { node, incarnation, lines } in traces {
        let source = Rc::new(Source {
            file: Some(format!("{directory}/{node}.{incarnation}.jsonl")),
            ..Source::new(Origin::Trace, &format!("{node} ({directory})"), Some(node))
        });
        for (number, line) in (1..).zip(lines) {
            let is_routine = matches!(
                line.event,
                Appended { .. }
                    | Acked { .. }
                    | Committed { .. }
                    | Applied { .. }
                    | StateDigest { .. }
            );
            if is_routine {
                continue;
            }
            let event = json!(line.event);
            let mut text =
                format!("{} term={}", event["event"].as_str().unwrap_or_default(), line.term);
            let fields =
                event.as_object().into_iter().flatten().filter(|(name, _)| *name != "event");
            text.extend(fields.map(|(name, value)| format!(" {name}={value}")));
            all.push(Line::new(line.time, &source, number, &text));
        }
    }
    all
}

fn line(origin: Origin, time: u64, name: &str, node: Option<&str>, text: &str) -> Line {
    Line::new(time, &Rc::new(Source::new(origin, name, node)), 0, text)
}
