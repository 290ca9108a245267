//! Tries mutants until the time is over.

use std::time::{Duration, Instant};

use rayon::prelude::*;

use super::budget::Budget;
use super::kind::Mutation;
use super::score::{Noticed, Scores};

/// How many mutants of each kind are injected into a history.
pub(super) const MUTANTS: usize = 100;

/// The mutants of one kind.
pub(super) struct Series<'a> {
    kind: Mutation,
    /// Makes and checks the next mutant: whether it was detected, or nothing if it changes nothing.
    mutants: Box<dyn Iterator<Item = Option<bool>> + Send + 'a>,
    score: Noticed,
    spent: Duration,
    is_complete: bool,
}

impl<'a> Series<'a> {
    /// `prepare` finds the places of the mutants. It is called only if there is time for it.
    pub(super) fn new<I: Iterator<Item = Option<bool>> + Send + 'a>(
        kind: impl Into<Mutation>,
        prepare: impl FnOnce() -> I + Send + 'a,
    ) -> Self {
        Self {
            kind: kind.into(),
            mutants: Box::new(std::iter::once_with(prepare).flatten()),
            score: Noticed::default(),
            spent: Duration::ZERO,
            is_complete: false,
        }
    }

    /// Tries mutants until all that were tried have taken `time_slice`.
    fn advance(&mut self, time_slice: Duration, budget: &Budget) {
        while !self.is_complete && self.spent < time_slice && !budget.is_over() {
            let begun = Instant::now();
            match self.mutants.next() {
                // The clock may have ended its check, so its result says nothing.
                _ if budget.is_over() => {}
                Some(Some(is_detected)) => {
                    self.score = self.score + Noticed { noticed: is_detected.into(), told: 1 };
                }
                Some(None) => {}
                None => self.is_complete = true,
            }
            self.spent += begun.elapsed();
        }
    }
}

/// Tries the mutants of all kinds. The kinds take turns, so that each gets its share of the time.
pub(super) fn score(mut all: Vec<Series<'_>>, budget: &Budget) -> Scores {
    let mut time_slice = Duration::from_millis(1);
    while all.iter().any(|series| !series.is_complete) && !budget.is_over() {
        all.par_iter_mut().for_each(|series| series.advance(time_slice, budget));
        time_slice = time_slice.saturating_add(time_slice / 2);
    }
    let tried = all.iter().filter(|series| series.score.told > 0);
    let incomplete = all.iter().filter(|series| !series.is_complete);
    Scores {
        by_kind: tried.map(|series| (series.kind, series.score)).collect(),
        incomplete: incomplete.map(|series| series.kind).collect(),
        operations: None,
    }
}

#[cfg(test)]
mod tests {
    use checker_algorithms::linearizability::Limits;

    use super::super::Anomaly;
    use super::*;

    fn budget(milliseconds: u64) -> Budget {
        Budget::full(&Limits::default().with_time(Duration::from_millis(milliseconds)))
    }

    #[test]
    fn endless_series_ends_with_the_time() {
        let endless = Series::new(Anomaly::LostWrite, || std::iter::repeat(Some(true)));
        assert_eq!(score(vec![endless], &budget(5)).incomplete, [Anomaly::LostWrite.into()]);
    }

    #[test]
    fn mutant_whose_check_the_clock_ended_is_not_counted() {
        let budget = budget(5);
        let slow = || {
            std::thread::sleep(budget.left());
            Some(false)
        };
        let scores =
            score(vec![Series::new(Anomaly::LostWrite, || std::iter::once_with(slow))], &budget);
        assert!(scores.by_kind.is_empty());
        assert_eq!(scores.incomplete, [Anomaly::LostWrite.into()]);
    }

    #[test]
    fn mutants_that_change_nothing_are_not_counted() {
        let series =
            Series::new(Anomaly::LostWrite, || [Some(true), None, Some(false)].into_iter());
        let scores = score(vec![series], &budget(600_000));
        assert_eq!(scores.by_kind[&Anomaly::LostWrite.into()], Noticed { noticed: 1, told: 2 });
        assert_eq!(scores.incomplete, []);
    }
}
