//! Collects the SDK records of all processes of a run, and writes what is new into the history.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use checker::run_checks::commands::{Assertion, DOUBT, Execution, State, UNKNOWN_SOURCE};
use faultline_base::recorder::{Line, Recorder};
use faultline_os::sink::Receiver;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use super::records::{Parser, Record};

/// The most messages of a run in each state, and the most of one execution.
const MESSAGES_MAX: usize = 20_000;
const OF_EXECUTION_MAX: usize = 100;
/// The most text that the records of a run add to its history.
const TEXT_MIB_MAX: usize = 128;
/// The most writers of one file that are in the middle of a record.
const WRITERS_MAX: usize = 64;
const PROBLEMS_MAX: usize = 10;

/// Receives the bytes that processes write to their record files.
pub(super) struct Collector {
    recorder: Arc<Recorder>,
    collected: Mutex<Collected>,
    /// Cancelled by the setup record.
    pub(super) set_up: CancellationToken,
    /// Cancelled by the first violation.
    pub(super) violated: CancellationToken,
}

#[derive(Default)]
struct Collected {
    /// By the number of their file.
    sources: BTreeMap<u64, Source>,
    /// The messages that are in the history already, by state.
    seen: BTreeMap<State, BTreeSet<String>>,
    /// The reasons against a pass that are in the history already.
    problems: BTreeSet<String>,
    /// How much text the records have added so far.
    text_bytes: usize,
    is_closed: bool,
}

/// A start of a node, or an execution of a command.
#[derive(Default)]
struct Source {
    name: String,
    /// With what its records have reported so far.
    execution: Option<Execution>,
    /// The parser of each writer that is in the middle of a record.
    writers: BTreeMap<u64, Parser>,
}

impl Collector {
    pub(super) fn new(recorder: Arc<Recorder>) -> Self {
        let (collected, set_up, violated) = Default::default();
        Self { recorder, collected, set_up, violated }
    }

    pub(super) fn add(&self, file: u64, name: String, execution: Option<Execution>) {
        self.lock().sources.insert(file, Source { name, execution, ..Source::default() });
    }

    /// Returns the execution that writes a file, with the assertions that it has evaluated.
    pub(super) fn execution(&self, file: u64) -> Option<Execution> {
        self.lock().sources.get(&file)?.execution.clone()
    }

    /// From now on, records are only added to their execution.
    pub(super) fn close(&self) {
        self.lock().is_closed = true;
    }

    pub(super) fn files(&self) -> Vec<u64> {
        self.lock().sources.keys().copied().collect()
    }

    /// Reads the rest of a file whose writers are gone.
    pub(super) fn remove(&self, file: u64) {
        let mut collected = self.lock();
        let writers = std::mem::take(&mut collected.source(file).writers);
        for record in writers.into_values().flat_map(Parser::finish) {
            self.handle_record(&mut collected, file, record);
        }
        collected.sources.remove(&file);
    }

    fn handle_record(&self, collected: &mut Collected, file: u64, record: Record) {
        let is_full = collected.text_bytes > TEXT_MIB_MAX << 20;
        let is_first_violation =
            |state: State| state == State::Violated && !self.violated.is_cancelled();
        let source = collected.source(file);
        match record {
            Record::Setup => self.set_up.cancel(),
            Record::Other => {}
            Record::Unreadable(text) => {
                let problem =
                    format!("{} wrote an SDK record that cannot be read: {text}", source.name);
                self.prevent_pass(collected, problem);
            }
            // The first violation is always recorded.
            Record::Assertion(assertion) if is_full && !is_first_violation(assertion.state) => {
                let problem = format!("assertions have over {TEXT_MIB_MAX} MiB of text");
                self.prevent_pass(collected, problem);
            }
            Record::Assertion(mut assertion) => {
                collected.text_bytes += source.attribute(&mut assertion);
                if !collected.is_closed {
                    self.record_assertion(collected, &assertion);
                }
            }
        }
    }

    /// Writes an assertion into the history, once for each message and state.
    fn record_assertion(&self, collected: &mut Collected, assertion: &Assertion) {
        let seen = collected.seen.entry(assertion.state).or_default();
        if seen.len() > MESSAGES_MAX {
            let problem = format!("assertions have more than {MESSAGES_MAX} different messages");
            return self
                .prevent_pass(collected, problem + ": move run-time values into their details");
        }
        if seen.insert(assertion.message.clone()) {
            let Assertion { message, location, details, .. } = assertion;
            collected.text_bytes += message.len() + location.len() + details.len();
            self.recorder.record(Line::nemesis(Assertion::F, json!(assertion)));
        }
        if assertion.state == State::Violated {
            self.violated.cancel();
        }
    }

    /// Records that assertions may have been missed, so that the run cannot pass.
    fn prevent_pass(&self, collected: &mut Collected, problem: String) {
        let has_room = !collected.is_closed && collected.problems.len() < PROBLEMS_MAX;
        if has_room && collected.problems.insert(problem.clone()) {
            self.recorder.record(Line::nemesis(DOUBT, problem.into()));
        }
    }

    fn lock(&self) -> MutexGuard<'_, Collected> {
        self.collected.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Receiver for Collector {
    fn written(&self, file: u64, writer: u64, bytes: &[u8]) {
        let mut collected = self.lock();
        let writers = &mut collected.source(file).writers;
        let mut parser = writers.remove(&writer).unwrap_or_default();
        let mut records = parser.push(bytes);
        if parser.is_empty() || writers.len() >= WRITERS_MAX {
            records.extend(parser.finish())
        } else {
            writers.insert(writer, parser);
        }
        for record in records {
            self.handle_record(&mut collected, file, record);
        }
    }

    fn lost(&self, file: u64) {
        let mut collected = self.lock();
        let problem = format!(
            "{} erased its SDK records, or never flushed them: use a current SDK, or allow user \
             namespaces and access to /dev/fuse",
            collected.source(file).name
        );
        self.prevent_pass(&mut collected, problem);
    }
}

impl Collected {
    fn source(&mut self, file: u64) -> &mut Source {
        self.sources
            .entry(file)
            .or_insert_with(|| Source { name: UNKNOWN_SOURCE.into(), ..Source::default() })
    }
}

impl Source {
    /// Marks an assertion as coming from this source, and adds its message to the execution.
    /// Returns the number of bytes that this adds.
    fn attribute(&mut self, assertion: &mut Assertion) -> usize {
        assertion.source.clone_from(&self.name);
        let Some(execution) = &mut self.execution else { return 0 };
        assertion.execution = Some(execution.id);
        let messages = match assertion.state {
            State::Held => &mut execution.held,
            State::Reached => &mut execution.reached,
            _ => return 0,
        };
        let is_new =
            messages.len() < OF_EXECUTION_MAX && messages.insert(assertion.message.clone());
        if is_new { assertion.message.len() } else { 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_of_a_run_is_limited_but_for_its_first_violation() {
        let directory = tempfile::tempdir().unwrap();
        let recorder = Recorder::create(&directory.path().join("history")).unwrap();
        let collector = Collector::new(Arc::new(recorder));
        collector.add(1, "a".into(), Some(Execution::default()));
        collector.lock().text_bytes = TEXT_MIB_MAX << 20;
        for (message, holds) in [("a", true), ("b", true), ("c", false), ("d", false)] {
            let record = json!({ "antithesis_assert": {
                "message": message, "assert_type": "always", "hit": true, "condition": holds,
            }});
            collector.written(1, 0, record.to_string().as_bytes());
        }
        assert_eq!(collector.execution(1).unwrap().held.len(), 1);
        assert_eq!(Vec::from_iter(collector.lock().seen.values().flatten()), ["a", "c"]);
        assert_eq!(collector.lock().problems.len(), 1);
    }
}
