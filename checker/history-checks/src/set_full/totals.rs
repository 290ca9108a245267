//! Sums up what was found about all sets of a history.

use std::collections::BTreeMap;

use checker_base::quantiles::{self, Quantiles, duration};
use checker_base::report::findings::{Findings, at_key};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, seconds};
use serde_json::{Value, json};

use super::{Element, Fate, NAME, Set};

/// The most elements whose staleness is listed.
const WORST_MAX: usize = 8;

/// The findings on all sets of a history.
#[derive(Default)]
pub(super) struct Totals {
    pub(super) findings: Findings,
    pub(super) doubts: Vec<String>,
    /// Whether reads may be stale until the end of the history.
    eventual: bool,
    sets: usize,
    pub(super) attempts: usize,
    pub(super) reads: usize,
    pub(super) duplicated: usize,
    /// The number of elements of each fate, by the name of its metric.
    counts: BTreeMap<&'static str, usize>,
    /// The stable latencies: the time from when an element was known until every read had it.
    stable: Vec<u64>,
    /// The latencies of the lost elements.
    lost_after: Vec<u64>,
    /// The latency and name of the stalest elements, in descending order of latency.
    worst_stale: Vec<(u64, String)>,
}

impl Totals {
    pub(super) fn new(sets: usize, eventual: bool) -> Self {
        Self { sets, eventual, ..Self::default() }
    }

    pub(super) fn count(&mut self, fate: Fate, latency: u64) {
        let name = match fate {
            Fate::Stable => "stable",
            Fate::Stale => "stale",
            Fate::Lost => "lost",
            Fate::NeverRead => "never_read",
            Fate::Unacknowledged => "unacknowledged",
            Fate::Unexpected => "unexpected",
        };
        *self.counts.entry(name).or_default() += 1;
        match fate {
            Fate::Stable | Fate::Stale => self.stable.push(latency),
            Fate::Lost => self.lost_after.push(latency),
            _ => {}
        }
    }

    /// Keeps the elements that took longest to be in every read.
    pub(super) fn note_stale(&mut self, set: &Set<'_>, number: usize, element: &Element) {
        let latency = set.latency(Fate::Stale, element);
        if self.worst_stale.len() == WORST_MAX && self.worst_stale[WORST_MAX - 1].0 >= latency {
            return;
        }
        let place = self.worst_stale.partition_point(|(other, _)| *other >= latency);
        let name = at_key(&set.key) + &set.numbers.words(number);
        self.worst_stale.insert(place, (latency, name));
        self.worst_stale.truncate(WORST_MAX);
    }

    /// Builds the report. The limits are those of stable latencies, by quantile.
    pub(super) fn report(mut self, limits: &BTreeMap<String, u64>) -> CheckReport {
        let stable_latency = Quantiles::of(std::mem::take(&mut self.stable));
        self.check_latency(&stable_latency, limits);
        let count_of = |name: &str| self.counts.get(name).copied().unwrap_or(0);
        let stable = count_of("stable");
        let stale = count_of("stale");
        let never = count_of("never_read");
        let scope = format!(
            "{}, {} of {}; {} stable, {stale} stale, {never} never read{}",
            counted(self.attempts, "add"),
            counted(self.reads, "read"),
            counted(self.sets, "set"),
            counted(stable, "element"),
            self.describe_latency(&stable_latency)
        );
        let figures = BTreeMap::from([
            ("attempted".to_string(), json!(self.attempts)),
            ("reads".to_string(), json!(self.reads)),
            ("stable".to_string(), json!(stable)),
            ("stale".to_string(), json!(stale)),
            ("lost".to_string(), json!(count_of("lost"))),
            ("never_read".to_string(), json!(never)),
            ("unacknowledged".to_string(), json!(count_of("unacknowledged"))),
            ("unexpected".to_string(), json!(count_of("unexpected"))),
            ("duplicated".to_string(), json!(self.duplicated)),
            ("stable_latency_ns".to_string(), stable_latency.json()),
            ("lost_latency_ns".to_string(), Quantiles::of(self.lost_after).json()),
            ("worst_stale_ns".to_string(), worst(&self.worst_stale)),
        ]);
        self.findings.report(NAME, scope, &self.doubts, figures)
    }

    fn describe_latency(&self, latency: &Quantiles) -> String {
        let shown = |name: &str| latency.named(name).map(duration).unwrap_or_default();
        match latency.named("max") {
            None | Some(0) => String::new(),
            Some(longest) if !self.eventual => {
                format!("; at worst in every read after {}", seconds(longest))
            }
            Some(_) => format!(
                "; in every read after {} (median), {} (p95), {} (p99), {} (max)",
                shown("p50"),
                shown("p95"),
                shown("p99"),
                shown("max")
            ),
        }
    }

    /// Compares the stable latencies with their limits.
    fn check_latency(&mut self, latency: &Quantiles, limits: &BTreeMap<String, u64>) {
        for (name, limit) in limits {
            match latency.named(name) {
                Some(value) if value > *limit => {
                    let violation = self.too_slow(name, value, *limit);
                    self.findings.add("stable latency over its limit", || violation);
                }
                Some(_) => {}
                None if quantiles::exists(name) => {
                    self.doubts.push("no element has a stable latency".into());
                }
                None => self.doubts.push(format!("there is no quantile `{name}`")),
            }
        }
    }

    fn too_slow(&self, name: &str, value: u64, limit: u64) -> Violation {
        let slowest = self.worst_stale.iter();
        let slowest = slowest.map(|(latency, name)| format!("{name} after {}", duration(*latency)));
        Violation::new(
            fingerprint!("the {} stable latency is {N}; the limit is {N}", quantile_name(name)),
            format!(
                "the {} stable latency is {}; the limit is {}",
                quantile_name(name),
                duration(value),
                duration(limit)
            ),
            vec![
                "It is the time from when an element was known until every read has it.".into(),
                format!("The slowest were {}.", slowest.collect::<Vec<_>>().join(", ")),
            ],
        )
    }
}

/// The name of a quantile in a sentence.
fn quantile_name(name: &str) -> &str {
    match name {
        "p50" => "median",
        "max" => "longest",
        name => name,
    }
}

fn worst(stale: &[(u64, String)]) -> Value {
    let entry =
        |(latency, element): &(u64, String)| json!({"element": element, "latency": latency});
    stale.iter().map(entry).collect()
}
