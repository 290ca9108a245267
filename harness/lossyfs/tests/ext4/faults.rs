//! A failed `fsync` and a full disk, on ext4 and in the model.

use std::path::PathBuf;

use lossyfs::{Access, AccessKind, Decision, DirectoryEntries, Faults};
use rustix::io::Errno;
use test_support::installed;

use crate::difference::describe;
use crate::machines::{Ext4, Outcome, run_model};
use crate::{ATTEMPTS, operations};

/// Operations, the errno of each, and the files after a power failure. `copy` saves what a program
/// reads.
const CASES: &[(&str, &str, &str)] = &[
    // The cache keeps the data, and the disk has a hole.
    (
        "o_sync b 4096; append b 4096; fail_fsync b; append b 4096; fsync b; copy b c",
        "[0, 0, 5, 0, 0, 0]",
        "b: 1x4096 0x4096 4x4096, c: 1x4096 2x4096 4x4096,",
    ),
    // Another fsync succeeds, and writes nothing.
    ("append b 4096; fail_fsync b; fsync b; copy b c", "[0, 5, 0, 0]", "b: 0x4096, c: 1x4096,"),
    (
        "statvfs; fill; statvfs; mkdir e; create b; write a 90000 9; fallocate d/a 99000",
        "[0, 0, 28, 28, 28, 28, 28]",
        "a: 255x10000",
    ),
    (
        "fallocate b 8192; ftruncate a 99000; fill; write b 0 9; write a 0 9; write a 90000 9; \
         fsync b",
        "[0, 0, 0, 0, 0, 28, 0]",
        "b: 4x9 0x8183,",
    ),
];

/// Injects the faults for which `operations.py` has left a file in this directory.
#[derive(Debug)]
pub(crate) struct Markers(pub(crate) PathBuf);

impl Faults for Markers {
    fn is_active(&self) -> bool {
        true
    }

    fn is_full(&self) -> bool {
        self.0.join("full").exists()
    }

    fn decide(&self, access: &Access) -> Decision {
        match access.kind {
            AccessKind::Sync if self.0.join("failing").exists() => Decision::Lose(Errno::IO),
            AccessKind::Allocate | AccessKind::Create if self.is_full() => {
                Decision::Fail(Errno::NOSPC)
            }
            _ => Decision::Proceed,
        }
    }
}

#[test]
fn failed_fsync_and_full_disk_have_the_same_effect_on_ext4_and_in_the_model() {
    let Some(ext4) = Ext4::new().filter(|_| installed("fstrim")) else { return };
    for (sequence, errors, files) in CASES {
        let operations = operations(sequence);
        let text = |outcome: Outcome| outcome.errors + &describe(&outcome.kept);
        let is_expected = |text: &str| text.starts_with(errors) && text.contains(files);
        let real = || text(ext4.run_with_faults(&operations));
        assert!((0..ATTEMPTS).any(|_| is_expected(&real())), "{sequence}: ext4 has {}", real());
        let model = text(run_model(DirectoryEntries::Ext4, &operations).0);
        assert!(is_expected(&model), "{sequence}: the model has {model}");
    }
}

/// Kernels differ. On Linux 6.18.44, the blocks of the failed write stay marked as unwritten, so
/// ext4 loses the second write too.
#[test]
fn write_to_the_page_of_a_failed_fsync_saves_at_least_itself_in_the_model() {
    let Some(ext4) = Ext4::new().filter(|_| installed("fstrim")) else { return };
    for (sequence, in_model, on_ext4) in [
        (
            "append b 4096; fail_fsync b; write b 0 4096; fsync b; copy b c",
            "b: 3x4096, c: 3x4096,",
            ["b: 3x4096, c: 3x4096,", "b: 0x4096, c: 3x4096,"],
        ),
        (
            "append b 5000; fail_fsync b; append b 9; fsync b",
            "b: 0x5000 3x9,",
            ["b: 0x4096 1x904 3x9,", "b: 0x5009,"],
        ),
    ] {
        let operations = operations(sequence);
        let has = |outcome: Outcome, expected: &[&str]| {
            let kept = describe(&outcome.kept);
            println!("{sequence}: {} {kept}", outcome.errors);
            outcome.errors.starts_with("[0, 5, 0, 0") && expected.iter().any(|it| kept.contains(it))
        };
        assert!((0..ATTEMPTS).any(|_| has(ext4.run_with_faults(&operations), &on_ext4)));
        assert!(has(run_model(DirectoryEntries::Ext4, &operations).0, &[in_model]));
    }
}
