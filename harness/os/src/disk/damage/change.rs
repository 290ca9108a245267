//! Changes the content of one file.
//!
//! Many logs are allocated ahead, so the zeros at the end of a file are no content: a flipped bit
//! there would be harmless.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use faultline_base::random::Random;
use faultline_spec::workload::FileChange;
use serde::Serialize;

const PAGE_BYTES: u64 = 4096;
/// How much is read or copied at once.
const BLOCK_BYTES: u64 = 1 << 16;

/// Bytes that are no longer what they were.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Place {
    pub(super) offset: u64,
    pub(super) bytes: u64,
}

/// Executes a change, and returns where the content differs.
pub(super) fn apply(
    change: FileChange,
    file: &File,
    random: &mut Random,
) -> io::Result<Vec<Place>> {
    let written = written_bytes(file)?;
    if written == 0 {
        return Ok(Vec::new());
    }
    match change {
        FileChange::FlipBits(bits) => flip_bits(file, written, bits, random),
        FileChange::Truncate(bytes) => {
            let left = written.saturating_sub(bytes);
            file.set_len(left)?;
            Ok(vec![Place { offset: left, bytes: written - left }])
        }
        FileChange::ZeroPages(pages) => zero_pages(file, written, pages, random),
        FileChange::CopyRange(bytes) => {
            Ok(copy_range(file, written, bytes, random)?.into_iter().collect())
        }
    }
}

/// Replaces the content of a file by that of another. Returns None if it was the same.
pub(super) fn replace(file: &File, by: &File) -> io::Result<Option<Place>> {
    let before = file.metadata()?.len();
    let after = by.metadata()?.len();
    let mut differing: Option<(u64, u64)> = None;
    for at in (0..before.max(after)).step_by(BLOCK_BYTES as usize) {
        let old = read(file, at, BLOCK_BYTES)?;
        let new = read(by, at, BLOCK_BYTES)?;
        if old != new {
            let end = at + old.len().max(new.len()) as u64;
            differing = Some((differing.map_or(at, |(first, _)| first), end));
            file.write_all_at(&new, at)?;
        }
    }
    file.set_len(after)?;
    Ok(differing.map(|(offset, end)| Place { offset, bytes: end - offset }))
}

/// Returns the length of a file without the zeros at its end.
fn written_bytes(file: &File) -> io::Result<u64> {
    let mut end = file.metadata()?.len();
    while end > 0 {
        let from = end.saturating_sub(BLOCK_BYTES);
        let block = read(file, from, end - from)?;
        if let Some(last) = block.iter().rposition(|byte| *byte != 0) {
            return Ok(from + last as u64 + 1);
        }
        end = from;
    }
    Ok(0)
}

fn flip_bits(file: &File, written: u64, bits: u32, random: &mut Random) -> io::Result<Vec<Place>> {
    let mut places: Vec<Place> = Vec::new();
    for bit in choose_distinct(bits, written * 8, random) {
        let offset = bit / 8;
        let mut byte = [0];
        file.read_exact_at(&mut byte, offset)?;
        file.write_all_at(&[byte[0] ^ 1 << (bit % 8)], offset)?;
        if places.last().is_none_or(|last| last.offset != offset) {
            places.push(Place { offset, bytes: 1 });
        }
    }
    Ok(places)
}

fn zero_pages(
    file: &File,
    written: u64,
    pages: u32,
    random: &mut Random,
) -> io::Result<Vec<Place>> {
    let mut places = Vec::new();
    for page in choose_distinct(pages, written.div_ceil(PAGE_BYTES), random) {
        let offset = page * PAGE_BYTES;
        let content = read(file, offset, PAGE_BYTES.min(written - offset))?;
        if content.iter().any(|byte| *byte != 0) {
            file.write_all_at(&vec![0; content.len()], offset)?;
            places.push(Place { offset, bytes: content.len() as u64 });
        }
    }
    Ok(places)
}

fn copy_range(
    file: &File,
    written: u64,
    bytes: u64,
    random: &mut Random,
) -> io::Result<Option<Place>> {
    // At least one other place must be left to copy to.
    let bytes = bytes.min(written.div_ceil(2));
    let last = written - bytes;
    if last == 0 {
        return Ok(None);
    }
    let from = random.below(last + 1);
    // A shift of at least 1 makes the target differ from the source.
    let shift = 1 + random.below(last);
    let to = (from + shift) % (last + 1);
    let content = read(file, from, bytes)?;
    let before = read(file, to, bytes)?;
    file.write_all_at(&content, to)?;
    let has_changed = content != before;
    Ok(has_changed.then_some(Place { offset: to, bytes }))
}

/// Chooses `count` distinct numbers below `bound`, or all of them if there are fewer.
fn choose_distinct(count: u32, bound: u64, random: &mut Random) -> BTreeSet<u64> {
    let mut chosen = BTreeSet::new();
    while (chosen.len() as u64) < u64::from(count).min(bound) {
        chosen.insert(random.below(bound));
    }
    chosen
}

/// Reads so much from a file, or less at its end.
fn read(file: &File, mut at: u64, bytes: u64) -> io::Result<Vec<u8>> {
    let mut block = vec![0; bytes as usize];
    let mut filled = 0;
    while filled < block.len() {
        match file.read_at(&mut block[filled..], at)? {
            0 => break,
            count => {
                filled += count;
                at += count as u64;
            }
        }
    }
    block.truncate(filled);
    Ok(block)
}

#[cfg(test)]
mod tests {
    use faultline_base::random::stream;

    use super::*;

    /// Applies a change to 10,000 bytes before as many zeros. Returns both contents and the places.
    fn changed(change: FileChange, seed: u64) -> (Vec<u8>, Vec<u8>, Vec<Place>) {
        let path = tempfile::NamedTempFile::new().unwrap();
        let before: Vec<u8> = (0..10_000_u32).map(|at| (at % 251) as u8 + 1).collect();
        std::fs::write(path.path(), [before.clone(), vec![0; 10_000]].concat()).unwrap();
        let file = File::options().read(true).write(true).open(path.path()).unwrap();
        let places = apply(change, &file, &mut stream(seed, "damage")).unwrap();
        (before, std::fs::read(path.path()).unwrap(), places)
    }

    #[test]
    fn changes_are_where_they_are_reported_and_the_same_for_a_seed() {
        for seed in 0..20 {
            for change in [
                FileChange::FlipBits(5),
                FileChange::Truncate(100),
                FileChange::ZeroPages(2),
                FileChange::CopyRange(700),
            ] {
                let (before, after, places) = changed(change, seed);
                assert!(!places.is_empty(), "{change:?}");
                assert_eq!(after, changed(change, seed).1, "{change:?}");
                let description = |at: u64| {
                    places
                        .iter()
                        .any(|place| (place.offset..place.offset + place.bytes).contains(&at))
                };
                for (at, byte) in
                    before.iter().enumerate().filter(|(at, _)| !description(*at as u64))
                {
                    assert_eq!(after.get(at), Some(byte), "{change:?} at {at}");
                }
                assert!(places.iter().all(|place| place.offset + place.bytes <= 10_000));
            }
        }
    }

    #[test]
    fn amounts_are_those_of_the_fault() {
        let (before, after, _) = changed(FileChange::FlipBits(5), 1);
        let bits = before.iter().zip(&after).map(|(a, b)| (a ^ b).count_ones());
        assert_eq!(bits.sum::<u32>(), 5);
        assert_eq!(changed(FileChange::Truncate(100), 1).1.len(), 9_900, "zeros do not count");
        assert_eq!(changed(FileChange::Truncate(1 << 40), 1).1.len(), 0);
        let (_, after, places) = changed(FileChange::ZeroPages(9), 1);
        assert!(after.iter().all(|byte| *byte == 0) && places.len() == 3);
    }

    #[test]
    fn an_empty_file_cannot_be_damaged() {
        let file = tempfile::tempfile().unwrap();
        file.set_len(5_000).unwrap();
        let mut random = stream(1, "damage");
        for change in [FileChange::FlipBits(5), FileChange::Truncate(1), FileChange::CopyRange(1)] {
            assert_eq!(apply(change, &file, &mut random).unwrap(), []);
        }
    }
}
