//! Divides the explanation of a violation into its steps and the output that it quotes.

use checker::analysis::Class;
use checker::report::Violation;

/// How a line of a command's output begins.
const QUOTE: &str = "> ";

/// Consecutive lines of an explanation.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Part<'a> {
    /// The sentence that introduces a log.
    Title(&'a str),
    /// Steps of a proof, with the number of the first.
    Steps(usize, &'a [String]),
    /// Lines of a log or of a command's output, such as a traceback.
    Output(Vec<&'a str>),
}

/// Returns the parts in order. A crash quotes a log after its first line.
pub(super) fn parts(violation: &Violation, class: Class) -> Vec<Part<'_>> {
    if let (Class::Crash, Some((title, log))) = (class, violation.explanation.split_first()) {
        return vec![Part::Title(title), Part::Output(log.iter().map(String::as_str).collect())];
    }
    let mut parts = Vec::new();
    let mut number = 1;
    for lines in violation.explanation.chunk_by(|a, b| a.starts_with(QUOTE) == b.starts_with(QUOTE))
    {
        match lines.iter().map(|line| line.strip_prefix(QUOTE)).collect() {
            Some(output) => parts.push(Part::Output(output)),
            None => {
                parts.push(Part::Steps(number, lines));
                number += lines.len();
            }
        }
    }
    parts
}
