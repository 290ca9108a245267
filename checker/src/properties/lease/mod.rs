//! Leases: locks that expire. No two clients may rely on one at a time, and fencing tokens grow.
//! `holds.rs` says when a client may rely on its lease.

mod holds;
pub(crate) mod syntax;

use std::collections::BTreeMap;

use serde_json::json;

use self::holds::{Hold, Lease, Longest};
use super::counted;
use super::findings::{Findings, violation};
use super::growing::{COMPARABLE, Received, not_grown, ranked};
use super::options::Options;
use crate::history::{Exchanges, History};
use crate::linearizability::Objects;
use crate::text::{describe, describe_value, seconds};
use crate::verdict::{CheckReport, Violation};

/// Name of the check.
pub const NAME: &str = "lease";

/// Judges every lease of a history. The options have the time to live.
pub fn check(history: &History, options: &Options) -> CheckReport {
    let (objects, exchanges) = (Objects::of(history), Exchanges::of(history));
    let mut totals = Totals::default();
    for number in 0..objects.len() {
        let lease = Lease::new(history, &exchanges, &objects.get(number));
        totals.judge_holders(&lease, options);
        totals.judge_tokens(&lease);
    }
    totals.report(options)
}

/// What all leases showed.
#[derive(Debug, Default)]
struct Totals {
    findings: Findings,
    doubts: Vec<String>,
    acquired: usize,
    expired: usize,
    /// Whether two clients had the same lease, one after the other.
    changed_hands: bool,
}

impl Totals {
    fn judge_holders(&mut self, lease: &Lease<'_>, options: &Options) {
        self.acquired += lease.acquired().count();
        self.expired += lease.expired();
        let Some(ttl) = options.ttl else { return };
        let holds = lease.holds(ttl.saturating_sub(options.drift.unwrap_or(ttl / 100)));
        self.changed_hands |= holds.windows(2).any(|two| two[0].owner != two[1].owner);
        let mut longest = Longest::default();
        for hold in holds {
            if let Some(rival) = longest.rival(&hold) {
                self.findings.add("two holders", || two_holders(lease, &rival, &hold));
            }
            longest.add(hold);
        }
    }

    fn judge_tokens(&mut self, lease: &Lease<'_>) {
        let Some(tokens) = ranked(lease.history.values(), &lease.tokens()) else {
            self.doubts.push(format!("the tokens cannot be compared: {COMPARABLE}"));
            return;
        };
        // Who asks twice may get the same lease again.
        let is_again = |a: &Received<'_>, b: &Received<'_>| {
            a.rank == b.rank && lease.owner(a.place) == lease.owner(b.place)
        };
        for (before, after) in not_grown(&tokens) {
            if !is_again(&before, &after) {
                self.findings.add("token that did not grow", || smaller(lease, before, after));
            }
        }
    }

    fn report(mut self, options: &Options) -> CheckReport {
        if options.ttl.is_none() {
            let reason = "the time to live is unknown: give it in nanoseconds, as in --options \
                          '{\"ttl\":2000000000}'";
            self.doubts.push(reason.into());
        } else if !self.changed_hands {
            self.doubts.push("no two clients had the same lease, one after the other".into());
        }
        let scope = format!(
            "{} acquired, {} of them never given up",
            counted(self.acquired, "lease"),
            self.expired
        );
        let count = |kind| json!(self.findings.count(kind));
        let figures = BTreeMap::from([
            ("acquired".to_string(), json!(self.acquired)),
            ("expired".to_string(), json!(self.expired)),
            ("two_holders".to_string(), count("two holders")),
            ("tokens_not_grown".to_string(), count("token that did not grow")),
        ]);
        self.findings.report(NAME, scope, &self.doubts, figures)
    }
}

fn two_holders(lease: &Lease<'_>, first: &Hold, second: &Hold) -> Violation {
    let [a, b] = [first, second].map(|hold| lease.view(hold.place));
    let step = |hold: &Hold| {
        let (operation, until) = (lease.view(hold.place), seconds(hold.until));
        format!("{}. It may rely on the lease until {until}.", describe(operation))
    };
    let summary = format!("two clients held the lease at {}", seconds(second.from));
    violation(b, &summary, vec![step(first), step(second)], vec![a, b])
}

fn smaller(lease: &Lease<'_>, before: Received<'_>, after: Received<'_>) -> Violation {
    let [a, b] = [before, after].map(|token| lease.view(token.place));
    let [old, new] = [a, b].map(|view| describe_value(&view.value()));
    let steps = vec![format!("{}.", describe(a)), format!("{}.", describe(b))];
    let summary = format!("token {new} is not greater than {old}, which came before");
    violation(b, &summary, steps, vec![a, b])
}
