//! Segments: the files of the log, numbered from 1.
//!
//! ```text
//! magic 8 · version u32 · node u32 · segment u64 · first_index u64 · previous u32 · checksum u32
//! (little-endian, then frames, then zeros)
//! ```
//!
//! `first_index` is the index of the next entry, and `previous` the checksum of the last frame of
//! the segment before. The header is followed by copies of the hard state, the newest snapshot's
//! record and a repair's record, so that older segments can be deleted. A segment gets its name
//! when all that is durable, so a bad header is always damage.
//!
//! Space is allocated ahead, so that a sync need not write the file's size. The allocation doubles
//! with use, up to the size of a segment, so that short runs leave small directories. On a nearly
//! full disk only the needed space is allocated. The log ends where the zeros begin. Segments are
//! never reused.

use std::io::ErrorKind;
use std::path::PathBuf;

use super::directory::Directory;
use super::error::{Error, io, io_or_no_space, is_no_space};
use super::filesystem::DataFile;
use super::frame::{Record, encode_batch};
use super::structure::LogStructure;
use super::watermark::Position;
use crate::id::{LogIndex, NodeId};

pub(super) const EXTENSION: &str = "wal";
/// The offset of the first frame.
pub(super) const HEADER_BYTES: usize = 40;

// The offsets of the fields of the header.
const VERSION_AT: usize = 8;
const NODE_AT: usize = 12;
const SEGMENT_AT: usize = 16;
const FIRST_INDEX_AT: usize = 24;
const PREVIOUS_AT: usize = 32;
const CHECKSUM_AT: usize = 36;

const MAGIC: [u8; 8] = *b"FLTWAL\r\n";
const VERSION: u32 = 1;
/// The minimal allocation.
const ALLOCATED_BYTES_MIN: u64 = 64 << 10;

/// The header of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Header {
    pub(super) node: NodeId,
    pub(super) segment: u64,
    pub(super) first_index: LogIndex,
    /// The checksum of the last frame of the segment before.
    pub(super) previous: u32,
}

impl Header {
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(HEADER_BYTES);
        bytes.extend(MAGIC);
        bytes.extend(VERSION.to_le_bytes());
        bytes.extend(self.node.0.to_le_bytes());
        bytes.extend(self.segment.to_le_bytes());
        bytes.extend(self.first_index.0.to_le_bytes());
        bytes.extend(self.previous.to_le_bytes());
        bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
        bytes
    }

    /// Decodes the header at the start of a file.
    pub(super) fn decode(file: &[u8]) -> Result<Self, &'static str> {
        let header: &[u8; HEADER_BYTES] = file.first_chunk().ok_or("the header is truncated")?;
        let u32_at =
            |at: usize| u32::from_le_bytes(*header[at..].first_chunk().expect("within 40"));
        let u64_at =
            |at: usize| u64::from_le_bytes(*header[at..].first_chunk().expect("within 40"));
        if !header.starts_with(&MAGIC)
            || crc32fast::hash(&header[..CHECKSUM_AT]) != u32_at(CHECKSUM_AT)
        {
            return Err("the header is unreadable");
        }
        if u32_at(VERSION_AT) != VERSION {
            return Err("it has an unsupported format version");
        }
        Ok(Self {
            node: NodeId(u32_at(NODE_AT)),
            segment: u64_at(SEGMENT_AT),
            first_index: LogIndex(u64_at(FIRST_INDEX_AT)),
            previous: u32_at(PREVIOUS_AT),
        })
    }
}

/// The last segment, open for writing.
#[derive(Debug)]
pub(super) struct Segment {
    file: Box<dyn DataFile>,
    path: PathBuf,
    number: u64,
    /// The offset of the next frame.
    end: u64,
    /// The length of the file; zeros from `end` on.
    allocated: u64,
    /// The maximal size of a segment.
    bytes_max: u64,
}

impl Segment {
    /// Creates the segment that continues `structure` after the frame with checksum `previous`, and
    /// adds it to `structure`. Returns the checksum of its last frame too.
    pub(super) fn create(
        dir: &Directory,
        node: NodeId,
        number: u64,
        structure: &mut LogStructure,
        previous: u32,
        bytes_max: u64,
    ) -> Result<(Self, u32), Error> {
        let mut records = vec![Record::HardState(structure.hard_state)];
        records.extend(structure.snapshot.map(|mark| structure.snapshot_record(mark)));
        records.extend(structure.repairing.map(|up_to| Record::Repair { up_to: Some(up_to) }));
        let header = Header { node, segment: number, first_index: structure.next(), previous };
        let (frames, chain) = encode_batch(&records, previous);
        let content = [header.encode(), frames].concat();

        let path = dir.numbered(number, EXTENSION);
        let end = content.len() as u64;
        let mut allocated = 0;
        let file = dir.create_file(&path, |file| {
            allocated = allocate(file, 0, end, bytes_max)?;
            file.write_all_at(&content, 0)
        })?;
        structure.begin_segment(number);
        Ok((Self { file, path, number, end, allocated, bytes_max }, chain))
    }

    /// Opens the last segment for writing at `end`. Bytes behind it are removed, and those before
    /// it synced, because the previous process may have been killed before its sync.
    ///
    /// What follows `synced` is written again first. If a sync of it has failed, Linux keeps it in
    /// the page cache as clean, and another sync would succeed without writing it.
    pub(super) fn open(
        dir: &Directory,
        synced: Position,
        end: Position,
        bytes_max: u64,
    ) -> Result<Self, Error> {
        let path = dir.numbered(end.segment, EXTENSION);
        let file = dir.open_file(&path)?;
        file.set_len(end.offset).map_err(io("truncate", &path))?;
        if synced < end {
            let from = if synced.segment == end.segment { synced.offset } else { 0 };
            let bytes = dir.read_file(&path)?;
            let unsynced = bytes.get(from as usize..).unwrap_or_default();
            file.write_all_at(unsynced, from).map_err(io("write", &path))?;
        }
        file.sync_all().map_err(io("sync", &path))?;
        Ok(Self {
            file,
            path,
            number: end.segment,
            end: end.offset,
            allocated: end.offset,
            bytes_max,
        })
    }

    pub(super) fn position(&self) -> Position {
        Position { segment: self.number, offset: self.end }
    }

    /// Whether the segment stays within its size with this many more bytes. A larger batch gets a
    /// larger segment of its own.
    pub(super) fn has_room(&self, bytes: usize) -> bool {
        self.end + bytes as u64 <= self.bytes_max
    }

    /// Writes `bytes`. They are durable after the next [`Self::sync`].
    pub(super) fn append(&mut self, bytes: &[u8]) -> Result<(), Error> {
        let end = self.end + bytes.len() as u64;
        self.allocated = allocate(&*self.file, self.allocated, end, self.bytes_max)
            .map_err(io_or_no_space("grow", &self.path))?;
        self.write(bytes)?;
        self.end = end;
        self.allocated = self.allocated.max(end);
        Ok(())
    }

    /// Syncs what was written.
    pub(super) fn sync(&self) -> Result<(), Error> {
        self.file.sync_data().map_err(io("sync", &self.path))
    }

    /// Writes bytes. If the disk fills up in the middle, removes the partial write.
    fn write(&mut self, bytes: &[u8]) -> Result<(), Error> {
        let error = match self.file.write_all_at(bytes, self.end) {
            Ok(()) => return Ok(()),
            Err(error) => io_or_no_space("write", &self.path)(error),
        };
        if matches!(error, Error::NoSpace { .. }) {
            self.truncate(self.end)?;
        }
        Err(error)
    }

    /// Removes what was written from the offset `end` on.
    pub(super) fn truncate(&mut self, end: u64) -> Result<(), Error> {
        self.file.set_len(end).map_err(io("truncate", &self.path))?;
        self.end = end;
        self.allocated = end;
        Ok(())
    }
}

/// Extends the file with zeros up to `end` at least, and returns its new length. Allocates only the
/// needed space if the disk cannot hold more. Some file systems do not support allocation; there
/// the file grows with each write.
fn allocate(file: &dyn DataFile, allocated: u64, end: u64, bytes_max: u64) -> std::io::Result<u64> {
    if end <= allocated {
        return Ok(allocated);
    }
    let wanted = end.next_power_of_two().max(ALLOCATED_BYTES_MIN).min(bytes_max).max(end);
    let (grown, to) = match file.allocate(allocated, wanted) {
        Err(error) if is_no_space(&error) => (file.allocate(allocated, end), end),
        grown => (grown, wanted),
    };
    match grown {
        Err(error) if error.kind() == ErrorKind::Unsupported => Ok(allocated),
        grown => grown.map(|()| to),
    }
}
