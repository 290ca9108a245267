//! Requests to a key-value store, and what they do to one key.

use serde_json::{Map, Value, json};

// Maelstrom's error codes.
const NOT_SUPPORTED: u32 = 10;
const KEY_DOES_NOT_EXIST: u32 = 20;
const PRECONDITION_FAILED: u32 = 22;

/// A request for one key.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Request {
    /// The key as JSON, because keys may be of any type.
    pub(super) key: String,
    action: Action,
}

#[derive(Clone, Debug, PartialEq)]
enum Action {
    Read,
    Write(Value),
    Cas { from: Value, to: Value, creates: bool },
}

/// Why a service did not do what was asked: one of Maelstrom's definite errors.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Refusal {
    code: u32,
    text: String,
}

impl Refusal {
    pub(super) fn not_supported(body: &Map<String, Value>) -> Self {
        let kind = body.get("type").cloned().unwrap_or_default();
        Self { code: NOT_SUPPORTED, text: format!("this service knows no request of type {kind}") }
    }

    pub(super) fn body(self) -> Value {
        json!({ "type": "error", "code": self.code, "text": self.text })
    }
}

impl Request {
    /// Parses the body of a message.
    pub(super) fn read(body: &Map<String, Value>) -> Result<Self, Refusal> {
        // As in Maelstrom, a missing field is null. JavaScript leaves out what is undefined.
        let field = |name: &str| body.get(name).cloned().unwrap_or_default();
        let action = match body.get("type").and_then(Value::as_str) {
            Some("read") => Action::Read,
            Some("write") => Action::Write(field("value")),
            Some("cas") => Action::Cas {
                from: field("from"),
                to: field("to"),
                creates: !matches!(field("create_if_not_exists"), Value::Null | Value::Bool(false)),
            },
            _ => return Err(Refusal::not_supported(body)),
        };
        Ok(Self { key: field("key").to_string(), action })
    }

    pub(super) fn is_read(&self) -> bool {
        self.action == Action::Read
    }

    /// Executes the request on the value of its key. Returns the value that the key has then.
    pub(super) fn apply(&self, value: Option<&Value>) -> Result<Value, Refusal> {
        let missing =
            || Refusal { code: KEY_DOES_NOT_EXIST, text: format!("there is no key {}", self.key) };
        match (&self.action, value) {
            (Action::Write(new), _) | (Action::Cas { to: new, creates: true, .. }, None) => {
                Ok(new.clone())
            }
            (Action::Read, Some(value)) => Ok(value.clone()),
            (Action::Cas { from, to, .. }, Some(value)) if from == value => Ok(to.clone()),
            (Action::Cas { from, .. }, Some(value)) => Err(Refusal {
                code: PRECONDITION_FAILED,
                text: format!("the value is {value}, not {from}"),
            }),
            (Action::Read | Action::Cas { .. }, None) => Err(missing()),
        }
    }

    /// Returns the response to a request that succeeded, given the value that its key has now.
    pub(super) fn response(&self, value: Value) -> Value {
        match self.action {
            Action::Read => json!({ "type": "read_ok", "value": value }),
            Action::Write(_) => json!({ "type": "write_ok" }),
            Action::Cas { .. } => json!({ "type": "cas_ok" }),
        }
    }
}
