//! The results that are right for a script. This reads the script and the log of the server, and
//! uses no code of the checker.

use std::ops::Range;
use std::ops::RangeInclusive;

use super::script::{Behaviour, Cluster, FOREVER, Goal, Kinds, Millis, Script};
use super::server::{ELECTION, Log, Request};

/// What a gap must differ from its limit by, beyond the pace of the clients.
const MARGIN: Millis = 200;
/// The same for a comparison with the baseline, which measures a rate over two seconds.
const RATE_MARGIN: Millis = 3_000;
/// So many requests are enough for a comparison.
const SAMPLE: usize = 12;

/// What a run says about the goal of its script, from the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Grade {
    Pass,
    /// A warning, or an unknown verdict.
    Doubt,
    Violation,
}

/// How the server did, compared with the limit.
#[derive(Clone, Copy, Debug, Default)]
struct Truth {
    /// It clearly missed the limit, and clients tried meanwhile.
    is_missed: bool,
    /// Their requests leave no doubt about that.
    is_proven: bool,
    /// It clearly met the limit.
    is_met: bool,
    /// The clients could see that, because nothing kept them waiting for too long.
    is_evident: bool,
}

pub(super) struct Oracle<'a> {
    pub(super) script: &'a Script,
    pub(super) log: &'a Log,
    /// When the rule after the last fault began.
    pub(super) next_rule: Option<Millis>,
}

impl Oracle<'_> {
    pub(super) fn right_grades(&self) -> RangeInclusive<Grade> {
        let truth = match self.script.goal {
            Goal::Progress(kinds) => self.of_progress(kinds),
            Goal::WriteOutage => Truth { is_proven: false, ..self.of_progress(Kinds::Writes) },
            Goal::GapMax(kinds) => self.of_gap(kinds),
            Goal::RecoveryMax => self.of_recovery(self.script.healed(), &[Kinds::All]),
            Goal::RecoversWithin => {
                self.of_recovery(self.script.duration, &[Kinds::Reads, Kinds::Writes])
            }
            Goal::RecoversTo => self.of_final_rate(),
            Goal::RecoversBetweenRules => self.of_next_rule(),
            Goal::Degraded => self.of_degradation(),
        };
        let best = match truth {
            Truth { is_proven: true, .. } if self.is_server_to_blame() => Grade::Violation,
            Truth { is_missed: true, .. } => Grade::Doubt,
            _ => Grade::Pass,
        };
        let worst = match truth {
            Truth { is_evident: true, .. } => Grade::Pass,
            Truth { is_met: true, .. } => Grade::Doubt,
            _ => Grade::Violation,
        };
        best..=worst
    }

    /// Returns from when to when clients tried these kinds in vain, if none could be served.
    pub(super) fn attempts(&self, kinds: Kinds, since: Millis) -> Range<Millis> {
        let trouble = &self.script.trouble;
        if !trouble.is_outage() || !trouble.covers(kinds) {
            return 0..0;
        }
        self.span(|request| kinds.includes(request.kind) && request.time.start >= since)
    }

    /// Returns the longest time in which the server got no request of these kinds that it could
    /// serve, although the trouble did not hold the clients up and they did not rest.
    pub(super) fn pace(&self, kinds: Kinds) -> Millis {
        let Script { trouble, rest, .. } = self.script;
        let of_kinds = self.log.requests.iter().filter(|request| kinds.includes(request.kind));
        let mut last = 0;
        let mut longest = 0;
        for Request { time, .. } in of_kinds.chain(self.log.requests.last()) {
            let pause = last..time.start;
            let held = if self.holds_clients() { overlap(&pause, &trouble.time) } else { 0 };
            let excused = overlap(&pause, rest).max(held);
            longest = longest.max(length(&pause) - excused);
            last = time.start;
        }
        longest
    }

    fn of_progress(&self, kinds: Kinds) -> Truth {
        let Script { trouble, limit, cluster, .. } = self.script;
        let healed = self.script.healed();
        let healthy_from = if *cluster == Cluster::Single { healed } else { 0 };
        // Clients that hang in a read have tried too.
        let tried = if trouble.covers(Kinds::All) { Kinds::All } else { kinds };
        let is_missed = self.is_long(&self.attempts(tried, healthy_from));

        let is_met = self.unserved_time(kinds) + ELECTION + self.slowness() + 2 * MARGIN < *limit;
        let gap = self.of_gap(kinds);
        Truth {
            is_missed,
            is_proven: is_missed && trouble.time.start > healed && self.each_node_failed(kinds),
            is_met: is_met && !self.holds_clients() || gap.is_met,
            is_evident: gap.is_evident,
        }
    }

    fn of_gap(&self, kinds: Kinds) -> Truth {
        let is_missed = self.is_long(&self.attempts(kinds, 0));
        let is_met = self.longest_gap(kinds) + MARGIN < self.script.limit;
        Truth { is_missed, is_proven: is_missed, is_met, is_evident: is_met }
    }

    /// For a limit that begins at a time, within which each of some kinds must be served.
    fn of_recovery(&self, since: Millis, each: &[Kinds]) -> Truth {
        let Script { trouble, limit, .. } = self.script;
        let is_late = |kinds: &Kinds| {
            trouble.time.start <= since
                && self.has_served(*kinds, 1)
                && self.is_long(&self.attempts(*kinds, since))
        };
        let is_missed = each.iter().any(is_late);

        let troubled = overlap(&trouble.time, &(since..FOREVER));
        let pace = each.iter().map(|kinds| self.pace(*kinds)).max().unwrap_or(0);
        let is_met = troubled + 2 * pace + self.slowness() + MARGIN < *limit;
        Truth { is_missed, is_proven: is_missed, is_met, is_evident: is_met }
    }

    fn of_final_rate(&self) -> Truth {
        let Script { trouble, limit, duration, clients, .. } = self.script;
        let lowers_rate = match trouble.behaviour {
            Behaviour::Decline => true,
            Behaviour::Slow(delay) => 4_000 * clients.count < clients.rate * delay,
            _ => true,
        };
        let is_missed = lowers_rate
            && trouble.covers(Kinds::All)
            && self.has_served(Kinds::All, 2 * SAMPLE)
            && trouble.time.end > duration + 2 * limit + RATE_MARGIN;
        let is_met = self.last_effect() + RATE_MARGIN < duration + limit
            && 2 * self.pace(Kinds::All) < RATE_MARGIN
            && self.of_recovery(*duration, &[Kinds::Reads, Kinds::Writes]).is_met;
        let has_baseline = self.has_served(Kinds::All, 2 * SAMPLE);
        Truth { is_missed, is_proven: is_missed, is_met, is_evident: is_met && has_baseline }
    }

    fn of_next_rule(&self) -> Truth {
        let Script { trouble, limit, rest, .. } = self.script;
        // A rest belongs to a rule, and never to the wait for the next one.
        if !rest.is_empty() {
            return Truth::default();
        }
        let is_stopped = |kinds: Kinds| {
            self.has_served(kinds, 1)
                && trouble.is_outage()
                && trouble.covers(kinds)
                && self.pace(kinds) < 1_000
                && self.was_tried_in_wait(kinds)
        };
        let is_missed = (is_stopped(Kinds::Reads) || is_stopped(Kinds::Writes))
            && length(&trouble.time) > limit + 2 * RATE_MARGIN;
        let is_met = trouble.time.is_empty() && 4 * self.pace(Kinds::Writes) < *limit;
        Truth { is_missed, is_proven: false, is_met, is_evident: is_met }
    }

    fn of_degradation(&self) -> Truth {
        let Script { trouble, limit, duration, rest, .. } = self.script;
        let healed = self.script.healed();
        let exposed_before = self.before_faults().filter(|request| request.is_exposed).count();
        // The run looks for a second only if the faults last until its end.
        let has_looked = *duration >= healed + length(rest) + 4_000;
        let attempts = self.span(|_| true);
        let is_missed = exposed_before >= 2 * SAMPLE
            && has_looked
            && !attempts.is_empty()
            && trouble.time.end > healed + length(rest) + limit + 2 * RATE_MARGIN;
        let is_met = self.last_effect() + RATE_MARGIN < healed + limit
            && 2 * self.pace(Kinds::All) < RATE_MARGIN;
        Truth { is_missed, is_proven: false, is_met, is_evident: is_met }
    }

    /// Whether a client sent such a request after the fault, before the next rule began.
    fn was_tried_in_wait(&self, kinds: Kinds) -> bool {
        let tried = self.span(|request| request.kind == kinds && !request.was_held);
        !tried.is_empty() && self.next_rule.is_none_or(|began| tried.start < began)
    }

    /// Whether some kind of request was never served. Nobody can tell that from a mistake in the
    /// system file, so the run may be unknown.
    pub(super) fn file_may_be_wrong(&self) -> bool {
        self.log.served.len() < 2
    }

    fn is_server_to_blame(&self) -> bool {
        !self.host_may_explain() && !self.file_may_be_wrong()
    }

    /// Whether a slow host may make a violation unknown. It cannot while clients rest, nor if
    /// some requests get errors while others succeed.
    pub(super) fn host_may_explain(&self) -> bool {
        let Script { trouble, noise, rest, clients, .. } = self.script;
        let waits_in_rest = self.log.requests.iter().any(|it| overlap(&it.time, noise) > 0);
        let is_in_rest = overlap(noise, rest) == length(noise) && !waits_in_rest;
        let errs_beside_successes = trouble.behaviour == Behaviour::Refuse(1)
            && trouble.kinds != Kinds::All
            && clients.rate >= 20
            && self.pace(trouble.kinds.others()) < 700
            && trouble.time.start >= self.script.healed();
        !noise.is_empty() && !is_in_rest && !errs_beside_successes
    }

    /// Returns the most time that clients can have gone without a success of these kinds.
    fn longest_gap(&self, kinds: Kinds) -> Millis {
        let is_blocked = self.stops(kinds) || self.holds_clients();
        let troubled = if is_blocked { length(&self.script.trouble.time) } else { 0 };
        // While one kind fails, only the other can succeed.
        let pace = match kinds {
            Kinds::All => self.pace(Kinds::Reads).max(self.pace(Kinds::Writes)),
            _ => self.pace(kinds),
        };
        troubled + 2 * pace + self.slowness()
    }

    /// Returns for how long the trouble may meet every request of these kinds that reaches a node
    /// which could serve it. If it meets only one kind, that is until the other one comes.
    fn unserved_time(&self, kinds: Kinds) -> Millis {
        let trouble = &self.script.trouble;
        if self.stops(kinds) {
            length(&trouble.time)
        } else if trouble.is_outage() && kinds == Kinds::All {
            length(&trouble.time).min(self.pace(trouble.kinds.others()))
        } else {
            0
        }
    }

    /// Whether the trouble may meet every request of these kinds that clients send.
    fn stops(&self, kinds: Kinds) -> bool {
        let trouble = &self.script.trouble;
        let is_partial = trouble.key.is_some() || trouble.node.is_some();
        trouble.is_outage() && (trouble.kinds.includes(kinds) || is_partial)
    }

    /// Whether the trouble keeps clients from sending other requests.
    fn holds_clients(&self) -> bool {
        let trouble = &self.script.trouble;
        !trouble.time.is_empty() && trouble.behaviour != Behaviour::Refuse(1)
    }

    /// Returns how long a request may stay open after the trouble has ended.
    fn slowness(&self) -> Millis {
        let Script { trouble, clients, .. } = self.script;
        match trouble.behaviour {
            _ if trouble.time.is_empty() => 0,
            Behaviour::Hang => 0,
            Behaviour::Drop | Behaviour::Decline => clients.timeout,
            Behaviour::Refuse(delay) | Behaviour::Slow(delay) => delay,
        }
    }

    fn last_effect(&self) -> Millis {
        self.script.trouble.time.end + self.slowness()
    }

    /// Whether each node that serves was tried in vain for clearly longer than the limit.
    fn each_node_failed(&self, kinds: Kinds) -> bool {
        let serving = match self.script.cluster {
            Cluster::Led { .. } if self.script.faults[0].node == "n1" => &["n2"],
            Cluster::Led { .. } => &["n1"],
            Cluster::Single | Cluster::Peers => self.script.nodes(),
        };
        let mut common = 0..FOREVER;
        for node in serving {
            let is_own = |it: &Request| it.node == *node && kinds.includes(it.kind);
            // A request that is served at the end of a hang shows only its own wait.
            let is_served = |it: &Request| it.time.end == self.script.trouble.time.end;
            let failing = self.span(|it| is_own(it) && !is_served(it));
            let waiting = self.span(|it| is_own(it) && is_served(it));
            let own = if length(&failing) > length(&waiting) { failing } else { waiting };
            common = common.start.max(own.start)..common.end.min(own.end);
        }
        self.is_long(&common)
    }

    /// Returns the time from the first to the last of some requests that met the trouble.
    fn span(&self, is_included: impl Fn(&Request) -> bool) -> Range<Millis> {
        let trouble = &self.script.trouble.time;
        let mut span: Option<Range<Millis>> = None;
        for request in &self.log.requests {
            let is_troubled = request.is_exposed && trouble.contains(&request.time.start);
            if is_troubled && !request.is_forwarded && is_included(request) {
                let span = span.get_or_insert_with(|| request.time.clone());
                span.end = span.end.max(request.time.end).min(trouble.end);
            }
        }
        span.unwrap_or_default()
    }

    fn is_long(&self, time: &Range<Millis>) -> bool {
        length(time) - overlap(time, &self.idle_time()) > self.script.limit + MARGIN
    }

    /// Returns the rest, from when the only node no longer kept a client waiting.
    fn idle_time(&self) -> Range<Millis> {
        let Script { rest, cluster, .. } = self.script;
        let earlier =
            self.log.requests.iter().filter(|it| it.time.start < rest.start && !it.was_held);
        let waited_until = earlier.map(|request| request.time.end).max().unwrap_or(0);
        if *cluster == Cluster::Single {
            waited_until.max(rest.start)..rest.end
        } else {
            rest.clone()
        }
    }

    fn has_served(&self, kinds: Kinds, count: usize) -> bool {
        self.before_faults().filter(|request| kinds.includes(request.kind)).count() >= count
    }

    fn before_faults(&self) -> impl Iterator<Item = &Request> {
        let first_fault = self.script.faults[0].time.start;
        self.log.requests.iter().filter(move |request| request.time.end < first_fault)
    }
}

pub(super) fn length(time: &Range<Millis>) -> Millis {
    time.end.saturating_sub(time.start)
}

pub(super) fn overlap(one: &Range<Millis>, other: &Range<Millis>) -> Millis {
    length(&(one.start.max(other.start)..one.end.min(other.end)))
}
