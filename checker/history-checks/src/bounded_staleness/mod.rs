//! Reads may return old values, but not too old ones: by time, or by the number of later writes.
//!
//! The age of a read is the time from when its value had certainly been replaced until the read
//! began. `register.rs` finds that moment, and so every read that is too old in all orders of the
//! writes. If there is none, `order.rs` looks for one order that explains all reads together.

mod accesses;
mod linearize;
mod order;
mod outlook;
mod primary;
mod register;
mod spares;
mod versions;

use std::collections::BTreeMap;

use checker_algorithms::linearizability::Limits;
use checker_base::history::History;
use checker_base::history::{Object, Objects};
use checker_base::options::Options;
use checker_base::quantiles::{Quantiles, duration};
use checker_base::report::findings::Findings;
use checker_base::report::{CheckReport, fingerprint};
use checker_base::text::{counted, key_name};
use serde_json::json;

use self::register::{Found, Register, Staleness, Value};
use self::versions::Bounds;
use super::backtracking::{Budget, Conclusion, conclude};

/// Name of the check.
pub const NAME: &str = "bounded-staleness";

const NO_BOUND: &str = "no bound was set; give the option `staleness_max` or `versions_behind_max`";

/// Checks every register of a history. Without a limit in the options, it measures the staleness
/// and cannot pass. Each read is compared with the limits of staleness even after the time limit.
pub fn check(history: &History, options: &Options, limits: &Limits) -> CheckReport {
    let budget = Budget::start(limits);
    let objects = Objects::of(history);
    let times = history.times();
    let mut totals = Totals::default();
    for object in (0..objects.len()).map(|number| objects.get(number)) {
        let wrong_before = totals.wrong_reads;
        let register = Register::new(history, &times, &object);
        register.reads().for_each(|found| totals.evaluate(&register, &found, options));
        drop(register);

        // The search is needed only if no read is a violation by itself.
        if totals.wrong_reads == wrong_before {
            totals.check_order(history, &object, &times, options, &budget);
        }
    }
    totals.report(options)
}

/// What the reads of all registers found.
#[derive(Debug, Default)]
struct Totals {
    findings: Findings,
    doubts: Vec<String>,
    reads: usize,
    /// How many reads are violations by themselves.
    wrong_reads: usize,
    /// The ages of all stale reads.
    ages: Vec<u64>,
    /// The most writes that a read missed.
    missed: u64,
    /// The greatest age that a read could have had, and the most writes that it could have missed.
    possible: Option<(u64, u64)>,
}

impl Totals {
    /// Counts a read, and reports it if its value is too old or was never written.
    fn evaluate(&mut self, register: &Register<'_>, found: &Found<'_>, options: &Options) {
        self.reads += 1;
        if let Some(oldest) = &found.oldest {
            let (age, missed) = self.possible.unwrap_or_default();
            self.possible = Some((age.max(oldest.age), missed.max(oldest.missed)));
        }
        let is_too_old = match &found.value {
            Value::Replaced(staleness) => self.check_limits(register, found, staleness, options),
            Value::Unwritten | Value::Current => false,
        };
        let is_unwritten = !is_too_old && register.is_unwritten(found);
        if is_unwritten {
            self.findings.add_at("value never written", register.view(found.read.place), || {
                register.unwritten(found.read)
            });
        }
        self.wrong_reads += usize::from(is_too_old || is_unwritten);
    }

    /// Records a stale read, and reports each limit that it exceeds. Returns whether there is one.
    fn check_limits(
        &mut self,
        register: &Register<'_>,
        found: &Found<'_>,
        staleness: &Staleness,
        options: &Options,
    ) -> bool {
        let Staleness { age, missed, .. } = *staleness;
        self.ages.push(age);
        self.missed = self.missed.max(missed);
        let stale = |fingerprint, summary: String, writes| {
            register.stale(found.read, staleness, fingerprint, &summary, writes)
        };

        let exceeded_age = options.staleness_max.filter(|limit| age > *limit);
        if let Some(limit) = exceeded_age {
            self.findings.add_at("read that was too old", register.view(found.read.place), || {
                let age = duration(age);
                let limit = duration(limit);
                let summary =
                    format!("a read returned what was replaced {age} before; the limit is {limit}");
                let fingerprint =
                    fingerprint!("a read returned what was replaced {N} before; the limit is {N}");
                stale(fingerprint, summary, 1)
            });
        }

        let exceeded_versions = options.versions_behind_max.filter(|limit| missed > *limit);
        if let Some(limit) = exceeded_versions {
            self.findings.add_at(
                "read that missed too many writes",
                register.view(found.read.place),
                || {
                    let summary =
                        format!("a read missed {missed} later writes; the limit is {limit}");
                    let fingerprint =
                        fingerprint!("a read missed {N} later writes; the limit is {N}");
                    stale(fingerprint, summary, limit as usize + 1)
                },
            );
        }
        exceeded_age.or(exceeded_versions).is_some()
    }

    /// Searches for one order of the writes that keeps all reads of a register within the limits.
    fn check_order(
        &mut self,
        history: &History,
        object: &Object<'_>,
        times: &[u64],
        options: &Options,
        budget: &Budget,
    ) {
        let Some(limits) = describe_limits(options) else { return };
        let behind = options.versions_behind_max.map(|it| u32::try_from(it).unwrap_or(u32::MAX));
        let bounds =
            Bounds { limits_age: options.staleness_max.is_some(), versions_behind_max: behind };
        let accesses = accesses::read(history, object, times, options.staleness_max);
        match conclude(&bounds, &accesses, budget) {
            Conclusion::Explained => {}
            Conclusion::Contradiction(part) => {
                self.findings
                    .add("no order of the writes", || order::explain(history, &part, &limits));
            }
            Conclusion::Unknown(event) => {
                let key = key_name(history.values(), object.key, "the register");
                let remedy = "write each value once, or use fewer clients for each key";
                let limit = budget.describe_limit(times[event as usize], remedy);
                self.doubts.push(format!(
                    "the search for an order of the writes to {key} reached {limit}"
                ));
            }
        }
    }

    fn report(self, options: &Options) -> CheckReport {
        let doubts: Vec<_> = self.doubt(options).into_iter().chain(self.doubts).collect();
        let ages = Quantiles::of(self.ages);
        let scope = match ages.named("max") {
            None => format!("{}, none of them stale", counted(self.reads, "read")),
            Some(oldest) => format!(
                "{}, {} of them stale: at most {} old, and {} behind",
                counted(self.reads, "read"),
                ages.count,
                duration(oldest),
                counted(self.missed, "version")
            ),
        };
        let figures = BTreeMap::from([
            ("reads".to_string(), json!(self.reads)),
            ("stale".to_string(), json!(ages.count)),
            ("staleness_ns".to_string(), ages.json()),
            ("versions_behind_max".to_string(), json!(self.missed)),
        ]);
        self.findings.report(NAME, scope, &doubts, figures)
    }

    /// Says why no read could have broken the guarantee.
    fn doubt(&self, options: &Options) -> Option<String> {
        let Some((age, missed)) = self.possible else {
            let reason = match self.reads {
                0 => "no read succeeded",
                _ => "no write had definitely taken effect before the last read began",
            };
            return Some(reason.into());
        };
        if describe_limits(options).is_none() {
            return Some(NO_BOUND.into());
        }
        if let Some(limit) = options.staleness_max.filter(|limit| age <= *limit) {
            let limit = duration(limit);
            return Some(format!("no read began more than {limit} after the first write"));
        }
        let limit = options.versions_behind_max.filter(|limit| missed <= *limit)?;
        Some(format!("no read began after more than {} to its key", counted(limit, "write")))
    }
}

/// Formats the limits, if there are any: `2.000 s and 3 versions`.
fn describe_limits(options: &Options) -> Option<String> {
    let versions = options.versions_behind_max.map(|limit| counted(limit, "version"));
    let limits = options.staleness_max.map(duration).into_iter().chain(versions);
    limits.reduce(|age, versions| format!("{age} and {versions}"))
}
