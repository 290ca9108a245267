//! The released functions for fingerprints, such as `linearizable: stale read`. The same bug has
//! the same fingerprint in runs of different seeds. Programs compare them, so the exit of a node
//! has the one that it always had, without the signature of its crash.

use std::collections::BTreeSet;

use checker_base::report::{Report, as_released};
use checker_base::verdict::Judgement;

/// Returns the fingerprints of all violations of a verdict.
pub fn fingerprints(judgement: &Judgement) -> BTreeSet<String> {
    in_order(judgement).collect()
}

/// Returns the fingerprint of the first violation of the first violated check. Reports group
/// failures by it. None if nothing was violated.
pub fn first_fingerprint(judgement: &Judgement) -> Option<String> {
    in_order(judgement).next()
}

fn in_order(judgement: &Judgement) -> impl Iterator<Item = String> {
    let all = judgement.checks.iter().flat_map(|check| Report::from(check.clone()).fingerprints());
    all.map(|fingerprint| as_released(&fingerprint).into())
}

#[cfg(test)]
mod tests {
    use checker_base::verdict::{CheckReport, Verdict};

    use super::*;

    #[test]
    fn a_violated_check_without_evidence_has_its_name_for_fingerprint() {
        let mut judgement = Judgement {
            verdict: Verdict::Invalid,
            checks: vec![
                CheckReport::new("linearizable", Verdict::Valid, ""),
                CheckReport::new("recovery", Verdict::Invalid, "never"),
            ],
            faults: vec![],
            operations: Default::default(),
            failures: vec![],
        };
        assert_eq!(first_fingerprint(&judgement).as_deref(), Some("recovery"));
        assert_eq!(fingerprints(&judgement), BTreeSet::from(["recovery".to_string()]));
        judgement.checks.pop();
        assert_eq!(first_fingerprint(&judgement), None);
    }
}
