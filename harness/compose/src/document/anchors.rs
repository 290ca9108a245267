//! Gives each definition of an anchor its own name. After a redefinition, `serde_yaml` confuses the
//! anchor with the next one.

use std::collections::HashMap;

use anyhow::{Result, ensure};
use serde::de::IgnoredAny;

use crate::budget::Budget;

/// The most anchors and aliases with a reused name. Each costs one parse of the file.
const REUSES_MAX: usize = 250;

/// Returns an equivalent document in which no anchor is defined twice.
pub(super) fn made_unique(text: &str, budget: &Budget) -> Result<String> {
    let reused = reused_names(text);
    ensure!(reused.len() <= REUSES_MAX, "redefined anchors occur more than {REUSES_MAX} times");
    budget.spend(reused.len() * text.len())?;
    let mut unique = String::new();
    let mut copied = 0;
    let mut latest = HashMap::new();
    for (start, name) in reused.into_iter().filter(|(start, _)| begins_token(text, *start)) {
        if text[start..].starts_with('&') {
            latest.insert(name, format!("--defined-at-{start}"));
        }
        let end = start + 1 + name.len();
        unique.extend([&text[copied..end], latest.get(name).map_or("", String::as_str)]);
        copied = end;
    }
    Ok(unique + &text[copied..])
}

/// Finds `&name` and `*name` from the second `&name` on, in strings and comments too.
fn reused_names(text: &str) -> Vec<(usize, &str)> {
    let mut definitions = HashMap::<&str, usize>::new();
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
    let marks = text.match_indices(['&', '*']);
    let marks = marks.filter(|(start, _)| !text[..*start].ends_with(|c| is_in_name(c) || c == '>'));
    let reused = marks.filter_map(|(start, mark)| {
        let name = text[start + 1..].split(|c| !is_in_name(c)).next()?;
        let count = definitions.entry(name).or_default();
        *count += usize::from(mark == "&");
        (*count > 1 && !name.is_empty()).then_some((start, name))
    });
    reused.collect()
}

/// Asks the parser: `@` is valid within a string or a comment, but no token may begin with it.
fn begins_token(text: &str, start: usize) -> bool {
    let changed = [&text[..start], "@", &text[start + 1..]].concat();
    serde_yaml::from_str::<IgnoredAny>(&changed).is_err()
}
