//! Decides with few runs whether a violation reproduces as often as before.

use super::rate::Rate;

/// A much smaller case may show the violation this much more rarely, and must not be kept then.
const MUCH_RARER: f64 = 0.25;
/// The rates that can be distinguished from others with few runs.
const RATE_MIN: f64 = 0.1;
const RATE_MAX: f64 = 0.9;
/// How much more likely one hypothesis must be than the other: each is wrong in about 10 % of
/// cases.
const ODDS: f64 = 9.0;

/// Says whether a case with these `runs` shows the violation about as often as `before`, once that
/// is clear, or after `runs_max`.
///
/// This is Wald's sequential probability ratio test (1945): does the violation reproduce at the
/// known rate, or at a quarter of it? A hopeless case is clear after few runs.
pub(super) fn reproduces_as_often(runs: Rate, before: Rate, runs_max: u32) -> Option<bool> {
    let rate = before.fraction().clamp(RATE_MIN, RATE_MAX);
    let rarer = rate * MUCH_RARER;

    // Each hit speaks for the known rate, and each miss for the rarer one.
    let hit = (rate / rarer).ln();
    let miss = ((1.0 - rate) / (1.0 - rarer)).ln();
    let log_odds = f64::from(runs.hits) * hit + f64::from(runs.runs - runs.hits) * miss;

    let is_clear = log_odds.abs() >= ODDS.ln();
    if is_clear || runs.runs >= runs_max { Some(log_odds > 0.0) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clear_cases_need_two_runs_and_rare_violations_more() {
        let responses = |percent: u32, runs: &[(u32, u32)]| {
            let before = Rate { hits: percent, runs: 100 };
            let response =
                |&(hits, runs): &(u32, u32)| reproduces_as_often(Rate { hits, runs }, before, 10);
            Vec::from_iter(runs.iter().map(response))
        };
        assert_eq!(responses(100, &[(1, 1), (2, 2), (0, 2)]), [None, Some(true), Some(false)]);
        assert_eq!(responses(100, &[(3, 4), (4, 5)]), [None, Some(true)]);
        assert_eq!(responses(50, &[(0, 3), (0, 4)]), [None, Some(false)]);
        assert_eq!(responses(10, &[(0, 9), (0, 10)]), [None, Some(false)]);
    }
}
