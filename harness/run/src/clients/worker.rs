//! Performs the planned operations of one client at their times, each with what belongs to it: the
//! reads around a `cas`, the other keys of a poll, the other sends in flight.

use std::sync::Arc;
use std::time::Duration;

use checker::history::EventType;
use faultline_base::recorder::Recorder;
use faultline_spec::plan::{Action, Operation, OperationStream, WrongCas};
use faultline_spec::workload::Workload;
use serde_json::Value;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::active_keys::ActiveKeys;
use super::old_data::OldKeys;
use super::pool::ClientPool;
use super::runner::ClientProcess;
use super::session::Session;
use super::steering::{Steering, is_among};
use super::zeros::Zeros;

/// What the workers of a run decide together.
pub(super) struct Shared {
    pub(super) active_keys: ActiveKeys,
    zeros: Zeros,
    old_keys: Arc<OldKeys>,
    steering: Arc<Steering>,
    recorder: Arc<Recorder>,
}

impl Shared {
    pub(super) fn new(pool: &ClientPool, workload: &Workload) -> Self {
        Self {
            active_keys: ActiveKeys::new(&workload.workload),
            zeros: Zeros::new(workload),
            old_keys: pool.old_keys.clone(),
            steering: pool.steering.clone(),
            recorder: pool.recorder.clone(),
        }
    }
}

/// A client with its plan.
pub(super) struct Worker {
    runner: ClientProcess,
    plan: OperationStream,
    /// Created at first use, because most workloads have none.
    session: Option<Session>,
    shared: Arc<Shared>,
    /// Whether its next write is likely to succeed. Only then it may take the one 0.
    can_write: bool,
    /// Whether it has skipped planned operations to get to its last one.
    has_skipped: bool,
    reconnects: Option<Reconnects>,
}

/// When a client reconnects.
struct Reconnects {
    every: Duration,
    /// The time of the next one, since the clients began.
    due: Duration,
}

impl Reconnects {
    /// The clients take turns, so that the server meets no burst of connections.
    fn of(workload: &Workload, client: usize) -> Option<Self> {
        let every = workload.clients.reconnect_every?;
        Some(Self { every, due: every / workload.clients.count * (client as u32 + 1) })
    }
}

impl Worker {
    pub(super) fn new(
        runner: ClientProcess,
        plan: OperationStream,
        shared: Arc<Shared>,
        workload: &Workload,
    ) -> Self {
        Self {
            reconnects: Reconnects::of(workload, runner.index),
            runner,
            plan,
            session: None,
            shared,
            // Every node accepts changes of eventually consistent objects.
            can_write: workload.workload.is_eventual(),
            has_skipped: false,
        }
    }

    /// Works from `start` until `stop`, and returns the client.
    pub(super) async fn work(mut self, start: Instant, stop: CancellationToken) -> ClientProcess {
        self.follow_plan(start, stop).await;
        self.runner
    }

    async fn follow_plan(&mut self, start: Instant, stop: CancellationToken) {
        let mut pace = self.plan.pace();
        let steering = self.shared.steering.clone();
        while let Some(operation) = self.plan.next() {
            let due = start + pace.due();
            // Timers have a resolution of a millisecond, so an operation that is due uses none.
            if due > Instant::now() {
                tokio::select! {
                    biased; // A simulation has to repeat itself.
                    () = tokio::time::sleep_until(due) => {}
                    () = stop.cancelled() => return,
                }
            } else if stop.is_cancelled() {
                return;
            }
            if steering.stops_clients() {
                let resumed = stop.run_until_cancelled(steering.resumed()).await;
                if resumed.is_none() {
                    return;
                }
            }
            self.maybe_reconnect(start).await;
            pace.begin(start.elapsed());
            let operation = self.wanted_instead_of(&operation).unwrap_or(operation);
            steering.unless_held(operation.f(), self.perform(operation)).await;
        }
    }

    /// Reconnects if that is due. No operation is in flight, so none loses its response.
    async fn maybe_reconnect(&mut self, start: Instant) {
        if let Some(Reconnects { every, due }) = &mut self.reconnects
            && start.elapsed() >= *due
        {
            *due = start.elapsed().saturating_add(*every);
            self.runner.reconnect().await;
        }
    }

    /// Skips to an operation that the verdict still needs. Every second operation stays as planned,
    /// because one kind may need another to succeed.
    fn wanted_instead_of(&mut self, planned: &Operation) -> Option<Operation> {
        let missing = self.shared.steering.missing(&self.shared.recorder);
        if self.has_skipped {
            self.has_skipped = false;
            return None;
        }
        if missing.is_empty() || is_among(planned, &missing) {
            return None;
        }
        self.has_skipped = true;
        self.plan.skip_to(|operation| is_among(operation, &missing))
    }

    /// Performs a planned operation, together with those that belong to it.
    async fn perform(&mut self, mut planned: Operation) {
        if let Some(old) = self.shared.old_keys.instead_of(&mut planned) {
            self.shared.old_keys.perform(&mut self.runner, old).await;
            return;
        }
        let keys = &self.shared.active_keys;
        if let Action::Session(action) = planned.action {
            let new = || Session::new(self.plan.first_assignment());
            let session = self.session.get_or_insert_with(new);
            return session.perform(&mut self.runner, keys, action).await;
        }
        let more_sends = self.plan.sends_behind(&planned);
        if !more_sends.is_empty() {
            let sends = [planned].into_iter().chain(more_sends).map(|send| keys.assign(send));
            return self.runner.send_in_pipeline(sends.collect()).await;
        }
        let more_polls = self.plan.polls_beside(&planned);
        let operation = self.runner.follow_writes(keys.assign(planned));
        if matches!(operation.action, Action::Cas { .. }) {
            self.compare_and_set(operation).await;
        } else if more_polls.is_empty() {
            self.perform_single(operation).await;
        } else {
            self.poll_together(operation, more_polls).await;
        }
    }

    /// Performs one operation. If it is chosen to write the value 0, reads the register back.
    async fn perform_single(&mut self, mut operation: Operation) {
        let is_zero = self.can_write && self.shared.zeros.put_into(&mut operation);
        let is_write = operation.written_mut().is_some();
        let writes_zero = is_zero && matches!(operation.action, Action::Write(_));
        let read_back = if writes_zero { Some(read_of(&operation)) } else { None };
        let outcome = self.runner.perform_as_consumer(operation).await;
        if is_write {
            self.can_write = outcome.event_type == EventType::Ok;
        }
        // Read at once, because the next write would hide what became of the 0.
        if let Some(read) = read_back {
            self.runner.perform(read).await;
        }
    }

    /// Performs a `cas` that should succeed, and sometimes one after it that must not.
    ///
    /// In this order the wrong one is also refused where an adapter compares the revision of its
    /// last read instead of the value.
    async fn compare_and_set(&mut self, cas: Operation) {
        let read = read_of(&cas);
        let wrong = self.plan.wrong_cas();
        // A cas expects the value that its client saw last, so read first to get a fresh one.
        self.runner.perform(read.clone()).await;
        let outcome = self.runner.perform(cas.clone()).await;
        if outcome.event_type == EventType::Ok
            && let Some(WrongCas { never_written, new }) = wrong
        {
            let old = never_written.or_else(|| outcome.value[0].as_i64());
            self.runner.perform_as_is(Operation { action: Action::Cas { old, new }, ..cas }).await;
            // A system may refuse it, and write all the same.
            self.runner.perform(read).await;
        }
    }

    /// Polls several keys at once, each only once.
    async fn poll_together(&mut self, first: Operation, more: Vec<Operation>) {
        let mut polls = vec![first];
        for poll in more.into_iter().map(|poll| self.shared.active_keys.assign(poll)) {
            if !polls.contains(&poll) {
                polls.push(poll);
            }
        }
        self.runner.poll_together(polls).await;
    }
}

/// Returns the read of the register that an operation changes.
fn read_of(operation: &Operation) -> Operation {
    Operation { key: operation.key.clone(), action: Action::Read { missing: Value::Null } }
}
