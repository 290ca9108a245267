//! Shares the CPUs among tests. Most tests wait for a cluster, so more of them run at once than
//! there are CPUs (`.cargo/config.toml`), and a semaphore keeps the load down.

use std::io::Write;
use std::process::{Command, Output};
use std::sync::{Condvar, Mutex};

use crate::text;

/// The load of a small cluster.
pub const CLUSTER: usize = 1;
/// The load of a process that never waits.
pub const CPU: usize = 3;
/// The load of something that must run alone.
const HOST: usize = usize::MAX;

static LOAD: Mutex<usize> = Mutex::new(0);
static RELEASED: Condvar = Condvar::new();

/// A share of the CPUs. A thread that holds one must not wait for another.
pub struct Permit(usize);

impl Permit {
    pub fn acquire(load: usize) -> Self {
        // Only the head of the queue waits for capacity, so light loads cannot starve heavy ones.
        static QUEUE: Mutex<()> = Mutex::new(());
        let capacity = CPU * std::thread::available_parallelism().map_or(1, usize::from);
        let load = load.min(capacity);
        let _head = QUEUE.lock().unwrap();
        *RELEASED.wait_while(LOAD.lock().unwrap(), |used| *used + load > capacity).unwrap() += load;
        Self(load)
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        *LOAD.lock().unwrap() -= self.0;
        RELEASED.notify_all();
    }
}

/// Runs a command that puts this load on the host.
pub fn run(command: &mut Command, load: usize) -> Output {
    let _permit = Permit::acquire(load);
    command.output().unwrap()
}

/// Runs a command with real clusters. If it does not end as expected and its verdict is
/// unknown, it is repeated with less beside it.
pub fn run_cluster(command: &mut Command, is_expected: impl Fn(&Output) -> bool) -> Output {
    for load in [CLUSTER, CPU] {
        let output = run(command, load);
        if is_expected(&output) || !is_unknown(&output) {
            return output;
        }
        // Test runners hide what a passing test prints, but not what it writes itself.
        let report = text(&output);
        let (_, why) = report.rsplit_once("UNKNOWN").unwrap_or_default();
        let why = why.lines().next().unwrap_or_default().trim();
        let _ = writeln!(std::io::stderr(), "unknown, and repeated: {}: {why}", test_name());
    }
    run(command, HOST)
}

/// Other tests can keep a run from gathering its evidence, even if no check blames the host.
fn is_unknown(output: &Output) -> bool {
    output.status.code() == Some(3) || text(output).contains("verdict      unknown")
}

/// Tests all cases at once. Their threads have the name of the test.
pub fn concurrently<T: Send>(cases: impl IntoIterator<Item = T>, test: impl Fn(T) + Sync) {
    std::thread::scope(|scope| {
        for case in cases {
            let thread = std::thread::Builder::new().name(test_name());
            thread.spawn_scoped(scope, || test(case)).unwrap();
        }
    });
}

fn test_name() -> String {
    std::thread::current().name().unwrap_or_default().to_string()
}
