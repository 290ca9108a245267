//! The system under test, and what it offers to a search. `setup` writes its workloads.

pub(super) mod clients;
mod load;
pub(super) mod setup;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use faultline_spec::shipped::BuiltIn;
use faultline_spec::workload::{Layout, REST, Workload, WorkloadSyntax};
use faultline_spec::yaml::{self, Diagnostics, Setting};
use faultline_systems::load::{check_text, from_text};
use faultline_systems::system_file::file::{Snapshots, SystemFile};
use faultline_systems::system_file::program_of;
use serde_json::{Value, json};

use self::clients::Client;
use self::setup::{CLIENT, NODES, Setup, VERSION, merge};
use super::timing::Timing;
use crate::campaign::Inventory;
use crate::runner::Variant;
use crate::shrink::workload_text;

/// The name of a workload that has no file yet.
const WORKLOAD: &str = "search.yaml";
/// The name of the reference node.
const REFERENCE: &str = "raft";
/// The bounds on `ready.within` as a limit for recovery. Converted Compose files allow minutes.
const RECOVERY_MIN: Duration = Duration::from_secs(60);
const RECOVERY_MAX: Duration = Duration::from_secs(120);

/// The system under test.
#[derive(Debug)]
pub struct Subject {
    pub name: String,
    /// None for the reference node.
    pub(super) file: Option<SystemFile>,
    pub(super) variant: Variant,
    /// The keys of `system` that name it in a workload.
    pub(super) system: Value,
    /// What the command line sets in every workload, as it was written.
    settings: Vec<String>,
    /// Those settings as a partial workload.
    pub(super) overrides: Value,
    /// The cluster sizes, the usual one first.
    pub(super) sizes: Vec<(u32, Layout)>,
    /// The clients, the most sensitive one first.
    pub(super) clients: Vec<Client>,
    /// Whether the nodes are those of a built-in system, and all clients are the user's programs
    /// that may lose responses. The clients are then under test.
    pub(super) has_built_in_store: bool,
    /// The values that runs may choose, by their key in a workload. The first one is the default,
    /// and null omits the key.
    pub(super) options: BTreeMap<String, Vec<Value>>,
    /// The faults, clients, hooks and versions that are omitted, each with the reason.
    pub(super) omitted: BTreeMap<String, String>,
    /// The versions whose program is missing. They stay in `options`, which identify the build.
    pub(super) uninstalled: BTreeSet<String>,
}

impl Subject {
    /// Reads a system file, or the name of a built-in system. `unavailable` has the faults that
    /// this machine cannot inject, each with the reason.
    pub fn load(
        named: &Path,
        settings: &[Setting],
        variant: Variant,
        unavailable: BTreeMap<String, String>,
    ) -> anyhow::Result<Self> {
        let (system, file) = locate(named)?;
        let skipped = file.iter().flat_map(|file| &file.search.skip);
        let mut omitted = unavailable;
        omitted.extend(skipped.map(|name| (name.clone(), "`search.skip` lists it".into())));
        if variant.program.is_some() {
            let versions = file.iter().flat_map(|file| file.versions.keys());
            omitted
                .extend(versions.map(|name| (name.clone(), "--node-bin names the build".into())));
        }
        let name = file.as_ref().map_or(REFERENCE, |file| &file.name).to_string();
        let overrides = overrides(settings)?;
        let texts = settings.iter().map(|setting| setting.flag().1.into()).collect();
        let mut subject = Self {
            name,
            file,
            variant,
            system,
            settings: texts,
            overrides,
            sizes: Vec::new(),
            clients: Vec::new(),
            has_built_in_store: false,
            options: BTreeMap::new(),
            omitted,
            uninstalled: BTreeSet::new(),
        };

        // The rest is filled in steps, because later steps validate workloads that need the earlier
        // ones. The layouts come last: they are read from a whole workload, which needs a client.
        subject.options = subject.options();
        subject.sizes =
            subject.sizes().into_iter().map(|nodes| (nodes, Layout::default())).collect();
        (subject.clients, subject.omitted) = clients::offered(&subject)?;
        if subject.overrides["system"]["links"] == "loopback" {
            let why = "`links: loopback` has no network faults (see `faultline doctor`)";
            let faults = ["partition", "packets", "connections", "responses", "messages"];
            subject.omitted.extend(faults.map(|fault| (fault.into(), why.into())));
        }
        subject.has_built_in_store = subject.allows("responses")
            && subject.file.as_ref().is_some_and(SystemFile::has_built_in_nodes)
            && subject.clients.iter().all(|client| subject.is_program(client));
        if !subject.clients.iter().any(Client::can_rest) {
            subject
                .omitted
                .insert(REST.into(), "test commands and holders of locks do not rest".into());
        }
        for place in 0..subject.sizes.len() {
            let setup = subject.default_setup().with(NODES, subject.sizes[place].0);
            subject.sizes[place].1 =
                subject.validate(&subject.without_faults(&setup))?.system.layout();
        }
        subject.check_effects(settings)?;
        subject.uninstalled = subject.uninstalled_versions();
        Ok(subject)
    }

    /// Fails unless all that the command line changes of the system takes effect.
    fn check_effects(&self, settings: &[Setting]) -> anyhow::Result<()> {
        // The workload has these values already. Set again, they count as the user's.
        let mut settings = settings.to_vec();
        settings.retain(|setting| setting.flag().1.starts_with("system."));
        let text = workload_text(&self.without_faults(&self.default_setup()));
        let workload = from_text(Path::new(WORKLOAD), &text, &settings).map_err(in_one_line)?;
        self.variant.check(&workload).map_err(anyhow::Error::msg)
    }

    /// Returns the workload that needs the least of a machine.
    pub fn plain_workload(&self) -> anyhow::Result<Workload> {
        self.validate(&self.without_faults(&self.default_setup()))
    }

    /// Returns the inputs of the system in all its versions.
    pub(super) fn inventory(&self, label: Option<String>) -> Inventory {
        let mut inventory = Inventory::new(label);
        let variant = Variant { settings: self.settings.clone(), ..self.variant.clone() };
        let versions = self.options.get(VERSION).into_iter().flatten();
        let others = versions.map(|version| self.default_setup().with(VERSION, version.clone()));
        for setup in [self.default_setup()].into_iter().chain(others) {
            // A version that cannot be loaded is never run.
            if let Ok(workload) = self.validate(&self.without_faults(&setup)) {
                inventory.add_system(&workload.system, &variant);
            }
        }
        inventory
    }

    pub(super) fn default_setup(&self) -> Setup {
        let defaults = self.options.iter().map(|(key, values)| (key.clone(), values[0].clone()));
        let setup = Setup(defaults.collect()).with(NODES, self.sizes[0].0);
        setup.with(CLIENT, self.clients.first().map(|client| client.name.as_str()))
    }

    pub(super) fn validate(&self, workload: &Value) -> anyhow::Result<Workload> {
        check_text(Path::new(WORKLOAD), &workload_text(workload)).map_err(in_one_line)
    }

    pub(super) fn has_leader(&self) -> bool {
        self.file.as_ref().is_none_or(SystemFile::reports_leader)
    }

    /// Whether a run compares the states of the nodes after each scenario. It cannot with clients
    /// that never pause, or that hold locks.
    pub(super) fn has_digests(&self) -> bool {
        self.file.as_ref().is_some_and(SystemFile::has_digest_probe)
            && self.clients.iter().all(|client| client.name != "commands")
            && !self.clients.iter().all(Client::holds_locks)
    }

    /// Whether a value of an option is no version whose program is missing.
    pub(super) fn is_installed(&self, key: &str, value: &Value) -> bool {
        key != VERSION || value.as_str().is_none_or(|version| !self.uninstalled.contains(version))
    }

    /// Returns the versions to which a node can be upgraded.
    pub(super) fn upgrades(&self) -> impl Iterator<Item = &str> {
        let all = self.file.iter().flat_map(|file| &file.search.upgrades);
        let installed = all.filter(|version| !self.uninstalled.contains(*version));
        installed.map(String::as_str).filter(|_| self.options.contains_key(VERSION))
    }

    /// Returns how long a healed cluster may take to recover. A longer outage counts as endless.
    pub(super) fn recovery(&self, timing: &Timing) -> Duration {
        let declared = self.file.as_ref().map_or(Duration::ZERO, SystemFile::ready_limit);
        let wait_limit = self.wait_limit(&Timing { shortens_waits: false, ..timing.clone() });
        (2 * wait_limit).max(declared.clamp(RECOVERY_MIN, RECOVERY_MAX))
    }

    /// Returns how long a healthy majority may serve no write. Its clients may all wait for a
    /// faulty node until their timeout, and then need time to reach another.
    pub(super) fn wait_limit(&self, timing: &Timing) -> Duration {
        timing.measured_limit().max(2 * self.own_timeout().unwrap_or_default())
    }

    /// Returns how long a cluster waits before it ends as stalled: at least the user's limit.
    pub(super) fn stall_limit(&self, timing: &Timing) -> Duration {
        let required = self.overrides["expect"]["recovers_within"].as_str();
        let required = required.and_then(|text| humantime::parse_duration(text).ok());
        let own =
            if timing.shortens_waits { self.usual_wait(timing) } else { self.recovery(timing) };
        own.max(required.unwrap_or_default())
    }

    /// Returns the wait that is much longer than usual. An operator needs time to notice an outage.
    pub(super) fn usual_wait(&self, timing: &Timing) -> Duration {
        if self.has_operator() { self.recovery(timing) } else { self.wait_limit(timing) }
    }

    pub(super) fn is_sharded(&self) -> bool {
        self.file.as_ref().is_some_and(|file| file.sharded)
    }

    pub(super) fn required_routing(&self) -> Option<&str> {
        self.overrides["clients"]["routing"].as_str()
    }

    /// Whether a client is a program of the user, which may retry.
    pub(super) fn is_program(&self, client: &Client) -> bool {
        self.file.as_ref().is_some_and(|file| file.is_client_program(&client.name))
    }

    pub(super) fn has_operator(&self) -> bool {
        self.file.as_ref().is_some_and(|file| file.recover_limit(1).is_some())
    }

    /// Whether a fault, client, hook or version of this name may be used.
    pub(super) fn allows(&self, name: &str) -> bool {
        !self.omitted.contains_key(name)
    }

    pub(super) fn hooks(&self) -> BTreeSet<&str> {
        let hooks = self.file.iter().flat_map(|file| file.hooks.keys());
        hooks.map(String::as_str).filter(|hook| self.allows(hook) && self.allows("hook")).collect()
    }

    /// Returns the files whose corruption the system must survive.
    pub(super) fn damage(&self) -> Option<&str> {
        self.file.as_ref().map_or(Some("*.wal"), |file| file.search.damage.as_deref())
    }

    pub(super) fn snapshots(&self) -> Option<&Snapshots> {
        self.file.as_ref()?.search.snapshots.as_ref()
    }

    /// Whether a value of an option comes from `search.snapshots`, and not from `search.with`.
    pub(super) fn is_only_for_snapshots(&self, key: &str, value: &Value) -> bool {
        let Some(search) = self.file.as_ref().map(|file| &file.search) else { return false };
        let is_varied = |name: &str| search.with.get(name).is_some_and(|all| all.contains(value));
        let mut settings = search.snapshots.iter().flat_map(|it| &it.with);
        settings
            .any(|(name, small)| key_of_setting(name) == key && small == value && !is_varied(name))
    }

    /// Adds the settings under which a node soon needs a snapshot, except those that `--set` fixes.
    pub(super) fn with_small_snapshots(&self, mut setup: Setup) -> Setup {
        for (name, value) in self.snapshots().iter().flat_map(|it| &it.with) {
            if self.options.contains_key(&key_of_setting(name)) {
                setup = setup.with(&key_of_setting(name), value.clone());
            }
        }
        setup
    }

    /// Returns the versions for which fewer nodes find their program than for the default one.
    fn uninstalled_versions(&self) -> BTreeSet<String> {
        let versions = self.options.get(VERSION).into_iter().flatten().filter_map(Value::as_str);
        let usual = self.found_programs(&self.default_setup());
        let missing = versions.filter(|version| {
            self.found_programs(&self.default_setup().with(VERSION, *version)) < usual
        });
        missing.map(String::from).collect()
    }

    /// Counts the nodes whose program exists. An invalid workload is left to its run to report.
    fn found_programs(&self, setup: &Setup) -> usize {
        let (Some(file), Ok(workload)) = (&self.file, self.validate(&self.without_faults(setup)))
        else {
            return usize::MAX;
        };
        let nodes = workload.system.node_names();
        nodes.iter().filter_map(|node| program_of(file, &workload.system, node, false)).count()
    }

    fn sizes(&self) -> Vec<u32> {
        match (self.overrides["system"]["nodes"].as_u64(), &self.file) {
            (Some(nodes), _) => vec![nodes.try_into().unwrap_or(u32::MAX)],
            (None, Some(file)) => file.cluster_sizes(),
            (None, None) => vec![3, 5],
        }
    }

    /// Returns the values that runs may choose, without the keys that `--set` has fixed.
    fn options(&self) -> BTreeMap<String, Vec<Value>> {
        let mut options = match &self.file {
            None => reference_options(),
            Some(file) => self.options_of(file),
        };
        let is_overridden =
            |key: &str| self.overrides.pointer(&format!("/{}", key.replace('.', "/"))).is_some();
        options.retain(|key, _| !is_overridden(key));
        if self.variant.program.is_some() {
            options.remove(VERSION);
        }
        options
    }

    fn options_of(&self, file: &SystemFile) -> BTreeMap<String, Vec<Value>> {
        let versions = file.versions.keys().filter(|version| self.allows(version));
        let versions = [Value::Null].into_iter().chain(versions.map(|it| json!(it)));
        let mut options = BTreeMap::from([(VERSION.to_string(), versions.collect())]);
        for (name, values) in &file.search.with {
            options.insert(key_of_setting(name), values.clone());
        }
        for (name, small) in self.snapshots().iter().flat_map(|it| &it.with) {
            let values = options.entry(key_of_setting(name)).or_insert_with(|| vec![Value::Null]);
            if !values.contains(small) {
                values.push(small.clone());
            }
        }
        options
    }
}

fn in_one_line(errors: Diagnostics) -> anyhow::Error {
    anyhow!(Vec::from_iter(errors.problems.into_iter().map(|it| it.message)).join("; "))
}

/// Returns the key in a workload that sets a key of the system file's `with`.
fn key_of_setting(name: &str) -> String {
    format!("system.with.{name}")
}

/// Returns the keys of `system` that name a system, and its system file.
fn locate(named: &Path) -> anyhow::Result<(Value, Option<SystemFile>)> {
    let word = if named.is_file() { "" } else { named.to_str().unwrap_or_default() };
    if word == REFERENCE {
        return Ok((json!({ "kind": REFERENCE, "election_timeout": "400ms" }), None));
    }
    let (system, file) = match BuiltIn::find(word) {
        Some(built_in) => (json!({ "kind": word }), SystemFile::built_in(built_in)),
        None => {
            ensure!(
                named.is_file(),
                "{} is neither a system file nor a built-in system (`faultline list systems`)",
                named.display()
            );
            let path = std::path::absolute(named)?;
            let path = path.to_str().context("the path of the system file is not UTF-8")?;
            (json!({ "file": path }), SystemFile::load(named, None))
        }
    };
    let file = file.map_err(|errors| anyhow!("{errors}"))?;
    ensure!(
        !file.is_existing_cluster(),
        "a search needs many new clusters, but {} is an existing one: use `faultline campaign`",
        file.name
    );
    Ok((system, Some(file)))
}

fn overrides(settings: &[Setting]) -> anyhow::Result<Value> {
    let sections = "{ system: {}, clients: {}, workload: {}, expect: {} }";
    let parsed = yaml::parse_with::<Value>(
        &WorkloadSyntax::FILE,
        Path::new("search.yaml"),
        sections,
        settings,
        0,
    );
    let parsed = parsed.map_err(|errors| anyhow!("{errors}"))?;
    ensure!(parsed.drawn.is_empty(), "--set cannot `draw` values in a search");
    for key in ["faults", "duration", "swarm", "seed", "runs", "name"] {
        ensure!(parsed.value[key].is_null(), "the search chooses `{key}`, so --set cannot");
    }
    let mut overrides = json!({});
    merge(&mut overrides, &parsed.value);
    Ok(overrides)
}

/// The settings of the reference node that make rare code paths common.
fn reference_options() -> BTreeMap<String, Vec<Value>> {
    let limits = json!({ "segment": "8kB", "snapshot_chunk": "1kB", "append_entries": "1kB", "in_flight": 2 });
    let options = [
        ("system.snapshot_entries", vec![json!(100), Value::Null]),
        ("system.limits", vec![limits, Value::Null]),
        ("clients.retry_for", vec![Value::Null, json!("3s")]),
        ("clients.follower_reads", vec![Value::Null, json!(true)]),
    ];
    options.into_iter().map(|(key, values)| (key.into(), values)).collect()
}
