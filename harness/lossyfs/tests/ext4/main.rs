//! Compares the model with the kernel: the same file operations and a power failure, on a lossy
//! disk and on ext4. Needs root, loop devices and `mkfs.ext4`.
//!
//! `FAULTLINE_CASES` sets the number of random sequences, and `--nocapture` shows the differences.

mod difference;
mod faults;
mod machines;

use std::collections::BTreeMap;

use lossyfs::DirectoryEntries;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;

use self::difference::{Difference, describe, difference};
use self::machines::{Ext4, run_model};

/// How often ext4 must differ. Any `sync` on the machine, or a lack of memory, makes it keep more.
const ATTEMPTS: usize = 4;

/// Operations of `operations.py`, and what survives them. In the beginning, `a` has 10,000 bytes of
/// 255 and `d/a` has 100 of 254. Step N writes bytes of value N.
const CASES: &[(&str, &str)] = &[
    // A new file that was never synced is empty, or not there.
    ("rewrite b 36; syncdir .", "a: 255x10000, b:, d:, d/a: 254x100"),
    ("rewrite b 36", "a: 255x10000, d:, d/a: 254x100"),
    // Truncate and close: the old content until the next commit, then the new one.
    ("rewrite a 50", "a: 255x10000, d:, d/a: 254x100"),
    ("rewrite a 50; syncdir .", "a: 1x50, d:, d/a: 254x100"),
    ("rewrite b 5; rewrite b 6; o_sync d/a 1", "a: 255x10000, b: 2x6, d:, d/a: 254x100 3x1"),
    ("rewrite a 50; write a 0 9; syncdir .", "a: 1x50, d:, d/a: 254x100"),
    ("ftruncate a 0; append a 50; syncdir .", "a:, d:, d/a: 254x100"),
    ("ftruncate a 0; close a; append a 50; close a; syncdir .", "a:, d:, d/a: 254x100"),
    ("ftruncate a 4096; append a 50; close a; syncdir .", "a: 255x4096, d:, d/a: 254x100"),
    // A rename writes a file out if it replaces another one, and needs new blocks.
    ("append b 50; rename b a; syncdir .", "a: 1x50, d:, d/a: 254x100"),
    ("append b 50; rename b c; syncdir .", "a: 255x10000, c:, d:, d/a: 254x100"),
    ("write d/a 0 9; rename d/a a; syncdir .", "a: 254x100, d:"),
    // A commit includes sizes.
    ("ftruncate d/a 9000; syncdir .", "a: 255x10000, d:, d/a: 254x100 0x8900"),
    ("fallocate b 9000; syncdir .", "a: 255x10000, b: 0x9000, d:, d/a: 254x100"),
    ("ftruncate d/a 50; append d/a 9000; syncdir .", "a: 255x10000, d:, d/a: 254x50 2x4046"),
    // And holes and exchanges. An exchange writes no file out.
    ("punch a 4096 4096; syncdir .", "a: 255x4096 0x4096 255x1808, d:, d/a: 254x100"),
    ("append b 4096; punch b 0 4096; syncdir .", "a: 255x10000, b: 0x4096, d:, d/a: 254x100"),
    ("append b 50; exchange b a; syncdir .", "a:, b: 255x10000, d:, d/a: 254x100"),
    // Which syncs commit.
    ("unlink d/a; append a 5000; sync_file_range a", "a: 255x10000, d:, d/a: 254x100"),
    ("unlink d/a; fsync a", "a: 255x10000, d:, d/a: 254x100"),
    ("unlink d/a; write a 0 9; fsync a", "a: 2x9 255x9991, d:"),
    ("unlink d/a; write a 0 9; fdatasync a", "a: 2x9 255x9991, d:, d/a: 254x100"),
    ("append a 5000; syncdir .; unlink d/a; fdatasync a", "a: 255x10000 1x5000, d:"),
    (
        "fallocate b 9000; fsync b; unlink d/a; write b 0 9; fdatasync b",
        "a: 255x10000, b: 4x9 0x8991, d:",
    ),
];

/// The differences that `harness/lossyfs/README.md` lists: operations, and `a` on ext4 and in the
/// model.
const DIFFERENCES: &[(&str, &str, &str)] = &[
    ("append a 50; syncdir .", "a: 255x10000 0x50,", "a: 255x10000,"),
    ("write a 0 9; o_sync a 1", "a: 255x10000 2x1,", "a: 1x9 255x9991 2x1,"),
    ("fallocate b 9; write b 0 9; rename b a; syncdir .", "a: 0x9,", "a: 2x9,"),
    // An image has no cache that a power failure empties. A device has.
    ("write a 0 9; sync_file_range a", "a: 1x9 255x9991,", "a: 255x10000,"),
];

#[test]
fn known_sequences_leave_the_same_files_on_ext4_and_in_the_model() {
    let Some(ext4) = Ext4::new() else { return };
    for (sequence, expected) in CASES {
        assert_survivors(&ext4, sequence, |kept| kept == *expected, |kept| kept == *expected);
    }
}

#[test]
fn model_differs_from_ext4_where_the_manual_says_so() {
    let Some(ext4) = Ext4::new() else { return };
    for (sequence, real, model) in DIFFERENCES {
        let starts_with = |start| move |kept: &str| kept.starts_with(start);
        assert_survivors(&ext4, sequence, starts_with(real), starts_with(model));
    }
}

#[test]
fn posix_keeps_nothing_without_a_sync_of_the_file_and_its_directory() {
    if Ext4::new().is_none() {
        return;
    }
    let sequence = "rewrite b 5; rewrite b 6; append c 7; rename c a; syncdir .; o_sync d/b 8";
    let (model, _) = run_model(DirectoryEntries::Posix, &operations(sequence));
    assert_eq!(describe(&model.kept), "a:, b:, d:, d/a: 254x100");
}

#[test]
fn model_loses_nothing_that_ext4_keeps_in_random_sequences() {
    let Some(ext4) = Ext4::new() else { return };
    let cases = std::env::var("FAULTLINE_CASES").map_or(20, |cases| cases.parse().unwrap());
    let sequences = vec(operation(), 3..20);
    let mut random = TestRunner::deterministic();
    let mut counts = BTreeMap::<Difference, usize>::new();
    for _ in 0..cases {
        let operations = sequences.new_tree(&mut random).unwrap().current();
        *counts.entry(compare(&ext4, &operations)).or_default() += 1;
    }
    println!("{cases} sequences: {counts:?}");
    assert_eq!(counts.get(&Difference::Loses), None, "{counts:?}");
    // A model that loses nothing at all would come this far.
    assert!(counts.get(&Difference::KeepsMore).unwrap_or(&0) * 4 <= cases, "{counts:?}");
}

fn assert_survivors(
    ext4: &Ext4,
    sequence: &str,
    on_ext4: impl Fn(&str) -> bool,
    in_model: impl Fn(&str) -> bool,
) {
    let operations = operations(sequence);
    let real = || describe(&ext4.run(&operations).kept);
    assert!((0..ATTEMPTS).any(|_| on_ext4(&real())), "{sequence}: ext4 has {}", real());
    let model = describe(&run_model(DirectoryEntries::Ext4, &operations).0.kept);
    assert!(in_model(&model), "{sequence}: the model has {model}");
}

fn operations(sequence: &str) -> Vec<String> {
    sequence.split("; ").map(String::from).collect()
}

/// Returns the smallest difference in several attempts, and prints it.
fn compare(ext4: &Ext4, operations: &[String]) -> Difference {
    let (model, seen) = run_model(DirectoryEntries::Ext4, operations);
    let mut attempts = Vec::new();
    for _ in 0..ATTEMPTS {
        let real = ext4.run(operations);
        assert_eq!(model.errors, real.errors, "{operations:?}");
        match difference(&model.kept, &real.kept, &seen) {
            harmless @ (Difference::None | Difference::ZerosAtTheEnd) => return harmless,
            found => attempts.push((found, describe(&real.kept))),
        }
    }
    let (found, real) = attempts.into_iter().min().unwrap();
    let operations = operations.join("; ");
    let model = describe(&model.kept);
    println!("{found:?}: {operations}\n  model {model}\n  ext4  {real}");
    found
}

/// An operation of `operations.py`. Some fail, such as those on files that are not there.
fn operation() -> impl Strategy<Value = String> {
    let file = || select(&["a", "a", "a", "b", "b", "d/a", "d/a", "e/a"]);
    let length = || prop_oneof![1..200, Just(4_096), 1..9_000];
    let offset = || prop_oneof![Just(0), 0..200, Just(4_096), 0..12_000];
    let on_file = |names: &'static [&str]| {
        (select(names), file()).prop_map(|(name, file)| format!("{name} {file}"))
    };
    let with_length = |names: &'static [&str]| {
        (on_file(names), length()).prop_map(|(start, length)| format!("{start} {length}"))
    };
    prop_oneof![
        8 => with_length(&["append", "append", "rewrite"]),
        3 => with_length(&["o_sync", "o_dsync", "fallocate", "fallocate", "reserve"]),
        4 => (on_file(&["write", "write", "write", "mmap", "msync", "punch"]), offset(), length())
            .prop_map(|(start, offset, length)| format!("{start} {offset} {length}")),
        3 => (file(), offset()).prop_map(|(file, size)| format!("ftruncate {file} {size}")),
        4 => on_file(&["create", "close", "close", "unlink", "chmod"]),
        3 => (on_file(&["rename", "rename", "link", "exchange"]), file())
            .prop_map(|(start, to)| format!("{start} {to}")),
        4 => on_file(&["fsync", "fdatasync"]),
        3 => select(&["syncdir .", "syncdir d", "mkdir e", "mkdir e", "rmdir e", "rename d e"])
            .prop_map(String::from),
    ]
}
