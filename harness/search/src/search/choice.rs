//! Chooses what to explore next: a family, its most novel scenarios, and a cluster for them.

use std::collections::{BTreeMap, BTreeSet};

use checker::sort::SharedSort;
use faultline_base::random::stream;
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

/// A scenario of this shard, with its random place among those of equal priority.
pub(super) type Shuffled = (Scenario, u64);

pub(super) struct Chooser<'a> {
    pub(super) jobs: &'a Jobs<'a>,
    pub(super) catalog: &'a [Shuffled],
    pub(super) pool: &'a Pool,
}

impl Chooser<'_> {
    /// Returns scenarios that share a cluster, if there is time for one.
    pub(super) fn choose(&self) -> Option<(Setup, Vec<Scenario>)> {
        let left = self.jobs.left;
        let mut families: BTreeMap<Family, Vec<&Shuffled>> = BTreeMap::new();
        for entry in self.catalog.iter().filter(|(scenario, _)| self.is_available(scenario)) {
            families.entry(entry.0.family).or_default().push(entry);
        }
        families.extend(self.jobs.knows_timing().then_some((Family::Random, Vec::new())));
        families.retain(|family, _| self.seconds_each(*family) <= left);
        let rank = |(family, open): (Family, Vec<_>)| {
            // The simplest scenarios find the worst bugs, so they have the first turn.
            let turn = (self.attempts(family), self.attempts(family) == 0 && !family.is_simple());
            (turn, self.share_used(family, &open), family, open)
        };
        let mut ranks = Vec::from_iter(families.into_iter().map(rank));
        ranks.shared_sort_by(|a, b| a.0.cmp(&b.0).then(a.1.total_cmp(&b.1)));
        let mut offers = ranks.into_iter().map(|(.., family, open)| self.scenarios(family, open));
        let mut scenarios = offers.find(|scenarios| !scenarios.is_empty())?;
        scenarios.shared_sort_by_key(|scenario| (!scenario.is_first, scenario.is_last));
        Some((self.setup(&scenarios), scenarios))
    }

    fn scenarios(&self, family: Family, open: Vec<&Shuffled>) -> Vec<Scenario> {
        let each = self.seconds_each(family);
        // A run that the end interrupts loses all its scenarios, so the last ones keep a margin.
        let fitting = ((self.life(family) + each / 2.0).min(0.7 * self.jobs.left) / each) as usize;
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
        let (state, purpose) = (self.jobs.state, Purpose::Explore(family));
        let is_served = state.scenarios.values().any(|it| it.family == family && it.complete > 0)
            || self.jobs.running.iter().any(|job| job.purpose == purpose);
        if is_served { ATTEMPTS_MAX } else { state.spent(purpose).runs.min(ATTEMPTS_MAX) }
    }

    /// Returns the seconds of a cluster. Every family should have had its turn after a third of the
    /// search, unless most of that time would go to starts.
    fn life(&self, family: Family) -> f64 {
        let turns = if self.attempts(family) < ATTEMPTS_MAX { 1.0 } else { 2.0 };
        let time = self.jobs.time.as_secs_f64() * (1 + self.jobs.running.len()) as f64;
        let turn = turns * time * family.row().1 / 400.0;
        let start = self.jobs.state.timing.start;
        turn.clamp(5.0 * start, (12.0 * start).max(40.0))
    }

    fn is_available(&self, scenario: &Scenario) -> bool {
        let choices = Vec::from_iter(scenario.requirements().choices());
        let is_given_up = |choice: &String| self.uses(choice).and_then(Uses::failure).is_some();
        // If its cluster never serves, that must be due to its faults.
        (!scenario.is_first || choices.iter().all(|it| self.works(it)))
            && (scenario.needs_no_timing() || self.jobs.knows_timing())
            && !self.jobs.is_running(scenario)
            && !choices.iter().any(is_given_up)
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
        let mean = |guess: f64, spent: &[Spent]| {
            let seconds: f64 = spent.iter().map(|it| it.scenario_seconds).sum();
            (guess + seconds) / (1 + spent.iter().map(|it| it.scenarios).sum::<u64>()) as f64
        };
        let all = Vec::from_iter(state.spent.values().copied());
        let guess = match family {
            Family::Swarm if self.jobs.subject.file.is_some() => 25.0,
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
        let seconds = self.jobs.state.spent(purpose).seconds + running as f64 * self.life(family);
        seconds / family.row().1 * if is_repeat { 2.0 } else { 1.0 }
    }

    /// Takes scenarios that can share a cluster.
    fn most_novel(&self, family: Family, mut open: Vec<&Shuffled>, count: usize) -> Vec<Scenario> {
        let all = self.catalog.iter().map(|(scenario, _)| scenario);
        let mut novelty = Novelty::of(self.jobs.state, all.filter(|it| it.family == family));
        let round = open.iter().map(|(scenario, _)| self.tries(scenario)).min();
        open.retain(|(scenario, _)| Some(self.tries(scenario)) == round);
        let mut chosen = Vec::new();
        while chosen.len() < count {
            let rated = open.iter().map(|(it, place)| (novelty.rate(it), place, it));
            let Some((.., next)) = rated.max_by(|a, b| a.0.total_cmp(&b.0).then(a.1.cmp(b.1)))
            else {
                break;
            };
            open.retain(|(other, _)| other.can_share_cluster(next));
            novelty.add(next, 1);
            chosen.push(next.clone());
        }
        chosen
    }

    /// Chooses the client and the options that these scenarios have seen least. At most one choice
    /// is new, so that it is clear what to avoid if the cluster fails.
    fn setup(&self, scenarios: &[Scenario]) -> Setup {
        let kinds = scenarios.iter().flat_map(|scenario| scenario.needs.kinds());
        let (mut setup, family) =
            (scenarios[0].setup.clone().prepared_for(kinds), scenarios[0].family);
        // The swarms of the reference node draw their own.
        if family == Family::Swarm && self.jobs.subject.file.is_none() {
            return Setup::default();
        }
        let clients = self.clients(family).map(|it| (json!(it.name), it.weight(family))).collect();
        let unweighted =
            |values: &[Value]| values.iter().map(|value| (value.clone(), 1.0)).collect();
        let options = self
            .jobs
            .subject
            .options
            .iter()
            .map(|(key, values)| (key.as_str(), unweighted(values)));
        let fixed: BTreeSet<_> = setup.0.keys().cloned().collect();
        for (key, values) in
            options.chain([(CLIENT, clients)]).filter(|(key, _)| !fixed.contains(*key))
        {
            let value = self.least_used(&setup, &scenarios[0], key, values);
            setup = setup.with(key, value);
        }
        let is_traceable = self.jobs.subject.client(&setup).has_traceable_writes();
        let counts_copies =
            family == Family::Disk && is_traceable && self.jobs.state.copies > Some(0);
        if counts_copies { setup.with("expect.copies", 0) } else { setup }
    }

    /// Returns the clients that suit a family. Most attempts to take a lock fail even in a healthy
    /// cluster, so a wait for acknowledged writes would mistake contention for an outage.
    fn clients(&self, family: Family) -> impl Iterator<Item = &Client> {
        let all = &self.jobs.subject.clients;
        let allows_locks =
            matches!(family, Family::Crash | Family::Swarm) || all.iter().all(Client::holds_locks);
        all.iter().filter(move |client| allows_locks || !client.holds_locks())
    }

    fn least_used(
        &self,
        setup: &Setup,
        first: &Scenario,
        key: &str,
        mut values: Vec<(Value, f64)>,
    ) -> Value {
        let default = values[0].0.clone();
        let may_be_new = !first.is_first && setup.choices().all(|choice| self.works(&choice));
        let use_of = |(value, weight): &(Value, f64)| {
            let running = self.jobs.running.iter().filter(|it| it.setup.0.get(key) == Some(value));
            let running = running.count() as u64;
            let Some(uses) = self.uses(&choice(key, value)) else {
                return (may_be_new && running == 0).then_some(1.0 / weight);
            };
            let (all, here) =
                (uses.runs.values().sum::<u64>(), uses.runs.get(&Purpose::Explore(first.family)));
            // Runs without a verdict count twice.
            let count =
                1 + (running + 2 * all - uses.checked) / 4 + here.copied().unwrap_or_default();
            (uses.failure().is_none() && (may_be_new || uses.works))
                .then_some(count as f64 / weight)
        };
        stream(self.jobs.seed, key).shuffle(&mut values);
        let used = values.iter().filter_map(|entry| Some((use_of(entry)?, &entry.0)));
        used.min_by(|a, b| a.0.total_cmp(&b.0)).map_or(default, |(_, value)| value.clone())
    }
}
