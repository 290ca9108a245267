//! The second half of `recovery`: after each incident, the system serves as it did before. That
//! finds metastable failures, which outlast their trigger.
//!
//! `checker_timeline::baseline` compares. This module turns that into a warning or a violation.

use std::time::Duration;

use checker_base::history::History;
use checker_base::quantiles::duration;
use checker_base::report::{Fingerprint, Report, Violation, fingerprint};
use checker_base::verdict::Verdict;
use checker_timeline::baseline::{Calm, Miss, RATE_PERIOD, Severity, Throughput};
use checker_timeline::demands::Demands;
use checker_timeline::host::{Exemption, Host};
use checker_timeline::operator;
use checker_timeline::service::{Requests, Service};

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
    pub calms: &'a [Calm],
    /// `recovers_within`, or its default.
    pub limit: Duration,
}

/// What the run shows, in words and for the verdict.
struct Finding {
    text: String,
    outcome: Outcome,
}

enum Outcome {
    Reached,
    NotCompared,
    /// The system stayed below, but the time that the host took can explain that.
    SlowHost(Exemption),
    /// It was below when `stall_limit` ended the wait.
    CutShort,
    Below {
        from: u64,
    },
}

impl Degradation<'_> {
    /// Returns the message of the warning `degraded`, unless `recovers_to` reports the same.
    pub(crate) fn warning(&self) -> Option<String> {
        if self.demands.recovers_to.is_some() {
            let rate = self.finding(Severity::Violation).map(|finding| finding.outcome);
            if matches!(rate, Some(Outcome::Below { .. } | Outcome::CutShort)) {
                return None;
            }
        }
        let Finding { text, outcome } = self.finding(Severity::Warning)?;
        matches!(outcome, Outcome::Below { .. } | Outcome::CutShort).then_some(text)
    }

    /// Describes the comparison. A run that did not get as far has none.
    pub fn remark(&self) -> Option<String> {
        self.finding(Severity::Warning).map(|finding| finding.text)
    }

    /// Adds the comparison to the report of a system that serves again. It changes the verdict
    /// only if the workload sets `recovers_to`.
    pub fn add_to(&self, served: Report) -> Report {
        let has_minimum = self.demands.recovers_to.is_some();
        let severity = if has_minimum { Severity::Violation } else { Severity::Warning };
        let Some(Finding { text, outcome }) = self.finding(severity) else { return served };

        let unknown = |detail| Report::new(NAME, Verdict::Unknown, detail);
        match outcome {
            Outcome::NotCompared if has_minimum => {
                unknown(format!("`recovers_to` is set, but {text}"))
            }
            Outcome::SlowHost(exemption) if has_minimum => {
                Report { exempt_ns: Some(exemption.slow), ..unknown(text) }
            }
            Outcome::CutShort if has_minimum => {
                unknown(format!("{text}, but `stall_limit` ended the wait"))
            }
            Outcome::Below { from } if has_minimum => self.violation(&text, from),
            _ => Report { detail: format!("{}; {text}", served.detail), ..served },
        }
    }

    fn finding(&self, severity: Severity) -> Option<Finding> {
        if let Some(miss) = self.first_miss(severity, self.host) {
            let outcome = Outcome::Below { from: miss.time.start };
            return Some(Finding { text: describe(&miss), outcome });
        }
        if let Some(miss) = self.first_miss(severity, &Host::default())
            && let Some(exemption) = self.host.exemption(miss.healed, miss.time.end, u64::MAX)
        {
            let text = exemption.doubt(&describe(&miss));
            return Some(Finding { text, outcome: Outcome::SlowHost(exemption) });
        }
        self.unfinished(severity).or_else(|| self.end_of_last_wait())
    }

    fn first_miss(&self, severity: Severity, host: &Host) -> Option<Miss> {
        let limit = u64::try_from(self.limit.as_nanos()).unwrap_or(u64::MAX);
        self.calms.chunk_by(|_, next| next.continues_recovery).find_map(|parts| {
            let miss = Calm::miss_across_rests(parts, severity, limit, host)?;
            let is_outage = parts.iter().any(|calm| self.is_outage_for_other_checks(calm));
            if is_outage { None } else { Some(miss) }
        })
    }

    /// `recovery` and `evidence` report a system that never serves again, and one that waits for
    /// its operator has not had its time.
    fn is_outage_for_other_checks(&self, calm: &Calm) -> bool {
        let writes = Requests::among(self.history, |it| self.demands.tests_writing(it));
        let last_heal = self.history.phase("heal").map_or(u64::MAX, |phase| phase.time);
        let lasts_to_end = calm.time.end > last_heal;
        let since = if lasts_to_end { calm.time.start.max(last_heal) } else { calm.time.start };
        writes.since(since) == Service::NeverServed
            || operator::was_needed(self.history, calm.time.start, calm.time.end)
    }

    /// Describes a shortfall of a kind, a key or the latency that outlasted the harness's wait.
    fn unfinished(&self, severity: Severity) -> Option<Finding> {
        let (_, Throughput::Reached { shortfall: true, .. }) = Throughput::of(self.history)? else {
            return None;
        };
        let miss = self.calms.last()?.unfinished(severity, self.host)?;
        // The check would have seen a miss, if the system had had its time.
        let has_had_its_time = Duration::from_nanos(miss.time.end - miss.healed) >= self.limit;
        if has_had_its_time {
            return None;
        }
        Some(Finding { text: describe(&miss), outcome: Outcome::CutShort })
    }

    /// Reads why the harness stopped its clients. Runs of releases up to 2852b448 stopped them by
    /// another rule, and keep their result that way.
    fn end_of_last_wait(&self) -> Option<Finding> {
        let (time, throughput) = Throughput::of(self.history)?;
        let (text, outcome) = match throughput {
            Throughput::NoBaseline => (NO_BASELINE.into(), Outcome::NotCompared),
            Throughput::NotComparable => (NOT_COMPARABLE.into(), Outcome::NotCompared),
            Throughput::Reached { baseline, .. } => {
                let percent = self.percent();
                let text = format!("back at {percent} or more of the baseline, {baseline:.1}/s");
                (text, Outcome::Reached)
            }
            Throughput::Below { of, baseline, successes, waited_ns } => {
                let from = time.saturating_sub(waited_ns);
                let waited = Duration::from_nanos(waited_ns);
                let text = format!(
                    "after the heal, {:.1} {} succeeded per second for {}; the baseline was \
                     {baseline:.1}",
                    successes as f64 / waited.as_secs_f64(),
                    of.name(),
                    duration(waited_ns),
                );
                // A system that has recovered would have had those successes within this time.
                let enough = successes as f64 / (self.demands.fraction_of_baseline() * baseline);
                match self.host.outage_exemption(from, time, (1e9 * enough) as u64) {
                    Some(exemption) => (exemption.doubt(&text), Outcome::SlowHost(exemption)),
                    None if waited < self.limit => (text, Outcome::CutShort),
                    None => (text, Outcome::Below { from }),
                }
            }
        };
        Some(Finding { text, outcome })
    }

    fn violation(&self, text: &str, from: u64) -> Report {
        let summary = format!("{text}; it must reach {} of its earlier rate", self.percent());
        let violation = Violation {
            fingerprint: below_baseline(),
            summary: summary.clone(),
            time: Some(from),
            key: None,
            explanation: vec!["Every temporary fault had healed, and the nodes were back.".into()],
            operations: vec![],
            cycle: vec![],
            outage: None,
        };
        Report::invalid(NAME, summary, vec![violation])
    }

    fn percent(&self) -> String {
        format!("{:.0} %", 100.0 * self.demands.fraction_of_baseline())
    }
}

/// Whether the report of `recovery` has a violation of `recovers_to`.
pub fn is_violated_in(report: &Report) -> bool {
    report.violations.iter().any(|violation| violation.fingerprint == below_baseline())
}

fn below_baseline() -> Fingerprint {
    fingerprint!("after the heal the system stayed below its baseline")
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
    format!("after the heal at {healed}, the system {what} ({})", miss.shortfall)
}
