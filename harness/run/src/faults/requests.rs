//! The second source of faults beside the scheduler: commands that request them, and the steps that
//! every guarantee has.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use faultline_base::random::stream;
use faultline_spec::plan::{PlannedFault, RuleOccurrence};
use faultline_spec::workload::Fault;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::command::{Command, DueFault, Ending};
use super::events::{Events, LOOK};
use super::injector::FaultInjector;
use crate::cluster::StartingNodes;

/// An active fault.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FaultSummary {
    pub id: String,
    /// What was done, in words.
    pub action: String,
    /// Whether it stays active to the end of the run.
    pub forever: bool,
}

/// A fault that has ended.
#[derive(Debug, Serialize, Deserialize)]
pub struct Healed {
    pub id: String,
    pub effective: bool,
    pub effect: String,
}

/// The injector's end of the requests. It is open only while the injector reads it, so that no
/// request waits in vain.
#[derive(Default)]
pub(super) struct Inbox {
    receiver: Option<mpsc::UnboundedReceiver<Command>>,
    sender: watch::Sender<Option<mpsc::UnboundedSender<Command>>>,
}

impl Inbox {
    pub(super) async fn next(&mut self) -> Option<Command> {
        self.receiver.as_mut()?.recv().await
    }

    pub(super) fn close(&mut self) {
        self.receiver = None;
    }
}

/// Asks the injector to begin and end faults.
pub(crate) struct Requests {
    sender: watch::Receiver<Option<mpsc::UnboundedSender<Command>>>,
    active: watch::Receiver<Vec<FaultSummary>>,
    pub(super) events: Events,
    starting: StartingNodes,
    seed: u64,
    /// The ids of its faults are this letter and a number, as in `r1`.
    letter: char,
    /// How many faults were requested.
    count: AtomicU64,
}

impl FaultInjector {
    pub(crate) fn requests(&self, letter: char, seed: u64) -> Requests {
        Requests {
            sender: self.inbox.sender.subscribe(),
            active: self.actions(),
            events: Events::new(&self.system, self.running.subscribe(), self.lost.subscribe()),
            starting: self.system.cluster.starting().clone(),
            seed,
            letter,
            count: AtomicU64::new(0),
        }
    }

    /// Accepts requests from now until the heal.
    pub(crate) fn accept_requests(&mut self) {
        let (sender, receiver) = mpsc::unbounded_channel();
        self.inbox.receiver = Some(receiver);
        self.inbox.sender.send_replace(Some(sender));
    }
}

impl Requests {
    pub(crate) fn active(&self) -> Vec<FaultSummary> {
        self.active.borrow().clone()
    }

    /// Whether a requested fault has this id, which no scheduled one can have.
    pub(crate) fn has_issued(&self, id: &str) -> bool {
        let number = id.strip_prefix(self.letter).and_then(|number| number.parse().ok());
        number.is_some_and(|number| (1..=self.count.load(Ordering::Relaxed)).contains(&number))
    }

    /// Injects a fault, or says why that failed. None if no requests are accepted now.
    pub(crate) async fn begin(
        &self,
        fault: Fault,
        is_optional: bool,
    ) -> Option<Result<FaultSummary, String>> {
        let id = format!("{}{}", self.letter, self.count.fetch_add(1, Ordering::Relaxed) + 1);
        let seed = stream(self.seed, &id).next_u64();
        let rule = RuleOccurrence::default();
        let planned = PlannedFault { id: id.clone(), fault, seed, rule };

        // The search accepts only polls that begin after it, so start it before the poll.
        let search = self.events.find_roles(std::slice::from_ref(&planned));
        let (roles, ()) = tokio::join!(biased; search, async { self.events.observer.poll_now() });
        let fault = Box::new(DueFault {
            planned,
            is_requested: true,
            is_optional,
            at: Instant::now(),
            roles,
            step: (0, 0),
            forever: false,
            waits_for: None,
            unmatched: None,
        });
        let begun = self.ask(|done| Command::Begin { fault, done }).await?;
        Some(begun.map(|action| FaultSummary { id, action, forever: false }))
    }

    /// Heals a fault, or says why that failed. None if it has ended already.
    pub(crate) async fn end(&self, id: String) -> Option<Result<Healed, String>> {
        let ending = |done| Ending { is_requested: true, healed: Some(done), ..Ending::now() };
        let effect = self.ask(|done| Command::End { id: id.clone(), ending: ending(done) }).await?;
        Some(if effect.healed {
            Ok(Healed { id, effective: effect.effective, effect: effect.effect })
        } else {
            Err(format!("{id} did not heal: {}", effect.effect))
        })
    }

    /// Waits for restarted nodes, unless another fault may keep them from getting ready. Returns
    /// one that has not become ready in its time, or within `limit` if it keeps exiting.
    pub(crate) async fn await_restarts(&self, limit: Duration) -> Option<String> {
        let mut restarted = self.starting.names();
        let began = Instant::now();
        while self.active().is_empty() {
            let returning = self.ask(Command::ListReturning).await;
            let mut returning = returning.unwrap_or_else(|| self.starting.names());
            if returning.is_empty() {
                return restarted.into_iter().find(|node| self.starting.is_unready(node));
            }
            if began.elapsed() > limit {
                return returning.pop_first();
            }
            restarted.append(&mut returning);
            sleep(LOOK).await;
        }
        None
    }

    /// Withholds scheduled faults until the guard is dropped.
    pub(crate) async fn suspend(&self) -> DropGuard {
        let suspension = CancellationToken::new();
        self.ask(|done| Command::Suspend(suspension.clone(), done)).await;
        suspension.drop_guard()
    }

    /// Sends a command to the injector and awaits the response. None if there is no response.
    async fn ask<T>(&self, command: impl FnOnce(oneshot::Sender<T>) -> Command) -> Option<T> {
        let (done, result) = oneshot::channel();
        self.sender.borrow().as_ref()?.send(command(done)).ok()?;
        result.await.ok()
    }
}
