//! `faultline new --from-compose COMPOSE [FILE]`

use std::path::{Path, PathBuf};

use checker::verdict::ExitCode;
use faultline_base::console::{counted, err, out};
use faultline_base::sanitize;
use faultline_compose::Purpose;

use super::super::command::quoted;
use super::super::{Exit, usage};
use super::write;

pub(super) fn from_compose(compose: &[PathBuf], file: &Path) -> Exit {
    // `--system` distinguishes a file from a built-in system by its ending.
    if !file.extension().is_some_and(|ending| ending == "yaml" || ending == "yml") {
        return Err(usage(format!("{}: a system file ends with .yaml", file.display())));
    }
    let directory = file.parent().unwrap_or(file);
    let mut converted = faultline_compose::convert(compose, file, Purpose::Edit).map_err(usage)?;
    let workload = directory.join("faults.yaml");
    if converted.workload.is_some() && workload.exists() {
        converted.workload = None;
        err!("{} was kept; the test templates need `kind: commands`", workload.display());
    }
    write(file, &converted.text)?;
    if let Some(text) = &converted.workload {
        // Write both files or neither.
        write(&workload, text).inspect_err(|_| drop(std::fs::remove_file(file)))?;
    }
    converted.warnings.iter().for_each(|warning| err!("{}", sanitize::line(warning)));

    let workload = quoted(&workload);
    let todos = converted.todos as u64;
    let name = quoted(Path::new(file.file_name().unwrap_or_default()));
    if converted.workload.is_some() {
        out!("found test templates; {workload} written, which runs them");
    }
    out!("{} written; next, resolve its {}, then:", file.display(), counted(todos, "TODO comment"));
    out!("  faultline validate {}", quoted(file));
    if converted.workload.is_none() {
        let clock = if cfg!(target_arch = "x86_64") { ",clock" } else { "" };
        out!("  faultline new {workload} --system {name} --faults partition,kill{clock}");
    }
    out!("  faultline run {workload}");
    Ok(ExitCode::Valid)
}
