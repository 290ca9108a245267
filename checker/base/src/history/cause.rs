//! Why an operation did not succeed. Clients record that in the field `cause`, because the text of
//! an error is the server's, and may say anything.

use schemars::JsonSchema;
use strum::{EnumString, IntoStaticStr};

use super::{History, Outcome, Shape, ValueId, View, strip_unframed};

/// How the error of an operation begins if its response claims success, and makes no sense.
pub const NOT_UNDERSTOOD: &str = "not understood: ";
/// The error of an operation that timed out before its client adapter had responded to `init`.
#[doc(hidden)]
pub const ADAPTER_IS_STARTING: &str = "not sent: the adapter is still starting";

/// The cause of a *fail* or an *info*.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr, JsonSchema)]
#[strum(serialize_all = "kebab-case")]
#[schemars(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Cause {
    /// The state of the object forbids the operation, as a held lock does. The system works.
    State,
    /// The system responded with any other error.
    Error,
    /// The response claims success, but its value does not fit the operation.
    NotUnderstood,
    /// The request never left the client.
    NotSent,
    /// The connection broke before a complete response arrived.
    Disconnected,
    /// No response arrived in time.
    Timeout,
    /// The workload made the client abort or crash. That says nothing about the system.
    Planned,
}

/// The refusals of the reference node, as histories without causes have them.
const REFUSALS: [&str; 8] = [
    "mismatch",
    "held",
    "not held",
    "overflow",
    "insufficient",
    "wrong kind of object",
    "answered before",
    "no such session",
];
/// The prefixes of the reference node's refusals for size, in histories without causes.
const LIMITS: [&str; 2] = ["the object would exceed", "the answer would exceed"];

impl Cause {
    /// The name of the field in a history.
    pub const FIELD: &str = "cause";

    /// Returns the value of that field.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Infers the cause for a line that has none, as in a history of another recorder.
    pub fn of_error(error: &str) -> Self {
        let error = strip_unframed(error).unwrap_or(error);
        if REFUSALS.contains(&error) || LIMITS.iter().any(|it| error.starts_with(it)) {
            Self::State
        } else if error.starts_with("not understood: ") {
            Self::NotUnderstood
        } else if error.contains("timed out") {
            Self::Timeout
        } else if error.starts_with("not sent") {
            Self::NotSent
        } else {
            Self::Error
        }
    }
}

impl History {
    /// Stores the cause of an operation, if that is the only extra field of its line. Returns
    /// whether it was.
    pub(super) fn take_cause(&mut self, place: usize, fields: ValueId) -> bool {
        let Shape::Map([[name, value]]) = self.values.shape(fields) else { return false };
        let cause = self.values.as_text(*value).and_then(|text| text.parse().ok());
        if cause.is_none() || self.values.as_text(*name) != Some(Cause::FIELD) {
            return false;
        }
        self.causes.resize(self.operations.len(), None);
        self.causes[place] = cause;
        true
    }
}

impl View<'_> {
    #[doc(hidden)]
    pub fn failed_as_planned(&self) -> bool {
        self.recorded_cause() == Some(Cause::Planned)
    }

    /// Returns why the operation did not succeed.
    #[doc(hidden)]
    pub fn cause(&self) -> Option<Cause> {
        if self.outcome() == Outcome::Ok {
            return None;
        }
        let inferred = || self.error().map_or(Cause::Timeout, Cause::of_error);
        Some(self.recorded_cause().unwrap_or_else(inferred))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Format;

    const PHASE: &str =
        r#"{"index":0,"time":0,"process":"nemesis","type":"info","f":"phase","value":{}}"#;

    fn read(text: &[u8]) -> History {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, text).unwrap();
        History::read(file.path()).unwrap()
    }

    fn failed_write(first_line: &str, fields: &str) -> History {
        let line = |index, kind| {
            format!(r#""index":{index},"time":1,"process":0,"type":"{kind}","f":"write","value":1"#)
        };
        let invoke = line(1, "invoke");
        let fail = line(2, "fail");
        read(format!("{first_line}\n{{{invoke}}}\n{{{fail},{fields}}}\n").trim_start().as_bytes())
    }

    #[test]
    fn text_counts_only_in_a_line_without_a_cause() {
        let cause = |fields| failed_write(PHASE, fields).view(0).cause().unwrap();
        assert_eq!(cause(r#""error":"overflow","cause":"error""#), Cause::Error);
        assert_eq!(cause(r#""error":"\"sold out\"","cause":"state""#), Cause::State);
        assert_eq!(cause(r#""error":"overflow""#), Cause::State);
    }

    #[test]
    fn cause_survives_a_conversion() {
        let history = failed_write(PHASE, r#""error":"overflow","cause":"error""#);
        for format in [Format::Json, Format::Edn] {
            let mut text = Vec::new();
            history.write(format, &mut text).unwrap();
            assert_eq!(read(&text).view(0).cause(), Some(Cause::Error));
        }
    }

    #[test]
    fn field_of_another_recorder_stays_an_ordinary_field() {
        assert!(failed_write(PHASE, r#""cause":"timeout""#).field_names().is_empty());
        assert!(failed_write("", r#""cause":"timeout""#).field_names().contains_key("cause"));
    }
}
