//! A shortcut to the hidden subcommands, which start programs and probe the machine.
//!
//! Each run starts about ten of them, and each test command up to four. Building the parser of the
//! whole command line takes longer than all their work.

use std::ffi::OsString;

use checker::verdict::ExitCode;
use clap::{Args, Command};

use super::{enter, first_process, guard, intercept, keeper, sleep};

/// Runs such a subcommand, whose name is the first word. None if the words are anything else.
pub(super) fn run(words: &[OsString]) -> Option<ExitCode> {
    Some(match words.first()?.to_str()? {
        "keeper" if words.len() == 1 => keeper::keeper(),
        "guard" => guard::guard(parse(words)?),
        "intercept" => intercept::intercept(parse(words)?),
        "enter" => enter::enter(&parse(words)?),
        "first-process" => first_process::first_process(&parse(words)?),
        "sleep" => sleep::sleep(&parse(words)?).unwrap_or_else(|code| code),
        _ => return None,
    })
}

fn parse<T: Args>(words: &[OsString]) -> Option<T> {
    let found = T::augment_args(Command::new("faultline")).try_get_matches_from(words).ok()?;
    T::from_arg_matches(&found).ok()
}
