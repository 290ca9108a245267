//! Progress: while a majority of the voters is healthy, some operation succeeds, or some write.
//!
//! Healthy means that the voters run, reach each other over links that no fault touches, and are
//! reached by clients (`conditions.rs`). Such a majority elects a leader within a few
//! election timeouts and serves. A longer time without a success is a violation, unless the host
//! was slow.
//!
//! Only time in which clients asked counts: in the second half of it each node that may have led
//! must have been asked. Clients of a node that cannot lead are refused for as long as they like.
//! With roles, the nodes through which clients reach the voters take their place. Clients that
//! are routed to the leader need to ask only that.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use checker_base::history::{History, View};
use checker_base::quantiles::duration;
use checker_base::report::findings::evidence;
use checker_base::report::{Outage, Report, Violation, fingerprint};
use checker_base::sort::SharedSort;
use checker_base::text::seconds;
use checker_base::verdict::Verdict;
use checker_timeline::conditions::{HealthyStretch, Period, Premise, healthy_stretches, periods};
use checker_timeline::demands::{Demands, ProgressOf};
use checker_timeline::host::Host;
use checker_timeline::leaders::Leaders;
use checker_timeline::operator;
use checker_timeline::pauses::{paused, rests, writes_held};
use checker_timeline::service::success_times;
use checker_timeline::shard_leaders::ShardLeaders;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Name of the check.
pub const NAME: &str = "progress";

/// How much progress a run demands: `judge.expect.progress` of `run.json`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProgressLimit {
    /// The longest time without a success while the premise holds, in nanoseconds.
    pub within_ns: u64,
    /// What must be healthy.
    #[serde(default)]
    pub premise: Premise,
}

/// Checks a run, or says why there was nothing to check.
pub fn check(
    history: &History,
    limit: ProgressLimit,
    demands: &Demands,
    host: &Host,
) -> Result<Report, String> {
    let ProgressLimit { within_ns: within, premise } = limit;
    let goal = Goal(demands.clone());
    let end = goal.end(history).ok_or("no client attempted a write")?;
    let periods = periods(history);
    if periods.is_empty() {
        return Err("the history does not record which nodes and links were healthy".into());
    }

    // Only a stretch that is longer than the limit can hold a violation.
    let mut stretches = healthy_stretches(&periods, premise, end);
    stretches.iter_mut().for_each(|stretch| stretch.to = stretch.to.min(end));
    stretches.retain(|stretch| stretch.to.saturating_sub(stretch.from) > within);
    if stretches.is_empty() {
        return Err(format!("no majority was healthy for more than {}", duration(within)));
    }

    let stalls = stalls(history, &goal, &periods, &stretches, within);
    let longest = stalls.first().map_or(0, Stall::length);
    let healthy = healthy_time(&stretches);
    let metrics = BTreeMap::from([
        ("healthy_ns".to_string(), json!(healthy)),
        ("longest_gap_ns".to_string(), json!(longest)),
        ("within_ns".to_string(), json!(within)),
    ]);
    let scope = format!(
        "a majority was healthy for {}; longest time without a {} in it: {}; the limit is {}",
        duration(healthy),
        if goal.needs_writes() { "write" } else { "success" },
        duration(longest),
        duration(within)
    );
    let too_long = stalls.into_iter().take_while(|stall| stall.length() > within).collect();
    Ok(conclude(history, too_long, within, host, scope, metrics))
}

/// Builds the report. A stall over the limit is a violation, unless a slow host or the wait for an
/// operator explains it.
fn conclude(
    history: &History,
    too_long: Vec<Stall<'_>>,
    within: u64,
    host: &Host,
    scope: String,
    metrics: BTreeMap<String, Value>,
) -> Report {
    let mut violations = Vec::new();
    let mut doubt = None;
    let mut exempt_ns = None;
    for stall in too_long {
        match host.outage_exemption(stall.from, stall.to, within.saturating_add(stall.rested)) {
            None if operator::was_needed(history, stall.from, stall.to) => {
                let length = duration(stall.length());
                doubt = Some(format!("the cluster waited for an operator for {length}"));
            }
            None => violations.push(stall.violation(history, within)),
            Some(exemption) => {
                let length = duration(stall.length());
                doubt =
                    Some(exemption.doubt(&format!("{} succeeded for {length}", stall.goal.none())));
                exempt_ns = Some(exemption.slow);
            }
        }
    }
    let report = match (violations.is_empty(), doubt) {
        (false, _) => Report::invalid(NAME, scope, violations),
        (true, Some(doubt)) => Report::new(NAME, Verdict::Unknown, doubt),
        (true, None) => Report::new(NAME, Verdict::Valid, scope),
    };
    Report { metrics, exempt_ns, ..report }
}

/// What counts as progress.
struct Goal(Demands);

impl Goal {
    fn needs_writes(&self) -> bool {
        self.0.progress == ProgressOf::Writes
    }

    fn includes(&self, operation: &View<'_>) -> bool {
        !self.needs_writes() || self.0.tests_writing(operation)
    }

    /// Returns until when progress can be expected. The final reads include no writes.
    fn end(&self, history: &History) -> Option<u64> {
        if self.needs_writes() {
            history.views().rfind(|it| self.includes(it)).map(|it| it.invoked_time())
        } else {
            Some(history.events().checked_sub(1).map_or(0, |last| history.time(last)))
        }
    }

    /// Returns the subject of "… succeeded" in a message.
    fn none(&self) -> &'static str {
        if self.needs_writes() { "no write" } else { "nothing" }
    }
}

/// A time without a success in which a majority was healthy and clients asked.
struct Stall<'a> {
    from: u64,
    to: u64,
    /// How much of that time the clients rested.
    rested: u64,
    stretch: &'a HealthyStretch,
    goal: &'a Goal,
}

/// The times between successes that lie in a healthy stretch, the longest first. Those over the
/// limit do not overlap, and clients asked in them.
fn stalls<'a>(
    history: &History,
    goal: &'a Goal,
    periods: &[Period],
    stretches: &'a [HealthyStretch],
    within: u64,
) -> Vec<Stall<'a>> {
    let mut times = success_times(history, |operation| goal.includes(operation));
    // These bounds make the times before the first success and after the last one count too.
    times.extend([0, u64::MAX]);
    if goal.needs_writes() {
        let held = writes_held(history);
        times.extend([held.start, held.end]);
    }
    times.sort_unstable();
    times.dedup();

    let overlap = |pair: &[u64], stretch: &'a HealthyStretch| Stall {
        from: stretch.from.max(pair[0]),
        to: stretch.to.min(pair[1]),
        rested: 0,
        stretch,
        goal,
    };
    let all = times.windows(2).flat_map(|pair| {
        let stretches = covering(stretches, pair[0], pair[1], within);
        stretches.iter().map(|stretch| overlap(pair, stretch))
    });
    let mut stalls: Vec<_> = all.filter(|stall| stall.from < stall.to).collect();

    let asked = Asked::of(history, goal);
    // Silence begins when a client asks, not with the last success.
    for stall in stalls.iter_mut().filter(|stall| stall.length() > within) {
        let mut since = asked.since(periods, stall);
        if goal.0.routed {
            since = since.min(stall.from + asked.time_to_reach_leaders(stall));
        }
        stall.from = since.clamp(stall.from, stall.to);
    }

    // Nobody asks in a rest, so that time does not count.
    let rests = rests(history);
    for stall in &mut stalls {
        stall.rested = paused(&rests, &(stall.from..stall.to));
    }

    // Stretches overlap, so one outage can give several stalls. Keep the longest of them.
    stalls.shared_sort_by_key(|stall| (Reverse(stall.length()), stall.from));
    let mut reported: Vec<(u64, u64)> = Vec::new();
    stalls.retain(|stall| {
        if stall.length() <= within {
            return true;
        }
        let is_new = !reported.iter().any(|(from, to)| stall.from < *to && *from < stall.to);
        let is_kept = is_new && asked.reached_leaders(periods, stall);
        if is_kept {
            reported.push((stall.from, stall.to));
        }
        is_kept
    });
    stalls
}

/// Returns the stretches that overlap a time between two successes. If that is within the limit,
/// only those that cover most of it.
fn covering(stretches: &[HealthyStretch], from: u64, to: u64, within: u64) -> &[HealthyStretch] {
    let before = |is_before: &dyn Fn(&HealthyStretch) -> bool| stretches.partition_point(is_before);
    let overlapping = before(&|one| one.to <= from)..before(&|one| one.from < to);
    if to - from > within {
        return &stretches[overlapping];
    }
    // Every stretch is longer than the limit. So none lies within this time, and of those that
    // begin before or in it, the last or the first covers most.
    let next = before(&|one| one.from <= from);
    &stretches[overlapping.start.max(next.saturating_sub(1))..overlapping.end.min(next + 1)]
}

/// The times at which clients sent requests, in ascending order.
struct Asked<'a> {
    by_node: BTreeMap<&'a str, Vec<u64>>,
    /// The times of the operations that do not name a node.
    any: Vec<u64>,
    leaders: Leaders<'a>,
    shards: ShardLeaders<'a>,
}

impl<'a> Asked<'a> {
    fn of(history: &'a History, goal: &Goal) -> Self {
        let leaders = Leaders::of(history);
        let shards = ShardLeaders::of(history);
        let mut asked = Self { by_node: BTreeMap::new(), any: Vec::new(), leaders, shards };
        for operation in history.views().filter(|it| goal.includes(it)) {
            let times = match operation.node() {
                Some(node) => asked.by_node.entry(node).or_default(),
                None => &mut asked.any,
            };
            times.push(operation.invoked_time());
        }
        asked
    }

    /// When each node that may lead had been asked at least once since a stall began; the beginning
    /// where one never was.
    fn since(&self, periods: &[Period], stall: &Stall<'_>) -> u64 {
        let first = |times: &Vec<u64>| first_since(times, stall.from);
        let place = periods.partition_point(|period| period.from <= stall.from).saturating_sub(1);
        let leaders = periods[place].conditions.entry_points().into_iter();
        let asked = leaders.filter_map(|node| self.by_node.get(node.as_str()).and_then(first));
        first(&self.any).into_iter().chain(asked).max().unwrap_or(stall.from)
    }

    fn leaders_at(&self, time: u64) -> Vec<&'a str> {
        self.shards.at(time).into_iter().chain(self.leaders.at(time).map(String::as_str)).collect()
    }

    /// Sums how long each leader during a stall waited for its first request. An operation without
    /// a node found no leader, and so counts as a request.
    fn time_to_reach_leaders(&self, stall: &Stall<'_>) -> u64 {
        let mut from = stall.from;
        let mut waited = 0;
        while from < stall.to {
            let to = self.leaders.next_change(from).unwrap_or(stall.to).min(stall.to);
            let own = self.leaders_at(from).into_iter().filter_map(|node| self.by_node.get(node));
            let first = |times: &Vec<u64>| first_since(times, from);
            let first_request = own.chain([&self.any]).filter_map(first).fold(to, u64::min);
            waited += first_request - from;
            from = to;
        }
        waited
    }

    /// Whether each node that may have led in the second half of a stall was asked then, or the one
    /// that did.
    fn reached_leaders(&self, periods: &[Period], stall: &Stall<'_>) -> bool {
        let from = stall.from + stall.length() / 2;
        let is_asked =
            |times: &Vec<u64>| first_since(times, from).is_some_and(|time| time < stall.to);
        let first = periods.partition_point(|period| period.from <= from).saturating_sub(1);
        let mut during = periods[first..].iter().take_while(|period| period.from < stall.to);
        let leaders = self.leaders_at(stall.to - 1);
        let is_leader_asked = !leaders.is_empty()
            && leaders.iter().all(|node| self.by_node.get(node).is_some_and(is_asked));
        is_asked(&self.any)
            || is_leader_asked
            || during.all(|period| {
                let mut leaders = period.conditions.entry_points().into_iter();
                leaders.all(|node| self.by_node.get(node.as_str()).is_some_and(is_asked))
            })
    }
}

/// Returns the first of the sorted times that is not before `from`.
fn first_since(times: &[u64], from: u64) -> Option<u64> {
    times.get(times.partition_point(|time| *time < from)).copied()
}

impl Stall<'_> {
    fn length(&self) -> u64 {
        self.to - self.from - self.rested
    }

    fn violation(&self, history: &History, within: u64) -> Violation {
        let voters = self.stretch.voters.join(", ");
        let from = seconds(self.from);
        let to = seconds(self.to);
        let during =
            |operation: &View<'_>| (self.from..self.to).contains(&operation.invoked_time());
        let asked: Vec<_> =
            history.views().filter(during).filter(|it| self.goal.includes(it)).collect();

        let mut explanation = vec![
            format!(
                "From {} to {} no fault touched {voters}, their links to each other or to clients.",
                seconds(self.stretch.from),
                seconds(self.stretch.to)
            ),
            format!(
                "Clients began {} {} from {from} to {to}; none succeeded.",
                asked.len(),
                if self.goal.needs_writes() { "writes" } else { "operations" }
            ),
        ];
        if self.rested > 0 {
            explanation.push(format!("Their rest of {} does not count.", duration(self.rested)));
        }

        Violation {
            fingerprint: fingerprint!(
                "{} succeeded for {N}, from {N} to {N}, though a majority was healthy; the \
                 limit is {N}",
                self.goal.none()
            ),
            summary: format!(
                "{} succeeded for {}, from {from} to {to}, though a majority was healthy; the limit is {}",
                self.goal.none(),
                duration(self.length()),
                duration(within)
            ),
            time: Some(self.to),
            key: None,
            explanation,
            operations: evidence(asked.first().into_iter().chain(asked.last()).copied().collect()),
            cycle: vec![],
            outage: Some(Outage::during(self.from..self.to)),
        }
    }
}

/// The time that the stretches cover together.
fn healthy_time(stretches: &[HealthyStretch]) -> u64 {
    let mut total = 0;
    let mut covered = 0;
    for stretch in stretches {
        total += stretch.to.saturating_sub(stretch.from.max(covered));
        covered = stretch.to.max(covered);
    }
    total
}
