//! Writes the workload of a run: a cluster, its clients, and the rules of its scenarios.

use std::collections::BTreeMap;
use std::time::Duration;

use faultline_spec::workload::duration_words;
use faultline_spec::yaml;
use faultline_systems::system_file::file::SystemFile;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Subject;
use super::clients::{Client, own_keys};
use crate::search::needs::Needs;
use crate::search::timing::Timing;
use crate::shrink::workload_text;

pub(crate) const CLIENT: &str = "client";
/// The choice of a nearly idle cluster, in which most messages are heartbeats.
pub(crate) const IDLE: &str = "idle";
/// The prefix of the choices that say for which faults a cluster is prepared.
pub(crate) const FAULTS: &str = "faults.";
/// The kinds of faults for which nodes start differently, so that they may not start at all.
const PREPARED: [&str; 3] = ["power_loss", "disk", "clock"];
/// With so few registers, clients contend.
const KEYS_MIN: u64 = 5;
pub(crate) const ROUTING: &str = "clients.routing";
pub(crate) const NODES: &str = "system.nodes";
pub(crate) const VERSION: &str = "system.version";
/// At the usual pace, `status` takes half of the CPU time of a cluster, which would buy another.
const STATUS_PAUSE: &str = "80ms";
/// How long a run without faults lasts.
pub(crate) const BASELINE: Duration = Duration::from_secs(3);

/// The choices of a run: its client, and values by their key in a workload.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Setup(pub(crate) BTreeMap<String, Value>);

impl Setup {
    pub(crate) fn with(mut self, key: &str, value: impl Into<Value>) -> Self {
        self.0.insert(key.into(), value.into());
        self
    }

    /// Adds the preparations that these kinds of faults need. They are choices like any other, and
    /// so are given up only if clusters keep failing with them.
    pub(crate) fn prepared_for<'a>(self, kinds: impl IntoIterator<Item = &'a str>) -> Self {
        let prepared = kinds.into_iter().filter(|kind| PREPARED.contains(kind));
        prepared.fold(self, |setup, kind| setup.with(&format!("{FAULTS}{kind}"), "on"))
    }

    /// Returns each choice as `system.nodes=5`.
    pub(crate) fn choices(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|(key, value)| choice(key, value))
    }
}

pub(crate) fn choice(key: &str, value: &Value) -> String {
    match value {
        Value::Null => format!("{key}=default"),
        Value::String(text) => format!("{key}={text}"),
        value => format!("{key}={}", yaml::in_line(value)),
    }
}

impl Subject {
    /// Returns the workload that measures start and throughput.
    pub(crate) fn without_faults(&self, setup: &Setup) -> Value {
        self.baseline_of(setup, self.client(setup))
    }

    pub(crate) fn baseline_of(&self, setup: &Setup, client: &Client) -> Value {
        let rate = format!("{}/s", 4 * client.rate_max());
        let timeout = self.own_timeout().map_or_else(|| "5s".into(), duration_words);
        let own = json!({
            "clients": { "rate": rate, "routing": "any", "timeout": timeout },
            "duration": duration_words(BASELINE),
            "faults": "none",
            "workload": self.register_keys(client, 0),
        });
        self.workload(setup, client, &own)
    }

    /// Returns the workload of a cluster that lives through these rules, for `duration` at most.
    pub(crate) fn with_rules(
        &self,
        setup: &Setup,
        rules: Vec<Value>,
        timing: &Timing,
        duration: Duration,
        seed: u64,
    ) -> Value {
        let needs = Needs::of_rules(&Value::Null, &rules);
        let mut own = self.with_faults(setup, timing, seed, &needs);
        own["duration"] = duration_words(Duration::from_secs(duration.as_secs())).into();
        own["faults"] = rules.into();
        self.workload(setup, self.client(setup), &own)
    }

    pub(crate) fn client(&self, setup: &Setup) -> &Client {
        let chosen = self.clients.iter().find(|it| setup.0.get(CLIENT) == Some(&json!(it.name)));
        chosen.unwrap_or(&self.clients[0])
    }

    /// Returns the load and the expectations of a run with faults.
    fn with_faults(&self, setup: &Setup, timing: &Timing, seed: u64, needs: &Needs) -> Value {
        let client = self.client(setup);
        let clients = self.load_of(setup, timing, seed, needs);
        let few = self.client_count(setup);
        let is_crowd = clients["count"] != few;
        // Final reads go key by key, so one client must get through all in about a second.
        let keys = if is_crowd { 0 } else { timing.rate as u64 / few as u64 };
        let mut work = self.register_keys(client, keys);
        // A library may serve only a few operations per second, and reads show what it has done.
        if needs.has("responses") && client.name == "set-full" && self.chooses_mix(client) {
            work["mix"] = json!({ "add": 3, "read": 1 });
        }
        json!({
            "clients": clients,
            "workload": work,
            "expect": {
                "faults": 0,
                "recovers_within": duration_words(self.recovery(timing)),
                "stall_limit": duration_words(self.stall_limit(timing)),
            },
        })
    }

    /// Returns the change to `workload` for about so many registers, unless the user has chosen.
    fn register_keys(&self, client: &Client, wanted: u64) -> Value {
        let is_free = client.name == "register" && own_keys(self, "register")["keys"].is_null();
        match client.work["keys"].as_u64() {
            Some(most) if is_free => json!({ "keys": wanted.max(KEYS_MIN).min(most) }),
            _ => json!({}),
        }
    }

    fn chooses_mix(&self, client: &Client) -> bool {
        own_keys(self, &client.name)["mix"].is_null() && self.overrides["workload"]["mix"].is_null()
    }

    pub(crate) fn client_count(&self, setup: &Setup) -> usize {
        (2 * self.serving_nodes(setup)).max(6)
    }

    /// Whether the client is a program that has one node, which is then most often only its store.
    pub(crate) fn tests_library(&self, setup: &Setup, client: &Client) -> bool {
        self.is_program(client) && self.serving_nodes(setup) == 1
    }

    fn serving_nodes(&self, setup: &Setup) -> usize {
        let size = self.sizes.iter().find(|(nodes, _)| setup.0.get(NODES) == Some(&json!(nodes)));
        size.map_or(0, |(_, layout)| layout.serving().len())
    }

    /// Builds a workload in layers. Later ones win: the system and the client, the keys of this run
    /// (`own`), the choices of the setup, and the user's `--set`.
    fn workload(&self, setup: &Setup, client: &Client, own: &Value) -> Value {
        let clients = json!({ "count": self.client_count(setup) });
        let mut workload = json!({});
        merge(
            &mut workload,
            &json!({ "system": self.system, "clients": clients, "workload": client.work }),
        );
        merge(&mut workload, own);
        if self.file.as_ref().is_some_and(SystemFile::has_status) {
            workload["system"]["status_pause"] = STATUS_PAUSE.into();
        }
        match client.name.as_str() {
            "register" => workload["clients"]["read_after_write"] = "50%".into(),
            // Each execution is a process, and may be a whole test suite.
            "commands" => {
                merge(
                    &mut workload["clients"],
                    &json!({ "count": 4, "rate": null, "timeout": null }),
                );
            }
            "broker" if own["faults"] != "none" => {
                workload["expect"]["redelivers_within"] = "30s".into()
            }
            _ => {}
        }

        // As on Linux, files survive a power loss after half a minute. Those of the first start
        // survive anyway, or their loss would hide every other bug.
        if self.file.is_some() && Needs::of(&workload).has("power_loss") {
            merge(
                &mut workload["system"],
                &json!({ "writeback": "30s", "sync_after_start": true }),
            );
        }

        let is_setting = |key: &str| ![CLIENT, IDLE].contains(&key) && !key.starts_with(FAULTS);
        for (key, value) in setup.0.iter().filter(|(key, _)| is_setting(key)) {
            merge(&mut workload, &nested(key, value));
        }
        if self.file.as_ref().is_some_and(SystemFile::has_fixed_roles) {
            merge(&mut workload, &nested(NODES, &Value::Null));
        }
        merge(&mut workload, &self.overrides);

        // A user's limit for queues must not make the other clients invalid.
        if !["broker", "queue"].contains(&client.name.as_str()) {
            let limits = json!({ "redelivers_within": null, "drains_within": null });
            merge(&mut workload, &json!({ "expect": limits }));
        }
        workload
    }
}

/// Turns `system.with.a.b` and a value into `{ system: { with: { "a.b": value } } }`. Only the
/// first two dots separate keys.
fn nested(key: &str, value: &Value) -> Value {
    let parts: Vec<_> = key.splitn(3, '.').collect();
    parts.into_iter().rfold(value.clone(), |inner, part| json!({ part: inner }))
}

/// Returns the text of a workload file.
pub(crate) fn file_text(name: &str, workload: &Value) -> String {
    format!("name: {name}\n{}", workload_text(workload))
}

/// Writes one value over another, key by key. Null removes a key, and so does an empty mapping.
pub(crate) fn merge(base: &mut Value, over: &Value) {
    let Value::Object(changes) = over else {
        *base = over.clone();
        return;
    };
    if !base.is_object() {
        *base = json!({});
    }
    for (key, change) in changes {
        merge(&mut base[key], change);
    }
    if let Value::Object(fields) = base {
        fields.retain(|_, value| !value.is_null() && *value != json!({}));
    }
}
