//! SHA-256 digests, which name and verify all parts of an image.

use std::fmt;
use std::io::{self, Read};

use faultline_base::sanitize;
use ring::digest::{Context, SHA256};

const PREFIX: &str = "sha256:";

/// `sha256:` and 64 hexadecimal digits, so it is safe in a path or a URL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Digest(String);

impl Digest {
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        text.strip_prefix(PREFIX).and_then(Self::from_hex).ok_or_else(|| {
            let text = sanitize::line(&text);
            format!("`{text}` is not a digest of the form `{PREFIX}` and 64 hexadecimal digits")
        })
    }

    pub(crate) fn from_hex(hex: &str) -> Option<Self> {
        let is_digit = |byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        let is_sha256 = hex.len() == 64 && hex.bytes().all(is_digit);
        is_sha256.then(|| Self(format!("{PREFIX}{hex}")))
    }

    pub(crate) fn of(bytes: &[u8]) -> Self {
        Self::from_hash(ring::digest::digest(&SHA256, bytes))
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    pub(crate) fn hex(&self) -> &str {
        &self.0[PREFIX.len()..]
    }

    /// Fails unless the digest that was computed is this one.
    pub(crate) fn verify(&self, found: &Self) -> anyhow::Result<()> {
        anyhow::ensure!(self == found, "damaged: its digest is {found}, but should be {self}");
        Ok(())
    }

    fn from_hash(hash: ring::digest::Digest) -> Self {
        Self(format!("{PREFIX}{}", hex::encode(hash)))
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

/// Computes the digest of what is read through it.
pub(crate) struct Hashing<R> {
    inner: R,
    hash: Context,
}

impl<R> Hashing<R> {
    pub(crate) fn new(inner: R) -> Self {
        Self { inner, hash: Context::new(&SHA256) }
    }

    pub(crate) fn finish(self) -> Digest {
        Digest::from_hash(self.hash.finish())
    }
}

impl<R: Read> Read for Hashing<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.inner.read(buffer)?;
        self.hash.update(&buffer[..length]);
        Ok(length)
    }
}
