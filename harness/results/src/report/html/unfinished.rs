//! The page of a run without a verdict: it goes on, or it failed.

use checker::analysis::Judgement;
use checker::input::{InputLimits, located};
use checker::verdict::{FaultReport, Verdict};
use faultline_base::sanitize::{self, html as escape};

use super::run_data::RunData;
use super::{charts, evidence, live, tables};
use crate::old_runs::OldRun;
use crate::state::State;

/// Builds the page from what is recorded so far. Nothing is checked, because that would slow the
/// run down.
pub(crate) fn page(run: &OldRun, limits: &InputLimits) -> anyhow::Result<String> {
    let name = &run.info.workload;
    if !located(&run.path.join("history.jsonl")).exists() {
        return Ok(live::page(run.state, name, &without_history(run), ""));
    }
    let run_data = RunData::read(&run.path, &(*limits).into())?;
    let history = &run_data.history;
    let mut verdict = Judgement::of_checks(Vec::new());
    verdict.verdict = Verdict::Unknown;
    verdict.faults = checker::timeline::faults::faults(history).into_iter().map(active).collect();
    verdict.operations = history.counts();
    verdict.failures = history.failures();
    let run_verdict = sanitize::texts(&verdict);
    let progress = if run.state == State::Running { running(&run_data) } else { failed(run) };
    let about = format!("<p>{progress}</p><p>{}</p>", evidence(&run_verdict));
    let body = "<h2>So far</h2>\n".to_string()
        + &charts::all(&run_data, &run_verdict)
        + &tables::operations(&run_data, &run_verdict)
        + &tables::failures(&run_data)
        + &tables::faults(&run_verdict);
    Ok(live::page(run.state, name, &about, &body))
}

fn without_history(run: &OldRun) -> String {
    if run.state == State::Running {
        return "<p>The run is starting.</p>".into();
    }
    let command = escape(&run.info.command);
    format!("<p>The run ended before it recorded anything. Again: <code>{command}</code></p>")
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
