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
/// A failover may take so large a fraction of the time of all clusters.
const FAILOVER_FRACTION: f64 = 1.0 / 16.0;
/// Even a short search waits so long for a failover.
const FAILOVER_WAIT_MIN: Duration = Duration::from_secs(10);
/// How long a fault has to show an effect. A server may never read the wall clock, and its peers
/// may use no connections.
const EFFECT_WAIT: Duration = Duration::from_secs(2);

impl Jobs<'_> {
    /// Returns the next learning run.
    pub(super) fn learning(&self) -> Option<Job> {
        // Failover comes first, because most scenarios cannot be written without its time.
        if let Some(job) = self.failover() {
            return Some(job);
        }
        if let Some(job) = self.files() {
            return Some(job);
        }
        self.effects()
    }

    /// Whether learning comes before exploring: while it has had at most half as much time.
    pub(super) fn is_turn_to_learn(&self) -> bool {
        let ended = self.state.spent.iter().map(|(purpose, spent)| (*purpose, spent.seconds));
        let running = self.running.iter().map(|job| (job.purpose, self.estimate(&job.scenarios)));
        let mut learning = 0.0;
        let mut exploring = 0.0;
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
        !self.open_failovers().is_empty()
    }

    /// Whether a kind of fault had an effect, or has not been tried. The others are chosen rarely.
    pub(super) fn may_affect(&self, kind: &str) -> bool {
        !self.state.pointless.contains(kind)
    }

    /// Returns the faults whose failover time is to be measured. If the system fails over after one
    /// and not after another, that may have been bad luck.
    fn open_failovers(&self) -> Vec<&'static str> {
        let state = self.state;
        let has_tries = state.spent(Purpose::Failover).runs < TRIES * FAILOVERS.len() as u64;
        if !has_tries || self.writer().voters() <= 1 {
            return Vec::new();
        }

        // Make no second try while the first half of the search has nothing else to run.
        let holds_up_search = self.running.is_empty() && 2.0 * self.left > self.time.as_secs_f64();
        let tries = if state.timing.ever_fails_over() && !holds_up_search { TRIES } else { 1 };
        let is_open = |fault: &&str| {
            self.subject.allows(fault)
                && self.may_affect(fault)
                && !state.timing.fails_over(fault)
                && state.measured.get(*fault) < Some(&tries)
        };
        FAILOVERS.into_iter().filter(is_open).collect()
    }

    /// Returns the run that measures one failover. Each needs its own cluster, because a leader
    /// that has just returned can delay the next failover.
    fn failover(&self) -> Option<Job> {
        let mut open = self.open_failovers().into_iter().map(|fault| self.failover_after(fault));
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
        let writer = self.writer();
        let event = if self.subject.is_sharded() {
            // The other shards serve all along.
            json!({ "leader": "elected" })
        } else {
            json!({ "served": { "writes": 1, "without": VICTIM } })
        };
        let served = await_event(event, self.measurement_limit());
        // The old leader may still serve reads meanwhile.
        let stay = wait(Duration::from_secs(1));
        let steps = vec![name("victim", &writer.leader()), inject(fault, VICTIM), served, stay];
        writer.scenario(Family::Crash, format!("failover after {fault}"), steps)
    }

    /// Returns how long to wait for the failover that is measured.
    fn measurement_limit(&self) -> Duration {
        let timing = &self.state.timing;
        let affordable = self.time.as_secs_f64() * self.clusters_max as f64 * FAILOVER_FRACTION;
        let affordable = Duration::from_secs(affordable as u64);
        let limit = self.subject.stall_limit(timing).min(affordable).max(FAILOVER_WAIT_MIN);
        // A partition takes longest to detect, so its failover bounds the others.
        if timing.fails_over("partition") { limit.min(timing.failover_limit()) } else { limit }
    }

    /// Returns the run that observes file operations, which become the crash points.
    fn files(&self) -> Option<Job> {
        if self.state.points.is_some() || !self.may_start(Purpose::Files, TRIES) {
            return None;
        }
        // Crash points would only test the store.
        if self.subject.has_built_in_store {
            return None;
        }
        let tour = crash_points::tour(&self.writer());
        if !self.is_worthwhile(&tour) {
            return None;
        }

        let subject = self.subject;
        let observing = subject.default_setup().with("system.observe_files", true);
        let mut setup = subject.with_small_snapshots(observing);
        if subject.allows("power_loss") && subject.client(&setup).has_traceable_writes() {
            setup = setup.with("expect.copies", 0);
        }
        Some(self.of_scenarios(Purpose::Files, setup, tour))
    }

    /// Returns the run that shows whether clock skew and connection resets affect the system.
    fn effects(&self) -> Option<Job> {
        if !self.may_start(Purpose::Effects, 1) {
            return None;
        }
        let writer = self.writer();

        let mut faults = Vec::new();
        // Leases guarantee their time only under a small drift.
        let client_without_locks = self.subject.clients.iter().find(|it| !it.holds_locks());
        if client_without_locks.is_some() {
            for node in writer.victims() {
                faults.push(json!({ "clock": { "node": node, "jump": "+100ms" } }));
            }
        }
        if writer.voters() > 1 {
            faults.push(json!({ "connections": { "reset": true } }));
        }

        let scenario = |fault| {
            writer.scenario(Family::Network, "effect".into(), vec![timed(EFFECT_WAIT, fault)])
        };
        let scenarios = catalog::supported(&writer, faults.into_iter().map(scenario).collect());
        if !self.is_worthwhile(&scenarios) {
            return None;
        }

        let client = client_without_locks.unwrap_or(&self.subject.clients[0]);
        let setup = self.subject.default_setup().with(CLIENT, client.name.as_str());
        Some(self.of_scenarios(Purpose::Effects, setup, scenarios))
    }

    /// Whether a purpose has tries left, and no run in progress.
    fn may_start(&self, purpose: Purpose, tries: u64) -> bool {
        self.state.spent(purpose).runs < tries
            && self.running.iter().all(|job| job.purpose != purpose)
    }

    fn writer(&self) -> Writer<'_> {
        Writer::all(self.subject, &self.state.timing)[0]
    }
}
