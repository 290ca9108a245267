//! Damages the files of nodes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Errors, FaultSpec, certain, is_certain};
use crate::workload::units::{self, bytes_words};
use crate::workload::{FilePattern, Target};

/// The largest range that is copied.
const RANGE_BYTES_MAX: u64 = 64_000_000;
/// The largest number of bits or pages that are changed in a file.
const PLACES_MAX: u32 = 100_000;

/// File corruption: the nodes, the files and the kind of damage. Set exactly one kind.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FileDamage {
    /// The nodes to kill, and whose files to damage; default `minority`. A quorum system cannot be
    /// expected to survive the loss of more copies.
    #[serde(default = "FileDamage::default_node", skip_serializing_if = "is_minority")]
    pub node: Target,
    /// The files, by a glob pattern for their path within the data directory: `*` matches any part
    /// of a name, `**` for any directories. Symlinks are not followed. Set exactly one of
    /// `bitflip`, `truncate`, `zero_page`, `copy_range` and `restore` for them.
    pub files: String,
    /// The probability with which each of these files is damaged; default 100%.
    #[serde(default = "certain", with = "units::ShareText", skip_serializing_if = "is_certain")]
    pub share: f64,
    /// The maximum number of files to damage, chosen at random. Default all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// Flips this many bits in each file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) bitflip: Option<u32>,
    /// Truncates each file by this much, such as `100B`. Trailing zeros do not count, because logs
    /// are often preallocated.
    #[serde(default, with = "units::SomeBytesText", skip_serializing_if = "Option::is_none")]
    pub truncate: Option<u64>,
    /// Fills this many pages of 4096 bytes in each file with zeros.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) zero_page: Option<u32>,
    /// Copies this much of each file to another offset in it, as a misdirected write does.
    #[serde(default, with = "units::SomeBytesText", skip_serializing_if = "Option::is_none")]
    pub copy_range: Option<u64>,
    /// Restores an old copy of each file when the fault ends. The nodes keep running until then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<Restore>,
}

/// The copy to restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Restore {
    /// When the copy is taken: `before`.
    pub from: CopiedAt,
}

/// When a copy was taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum CopiedAt {
    /// When the fault began.
    Before,
}

/// What happens to a file while its node is down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileChange {
    /// This many bits are flipped.
    FlipBits(u32),
    /// Truncates by this many bytes.
    Truncate(u64),
    /// This many pages become zeros.
    ZeroPages(u32),
    /// This many bytes are copied to another place.
    CopyRange(u64),
}

fn is_minority(node: &Target) -> bool {
    *node == Target::Minority
}

impl FileDamage {
    fn default_node() -> Target {
        Target::Minority
    }

    /// Returns the changes that the fault asks for. It must be one, or `restore`.
    fn changes(&self) -> impl Iterator<Item = FileChange> {
        let Self { bitflip, truncate, zero_page, copy_range, .. } = self;
        let changes = [
            bitflip.map(FileChange::FlipBits),
            truncate.map(FileChange::Truncate),
            zero_page.map(FileChange::ZeroPages),
            copy_range.map(FileChange::CopyRange),
        ];
        changes.into_iter().flatten()
    }

    /// Returns what happens to the files, or None if an old copy is restored.
    pub fn change(&self) -> Option<FileChange> {
        self.changes().next()
    }

    /// Returns why the fault makes no sense, with the key that is wrong.
    fn first_error(&self) -> Option<(&'static str, String)> {
        let error = |key, message: &str| Some((key, message.to_string()));
        if self.changes().count() + usize::from(self.restore.is_some()) != 1 {
            let message = "expected exactly one of `bitflip`, `truncate`, `zero_page`, \
                           `copy_range`, `restore`";
            return error("", message);
        }
        if let Some(message) = FilePattern::problem(&self.files) {
            return Some(("files", message));
        }
        for (key, amount) in [
            ("count", self.count.map(u64::from)),
            ("bitflip", self.bitflip.map(u64::from)),
            ("truncate", self.truncate),
            ("zero_page", self.zero_page.map(u64::from)),
            ("copy_range", self.copy_range),
        ] {
            if amount == Some(0) {
                return error(key, "0 damages nothing");
            }
        }
        for (key, places) in [("bitflip", self.bitflip), ("zero_page", self.zero_page)] {
            if places.is_some_and(|places| places > PLACES_MAX) {
                return Some((key, format!("at most {PLACES_MAX} in each file")));
            }
        }
        if self.copy_range.is_some_and(|bytes| bytes > RANGE_BYTES_MAX) {
            return error("copy_range", "at most 64MB");
        }
        if self.share <= 0.0 {
            return error("share", "a probability of 0% damages nothing");
        }
        None
    }
}

impl FileChange {
    /// Describes the change in words: `8 bits flipped`.
    pub fn describe(self) -> String {
        match self {
            Self::FlipBits(1) => "1 bit flipped".into(),
            Self::FlipBits(bits) => format!("{bits} bits flipped"),
            Self::Truncate(bytes) => format!("{} cut off", bytes_words(bytes)),
            Self::ZeroPages(1) => "1 page zeroed".into(),
            Self::ZeroPages(pages) => format!("{pages} pages zeroed"),
            Self::CopyRange(bytes) => format!("{} copied elsewhere", bytes_words(bytes)),
        }
    }
}

impl FaultSpec for FileDamage {
    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        if let Some((key, message)) = self.first_error() {
            errors.add(key, message);
        }
    }
}
