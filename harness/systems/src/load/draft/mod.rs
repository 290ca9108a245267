//! Generates the YAML of a new workload and of a new system file, with comments for the user.

mod adapter;
mod passwords;
mod paths;
mod server;
mod steps;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::time::Duration;

use faultline_spec::workload::{Guarantee, ObjectKind, SystemKind, duration_words, is_file};
use faultline_spec::yaml::in_line;
use serde_json::json;

pub use self::passwords::{Password, take_passwords};
pub use self::paths::split_flag;
pub use self::server::{ADAPTER_FILE, Protocol, ServerDraft};
pub use self::steps::{GateStep, Topology};
use crate::system_file::ClientSpec;
use crate::system_file::file::SystemFile;

/// How long a workload lasts if no rule waits for a recovery, unless the user chooses.
const DEFAULT_DURATION: Duration = Duration::from_secs(30);
const OPEN_DURATION: &str = "20m   # only a limit: the run ends after its last fault";

const FOR_SNAPSHOTS: &str = "so that a short run takes and sends snapshots";
const DEFAULT_RATE: &str = "200/s";
/// How many nodes the guarantee about members adds.
const SPARES: u32 = 2;

/// What a new workload says.
#[derive(Clone, Debug)]
pub struct Draft {
    /// The kind of system, or the path of a system file.
    pub system: String,
    /// The file of the system. The reference node has none.
    pub file: Option<SystemFile>,
    /// None if the system file decides it.
    pub nodes: Option<u32>,
    /// The kind of object, or the path of a file that describes it.
    pub kind: String,
    /// The rate of operations, such as `200/s`.
    pub rate: String,
    /// Without one, each step waits for the recovery from the last.
    pub duration: Option<Duration>,
    /// The names of its guarantees, if it is a gate.
    pub guarantees: Vec<&'static str>,
    /// Its own rules, if it is none.
    pub steps: Vec<GateStep>,
    /// Whether to leave out `cas`, which the server is not known to have.
    pub avoids_cas: bool,
}

impl Draft {
    /// Returns the file of a system, as a workload at this path would name it. None if there is no
    /// valid one; checking the workload reports that.
    pub fn system_file(system: &str, workload: &Path) -> Option<SystemFile> {
        if is_file(system) {
            return SystemFile::load(&workload.parent()?.join(system), None).ok();
        }
        match serde_json::from_value(system.into()).ok()? {
            SystemKind::BuiltIn(system) => SystemFile::built_in(system).ok(),
            SystemKind::Raft | SystemKind::Maelstrom => None,
        }
    }

    /// Returns a draft without faults, with the kind of object that the system is likeliest to
    /// have.
    pub fn of_system(system: &str, file: Option<SystemFile>, nodes: Option<u32>) -> Self {
        Self {
            system: system.into(),
            kind: default_kind(file.as_ref()).into(),
            file,
            nodes,
            rate: DEFAULT_RATE.into(),
            duration: None,
            guarantees: Vec::new(),
            steps: Vec::new(),
            avoids_cas: false,
        }
    }

    pub fn topology(&self) -> Topology {
        let survives_a_failure = self.voters() >= 3;
        if !survives_a_failure {
            Topology::Single
        } else if self.file.as_ref().is_some_and(SystemFile::has_no_leaders) {
            Topology::WithoutLeader
        } else {
            Topology::WithLeader
        }
    }

    /// Lists the guarantees that such a system usually gives.
    pub fn usual_guarantees(&self) -> Vec<&'static str> {
        let mut names = self.topology().guarantees();
        let changes_members = self.file.as_ref().is_none_or(|file| file.members().is_some());
        if changes_members && self.topology() != Topology::Single {
            names.push(steps::OF_MEMBERS);
        }
        names
    }

    /// Whether no rule waits for a recovery. A test command may run for minutes, so none waits for
    /// its writes.
    pub fn has_fixed_times(&self) -> bool {
        let has_no_rules = self.steps.is_empty() && self.guarantees.is_empty();
        self.duration.is_some() || self.kind == "commands" || has_no_rules
    }

    /// Whether the faults wait for the requests of test commands. Those of a system file may use no
    /// network, and that of an existing cluster cannot be seen.
    fn follows_requests(&self) -> bool {
        let is_visible = |file: &SystemFile| !file.has_commands() && !file.is_existing_cluster();
        let is_open = self.duration.is_none() && !self.steps.is_empty();
        self.kind == "commands" && is_open && self.file.as_ref().is_some_and(is_visible)
    }

    /// Returns the text of the file.
    pub fn text(&self) -> String {
        let Self { kind, rate, .. } = self;
        let system = self.system_section();
        let schedule = self.schedule();
        if kind == "commands" {
            let example = "  drivers: [[pytest, -x, tests]]   # replace it by your command\n  \
                drivers_may_fail: during-incidents   # only if a fault can have reached them\n  \
                # An allowed failure can hide lost data, so check the data again in the end.\n  \
                # Let tests note acknowledged writes in $FAULTLINE_SHARED, and read all back.\n  \
                eventually: [[pytest, tests]]   # replace it too; it runs after the last fault\n";
            let has_commands = self.file.as_ref().is_some_and(SystemFile::has_commands);
            let drivers = if has_commands { "" } else { example };
            return format!(
                "# Runs your own tests under faults (docs/own-tests.md). Expected verdict: pass.\n\
                 {system}clients: {{ count: 4, rate: {rate} }}\n\
                 workload:\n  kind: commands\n{drivers}{schedule}"
            );
        }

        let clients = self.reads() + self.retries();
        let work = self.work();
        let expectations = self.expectations();
        format!(
            "\
# A gate for releases: `faultline run FILE --seed 1`. Expected verdict: pass.
# `faultline explain WORD` explains each word here. Delete what your system does not promise.
{system}clients:
  count: 12   # each has one operation in flight at a time
  rate: {rate}   # of all clients together
  reconnect_every: 1s   # a server may serve its old connections, and accept no new ones
{clients}workload:
{work}{schedule}expect:
{expectations}"
        )
    }

    fn system_section(&self) -> String {
        let key = if is_file(&self.system) { "file" } else { "kind" };
        let mut text = format!("system:\n  {key}: {}\n", server::scalar(&self.system));
        text += &self.sizes();
        text += &self.next_version();
        if self.system == "raft" {
            text += &format!("  snapshot_entries: 20   # {FOR_SNAPSHOTS}\n");
        } else if self.has_fault("power_loss") {
            text +=
                "  sync_after_start: true   # a power loss spares the files of the first start\n";
        }
        let snapshots = self.file.as_ref().and_then(|file| file.search.snapshots.as_ref());
        if let Some(snapshots) = snapshots.filter(|it| !it.with.is_empty()) {
            text += &format!("  with: {}   # {FOR_SNAPSHOTS}\n", in_line(&json!(snapshots.with)));
        }
        text
    }

    fn sizes(&self) -> String {
        match self.nodes {
            None => String::new(),
            Some(nodes) if self.guarantees.contains(&steps::OF_MEMBERS) => format!(
                "  nodes: {}\n  members: {}   # at the start; the other nodes are spares\n",
                nodes + SPARES,
                self.voters()
            ),
            Some(nodes) => format!("  nodes: {nodes}\n"),
        }
    }

    /// A file with a single version needs no `next`.
    fn next_version(&self) -> String {
        let versions = Vec::from_iter(self.file.iter().flat_map(|file| file.versions.keys()));
        let [first, _, ..] = versions[..] else { return String::new() };
        let mark = if self.has_fault("upgrade") { "" } else { "# " };
        format!("  {mark}next: {}   # which of `versions` to upgrade to\n", server::scalar(first))
    }

    /// Whether some rule has a fault of this kind.
    pub fn has_fault(&self, kind: &str) -> bool {
        let of_guarantees = self.guarantees.iter().copied().flat_map(GateStep::of_guarantee);
        let mut steps = of_guarantees.chain(self.steps.iter().cloned());
        steps.any(|step| step.kinds.iter().any(|own| own == kind))
    }

    /// Returns the lines of `clients` that help reads detect bugs, for the kinds that have reads.
    fn reads(&self) -> String {
        if !["register", "counter", "set", "set-full"].contains(&self.kind.as_str()) {
            return String::new();
        }
        let routing = match (self.system.as_str(), self.topology()) {
            ("raft", _) => {
                "  routing: near   # reads go to the client's node, writes to the leader\n  \
                 follower_reads: true\n"
            }
            (_, Topology::WithLeader) => {
                "  routing: near   # reads at each client's own node; `leader` if followers may be stale\n"
            }
            _ => "",
        };
        format!(
            "{routing}  read_after_write: 90%   # most reads go to a key that was just written\n"
        )
    }

    /// Only the reference node recognizes a repeated operation.
    fn retries(&self) -> &'static str {
        if self.system == "raft" && ["queue", "lock"].contains(&self.kind.as_str()) {
            "  retry_for: 10s   # a lost response would hide an element, or leave a lock taken\n"
        } else {
            ""
        }
    }

    fn work(&self) -> String {
        let kind = &self.kind;
        if is_file(kind) {
            return format!("  object: {}   # docs/objects.md\n  keys: 8\n", server::scalar(kind));
        }
        let mut text = format!("  kind: {kind}   # `faultline list objects`\n");
        text += match kind.as_str() {
            "register" | "rw-register" => {
                "  keys: 50   # many, so that no later write hides a lost one\n"
            }
            "list-append" => "  keys: 50   # many, so that the lists stay short\n",
            _ => "  keys: 8\n",
        };
        let client = self.file.as_ref().and_then(|file| file.clients.get(&ObjectKind::Register));
        // An adapter may lack it, and only a run would show that.
        let is_adapter = matches!(client, Some(ClientSpec::Adapter(_)));
        let lacks_cas =
            self.avoids_cas || is_adapter || client.is_some_and(|it| !it.performs("cas"));
        if kind == "register" && lacks_cas {
            text += "  mix: { read: 1, write: 1 }   # add `cas: 1` if your system has it\n";
        }
        text
    }

    /// Returns `guarantees`, or else `duration` and `faults`.
    fn schedule(&self) -> String {
        if !self.guarantees.is_empty() {
            return self.guarantee_list();
        }
        let duration = self.duration.unwrap_or(DEFAULT_DURATION);
        let (duration, rules) = if self.follows_requests() {
            (OPEN_DURATION.into(), steps::with_requests(&self.steps))
        } else if self.has_fixed_times() {
            (duration_words(duration), steps::at_fixed_times(&self.steps, duration))
        } else {
            (OPEN_DURATION.into(), steps::after_recovery(&self.steps))
        };
        let rules = if self.knows_leader() { rules } else { without_roles(&rules) };
        let rules = if rules.is_empty() { " none\n".into() } else { format!("\n{rules}") };
        format!("duration: {duration}\nfaults:{rules}")
    }

    fn guarantee_list(&self) -> String {
        let width = self.guarantees.iter().map(|name| name.len()).max().unwrap_or_default();
        let mut text = String::from("guarantees:\n");
        for Guarantee { name, promise, .. } in
            self.guarantees.iter().flat_map(|it| Guarantee::built_in(it))
        {
            text += &format!("  - {name:width$}   # {promise}\n");
        }
        if self.file.is_some() {
            text +=
                "  # Add these if you promise them. Upgrades need `versions` in the system file.\n";
            for Guarantee { name, promise, .. } in
                steps::OF_DEPLOYMENT.iter().flat_map(|it| Guarantee::built_in(it))
            {
                text += &format!("  # - {name}   # {promise}\n");
            }
        }
        text
    }

    fn expectations(&self) -> String {
        let mut text = String::from(
            "  progress: 40s   # without a write, while a majority is healthy; lower it if you can\n  \
             recovers_within: 60s   # from the end of a fault until the system serves as before\n",
        );
        if self.has_fixed_times() {
            // The reference node keeps its default limit.
            let progress = if self.system == "raft" { "5s" } else { "10s" };
            text = format!(
                "  progress: {{ within: {progress}, of: writes }}   # while a majority is healthy\n  \
                 recovers_within: 10s   # from the end of the last fault to the next success\n"
            );
        } else if self.guarantees.is_empty() {
            text += "  recovers_between_rules: true   # each fault waits for that\n";
        }
        if self.kind == "broker" {
            text += "  redelivers_within: 35s   # slightly above the broker's redelivery timeout\n";
        }
        text
    }

    fn voters(&self) -> usize {
        let nodes = self.nodes.unwrap_or(1);
        self.file.as_ref().map_or(nodes as usize, |file| file.voter_count(nodes))
    }

    fn knows_leader(&self) -> bool {
        self.file.as_ref().is_none_or(SystemFile::reports_leader)
    }
}

/// Returns `register`, unless the system has only commands, or clients for other built-in kinds.
fn default_kind(file: Option<&SystemFile>) -> &'static str {
    let kinds = file.into_iter().flat_map(|file| file.clients.keys());
    let names = kinds.filter(|kind| !kind.is_custom()).map(|kind| kind.name());
    let names = names.chain(file.filter(|file| file.has_commands()).map(|_| "commands"));
    // `false` sorts first, so this is `register` if it is offered, and else the first name.
    names.min_by_key(|name| *name != "register").unwrap_or("register")
}

/// Aims rules at any node, instead of the leader or a follower.
fn without_roles(rules: &str) -> String {
    rules.replace(": leader", ": any").replace(": follower", ": any")
}
