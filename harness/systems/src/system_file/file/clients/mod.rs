//! The section `clients` of a system file: how each kind of object is used.

pub(crate) mod adapter;
pub(crate) mod mysql;
pub(crate) mod names;
pub(crate) mod postgres;
pub(crate) mod redis;
pub(crate) mod rules;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use faultline_spec::objects::{ObjectFile, lasting};
use faultline_spec::plan::{Action, Operation};
use faultline_spec::template::{Scope, Template};
use faultline_spec::workload::ObjectKind;
use faultline_spec::yaml::{nearest, schema};
use schemars::json_schema;
use serde::de::{DeserializeSeed, Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, json};

use self::adapter::AdapterSpec;
use self::mysql::MysqlSpec;
use self::postgres::PostgresSpec;
use self::redis::RedisSpec;
use self::rules::{Rules, try_example};
use super::request::{Asked, Request};

/// The requests of operations, by name.
pub(crate) type Operations = BTreeMap<&'static str, Asked<Rules>>;

/// How clients perform the operations on one kind of object.
#[derive(Clone, Debug)]
pub enum ClientSpec {
    /// One request for each operation, by the name of the operation in the history.
    Requests(Arc<Operations>),
    /// A program that speaks for the client.
    Adapter(Arc<AdapterSpec>),
    Redis(Arc<RedisSpec>),
    Postgres(PostgresSpec),
    Mysql(Arc<MysqlSpec>),
}

/// The keys of a [`ClientSpec`]: the adapters, and the operations by their names in histories.
/// `fill` prepares a bank, and is in no history.
const KEYS: [&str; 27] = [
    "stdio",
    "redis",
    "postgres",
    "mysql",
    "read",
    "write",
    "cas",
    "add",
    "remove",
    "contains",
    "enqueue",
    "dequeue",
    "send",
    "poll",
    "publish",
    "receive",
    "ack",
    "acquire",
    "release",
    "txn",
    "transfer",
    "generate",
    "echo",
    "renew",
    "fill",
    "commit",
    "committed",
];

/// The request of all operations on a custom object that have none of their own.
const EACH: &str = "each";

/// Returns how an operation is requested.
pub(crate) fn asked<'a>(requests: &'a Operations, f: &str) -> Option<&'a Asked<Rules>> {
    requests.get(f).or_else(|| requests.get(EACH))
}

impl ClientSpec {
    /// Returns the port of a built-in client, unless that depends on a variable.
    pub(crate) fn fixed_port(&self) -> Option<u16> {
        let scope = &Scope::default();
        match self {
            Self::Redis(spec) => spec.port(scope).ok(),
            Self::Postgres(spec) => spec.port(scope).ok(),
            Self::Mysql(spec) => spec.port(scope).ok(),
            Self::Requests(_) | Self::Adapter(_) => None,
        }
    }

    /// Checks that this client supports a kind of object, and that each of its requests names an
    /// operation of that kind.
    pub(crate) fn offers(&self, kind: ObjectKind) -> Result<(), String> {
        let is_custom = kind.is_custom();
        let operations = match self {
            Self::Requests(_) | Self::Adapter(_) if is_custom => return Ok(()),
            Self::Redis(_) | Self::Postgres(_) | Self::Mysql(_) if is_custom => {
                let name = kind.name();
                return Err(format!(
                    "`{name}` needs a request for each operation, or a client adapter"
                ));
            }
            Self::Postgres(_) if kind.has_action(sql_lacks) => {
                return Err(format!("PostgreSQL has no `{}`", kind.name()));
            }
            Self::Mysql(_) if kind.has_action(sql_lacks) => {
                return Err(format!("MySQL has no `{}`", kind.name()));
            }
            Self::Requests(operations) => operations,
            Self::Adapter(_) | Self::Redis(_) | Self::Postgres(_) | Self::Mysql(_) => return Ok(()),
        };

        let mut of_kind: Vec<_> = kind.examples().iter().map(Operation::f).collect();
        of_kind.dedup();
        let Some(name) = operations.keys().find(|name| !of_kind.contains(name)) else {
            return Ok(());
        };

        let of_broker = ObjectKind::Broker.examples();
        let hint = if of_broker.iter().any(|operation| operation.f() == *name) {
            " (queues whose consumers acknowledge messages are a `broker`)"
        } else {
            ""
        };
        Err(format!(
            "`{}` has no operation `{name}`; it has {}{hint}",
            kind.name(),
            of_kind.join(", ")
        ))
    }

    /// Whether clients can perform an operation, by its name in the history.
    pub(crate) fn performs(&self, operation: &str) -> bool {
        match self {
            Self::Requests(operations) => asked(operations, operation).is_some(),
            Self::Redis(_) | Self::Postgres(_) | Self::Mysql(_) => {
                !matches!(operation, "commit" | "committed")
            }
            Self::Adapter(_) => true,
        }
    }

    /// Returns a `mix` of the operations that clients can perform, unless they can perform all.
    pub fn possible_mix(&self, kind: ObjectKind) -> Option<BTreeMap<&'static str, u32>> {
        let all = kind.profile().default_mix();
        let possible = all.iter().filter(|f| self.performs(f)).map(|f| (*f, 1));
        let mix = BTreeMap::from_iter(possible);
        // The mix of a transaction names its steps, which are no requests.
        if mix.is_empty() || mix.len() == all.len() { None } else { Some(mix) }
    }

    /// Whether the rules of the file decide the outcomes, and not a program.
    pub fn has_rules(&self) -> bool {
        matches!(self, Self::Requests(_))
    }

    /// Whether each client is one program, which chooses its nodes itself.
    pub fn chooses_nodes(&self) -> bool {
        matches!(self, Self::Adapter(spec) if spec.all_nodes)
    }

    /// Returns the first operation of a custom object whose result is needed and not provided.
    pub fn missing_result(&self, object: &ObjectFile) -> Option<String> {
        let Self::Requests(requests) = self else { return None };
        let lacks_result = |f: &&str| {
            let rules = asked(requests, f).map(|asked| &asked.rules);
            object.needs_result(f) && rules.is_some_and(|rules| !rules.reports_value())
        };
        let f = object.operations().find(lacks_result)?;
        Some(format!("`{f}` needs `value`, its result"))
    }

    /// Checks the settings that depend on the values of a workload.
    pub fn check(&self, scope: &Scope) -> Result<(), String> {
        match self {
            Self::Redis(spec) => spec.check(scope),
            Self::Postgres(spec) => spec.check(scope),
            Self::Mysql(spec) => spec.check(scope),
            Self::Requests(_) | Self::Adapter(_) => Ok(()),
        }
    }

    /// Fills in the templates of every operation on a kind of object with made-up values. Returns
    /// the results by the keys of the file.
    pub(crate) fn try_operations(
        &self,
        kind: ObjectKind,
        scope: &Scope,
    ) -> Vec<(&'static str, Result<(), String>)> {
        match self {
            Self::Requests(operations) => {
                let examples = kind.examples().into_iter();
                let tried = examples.filter_map(|example| {
                    Some((example.f(), try_example(operations, scope, &example)?))
                });
                tried.collect()
            }
            Self::Adapter(spec) => vec![("stdio", spec.command(scope).map(drop))],
            // Other settings may be up to the workload. `check` knows its values.
            Self::Redis(spec) => vec![("redis", spec.port(scope).map(drop))],
            Self::Postgres(spec) => vec![("postgres", spec.port(scope).map(drop))],
            Self::Mysql(spec) => vec![("mysql", spec.port(scope).map(drop))],
        }
    }

    /// Returns the program that speaks for clients.
    pub fn program(&self) -> Option<&Template> {
        match self {
            Self::Requests(operations) => {
                operations.values().find_map(|operation| match &operation.request {
                    Request::Command(command) => command.first(),
                    _ => None,
                })
            }
            Self::Adapter(spec) => Some(&spec.program),
            Self::Redis(_) | Self::Postgres(_) | Self::Mysql(_) => None,
        }
    }
}

/// Whether an action rules out its kind for SQL databases.
fn sql_lacks(action: &Action) -> bool {
    matches!(action, Action::Lease(_) | Action::Echo(_))
}

schema!(ClientSpec, |generator| {
    let operation = generator.subschema_for::<Asked<Rules>>();
    let mut properties: Map<_, _> =
        KEYS.into_iter().map(|key| (key.to_string(), json!(operation))).collect();
    for (key, adapter) in [
        ("stdio", generator.subschema_for::<AdapterSpec>()),
        ("redis", generator.subschema_for::<RedisSpec>()),
        ("postgres", generator.subschema_for::<PostgresSpec>()),
        ("mysql", generator.subschema_for::<MysqlSpec>()),
    ] {
        properties.insert(key.into(), adapter.into());
    }
    // An object that a file describes has operations of its own.
    json_schema!({ "type": "object", "properties": properties, "additionalProperties": operation })
});

/// Reads how clients use each kind of object. Any other name is that of an object that a file
/// describes.
pub(crate) fn by_kind<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<ObjectKind, ClientSpec>, D::Error> {
    deserializer.deserialize_map(KindsVisitor)
}

struct KindsVisitor;

impl<'de> Visitor<'de> for KindsVisitor {
    type Value = BTreeMap<ObjectKind, ClientSpec>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut kinds = BTreeMap::new();
        while let Some(name) = map.next_key::<String>()? {
            let known = ObjectKind::named(&name);
            let kind = known.unwrap_or_else(|| ObjectKind::Custom(lasting(&name)));
            let spec = map.next_value_seed(SpecOf(kind))?;
            if let Some(intended) = misspelt_kind(&name, &spec) {
                let message = format!("unknown field `{name}`, expected `{intended}`");
                return Err(A::Error::custom(message));
            }
            kinds.insert(kind, spec);
        }
        Ok(kinds)
    }
}

/// Returns the built-in kind that `name` misspells, such as `register` for `regster`. A name counts
/// as a typo only if every request is an operation of that kind. Otherwise it is a custom object.
fn misspelt_kind(name: &str, spec: &ClientSpec) -> Option<String> {
    // A built-in name is nearest to itself, and so contains the intended name.
    let intended = nearest(name, ObjectKind::BUILT_IN.iter().map(|kind| kind.name()))?;
    if name.contains(intended) || !matches!(spec, ClientSpec::Requests(_)) {
        return None;
    }
    let has_its_operations = spec.offers(ObjectKind::named(intended)?).is_ok();
    has_its_operations.then(|| intended.to_string())
}

/// Reads how clients use one of the built-in kinds of objects.
impl<'de> Deserialize<'de> for ClientSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        SpecOf(ObjectKind::Register).deserialize(deserializer)
    }
}

/// Reads how clients use a kind of object.
struct SpecOf(ObjectKind);

impl<'de> DeserializeSeed<'de> for SpecOf {
    type Value = ClientSpec;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<ClientSpec, D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for SpecOf {
    type Value = ClientSpec;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<ClientSpec, A::Error> {
        let Self(kind) = self;
        let mut adapter = None;
        let mut operations = BTreeMap::new();
        while let Some(key) = map.next_key::<String>()? {
            let name = match KEYS.into_iter().find(|known| *known == key) {
                Some(known) => known,
                None if kind.is_custom() => lasting(&key),
                None => return Err(A::Error::unknown_field(&key, &KEYS)),
            };
            match name {
                "stdio" => adapter = Some(ClientSpec::Adapter(Arc::new(map.next_value()?))),
                "redis" => adapter = Some(ClientSpec::Redis(Arc::new(map.next_value()?))),
                "postgres" => adapter = Some(ClientSpec::Postgres(map.next_value()?)),
                "mysql" => adapter = Some(ClientSpec::Mysql(Arc::new(map.next_value()?))),
                _ => {
                    let asked: Asked<Rules> = map.next_value()?;
                    asked.rules.check(kind, name).map_err(A::Error::custom)?;
                    operations.insert(name, asked);
                }
            }
        }
        match (adapter, operations.is_empty()) {
            (Some(adapter), true) => Ok(adapter),
            (None, false) => Ok(ClientSpec::Requests(Arc::new(operations))),
            (None, true) => Err(A::Error::custom("define how clients perform the operations")),
            (Some(_), false) => Err(A::Error::custom(
                "use either a request for each operation, or one client adapter for all",
            )),
        }
    }
}
