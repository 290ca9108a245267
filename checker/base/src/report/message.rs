//! Reduces a message of a program to what it has in common with the same message in other runs.

use super::fingerprint::{BEFORE_DETAIL, MASK};

/// The words of a timestamp that have no digit.
const DATE_WORDS: [&str; 21] = [
    "Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun", "Jan", "Feb", "Mar", "Apr", "May", "Jun",
    "Jul", "Aug", "Sep", "Oct", "Nov", "Dec", "AM", "PM",
];

/// Masks numbers, dates and directories: `12:01 cannot open /data/a.log` becomes
/// `… cannot open …/a.log`. Quoted text stays, because structured logs quote their message.
pub fn masked(line: &str) -> String {
    let is_in_word = |it: char| it.is_alphanumeric() || "_.+/-".contains(it);
    let line = without_colours(line);
    let mut result = String::new();
    let mut rest = line.as_str();
    while let Some(start) = rest.find(is_in_word) {
        let (gap, from_word) = rest.split_at(start);
        let end = from_word.find(|it| !is_in_word(it)).unwrap_or(from_word.len());
        let (mut word, after) = from_word.split_at(end);
        result += gap;
        if let Some((_, file)) = word.rsplit_once('/') {
            push_mask(&mut result);
            result.push('/');
            word = file;
        }
        if word.contains(|it: char| it.is_ascii_digit()) || DATE_WORDS.contains(&word) {
            push_mask(&mut result);
        } else {
            result += word;
        }
        rest = after;
    }
    result + rest
}

/// Removes the escape sequences with which programs colour their logs.
pub fn without_colours(line: &str) -> String {
    let mut parts = line.split("\x1b[");
    let mut result = parts.next().unwrap_or_default().to_string();
    for part in parts {
        let after_numbers = part.trim_start_matches(|it: char| it.is_ascii_digit() || it == ';');
        match after_numbers.strip_prefix('m') {
            Some(text) => result += text,
            None => result += &format!("\x1b[{part}"),
        }
    }
    result
}

/// Removes what would be syntax in a list of known failures.
pub fn for_known_line(text: &str) -> String {
    let text = text.replace(['"', '\'', '`', '#'], "");
    let words = text.split_whitespace().filter(|word| *word != BEFORE_DETAIL.trim());
    Vec::from_iter(words).join(" ")
}

/// Adds a mask. Neighbours share one, because the number of fields in a date may vary.
fn push_mask(text: &mut String) {
    let before_separators =
        text.trim_end_matches(|it: char| it.is_whitespace() || ":,/".contains(it));
    if before_separators.ends_with(MASK) {
        text.truncate(before_separators.len());
    } else {
        *text += MASK;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_dates_directories_and_colours_are_masked() {
        for (line, expected) in [
            ("Jan  2 12:01:07 n1 cannot open /data/a.log", "…/a.log"),
            ("\x1b[33mWARN\x1b[0m term=7, peer 10.0.0.1:80", "WARN term=…, peer …"),
            ("the lease of n1 has not been released", "the lease of … has not been released"),
        ] {
            assert!(masked(line).ends_with(expected), "{}", masked(line));
        }
        assert_eq!(masked("Jan  2 12:01:07 full"), masked("2027-01-12T08:00:00Z full"));
    }
}
