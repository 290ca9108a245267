//! What a campaign or a search has tested, where and when.

use std::collections::{BTreeMap, BTreeSet};
use std::time::SystemTime;

use faultline_base::console::counted;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::inventory::{Hashes, Inventory};
use super::shard::Shard;
use crate::runner::Build;

/// How many hosts, versions or files a sentence names.
const NAMED_MAX: usize = 4;

/// One start of a campaign or a search, on one machine.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Origin {
    /// The time, as in RFC 3339. It comes first, so that the latest origin is the greatest.
    pub started: String,
    /// The name of the machine.
    pub host: String,
    /// The part of the work that it had.
    pub shard: Shard,
    /// The first seed of all shards.
    pub first_seed: u64,
    /// The last seed, or none if only the time limits the seeds.
    pub last_seed: Option<u64>,
    /// The version of Faultline.
    pub faultline: String,
    /// The commit from which Faultline was built.
    pub commit: Option<String>,
    #[serde(flatten)]
    pub build: Build,
    /// What the fingerprint of the system is made of.
    inputs: Hashes,
    /// The fingerprint of each of its systems, by a hash of how that is named.
    pub(super) systems: BTreeMap<String, String>,
}

impl Origin {
    /// Describes a start on this machine, now.
    pub fn new(
        inventory: &Inventory,
        shard: Shard,
        first_seed: u64,
        last_seed: Option<u64>,
        commit: Option<&str>,
    ) -> Self {
        Self {
            started: humantime::format_rfc3339_millis(SystemTime::now()).to_string(),
            host: rustix::system::uname().nodename().to_string_lossy().into(),
            shard,
            first_seed,
            last_seed,
            faultline: env!("CARGO_PKG_VERSION").into(),
            commit: commit.map(String::from),
            build: inventory.build(),
            inputs: inventory.inputs.clone(),
            systems: inventory.systems.clone(),
        }
    }

    /// Returns when it started: `2026-12-31 02:17 UTC`.
    pub fn date(&self) -> String {
        format!("{} UTC", String::from_iter(self.started.chars().take(16)).replace('T', " "))
    }

    /// Returns its seeds: `7`, `1..100`, or without a last one, `1..`.
    pub fn seeds(&self) -> String {
        match self.last_seed {
            Some(last) if last == self.first_seed => last.to_string(),
            Some(last) => format!("{}..{last}", self.first_seed),
            None => format!("{}..", self.first_seed),
        }
    }

    /// Returns the version of Faultline: `0.1.0 (3f2a1b9c0d4e)`.
    pub fn version(&self) -> String {
        let commit = self.commit.as_ref().map(|commit| format!(" ({commit})"));
        format!("{}{}", self.faultline, commit.unwrap_or_default())
    }

    /// Says in one sentence what the shards have tested. None if there are none.
    pub fn describe(all: &[Self]) -> Option<String> {
        let list_all = |part: fn(&Self) -> String| listed(all.iter().map(part));
        let latest = all.iter().max()?;
        let build = list_all(|it| it.build.to_string());
        let date = latest.date();
        let same_split = all.iter().map(|it| it.shard).filter(|it| it.count == latest.shard.count);
        let shards = BTreeSet::from_iter(same_split);
        let shard_words = match shards.first()? {
            shard if shards.len() == 1 && *shard == Shard::WHOLE => String::new(),
            shard if shards.len() == 1 => format!(", shard {shard}"),
            _ => format!(", {}", counted(shards.len(), "shard")),
        };
        let seeds = list_all(Self::seeds);
        let hosts = list_all(|it| it.host.clone());
        let version = list_all(Self::version);
        Some(format!(
            "Tested build {build} at {date}: seeds {seeds}{shard_words}, on {hosts}, with \
             Faultline {version}."
        ))
    }

    /// Names what differs from the build of another origin: `label, server.py`. It is empty if only
    /// a workload does.
    pub(crate) fn difference(&self, other: &Self) -> String {
        let names = self.inputs.keys().chain(other.inputs.keys());
        let differing = names.filter(|name| self.inputs.get(*name) != other.inputs.get(*name));
        let mut parts = Vec::new();
        if self.build.label != other.build.label {
            parts.push("label".to_string());
        }
        parts.extend(differing.cloned());
        listed(parts.into_iter())
    }
}

/// Lists the first few different items: `a, b, c, d and 3 more`.
pub(super) fn listed(items: impl Iterator<Item = String>) -> String {
    let mut seen = BTreeSet::new();
    let mut items = Vec::from_iter(items.filter(|item| seen.insert(item.clone())));
    let more = items.split_off(items.len().min(NAMED_MAX)).len();
    let named = items.join(", ");
    if more > 0 { format!("{named} and {more} more") } else { named }
}
