//! Compares a system with its baseline, to find failures that outlast their trigger.
//!
//! `checker_timeline::baseline` compares. This module turns that into the warning `degraded`, which
//! is about each incident, and into the second half of `recovery`, where `recovers_to` is about the
//! whole run.

use std::time::Duration;

use checker_base::history::History;
use checker_base::quantiles::duration;
use checker_base::report::{CheckReport, Fingerprint, Violation, fingerprint};
use checker_base::verdict::{FaultReport, Verdict};
use checker_timeline::baseline::{Calm, Miss, RATE_PERIOD, Scope, Throughput, calms_in};
use checker_timeline::demands::Demands;
use checker_timeline::faults::faults;
use checker_timeline::host::Host;
use checker_timeline::operator;
use checker_timeline::outages::{Selection, Service, Timeline};

use super::recovery::NAME;

const NO_BASELINE: &str = "the run has no baseline, because too few operations succeeded before \
    the first fault (start it later, or raise `clients.rate`)";
const NOT_COMPARABLE: &str = "the rate after the heal was not compared with the baseline, because \
    a fault was still active, a node was down or some clients had stopped";

/// What a run has for the comparison with its baseline.
#[derive(Clone, Copy)]
pub struct Degradation<'a> {
    pub history: &'a History,
    pub demands: &'a Demands,
    pub host: &'a Host,
    /// The calm times, each compared with the time before its incident.
    pub calms: &'a [Calm],
    /// `recovers_within`, or its default.
    pub limit: Duration,
}

/// What the run shows, in words and for the verdict.
struct Finding {
    text: String,
    outcome: Outcome,
}

#[derive(Clone, Copy)]
enum Outcome {
    Reached,
    NotCompared,
    /// It was below from a time on, but the clients stopped before the limit.
    CutShort {
        from: u64,
    },
    Below {
        from: u64,
    },
}

impl Degradation<'_> {
    /// Returns the message of the warning `degraded`, unless `host` explains it or `recovers_to`
    /// reports the same.
    pub(crate) fn warning(&self, host: &Host) -> Option<String> {
        self.describe_degradation(host).filter(|_| !self.violates_recovers_to())
    }

    /// Describes the comparison. A run that did not get as far has none.
    pub fn remark(&self) -> Option<String> {
        self.of_incidents(&Host::default()).map(|finding| finding.text)
    }

    /// Adds the comparison to the report of a system that serves again. It changes the verdict
    /// only if the workload sets `recovers_to`.
    pub fn add_to(&self, served: CheckReport) -> CheckReport {
        let text = match self.of_run(&Host::default()) {
            None => self.remark(),
            Some(Finding { text, outcome: Outcome::Reached }) => Some(text),
            Some(Finding { text, outcome: Outcome::NotCompared }) => {
                return unknown(format!("`recovers_to` is set, but {text}"));
            }
            Some(Finding { text, outcome: Outcome::CutShort { .. } }) => {
                return unknown(format!("{text}, but the clients stopped before the limit"));
            }
            Some(Finding { text, outcome: Outcome::Below { from } }) => {
                return self.missed_recovers_to(&text, from);
            }
        };
        let mut report = served;
        if let Some(text) = text {
            report.detail += &format!("; {text}");
        }
        report
    }

    fn describe_degradation(&self, host: &Host) -> Option<String> {
        let Finding { text, outcome } = self.of_incidents(host)?;
        let fault = self.first_fault_of(outcome.below_from()?);
        let since = fault.map(|it| format!(" since {} ({})", it.id, it.action)).unwrap_or_default();
        Some(format!("degraded{since}: {text}"))
    }

    /// Returns the fault since which a system that is below its baseline at a time has not been
    /// back. A later fault that only interrupted that is not to blame.
    fn first_fault_of(&self, time: u64) -> Option<FaultReport> {
        let earlier = self.calms.iter().rev().skip_while(|calm| calm.time.end > time);
        let degraded = earlier.take_while(|it| !it.shortfalls.is_empty() && !it.has_recovered());
        let since = degraded.last().map_or(time, |calm| calm.time.start);
        faults(self.history).into_iter().rfind(|it| it.began.is_some_and(|began| began <= since))
    }

    fn violates_recovers_to(&self) -> bool {
        matches!(self.of_run(self.host), Some(Finding { outcome: Outcome::Below { .. }, .. }))
    }

    fn missed_recovers_to(&self, text: &str, from: u64) -> CheckReport {
        if !self.violates_recovers_to()
            && let Some(exemption) = self.host.ever_slow()
        {
            return exemption.report(NAME, text);
        }

        let percent = self.percent();
        let summary = format!("{text}; it must reach {percent} of its earlier rate");
        let mut explanation =
            vec!["Every temporary fault had healed, and the nodes were back.".into()];
        explanation.extend(self.describe_degradation(self.host).map(|it| format!("It was {it}.")));
        let violation = Violation::new(below_baseline(), summary.clone(), explanation).at(from);
        CheckReport::invalid(NAME, summary, vec![violation])
    }

    /// Compares each incident with the time before it.
    fn of_incidents(&self, host: &Host) -> Option<Finding> {
        let mut recoveries = self.calms.chunk_by(|_, next| next.continues_recovery);
        let miss = recoveries.find_map(|parts| self.miss(parts, host));
        let (_, throughput) = Throughput::of(self.history).unzip();
        let has_stopped_early =
            matches!(throughput, Some(Throughput::Reached { shortfall: true, .. }));
        let last = self.calms.last().filter(|_| has_stopped_early);
        miss.or_else(|| self.unfinished(last?, host))
            .or_else(|| self.end_of_last_wait(Scope::Incident, host))
    }

    /// Compares the end of the run with the time before its first fault, for `recovers_to`.
    fn of_run(&self, host: &Host) -> Option<Finding> {
        self.demands.recovers_to?;
        let calms = calms_in(Scope::Run, self.history, self.demands);
        let stopped =
            Throughput::of(self.history).map_or_else(|| self.final_heal(), |(time, _)| time);
        let last = calms.last().filter(|calm| calm.time.end >= stopped);
        last.and_then(|calm| self.miss(std::slice::from_ref(calm), host))
            .or_else(|| self.unfinished(last?, host))
            .or_else(|| self.end_of_last_wait(Scope::Run, host))
    }

    fn miss(&self, parts: &[Calm], host: &Host) -> Option<Finding> {
        let limit = u64::try_from(self.limit.as_nanos()).unwrap_or(u64::MAX);
        let miss = Miss::of(parts, limit, host)?;
        if parts.iter().any(|calm| self.is_outage_for_other_checks(calm)) {
            return None;
        }
        Some(Finding { text: describe(&miss), outcome: Outcome::Below { from: miss.time.start } })
    }

    /// `recovery` reports a system that never serves again, and one that waits for
    /// its operator has not had its time.
    fn is_outage_for_other_checks(&self, calm: &Calm) -> bool {
        let writes = Timeline::of(self.history).requests(Selection::Writes(self.demands));
        let lasts_to_end = calm.time.end > self.final_heal();
        let since =
            if lasts_to_end { calm.time.start.max(self.final_heal()) } else { calm.time.start };
        writes.since(since) == Service::NeverServed
            || operator::was_needed(self.history, calm.time.start, calm.time.end)
    }

    /// Describes a shortfall during which the clients stopped, before the system had had its time.
    fn unfinished(&self, calm: &Calm, host: &Host) -> Option<Finding> {
        let miss = Miss::unfinished(calm, host)?;
        if Duration::from_nanos(miss.time.end - miss.healed) >= self.limit {
            return None;
        }
        Some(Finding {
            text: describe(&miss),
            outcome: Outcome::CutShort { from: miss.time.start },
        })
    }

    /// Reads why the harness stopped its clients. A shortfall that it waited for in vain counts,
    /// even if the comparison of the whole history shows none.
    fn end_of_last_wait(&self, scope: Scope, host: &Host) -> Option<Finding> {
        let (time, throughput) = Throughput::of(self.history)?;
        let (text, outcome) = match throughput {
            Throughput::NoBaseline => (NO_BASELINE.into(), Outcome::NotCompared),
            Throughput::NotComparable => (NOT_COMPARABLE.into(), Outcome::NotCompared),
            Throughput::Reached { baseline, .. } => {
                (self.describe_final_rate(scope, baseline), Outcome::Reached)
            }
            Throughput::Below { baseline, successes, waited_ns } => {
                let from = time.saturating_sub(waited_ns);
                // A system that has recovered would have had those successes within this time.
                let enough = successes as f64 / (scope.fraction(self.demands) * baseline);
                if host.outage_exemption(from, time, (1e9 * enough) as u64).is_some() {
                    return None;
                }
                let text = format!(
                    "after the heal, {:.1} operations succeeded per second for {}; the baseline was \
                     {baseline:.1}",
                    1e9 * successes as f64 / waited_ns as f64,
                    duration(waited_ns),
                );
                let limit_from =
                    if scope == Scope::Run { from.max(self.final_heal()) } else { from };
                if Duration::from_nanos(time.saturating_sub(limit_from)) < self.limit {
                    (text, Outcome::CutShort { from })
                } else {
                    (text, Outcome::Below { from })
                }
            }
        };
        Some(Finding { text, outcome })
    }

    /// A system that has recovered may still serve less than before, for example because fewer
    /// clients are pinned to its new leader. So only the measured rate is claimed.
    fn describe_final_rate(&self, scope: Scope, baseline: f64) -> String {
        let rate = self.calms.last().map_or(0.0, |calm| calm.final_rate);
        if rate >= scope.fraction(self.demands) * baseline {
            return format!("back at {rate:.1}/s, against a baseline of {baseline:.1}/s");
        }
        format!(
            "kept up with its clients at {rate:.1}/s, which is less than the baseline of \
             {baseline:.1}/s"
        )
    }

    fn final_heal(&self) -> u64 {
        self.history.phase("heal").map_or(u64::MAX, |phase| phase.time)
    }

    fn percent(&self) -> String {
        let scope = if self.demands.recovers_to.is_some() { Scope::Run } else { Scope::Incident };
        format!("{:.0} %", 100.0 * scope.fraction(self.demands))
    }
}

impl Outcome {
    fn below_from(self) -> Option<u64> {
        match self {
            Self::CutShort { from } | Self::Below { from } => Some(from),
            Self::Reached | Self::NotCompared => None,
        }
    }
}

/// Whether the report of `recovery` has a violation of `recovers_to`.
pub fn is_violated_in(report: &CheckReport) -> bool {
    report.violations.iter().any(|violation| violation.fingerprint == below_baseline())
}

fn below_baseline() -> Fingerprint {
    fingerprint!("after the heal the system stayed below its baseline")
}

fn unknown(detail: String) -> CheckReport {
    CheckReport::new(NAME, Verdict::Unknown, detail)
}

fn describe(miss: &Miss) -> String {
    let seconds = |nanoseconds: u64| format!("{:.1} s", nanoseconds as f64 / 1e9);
    let healed = seconds(miss.healed);
    let length = seconds(miss.below);
    let time_above = miss.time.end - miss.healed - miss.below;
    let what = if time_above < RATE_PERIOD {
        format!("stayed below its baseline for {length}")
    } else {
        let from = seconds(miss.time.start);
        let to = seconds(miss.time.end);
        format!("was below its baseline for {length} between {from} and {to}")
    };
    format!("{}; after the heal at {healed}, the system {what}", miss.shortfall)
}
