//! Says which key of the file an unexpected response points to, and how to change it.
//!
//! An expression is suggested only if it gives the right results for the responses that were seen.

use base64::prelude::{BASE64_STANDARD, Engine};
use checker::history::{Cause, EventType};
use faultline_spec::plan::Action;
use faultline_spec::template::{Expression, Scope};
use faultline_spec::workload::ObjectKind;
use serde_json::Value;

use super::Surprise;
use super::operations::Attempt;
use super::script::{Expected, WRITTEN};
use crate::system_file::file::clients::ClientSpec;
use crate::system_file::file::response::is_error;

const VALUE_FORMS: &str = "`value` must give an integer for a register or a counter, a list of \
    them for a set, [delivery, value] for `receive`, and none for a missing key. \
    docs/system-files.md#clients has the other operations.";

pub(super) const MUST_REPLACE: &str = "A write must also replace the value of a key that exists. \
    A POST may only create, and a server may respond to the two cases with different statuses.";

/// Advises on the client of one kind of object.
pub(super) struct Adviser<'a> {
    pub(super) kind: ObjectKind,
    pub(super) spec: &'a ClientSpec,
}

impl Adviser<'_> {
    /// Explains a read of a missing key. `present` has read the same key after a write.
    pub(super) fn missing_key(&self, missing: &Attempt, present: &Attempt) -> Surprise {
        let Some(response) = &missing.transcript.response else { return self.unexpected(missing) };
        let value = self.value_rule(missing, present);
        if missing.claims_success() {
            let surprise = self.at(missing, "value", "a missing key must give none");
            return with_value_rule(surprise, value);
        }

        // If the key makes no difference to the response, the request itself is wrong.
        let is_same = present.outcome.error == missing.outcome.error;
        if is_same && response.value("status") != Some(404.into()) {
            return self.unexpected(missing);
        }
        let what = "`ok` must hold for a missing key, or the loss of a key would go unnoticed";
        let surprise = self.at(missing, "ok", what);
        let both = [response].into_iter().chain(&present.transcript.response);
        // The write has not worked yet, so the response for a key that exists is a guess.
        let ok = if is_same { Some("status in [200, 404]".into()) } else { condition(both) };
        let surprise = match ok {
            Some(ok) => surprise.advise(format!("Write  ok: {ok}")),
            None => surprise,
        };
        with_value_rule(surprise, value)
    }

    /// Explains a read of a second key that found the value of the first.
    pub(super) fn ignored_key(&self, read: &Attempt) -> Surprise {
        self.at_request(read, "a key that nobody wrote has the value of another key".into())
            .advise("The requests of `read` and `write` must both name the key:  {{ key }}")
    }

    /// Explains a read that did not find what `written` had written.
    pub(super) fn read_back(
        &self,
        missing: &Attempt,
        written: &Attempt,
        present: &Attempt,
    ) -> Surprise {
        let what = format!("the read did not return the {WRITTEN} that was written");
        let Some(response) = &present.transcript.response else {
            return self.unexpected(present);
        };
        if !extractions(response).is_empty() && present.claims_success() {
            let value = self.value_rule(missing, present);
            return with_value_rule(self.at(present, "value", what), value);
        }
        if !present.is_ok() {
            return self.unexpected(present);
        }
        self.at(written, "ok", what)
            .advise("If the response to the write is an error, `ok` must not hold for it.")
            .advise(
                "Otherwise compare the two requests above: the read may ask in the wrong place.",
            )
    }

    /// Explains a write at a follower whose outcome the next read has contradicted.
    pub(super) fn write_at_follower(&self, written: &Attempt) -> Surprise {
        let node = &written.node;
        if !written.is_ok() {
            let what = format!("the write at {node} counts as failed, but it took effect");
            return self.at(written, "fail", what).advise("`fail` must not hold for its response.");
        }
        self.at(written, "ok", format!("the write at {node} counts as ok, but it had no effect"))
            .advise("If its response is a refusal, `ok` must not hold for it, and `fail` may.")
            .advise(NO_CLUSTER)
    }

    /// Explains a response of a follower that claims success, and has a wrong value or none.
    pub(super) fn success_at_follower(&self, attempt: &Attempt) -> Surprise {
        let what = format!("the response of {} counts as ok, but its value is wrong", attempt.node);
        self.at(attempt, "ok", what)
            .advise("If that response is a refusal, `ok` must not hold for it.")
            .advise(NO_CLUSTER)
    }

    /// Says how to tell that a refusal had no effect. `rule` is the key for it.
    pub(super) fn uncertain_refusal(&self, attempt: &Attempt, rule: &str) -> String {
        let f = attempt.trial.operation.f();
        let uncertain = format!("this `{f}` may have taken effect, which weakens the checks");
        let error = attempt.transcript.response.as_ref().filter(|response| is_error(response));
        match condition(error) {
            Some(condition) => format!(
                "{uncertain}. If the server responds so only where it has not, add  {rule}: \
                 {condition}"
            ),
            None if self.spec.has_rules() => format!("{uncertain}. If it has not, add `{rule}`"),
            None => uncertain,
        }
    }

    /// Explains any other outcome that a correct server does not give.
    pub(super) fn unexpected(&self, attempt: &Attempt) -> Surprise {
        let Attempt { trial, outcome, transcript, .. } = attempt;
        let f = trial.operation.f();
        if attempt.is_ok() && trial.expected == Expected::Refusal {
            let what = format!("this `{f}` must be refused, but it counts as ok");
            return self.at(attempt, "ok", what).advise("`ok` must not hold for its response.");
        }
        if attempt.claims_success() {
            let expected = match &trial.expected {
                Expected::Nothing => ", instead of nothing".into(),
                Expected::Written => format!(", instead of {WRITTEN}"),
                Expected::Value(value) => format!(", instead of {value}"),
                _ => String::new(),
            };
            let what = format!("`{f}` has a wrong value{expected}");
            return self.at(attempt, "value", what).advise(VALUE_FORMS);
        }

        let what = format!("`{f}` did not succeed");
        match (&transcript.response, outcome.cause) {
            (Some(response), _) if is_error(response) => {
                rejected(self.at_request(attempt, what), response)
            }
            (Some(response), _) => {
                let key = if outcome.event_type == EventType::Fail { "fail" } else { "ok" };
                let surprise = self.at(attempt, key, what);
                let ok = condition([response]).unwrap_or_else(|| "…".into());
                surprise
                    .advise(format!("If the response is a success, `ok` must hold:  ok: {ok}"))
                    .advise("If it is an error, change the request.")
            }
            (None, _) if matches!(self.spec, ClientSpec::Adapter(_)) => self
                .at_request(attempt, what)
                .advise("Fix the adapter. The files bridge-*.log have its standard error."),
            (None, Some(Cause::NotSent)) => self
                .at_request(attempt, what)
                .advise("Check the port and the account.")
                .advise("The server must listen on {{ node.address }} or 0.0.0.0."),
            (None, _) => self.at_request(attempt, what).advise(
                "Check that the server speaks this protocol on this port, and read its log.",
            ),
        }
    }

    /// Returns a rule `value` that gives none for a missing key, and the number for a present one.
    fn value_rule(&self, missing: &Attempt, present: &Attempt) -> Option<String> {
        let returns_number = match &present.trial.operation.action {
            Action::Read { missing } => !missing.is_array(),
            other => *other == Action::Dequeue,
        };
        if !returns_number {
            return None;
        }
        value_rule(missing.transcript.response.as_ref()?, present.transcript.response.as_ref()?)
    }

    /// Creates a surprise at a rule of an operation. A client without rules is blamed as a whole.
    fn at(&self, attempt: &Attempt, rule: &str, what: impl Into<String>) -> Surprise {
        Surprise::new(&["clients", self.kind.name(), attempt.trial.operation.f(), rule], what)
    }

    fn at_request(&self, attempt: &Attempt, what: String) -> Surprise {
        Surprise::new(&["clients", self.kind.name(), attempt.trial.operation.f()], what)
    }
}

const NO_CLUSTER: &str = "Otherwise the nodes may not be one cluster: check the list of their \
    peers, or try one node with --nodes 1.";

pub(super) const LATE_WRITE: &str = "the first read after the write did not return it. A run \
    reports that as a stale read, so `ok` must hold only once the write has taken effect. If the \
    server just queues it, as with status 202, let an adapter wait for it";

pub(super) fn lost_in_restart() -> Surprise {
    Surprise::new(&["node"], "an acknowledged write was lost in a graceful restart")
        .advise("Let the server keep its data in {{ node.data }}, and turn on its persistence.")
        .advise("If it does so already, this is a bug of the server, and the gate will fail.")
        .advise(
            "If it is meant to forget, the file works: delete the gate's crashes, power loss and \
             disk faults.",
        )
}

pub(super) fn empty_data_directory(node: &str) -> String {
    format!(
        "{node} has written nothing to {{{{ node.data }}}}. If it keeps its data elsewhere, move it \
         there, or no disk fault reaches it. If it keeps it only in memory, it \
         loses it when all nodes are killed"
    )
}

/// Formats a value as expressions write it.
pub(super) fn shown(value: &Value) -> String {
    if value.is_null() { "none".into() } else { value.to_string() }
}

/// Advises on a request that the server has rejected.
fn rejected(surprise: Surprise, response: &Scope) -> Surprise {
    match response.value("status").and_then(|status| status.as_u64()) {
        Some(404 | 405 | 501) => surprise.advise("Check the `method` and the `url`."),
        Some(401 | 403) => surprise.advise("Check `auth` and `headers`."),
        Some(300..=399 | 421 | 503) => surprise.advise(
            "If the node does not lead or is still starting, correct `leader` or `ready`. \
             Otherwise check the `url`.",
        ),
        Some(_) => surprise
            .advise("Check the body, which is `json`, `form` or `text`. In `json`:")
            .advise("  \"{{ value }}\" sends a number, and \"{{ value | string }}\" a string."),
        None => surprise.advise("Check the command, and read its errors above."),
    }
}

fn with_value_rule(surprise: Surprise, rule: Option<String>) -> Surprise {
    match rule {
        Some(rule) => surprise.advise(format!("Write  value: {rule}")),
        None => surprise.advise(VALUE_FORMS),
    }
}

/// Returns a condition on the status or the exit code that holds for these responses.
fn condition<'a>(responses: impl IntoIterator<Item = &'a Scope>) -> Option<String> {
    let mut name = "";
    let mut codes = Vec::new();
    for response in responses {
        name = code_name(response)?;
        codes.push(response.value(name)?.as_i64()?);
    }
    codes.sort_unstable();
    codes.dedup();
    match codes[..] {
        [] => None,
        [code] => Some(format!("{name} == {code}")),
        _ => Some(format!("{name} in {codes:?}")),
    }
}

fn code_name(response: &Scope) -> Option<&'static str> {
    ["status", "exit"].into_iter().find(|name| response.value(name).is_some())
}

/// Finds an expression that gives none for one response, and [`WRITTEN`] for the other.
fn value_rule(missing: &Scope, present: &Scope) -> Option<String> {
    let mut candidates = Vec::new();
    for Extraction { path, filters } in extractions(present) {
        let field = path.concat();
        let value = format!("{field}{filters}");
        if let Some(success) = condition([present]) {
            candidates.push(format!("{value} if {success} else none"));
        }
        // A test of the number itself would take 0 for a missing key.
        if filters.is_empty() {
            candidates.push(format!("{field} | default(none)"));
        }
        let tested_parts = path.len() - usize::from(filters.is_empty());
        for parts in (1..=tested_parts).rev() {
            candidates.push(format!("{value} if {} else none", path[..parts].concat()));
        }
        if let Some(text) = missing.text(&path[0]).filter(|text| !text.contains(['\'', '\\'])) {
            candidates.push(format!(
                "{value} if {} | trim != '{}' else none",
                path[0],
                text.trim()
            ));
        }
    }
    candidates.into_iter().find(|candidate| {
        Expression::parse(candidate).is_ok_and(|rule| {
            rule.evaluate(missing) == Ok(Value::Null)
                && rule.evaluate(present) == Ok(WRITTEN.into())
        })
    })
}

/// Where a response has [`WRITTEN`], and the filters that make it an integer.
struct Extraction {
    /// The parts of the expression, such as `body`, `.rows` and `[0]`.
    path: Vec<String>,
    filters: &'static str,
}

fn extractions(response: &Scope) -> Vec<Extraction> {
    let mut found = Vec::new();
    for name in ["text", "output", "body"] {
        if let Some(value) = response.value(name) {
            search(&value, vec![name.into()], &mut found);
        }
    }
    found
}

fn search(value: &Value, path: Vec<String>, found: &mut Vec<Extraction>) {
    let digits = WRITTEN.to_string();
    let filters = match value {
        Value::Number(_) if *value == WRITTEN => "",
        Value::String(text) if text.trim() == digits => " | int",
        Value::String(text) if *text == BASE64_STANDARD.encode(&digits) => " | unbase64 | int",
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                search(item, [&path[..], &[format!("[{index}]")]].concat(), found);
            }
            return;
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                search(field, [&path[..], &[field_access(name)]].concat(), found);
            }
            return;
        }
        _ => return,
    };
    found.push(Extraction { path, filters });
}

/// Returns the part of an expression that selects a field. One that is named like the key of the
/// request differs for each key.
fn field_access(name: &str) -> String {
    let is_key = name.strip_prefix('k').is_some_and(|number| number.parse::<u32>().is_ok());
    let is_word = name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
    if is_key {
        "[key]".into()
    } else if is_word {
        format!(".{name}")
    } else {
        format!("[{}]", Value::from(name))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn http(status: u16, text: &str) -> Scope {
        let body = serde_json::from_str::<Value>(text).unwrap_or_default();
        Scope::default()
            .with("key", "k0")
            .with("status", status)
            .with("text", text)
            .with("body", body)
    }

    /// Every way to say that a key is missing meets every way to return a value.
    #[test]
    fn suggested_value_reads_any_number_and_gives_none_for_a_missing_key() {
        let encodings: [fn(i64) -> Value; 3] = [
            |number| json!(number),
            |number| json!(number.to_string()),
            |number| json!(BASE64_STANDARD.encode(number.to_string())),
        ];
        let shapes = [
            ("{\"value\":@,\"term\":3}", ["{\"value\":null,\"term\":3}", "{\"term\":3}"]),
            ("{\"rows\":[{\"the value\":@}]}", ["{\"rows\":[]}", "{}"]),
            ("{\"k0\":@}", ["{}", "{\"k0\":null}"]),
            ("[[@]]", ["[]", "null"]),
        ];
        for encode in encodings {
            for (shape, empty) in shapes {
                let present = |number| http(200, &shape.replace('@', &encode(number).to_string()));
                for missing in [http(404, "not found"), http(200, empty[0]), http(200, empty[1])] {
                    let source = value_rule(&missing, &present(WRITTEN));
                    let source = source.unwrap_or_else(|| panic!("{shape} {}", missing.summary()));
                    let rule = Expression::parse(&source).unwrap();
                    assert_eq!(rule.evaluate(&missing), Ok(Value::Null), "{source}");
                    for number in [0, 7] {
                        assert_eq!(rule.evaluate(&present(number)), Ok(json!(number)), "{source}");
                    }
                }
            }
        }
    }

    #[test]
    fn plain_text_is_compared_with_the_text_for_a_missing_key() {
        let rule = value_rule(&http(200, "(nil)\n"), &http(200, "4242\n"));
        assert_eq!(rule.unwrap(), "text | int if text | trim != '(nil)' else none");
        assert_eq!(value_rule(&http(404, ""), &http(404, "")), None);
    }
}
