//! Records the messages between nodes: one line per message in `messages.jsonl`. The first message
//! that a node sends as leader of a term also goes into the history.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use anyhow::Context;
use faultline_base::recorder::{Line, Recorder};
use faultline_spec::workload::MessageKind;
use serde::Serialize;
use serde_json::json;

use super::{Details, LateMessage, Message};
use crate::LinkName;

/// The most lines that a run writes. Later messages are only counted, because the file is for human
/// readers and need not grow further.
const LINES_MAX: u64 = 200_000;

/// The record of all messages of a run.
#[derive(Debug)]
pub struct Journal {
    recorder: Arc<Recorder>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    file: Option<BufWriter<File>>,
    /// The number of lines so far, including those beyond the limit, which are not written.
    lines: u64,
    /// The observed leaders of each term. If a term has several, the checker decides the verdict.
    leaders: BTreeSet<(u64, String)>,
    /// The number of messages of each kind sent on each link.
    arrived: BTreeMap<LinkName, BTreeMap<MessageKind, u64>>,
}

impl Journal {
    /// Creates an empty journal.
    pub fn create(path: &Path, recorder: Arc<Recorder>) -> anyhow::Result<Self> {
        let file = File::create(path);
        let file = file.with_context(|| format!("cannot write {}", path.display()))?;
        let state = State { file: Some(BufWriter::new(file)), ..State::default() };
        Ok(Self { recorder, state: Mutex::new(state) })
    }

    /// Creates a journal that only counts messages, and records the leader in the history.
    pub fn without_file(recorder: Arc<Recorder>) -> Self {
        Self { recorder, state: Mutex::default() }
    }

    /// Returns the time on the run's clock.
    pub(super) fn now(&self) -> Duration {
        self.recorder.now()
    }

    /// Records a message on a link and its fate. `sent` is when it set out, if that was before.
    pub(super) fn note(
        &self,
        now: Duration,
        sent: Option<Duration>,
        link: &LinkName,
        message: &Message,
        fate: Option<&str>,
    ) {
        let mut state = self.lock();
        let Message { kind, term, .. } = message;
        // Unlike `entry`, this clones the name only for a new link.
        if !state.arrived.contains_key(link) {
            state.arrived.insert(link.clone(), BTreeMap::new());
        }
        let arrived = state.arrived.get_mut(link).expect("it was just inserted");
        *arrived.entry(*kind).or_default() += 1;

        if kind.is_of_leader()
            && let Some(term) = *term
        {
            let (sender, _) = link;
            let is_new = state.leaders.insert((term, sender.clone()));
            if is_new {
                let line = Line::nemesis("wire-leader", json!({ "term": term }));
                self.recorder.record(Line { node: Some(sender.clone()), ..line });
            }
        }
        state.write(now, link, message, sent, fate);
    }

    /// Records that a message arrived later than it was sent.
    pub(super) fn note_late(&self, link: &LinkName, late: &LateMessage) {
        self.lock().write(self.now(), link, &late.message, Some(late.sent), None);
    }

    /// Returns how many messages of each kind were sent on the given links so far.
    pub(super) fn arrived(&self, links: &[LinkName]) -> BTreeMap<MessageKind, u64> {
        let state = self.lock();
        let mut sums = BTreeMap::new();
        for (kind, count) in links.iter().filter_map(|link| state.arrived.get(link)).flatten() {
            *sums.entry(*kind).or_default() += count;
        }
        sums
    }

    /// Completes the file: adds the number of omitted messages, if any, and flushes.
    pub(super) fn finish(&self) {
        let State { file, lines, .. } = &mut *self.lock();
        let Some(file) = file else { return };
        // Write errors are ignored, as for every line of this file.
        if let Some(more @ 1..) = lines.checked_sub(LINES_MAX) {
            let _ = writeln!(file, "{}", json!({ "not_shown": more }));
        }
        let _ = file.flush();
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no thread panics while it writes")
    }
}

impl State {
    fn write(
        &mut self,
        now: Duration,
        link: &LinkName,
        message: &Message,
        sent: Option<Duration>,
        fate: Option<&str>,
    ) {
        let (from, to) = link;
        self.lines += 1;
        if self.lines > LINES_MAX {
            return;
        }
        let Some(file) = &mut self.file else { return };
        let line = MessageLine {
            time: now.as_nanos() as u64,
            sent: sent.map(|sent| sent.as_nanos() as u64),
            from,
            to,
            kind: message.kind.name(),
            term: message.term,
            details: &message.details,
            fate,
        };
        // Write errors are ignored, because this file is a convenience. A full disk ends the run
        // when the history is written.
        let written = serde_json::to_writer(&mut *file, &line);
        let _ = written.map(|()| file.write_all(b"\n"));
    }
}

/// A line of the file.
#[derive(Serialize)]
struct MessageLine<'a> {
    time: u64,
    /// When it was sent, if it arrived later.
    #[serde(skip_serializing_if = "Option::is_none")]
    sent: Option<u64>,
    from: &'a str,
    to: &'a str,
    #[serde(rename = "type")]
    kind: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    term: Option<u64>,
    #[serde(flatten)]
    details: &'a Details,
    #[serde(skip_serializing_if = "Option::is_none")]
    fate: Option<&'a str>,
}
