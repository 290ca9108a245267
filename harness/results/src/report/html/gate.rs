//! The page of a gate: its guarantees, each with a link to the report of its run.

use super::super::code_word;
use super::super::gate::{labelled_remarks, line_to_paste, reason, took, word};
use super::tables::{about, table};
use super::{address, escape, head, prose, state_class, workload};
use crate::gate::{Gate, Row, Standing};

/// Builds the page. Links to the runs begin with `links`.
pub(in super::super) fn gate(gate: &Gate, links: &str) -> String {
    let code = gate.exit_code();
    let word = code_word(code);
    let info = &gate.info;
    let mut page = head(&format!("{word}: {}", info.workload), "form-action 'none'");
    page += &format!(
        "<header class=\"{}\"><h1>{word} <span>{}</span></h1><p>{}</p><p>Seed {}. Again: \
         <code>{}</code></p></header>\n",
        state_class(code.into()),
        escape(&info.workload),
        escape(&reason(gate)),
        info.seed,
        escape(&info.command),
    );

    let mut rows = Vec::from_iter(gate.rows.iter().map(|row| cells(gate, row, links)));
    for guarantee in &gate.left_out {
        let name = format!("<span class=\"whole\">{}</span>", escape(&guarantee.name));
        let promise = escape(&guarantee.promise);
        rows.push(vec![name, "left out".into(), String::new(), promise, String::new()]);
    }
    let header = ["guarantee", "verdict", "#time", "promise", "details"];
    page += &format!("<h2>Guarantees</h2>\n{}", table(&header, &rows));
    for (label, remark) in labelled_remarks(gate) {
        page += &format!("<p><b>{label}:</b> {}</p>\n", prose(&remark));
    }
    page + &workload(&gate.directory) + &about(info) + "</main></body></html>\n"
}

fn cells(gate: &Gate, row: &Row, links: &str) -> Vec<String> {
    let mut name = escape(&row.guarantee.name);
    // With `--report-failures-only`, a run that passed has no page.
    if let Some(page) = row.path.as_ref().map(|run| run.join("report.html"))
        && gate.directory.join(&page).is_file()
    {
        name = format!("<a href=\"{}\">{name}</a>", address(&format!("{links}{}", page.display())));
    }
    let class = match row.standing {
        Standing::Known => "undecided",
        _ => state_class(row.standing.exit_code().into()),
    };
    let mut details = prose(&row.detail);
    if let Some(line) = line_to_paste(row) {
        details += &format!("<br>To accept it, edit its entry: <code>{}</code>", escape(&line));
    }
    vec![
        format!("<span class=\"whole\">{name}</span>"),
        format!("<b class=\"{class}\">{}</b>", word(row)),
        format!("<span class=\"whole\">{}</span>", took(row)),
        escape(&row.guarantee.promise),
        details,
    ]
}
