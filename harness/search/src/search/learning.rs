//! The runs that show which files a system uses, and how it fails over.
//!
//! They run beside the first scenarios, and remove none but the crash points.

use std::time::Duration;

use serde_json::json;

use super::job::{Job, Jobs};
use super::scenarios::crash_points;
use super::scenarios::scenario::{
    Family, Scenario, VICTIM, Writer, await_event, inject, name, wait,
};
use super::state::record::Purpose;
use super::subject::setup::ROUTING;

/// How often a learning run is tried.
const TRIES: u64 = 2;
/// The faults after which failover is measured. Most scenarios depend on the first.
const FAILOVERS: [&str; 3] = ["kill", "partition", "pause"];
/// A failover may take so large a fraction of the time of all clusters.
const FAILOVER_FRACTION: f64 = 1.0 / 16.0;
/// Even a short search waits so long for a failover.
const FAILOVER_WAIT_MIN: Duration = Duration::from_secs(10);

impl Jobs<'_> {
    /// Returns the next learning run.
    pub(super) fn learning(&self) -> Option<Job> {
        // Crash points are most of the catalog, and take longest to find.
        if self.state.spent(Purpose::Files).runs == 0 || !self.awaits_first_failover() {
            self.files().or_else(|| self.failover())
        } else {
            self.failover()
        }
    }

    /// Whether learning comes before exploring: while it has had at most half as much time.
    /// Most scenarios wait for the first failover, so that follows the first of the others.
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
        2.0 * learning <= exploring || exploring > 0.0 && self.awaits_first_failover()
    }

    fn awaits_first_failover(&self) -> bool {
        !self.knows_timing() && self.failover().is_some()
    }

    /// Whether there is something to learn, and as much time again to use it.
    fn is_worthwhile(&self, scenarios: &[Scenario]) -> bool {
        !scenarios.is_empty() && 2.0 * self.estimate(scenarios) <= self.left
    }

    /// Guesses the seconds of a cluster.
    fn estimate(&self, scenarios: &[Scenario]) -> f64 {
        let timing = &self.state.timing;
        let storms = scenarios.iter().map(|it| it.storm.length().as_secs_f64()).sum::<f64>();
        timing.start + scenarios.len() as f64 * timing.scenario_seconds() + storms
    }

    /// Whether scenarios can be written that depend on the failover time.
    pub(super) fn knows_timing(&self) -> bool {
        !self.state.timing.failover.is_empty() || !self.has_open_failover()
    }

    pub(super) fn has_open_failover(&self) -> bool {
        !self.open_failovers().is_empty()
    }

    /// Returns the faults whose failover time is to be measured. The first one shows whether the
    /// system fails over at all. If it does not after another, that may have been bad luck.
    fn open_failovers(&self) -> Vec<&'static str> {
        let state = self.state;
        let has_tries = state.spent(Purpose::Failover).runs < TRIES * FAILOVERS.len() as u64;
        if !has_tries || self.writer().voters() <= 1 || state.timing.has_no_failover() {
            return Vec::new();
        }

        let tries = if state.timing.ever_fails_over() { TRIES } else { 1 };
        let open = FAILOVERS.into_iter().filter(|fault| {
            self.subject.allows(fault)
                && !state.pointless.contains(*fault)
                && !state.timing.fails_over(fault)
                && state.measured.get(*fault) < Some(&tries)
        });
        let at_once = if state.timing.failover.is_empty() { 1 } else { FAILOVERS.len() };
        open.take(at_once).collect()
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
        if self.subject.overrides["expect"]["progress"] == "off" {
            return FAILOVER_WAIT_MIN;
        }
        let timing = &self.state.timing;
        let affordable = self.time.as_secs_f64() * self.clusters_max as f64 * FAILOVER_FRACTION;
        let affordable = Duration::from_secs(affordable as u64);
        let limit = self.subject.stall_limit(timing).min(affordable).max(FAILOVER_WAIT_MIN);
        // A partition takes longest to detect, so its failover bounds the others.
        if timing.fails_over("partition") { limit.min(timing.failover_limit()) } else { limit }
    }

    /// Returns the run that observes file operations, which become the crash points. If its cluster
    /// stalls, another run observes the remaining phases.
    fn files(&self) -> Option<Job> {
        if !self.may_start(Purpose::Files) {
            return None;
        }
        // Crash points would only test the store.
        if self.subject.has_built_in_store {
            return None;
        }
        let tour = crash_points::tour(&self.writer(), &self.state.observed_phases);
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

    /// Whether a purpose has tries left, and no run in progress.
    fn may_start(&self, purpose: Purpose) -> bool {
        self.state.spent(purpose).runs < TRIES
            && self.running.iter().all(|job| job.purpose != purpose)
    }

    fn writer(&self) -> Writer<'_> {
        Writer::all(self.subject, &self.state.timing)[0]
    }
}
