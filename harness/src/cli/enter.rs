//! `faultline enter -- PROGRAM ARGUMENTS…`: moves into the container of a node, and becomes a
//! program of its image.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::err;
use faultline_os::container::{self, ENTER_FAILED};

/// Arguments of the entry.
#[derive(Debug, Args)]
pub(super) struct EnterArguments {
    /// The program and its arguments
    #[arg(last = true, required = true)]
    program: Vec<OsString>,
}

pub(super) fn enter(arguments: &EnterArguments) -> ExitCode {
    exec(&arguments.program, Stdio::inherit())
}

/// Becomes a program of the image, with this standard input.
pub(super) fn exec(words: &[OsString], input: Stdio) -> ExitCode {
    let [program, rest @ ..] = words else { return ExitCode::Usage };
    let mut command = Command::new(program);
    match container::enter(command.args(rest).stdin(input)) {
        Ok(()) => {
            let error = command.exec();
            err!("{ENTER_FAILED}cannot run `{}` of the image: {error}", program.to_string_lossy());
        }
        Err(error) => err!("{ENTER_FAILED}{error:#}"),
    }
    ExitCode::RunFailed
}
