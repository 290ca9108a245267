//! The rules and questions of a draft, and their text in YAML.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::sample::Field;
use crate::escape::escaped;

/// A proposed map. It displays as YAML.
#[derive(Debug, Default)]
pub struct Draft {
    /// The first record, which the header comment shows.
    pub(super) example: String,
    /// The rules of the top level.
    pub(super) rules: Section,
    /// The expressions of further fields for the model, by name.
    pub(super) fields: BTreeMap<String, String>,
    /// The rules for each value of `op`.
    pub(super) operations: BTreeMap<String, Section>,
    pub(super) comments: Vec<String>,
    /// The entries of `undecided`.
    pub(super) questions: Vec<String>,
    /// The fields that the rules read.
    pub(super) used: BTreeSet<Field>,
    /// Those that concern every operation.
    pub(super) used_by_all: BTreeSet<Field>,
    /// The others, and those about which a question asks, for each value of `op`.
    pub(super) used_by: BTreeMap<String, BTreeSet<Field>>,
}

/// Keys of a map with their expressions.
type Section = Vec<(&'static str, String)>;

impl Draft {
    /// Adds a question that the user must answer before the map works.
    pub fn ask(&mut self, question: String) {
        self.questions.push(question);
    }

    /// Notes that a rule for every operation reads a field, and returns its expression.
    pub(super) fn read(&mut self, field: &Field) -> String {
        self.used.insert(field.clone());
        self.used_by_all.insert(field.clone());
        field.to_string()
    }

    /// Notes that a rule for one value of `op` reads a field, and returns its expression.
    pub(super) fn read_in(&mut self, op: &str, field: &Field) -> String {
        self.used.insert(field.clone());
        self.used_by.entry(op.into()).or_default().insert(field.clone());
        field.to_string()
    }

    /// Adds a rule of the top level that is just a field.
    pub(super) fn add_field(&mut self, key: &'static str, field: Option<&Field>) {
        if let Some(field) = field {
            let expression = self.read(field);
            self.rules.push((key, expression));
        }
    }

    /// Moves a rule to the top level if every operation has one for its key. There it also serves
    /// operations that only other files have.
    pub(super) fn move_common_rules_up(&mut self) {
        for key in ["key", "ok", "fail", "info"] {
            let own = |section: &Section| section.iter().find(|rule| rule.0 == key).cloned();
            let all: Option<Vec<_>> = self.operations.values().map(own).collect();
            // The shortest is the plain case, which a read or a cas refines.
            if let Some(rule) = all.into_iter().flatten().min_by_key(|rule| rule.1.len()) {
                self.operations.values_mut().for_each(|section| section.retain(|it| *it != rule));
                self.rules.push(rule);
            }
        }
        self.operations.retain(|_, section| !section.is_empty());
    }
}

impl fmt::Display for Draft {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "# A draft: compare it with the code of the recorder (docs/histories.md#maps)."
        )?;
        writeln!(f, "# Each rule is an expression over one record, such as:\n# {}", self.example)?;
        for (key, expression) in &self.rules {
            writeln!(f, "{key}: {}", scalar(expression))?;
        }

        if !self.fields.is_empty() {
            writeln!(f, "fields:")?;
        }
        for (name, expression) in &self.fields {
            writeln!(f, "  {name}: {}", scalar(expression))?;
        }

        if !self.operations.is_empty() {
            writeln!(f, "operations:")?;
        }
        for (op, section) in &self.operations {
            writeln!(f, "  {}:", scalar(op))?;
            for (key, expression) in section {
                writeln!(f, "    {key}: {}", scalar(expression))?;
            }
        }

        for comment in &self.comments {
            writeln!(f, "# {}", escaped(comment))?;
        }
        if !self.questions.is_empty() {
            writeln!(f, "undecided:")?;
        }
        for question in &self.questions {
            writeln!(f, "  - {}", scalar(question))?;
        }
        Ok(())
    }
}

/// Returns the end of a question, which names the fields that fit equally well.
pub(super) fn describe_tie(fields: &[Field]) -> String {
    if fields.is_empty() {
        return String::new();
    }
    let names = Vec::from_iter(fields.iter().map(|field| format!("`{field}`")));
    format!(". {} fit equally well", names.join(" and "))
}

/// Formats a string for YAML.
fn scalar(text: &str) -> String {
    let text = escaped(text);
    let is_plain =
        text.starts_with(|it: char| it.is_ascii_alphabetic()) && !text.contains([':', '#']);
    if is_plain { text } else { format!("'{}'", text.replace('\'', "''")) }
}
