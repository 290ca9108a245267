//! The comparison of two campaigns for the terminal.

use checker::verdict::ExitCode;
use faultline_base::console::{Screen, counted};
use faultline_base::sanitize::line;
use faultline_search::campaign::{Change, Difference, Effect};

use super::code_word;
use super::terminal::{painted_rows, table};

/// Returns what changed, and the verdict of the gate.
pub fn difference(difference: &Difference, screen: &Screen) -> String {
    let mut text = String::new();
    for (what, violations) in [("new", &difference.new), ("gone", &difference.gone)] {
        for (violation, runs) in violations {
            text += &format!("{what}: {} (in {runs} runs)\n", line(violation));
        }
    }
    let mut rows = table(&["change", "figure", "new/old", "95 % interval", "pairs"], screen);
    for Effect { metric, pairs, ratio, interval, change } in &difference.effects {
        let change = match change {
            Change::Worse => "worse",
            Change::Tolerated => "tolerated",
            Change::Unclear => "unclear",
        };
        let interval = interval.map_or_else(
            || "too few pairs".to_string(),
            |[low, high]| format!("{low:.2} to {high:.2}"),
        );
        rows.add_row([
            change,
            &line(metric),
            &format!("{ratio:.2}"),
            &interval,
            &pairs.to_string(),
        ]);
    }
    let code = difference.exit_code();
    let verdict = match code {
        ExitCode::Valid => "no new violation, and no metric regressed beyond the tolerance",
        ExitCode::Violation if !difference.new.is_empty() => "the new version has new violations",
        ExitCode::Violation => "the new version is worse",
        _ if difference.failed_to_run > 0 => &format!(
            "only the new version failed to carry out {}: see its campaign",
            counted(difference.failed_to_run, "run")
        ),
        _ => "too few runs to tell",
    };
    let verdict = painted_rows(&format!("{}  {verdict}", code_word(code)), screen);
    format!("{text}{}\n\n{verdict}", rows.trim_fmt())
}
