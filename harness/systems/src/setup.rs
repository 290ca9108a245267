//! What a system needs to know of its run.

use std::sync::Arc;

use faultline_base::recorder::Recorder;
use faultline_base::run_directory::RunDirectory;
use faultline_os::processes::Programs;
use faultline_os::spawner::Spawner;
use faultline_spec::workload::Workload;

use crate::Membership;

/// What a system needs to know of its run.
#[derive(Clone, Copy)]
pub struct Setup<'a> {
    pub workload: &'a Workload,
    pub seed: u64,
    /// The programs that the command line names.
    pub programs: &'a Programs,
    /// The planted bug, if any.
    pub plant: Option<&'a str>,
    pub directory: &'a RunDirectory,
    pub recorder: &'a Arc<Recorder>,
    pub spawner: &'a Spawner,
    pub membership: &'a Membership,
    /// Whether the data directories hold a prepared cluster.
    pub is_prepared: bool,
    /// Whether the doctor runs the steps of `setup`, so that it can show them.
    pub defers_setup: bool,
}
