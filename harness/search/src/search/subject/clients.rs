//! The operations with which a search exercises each kind of client.

use std::collections::BTreeMap;

use anyhow::bail;
use checker::history::Access;
use faultline_spec::workload::ObjectKind;
use serde_json::{Value, json};

use super::Subject;
use super::setup::merge;

/// The kinds that detect the most anomalies, best first. They get most of the time.
const SENSITIVE: [&str; 5] = ["register", "list-append", "set-full", "stream", "broker"];
/// The kinds whose reads grow with every write, or that are drained at the end.
const GROWING: [&str; 4] = ["set-full", "stream", "broker", "queue"];

/// A kind of client.
#[derive(Clone, Debug)]
pub(crate) struct Client {
    pub(crate) name: String,
    /// The section `workload`.
    pub(crate) work: Value,
}

impl Client {
    /// Whether it detects more anomalies than most other kinds.
    pub(crate) fn is_sensitive(&self) -> bool {
        SENSITIVE.contains(&self.name.as_str())
    }

    /// Returns the highest rate at which the final reads stay short.
    pub(crate) fn rate_max(&self) -> u32 {
        if self.grows() { 60 } else { 300 }
    }

    /// Returns the fraction of its operations that write. Half do, unless it has a `mix`.
    pub(crate) fn write_fraction(&self) -> f64 {
        let mix = || self.work["mix"].as_object().into_iter().flatten();
        let weight = |(_, weight): (_, &Value)| weight.as_f64();
        let writes: f64 =
            mix().filter(|(name, _)| Access::of(name).may_write()).filter_map(weight).sum();
        if writes > 0.0 { writes / mix().filter_map(weight).sum::<f64>() } else { 0.5 }
    }

    fn grows(&self) -> bool {
        GROWING.contains(&self.name.as_str())
    }

    /// Whether a client that loses its node would block the others.
    pub(crate) fn holds_locks(&self) -> bool {
        ["lock", "lease"].contains(&self.name.as_str())
    }

    /// Whether the search lets it rest. Test commands cannot be paused, and a lock may expire while
    /// its holder rests.
    pub(crate) fn can_rest(&self) -> bool {
        !["commands", "lock"].contains(&self.name.as_str())
    }

    /// Whether its writes can be recognised on disk.
    pub(crate) fn has_traceable_writes(&self) -> bool {
        ObjectKind::named(&self.name).is_some_and(|kind| kind.profile().writes_numbers)
    }
}

/// Returns the clients that a search can use, and all omissions with their reasons.
pub(crate) fn offered(
    subject: &Subject,
) -> anyhow::Result<(Vec<Client>, BTreeMap<String, String>)> {
    let mut names: Vec<_> = match (subject.overrides["workload"]["kind"].as_str(), &subject.file) {
        (Some(kind), _) => vec![kind],
        (None, Some(file)) => file.client_names(),
        (None, None) => vec!["register", "list-append", "set-full", "counter", "lock", "stream"],
    };
    names.sort_by_key(|name| SENSITIVE.iter().position(|it| it == name).unwrap_or(usize::MAX));
    let mut clients = Vec::new();
    let mut omitted = subject.omitted.clone();
    for name in names.iter().filter(|name| subject.allows(name)) {
        match client(subject, name) {
            Ok(client) => clients.push(client),
            // What the user wrote for it must not be dropped.
            Err(why) if !own_keys(subject, name).is_null() => {
                bail!("`search.workloads.{name}`: {why}")
            }
            Err(why) => {
                omitted.insert(name.to_string(), why);
            }
        }
    }
    if clients.is_empty() {
        let reasons = names.iter().map(|name| format!("`{name}`: {}", omitted[*name]));
        bail!("no client of {} can be used: {}", subject.name, Vec::from_iter(reasons).join("; "));
    }
    Ok((clients, omitted))
}

/// Returns the first workload that the system file has all operations for.
fn client(subject: &Subject, name: &str) -> Result<Client, String> {
    let own = own_keys(subject, name);
    let mut errors = Vec::new();
    let unusable = match ObjectKind::named(name) {
        Some(_) => "it has no writes".to_string(),
        None => format!(
            "name its file with `search: {{ workloads: {{ {name}: {{ object: FILE }} }} }}`"
        ),
    };
    for mut work in workloads(name, &own) {
        // The user's mix replaces ours, instead of being merged with it.
        if own["mix"].is_object() || subject.overrides["workload"]["mix"].is_object() {
            work["mix"] = Value::Null;
        }
        if own.is_object() {
            merge(&mut work, &own);
        }
        let client = Client { name: name.into(), work };
        match subject.validate(&subject.baseline_of(&subject.default_setup(), &client)) {
            Ok(_) => return Ok(client),
            Err(error) => errors.push(error.to_string()),
        }
    }
    // Report the shortest error: it is not about operations that another mix would avoid.
    Err(errors.into_iter().min_by_key(String::len).unwrap_or(unusable))
}

/// Returns what the system file sets for a client.
pub(crate) fn own_keys(subject: &Subject, name: &str) -> Value {
    let Some(file) = &subject.file else { return Value::Null };
    let mut own = file.search.workloads.get(name).cloned().map_or(Value::Null, Value::Object);
    if let Some(object) = own["object"].as_str() {
        own["object"] = file.directory.join(object).display().to_string().into();
    }
    own
}

/// Returns the sections `workload` for a kind, the one with the most operations first.
fn workloads(kind: &str, own: &Value) -> Vec<Value> {
    if own["object"].is_string() {
        return vec![json!({ "keys": 10 })];
    }

    let with_mix = |keys: u32, mix: Value| json!({ "kind": kind, "keys": keys, "mix": mix });
    let any_mix = |keys| vec![with_mix(keys, Value::Null)];
    match kind {
        // With many keys, a lost write is read before the next one hides it.
        "register" => vec![
            with_mix(40, json!({ "read": 3, "write": 2, "cas": 1 })),
            with_mix(40, json!({ "read": 1, "write": 1 })),
            with_mix(40, json!({ "read": 1, "cas": 1 })),
        ],
        "list-append" | "rw-register" => any_mix(100),
        "set-full" => vec![with_mix(3, json!({ "add": 19, "read": 1 }))],
        "stream" => vec![with_mix(2, json!({ "send": 3, "poll": 1 }))],
        "set" => vec![
            with_mix(10, json!({ "add": 1, "remove": 1, "contains": 1 })),
            with_mix(10, json!({ "add": 1, "read": 1 })),
        ],
        "commands" => vec![json!({ "kind": kind })],
        "lock" | "lease" => any_mix(5),
        "counter" | "pn-counter" => any_mix(10),
        "broker" | "queue" | "bank" | "unique-ids" => any_mix(1),
        _ => Vec::new(),
    }
}
