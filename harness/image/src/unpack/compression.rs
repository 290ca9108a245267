//! Decompresses layers and archives. Their first bytes decide how, because media types are often
//! wrong.

use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read};

use anyhow::{Result, bail};
use flate2::bufread::MultiGzDecoder;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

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
        Compression::Zstd => Box::new(Zstd { source, frame: FrameDecoder::new() }),
    };
    Ok(Box::new(BufReader::with_capacity(BUFFER_BYTES, Explained(decoder))))
}

/// Says what the errors of a decoder mean.
struct Explained<R>(R);

impl<R: Read> Read for Explained<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(|error| match error.kind() {
            ErrorKind::Unsupported => error,
            kind => io::Error::new(kind, format!("truncated or damaged compressed data ({error})")),
        })
    }
}

/// Reads a sequence of frames. `zstd:chunked` has one for each file, and skippable ones between.
struct Zstd<R> {
    source: R,
    frame: FrameDecoder,
}

impl<R: BufRead> Zstd<R> {
    /// Reads the header of the next frame, or skips a skippable frame.
    fn begin_frame(&mut self) -> io::Result<()> {
        use {FrameDecoderError::ReadFrameHeaderError as Header, ReadFrameHeaderError::SkipFrame};
        self.frame.set_max_window_size(WINDOW_MIB_MAX << 20);
        match self.frame.reset(&mut self.source) {
            Err(FrameDecoderError::WindowSizeTooBig { .. }) => Err(io::Error::new(
                ErrorKind::Unsupported,
                format!("its zstd window exceeds {WINDOW_MIB_MAX} MiB; compress without `--long`"),
            )),
            Err(Header(SkipFrame { length, .. })) => {
                let mut frame = self.source.by_ref().take(length.into());
                let skipped = io::copy(&mut frame, &mut io::sink())?;
                if skipped < u64::from(length) {
                    Err(ErrorKind::UnexpectedEof.into())
                } else {
                    Ok(())
                }
            }
            begun => begun.map_err(io::Error::other),
        }
    }
}

impl<R: BufRead> Read for Zstd<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.frame.can_collect() == 0 {
            if !self.frame.is_finished() {
                let one = BlockDecodingStrategy::UptoBlocks(1);
                self.frame.decode_blocks(&mut self.source, one).map_err(io::Error::other)?;
            } else if self.source.fill_buf()?.is_empty() {
                return Ok(0);
            } else {
                self.begin_frame()?;
            }
        }
        self.frame.read(buffer)
    }
}
