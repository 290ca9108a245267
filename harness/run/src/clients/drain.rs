//! Empties queues after the heal, by several clients at once.
//!
//! A message that a consumer did not acknowledge is redelivered after a while. So a queue is
//! drained when it was found empty, and found empty again after that while, and nothing came in
//! between.
//!
//! The drain has new clients, because a broker may keep a forgotten message for as long as its
//! consumer lives. That would also free a message that a consumer has fetched and never passed on,
//! so the old consumers stay until every message has been delivered once.
//!
//! Messages may wait behind a forgotten one, in an ordered queue or at a prefetch limit. The old
//! consumers then acknowledge what they forgot. They do so only then, because a message that was
//! acknowledged cannot show whether the broker would have delivered it again.
//!
//! A consumer that forgets a message goes on under a new process in the history, and its late `ack`
//! has the old one. No message counts as stuck if the old consumers run out of time, or stop early
//! because a `receive` has an unknown outcome.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use checker::history::EventType;
use checker::nemesis::{FaultLine, Note};
use faultline_base::recorder::{Deadline, Line};
use faultline_spec::plan::Operation;
use faultline_spec::workload::{Routing, Workload};
use faultline_systems::Outcome;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::drain_progress::DrainProgress;
use super::pool::ClientPool;
use super::runner::ClientProcess;

/// The most clients that drain queues, or share the final reads.
pub(super) const CLIENTS_MAX: usize = 10;
/// How often a client looks at an empty queue.
const LOOK_PAUSE: Duration = Duration::from_millis(100);

/// The queues that are being drained.
struct Drain {
    /// For how long a queue must stay empty.
    quiet_time: Deadline,
    deadline: Deadline,
    queues: Vec<Mutex<Queue>>,
    progress: Arc<Mutex<DrainProgress>>,
    /// Whether the outcome of any take was unknown.
    has_unknown_take: AtomicBool,
}

/// A queue that is being drained.
struct Queue {
    /// The operation that takes an element.
    take: Operation,
    /// When an element was taken last, or may have been.
    changed: Instant,
    /// Since when the queue has been empty.
    empty_since: Option<Instant>,
    has_response: bool,
    is_drained: bool,
}

/// Where a client asks for elements.
struct Source {
    /// The place of the queue in the drain.
    queue: usize,
    /// None if the client follows the leader.
    node: Option<String>,
    /// Whether the client must find it empty itself, even if others have drained the queue.
    must_be_asked: bool,
}

impl Source {
    fn any(queue: usize) -> Self {
        Self { queue, node: None, must_be_asked: false }
    }

    /// Lists those of a consumer of the run. It has a connection to each node that it has used,
    /// which may have prefetched from any queue.
    fn all_of(consumer: &ClientProcess, queues: usize) -> VecDeque<Self> {
        let mut sources = VecDeque::new();
        for node in consumer.used_nodes() {
            for queue in 0..queues {
                sources.push_back(Self { queue, node: Some(node.clone()), must_be_asked: true });
            }
        }
        sources
    }
}

impl ClientPool {
    /// Lets the consumers of the run take messages until each has been delivered once, or the
    /// queues are drained without that. Then closes them.
    async fn await_first_deliveries(
        &self,
        new_drain: impl Fn() -> Arc<Drain>,
        stop: &CancellationToken,
    ) {
        let mut consumers = std::mem::take(&mut *locked(&self.consumers));
        if consumers.is_empty() || self.undelivered.is_empty() {
            return;
        }
        loop {
            let drain = new_drain();
            consumers = self.take_undelivered(consumers, &drain, stop).await;
            let has_settled = !self.undelivered.is_empty()
                && !drain.has_unknown_take()
                && settle_forgotten(&mut consumers, &drain, stop).await;
            if drain.is_over(stop) || drain.has_unknown_take() {
                return;
            }
            // No drain forgets a message, so there are at most two rounds.
            if !has_settled {
                break;
            }
        }
        self.recorder.record(Line::note(Note::ConsumersReplaced, FaultLine::default()));
    }

    /// Lets consumers drain the queues, while any message has not been delivered. Returns them, so
    /// that none is closed while another one still asks.
    async fn take_undelivered(
        &self,
        consumers: Vec<ClientProcess>,
        drain: &Arc<Drain>,
        stop: &CancellationToken,
    ) -> Vec<ClientProcess> {
        let mut draining = JoinSet::new();
        for mut client in consumers {
            client.routing = Routing::Pinned;
            let sources = Source::all_of(&client, drain.queues.len());
            let drain = drain.clone();
            let undelivered = self.undelivered.clone();
            let stop = stop.clone();
            draining.spawn(async move {
                // A broken consumer proves nothing, and would keep the queue from being drained.
                let is_done =
                    || stop.is_cancelled() || undelivered.is_empty() || drain.has_unknown_take();
                drain.empty(&mut client, sources, is_done).await;
                client
            });
        }
        draining.join_all().await
    }

    /// Closes the consumers of a run that has had no drain. The PID namespace of the run cannot end
    /// while their processes are unreaped.
    pub(crate) fn close_consumers(&self) {
        locked(&self.consumers).clear();
    }

    /// Empties queues, given the operations that take an element of each. Returns the keys of those
    /// that responded, and were not drained in time.
    pub(super) async fn drain(
        &self,
        workload: &Workload,
        leader: Option<&str>,
        takes: Vec<Operation>,
        stop: &CancellationToken,
    ) -> Vec<String> {
        // The check allows for all slow time of the final reads, so every drain must wait for that.
        let quiet_time = self.recorder.slow.deadline(workload.quiet_time());
        let new_drain = || {
            let deadline = self.recorder.slow.deadline(workload.drains_within());
            let progress = self.drain_progress.clone();
            Arc::new(Drain::new(takes.clone(), quiet_time.clone(), deadline, progress))
        };
        self.await_first_deliveries(&new_drain, stop).await;

        let drain = new_drain();
        let clients = (workload.clients.count as usize).min(CLIENTS_MAX);
        let queues = drain.queues.len();
        let mut draining = JoinSet::new();
        for index in 0..clients {
            let mut client = ClientProcess::new(self, index, workload, 0);
            client.routing = Routing::Leader;
            client.turn_to(leader);
            // With few queues, several clients drain each.
            let is_own = |queue: &usize| {
                if queues < clients { index % queues == *queue } else { queue % clients == index }
            };
            let own = (0..queues).filter(is_own).map(Source::any).collect();
            let drain = drain.clone();
            let stop = stop.clone();
            draining
                .spawn(async move { drain.empty(&mut client, own, || stop.is_cancelled()).await });
        }
        while let Some(ended) = draining.join_next().await {
            ended.expect("no client panics");
        }
        drain.left()
    }
}

impl Drain {
    fn new(
        takes: Vec<Operation>,
        quiet_time: Deadline,
        deadline: Deadline,
        progress: Arc<Mutex<DrainProgress>>,
    ) -> Self {
        let now = Instant::now();
        let queue = |take| Queue {
            take,
            changed: now,
            empty_since: None,
            has_response: false,
            is_drained: false,
        };
        let queues: Vec<_> = takes.into_iter().map(|take| Mutex::new(queue(take))).collect();
        *locked(&progress) = DrainProgress { queues: queues.len(), ..DrainProgress::default() };
        Self { quiet_time, deadline, queues, progress, has_unknown_take: AtomicBool::new(false) }
    }

    fn is_over(&self, stop: &CancellationToken) -> bool {
        stop.is_cancelled() || self.deadline.has_passed()
    }

    fn has_unknown_take(&self) -> bool {
        self.has_unknown_take.load(Ordering::Relaxed)
    }

    /// Lets a client empty its own queues.
    async fn empty(
        &self,
        client: &mut ClientProcess,
        mut own: VecDeque<Source>,
        is_done: impl Fn() -> bool,
    ) {
        while let Some(source) = own.pop_front() {
            let asked = Instant::now();
            if is_done() || self.deadline.has_passed() {
                return;
            }
            let take = {
                let queue = locked(&self.queues[source.queue]);
                if queue.is_drained && !source.must_be_asked {
                    continue;
                }
                queue.take.clone()
            };
            client.turn_to(source.node.as_deref());
            let outcome = client.perform_as_consumer(take).await;
            // Stay with a queue while it has elements, and otherwise turn to the next.
            let is_taken = self.note(source.queue, asked, &outcome);
            if is_taken {
                own.push_front(source);
            } else {
                own.push_back(Source { must_be_asked: false, ..source });
                tokio::time::sleep(LOOK_PAUSE / own.len() as u32).await;
            }
        }
    }

    /// Notes what a client found, which asked at this moment. Returns whether it took an element.
    fn note(&self, place: usize, asked: Instant, outcome: &Outcome) -> bool {
        self.has_unknown_take.fetch_or(outcome.event_type == EventType::Info, Ordering::Relaxed);
        let mut queue = locked(&self.queues[place]);
        let was_drained = queue.is_drained;
        let is_taken = queue.note(asked, outcome, self.quiet_time.length());
        let mut progress = locked(&self.progress);
        progress.taken += u64::from(is_taken);
        progress.drained += usize::from(queue.is_drained && !was_drained);
        is_taken
    }

    /// Returns the keys of queues that responded, and are not drained.
    fn left(&self) -> Vec<String> {
        let queues = self.queues.iter().map(locked);
        let left = queues.filter(|queue| queue.has_response && !queue.is_drained);
        left.filter_map(|queue| queue.take.key.clone()).collect()
    }
}

impl Queue {
    /// Notes what a client found, which asked at this moment. Returns whether it took an element.
    fn note(&mut self, asked: Instant, outcome: &Outcome, quiet_time: Duration) -> bool {
        let now = Instant::now();
        let is_ok = outcome.event_type == EventType::Ok;
        self.has_response |= is_ok;
        if is_ok && outcome.value.is_null() {
            // The response proves nothing if another client has taken an element since the request.
            if asked >= self.changed {
                let since = *self.empty_since.get_or_insert(now);
                self.is_drained |= quiet_time.is_zero() || asked >= since + quiet_time;
            }
            return false;
        }
        // An operation of unknown outcome may have taken an element, too.
        if outcome.event_type != EventType::Fail {
            self.changed = now;
            self.empty_since = None;
        }
        is_ok
    }
}

/// Lets consumers acknowledge what they have forgotten. Returns whether there was anything.
async fn settle_forgotten(
    consumers: &mut [ClientProcess],
    drain: &Drain,
    stop: &CancellationToken,
) -> bool {
    let mut has_settled = false;
    for consumer in consumers {
        while !drain.is_over(stop) && consumer.settle_oldest_forgotten().await {
            has_settled = true;
        }
    }
    has_settled
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("no client panics")
}

#[cfg(test)]
mod tests {
    use faultline_spec::plan::Action;
    use serde_json::{Value, json};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn queue_is_drained_when_it_has_stayed_empty() {
        let second = Duration::from_secs(1);
        let take = Operation::on("k", Action::Dequeue);
        let timed_out = Outcome::error(EventType::Info, &take, "timed out");
        let now = Instant::now();
        let mut queue =
            Queue { take, changed: now, empty_since: None, has_response: false, is_drained: false };
        let mut look = |outcome: &Outcome, quiet_time: Duration| {
            let taken = queue.note(Instant::now(), outcome, quiet_time);
            (taken, queue.is_drained)
        };
        let empty = Outcome::ok(Value::Null);
        let element = Outcome::ok(json!(5));
        assert_eq!(look(&empty, 2 * second), (false, false));
        tokio::time::advance(second).await;
        // It was redelivered, and another one may be in flight with no consumer to receive it.
        assert_eq!(look(&element, 2 * second), (true, false));
        assert_eq!(look(&empty, 2 * second), (false, false));
        tokio::time::advance(second).await;
        assert_eq!(look(&timed_out, 2 * second), (false, false));
        tokio::time::advance(second).await;
        assert_eq!(look(&empty, 2 * second), (false, false));
        tokio::time::advance(2 * second).await;
        assert_eq!(look(&empty, 2 * second), (false, true));
        assert_eq!(look(&empty, Duration::ZERO), (false, true));
    }
}
