//! `faultline man DIR`

use std::path::PathBuf;

use checker::verdict::ExitCode;
use clap::{Args, CommandFactory};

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
    std::fs::create_dir_all(directory)
        .and_then(|()| clap_mangen::generate_to(super::Cli::command(), directory))
        .map_err(|error| run_failed(format!("cannot write to {}: {error}", directory.display())))?;
    Ok(ExitCode::Valid)
}
