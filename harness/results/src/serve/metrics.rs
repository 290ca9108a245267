//! The metrics of runs in Prometheus' text format.
//!
//! A run may go on for days. So each response reads only what its history has got since the last
//! one, and keeps sums.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use checker::history::{Event, EventType, Process, Stage};
use checker::input::located;
use checker::nemesis::FaultLine;
use faultline_base::sanitize::shortened;
use flate2::read::MultiGzDecoder;

use super::files::refuse_links;
use crate::old_runs::OldRun;
use crate::state::State;

/// How many runs have metrics: the newest ones.
const RUNS_MAX: usize = 20;
/// The most bytes that are read of a history for one response.
const BYTES_MAX: u64 = 64 << 20;
/// The most names and outcomes of operations that a run has metrics for.
const OPERATIONS_MAX: usize = 1_000;
/// The longest name of an operation, in characters.
const NAME_CHARS_MAX: usize = 100;

/// The sums of all histories so far, by run directory.
#[derive(Debug, Default)]
pub(super) struct Metrics(Mutex<BTreeMap<PathBuf, Sums>>);

/// The totals of a history so far.
#[derive(Debug, Default)]
struct Sums {
    /// How much of it was read, in uncompressed bytes.
    offset: u64,
    /// Whether it is compressed, so that it no longer grows, and was read to its end.
    is_complete: bool,
    /// The time of its last event, in nanoseconds since the start of the run.
    time: u64,
    /// Operations, by name and outcome.
    operations: BTreeMap<(String, &'static str), u64>,
    /// Faults that have ended, by whether they had an effect.
    faults: BTreeMap<bool, u64>,
}

impl Metrics {
    /// Returns the metrics of the newest of these runs, which come first.
    pub(super) fn text(&self, mut runs: Vec<OldRun>) -> String {
        runs.truncate(RUNS_MAX);
        runs.retain(|run| refuse_links(&run.path).is_ok());
        let mut known = self.0.lock().expect("no thread panics while it adds");
        let paths: BTreeSet<_> = runs.iter().map(|run| &run.path).collect();
        known.retain(|path, _| paths.contains(path));
        for run in &runs {
            let sums = known.entry(run.path.clone()).or_default();
            // A run whose history was pruned keeps its result only.
            let _ = sums.read_on(&run.path.join("history.jsonl"));
        }
        let with_sums = runs.iter().map(|run| (run, &known[&run.path]));
        format(&with_sums.collect::<Vec<_>>())
    }
}

impl Sums {
    /// Adds the events that were appended to a history since the last call.
    fn read_on(&mut self, history: &Path) -> io::Result<()> {
        let history = located(history);
        // Opening a FIFO would wait for a writer.
        if self.is_complete || !std::fs::metadata(&history)?.is_file() {
            return Ok(());
        }
        let mut file = File::open(&history)?;
        if history.extension().is_none_or(|extension| extension != "gz") {
            file.seek(SeekFrom::Start(self.offset))?;
            return self.read_lines(file);
        }

        // A compressed file cannot seek, so skip what was read before by decompressing it.
        let mut plain = MultiGzDecoder::new(file);
        let before = self.offset;
        io::copy(&mut plain.by_ref().take(before), &mut io::sink())?;
        self.read_lines(plain)?;
        self.is_complete = self.offset == before;
        Ok(())
    }

    fn read_lines(&mut self, reader: impl Read) -> io::Result<()> {
        let mut lines = BufReader::new(reader.take(BYTES_MAX));
        let mut line = Vec::new();
        while lines.read_until(b'\n', &mut line)? > 0 {
            // The rest of a line that is being written comes with the next response.
            if line.pop() != Some(b'\n') {
                break;
            }
            self.offset += line.len() as u64 + 1;
            if let Ok(event) = serde_json::from_slice(&line) {
                self.add(event);
            }
            line.clear();
        }
        Ok(())
    }

    fn add(&mut self, event: Event) {
        self.time = self.time.max(event.time);
        if event.process == Process::Nemesis {
            if event.stage == Some(Stage::End) {
                let is_effective = FaultLine::of(&event).effective() == Some(true);
                *self.faults.entry(is_effective).or_default() += 1;
            }
            return;
        }
        let outcome = match event.event_type {
            EventType::Invoke => return,
            EventType::Ok => "ok",
            EventType::Fail => "fail",
            EventType::Info => "info",
        };
        let operation = (shortened(&event.f, NAME_CHARS_MAX), outcome);
        if self.operations.len() < OPERATIONS_MAX || self.operations.contains_key(&operation) {
            *self.operations.entry(operation).or_default() += 1;
        }
    }
}

/// Writes one family of metrics after the other, as the format wants it.
fn format(runs: &[(&OldRun, &Sums)]) -> String {
    let mut text = String::new();
    let mut family = |name: &str, kind: &str, help: &str, samples: Vec<(String, String)>| {
        let _ = writeln!(text, "# HELP {name} {help}\n# TYPE {name} {kind}");
        for (labels, value) in samples {
            let _ = writeln!(text, "{name}{{{labels}}} {value}");
        }
    };
    let of_run = |run: &OldRun| {
        format!("run=\"{}\",workload=\"{}\"", escaped(&run.name()), escaped(&run.info.workload))
    };

    let operations = runs.iter().flat_map(|(run, sums)| {
        sums.operations.iter().map(|((name, outcome), count)| {
            let own = format!("operation=\"{}\",outcome=\"{outcome}\"", escaped(name));
            (format!("{},{own}", of_run(run)), count.to_string())
        })
    });
    let help = "Completed client operations.";
    family("faultline_operations_total", "counter", help, operations.collect());

    let faults = runs.iter().flat_map(|(run, sums)| {
        [true, false].map(|effective| {
            let count = sums.faults.get(&effective).copied().unwrap_or_default();
            (format!("{},effective=\"{effective}\"", of_run(run)), count.to_string())
        })
    });
    family("faultline_faults_total", "counter", "Faults that have ended.", faults.collect());

    let results = runs.iter().flat_map(|(run, _)| {
        State::ALL.map(|state| {
            let is_it = u8::from(run.state == state);
            (format!("{},result=\"{}\"", of_run(run), state.key()), is_it.to_string())
        })
    });
    let help = "1 for the run's result, 0 for the other results.";
    family("faultline_run_result", "gauge", help, results.collect());

    let length =
        |(run, sums): &(&OldRun, &Sums)| (of_run(run), format!("{:.3}", sums.time as f64 / 1e9));
    let help = "Time from the start of a run to its last event.";
    family("faultline_run_seconds", "gauge", help, runs.iter().map(length).collect());
    text
}

/// Escapes the value of a label.
fn escaped(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_new_and_complete_lines_are_added() {
        let place = tempfile::tempdir().unwrap();
        let history = place.path().join("history.jsonl");
        let line =
            |index: u64, rest: &str| format!("{{\"index\":{index},\"time\":{index},{rest}}}\n");
        let read = "\"process\":0,\"type\":\"ok\",\"f\":\"read\",\"value\":1";
        let end = "\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"resume\",\"stage\":\"end\",\
                   \"value\":{\"effective\":true}";
        let whole = line(1, read) + &line(2, end);
        std::fs::write(&history, &whole[..whole.len() - 3]).unwrap();
        let mut sums = Sums::default();
        let mut seen = || {
            sums.read_on(&history).unwrap();
            (sums.operations.values().sum::<u64>(), sums.faults.get(&true).copied(), sums.time)
        };
        assert_eq!(seen(), (1, None, 1));
        std::fs::write(&history, whole.clone() + &line(3, read)).unwrap();
        assert_eq!(seen(), (2, Some(1), 3));
        assert_eq!(seen(), (2, Some(1), 3), "nothing is counted twice");

        let file = File::create(history.with_added_extension("gz")).unwrap();
        let mut compressed = flate2::write::GzEncoder::new(file, flate2::Compression::fast());
        let text = whole + &line(3, read) + &line(4, read);
        io::Write::write_all(&mut compressed, text.as_bytes()).unwrap();
        compressed.finish().unwrap();
        std::fs::remove_file(&history).unwrap();
        assert_eq!([seen(), seen(), seen()], [(3, Some(1), 4); 3]);
        assert_eq!(escaped("a\"b\\c\nd"), "a\\\"b\\\\c\\nd");
    }
}
