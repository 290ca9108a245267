//! The runs that show how a system fails over, which files it uses, and which faults affect it.
//!
//! They tune the search, and remove no scenario but the crash points. None needs the result of
//! another, so they run in parallel, and beside the first scenarios.

use std::time::Duration;

use serde_json::json;

use super::job::{Job, Jobs};
use super::record::Purpose;
use super::scenario::{Family, Scenario, VICTIM, Writer, await_event, inject, name, timed, wait};
use super::setup::{CLIENT, ROUTING};
use super::{catalog, crash_points};

/// How often a learning run is tried.
const TRIES: u64 = 2;
/// The faults after which failover is measured. Most scenarios depend on the first.
const FAILOVERS: [&str; 3] = ["kill", "partition", "pause"];
/// A failover may take so large a share of the time of all clusters, but at least so long.
const FAILOVER_WAIT: (f64, Duration) = (1.0 / 16.0, Duration::from_secs(10));
/// How long a fault has to show an effect. A server may never read the wall clock, and its peers
/// may use no connections.
const TRIAL: Duration = Duration::from_secs(2);

impl Jobs<'_> {
    /// Returns the next learning run.
    pub(super) fn learning(&self) -> Option<Job> {
        self.failover().or_else(|| self.files()).or_else(|| self.effects())
    }

    /// Whether learning comes before exploring: while it has had at most half as much time.
    pub(super) fn is_turn_to_learn(&self) -> bool {
        let ended = self.state.spent.iter().map(|(purpose, spent)| (*purpose, spent.seconds));
        let running = self.running.iter().map(|job| (job.purpose, self.estimate(&job.scenarios)));
        let (mut learning, mut exploring) = (0.0, 0.0);
        for (purpose, seconds) in ended.chain(running) {
            match purpose {
                Purpose::Failover | Purpose::Files | Purpose::Effects => learning += seconds,
                Purpose::Explore(_) => exploring += seconds,
                Purpose::Baseline | Purpose::Confirm => {}
            }
        }
        2.0 * learning <= exploring
    }

    /// Whether there is something to learn, and as much time again to use it.
    fn is_worthwhile(&self, scenarios: &[Scenario]) -> bool {
        !scenarios.is_empty() && 2.0 * self.estimate(scenarios) <= self.left
    }

    /// Guesses the seconds of a cluster.
    fn estimate(&self, scenarios: &[Scenario]) -> f64 {
        self.state.timing.start + scenarios.len() as f64 * self.state.timing.scenario_seconds()
    }

    /// Whether scenarios can be written that depend on the failover time.
    pub(super) fn knows_timing(&self) -> bool {
        !self.state.timing.failover.is_empty() || !self.has_open_failover()
    }

    pub(super) fn has_open_failover(&self) -> bool {
        self.open_failovers().next().is_some()
    }

    /// Whether a kind of fault had an effect, or has not been tried. The others are chosen rarely.
    pub(super) fn may_affect(&self, kind: &str) -> bool {
        !self.state.pointless.contains(kind)
    }

    /// Returns the faults whose failover time is to be measured. If the system fails over after one
    /// and not after another, that may have been bad luck.
    fn open_failovers(&self) -> impl Iterator<Item = &'static str> {
        let (state, timing) = (self.state, &self.state.timing);
        let has_tries = state.spent(Purpose::Failover).runs < TRIES * FAILOVERS.len() as u64;
        let holds_up_search = self.running.is_empty() && 2.0 * self.left > self.time.as_secs_f64();
        let tries = if timing.ever_fails_over() && !holds_up_search { TRIES } else { 1 };
        let faults = FAILOVERS.into_iter().filter(move |_| has_tries && self.writer().voters() > 1);
        faults.filter(move |fault| {
            self.subject.allows(fault)
                && self.may_affect(fault)
                && !timing.fails_over(fault)
                && state.measured.get(*fault) < Some(&tries)
        })
    }

    /// Each needs its own cluster: a leader that has just returned can delay the next failover.
    fn failover(&self) -> Option<Job> {
        let mut open = self.open_failovers().map(|fault| self.failover_after(fault));
        let scenario = open.find(|it| !self.is_running(it))?;
        // Every node must be asked at once, or the clients' search for the leader is measured.
        let setup = self.subject.default_setup();
        let mut job = self.of_scenarios(
            Purpose::Failover,
            setup.clone().with(ROUTING, "pinned"),
            vec![scenario],
        );
        job.workload["duration"] = "5m".into();
        Some(Job { setup, ..job })
    }

    fn failover_after(&self, fault: &str) -> Scenario {
        let (state, writer) = (self.state, self.writer());
        let affordable = self.time.as_secs_f64() * self.clusters_max as f64 * FAILOVER_WAIT.0;
        let limit =
            self.subject.stall_limit(&state.timing).min(Duration::from_secs(affordable as u64));
        let limit = limit.max(FAILOVER_WAIT.1);
        // A partition takes longest to detect.
        let is_bounded = state.timing.fails_over("partition");
        let limit = if is_bounded { limit.min(state.timing.wait_limit()) } else { limit };
        // The other shards serve all along.
        let event = match self.subject.is_sharded() {
            true => json!({ "leader": "elected" }),
            false => json!({ "served": { "writes": 1, "without": VICTIM } }),
        };
        let served = await_event(event, limit);
        // The old leader may still serve reads meanwhile.
        let stay = wait(Duration::from_secs(1));
        let steps = vec![name("victim", &writer.leader()), inject(fault, VICTIM), served, stay];
        writer.scenario(Family::Crash, format!("failover after {fault}"), steps)
    }

    fn files(&self) -> Option<Job> {
        let subject = self.subject;
        let is_open = self.state.points.is_none() && self.may_start(Purpose::Files, TRIES);
        let tour = is_open.then(|| crash_points::tour(&self.writer()));
        let tour = tour.filter(|tour| self.is_worthwhile(tour))?;
        let mut setup = subject.default_setup().with("system.observe_files", true);
        if subject.allows("power_loss") && subject.client(&setup).has_traceable_writes() {
            setup = setup.with("expect.copies", 0);
        }
        Some(self.of_scenarios(Purpose::Files, setup, tour))
    }

    fn effects(&self) -> Option<Job> {
        let writer = self.may_start(Purpose::Effects, 1).then(|| self.writer())?;
        // Leases promise their time only under a small drift.
        let client = self.subject.clients.iter().find(|it| !it.holds_locks());
        let victims = writer.victims().into_iter().filter(|_| client.is_some());
        let skews = victims.map(|node| json!({ "clock": { "node": node, "jump": "+100ms" } }));
        let reset = (writer.voters() > 1).then(|| json!({ "connections": { "reset": true } }));
        let scenario =
            |fault| writer.scenario(Family::Network, "effect".into(), vec![timed(TRIAL, fault)]);
        let all = catalog::supported(&writer, skews.chain(reset).map(scenario).collect());
        let client = client.unwrap_or(&self.subject.clients[0]);
        let setup = self.subject.default_setup().with(CLIENT, client.name.as_str());
        self.is_worthwhile(&all).then(|| self.of_scenarios(Purpose::Effects, setup, all))
    }

    fn may_start(&self, purpose: Purpose, tries: u64) -> bool {
        self.state.spent(purpose).runs < tries
            && self.running.iter().all(|job| job.purpose != purpose)
    }

    fn writer(&self) -> Writer<'_> {
        Writer::all(self.subject, &self.state.timing)[0]
    }
}
