//! Lets the offline checker name a violation that was found online.

use std::path::Path;

use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;

use crate::analysis::{Error, analyze};
use crate::settings::Settings;

/// Returns a report of the online checker with the violations that [`analyze`] finds in the same
/// history file or run directory.
///
/// Returns nothing if that refutes the report. Only the check of a whole history file reads other
/// fields, such as `owner`, and guesses the model from all the evidence.
pub fn confirm(online: CheckReport, path: &Path, settings: &Settings) -> Option<CheckReport> {
    let mut settings = settings.clone();
    settings.measure_power = false;
    settings.certify = false;
    let is_file = !path.is_dir();
    let analysis = match analyze(path, &settings) {
        Ok(analysis) => analysis,
        Err(Error::Operation { .. }) if is_file => return None,
        Err(_) => return Some(online),
    };

    // The first check of a file is that of its model, which may be another than was guessed online.
    let Some(offline) = analysis.checks().iter().find(|it| is_file || it.name == online.name)
    else {
        return Some(online);
    };
    match offline.verdict {
        Verdict::Invalid if offline.name == online.name => {
            let mut report = offline.clone();
            report.detail = online.detail;
            Some(report)
        }
        Verdict::Invalid => Some(offline.clone()),
        Verdict::Valid if is_file => None,
        Verdict::Valid | Verdict::Unknown => Some(online),
    }
}
