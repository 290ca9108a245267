//! Traces: what an incarnation of a node did, as JSON lines (`checker/base/src/trace/README.md`).
//!
//! Properties over traces need no order across nodes, because each line has the node's sequence
//! number and term. The node defines the format a second time, and a test there compares both.

mod event;
mod line;

use std::path::{Path, PathBuf};

pub use self::event::{Event, Hash, Line, Position};
pub use self::line::TraceLine;
use crate::history::{lines, read_decompressed};
use crate::input::InputLimits;

/// The trace of an incarnation of a node.
#[derive(Clone, Debug, PartialEq)]
pub struct Trace {
    /// The node.
    pub node: String,
    /// The number of its starts so far.
    pub incarnation: u64,
    /// Its lines in order, without gaps. The last ones may be missing if the node was killed.
    pub lines: Vec<Line>,
}

/// The reason why a trace cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A file or directory cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// Why not.
        source: std::io::Error,
    },
    /// The name of a file has no node and incarnation.
    #[error("{}: a trace is called <node>.<incarnation>.jsonl", path.display())]
    Name {
        /// The file.
        path: PathBuf,
    },
    /// A line is invalid.
    #[error("{}: line {line}: {reason}", path.display())]
    Line {
        /// The file.
        path: PathBuf,
        /// The line, from 1.
        line: usize,
        /// The reason for the error.
        reason: String,
    },
}

/// Reads all traces of a directory, sorted by node and incarnation. An incomplete last line is
/// ignored, because the node may have been killed while writing it.
pub fn read_dir(dir: &Path, limits: &InputLimits) -> Result<Vec<Trace>, Error> {
    let io = |source| Error::Io { path: dir.to_path_buf(), source };
    let mut traces = Vec::new();
    for entry in std::fs::read_dir(dir).map_err(io)? {
        let path = entry.map_err(io)?.path();
        // Compressed traces are read by their plain names, so that none is read twice.
        let is_compressed = path.extension().is_some_and(|extension| extension == "gz");
        let plain = if is_compressed { path.with_extension("") } else { path };
        let is_trace = plain.extension().is_some_and(|extension| extension == "jsonl");
        let has_plain_copy = || is_compressed && plain.exists();
        if is_trace && !has_plain_copy() {
            traces.push(read(&plain, limits)?);
        }
    }
    traces.sort_by(|a, b| (&a.node, a.incarnation).cmp(&(&b.node, b.incarnation)));
    Ok(traces)
}

fn read(path: &Path, limits: &InputLimits) -> Result<Trace, Error> {
    let (node, incarnation) =
        parse_file_name(path).ok_or_else(|| Error::Name { path: path.to_path_buf() })?;
    let bytes = read_decompressed(path, limits)
        .map_err(|source| Error::Io { path: path.to_path_buf(), source })?;
    let mut trace = Trace { node, incarnation, lines: Vec::new() };
    for (line, text, complete) in lines(&bytes) {
        let wrong = |reason| Error::Line { path: path.to_path_buf(), line, reason };
        match TraceLine::parse(text) {
            Ok(written) => {
                check_next_line(&trace, &written).map_err(wrong)?;
                trace.lines.push(written.line);
            }
            // The node may have been killed while it wrote its last line.
            Err(_) if !complete => {}
            Err(reason) => return Err(wrong(reason)),
        }
    }
    Ok(trace)
}

/// Splits `n1.2.jsonl` into the node and the incarnation.
fn parse_file_name(path: &Path) -> Option<(String, u64)> {
    let (node, incarnation) = path.file_stem()?.to_str()?.rsplit_once('.')?;
    Some((node.to_string(), incarnation.parse().ok()?))
}

/// Checks that a line is the next one of this trace.
fn check_next_line(trace: &Trace, line: &TraceLine) -> Result<(), String> {
    if (&line.node, line.incarnation) != (&trace.node, trace.incarnation) {
        return Err(format!("written by {}.{}, not by this node", line.node, line.incarnation));
    }
    let expected = trace.lines.len() as u64;
    if line.seq != expected {
        return Err(format!(
            "sequence number {} where {expected} was expected: lines are missing",
            line.seq
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(node: &str, incarnation: u64, seq: u64) -> String {
        let what = Line { time: 0, term: 1, event: Event::BecameCandidate };
        let line = TraceLine { node: node.into(), incarnation, seq, line: what };
        serde_json::to_string(&line).unwrap() + "\n"
    }

    fn check(name: &str, text: &str, expected: Result<usize, &str>) {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(name), text).unwrap();
        match (read_dir(dir.path(), &InputLimits::default()), expected) {
            (Ok(traces), Ok(count)) => assert_eq!(traces[0].lines.len(), count, "{text}"),
            (Err(error), Err(words)) => {
                assert!(error.to_string().contains(words), "{error}");
            }
            (result, _) => panic!("{text}: {result:?}"),
        }
    }

    #[test]
    fn valid_traces_are_read_and_invalid_ones_refused() {
        let two = line("n1", 1, 0) + &line("n1", 1, 1);
        check("n1.1.jsonl", &two, Ok(2));
        check("n1.1.jsonl", &two[..two.len() - 5], Ok(1));
        check("n1.1.jsonl", "", Ok(0));
        check(
            "n1.1.jsonl",
            &(line("n1", 1, 0) + &line("n1", 1, 2)),
            Err("line 2: sequence number 2 where 1"),
        );
        check("n1.1.jsonl", &line("n2", 1, 0), Err("line 1: written by n2.1"));
        check("n1.2.jsonl", &line("n1", 1, 0), Err("written by n1.1"));
        check("n1.1.jsonl", &("{\n".to_string() + &two), Err("line 1"));
        check("n1.jsonl", &two, Err("<node>.<incarnation>.jsonl"));
    }
}
