//! Recognises the crash messages of Python, Go, Java, Rust, C and Erlang in a log.

use std::sync::LazyLock;

use regex::Regex;

use super::panic_stack::is_frame;

/// How many words of a line distinguish it.
const WORDS_MAX: usize = 8;
/// After so many lines, a traceback counts as truncated.
const TRACEBACK_LINES_MAX: usize = 500;

/// The first line of a message. Neither `fatal` nor `crash` is among the words: healthy databases
/// log both after every kill. Java servers also log many exceptions that they have handled.
static FIRST_LINE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r#"(?x)(?-u:\b)(?:
          (?<python>Traceback\ \(most\ recent\ call\ last\):$)
        | Exception\ in\ thread\ ".*?"\ (?:[a-z0-9_]+\.)*(?<uncaught>[A-Za-z0-9_$]+)
        | (?<java>(?:NullPointer|[A-Za-z]*IndexOutOfBounds|ClassCast|ConcurrentModification)Exception
            | (?:Assertion|OutOfMemory|StackOverflow)Error)(?::|$|\ |")
        | (?<heading>panicked\ at\ [^\ ]+:$ | Reason\ for\ termination\ ==?$ | with\ exit\ value:$)
        | (?i-u:panic|panicked|fatal\ error|data\ race|stack\ overflow
            | segmentation\ fault|sigsegv|sigabrt|core\ dumped|assertion|double\ free
            | stack\ smashing|(?:address|thread|memory)sanitizer|throwing\ an\ instance
            | exception\ (?:exit|error|throw)|kernel\ pid\ terminated
            | unhandled\ exception|uncaught)(?-u:\b)
        )"#,
    )
});
/// Lines of Go's and Rust's stack traces, which repeat the words of their message.
static FRAME: LazyLock<Regex> = LazyLock::new(|| pattern(r"^(panic\(|\[signal |\s+(at |/|\d+: ))"));
static JAVA_FRAME: LazyLock<Regex> = LazyLock::new(|| pattern(r"^\s+at \S*?([^./]+\.[^.(]+)\("));
static GO_FRAME: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^(?:\S*/)?([\w%-]+\.\S+)\([^()]*\)$"));
/// The lines of a Go panic above the frame that caused it.
static GO_PREAMBLE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r"^($|\t|\[signal |goroutine \d|panic\(|runtime\.|log\.|go\.uber\.org/zap)")
});
/// A function in a stack of Go or Rust, with or without its arguments.
static CALLER: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r"^(?:\s*\d+: +(?:0x\S+ - )?)?(?:\S*/)?([\w<%-]+(?:\.|::)\S+?)(?:\([^()]*\)|::h\w{16})?$",
    )
});
/// The lines between a frame of a panic and the function that caused it.
static RUNTIME_FRAME: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r"^(\t|\s+at |panic\(|runtime\.|\s*\d+: .*\b((core|std|alloc)(::|\[)|rust_begin_))")
});
/// The hash of a crate, which changes with each build, or what stands for that of a function.
static HASH: LazyLock<Regex> = LazyLock::new(|| pattern(r"\[[0-9a-f]+\]|<unknown>$"));
static PYTHON_FRAME: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"File ".*", line \d+, in (\S+)"#));
/// A class has a module or mixed case, unlike the `INFO:` or `info:` of another thread.
static PYTHON_EXCEPTION: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^((?:[\w<>]+\.)+[A-Za-z_]\w*|[A-Z]\w*[a-z]\w*)(?:: |:?$)"));

/// A crash message, which may span several lines.
#[derive(Clone, Debug)]
pub struct CrashMessage {
    /// What distinguishes it from other crashes, and stays the same in other runs.
    pub signature: String,
    /// Its most informative line.
    pub text: String,
    /// What later lines may still add. None if the message is complete.
    awaits: Option<Awaited>,
}

/// What later lines add to a message.
#[derive(Clone, Debug)]
enum Awaited {
    /// The exception after the frames of a traceback, of which the last names this function.
    Exception { function: Option<String>, lines: usize },
    /// The method that threw a Java exception.
    Method,
    /// The function in which a goroutine panicked.
    Function,
    /// The first function of a stack that is not the runtime's.
    Caller,
    /// The line below a heading.
    Reason,
}

impl CrashMessage {
    /// Returns all messages of a log.
    pub fn all(log: &str) -> impl Iterator<Item = Self> {
        let mut lines = log.lines().map(str::trim_end).peekable();
        std::iter::from_fn(move || {
            let mut message = lines.find_map(Self::begin)?;
            while lines.next_if(|line| message.extend(line)).is_some() {}
            Some(message)
        })
    }

    /// Returns the message that begins with a line, if one does.
    pub fn begin(line: &str) -> Option<Self> {
        let found = FIRST_LINE.captures(line)?;
        if FRAME.is_match(line) {
            return None;
        }

        let text = &line[found.get(0)?.start()..];
        let class = found.name("uncaught").or_else(|| found.name("java"));
        let (signature, awaits) = match class {
            Some(class) => (class.as_str().into(), Some(Awaited::Method)),
            None if found.name("python").is_some() => {
                ("Traceback".into(), Some(Awaited::Exception { function: None, lines: 0 }))
            }
            None if line.starts_with("panic: ") => (first_words(text), Some(Awaited::Function)),
            None => (first_words(text), found.name("heading").map(|_| Awaited::Reason)),
        };
        Some(Self { signature, text: text.into(), awaits })
    }

    /// Returns the message that begins with that of a [`Failure`](super::Failure).
    pub fn of_failure(text: &str) -> Self {
        if is_frame(text) {
            let awaits = Some(Awaited::Caller);
            return Self { signature: "panic".into(), text: text.into(), awaits };
        }
        let single_line = Self { signature: first_words(text), text: text.into(), awaits: None };
        if text.ends_with("panicked (crashed).") {
            return Self { awaits: Some(Awaited::Reason), ..single_line };
        }
        Self::begin(text).unwrap_or(single_line)
    }

    /// Reads the next line, and returns whether it belongs to the message.
    pub fn extend(&mut self, line: &str) -> bool {
        // `take` completes the message, unless an arm sets `awaits` again.
        match self.awaits.take() {
            Some(Awaited::Exception { function, lines }) if lines < TRACEBACK_LINES_MAX => {
                if let (Some(function), Some(class)) = (&function, group(&PYTHON_EXCEPTION, line)) {
                    self.signature = format!("{class} in {function}");
                    self.text = line.into();
                } else {
                    let function = group(&PYTHON_FRAME, line).map(String::from).or(function);
                    self.awaits = Some(Awaited::Exception { function, lines: lines + 1 });
                }
            }
            Some(Awaited::Method) if let Some(method) = group(&JAVA_FRAME, line) => {
                self.signature += &format!(" in {method}");
            }
            Some(Awaited::Function) if GO_PREAMBLE.is_match(line) => {
                self.awaits = Some(Awaited::Function);
            }
            Some(Awaited::Function) if let Some(function) = group(&GO_FRAME, line) => {
                self.signature += &format!(" in {}", function.replace(['(', '*', ')'], ""));
            }
            Some(Awaited::Caller) if RUNTIME_FRAME.is_match(line) => {
                self.awaits = Some(Awaited::Caller);
            }
            Some(Awaited::Caller)
                if let Some(function) = group(&CALLER, &HASH.replace_all(line, "")) =>
            {
                self.signature += &format!(" in {}", function.replace(['(', '*', ')'], ""));
            }
            Some(Awaited::Reason) => {
                self.signature += &format!(" {}", first_words(line));
                self.text += &format!(" {}", line.trim());
            }
            _ => return false,
        }
        true
    }

    pub fn is_complete(&self) -> bool {
        self.awaits.is_none()
    }
}

/// Returns the first words of a line. Words with digits are skipped, because addresses and indexes
/// differ between runs.
fn first_words(line: &str) -> String {
    let words = line.split(|c: char| !c.is_alphanumeric() && c != '_');
    let words =
        words.filter(|word| !word.is_empty() && !word.contains(|c: char| c.is_ascii_digit()));
    words.take(WORDS_MAX).collect::<Vec<_>>().join(" ")
}

/// Returns what the first group of a pattern matches in a line.
fn group<'a>(pattern: &Regex, line: &'a str) -> Option<&'a str> {
    Some(pattern.captures(line)?.get(1)?.as_str())
}

fn pattern(source: &str) -> Regex {
    Regex::new(source).expect("the pattern is valid")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn signatures(log: &str) -> Vec<String> {
        CrashMessage::all(log).map(|message| message.signature).collect()
    }

    #[test]
    fn crash_of_each_language_has_one_signature_without_its_data() {
        for (log, expected) in [
            (
                "Traceback (most recent call last):\r\n  File \"a.py\", line 9, in run\n    step()\n\
                 INFO: tick\ninfo: tock\n\
                 File \"a.py\", line 3, in step\n    panic[key]\nKeyError: 'abc'",
                "KeyError in step",
            ),
            ("Traceback (most recent call last):\n  File \"a.py\", li", "Traceback"),
            (
                "panic: runtime error: index out of range [7]\n\ngoroutine 1 [running]:\n\
                 panic({0x4a, 0xc0})\n\t/go/src/runtime/panic.go:884 +0x212\n\
                 example.com/db/raft.(*Log).Get(0xc0, {0x1, 0x2})\n\t/db/log.go:7\nmain.main()",
                "panic runtime error index out of range in raft.Log.Get",
            ),
            (
                "Exception in thread \"pool-1\" java.lang.IllegalStateException: abc\n\
                 \tat org.db.Log.append(Log.java:7)",
                "IllegalStateException in Log.append",
            ),
            ("java.lang.NullPointerException\nINFO next", "NullPointerException"),
            (
                "thread 'main' (7) panicked at src/log.rs:2:5:\nassertion failed: next > last\n   \
                 2: core::panicking::panic",
                "panicked at src log rs assertion failed next last",
            ),
            ("db: log.c:7: append: Assertion `next > 0' failed.", "Assertion next failed"),
            (
                "==7==ERROR: AddressSanitizer: heap-use-after-free on address 0x60",
                "AddressSanitizer heap use after free on address",
            ),
            ("    exception error: bad argument", "exception error bad argument"),
            ("** Reason for termination ==\n** {badmatch,7}", "Reason for termination badmatch"),
        ] {
            assert_eq!(signatures(log), [expected]);
        }
    }

    #[test]
    fn lines_of_healthy_servers_are_no_crashes() {
        let log = "FATAL: starting up\ncrash recovery\njava.net.ConnectException: refused\n\
                   flags: -XX:+HeapDumpOnOutOfMemoryError -ea";
        assert_eq!(signatures(log), [""; 0]);
    }
}
