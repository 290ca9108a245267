//! Checks a run while it goes on, for `--fail-fast`, a gate or a search. The recorder passes every
//! event to the online checker, which has its own thread. Traces of nodes, and whatever else is not
//! evaluated at every event, are checked several times a second.
//!
//! The checker never delays the recorder. If the queue of events is full, the checker has fallen
//! behind, gets no more events and says so. The whole run directory is then checked as for every
//! run.

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use checker::analysis::Settings;
use checker::history::{Event, History, Process};
use checker::nemesis::Note;
use checker::online::{Checker, Followed};
use checker::report::CheckReport;
use checker::run_checks::consensus::told_leaders;
use checker::run_checks::{guarantees, invariants, progress};
use checker::verdict::Verdict;
use faultline_base::console::err;
use faultline_base::recorder::Feed;
use faultline_base::sanitize;
use faultline_spec::objects;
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

/// What the first violation does.
#[derive(Debug)]
pub(crate) enum Reaction {
    /// It is reported at once, and this token stops the run.
    Stop(CancellationToken),
    /// It only cancels this token. Invariants and the terms of leaders count too, and so does an
    /// outage in the run of a guarantee.
    Signal(CancellationToken, Option<Box<GuaranteeRun>>),
}

/// What is needed to check the run of a guarantee while it goes on.
#[derive(Debug)]
pub(crate) struct GuaranteeRun {
    pub(crate) directory: PathBuf,
    pub(crate) settings: Settings,
}

/// The lines of the nemesis so far, which have what the nodes have reported about themselves.
#[derive(Default)]
struct Reports<'a> {
    guarantee: Option<&'a GuaranteeRun>,
    /// Whether a wait has expired since the last check.
    has_expired_wait: bool,
    lines: Vec<Event>,
    /// Whether one of them may be a violation that has not been checked.
    has_news: bool,
}

/// The result of the online checker.
#[derive(Debug)]
struct Ended {
    has_stopped_run: bool,
    followed: Followed,
    /// The error that ended the checker, if any.
    failed: Option<String>,
}

impl Watch {
    /// Starts the checker.
    pub(crate) fn start(checker: Checker, reaction: Reaction) -> (Self, Feed) {
        let (feed, events) = Feed::new(QUEUE_MAX);
        let thread = std::thread::spawn(move || watch(checker, &events, &reaction));
        (Self { thread }, feed)
    }

    /// Waits until all events are checked. Reports what could not be followed, and returns whether
    /// a violation has stopped the run.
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
        ended.has_stopped_run
    }
}

impl GuaranteeRun {
    /// Returns the report of an outage that has already exceeded its limit. Only the checker knows
    /// what excuses one, so it reads the run so far.
    fn outage(&self) -> Option<CheckReport> {
        let checks = objects::analyze(&self.directory, &self.settings).ok()?.judgement.checks;
        checks.into_iter().find(|check| {
            let limits_waits = [progress::NAME, guarantees::NAME].contains(&check.name.as_str());
            limits_waits && check.verdict == Verdict::Invalid
        })
    }
}

impl Reports<'_> {
    fn add(&mut self, event: &Event) {
        if event.process == Process::Nemesis {
            self.has_news |= event.f == "leader" || Note::InvariantViolated.is(event);
            self.has_expired_wait |= guarantees::is_expired_wait(event);
            self.lines.push(event.clone());
        }
    }

    fn first_violation(&mut self) -> Option<CheckReport> {
        if std::mem::take(&mut self.has_expired_wait)
            && let Some(outage) = self.guarantee.and_then(GuaranteeRun::outage)
        {
            return Some(outage);
        }
        if !std::mem::take(&mut self.has_news) {
            return None;
        }
        let history = History::pair(self.lines.clone()).ok()?;
        let of_invariants = invariants::check(&history);
        let mut reports = of_invariants.into_iter().chain([told_leaders::check(&history)]);
        reports.find(|report| report.verdict == Verdict::Invalid)
    }
}

/// Runs the checker on its thread, until the first violation.
fn watch(mut checker: Checker, events: &Receiver<Event>, reaction: &Reaction) -> Ended {
    let reports = match reaction {
        Reaction::Stop(_) => None,
        Reaction::Signal(_, run) => {
            Some(Reports { guarantee: run.as_deref(), ..Reports::default() })
        }
    };
    let (report, failed) = match first_violation(&mut checker, reports, events) {
        Ok(report) => (report, None),
        Err(reason) => (None, Some(reason)),
    };
    let mut has_stopped_run = false;
    match (report, reaction) {
        (Some(report), Reaction::Stop(stop)) => {
            announce(&report);
            stop.cancel();
            has_stopped_run = true;
        }
        (Some(_), Reaction::Signal(signal, _)) => signal.cancel(),
        (None, _) => {}
    }
    Ended { has_stopped_run, followed: checker.followed(), failed }
}

fn announce(report: &CheckReport) {
    let what = report.violations.first().map_or(&report.detail, |first| &first.summary);
    err!("faultline: {}: {}", report.name, sanitize::line(what));
    err!(
        "faultline: stopping at the first violation (--fail-fast): healing, then checking the \
         history so far"
    );
}

/// Checks events until the first violation or the last event.
fn first_violation(
    checker: &mut Checker,
    mut reports: Option<Reports<'_>>,
    events: &Receiver<Event>,
) -> Result<Option<CheckReport>, String> {
    let mut last_check = Instant::now();
    loop {
        let is_last = match events.recv_timeout(CHECK_INTERVAL.saturating_sub(last_check.elapsed()))
        {
            Ok(event) => {
                reports.iter_mut().for_each(|reports| reports.add(&event));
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
            let report = report.or_else(|| reports.as_mut()?.first_violation());
            if report.is_some() || is_last {
                return Ok(report);
            }
            last_check = Instant::now();
        }
    }
}

#[cfg(test)]
mod tests {
    use checker::history::EventType;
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
    fn two_leaders_of_one_term_are_signalled_without_stopping_the_run() {
        for (terms, is_violated) in [([1, 2], false), ([1, 1], true)] {
            let signal = CancellationToken::new();
            let checker = Checker::new(&[Model::Register], &Settings::default());
            let (watch, mut feed) = Watch::start(checker, Reaction::Signal(signal.clone(), None));
            for (index, term) in (0..).zip(terms) {
                feed.push(Event {
                    process: Process::Nemesis,
                    f: "leader".into(),
                    value: serde_json::json!({ "term": term }),
                    node: Some(format!("n{index}")),
                    ..event(index, EventType::Info, 0)
                });
            }
            assert!(!watch.finish(feed));
            assert_eq!(signal.is_cancelled(), is_violated);
        }
    }

    #[test]
    fn violation_stops_the_run_and_full_queue_ends_the_feed() {
        let stop = CancellationToken::new();
        let (watch, mut feed) = Watch::start(
            Checker::new(&[Model::Register], &Settings::default()),
            Reaction::Stop(stop.clone()),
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
