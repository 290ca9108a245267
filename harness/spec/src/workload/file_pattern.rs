//! Patterns of files within the data directory of a node.

use glob::{MatchOptions, Pattern, PatternError};

/// `*` and `?` stand for parts of a name, `**` for any directories.
const OPTIONS: MatchOptions = MatchOptions {
    case_sensitive: true,
    require_literal_separator: true,
    require_literal_leading_dot: false,
};

/// The shortest part of a UUID. One UUID in twenty has a part without a decimal digit.
const HEX_DIGITS_MIN: usize = 4;

/// Chooses files by their path within the data directory.
#[derive(Debug)]
pub struct FilePattern(Pattern);

impl FilePattern {
    pub fn new(written: &str) -> Result<Self, PatternError> {
        Pattern::new(written).map(Self)
    }

    /// Returns a pattern for a file and for those that differ only in numbers and identifiers:
    /// `wal/*.log` for `wal/000f3.log`.
    pub fn generalizing(path: &str) -> String {
        let is_word = |c: char| c.is_ascii_alphanumeric();
        let mut pattern = String::new();
        for part in path.split_inclusive(|c| !is_word(c)) {
            let (word, separator) = part.split_at(part.find(|c| !is_word(c)).unwrap_or(part.len()));
            pattern += if is_generated(word) { "*" } else { word };
            pattern += &Pattern::escape(separator);
        }
        pattern
    }

    /// Whether the pattern means a file.
    pub fn matches(&self, path: &str) -> bool {
        self.0.matches_with(path, OPTIONS)
    }

    /// Returns why a text is no pattern of files within a data directory, if so.
    pub fn problem(written: &str) -> Option<String> {
        if let Err(error) = Self::new(written) {
            return Some(format!("invalid glob pattern: {error}"));
        }
        let is_outside = written.split('/').any(|part| part == ".." || part.is_empty());
        if is_outside {
            let message = "must be a path within the data directory, such as `*.wal` or `wal/**`";
            return Some(message.to_string());
        }
        None
    }
}

/// Whether a word looks like a number or a random identifier, unlike `CURRENT` or `currentEpoch`.
fn is_generated(word: &str) -> bool {
    let count = |is: fn(&u8) -> bool| word.bytes().filter(is).count();
    let has_digit = count(u8::is_ascii_digit) > 0;
    let has_random_case = count(u8::is_ascii_uppercase) > 1 && count(u8::is_ascii_lowercase) > 0;
    let is_hex = word.len() >= HEX_DIGITS_MIN && count(u8::is_ascii_hexdigit) == word.len();
    has_digit || has_random_case || is_hex
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pattern_begins_in_the_data_directory() {
        let matches = |pattern, path| FilePattern::new(pattern).unwrap().matches(path);
        for (pattern, path) in [
            ("member/wal/*.wal", "member/wal/1.wal"),
            ("data/*.wal", "data/1.wal"),
            ("**/*.wal", "1.wal"),
            ("**", "member/.hidden"),
        ] {
            assert!(matches(pattern, path), "{pattern}, {path}");
        }
        assert!(!matches("*.wal", "member/1.wal") && !matches("data/*.wal", "1.wal"));
    }

    #[test]
    fn generalized_pattern_matches_its_file() {
        for (path, expected) in [
            ("wal/000f3-1.log", "wal/*-*.log"),
            ("snap/db.tmp", "snap/db.tmp"),
            ("tmp/f22240cc-becc-471f-85cf-4884d6499bc0/xl.meta", "tmp/*-*-*-*-*/xl.meta"),
            ("S-TNmRZkjk/CURRENT/currentEpoch", "S-*/CURRENT/currentEpoch"),
            ("é[x]*?/v2", "é[[]x[]][*][?]/*"),
        ] {
            assert_eq!(FilePattern::generalizing(path), expected);
            assert!(FilePattern::new(expected).unwrap().matches(path), "{path}");
        }
    }
}
