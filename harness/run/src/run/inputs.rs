//! Stores the files from which a run can be repeated.

use anyhow::Context;
use faultline_base::output_file;
use faultline_base::run_directory::{RunDirectory, RunInfo};
use faultline_spec::objects;
use faultline_spec::workload::Workload;
use faultline_systems::system_file::file::SystemFile;
use faultline_systems::system_file::{Secret, sealed};

/// Writes into the directory of a run what is needed to repeat it.
pub(super) fn keep_inputs(
    workload: &Workload,
    info: &RunInfo,
    directory: &RunDirectory,
) -> anyhow::Result<()> {
    directory.write_json("run.json", info)?;
    let copy = directory.file("workload.yaml");
    output_file::write_text(&copy, &workload.text)
        .with_context(|| format!("cannot write {}", copy.display()))?;
    if let Some(object) = &workload.workload.custom {
        let copy = directory.file(objects::COPY);
        std::fs::write(&copy, &object.text)
            .with_context(|| format!("cannot write {}", copy.display()))?;
    }
    sealed::store(Secret::all(&workload.system).iter(), directory.path());
    if let Some(system) = SystemFile::of(&workload.system) {
        let copy = directory.file("system.yaml");
        std::fs::write(&copy, &system.text)
            .and_then(|()| system.keep_companions(workload, directory.path()))
            .with_context(|| format!("cannot write {}", copy.display()))?;
    }
    Ok(())
}
