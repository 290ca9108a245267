//! Commands as they stand in the log.
//!
//! ```text
//! proposal · mark u8
//! ```
//!
//! The mark names the limits that hold for the command, so that it has the same effect at every
//! replay and on every replica. `predecessor.rs` chooses the limits of an entry without a mark.

use super::command::Proposal;
use super::limits::Limits;

/// Why bytes in postcard's format are not a value of the expected type.
pub type DecodeError =
    postcard::DeserializerError<postcard::UnexpectedEnd, std::convert::Infallible>;

/// The mark for [`Limits::CURRENT`]. Other limits need another mark.
const MARK: u8 = 1;

impl Proposal {
    /// Encodes the proposal for the log, under today's limits.
    pub fn to_entry(&self) -> Vec<u8> {
        let mut bytes = postcard::to_vec(self).expect("a command always serialises");
        bytes.push(MARK);
        bytes
    }

    /// Decodes an entry of the log, with the limits that hold for it.
    ///
    /// # Errors
    ///
    /// If the bytes do not begin with a proposal.
    pub fn from_entry(bytes: &[u8]) -> Result<(Self, Limits), DecodeError> {
        let (proposal, mark) = postcard::take_from_bytes(bytes)?;
        Ok((proposal, if mark.is_empty() { Limits::UNNAMED } else { Limits::CURRENT }))
    }
}
