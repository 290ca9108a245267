//! What the names in workloads and reports mean, for `faultline list` and `faultline explain`.
//!
//! Each text has one source: the doc comment of the type that defines the name, or the glossary.

mod manual;

use std::iter::repeat;

use checker::models::Model;
use checker::mutation::{self, Anomaly, Mutation};
use checker::report::WarningKind;
use checker::run_checks::consensus::{disk_repairs, follower_reads, split_votes, wire_leaders};
use checker::run_checks::{
    convergence, durability, durable_copies, evidence, faults_effective, final_reads, guarantees,
    invariants, members_agree, messages_per_operation, node_logs, nodes_alive, operations,
    progress, recovery, run_complete, skipped_checks,
};
use checker::timeline::host;
use checker::verdict::ExitCode;
use faultline_spec::shipped::BUILT_IN;
use faultline_spec::workload::{Check, Guarantee, ObjectKind, Workload, fault_schema};
use faultline_spec::yaml::{self, in_line, leading_comment};
use faultline_systems::raft::PlantedBug;
use faultline_systems::system_file::file::SystemFile;
use schemars::JsonSchema;
use serde_json::Value;

/// The groups of names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Group {
    Guarantees,
    Faults,
    Checks,
    Models,
    Objects,
    Operations,
    Bugs,
    Systems,
    Mutants,
    ExitCodes,
}

impl Group {
    /// All groups, in the order of a list.
    pub const ALL: [Self; 10] = [
        Self::Guarantees,
        Self::Faults,
        Self::Checks,
        Self::Models,
        Self::Objects,
        Self::Operations,
        Self::Bugs,
        Self::Systems,
        Self::Mutants,
        Self::ExitCodes,
    ];

    /// Returns the heading of the group.
    pub fn title(self) -> &'static str {
        match self {
            Self::Guarantees => "Guarantees",
            Self::Faults => "Faults",
            Self::Checks => "Checks",
            Self::Models => "Models",
            Self::Objects => "Kinds of objects",
            Self::Operations => "Operations",
            Self::Bugs => "Planted bugs",
            Self::Systems => "Systems",
            Self::Mutants => "Mutants (mutation testing by `notices`)",
            Self::ExitCodes => "Exit codes",
        }
    }

    /// Returns the names of the group.
    pub fn names(self) -> Vec<String> {
        self.entries().into_iter().map(|entry| entry.name).collect()
    }

    /// Returns the names of the group with their meanings.
    pub fn entries(self) -> Vec<Entry> {
        match self {
            Self::Guarantees => {
                Guarantee::built_in_names().into_iter().filter_map(guarantee).collect()
            }
            Self::Faults => faults(),
            Self::Checks => checks(),
            Self::Models => Model::all().map(model).collect(),
            Self::Objects => variants::<ObjectKind>(|kind| {
                let keys =
                    if kind == "commands" { "drivers: [[pytest, tests]]" } else { "keys: 8" };
                Some(format!("workload: {{ kind: {kind}, {keys} }}"))
            }),
            Self::Operations => {
                OPERATIONS.iter().map(|(name, text)| operation(name, text)).collect()
            }
            Self::Bugs => PlantedBug::ALL.map(bug).into(),
            Self::Systems => systems(),
            Self::Mutants => Mutation::all().map(mutant).collect(),
            Self::ExitCodes => ExitCode::ALL.map(exit_code).into(),
        }
    }
}

/// A name with its meaning.
#[derive(Clone, Debug)]
pub struct Entry {
    pub name: String,
    pub text: String,
    /// The keys that it has in a workload, with their meanings.
    pub keys: Vec<(String, String)>,
    /// How it is used.
    pub example: Option<String>,
}

impl Entry {
    pub fn new(name: impl Into<String>, text: impl Into<String>, example: Option<String>) -> Self {
        let text = text.into().trim_end().replace('\n', " ");
        Self { name: name.into(), text, keys: Vec::new(), example }
    }
}

/// The heading of warnings and notes, which are no [`Group`] of `faultline list`.
pub const WARNINGS: &str = "Warnings and notes";
const TERMS: &str = "Terms";
const MANUAL: &str = "Manual";

/// Terms of the field, each with the names of the entries that explain it.
const SYNONYMS: &[(&[&str], &[&str])] = &[
    (&["crash"], &["kill", "power_loss", nodes_alive::NAME]),
    (&["skew", "clock skew", "clock drift"], &["clock"]),
    (&["split brain"], &["election-safety", "partition"]),
    (&["network partition"], &["partition"]),
    (&["packet loss"], &["packets"]),
    (&["lost response", "retry", "idempotence"], &["responses"]),
    (&["gc pause"], &["pause"]),
    (&["data loss"], &["power_loss", "set-full", durability::NAME, durable_copies::NAME]),
    (&["mutation", "mutation testing", "mutant", "mutants"], &[mutation::NAME]),
    (&["unknown", "undecided"], &["3"]),
];

/// Returns every entry with its heading.
pub fn entries() -> Vec<(&'static str, Entry)> {
    let others = [
        (WARNINGS, WarningKind::current().map(warning).collect()),
        (TERMS, manual::terms()),
        ("Keys of workloads", keys::<Workload>()),
        ("Keys of system files", keys::<SystemFile>()),
    ];
    let groups = Group::ALL.into_iter().map(|group| (group.title(), group.entries())).chain(others);
    groups.flat_map(|(title, entries)| repeat(title).zip(entries)).collect()
}

/// Returns the entries that explain a term, and the pages of the manual about it.
pub fn lookup(term: &str, entries: &[(&'static str, Entry)]) -> Vec<(&'static str, Entry)> {
    let is_term = |name: &&str| is_same_term(name, term);
    let synonyms = SYNONYMS.iter().filter(|(terms, _)| terms.iter().any(is_term));
    let names: Vec<&str> = synonyms.flat_map(|(_, names)| *names).copied().collect();
    let matches = |name: &str| is_term(&name) || names.contains(&name);
    let found = entries.iter().filter(|(_, entry)| matches(&entry.name)).cloned();
    let found: Vec<_> = found.chain(repeat(MANUAL).zip(manual::pages(term))).collect();
    // A word of the manual, such as `fail`, must not hide a key of that name.
    if found.iter().any(|(title, _)| ![TERMS, MANUAL].contains(title)) {
        return found;
    }
    let keys = inner_keys(term, entries);
    [found, if keys.is_empty() { deep_words(term) } else { keys }].concat()
}

/// Returns the keys and values of this name anywhere in a file, such as the event `served`.
fn deep_words(term: &str) -> Vec<(&'static str, Entry)> {
    let mut found: Vec<(_, Entry)> = Vec::new();
    for (title, schema) in [
        ("Words of workloads", yaml::schema_of::<Workload>()),
        ("Words of system files", yaml::schema_of::<SystemFile>()),
    ] {
        for part in parts(&schema) {
            let value = part["const"].as_str().map(|name| (name, part));
            let keys = part["properties"].as_object().into_iter().flatten();
            let words = keys.map(|(name, part)| (name.as_str(), part)).chain(value);
            for (name, part) in words.filter(|(name, _)| is_same_term(name, term)) {
                let entry = key(name, part, &schema);
                if !entry.text.is_empty() && found.iter().all(|(_, it)| it.text != entry.text) {
                    found.push((title, entry));
                }
            }
        }
    }
    found
}

/// Lists a part of a schema, and all parts within it.
fn parts(part: &Value) -> Vec<&Value> {
    let inner = match part {
        Value::Object(fields) => Vec::from_iter(fields.values()),
        Value::Array(items) => Vec::from_iter(items),
        _ => Vec::new(),
    };
    [part].into_iter().chain(inner.into_iter().flat_map(parts)).collect()
}

/// Returns the keys of this name within entries, such as `expect.recovers_within`.
fn inner_keys(term: &str, entries: &[(&'static str, Entry)]) -> Vec<(&'static str, Entry)> {
    let keys = entries.iter().flat_map(|(title, entry)| {
        let keys = entry.keys.iter().filter(|(key, _)| is_same_term(key, term));
        keys.map(|(key, text)| (*title, Entry::new(format!("{}.{key}", entry.name), text, None)))
    });
    keys.collect()
}

/// Whether two terms are equal, ignoring case, spaces, `-`, `_` and the plural.
fn is_same_term(a: &str, b: &str) -> bool {
    let normalized = |name: &str| name.replace([' ', '_', '-'], "").to_ascii_lowercase();
    let a = normalized(a);
    let b = normalized(b);
    let plural = |noun: &str| match noun.strip_suffix('y') {
        Some(stem) if !stem.ends_with(['a', 'e']) => format!("{stem}ies"),
        _ if noun.ends_with("ch") || noun.ends_with('s') => format!("{noun}es"),
        _ => format!("{noun}s"),
    };
    a == b || plural(&a) == b || a == plural(&b)
}

/// The checks that every run has, as far as they apply, and that no workload names.
const STANDING_CHECKS: &[(&str, &str)] = &[
    (
        operations::NAME,
        "Each operation in the mix succeeded often enough for the checks to be meaningful.",
    ),
    (faults_effective::NAME, "Each fault had a measurable effect."),
    (
        evidence::NAME,
        "The system's disks held its state, and its responses were understood. Listed only if not.",
    ),
    (
        checker::run_checks::warnings::NAME,
        "The run has no warning but those in `expect.allow_warnings`. Listed only if it has.",
    ),
    (
        guarantees::NAME,
        "The guarantee of the run was played to its end, and the system served where its rules wait.",
    ),
    (durability::NAME, "No write is lost that the run of a guarantee has left alone to its end."),
    (final_reads::NAME, "Every object was read after the last fault had healed."),
    (
        mutation::NAME,
        "Mutation testing: injects anomalies into the valid history and counts how many the \
         checkers detect. `faultline explain lost_write` shows how to raise the score for one \
         kind.",
    ),
    (run_complete::NAME, "The run finished, and its history is complete."),
    (
        nodes_alive::NAME,
        "No node crashed on its own, and each one became ready again after its faults.",
    ),
    (node_logs::NAME, "No node logged a line that its system file defines as a violation."),
    (invariants::NAME, "The values that nodes report satisfy the invariants of the system file."),
    (disk_repairs::NAME, "Nodes lost log entries only where a fault had damaged the disk."),
    (
        wire_leaders::NAME,
        "The messages between nodes show at most one leader per term, like the traces.",
    ),
    (
        durable_copies::NAME,
        "How many disks held each write when it was acknowledged (`expect: { copies: majority \
         }`).",
    ),
    (
        recovery::NAME,
        "The cluster recovered soon after its faults (`recovers_within`, `recovers_to`).",
    ),
    (convergence::NAME, "In the end, every member has the whole log."),
    (members_agree::NAME, "After a change of members, all of them list the same members."),
    (progress::NAME, "Operations succeeded while a majority was healthy."),
    (host::NAME, "The host was fast enough that delays can be attributed to the system."),
    (split_votes::NAME, "Split votes occurred as often as the workload expects."),
    (
        messages_per_operation::NAME,
        "Messages per operation sent by the nodes of a Maelstrom program.",
    ),
    (follower_reads::NAME, "Followers served as many reads as the workload expects."),
    (skipped_checks::NAME, "The results of checks that `checks` leaves out. They do not count."),
];

/// The operations of clients, by their names in histories.
const OPERATIONS: &[(&str, &str)] = &[
    ("read", "Returns the value of an object; `null` if there is none."),
    ("write", "Replaces the value of a register."),
    ("cas", "Compare-and-set: replaces the value only if it is the expected one. [old, new]"),
    ("add", "Adds an amount to a counter, or an element to a set."),
    ("remove", "Removes an element from a set."),
    ("contains", "Asks whether an element is in a set."),
    ("enqueue", "Appends an element to a queue."),
    ("dequeue", "Removes the first element of a queue and returns it."),
    ("drain", "Removes all elements of a queue and returns them."),
    ("publish", "Publishes a message to a broker's queue."),
    ("receive", "Receives a message from a broker's queue. [delivery, message]"),
    ("ack", "Acknowledges a delivery, so that the message is not redelivered."),
    ("nack", "Rejects a delivery, so that the message is redelivered."),
    ("acquire", "Acquires a lock or a lease; returns its fencing token."),
    ("release", "Releases a lock."),
    ("renew", "Extends a lease by its time to live."),
    ("txn", "An atomic transaction of several steps."),
    ("append", "Appends an element to a list; also a step of a transaction."),
    ("transfer", "Moves an amount between two accounts of a bank."),
    ("generate", "Returns a globally unique identifier."),
    ("echo", "Sends a message that must be echoed."),
    ("send", "Appends an entry to a log, or a change to a watched stream; returns its offset."),
    (
        "poll",
        "Returns the next entries of a log, or the next changes of a watch. [[offset, value]]",
    ),
    ("assign", "Assigns logs to a consumer, which may then start at any offset."),
    ("subscribe", "Lets the system assign logs to a consumer, and revoke them at any time."),
    ("commit", "Commits the offset up to which a consumer has processed a log."),
    ("committed", "Returns the committed offset of a log; `null` if there is none."),
    ("push", "Pushes an element onto a stack."),
    ("pop", "Removes the top element of a stack and returns it."),
    ("peek", "Returns the next element of a queue or a stack without removing it."),
];

fn operation(name: &str, text: &str) -> Entry {
    let models = Model::all().filter(|model| model.names(name)).map(Model::name);
    let models = models.collect::<Vec<_>>().join(", ");
    Entry::new(name, format!("{text} Models: {models}."), None)
}

/// The example is its file, which a user can copy.
fn guarantee(name: &str) -> Option<Entry> {
    let (_, file) = Guarantee::built_in_text(name)?.split_once('\n')?;
    Some(Entry::new(name, Guarantee::built_in(name)?.promise, Some(file.trim_end().into())))
}

fn model(model: Model) -> Entry {
    let example = format!("faultline check history.jsonl --model {model}");
    Entry::new(model.name(), model.description(), Some(example))
}

fn bug(bug: PlantedBug) -> Entry {
    let example = format!("faultline run workloads/planted/{bug}.yaml --plant {bug}");
    Entry::new(bug.name(), bug.description(), Some(example))
}

fn warning(kind: WarningKind) -> Entry {
    Entry::new(kind.name(), kind.description(), None)
}

fn exit_code(code: ExitCode) -> Entry {
    Entry::new((code as i32).to_string(), code.description(), None)
}

fn mutant(kind: Mutation) -> Entry {
    let text = format!("{} {}", kind.description(), kind.advice());
    Entry::new(kind.name(), text, Some(expectation_of(kind)))
}

fn expectation_of(kind: Mutation) -> String {
    format!("expect: {{ notices: {{ {}: 95% }} }}", kind.name())
}

fn checks() -> Vec<Entry> {
    let mut checks = variants::<Check>(|name| Some(format!("checks: {{ add: [{name}] }}")));
    for &(name, text) in STANDING_CHECKS {
        let mut entry = Entry::new(name, text, None);
        if name == mutation::NAME {
            entry.keys = Mutation::all()
                .map(|kind| (kind.name().into(), kind.description().into()))
                .collect();
            entry.example = Some(expectation_of(Anomaly::LostWrite.into()));
        }
        checks.push(entry);
    }
    checks
}

fn systems() -> Vec<Entry> {
    let example = |name, nodes| Some(format!("system: {{ kind: {name}, nodes: {nodes} }}"));
    let raft = "The reference node: a Raft key-value store built into Faultline.";
    let built_in = BUILT_IN.iter().map(|system| {
        // Three nodes of PostgreSQL would be unrelated servers, which fail every check.
        let nodes = SystemFile::built_in(system).map_or(3, |file| file.cluster_sizes()[0]);
        Entry::new(system.name, leading_comment(system.text), example(system.name, nodes))
    });
    let maelstrom =
        "Any program that was written for Maelstrom; `faultline maelstrom` runs it, too.";
    let program = "system: { kind: maelstrom, program: ./echo.py, nodes: 3 }";
    let own = [
        Entry::new("raft", raft, example("raft", 3)),
        Entry::new("maelstrom", maelstrom, Some(program.into())),
    ];
    own.into_iter().chain(built_in).collect()
}

/// Returns the faults as the schema describes them.
fn faults() -> Vec<Entry> {
    let schema = fault_schema();
    let kinds = fields(&schema).filter(|(_, kind)| kind["examples"].is_array());
    let entry = |(name, kind): (&String, &Value)| {
        let example = in_line(&kind["examples"][0]);
        let example =
            format!("faults:\n  - every: 5s\n    for: 2s\n    one_of:\n      - {name}: {example}");
        Entry { example: Some(example), ..key(name, kind, &schema) }
    };
    kinds.map(entry).collect()
}

/// Returns the top-level keys of a kind of file.
fn keys<T: JsonSchema>() -> Vec<Entry> {
    let schema = yaml::schema_of::<T>();
    fields(&schema).map(|(name, part)| key(name, part, &schema)).collect()
}

/// Describes a key by its part of the schema, together with the keys below it.
fn key(name: &str, part: &Value, schema: &Value) -> Entry {
    let text = |part: &Value| {
        let own = part["description"].as_str();
        let text = own.or_else(|| target_of(part, schema)["description"].as_str());
        text.unwrap_or_default().replace('\n', " ")
    };
    let keys = fields(target_of(part, schema)).map(|(key, part)| (key.clone(), text(part)));
    Entry { keys: keys.collect(), ..Entry::new(name, text(part), None) }
}

fn fields(schema: &Value) -> impl Iterator<Item = (&String, &Value)> {
    schema["properties"].as_object().into_iter().flatten()
}

/// Follows references and lists from a part of a schema, up to the first part with keys.
fn target_of<'a>(part: &'a Value, schema: &'a Value) -> &'a Value {
    if part["properties"].is_object() {
        return part;
    }
    let pointer = part["$ref"].as_str().and_then(|reference| reference.strip_prefix('#'));
    if let Some(target) = pointer.and_then(|pointer| schema.pointer(pointer)) {
        return target_of(target, schema);
    }
    let forms = ["anyOf", "allOf"].into_iter().filter_map(|key| part[key].as_array()).flatten();
    let mut targets = forms.chain(part.get("items")).map(|form| target_of(form, schema));
    let is_described = |it: &&Value| it["properties"].is_object() || it["description"].is_string();
    targets.find(is_described).unwrap_or(part)
}

/// Returns the variants of an enum with their doc comments.
fn variants<T: JsonSchema>(example: impl Fn(&str) -> Option<String>) -> Vec<Entry> {
    let schema = yaml::schema_of::<T>();
    let variants = schema["oneOf"].as_array().cloned().unwrap_or_default();
    let entry = |variant: &Value| {
        let name = variant["const"].as_str().or_else(|| variant["enum"][0].as_str())?;
        let text = variant["description"].as_str()?;
        Some(Entry::new(name, text, example(name)))
    };
    variants.iter().filter_map(entry).collect()
}

#[cfg(test)]
mod tests {
    use faultline_spec::workload::Fault;

    use super::*;

    #[test]
    fn key_within_a_section_is_explained() {
        let found = lookup("recovers_within", &entries());
        assert_eq!(found[0].1.name, "expect.recovers_within");
    }

    #[test]
    fn term_of_the_glossary_does_not_hide_a_key() {
        let found = lookup("healthy", &entries());
        let names = Vec::from_iter(found.iter().map(|(_, entry)| &entry.name));
        assert_eq!(names, ["healthy", "recover.healthy"]);
    }

    #[test]
    fn every_name_is_explained() {
        let names = |group: Group| -> Vec<String> {
            let entries = group.entries();
            for entry in &entries {
                assert!(entry.text.ends_with('.') && entry.text.len() > 10, "{entry:?}");
                assert!(!entry.text.contains('\n'), "{entry:?}");
                assert!(entry.keys.iter().all(|(_, text)| !text.is_empty()), "{entry:?}");
            }
            entries.into_iter().map(|entry| entry.name).collect()
        };
        let mut faults = Fault::KINDS;
        faults.sort_unstable();
        assert_eq!(names(Group::Faults), faults);
        let operations = names(Group::Operations);
        for operation in Model::all().flat_map(Model::operations) {
            assert!(
                operations.iter().any(|name| name == operation)
                    || ["get", "put"].contains(operation)
            );
        }
        assert!(names(Group::Checks).contains(&"linearizable".to_string()));
        assert!(names(Group::Objects).contains(&"broker".to_string()));
        assert!(names(Group::Mutants).contains(&"two_holders".to_string()));
        assert_eq!(names(Group::ExitCodes), ["0", "1", "2", "3", "4"]);
        assert_eq!(
            (names(Group::Bugs).len(), names(Group::Models).len()),
            (37, Model::all().count())
        );
        assert!(names(Group::Systems).contains(&"etcd".to_string()));
    }

    #[test]
    fn every_check_is_explained() {
        let explained = Group::Checks.names();
        for name in checker::analysis::check_names() {
            assert!(
                explained.iter().any(|it| it == name),
                "{name} needs a line in `STANDING_CHECKS` of {}, or in harness/spec/src/check.rs \
                 if workloads can name it",
                file!()
            );
        }
    }

    #[test]
    fn every_warning_is_explained() {
        let entries = entries();
        for kind in WarningKind::current() {
            let found = lookup(kind.name(), &entries);
            let is_explained = |(title, it): &(_, Entry)| *title == WARNINGS && it.text.len() > 10;
            assert!(found.iter().any(is_explained), "{kind:?} needs a doc comment");
        }
    }

    #[test]
    fn terms_of_the_field_find_their_entries() {
        let entries = entries();
        let found = |term: &str| -> Vec<String> {
            lookup(term, &entries).into_iter().map(|(_, entry)| entry.name).collect()
        };
        for (terms, names) in SYNONYMS {
            let finds_all = |term| names.iter().all(|name| found(term).contains(&name.to_string()));
            assert!(terms.iter().copied().all(finds_all), "{terms:?}");
        }
        for (terms, name) in [
            ("crash", "kill"),
            ("skew,clock-skew,Clock Skew", "clock"),
            ("nemesis,Nemesis", "nemesis"),
            ("split-brain,split brain", "election-safety"),
            ("network-partition", "partition"),
            ("packet-loss", "packets"),
            ("gc-pause,GC pause", "pause"),
            ("data-loss,Power Loss", "power_loss"),
            ("mutation,mutants", "notices"),
            ("unknown,UNDECIDED", "3"),
            ("trial", "trial"),
            ("search,searches", "search"),
            ("image,Images", "image"),
            ("digest", "digest"),
            ("histories", "history"),
            ("swarm", "swarm"),
            ("gap,gaps", "gap"),
            ("calm", "calm"),
            ("grace-period", "grace period"),
            ("compose,Docker Compose", "docs/images.md"),
        ] {
            for term in terms.split(',') {
                assert!(found(term).iter().any(|found| found == name), "{term}");
            }
        }
        assert!(found("xyzzy").is_empty());
    }

    #[test]
    fn example_of_a_single_server_has_one_node() {
        let postgres = systems().into_iter().find(|it| it.name == "postgres").unwrap();
        assert_eq!(postgres.example.unwrap(), "system: { kind: postgres, nodes: 1 }");
    }

    #[test]
    fn example_of_every_fault_is_one() {
        for Entry { name, example, .. } in faults() {
            let example = example.unwrap();
            let fault = example.lines().last().unwrap().trim_start().trim_start_matches("- ");
            let fault: Fault =
                serde_yaml::from_str(fault).unwrap_or_else(|error| panic!("{name}: {error}"));
            assert_eq!(fault.kind(), name);
        }
    }
}
