//! Chooses the examples that errors in a system file show.

use faultline_spec::yaml::{Examples, Segment, Syntax};

const EXAMPLES: Examples = Examples(include_str!("examples.txt"));

/// Keys that belong below a kind of object. Directly under `clients`, each would be read as the
/// name of a custom object.
const BELOW_A_KIND: [&str; 7] = ["http", "stdio", "redis", "postgres", "mysql", "read", "write"];

/// The syntax of a system file.
pub(crate) struct SystemSyntax;

impl Syntax for SystemSyntax {
    fn example(&self, path: &[Segment]) -> Option<String> {
        if lacks_kind(path) { EXAMPLES.find(&path[..1]) } else { EXAMPLES.find(path) }
    }
}

/// Whether a path is within a client whose kind of object was left out.
fn lacks_kind(path: &[Segment]) -> bool {
    let [Segment::Key(section), Segment::Key(kind), ..] = path else { return false };
    section == "clients" && BELOW_A_KIND.contains(&kind.as_str())
}
