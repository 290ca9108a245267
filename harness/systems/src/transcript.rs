//! What a client sent and got during one operation, in words, for `doctor` and for reports.
//!
//! Clients note each message. That costs nothing unless the caller records a transcript.

use std::cell::RefCell;

use faultline_base::sanitize::shortened_within;
use faultline_spec::template::{Expression, Scope};

/// The most characters of one entry.
const ENTRY_CHARS_MAX: usize = 400;

tokio::task_local! {
    static CURRENT: RefCell<Transcript>;
}

/// The messages of one operation or probe.
#[derive(Clone, Debug, Default)]
pub struct Transcript {
    pub entries: Vec<(Part, String)>,
    /// The last response to a request of the system file, as its rules see it.
    pub(crate) response: Option<Scope>,
}

/// What an entry of a transcript is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    Request,
    Response,
    /// The rule of the system file that interpreted the response.
    Rule,
}

impl Transcript {
    /// Does some work, and records what it notes.
    pub async fn of<T>(work: impl Future<Output = T>) -> (T, Self) {
        let recorded = async { (work.await, CURRENT.with(RefCell::take)) };
        CURRENT.scope(RefCell::default(), recorded).await
    }

    /// Returns all entries of one kind as one text, if there are any.
    pub fn joined(&self, part: Part) -> Option<String> {
        let entries = self.entries.iter().filter(|(own, _)| *own == part);
        let texts = Vec::from_iter(entries.map(|(_, text)| text.as_str()));
        if texts.is_empty() { None } else { Some(texts.join("; ")) }
    }

    /// Adds a rule of the file, on one line.
    pub(crate) fn add_rule(&mut self, key: &str, rule: &Expression) {
        let source = Vec::from_iter(rule.source().lines().map(str::trim)).join(" ");
        self.add(Part::Rule, &format!("{key}: {source}"));
    }

    pub(crate) fn add(&mut self, part: Part, text: &str) {
        self.entries.push((part, shortened_within(text, ENTRY_CHARS_MAX)));
    }
}

/// Adds an entry to the transcript of this task, if it has one.
pub(crate) fn note(part: Part, text: impl FnOnce() -> String) {
    let _ = CURRENT.try_with(|transcript| transcript.borrow_mut().add(part, &text()));
}

/// Notes a rule that holds for the response, or that gives its value.
pub(crate) fn note_rule(key: &str, rule: &Expression) {
    let _ = CURRENT.try_with(|transcript| transcript.borrow_mut().add_rule(key, rule));
}

/// Notes the response to a request of the system file.
pub(crate) fn note_response(response: &Scope) {
    let _ = CURRENT.try_with(|transcript| {
        let mut transcript = transcript.borrow_mut();
        let is_only_connection =
            response.text("output") == Some("") && response.value("exit").is_none();
        let summary = if is_only_connection { "connected".into() } else { response.summary() };
        transcript.add(Part::Response, &summary);
        transcript.response = Some(response.clone());
    });
}
