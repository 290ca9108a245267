//! Lists the distinct errors of failed executions.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use checker_base::text::printable;

use super::{Execution, counted};

/// Returns the most common errors, each as `3 × Connection refused`, and counts the others.
pub(super) fn distinct_errors<'a>(
    executions: impl IntoIterator<Item = &'a Execution>,
    count_max: usize,
) -> Vec<String> {
    let mut groups = BTreeMap::new();
    for execution in executions {
        let error = error_line(execution).unwrap_or_else(|| printable(&execution.status));
        // Words with a digit are addresses, times or ids, which differ each time.
        let words = error.split_whitespace().filter(|word| !word.contains(char::is_numeric));
        let group = (&execution.status, String::from_iter(words));
        let (count, _) = groups.entry(group).or_insert((0, error));
        *count += 1;
    }
    let mut groups = Vec::from_iter(groups.into_values());
    groups.sort_by_key(|(count, _)| Reverse(*count));
    let others = groups.len().saturating_sub(count_max);
    let listed = groups.iter().take(count_max).map(|(count, error)| format!("{count} × {error}"));
    let mut lines: Vec<_> = listed.collect();
    if others > 0 {
        lines.push(counted(others, "other error"));
    }
    lines
}

/// Returns the error of an execution, or else the last line of its output.
pub(super) fn error_line(execution: &Execution) -> Option<String> {
    let lines = execution.output.lines().chain([execution.error.as_str()]);
    let line = lines.map(str::trim).rfind(|line| !line.is_empty())?;
    Some(printable(&line.replace('\t', " ")))
}
