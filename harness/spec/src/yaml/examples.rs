//! Tables of the examples that errors show.

use glob::{MatchOptions, Pattern};

use super::spans::Segment;

/// The text of a table with a line `PLACE: VALUE` for each example, and comments after `#`.
///
/// A place is a path of keys without the indexes of lists, such as `node/stop`. In it, `*` stands
/// for any key, and `**` for any number of keys. The first line that matches counts.
pub struct Examples(pub &'static str);

impl Examples {
    /// Returns the last key of a path with its example.
    pub fn find(&self, path: &[Segment]) -> Option<String> {
        let keys: Vec<&str> = path.iter().filter_map(Segment::key).collect();
        let key = keys.last()?;
        let place = keys.join("/");
        let lines = self.0.lines().filter(|line| !line.starts_with('#'));
        let mut rows = lines.filter_map(|line| line.split_once(": "));
        let (_, value) = rows.find(|(pattern, _)| matches(pattern, &place))?;
        Some(format!("{key}: {value}"))
    }
}

fn matches(pattern: &str, place: &str) -> bool {
    let options = MatchOptions { require_literal_separator: true, ..MatchOptions::new() };
    Pattern::new(pattern).is_ok_and(|pattern| pattern.matches_with(place, options))
}
