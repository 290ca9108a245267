//! Brings the `verdict.json` of an earlier release into today's form. Its verdicts stay.

use std::path::Path;

use checker::History;
use checker::analysis::Judgement;
use checker::run_checks::guarantees;
use checker::run_checks::incidents::incidents;
use checker::timeline::demands::Demands;
use checker::timeline::host;
use serde::Deserialize;
use serde_json::Value;

pub(super) fn upgrade(stored: Value, run: &Path) -> serde_json::Result<Judgement> {
    let has_incidents = stored.get("incidents").is_some();
    let mut verdict = Judgement::deserialize(stored)?;
    add_affected(&mut verdict);
    for check in &mut verdict.checks {
        // Up to 29748b8e, known lines could have earlier spellings, which were listed here.
        check.figures.remove("former_fingerprints");
    }

    // The first releases stored no incidents. Without its history, the verdict is still of use.
    if !has_incidents
        && !verdict.faults.is_empty()
        && let Ok(history) = History::read(&run.join("history.jsonl"))
    {
        verdict.incidents = incidents(&history, &Demands::of(&history));
    }
    Ok(verdict)
}

/// Up to 8588e382, one run played all guarantees of a gate. Checking it again gives one verdict, so
/// it keeps the rows that it has stored for that verdict.
pub fn keep_rows(verdict: &mut Judgement, run: &Path) {
    if verdict.guarantees.is_empty()
        && verdict.check(guarantees::NAME).is_some()
        && let Ok(Some(stored)) = super::read_verdict(run)
        && stored.verdict == verdict.verdict
    {
        verdict.guarantees = stored.guarantees;
    }
}

/// The first releases blamed a slow host for all checks.
fn add_affected(verdict: &mut Judgement) {
    let names = Vec::from_iter(verdict.checks.iter().map(|check| check.name.clone()));
    if let Some(host) = verdict.checks.iter_mut().find(|check| check.name == host::NAME) {
        host.attachments.affected.get_or_insert(names);
    }
}

#[cfg(test)]
mod tests {
    use checker::analysis::Unknown;
    use serde_json::json;

    use super::*;

    #[test]
    fn slow_host_explains_all_checks_unless_it_names_some() {
        let is_due_to_host = |figures| {
            let checks = json!([
                { "name": "linearizable", "verdict": "unknown", "detail": "" },
                { "name": host::NAME, "verdict": "unknown", "detail": "", "figures": figures },
            ]);
            let stored =
                json!({ "verdict": "unknown", "checks": checks, "faults": [], "operations": {} });
            let verdict = upgrade(stored, Path::new("")).unwrap();
            Unknown::of(&verdict).unwrap().is_only_due_to_host()
        };
        assert!(is_due_to_host(json!({})));
        assert!(!is_due_to_host(json!({ "affected": ["recovery"] })));
    }
}
