//! Finds the numbers that clients write in the files of any system, and records when they are
//! durable (`checker/run-checks/src/durable_copies.rs`).

use std::collections::HashSet;
use std::sync::{Arc, LazyLock};

use checker::run_checks::durable_copies::MARKED;
use faultline_base::recorder::{Line, Recorder};
use lossyfs::Follower;
use regex::bytes::Regex;
use serde_json::json;

/// Matches the high part that all marked numbers share, in five encodings: decimal text,
/// little-endian, big-endian, zigzag varint and plain varint.
static COMMON: LazyLock<Regex> = LazyLock::new(|| {
    let ways = r"(?-u)667430|\xB3\x3C\x00\x00|\x00\x00\x3C\xB3|\xFA\xAC\x1E|\xBD\x96\x0F";
    Regex::new(ways).expect("it is a regular expression")
});

/// The number of decimal digits.
const DIGITS: usize = 14;
/// The low bytes before or after those that all numbers have in common.
const LOW: usize = 4;

/// Returns the numbers of clients that these bytes contain.
fn numbers(bytes: &[u8]) -> Vec<u64> {
    let number = |found: regex::bytes::Match<'_>| {
        let start = found.start();
        let end = found.end();
        let before = || bytes.get(start.checked_sub(LOW)?..end);
        match found.as_bytes() {
            b"667430" => std::str::from_utf8(bytes.get(start..start + DIGITS)?).ok()?.parse().ok(),
            [0xB3, ..] => Some(u64::from_le_bytes(before()?.try_into().ok()?)),
            [0, ..] => Some(u64::from_be_bytes(bytes.get(start..end + LOW)?.try_into().ok()?)),
            // Zigzag encoding doubles a positive number.
            [0xFA, ..] => Some(varint(before()?)? / 2),
            _ => varint(before()?),
        }
    };
    let is_marked = |number: &u64| MARKED.contains(&(*number as i64));
    COMMON.find_iter(bytes).filter_map(number).filter(is_marked).collect()
}

/// Decodes a varint: seven bits a byte, the lowest first. All but the last byte have the upper bit.
fn varint(bytes: &[u8]) -> Option<u64> {
    let (last, others) = bytes.split_last()?;
    let is_varint = others.iter().all(|byte| byte & 0x80 != 0) && last & 0x80 == 0;
    let add = |number, byte: &u8| number << 7 | u64::from(byte & 0x7F);
    is_varint.then(|| bytes.iter().rev().fold(0, add))
}

/// Records when the numbers that clients write are durable on the disk of a node.
#[derive(Debug)]
pub struct DurableWrites {
    node: String,
    recorder: Arc<Recorder>,
    /// The numbers that have been recorded as durable.
    known: HashSet<u64>,
}

impl DurableWrites {
    pub fn new(node: &str, recorder: Arc<Recorder>) -> Self {
        let follower = Self { node: node.into(), recorder, known: HashSet::new() };
        follower.record("durable", &[]); // So the checker knows whose disk is followed.
        follower
    }

    fn record(&self, f: &str, numbers: &[u64]) {
        let line = Line::nemesis(f, json!(numbers));
        self.recorder.record(Line { node: Some(self.node.clone()), ..line });
    }
}

impl Follower for DurableWrites {
    fn find(&self, bytes: &[u8]) -> Vec<u64> {
        numbers(bytes)
    }

    fn durable(&mut self, mut found: Vec<u64>) {
        found.retain(|number| self.known.insert(*number));
        if !found.is_empty() {
            self.record("durable", &found);
        }
    }

    fn lost(&mut self, mut found: Vec<u64>) {
        found.sort_unstable();
        found.dedup();
        found.retain(|number| !self.known.contains(number));
        if !found.is_empty() {
            self.record("never-durable", &found);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NONE: [u64; 0] = [];

    #[test]
    fn number_is_found_however_a_system_writes_it() {
        for low in [0, 1, 127, 128, 255, 65_536, 99_999_999] {
            let number = MARKED.start as u64 + low;
            let written = [
                format!("{{\"k\":{number}}}").into_bytes(),
                [&[7, 7][..], &number.to_le_bytes(), &[9]].concat(),
                [&[7, 7][..], &number.to_be_bytes(), &[9]].concat(),
                postcard(number as i64),
                protobuf(number),
            ];
            for bytes in written {
                assert_eq!(numbers(&bytes), [number], "{bytes:x?}");
                assert_eq!(numbers(&bytes[..bytes.len() - 4]), NONE, "{bytes:x?}");
            }
        }
        assert_eq!(numbers(b"667430 and 66743 and 667430zzzzzzzz"), NONE);
    }

    /// As the log of the reference node has it.
    fn postcard(number: i64) -> Vec<u8> {
        protobuf((number << 1 ^ number >> 63) as u64)
    }

    fn protobuf(mut number: u64) -> Vec<u8> {
        let mut bytes = vec![];
        while number > 127 {
            bytes.push(number as u8 | 0x80);
            number >>= 7;
        }
        bytes.push(number as u8);
        bytes
    }
}
