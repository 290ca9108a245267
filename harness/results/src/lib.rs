//! Presents finished runs: reports, bundles for bug reports, the web interface and exports.

pub mod bundle;
pub mod export;
pub mod old_runs;
pub mod reference;
pub mod report;
pub mod serve;
