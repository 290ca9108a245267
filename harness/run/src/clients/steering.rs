//! What a run asks of its clients beyond their plans: around a heal, and in a rest.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use checker::history::{Access, operation_kind};
use checker::nemesis::{FaultLine, Note};
use faultline_base::recorder::{Line, Recorder};
use faultline_spec::plan::Operation;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

/// How long a heal waits for the writes in flight. One that hangs in the fault would never end.
const OPEN_WRITES_LIMIT: Duration = Duration::from_millis(500);
const PAUSE: Duration = Duration::from_millis(5);

/// Shared by all clients of a run.
#[derive(Debug, Default)]
pub(crate) struct Steering {
    pauses: watch::Sender<Pauses>,
    holds_writes: AtomicBool,
    open_writes: AtomicUsize,
    /// The kinds of operations that the verdict needs after the heal.
    wanted: Mutex<BTreeSet<String>>,
}

/// Why clients wait before their next operation.
#[derive(Clone, Copy, Debug, Default)]
struct Pauses {
    /// Since when the digests of the nodes are compared, or have stayed different.
    since: Option<Instant>,
    /// How many steps with `rest` are under way.
    rests: usize,
}

/// Lets the clients rest until it is dropped. The history has one pair of lines for rests that
/// overlap.
pub(crate) struct Rest {
    steering: Arc<Steering>,
    recorder: Arc<Recorder>,
}

impl Rest {
    pub(crate) fn begin(steering: Arc<Steering>, recorder: Arc<Recorder>) -> Self {
        steering.pauses.send_modify(|pauses| {
            pauses.rests += 1;
            if pauses.rests == 1 {
                recorder.record(Line::note(Note::RestStarted, FaultLine::default()));
            }
        });
        Self { steering, recorder }
    }
}

impl Drop for Rest {
    fn drop(&mut self) {
        self.steering.pauses.send_modify(|pauses| {
            pauses.rests -= 1;
            if pauses.rests == 0 {
                self.recorder.record(Line::note(Note::RestEnded, FaultLine::default()));
            }
        });
    }
}

impl Pauses {
    fn stop_clients(&self) -> bool {
        self.since.is_some() || self.rests > 0
    }
}

impl Steering {
    /// Lets clients wait before their next operation, or go on.
    pub(crate) fn set_paused(&self, is_paused: bool) {
        self.pauses.send_modify(|pauses| pauses.since = is_paused.then(Instant::now));
    }

    pub(crate) fn is_paused(&self) -> bool {
        self.pauses.borrow().since.is_some()
    }

    /// Returns for how long the digests have been compared already.
    pub(crate) fn time_paused(&self) -> Duration {
        self.pauses.borrow().since.map(|since| since.elapsed()).unwrap_or_default()
    }

    /// Whether clients must wait for [`Self::resumed`].
    pub(super) fn stops_clients(&self) -> bool {
        self.pauses.borrow().stop_clients()
    }

    pub(super) async fn resumed(&self) {
        let _ = self.pauses.subscribe().wait_for(|pauses| !pauses.stop_clients()).await;
    }

    /// Lets clients skip their writes, and waits for those in flight.
    pub(crate) async fn hold_writes(&self) {
        self.holds_writes.store(true, Ordering::SeqCst);
        let deadline = Instant::now() + OPEN_WRITES_LIMIT;
        while self.open_writes.load(Ordering::SeqCst) > 0 && Instant::now() < deadline {
            sleep(PAUSE).await;
        }
    }

    pub(crate) fn release_writes(&self) {
        self.holds_writes.store(false, Ordering::SeqCst);
    }

    /// Lets clients prefer these kinds of operations, until each was served after the heal.
    pub(crate) fn want(&self, kinds: BTreeSet<String>) {
        *self.wanted() = kinds;
    }

    /// Removes the kinds that were served after the heal from the wanted ones. Returns the rest.
    pub(super) fn missing(&self, recorder: &Recorder) -> BTreeSet<String> {
        let mut wanted = self.wanted();
        if !wanted.is_empty() {
            *wanted = &*wanted - &recorder.served("heal");
        }
        wanted.clone()
    }

    /// Performs an operation, unless it is a write that is held back.
    pub(super) async fn unless_held(&self, f: &str, perform: impl Future) {
        if !Access::of(f).may_write() {
            perform.await;
            return;
        }
        // Count the write before reading the flag, so that `hold_writes` cannot miss it.
        self.open_writes.fetch_add(1, Ordering::SeqCst);
        if !self.holds_writes.load(Ordering::SeqCst) {
            perform.await;
        }
        self.open_writes.fetch_sub(1, Ordering::SeqCst);
    }

    fn wanted(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.wanted.lock().expect("no client panics")
    }
}

/// Whether an operation is of one of these kinds.
pub(super) fn is_among(operation: &Operation, kinds: &BTreeSet<String>) -> bool {
    kinds.contains(operation_kind(operation.f(), &operation.value()))
}
