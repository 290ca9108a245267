//! Chooses what to explore next: a family, its most novel scenarios, and a cluster for them.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use checker::sort::SharedSort;
use faultline_base::random::stream;
use faultline_spec::workload::REST;
use serde_json::{Value, json};

use super::clients::Client;
use super::job::Jobs;
use super::novelty::Novelty;
use super::random::{self, Pool};
use super::record::Purpose;
use super::scenario::{Family, Scenario};
use super::setup::{CLIENT, Setup, choice};
use super::state::{Spent, Uses};

/// The most scenarios of one cluster. More would fill the logs of its nodes.
const SCENARIOS_MAX: usize = 20;
/// A family comes first until one of its scenarios is complete, or it has had so many clusters.
const ATTEMPTS_MAX: u64 = 2;
/// The fraction of the remaining time that the scenarios of one cluster may fill.
const TIME_LEFT_FRACTION: f64 = 0.7;
/// A family gets one second of a turn for each unit of its weight and so many seconds of search.
const SEARCH_SECONDS_PER_WEIGHT: f64 = 400.0;
/// The bounds on the life of a cluster, in multiples of the time that its start takes.
const LIFE_STARTS_MIN: f64 = 5.0;
const LIFE_STARTS_MAX: f64 = 12.0;
/// The upper bound is at least so many seconds, however quickly a cluster starts.
const ALLOWED_LIFE_SECONDS: f64 = 40.0;
/// The scenarios of a cluster take at least so many times as long as its start and final checks.
/// Those of a broker wait half a minute for redeliveries.
const LIFE_OVERHEADS_MIN: f64 = 2.0;
/// If a library is under test, the faults of its store get only this fraction of their weight.
const STORE_WEIGHT_FACTOR: f64 = 0.25;
/// The first estimate for a swarm on a system from a system file.
const SWARM_SECONDS: f64 = 25.0;
/// So many runs in any family count as much as one in the family that a value is chosen for.
const RUNS_PER_USE: u64 = 4;

/// A scenario of this shard, with its random place among those of equal priority.
pub(super) type Shuffled = (Scenario, u64);

pub(super) struct Chooser<'a> {
    pub(super) jobs: &'a Jobs<'a>,
    pub(super) catalog: &'a [Shuffled],
    pub(super) pool: &'a Pool,
}

/// A family that could have the next cluster.
struct Contender<'a> {
    family: Family,
    /// Its scenarios that can start now.
    open: Vec<&'a Shuffled>,
    /// Its clusters without a complete scenario, up to [`ATTEMPTS_MAX`] ([`Chooser::attempts`]).
    attempts: u64,
    /// The time that it has had, relative to its weight.
    share_used: f64,
}

impl Contender<'_> {
    /// Every family gets its first attempts. After that, the one that is furthest behind is next.
    fn compare_turns(&self, other: &Self) -> Ordering {
        self.attempts
            .cmp(&other.attempts)
            .then(self.yields_first_turn().cmp(&other.yields_first_turn()))
            .then(self.share_used.total_cmp(&other.share_used))
    }

    /// The simplest scenarios find the worst bugs, so they have the first turn.
    fn yields_first_turn(&self) -> bool {
        self.attempts == 0 && !self.family.is_simple()
    }
}

/// A value for a key of a setup, with how often it should be used relative to the others.
struct Weighted {
    value: Value,
    weight: f64,
}

impl Chooser<'_> {
    /// Returns scenarios that share a cluster, if there is time for one.
    pub(super) fn choose(&self) -> Option<(Setup, Vec<Scenario>)> {
        let mut contenders = self.contenders();
        contenders.shared_sort_by(Contender::compare_turns);

        for contender in contenders {
            let mut scenarios = self.scenarios(contender.family, contender.open);
            if !scenarios.is_empty() {
                scenarios.shared_sort_by_key(|scenario| (!scenario.is_first, scenario.is_last));
                return Some((self.setup(&scenarios), scenarios));
            }
        }
        None
    }

    /// Returns the families with a scenario that can start now, and end in time.
    fn contenders(&self) -> Vec<Contender<'_>> {
        let mut families: BTreeMap<Family, Vec<&Shuffled>> = BTreeMap::new();
        for entry @ (scenario, _) in self.catalog {
            if self.is_available(scenario) {
                families.entry(scenario.family).or_default().push(entry);
            }
        }
        // Random combinations are in no catalog. They are generated when it is their turn.
        if self.jobs.knows_timing() {
            families.insert(Family::Random, Vec::new());
        }
        families.retain(|family, _| self.seconds_each(*family) <= self.jobs.left);

        let mut contenders = Vec::new();
        for (family, open) in families {
            let attempts = self.attempts(family);
            let share_used = self.share_used(family, &open);
            contenders.push(Contender { family, open, attempts, share_used });
        }
        contenders
    }

    /// Returns as many scenarios of a family as fit into the life of one cluster.
    fn scenarios(&self, family: Family, open: Vec<&Shuffled>) -> Vec<Scenario> {
        let each = self.seconds_each(family);
        // A run that the end interrupts loses all its scenarios, so the last ones keep a margin.
        let seconds =
            (self.cluster_seconds(family) + each / 2.0).min(TIME_LEFT_FRACTION * self.jobs.left);
        let fitting = (seconds / each) as usize;
        let count = if family.runs_alone() { 1 } else { fitting.clamp(1, SCENARIOS_MAX) };
        match family {
            Family::Random => {
                random::scenarios(self.jobs, self.pool, count, |it| self.is_available(it))
            }
            _ => self.most_novel(family, open, count),
        }
    }

    /// Returns how many clusters a family has had in vain, or the maximum if it needs no more.
    fn attempts(&self, family: Family) -> u64 {
        let state = self.jobs.state;
        let purpose = Purpose::Explore(family);
        let has_completed =
            state.scenarios.values().any(|it| it.family == family && it.complete > 0);
        let is_served = has_completed || self.jobs.running.iter().any(|job| job.purpose == purpose);
        if is_served || self.tests_only_store(family) {
            return ATTEMPTS_MAX;
        }
        state.spent(purpose).runs.min(ATTEMPTS_MAX)
    }

    /// Whether a family injects its faults into a store that is not what the user tests.
    fn tests_only_store(&self, family: Family) -> bool {
        self.jobs.subject.has_built_in_store && !family.loses_responses()
    }

    /// Returns how long a cluster should live. Every family should have had its turn after a third
    /// of the search, unless most of that time would go to starts and final checks.
    fn cluster_seconds(&self, family: Family) -> f64 {
        let turns = if self.attempts(family) < ATTEMPTS_MAX { 1.0 } else { 2.0 };
        let time = self.jobs.time.as_secs_f64() * (1 + self.jobs.running.len()) as f64;
        let turn = turns * time * family.weight() / SEARCH_SECONDS_PER_WEIGHT;
        let start = self.jobs.state.timing.start;
        let longest = (LIFE_STARTS_MAX * start).max(ALLOWED_LIFE_SECONDS);
        let overhead = self.jobs.state.overhead.unwrap_or_default();
        turn.clamp(LIFE_STARTS_MIN * start, longest).max(LIFE_OVERHEADS_MIN * overhead)
    }

    /// Whether a scenario can start now.
    fn is_available(&self, scenario: &Scenario) -> bool {
        let choices = Vec::from_iter(scenario.requirements().choices());
        let is_given_up = |choice: &String| self.uses(choice).and_then(Uses::failure).is_some();
        // If its cluster never serves, that must be due to its faults.
        let has_safe_setup = !scenario.is_first || choices.iter().all(|it| self.works(it));
        let can_be_timed = scenario.needs_no_timing() || self.jobs.knows_timing();
        if !has_safe_setup || !can_be_timed {
            return false;
        }
        !self.jobs.is_running(scenario) && !choices.iter().any(is_given_up)
    }

    fn uses(&self, choice: &str) -> Option<&Uses> {
        self.jobs.state.choices.get(choice)
    }

    fn works(&self, choice: &str) -> bool {
        self.uses(choice).is_some_and(|uses| uses.works)
    }

    fn tries(&self, scenario: &Scenario) -> u64 {
        self.jobs.state.scenarios.get(&scenario.name).map_or(0, |plays| plays.tries)
    }

    /// Estimates how long a scenario of a family takes: at first as long as those of the others.
    fn seconds_each(&self, family: Family) -> f64 {
        let state = self.jobs.state;
        // The guess counts as one more scenario, so it matters less as measurements come in.
        let mean = |guess: f64, spent: &[Spent]| {
            let seconds: f64 = spent.iter().map(|it| it.scenario_seconds).sum();
            (guess + seconds) / (1 + spent.iter().map(|it| it.scenarios).sum::<u64>()) as f64
        };
        let all = Vec::from_iter(state.spent.values().copied());
        let guess = match family {
            Family::Swarm if self.jobs.subject.file.is_some() => SWARM_SECONDS,
            _ => mean(state.timing.scenario_seconds(), &all),
        };
        mean(guess, &[state.spent(Purpose::Explore(family))])
    }

    /// Returns the time that a family has had, relative to its share. Repeats count for more, so
    /// that scenarios that were never played come first. Swarms and races differ every time.
    fn share_used(&self, family: Family, scenarios: &[&Shuffled]) -> f64 {
        let purpose = Purpose::Explore(family);
        let running = self.jobs.running.iter().filter(|job| job.purpose == purpose).count();
        let rounds = scenarios.iter().map(|(scenario, _)| self.tries(scenario)).min();
        let is_repeat = rounds > Some(0) && !matches!(family, Family::Swarm | Family::Message);
        let seconds =
            self.jobs.state.spent(purpose).seconds + running as f64 * self.cluster_seconds(family);
        let penalty = if is_repeat { 2.0 } else { 1.0 };
        if self.tests_only_store(family) {
            // Its next cluster counts too, or it would come first for having had no time yet.
            let seconds = seconds + self.cluster_seconds(family);
            return seconds / (STORE_WEIGHT_FACTOR * family.weight()) * penalty;
        }
        seconds / family.weight() * penalty
    }

    /// Takes scenarios that can share a cluster.
    fn most_novel(&self, family: Family, mut open: Vec<&Shuffled>, count: usize) -> Vec<Scenario> {
        let all = self.catalog.iter().map(|(scenario, _)| scenario);
        let mut novelty = Novelty::of(self.jobs.state, all.filter(|it| it.family == family));

        // No scenario is repeated while another has had fewer tries.
        let round = open.iter().map(|(scenario, _)| self.tries(scenario)).min();
        open.retain(|(scenario, _)| Some(self.tries(scenario)) == round);

        // Each choice makes similar scenarios less novel. The random place breaks ties.
        let mut chosen = Vec::new();
        while chosen.len() < count {
            let rated = open.iter().map(|(it, place)| (novelty.rate(it), place, it));
            let best = rated.max_by(|(rate, place, _), (other_rate, other_place, _)| {
                rate.total_cmp(other_rate).then(place.cmp(other_place))
            });
            let Some((.., next)) = best else { break };
            open.retain(|(other, _)| other.can_share_cluster(next));
            novelty.add(next, 1);
            chosen.push(next.clone());
        }
        chosen
    }

    /// Chooses the client and the options that these scenarios have seen least. At most one choice
    /// is new, so that it is clear what to avoid if the cluster fails.
    fn setup(&self, scenarios: &[Scenario]) -> Setup {
        let subject = self.jobs.subject;
        let first = &scenarios[0];
        // The swarms of the reference node generate their own.
        if first.family == Family::Swarm && subject.file.is_none() {
            return Setup::default();
        }

        // What the scenarios require is fixed, and the rest varies.
        let kinds = scenarios.iter().flat_map(|scenario| scenario.needs.kinds());
        let mut setup = first.setup.clone().prepared_for(kinds);
        let fixed: BTreeSet<_> = setup.0.keys().cloned().collect();
        for (key, values) in self.alternatives(scenarios) {
            if !fixed.contains(key) {
                let value = self.least_used(&setup, first, key, values);
                setup = setup.with(key, value);
            }
        }

        let is_traceable = subject.client(&setup).has_traceable_writes();
        let counts_copies =
            first.family == Family::Disk && is_traceable && self.jobs.state.copies > Some(0);
        if counts_copies { setup.with("expect.copies", 0) } else { setup }
    }

    /// Returns the keys that a setup can vary, with their values: the options, then the client.
    fn alternatives(&self, scenarios: &[Scenario]) -> Vec<(&str, Vec<Weighted>)> {
        let family = scenarios[0].family;
        let mut alternatives = Vec::new();
        let subject = self.jobs.subject;
        for (key, values) in &subject.options {
            // Frequent snapshots hide the bugs of a long log, and a scenario of the catalog may get
            // only one try. Those that need snapshots have the settings already.
            let is_offered = |value: &&Value| {
                family == Family::Random || !subject.is_only_for_snapshots(key, value)
            };
            let values = values.iter().filter(is_offered);
            let values = values.map(|value| Weighted { value: value.clone(), weight: 1.0 });
            alternatives.push((key.as_str(), values.collect()));
        }
        let weighted = |it: &Client| Weighted { value: json!(it.name), weight: it.weight(family) };
        alternatives.push((CLIENT, self.clients(scenarios).map(weighted).collect()));
        alternatives
    }

    /// Returns the clients that suit some scenarios of one family.
    fn clients(&self, scenarios: &[Scenario]) -> impl Iterator<Item = &Client> {
        let needs_rest = scenarios.iter().any(|scenario| scenario.needs.has(REST));
        let all = self.jobs.subject.clients.iter();
        let able = all.filter(move |client| client.can_rest() || !needs_rest);

        // Most attempts to take a lock fail even in a healthy cluster, so a wait for acknowledged
        // writes would mistake contention for an outage.
        let allows_locks = matches!(scenarios[0].family, Family::Crash | Family::Swarm)
            || able.clone().all(Client::holds_locks);
        able.filter(move |client| allows_locks || !client.holds_locks())
    }

    /// Returns the value that was used least for its weight, or the first if none may be chosen.
    fn least_used(
        &self,
        setup: &Setup,
        first: &Scenario,
        key: &str,
        mut values: Vec<Weighted>,
    ) -> Value {
        let default = values[0].value.clone();
        let may_be_new = !first.is_first && setup.choices().all(|choice| self.works(&choice));

        // The seed breaks ties.
        stream(self.jobs.seed, key).shuffle(&mut values);
        let mut allowed = Vec::new();
        for Weighted { value, weight } in values {
            if let Some(count) = self.use_count(first.family, key, &value, may_be_new) {
                allowed.push((count as f64 / weight, value));
            }
        }
        let least = allowed.into_iter().min_by(|(a, _), (b, _)| a.total_cmp(b));
        least.map_or(default, |(_, value)| value)
    }

    /// Counts the uses of a value from 1, mainly those in one family. None if it may not be chosen.
    fn use_count(&self, family: Family, key: &str, value: &Value, may_be_new: bool) -> Option<u64> {
        let running = self.jobs.running.iter().filter(|job| job.setup.0.get(key) == Some(value));
        let running = running.count() as u64;
        let Some(uses) = self.uses(&choice(key, value)) else {
            // One cluster at a time is enough to find out whether it works.
            return if may_be_new && running == 0 { Some(1) } else { None };
        };
        let is_given_up = uses.failure().is_some();
        let is_too_new = !may_be_new && !uses.works;
        if is_given_up || is_too_new {
            return None;
        }

        let all: u64 = uses.runs.values().sum();
        let in_family = uses.runs.get(&Purpose::Explore(family)).copied().unwrap_or_default();
        // Runs without a verdict count twice.
        let anywhere = running + 2 * all - uses.checked;
        Some(1 + anywhere / RUNS_PER_USE + in_family)
    }
}
