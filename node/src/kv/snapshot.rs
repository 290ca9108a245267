//! Serialises the state for snapshots and digests.

use std::collections::BTreeMap;
use std::fmt;

use ring::digest::{SHA256, digest};

use super::object::Object;
use super::session::Sessions;
use super::store::Store;

/// The first byte of a snapshot.
const VERSION: u8 = 1;

/// A fingerprint of a state.
///
/// The first 64 bits of the SHA-256 of the snapshot. A CRC would not do: it is linear, so that two
/// differences can cancel out, and 32 bits are few for thousands of digests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Digest(pub u64);

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// The reason why bytes are not a valid snapshot.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    /// The snapshot is empty or of another version.
    #[error("snapshot of version {0:?}, this is version {VERSION}")]
    Version(Option<u8>),
    /// The bytes cannot be decoded.
    #[error("malformed snapshot: {0}")]
    Malformed(super::entry::DecodeError),
    /// The bytes are not the canonical form of their state.
    #[error("a snapshot in another order")]
    NotCanonical,
}

impl Store {
    /// Serialises the whole state, sessions included. Equal states give equal bytes: every map is
    /// ordered, and postcard has one form for each value.
    pub fn snapshot(&self) -> Vec<u8> {
        postcard::to_vec(&(VERSION, &self.objects, &self.sessions))
            .expect("a state always serialises")
    }

    /// Restores the state from a snapshot.
    pub fn restore(bytes: &[u8]) -> Result<Self, RestoreError> {
        let payload = match bytes.split_first() {
            Some((&VERSION, payload)) => payload,
            other => return Err(RestoreError::Version(other.map(|(version, _)| *version))),
        };
        let (objects, sessions): (BTreeMap<String, Object>, Sessions) =
            postcard::from_bytes(payload).map_err(RestoreError::Malformed)?;
        let store = Self { objects, sessions: sessions.restored() };
        // Trailing bytes, an unordered map, or a number that is longer than necessary.
        if store.snapshot() == bytes { Ok(store) } else { Err(RestoreError::NotCanonical) }
    }

    /// Restores the objects that a part of a snapshot contains. Only the planted bug
    /// `partial-snapshot-loaded` does that.
    pub fn restore_part(bytes: &[u8]) -> Self {
        let mut store = Self::default();
        let payload = bytes.get(1..).unwrap_or_default();
        let Ok((count, mut rest)) = postcard::take_from_bytes::<u64>(payload) else { return store };
        for _ in 0..count {
            let Ok(((key, object), after)) = postcard::take_from_bytes::<(String, Object)>(rest)
            else {
                break;
            };
            store.objects.insert(key, object);
            rest = after;
        }
        store
    }

    /// The digest of the whole state, sessions included.
    pub fn digest(&self) -> Digest {
        let hash = digest(&SHA256, &self.snapshot());
        let head = hash.as_ref().first_chunk().expect("SHA-256 has 32 bytes");
        Digest(u64::from_be_bytes(*head))
    }
}
