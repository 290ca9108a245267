//! The sections for a suite of commands: its assertions, and its executions with their output.

use std::collections::BTreeMap;

use checker::History;
use checker::analysis::Judgement;
use checker::run_checks::commands::{self, End, Execution};
use faultline_base::sanitize::html as escape;

use super::super::seconds;
use super::tables::table;

/// The most executions that are shown of each command with each status.
const SHOWN_MAX: usize = 50;

pub(super) fn assertions(run_verdict: &Judgement) -> String {
    let mut all = Vec::from_iter(commands::reached(&run_verdict.checks));
    if all.is_empty() {
        return String::new();
    }
    all.sort_by_key(|(_, is_reached)| *is_reached);
    let row = |(message, is_reached): &(String, bool)| {
        vec![escape(message), if *is_reached { "yes" } else { "no" }.into()]
    };
    let rows: Vec<_> = all.iter().map(row).collect();
    format!("<h2>Assertions</h2>\n{}", table(&["message", "reached"], &rows))
}

pub(super) fn executions(history: &History) -> String {
    let all = Execution::all(history).unwrap_or_default();
    if all.is_empty() {
        return String::new();
    }
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for it in &all {
        groups.entry((it.end != End::Failed, &it.command, &it.status)).or_default().push(it);
    }
    let groups: String = groups.values().map(|executions| group(executions)).collect();
    format!(
        "<h2>Commands</h2>\n<p class=\"legend\">The end of the output of up to {SHOWN_MAX} \
         executions each. <code>logs/commands.log</code> has more.</p>\n{groups}"
    )
}

/// Shows the first and the last executions of a command that ended alike.
fn group(executions: &[&Execution]) -> String {
    let (first, rest) = executions.split_at(executions.len().min(SHOWN_MAX / 2));
    let shown = first.iter().chain(&rest[rest.len().saturating_sub(SHOWN_MAX / 2)..]);
    let lines = shown.flat_map(|it| {
        let node = it.node.as_ref().map(|node| format!(" on {}", escape(node))).unwrap_or_default();
        let title =
            format!("<b>{}{node}, {} to {} s</b>", it.id, seconds(it.began), seconds(it.ended));
        [title].into_iter().chain(it.output.lines().map(|line| escape(&line.replace('\t', "    "))))
    });
    format!(
        "<details><summary>{}: {} × {}</summary><pre>{}</pre></details>\n",
        escape(&first[0].command),
        executions.len(),
        escape(&first[0].status),
        Vec::from_iter(lines).join("\n")
    )
}
