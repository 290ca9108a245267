//! Kinds of log lines. Two lines are of one kind if they differ only in numbers and addresses.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::LazyLock;

pub use checker_base::report::message::without_colours;
use regex::Regex;

use crate::output_file;

/// The file in which a campaign or a search keeps the kinds of its passing runs.
const PASSING: &str = "log-kinds.txt";
/// The comparison is given up at this many kinds. Only lines with random words get that far.
const PASSING_MAX: usize = 100_000;
/// An id of this many hexadecimal digits may happen to have only letters.
const HEX_DIGITS_MIN: usize = 4;
/// The constants of FNV-1a. Kinds are stored, so their hash must not change between builds.
const FNV_OFFSET_BASIS: u64 = 0xcbf2_9ce4_8422_2325;
const FNV_PRIME: u64 = 0x0100_0000_01b3;

/// Returns the kind of a line: a hash of those of its words that are not numbers.
pub fn kind(line: &str) -> u64 {
    // The path of a run in a campaign differs in words too.
    static RUN: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"/trials/[^/]+/[^/]+/").expect("valid"));
    let is_number = |word: &[u8]| {
        let is_hex = || word.len() >= HEX_DIGITS_MIN && word.iter().all(u8::is_ascii_hexdigit);
        word.iter().any(u8::is_ascii_digit) || is_hex()
    };
    let line = without_colours(line);
    let line = RUN.replace_all(&line, "/");
    let words = line.as_bytes().split(|it| it.is_ascii() && !it.is_ascii_alphanumeric());
    hash(words.filter(|word| !is_number(word)).flatten())
}

/// Hashes the subject of a line: its file, and the `names` that it mentions.
pub fn subject(file: &str, line: &str, names: &[&str]) -> u64 {
    let words = line.split(|it: char| !it.is_alphanumeric() && !matches!(it, '.' | '-'));
    hash(words.filter(|word| names.contains(word)).chain([file]).flat_map(str::as_bytes))
}

fn hash<'a>(bytes: impl Iterator<Item = &'a u8>) -> u64 {
    bytes.fold(FNV_OFFSET_BASIS, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(FNV_PRIME))
}

/// Returns the kinds that passing runs had, if this run belongs to a campaign or search with any.
pub fn of_passing_runs(run: &Path) -> Option<BTreeSet<u64>> {
    // Such a run is in `CAMPAIGN/trials/TRIAL/RUN`.
    let run = run.canonicalize().ok()?;
    let campaign = run.ancestors().nth(3)?;
    stored(campaign).filter(|kinds| kinds.len() < PASSING_MAX)
}

/// Adds the kinds of a run that passed to those of the campaign or search in `directory`.
pub fn add_passing_run(directory: &Path, run: &Path) -> io::Result<()> {
    let mut kinds = BTreeSet::new();
    for name in super::names(run) {
        kinds.extend(super::read(&run.join("logs").join(name))?.lines().map(kind));
    }
    add(directory, kinds)
}

/// Adds the kinds of another search.
pub fn merge(directory: &Path, other: &Path) -> io::Result<()> {
    stored(other).map_or(Ok(()), |kinds| add(directory, kinds))
}

fn add(directory: &Path, mut kinds: BTreeSet<u64>) -> io::Result<()> {
    let known = stored(directory);
    if known.as_ref().is_some_and(|known| known.len() >= PASSING_MAX || known.is_superset(&kinds)) {
        return Ok(());
    }
    kinds.extend(known.into_iter().flatten());
    let text = String::from_iter(kinds.iter().map(|kind| format!("{kind:016x}\n")));
    output_file::write_text(&directory.join(PASSING), &text)
}

fn stored(directory: &Path) -> Option<BTreeSet<u64>> {
    let text = super::read(&directory.join(PASSING)).ok()?;
    Some(text.lines().filter_map(|line| u64::from_str_radix(line, 16).ok()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_addresses_and_colours_make_no_new_kind() {
        for (one, other, are_alike) in [
            (
                "12:00:01.5Z dial 10.77.0.1:80 took 3ms",
                "12:00:02Z dial [fe80::1]:443 took 1.2s",
                true,
            ),
            ("server 4f2a is the leader", "server beef is the leader", true),
            ("\x1b[33mWARN\x1b[0m slow", "WARN slow", true),
            ("open /c/trials/a-1/kill-2/data", "open /c/trials/b-1/pause-2/data", true),
            ("\x1b[33mWARN\x1b[0m slow", "\x1b[31mERROR\x1b[0m slow", false),
            ("entering follower state", "entering leader state", false),
            ("выборы 1", "ошибка 1", false),
        ] {
            assert_eq!(kind(one) == kind(other), are_alike, "{one}, {other}");
        }
    }
}
