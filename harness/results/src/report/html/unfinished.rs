//! The page of a run without a verdict: it goes on, or it failed.

use checker::analysis::Judgement;
use checker::input::InputLimits;
use checker::verdict::{FaultReport, Verdict};
use faultline_base::sanitize::{self, html as escape};

use super::run_data::RunData;
use super::{charts, evidence, fingerprint, head, tables};
use crate::old_runs::OldRun;

/// Fetches the page again while the run goes on.
const SCRIPT: &str = include_str!("script/live.js");

/// Builds the page from what is recorded so far. Nothing is checked, because that would slow the
/// run down.
pub(crate) fn page(run: &OldRun, limits: &InputLimits) -> anyhow::Result<String> {
    let run_data = RunData::read(&run.path, &(*limits).into())?;
    let history = &run_data.history;
    let mut verdict = Judgement::of_checks(Vec::new());
    verdict.verdict = Verdict::Unknown;
    verdict.faults = checker::timeline::faults::faults(history).into_iter().map(active).collect();
    verdict.operations = history.counts();
    verdict.failures = history.failures();
    let run_verdict = sanitize::texts(&verdict);
    let policy = format!("connect-src 'self'; script-src {}", fingerprint(SCRIPT));
    let (word, state, script) = if run.is_running() {
        ("RUNNING", running(&run_data), format!("<script>{SCRIPT}</script>"))
    } else {
        ("ERROR", failed(run), String::new())
    };
    let name = escape(&run.info.workload);
    let banner = format!(
        "<header class=\"undecided\"><h1>{word} <span>{name}</span></h1><p>{state}</p><p>{}</p></header>\n",
        evidence(&run_verdict)
    );
    Ok(head(&format!("{word}: {}", run.info.workload), &policy)
        + &banner
        + "<h2>So far</h2>\n"
        + &charts::all(&run_data, &run_verdict)
        + &tables::operations(&run_data, &run_verdict)
        + &tables::failures(&run_data)
        + &tables::faults(&run_verdict)
        + &format!("</main>{script}</body></html>\n"))
}

/// Gives a fault that has not ended the benefit of the doubt: its effect is recorded at its end.
fn active(mut fault: FaultReport) -> FaultReport {
    fault.effective |= fault.ended.is_none();
    fault
}

fn running(run_data: &RunData) -> String {
    let phase = run_data.phases.last().map_or("start", |(phase, _)| phase.as_str());
    format!("{:.1} s recorded, phase <b>{}</b>.", run_data.end as f64 / 1e9, escape(phase))
}

fn failed(run: &OldRun) -> String {
    let command = format!("faultline check {}", run.path.display());
    format!(
        "The run ended without a verdict. <code>{}</code> checks the history that it recorded.",
        escape(&command)
    )
}
