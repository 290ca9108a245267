//! `faultline man DIR`

use std::path::PathBuf;

use checker::verdict::ExitCode;
use clap::{Args, CommandFactory};

/// Arguments of man pages.
#[derive(Debug, Args)]
pub(super) struct ManArguments {
    /// Output directory, such as ~/.local/share/man/man1
    #[arg(value_name = "DIR")]
    folder: PathBuf,
}

pub(super) fn man(arguments: &ManArguments) -> ExitCode {
    let folder = &arguments.folder;
    let written = std::fs::create_dir_all(folder)
        .and_then(|()| clap_mangen::generate_to(super::Cli::command(), folder));
    match written {
        Ok(()) => ExitCode::Valid,
        Err(error) => {
            let reason = format!("cannot write to {}: {error}", folder.display());
            super::fail(ExitCode::RunFailed, &reason)
        }
    }
}
