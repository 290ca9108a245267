//! Explains an outage: when it began, during which faults, and what the clients and the healthy
//! nodes said while it lasted.
//!
//! The checks have decided already that there was one. Nothing here changes a verdict.

mod messages;
mod node_lines;
mod series;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;

use checker_base::history::{Event, History, Stage, View};
use checker_base::report::message::without_colours;
use checker_base::report::{Outage, Signature};
use checker_base::text::{counted, describe_operation, describe_process, name, printable, seconds};
use checker_base::verdict::FaultReport;
use checker_timeline::conditions::{Conditions, Period, periods_of_faults};
use checker_timeline::faults::by_fault;
use checker_timeline::outages::{Gaps, Selection, Timeline};
use checker_timeline::roles::{Role, Roles};
use checker_timeline::suite::Execution;
use serde::Deserialize;

use self::messages::{Message, Tally};
use self::node_lines::NodeLines;
use self::series::{Beginning, MOMENT, Operations};
use crate::incidents::Incident;

/// The most faults that are named for the beginning of an outage.
const FAULTS_MAX: usize = 4;
/// The most log lines that are quoted.
const LINES_MAX: usize = 5;

/// Explains the outages of one run.
pub struct Explainer<'a> {
    history: &'a History,
    faults: &'a [FaultReport],
    /// When the injection of each fault began, by its id. A fault takes effect before it is
    /// recorded as active.
    injections: BTreeMap<Option<&'a str>, &'a Event>,
    incidents: &'a [Incident],
    operations: Operations<'a>,
    /// The times in which nothing at all was served.
    gaps: Gaps,
    periods: Vec<Period>,
    roles: Roles<'a>,
    node_lines: NodeLines,
    /// What each failed test command printed as its error, by the id of its execution.
    command_errors: BTreeMap<u64, String>,
}

/// An outage with its explanation.
pub struct Explained<'a> {
    pub outage: Outage,
    /// One sentence each.
    pub steps: Vec<String>,
    /// The operation with which it began, and when that ended.
    pub first_failure: Option<(View<'a>, u64)>,
}

impl<'a> Explainer<'a> {
    /// Reads the logs in the run directory, if there are any.
    pub fn new(
        directory: &Path,
        history: &'a History,
        faults: &'a [FaultReport],
        incidents: &'a [Incident],
    ) -> Self {
        let timeline = Timeline::of(history);
        Self {
            history,
            faults,
            injections: by_fault(history, Stage::Plan),
            incidents,
            operations: Operations::of(&timeline),
            gaps: timeline.gaps(Selection::All, MOMENT),
            periods: periods_of_faults(history),
            roles: Roles::of(history),
            node_lines: NodeLines::read(directory),
            command_errors: command_errors(history),
        }
    }

    /// Whether some kind of operation, on all keys or on one, failed throughout a time.
    pub fn has_outage(&self, time: &Range<u64>) -> bool {
        let unserved = self.operations.unserved(time);
        unserved.iter().any(|group| self.operations.kept_failing(group, time))
    }

    /// Explains the outage that covers a time.
    pub fn explain(&self, time: Range<u64>) -> Explained<'a> {
        let failing = self.operations.unserved(&time);
        let beginning = self.operations.beginning(&failing, &time, self.incidents);
        let began = beginning.as_ref().map_or_else(|| self.hung_since(&time), |it| it.time);
        let conditions = self.conditions_at(time.start.midpoint(time.end));
        let is_healthy = |node: &str| conditions.is_none_or(|it| it.is_healthy_node(node));

        // That a dead node refuses connections says nothing about the outage.
        let mut failures = self.operations.failures(&failing, &time);
        failures.retain(|failure| failure.node().is_none_or(is_healthy));
        let errors = self.errors(&failures, &time);

        let mut roles = self.roles.usual(&time);
        roles.retain(|node, _| is_healthy(node));

        let not_serving = self.operations.not_serving(&failing, began..time.end);
        let lines = self.node_lines.repeated(&time, &not_serving, is_healthy);

        let mut steps = vec![self.describe_beginning(began, beginning.as_ref())];
        steps.extend(describe_errors(&errors, failures.len()));
        steps.extend(describe_roles(&roles));
        if lines.is_empty() {
            steps.extend(self.describe_last_lines(began, is_healthy));
        } else {
            steps.extend(lines.iter().take(LINES_MAX).map(describe_line));
        }

        let has_leader = roles.values().any(|role| *role == Role::Leader);
        let signature = Signature {
            has_leader: if roles.is_empty() { None } else { Some(has_leader) },
            lines: lines.into_iter().map(|line| line.kind).collect(),
            errors: lasting_errors(errors),
        };
        Explained {
            outage: Outage { time, began, signature },
            steps,
            first_failure: beginning.map(|it| (it.operation, it.ended)),
        }
    }

    /// Returns the last incident that had begun at a time.
    pub fn incident_at(&self, time: u64) -> Option<&'a Incident> {
        self.incidents[..self.incidents.partition_point(|it| it.began <= time)].last()
    }

    /// Returns the beginning of an outage without a failure, in which clients only waited.
    fn hung_since(&self, time: &Range<u64>) -> u64 {
        self.gaps.overlapping(time).first().map_or(time.start, |gap| gap.from.min(time.start))
    }

    fn conditions_at(&self, time: u64) -> Option<&Conditions> {
        let begun = self.periods.partition_point(|period| period.from <= time);
        self.periods[..begun].last().map(|period| &period.conditions)
    }

    /// Returns the kinds of error of some operations, the commonest first.
    fn errors(&self, failures: &[View<'_>], time: &Range<u64>) -> Vec<Message> {
        let mut tally = Tally::during(time);
        for failure in failures {
            // The history has only the exit code of a test command.
            let printed = failure.value().as_u64().and_then(|id| self.command_errors.get(&id));
            if let Some(error) = printed.map(String::as_str).or_else(|| failure.error()) {
                tally.add(&messages::kind(error), error, None, failure.invoked_time());
            }
        }
        tally.commonest_first()
    }

    fn describe_beginning(&self, began: u64, beginning: Option<&Beginning<'_>>) -> String {
        let Some(Beginning { operation, ended, .. }) = beginning else {
            return format!(
                "The outage began at {}{}.",
                seconds(began),
                self.faults_at(began..began)
            );
        };
        // A fault also fails what is in flight, unless it comes late in a long timeout.
        let ended = began.saturating_add(MOMENT / 4).min(*ended);
        let key = operation.key().map(|key| format!(" of {}", name(&key))).unwrap_or_default();
        format!(
            "The outage began at {}{}. Its first failure was {}{key} by {}.",
            seconds(began),
            self.faults_at(began..ended),
            describe_operation(*operation),
            describe_process(*operation),
        )
    }

    /// Quotes what the nodes said last before they fell silent: for each one, its last line until
    /// the outage began that was new in that incident. This is no part of the signature.
    fn describe_last_lines(&self, began: u64, is_healthy: impl Fn(&str) -> bool) -> Vec<String> {
        let Some(incident) = self.incident_at(began) else { return Vec::new() };
        let mut lines = self.node_lines.last_new(incident.began..began.saturating_add(MOMENT));
        lines.retain(|node, _| is_healthy(node));
        let describe = |(node, (time, text)): (&str, (u64, &str))| {
            let text = printable(without_colours(text).trim());
            format!("The last new kind of line of {}, at {}: {text}", name(node), seconds(time))
        };
        lines.into_iter().take(LINES_MAX).map(describe).collect()
    }

    /// Names the faults that were active in a time, or else the last one before it.
    fn faults_at(&self, time: Range<u64>) -> String {
        let has_begun = |fault: &&FaultReport| {
            let injection = self.injections.get(&Some(fault.id.as_str())).map(|line| line.time);
            fault.began.is_some_and(|began| injection.unwrap_or(began) <= time.end)
        };
        let begun = self.faults.iter().filter(has_begun);
        let (over, active): (Vec<_>, Vec<_>) =
            begun.partition(|fault| fault.ended.is_some_and(|ended| ended < time.start));
        if !active.is_empty() {
            let latest = &active[active.len().saturating_sub(FAULTS_MAX)..];
            let labels = Vec::from_iter(latest.iter().map(|fault| label(fault)));
            // The first failure may have been in flight when the fault came.
            let is_earlier = latest.iter().all(|fault| fault.began > Some(time.start));
            let when = if is_earlier { "just before" } else { "during" };
            return format!(", {when} {}", labels.join(" and "));
        }
        match over.into_iter().max_by_key(|fault| fault.ended) {
            Some(last) => format!(", after {}", label(last)),
            None if self.history.phase("drive").is_some() => ", before any fault".into(),
            None => String::new(),
        }
    }
}

fn command_errors(history: &History) -> BTreeMap<u64, String> {
    let lines = history.nemesis().iter().filter(|line| line.f == Execution::F);
    let executions = lines.filter_map(|line| Execution::deserialize(&line.value).ok());
    executions.filter(|it| !it.error.is_empty()).map(|it| (it.id, it.error)).collect()
}

/// Returns the errors for a signature. Two frequent errors would take turns at being the commonest,
/// so it has all that came throughout the outage. Timeouts may be too slow for that.
fn lasting_errors(mut errors: Vec<Message>) -> BTreeSet<String> {
    if errors.iter().any(Message::is_throughout) {
        errors.retain(Message::is_throughout);
    } else {
        errors.truncate(1);
    }
    errors.into_iter().map(|error| error.kind).filter(|kind| !kind.is_empty()).collect()
}

/// `f2 (kill n2, from 2.003 s to 2.310 s)`
fn label(fault: &FaultReport) -> String {
    let began = seconds(fault.began.unwrap_or_default());
    let ended = fault.ended.map(|ended| format!(" to {}", seconds(ended))).unwrap_or_default();
    format!("{} ({}, from {began}{ended})", fault.id, fault.action)
}

fn describe_errors(errors: &[Message], failures: usize) -> Option<String> {
    let Message { example, count, .. } = errors.first()?;
    let failures = counted(failures, "failed operation");
    Some(format!("The commonest error, in {count} of {failures}: {}", printable(example)))
}

/// `Of the healthy nodes, n2 claimed to lead; n3, n4 did not claim to lead.`
fn describe_roles(roles: &BTreeMap<&str, Role>) -> Option<String> {
    let mut nodes_by_role = BTreeMap::<Role, Vec<String>>::new();
    for (node, role) in roles {
        nodes_by_role.entry(*role).or_default().push(name(node));
    }
    let mut clauses = Vec::new();
    for (role, nodes) in nodes_by_role {
        let did = match role {
            Role::Leader => "claimed to lead",
            Role::Candidate => "campaigned",
            Role::NotLeader => "did not claim to lead",
            Role::NoResponse => "did not respond when asked for the leader",
        };
        clauses.push(format!("{} {did}", nodes.join(", ")));
    }
    if clauses.is_empty() {
        return None;
    }
    Some(format!("Of the healthy nodes, {}.", clauses.join("; ")))
}

fn describe_line(line: &Message) -> String {
    let nodes = Vec::from_iter(line.nodes.iter().map(|node| name(node))).join(", ");
    let example = printable(&line.example);
    format!("{nodes} logged {} such lines, and none while the system served: {example}", line.count)
}
