//! Logs whose entries have offsets: streams, topic partitions, change feeds and watches.
//!
//! A `send` appends an entry and may return its offset. A `poll` returns entries with their
//! offsets, and a consumer goes on where its last poll ended. The anomalies have the names of
//! Jepsen's checker for Kafka (`jepsen.tests.kafka`); `README.md` beside this file lists them.
//!
//! Offsets may have gaps, because transactions, compaction and other keys take some. So an entry is
//! missing only where a producer or a consumer knows of one.
//!
//! `logs` reads the history, `senders` matches entries with sends, and each rule is a method of
//! `Analysis` in a file of its own.

mod analysis;
mod commits;
mod consumers;
mod ends;
mod entries;
mod exactly_once;
mod extent;
mod flow;
mod group_skips;
mod logs;
mod missing;
mod offset;
mod origins;
mod positions;
mod producers;
mod receipt;
mod retries;
mod senders;
mod steps;
pub mod syntax;
mod unclear;
mod unplaced;

use checker_base::history::{History, Outcome};
use checker_base::options::StreamOptions;
use checker_base::report::CheckReport;
use checker_base::report::findings::Findings;
use checker_base::text::counted;
use checker_base::verdict::Verdict;
use serde_json::json;

use self::analysis::Analysis;
use self::logs::Logs;
use self::senders::{Rules, Senders};
use self::steps::Hints;

/// Name of the check.
pub const NAME: &str = "stream";

/// Checks every log of a history.
pub fn check(history: &History, options: &StreamOptions) -> CheckReport {
    report(history, *options, true, Hints::Ignored)
}

/// Checks a history that is still being recorded. What no consumer has polled may still be polled.
pub fn check_so_far(history: &History, options: StreamOptions) -> CheckReport {
    report(history, options, false, Hints::Ignored)
}

/// Whether the verdict depends on values that may or may not be offsets.
fn depends_on_hints(history: &History, options: StreamOptions) -> bool {
    let verdict = |hints| report(history, options, true, hints).verdict;
    verdict(Hints::Ignored) != verdict(Hints::Read)
}

/// Checks a history, first with only the certain matches of entries and sends. A violation must
/// follow from those alone. A pass needs a send for every entry, so it may take a second analysis
/// that guesses. A violation in that one only makes the verdict unknown.
fn report(
    history: &History,
    options: StreamOptions,
    is_complete: bool,
    hints: Hints,
) -> CheckReport {
    let logs = Logs::of(history, has_revisions(history, is_complete), hints);
    let analyze = |guesses| {
        let rules = Rules { at_least_once: options.at_least_once, guesses };
        let senders = Senders::of(history, &logs, rules);
        Analysis { history, logs: &logs, senders, options, is_complete }
    };

    let certain = analyze(false);
    let report = certain.report(None);
    let may_pass = is_complete && report.verdict != Verdict::Invalid;
    if !may_pass || !certain.senders.needs_guesses() {
        return report;
    }
    let guessed = analyze(true).report(None);
    let Some(violation) = guessed.violations.first() else { return guessed };
    certain.report(Some(format!(
        "several sends or entries have the same value, and the likeliest match has a violation \
         ({}); record offsets, or send each value once",
        violation.summary
    )))
}

/// Whether the consumers are watches, or may still turn out to be. A history keeps that name
/// although its watches have become polls.
fn has_revisions(history: &History, is_complete: bool) -> bool {
    let has = |f| history.function(f).is_some();
    let has_polls = has("poll") || has("txn");
    let may_still_watch = !is_complete && !has_polls;
    has("watch") || may_still_watch
}

/// The kinds of violations, with the names of their figures.
const KINDS: [(&str, &str); 13] = [
    ("lost write", "lost"),
    ("duplicate", "duplicate"),
    ("inconsistent offset", "inconsistent_offsets"),
    ("nonmonotonic poll", "nonmonotonic_polls"),
    ("nonmonotonic send", "nonmonotonic_sends"),
    ("poll skip", "skipped"),
    ("aborted read", "aborted_reads"),
    ("read before it was sent", "from_the_future"),
    ("never sent", "never_sent"),
    ("stale poll", "stale"),
    (commits::KIND, "committed_too_high"),
    (flow::OWN_READ, "precommitted_reads"),
    (flow::CYCLE, "cycles"),
];

impl Analysis<'_> {
    /// Applies all rules. A `doubt` turns a pass into an unknown verdict.
    fn report(&self, doubt: Option<String>) -> CheckReport {
        let mut findings = Findings::default();
        let mut doubts: Vec<_> = doubt.into_iter().chain(self.logs.doubts.clone()).collect();
        self.check_offsets(&mut findings);
        self.check_senders(&mut findings);
        self.check_order_of_sends(&mut findings);
        let coverage = self.check_consumers(&mut findings);
        let mut unseen = Vec::new();
        if self.is_complete {
            unseen = self.check_missing(&coverage, &mut findings);
            doubts.extend(self.describe_unseen(&unseen, &coverage));
            doubts.extend(self.describe_vanished(&coverage));
        }
        if self.options.linearizable {
            self.check_stale_polls(&coverage, &mut findings);
        }
        if self.options.exactly_once {
            self.check_exactly_once(&mut findings);
        }
        self.check_flow(&mut findings);
        self.check_commits(&mut findings);

        // Without such a violation, a poll that ends early may only be from a replica that lags.
        let has_lost = findings.count("lost write") + findings.count("inconsistent offset") > 0;
        let counts_loss = has_lost && !self.options.compacted;
        let lost = if counts_loss { self.count_lost_entries(&coverage) } else { 0 };
        let unseen_count = unseen.iter().map(|of_log| of_log.count).sum();
        self.summarize(findings, doubts, unseen_count, lost)
    }

    fn summarize(
        &self,
        findings: Findings,
        mut doubts: Vec<String>,
        unseen: usize,
        lost: usize,
    ) -> CheckReport {
        let Logs { sends, entries, keys, .. } = self.logs;
        let outcomes = sends.iter().map(|send| self.operation(send.place).outcome);
        let acknowledged = outcomes.filter(|outcome| *outcome == Outcome::Ok).count();
        let polled = entries.all.iter().filter(|entry| entry.is_polled()).count();
        if polled == 0 {
            doubts.insert(0, "no entry was polled".into());
        }
        let attempted = sends.len();
        let logs = counted(keys.names.len(), "log");
        let loss = if lost > findings.count("lost write") {
            format!(", {lost} of them lost")
        } else {
            String::new()
        };
        let scope = format!(
            "{acknowledged} acknowledged of {attempted} sent{loss}, {polled} polled from {logs}"
        );

        let counts = [
            ("attempted", attempted),
            ("acknowledged", acknowledged),
            ("polled", polled),
            ("unseen", unseen),
        ];
        let found = KINDS.map(|(kind, name)| (name, findings.count(kind)));
        let lost = if lost > 0 { Some(("lost_acknowledged", lost)) } else { None };
        let figures = counts.into_iter().chain(found).chain(lost);
        let figures = figures.map(|(name, count)| (name.to_string(), json!(count))).collect();
        findings.report(NAME, scope, &doubts, figures)
    }
}
