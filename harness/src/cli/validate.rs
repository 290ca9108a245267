//! `faultline validate FILE…`

use std::path::{Path, PathBuf};

use checker::verdict::ExitCode;
use clap::{Args, ValueEnum};
use faultline_base::console::{err, out};
use faultline_spec::objects::ObjectFile;
use faultline_spec::workload::Guarantee;
use faultline_spec::yaml::{self, Diagnostics, FileKind, Setting};
use faultline_systems::load;
use faultline_systems::system_file::file::SystemFile;

use super::named_files;
use super::{Exit, usage};

/// Arguments of a validation.
#[derive(Debug, Args)]
#[command(after_help = "Exit codes: 0 every file is valid, 2 some file is not")]
pub(super) struct ValidateArguments {
    /// Workloads, system files, campaigns or audits, as files, directories or patterns
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Override a value in every workload, such as clients.rate=500/s or faults.0.for=2s;
    /// repeatable
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = Setting::from_argument)]
    settings: Vec<Setting>,
}

pub(super) fn validate(arguments: &ValidateArguments) -> Exit {
    let files = load::find(&arguments.files, FileKind::value_variants()).map_err(usage)?;
    let mut code = ExitCode::Valid;
    for file in files {
        match read(&file, &arguments.settings) {
            Ok(warnings) => {
                out!("{}: valid", file.display());
                for warning in warnings {
                    err!("{}: {warning}", file.display());
                }
            }
            Err(diagnostics) => {
                err!("{diagnostics}");
                code = ExitCode::Usage;
            }
        }
    }
    Ok(code)
}

/// Reads a file of any kind. Returns the warnings about a workload.
fn read(file: &Path, settings: &[Setting]) -> Result<Vec<String>, Diagnostics> {
    let text = yaml::read(file, "file")?;
    match FileKind::of(&text) {
        Some(FileKind::Guarantee) => drop(Guarantee::parse(file, &text)?),
        Some(FileKind::System) => drop(SystemFile::load(file, None)?),
        Some(FileKind::Object) => drop(ObjectFile::load(file)?),
        Some(FileKind::Audit) => named_files::of_audit(file)?,
        Some(FileKind::Campaign) => named_files::of_campaign(file)?,
        Some(FileKind::Workload) | None => {
            let workload = load::load_with(file, settings, None)?;
            let weakness = workload
                .weakness()
                .map(|why| format!("this workload would detect few bugs: {why}"));
            let warnings = workload.omission().into_iter().map(|what| format!("warning: {what}"));
            return Ok(weakness.into_iter().chain(warnings).collect());
        }
    }
    Ok(Vec::new())
}
