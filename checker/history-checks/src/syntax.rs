//! What a model reads in a history, beyond the names of its operations.

use checker_base::history::{Completion, History, Recorded, Values};
use checker_base::options::Options;

/// How a model reads the lines of a history.
pub struct Syntax {
    /// The [fields](History::field) that it reads. A warning names all others.
    pub fields: &'static [&'static str],
    /// The options that it uses. A warning names all others.
    pub options: &'static [&'static str],
    /// Rejects a history that it cannot read, with line, cause and remedy. The operations have the
    /// model's own names.
    pub validate: fn(&History, &Options) -> Result<(), String>,
    /// Converts the input and the output of an operation on one line, which did not fail, to the
    /// completion that two lines would have. It gets the model's own name of the operation.
    pub complete: fn(&mut Values, &str, Recorded) -> Completion,
}
