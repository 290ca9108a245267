//! Checks a run while it goes on (`--fail-fast`). The recorder passes every event to the online
//! checker, which has its own thread. Traces of nodes, and whatever else is not evaluated at every
//! event, are checked several times a second.
//!
//! The checker never delays the recorder. If the queue of events is full, the checker has fallen
//! behind, gets no more events and says so. A violation stops the run, and the whole run directory
//! is checked as for every run.

use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use checker::history::Event;
use checker::online::{Checker, Followed};
use checker::verdict::CheckReport;
use faultline_base::console::err;
use faultline_base::recorder::Feed;
use faultline_base::sanitize;
use tokio_util::sync::CancellationToken;

/// The capacity of the queue.
const QUEUE_MAX: usize = 65_536;
/// The pause between two checks of everything that is not evaluated at every event.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The online checker of a run.
#[derive(Debug)]
pub(crate) struct Watch {
    thread: JoinHandle<Ended>,
}

/// The result of the online checker.
#[derive(Debug)]
struct Ended {
    /// The check that found the first violation.
    report: Option<CheckReport>,
    followed: Followed,
    /// The error that ended the checker, if any.
    failed: Option<String>,
}

impl Watch {
    /// Starts the checker. It reports the first violation at once, and cancels `stop`.
    pub(crate) fn start(checker: Checker, stop: CancellationToken) -> (Self, Feed) {
        let (feed, events) = Feed::new(QUEUE_MAX);
        let thread = std::thread::spawn(move || watch(checker, &events, &stop));
        (Self { thread }, feed)
    }

    /// Waits until all events are checked. Reports what could not be followed, and returns whether
    /// there was a violation.
    pub(crate) fn finish(self, feed: Feed) -> bool {
        let behind_at = feed.close();
        let ended = self.thread.join().expect("the online checker does not panic");
        if let Some(index) = behind_at {
            err!(
                "faultline: the online checker fell behind at event {index}; the rest is checked \
                 after the run"
            );
        }
        if let Some(reason) = ended.failed {
            err!("faultline: the online checker gave up: {reason}");
        }
        for (key, reason) in &ended.followed.left {
            err!("faultline: {} was not checked online: {reason}", sanitize::line(key));
        }
        ended.report.is_some()
    }
}

/// Runs the checker on its thread. Reports the first violation, and stops the run.
fn watch(mut checker: Checker, events: &Receiver<Event>, stop: &CancellationToken) -> Ended {
    let (report, failed) = match first_violation(&mut checker, events) {
        Ok(report) => (report, None),
        Err(reason) => (None, Some(reason)),
    };
    if let Some(report) = &report {
        let what = report.violations.first().map_or(&report.detail, |first| &first.summary);
        err!("faultline: {}: {}", report.name, sanitize::line(what));
        err!(
            "faultline: stopping at the first violation (--fail-fast): healing, then checking \
             the history so far"
        );
        stop.cancel();
    }
    Ended { report, followed: checker.followed(), failed }
}

/// Checks events until the first violation or the last event.
fn first_violation(
    checker: &mut Checker,
    events: &Receiver<Event>,
) -> Result<Option<CheckReport>, String> {
    let mut last_check = Instant::now();
    loop {
        let is_last = match events.recv_timeout(CHECK_INTERVAL.saturating_sub(last_check.elapsed()))
        {
            Ok(event) => {
                let report = checker.push(&event).map_err(|malformed| malformed.reason)?;
                if report.is_some() {
                    return Ok(report);
                }
                false
            }
            Err(RecvTimeoutError::Timeout) => false,
            Err(RecvTimeoutError::Disconnected) => true,
        };
        if is_last || last_check.elapsed() >= CHECK_INTERVAL {
            let report = checker.look().map_err(|error| error.to_string())?;
            if report.is_some() || is_last {
                return Ok(report);
            }
            last_check = Instant::now();
        }
    }
}

#[cfg(test)]
mod tests {
    use checker::analysis::AnalysisOptions;
    use checker::history::{EventType, Process};
    use checker::models::Model;

    use super::*;

    fn event(index: u64, event_type: EventType, value: u64) -> Event {
        Event {
            index,
            time: index,
            process: Process::Client(0),
            event_type,
            f: "read".into(),
            key: None,
            value: if event_type == EventType::Invoke { ().into() } else { value.into() },
            node: None,
            error: None,
            fault: None,
            stage: None,
        }
    }

    #[test]
    fn violation_stops_the_run_and_full_queue_ends_the_feed() {
        let stop = CancellationToken::new();
        let (watch, mut feed) = Watch::start(
            Checker::new(&[Model::Register], &AnalysisOptions::default()),
            stop.clone(),
        );
        feed.push(event(0, EventType::Invoke, 0));
        feed.push(event(1, EventType::Ok, 7));
        assert!(watch.finish(feed));
        assert!(stop.is_cancelled());

        let (mut feed, events) = Feed::new(1);
        for index in 0..3 {
            feed.push(event(index, EventType::Invoke, 0));
        }
        assert_eq!(feed.close(), Some(1));
        assert_eq!(events.iter().count(), 1, "nothing comes after what was missed");
    }
}
