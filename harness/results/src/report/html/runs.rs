//! The lists of results: that of a whole directory, and that of the runs of a campaign or search.

use faultline_base::console::counted;
use faultline_search::runner::RUNS;

use super::navigation::address_of;
use super::tables::table;
use super::{address, escape, head, live, state_class};
use crate::old_archives::{Kind, OldArchive, Status};
use crate::old_runs::OldRun;
use crate::state::State;

/// How many runs one page of the list has.
const RUNS_PER_PAGE: usize = 100;

/// The part of the list that a reader has asked for.
pub(crate) struct Filter {
    /// A part of the name.
    search: String,
    state: Option<State>,
    /// Counted from 1.
    page: usize,
}

impl Filter {
    /// Reads the parameters of a request. One that makes no sense selects everything.
    pub(crate) fn new(search: &str, result: &str, page: &str) -> Self {
        let state = State::ALL.into_iter().find(|it| it.word().eq_ignore_ascii_case(result.trim()));
        Self { search: search.trim().into(), state, page: page.trim().parse().unwrap_or(1) }
    }

    fn accepts(&self, name: &str, state: State) -> bool {
        self.state.is_none_or(|wanted| wanted == state)
            && name.to_lowercase().contains(&self.search.to_lowercase())
    }

    fn form(&self) -> String {
        let mut options = String::from("<option value=\"\">all</option>");
        for state in State::ALL {
            let selected = if self.state == Some(state) { " selected" } else { "" };
            options += &format!("<option{selected}>{}</option>", state.word());
        }
        format!(
            "<form class=\"tools\"><label>Result <select name=\"result\">{options}</select></label>\
             <label class=\"wide\">Name <input type=\"search\" name=\"search\" value=\"{}\"></label>\
             <button>Filter</button></form>\n",
            escape(&self.search)
        )
    }

    /// Links to another page of the same selection.
    fn link(&self, page: usize, text: &str) -> String {
        let result = self.state.map_or("", State::word);
        let search = address(&self.search);
        format!(" <a href=\"?result={result}&amp;search={search}&amp;page={page}\">{text}</a>")
    }
}

/// Builds the page that lists all results.
pub(crate) fn list(archives: &[(OldArchive, Status)], runs: &[OldRun], filter: &Filter) -> String {
    let mut page = head("Results", "form-action 'self'") + "<h1>Results</h1>\n";
    if archives.is_empty() && runs.is_empty() {
        page += "<p>This directory has no runs, campaigns or searches yet. \
                 <code>faultline run quickstart</code> records a first run.</p>\n";
    } else {
        page += &filter.form();
        page += &archives_section(archives, filter);
        page += &runs_section(runs, filter);
    }
    page + "</main></body></html>\n"
}

/// Builds the page `trials/` of a campaign or search.
pub(crate) fn kept_runs(archive: &OldArchive, state: State) -> String {
    let about = "<p>Only some runs are kept, such as the first ones with each failure.</p>";
    live::page(state, &title(archive), about, &table_of_runs(archive, ""))
}

/// Builds the page of a campaign or search whose own page is missing or out of date.
pub(crate) fn archive_without_page(archive: &OldArchive, state: State) -> String {
    let about = if state == State::Running {
        "<p>Its report appears here when it ends. These runs are active, or were kept so far.</p>"
            .into()
    } else {
        format!(
            "<p>It has no <code>report.html</code> with all its results.{}</p>",
            how_to_write_page(archive)
        )
    };
    live::page(state, &title(archive), &about, &table_of_runs(archive, &format!("{RUNS}/")))
}

/// Builds the page of a gate that has not ended.
pub(crate) fn running_gate(gate: &OldRun) -> String {
    let about = "<p>Its guarantees appear here when it ends. These runs have begun.</p>";
    let runs = table_of_runs(&OldArchive::of_gate(gate), &format!("{RUNS}/"));
    live::page(State::Running, &gate.info.workload, about, &runs)
}

fn how_to_write_page(archive: &OldArchive) -> String {
    let path = archive.path.to_string_lossy();
    let path = shlex::try_quote(&path).unwrap_or_default();
    let command = match archive.kind {
        Kind::Campaign => format!("faultline report {path}"),
        Kind::Search => format!("faultline merge {path} --out {path}"),
        Kind::Audit => return String::new(),
    };
    format!(" <code>{}</code> writes one.", escape(&command))
}

fn title(archive: &OldArchive) -> String {
    format!("{} in {}", archive.kind.name(), archive.name)
}

/// Lists the runs of an archive. `prefix` leads from the page to their directory.
fn table_of_runs(archive: &OldArchive, prefix: &str) -> String {
    let mut rows = Vec::new();
    for run in archive.runs() {
        let entry = run.path.parent().and_then(|entry| entry.file_name()).unwrap_or_default();
        rows.push(cells(&run, &format!("{prefix}{}/", entry.display())));
    }
    if rows.is_empty() {
        return "<p>It has no runs to show.</p>\n".into();
    }
    let header = ["run", "result", "started (UTC)", "#seed", "#size"];
    format!("<h2>Runs</h2>\n{}", table(&header, &rows))
}

fn archives_section(archives: &[(OldArchive, Status)], filter: &Filter) -> String {
    let mut rows = Vec::new();
    for (archive, status) in archives {
        if filter.accepts(&archive.name, status.state) {
            rows.push(vec![
                format!("<a href=\"{}\">{}</a>", address_of(archive), escape(&archive.name)),
                result(status.state),
                status.started.as_deref().map_or_else(|| "–".into(), started),
                archive.kind.name().into(),
            ]);
        }
    }
    if rows.is_empty() {
        return String::new();
    }
    let table = table(&["directory", "result", "started (UTC)", "kind"], &rows);
    format!("<section id=\"archives\"><h2>Campaigns and searches</h2>\n{table}</section>\n")
}

fn runs_section(runs: &[OldRun], filter: &Filter) -> String {
    let found = Vec::from_iter(runs.iter().filter(|run| filter.accepts(&run.name(), run.state)));
    let pages = found.len().div_ceil(RUNS_PER_PAGE).max(1);
    let page = filter.page.clamp(1, pages);
    let shown = found.iter().skip((page - 1) * RUNS_PER_PAGE).take(RUNS_PER_PAGE);
    let rows = Vec::from_iter(shown.map(|run| row(run)));

    let count = counted(found.len(), "run");
    let pager = pager(filter, page, pages);
    let mut html = format!("<h2>Runs</h2>\n<p class=\"legend pages\">{count}{pager}</p>\n");
    if !rows.is_empty() {
        let table = table(&["run", "result", "started (UTC)", "#seed", "#size", "compare"], &rows);
        html +=
            &format!("<form action=\"compare\"><button>Compare two runs</button>{table}</form>");
    }
    format!("<section id=\"runs\">{html}</section>\n")
}

/// Says which page this is, and links to those beside it.
fn pager(filter: &Filter, page: usize, pages: usize) -> String {
    if pages == 1 {
        return String::new();
    }
    let mut html = format!(", page {page} of {pages}");
    if page > 1 {
        html += &filter.link(page - 1, "Newer runs");
    }
    if page < pages {
        html += &filter.link(page + 1, "Older runs");
    }
    html
}

fn row(run: &OldRun) -> Vec<String> {
    let name = escape(&run.name());
    let mut row = cells(run, "runs/");
    row.push(if run.has_verdict() {
        format!(
            "<input type=\"checkbox\" name=\"run\" value=\"{name}\" aria-label=\"Compare {name}\">"
        )
    } else {
        "–".into()
    });
    row
}

/// Describes a run. `prefix` leads from the page to the directory that has it.
fn cells(run: &OldRun, prefix: &str) -> Vec<String> {
    let name = run.name();
    let mut link =
        format!("<a href=\"{}/\">{}</a>", address(&format!("{prefix}{name}")), escape(&name));
    if let [guarantee] = Vec::from_iter(run.info.plan.chosen_guarantees())[..] {
        link += &format!(" {}", escape(&guarantee.name));
    }
    vec![
        link,
        result(run.state) + &run.part(),
        started(&run.info.started),
        run.info.seed.to_string(),
        format!("{:.1} MB", run.bytes() as f64 / 1e6),
    ]
}

fn result(state: State) -> String {
    format!("<b class=\"{}\">{}</b>", state_class(state), state.word())
}

/// Shows a time up to its seconds: `2001-01-01 00:00:00`.
pub(super) fn started(time: &str) -> String {
    let time = time.get(..19).unwrap_or_default().replace('T', " ");
    format!("<span class=\"whole\">{}</span>", escape(&time))
}
