//! What a campaign or search has tested, and how it compares with earlier nights.

use std::path::Path;

use faultline_base::sanitize::shortened;
use faultline_search::campaign::Origin;
use faultline_search::nights::{Column, Failure, Nights, Status, Tested};
use faultline_search::runner::RUNS;

use super::super::nights::{builds, count, headline, unreadable, word};
use super::quotes::Quotes;
use super::tables::table;
use super::{address, escape, prose};

/// The longest name of a night in the head of a table.
const NAME_CHARS_MAX: usize = 12;

/// Returns the paragraphs of a header that say what was tested, and what is not known about it.
pub(super) fn tested(origins: &[Origin], notes: &[String]) -> String {
    let sentences = Origin::describe(origins).into_iter().chain(notes.iter().cloned());
    sentences.map(|sentence| format!("<p>{}</p>", escape(&sentence))).collect()
}

/// Lists where and when each shard ran.
pub(super) fn shards(origins: &[Origin]) -> String {
    let mut origins = Vec::from_iter(origins);
    origins.sort_by_key(|origin| origin.shard);
    let row = |it: &&Origin| {
        let shard = it.shard.to_string();
        let build = it.build.to_string();
        let cells = [shard, it.date(), it.host.clone(), it.seeds(), build, it.version()];
        Vec::from(cells.map(|cell| escape(&cell)))
    };
    let header = ["shard", "started", "host", "seeds", "build", "Faultline"];
    match Vec::from_iter(origins.iter().map(row)) {
        rows if rows.is_empty() => String::new(),
        rows => format!("<h2>Shards</h2>\n{}", table(&header, &rows)),
    }
}

/// Returns the heading of the comparison, and the table of its failures by night.
pub(super) fn by_night(nights: &Nights) -> String {
    let mut html = format!("<h2>{}</h2>\n", escape(&headline(nights)));
    html.extend(unreadable(nights).map(|why| format!("<p>{}</p>\n", escape(&why))));

    if !nights.failures.is_empty() {
        let names = nights.columns.iter().map(|it| format!("#{}", escape(&short_name(&it.tested))));
        let names = Vec::from_iter(names);
        let header = ["failure", ""].into_iter().chain(names.iter().map(String::as_str));
        let rows = Vec::from_iter(nights.failures.iter().map(|it| row(it, &nights.columns)));
        html += &table(&Vec::from_iter(header), &rows);
    }

    if !nights.nights.is_empty() {
        let items = nights.nights.iter().map(|it| format!("<li>{}</li>", escape(&it.to_string())));
        let items = String::from_iter(items);
        html +=
            &format!("<details><summary>The earlier results</summary><ul>{items}</ul></details>\n");
    }
    html
}

/// Describes a failure, with the logs that led to it if the result in `directory` has its run.
/// The `explanation` is HTML.
pub(super) fn failure(directory: &Path, failure: &Failure, explanation: &str) -> String {
    let run = match &failure.run {
        Some(run) => {
            let link = address(&run.to_string_lossy());
            let mut html = format!("<p><a href=\"{link}/report.html\">Report of a run</a></p>");
            if run.starts_with(RUNS) {
                html += &Quotes::of_violation(directory, run, &failure.fingerprint);
            }
            html
        }
        None => "<p>No run of it was kept</p>".into(),
    };
    let example = failure.warning.as_ref().map(|it| format!("<p>{}</p>", prose(it)));
    format!(
        "<section class=\"violation {}\"><h3>{}: {}</h3>\n{}{explanation}\
         <ul><li>{}</li><li>{}</li><li>again: <code>{}</code></li></ul>{run}</section>\n",
        class(failure.status),
        status(failure),
        escape(&failure.fingerprint),
        example.unwrap_or_default(),
        escape(&count(failure)),
        escape(&builds(failure)),
        escape(&failure.command),
    )
}

fn row(failure: &Failure, columns: &[Column]) -> Vec<String> {
    let mut row = vec![escape(&failure.fingerprint), status(failure)];
    for (runs, column) in failure.by_night.iter().zip(columns) {
        row.push(match (runs, column.runs) {
            (0, Some(all)) => format!("0 of {all}"),
            (_, Some(all)) => format!("<b>{runs}</b> of {all}"),
            (0, None) => "0".into(),
            (_, None) => format!("<b>{runs}</b>"),
        });
    }
    row
}

fn status(failure: &Failure) -> String {
    let accepted = if failure.accepted { ", accepted" } else { "" };
    format!("<b class=\"{}\">{}{accepted}</b>", class(failure.status), word(failure.status))
}

fn class(status: Status) -> &'static str {
    match status {
        Status::New | Status::Returned => "fail",
        Status::Known | Status::NotSeen => "undecided",
        Status::Gone => "pass",
    }
}

/// Names a night by the month and day on which it began, and by the label of its build.
fn short_name(tested: &Tested) -> String {
    let Some(day) = tested.started.as_ref().and_then(|started| started.get(5..10)) else {
        return shortened(&tested.name, NAME_CHARS_MAX);
    };
    match tested.build.as_ref().and_then(|build| build.label.as_ref()) {
        Some(label) => format!("{day} {}", shortened(label, NAME_CHARS_MAX)),
        None => day.into(),
    }
}
