//! The runs that a search starts, and their workloads.

use std::time::Duration;

use faultline_spec::workload::duration_words;
use faultline_systems::system_file::file::Snapshots;
use serde_json::Value;

use super::needs::Needs;
use super::scenarios::scenario::Scenario;
use super::state::State;
use super::state::record::Purpose;
use super::state::stalls::{has_progress_limit, with_progress_limit};
use super::subject::Subject;
use super::subject::setup::{BASELINE, Setup};
use crate::known::Known;
use crate::shrink::{list, turns};

/// A run to start.
#[derive(Debug)]
pub(super) struct Job {
    pub(super) number: u64,
    pub(super) purpose: Purpose,
    pub(super) setup: Setup,
    /// What its rules play, in order.
    pub(super) scenarios: Vec<Scenario>,
    pub(super) workload: Value,
    /// Whether the user has set a limit for recovery. The search's own limits are only guesses.
    pub(super) requires_recovery: bool,
    /// Whether the user has set `progress`.
    pub(super) requires_progress: bool,
    /// Whether the search itself expects a healthy majority to serve.
    pub(super) expects_failover: bool,
    /// Whether it repeats a stall, which only a wait for the whole limit can show.
    pub(super) repeats_stall: bool,
    /// A longer wait for the cluster is a stall.
    pub(super) usual_wait: Duration,
    /// The time in which all rules can end, even if one stalls.
    pub(super) full_duration: Option<Duration>,
    /// How its logs show that a node installed a snapshot.
    pub(super) snapshots: Option<Snapshots>,
}

impl Job {
    /// Returns the rules of each scenario. A repetition has these too, but no `scenarios`.
    pub(super) fn rules_by_scenario(&self) -> Vec<&[Value]> {
        turns(list(&self.workload["faults"])).collect()
    }

    /// Returns the place of the scenario that has a rule. Both count from 0.
    pub(super) fn scenario_of(&self, rule: usize) -> Option<usize> {
        let scenarios = turns(list(&self.workload["faults"])).enumerate();
        scenarios.flat_map(|(place, rules)| rules.iter().map(move |_| place)).nth(rule)
    }

    /// Returns the faults of the scenarios at some places.
    pub(super) fn needs_of(&self, scenarios: &[usize]) -> Needs {
        let all = self.rules_by_scenario();
        let rules = scenarios.iter().filter_map(|place| all.get(*place).copied()).flatten();
        Needs::of_rules(&self.workload, rules)
    }

    /// Returns the workload that repeats the life of a cluster, in which so many scenarios began.
    pub(super) fn history(&self, began: usize, seed: u64) -> Value {
        let mut workload = self.workload.clone();
        let scenarios = self.rules_by_scenario();
        if let Some(duration) = self.full_duration
            && !scenarios.is_empty()
        {
            workload["faults"] =
                scenarios.into_iter().take(began.max(1)).flatten().cloned().collect();
            workload["duration"] = in_seconds(duration);
            workload["seed"] = seed.into();
        }
        workload
    }
}

/// Whether a rule gives a client a status of HTTP instead of its response.
pub(super) fn injects_status(rule: &Value) -> bool {
    list(&rule["sequence"]).iter().any(|step| step["all_of"][0]["responses"]["instead"].is_number())
}

fn in_seconds(duration: Duration) -> Value {
    duration_words(Duration::from_secs(duration.as_secs())).into()
}

/// Everything that the next job depends on. Its methods build jobs.
pub(super) struct Jobs<'a> {
    pub(super) subject: &'a Subject,
    pub(super) known: &'a Known,
    pub(super) state: &'a State,
    pub(super) running: Vec<&'a Job>,
    pub(super) number: u64,
    pub(super) seed: u64,
    /// The time of the whole search.
    pub(super) time: Duration,
    /// The most clusters that may run at once.
    pub(super) clusters_max: usize,
    /// The seconds for which a cluster that starts now can have faults.
    pub(super) left: f64,
}

impl Jobs<'_> {
    /// Whether the search fails, whatever else it finds. `--allow-known` may yet accept a violation
    /// whose faults are still being reduced.
    pub(super) fn has_finding(&self) -> bool {
        let known = self.known;
        let mut groups = self.state.findings.groups().iter();
        groups.any(|it| !it.is_suspicion() && !it.is_known(known) && !it.may_become_known(known))
    }

    /// Whether a run may end after its first violation. One that is accepted, that every run has,
    /// or that rests on an injected status would cut every run short.
    pub(super) fn may_end_early(&self, job: &Job) -> bool {
        !job.purpose.measures_system()
            && !job.repeats_stall
            && self.known.is_empty()
            && self.state.findings.groups().iter().all(|group| group.needs.has_fault())
            && !list(&job.workload["faults"]).iter().any(injects_status)
    }

    /// Returns the run without faults. A second one is longer and lighter, in case the first saw
    /// too few operations, or too many to check.
    pub(super) fn baseline(&self) -> Job {
        let setup = self.subject.default_setup();
        let mut workload = self.subject.without_faults(&setup);
        if self.state.cannot_pass.is_some() {
            workload["duration"] = in_seconds(5 * BASELINE);
            workload["clients"]["rate"] =
                format!("{}/s", self.subject.client(&setup).rate_max() / 2).into();
        }
        let workload = self.observing_requests(workload, &setup);
        self.with_setup(setup, Purpose::Baseline, workload)
    }

    /// Lets a run show the kinds of request of its client, unless they are known or invisible.
    fn observing_requests(&self, workload: Value, setup: &Setup) -> Value {
        let subject = self.subject;
        let is_known =
            self.state.requests.iter().any(|(client, _)| *client == subject.client(setup).name);
        let can_lose_responses = subject.file.is_some() && subject.allows("responses");
        if is_known || !can_lose_responses {
            return workload;
        }

        let mut observing = workload.clone();
        observing["system"]["observe_requests"] = true.into();
        if subject.validate(&observing).is_ok() { observing } else { workload }
    }

    pub(super) fn is_running(&self, scenario: &Scenario) -> bool {
        self.running.iter().flat_map(|job| &job.scenarios).any(|it| it.name == scenario.name)
    }

    /// Returns a run in which one cluster plays these scenarios, one after the other.
    pub(super) fn of_scenarios(
        &self,
        purpose: Purpose,
        setup: Setup,
        scenarios: Vec<Scenario>,
    ) -> Job {
        let subject = self.subject;
        let timing = &self.state.timing;
        // The run ends with its last rule. This limit only has to exceed what that may take.
        let each = subject.recovery(timing) + 2 * subject.wait_limit(timing);
        let storms: Duration = scenarios.iter().map(|scenario| scenario.storm.length()).sum();
        let full = each * (scenarios.len() as u32 + 1) + storms;
        let rules = scenarios.iter().flat_map(Scenario::rules).collect();
        let mut workload = subject.with_rules(&setup, rules, timing, full, self.seed);
        if self.expects_failover() && purpose != Purpose::Failover {
            workload = with_progress_limit(workload);
        }
        workload["duration"] = in_seconds(self.fitting_duration(&scenarios, full));

        if matches!(purpose, Purpose::Explore(_)) {
            // The rate of a lock depends on whether its holder has survived.
            if !subject.client(&setup).holds_locks() {
                workload["expect"]["recovers_between_rules"] = true.into();
            }
            workload = self.observing_requests(workload, &setup);
        }
        Job { scenarios, full_duration: Some(full), ..self.with_setup(setup, purpose, workload) }
    }

    /// Returns a duration that leaves time for a last recovery, even after a slow start. A run that
    /// the end of the search interrupts would lose all its scenarios.
    fn fitting_duration(&self, scenarios: &[Scenario], full: Duration) -> Duration {
        let timing = &self.state.timing;
        let left = Duration::try_from_secs_f64(self.left - timing.start).unwrap_or_default();
        let duration = full.min(left.saturating_sub(timing.t(1.0)));
        let longest = scenarios.iter().map(Scenario::length_max).max().unwrap_or_default();
        duration.max(longest + Duration::from_secs(2))
    }

    pub(super) fn of_workload(&self, purpose: Purpose, workload: Value) -> Job {
        let is_set = |key: &str| !self.subject.overrides["expect"][key].is_null();
        Job {
            number: self.number,
            purpose,
            setup: Setup::default(),
            scenarios: Vec::new(),
            requires_recovery: is_set("recovers_within") || is_set("recovers_to"),
            requires_progress: is_set("progress"),
            expects_failover: has_progress_limit(&workload) && !is_set("progress"),
            repeats_stall: false,
            usual_wait: self.subject.usual_wait(&self.state.timing),
            full_duration: None,
            snapshots: self.subject.snapshots().cloned(),
            workload,
        }
    }

    /// Returns a job for a workload that was written for this setup.
    fn with_setup(&self, setup: Setup, purpose: Purpose, workload: Value) -> Job {
        let job = self.of_workload(purpose, self.supported(workload, &setup));
        Job { setup, ..job }
    }

    /// Removes the operations that the client has refused.
    fn supported(&self, mut workload: Value, setup: &Setup) -> Value {
        if let Some(Value::Object(mix)) = workload.pointer_mut("/workload/mix") {
            let client = &self.subject.client(setup).name;
            mix.retain(|name, _| !self.state.unsupported.contains(&(name.clone(), client.clone())));
        }
        workload
    }

    /// Whether the search may require a healthy majority to serve. It may not if the user has set
    /// `progress`, or if the system has `recover`, which says that a majority is not always enough.
    fn expects_failover(&self) -> bool {
        self.state.timing.ever_fails_over()
            && !self.state.timing.shortens_waits
            && !self.subject.has_operator()
            && self.subject.overrides["expect"]["progress"].is_null()
    }
}
