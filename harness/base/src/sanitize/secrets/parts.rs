//! Recognises long parts of secrets. Programs cut and wrap what they print: pytest shows
//! `'MARKED012345...KED0123456789'`.

use std::collections::BTreeSet;

use super::MASK;
use super::pattern::base64_digits;

/// The length of a part. A shorter one is too often an ordinary word.
const BYTES: usize = 12;

pub(super) struct Parts {
    all: BTreeSet<[u8; BYTES]>,
    /// Which bytes occur in them. That rules out most of a text without a lookup.
    alphabet: [bool; 256],
}

impl Parts {
    pub(super) const NONE: Self = Self { all: BTreeSet::new(), alphabet: [false; 256] };

    /// Adds the parts of a value and of its Base64, except those that `configuration` shows anyway.
    pub(super) fn add(&mut self, value: &str, configuration: &str) {
        let public = BTreeSet::from_iter(configuration.as_bytes().array_windows::<BYTES>());
        let encoded = (0..3).map(|offset| base64_digits(value, offset));
        for form in encoded.chain([value.to_string()]) {
            for part in form.as_bytes().array_windows().filter(|part| !public.contains(part)) {
                self.all.insert(*part);
                part.iter().for_each(|byte| self.alphabet[usize::from(*byte)] = true);
            }
        }
    }

    /// Replaces each run of overlapping parts by one mask. Returns nothing if there is none.
    pub(super) fn masked(&self, bytes: &[u8]) -> Option<Vec<u8>> {
        if self.all.is_empty() {
            return None;
        }

        let mut masked = Vec::new();
        let mut copied = 0;
        let mut at = 0;
        while let Some(window) = bytes[at..].first_chunk::<BYTES>() {
            let foreign = window.iter().rposition(|byte| !self.alphabet[usize::from(*byte)]);
            if foreign.is_none() && self.all.contains(window) {
                if copied <= at {
                    masked.extend([&bytes[copied..at], MASK.as_bytes()].concat());
                }
                copied = at + BYTES;
            }
            at += foreign.unwrap_or(0) + 1;
        }
        if copied == 0 {
            return None;
        }
        Some([&masked, &bytes[copied..]].concat())
    }
}
