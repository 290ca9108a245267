//! Follows one occurrence of a rule, step by step.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use checker::nemesis::{FaultLine, Note};
use faultline_base::random::stream;
use faultline_base::recorder::{Line, WriteCount};
use faultline_spec::plan::{Condition, Occurrence, PlannedFault, Step};
use faultline_spec::workload::{Assertion, Lasts, Served, Target, Trigger, duration_words};
use scopeguard::ScopeGuard;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::command::{Begun, Command, DueFault, Ending, Report, Unmet};
use super::effect::Effect;
use super::event_stream::{Arrival, EventStream};
use super::events::{Events, TARGET_LIMIT, WaitOutcome};
use super::lines;
use super::members::look_at_list;
use super::proof::Proof;
use crate::clients::{Rest, Steering};

/// Resolves when a fault has healed, or fails if it was not active.
type Heal = oneshot::Receiver<Effect>;

/// Follows one occurrence.
pub(super) struct OccurrenceTask {
    /// The index of the occurrence in the schedule.
    number: usize,
    /// The number of its rule.
    pub(super) rule: usize,
    /// How many steps have begun.
    steps_begun: usize,
    pub(super) events: Events,
    steering: Arc<Steering>,
    commands: mpsc::Sender<Command>,
    report: mpsc::UnboundedSender<Report>,
    /// Faults that end while the next steps are under way.
    ends: JoinSet<Vec<Heal>>,
    /// The heals that the injector has been asked for.
    heals: Vec<Heal>,
    /// The faults from `inject` that are active.
    injected: Vec<PlannedFault>,
    /// How many terms had had a leader when the last faults began, or the last leader was awaited.
    terms_seen: u64,
    /// Whether a step has waited in vain for writes, or for a node.
    pub(super) has_stalled: bool,
    /// How long the other nodes took to serve without one, each time that a step waited for that.
    pub(super) failovers: Vec<Duration>,
}

/// How a step came to begin.
#[derive(Default)]
struct Start {
    /// The condition that a replay waits for.
    waits_for: Option<Condition>,
    /// Why it begins although its condition was not met in time.
    unmatched: Option<String>,
    /// The events, which may hold a file operation until the faults are injected.
    arrivals: Vec<Arrival>,
}

impl OccurrenceTask {
    pub(super) fn new(
        number: usize,
        rule: usize,
        events: &Events,
        steering: &Arc<Steering>,
        commands: &mpsc::Sender<Command>,
        report: &mpsc::UnboundedSender<Report>,
    ) -> Self {
        Self {
            number,
            rule,
            steps_begun: 0,
            events: events.clone(),
            steering: steering.clone(),
            commands: commands.clone(),
            report: report.clone(),
            ends: JoinSet::new(),
            heals: Vec::new(),
            injected: Vec::new(),
            terms_seen: 0,
            has_stalled: false,
            failovers: Vec::new(),
        }
    }

    /// Runs the occurrence at its time, but not before the previous one of its rule has ended.
    pub(super) async fn run(
        mut self,
        occurrence: Occurrence,
        previous_end: Option<oneshot::Receiver<()>>,
    ) {
        let start = self.events.start();
        // A rule without a time of its own waits for an event, or is meant to meet an empty store.
        if occurrence.at.is_zero() {
            tokio::time::sleep_until(start).await;
        } else {
            self.events.postponement.sleep_until(start, occurrence.at).await;
        }
        if let Some(end) = previous_end {
            let _ = end.await;
        }

        // The next occurrence of a periodic rule waits for this task, and so for its heals.
        let is_periodic = occurrence.is_periodic;
        self.rounds(occurrence).await;
        if is_periodic {
            self.await_heals().await;
        }
    }

    pub(super) async fn await_heals(&mut self) {
        for heal in self.heals.drain(..) {
            let _ = heal.await;
        }
    }

    /// Waits until a rule with `after` may begin, and returns how long that took. None if never.
    pub(super) async fn await_turn(
        &self,
        occurrence: &Occurrence,
        proof: &Proof,
    ) -> Option<Duration> {
        let began = Instant::now();
        if !occurrence.after_start && !proof.has_recovered(&self.events, self.rule).await {
            return None;
        }
        if proof.full.is_some() && !occurrence.after_start {
            // The fault will report a node that still does not write.
            let _ = timeout(proof.limit, self.events.targets_write(occurrence)).await;
        }
        look_at_list(&self.events.system, &self.events.membership).await;
        // After a change of members that was given up, nobody knows which faults leave a majority.
        (!self.events.membership.has_given_up()).then(|| began.elapsed())
    }

    /// Runs the steps once for each round. A rule with `on` begins a round at each event.
    pub(super) async fn rounds(&mut self, occurrence: Occurrence) {
        let seed = occurrence.rounds.iter().flatten().map(seed).next().unwrap_or_default();
        let new = |trigger| EventStream::new(self.events.clone(), trigger, seed);
        let mut stream = occurrence.on.map(new);
        for (number, steps) in occurrence.rounds.into_iter().enumerate() {
            // Only the first round has to come: a rule fires up to so many times.
            let required = number == 0;
            let start = match &mut stream {
                Some(stream) => self.next_event(stream, &steps, required).await,
                None => Start::default(),
            };
            self.round(steps.into(), start, required).await;
            self.heal(&Target::All).await;
            self.events.names.clear();
        }

        drop(stream);
        while let Some(heals) = self.ends.join_next().await {
            self.heals.extend(heals.unwrap_or_default());
        }
    }

    /// Waits for the event that begins a round.
    async fn next_event(&self, stream: &mut EventStream, steps: &[Step], required: bool) -> Start {
        let condition = Condition::Event(stream.trigger().clone());
        let faults = steps.first().map(|step| step.faults.clone()).unwrap_or_default();
        self.report_wait(required, Unmet { condition: condition.clone(), faults });
        let arrival = stream.next().await;
        let _ = self.report.send(Report::GoesOn(self.number));
        if arrival.skipped > 0 {
            let _ = self.report.send(Report::Skipped(self.rule, arrival.skipped));
        }

        // A replay waits for the same event, unless the run's progress identifies the moment: if
        // the event came before this wait, or if it is a number of operations.
        let is_counted = matches!(stream.trigger(), Trigger::Operations(_) | Trigger::Requests(_));
        let waits_for = if arrival.was_pending || is_counted { None } else { Some(condition) };
        Start { waits_for, unmatched: None, arrivals: vec![arrival] }
    }

    /// Runs steps in order. If one cannot begin, the rest are skipped, because they build on it.
    async fn round(&mut self, mut steps: VecDeque<Step>, mut start: Start, required: bool) {
        let round_seed = steps.iter().flat_map(|step| &step.faults).map(|fault| fault.seed).next();
        let mut watched = None;
        self.terms_seen = self.events.leaders();
        while let Some(step) = steps.front() {
            let mut begun = self.await_start(&steps, watched.take(), &mut start, required).await;
            if begun.is_ok() {
                begun = self.give_names(step, round_seed.unwrap_or_default()).await;
            }
            match begun {
                Ok(()) => {}
                Err(why) if required => return self.skip(&steps, &why),
                Err(_) => return,
            }

            let Some(step) = steps.pop_front() else { return };
            // A restart or a hook causes its events before the next step begins.
            if step.heal.is_some() || step.next == Some(Duration::ZERO) {
                watched = steps.front().and_then(|next| self.watch_process(next));
            }
            self.step(step, std::mem::take(&mut start)).await;
        }
    }

    /// Starts to watch for a step's event ahead of time, if it is an event of a process.
    fn watch_process(&self, step: &Step) -> Option<EventStream> {
        match &step.waits_for {
            Some(Condition::Event(trigger)) if trigger.watches_process() => {
                Some(EventStream::new(self.events.clone(), trigger.clone(), seed(step)))
            }
            _ => None,
        }
    }

    /// Waits until the first of the steps may begin. Fails if its `within` is over before.
    async fn await_start(
        &mut self,
        steps: &VecDeque<Step>,
        watched: Option<EventStream>,
        start: &mut Start,
        required: bool,
    ) -> Result<(), String> {
        let step = &steps[0];
        let Some(condition) = &step.waits_for else { return Ok(()) };
        // A step with `within` may be skipped, so only the faults after it are missed.
        let faults: Vec<_> = match step.within {
            Some(_) => steps.iter().flat_map(|step| step.faults.clone()).collect(),
            None => step.faults.clone(),
        };
        let may_be_skipped = step.within.is_some() && faults.is_empty();
        let required = required && !may_be_skipped;
        self.report_wait(required, Unmet { condition: condition.clone(), faults });
        start.waits_for.get_or_insert_with(|| condition.clone());
        let outcome = match condition {
            Condition::Event(trigger) => {
                let stream = watched.unwrap_or_else(|| self.new_stream(trigger, step));
                let arrival = self.arrival(stream, step);
                let (arrival, failover) = tokio::join!(arrival, self.failover(trigger, step));
                self.failovers.extend(failover);
                if let Trigger::Leader(_) = trigger {
                    self.terms_seen = self.events.leaders();
                }
                self.has_stalled |=
                    arrival.is_err() && matches!(trigger, Trigger::Served(_) | Trigger::Ready(_));
                arrival.map(|arrival| start.arrivals.push(arrival))
            }
            Condition::Progress(_) => {
                start.unmatched = self.events.wait(condition, seed(step)).await.unmatched();
                Ok(())
            }
        };
        let _ = self.report.send(Report::GoesOn(self.number));
        outcome
    }

    /// A guarantee must not fail because the election after its fault was quicker than its steps.
    fn new_stream(&self, trigger: &Trigger, step: &Step) -> EventStream {
        let stream = EventStream::new(self.events.clone(), trigger.clone(), seed(step));
        match trigger {
            Trigger::Leader(_) if step.assertion != Assertion::None => {
                stream.since(self.terms_seen)
            }
            _ => stream,
        }
    }

    /// If a step waits for writes without some node, returns how long the first of them takes.
    async fn failover(&self, trigger: &Trigger, step: &Step) -> Option<Duration> {
        let Trigger::Served(served @ Served { without: Some(_), .. }) = trigger else {
            return None;
        };
        let first = Condition::Event(Trigger::Served(Served { writes: 1, ..served.clone() }));
        let began = Instant::now();
        let _ = timeout(step.within?, self.events.wait(&first, seed(step))).await;
        Some(began.elapsed())
    }

    /// Waits for the next event. With a limit, it records the wait, and fails if the limit passes.
    /// It also fails if the event can no longer come.
    async fn arrival(&self, mut stream: EventStream, step: &Step) -> Result<Arrival, String> {
        let event = stream.trigger().clone();
        let next = async {
            tokio::select! {
                biased; // A simulation has to repeat itself.
                arrival = stream.next() => Ok(arrival),
                node = self.events.ruled_out(&event, seed(step)) => {
                    Err(format!("{node} has crashed, and nothing will start it"))
                }
            }
        };
        let Some(limit) = step.within else { return next.await };
        let began = Instant::now();
        let mut common = FaultLine::default().event(&event);
        if step.assertion == Assertion::WithOwnLimit {
            common = common.own_limit_ns(limit);
        }
        let line = || common.clone().waited_ns(began.elapsed());
        // The task is dropped when the faults end, and an outage may be in progress then.
        let cut_short = scopeguard::guard((), |()| {
            let missed =
                format!("was still waiting for {} when the faults ended", event.describe());
            self.record(Note::Waited, line().missed(&missed).cut_short(true));
        });
        let is_for_system = step.assertion != Assertion::None
            || matches!(event, Trigger::Served(_) | Trigger::Ready(_));
        let arrival = if is_for_system {
            self.events.within_stretched(limit, next).await
        } else {
            timeout(limit, next).await
        };
        ScopeGuard::into_inner(cut_short); // The wait has ended, so disarm the guard.

        let missed =
            |_| format!("waited {} in vain for {}", duration_words(limit), event.describe());
        let arrival = arrival.map_err(missed).flatten();
        let line = match &arrival {
            Ok(_) => line().detail("missed", ()),
            Err(missed) => line().missed(missed),
        };
        self.record(Note::Waited, line);
        arrival
    }

    /// Names the nodes of a step. The leader comes first, because `any` could take its node.
    async fn give_names(&mut self, step: &Step, seed: u64) -> Result<(), String> {
        let mut names = Vec::from_iter(&step.names);
        names.sort_by_key(|(_, target)| !matches!(target, Target::Leader | Target::LeaderOf(_)));
        for (name, target) in names {
            let found = self.events.find_unnamed(target, stream(seed, name).next_u64());
            let node = timeout(step.within.unwrap_or(TARGET_LIMIT), found).await;
            let node = node.map_err(|_| format!("no node without a name was `{target}`"))?;
            let line =
                Line::note(Note::Named, FaultLine::default().rule(self.rule as u64).name(name));
            self.events.recorder.record(Line { node: Some(node.clone()), ..line });
            self.events.names.push((name.clone(), node));
        }
        Ok(())
    }

    /// Records that the faults of these steps are not injected.
    fn skip(&self, steps: &VecDeque<Step>, why: &str) {
        for planned in steps.iter().flat_map(|step| &step.faults) {
            lines::skipped(&self.events.recorder, planned, why);
            let _ = self.report.send(Report::Handled(planned.id.clone()));
        }
    }

    /// Injects the faults of a step, and arranges their end. Returns when the next step may begin.
    async fn step(&mut self, step: Step, start: Start) {
        let begin = Instant::now();
        if let Some(target) = &step.heal {
            return self.heal(target).await;
        }

        if !step.faults.is_empty() {
            self.terms_seen = self.events.leaders();
        }
        let Some(activations) = self.inject(&step, &start, begin).await else { return };
        self.steps_begun += 1;
        let injected = async move {
            for begun in activations {
                // A sender that was dropped says that the fault will never be active.
                let _ = begun.await;
            }
            // The event may have held a file operation until now.
            drop(start);
        };

        // A later step heals these faults, or else the end of the round.
        if step.lasts == Lasts::UntilHealed {
            self.injected.extend(step.faults);
            return injected.await;
        }

        // The duration counts from when the faults are active, however long their injection takes.
        let events = self.events.clone();
        let commands = self.commands.clone();
        let next = step.next;
        let rest =
            step.is_rest.then(|| Rest::begin(self.steering.clone(), events.recorder.clone()));
        let end = async move {
            injected.await;
            let heals = end_faults(events, commands, step).await;
            drop(rest);
            heals
        };
        match next {
            None => self.heals.extend(end.await),
            // The next step has a time of its own, so it may overlap with this one.
            Some(next) => {
                self.ends.spawn(end);
                tokio::time::sleep_until(begin + next).await;
            }
        }
    }

    /// Passes the faults of a step to the injector. Returns what resolves when each is active, or
    /// None if the injector has stopped.
    async fn inject(
        &self,
        step: &Step,
        start: &Start,
        at: Instant,
    ) -> Option<Vec<oneshot::Receiver<Begun>>> {
        // All faults of a step are injected at the same moment, so they target the same leader. It
        // is awaited here and not by the injector, which has other faults to end meanwhile.
        let roles = self.events.find_roles(&step.faults).await;

        let mut activations = Vec::new();
        for planned in &step.faults {
            let fault = Box::new(DueFault {
                planned: planned.clone(),
                is_requested: false,
                is_optional: false,
                at,
                roles: roles.clone(),
                step: (self.number, self.steps_begun),
                forever: step.lasts == Lasts::Ever,
                waits_for: start.waits_for.clone(),
                unmatched: start.unmatched.clone(),
            });
            let (done, begun) = oneshot::channel();
            activations.push(begun);
            self.commands.send(Command::Begin { fault, done }).await.ok()?;
            let _ = self.report.send(Report::Handled(planned.id.clone()));
        }
        Some(activations)
    }

    /// Ends the faults from `inject` on a target, the latest first, and waits until they have
    /// healed.
    async fn heal(&mut self, target: &Target) {
        let faults: Vec<_> =
            self.injected.extract_if(.., |it| it.fault.is_healed_by(target)).collect();
        for PlannedFault { id, .. } in faults.into_iter().rev() {
            let (healed, has_healed) = oneshot::channel();
            let ending = Ending { healed: Some(healed), ..Ending::now() };
            let _ = self.commands.send(Command::End { id, ending }).await;
            let _ = has_healed.await;
        }
    }

    /// Tells the scheduler of a required wait, so that it can report an event that never came.
    fn report_wait(&self, required: bool, unmet: Unmet) {
        if required {
            let _ = self.report.send(Report::Waits(self.number, unmet));
        }
    }

    /// Counts the writes that succeed from now on.
    pub(super) fn count_writes(&self) -> Arc<WriteCount> {
        self.events.recorder.count_writes(None)
    }

    pub(super) fn record(&self, note: Note, line: FaultLine) {
        self.events.recorder.record(Line::note(note, line.rule(self.rule as u64)));
    }
}

/// Ends the active faults of a step when their time is over, or when the event comes that ends
/// them. Faults that last for ever are not ended here.
async fn end_faults(events: Events, commands: mpsc::Sender<Command>, step: Step) -> Vec<Heal> {
    let seed = seed(&step);
    let over = async {
        match step.lasts {
            Lasts::For(duration) => tokio::time::sleep(duration).await,
            Lasts::Ever | Lasts::UntilHealed => std::future::pending().await,
        }
    };
    let ended = async {
        match &step.until {
            Some(condition) => events.wait(condition, seed).await,
            None => std::future::pending().await,
        }
    };

    if step.lasts == Lasts::Ever && step.until.is_none() {
        return Vec::new();
    }
    let outcome = tokio::select! {
        biased; // A simulation has to repeat itself.
        () = over => WaitOutcome::Happened,
        outcome = ended => outcome,
    };

    let at = Instant::now();
    let unmatched = outcome.unmatched();
    let mut heals = Vec::new();
    for fault in step.faults.into_iter().rev() {
        let (healed, heal) = oneshot::channel();
        let ending =
            Ending { at, unmatched: unmatched.clone(), healed: Some(healed), ..Ending::now() };
        if commands.send(Command::End { id: fault.id, ending }).await.is_err() {
            break;
        }
        heals.push(heal);
    }
    heals
}

/// Returns the seed that resolves the targets in a step's conditions.
fn seed(step: &Step) -> u64 {
    let seed = step.faults.first().map_or(0, |fault| fault.seed);
    // The name of a random stream stays, so that seeds keep their meaning.
    stream(seed, "cue").next_u64()
}
