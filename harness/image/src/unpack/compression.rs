//! Decompresses layers and archives. Their first bytes decide how, because media types are often
//! wrong.

use std::io::{self, BufReader, Cursor, Read};

use anyhow::{Result, bail};
use flate2::bufread::MultiGzDecoder;
use zstd::zstd_safe::zstd_sys::ZSTD_ErrorCode::ZSTD_error_frameParameter_windowTooLarge;

const BUFFER_BYTES: usize = 128 * 1024;
/// The largest window of zstd, which the decoder keeps in memory.
const WINDOW_MIB_MAX: u64 = 512;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Compression {
    None,
    Gzip,
    Zstd,
}

impl Compression {
    /// Detects the compression of a stream, and returns the bytes that were read for that.
    pub(crate) fn detect(source: &mut dyn Read) -> Result<(Self, Vec<u8>)> {
        let mut prefix = Vec::new();
        source.take(10).read_to_end(&mut prefix)?;
        let compression = match prefix[..] {
            [0x1f, 0x8b, ..] => Self::Gzip,
            // The magic number of an ordinary frame, or of a skippable one.
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Self::Zstd,
            [0xfd, b'7', b'z', b'X', b'Z', ..] | [b'B', b'Z', b'h', _, b'1', b'A', b'Y', ..] => {
                bail!("xz and bzip2 are not supported; use gzip, zstd or no compression")
            }
            _ => Self::None,
        };
        Ok((compression, prefix))
    }
}

pub(crate) fn decompressed<'a>(source: &'a mut dyn Read) -> Result<Box<dyn Read + 'a>> {
    let (compression, prefix) = Compression::detect(source)?;
    let source = BufReader::with_capacity(BUFFER_BYTES, Cursor::new(prefix).chain(source));
    let decoder: Box<dyn Read + 'a> = match compression {
        Compression::None => return Ok(Box::new(source)),
        Compression::Gzip => Box::new(MultiGzDecoder::new(source)),
        Compression::Zstd => {
            let mut decoder = zstd::Decoder::with_buffer(source)?;
            decoder.window_log_max((WINDOW_MIB_MAX << 20).ilog2())?;
            Box::new(decoder)
        }
    };
    Ok(Box::new(BufReader::with_capacity(BUFFER_BYTES, Explained(decoder))))
}

/// Says what the errors of a decoder mean.
struct Explained<R>(R);

impl<R: Read> Read for Explained<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(|error| io::Error::new(error.kind(), explanation(&error)))
    }
}

fn explanation(error: &io::Error) -> String {
    match error.get_ref().and_then(|error| error.downcast_ref::<zstd::Error>()) {
        Some(error) if error.is(ZSTD_error_frameParameter_windowTooLarge) => {
            format!("its zstd window exceeds {WINDOW_MIB_MAX} MiB; compress without `--long`")
        }
        _ => format!("truncated or damaged compressed data ({error})"),
    }
}
