//! Limits on the size of objects, of responses, and of the responses that sessions remember.
//!
//! A small command can ask for many copies of a large object. The store computes the size of a
//! response first and refuses a command that would exceed a limit, before it allocates anything.
//!
//! A committed command has the same effect at every replay, whatever the limits of later versions
//! are. So each entry of the log names the limits that hold for it (`entry.rs`).
//!
//! Sizes do not depend on the allocator. They count [`ELEMENT_BYTES`] for each element, the length
//! of a lock's owner, and [`SLOT_BYTES`] for each object in a response.

/// The maximal size of an object: 262,144 elements of a list, set or queue. Every object fits into
/// a response.
pub const OBJECT_BYTES_MAX: usize = 2 << 20;
/// The maximal size of a transaction's response. It fits into a frame even if every element takes
/// ten bytes there.
pub const ANSWER_BYTES_MAX: usize = 3 << 20;

/// The maximal number of sessions. It leaves room for registrations whose responses were lost.
pub const SESSIONS_MAX: usize = 4_096;
/// The maximal number of remembered responses of a session. The harness's clients need one.
pub const RESULTS_MAX: usize = 64;
/// A session whose remembered responses have this size takes no further command until the client
/// acknowledges some.
pub const SESSION_BYTES_MAX: usize = 1 << 20;
/// The maximal size of the remembered responses of all sessions. Beyond it the least recently used
/// sessions with responses are removed.
pub const SESSIONS_BYTES_MAX: usize = 64 << 20;

/// The size of an element.
pub(super) const ELEMENT_BYTES: usize = 8;
/// The size of a response, or of each object in it, without the object's content.
pub(super) const SLOT_BYTES: usize = 64;

/// The sizes up to which a command is executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximal size of an object.
    pub(super) object_bytes: usize,
    /// The maximal size of a response.
    pub(super) response_bytes: usize,
    /// The size of a session's responses from which on the client must acknowledge some.
    pub(super) session_bytes: usize,
    /// The maximal size of the responses of all sessions.
    pub(super) sessions_bytes: usize,
}

impl Limits {
    /// The limits of new entries.
    pub const CURRENT: Self = Self {
        object_bytes: OBJECT_BYTES_MAX,
        response_bytes: ANSWER_BYTES_MAX,
        session_bytes: SESSION_BYTES_MAX,
        sessions_bytes: SESSIONS_BYTES_MAX,
    };
    /// The limits of entries that name none, whose commands were acknowledged at any size. Only a
    /// response of this size was never acknowledged: it exceeds a frame of 4 MiB even if every
    /// object takes a single byte there.
    pub const UNNAMED: Self = Self {
        object_bytes: usize::MAX,
        response_bytes: SLOT_BYTES * (4 << 20),
        session_bytes: usize::MAX,
        sessions_bytes: usize::MAX,
    };

    /// These limits less what commands under way may add to an object.
    pub(super) fn less(self, growth_bytes: usize) -> Self {
        Self {
            object_bytes: self.object_bytes.saturating_sub(growth_bytes),
            response_bytes: self.response_bytes.saturating_sub(growth_bytes),
            ..self
        }
    }
}
