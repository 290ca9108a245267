//! Loses the responses to requests that the server has received.

use std::borrow::Cow;
use std::fmt;
use std::time::Duration;

use regex::bytes::{Regex, RegexBuilder};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{DELAY_MAX, Errors, FaultSpec, Harm, certain, is_certain};
use crate::capability::Capability;
use crate::workload::Target;
use crate::workload::units::{self, duration_words, percent_words};

/// Selects requests over TCP, and says what their clients get instead of the responses.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Responses {
    /// The servers; default `all`.
    #[serde(default, skip_serializing_if = "Target::is_all")]
    pub from: Target,
    /// Their clients: nodes, or `clients`. Default both.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<Target>,
    /// The name of a request as reports print it, such as `COMMIT`, or else a regular expression
    /// for a part of its first 64 MiB. Any request if left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
    /// What the client gets: `close` (default), `reset`, or an HTTP status from 400 to 599 and then
    /// a close.
    #[serde(default)]
    pub instead: Instead,
    /// How long the client waits for that, even beyond the end of the fault. By default it does not
    /// wait.
    #[serde(default, with = "units::DurationText", skip_serializing_if = "Duration::is_zero")]
    pub delay: Duration,
    /// The fraction of matching requests that are hit; default 100%.
    #[serde(default = "certain", with = "units::ShareText", skip_serializing_if = "is_certain")]
    pub share: f64,
    /// Hits only the n-th matching request, or a range such as `1..2`, counted from 1 since the
    /// fault began. All links count together. It cannot be combined with `share`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nth: Option<Positions>,
}

/// The numbers of consecutive requests. Both ends are included.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Value", into = "Value")]
pub struct Positions {
    first: u64,
    last: u64,
}

/// What a client gets instead of its response.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Value", into = "Value")]
pub enum Instead {
    /// An orderly close of the connection.
    #[default]
    Close,
    Reset,
    /// An HTTP response with this status, and then a close.
    Status(u16),
}

/// Similar requests that a run has seen, as its history lists them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RequestKind {
    /// `PUT /orders/*`, `INCR` or `COMMIT`.
    pub name: String,
    /// A `request` that selects them. None if the protocol cannot be read.
    pub pattern: Option<String>,
    pub purpose: RequestPurpose,
    pub is_http: bool,
    /// Whether clients sent them, and not other nodes.
    pub of_clients: bool,
}

/// What a request does, as far as its form shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RequestPurpose {
    /// A conditional write, or the end of a transaction.
    Commit,
    Write,
    Read,
}

impl RequestKind {
    /// The name of the requests that TLS hides.
    pub const ENCRYPTED: &str = "encrypted requests";
}

impl Responses {
    /// Compiles `request`. Requests are bytes, so `.` also matches one that is not UTF-8.
    pub fn pattern(&self) -> Result<Option<Regex>, regex::Error> {
        self.request.as_ref().map(|text| RegexBuilder::new(text).unicode(false).build()).transpose()
    }

    /// Describes the fault in words: `500 instead of 10% of responses after 1s`.
    pub fn describe(&self) -> String {
        let which = match self.nth {
            Some(Positions { first, last }) if first == last => format!("response number {first}"),
            Some(Positions { first, last }) => format!("responses {first} to {last}"),
            None if is_certain(&self.share) => "responses".into(),
            None => format!("{} of responses", percent_words(self.share)),
        };
        let late = if self.delay.is_zero() {
            String::new()
        } else {
            format!(", {} late,", duration_words(self.delay))
        };
        format!("{}{late} instead of {which}", self.instead)
    }
}

impl FaultSpec for Responses {
    const NEEDS: &'static [Capability] = &[Capability::Switch];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        [("from", &self.from)].into_iter().chain(self.to.iter().map(|to| ("to", to))).collect()
    }

    fn harm(&self) -> Harm<'_> {
        Harm::ResponsesLost(self)
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        if let Err(error) = self.pattern()
            && !self.request.as_deref().is_some_and(is_http_name)
        {
            // The lines before the last only repeat the pattern.
            let error = error.to_string();
            let cause = error.rsplit("error: ").next().unwrap_or_default();
            errors.add("request", format!("invalid regular expression: {cause}"));
        }
        errors.require(
            self.nth.is_none_or(|nth| nth.first > 0),
            &["nth"],
            "requests are counted from 1",
        );
        errors.require(self.share > 0.0, &["share"], "a share of 0% hits no request");
        let has_one_choice = self.nth.is_none() || is_certain(&self.share);
        errors.require(has_one_choice, &[], "expected `nth` or `share`, but not both");
        errors.require(self.delay <= DELAY_MAX, &["delay"], "the delay must be at most a minute");
        let has_nodes_as_clients = self.to.as_ref().is_some_and(|to| *to != Target::Clients);
        errors.require(
            self.from != Target::Clients || has_nodes_as_clients,
            &["from"],
            "`from` names the servers: to lose the responses to clients, write `to: clients`",
        );
        if let Some(to) = &self.to {
            errors.ends(&self.from, to);
        }
    }
}

/// Whether a text may be the name of an HTTP request, such as `POST /items[]`.
fn is_http_name(text: &str) -> bool {
    let Some((method, path)) = text.split_once(" /") else { return false };
    // A URL has these characters only in encoded form, so they mean a pattern.
    let is_pattern = path.contains(['|', '\\']);
    !is_pattern && !method.is_empty() && method.bytes().all(|byte| byte.is_ascii_uppercase())
}

impl Positions {
    pub fn contains(self, number: u64) -> bool {
        (self.first..=self.last).contains(&number)
    }
}

impl TryFrom<Value> for Positions {
    type Error = &'static str;

    fn try_from(written: Value) -> Result<Self, Self::Error> {
        let text = written.as_str().map_or_else(|| written.to_string(), String::from);
        let (first, last) = text.split_once("..").unwrap_or((&text, &text));
        match (first.trim().parse(), last.trim().parse()) {
            (Ok(first), Ok(last)) if first <= last => Ok(Self { first, last }),
            _ => Err("expected a number, or an ascending range such as `1..2`"),
        }
    }
}

impl From<Positions> for Value {
    fn from(Positions { first, last }: Positions) -> Self {
        if first == last { first.into() } else { format!("{first}..{last}").into() }
    }
}

faultline_base::schema!(Positions, |_| json_schema!({
    "title": "integer or range",
    "anyOf": [
        { "type": "integer", "minimum": 1 },
        { "type": "string", "pattern": r"^[0-9]+ *\.\. *[0-9]+$" },
    ],
}));

impl TryFrom<Value> for Instead {
    type Error = &'static str;

    fn try_from(written: Value) -> Result<Self, Self::Error> {
        let word = written.as_str().map_or_else(|| written.to_string(), String::from);
        match (word.as_str(), word.parse()) {
            ("close", _) => Ok(Self::Close),
            ("reset", _) => Ok(Self::Reset),
            (_, Ok(status @ 400..600)) => Ok(Self::Status(status)),
            _ => Err("expected `close`, `reset`, or an HTTP status from 400 to 599"),
        }
    }
}

impl From<Instead> for Value {
    fn from(instead: Instead) -> Self {
        match instead {
            Instead::Status(status) => status.into(),
            Instead::Close | Instead::Reset => instead.to_string().into(),
        }
    }
}

impl fmt::Display for Instead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Close => f.write_str("close"),
            Self::Reset => f.write_str("reset"),
            Self::Status(status) => write!(f, "{status}"),
        }
    }
}

impl JsonSchema for Instead {
    fn schema_name() -> Cow<'static, str> {
        "Instead".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "`close`, `reset`, or an HTTP status.",
            "anyOf": [
                { "type": "string", "enum": ["close", "reset"] },
                { "type": "integer", "minimum": 400, "maximum": 599 },
            ],
        })
    }
}
