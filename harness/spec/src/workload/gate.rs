//! Completes a *gate*, a workload with `guarantees`, when it is read.
//!
//! `guarantees: [survives-crash]` becomes
//!
//! ```yaml
//! guarantees: [{ name: survives-crash, promise: Acknowledged writes survive … }]
//! faults: [{ guarantee: survives-crash, after: recovery, for: 1s, kill: all }]
//! ```
//!
//! The run of a guarantee reads the gate with `only`, which leaves out the rules of the others. It
//! stores that text. So it replays without the files, and `shrink` sees ordinary rules.

use std::path::Path;

use serde_yaml::Value;

use super::guarantee::Guarantee;
use super::syntax::WorkloadSyntax;
use crate::yaml::{self, Branch, Problem, Segment, Syntax, Tree, suggest};

const GUARANTEES: &str = "guarantees";
const FAULTS: &str = "faults";
const ONLY: &str = "only";
const DURATION: &str = "duration";
const WAITS: &str = "recovers_between_rules";
/// The duration of a gate. It is only a limit, because the run ends with its last rule.
const LIMIT: &str = "2h";
/// The duration of a gate without rules.
const SHORT: &str = "10s";
const CLIENTS: u32 = 12;
const RATE: &str = "200/s";

/// The syntax of a workload whose relative paths begin in a directory.
pub struct GateSyntax<'a>(pub &'a Path);

impl Syntax for GateSyntax<'_> {
    fn expand(&self, file: Tree<'_>) -> Result<(), Problem> {
        WorkloadSyntax::FILE.expand(file)
    }

    fn complete(&self, mut file: Tree<'_>) -> Result<bool, Problem> {
        let is_gate = file.value()[GUARANTEES].is_sequence();
        if is_gate {
            self.move_rules(&mut file)?;
            add_defaults(&mut file);
        }
        Ok(shorten_without_rules(&mut file) || is_gate)
    }

    fn omitted_key(&self, value: &Value, key: &str) -> Option<&'static str> {
        WorkloadSyntax::FILE.omitted_key(value, key)
    }

    fn short_keys(&self, path: &[Segment]) -> &'static [&'static str] {
        WorkloadSyntax::FILE.short_keys(path)
    }

    fn example(&self, path: &[Segment]) -> Option<String> {
        WorkloadSyntax::FILE.example(path)
    }
}

impl GateSyntax<'_> {
    /// Appends the rules of the guarantees that are played to those of the workload.
    fn move_rules(&self, file: &mut Tree<'_>) -> Result<(), Problem> {
        if !matches!(file.value()[FAULTS], Value::Null | Value::Sequence(_)) {
            return drop_guarantees(file);
        }
        let place = file.place_of_value(GUARANTEES);
        if file.value()[GUARANTEES][0].is_null() && !place.is_in_setting() {
            return Err(Problem { place, message: "list at least one guarantee".into() });
        }
        let mut rules = file.take_list(FAULTS);
        let mut guarantees = file.take_list(GUARANTEES);
        for guarantee in &mut guarantees {
            let mut guarantee = guarantee.tree();
            self.read_definition(&mut guarantee)?;
            for mut rule in guarantee.take_list(FAULTS) {
                rule.tree().set("guarantee", guarantee.value()["name"].clone());
                rules.push(rule);
            }
        }

        rules.retain(|rule| !lacks_needed(rule.value(), &guarantees));

        let only = file.value()[ONLY].as_sequence();
        for guarantee in guarantees.iter().map(Branch::value) {
            let name = &guarantee["name"];
            let is_chosen = only.is_none_or(|names| names.contains(name));
            if !is_chosen || !guarantee["not_played"].is_null() {
                rules.retain(|rule| rule.value()["guarantee"] != *name);
            }
        }
        if !guarantees.is_empty() {
            file.set_list(GUARANTEES, guarantees);
        }
        file.set_list(FAULTS, rules);
        Ok(())
    }

    /// Adds the keys of its file to a guarantee, unless it has its own promise.
    fn read_definition(&self, guarantee: &mut Tree<'_>) -> Result<(), Problem> {
        let place = guarantee.place();
        let written = guarantee.value();
        let (name, text) = match (written["file"].as_str(), written["name"].as_str()) {
            (Some(file), _) => self.read_file(Path::new(file)),
            (None, Some(name)) if written["promise"].is_null() => read_built_in(name),
            (None, _) => return Ok(()),
        }
        .map_err(|message| Problem { place, message })?;

        guarantee.remove("file");
        let keys: serde_yaml::Mapping = serde_yaml::from_str(&text).unwrap_or_default();
        for (key, value) in keys {
            guarantee.set_default(key.as_str().unwrap_or_default(), value);
        }
        guarantee.set_default("name", name.into());
        WorkloadSyntax::GUARANTEE.expand(guarantee.reborrow())
    }

    /// Returns the default name and the text of a user's guarantee.
    fn read_file(&self, file: &Path) -> Result<(String, String), String> {
        let path = self.0.join(file);
        let text = yaml::read(&path, "guarantee").map_err(first_line)?;
        Guarantee::parse(&path, &text).map_err(first_line)?;
        Ok((file.file_stem().unwrap_or_default().to_string_lossy().into(), text))
    }
}

/// Whether a rule `needs` a built-in guarantee that the gate lacks, one that it cannot play, or one
/// that is known to fail. Validation reports any other name.
fn lacks_needed(rule: &Value, guarantees: &[Branch]) -> bool {
    let mut names = rule["needs"].as_sequence().into_iter().flatten().filter_map(Value::as_str);
    names.any(|name| match guarantees.iter().map(Branch::value).find(|it| it["name"] == name) {
        Some(needed) => !needed["not_played"].is_null() || has_known_failure(needed),
        None => Guarantee::built_in_text(name).is_some(),
    })
}

fn has_known_failure(guarantee: &Value) -> bool {
    let known = &guarantee["known"];
    known.is_string() || !known[0].is_null()
}

fn read_built_in(name: &str) -> Result<(String, String), String> {
    let names = Guarantee::built_in_names();
    match Guarantee::built_in_text(name).filter(|_| names.contains(&name)) {
        Some(text) => Ok((name.into(), text.into())),
        None => Err(format!("there is no built-in guarantee `{name}`{}", suggest(name, &names))),
    }
}

fn first_line(errors: yaml::Diagnostics) -> String {
    errors.to_string().lines().next().unwrap_or_default().into()
}

/// `--set faults=none` runs a gate without its guarantees. In the file, it would make the gate pass
/// without a test.
fn drop_guarantees(file: &mut Tree<'_>) -> Result<(), Problem> {
    let place = file.place_of_value(FAULTS);
    if !place.is_in_setting() {
        let message = "beside `guarantees`, `faults` must be a list of rules".into();
        return Err(Problem { place, message });
    }
    file.remove(GUARANTEES);
    Ok(())
}

fn add_defaults(file: &mut Tree<'_>) {
    set_default_in(file, "clients", "count", CLIENTS.into());
    set_default_in(file, "clients", "rate", RATE.into());
    set_default_in(file, "expect", WAITS, true.into());
    // A rule with only `every` would go on until the limit.
    let mut rules = file.value()[FAULTS].as_sequence().into_iter().flatten();
    if rules.all(|rule| !rule["after"].is_null()) {
        file.set_default(DURATION, LIMIT.into());
    }
}

fn set_default_in(file: &mut Tree<'_>, section: &str, key: &str, value: Value) {
    file.set_default(section, Value::Mapping(Default::default()));
    if let Some(mut section) = file.child(&section.into()) {
        section.set_default(key, value);
    }
}

/// A run that waits between its rules has a long duration, and ends with its last rule. Without
/// any, it gets a short duration, unless the command line sets one. Returns whether that applies.
fn shorten_without_rules(file: &mut Tree<'_>) -> bool {
    let has_rules = file.value()[FAULTS].as_sequence().is_some_and(|rules| !rules.is_empty());
    if has_rules || file.value()["expect"][WAITS] != true {
        return false;
    }
    if let Some(mut expect) = file.child(&"expect".into()) {
        expect.remove(WAITS);
    }
    if !file.place_of_value(DURATION).is_in_setting() {
        file.set(DURATION, SHORT.into());
    }
    true
}
