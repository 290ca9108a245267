//! Reads YAML files: workloads and system files. Every error has its line and column and, where
//! possible, the valid words and an example.

mod diagnostics;
mod draw;
mod examples;
mod explanation;
mod kind;
mod secret_setting;
mod setting;
mod spans;
mod syntax;
mod tree;
pub mod units;

use std::path::Path;

use faultline_base::bounded_file::read_text;
pub use faultline_base::console::{nearest, suggest};
use faultline_base::sanitize::secrets::has_declared;
pub use faultline_base::schema;
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use serde_path_to_error::Segment as PathSegment;

pub use self::diagnostics::{Diagnostic, Diagnostics};
pub(crate) use self::draw::DRAW;
pub use self::draw::{Drawn, allow_draws, words};
pub use self::examples::Examples;
use self::explanation::Rejection;
pub use self::kind::FileKind;
pub use self::secret_setting::conceal_command;
use self::secret_setting::{Secrets, conceal};
pub use self::setting::Setting;
pub(crate) use self::spans::Problem;
pub use self::spans::{Node, Place, Segment};
use self::syntax::Plain;
pub use self::syntax::Syntax;
pub(crate) use self::tree::{Branch, Tree, entry};
use crate::shipped;

/// The maximum size of a file. The copy in a run directory, which has the settings in it, is longer
/// than what people write.
const FILE_MIB_MAX: u64 = 16;

/// Reads the text of a file, from the program if it is a shipped one and not on disk. `what` names
/// it in the error.
pub fn read(path: &Path, what: &str) -> Result<String, Diagnostics> {
    if let Some(text) = shipped::text(path) {
        return Ok(text.into());
    }
    read_text(path, FILE_MIB_MAX).map_err(|error| {
        let message = format!("cannot read the {what}: {error}");
        Diagnostics::new(path, "", vec![Diagnostic { place: None, message }])
    })
}

/// Returns the JSON Schema of a type as a file writes it. Editors know draft 7.
pub fn schema_of<T: JsonSchema>() -> Value {
    let generator = SchemaSettings::draft07().for_deserialize().into_generator();
    let mut schema = generator.into_root_schema_for::<T>().to_value();
    forbid_null(&mut schema);
    schema
}

/// Removes `null` from a schema. A key without a value is an error, though serde takes it for a
/// missing key. An optional time that is missing is not `0s`, as its type would write it.
fn forbid_null(schema: &mut Value) {
    match schema {
        Value::Array(items) => {
            items.retain(|item| *item != "null" && *item != json!({ "type": "null" }));
            items.iter_mut().for_each(forbid_null);
        }
        Value::Object(fields) => {
            if fields.get("default").is_some_and(|default| default == "0s") {
                fields.remove("default");
            }
            fields.values_mut().for_each(forbid_null);
        }
        _ => {}
    }
}

/// Formats a value in a line, as a person would write it: `{ node: leader }`.
pub fn in_line(value: &Value) -> String {
    let joined = |parts: Vec<String>| parts.join(", ");
    match value {
        Value::Object(fields) => {
            let field = |(key, value): (&String, &Value)| format!("{key}: {}", in_line(value));
            format!("{{ {} }}", joined(fields.iter().map(field).collect()))
        }
        Value::Array(items) => format!("[{}]", joined(items.iter().map(in_line).collect())),
        scalar => {
            let document = serde_yaml::to_string(scalar).unwrap_or_default();
            let plain = document.trim_end_matches('\n').to_string();
            scalar.as_str().filter(|text| needs_quotes(text)).map_or(plain, double_quoted)
        }
    }
}

/// Whether a text that YAML writes well as a document would be misread within braces on one line.
fn needs_quotes(text: &str) -> bool {
    text.starts_with([':', '?']) || text.contains(|c| ",[]{}".contains(c) || needs_escape(c))
}

/// Whether YAML forbids a character, or takes it for the end of a line.
fn needs_escape(c: char) -> bool {
    c.is_control() || matches!(c, '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}

/// Quotes a text as JSON does, which escapes fewer characters than YAML needs.
fn double_quoted(text: &str) -> String {
    let escaped = |c| if needs_escape(c) { format!("\\u{:04x}", c as u32) } else { c.to_string() };
    Value::from(text).to_string().chars().map(escaped).collect()
}

/// Returns the comment at the beginning of a file, without the line for editors.
pub fn leading_comment(text: &str) -> String {
    let lines = text.lines().map_while(|line| line.strip_prefix('#')).map(str::trim);
    lines.filter(|line| !line.starts_with(EDITOR_MARK)).collect::<Vec<_>>().join(" ")
}

/// Begins the line that tells an editor the schema of a file.
const EDITOR_MARK: &str = "yaml-language-server:";

/// Parses the text of a file. Returns its value, and where everything stands. `path` is used in
/// messages.
pub fn parse<T: DeserializeOwned>(path: &Path, text: &str) -> Result<(T, Node), Diagnostics> {
    parse_as(&Plain, path, text)
}

/// Like [`parse`], for a kind of file with a syntax of its own. The value and the positions are
/// those of the long forms.
pub fn parse_as<T: DeserializeOwned>(
    syntax: &dyn Syntax,
    path: &Path,
    text: &str,
) -> Result<(T, Node), Diagnostics> {
    parse_and_edit(syntax, path, text, &[], 0, false).map(|parsed| (parsed.value, parsed.map))
}

/// A file that was parsed.
pub struct Parsed<T> {
    pub value: T,
    /// Where everything stands.
    pub map: Node,
    /// The text that has the settings and the drawn values in it. They cost the file its comments
    /// and its short forms.
    pub text: String,
    /// What the seed drew.
    pub drawn: Vec<Drawn>,
    /// The variables of the secrets that `value` has, and `text` only names.
    pub secrets: Vec<String>,
}

/// Parses the text of a file in which the command line sets some values, and the seed draws others.
/// Its value has the secrets of `--set`, so it must not be stored.
pub fn parse_with<T: DeserializeOwned>(
    syntax: &dyn Syntax,
    path: &Path,
    text: &str,
    settings: &[Setting],
    seed: u64,
) -> Result<Parsed<T>, Diagnostics> {
    parse_and_edit(syntax, path, text, settings, seed, true)
}

fn parse_and_edit<T: DeserializeOwned>(
    syntax: &dyn Syntax,
    path: &Path,
    text: &str,
    settings: &[Setting],
    seed: u64,
    is_workload: bool,
) -> Result<Parsed<T>, Diagnostics> {
    let failed = |(place, message)| Diagnostics {
        settings: settings.to_vec(),
        ..Diagnostics::new(path, text, vec![Diagnostic { place: Some(place), message }])
    };
    let malformed = |Problem { place, message }| failed((place, message));
    let mut map = Node::map(text).map_err(malformed)?;
    // Parse into a value first. Errors of the second step have no position of their own, and `map`
    // has a better one.
    let mut file: serde_yaml::Value = serde_yaml::from_str(text).map_err(|error| {
        let place = error.location().map(|at| Place::in_file(at.line(), at.column()));
        failed((place.unwrap_or(map.place), error.to_string()))
    })?;

    // Settings and draws see only long forms, because a draw depends on its path. The value of a
    // setting may have short forms too.
    syntax.expand(Tree::new(&mut file, &mut map)).map_err(malformed)?;
    for (index, setting) in settings.iter().enumerate() {
        setting.apply(syntax, index + 1, &mut file, &mut map).map_err(malformed)?;
        syntax.expand(Tree::new(&mut file, &mut map)).map_err(malformed)?;
    }
    let mut drawn = draw::draw(seed, &mut file, &mut map).map_err(malformed)?;
    let is_completed = syntax.complete(Tree::new(&mut file, &mut map)).map_err(malformed)?;
    if is_completed {
        // What was added may have draws too.
        drawn.extend(draw::draw(seed, &mut file, &mut map).map_err(malformed)?);
    }

    let mut has_secret = false;
    if is_workload {
        let has_concealed = conceal("", &mut file, Secrets::Declared);
        // Also if it is only in a comment, which the new text lacks.
        has_secret = has_concealed || has_declared(text);
    }
    let is_unchanged = settings.is_empty() && drawn.is_empty() && !has_secret && !is_completed;
    let text = if is_unchanged {
        text.to_string()
    } else {
        serde_yaml::to_string(&file).unwrap_or_default()
    };

    // Secrets are put back only now, so that the text to be stored has references in their place.
    let secrets = if is_workload { secret_setting::reveal(&mut file) } else { Vec::new() };
    let value = deserialise(syntax, file, &map).map_err(failed)?;
    Ok(Parsed { value, map, text, drawn, secrets })
}

/// How many numbers in quotes a file may have.
const QUOTED_MAX: usize = 100;

/// Reads a value from a file. A number in quotes is a number where one is wanted.
fn deserialise<T: DeserializeOwned>(
    syntax: &dyn Syntax,
    mut file: serde_yaml::Value,
    map: &Node,
) -> Result<T, (Place, String)> {
    // Only serde knows where a number is wanted. So unquote the value that it rejects, and retry.
    let mut quoted = 0;
    loop {
        let error = match serde_path_to_error::deserialize(&file) {
            Ok(value) => return Ok(value),
            Err(error) => error,
        };
        let path: Vec<_> = error.path().iter().filter_map(segment).collect();
        let message = error.inner().to_string();
        let may_be_quoted = message.starts_with("invalid type: string") && quoted < QUOTED_MAX;
        if !may_be_quoted || !unquote(&mut file, &path) {
            return Err(Rejection { syntax, map, path: &path }.explain(&message));
        }
        quoted += 1;
    }
}

/// Replaces a text that is a number by that number. Returns whether it was one.
fn unquote(file: &mut serde_yaml::Value, path: &[Segment]) -> bool {
    let value = path.iter().try_fold(file, |value, segment| match segment {
        Segment::Key(key) => value.get_mut(key),
        Segment::Index(index) => value.get_mut(index),
    });
    let Some(value) = value else { return false };
    let number = value.as_str().and_then(|text| text.trim().parse::<serde_yaml::Number>().ok());
    let Some(number) = number else { return false };
    *value = serde_yaml::Value::Number(number);
    true
}

fn segment(segment: &PathSegment) -> Option<Segment> {
    match segment {
        PathSegment::Seq { index } => Some(Segment::Index(*index)),
        PathSegment::Map { key } => Some(Segment::Key(key.clone())),
        PathSegment::Enum { .. } | PathSegment::Unknown => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `serde_yaml` would resolve this alias to 3.
    #[test]
    fn alias_of_a_redefined_anchor_is_refused() {
        let error = parse::<Value>(Path::new("w.yaml"), "[&a 1, &a 2, &b 3, *a]").unwrap_err();
        assert!(error.to_string().contains("YAML aliases are not supported"));
    }
}
