//! The progress of many runs: one line that is rewritten on a terminal, plain lines elsewhere.

use std::time::{Duration, Instant};

use faultline_base::console::{err, progress_bar};
use faultline_base::sanitize;
use indicatif::ProgressBar;

/// The pause between plain lines about a campaign.
const CAMPAIGN_PAUSE: Duration = Duration::from_secs(30);

/// Shows the progress of a campaign on standard error.
pub struct CampaignProgress {
    bar: Option<ProgressBar>,
    started: Instant,
    /// How many trials there are, if that is known.
    trials: Option<u64>,
    /// When no more trials start.
    end: Option<Instant>,
    /// When the last plain line was printed. The first one comes at once.
    printed: Option<Instant>,
}

impl CampaignProgress {
    pub fn new(trials: Option<u64>, end: Option<Instant>) -> Self {
        let now = Instant::now();
        let bar = progress_bar();
        if let Some(bar) = &bar {
            bar.enable_steady_tick(Duration::from_millis(250));
        }
        Self { bar, started: now, trials, end, printed: None }
    }

    /// Shows how many trials have ended, and a text about them.
    pub fn update(&mut self, ended: u64, text: &str) {
        let now = Instant::now();
        let of = self.trials.map_or_else(String::new, |trials| format!(" of {trials}"));
        let left = self.left(ended, now).map_or_else(String::new, |left| {
            let left = humantime::format_duration(Duration::from_secs(left.as_secs()));
            format!("; {left} left")
        });
        let line = sanitize::line(&format!("{ended}{of} runs, {text}{left}"));
        if let Some(bar) = &self.bar {
            bar.set_message(line);
        } else if self.printed.is_none_or(|printed| now - printed >= CAMPAIGN_PAUSE) {
            self.printed = Some(now);
            err!("{line}");
        }
    }

    /// Estimates the time left from the pace so far.
    fn left(&self, ended: u64, now: Instant) -> Option<Duration> {
        let each = (now - self.started).checked_div(u32::try_from(ended).ok()?)?;
        let trials = self.trials.map(|trials| trials.saturating_sub(ended));
        let work = trials.map(|trials| each.saturating_mul(trials.try_into().unwrap_or(u32::MAX)));
        let time = self.end.map(|end| end.saturating_duration_since(now));
        work.into_iter().chain(time).min()
    }

    /// Prints a line above the progress.
    pub fn above(&self, print: impl FnOnce()) {
        match &self.bar {
            Some(bar) => bar.suspend(print),
            None => print(),
        }
    }
}

impl Drop for CampaignProgress {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_left_is_the_shorter_of_work_and_limit() {
        let started = Instant::now();
        let second = |count| started + Duration::from_secs(count);
        let left = |trials, end| {
            let progress = CampaignProgress { bar: None, started, trials, end, printed: None };
            progress.left(10, second(20)).map(|left| left.as_secs())
        };
        assert_eq!(left(Some(40), None), Some(60));
        assert_eq!(left(Some(40), Some(second(50))), Some(30));
        assert_eq!(left(None, Some(second(10))), Some(0));
        assert_eq!(left(None, None), None);
    }
}
