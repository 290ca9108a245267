//! `faultline man DIR`

use std::path::{Path, PathBuf};

use checker::verdict::ExitCode;
use clap::{Args, CommandFactory};
use faultline_base::output_file::has_mark;

use super::{Exit, run_failed};

/// Arguments of man pages.
#[derive(Debug, Args)]
pub(super) struct ManArguments {
    /// Output directory, such as ~/.local/share/man/man1
    #[arg(value_name = "DIR")]
    directory: PathBuf,
}

pub(super) fn man(arguments: &ManArguments) -> Exit {
    let directory = &arguments.directory;
    let mut files = directory.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    if let Some(file) = files.find(|file| is_page_of_user(file)) {
        return Err(run_failed(format!("{} is no generated page: remove it", file.display())));
    }
    std::fs::create_dir_all(directory)
        .and_then(|()| clap_mangen::generate_to(super::Cli::command(), directory))
        .map_err(|error| run_failed(format!("cannot write to {}: {error}", directory.display())))?;
    Ok(ExitCode::Valid)
}

/// Whether a file has a name that a page may get, and another content.
fn is_page_of_user(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with("faultline") && name.ends_with(".1") && !has_mark(file, "\n.TH faultline")
}
