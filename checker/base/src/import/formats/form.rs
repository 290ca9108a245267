//! The forms in which a history may be written, and how each is recognised: from its first bytes,
//! never from its name.

use serde_json::{Map, Value};

use super::csv::Head;
use crate::history::read::formats::log;
use crate::history::read::options::field_map::FieldMap;
use crate::import::records::calls::Calls;

/// The form of a history.
#[derive(Debug)]
pub(crate) enum Form {
    /// JSON lines of our own: each has an index and a time.
    JsonLines,
    /// JSON objects, in an array or one after another: events or operations.
    Objects,
    /// EDN: Jepsen's stored histories and Porcupine's logs of a key-value store.
    Edn,
    /// Jepsen's log.
    JepsenLog,
    /// Jepsen's `history.txt`.
    JepsenText,
    /// A table: CSV.
    Table(Head),
}

/// Recognises a form from the first bytes of a text.
type Recogniser = fn(&[u8], &FieldMap) -> Option<Form>;

/// All forms, in the order in which they are tried.
const FORMS: [Recogniser; 6] = [
    |text, _| is_edn(text).then_some(Form::Edn),
    |text, _| text.starts_with(b"[").then_some(Form::Objects),
    recognise_objects,
    |text, _| log::is_operation(text).then_some(Form::JepsenText),
    |text, _| log::is_log(text).then_some(Form::JepsenLog),
    |text, map| Head::find(text, map).map(Form::Table),
];

impl Form {
    /// Detects the form; nothing if it is none of these.
    pub(crate) fn of(prefix: &[u8], map: &FieldMap) -> Option<Self> {
        let text = prefix.trim_ascii_start();
        FORMS.iter().find_map(|recognise| recognise(text, map))
    }
}

/// Recognises a sequence of JSON objects. A file that needs a field map is never native.
fn recognise_objects(text: &[u8], map: &FieldMap) -> Option<Form> {
    if !text.starts_with(b"{") {
        return None;
    }
    Some(if map.is_empty() { of_objects(text) } else { Form::Objects })
}

/// Whether a text is EDN. Field names begin with a colon in EDN, and with a quote in JSON.
fn is_edn(text: &[u8]) -> bool {
    match text.first() {
        Some(b';' | b'(') => true,
        // A comment above a table begins with `#` and a blank.
        Some(b'#') => text.get(1).is_some_and(|next| !next.is_ascii_whitespace() && *next != b'#'),
        Some(b'{') => {
            matches!(text[1..].trim_ascii_start().first(), Some(b':' | b';' | b'#' | b','))
        }
        Some(b'[') => match text[1..].trim_ascii_start() {
            [] | [b']', ..] => false,
            [b'{', inside @ ..] => {
                !matches!(inside.trim_ascii_start().first(), Some(b'"' | b'}') | None)
            }
            _ => true,
        },
        _ => false,
    }
}

/// Distinguishes native JSON lines, which each have an index and a time, from other objects.
fn of_objects(text: &[u8]) -> Form {
    let (line, is_complete) = match memchr::memchr(b'\n', text) {
        Some(end) => (&text[..end], true),
        None => (text, false),
    };

    // An index or a time of -1 stands for an unknown one.
    let is_known = |value: Option<&Value>| value.is_some_and(|value| value != -1);
    let is_native = match serde_json::from_slice::<Map<String, Value>>(line) {
        Ok(event) => {
            let has_floats = ["index", "time", "process"]
                .iter()
                .any(|name| event.get(*name).is_some_and(Value::is_f64));
            let has_index_and_time = is_known(event.get("index")) && is_known(event.get("time"));
            has_index_and_time
                && !has_floats
                && Calls::of_first(&event.into_iter().collect(), &FieldMap::default()).is_none()
        }
        // A native line never ends with a comma.
        Err(_) if is_complete && line.trim_ascii_end().ends_with(b",") => false,
        // An opening bracket at the end of the line begins an object that spans several lines.
        Err(error) if error.is_eof() && is_complete => {
            !matches!(line.trim_ascii_end().last(), Some(b'{' | b'['))
        }
        // The prefix ends within the line, so only the names of the fields can be searched for.
        Err(error) if error.is_eof() => [b"\"index\"".as_slice(), b"\"time\""]
            .iter()
            .all(|name| memchr::memmem::find(line, name).is_some()),
        // The reader of JSON lines reports the syntax error.
        Err(_) => true,
    };
    if is_native { Form::JsonLines } else { Form::Objects }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn form_is_detected_from_the_first_bytes() {
        let cases = [
            ("", "None"),
            ("rubbish", "None"),
            ("{\"index\":0,\"time\":0}", "JsonLines"),
            ("  \n { \"index\":0,\"time\":5}", "JsonLines"),
            ("{\"index\":0,\"time\":-1}\n", "Objects"),
            ("{\"process\":0}", "Objects"),
            ("{\n  \"index\":0", "Objects"),
            ("[{\"type\"", "Objects"),
            ("[ ]", "Objects"),
            ("[\n{:type :ok", "Edn"),
            ("[#jepsen.history.Op{", "Edn"),
            ("({:type", "Edn"),
            ("{:process 0", "Edn"),
            ("{ :process 0", "Edn"),
            ("; a comment", "Edn"),
            ("#knossos.op.Op{", "Edn"),
            ("INFO  jepsen.util - 3\t:invoke", "JepsenLog"),
            ("0\t:invoke\t:read\tnil", "JepsenText"),
            ("client,op,start,end", "Table"),
            ("# run 7\nclient,op,start,end", "Table"),
            ("My test\n\nop;begin (ms);end (ms)", "Table"),
        ];
        for (text, form) in cases {
            let found = Form::of(text.as_bytes(), &FieldMap::default())
                .map_or_else(|| "None".into(), |form| format!("{form:?}"));
            assert!(found.starts_with(form), "{text}: {found}");
        }
    }
}
