//! The list of runs, from which a reader opens one or compares two.

use faultline_base::sanitize::html as escape;

use super::tables::table;
use super::{address, head};
use crate::old_runs::{OldRun, RESULTS};

/// Only so many runs are listed, the newest.
const RUNS_MAX: usize = 500;

/// Builds the page of all campaigns, and of all runs whose name contains `search`. Unless `result`
/// is empty, they must have that result.
pub(crate) fn page(campaigns: &[String], runs: &[OldRun], search: &str, result: &str) -> String {
    let fits = |run: &&OldRun| {
        let has_result = || result.is_empty() || run.result() == result;
        run.name().contains(search) && has_result()
    };
    let found: Vec<_> = runs.iter().filter(fits).collect();
    let rows: Vec<_> = found.iter().take(RUNS_MAX).map(|run| row(run)).collect();
    let count = match found.len() {
        1 => "1 run".to_string(),
        count if count > RUNS_MAX => format!("{count} runs, the newest {RUNS_MAX} of them below"),
        count => format!("{count} runs"),
    };
    let header = ["run", "result", "started", "#seed", "#size", "compare"];
    let list = match rows.as_slice() {
        [] => String::new(),
        rows => format!(
            "<form action=\"compare\">{}<button>Compare two runs</button></form>",
            table(&header, rows)
        ),
    };
    head("Runs", "form-action 'self'")
        + &campaign_links(campaigns)
        + "<h1>Runs</h1>\n"
        + &filter(search, result)
        + &format!("<p class=\"legend\">{count}</p>\n{list}</main></body></html>\n")
}

fn campaign_links(names: &[String]) -> String {
    let link = |name: &String| {
        format!("<li><a href=\"campaigns/{}/\">{}</a></li>", address(name), escape(name))
    };
    match names {
        [] => String::new(),
        names => {
            format!("<h1>Campaigns</h1>\n<ul>{}</ul>\n", names.iter().map(link).collect::<String>())
        }
    }
}

fn filter(search: &str, result: &str) -> String {
    let option = |name: &str| {
        let selected = if name == result { " selected" } else { "" };
        format!("<option{selected}>{name}</option>")
    };
    let options: String = RESULTS.into_iter().map(option).collect();
    format!(
        "<form class=\"tools\"><label>Result <select name=\"result\"><option value=\"\">all</option>{options}</select></label>\
         <label class=\"wide\">Name <input type=\"search\" name=\"search\" value=\"{}\"></label><button>Filter</button></form>\n",
        escape(search)
    )
}

fn row(run: &OldRun) -> Vec<String> {
    let name = run.name();
    let result = run.result();
    let class = match result {
        "valid" => "pass",
        "violation" => "fail",
        _ => "undecided",
    };
    let link = address(&name);
    let name = escape(&name);
    // Show the time up to its seconds: `2001-01-01 00:00:00`.
    let started = run.info.started.get(..19).unwrap_or_default().replace('T', " ");
    vec![
        format!("<a href=\"runs/{link}/\">{name}</a>"),
        format!("<b class=\"{class}\">{result}</b>"),
        format!("<span class=\"whole\">{}</span>", escape(&started)),
        run.info.seed.to_string(),
        format!("{:.1} MB", run.bytes as f64 / 1e6),
        format!(
            "<input type=\"checkbox\" name=\"run\" value=\"{name}\" aria-label=\"Compare {name}\">"
        ),
    ]
}
