//! Carries out the schedule in time: one task for each occurrence of a rule waits for the start
//! conditions of its steps, then sends the commands that begin and end its faults.
//!
//! It does nothing to the system itself. The fault injector does, one command at a time.

use std::collections::BTreeMap;

use faultline_base::random::stream;
use faultline_spec::plan::{Condition, Occurrence, PlannedFault, Schedule, Step};
use faultline_spec::workload::{Lasts, Trigger};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::events::{EventStream, Events, WaitOutcome};
use super::roles::Roles;

/// What the fault injector is to do.
#[derive(Debug)]
pub(super) enum Command {
    /// Put a fault in force; `done` is told when that is done, or dropped if it is not.
    Begin { fault: Box<DueFault>, done: oneshot::Sender<()> },
    /// End it, if it is in force.
    End { id: String, ending: Ending },
}

/// A fault whose time has come.
#[derive(Clone, Debug)]
pub(super) struct DueFault {
    pub(super) planned: PlannedFault,
    /// When it was due.
    pub(super) at: Instant,
    /// Who led and who stood for election then, where the fault strikes one of them.
    pub(super) roles: Roles,
    /// Which occurrence it belongs to, and which of its steps.
    pub(super) step: (usize, usize),
    /// Whether it stays in force to the end of the run.
    pub(super) forever: bool,
    /// The condition that it waited for, if any.
    pub(super) waits_for: Option<Condition>,
    /// Why it begins although its condition was not met in time.
    pub(super) unmatched: Option<String>,
}

/// Why and since when a fault is to end.
#[derive(Debug)]
pub(super) struct Ending {
    /// When it was due.
    pub(super) at: Instant,
    /// Why it ends although its condition was not met in time.
    pub(super) unmatched: Option<String>,
}

impl Ending {
    /// Ends a fault because the run does.
    pub(super) fn now() -> Self {
        Self { at: Instant::now(), unmatched: None }
    }
}

/// A step that waits for something.
#[derive(Clone, Debug)]
pub(super) struct Unmet {
    pub(super) condition: Condition,
    /// The faults that it would put in force.
    pub(super) faults: Vec<PlannedFault>,
}

/// The tasks that follow the schedule. They end when dropped.
#[derive(Debug)]
pub(super) struct Scheduler {
    tasks: JoinSet<()>,
    reports: mpsc::UnboundedReceiver<Report>,
}

/// What the task of an occurrence tells, by the number of the occurrence.
#[derive(Debug)]
enum Report {
    Waits(usize, Unmet),
    GoesOn(usize),
    /// Events of a rule that came while its own faults were in force and that it did not strike on.
    Skipped(usize, u64),
}

impl Scheduler {
    /// Begins to follow a schedule.
    pub(super) fn start(
        schedule: Schedule,
        events: &Events,
        commands: mpsc::Sender<Command>,
    ) -> Self {
        let (report, reports) = mpsc::unbounded_channel();
        let mut tasks = JoinSet::new();
        for (number, occurrence) in schedule.occurrences.into_iter().enumerate() {
            let task = OccurrenceTask {
                number,
                place: 0,
                events: events.clone(),
                commands: commands.clone(),
                report: report.clone(),
                ends: JoinSet::new(),
            };
            tasks.spawn(task.run(occurrence));
        }
        Self { tasks, reports }
    }

    /// Stops. Returns the steps that waited in vain for something that had to come, and how many
    /// events each rule skipped.
    pub(super) fn stop(mut self) -> (Vec<Unmet>, BTreeMap<usize, u64>) {
        self.tasks.abort_all();
        let (mut waiting, mut skipped) = (BTreeMap::new(), BTreeMap::new());
        while let Ok(report) = self.reports.try_recv() {
            match report {
                Report::Waits(number, unmet) => drop(waiting.insert(number, unmet)),
                Report::GoesOn(number) => drop(waiting.remove(&number)),
                Report::Skipped(rule, events) => *skipped.entry(rule).or_default() += events,
            }
        }
        (waiting.into_values().collect(), skipped)
    }
}

/// Follows one occurrence.
struct OccurrenceTask {
    /// Which one it is.
    number: usize,
    /// How many steps have begun.
    place: usize,
    events: Events,
    commands: mpsc::Sender<Command>,
    report: mpsc::UnboundedSender<Report>,
    /// Faults that end while the next steps are under way.
    ends: JoinSet<()>,
}

impl OccurrenceTask {
    async fn run(mut self, occurrence: Occurrence) {
        tokio::time::sleep_until(self.events.start() + occurrence.at).await;
        let seed = occurrence.rounds.iter().flatten().map(seed).next().unwrap_or_default();
        let new = |trigger| EventStream::new(self.events.clone(), trigger, seed);
        let mut stream = occurrence.on.map(new);
        for (number, steps) in occurrence.rounds.into_iter().enumerate() {
            // Only the first round has to come: a rule strikes up to so many times.
            let required = number == 0;
            let mut event = None;
            if let Some(stream) = &mut stream {
                event = self.next_event(stream, &steps, required).await;
            }
            for step in steps {
                self.step(step, event.take(), required).await;
            }
        }
        while self.ends.join_next().await.is_some() {}
    }

    /// Waits for the event that begins a round. Returns it for a replay to wait for, unless the
    /// progress of the run says as much: where it had come before anybody waited, or is a number of
    /// operations.
    async fn next_event(
        &self,
        stream: &mut EventStream,
        steps: &[Step],
        required: bool,
    ) -> Option<Condition> {
        let condition = Condition::Event(stream.trigger().clone());
        let faults = steps.first().map(|step| step.faults.clone()).unwrap_or_default();
        let rule = steps.iter().flat_map(|step| &step.faults).map(|fault| fault.rule.rule).next();
        self.waits(required, Unmet { condition: condition.clone(), faults });
        let arrival = stream.next().await;
        let _ = self.report.send(Report::GoesOn(self.number));
        if let Some(rule) = rule.filter(|_| arrival.skipped > 0) {
            let _ = self.report.send(Report::Skipped(rule, arrival.skipped));
        }
        let is_counted = matches!(stream.trigger(), Trigger::Operations(_));
        (!arrival.was_pending && !is_counted).then_some(condition)
    }

    async fn step(&mut self, step: Step, event: Option<Condition>, required: bool) {
        let unmatched = self.await_start(&step, required).await;
        let begin = Instant::now();
        // All faults of a step strike at the same moment, so they mean the same leader. It is
        // awaited here and not by the injector, which has other faults to end meanwhile.
        let roles = self.events.find_roles(&step.faults).await;
        let mut in_force = Vec::new();
        for planned in &step.faults {
            let fault = Box::new(DueFault {
                planned: planned.clone(),
                at: begin,
                roles: roles.clone(),
                step: (self.number, self.place),
                forever: step.lasts == Lasts::Ever,
                waits_for: event.clone().or_else(|| step.waits_for.clone()),
                unmatched: unmatched.clone(),
            });
            let (done, begun) = oneshot::channel();
            in_force.push(begun);
            if self.commands.send(Command::Begin { fault, done }).await.is_err() {
                return;
            }
        }
        self.place += 1;
        let next = step.next;
        let end = end(self.events.clone(), self.commands.clone(), step, in_force);
        match next {
            None => end.await,
            Some(next) => {
                self.ends.spawn(end);
                tokio::time::sleep_until(begin + next).await;
            }
        }
    }

    /// Waits until a step may begin. Says why it begins if its condition was not met in time.
    async fn await_start(&self, step: &Step, required: bool) -> Option<String> {
        let condition = step.waits_for.clone()?;
        let faults = step.faults.clone();
        self.waits(required, Unmet { condition: condition.clone(), faults });
        let outcome = self.events.wait(&condition, seed(step)).await;
        let _ = self.report.send(Report::GoesOn(self.number));
        outcome.unmatched()
    }

    fn waits(&self, required: bool, unmet: Unmet) {
        if required {
            let _ = self.report.send(Report::Waits(self.number, unmet));
        }
    }
}

/// Ends the faults of a step when their time is over, counted from when all of them are in force,
/// or when the event comes that ends them. Faults that last for ever are not ended here.
async fn end(
    events: Events,
    commands: mpsc::Sender<Command>,
    step: Step,
    in_force: Vec<oneshot::Receiver<()>>,
) {
    for begun in in_force {
        // A sender that was dropped says that the fault will never be in force.
        let _ = begun.await;
    }
    let seed = seed(&step);
    let over = async {
        match step.lasts {
            Lasts::For(duration) => tokio::time::sleep(duration).await,
            Lasts::Ever => std::future::pending().await,
        }
    };
    let ended = async {
        match &step.until {
            Some(condition) => events.wait(condition, seed).await,
            None => std::future::pending().await,
        }
    };
    if step.lasts == Lasts::Ever && step.until.is_none() {
        return;
    }
    let outcome = tokio::select! {
        biased; // A simulation has to repeat itself.
        () = over => WaitOutcome::Happened,
        outcome = ended => outcome,
    };
    let (at, unmatched) = (Instant::now(), outcome.unmatched());
    for fault in step.faults.into_iter().rev() {
        let ending = Ending { at, unmatched: unmatched.clone() };
        if commands.send(Command::End { id: fault.id, ending }).await.is_err() {
            return;
        }
    }
}

/// Decides whom the targets in the conditions of a step mean.
fn seed(step: &Step) -> u64 {
    let seed = step.faults.first().map_or(0, |fault| fault.seed);
    // The name of a random stream stays, so that seeds mean what they meant.
    stream(seed, "cue").next_u64()
}
