//! Writes to the standard streams of the process.
//!
//! A closed pipe (`| head`) or a full disk does not end a run, as it would with `println!`, which
//! panics. What could not be written is remembered, and [`exit_code`] reports it.
//!
//! Declared secrets are masked in all text.

mod spelling;

use std::fs::File;
use std::io::{ErrorKind, IsTerminal, Write};
use std::os::fd::AsFd;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{LazyLock, OnceLock};

pub use checker_base::text::counted;
use checker_base::verdict::ExitCode;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

pub use self::spelling::{nearest, suggest};
use crate::sanitize::{self, secrets};

/// Whether standard output failed in another way than by a closed pipe.
static OUTPUT_LOST: AtomicBool = AtomicBool::new(false);

/// Takes the place of standard error, once that has no reader.
static ERROR_LOG: OnceLock<File> = OnceLock::new();

/// Whether the output goes to a CI service that interprets some lines as commands.
static HAS_LOG_COMMANDS: LazyLock<bool> = LazyLock::new(|| {
    ["GITHUB_ACTIONS", "TF_BUILD", "TEAMCITY_VERSION"]
        .iter()
        .any(|it| std::env::var_os(it).is_some())
});

/// Where text is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Screen {
    /// The width in columns.
    pub width: u16,
    /// The height in lines, if it is a terminal.
    pub height: Option<u16>,
    pub colours: bool,
}

impl Screen {
    /// The width of text that goes to a file or a pipe.
    const DEFAULT_WIDTH: u16 = 120;
    /// The smallest width used. A narrower table would have one word in each line.
    const MIN_WIDTH: u16 = 40;

    /// Returns the screen behind a standard stream. Colours are for terminals only, and not wanted
    /// where `NO_COLOR` is set (no-color.org).
    pub fn of(stream: &(impl IsTerminal + AsFd)) -> Self {
        let size =
            if stream.is_terminal() { terminal_size::terminal_size_of(stream) } else { None };
        let width = size.map_or(Self::DEFAULT_WIDTH, |(width, _)| width.0).max(Self::MIN_WIDTH);
        let is_colour_disabled = std::env::var_os("NO_COLOR")
            .is_some_and(|value| !value.is_empty())
            || std::env::var_os("TERM").is_some_and(|terminal| terminal == "dumb");
        let colours = stream.is_terminal() && !is_colour_disabled;
        Self { width, height: size.map(|(_, height)| height.0), colours }
    }
}

/// Returns a progress line that updates in place, if standard error is a terminal.
pub fn progress_bar() -> Option<ProgressBar> {
    if !std::io::stderr().is_terminal() {
        return None;
    }
    let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr());
    let style = ProgressStyle::with_template("{spinner} {wide_msg}");
    bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()));
    Some(bar)
}

/// Writes a line to standard output.
#[macro_export]
macro_rules! out {
    ($($text:tt)*) => { $crate::console::write_output(&format!($($text)*)) };
}

/// Writes a message to standard error.
#[macro_export]
macro_rules! err {
    ($($text:tt)*) => { $crate::console::write_error(&format!($($text)*)) };
}

pub use crate::{err, out};

/// Writes text and a line end to standard output; see [`out`].
pub fn write_output(text: &str) {
    let text = without_commands(sanitize::output(&secrets::for_output(text)));
    note_loss(writeln!(std::io::stdout(), "{text}"));
}

/// Writes text and a line end to standard error; see [`err`].
pub fn write_error(text: &str) {
    let text = without_commands(sanitize::message(&secrets::for_output(text)));
    // There is nowhere left to report a failure.
    let _ = match ERROR_LOG.get() {
        Some(mut log) => writeln!(log, "{text}"),
        None => writeln!(std::io::stderr(), "{text}"),
    };
}

/// Writes all further messages of [`err`] to a new file. That stays locked until the process
/// exits, so a reader can wait for the last message.
pub fn log_errors_to(path: &Path) -> std::io::Result<()> {
    let log = File::create(path)?;
    // Not every file system has locks.
    let _ = log.try_lock();
    let _ = ERROR_LOG.set(log);
    Ok(())
}

/// Gives a command to GitHub Actions, which has been escaped for it.
pub fn write_workflow_command(command: &str) {
    let _ = writeln!(std::io::stderr(), "{}", secrets::for_output(command));
}

/// Escapes text that a CI service would execute as a command, if one reads the output.
fn without_commands(text: String) -> String {
    if *HAS_LOG_COMMANDS { sanitize::without_workflow_commands(&text) } else { text }
}

/// Records that standard output could not be written. A reader that has read enough is no loss.
pub fn note_loss(written: std::io::Result<()>) {
    if written.is_err_and(|error| error.kind() != ErrorKind::BrokenPipe) {
        OUTPUT_LOST.store(true, Ordering::Relaxed);
    }
}

/// Returns the exit code of a command: success becomes failure if its output was lost.
pub fn exit_code(code: ExitCode) -> ExitCode {
    note_loss(std::io::stdout().flush());
    if code == ExitCode::Valid && OUTPUT_LOST.load(Ordering::Relaxed) {
        err!("faultline: the output could not be written");
        return ExitCode::RunFailed;
    }
    code
}
