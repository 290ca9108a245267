//! The short forms of a workload, such as `system: etcd` and `{ at: 2s, for: 3s, kill: leader }`,
//! and the examples that its errors show.
//!
//! Short forms are rewritten as soon as the YAML is read. So the types, the validation, `draw`,
//! `--set` and the shrinker know only the long forms.

mod schema;

use serde_yaml::Value;

pub use self::schema::{allow_short_forms, allow_short_rules};
use super::{Fault, fault_schema};
use crate::yaml::{DRAW, Examples, Problem, Segment, Syntax, Tree, entry, in_line};

/// The examples of all places but the faults, which have theirs in the schema.
const EXAMPLES: Examples = Examples(include_str!("syntax/examples.txt"));
/// The keys of a rule or a step that have a list of faults.
const FAULT_LISTS: [&str; 3] = [ALL_OF, "one_of", "inject"];
/// The list that the single fault of a rule or a step stands for.
const ALL_OF: &str = "all_of";

/// The syntax of a workload, or of a part of one.
#[derive(Clone, Copy, Debug)]
pub struct WorkloadSyntax(Part);

impl WorkloadSyntax {
    /// A whole workload.
    pub const FILE: Self = Self(Part::File);
    /// The file of a guarantee.
    pub const GUARANTEE: Self = Self(Part::Guarantee);
    /// A single fault, as a command requests it.
    pub const FAULT: Self = Self(Part::Fault);
}

impl Syntax for WorkloadSyntax {
    fn expand(&self, file: Tree<'_>) -> Result<(), Problem> {
        self.0.expand(file)
    }

    /// `faults.0.kill` means `faults.0.all_of.0.kill`, if that is the only fault of the rule.
    fn omitted_key(&self, value: &Value, key: &str) -> Option<&'static str> {
        if is_only_fault(&value[ALL_OF], key) {
            Some(ALL_OF)
        } else if is_only_fault(value, key) {
            Some("0")
        } else {
            None
        }
    }

    fn short_keys(&self, path: &[Segment]) -> &'static [&'static str] {
        if self.0.at(path) == Some(Part::Rule) { &Fault::KINDS } else { &[] }
    }

    fn example(&self, path: &[Segment]) -> Option<String> {
        let Some(Part::Parameters(kind)) = self.0.at(path) else { return EXAMPLES.find(path) };
        let parameters = in_line(&fault_schema()["properties"][kind]["examples"][0]);
        Some(format!("{kind}: {parameters}"))
    }
}

/// Whether a name is that of a YAML file, and not of something built in.
pub fn is_file(name: &str) -> bool {
    [".yaml", ".yml"].iter().any(|end| name.ends_with(end))
}

/// The parts of a workload that have short forms, or contain some.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Part {
    File,
    /// The section `system`.
    System,
    /// The section `workload`.
    Work,
    Guarantees,
    Guarantee,
    /// The rules of `faults`, or the steps of a `sequence`.
    Rules,
    /// A rule or a step.
    Rule,
    /// One of [`FAULT_LISTS`].
    Faults,
    Fault,
    /// The parameters of a fault of this kind.
    Parameters(&'static str),
}

impl Part {
    /// Expands the short forms of this part, and of all parts within it.
    fn expand(self, mut tree: Tree<'_>) -> Result<(), Problem> {
        if let Some(choices) = tree.child(&DRAW.into()) {
            return self.expand_each(choices);
        }
        self.expand_own(&mut tree)?;
        for segment in tree.segments() {
            if let Some(part) = self.child(&segment)
                && let Some(child) = tree.child(&segment)
            {
                part.expand(child)?;
            }
        }
        Ok(())
    }

    /// Expands the choices of a `draw`, each of which can take the place of this part.
    fn expand_each(self, mut choices: Tree<'_>) -> Result<(), Problem> {
        for segment in choices.segments() {
            if let Some(choice) = choices.child(&segment) {
                self.expand(choice)?;
            }
        }
        Ok(())
    }

    fn expand_own(self, tree: &mut Tree<'_>) -> Result<(), Problem> {
        match self {
            Self::Rule => return list_single_fault(tree),
            Self::Faults if tree.value().is_mapping() => tree.nest_in_list(),
            _ => {}
        }
        if let Some(key) = self.main_key(tree.value()) {
            tree.nest_under(key);
        }
        Ok(())
    }

    /// Returns the key that a value belongs to, if it stands in place of this part's mapping.
    fn main_key(self, value: &Value) -> Option<&'static str> {
        match (self, value) {
            (Self::System | Self::Guarantee, Value::String(name)) if is_file(name) => Some("file"),
            (Self::Guarantee, Value::String(_)) => Some("name"),
            (Self::Work, Value::String(name)) if is_file(name) => Some("object"),
            (Self::System | Self::Work, Value::String(_)) => Some("kind"),
            (Self::Parameters(kind), Value::String(_) | Value::Sequence(_)) => {
                main_key_of_fault(kind, value)
            }
            _ => None,
        }
    }

    /// Returns the part at a path below this one.
    fn at(self, path: &[Segment]) -> Option<Self> {
        path.iter().try_fold(self, Self::child)
    }

    fn child(self, segment: &Segment) -> Option<Self> {
        let key = match (self, segment) {
            (Self::Rules, Segment::Index(_)) => return Some(Self::Rule),
            (Self::Guarantees, Segment::Index(_)) => return Some(Self::Guarantee),
            (Self::Faults, Segment::Index(_)) => return Some(Self::Fault),
            (_, Segment::Index(_)) => return None,
            (_, Segment::Key(key)) => key.as_str(),
        };
        match (self, key) {
            (Self::File, "system") => Some(Self::System),
            (Self::File, "workload") => Some(Self::Work),
            (Self::File, "guarantees") => Some(Self::Guarantees),
            (Self::File | Self::Guarantee, "faults") | (Self::Rule, "sequence") => {
                Some(Self::Rules)
            }
            (Self::Rule, _) if FAULT_LISTS.contains(&key) => Some(Self::Faults),
            (Self::Fault, _) => fault_kind(key).map(Self::Parameters),
            _ => None,
        }
    }
}

/// Moves the fault that a rule or a step has among its own keys to `all_of`.
fn list_single_fault(rule: &mut Tree<'_>) -> Result<(), Problem> {
    let Some(fields) = rule.value().as_mapping() else { return Ok(()) };
    let mut kinds = fields.keys().filter_map(Value::as_str).filter_map(fault_kind);
    let Some(kind) = kinds.next() else { return Ok(()) };

    let list = FAULT_LISTS.into_iter().find(|list| fields.contains_key(list));
    if let Some(other) = kinds.next().or(list) {
        let message = format!(
            "`{kind}` cannot stand beside `{other}`: list several faults, as in `all_of: [kill: \
             leader, pause: follower]`"
        );
        return Err(Problem { place: rule.place_of(kind), message });
    }
    rule.move_under(kind, ALL_OF);
    Ok(())
}

/// Returns the first main key of a fault that accepts a value. If none does, the last one will
/// report the error.
fn main_key_of_fault(kind: &str, value: &Value) -> Option<&'static str> {
    let keys = Fault::main_keys(kind);
    for key in keys {
        let fault = entry(kind, entry(key, value.clone()));
        if serde_yaml::from_value::<Fault>(fault).is_ok() {
            return Some(key);
        }
    }
    keys.last().copied()
}

/// Whether a value is a list of one fault, which is of this kind.
fn is_only_fault(list: &Value, kind: &str) -> bool {
    let Some([fault]) = list.as_sequence().map(Vec::as_slice) else { return false };
    fault_kind(kind).is_some() && fault.get(kind).is_some()
}

fn fault_kind(key: &str) -> Option<&'static str> {
    Fault::KINDS.into_iter().find(|kind| *kind == key)
}
