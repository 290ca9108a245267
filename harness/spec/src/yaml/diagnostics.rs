//! Errors in a YAML file, with their positions and suggestions.

use std::fmt;
use std::path::{Path, PathBuf};

use faultline_base::sanitize;

use super::setting::Setting;
use super::spans::Place;

/// The maximum number of characters to show of a line of the file.
const SOURCE_CHARS_MAX: usize = 100;
/// How many characters to show before the error in a longer line.
const SOURCE_CHARS_BEFORE: usize = 60;

/// All errors in one file, and in what the command line sets in it.
#[derive(Clone, Debug)]
pub struct Diagnostics {
    pub path: PathBuf,
    pub text: String,
    pub settings: Vec<Setting>,
    pub problems: Vec<Diagnostic>,
}

impl Diagnostics {
    /// Returns the errors of a file in which the command line sets nothing.
    pub fn new(path: &Path, text: &str, problems: Vec<Diagnostic>) -> Self {
        Self { path: path.into(), text: text.into(), settings: Vec::new(), problems }
    }
}

/// One error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnostic {
    /// The position of the error; None if the file could not be read.
    pub place: Option<Place>,
    pub message: String,
}

impl fmt::Display for Diagnostics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = sanitize::line(&self.path.display());
        for (number, problem) in self.problems.iter().enumerate() {
            if number > 0 {
                writeln!(f)?;
            }
            let in_file = problem.place.filter(|place| place.setting.is_none());
            let cause = in_file.and_then(|place| lookalike(&self.text, place.line));
            let message = format!("{}{}", problem.message, cause.unwrap_or_default());
            let message = sanitize::line(&message);
            let Some(Place { setting, line, column }) = problem.place else {
                write!(f, "{path}: {message}")?;
                continue;
            };

            // Quote the line with the error, from the command line or from the file.
            let setting = setting.and_then(|number| self.settings.get(number - 1));
            let (margin, source) = match setting.map(Setting::flag) {
                Some((flag, text)) => {
                    write!(f, "{path}: {message}")?;
                    (flag.to_string(), text.lines().nth(line.saturating_sub(1)))
                }
                None => {
                    write!(f, "{path}:{line}:{column}: {message}")?;
                    (format!("{line} |"), self.text.lines().nth(line.saturating_sub(1)))
                }
            };
            if let Some(source) = source {
                // Mask secrets before the line is cut, because a partial secret is not recognised.
                let source = &sanitize::secrets::for_output(source);
                let (source, caret) = excerpt(source, column.saturating_sub(1));
                let below = match setting {
                    Some(_) => " ".repeat(margin.len()),
                    None => " ".repeat(margin.len() - 1) + "|",
                };
                write!(f, "\n  {margin} {source}\n  {below} {:caret$}^", "")?;
            }
        }
        Ok(())
    }
}

/// Names a character that looks like a blank and is none, on a line or on the one above it. Web
/// pages and word processors write them.
fn lookalike(text: &str, line: usize) -> Option<String> {
    let is_lookalike = |character: char| {
        let is_other_space = !character.is_ascii() && character.is_whitespace();
        let is_zero_width = matches!(character, '\u{200b}'..='\u{200d}' | '\u{2060}' | '\u{feff}');
        is_other_space || is_zero_width
    };
    [line, line.saturating_sub(1)].into_iter().find_map(|line| {
        let source = text.lines().nth(line.checked_sub(1)?)?;
        // Such a character is harmless in a comment.
        let code = source.split(" #").next().filter(|code| !code.trim_start().starts_with('#'))?;
        let (before, found) = code.chars().enumerate().find(|(_, found)| is_lookalike(*found))?;
        let name = if found == '\u{a0}' { "a no-break space, " } else { "" };
        Some(format!(
            "; line {line} has {name}U+{:04X}, in column {}, where a plain space is needed",
            u32::from(found),
            before + 1
        ))
    })
}

/// Returns the part of a line around an error, and where in it a caret marks the error. `before` is
/// the number of characters before the error.
fn excerpt(source: &str, before: usize) -> (String, usize) {
    let length = source.chars().count();
    let is_long = length > SOURCE_CHARS_MAX;
    let skipped = if is_long { before.saturating_sub(SOURCE_CHARS_BEFORE) } else { 0 };
    let shown = |from: usize, count: usize| -> String {
        let part: String = source.chars().skip(from).take(count).collect();
        // Escape sequences are longer than what they stand for.
        sanitize::line(&part).chars().take(SOURCE_CHARS_MAX).collect()
    };
    let start = if skipped > 0 { "…" } else { "" };
    let end = if length > skipped + SOURCE_CHARS_MAX { "…" } else { "" };
    let caret = start.chars().count() + shown(skipped, before - skipped).chars().count();
    (format!("{start}{}{end}", shown(skipped, SOURCE_CHARS_MAX)), caret)
}
