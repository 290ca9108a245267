//! Snapshot files. Each is named by the index of its last entry.
//!
//! ```text
//! header    magic 8 · version u32 · index u64 · term u64 · metadata_bytes u64 · data_bytes u64 ·
//!           checksum u32 (little-endian)
//! chunks    checksum u32 · up to 1 MiB of metadata
//! chunks    checksum u32 · up to 1 MiB of data (numbered on from those of the metadata)
//! hash      SHA-256 of header, metadata and data
//! ```
//!
//! The checksum of a chunk covers its number and its bytes, and locates damage. The final hash
//! covers the whole file. A snapshot gets its name when it is durable, and only then are the
//! covered entries deleted. So an unreadable snapshot is damage, and an older one could not replace
//! it.

use std::io::{BufWriter, Write};
use std::path::Path;

use sha2::{Digest, Sha256};

use super::directory::Directory;
use super::error::{Damage, Error};
use super::filesystem::DataFile;
use super::frame::SnapshotMark;
use crate::id::{LogIndex, Term};

pub(super) const EXTENSION: &str = "snapshot";
const MAGIC: [u8; 8] = *b"FLTSNAP\n";
const VERSION: u32 = 1;
const HEADER_BYTES: usize = 48;
const CHUNK_BYTES: usize = 1 << 20;
/// The size of the checksum before each chunk.
const CHECKSUM_BYTES: usize = 4;

// The offsets of the fields of the header.
const VERSION_AT: usize = 8;
const INDEX_AT: usize = 12;
const TERM_AT: usize = 20;
const METADATA_BYTES_AT: usize = 28;
const DATA_BYTES_AT: usize = 36;
const CHECKSUM_AT: usize = 44;

/// A stored snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredSnapshot {
    /// The last index that it covers.
    pub index: LogIndex,
    /// The term of that entry.
    pub term: Term,
    /// Metadata of the caller, such as the members.
    pub metadata: Vec<u8>,
    /// The serialised state.
    pub data: Vec<u8>,
}

impl StoredSnapshot {
    /// The snapshot's index and term.
    pub fn mark(&self) -> SnapshotMark {
        SnapshotMark { index: self.index, term: self.term }
    }
}

/// Saves a snapshot durably.
pub(super) fn save(
    dir: &Directory,
    mark: SnapshotMark,
    metadata: &[u8],
    data: &[u8],
) -> Result<(), Error> {
    let path = dir.numbered(mark.index.0, EXTENSION);
    dir.create_file(&path, |file| write(file, mark, metadata, data))?;
    Ok(())
}

fn write(
    file: &dyn DataFile,
    mark: SnapshotMark,
    metadata: &[u8],
    data: &[u8],
) -> std::io::Result<()> {
    let mut out = BufWriter::new(Appender { file, end: 0 });
    let header = encode_header(mark, metadata.len() as u64, data.len() as u64);
    out.write_all(&header)?;
    let chunks = metadata.chunks(CHUNK_BYTES).chain(data.chunks(CHUNK_BYTES));
    for (number, chunk) in chunks.enumerate() {
        out.write_all(&checksum(number, chunk).to_le_bytes())?;
        out.write_all(chunk)?;
    }
    out.write_all(&hash(&header, metadata, data))?;
    out.flush()
}

/// Writes to a new file from its start on.
struct Appender<'a> {
    file: &'a dyn DataFile,
    end: u64,
}

impl Write for Appender<'_> {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.file.write_all_at(bytes, self.end)?;
        self.end += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

fn encode_header(mark: SnapshotMark, metadata_bytes: u64, data_bytes: u64) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(HEADER_BYTES);
    bytes.extend(MAGIC);
    bytes.extend(VERSION.to_le_bytes());
    for word in [mark.index.0, mark.term.0, metadata_bytes, data_bytes] {
        bytes.extend(word.to_le_bytes());
    }
    bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
    bytes
}

fn checksum(number: usize, chunk: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&(number as u64).to_le_bytes());
    hasher.update(chunk);
    hasher.finalize()
}

fn hash(header: &[u8], metadata: &[u8], data: &[u8]) -> [u8; 32] {
    Sha256::new().chain_update(header).chain_update(metadata).chain_update(data).finalize().into()
}

/// Removes an outdated snapshot.
pub(super) fn remove(dir: &Directory, mark: SnapshotMark) -> Result<(), Error> {
    dir.remove_file(&dir.numbered(mark.index.0, EXTENSION))
}

/// Reads and verifies a snapshot. The outer error is one of I/O, the inner one is damage.
pub(super) fn read(
    dir: &Directory,
    path: &Path,
    index: u64,
) -> Result<Result<StoredSnapshot, Damage>, Error> {
    let bytes = dir.read_file(path)?;
    let damage = |(offset, reason)| Damage { path: path.to_path_buf(), offset, reason };
    Ok(decode(&bytes, index).map_err(damage))
}

/// Reads as much of a snapshot as is there, without any check. Only the planted bug
/// `partial-snapshot-loaded` does that.
pub(super) fn read_part(dir: &Directory, path: &Path) -> Option<StoredSnapshot> {
    let bytes = dir.read_file(path).ok()?;
    let (mark, metadata_bytes, data_bytes) = decode_header(&bytes).ok()?;
    let mut reader = ChunkReader { bytes: &bytes, at: HEADER_BYTES, number: 0 };
    let metadata = reader.part(metadata_bytes).ok()?;
    let data = bytes.get(reader.at + CHECKSUM_BYTES..)?;
    let data = data[..data.len().min(data_bytes as usize)].to_vec();
    Some(StoredSnapshot { index: mark.index, term: mark.term, metadata, data })
}

/// Decodes a snapshot, or locates its damage.
fn decode(bytes: &[u8], index: u64) -> Result<StoredSnapshot, (u64, &'static str)> {
    let (mark, metadata_bytes, data_bytes) = decode_header(bytes).map_err(|reason| (0, reason))?;
    if mark.index.0 != index {
        return Err((0, "it is the snapshot of another index"));
    }
    let mut reader = ChunkReader { bytes, at: HEADER_BYTES, number: 0 };
    let metadata = reader.part(metadata_bytes)?;
    let data = reader.part(data_bytes)?;
    let at = reader.at as u64;
    if bytes[reader.at..] != hash(&bytes[..HEADER_BYTES], &metadata, &data) {
        return Err((at, "its hash does not match its content"));
    }
    Ok(StoredSnapshot { index: mark.index, term: mark.term, metadata, data })
}

/// Returns the mark of a snapshot, the size of its metadata and the size of its data.
fn decode_header(bytes: &[u8]) -> Result<(SnapshotMark, u64, u64), &'static str> {
    let header: &[u8; HEADER_BYTES] = bytes.first_chunk().ok_or("the header is truncated")?;
    let u32_at = |at: usize| u32::from_le_bytes(*header[at..].first_chunk().expect("within 48"));
    let u64_at = |at: usize| u64::from_le_bytes(*header[at..].first_chunk().expect("within 48"));
    if !header.starts_with(&MAGIC) || crc32fast::hash(&header[..CHECKSUM_AT]) != u32_at(CHECKSUM_AT)
    {
        return Err("the header is unreadable");
    }
    if u32_at(VERSION_AT) != VERSION {
        return Err("it has an unsupported format version");
    }
    let mark = SnapshotMark { index: LogIndex(u64_at(INDEX_AT)), term: Term(u64_at(TERM_AT)) };
    Ok((mark, u64_at(METADATA_BYTES_AT), u64_at(DATA_BYTES_AT)))
}

struct ChunkReader<'a> {
    bytes: &'a [u8],
    at: usize,
    number: usize,
}

impl ChunkReader<'_> {
    /// Reads this many bytes of content.
    fn part(&mut self, content_bytes: u64) -> Result<Vec<u8>, (u64, &'static str)> {
        let mut part = Vec::new();
        let mut left = content_bytes;
        while left > 0 {
            let bytes = left.min(CHUNK_BYTES as u64) as usize;
            part.extend(self.chunk(bytes).map_err(|reason| (self.at as u64, reason))?);
            left -= bytes as u64;
            self.at += CHECKSUM_BYTES + bytes;
            self.number += 1;
        }
        Ok(part)
    }

    fn chunk(&self, content_bytes: usize) -> Result<&[u8], &'static str> {
        let chunk = self
            .bytes
            .get(self.at..self.at + CHECKSUM_BYTES + content_bytes)
            .ok_or("it is truncated")?;
        let (expected, content) = chunk.split_at(CHECKSUM_BYTES);
        if checksum(self.number, content).to_le_bytes() != expected {
            return Err("a chunk is unreadable");
        }
        Ok(content)
    }
}
