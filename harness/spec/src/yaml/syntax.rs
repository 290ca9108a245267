//! What the reader of YAML must know about a kind of file, beyond its types.

use serde_yaml::Value;

use super::spans::Problem;
use super::tree::Tree;

/// The syntax of a kind of file. By default it has no short forms.
pub trait Syntax {
    /// Replaces every short form by its long form. Long forms stay as they are.
    fn expand(&self, _file: Tree<'_>) -> Result<(), Problem> {
        Ok(())
    }

    /// Returns what a short form leaves out on the path from a value in the long form to a key.
    fn omitted_key(&self, _value: &Value, _key: &str) -> Option<&'static str> {
        None
    }
}

/// The syntax of a file that its types describe completely.
pub(super) struct Plain;

impl Syntax for Plain {}
