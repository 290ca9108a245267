//! Fingerprints, such as `linearizable: stale read`. The same bug has the same fingerprint in runs
//! of different seeds.

use std::collections::BTreeSet;

use crate::analysis::Judgement;

/// Returns the fingerprints of all violations, as the command line shows them.
pub fn fingerprints(judgement: &Judgement) -> BTreeSet<String> {
    judgement.fingerprints()
}
