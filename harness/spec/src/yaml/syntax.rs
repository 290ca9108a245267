//! What the reader of YAML must know about a kind of file, beyond its types.

use serde_yaml::Value;

use super::spans::{Problem, Segment};
use super::tree::Tree;

/// The syntax of a kind of file. By default it has no short forms and no examples.
pub trait Syntax {
    /// Replaces every short form by its long form. Long forms stay as they are.
    fn expand(&self, _file: Tree<'_>) -> Result<(), Problem> {
        Ok(())
    }

    /// Adds what the file leaves out, after the command line has set its values. Returns whether
    /// the file has changed.
    fn complete(&self, _file: Tree<'_>) -> Result<bool, Problem> {
        Ok(false)
    }

    /// Returns what a short form leaves out on the path from a value in the long form to a key.
    fn omitted_key(&self, _value: &Value, _key: &str) -> Option<&'static str> {
        None
    }

    /// Returns the keys that only short forms have in the mapping at a path.
    fn short_keys(&self, _path: &[Segment]) -> &'static [&'static str] {
        &[]
    }

    /// Returns the last key of a path with a valid value, as in `tcp: { port: 8000 }`.
    fn example(&self, _path: &[Segment]) -> Option<String> {
        None
    }

    /// Returns the example for a path as the end of an error message, or else nothing.
    fn hint(&self, path: &[Segment]) -> String {
        self.example(path).map_or_else(String::new, |example| format!(" (example: `{example}`)"))
    }
}

/// The syntax of a file that its types describe completely.
pub(super) struct Plain;

impl Syntax for Plain {}
