//! The keys of a workload as the system sees them. An existing cluster still has the objects of
//! earlier runs, so each run has its own suffix.

use faultline_os::processes::sha256;

use crate::Setup;

/// Returns what the names of objects end in, if the cluster has those of earlier runs.
pub(crate) fn ending_of(setup: &Setup<'_>) -> Option<String> {
    if !setup.workload.system.is_existing_cluster() {
        return None;
    }
    // Names of runs are unique in their directory only.
    let run = format!("{} {}", setup.directory.path().display(), setup.recorder.epoch());
    Some(ending(&run))
}

/// Returns the keys of the workload as the system sees them.
pub(crate) fn names(setup: &Setup<'_>) -> Vec<String> {
    let ending = ending_of(setup).unwrap_or_default();
    setup.workload.workload.key_names().into_iter().map(|key| key + &ending).collect()
}

/// Derives the suffix from a text that identifies the run.
pub(crate) fn ending(run: &str) -> String {
    format!("_{}", &sha256(run.as_bytes())[..8])
}
