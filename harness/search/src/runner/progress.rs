//! The progress of many runs: one line that is rewritten on a terminal, plain lines elsewhere.

use std::time::{Duration, Instant};

use faultline_base::console::{err, progress_bar};
use faultline_base::sanitize;
use indicatif::ProgressBar;

/// The pause between plain lines.
const PAUSE: Duration = Duration::from_secs(30);

/// Shows the progress on standard error.
pub(crate) struct Progress {
    /// The number of runs that have ended.
    pub(crate) ended: u64,
    pub(crate) is_shown: bool,
    bar: Option<ProgressBar>,
    started: Instant,
    /// The number of runs, if it is known.
    total: Option<u64>,
    /// When no more runs start.
    end: Option<Instant>,
    /// When the last plain line was printed. The first one comes at once.
    printed: Option<Instant>,
}

impl Progress {
    pub(crate) fn new(is_shown: bool, total: Option<u64>, end: Option<Instant>) -> Self {
        let bar = if is_shown { progress_bar() } else { None };
        if let Some(bar) = &bar {
            bar.enable_steady_tick(Duration::from_millis(250));
        }
        Self { ended: 0, is_shown, bar, started: Instant::now(), total, end, printed: None }
    }

    /// Shows how many runs have ended, and a text about them.
    pub(crate) fn show(&mut self, text: &str) {
        let now = Instant::now();
        let of = self.total.map_or_else(String::new, |total| format!(" of {total}"));
        let left = self.left(now).map_or_else(String::new, |left| {
            let left = humantime::format_duration(Duration::from_secs(left.as_secs()));
            format!("; {left} left")
        });
        let line = sanitize::line(&format!("{}{of} runs, {text}{left}", self.ended));
        if let Some(bar) = &self.bar {
            bar.set_message(line);
        } else if self.is_shown && self.printed.is_none_or(|printed| now - printed >= PAUSE) {
            self.printed = Some(now);
            err!("{line}");
        }
    }

    /// Shows a text on a terminal, and nothing elsewhere.
    pub(crate) fn show_on_terminal(&self, text: &str) {
        if let Some(bar) = &self.bar {
            bar.set_message(sanitize::line(&text));
        }
    }

    /// Estimates the time left from the pace so far.
    fn left(&self, now: Instant) -> Option<Duration> {
        let each = (now - self.started).checked_div(u32::try_from(self.ended).ok()?)?;
        let total = self.total.map(|total| total.saturating_sub(self.ended));
        let work = total.map(|total| each.saturating_mul(total.try_into().unwrap_or(u32::MAX)));
        let time = self.end.map(|end| end.saturating_duration_since(now));
        work.into_iter().chain(time).min()
    }

    /// Prints a line above the progress.
    pub(crate) fn above(&self, print: impl FnOnce()) {
        match &self.bar {
            Some(bar) => bar.suspend(print),
            None => print(),
        }
    }

    /// Removes the progress from the screen, as dropping it does.
    pub(crate) fn clear(&mut self) {
        self.bar = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_left_is_the_shorter_of_work_and_limit() {
        let started = Instant::now();
        let second = |count| started + Duration::from_secs(count);
        let left = |total, end| {
            let progress = Progress { ended: 10, started, ..Progress::new(false, total, end) };
            progress.left(second(20)).map(|left| left.as_secs())
        };
        assert_eq!(left(Some(40), None), Some(60));
        assert_eq!(left(Some(40), Some(second(50))), Some(30));
        assert_eq!(left(None, Some(second(10))), Some(0));
        assert_eq!(left(None, None), None);
    }
}
