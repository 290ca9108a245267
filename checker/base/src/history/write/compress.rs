//! Compresses an output with gzip or zstd.

use std::io::{self, Write};
use std::str::FromStr;

use flate2::write::GzEncoder;
use ruzstd::encoding::{CompressionLevel, compress_to_vec};

/// The compression of an output.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Compression {
    /// None.
    #[default]
    None,
    /// gzip (RFC 1952).
    Gzip,
    /// Zstandard (RFC 8878).
    Zstd,
}

impl FromStr for Compression {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        match name {
            "none" => Ok(Self::None),
            "gzip" => Ok(Self::Gzip),
            "zstd" => Ok(Self::Zstd),
            other => {
                Err(format!("unknown compression `{other}`; expected one of none, gzip, zstd"))
            }
        }
    }
}

/// A writer that compresses. [`Compressor::finish`] must be called to write the end.
pub struct Compressor<W: Write>(Codec<W>);

enum Codec<W: Write> {
    None(W),
    Gzip(GzEncoder<W>),
    /// With the bytes that do not fill a frame yet.
    Zstd(W, Vec<u8>),
}

/// The size of a zstd frame before compression. It bounds the memory.
const FRAME_BYTES: usize = 4 << 20;

impl<W: Write> Compressor<W> {
    /// Creates a compressor in front of an output.
    pub fn new(out: W, compression: Compression) -> Self {
        Self(match compression {
            Compression::None => Codec::None(out),
            Compression::Gzip => Codec::Gzip(GzEncoder::new(out, flate2::Compression::default())),
            Compression::Zstd => Codec::Zstd(out, Vec::with_capacity(FRAME_BYTES)),
        })
    }

    /// Writes the end, flushes, and returns the output.
    pub fn finish(self) -> io::Result<W> {
        let mut out = match self.0 {
            Codec::None(out) => out,
            Codec::Gzip(encoder) => encoder.finish()?,
            Codec::Zstd(mut out, mut rest) => {
                write_frame(&mut out, &mut rest)?;
                out
            }
        };
        out.flush()?;
        Ok(out)
    }
}

/// Writes a frame and empties the buffer.
fn write_frame(out: &mut impl Write, rest: &mut Vec<u8>) -> io::Result<()> {
    out.write_all(&compress_to_vec(rest.as_slice(), CompressionLevel::Fastest))?;
    rest.clear();
    Ok(())
}

impl<W: Write> Write for Compressor<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.0 {
            Codec::None(out) => out.write(bytes),
            Codec::Gzip(encoder) => encoder.write(bytes),
            Codec::Zstd(out, rest) => {
                let taken = bytes.len().min(FRAME_BYTES - rest.len());
                rest.extend_from_slice(&bytes[..taken]);
                if rest.len() == FRAME_BYTES {
                    write_frame(out, rest)?;
                }
                Ok(taken)
            }
        }
    }

    /// Flushes complete frames. The rest follows with the next frame or the end.
    fn flush(&mut self) -> io::Result<()> {
        match &mut self.0 {
            Codec::None(out) | Codec::Zstd(out, _) => out.flush(),
            Codec::Gzip(encoder) => encoder.flush(),
        }
    }
}
