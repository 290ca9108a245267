//! Drives all clients of a run: preparations, the operations of the workload, final reads.

use std::sync::Arc;
use std::time::Duration;

use checker::history::NOT_UNDERSTOOD;
use checker::history::{Cause, EventType};
use checker::history_checks::delivery::Guarantee;
use checker::run_checks::evidence::ZERO_AS_MISSING;
use faultline_spec::plan::{
    Action, FinalStep, InitialState, Operation, OperationStream, final_steps_by_key,
    initial_states, preparations,
};
use faultline_spec::workload::{ObjectKind, Routing, Workload};
use faultline_systems::{Ending, Outcome};
use serde_json::Value;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::drain::CLIENTS_MAX;
use super::patience::Patience;
use super::pool::ClientPool;
use super::runner::ClientProcess;
use super::worker::{Shared, Worker};

/// How long clients may take to connect before the first operation.
pub(super) const CONNECT_LIMIT: Duration = Duration::from_secs(15);
/// Pause between two attempts of a final step.
const FINAL_STEP_PAUSE: Duration = Duration::from_millis(100);
/// The error of a read that found no value after a write of 0.
const NO_ZERO: &str = "no value after a write of 0: set `workload.zero` to false if the server \
                       has 0 for none, and to true if this is a violation";

impl ClientPool {
    /// Executes the operations that must come first, such as opening bank accounts. Fails with
    /// the last error if they do not succeed in time.
    pub async fn prepare(&self, workload: &Workload, limit: Duration) -> Result<(), String> {
        let mut runner = ClientProcess::new(self, 0, workload, 0);
        let deadline = Instant::now() + limit;
        for operation in preparations(workload) {
            let outcome = runner.perform_with_retries(&operation, deadline).await;
            if outcome.event_type != EventType::Ok {
                return Err(outcome.error.unwrap_or_default());
            }
        }
        for state in initial_states(workload) {
            initialize(&mut runner, &state, deadline).await?;
        }
        Ok(())
    }

    /// Opens all clients, and waits until they are connected where that takes long.
    pub async fn open(&self, workload: &Workload, seed: u64) -> Vec<ClientProcess> {
        let mut connecting = JoinSet::new();
        for index in 0..workload.clients.count as usize {
            let mut client = ClientProcess::new(self, index, workload, seed);
            if (workload.clients.count as usize) < self.names.len() {
                client.steering = Some(self.steering.clone());
            }
            connecting.spawn(async move {
                // A client that has not connected in time takes part all the same.
                let _ = tokio::time::timeout(CONNECT_LIMIT, client.connect()).await;
                (index, client)
            });
        }
        let mut clients = connecting.join_all().await;
        clients.sort_by_key(|(index, _)| *index);
        clients.into_iter().map(|(_, client)| client).collect()
    }

    /// Runs clients until `stop`. Each finishes its current operation.
    pub async fn run(
        &self,
        opened: Vec<ClientProcess>,
        workload: &Workload,
        seed: u64,
        stop: &CancellationToken,
    ) {
        if workload.clients.rate == 0.0 {
            return;
        }
        let shared = Arc::new(Shared::new(self, workload));
        let start = Instant::now();
        let mut clients = JoinSet::new();
        for (index, runner) in opened.into_iter().enumerate() {
            let plan = OperationStream::new(workload, seed, index);
            let worker = Worker::new(runner, plan, shared.clone(), workload);
            clients.spawn(worker.work(start, stop.clone()));
        }
        let keeps_consumers = must_deliver(workload);
        while let Some(ended) = clients.join_next().await {
            let client = ended.expect("no client panics");
            if keeps_consumers {
                self.consumers.lock().expect("no client panics").push(client);
            }
        }

        if shared.active_keys.ran_out().is_some_and(|at| at < start + workload.duration) {
            let what = "every key reached `writes_per_key` before the run ended: increase `keys`";
            self.recorder.record_problem(what);
        }
        if self.are_consumers_stuck(workload) {
            let what = "no consumer got an entry that was sent after the heal (with `subscribe`, \
                        only the group counts)";
            self.recorder.record_problem(what);
        }
    }

    /// Whether consumers with their own positions have yet to show that they work after the heal.
    /// Empty polls and the final polls succeed even if a group hangs in a rebalance.
    pub(crate) fn are_consumers_stuck(&self, workload: &Workload) -> bool {
        workload.workload.has_polling_sessions() && !self.acknowledged.was_new_entry_consumed()
    }

    /// Reads every key after the heal, and drains queues. The clients share the keys, and each
    /// retries until its [`Patience`] is over. Every attempt is recorded. Returns the queues that
    /// were not drained in time.
    ///
    /// Begins with the current leader, if it is known. A node that led before may not know yet that
    /// it does not any more, and would respond with what it has.
    pub async fn finish(
        &self,
        workload: &Workload,
        leader: Option<&str>,
        limit: Duration,
        stop: &CancellationToken,
    ) -> Vec<String> {
        let keys = final_steps_by_key(workload);
        let drains = keys.iter().flatten().filter(|step| step.drains());
        let takes = Vec::from_iter(drains.map(|step| step.operation.clone()));
        if !takes.is_empty() {
            return self.drain(workload, leader, takes, stop).await;
        }

        let is_log = workload.workload.kind.profile().is_log;
        let mut reading = JoinSet::new();
        let clients = CLIENTS_MAX.min(workload.clients.count as usize);
        for (index, steps) in deal(keys, clients).into_iter().enumerate() {
            let mut runner = ClientProcess::new(self, index, workload, 0);
            runner.routing = Routing::Leader;
            runner.turn_to(leader);
            let acknowledged = self.acknowledged.clone();
            let stop = stop.clone();
            reading.spawn(async move {
                // The time in which an adapter starts is not the system's.
                stop.run_until_cancelled(tokio::time::timeout(CONNECT_LIMIT, runner.connect()))
                    .await;
                let mut patience = Patience::new(limit, &stop);
                if is_log {
                    let polls = steps.into_iter().map(|step| step.operation);
                    runner.poll_to_ends(polls, &acknowledged, &mut patience, &stop).await;
                } else {
                    for step in steps {
                        repeat(&mut runner, step, &mut patience).await;
                    }
                }
                (runner, !patience.is_over())
            });
        }
        let (mut runners, are_done): (Vec<_>, Vec<_>) =
            reading.join_all().await.into_iter().unzip();

        let writes_zero = workload.writes_zero_at_end() && self.has_succeeded("write");
        if writes_zero && !are_done.contains(&false) {
            write_zero(&mut runners[0], &workload.workload.key_names()[0]).await;
        }
        Vec::new()
    }
}

/// Deals the keys to at most so many clients. The steps of a key stay together, in their order.
fn deal(keys: Vec<Vec<FinalStep>>, clients: usize) -> Vec<Vec<FinalStep>> {
    let mut shares = vec![Vec::new(); clients.min(keys.len())];
    for (place, steps) in keys.into_iter().enumerate() {
        shares[place % clients].extend(steps);
    }
    shares
}

/// Whether the workload is that of a broker which must deliver each message within a limit.
fn must_deliver(workload: &Workload) -> bool {
    let work = &workload.workload;
    let may_lose = work.delivery == Some(Guarantee::AtMostOnce);
    work.kind == ObjectKind::Broker && !may_lose
}

/// Performs a final step as often as it says, or until it returns nothing.
async fn repeat(runner: &mut ClientProcess, step: FinalStep, patience: &mut Patience) {
    let FinalStep { operation, times: mut left } = step;
    while left > 0 && !patience.is_over() {
        let outcome = runner.perform(operation.clone()).await;
        match outcome.ending {
            // Whoever has the lease may never release it.
            Ending::Responded if !outcome.value.is_null() && is_held(&operation, &outcome) => {
                tokio::time::sleep(FINAL_STEP_PAUSE).await;
            }
            Ending::Responded => {
                patience.renew();
                left = if outcome.value.is_null() { 0 } else { left - 1 };
            }
            _ => tokio::time::sleep(FINAL_STEP_PAUSE).await,
        }
    }
}

/// Whether a lease was refused, because another client has it.
fn is_held(operation: &Operation, outcome: &Outcome) -> bool {
    matches!(operation.action, Action::Lease(_)) && outcome.event_type != EventType::Ok
}

/// Gives an object its initial state, unless it has it already. Fails if it holds something else.
async fn initialize(
    runner: &mut ClientProcess,
    state: &InitialState,
    deadline: Instant,
) -> Result<(), String> {
    let seen = runner.perform_with_retries(&state.look, deadline).await;
    if seen.event_type != EventType::Ok {
        return Err(seen.error.unwrap_or_default());
    }
    match state.is_in(&seen.value) {
        Some(true) => return Ok(()),
        Some(false) => {
            let InitialState { key, value, .. } = state;
            return Err(format!("{key} holds {}, and `initial` says {value}", seen.value));
        }
        None => {}
    }
    for operation in &state.fill {
        let outcome = runner.perform_with_retries(operation, deadline).await;
        if outcome.event_type != EventType::Ok {
            return Err(outcome.error.unwrap_or_default());
        }
    }
    Ok(())
}

/// Writes 0 to a register and reads it. A system that drops the write returns the value before it.
/// If the read finds no value, the client may take 0 for none, which is its right. Otherwise the
/// server does, which may be a bug.
async fn write_zero(runner: &mut ClientProcess, key: &str) {
    if runner.perform(Operation::on(key, Action::Write(0))).await.event_type != EventType::Ok {
        return;
    }
    let read = Operation::on(key, Action::Read { missing: Value::Null });
    let doubt = |outcome: Outcome| match (outcome.event_type, &outcome.value) {
        (EventType::Ok, Value::Null) if outcome.may_hide_zero => {
            Outcome::refused(&read, ZERO_AS_MISSING)
        }
        (EventType::Ok, Value::Null) => {
            Outcome::refused(&read, format!("{NOT_UNDERSTOOD}{NO_ZERO}"))
                .because(Cause::NotUnderstood)
        }
        _ => outcome,
    };
    runner.perform_and_revise(&read, doubt).await;
}
