//! Registers whose versions no read orders: an order is found, or a contradiction is explained.

use std::time::Duration;

use checker::certificate::{Claim, Proof, verify};
use checker::models::Model::RwRegister;
use checker::transactions::{Consistency, Findings, check};
use checker::verdict::Verdict;

use super::support::{findings, history};

/// Two blind writers have ended. Then transactions read 11, 12 and 11.
const FINAL_READS_DISAGREE: &[&str] = &[
    r#"0 invoke [["w", 1, 11]]"#,
    r#"1 invoke [["w", 1, 12]]"#,
    r#"0 ok [["w", 1, 11]]"#,
    r#"1 ok [["w", 1, 12]]"#,
    r#"2 invoke [["r", 1, null]]"#,
    r#"2 ok [["r", 1, 11]]"#,
    r#"3 invoke [["r", 1, null]]"#,
    r#"3 ok [["r", 1, 12]]"#,
    r#"2 invoke [["r", 1, null]]"#,
    r#"2 ok [["r", 1, 11]]"#,
];

/// Checks a history, and verifies the proof of the verdict.
fn checked(lines: &[&str], consistency: &str, verdict: Verdict) -> Findings {
    let history = history(lines);
    let found = findings(&history, RwRegister, consistency.parse().unwrap());
    assert_eq!(found.report.verdict, verdict, "{:#?}", found.report);
    let claim = Claim { model: RwRegister, consistency, verdict };
    assert_eq!(verify(&history, claim, &found.proofs).err(), None, "{:?}", found.proofs);
    found
}

#[test]
fn reads_that_fit_neither_order_of_two_blind_writes_are_explained() {
    let found = checked(FINAL_READS_DISAGREE, "strict-serializable", Verdict::Invalid);
    let violation = &found.report.violations[0];
    assert_eq!(
        violation.summary,
        "G-nonadjacent-item-realtime: no order of snapshots explains the reads, given what was over before what began"
    );
    assert_eq!(
        violation.explanation,
        [
            r#"Let T1 = [["w",1,11]] (line 1, process 0, from 0.000 s to 0.000 s)."#,
            r#"Let T2 = [["w",1,12]] (line 2, process 1, from 0.000 s to 0.000 s)."#,
            r#"Let T3 = [["r",1,11]] (line 5, process 2, from 0.000 s to 0.000 s)."#,
            r#"Let T4 = [["r",1,12]] (line 7, process 3, from 0.000 s to 0.000 s)."#,
            "If T1 wrote before T2, these contradict each other: T2 completed at 0.000 s, and T3 \
             began only at 0.000 s, and T3 read key 1 without 12, which T2 wrote.",
            "If T2 wrote before T1, these contradict each other: T1 completed at 0.000 s, and T4 \
             began only at 0.000 s, and T4 read key 1 without 11, which T1 wrote.",
            "Every order of these transactions has such a contradiction.",
        ]
    );
    checked(FINAL_READS_DISAGREE, "strong-snapshot-isolation", Verdict::Invalid);
    checked(FINAL_READS_DISAGREE, "serializable", Verdict::Valid);
}

#[test]
fn snapshot_isolation_is_proved_by_an_order_of_snapshots_and_commits() {
    let skew = [
        r#"0 invoke [["r", "x", null], ["w", "y", 1]]"#,
        r#"1 invoke [["r", "y", null], ["w", "x", 1]]"#,
        r#"0 ok [["r", "x", null], ["w", "y", 1]]"#,
        r#"1 ok [["r", "y", null], ["w", "x", 1]]"#,
    ];
    let found = checked(&skew, "strong-snapshot-isolation", Verdict::Valid);
    let Proof::Order(order) = &found.proofs[0].proof else { panic!("{:?}", found.proofs) };
    assert!(order.len() > 2, "{order:?}");
    checked(&skew, "serializable", Verdict::Invalid);
}

#[test]
fn search_that_reaches_its_limit_says_what_would_decide() {
    let history = history(FINAL_READS_DISAGREE);
    let limits = checker::analysis::Limits::default().with_time(Duration::ZERO);
    let found = check(&history, RwRegister, Consistency::StrictSerializable, &limits).unwrap();
    assert_eq!(found.report.verdict, Verdict::Unknown);
    let detail = &found.report.detail;
    assert!(detail.contains("a read of each key in the transactions that write it"), "{detail}");
}
