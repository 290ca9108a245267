//! The watermark: the position up to which the log was synced, in a separate file.
//!
//! After a crash, the end of the log may be incomplete because its last write was never
//! acknowledged, or because the disk lost acknowledged entries. The watermark distinguishes the
//! two: every byte before it was durable. It is written after each sync of the log and before any
//! acknowledgement, so it never exceeds the durable log.
//!
//! ```text
//! magic 8 · sequence u64 · segment u64 · offset u64 · chain u32 · last_index u64 · term u64 ·
//! checksum u32      (a slot; little-endian)
//! ```
//!
//! Two slots of 512 bytes are written in turn, so that one is always intact. Single writes are not
//! synced, which would double the cost of each batch. So the watermark is exact after the death of
//! a process. After a power failure it may lag by about half a minute of unsynced pages. If then
//! every batch behind it is damaged as well, the damage counts as a torn write. The watermark is
//! synced whenever a segment or a snapshot is completed.

use std::path::PathBuf;

use serde::Serialize;

use super::directory::Directory;
use super::error::{Error, io, io_or_no_space};
use super::filesystem::DataFile;
use crate::id::{LogIndex, Term};

pub(super) const FILE_NAME: &str = "watermark";
const MAGIC: [u8; 8] = *b"FLTWMRK1";
/// The size of a sector, which disks write atomically.
const SLOT_BYTES: usize = 512;
/// The used part of a slot.
const CONTENT_BYTES: usize = 56;
const CHECKSUM_BYTES: usize = 4;

// The offsets of the fields of a slot.
const SEQUENCE_AT: usize = 8;
const SEGMENT_AT: usize = 16;
const OFFSET_AT: usize = 24;
const CHAIN_AT: usize = 32;
const LAST_INDEX_AT: usize = 36;
const TERM_AT: usize = 44;

/// A position in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Position {
    /// The number of the segment; 0 before the first one.
    pub segment: u64,
    /// The offset in the segment.
    pub offset: u64,
}

/// The durable log after a sync.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Watermark {
    /// The end of the last frame.
    pub position: Position,
    /// The checksum of that frame.
    pub chain: u32,
    /// The last index that may have been acknowledged: the end of the log, or more during a repair.
    pub last_index: LogIndex,
    /// The current term.
    pub term: Term,
}

/// The content of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Slots {
    /// The newest valid slot with its sequence number.
    pub(super) newest: Option<(u64, Watermark)>,
    /// The damaged slots.
    pub(super) damaged: Vec<DamagedSlot>,
}

/// A damaged slot of the watermark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct DamagedSlot {
    /// Its number: 1 or 2.
    pub slot: usize,
    /// Its offset in the file.
    pub offset: usize,
    /// The kind of damage.
    pub reason: &'static str,
}

/// Reads the file; `None` if it is missing.
pub(super) fn read(dir: &Directory) -> Result<Option<Slots>, Error> {
    let path = dir.path.join(FILE_NAME);
    let bytes = match dir.files.read(&path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(io("read", &path)(error)),
    };
    let mut slots = Slots::default();
    for (slot, offset) in [(1, 0), (2, SLOT_BYTES)] {
        let bytes = bytes.get(offset..offset + SLOT_BYTES).unwrap_or_default();
        match decode(bytes) {
            Ok(found) => slots.newest = slots.newest.max(Some(found)),
            Err(_) if is_unused(bytes) => {}
            Err(reason) => slots.damaged.push(DamagedSlot { slot, offset, reason }),
        }
    }
    Ok(Some(slots))
}

/// The second slot is zero until its first use.
fn is_unused(slot: &[u8]) -> bool {
    slot.len() == SLOT_BYTES && slot.iter().all(|byte| *byte == 0)
}

/// The file, open for writing.
#[derive(Debug)]
pub(super) struct WatermarkFile {
    file: Box<dyn DataFile>,
    path: PathBuf,
    /// The sequence number of the next slot.
    sequence: u64,
}

impl WatermarkFile {
    /// Creates the file in a new directory, before the first segment.
    pub(super) fn create(dir: &Directory) -> Result<Self, Error> {
        let path = dir.path.join(FILE_NAME);
        let mut slots = [0; 2 * SLOT_BYTES];
        slots[..CONTENT_BYTES].copy_from_slice(&encode(0, &Watermark::default()));
        let file = dir.create_file(&path, |file| file.write_all_at(&slots, 0))?;
        Ok(Self { file, path, sequence: 1 })
    }

    /// Opens a file whose newest slot has `sequence`.
    pub(super) fn open(dir: &Directory, sequence: u64) -> Result<Self, Error> {
        let path = dir.path.join(FILE_NAME);
        Ok(Self { file: dir.open_file(&path)?, path, sequence: sequence + 1 })
    }

    /// Writes the watermark. It survives the death of the process at once, and a power failure
    /// after the next [`Self::sync`]. The disk may be full where a file system copies what it
    /// overwrites; then the other slot still holds the previous watermark.
    pub(super) fn write(&mut self, watermark: &Watermark) -> Result<(), Error> {
        let at = self.sequence % 2 * SLOT_BYTES as u64;
        let slot = encode(self.sequence, watermark);
        self.file.write_all_at(&slot, at).map_err(io_or_no_space("write", &self.path))?;
        self.sequence += 1;
        Ok(())
    }

    pub(super) fn sync(&self) -> Result<(), Error> {
        self.file.sync_data().map_err(io("sync", &self.path))
    }
}

fn encode(sequence: u64, watermark: &Watermark) -> [u8; CONTENT_BYTES] {
    let Watermark { position, chain, last_index, term } = watermark;
    let mut bytes = Vec::with_capacity(CONTENT_BYTES);
    bytes.extend(MAGIC);
    bytes.extend(sequence.to_le_bytes());
    bytes.extend(position.segment.to_le_bytes());
    bytes.extend(position.offset.to_le_bytes());
    bytes.extend(chain.to_le_bytes());
    bytes.extend(last_index.0.to_le_bytes());
    bytes.extend(term.0.to_le_bytes());
    bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
    bytes.try_into().expect("the fields are 56 bytes")
}

/// Decodes the sequence number and the watermark of a slot.
fn decode(slot: &[u8]) -> Result<(u64, Watermark), &'static str> {
    let (content, rest) =
        slot.split_at_checked(CONTENT_BYTES - CHECKSUM_BYTES).ok_or("it is truncated")?;
    if !content.starts_with(&MAGIC) {
        return Err("it has no watermark header");
    }
    if crc32fast::hash(content).to_le_bytes() != rest[..CHECKSUM_BYTES] {
        return Err("its checksum does not match its content");
    }
    let u64_at = |at: usize| u64::from_le_bytes(*content[at..].first_chunk().expect("within 52"));
    let chain = u32::from_le_bytes(*content[CHAIN_AT..].first_chunk().expect("within 52"));
    let watermark = Watermark {
        position: Position { segment: u64_at(SEGMENT_AT), offset: u64_at(OFFSET_AT) },
        chain,
        last_index: LogIndex(u64_at(LAST_INDEX_AT)),
        term: Term(u64_at(TERM_AT)),
    };
    Ok((u64_at(SEQUENCE_AT), watermark))
}
