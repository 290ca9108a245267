//! Compresses an output with gzip or zstd.

use std::io::{self, Write};
use std::str::FromStr;

use flate2::write::GzEncoder;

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
    Zstd(zstd::Encoder<'static, W>),
}

impl<W: Write> Compressor<W> {
    /// Creates a compressor in front of an output.
    pub fn new(out: W, compression: Compression) -> Self {
        Self(match compression {
            Compression::None => Codec::None(out),
            Compression::Gzip => Codec::Gzip(GzEncoder::new(out, flate2::Compression::default())),
            Compression::Zstd => Codec::Zstd(zstd_encoder(out).expect("the settings are valid")),
        })
    }

    /// Writes the end, flushes, and returns the output.
    pub fn finish(self) -> io::Result<W> {
        let mut out = match self.0 {
            Codec::None(out) => out,
            Codec::Gzip(encoder) => encoder.finish()?,
            Codec::Zstd(encoder) => encoder.finish()?,
        };
        out.flush()?;
        Ok(out)
    }
}

/// Writes a checksum, as gzip does, so that a damaged history gets no verdict.
fn zstd_encoder<W: Write>(out: W) -> io::Result<zstd::Encoder<'static, W>> {
    let mut encoder = zstd::Encoder::new(out, zstd::DEFAULT_COMPRESSION_LEVEL)?;
    encoder.include_checksum(true)?;
    Ok(encoder)
}

impl<W: Write> Write for Compressor<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.0 {
            Codec::None(out) => out.write(bytes),
            Codec::Gzip(encoder) => encoder.write(bytes),
            Codec::Zstd(encoder) => encoder.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match &mut self.0 {
            Codec::None(out) => out.flush(),
            Codec::Gzip(encoder) => encoder.flush(),
            Codec::Zstd(encoder) => encoder.flush(),
        }
    }
}
