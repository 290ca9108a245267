//! The text of a new workload, with comments for whoever edits it.

use std::path::Path;
use std::time::Duration;

use faultline_spec::workload::{ObjectKind, SystemKind, duration_words};

use crate::system_file::file::SystemFile;

/// What a new workload says.
#[derive(Clone, Debug)]
pub struct Draft {
    /// The kind of system, or the path of a system file.
    pub system: String,
    /// None if the system file decides it.
    pub nodes: Option<u32>,
    /// The kind of object, or the path of a file that describes it.
    pub kind: String,
    /// The rate of operations, such as `200/s`.
    pub rate: String,
    pub duration: Duration,
    /// The faults, each as `kill: { node: leader }`.
    pub faults: Vec<String>,
    /// The weights of operations, unless all are equal.
    pub mix: Option<&'static str>,
    /// Whether the system file names commands.
    pub has_commands: bool,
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

    /// Avoids what a system does not offer: a leader as a target, and `cas`.
    pub fn fit_to(&mut self, file: &SystemFile) {
        self.has_commands = file.has_commands();
        if !file.reports_leader() {
            let any = |text: &str| text.replace(": leader", ": any").replace(": follower", ": any");
            self.faults = self.faults.iter().map(|fault| any(fault)).collect();
        }
        if self.kind == "register"
            && let Some(clients) = file.clients.get(&ObjectKind::Register)
            && !clients.performs("cas")
        {
            self.mix = Some("{ read: 1, write: 1 }");
        }
    }

    /// Returns the text of the file.
    pub fn text(&self) -> String {
        let Self { system, nodes, kind, rate, duration, .. } = self;
        let duration = duration_words(*duration);
        let nodes = nodes.map_or_else(String::new, |nodes| format!("  nodes: {nodes}\n"));
        let mix = self.mix.map_or_else(String::new, |mix| format!("  mix: {mix}\n"));
        let faults = self.faults();
        let reads = self.reads();
        let redelivers = match kind.as_str() {
            "broker" => {
                "  redelivers_within: 35s # slightly above the broker's redelivery timeout\n"
            }
            _ => "",
        };
        // The reference node keeps its default limit.
        let progress = if system == "raft" { "5s" } else { "10s" };
        let key = if is_file(system) { "file" } else { "kind" };

        if kind == "commands" {
            let example = "  drivers: [[pytest, -x, tests]]   # replace it by your command\n  \
                drivers_may_fail: during-incidents   # so check the data in `eventually`\n";
            let drivers = if self.has_commands { "" } else { example };
            return format!(
                "# Runs your own tests under faults (docs/own-tests.md). Expected verdict: pass.\n\
                 system:\n  {key}: {system}\n{nodes}clients: {{ count: 4, rate: {rate} }}\n\
                 workload:\n  kind: commands\n{drivers}duration: {duration}\n{faults}"
            );
        }

        let object = if is_file(kind) {
            format!("object: {kind}     # docs/objects.md")
        } else {
            format!("kind: {kind}     # `faultline list objects`")
        };
        format!(
            "\
# Describe what this workload stresses. Expected verdict: pass.
#
# `faultline explain NAME` explains its faults and checks, `faultline plan FILE` shows when its faults
# happen, and `faultline run FILE` runs it. Completion in an editor needs the schema:
# `faultline schema workload`.
system:
  {key}: {system}
{nodes}clients:
  count: 10          # each has one operation in flight at a time
  rate: {rate}        # total for all clients
{reads}workload:
  {object}
  keys: 8            # independent objects
{mix}duration: {duration}
{faults}expect:
  recovers_within: 10s   # from the end of the last fault to the next success
  progress: {{ within: {progress}, of: writes }} # while a majority is healthy
{redelivers}"
        )
    }

    /// Returns the lines of `clients` that help reads detect bugs, for the kinds that have reads.
    fn reads(&self) -> String {
        let is_read = ["register", "counter", "set", "set-full"].contains(&self.kind.as_str());
        let near = match self.system.as_str() {
            "raft" => {
                "  routing: near      # reads go to the client's node, writes to the leader\n  \
                       follower_reads: true\n"
            }
            _ => "",
        };
        let recent = "  read_after_write: 90%   # most reads target a key that was just written\n";
        if is_read { format!("{near}{recent}") } else { String::new() }
    }

    fn faults(&self) -> String {
        if self.faults.is_empty() {
            return "faults: none\n".into();
        }
        // Four occurrences, each with as much time to recover in.
        let period = Duration::from_secs((self.duration.as_secs() / 4).max(1));
        let every = duration_words(period);
        let lasts = duration_words(period / 2);
        let faults: String = self.faults.iter().map(|fault| format!("      - {fault}\n")).collect();
        format!(
            "\
faults:
  - every: {every}        # once in each period, at a time chosen by the seed
    for: {lasts}
    one_of:          # `all_of` injects them together
{faults}"
        )
    }
}

/// Whether a name is that of a file that describes a system or an object.
pub fn is_file(name: &str) -> bool {
    [".yaml", ".yml"].iter().any(|end| name.ends_with(end))
}

#[cfg(test)]
mod tests {
    use super::super::check_text;
    use super::*;

    #[test]
    fn draft_is_a_valid_workload() {
        let draft = |faults: &[&str], seconds| Draft {
            has_commands: false,
            system: "raft".into(),
            nodes: Some(3),
            mix: None,
            kind: "register".into(),
            rate: "200/s".into(),
            duration: Duration::from_secs(seconds),
            faults: faults.iter().map(|fault| (*fault).to_string()).collect(),
        };
        let parse = |text: &str| check_text(Path::new("w.yaml"), text);
        let faults = ["kill: { node: leader }", "partition: { shape: halves }"];
        for seconds in [4, 30, 600] {
            let text = draft(&faults, seconds).text();
            let workload = parse(&text).unwrap_or_else(|error| panic!("{error}"));
            assert_eq!(workload.faults[0].faults().count(), 2, "{text}");
        }
        assert!(parse(&draft(&[], 5).text()).unwrap().faults.is_empty());
        let broker = Draft { system: "nats".into(), kind: "broker".into(), ..draft(&[], 5) };
        assert!(parse(&broker.text()).unwrap().expect.redelivers_within.is_some());
        let described = Draft {
            system: "../../workloads/systems/toy-objects/system.yaml".into(),
            kind: "../../workloads/objects/account.yaml".into(),
            ..draft(&[], 5)
        };
        let workload = parse(&described.text()).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(workload.workload.kind.name(), "account");
    }
}
