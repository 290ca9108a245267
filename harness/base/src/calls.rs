//! The operations of clients that are in progress, and what each uses to reach the system.
//!
//! The switch sees only connections. This says to which operation one belongs, so that a lost
//! response can be recorded with its operation.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

tokio::task_local! {
    /// The call that the current task performs.
    static CURRENT: Arc<Call>;
}

/// The open calls of a run.
#[derive(Debug, Default)]
pub struct Calls {
    /// Most runs lose no responses, and need none of this.
    is_enabled: AtomicBool,
    /// By the first of their processes.
    open: Mutex<BTreeMap<u64, Arc<Call>>>,
}

/// One operation, or several that share their requests.
#[derive(Debug)]
pub struct Call {
    /// The process of each operation in the history.
    pub processes: Vec<u64>,
    state: Mutex<CallState>,
}

#[derive(Debug, Default)]
pub struct CallState {
    /// The local ends of the connections that the harness itself uses for the call.
    pub sockets: Vec<SocketAddr>,
    /// The pids of the programs that work on it, such as a client adapter.
    pub programs: Vec<u32>,
    /// How many requests it has sent since it lost a response, if it has.
    pub requests_since_loss: Option<usize>,
}

/// Keeps a call open until it is dropped.
pub struct OpenCall<'a> {
    calls: &'a Calls,
    pub call: Arc<Call>,
}

impl Calls {
    pub fn enable(&self) {
        self.is_enabled.store(true, Ordering::Relaxed);
    }

    /// Opens a call, if anything needs to know of it.
    pub fn begin(&self, processes: &[u64]) -> Option<OpenCall<'_>> {
        if !self.is_enabled.load(Ordering::Relaxed) {
            return None;
        }
        let call = Arc::new(Call { processes: processes.into(), state: Mutex::default() });
        lock(&self.open).insert(*processes.first()?, call.clone());
        Some(OpenCall { calls: self, call })
    }

    /// Performs a call. [`note_socket`] and [`note_program`] apply to it meanwhile.
    pub async fn perform<T>(&self, processes: &[u64], work: impl Future<Output = T>) -> T {
        match self.begin(processes) {
            Some(open) => CURRENT.scope(open.call.clone(), work).await,
            None => work.await,
        }
    }

    pub fn open(&self) -> Vec<Arc<Call>> {
        lock(&self.open).values().cloned().collect()
    }
}

impl Call {
    pub fn state(&self) -> MutexGuard<'_, CallState> {
        lock(&self.state)
    }
}

impl Drop for OpenCall<'_> {
    fn drop(&mut self) {
        lock(&self.calls.open).remove(&self.call.processes[0]);
    }
}

/// Notes the local end of a connection that the current call uses, if there is such a call.
pub fn note_socket(local: SocketAddr) {
    let _ = CURRENT.try_with(|call| call.state().sockets.push(local));
}

/// Notes a program that works on the current call, if there is such a call.
pub fn note_program(pid: u32) {
    let _ = CURRENT.try_with(|call| call.state().programs.push(pid));
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
