//! The second half of `recovery`: after the heal, operations succeed at a share of the baseline.
//! That finds metastable failures, which outlast their trigger.

use std::time::Duration;

use checker_base::history::History;
use checker_base::quantiles::duration;
use checker_base::report::{Report, Violation, fingerprint};
use checker_base::verdict::Verdict;
use checker_timeline::baseline::Throughput;
use checker_timeline::demands::Demands;
use checker_timeline::host::{Excuse, Host};

use super::recovery::NAME;

const NO_BASELINE: &str = "the run has no baseline, because too few operations succeeded before \
    the first fault (start it later, or raise `clients.rate`)";
const NOT_COMPARABLE: &str = "the rate after the heal was not compared with the baseline, because \
    a fault was still active, a node was down or some clients had stopped";

/// What a run shows about the rate of the healed system.
pub struct Comparison {
    /// In words, with the rates.
    pub text: String,
    outcome: Outcome,
}

enum Outcome {
    Reached,
    NotCompared,
    /// The rate stayed below, but the time that the host took can explain that.
    SlowHost(Excuse),
    Below {
        from: u64,
        waited: Duration,
    },
}

impl Comparison {
    /// Returns nothing for a run that did not get as far.
    pub fn of(history: &History, demands: &Demands, host: &Host) -> Option<Self> {
        let (time, throughput) = Throughput::of(history)?;
        let share = demands.share_of_baseline();
        let percent = percent(demands);
        let (text, outcome) = match throughput {
            Throughput::NoBaseline => (NO_BASELINE.into(), Outcome::NotCompared),
            Throughput::NotComparable => (NOT_COMPARABLE.into(), Outcome::NotCompared),
            Throughput::Reached { baseline } => (
                format!("back at {percent} or more of the baseline, {:.1}/s", baseline.rate()),
                Outcome::Reached,
            ),
            Throughput::Below { of, baseline, successes, waited_ns } => {
                let from = time.saturating_sub(waited_ns);
                let waited = Duration::from_nanos(waited_ns);
                let text = format!(
                    "after the heal, {:.1} {} succeeded per second for {}; the baseline \
                     before the first fault was {:.1}",
                    successes as f64 / waited.as_secs_f64(),
                    of.name(),
                    duration(waited_ns),
                    baseline.rate()
                );
                // A system that has recovered would have had those successes within this time.
                let enough_ns = 1e9 * successes as f64 / (share * baseline.rate());
                match host.excuse_outage(from, time, enough_ns as u64) {
                    Some(excuse) => (excuse.doubt(&text), Outcome::SlowHost(excuse)),
                    None => (text, Outcome::Below { from, waited }),
                }
            }
        };
        Some(Self { text, outcome })
    }

    /// Whether the system stayed below its baseline, and is to blame for that.
    pub(crate) fn is_degraded(&self) -> bool {
        matches!(self.outcome, Outcome::Below { .. })
    }

    /// Adds it to the report of a system that serves again. It changes the verdict only if the
    /// workload sets `recovers_to`.
    pub fn add_to(self, served: Report, demands: &Demands, within: Duration) -> Report {
        let Self { text, outcome } = self;
        let unknown = |detail| Report::new(NAME, Verdict::Unknown, detail);
        match demands.recovers_to.map(|_| outcome) {
            None | Some(Outcome::Reached) => {
                Report { detail: format!("{}; {text}", served.detail), ..served }
            }
            Some(Outcome::NotCompared) => unknown(format!("`recovers_to` is set, but {text}")),
            Some(Outcome::SlowHost(excuse)) => {
                Report { excused_ns: Some(excuse.slow), ..unknown(text) }
            }
            Some(Outcome::Below { waited, .. }) if waited < within => {
                unknown(format!("{text}, but `stall_limit` ended the wait"))
            }
            Some(Outcome::Below { from, .. }) => violation(&text, from, demands),
        }
    }
}

fn violation(rates: &str, from: u64, demands: &Demands) -> Report {
    let summary = format!("{rates}, and the limit is {} of that", percent(demands));
    let violation = Violation {
        fingerprint: fingerprint!("after the heal the system stayed below its baseline"),
        summary: summary.clone(),
        time: Some(from),
        key: None,
        explanation: vec!["Every fault had healed, and every node was running.".into()],
        operations: vec![],
        cycle: vec![],
    };
    Report::invalid(NAME, summary, vec![violation])
}

fn percent(demands: &Demands) -> String {
    format!("{:.0} %", 100.0 * demands.share_of_baseline())
}
