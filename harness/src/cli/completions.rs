//! `faultline completions SHELL`

use checker::verdict::ExitCode;
use clap::{Args, CommandFactory};
use clap_complete::Shell;
use faultline_base::console::out;

/// Arguments of completions.
#[derive(Debug, Args)]
#[command(
    after_help = "For bash: faultline completions bash > ~/.local/share/bash-completion/completions/faultline"
)]
pub(super) struct CompletionsArguments {
    shell: Shell,
}

pub(super) fn completions(arguments: &CompletionsArguments) -> ExitCode {
    let mut script = Vec::new();
    clap_complete::generate(arguments.shell, &mut super::Cli::command(), "faultline", &mut script);
    out!("{}", String::from_utf8_lossy(&script).trim_end());
    ExitCode::Valid
}
