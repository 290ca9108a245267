//! `faultline intercept --operation OPERATION… -- PROGRAM ARGUMENTS…`: becomes a program whose file
//! operations the harness may disturb.
//!
//! Standard input is a socket. The harness gets the descriptor over it through which it responds
//! (`disk/calls/`), and the program its own standard input, if it has one.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::err;
use faultline_os::disk::{groups, hand_over, take_over};
use faultline_os::processes::OURSELVES;
use faultline_spec::workload::FileOperation;

/// Arguments of the interception.
#[derive(Debug, Args)]
pub(super) struct InterceptArguments {
    /// An operation to intercept; repeatable
    #[arg(long = "operation", value_parser = operation)]
    operations: Vec<FileOperation>,
    /// The program has a standard input, which comes over the socket
    #[arg(long)]
    input: bool,
    /// Also intercept every `open`
    #[arg(long)]
    opens: bool,
    /// The program and its arguments
    #[arg(last = true, required = true)]
    program: Vec<OsString>,
}

fn operation(name: &str) -> Result<FileOperation, String> {
    serde_json::from_value(name.into()).map_err(|error| error.to_string())
}

pub(super) fn intercept(arguments: InterceptArguments) -> ExitCode {
    let [program, rest @ ..] = arguments.program.as_slice() else { return ExitCode::Usage };
    let mut groups = groups(&arguments.operations);
    if arguments.opens {
        groups.push(seccomp::Group::Open);
    }
    let installed = seccomp::install(&groups);
    // Until the harness has the descriptor, nothing responds, so nothing may be opened or written.
    let handed_over = installed.and_then(|filter| hand_over(std::io::stdin(), &filter));
    if let Err(error) = handed_over {
        err!("faultline intercept: the system calls cannot be intercepted: {error}");
        return ExitCode::RunFailed;
    }

    let input = if arguments.input {
        take_over(std::io::stdin()).ok().flatten().map(Stdio::from)
    } else {
        None
    };
    let input = input.unwrap_or_else(Stdio::null);
    if program == OURSELVES
        && let Some(words) = rest.strip_prefix(&["enter".into(), "--".into()])
    {
        return super::enter::exec(words, input); // That saves an exec.
    }
    let error = Command::new(program).args(rest).stdin(input).exec();
    err!("faultline intercept: cannot run {}: {error}", program.to_string_lossy());
    ExitCode::RunFailed
}
