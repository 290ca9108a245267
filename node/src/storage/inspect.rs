//! Describes a data directory for `faultline node inspect`.

use std::fs::File;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use rustix::fs::FlockOperation;
use rustix::io::Errno;
use serde::Serialize;

use super::directory::Directory;
use super::error::{Damage, Error, io};
use super::find::LOCK;
use super::recovery::{self, DirectoryContents, SegmentSummary, TornTail};
use super::watermark::{DamagedSlot, Watermark};
use crate::id::{LogIndex, NodeId, Term};

/// The readable content of a data directory.
#[derive(Clone, Debug, Serialize)]
pub struct Inspection {
    /// The directory.
    pub directory: PathBuf,
    /// Whether a node can start on it. A torn tail does not prevent that.
    pub sound: bool,
    /// The first damage. All other fields describe the content before it.
    pub damage: Option<Damage>,
    /// The incomplete last write of a killed process.
    pub torn_tail: Option<TornTail>,
    /// The node that owns it, if a segment says so.
    pub node: Option<NodeId>,
    /// The node's term.
    pub term: Term,
    /// Its vote in that term.
    pub vote: Option<NodeId>,
    /// The entries of the log, if there are any.
    pub log: Option<LogSummary>,
    /// The newest snapshot.
    pub snapshot: Option<SnapshotSummary>,
    /// The last index that the log may have had before it was damaged. Until the node has committed
    /// that index again, it neither votes nor campaigns.
    pub repairing: Option<LogIndex>,
    /// The readable segments, oldest first.
    pub segments: Vec<SegmentSummary>,
    /// The watermark: the end of the synced log.
    pub watermark: Option<Watermark>,
    /// The number of damaged watermark slots. A node can start as long as one of the two is intact.
    pub unreadable_watermark_slots: usize,
    /// The damaged watermark slots.
    pub damaged_watermark_slots: Vec<DamagedSlot>,
    /// Temporary files and outdated snapshots, which the next start removes.
    pub leftovers: Vec<PathBuf>,
}

/// A summary of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct LogSummary {
    /// Its first index.
    pub first_index: LogIndex,
    /// Its last index.
    pub last_index: LogIndex,
    /// The term of the first entry.
    pub first_term: Term,
    /// The term of the last entry.
    pub last_term: Term,
}

/// A summary of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct SnapshotSummary {
    /// The last index that it covers.
    pub index: LogIndex,
    /// The term of that entry.
    pub term: Term,
    /// The size of its metadata.
    pub metadata_bytes: usize,
    /// The size of the serialised state.
    pub data_bytes: usize,
}

/// Reads and verifies a data directory without changing it. Returns `None` if there is none.
/// Refuses the directory of a running node, which may change meanwhile.
pub fn inspect(dir: &Path) -> Result<Option<Inspection>, Error> {
    let _lock = lock_shared(dir)?;
    Ok(recovery::read(&Directory::from(dir))?.map(|found| Inspection::new(dir, found)))
}

/// Keeps nodes out of a directory until the result is dropped. None if it has no lock file.
fn lock_shared(dir: &Path) -> Result<Option<File>, Error> {
    let path = dir.join(LOCK);
    let file = match File::open(&path) {
        Ok(file) => file,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(io("open", &path)(error)),
    };
    match rustix::fs::flock(&file, FlockOperation::NonBlockingLockShared) {
        Ok(()) => Ok(Some(file)),
        Err(Errno::WOULDBLOCK) => Err(Error::InUse { path: dir.to_path_buf() }),
        Err(error) => Err(io("lock", dir)(error.into())),
    }
}

impl Inspection {
    fn new(dir: &Path, mut found: DirectoryContents) -> Self {
        found.apply_unrecorded_snapshot();
        let log = found.entries.first().zip(found.entries.last());
        let snapshot = found.snapshot.map(|snapshot| SnapshotSummary {
            index: snapshot.index,
            term: snapshot.term,
            metadata_bytes: snapshot.metadata.len(),
            data_bytes: snapshot.data.len(),
        });
        Self {
            directory: dir.to_path_buf(),
            sound: found.damage.is_none(),
            damage: found.damage,
            torn_tail: found.torn_tail,
            node: found.node,
            term: found.structure.hard_state.term,
            vote: found.structure.hard_state.vote,
            log: log.map(|(first, last)| LogSummary {
                first_index: first.index,
                last_index: last.index,
                first_term: first.term,
                last_term: last.term,
            }),
            snapshot,
            repairing: found.structure.repairing,
            segments: found.segments,
            watermark: found.slots.newest.map(|(_, watermark)| watermark),
            unreadable_watermark_slots: found.slots.damaged.len(),
            damaged_watermark_slots: found.slots.damaged,
            leftovers: found.leftovers,
        }
    }
}
