//! The examples and the lists of keys that errors show, in workloads and in system files.

use std::path::Path;

use faultline_spec::workload::{Workload, WorkloadSyntax};
use faultline_spec::yaml::{self, Segment, Syntax, schema_of, words};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{GOOD, read};
use crate::system_file::file::{SystemFile, SystemSyntax};

#[test]
fn every_list_and_mapping_of_a_workload_has_a_valid_example() {
    check_examples::<Workload>(&WorkloadSyntax::FILE);
}

#[test]
fn every_list_and_mapping_of_a_system_file_has_a_valid_example() {
    check_examples::<SystemFile>(&SystemSyntax);
}

#[test]
fn examples_of_the_sections_are_a_valid_workload_together() {
    let sections = ["system", "clients", "workload", "duration", "faults", "checks", "expect"];
    let lines = sections.map(|key| WorkloadSyntax::FILE.example(&[key.into()]).unwrap());
    read(&lines.join("\n")).unwrap_or_else(|error| panic!("{error}"));
}

#[test]
fn error_of_shape_shows_the_keys_and_an_example() {
    for (old, new, expected) in [
        ("isolate: leader", "node: leader", "did you mean `mode`? Expected one of isolate, shape,"),
        ("isolate: leader", "node: leader", "(example: `partition: { isolate: leader }`"),
        ("kind: raft", "name: etcd", "did you mean `names`? Expected one of kind, file, nodes,"),
        ("{ kind: raft, nodes: 5 }", "./server", "as in `system: system.yaml`"),
        ("kill: { node: any }", "starve: any", "(example: `starve: { cpu: 5%, node: leader }`"),
        ("kill: { node: any }", "kill", "(example: `one_of: [kill: leader, "),
        ("kill: { node: any }", "partition: ring", "the shapes of a partition are one, minority,"),
        ("for: 2s", "crash: leader", "needs, per_node, partition, packets,"),
        ("    for: 2s\n", "", "missing key `for` (example: `faults: [{ at: 2s, for: 3s, "),
        ("duration: 30s\n", "", "missing key `duration` (example: `duration: 30s`"),
        ("  rate: 500/s\n", "", "(example: `clients: { count: 5, rate: 100/s }`"),
        ("{ read: 100 }", "[read]", "expected a mapping (example: `ok: { read: 100 }`"),
    ] {
        let error = read(&GOOD.replacen(old, new, 1)).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn error_of_shape_in_a_system_file_shows_an_example() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for (text, expected) in [
        ("node: { environment: [A=1] }", "(example: `environment: { LOG_LEVEL: debug }`"),
        ("roles: { db: { ready: { tcp: 80 } } }", "(example: `tcp: { port: 8000 }`"),
        ("clients: { redis: { port: 1 } }", "(example: `clients: { register: { redis: "),
        ("node: { program: {{ with.program }} }", "write a template in quotes"),
        ("node: { program: x }", "missing key `ready` (example: `ready: { tcp: { port: 8000 } }`"),
    ] {
        std::fs::write(&file, text).unwrap();
        let error = SystemFile::load(file.path(), None).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

/// Tries the example of every key in the schema of a file.
fn check_examples<T: JsonSchema + DeserializeOwned>(syntax: &dyn Syntax) {
    let schema = schema_of::<T>();
    let mut problems = Vec::new();
    let mut pending = vec![(Vec::new(), &schema)];
    while let Some((path, part)) = pending.pop() {
        let forms = forms(part, &schema);
        for (segment, child) in forms.iter().flat_map(|form| children(form)) {
            pending.push(([path.as_slice(), &[segment]].concat(), child));
        }
        let Some((Segment::Key(_), parents)) = path.split_last() else { continue };
        let problem = match syntax.example(&path) {
            Some(example) => error_in::<T>(syntax, parents, &example),
            None if forms.iter().all(|form| is_collection(form)) => Some("no example".into()),
            None => None,
        };
        problems.extend(problem.map(|problem| format!("{}: {problem}", words(&path))));
    }
    assert!(problems.is_empty(), "change `examples.txt`:\n{}", problems.join("\n"));
}

/// Returns the alternatives that a part of a schema allows, with all references resolved.
fn forms<'a>(part: &'a Value, schema: &'a Value) -> Vec<&'a Value> {
    if let Some(reference) = part["$ref"].as_str() {
        return forms(schema.pointer(&reference[1..]).unwrap(), schema);
    }
    match ["anyOf", "allOf", "oneOf"].iter().find_map(|key| part[key].as_array()) {
        Some(parts) => parts.iter().flat_map(|part| forms(part, schema)).collect(),
        None => vec![part],
    }
}

fn children(form: &Value) -> Vec<(Segment, &Value)> {
    let fields = form["properties"].as_object().into_iter().flatten();
    let mut children: Vec<_> = fields.map(|(key, part)| (key.as_str().into(), part)).collect();
    children.push((Segment::Index(0), &form["items"]));
    // Any name will do, except under `clients`.
    children.push(("register".into(), &form["additionalProperties"]));
    children.retain(|(_, part)| part.is_object());
    children
}

fn is_collection(form: &Value) -> bool {
    let kind = form["type"].get(0).unwrap_or_else(|| &form["type"]);
    kind == "object" || kind == "array"
}

/// Parses a file that has only an example below these parents. They lack their other keys, so only
/// an error on the line of the example counts.
fn error_in<T: DeserializeOwned>(
    syntax: &dyn Syntax,
    parents: &[Segment],
    example: &str,
) -> Option<String> {
    let mut text = format!("{{\n {example}\n }}");
    for parent in parents.iter().rev() {
        text = match parent {
            Segment::Key(key) => format!("{{ {key}: {text} }}"),
            Segment::Index(_) => format!("[{text}]"),
        };
    }
    let problem = yaml::parse_as::<T>(syntax, Path::new("example"), &text).err()?.problems.pop()?;
    (problem.place?.line > 1).then_some(problem.message)
}
