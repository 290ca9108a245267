//! Reads the files in `logs/` of a run, and finds the time and the writer of each line.

use std::collections::HashMap;
use std::path::Path;
use std::rc::Rc;

use checker::history::History;
use checker::nemesis::{FaultLine, NodeLine, Note};
use checker::run_checks::commands::Execution;
use faultline_base::console::counted;
use faultline_base::run_directory::RunInfo;
use faultline_base::run_directory::logs::{self, LineTimes};
use serde::Deserialize;

use super::timestamps::Timestamps;
use super::{Line, Origin, Source};
use crate::story::seconds;

const COMMANDS: &str = "commands.log";
const ESTIMATED: &str = "times with ~ were not recorded: they come from the timestamps in a log, \
    which can be a second or two late, or else from the start or the exit of its process";

/// Reads logs until they have `lines_max` lines, first those that were written nearest to a moment.
pub(super) fn lines(
    run: &Path,
    info: &RunInfo,
    history: &History,
    moment: u64,
    lines_max: usize,
    caveats: &mut Vec<String>,
) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut names = logs::names(run);
    names.sort_by_cached_key(|name| {
        let times = LineTimes::read(&run.join("logs").join(name))?;
        // The distance is 0 if the log spans the moment.
        let begins_after = times.of(1).saturating_sub(moment);
        let ends_before = moment.saturating_sub(times.of(usize::MAX));
        Some(begins_after.max(ends_before))
    });
    let lifetimes = Lifetimes::of(history);
    for (left, name) in (1..=names.len() as u64).rev().zip(names) {
        if lines.len() >= lines_max {
            caveats.push(format!(
                "this leaves out {}, which `faultline logs` includes",
                counted(left, "log")
            ));
            break;
        }
        match read(&run.join("logs").join(&name), &name, info, history, &lifetimes) {
            Ok(own) => {
                let full = own.iter().rfind(|line| line.text.ends_with(logs::FULL));
                caveats.extend(full.map(|last| {
                    format!("logs/{name} reached its size limit at {} s", seconds(last.time))
                }));
                lines.extend(own);
            }
            Err(error) => caveats.push(format!("logs/{name} is left out: {error}")),
        }
    }
    if lines.iter().any(|line| line.source.has_estimated_times) {
        caveats.push(ESTIMATED.into());
    }
    lines
}

/// Reads one log. Without recorded times, it estimates them from the log and from the history.
fn read(
    path: &Path,
    name: &str,
    info: &RunInfo,
    history: &History,
    lifetimes: &Lifetimes<'_>,
) -> std::io::Result<Vec<Line>> {
    let text = logs::read(path)?;
    let times = LineTimes::read(path);
    let in_file = |source| {
        Rc::new(Source {
            file: Some(format!("logs/{name}")),
            has_estimated_times: times.is_none(),
            ..source
        })
    };
    let (source, incarnation) = writer(name.trim_end_matches(".log"), &info.plan.nodes);
    let mut source = in_file(source);

    let timestamps = Timestamps::of(info, history);
    let mut time = match times {
        Some(_) => 0,
        None => {
            let first = text.lines().find_map(|line| timestamps.read(line));
            first
                .or_else(|| lifetimes.exit_or_start(source.node.as_deref()?, incarnation?))
                .unwrap_or(0)
        }
    };

    let mut executions = if name == COMMANDS { executions(history) } else { HashMap::new() };
    let mut lines = Vec::new();
    for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty()) {
        // In the log of commands, a heading `=== ID: …` begins the output of each execution.
        let heading = line.strip_prefix("=== ").and_then(|rest| Some(rest.split_once(':')?.0));
        if let Some(Execution { id, node, ended, command, status, .. }) =
            heading.and_then(|id| executions.remove(id))
        {
            let own = Source::new(Origin::Log, &format!("command {id}"), node.as_deref());
            source = in_file(Source { execution: Some(format!("{command}: {status}")), ..own });
            time = ended;
        } else if name == COMMANDS && heading == Some("control") {
            source = in_file(Source::new(Origin::Log, "control", None));
        }
        time = match &times {
            Some(times) => times.of(number),
            // A line may quote an earlier time, but the order of the file is certain.
            None => timestamps.read(line).unwrap_or(time).max(time),
        };
        lines.push(Line::new(time, &source, number, line));
    }
    Ok(lines)
}

/// Reads a name like `n1.2`, `n1.2.SIDECAR`, `status-n1` or `bridge-c3-n1`, with its incarnation.
fn writer(stem: &str, nodes: &[String]) -> (Source, Option<u64>) {
    let of_node = |node: &String| {
        let part =
            |origin, part: &str| Source::new(origin, &format!("{node} ({part})"), Some(node));
        let adapter = stem.strip_prefix("bridge-").and_then(|rest| rest.split_once('-'));
        if let Some((client, _)) = adapter.filter(|(_, target)| target == node) {
            return Some((part(Origin::Log, &format!("adapter {client}")), None));
        }
        if stem.strip_prefix("status-") == Some(node) {
            return Some((part(Origin::Status, "status"), None));
        }
        let rest = stem.strip_prefix(node)?.strip_prefix('.')?;
        let (incarnation, source) = match rest.split_once('.') {
            Some((incarnation, sidecar)) => (incarnation, part(Origin::Log, sidecar)),
            None => (rest, Source::new(Origin::Log, node, Some(node))),
        };
        Some((source, Some(incarnation.parse().ok()?)))
    };
    nodes.iter().find_map(of_node).unwrap_or_else(|| (Source::new(Origin::Log, stem, None), None))
}

/// When the processes of nodes began and ended. A long run has thousands, each with a log.
#[derive(Default)]
struct Lifetimes<'a> {
    /// When each exited by itself, by node and incarnation.
    exits: HashMap<(&'a str, u64), u64>,
    /// When a fault first names each, which is at its restart.
    starts: HashMap<(&'a str, u64), u64>,
    /// When each node first failed to start. Such a line may have no incarnation.
    failed_starts: HashMap<&'a str, u64>,
}

impl<'a> Lifetimes<'a> {
    fn of(history: &'a History) -> Self {
        let mut lifetimes = Self::default();
        for event in history.nemesis() {
            if Note::NodeDied.is(event)
                && let Some(process) = event.node.as_deref().zip(NodeLine::of(event).incarnation())
            {
                lifetimes.exits.entry(process).or_insert(event.time);
            }
            for line in FaultLine::of(event).nodes() {
                let Some(node) = line.node() else { continue };
                if let Some(incarnation) = line.incarnation() {
                    lifetimes.starts.entry((node, incarnation)).or_insert(event.time);
                } else if line.did_not_start().is_some() {
                    lifetimes.failed_starts.entry(node).or_insert(event.time);
                }
            }
        }
        lifetimes
    }

    /// Returns when a process exited by itself, or else when it was restarted.
    fn exit_or_start(&self, node: &str, incarnation: u64) -> Option<u64> {
        if let Some(exit) = self.exits.get(&(node, incarnation)) {
            return Some(*exit);
        }
        let start = self.starts.get(&(node, incarnation));
        let failed_restart = if incarnation > 1 { self.failed_starts.get(node) } else { None };
        start.into_iter().chain(failed_restart).min().copied()
    }
}

/// Returns the executions of commands by their ids.
fn executions(history: &History) -> HashMap<String, Execution> {
    let lines = history.nemesis().iter().filter(|line| line.f == Execution::F);
    let executions = lines.filter_map(|line| Execution::deserialize(&line.value).ok());
    executions.map(|execution| (execution.id.to_string(), execution)).collect()
}
