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
  | \brust_begin_unwind\b | \bcore::panicking::
  | \bstd::panicking::(?:begin_panic|(?:rust_)?panic_with_hook)
";
/// What the runtimes of Go and Rust give as the reason, for a logger that prints no stack.
const PANIC_REASON: &str = r"(?x-u)
    \bassignment\ to\ entry\ in\ nil\ map | \binterface\ conversion:\ 
  | \b(?:send\ on|close\ of)\ closed\ channel
  | \bcalled\ `(?:Option|Result)::unwrap\(\)`\ on\ an?\ `
  | \bindex\ out\ of\ bounds:\ the\ len\ is | \battempt\ to\ [a-z]+\ with\ overflow
  | \binternal\ error:\ entered\ unreachable\ code
";
/// A function of Go's runtime. `panic.go` also has those that end a goroutine without a panic.
const RUNTIME_FUNCTION: &str = r"(?-u)\bruntime\.[A-Za-z]";
/// A line of a stack trace, or of its heading.
const STACK_LINE: &str = r"(?x-u)
    ^(?: $ | [\ \t] | goroutine\ [0-9] | created\ by\  | \[signal\  | stack\ backtrace:
       | [A-Za-z0-9_./*()%\[\]-]+ (?:\((?u:.*)\))? $ )
";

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
    /// The last message of a panic. Its text may have any number of lines before the stack.
    Message,
    /// The line above: an earlier frame, or one that the system file allows.
    LineAbove,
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
            std::mem::replace(&mut self.follows_runtime_function, is_runtime_function);
        if self.owner == Owner::LineAbove && !pattern!(STACK_LINE).is_match(line) {
            self.owner = Owner::Nothing;
        }
        if found.is_some() {
            self.owner = Owner::Message;
            return None;
        }

        let is_new = self.owner == Owner::Nothing && !is_allowed;
        let evidence = if let Some(reason) = pattern!(PANIC_REASON).find(line) {
            self.owner = Owner::Message;
            reason
        } else if let Some(frame) = pattern!(PANIC_FRAME).find(line)
            && !(is_file_of_function && frame.as_str().starts_with("runtime/"))
        {
            self.owner = Owner::LineAbove;
            frame
        } else {
            if is_allowed && self.owner == Owner::Nothing {
                self.owner = Owner::LineAbove;
            }
            return None;
        };
        let message = &line[evidence.start()..];
        is_new.then_some(Failure { what: A_PANIC, cause: EndCause::Panic, message })
    }
}

/// Whether the message of a panic is only a frame of its stack.
pub(super) fn is_frame(message: &str) -> bool {
    pattern!(PANIC_FRAME).find(message).is_some_and(|frame| frame.start() == 0)
}
