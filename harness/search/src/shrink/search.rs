//! Leaves out of a case what the violation does not need.

use std::fmt;

use super::case::Case;
use super::comparison::Comparison;
use super::journal::Journal;

/// So many runs with the violation show how often it reproduces.
const HITS: u32 = 3;

/// How often a violation reproduced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct Rate {
    pub hits: u32,
    pub runs: u32,
}

impl Rate {
    pub(super) fn add(&mut self, has_violation: bool) {
        self.hits += u32::from(has_violation);
        self.runs += 1;
    }

    /// Whether it rests on enough runs, of which there may be `runs_max`.
    pub(crate) fn is_measured(self, runs_max: u32) -> bool {
        self.hits >= HITS || self.runs >= runs_max
    }

    /// Returns the share of runs with the violation.
    pub fn share(self) -> f64 {
        f64::from(self.hits) / f64::from(self.runs.max(1))
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} runs", self.hits, self.runs)
    }
}

/// Runs a case until its rate is measured, at most `runs_max` times.
///
/// `trial` runs it for the n-th time, counted from 0, and says whether the violation came back. It
/// returns None if there is no time for another run.
pub(super) fn measure<E>(
    case: &Case,
    runs_max: u32,
    trial: &mut impl FnMut(&Case, u32) -> Result<Option<bool>, E>,
) -> Result<Rate, E> {
    let mut rate = Rate::default();
    while !rate.is_measured(runs_max) {
        let Some(has_violation) = trial(case, rate.runs)? else { break };
        rate.add(has_violation);
    }
    Ok(rate)
}

/// Returns the smallest case found that shows the violation about as often as `case`, which does so
/// at the given rate. `found` is told of each step. Ends when there is nothing to leave out, or
/// when there is no time for another run. The journal has all attempts.
pub(super) fn shrink<E>(
    case: Case,
    rate: Rate,
    runs_max: u32,
    trial: &mut impl FnMut(&Case, u32) -> Result<Option<bool>, E>,
    journal: &Journal,
    mut found: impl FnMut(&Case),
) -> Result<Case, E> {
    reduce(case, Case::simpler, |best, simpler| {
        journal.begin(best.change_to(simpler));
        let still_there = comes_back(simpler, rate, runs_max, trial)?;
        journal.decide(still_there);
        if still_there == Some(true) {
            found(simpler);
        }
        Ok(still_there)
    })
}

/// Replaces a case by a `simpler` one that `reproduces` the violation, until none does or the
/// answer is None. `faultline shrink` answers with new runs, and a search from its log.
pub(crate) fn reduce<C, Simpler: IntoIterator<Item = C>, E>(
    mut best: C,
    mut simpler: impl FnMut(&C) -> Simpler,
    mut reproduces: impl FnMut(&C, &C) -> Result<Option<bool>, E>,
) -> Result<C, E> {
    loop {
        let (mut place, mut has_improved) = (0, false);
        let mut ahead = simpler(&best).into_iter().skip(place);
        while let Some(candidate) = ahead.next() {
            match reproduces(&best, &candidate)? {
                Some(true) => {
                    (best, has_improved) = (candidate, true);
                    // The next step now stands at the place of this one: there is one item less.
                    ahead = simpler(&best).into_iter().skip(place);
                }
                Some(false) => place += 1,
                None => return Ok(best),
            }
        }
        if !has_improved {
            return Ok(best);
        }
    }
}

/// Whether a case shows the violation at about this rate. None if there was no time to tell.
pub(super) fn comes_back<E>(
    case: &Case,
    rate: Rate,
    runs_max: u32,
    trial: &mut impl FnMut(&Case, u32) -> Result<Option<bool>, E>,
) -> Result<Option<bool>, E> {
    let mut comparison = Comparison::with(rate.share());
    for run in 0..runs_max {
        let Some(has_violation) = trial(case, run)? else { return Ok(None) };
        if let Some(answer) = comparison.add(has_violation) {
            return Ok(Some(answer));
        }
    }
    Ok(Some(comparison.leaning()))
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use super::*;

    const LARGE: &str = "\
name: large
system: { kind: raft, nodes: 5, snapshot_entries: 100 }
clients: { count: 10, rate: 500/s, routing: any }
workload: { kind: register, keys: 8, mix: { read: 5, write: 4, cas: 1 } }
duration: 30s
seed: 4
faults:
  - { at: 2s, for: 2s, all_of: [partition: { shape: halves }] }
  - { at: 7s, for: 2s, all_of: [kill: { node: any }, pause: { node: n1 }] }
  - { at: 12s, for: 4s, all_of: [packets: { loss: 10%, delay: 40ms }] }
  - { at: 17s, for: 2s, all_of: [kill: { node: leader }] }
expect: { recovers_within: 10s }
";

    fn journal() -> Journal {
        Journal::new(crate::runner::Progress::new(false, None, None))
    }

    /// Shrinks the large workload. `shows` says whether the text of a case shows the violation.
    fn shrunk(shows: impl Fn(&str, &Case) -> bool) -> String {
        let case = Case::read(LARGE, None).unwrap();
        let mut trial = |case: &Case, _| Ok::<_, Infallible>(Some(shows(&case.text(), case)));
        let rate = Rate { hits: 3, runs: 3 };
        let Ok(small) = shrink(case, rate, 10, &mut trial, &journal(), |_| {});
        small.text()
    }

    #[test]
    fn only_what_the_violation_needs_is_left() {
        let small = shrunk(|text, case| {
            text.contains("kill") && text.contains("pause") && case.workload.clients.count >= 3
        });
        insta::assert_snapshot!(small, @"
        system: { kind: raft, nodes: 1 }
        clients: { count: 3, rate: 1/s }
        workload: { kind: register, keys: 1 }
        duration: 100ms
        faults:
          - { at: 0s, for: 100ms, all_of: [{ kill: { node: leader } }, { pause: { node: n1 } }] }
        ");
        insta::assert_snapshot!(shrunk(|_, case| case.workload.system.nodes >= 3), @"
        system: { kind: raft, nodes: 3 }
        clients: { count: 1, rate: 1/s }
        workload: { kind: register, keys: 1 }
        duration: 100ms
        faults: none
        ");
    }

    #[test]
    fn one_fault_is_left_even_if_no_other_can_be_left_out_alone() {
        let small = shrunk(|text, case| {
            let rules = case.workload.faults.len();
            rules == 4 || rules == 1 && text.contains("packets")
        });
        assert_eq!(small.matches("all_of").count(), 1, "{small}");
    }

    #[test]
    fn search_ends_when_there_is_no_more_time() {
        let case = Case::read(LARGE, None).unwrap();
        let mut left = 7;
        let mut trial = |_: &Case, _| {
            left -= 1;
            Ok::<_, Infallible>((left >= 0).then_some(true))
        };
        let rate = measure(&case, 10, &mut trial).unwrap();
        assert_eq!(rate, Rate { hits: 3, runs: 3 });
        let Ok(small) = shrink(case, rate, 10, &mut trial, &journal(), |_| {});
        assert!(small.workload.faults.is_empty(), "two steps of two runs: {}", small.text());
    }
}
