//! The released functions for fingerprints, such as `linearizable: stale read`. The same bug has
//! the same fingerprint in runs of different seeds.

use std::collections::BTreeSet;

use crate::report::Report;
use crate::verdict::Judgement;

/// Returns the fingerprints of all violations of a judgement.
pub fn fingerprints(judgement: &Judgement) -> BTreeSet<String> {
    in_order(judgement).collect()
}

/// Returns the fingerprint of the first violation of the first violated check. Reports group
/// failures by it. None if nothing was violated.
pub fn first_fingerprint(judgement: &Judgement) -> Option<String> {
    in_order(judgement).next()
}

fn in_order(judgement: &Judgement) -> impl Iterator<Item = String> {
    judgement.checks.iter().flat_map(|check| Report::from(check.clone()).fingerprints())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verdict::{CheckReport, Verdict};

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
