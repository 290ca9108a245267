//! Random combinations of faults, for the bugs that the catalog has no scenario for.

mod combination;
mod pool;

use faultline_base::random::{Random, stream};

pub(super) use self::pool::Pool;
use super::job::Jobs;
use super::scenario::Scenario;

/// The fewest and the most moves of a new combination.
const MOVES_MIN: u64 = 2;
const MOVES_MAX: u64 = 5;
/// How many combinations are tried for one cluster at most.
const ATTEMPTS_MAX: usize = 100;
/// The chance to vary a combination that reached a new situation.
const VARIED: f64 = 0.4;
/// Only the latest so many of those are varied.
const LATEST: usize = 20;
/// The chance of a combination that may only trigger a known failure again.
const KNOWN: f64 = 0.2;

/// Chooses up to `count` combinations that are available, and can share a cluster.
pub(super) fn scenarios(
    jobs: &Jobs<'_>,
    pool: &Pool,
    count: usize,
    is_available: impl Fn(&Scenario) -> bool,
) -> Vec<Scenario> {
    let mut random = stream(jobs.seed, "combinations");
    let mut chosen = Vec::new();
    for _ in 0..ATTEMPTS_MAX {
        let seeds = seeds(&jobs.state.fruitful, &mut random);
        let Some(next) = combination::scenario(jobs, pool, &seeds) else { continue };
        let is_known =
            jobs.state.findings.groups().iter().any(|it| it.needs.is_subset(&next.needs));
        let fits = is_available(&next) && chosen.iter().all(|it| next.can_share_cluster(it));
        if fits {
            let is_wanted = !is_known || random.chance(KNOWN);
            if is_wanted {
                chosen.push(next);
            }
        }
        if chosen.len() == count {
            break;
        }
    }
    chosen
}

/// Returns new seeds, or those of a fruitful combination with one move replaced or added.
fn seeds(fruitful: &[Vec<u64>], random: &mut Random) -> Vec<u64> {
    let latest = &fruitful[fruitful.len().saturating_sub(LATEST)..];
    if let Some(seeds) = random.pick(latest)
        && random.chance(VARIED)
    {
        return varied(seeds.clone(), random);
    }
    let moves = MOVES_MIN + random.below(MOVES_MAX - MOVES_MIN + 1);
    (0..=moves).map(|_| random.next_u64()).collect()
}

fn varied(mut seeds: Vec<u64>, random: &mut Random) -> Vec<u64> {
    let place = random.below(seeds.len() as u64) as usize;
    let has_room = seeds.len() as u64 <= MOVES_MAX;
    if has_room && random.chance(0.5) {
        seeds.insert(place + 1, random.next_u64());
    } else {
        seeds[place] = random.next_u64();
    }
    seeds
}
