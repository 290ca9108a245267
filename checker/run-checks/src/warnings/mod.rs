//! Finds the warnings and notes of a run: a row of a table for each, and a function that returns
//! its message.

mod clients;
mod faults;
mod outages;
mod replicas;

use checker_base::history::History;
use checker_base::report::{CheckReport, Warning, WarningKind as Kind};
use checker_base::text::counted;
use checker_base::verdict::Verdict;
use checker_timeline::conditions::{Period, periods};
use checker_timeline::demands::Demands;
use checker_timeline::host::Host;
use checker_timeline::outages::Timeline;
use checker_timeline::plan::ProgressLimit;
use checker_timeline::responses::is_served;
use checker_timeline::suite::Outline;

use super::commands::{Suite, warnings as suite};
use super::degradation::Degradation;
use super::incidents::Incident;

/// Name of the check that is unknown if a run has a warning.
pub const NAME: &str = "warnings";

/// What to do about an outage, which is a violation only under a limit that the workload states.
const STATE_LIMIT: &str = "look for the cause with `faultline logs`; if the system may take so \
    long, allow that with `expect.recovers_within`";

/// A reason for a warning or a note.
struct Row {
    kind: Kind,
    find: Find,
    advice: &'static str,
}

/// For which runs a warning is looked for, and the function that returns its messages.
enum Find {
    /// For every run.
    Always(fn(&Run<'_>) -> Vec<String>),
    /// For a run of generated operations, of which some were served. Without any, the verdict
    /// names the cause, such as a wrong password.
    WithClients(fn(&Run<'_>) -> Option<String>),
    /// Like `Always`, for what a slow host may explain. The function leaves that out.
    Outage(FindOutage),
    /// The same for `WithClients`.
    OutageOfClients(FindOutage),
    /// For a run of test commands. These may run for minutes, and do not say what they write.
    WithSuite(fn(&Suite<'_>) -> Option<String>),
}

type FindOutage = fn(&Run<'_>, &Host) -> Vec<String>;

/// All warnings, the likeliest cause of the others first.
const WARNINGS: &[Row] = &[
    Row {
        kind: Kind::UnknownOutcomes,
        find: Find::Outage(clients::timeouts_before_faults),
        advice: "raise `clients.timeout`, or lower `clients.count`",
    },
    Row {
        kind: Kind::UnknownOutcomes,
        find: Find::OutageOfClients(clients::unknown_outcomes),
        advice: "if that response means that nothing was changed, add a rule `fail` for it to the \
                 system file, or let the adapter report a definite error",
    },
    Row { kind: Kind::Degraded, find: Find::Outage(outages::degraded), advice: STATE_LIMIT },
    Row { kind: Kind::StuckReplica, find: Find::Outage(replicas::stuck), advice: STATE_LIMIT },
    Row {
        kind: Kind::StuckReplica,
        find: Find::Outage(replicas::needed_in_vain),
        advice: "look for the cause with `faultline logs`; if the node was only slow to return, give \
                 the system file a probe `rejoined`; if the system needs all of its nodes, \
                 set `expect.progress` to `off`",
    },
    Row {
        kind: Kind::WriteOutage,
        find: Find::OutageOfClients(outages::write_outage),
        advice: "look for the cause with `faultline logs`; if the system may take so long, allow \
                 that with `expect.progress`",
    },
    Row {
        kind: Kind::WriteOutage,
        find: Find::WithClients(outages::limit_during_held_writes),
        advice: "raise that limit to the time in which the nodes converge",
    },
    Row {
        kind: Kind::ExpiredWait,
        find: Find::Outage(outages::expired_step),
        advice: "look for the cause with `faultline logs`; if the system may take so long, raise \
                 `within` of that step, or the limits of a gate",
    },
    Row {
        kind: Kind::ExpiredWait,
        find: Find::Outage(outages::expired_recovery),
        advice: STATE_LIMIT,
    },
    Row {
        kind: Kind::FailureOutsideIncident,
        find: Find::WithSuite(suite::tolerated_outside_incidents),
        advice: "no fault explains them, so look for their cause with `faultline logs`",
    },
    Row {
        kind: Kind::RejectingNode,
        find: Find::WithSuite(suite::rejecting_node),
        advice: "if that node should serve them, let the driver fail on errors",
    },
    Row {
        kind: Kind::ZeroAsMissing,
        find: Find::WithClients(clients::zero_as_missing),
        advice: "set `workload.zero` to false if 0 means no value, and to true if this is a \
                 violation",
    },
    Row {
        kind: Kind::WeakFault,
        find: Find::Always(faults::weak_faults),
        advice: "the fault tested less than it could (docs/faults.md)",
    },
    Row {
        kind: Kind::WeakFault,
        find: Find::Always(faults::without_requests),
        advice: "start the fault later or lengthen it, so that it meets requests",
    },
    Row {
        kind: Kind::NoWriteBeforeFaults,
        find: Find::WithClients(clients::no_write_before_faults),
        advice: "start a fault later, so that there is data to lose",
    },
    Row {
        kind: Kind::LowRate,
        find: Find::WithClients(clients::low_rate),
        advice: "raise `clients.count`, or lower `clients.timeout` or `clients.rate`",
    },
];

/// What a correct system gets in ordinary use.
const NOTES: &[Row] = &[
    Row {
        kind: Kind::NoFailover,
        find: Find::Always(faults::no_failover),
        advice: "make sure that the other nodes can vote, and that the fault outlasts an election",
    },
    Row {
        kind: Kind::WeakFault,
        find: Find::Always(faults::notes_of_faults),
        advice: "the fault tested less than it could (docs/faults.md)",
    },
    Row {
        kind: Kind::FailureOutsideIncident,
        find: Find::WithSuite(suite::refusals_of_replicas),
        advice: "that is normal if the command writes, and those nodes are replicas",
    },
    Row {
        kind: Kind::NoControl,
        find: Find::WithSuite(suite::untested_output),
        advice: "make sure that it matches only if the driver works",
    },
    Row {
        kind: Kind::NoControl,
        find: Find::WithSuite(suite::only_requesters),
        advice: "add a driver that only uses the system",
    },
    Row {
        kind: Kind::ExitCodeOnly,
        find: Find::WithSuite(suite::only_exit_code),
        advice: "make sure that they fail on errors, or print a result and set `ok_output`",
    },
    Row {
        kind: Kind::ChangedStatus,
        find: Find::WithSuite(suite::changed_status),
        advice: "if they only set up the test, move them to `first`",
    },
];

/// What the functions of warnings read.
struct Run<'a> {
    history: &'a History,
    demands: &'a Demands,
    timeline: Timeline<'a>,
    degradation: Degradation<'a>,
    incidents: &'a [Incident],
    periods: Vec<Period>,
    limits: OutageLimits,
    suite: Option<Suite<'a>>,
    has_served_clients: bool,
}

/// The limits that a workload sets on outages, in nanoseconds.
#[derive(Clone, Copy, Debug, Default)]
pub struct OutageLimits {
    /// The longest write outage that the workload allows.
    pub tolerated: Option<u64>,
    pub progress: Option<ProgressLimit>,
    /// Whether a check has reported an outage already.
    pub is_reported: bool,
    /// Whether the system did not serve in the end, which says more than the outcomes do.
    pub has_not_recovered: bool,
    /// The shortest limit within which writes must return.
    pub of_writes: Option<u64>,
}

/// The warnings and the notes of a run.
pub struct Found {
    /// The one that explains most comes first.
    pub warnings: Vec<Warning>,
    pub notes: Vec<Warning>,
}

/// Finds them, given the limits of the workload.
pub fn find(degradation: Degradation<'_>, incidents: &[Incident], limits: OutageLimits) -> Found {
    let Degradation { history, demands, .. } = degradation;
    let periods = periods(history);
    let timeline = Timeline::of_majority(history, &periods);
    let has_commands = Outline::of(history).is_some();
    let suite = if has_commands { Suite::read(history).ok() } else { None };
    let has_served_clients = !has_commands && history.views().any(|it| is_served(&it));
    let run = Run {
        history,
        demands,
        timeline,
        degradation,
        incidents,
        periods,
        limits,
        suite,
        has_served_clients,
    };

    let mut warnings = Vec::from_iter(WARNINGS.iter().flat_map(|row| row.apply(&run)));
    warnings.sort_by_key(|warning| (warning.is_bad_luck(), !warning.slow_host));
    Found { warnings, notes: NOTES.iter().flat_map(|row| row.apply(&run)).collect() }
}

/// Returns the report of the check `warnings`, if there are any.
pub fn report(warnings: &[Warning]) -> Option<CheckReport> {
    let (first, others) = warnings.split_first()?;
    let detail = match others.len() {
        0 => first.message.clone(),
        count => format!("{}; {}", first.message, counted(count, "more warning")),
    };
    Some(CheckReport::new(NAME, Verdict::Unknown, detail))
}

impl Row {
    fn apply(&self, run: &Run<'_>) -> Vec<Warning> {
        let messages = match self.find {
            Find::WithClients(_) | Find::OutageOfClients(_) if !run.has_served_clients => vec![],
            Find::Outage(find) | Find::OutageOfClients(find) => return self.of_outages(find, run),
            Find::Always(find) => find(run),
            Find::WithClients(find) => Vec::from_iter(find(run)),
            Find::WithSuite(find) => Vec::from_iter(run.suite.as_ref().and_then(find)),
        };
        messages.into_iter().map(|message| self.warning(message)).collect()
    }

    fn warning(&self, message: String) -> Warning {
        Warning::new(self.kind, message, self.advice)
    }

    /// A slow host removes no warning. It only marks those that it may explain.
    fn of_outages(&self, find: FindOutage, run: &Run<'_>) -> Vec<Warning> {
        let on_idle_host = find(run, &Host::default());
        if on_idle_host.is_empty() {
            return Vec::new();
        }
        let unexplained = find(run, run.degradation.host);
        if unexplained.is_empty() {
            return on_idle_host.into_iter().map(|it| self.warning(it).on_slow_host()).collect();
        }
        unexplained.into_iter().map(|message| self.warning(message)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_warning_has_a_row() {
        // Only searches give a suspicion.
        for kind in Kind::current().filter(|kind| *kind != Kind::Suspicion) {
            let has_row = WARNINGS.iter().chain(NOTES).any(|row| row.kind == kind);
            assert!(has_row, "{kind:?} needs a row in `WARNINGS` or `NOTES` of {}", file!());
        }
    }
}
