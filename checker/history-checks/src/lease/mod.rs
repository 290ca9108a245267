//! Leases: locks that expire. One client at a time has one, fencing tokens grow, and the storage
//! rejects old tokens.
//!
//! `reader.rs` and `requests.rs` read the history. `holds.rs` and `tokens.rs` find every pair of
//! operations that is a violation by itself. If there is none, `order.rs` asks whether a correct
//! server (`server.rs`) explains all requests together.

mod explain;
mod holds;
mod labels;
mod lines;
mod locks;
mod order;
mod owners;
mod reader;
mod refusals;
mod renewals;
mod requests;
mod server;
pub mod syntax;
mod tokens;
mod ttl;

use std::collections::BTreeMap;

use checker_algorithms::linearizability::Limits;
use checker_base::history::{History, ValueId};
use checker_base::options::Options;
use checker_base::report::findings::Findings;
use checker_base::report::{CheckReport, fingerprint};
use checker_base::text::counted;
use checker_base::verdict::Verdict;
use serde_json::json;

use self::explain::Explainer;
use self::lines::{Line, LockGuess};
use self::order::Order;
pub use self::renewals::token_below_renewal;
use self::requests::{Effect, Lease, Locks};
use self::server::Call;
use self::tokens::Ranking;
use super::backtracking::Budget;
use super::growing::COMPARABLE;

/// Name of the check.
pub const NAME: &str = "lease";

const TWO_HOLDERS: &str = "two holders";
const TOKEN_NOT_GROWN: &str = "token that did not grow";
const REVIVED: &str = "renewal of a lost lease";
const STALE_WRITE: &str = "write with an old token";

const MAY_BE_REFUSAL: &str = "the verdict depends on whether responses like this one mean success: \
                              record a refusal as `false`, and a success as `true` or its token, or \
                              say which is which in a map (--draft-map)";

/// Checks every lease of a history. The options have the time to live, unless the history has it.
/// One time limit holds for all, and pairs of operations are compared even after it.
pub fn check(history: &History, options: &Options, limits: &Limits) -> CheckReport {
    Run { history, options, budget: Budget::start(limits), goes_on: false }.report()
}

/// Checks a history that is still being recorded.
pub fn check_so_far(history: &History, options: &Options, limits: &Limits) -> CheckReport {
    Run { history, options, budget: Budget::start(limits), goes_on: true }.report()
}

/// One check of a history.
struct Run<'a> {
    history: &'a History,
    options: &'a Options,
    budget: Budget,
    /// Whether the history is still being recorded.
    goes_on: bool,
}

/// The result of one [`LockGuess`].
struct Found {
    report: CheckReport,
    /// The first operation whose lock depends on the guess.
    guess: Option<u32>,
    /// Whether the verdict is unknown because responses may be refusals.
    is_ambiguous: bool,
}

impl Run<'_> {
    /// Checks the history with each guess about what names the lock. The verdict is unknown if it
    /// depends on the guess.
    fn report(&self) -> CheckReport {
        let unknown = |reason: String| CheckReport::new(NAME, Verdict::Unknown, reason);
        let Found { report, guess, .. } = match self.check(LockGuess::KeyOrName) {
            Ok(found) => found,
            Err(reason) => return unknown(reason),
        };
        let Some(place) = guess else { return report };
        let Ok(Found { report: other, is_ambiguous, .. }) =
            self.check(LockGuess::ResponseOrArgument)
        else {
            return report;
        };

        let is_unsure = match (report.verdict, other.verdict) {
            (Verdict::Valid, Verdict::Invalid) | (Verdict::Invalid, Verdict::Valid) => true,
            (Verdict::Valid | Verdict::Invalid, _) if is_ambiguous => true,
            // The time limit may have hidden a violation under the other guess.
            (Verdict::Valid, Verdict::Unknown) => self.budget.left().time.is_zero(),
            _ => false,
        };
        if !is_unsure {
            return report;
        }
        let reason = "the verdict depends on whether a name in this operation is that of the lock: \
                      give the request a `lock` and an `owner`";
        self.unknown(report, place, reason)
    }

    /// Checks the history as it is recorded, and again with its doubtful responses as refusals. The
    /// verdict is unknown if only one of the two is invalid.
    fn check(&self, lock_guess: LockGuess) -> Result<Found, String> {
        let mut lines = reader::read(self.history, lock_guess)?;
        locks::guess_from_arguments(self.history, &mut lines, lock_guess);
        let guess = lines.iter().find(|line| line.is_lock_guessed).map(|line| line.place);

        let found = |report, is_ambiguous| Ok(Found { report, guess, is_ambiguous });
        let mut reread = lines.clone();
        let refusal = refusals::reread(self.history, &mut reread).map(|place| (place, reread));
        let report = self.check_lines(lines)?;
        let Some((place, reread)) = refusal else { return found(report, false) };

        let other = self.check_lines(reread).ok().filter(|it| it.verdict == Verdict::Invalid);
        match (report.verdict, other) {
            (Verdict::Invalid, Some(other)) => found(other, false),
            (Verdict::Invalid, None) | (Verdict::Valid, Some(_)) => {
                found(self.unknown(report, place, MAY_BE_REFUSAL), true)
            }
            _ => found(report, false),
        }
    }

    fn unknown(&self, report: CheckReport, place: u32, reason: &str) -> CheckReport {
        let reason = lines::at(self.history, place, reason);
        let mut report = report;
        report.verdict = Verdict::Unknown;
        report.detail = reason;
        report.violations = Vec::new();
        report
    }

    fn check_lines(&self, lines: Vec<Line>) -> Result<CheckReport, String> {
        let history = self.history;
        let mut locks = Locks::new(history, self.options, lines)?;
        tokens::validate_writes(history, &locks.lines)?;
        let mut totals = Totals::new(history, &self.budget);
        totals.doubts.extend(tokens::doubt_writes(history, &locks.lines));
        // If the values of writes seem to be data, only writes with an explicit token are checked.
        let writes_are_data = !totals.doubts.is_empty();

        for lines in std::mem::take(&mut locks.lines) {
            let mut lease = locks.lease(&lines, &totals.times, self.goes_on)?;
            drop(lines);
            lease.writes.retain(|line| !writes_are_data || line.token != ValueId::NIL);
            totals.add(&lease);
        }
        Ok(totals.report(self.options))
    }
}

/// What all leases showed.
struct Totals<'a> {
    history: &'a History,
    budget: &'a Budget,
    times: Vec<u64>,
    findings: Findings,
    doubts: Vec<String>,
    acquired: usize,
    expired: usize,
    lacks_ttl: bool,
    /// Whether two clients had the same lease.
    changed_hands: bool,
}

impl<'a> Totals<'a> {
    fn new(history: &'a History, budget: &'a Budget) -> Self {
        Self {
            history,
            budget,
            times: history.times(),
            findings: Findings::default(),
            doubts: Vec::new(),
            acquired: 0,
            expired: 0,
            lacks_ttl: false,
            changed_hands: false,
        }
    }

    fn add(&mut self, lease: &Lease) {
        self.count(lease);
        let explain = Explainer { history: self.history, lease };
        let pairs =
            |all: &Self| all.findings.count(TWO_HOLDERS) + all.findings.count(TOKEN_NOT_GROWN);
        let before = pairs(self);
        for (first, second) in holds::overlapping(lease, &self.times) {
            self.findings.add(TWO_HOLDERS, || explain.two_holders(&first, &second));
        }
        let ranks = self.check_tokens(&explain);
        // The search is needed only if no pair of operations is a violation by itself.
        if pairs(self) == before {
            self.check_order(&explain, &ranks);
        }
        self.check_writes(&explain);
    }

    fn count(&mut self, lease: &Lease) {
        self.acquired += lease.requests.iter().filter(|it| it.effect == Effect::Acquired).count();
        self.expired += holds::expired(lease);
        self.lacks_ttl |= lease.lacks_ttl;
        let mut holders = lease.requests.iter().filter(|it| it.effect.grants()).map(|it| it.owner);
        self.changed_hands |= holders.next().is_some_and(|first| holders.any(|it| it != first));
        self.doubts.extend(tokens::doubt_unnamed(self.history, lease));
        self.doubts.extend(tokens::doubt_numbered(self.history, lease));
        self.doubts.extend(lease.orphan.map(|(place, why)| lines::at(self.history, place, why)));
    }

    /// Reports the grants whose token did not grow. Returns the rank of each request's token, or 0.
    fn check_tokens(&mut self, explain: &Explainer<'_>) -> Vec<u32> {
        let requests = &explain.lease.requests;
        let granted = tokens::granted(self.history, explain.lease);
        let ranking =
            self.rank(granted.iter().map(|at| (requests[*at].place, requests[*at].token)));
        for (before, after) in ranking.not_grown {
            let earlier = &requests[granted[before]];
            let later = &requests[granted[after]];
            // An owner that asks twice may get the same lease again.
            let is_same_lease =
                ranking.ranks[before] == ranking.ranks[after] && earlier.owner == later.owner;
            if !is_same_lease {
                self.findings.add(TOKEN_NOT_GROWN, || explain.smaller_token(earlier, later));
            }
        }
        let mut ranks = vec![0; requests.len()];
        granted.into_iter().zip(ranking.ranks).for_each(|(at, rank)| ranks[at] = rank);
        ranks
    }

    /// Reports the writes that the storage accepted after one with a greater token.
    fn check_writes(&mut self, explain: &Explainer<'_>) {
        let writes = &explain.lease.writes;
        let ranking = self.rank(writes.iter().map(|line| (line.place, tokens::of_write(line))));
        for (before, after) in ranking.not_grown {
            if ranking.ranks[before] > ranking.ranks[after] {
                self.findings
                    .add(STALE_WRITE, || explain.stale_write(&writes[before], &writes[after]));
            }
        }
    }

    /// Ranks tokens. If they cannot be compared, records a doubt and returns an empty ranking.
    fn rank(&mut self, tokens: impl Iterator<Item = (u32, ValueId)>) -> Ranking {
        Ranking::of(self.history, tokens).unwrap_or_else(|| {
            self.doubts.push(format!("the tokens cannot be compared: {COMPARABLE}"));
            Ranking::default()
        })
    }

    fn check_order(&mut self, explain: &Explainer<'_>, ranks: &[u32]) {
        match order::find(explain.lease, ranks, &self.times, self.budget) {
            Order::Exists => {}
            Order::ContradictsTokens(calls) => self.add_contradiction(explain, &calls, true),
            Order::Impossible(calls) => self.add_contradiction(explain, &calls, false),
            Order::NeedsReentrancy => self.doubts.push(
                "an owner acquired a lease twice and kept it after one release, which is right \
                 only for a reentrant lock: record the outermost `acquire` and `release` alone"
                    .into(),
            ),
            Order::Unknown(event) => {
                let remedy = "give each acquisition an owner of its own";
                let limit = self.budget.describe_limit(self.times[event as usize], remedy);
                self.doubts
                    .push(format!("the search for an order of the requests reached {limit}"));
            }
        }
    }

    /// Reports the grant that completes last: the contradiction is certain from then on.
    fn add_contradiction(&mut self, explain: &Explainer<'_>, calls: &[Call], is_of_tokens: bool) {
        let grants = calls.iter().filter(|call| call.is_required && call.request.effect.grants());
        let Some(Call { request, .. }) = grants.max_by_key(|it| it.request.completed) else {
            return;
        };
        let (kind, summary, fingerprint) = if is_of_tokens {
            (
                TOKEN_NOT_GROWN,
                "tokens do not grow in the order of the grants",
                fingerprint!("tokens do not grow in the order of the grants"),
            )
        } else if request.effect == Effect::Renewed {
            (
                REVIVED,
                "a client renewed a lease that it did not hold",
                fingerprint!("a client renewed a lease that it did not hold"),
            )
        } else {
            (
                TWO_HOLDERS,
                "the lease was granted while another client held it",
                fingerprint!("the lease was granted while another client held it"),
            )
        };
        self.findings.add(kind, || explain.contradiction(calls, request, fingerprint, summary));
    }

    fn report(mut self, options: &Options) -> CheckReport {
        let has_no_ttl_at_all = self.acquired == 0 && options.ttl.is_none();
        if self.lacks_ttl || has_no_ttl_at_all {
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
            ("two_holders".to_string(), count(TWO_HOLDERS)),
            ("tokens_not_grown".to_string(), count(TOKEN_NOT_GROWN)),
            ("lost_leases_renewed".to_string(), count(REVIVED)),
            ("stale_writes".to_string(), count(STALE_WRITE)),
        ]);
        self.findings.report(NAME, scope, &self.doubts, figures)
    }
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::history;

    use super::*;

    #[test]
    fn open_renewal_may_still_be_refused_while_the_run_goes_on() {
        let events = [
            "0 invoke acquire",
            "0 ok acquire",
            "0 invoke renew",
            "1 invoke acquire",
            "1 ok acquire",
        ];
        let history = history(&(0..).zip(events).collect::<Vec<_>>());
        let mut options = Options::default();
        options.ttl = Some(100);
        assert_eq!(check_so_far(&history, &options, &Limits::default()).verdict, Verdict::Valid);
        assert_eq!(check(&history, &options, &Limits::default()).verdict, Verdict::Invalid);
    }
}
