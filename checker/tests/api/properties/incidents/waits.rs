//! Requests that stay open: when they are an outage, and when the harness only waits for them.

use checker::verdict::Verdict::{self, Invalid, Valid};
use serde_json::json;

use super::MS;
use super::script::Run;

fn with_progress(mut run: Run) -> Run {
    run.expect = json!({ "progress": { "within_ns": 2_000 * MS } });
    run
}

fn result(run: Run) -> (Verdict, bool) {
    let verdict = with_progress(run).check();
    let has_warning = verdict.warnings.iter().any(|it| it.kind.name() == "write-outage");
    (verdict.check("progress").unwrap().verdict, has_warning)
}

#[test]
fn open_request_to_the_leader_is_an_outage_unless_a_later_one_has_succeeded() {
    let waits_from = |time| result(Run::new().silent(5.0..9.0).waiting(time..9.0));
    assert_eq!([waits_from(5.0), waits_from(3.0)], [(Invalid, false), (Valid, false)]);
}

#[test]
fn rest_hides_no_hang_but_makes_none_of_an_overtaken_request() {
    let waits_from = |time| {
        let run = Run::new().note(5.1, "rest-started", "", json!({}));
        result(run.note(9.0, "rest-ended", "", json!({})).silent(5.0..9.0).waiting(time..9.0))
    };
    assert_eq!([waits_from(5.0), waits_from(3.0)], [(Invalid, false), (Valid, false)]);
}

#[test]
fn request_that_a_fault_may_have_lost_is_a_warning() {
    let run = Run::new().conditions(4.9, &["n1", "n2"]).conditions(5.1, &[]);
    assert_eq!(result(run.silent(5.0..9.0).waiting(5.0..9.0)), (Valid, true));
}

#[test]
fn last_request_of_a_system_that_has_recovered_is_no_outage() {
    let verdict = Run::new().silent(25.0..31.0).waiting(25.0..29.0).check();
    assert!(
        verdict.check("availability").unwrap().figures["longest_gap_ns"].as_u64() < Some(99 * MS)
    );
}

#[test]
fn test_command_may_run_for_longer_than_the_limit() {
    let run = Run::new().note(0.0, "suite", "", json!({})).silent(5.0..9.0).waiting(5.0..9.0);
    assert_eq!(result(run), (Valid, false));
}

#[test]
fn gap_that_a_slow_host_explains_hides_no_other_outage() {
    let mut run = Run::new().refusing("", "write", 2.0..13.0).silent(15.0..18.0);
    run = with_progress(run.waiting(15.0..18.0).loaded(0.1, 0.9));
    let verdict = run.check();
    assert!(verdict.check("progress").unwrap().is_exempt());
    assert!(verdict.warnings.iter().any(|it| it.is_outage() && !it.slow_host), "{verdict:?}");
}
