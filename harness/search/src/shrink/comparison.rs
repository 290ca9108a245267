//! Decides with few runs whether a violation comes back as often as before.

/// A much smaller case may show the violation this much more rarely, and must not be kept then.
const MUCH_RARER: f64 = 0.25;
/// The rates that can be told from others with few runs.
const RATE_MIN: f64 = 0.1;
const RATE_MAX: f64 = 0.9;
/// How much more likely one answer must be than the other: each is wrong in about 10 % of cases.
const ODDS: f64 = 9.0;

/// Wald's sequential probability ratio test (1945): does the violation come back at the known rate,
/// or at a quarter of it? A hopeless case is clear after few runs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Comparison {
    /// What a run with the violation adds to the logarithm of the odds, and one without it.
    hit: f64,
    miss: f64,
    log_odds: f64,
}

impl Comparison {
    /// Begins to compare with this rate.
    pub(super) fn with(rate: f64) -> Self {
        let rate = rate.clamp(RATE_MIN, RATE_MAX);
        let rarer = rate * MUCH_RARER;
        Self { hit: (rate / rarer).ln(), miss: ((1.0 - rate) / (1.0 - rarer)).ln(), log_odds: 0.0 }
    }

    /// Adds a run. Returns the answer as soon as it is clear.
    pub(super) fn add(&mut self, has_violation: bool) -> Option<bool> {
        self.log_odds += if has_violation { self.hit } else { self.miss };
        (self.log_odds.abs() >= ODDS.ln()).then(|| self.leaning())
    }

    /// Returns the more likely answer so far.
    pub(super) fn leaning(self) -> bool {
        self.log_odds > 0.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The answer to these runs, and after how many of them it was clear.
    fn decide(rate: f64, runs: &[bool]) -> (Option<bool>, usize) {
        let mut comparison = Comparison::with(rate);
        for (number, run) in (1..).zip(runs) {
            if let Some(answer) = comparison.add(*run) {
                return (Some(answer), number);
            }
        }
        (None, runs.len())
    }

    #[test]
    fn clear_cases_need_two_runs_and_rare_violations_more() {
        assert_eq!(decide(1.0, &[true; 9]), (Some(true), 2));
        assert_eq!(decide(1.0, &[false; 9]), (Some(false), 2));
        assert_eq!(decide(1.0, &[false, true, true, true, true]), (Some(true), 5));
        assert_eq!(decide(0.5, &[false; 9]), (Some(false), 4));
        assert_eq!(decide(0.1, &[false; 9]), (None, 9));
    }
}
