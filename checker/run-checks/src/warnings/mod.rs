//! Finds the warnings of a run: a row of a table for each, and a function that returns its message.

mod clients;
mod faults;
mod outages;
mod replicas;

use checker_base::history::History;
use checker_base::report::{Warning, WarningKind as Kind};
use checker_timeline::conditions::{Period, periods};
use checker_timeline::demands::Demands;
use checker_timeline::host::Host;
use checker_timeline::outages::Timeline;
use checker_timeline::responses::is_served;
use checker_timeline::suite::Outline;

use super::commands::{Suite, warnings as suite};
use super::degradation::Degradation;
use super::incidents::Incident;
use checker_timeline::plan::ProgressLimit;

/// A reason for a warning.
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

/// All warnings, in the order of a report.
const WARNINGS: &[Row] = &[
    Row {
        kind: Kind::NoFailover,
        find: Find::Always(faults::no_failover),
        advice: Warning::FOR_FAILOVER,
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
        kind: Kind::Degraded,
        find: Find::Outage(outages::degraded),
        advice: "look for the cause with `faultline logs`, or raise `recovers_within` if the \
                 system may take longer",
    },
    Row {
        kind: Kind::StuckReplica,
        find: Find::Outage(replicas::stuck),
        advice: "the cluster has lost a copy, so look for the cause with `faultline logs`",
    },
    Row {
        kind: Kind::WriteOutage,
        find: Find::OutageOfClients(outages::without_limit),
        advice: "set a limit, such as `expect: { progress: { within: 10s, of: writes } }`",
    },
    Row {
        kind: Kind::WriteOutage,
        find: Find::OutageOfClients(outages::that_progress_missed),
        advice: "add clients or lower their `timeout`, because `progress` needs them to keep trying \
                 each node that may lead",
    },
    Row {
        kind: Kind::WriteOutage,
        find: Find::WithClients(outages::limit_during_held_writes),
        advice: "raise that limit to the time in which the nodes converge",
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
    Row {
        kind: Kind::ZeroAsMissing,
        find: Find::WithClients(clients::zero_as_missing),
        advice: "set `workload.zero` to false if 0 means no value, and to true if this is a \
                 violation",
    },
    Row {
        kind: Kind::FailureOutsideIncident,
        find: Find::WithSuite(suite::tolerated_outside_incidents),
        advice: "no fault explains them, so look for their cause with `faultline logs`",
    },
    Row {
        kind: Kind::NoControl,
        find: Find::WithSuite(suite::untested_output),
        advice: "make sure that it matches only if the driver works",
    },
    Row {
        kind: Kind::ExitCodeOnly,
        find: Find::WithSuite(suite::only_exit_code),
        advice: "make sure that they fail on errors, or print a result and set `ok_output`",
    },
    Row {
        kind: Kind::UntestedNode,
        find: Find::WithSuite(suite::untested_nodes),
        advice: "set `clients.count` to at least the number of nodes",
    },
    Row {
        kind: Kind::RejectingNode,
        find: Find::WithSuite(suite::rejecting_node),
        advice: "if that node should serve them, let the driver fail on errors",
    },
    Row {
        kind: Kind::ChangedStatus,
        find: Find::WithSuite(suite::changed_status),
        advice: "if they only set up the test, move them to `first`",
    },
    Row {
        kind: Kind::NoControl,
        find: Find::WithSuite(suite::only_requesters),
        advice: "add a driver that only uses the system",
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
}

/// The limits that a workload sets on outages, in nanoseconds.
#[derive(Clone, Copy, Debug, Default)]
pub struct OutageLimits {
    /// The longest write outage that the workload allows.
    pub tolerated: Option<u64>,
    pub progress: Option<ProgressLimit>,
    /// Whether a check has reported an outage already.
    pub is_reported: bool,
    /// The shortest limit within which writes must return.
    pub of_writes: Option<u64>,
}

/// Returns the warnings of a run, given the limits of its workload.
pub fn warnings(
    degradation: Degradation<'_>,
    incidents: &[Incident],
    limits: OutageLimits,
) -> Vec<Warning> {
    let Degradation { history, demands, host, .. } = degradation;
    let periods = periods(history);
    let timeline = Timeline::of(history);
    let run = Run { history, demands, timeline, degradation, incidents, periods, limits };
    let has_commands = Outline::of(history).is_some();
    let suite = if has_commands { Suite::read(history).ok() } else { None };
    let has_served_clients = !has_commands && history.views().any(|it| is_served(&it));

    let mut warnings = Vec::new();
    for row in WARNINGS {
        let messages = match (&row.find, &suite) {
            (Find::Always(find), _) => find(&run),
            (Find::WithClients(find), _) if has_served_clients => Vec::from_iter(find(&run)),
            (Find::WithSuite(find), Some(suite)) => Vec::from_iter(find(suite)),
            (Find::OutageOfClients(_), _) if !has_served_clients => continue,
            (Find::Outage(find) | Find::OutageOfClients(find), _) => {
                warnings.extend(row.of_outages(*find, &run, host));
                continue;
            }
            _ => continue,
        };
        warnings.extend(messages.into_iter().map(|message| row.warning(message)));
    }
    warnings
}

impl Row {
    fn warning(&self, message: String) -> Warning {
        Warning::new(self.kind, message, self.advice)
    }

    /// A slow host removes no warning. It only marks those that it may explain.
    fn of_outages(&self, find: FindOutage, run: &Run<'_>, host: &Host) -> Vec<Warning> {
        let on_idle_host = find(run, &Host::default());
        if on_idle_host.is_empty() {
            return Vec::new();
        }
        let unexplained = find(run, host);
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
        // Only searches and campaigns give these.
        let others = [Kind::Suspicion, Kind::BroadKnownLine];
        for kind in Kind::all().filter(|kind| !others.contains(kind)) {
            let has_row = WARNINGS.iter().any(|row| row.kind == kind);
            assert!(has_row, "{kind:?} needs a row in `WARNINGS` of {}", file!());
        }
    }
}
