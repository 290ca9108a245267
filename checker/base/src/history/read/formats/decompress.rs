//! Decompresses a file.

use std::io::{self, BufReader, Read};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use flate2::bufread::MultiGzDecoder;

use super::foreign;
use crate::encoding::{self, Stream};
use crate::history::Compression;
use crate::input::{self, InputLimits, Limited, LimitedLines};

/// Reads a whole file of lines into memory, decompressed and decoded.
pub fn read(path: &Path, limits: &InputLimits) -> io::Result<Vec<u8>> {
    let file = input::open(path, limits)?;
    input::length_within(&file, limits.bytes_in_memory)?;
    let text = LimitedLines::new(text(file, limits)?, limits.line_bytes);
    let mut bytes = Vec::new();
    Limited::new(text, limits.bytes_in_memory).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Converts the input to a stream of UTF-8 within the limits.
pub(crate) fn text(
    mut input: impl Read + Send + 'static,
    limits: &InputLimits,
) -> io::Result<Stream> {
    // A pipe cannot be rewound, so the prefix is put back in front of the rest.
    let prefix = read_prefix(&mut input)?;
    let compression = compression(&prefix);
    let compressed = io::Cursor::new(prefix).chain(input);
    let compressed_bytes = Arc::new(AtomicU64::new(0));
    let compressed = Counted { inner: compressed, count: compressed_bytes.clone() };
    // A compressed file may go on for ever without decompressing to anything.
    let compressed = BufReader::with_capacity(BUFFER_BYTES, Limited::new(compressed, limits.bytes));
    let expansion_max = limits.expansion;
    let mut bytes: Stream = match compression {
        Compression::None => Box::new(compressed),
        Compression::Gzip => {
            let inner = MultiGzDecoder::new(compressed);
            Box::new(Expansion { inner, compressed_bytes, bytes: 0, expansion_max })
        }
        Compression::Zstd => {
            let inner = zstd::Decoder::with_buffer(compressed)?;
            Box::new(Expansion { inner, compressed_bytes, bytes: 0, expansion_max })
        }
    };

    // A compressed archive gets the advice for an archive, and not that for an encoding.
    let prefix = read_prefix(&mut bytes)?;
    Ok(Box::new(encoding::decode(io::Cursor::new(prefix).chain(bytes))))
}

/// Counts the bytes that are read from a compressed file.
struct Counted<R> {
    inner: R,
    count: Arc<AtomicU64>,
}

impl<R: Read> Read for Counted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.inner.read(buffer)?;
        self.count.fetch_add(length as u64, Ordering::Relaxed);
        Ok(length)
    }
}

/// Refuses a file that decompresses to many times its size: a decompression bomb.
struct Expansion<R> {
    inner: R,
    /// How much of the compressed file has been read.
    compressed_bytes: Arc<AtomicU64>,
    /// How much it has decompressed to.
    bytes: u64,
    expansion_max: u64,
}

/// Every file may decompress to this many bytes, however small it is.
const EXPANSION_FREE_BYTES: u64 = 16 << 20;

impl<R: Read> Read for Expansion<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.inner.read(buffer).map_err(explain_truncation)?;
        self.bytes += length as u64;
        let compressed_bytes = self.compressed_bytes.load(Ordering::Relaxed);
        let bytes_max =
            compressed_bytes.saturating_mul(self.expansion_max).max(EXPANSION_FREE_BYTES);
        if self.bytes > bytes_max {
            let what =
                format!("it decompresses to more than {} times its size", self.expansion_max);
            return Err(input::exceeded(&what, "--max-expansion"));
        }
        Ok(length)
    }
}

/// Replaces the error for a truncated compressed file by advice. Other errors stay as they are.
fn explain_truncation(error: io::Error) -> io::Error {
    if error.kind() != io::ErrorKind::UnexpectedEof {
        return error;
    }
    let advice =
        "the compressed file is truncated: recover the readable part with `gzip -dc` or `zstd -dc`";
    io::Error::new(io::ErrorKind::UnexpectedEof, advice)
}

/// The size of the buffer for compressed bytes.
const BUFFER_BYTES: usize = 256 << 10;

/// How many bytes are looked at to detect the form.
const PREFIX_BYTES: usize = 4096;

/// Reads the bytes that show the form. Fails with advice if they show an unsupported format.
pub(crate) fn read_prefix(input: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut prefix = Vec::with_capacity(PREFIX_BYTES);
    input.take(PREFIX_BYTES as u64).read_to_end(&mut prefix)?;
    match foreign::advice(&prefix) {
        None => Ok(prefix),
        Some(advice) => Err(io::Error::new(io::ErrorKind::InvalidData, advice)),
    }
}

/// Detects the compression from the magic numbers of RFC 1952 and RFC 8878.
pub(crate) fn compression(prefix: &[u8]) -> Compression {
    match prefix {
        [0x1f, 0x8b, ..] => Compression::Gzip,
        // pzstd begins with a frame that is skipped.
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Compression::Zstd,
        _ => Compression::None,
    }
}
