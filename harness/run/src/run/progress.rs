//! The progress of a run: one line that is rewritten on a terminal, plain lines elsewhere.

use std::time::Duration;

use faultline_base::console::{Screen, err, progress_bar};
use faultline_base::sanitize;
use indicatif::ProgressBar;

/// The pause between plain lines if nothing changes. CI ends a job that prints nothing for long.
const PLAIN_PAUSE: Duration = Duration::from_secs(60);

/// The state of a run at a moment.
#[derive(Clone, Debug)]
pub(crate) struct Snapshot {
    /// Time since the run began, as in the history.
    pub elapsed: Duration,
    /// The earliest end of the run, unless it ends with its last rule.
    pub total: Option<Duration>,
    /// The phase of the run.
    pub phase: String,
    /// How far queues are drained, in words.
    pub(crate) draining: Option<String>,
    /// Completed operations so far.
    pub operations: u64,
    /// Operations per second since the last snapshot.
    pub rate: f64,
    pub ok: u64,
    pub fail: u64,
    pub info: u64,
    /// The leader and its term.
    pub leader: Option<String>,
    /// The active faults, in words.
    pub faults: Vec<String>,
}

/// Shows progress on standard error.
pub(crate) struct Progress {
    bar: Option<ProgressBar>,
    /// When the last plain line was printed, and the phase and the faults that it showed.
    last: Option<(Duration, String)>,
}

impl Progress {
    pub(crate) fn new() -> Self {
        Self { bar: progress_bar(), last: None }
    }

    pub(crate) fn update(&mut self, snapshot: &Snapshot) {
        if let Some(bar) = &self.bar {
            // The terminal may have been resized. The spinner takes two columns, and a full last
            // column would wrap.
            let width = Screen::of(&std::io::stderr()).width.saturating_sub(3);
            bar.set_message(fitting(snapshot, width.into()));
            bar.tick();
        } else if self.mark_if_due(snapshot) {
            err!("{}", lines(snapshot)[0]);
        }
    }

    /// Whether to print a plain line: something changed, or enough time has passed. If so, it
    /// remembers the snapshot as printed.
    fn mark_if_due(&mut self, snapshot: &Snapshot) -> bool {
        let state = format!("{} {:?}", snapshot.phase, snapshot.faults);
        let due = self.last.as_ref().is_none_or(|(shown, before)| {
            *before != state || snapshot.elapsed.saturating_sub(*shown) >= PLAIN_PAUSE
        });
        if due {
            self.last = Some((snapshot.elapsed, state));
        }
        due
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

/// Returns the progress in a line of at most `width` columns.
fn fitting(snapshot: &Snapshot, width: usize) -> String {
    let lines = lines(snapshot);
    let fits = |line: &&String| line.chars().count() <= width;
    if let Some(line) = lines.iter().find(fits) {
        return line.clone();
    }
    let shortest = lines.last().map_or("", String::as_str);
    checker::text::shortened(shortest, width)
}

/// Returns the progress in a line: in full, shorter, and as short as possible.
fn lines(snapshot: &Snapshot) -> [String; 3] {
    let Snapshot { elapsed, total, phase, operations, rate, ok, fail, info, leader, .. } = snapshot;
    let elapsed = elapsed.as_secs_f64();
    let total = total.map_or_else(String::new, |total| format!(" of {} s", total.as_secs()));
    let faults = &snapshot.faults;
    let phase = snapshot.draining.as_ref().unwrap_or(phase);
    let leader = leader.as_deref().unwrap_or("no leader");
    let faults = if faults.is_empty() { "no fault".into() } else { faults.join("; ") };
    let outcomes = format!("{ok} ok, {fail} fail, {info} info");
    [
        format!(
            "{elapsed:5.1} s{total}  {phase:<11}  {operations} operations ({rate:.0}/s; {outcomes})  {leader}  {faults}"
        ),
        format!("{elapsed:.1} s{total}  {phase}  {rate:.0}/s, {outcomes}  {leader}  {faults}"),
        format!("{elapsed:.0} s  {rate:.0}/s  {leader}  {faults}"),
    ]
    .map(|text| sanitize::line(&text))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn snapshot() -> Snapshot {
        Snapshot {
            elapsed: Duration::ZERO,
            total: Some(Duration::from_secs(15)),
            phase: "drive".into(),
            draining: None,
            operations: 10,
            rate: 99.6,
            ok: 8,
            fail: 1,
            info: 1,
            leader: Some("leader n2 (term 4)".into()),
            faults: vec![],
        }
    }

    #[test]
    fn line_fits_the_terminal() {
        let now = Snapshot { faults: vec!["isolate leader n2 (term 4)".into()], ..snapshot() };
        let shown = [160, 80, 60, 40].map(|width| fitting(&now, width));
        insta::assert_snapshot!(shown.join("\n"));
        for (line, width) in shown.iter().zip([160, 80, 60, 40]) {
            assert!(line.chars().count() <= width, "{line}");
        }
    }

    #[test]
    fn plain_line_is_printed_after_a_change_or_a_pause() {
        let mut progress = Progress { bar: None, last: None };
        let mut now = snapshot();
        assert!(progress.mark_if_due(&now));
        assert!(!progress.mark_if_due(&now));
        now.faults = vec!["isolate leader n2".into()];
        assert!(progress.mark_if_due(&now));
        now.elapsed = PLAIN_PAUSE / 2;
        assert!(!progress.mark_if_due(&now));
        now.elapsed = PLAIN_PAUSE;
        assert!(progress.mark_if_due(&now));
        assert!(lines(&now)[0].contains(
            "10 operations (100/s; 8 ok, 1 fail, 1 info)  leader n2 (term 4)  isolate leader n2"
        ));
    }
}
