//! What a campaign or search has tested, and how it compares with earlier nights.

use checker::sort::SharedSort;
use faultline_search::campaign::Origin;
use faultline_search::nights::{Failure, Nights, Status};

use super::super::nights::{builds, count, headline, unreadable, word};
use super::tables::table;
use super::{address, escape};

/// Returns the paragraphs of a header that say what was tested, and what is not known about it.
pub(super) fn tested(origins: &[Origin], notes: &[String]) -> String {
    let sentences = Origin::describe(origins).into_iter().chain(notes.iter().cloned());
    sentences.map(|sentence| format!("<p>{}</p>", escape(&sentence))).collect()
}

/// Lists where and when each shard ran.
pub(super) fn shards(origins: &[Origin]) -> String {
    let mut origins = Vec::from_iter(origins);
    origins.shared_sort_by_key(|origin| origin.shard);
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

pub(super) fn comparison(nights: &Nights) -> String {
    let mut html = format!("<h2>{}</h2>\n", escape(&headline(nights)));
    html.extend(unreadable(nights).map(|why| format!("<p>{}</p>\n", escape(&why))));
    html.extend(nights.failures.iter().map(failure));
    if !nights.nights.is_empty() {
        let items = nights.nights.iter().map(|it| format!("<li>{}</li>", escape(&it.to_string())));
        let items = String::from_iter(items);
        html +=
            &format!("<details><summary>The earlier results</summary><ul>{items}</ul></details>\n");
    }
    html
}

fn failure(failure: &Failure) -> String {
    let class = match failure.status {
        Status::New | Status::Returned => "fail",
        Status::Known | Status::NotSeen => "undecided",
        Status::Gone => "pass",
    };
    let run = match &failure.run {
        Some(run) => {
            format!(
                "<a href=\"{}/report.html\">Report of a run</a>",
                address(&run.to_string_lossy())
            )
        }
        None => "No run of it was kept".into(),
    };
    format!(
        "<section class=\"violation {class}\"><h3><b class=\"{class}\">{}:</b> {}</h3>\n\
         <ul><li>{}</li><li>{}</li><li>again: <code>{}</code></li></ul><p>{run}</p></section>\n",
        word(failure.status),
        escape(&failure.fingerprint),
        escape(&count(failure)),
        escape(&builds(failure)),
        escape(&failure.command),
    )
}
