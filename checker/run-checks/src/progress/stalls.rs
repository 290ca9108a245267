//! Finds the gaps in which a majority was healthy, and for how long clients tried the right nodes.
//!
//! For example, all clients wait for a paused node while the others elect a leader. Nothing
//! succeeds, but that says nothing about the healthy nodes. So only the time counts in which
//! clients were trying the leader, or every node that may lead.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use checker_base::history::History;
use checker_timeline::conditions::{Conditions, HealthyStretch, Period};
use checker_timeline::host::{Exemption, Host};
use checker_timeline::leaders::Leaders;
use checker_timeline::outages::{Gap, Selection, Timeline, Wait};
use checker_timeline::pauses::united;
use checker_timeline::shard_leaders::ShardLeaders;
use checker_timeline::suite::Outline;

/// The stalls of some operations in a run.
pub(crate) struct Stalls<'a> {
    pub(crate) history: &'a History,
    pub(crate) timeline: &'a Timeline<'a>,
    pub(crate) selection: Selection<'a>,
    periods: &'a [Period],
    leaders: Leaders<'a>,
    shards: ShardLeaders<'a>,
    /// A test command may run for any time, so only its start is an attempt.
    has_commands: bool,
}

/// The part of a gap in which one majority was healthy.
pub(crate) struct Stall<'a> {
    pub(crate) gap: Gap,
    /// The whole gap.
    pub(crate) whole: Gap,
    pub(crate) stretch: &'a HealthyStretch,
}

/// When clients were trying each node. An operation without a node has found no leader, or its
/// client chooses the nodes.
struct Tried<'a>(BTreeMap<Option<&'a str>, Vec<Range<u64>>>);

/// The nodes that matter at some moment.
struct Roles<'a> {
    /// The last nodes that were seen to lead.
    leaders: BTreeSet<&'a str>,
    /// Those that may lead. With roles, the nodes through which clients reach the voters.
    candidates: BTreeSet<&'a str>,
    /// Those that may lead, and whose links to clients a fault touches.
    out_of_reach: BTreeSet<&'a str>,
}

impl<'a> Stalls<'a> {
    pub(crate) fn new(
        history: &'a History,
        timeline: &'a Timeline<'a>,
        selection: Selection<'a>,
        periods: &'a [Period],
    ) -> Self {
        Self {
            history,
            timeline,
            selection,
            periods,
            leaders: Leaders::of(history),
            shards: ShardLeaders::of(history),
            has_commands: Outline::of(history).is_some(),
        }
    }

    /// Lists the stalls that are longer than a time, the longest first. Stretches overlap, so one
    /// gap can have several.
    pub(crate) fn longer_than<'b>(
        &self,
        length: u64,
        stretches: &'b [HealthyStretch],
    ) -> Vec<Stall<'b>> {
        let mut stalls = Vec::new();
        for whole in self.timeline.gaps(self.selection, length).long {
            let later = &stretches[stretches.partition_point(|it| it.to <= whole.from)..];
            for stretch in later.iter().take_while(|stretch| stretch.from < whole.to) {
                let gap = self.timeline.part(self.selection, &whole, &(stretch.from..stretch.to));
                if gap.length() > length {
                    stalls.push(Stall { gap, whole, stretch });
                }
            }
        }
        stalls.sort_by_key(|stall| (Reverse(stall.gap.length()), stall.gap.from));
        stalls
    }

    /// Returns for how long a working system would certainly have served some attempt. The fault
    /// may have lost a request from before the healthy stretch, so that does not count.
    pub(crate) fn proven_time(&self, stall: &Stall<'_>) -> u64 {
        self.time_with(stall, stall.stretch.from, Roles::are_tried)
    }

    /// Returns for how long it probably would have.
    pub(crate) fn suspected_time(&self, stall: &Stall<'_>) -> u64 {
        self.time_with(stall, 0, Roles::may_be_tried)
    }

    /// Whether a healthy node led for most of a stall, and no client tried it.
    pub(crate) fn leaves_out_leader(&self, stall: &Stall<'_>) -> bool {
        2 * self.time_with(stall, 0, Roles::leave_out_leader) > stall.gap.length()
    }

    /// Returns an exemption if the time that counts of a stall is within its stretched limit.
    pub(crate) fn exemption(
        &self,
        host: &Host,
        stall: &Stall<'_>,
        counted: u64,
        limit: u64,
    ) -> Option<Exemption> {
        let limit = limit.saturating_add(stall.gap.length().saturating_sub(counted));
        self.timeline.exemption_of_gap(host, self.selection, &stall.gap, limit)
    }

    /// Lists the requests of a stall. One that the last success has overtaken says nothing.
    pub(crate) fn requests(&self, stall: &Stall<'_>) -> impl Iterator<Item = Wait<'a>> {
        let Gap { from, to, before, .. } = stall.gap;
        let since = before.map_or(0, |place| self.history.view(place as usize).invoked_time());
        let begun = self.timeline.waits_begun(self.selection, since..to);
        begun.filter(move |(_, wait)| wait.end >= from)
    }

    /// Sums the parts of a stall in which the requests `since` a time meet a condition.
    fn time_with(
        &self,
        stall: &Stall<'_>,
        since: u64,
        counts: fn(&Roles<'a>, &Tried<'a>, u64) -> bool,
    ) -> u64 {
        let tried = self.tried(stall, since);
        let mut total = 0;
        for part in self.parts(stall, &tried) {
            if counts(&self.roles(part.start), &tried, part.start) {
                total += self.timeline.part(self.selection, &stall.gap, &part).length();
            }
        }
        total
    }

    /// A node is being tried from its first failure to its last, and while any other request is
    /// open.
    fn tried(&self, stall: &Stall<'_>, since: u64) -> Tried<'a> {
        let mut failing = BTreeMap::<_, Range<u64>>::new();
        let mut tried = BTreeMap::<_, Vec<_>>::new();
        for (operation, wait) in self.requests(stall).filter(|(_, wait)| wait.start >= since) {
            let wait = if self.has_commands { wait.start..wait.start } else { wait };
            if self.timeline.is_success(&operation) {
                tried.entry(operation.node()).or_default().push(wait);
            } else {
                let span = failing.entry(operation.node()).or_insert_with(|| wait.clone());
                span.end = span.end.max(wait.end);
            }
        }
        for (node, span) in failing {
            tried.entry(node).or_default().push(span);
        }
        Tried(tried.into_iter().map(|(node, times)| (node, united(times.into_iter()))).collect())
    }

    /// Divides a stall into parts, in which neither the tried nodes nor their roles change.
    fn parts(&self, stall: &Stall<'_>, tried: &Tried<'_>) -> Vec<Range<u64>> {
        let time = stall.gap.time();
        let lines = self.history.nemesis();
        let later_lines = &lines[lines.partition_point(|line| line.time < time.start)..];
        let times = tried.0.values().flatten();

        let mut bounds = BTreeSet::from_iter(times.flat_map(|it| [it.start, it.end]));
        bounds.extend(later_lines.iter().map(|line| line.time).take_while(|it| *it < time.end));
        bounds.retain(|bound| time.contains(bound));
        bounds.extend([time.start, time.end]);
        bounds.iter().zip(bounds.iter().skip(1)).map(|(from, to)| *from..*to).collect()
    }

    fn roles(&self, time: u64) -> Roles<'a> {
        let mut leaders = self.shards.at(time);
        leaders.extend(self.leaders.at(time).map(String::as_str));
        let begun = self.periods.partition_point(|period| period.from <= time);
        let conditions = self.periods[..begun].last().map(|period| &period.conditions);
        let candidates = conditions.into_iter().flat_map(Conditions::entry_points);
        let out_of_reach = conditions.into_iter().flat_map(Conditions::leaders_out_of_reach);
        Roles {
            leaders,
            candidates: candidates.map(String::as_str).collect(),
            out_of_reach: out_of_reach.map(String::as_str).collect(),
        }
    }
}

impl Roles<'_> {
    /// Whether clients were trying the leader, or every node that may lead.
    fn are_tried(&self, tried: &Tried<'_>, time: u64) -> bool {
        tried.has(None, time)
            || tried.has_all(&self.leaders, time)
            || tried.has_all(&self.candidates, time)
    }

    /// Whether clients did not just wait for nodes that a fault touches. A fault between them and
    /// the leader is no failure of the system either.
    fn may_be_tried(&self, tried: &Tried<'_>, time: u64) -> bool {
        let may_lead = if self.leaders.is_empty() { &self.candidates } else { &self.leaders };
        let has_tried_healthy_node = self.candidates.iter().any(|it| tried.has(Some(it), time));
        may_lead.is_disjoint(&self.out_of_reach)
            && (has_tried_healthy_node || !self.leave_out_leader(tried, time))
    }

    fn leave_out_leader(&self, tried: &Tried<'_>, time: u64) -> bool {
        !self.leaders.is_disjoint(&self.candidates) && !self.are_tried(tried, time)
    }
}

impl Tried<'_> {
    fn has(&self, node: Option<&str>, time: u64) -> bool {
        let Some(times) = self.0.get(&node) else { return false };
        times.get(times.partition_point(|it| it.end <= time)).is_some_and(|it| it.start <= time)
    }

    fn has_all(&self, nodes: &BTreeSet<&str>, time: u64) -> bool {
        !nodes.is_empty() && nodes.iter().all(|node| self.has(Some(node), time))
    }
}
