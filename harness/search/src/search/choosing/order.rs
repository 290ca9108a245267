//! The order in which a search plays its scenarios.
//!
//! A storm and each cheap family have a turn first. After that, storms get a third of the clusters,
//! the cheap families half, and the other families the rest. Within a [`Share`], the families take
//! turns with one cluster each. Within a family, the scenarios follow their rank. None is repeated
//! before the others of its share have been played.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::search::job::Jobs;
use crate::search::scenarios::scenario::{Family, Rank, Scenario};
use crate::search::state::Spent;
use crate::search::state::record::Purpose;

/// These need nothing that a search learns, so their first turns come even before that.
const OPENING: [Family; 3] = [Family::Storm, Family::NewCluster, Family::Disk];
/// The families that come first, in the order of their turns.
const CHEAP: [Family; 6] = [
    Family::NewCluster,
    Family::Disk,
    Family::CrashPoint,
    Family::Hook,
    Family::CatchUp,
    Family::CrashStorm,
];
/// The other families of the catalog. Bad links come first, because no cheap family has any.
const OTHERS: [Family; 7] = [
    Family::Network,
    Family::Hold,
    Family::Rest,
    Family::Crash,
    Family::Commit,
    Family::Repair,
    Family::Response,
];
/// The most scenarios of one cluster. More would fill the logs of its nodes.
const SCENARIOS_MAX: usize = 20;
/// The fraction of the remaining time that the scenarios of one cluster may fill.
const TIME_LEFT_FRACTION: f64 = 0.7;
/// The scenarios of a cluster take this fraction of the search, so that a short one has many turns.
const LIFE_FRACTION: f64 = 1.0 / 12.0;
/// They take at most so many seconds, because a violation is seen only when its run ends.
const LIFE_SECONDS_MAX: f64 = 30.0;
/// But they take at least so many times as long as the start and the final checks.
const LIFE_OVERHEADS_MIN: f64 = 2.0;

/// A scenario of this shard, with its random place among those of equal rank.
pub(crate) type Shuffled = (Scenario, u64);

pub(crate) struct Chooser<'a> {
    pub(crate) jobs: &'a Jobs<'a>,
    pub(crate) catalog: &'a [Shuffled],
}

/// Families that have a fixed part of the clusters together.
struct Share {
    /// In the order of their turns.
    families: Vec<Family>,
    /// How many clusters they get, relative to the other shares.
    parts: f64,
    /// Whether each of them has a turn before the other shares begin.
    comes_first: bool,
}

impl Chooser<'_> {
    /// Returns scenarios that share a cluster, if there is time for one.
    pub(crate) fn choose(&self) -> Option<Vec<Scenario>> {
        let open = self.open_scenarios();
        let mut shares = self.shares();
        shares.sort_by(|a, b| self.progress(a, &open).total_cmp(&self.progress(b, &open)));

        for mut share in shares {
            share.families.retain(|family| self.seconds_each(*family) <= self.jobs.left);
            share.families.sort_by_key(|it| (self.rounds(*it, &open), self.clusters(*it)));
            let mut turns = share.families.into_iter().map(|it| self.scenarios(it, &open));
            if let Some(mut scenarios) = turns.find(|scenarios| !scenarios.is_empty()) {
                scenarios.sort_by_key(|scenario| scenario.is_last);
                return Some(scenarios);
            }
        }
        None
    }

    /// Whether some scenarios are the first turn of a family that opens the search.
    pub(crate) fn is_opening(&self, scenarios: &[Scenario]) -> bool {
        let family = scenarios[0].family;
        OPENING.contains(&family) && self.clusters(family) == 0
    }

    /// The search of a library begins with its lost commits, which have a share of their own. If
    /// its store is a built-in system, no other scenario is cheap.
    fn shares(&self) -> Vec<Share> {
        let subject = self.jobs.subject;
        let setup = subject.default_setup();
        let commits = |parts| Share { families: vec![Family::Commit], parts, comes_first: true };
        let cheap = Share { families: CHEAP.into(), parts: 3.0, comes_first: true };
        let mut shares = if subject.has_built_in_store {
            vec![commits(6.0)]
        } else if subject.clients.iter().any(|client| subject.tests_library(&setup, client)) {
            vec![commits(3.0), cheap]
        } else {
            vec![cheap]
        };

        let mut others = [&OTHERS[..], &CHEAP].concat();
        others.retain(|family| shares.iter().all(|share| !share.families.contains(family)));
        shares.push(Share { families: others, parts: 1.0, comes_first: false });

        // As in a gate, overlapping faults matter most where a majority can do without a node.
        let is_replicated = !subject.has_built_in_store && subject.sizes[0].1.voters().len() > 2;
        let parts = if is_replicated { 2.0 } else { 1.0 };
        let storms = Share { families: vec![Family::Storm], parts, comes_first: is_replicated };
        shares.insert(if is_replicated { 0 } else { shares.len() }, storms);
        shares
    }

    /// Returns how many clusters a share will have had after its next one, relative to its parts.
    /// They are halved once all of its scenarios have been played. The lowest is next.
    fn progress(&self, share: &Share, open: &Open<'_>) -> f64 {
        let awaits_turn =
            |family: &Family| open.contains_key(family) && self.clusters(*family) == 0;
        if share.comes_first && share.families.iter().any(awaits_turn) {
            return 0.0;
        }
        let clusters = 1 + share.families.iter().map(|family| self.clusters(*family)).sum::<u64>();
        // With another seed, a storm has other faults.
        let is_new = |family: &Family| *family == Family::Storm || self.rounds(*family, open) == 0;
        let has_new_scenario = share.families.iter().any(is_new);
        let parts = if has_new_scenario { share.parts } else { share.parts / 2.0 };
        clusters as f64 / parts
    }

    /// Returns the scenarios that can start now. Those that may only repeat a finding come last in
    /// their round, and no later: a finding that needs just a kill would put off most scenarios.
    fn open_scenarios(&self) -> Open<'_> {
        let findings = &self.jobs.state.findings;
        let mut all = Vec::from_iter(self.catalog.iter().filter(|(it, _)| self.is_available(it)));
        all.sort_by_key(|(it, place)| {
            let Rank { is_postponed, round, frequency } = it.rank;
            let may_repeat = findings.is_triggered_by(&it.needs);
            (self.tries(it), is_postponed, round, may_repeat, frequency, *place)
        });

        let mut open = Open::new();
        for (scenario, _) in all {
            open.entry(scenario.family).or_default().push(scenario);
        }
        open
    }

    /// Returns how often each open scenario of a family has been tried, at least.
    fn rounds(&self, family: Family, open: &Open<'_>) -> u64 {
        open.get(&family).map_or(u64::MAX, |scenarios| self.tries(scenarios[0]))
    }

    /// Returns how many turns a family has had.
    fn clusters(&self, family: Family) -> u64 {
        let purpose = Purpose::Explore(family);
        let running = self.jobs.running.iter().filter(|job| job.purpose == purpose).count();
        self.jobs.state.spent(purpose).runs + running as u64
    }

    /// Returns the next scenarios of a family that can share a cluster, and fit into its life.
    fn scenarios(&self, family: Family, open: &Open<'_>) -> Vec<Scenario> {
        let each = self.seconds_each(family);
        // A run that the end interrupts loses all its scenarios, so the last ones keep a margin.
        let seconds_max = TIME_LEFT_FRACTION * self.jobs.left;
        let fitting = ((self.life() + each / 2.0).min(seconds_max) / each) as usize;
        let count = if family.runs_alone() { 1 } else { fitting.clamp(1, SCENARIOS_MAX) };

        let round = self.rounds(family, open);
        let of_round = open.get(&family).into_iter().flatten().filter(|it| self.tries(it) == round);
        let mut scenarios = sharing_cluster(of_round.map(|scenario| (*scenario).clone()), count);
        // The recovery from a storm and its ending take about as long as the storm itself.
        let storm = Duration::try_from_secs_f64(self.life().min(seconds_max) / 2.0);
        scenarios.iter_mut().for_each(|it| it.storm.lengthen(storm.clone().unwrap_or_default()));
        scenarios
    }

    /// Returns the seconds that the scenarios of one cluster should take.
    fn life(&self) -> f64 {
        let state = self.jobs.state;
        let wanted = (LIFE_FRACTION * self.jobs.time.as_secs_f64()).min(LIFE_SECONDS_MAX);
        wanted.max(LIFE_OVERHEADS_MIN * state.overhead.unwrap_or_default().max(state.timing.start))
    }

    /// Whether a scenario can start now.
    fn is_available(&self, scenario: &Scenario) -> bool {
        let state = self.jobs.state;
        let can_be_timed = scenario.needs_no_timing() || self.jobs.knows_timing();
        let is_given_up = scenario.requirements().choices().any(|it| state.has_given_up(&it));
        let ends_in_time =
            scenario.storm.is_empty() || scenario.length_max().as_secs_f64() <= self.jobs.left;
        can_be_timed && !is_given_up && ends_in_time && !self.jobs.is_running(scenario)
    }

    fn tries(&self, scenario: &Scenario) -> u64 {
        self.jobs.state.scenarios.get(&scenario.name).map_or(0, |plays| plays.tries)
    }

    /// Estimates how long a scenario of a family takes: at first as long as those of the others.
    /// Storms do not count, because their length is chosen.
    fn seconds_each(&self, family: Family) -> f64 {
        let state = self.jobs.state;
        let is_storm = |purpose: &Purpose| matches!(purpose, Purpose::Explore(it) if it.is_storm());
        let others = state.spent.iter().filter(|(purpose, _)| !is_storm(purpose));
        let all = Vec::from_iter(others.map(|(_, spent)| *spent));
        let of_all = mean_seconds(state.timing.scenario_seconds(), &all);
        mean_seconds(of_all, &[state.spent(Purpose::Explore(family))])
    }
}

/// The scenarios of each family that can start now, in the order in which they are played.
type Open<'a> = BTreeMap<Family, Vec<&'a Scenario>>;

/// Takes the first scenario, and then those that can share its cluster, up to `count` in all.
fn sharing_cluster(candidates: impl Iterator<Item = Scenario>, count: usize) -> Vec<Scenario> {
    let mut chosen = Vec::new();
    for candidate in candidates {
        if chosen.iter().all(|other| candidate.can_share_cluster(other)) {
            chosen.push(candidate);
        }
        if chosen.len() == count {
            break;
        }
    }
    chosen
}

/// Returns the mean length of some scenarios. The guess counts as one more, so it matters less as
/// measurements come in.
fn mean_seconds(guess: f64, spent: &[Spent]) -> f64 {
    let seconds: f64 = spent.iter().map(|it| it.scenario_seconds).sum();
    let scenarios: u64 = spent.iter().map(|it| it.scenarios).sum();
    (guess + seconds) / (1 + scenarios) as f64
}
