//! Recognises a panic by what the runtime prints, whatever words the logger puts around it.
//!
//! For example, Echo logs `[PANIC RECOVER]`, and another framework logs `request failed`. Both then
//! print the stack, which has a frame of Go's `runtime/panic.go`. A stack below a message that
//! [`Failure`] knows belongs to that message, so a panic is found once, and can be allowed.

use checker::nemesis::EndCause;

use super::failure::{A_PANIC, Failure};
use super::signature::pattern;

/// A frame that is on the stack only during a panic.
const PANIC_FRAME: &str = r"(?x-u)
    \bruntime/panic\.go:[0-9]+ | \bgopanic\b
  | \brust_begin_unwind\b | \bcore(?:\[[0-9a-f]+\])?::panicking::
  | \bstd(?:\[[0-9a-f]+\])?::panicking::(?:begin_panic|(?:rust_)?panic_with_hook)
";
/// What the runtimes of Go and Rust give as the reason, for a logger that prints no stack.
const PANIC_REASON: &str = r"(?x-u)
    \bassignment\ to\ entry\ in\ nil\ map | \binterface\ conversion:\ 
  | \b(?:send\ on|close\ of)\ closed\ channel | \bclose\ of\ nil\ channel
  | \bcalled\ `(?:Option|Result)::unwrap\(\)`\ on\ an?\ `
  | \bindex\ out\ of\ bounds:\ the\ len\ is
  | \battempt\ to\ (?:[a-z]+ | shift\ left | shift\ right)\ with\ overflow
  | \battempt\ to\ (?:divide\ by | calculate\ the\ remainder\ with\ a\ divisor\ of)\ zero
  | \binternal\ error:\ entered\ unreachable\ code
";
/// A function of Go's runtime. `panic.go` also has those that end a goroutine without a panic.
const RUNTIME_FUNCTION: &str = r"(?-u)\bruntime\.[A-Za-z]";
/// A line of a stack trace, or its heading. Rust indents each frame and its position, which
/// therefore also show after the prefix of a logger.
const STACK_LINE: &str = r"(?x-u)
    ^[0-9\ /:.-]* goroutine\ [0-9]+\ \[
  | \ {2}[0-9]+:\  | \ {8}at\ 
  | ^(?: $ | [\ \t] | created\ by\  | \[signal\  | stack\ backtrace:
       | [A-Za-z0-9_./*()%\[\]-]+ (?:\((?u:.*)\))? $ )
";

/// How many lines of text may stand between the message of a panic and its stack. A panic without a
/// stack must not claim that of a later one.
const MESSAGE_LINES_MAX: usize = 8;

/// Follows the lines of one output of a process.
#[derive(Clone, Debug, Default)]
pub struct PanicStacks {
    owner: Owner,
    follows_runtime_function: bool,
}

/// What a stack would belong to, if the next line were one of its frames.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Owner {
    /// It would show a panic that no line has reported.
    #[default]
    Nothing,
    /// The message of a panic, which may go on for so many lines.
    Message { lines_left: usize },
    /// The line above: an earlier frame, or one that the system file allows.
    LineAbove,
}

impl Owner {
    const MESSAGE: Self = Self::Message { lines_left: MESSAGE_LINES_MAX };

    fn after(self, line: &str) -> Self {
        match self {
            Self::Nothing => Self::Nothing,
            _ if pattern!(STACK_LINE).is_match(line) => self,
            Self::Message { lines_left: 0 } | Self::LineAbove => Self::Nothing,
            Self::Message { lines_left } => Self::Message { lines_left: lines_left - 1 },
        }
    }
}

impl PanicStacks {
    /// Reads a line in which [`Failure::of`] has `found` something or nothing. Returns a panic that
    /// only this line shows.
    pub fn read<'a>(
        &mut self,
        line: &'a str,
        found: Option<Failure<'_>>,
        is_allowed: bool,
    ) -> Option<Failure<'a>> {
        let is_runtime_function = pattern!(RUNTIME_FUNCTION).is_match(line);
        let is_file_of_function =
            std::mem::replace(&mut self.follows_runtime_function, is_runtime_function)
                || is_runtime_function;
        self.owner = self.owner.after(line);
        if found.is_some_and(|failure| failure.what == A_PANIC) {
            self.owner = Owner::MESSAGE;
            return None;
        }

        let is_reported = found.is_some() || is_allowed;
        let is_unowned = self.owner == Owner::Nothing;
        if is_unowned && is_reported {
            self.owner = Owner::LineAbove;
        }
        let evidence = if let Some(reason) = pattern!(PANIC_REASON).find(line) {
            if is_unowned {
                self.owner = Owner::MESSAGE;
            }
            reason
        } else if let Some(frame) = pattern!(PANIC_FRAME).find(line)
            && !(is_file_of_function && frame.as_str().starts_with("runtime/"))
        {
            self.owner = Owner::LineAbove;
            frame
        } else {
            return None;
        };
        let is_new = is_unowned && !is_reported;
        let message = &line[evidence.start()..];
        is_new.then_some(Failure { what: A_PANIC, cause: EndCause::Panic, message })
    }
}

/// Whether the message of a panic is only a frame of its stack.
pub fn is_frame(message: &str) -> bool {
    pattern!(PANIC_FRAME).find(message).is_some_and(|frame| frame.start() == 0)
}
