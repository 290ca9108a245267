//! A workload as data, which can be made simpler and written again.

use std::fmt;
use std::ops::Range;
use std::path::Path;

use faultline_base::console::counted;
use faultline_spec::objects;
use faultline_spec::plan::derive_schedule;
use faultline_spec::workload::{MaelstromProgram, Workload, WorkloadSyntax, duration_words};
use faultline_spec::yaml::{self, Diagnostics, in_line};
use faultline_systems::load::{check_text, versions_never_run};
use faultline_systems::system_file::file::SystemFile;
use serde_json::Value;

/// The path for messages about a workload that has no file yet.
const NO_FILE: &str = "workload.yaml";
/// Keys that come first, in this order. The others follow by name.
const FIRST_KEYS: [&str; 26] = [
    "system", "clients", "workload", "duration", "faults", "budget", "checks", "expect", "kind",
    "file", "nodes", "count", "rate", "node", "at", "every", "after", "during", "on", "within",
    "name", "times", "for", "until", "next", "all_of",
];
/// Keys that only matter to the first run, or that the command line decides.
const NOT_KEPT: [&str; 5] = ["name", "seed", "runs", "reproduces", "only"];

/// A valid workload that can be taken apart.
#[derive(Clone, Debug)]
pub struct Case {
    pub(super) file: Value,
    pub(super) workload: Workload,
}

impl Case {
    /// Reads the text of a workload, whose system file is now at `system`.
    pub fn read(text: &str, system: Option<&Path>) -> Result<Self, Diagnostics> {
        let (mut file, _): (Value, _) =
            yaml::parse_as(&WorkloadSyntax::FILE, Path::new(NO_FILE), text)?;
        if let Value::Object(fields) = &mut file {
            for key in NOT_KEPT {
                fields.remove(key);
            }
            fields.entry("faults").or_insert_with(|| "none".into());
        }
        if let Some(system) = system {
            set_system(&mut file, system);
        }
        Ok(Self::new(file)?.with_explicit_sizes().with_explicit_storms())
    }

    pub(super) fn new(mut file: Value) -> Result<Self, Diagnostics> {
        drop_unused_guarantees(&mut file);
        let workload = check_text(Path::new(NO_FILE), &text(&file))?;
        Ok(Self { file, workload })
    }

    /// Writes the numbers of nodes and keys into the file, because a default cannot be reduced.
    fn with_explicit_sizes(mut self) -> Self {
        let Workload { system, workload: work, .. } = &self.workload;
        if SystemFile::of(system).is_some_and(SystemFile::has_fixed_roles) {
            // Any number would seem to reproduce the violation.
            self.file["system"].as_object_mut().and_then(|keys| keys.remove("nodes"));
        } else if !system.is_existing_cluster() {
            self.file["system"]["nodes"] = system.nodes.into();
        }
        if work.suite().is_none() {
            self.file["workload"]["keys"] = work.keys.into();
        }
        self
    }

    /// Writes the length of a storm into its rules. Its guarantee would stretch shorter ones again.
    fn with_explicit_storms(mut self) -> Self {
        for rule in &self.workload.faults {
            if let Some(Range { start, end }) = rule.during.clone() {
                let during = format!("{}..{}", duration_words(start), duration_words(end));
                self.file["faults"][rule.number - 1]["during"] = during.into();
            }
        }
        let guarantees = self.file.get_mut("guarantees").and_then(Value::as_array_mut);
        for guarantee in guarantees.into_iter().flatten().filter_map(Value::as_object_mut) {
            guarantee.remove("duration");
        }
        self
    }

    /// Returns the case with other faults: a list of rules. None if they do not fit.
    pub fn with_faults(&self, rules: Vec<Value>) -> Option<Self> {
        let mut file = self.file.clone();
        let fields = file.as_object_mut()?;
        // These rules say exactly what happens.
        fields.remove("swarm");
        fields.insert("faults".into(), Value::Array(rules));
        Self::new(file).ok()
    }

    /// Returns the case with other paths of its program for Maelstrom and of its arguments.
    pub fn with_program(&self, program: &MaelstromProgram) -> Option<Self> {
        Self::new(self.file_with_program(program)).ok()
    }

    /// Returns the text of the workload with these paths, which need not exist yet.
    pub fn text_with_program(&self, program: &MaelstromProgram) -> String {
        self.text_for_user(self.file_with_program(program))
    }

    fn file_with_program(&self, program: &MaelstromProgram) -> Value {
        let mut file = self.file.clone();
        if let Some(Value::Object(system)) = file.get_mut("system") {
            system.insert("program".into(), program.program.clone().into());
            if !program.arguments.is_empty() {
                system.insert("arguments".into(), program.arguments.clone().into());
            }
        }
        file
    }

    /// Returns the text of the workload with another path of its system file, which need not be
    /// there yet.
    pub fn text_with_system(&self, system: &Path) -> String {
        let mut file = self.file.clone();
        set_system(&mut file, system);
        if let Some(directory) = file.pointer_mut("/workload/directory") {
            // The files of a suite were copied beside it.
            *directory = system.with_file_name("").display().to_string().into();
        }
        self.text_for_user(file)
    }

    pub(super) fn fault_count(&self) -> usize {
        derive_schedule(&self.workload, 1).0.faults().count()
    }

    /// Returns the text of the workload file.
    pub fn text(&self) -> String {
        self.text_for_user(self.file.clone())
    }

    /// With fewer faults or nodes, some version may no longer run. `run` would refuse its key.
    fn text_for_user(&self, mut file: Value) -> String {
        if let Some(Value::Object(system)) = file.get_mut("system") {
            for (key, _) in versions_never_run(&self.workload) {
                system.remove(key);
            }
        }
        text(&file)
    }
}

/// Keeps only the guarantees that still have rules. The others would make every run unknown.
fn drop_unused_guarantees(file: &mut Value) {
    let mut used = Vec::new();
    let rules = file.get_mut("faults").and_then(Value::as_array_mut).into_iter().flatten();
    for rule in rules.filter_map(Value::as_object_mut) {
        // The rule has to stay, also without the guarantee that it needs.
        rule.remove("needs");
        used.extend(rule.get("guarantee").cloned());
    }
    let Some(fields) = file.as_object_mut() else { return };
    let Some(Value::Array(mut guarantees)) = fields.remove("guarantees") else { return };
    guarantees.retain(|guarantee| used.contains(&guarantee["name"]));
    if !guarantees.is_empty() {
        fields.insert("guarantees".into(), guarantees.into());
    }
}

/// Makes a workload use a system file, whatever defined its system before.
fn set_system(file: &mut Value, path: &Path) {
    if let Some(Value::Object(system)) = file.get_mut("system") {
        system.remove("kind");
        system.insert("file".into(), path.display().to_string().into());
    }
    // The file that describes the objects is beside it.
    if let Some(object) = file.get_mut("workload").and_then(|work| work.get_mut("object")) {
        *object = path.with_file_name(objects::COPY).display().to_string().into();
    }
}

/// The size in words: `2 faults in 8s with 3 nodes, 5 clients and 1 key`.
impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Workload { system, clients, workload, duration, .. } = &self.workload;
        write!(f, "{}", counted(self.fault_count(), "fault"))?;
        // A gate ends with its last rule, long before its duration.
        if self.workload.guarantees.is_empty() {
            write!(f, " in {}", duration_words(*duration))?;
        }
        write!(
            f,
            " with {}, {} and {} at {}/s",
            counted(system.node_names().len(), "node"),
            counted(clients.count, "client"),
            counted(workload.key_names().len(), "key"),
            clients.rate
        )
    }
}

/// Writes a workload file: a line for each key at the top, and for each rule of faults.
pub(crate) fn text(file: &Value) -> String {
    let mut text = String::new();
    for (key, value) in sorted(file) {
        match (key, value) {
            ("faults", Value::Array(rules)) if !rules.is_empty() => {
                let lines: String = rules.iter().map(rule_text).collect();
                text += &format!("faults:\n{lines}");
            }
            (key, value) => text += &format!("{key}: {}\n", flow(value)),
        }
    }
    text
}

/// Formats a rule as an item of a list. Each step of a sequence has its own line.
fn rule_text(rule: &Value) -> String {
    let Some(steps) = rule["sequence"].as_array() else { return format!("  - {}\n", flow(rule)) };
    let others = sorted(rule).into_iter().filter(|(key, _)| *key != "sequence");
    let others: String =
        others.map(|(key, value)| format!("{key}: {}\n    ", flow(value))).collect();
    let steps: String = steps.iter().map(|step| format!("      - {}\n", flow(step))).collect();
    format!("  - {others}sequence:\n{steps}")
}

/// Formats a value in a line, with its most important keys first.
fn flow(value: &Value) -> String {
    match value {
        Value::Object(_) => {
            let mut fields = Vec::new();
            for (key, value) in sorted(value) {
                fields.push(format!("{key}: {}", flow(value)));
            }
            format!("{{ {} }}", fields.join(", "))
        }
        Value::Array(items) => {
            let items: Vec<_> = items.iter().map(flow).collect();
            format!("[{}]", items.join(", "))
        }
        scalar => in_line(scalar),
    }
}

/// Returns the fields of a mapping: [`FIRST_KEYS`] in their order, then the others by name.
fn sorted(value: &Value) -> Vec<(&str, &Value)> {
    let fields = value.as_object().into_iter().flatten();
    let mut fields: Vec<_> = fields.map(|(key, value)| (key.as_str(), value)).collect();
    let rank =
        |key: &str| FIRST_KEYS.iter().position(|first| *first == key).unwrap_or(FIRST_KEYS.len());
    fields.sort_by_key(|(key, _)| (rank(key), *key));
    fields
}

#[cfg(test)]
mod tests {
    use super::super::simpler::with_less_detail;
    use super::*;

    const SHORT: &str = "system: raft\nclients: { count: 3, rate: 10/s }\nworkload: register\n\
                         duration: 5s\nfaults: [{ at: 1s, for: 1s, kill: leader }]";

    #[test]
    fn case_has_the_long_forms_and_the_default_sizes() {
        let long = "system: { kind: raft, nodes: 3 }\nclients: { count: 3, rate: 10/s }\n\
                    workload: { kind: register, keys: 8 }\nduration: 5s\nfaults:\n  \
                    - { at: 1s, for: 1s, all_of: [{ kill: { node: leader } }] }\n";
        assert_eq!(Case::read(SHORT, None).unwrap().text(), long);
    }

    #[test]
    fn case_without_its_upgrade_has_no_next_version() {
        let text = SHORT.replace("raft", "{ kind: etcd, next: 3.5.1 }");
        let upgrade = text.replace("kill: leader", "upgrade: { node: n1, to: next }");
        assert!(Case::read(&upgrade, None).unwrap().text().contains("3.5.1"));
        assert!(!Case::read(&text, None).unwrap().text().contains("3.5.1"));
    }

    #[test]
    fn simpler_case_never_grows_back_to_a_default_size() {
        let small = SHORT.replace("raft", "{ kind: raft, nodes: 1 }");
        let small = small.replace("register", "{ kind: register, keys: 1 }");
        let case = Case::read(&small, None).unwrap();
        for simpler in with_less_detail(&case.file, &case.workload).into_iter().flat_map(Case::new)
        {
            assert_eq!((simpler.workload.system.nodes, simpler.workload.workload.keys), (1, 1));
        }
    }
}
