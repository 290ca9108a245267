//! The last lines of each output of a process. Its log mixes both, in an order that is chance.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Instant;

use checker::nemesis::EndCause;
use faultline_base::sanitize::secrets;
use faultline_os::crash::{Outputs, Printed, plain_text};
use faultline_systems::{LogRule, System};

/// Older lines are dropped. The last one is kept, however long it is.
const BYTES_MAX: usize = 64 * 1024;

#[derive(Clone, Debug, Default)]
pub(super) struct RecentOutputs {
    pub(super) errors: RecentOutput,
    pub(super) output: RecentOutput,
    /// The system whose rules apply to the log, once the process has started.
    pub(super) system: Arc<OnceLock<Arc<dyn System>>>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct RecentOutput(Arc<Mutex<Lines>>);

#[derive(Debug, Default)]
struct Lines {
    lines: VecDeque<(Instant, Vec<u8>)>,
    bytes: usize,
    /// The worst failure in any line so far.
    failure: Option<EndCause>,
}

impl RecentOutputs {
    pub(super) fn read(&self) -> Outputs {
        let in_errors = self.errors.lock().failure;
        let failure = in_errors.max(self.output.lock().failure);
        Outputs { errors: self.errors.read(), output: self.output.read(), failure }
    }

    /// Empties the lines of a log that `logs.allow` names, so that none explains an exit.
    pub(super) fn without_allowed_lines(&self, log: String) -> String {
        let Some(system) = self.system.get() else { return log };
        let lines = log.split('\n').map(|line| if is_allowed(&**system, line) { "" } else { line });
        Vec::from_iter(lines).join("\n")
    }
}

impl RecentOutput {
    pub(super) fn add(&self, line: &[u8], failure: Option<EndCause>) {
        let mut recent = self.lock();
        recent.failure = recent.failure.max(failure);
        while recent.bytes > BYTES_MAX
            && let Some((_, oldest)) = recent.lines.pop_front()
        {
            recent.bytes -= oldest.len();
        }
        recent.bytes += line.len();
        recent.lines.push_back((Instant::now(), line.into()));
    }

    fn read(&self) -> Vec<Printed> {
        let now = Instant::now();
        let mut printed = Vec::new();
        for (time, line) in &self.lock().lines {
            let text = secrets::masked(&String::from_utf8_lossy(line)).trim_end().into();
            printed.push(Printed { text, age: now - *time });
        }
        printed
    }

    fn lock(&self) -> MutexGuard<'_, Lines> {
        self.0.lock().expect("nothing panics with this lock")
    }
}

fn is_allowed(system: &dyn System, line: &str) -> bool {
    [line, &plain_text(line)]
        .iter()
        .any(|it| system.log_rule(it.trim_end()) == Some(LogRule::Allow))
}
