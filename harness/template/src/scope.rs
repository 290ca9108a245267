//! The names that templates and expressions see.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use faultline_base::console::suggest;
use minijinja::value::{Serde, Value as Item};
use serde::Serialize;
use serde_json::Value;

use super::Kept;
use super::addresses::{CurrentAddress, following};
use super::language::text_of;
use super::tokens::variables::Variables;

/// Every variable that templates and expressions can use somewhere, so that a misspelt one is an
/// error of the file.
pub(super) const NAMES: [&str; 40] = [
    // Everywhere.
    "node",
    "nodes",
    "peers",
    "roles",
    "with",
    "kept",
    "here",
    "seed",
    "run", //
    // A step of `setup`.
    "keys", //
    // The response to a request.
    "status",
    "body",
    "text",
    "headers",
    "exit",
    "output",
    "errors", //
    // A change of members.
    "member",
    "id", //
    // An invariant.
    "peer", //
    // A partition.
    "others", //
    // A transfer.
    "successor", //
    // The operation of a client.
    "key",
    "value",
    "old",
    "revision",
    "new",
    "owner",
    "delivery",
    "ttl",
    "offset",
    "from",
    "to",
    "amount",
    "accounts",
    "balance",
    "steps",
    "operation",
    "argument",
    "process",
];

/// The functions and words of the template language.
pub(super) const LANGUAGE_NAMES: [&str; 11] = [
    "range",
    "dict",
    "namespace",
    "debug",
    "loop",
    "self",
    "true",
    "false",
    "none",
    "caller",
    "super",
];

/// How much of each part of a response a summary quotes.
const SUMMARY_CHARS_MAX: usize = 300;

/// The names that a template or an expression can use, with their values. Cheap to clone.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(transparent)]
pub struct Scope(#[serde(serialize_with = "names")] Arc<BTreeMap<&'static str, Item>>);

impl Scope {
    /// Adds a name, or gives it another value.
    pub fn with(self, name: &'static str, value: impl Serialize) -> Self {
        self.with_item(name, Item::from(Serde(value)))
    }

    /// Does the work of [`Self::with`]. It is not generic, so that it is optimised for every
    /// caller.
    fn with_item(mut self, name: &'static str, item: Item) -> Self {
        assert!(NAMES.contains(&name), "the file cannot use `{name}`");
        Arc::make_mut(&mut self.0).insert(name, item);
        self
    }

    /// Adds `kept`, including the values that are set later.
    pub fn with_kept(self, kept: &Arc<Kept>) -> Self {
        self.with_item("kept", Item::from_dyn_object(kept.clone()))
    }

    /// Lets `address` follow each node in `node`, `nodes`, `peers` and `roles`.
    pub fn with_addresses(mut self, addresses: &BTreeMap<String, impl CurrentAddress>) -> Self {
        for name in ["node", "nodes", "peers", "roles"] {
            if let Some(value) = self.value(name) {
                self = self.with_item(name, following(&value, addresses));
            }
        }
        self
    }

    /// Returns the value of a name that is a text.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.0.get(name)?.as_str()
    }

    /// Returns the value of a name as templates would show it.
    pub fn shown(&self, name: &str) -> Option<String> {
        self.0.get(name).and_then(|value| text_of(value).ok())
    }

    /// Returns the value of a name.
    pub fn value(&self, name: &str) -> Option<Value> {
        serde_json::to_value(self.0.get(name)?).ok()
    }

    /// Summarizes the response to a request in one short text.
    pub fn summary(&self) -> String {
        let parts = ["status", "exit", "errors", "text", "output"].into_iter();
        let short =
            |text: &str| faultline_base::sanitize::shortened_within(text.trim(), SUMMARY_CHARS_MAX);
        let parts = parts.filter_map(|name| Some(format!("{name} {}", short(&self.shown(name)?))));
        parts.collect::<Vec<_>>().join(", ")
    }

    /// Says which field or name is missing for a template or an expression that uses these.
    pub(super) fn missing(&self, used: &Variables) -> Option<String> {
        self.missing_field(used.paths.clone()).or_else(|| self.missing_name(used))
    }

    /// Says which variable exists only in other places of the file.
    fn missing_name(&self, used: &Variables) -> Option<String> {
        let known: Vec<_> = self.0.keys().copied().collect();
        let name =
            used.names().filter(|name| NAMES.contains(name) && !known.contains(name)).min()?;
        Some(format!("there is no name `{name}` here{}", suggest(name, &known)))
    }

    /// Says which of these paths, such as `node.address`, has a field that is missing.
    pub(super) fn missing_field(&self, mut paths: HashSet<String>) -> Option<String> {
        let mut paths: Vec<_> = paths.drain().collect();
        paths.sort_unstable();
        paths.iter().find_map(|path| {
            let (name, fields) = path.split_once('.')?;
            let mut value = self.value(name)?;
            let mut found_bytes = name.len();
            for field in fields.split('.') {
                let names: Vec<_> = value.as_object()?.keys().map(String::as_str).collect();
                if !names.contains(&field) {
                    let parent = &path[..found_bytes];
                    let hint = suggest(field, &names);
                    return Some(format!("`{parent}` has no field `{field}`{hint}"));
                }
                value = value[field].take();
                found_bytes += 1 + field.len();
            }
            None
        })
    }

    pub(super) fn item(&self) -> Item {
        Item::from_dyn_object(self.0.clone())
    }
}

fn names<S: serde::Serializer>(
    names: &BTreeMap<&'static str, Item>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    names.serialize(serializer)
}
