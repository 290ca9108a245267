//! Draws the Raft logs of the nodes at a moment, around the first entry in which they differ.

use std::collections::BTreeMap;

use checker::trace::{Event, Hash, Trace};
use faultline_base::sanitize::html as escape;

use super::super::seconds;

/// How many entries are shown before the first difference.
const ENTRIES_BEFORE: u64 = 2;
/// How many entries are shown from the first difference on.
const ENTRIES_AFTER: u64 = 6;

/// The log of a node, as far as its traces show.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct NodeLog {
    /// Term of each entry, and the hash of the log up to it, by index.
    entries: BTreeMap<u64, (u64, Hash)>,
    committed: u64,
}

/// Draws the logs at a moment around their first difference. Draws nothing if they agree.
pub(super) fn differences(traces: &[Trace], time: u64) -> String {
    let logs = at(traces, time);
    let Some(first) = first_difference(&logs) else { return String::new() };
    let shown = first.saturating_sub(ENTRIES_BEFORE).max(1)..first + ENTRIES_AFTER;
    let header: String =
        shown.clone().map(|index| format!("<th scope=\"col\">{index}</th>")).collect();
    let mut rows = String::new();
    for (node, log) in &logs {
        rows += &format!("<tr><th scope=\"row\">{}</th>", escape(node));
        for index in shown.clone() {
            rows += &cell(&logs, log, index);
        }
        rows += "</tr>\n";
    }
    format!(
        "<h4>The logs at {} s</h4><p>Terms of the entries by index. Underlined: committed. Red: another entry than in the first of these logs.</p>\
         <table class=\"logs\"><thead><tr><th scope=\"col\">index</th>{header}</tr></thead><tbody>{rows}</tbody></table>\n",
        seconds(time)
    )
}

fn cell(logs: &BTreeMap<&str, NodeLog>, log: &NodeLog, index: u64) -> String {
    let Some((term, hash)) = log.entries.get(&index) else { return "<td></td>".into() };
    let first = logs.values().find_map(|log| log.entries.get(&index));
    let other = if first.is_some_and(|(_, first)| first != hash) { "other" } else { "" };
    let term = if index <= log.committed { format!("<u>{term}</u>") } else { term.to_string() };
    format!("<td class=\"{other}\">{term}</td>")
}

/// Returns the first index at which two logs have different entries. Hashes are chained, so all
/// later entries differ too.
fn first_difference(logs: &BTreeMap<&str, NodeLog>) -> Option<u64> {
    let mut hashes = BTreeMap::new();
    let entries = logs.values().flat_map(|log| &log.entries);
    let differs = |(index, (_, hash)): (&u64, &(u64, Hash))| {
        let first = *hashes.entry(*index).or_insert(*hash);
        (first != *hash).then_some(*index)
    };
    entries.filter_map(differs).min()
}

/// Follows the traces up to a moment.
fn at(traces: &[Trace], time: u64) -> BTreeMap<&str, NodeLog> {
    let mut logs: BTreeMap<&str, NodeLog> = BTreeMap::new();
    for trace in traces {
        let log = logs.entry(&trace.node).or_default();
        for line in trace.lines.iter().take_while(|line| line.time <= time) {
            log.apply(&line.event);
        }
    }
    logs
}

impl NodeLog {
    fn apply(&mut self, event: &Event) {
        match event {
            Event::Started { .. } => *self = Self::default(),
            Event::Restarted { last_index, .. } => drop(self.entries.split_off(&(last_index + 1))),
            Event::Truncated { from } => drop(self.entries.split_off(from)),
            Event::Appended { at } => {
                self.entries.insert(at.index, (at.entry_term, at.hash));
            }
            Event::Installed { at, log_ends } => {
                // Keep only the entries from the snapshot's index to the new end of the log.
                self.entries.split_off(&(log_ends + 1));
                self.entries = self.entries.split_off(&at.index);
                self.entries.insert(at.index, (at.entry_term, at.hash));
                self.committed = self.committed.max(at.index);
            }
            Event::Committed { at } => self.committed = at.index,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use checker::trace::{Line, Position};

    use super::*;

    fn trace(node: &str, events: Vec<Event>) -> Trace {
        let line = |(time, event)| Line { time, term: 1, event };
        Trace { node: node.into(), incarnation: 1, lines: (0..).zip(events).map(line).collect() }
    }

    fn entry(index: u64, entry_term: u64, hash: u64) -> Position {
        Position { index, entry_term, hash: Hash(hash) }
    }

    #[test]
    fn logs_are_drawn_where_they_differ() {
        let appended = |index, term, hash| Event::Appended { at: entry(index, term, hash) };
        let traces = [
            trace("n1", vec![appended(1, 1, 7), appended(2, 3, 8)]),
            trace(
                "n2",
                vec![appended(1, 1, 7), appended(2, 2, 9), Event::Committed { at: entry(2, 2, 9) }],
            ),
        ];
        let drawn = differences(&traces, 5);
        assert!(drawn.contains("<td class=\"\">3</td>"), "{drawn}");
        assert!(drawn.contains("<td class=\"other\"><u>2</u></td>"), "{drawn}");
        assert_eq!(differences(&traces, 0), "", "they agreed before");
    }

    #[test]
    fn truncated_entries_are_gone() {
        let appended = |index| Event::Appended { at: entry(index, 1, index) };
        let events = vec![appended(1), appended(2), Event::Truncated { from: 2 }];
        let traces = [trace("n1", events)];
        assert_eq!(at(&traces, 9)["n1"].entries.len(), 1);
    }
}
