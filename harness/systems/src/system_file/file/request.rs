//! Requests as system files write them: by HTTP, by a command, or over bare TCP.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;

use faultline_spec::template::{Expression, Scope, Template, arguments};
use faultline_spec::yaml::schema;
use regex::{Regex, RegexBuilder};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::StringDeserializer;
use serde::de::{DeserializeSeed, Error, IntoDeserializer, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, forward_to_deserialize_any};
use serde_json::json;

use super::response;
use crate::http::{self, HttpRequest};

/// A request to a system. A mapping with one of the keys `http`, `command`, `exec` and `tcp`.
#[derive(Clone, Debug)]
pub enum Request {
    Http(Box<HttpRequest>),
    /// A program and its arguments. No shell is involved.
    Command(Vec<Template>),
    /// A program and its arguments, run in the network namespace and the image of the node.
    Exec(Vec<Template>),
    Tcp(TcpRequest),
    /// No request: a line that the node prints.
    Log(Pattern),
}

impl Request {
    /// Whether any of its templates depends on a name.
    pub(crate) fn uses(&self, name: &str) -> bool {
        match self {
            Self::Http(request) => request.uses(name),
            Self::Command(words) | Self::Exec(words) => words.iter().any(|word| word.uses(name)),
            Self::Tcp(TcpRequest { port, send }) => {
                port.uses(name) || send.as_ref().is_some_and(|send| send.uses(name))
            }
            Self::Log(_) => false,
        }
    }

    /// Returns its key in the system file.
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Self::Http(_) => "http",
            Self::Command(_) => "command",
            Self::Exec(_) => "exec",
            Self::Tcp(_) => "tcp",
            Self::Log(_) => "log",
        }
    }
}

/// A regular expression for lines that nodes print.
#[derive(Clone, Debug)]
pub struct Pattern(Regex);

impl Pattern {
    pub(crate) fn matches(&self, line: &str) -> bool {
        self.0.is_match(line)
    }

    /// Whether the pattern has a group in parentheses.
    pub(crate) fn has_group(&self) -> bool {
        self.0.captures_len() > 1
    }

    pub(crate) fn has_named_group(&self, name: &str) -> bool {
        self.0.capture_names().any(|own| own == Some(name))
    }

    /// Returns what the group of this name found.
    pub(crate) fn named_group<'a>(&self, line: &'a str, name: &str) -> Option<&'a str> {
        Some(self.0.captures(line)?.name(name)?.as_str())
    }

    /// Returns the number that the first group found. Its digits are hexadecimal if `0x` stands
    /// before the group.
    pub(crate) fn number(&self, line: &str) -> Option<u64> {
        let radix = if self.source().contains("0x(") { 16 } else { 10 };
        u64::from_str_radix(self.0.captures(line)?.get(1)?.as_str(), radix).ok()
    }

    /// Returns the text of the pattern.
    pub(crate) fn source(&self) -> &str {
        self.0.as_str()
    }
}

schema!(Pattern, |_| json_schema!({ "type": "string" }));

impl<'de> Deserialize<'de> for Pattern {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let built = RegexBuilder::new(&text).size_limit(PATTERN_BYTES_MAX).build();
        // Its message shows the pattern over several lines.
        let reason = |error: regex::Error| error.to_string().replace('\n', " ");
        built.map(Self).map_err(|error| D::Error::custom(reason(error)))
    }
}

/// The most memory that a compiled pattern may take.
const PATTERN_BYTES_MAX: usize = 1024 * 1024;

/// A connection to a port of the node.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TcpRequest {
    /// The port to connect to.
    pub(crate) port: Template,
    /// The data to send; the response is then read to its end. Without it, connecting is enough.
    pub(crate) send: Option<Template>,
}

/// Fills in a port, and makes sure that it is one.
pub(crate) fn port(template: &Template, scope: &Scope) -> Result<u16, String> {
    let port = template.render(scope)?;
    let number = port.trim().parse().ok().filter(|number| *number > 0);
    number
        .ok_or_else(|| format!("`port: {port}` is not a valid port: expected a number up to 65535"))
}

/// Fills in the values of a request without sending it.
pub(crate) fn try_request(request: &Request, scope: &Scope) -> Result<(), String> {
    match request {
        Request::Http(request) => http::try_request(request, scope),
        Request::Command(command) | Request::Exec(command) => arguments(command, scope).map(drop),
        Request::Tcp(TcpRequest { port, send }) => {
            self::port(port, scope)?;
            send.iter().try_for_each(|text| text.render(scope).map(drop))
        }
        Request::Log(_) => Ok(()),
    }
}

/// A request with the rules `R` that interpret its response. The file has both in one mapping, as
/// in `{ http: { url: URL }, when: status == 200 }`.
#[derive(Clone, Debug)]
pub struct Asked<R> {
    pub request: Request,
    pub rules: R,
}

// The requests and the rules stand in one mapping.
impl<R: JsonSchema> JsonSchema for Asked<R> {
    fn schema_name() -> Cow<'static, str> {
        format!("Asked{}", R::schema_name()).into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = R::json_schema(generator);
        let requests = [
            ("http", generator.subschema_for::<HttpRequest>()),
            ("command", generator.subschema_for::<Vec<Template>>()),
            ("exec", generator.subschema_for::<Vec<Template>>()),
            ("tcp", generator.subschema_for::<TcpRequest>()),
            ("log", generator.subschema_for::<Pattern>()),
        ];
        let properties = schema.ensure_object().entry("properties").or_insert_with(|| json!({}));
        for (key, request) in requests {
            properties[key] = request.into();
        }
        for (key, description) in [
            ("command", "A program and its arguments. No shell is involved."),
            ("exec", "A command in the network namespace and the image of the node."),
            ("log", "A regular expression for a line that the node prints."),
        ] {
            properties[key]["description"] = description.into();
        }
        schema
    }
}

/// Whether a response means that an action succeeded.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HookRules {
    /// Whether the response means yes; by default any that is not an error.
    pub(crate) when: Option<Expression>,
}

impl HookRules {
    /// Whether a response means that it was done. Without `when`, any does that is no error.
    pub(crate) fn hold(&self, response: &Scope) -> bool {
        match &self.when {
            Some(when) => when.holds(response),
            None => !response::is_error(response),
        }
    }

    /// Returns the response as evidence, or says that it means something else.
    pub(crate) fn evaluate(&self, response: &Scope) -> Result<String, String> {
        let summary = response.summary();
        if self.hold(response) {
            Ok(summary)
        } else if self.when.is_none() {
            Err(format!("the response is an error: {summary}"))
        } else {
            Err(format!("`when` does not hold for the response {summary}"))
        }
    }
}

/// The keys of the requests.
const REQUESTS: [&str; 5] = ["http", "command", "exec", "tcp", "log"];

/// A part of a request that can be well-formed and still make no sense.
trait Check: Sized {
    fn check(self) -> Result<Self, &'static str>;
}

/// Checks a part where it is read, so that the error has its position.
struct Checked<T>(T);

impl<'de, T: Check + Deserialize<'de>> Deserialize<'de> for Checked<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::deserialize(deserializer)?.check().map(Self).map_err(D::Error::custom)
    }
}

impl Check for HttpRequest {
    fn check(self) -> Result<Self, &'static str> {
        self.validate().map(|()| self)
    }
}

impl Check for Vec<Template> {
    fn check(self) -> Result<Self, &'static str> {
        if self.is_empty() { Err("the command is empty") } else { Ok(self) }
    }
}

impl<'de> Deserialize<'de> for Request {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Nothing {}
        Asked::<Nothing>::deserialize(deserializer).map(|asked| asked.request)
    }
}

impl<'de, R: Deserialize<'de>> Deserialize<'de> for Asked<R> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let MayAsk { request, rules } = MayAsk::deserialize(deserializer)?;
        let request = request.ok_or_else(|| {
            D::Error::custom("expected a request: http, command, exec, tcp or log")
        })?;
        Ok(Self { request, rules })
    }
}

/// Like [`Asked`], where the request may be missing.
pub(crate) struct MayAsk<R> {
    pub(crate) request: Option<Request>,
    pub(crate) rules: R,
}

impl<'de, R: Deserialize<'de>> Deserialize<'de> for MayAsk<R> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(MayAskVisitor(PhantomData))
    }
}

struct MayAskVisitor<R>(PhantomData<R>);

impl<'de, R: Deserialize<'de>> Visitor<'de> for MayAskVisitor<R> {
    type Value = MayAsk<R>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<MayAsk<R>, A::Error> {
        let mut request = None;
        let rules = R::deserialize(Rest { map, request: &mut request, fields: &[] })?;
        Ok(MayAsk { request, rules })
    }
}

/// Takes the request out of a mapping, and passes the rest on. (Serde's own `flatten` would lose
/// the position of errors, and accept unknown keys.)
struct Rest<'a, A> {
    map: A,
    request: &'a mut Option<Request>,
    /// The keys that the rest may have.
    fields: &'static [&'static str],
}

impl<'de, A: MapAccess<'de>> Deserializer<'de> for Rest<'_, A> {
    type Error = A::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, A::Error> {
        visitor.visit_map(self)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, A::Error> {
        visitor.visit_map(Self { fields, ..self })
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option
        unit unit_struct newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for Rest<'_, A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        while let Some(key) = self.map.next_key::<String>()? {
            let request = match key.as_str() {
                "http" => Request::Http(Box::new(self.map.next_value::<Checked<_>>()?.0)),
                "command" => Request::Command(self.map.next_value::<Checked<_>>()?.0),
                "exec" => Request::Exec(self.map.next_value::<Checked<_>>()?.0),
                "tcp" => Request::Tcp(self.map.next_value()?),
                "log" => Request::Log(self.map.next_value()?),
                other if !self.fields.contains(&other) => return Err(unknown(other, self.fields)),
                _ => {
                    let key: StringDeserializer<A::Error> = key.into_deserializer();
                    return seed.deserialize(key).map(Some);
                }
            };
            if self.request.replace(request).is_some() {
                return Err(A::Error::custom(
                    "expected only one of http, command, exec, tcp and log",
                ));
            }
        }
        Ok(None)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.map.next_value_seed(seed)
    }
}

/// Reports an unknown key in serde's words, which the reader of the file turns into its own.
fn unknown<E: Error>(key: &str, fields: &[&str]) -> E {
    let known: Vec<_> = REQUESTS.iter().chain(fields).map(|known| format!("`{known}`")).collect();
    E::custom(format!("unknown field `{key}`, expected one of {}", known.join(", ")))
}

#[cfg(test)]
mod tests {
    use faultline_spec::template::Expression;

    use super::*;

    #[derive(Debug, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Rules {
        when: Expression,
    }

    #[test]
    fn first_group_of_a_pattern_is_a_number() {
        let number = |pattern: &str, line: &str| {
            serde_json::from_value::<Pattern>(pattern.into()).unwrap().number(line)
        };
        assert_eq!(number(r"leader at term (\d+)", "became leader at term 12"), Some(12));
        assert_eq!(number("zxid: 0x([0-9a-f]+)0000$", "zxid: 0x1a0000"), Some(26));
        assert_eq!(number("leader", "leader"), None);
    }

    #[test]
    fn request_and_rules_share_one_mapping() {
        let yaml = "{ http: { url: 'http://{{ node.address }}:80/' }, when: 'status == 200' }";
        let asked: Asked<Rules> = serde_yaml::from_str(yaml).unwrap();
        assert!(matches!(asked.request, Request::Http(_)));
        assert!(format!("{:?}", asked.rules.when).contains("status == 200"));
        assert!(serde_yaml::from_str::<Request>("{ tcp: { port: 2181, send: srvr } }").is_ok());
    }

    #[test]
    fn malformed_requests_are_refused_with_what_is_wrong() {
        let check = |yaml: &str, expected: &str| {
            let value: serde_yaml::Value = serde_yaml::from_str(yaml).unwrap();
            let error = serde_path_to_error::deserialize::<_, Asked<Rules>>(value).unwrap_err();
            assert!(error.to_string().starts_with(expected), "{yaml}: {error}");
        };
        let keys = "expected one of `http`, `command`, `exec`, `tcp`, `log`, `when`";
        check("{ htpp: {} }", &format!("unknown field `htpp`, {keys}"));
        check("{ when: 'true' }", "expected a request: http, command, exec, tcp or log");
        check("{ command: [] }", "command: the command is empty");
        check(
            "{ command: [a], tcp: { port: 1 } }",
            "expected only one of http, command, exec, tcp and log",
        );
        check(
            "{ http: { url: x, text: a, json: {} } }",
            "http: a request has one body: json, form or text",
        );
        check("{ http: { url: x, method: 'G T' } }", "http.method: not an HTTP method");
        check(
            "{ command: ['{{ nod }}'] }",
            "command[0]: there is no name `nod` for `{{ nod }}`; did you mean `node`?",
        );
    }
}
