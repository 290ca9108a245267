//! Reduces messages and stack traces to what stays the same in every run.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use checker::report::{self, BEFORE_CALLER};
use faultline_base::sanitize::shortened;
use regex::Regex;

use super::final_log::first_lines;

/// How many frames distinguish a crash, as in ClusterFuzz.
pub(super) const FRAMES_MAX: usize = 3;
/// A stack trace begins within so many lines of its message, or belongs to another one.
pub(super) const LINES_BEFORE_FRAMES_MAX: usize = 40;
/// Later words of a message are mostly data.
const WORDS_MAX: usize = 16;
const DETAIL_CHARS_MAX: usize = 400;
pub(super) const MASK: &str = "…";

/// Compiles a pattern at its first use. `^` and `$` match at each line.
macro_rules! pattern {
    ($source:expr) => {{
        static PATTERN: std::sync::LazyLock<regex::Regex> = std::sync::LazyLock::new(|| {
            regex::Regex::new(&format!("(?m){}", $source)).expect("the pattern is valid")
        });
        &PATTERN
    }};
}
pub(super) use pattern;

/// A compiled [`pattern`].
pub(super) type Pattern = &'static LazyLock<Regex>;

/// Masks the data in a message: quoted text, paths, and words with a digit.
pub(super) fn message(text: &str) -> String {
    // Quoted text becomes a digit, so that it is masked with the other data below.
    let text = pattern!(r#""[^"]*"|\B'[^']*'"#).replace_all(text, "0");
    // The name in `commit(8)` or `term=3` is no data.
    let text = pattern!(r"((?:^|\s)[A-Za-z_]+[(=])\S*[0-9/][^\s)]*").replace_all(&text, "${1}…");
    let is_data = |word: &str| word.contains(|it: char| it.is_ascii_digit() || it == '/');
    let words = text.split_whitespace().map(|word| if is_data(word) { MASK } else { word });
    let mut words = Vec::from_iter(words);
    words.dedup_by(|word, before| [*word, *before] == [MASK; 2]);
    source(&words.join(" "))
}

/// Masks the numbers in source code. Quotes and `#` would be syntax in a list of known failures.
pub(super) fn source(text: &str) -> String {
    let text = pattern!(r#"\bf["']|["'`#]"#).replace_all(text, "");
    let text = pattern!("0x[0-9a-fA-F]+|[0-9]+").replace_all(&text, MASK);
    Vec::from_iter(text.split_whitespace().take(WORDS_MAX)).join(" ")
}

/// The functions of a stack trace, the innermost first.
#[derive(Default)]
pub(super) struct Frames(Vec<Frame>);

struct Frame {
    /// Empty if the program has no symbol for it.
    name: String,
    /// Whether it is of the runtime, whose frames are the same for many bugs.
    is_runtime: bool,
}

impl Frame {
    fn is_own(&self) -> bool {
        !self.is_runtime && !self.name.is_empty()
    }
}

impl Frames {
    /// Reads the first stack trace of a report, if it has one. The groups of `frame` are the parts
    /// of a name. Other threads may have printed lines in between, so only an empty line ends it.
    pub(super) fn read(report: &str, frame: Pattern, runtime: Pattern) -> Option<Self> {
        frame.find(first_lines(report, LINES_BEFORE_FRAMES_MAX))?;

        // An empty line ends the trace only after the first frame of the program.
        let mut frames = Vec::new();
        let mut end_of_own = None;
        for found in frame.captures_iter(report) {
            let whole = found.get(0)?;
            if end_of_own.is_some_and(|end| report[end..whole.start()].contains("\n\n")) {
                break;
            }
            let parts = Vec::from_iter(found.iter().skip(1).flatten().map(|it| it.as_str()));
            let is_runtime = runtime.is_match(whole.as_str());
            let frame = Frame { name: function(&parts.join(":")), is_runtime };
            if end_of_own.is_some() || frame.is_own() {
                end_of_own = Some(whole.end());
            }
            frames.push(frame);
        }
        Some(Self(frames))
    }

    /// Whether it names a function of the program.
    pub(super) fn names_a_function(&self) -> bool {
        self.0.iter().any(Frame::is_own)
    }

    pub(super) fn reversed(mut self) -> Self {
        self.0.reverse();
        self
    }

    /// Drops the frames of a signal handler: those above the runtime's frame that called it. The
    /// runtime also called `main`, but no frame of the program follows that.
    pub(super) fn below_handler(mut self) -> Self {
        let caller = self.0.iter().position(|frame| frame.is_runtime);
        if let Some(caller) = caller.filter(|at| self.0[*at..].iter().any(Frame::is_own)) {
            self.0.drain(..caller);
        }
        self
    }

    /// Returns `WHAT in innermost < caller < its caller`.
    pub(super) fn signature(&self, what: &str) -> String {
        let own = self.0.iter().filter(|frame| frame.is_own());
        let mut names = Vec::from_iter(own.map(|frame| frame.name.as_str()));
        // Where memory runs out is chance. For the stack, the functions that recur are the cause.
        if pattern!("(?i)out.?of.?memory|^MemoryError").is_match(what) {
            names.clear();
        } else if pattern!("(?i)stack.?overflow|RecursionError|call stack size").is_match(what) {
            let recurs = |name: &&&str| names.iter().filter(|other| other == name).count() > 2;
            names = Vec::from_iter(BTreeSet::from_iter(names.iter().filter(recurs).copied()));
        }
        names.dedup();
        names.truncate(FRAMES_MAX);
        match names.join(BEFORE_CALLER) {
            frames if frames.is_empty() => what.into(),
            frames => format!("{what} in {frames}").trim_start().into(),
        }
    }
}

/// Returns the name of a function without arguments, and without the numbers that compilers add.
pub(super) fn function(name: &str) -> String {
    let noise = pattern!(r#"::h[0-9a-f]{16}$|\[[0-9a-f]{16}\]|\(\*|\([^*].*|[0-9'"`#)]"#);
    noise.replace_all(name, "").trim().into()
}

/// Returns the position in a file of Rust that a line names.
pub(super) fn rust_position(line: &str) -> Option<String> {
    let line = report::message::without_colours(line);
    short_position(pattern!(r"[\w./-]+\.rs(?::\d+)+").find(&line)?.as_str())
}

pub(super) fn short_position(position: &str) -> Option<String> {
    if !position.starts_with('/') {
        return Some(for_known_line(position));
    }
    // The beginning of an absolute path depends on where the program was built.
    let slash = position.rfind("/src/").or_else(|| position.rfind('/'))?;
    Some(for_known_line(&position[slash + 1..]))
}

/// Prepares a detail for a list of known failures.
pub(super) fn for_known_line(text: &str) -> String {
    shortened(&report::message::for_known_line(text), DETAIL_CHARS_MAX)
}
