//! `report.html`: one file, no network. The same input gives the same bytes.
//!
//! Verdict, violations, tables and static charts are plain HTML and SVG. The script in `script/`
//! adds a timeline that can be zoomed and searched. A Content-Security-Policy permits this script
//! and this style alone.

mod axis;
mod bent_time;
mod campaign;
mod charts;
mod commands;
mod comparison;
mod copies;
mod differences;
mod gate;
mod kinds;
mod live;
mod logs;
mod memory;
mod messages;
mod navigation;
mod nights;
mod payload;
mod quotes;
mod roles;
mod run_data;
mod runs;
mod search;
pub(crate) mod served;
mod situation;
mod svg;
mod tables;
mod unfinished;
mod violation;

use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use checker::analysis::Judgement;
use checker::history::ReadOptions;
use checker::verdict::Verdict;
use faultline_base::bounded_file::read_text;
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize::html as escape;
use faultline_base::sanitize::secrets::{masked, without_literals};
use faultline_spec::objects;
use sha2::{Digest, Sha256};

pub(super) use self::campaign::campaign;
pub(super) use self::gate::gate;
use self::quotes::Quotes;
use self::run_data::RunData;
pub(super) use self::search::search;
pub(super) use self::unfinished::page as unfinished_page;
use super::word;
use crate::logs::{LINES_IN_REPORTS, MergedLog};
use crate::state::State;
use crate::story::Story;

const STYLE: &str = include_str!("style.css");
const SCRIPT: &str = concat!(
    "\"use strict\";(()=>{\n",
    include_str!("script/data.js"),
    include_str!("script/search.js"),
    include_str!("script/view.js"),
    include_str!("script/charts.js"),
    include_str!("script/operations.js"),
    include_str!("script/messages.js"),
    include_str!("script/logs.js"),
    include_str!("script/selection.js"),
    include_str!("script/page.js"),
    "})();\n"
);
/// The most that is shown of a workload, in MiB.
const WORKLOAD_MIB_MAX: u64 = 16;

/// Percent-encodes a path for an address. So no file name is a scheme.
fn address(path: &str) -> String {
    let encoded = |byte: u8| match byte {
        b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'/' | b'.' | b'-' | b'_' => {
            char::from(byte).into()
        }
        other => format!("%{other:02X}"),
    };
    path.bytes().map(encoded).collect()
}

/// Builds the page of a run directory with its `info`, or of a bare history. Links to files of the
/// run begin with `links`.
pub(super) fn page(
    path: &Path,
    info: Option<&RunInfo>,
    links: &str,
    run_verdict: &Judgement,
    options: &ReadOptions,
) -> anyhow::Result<String> {
    let run_data = RunData::read(path, options)?;
    let log = info.map(|info| {
        MergedLog::of(
            path,
            info,
            run_verdict,
            &run_data.history,
            &run_data.traces,
            LINES_IN_REPORTS,
        )
    });
    let quotes = Quotes { links: links.into(), log: log.unwrap_or_default() };
    let story = Story::of(run_verdict, info.map_or(&[], |info| &info.plan.nodes));
    let name = path.file_name().unwrap_or(path.as_os_str()).to_string_lossy();
    let name = info.map_or_else(|| name.as_ref(), |info| info.workload.as_str());
    let title = format!("{}: {name}", word(run_verdict.verdict));

    let mut page = head(&title, &format!("script-src {}", fingerprint(SCRIPT)));
    page += &banner(name, info, run_verdict);
    page += &tables::guarantees(run_verdict);
    page += &tables::incidents(&story, run_verdict.verdict);
    page += &violation::sections(&run_data, run_verdict, &story, &quotes);
    page += &kinds::section(&run_data, run_verdict);
    page += &timeline(&run_data, run_verdict);
    page += &memory::section(&run_data, run_verdict);
    page += &tables::operations(&run_data, run_verdict);
    page += &tables::failures(&run_data);
    page += &commands::executions(&run_data.history);
    page += &commands::assertions(run_verdict);
    page += &tables::faults(run_verdict);
    page += &tables::checks(info, run_verdict);
    page += &tables::mutation_scores(run_verdict);
    if let Some(info) = info {
        page += &workload(path);
        page += &tables::about(info);
    }

    let payload = payload::payload(&run_data, run_verdict, &quotes);
    page += &format!(
        "</main>\n<script type=\"application/octet-stream\" id=\"recording\">{payload}</script>\n<script>{SCRIPT}</script></body></html>\n"
    );
    Ok(page)
}

/// Begins a page. `policy` says what it may do beside showing itself.
fn head(title: &str, policy: &str) -> String {
    format!(
        "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; base-uri 'none'; style-src {}; {policy}\">\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\
         <title>{}</title><style>{STYLE}</style></head><body><main>\n",
        fingerprint(STYLE),
        escape(title),
    )
}

/// Escapes a text, and shows what is between two backticks as code.
fn prose(text: &str) -> String {
    if text.matches('`').count() % 2 == 1 {
        return escape(text);
    }
    // Splitting at the backticks gives text and code in turns.
    let part = |(place, part): (usize, &str)| match place % 2 {
        0 => escape(part),
        _ => format!("<code>{}</code>", escape(part)),
    };
    text.split('`').enumerate().map(part).collect()
}

/// Names an inline text in a Content-Security-Policy.
fn fingerprint(text: &str) -> String {
    format!("'sha256-{}'", STANDARD.encode(Sha256::digest(text)))
}

fn state_class(state: State) -> &'static str {
    match state {
        State::Pass => "pass",
        State::Fail => "fail",
        State::Unknown | State::Error | State::Running => "undecided",
    }
}

fn class(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Valid => "pass",
        Verdict::Invalid => "fail",
        Verdict::Unknown => "undecided",
    }
}

fn banner(name: &str, info: Option<&RunInfo>, run_verdict: &Judgement) -> String {
    let class = class(run_verdict.verdict);
    let word = word(run_verdict.verdict);
    let reason = escape(&super::reason(run_verdict));
    let remark = |(label, text): (_, String)| format!("<p><b>{label}:</b> {}</p>", prose(&text));
    let remarks = super::scope(info, run_verdict).into_iter().chain(super::remarks(run_verdict));
    let remarks: String = remarks.map(remark).collect();
    let about = match info {
        None => format!("<p>Verdict: {}.</p>", escape(&super::finding(run_verdict))),
        Some(info) => {
            let planted = info.planted.as_ref().map_or_else(String::new, |bug| {
                format!("<p>Planted bug: <code>{}</code></p>", escape(bug))
            });
            let command = escape(&info.command);
            format!("{planted}<p>Seed {}. Again: <code>{command}</code></p>", info.seed)
        }
    };
    format!(
        "<header class=\"{class}\"><h1>{word} <span>{}</span></h1><p>{reason}</p>{remarks}<p>{}</p>{about}</header>\n",
        escape(name),
        evidence(run_verdict),
    )
}

/// Says how much the verdict rests on.
fn evidence(run_verdict: &Judgement) -> String {
    let mut ok = 0;
    let mut all = 0;
    for counts in run_verdict.operations.values() {
        ok += counts.ok;
        all += counts.ok + counts.fail + counts.info;
    }
    let effective = run_verdict.faults.iter().filter(|fault| fault.effective).count();
    let faults = match run_verdict.faults.len() {
        0 => String::new(),
        count => format!(" {effective} of {count} faults had an effect."),
    };
    format!("{ok} of {all} operations succeeded.{faults}")
}

/// Formats the timeline, and the static charts that a reader without script sees in its place.
fn timeline(run_data: &RunData, run_verdict: &Judgement) -> String {
    let mut html = "<h2>What happened</h2>\n".to_string();
    let mut charts = String::new();
    match run_data.axis.noun() {
        Some(noun) => {
            html += &format!("<p>The history has no times, only the order of its {noun}s.</p>\n");
        }
        None => charts = charts::all(run_data, run_verdict),
    }
    html + include_str!("script/timeline.html")
        + &format!("<section id=\"static\">{charts}</section>\n")
}

/// Shows the workload and the system file of a run, with their secrets masked.
fn workload(run: &Path) -> String {
    let shown = |name: &str| {
        let text = read_text(&run.join(name), WORKLOAD_MIB_MAX).ok()?;
        let lines: Vec<_> = masked(&without_literals(&text)).lines().map(escape).collect();
        Some(format!(
            "<details><summary>{name}</summary><pre>{}</pre></details>\n",
            lines.join("\n")
        ))
    };
    let files = ["workload.yaml", "system.yaml", objects::COPY].into_iter();
    let files: String = files.filter_map(shown).collect();
    if files.is_empty() { files } else { format!("<h2>Workload</h2>\n{files}") }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{info, run_verdict};
    use super::*;

    const HISTORY: &str = r#"{"index":0,"time":100000000,"process":"nemesis","type":"info","f":"phase","value":{"phase":"drive"}}
{"index":1,"time":500000000,"process":0,"type":"invoke","f":"read","key":"k1","value":null,"node":"n1"}
{"index":2,"time":503000000,"process":0,"type":"ok","f":"read","key":"k1","value":3,"node":"n1"}
{"index":3,"time":600000000,"process":0,"type":"invoke","f":"write","key":"k1","value":4,"node":"n1"}
{"index":4,"time":3600000000,"process":0,"type":"info","f":"write","key":"k1","value":4,"node":"n1","error":"no answer in time"}
"#;

    const TRACE: &str = r#"{"node":"n1","incarnation":1,"seq":0,"time":1000000,"term":0,"event":"started"}
{"node":"n1","incarnation":1,"seq":1,"time":200000000,"term":3,"event":"became_leader","last_index":0,"last_term":0}
"#;

    fn rendered(verdict: Verdict, history: &str, trace: Option<&str>) -> String {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("history.jsonl"), history).unwrap();
        if let Some(trace) = trace {
            std::fs::create_dir(dir.path().join("trace")).unwrap();
            std::fs::write(dir.path().join("trace/n1.1.jsonl"), trace).unwrap();
        }
        let limits = ReadOptions::default();
        page(dir.path(), Some(&info()), "", &run_verdict(verdict), &limits).unwrap()
    }

    #[test]
    fn page_shows_verdict_violation_faults_and_roles_reproducibly() {
        let html = rendered(Verdict::Invalid, HISTORY, Some(TRACE));
        assert!(html.contains("<h1>FAIL <span>leader-storm</span></h1>"));
        assert!(html.contains("stale read at 2.000 s") && html.contains("Replaced by process 2."));
        assert!(html.contains("isolate leader n2 (term 4)") && html.contains("class=\"band\""));
        assert!(html.contains("leader, term 3"), "the role is named");
        assert!(html.contains("n1 was leader of term 3."), "the cluster is described");
        assert!(html.contains("became_leader"), "the trace is quoted");
        assert!(html.contains("no answer in time"), "failures have reasons");
        assert_eq!(html, rendered(Verdict::Invalid, HISTORY, Some(TRACE)));
    }

    #[test]
    fn traceback_of_a_command_is_preformatted() {
        let mut failure = run_verdict(Verdict::Invalid);
        let lines = ["It failed.", "> Traceback", ">   File <a>", "It is a claim."];
        failure.checks[0].violations[0].explanation = lines.map(String::from).into();
        let story = Story::of(&failure, &[]);
        let html = violation::sections(&RunData::default(), &failure, &story, &Quotes::default());
        let expected = "</ol><pre>Traceback\n  File &lt;a&gt;</pre><ol start=\"2\"><li>It is a";
        assert!(html.contains(expected), "{html}");
    }

    #[test]
    fn foreign_markup_is_escaped() {
        let html = rendered(Verdict::Invalid, HISTORY, None);
        assert_eq!(html.matches("<script").count(), 2, "no markup from a recording");
        assert!(
            html.contains("&lt;script&gt;") && html.contains("2 &lt;b&gt; &amp; &quot;more&quot;")
        );
        assert!(!html.contains("http://") && !html.contains("https://"), "nothing is fetched");
    }

    #[test]
    fn script_and_style_do_not_end_their_elements() {
        assert!(!SCRIPT.contains("</") && !SCRIPT.contains("<!--") && !STYLE.contains("</"));
    }

    #[test]
    fn empty_history_is_rendered() {
        for verdict in [Verdict::Valid, Verdict::Unknown] {
            let html = rendered(verdict, "", None);
            assert!(html.contains(word(verdict)) && html.ends_with("</html>\n"));
        }
    }
}
