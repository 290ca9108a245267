//! Random combinations of faults, for the bugs that the catalog has no scenario for.

mod combination;
mod pool;

use faultline_base::random::{Random, stream};

pub(super) use self::pool::Pool;
use super::job::Jobs;
use super::scenario::Scenario;

/// The fewest and the most moves of a new combination.
const MOVES: (u64, u64) = (2, 5);
/// How many combinations are drawn for one cluster at most.
const DRAWS_MAX: usize = 100;
/// The share that varies one of the latest so many combinations that reached a new situation.
const VARIED: (f64, usize) = (0.4, 20);
/// The chance of a combination that may only trigger a known failure again.
const KNOWN: f64 = 0.2;

/// Draws up to `count` combinations that are available, and can share a cluster.
pub(super) fn scenarios(
    jobs: &Jobs<'_>,
    pool: &Pool,
    count: usize,
    is_available: impl Fn(&Scenario) -> bool,
) -> Vec<Scenario> {
    let (mut random, mut chosen) = (stream(jobs.seed, "combinations"), Vec::new());
    for _ in 0..DRAWS_MAX {
        let seeds = seeds(&jobs.state.fruitful, &mut random);
        let Some(next) = combination::scenario(jobs, pool, &seeds) else { continue };
        let is_known =
            jobs.state.findings.groups().iter().any(|it| it.needs.is_subset(&next.needs));
        if is_available(&next)
            && chosen.iter().all(|it| next.can_share_cluster(it))
            && (!is_known || random.chance(KNOWN))
        {
            chosen.push(next);
        }
        if chosen.len() == count {
            break;
        }
    }
    chosen
}

/// Returns new seeds, or those of a fruitful combination with one move replaced or added.
fn seeds(fruitful: &[Vec<u64>], random: &mut Random) -> Vec<u64> {
    let latest = &fruitful[fruitful.len().saturating_sub(VARIED.1)..];
    let Some(mut seeds) = random.pick(latest).filter(|_| random.chance(VARIED.0)).cloned() else {
        let moves = MOVES.0 + random.below(MOVES.1 - MOVES.0 + 1);
        return (0..=moves).map(|_| random.next_u64()).collect();
    };
    let place = random.below(seeds.len() as u64) as usize;
    match seeds.len() as u64 <= MOVES.1 && random.chance(0.5) {
        true => seeds.insert(place + 1, random.next_u64()),
        false => seeds[place] = random.next_u64(),
    }
    seeds
}
