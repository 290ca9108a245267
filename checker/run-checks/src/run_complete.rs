//! The run was recorded to its end. An incomplete history can prove a violation, but no pass.

use checker_base::history::{History, Outcome};
use checker_base::nemesis::{FaultLine, Note};
use checker_base::report::CheckReport;
use checker_base::text::counted;
use checker_base::verdict::Verdict;

/// Name of the check.
pub const NAME: &str = "run-complete";

/// Checks that the harness ended the history, and noted no problem of its own. `missing` names what
/// the run directory lacks.
pub fn check(history: &History, missing: Vec<String>) -> CheckReport {
    let unfinished = |missing: &str| {
        CheckReport::new(NAME, Verdict::Unknown, format!("the history is incomplete: {missing}"))
    };
    if history.is_interrupted() && history.cut_off().is_none() {
        let problem = Note::Problem.lines(history).find_map(|event| FaultLine::of(event).what());
        let problem = problem.map(|what| format!(": {what}")).unwrap_or_default();
        return CheckReport::new(
            NAME,
            Verdict::Unknown,
            format!("the run was interrupted{problem}"),
        );
    }
    if let Some(missing) = history.missing_end() {
        return unfinished(&missing);
    }
    if history.phase("end").is_none() {
        return unfinished("the harness did not finish it");
    }

    let noted = Note::Problem.lines(history).filter_map(|event| FaultLine::of(event).what());
    let mut problems: Vec<_> = noted.map(str::to_string).collect();
    // Clients finish their operations, so the recorder lost the completion.
    let open = history.views().filter(|operation| operation.outcome() == Outcome::Open).count();
    if open > 0 {
        problems.push(format!("{} without completion", counted(open, "operation")));
    }
    problems.extend(missing);
    if history.phase("drive").is_none() && problems.is_empty() {
        problems.push("no leader was elected, so no client began".to_string());
    }
    if problems.is_empty() {
        CheckReport::new(NAME, Verdict::Valid, "the run went through every phase")
    } else {
        CheckReport::new(NAME, Verdict::Unknown, problems.join("; "))
    }
}

/// Whether the clients never began, and the harness knows of no other reason than the election.
pub(crate) fn lacks_only_a_leader(history: &History) -> bool {
    history.phase("drive").is_none() && Note::Problem.lines(history).next().is_none()
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::nemesis;
    use checker_base::fixtures::{history as recorded, of_nemesis};

    use super::*;

    #[test]
    fn interrupted_run_is_unknown() {
        let phase = |value: &str| nemesis("phase", value);
        let check = |nemesis| check(&of_nemesis(nemesis), Vec::new()).verdict;
        let drive = phase(r#"{"phase":"drive"}"#);
        let end = phase(r#"{"phase":"end","interrupted":false}"#);
        assert_eq!(check(vec![drive.clone(), end.clone()]), Verdict::Valid);
        assert_eq!(check(vec![drive.clone()]), Verdict::Unknown);
        assert_eq!(check(vec![end.clone()]), Verdict::Unknown);
        let interrupted = phase(r#"{"phase":"end","interrupted":true}"#);
        assert_eq!(check(vec![drive.clone(), interrupted]), Verdict::Unknown);
        let problem = nemesis("problem", r#"{"what":"the link n1->n2 stayed silent"}"#);
        assert_eq!(check(vec![drive, problem, end]), Verdict::Unknown);
    }

    #[test]
    fn lost_completion_makes_a_run_incomplete() {
        let checked = |completion: &str| {
            let history = recorded(&[
                (0, r#"nemesis info phase {"phase":"drive"}"#),
                (1, "0 invoke read null"),
                (2, completion),
                (3, r#"nemesis info phase {"phase":"end","interrupted":false}"#),
            ]);
            check(&history, Vec::new())
        };
        assert_eq!(checked("0 info read null").verdict, Verdict::Valid);
        let lost = checked("1 invoke read null");
        assert_eq!(lost.verdict, Verdict::Unknown);
        assert!(lost.detail.contains("2 operations without completion"), "{}", lost.detail);
    }
}
