//! Replaces a damaged directory, so that the node can recover the missing entries from its peers.
//!
//! The content before the damage is copied into a new directory. Its log begins with a record of
//! how far the old log may have reached. Then the old directory is renamed, and the new one takes
//! its name. The old one is never changed, so that it can be examined.
//!
//! ```text
//! data               the directory of the node
//! data.rebuilt       the one that is to take its place: unfinished as long as `data` is there
//! data.damaged-1     the one that was set aside
//! ```
//!
//! A crash between the two renames leaves no `data`. The next start must not mistake that for a new
//! node, which has acknowledged nothing. It completes the second rename (`directory.rs`).

use std::path::PathBuf;

use super::directory::Directory;
use super::error::{Damage, Error, io};
use super::find::REBUILT;
use super::store::{Opened, Recovered, Salvaged, Settings, Storage};
use crate::id::{LogIndex, NodeId, Term};
use crate::raft::{Entry, HardState, LogWrite};

/// The number of entries that are copied with one sync.
const BATCH_ENTRIES: usize = 256;

/// The result of a repair.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repair {
    /// The damage.
    pub damage: Damage,
    /// The new path of the damaged directory.
    pub set_aside: PathBuf,
}

impl Storage {
    /// Opens a directory like [`Self::open`], but replaces a damaged one by its readable content.
    /// The node must neither vote nor campaign until [`Recovered::repairing`] is committed again.
    ///
    /// # Errors
    ///
    /// Those of [`Self::open`], and [`Error::Irreparable`] without a watermark, because the end of
    /// the old log is unknown then.
    pub fn open_or_repair(
        dir: impl Into<Directory>,
        id: NodeId,
        settings: Settings,
    ) -> Result<(Self, Recovered, Option<Repair>), Error> {
        let dir = &dir.into();
        let (lock, found) = settings.find(dir, id)?;
        let repair = match found.damage.clone() {
            None => None,
            Some(damage) if found.slots.newest.is_none() => return Err(Error::Irreparable(damage)),
            Some(damage) => {
                let salvaged = Salvaged::new(damage.clone(), found);
                Some(Repair { damage, set_aside: rebuild(dir, id, settings, salvaged)? })
            }
        };
        drop(lock);
        match Self::open_or_salvage(dir.clone(), id, settings)? {
            Opened::Sound(storage, recovered) => Ok((*storage, recovered, repair)),
            Opened::Damaged(salvaged) => Err(Error::Damaged(salvaged.damage)),
        }
    }
}

/// Replaces a damaged directory. Returns its new path.
fn rebuild(
    dir: &Directory,
    id: NodeId,
    settings: Settings,
    salvaged: Salvaged,
) -> Result<PathBuf, Error> {
    if dir.path.file_name().is_none() {
        let source = std::io::Error::other("a directory is set aside by its name");
        return Err(Error::Io { action: "rename", path: dir.path.clone(), source });
    }
    let rebuilt = dir.beside(REBUILT);
    // An earlier repair may have been interrupted.
    if rebuilt.exists() {
        let removed = dir.files.remove_directory(&rebuilt.path);
        removed.map_err(io("remove", &rebuilt.path))?;
    }
    copy(&rebuilt, id, settings, salvaged)?;

    let name = |number: u32| dir.beside(format!("damaged-{number}"));
    let set_aside = (1..).map(name).find(|aside| !aside.exists()).expect("some number is free");
    dir.rename(&set_aside)?;
    rebuilt.rename(dir)?;
    Ok(set_aside.path)
}

/// Writes the readable content into a new directory, with the record of the damage first.
fn copy(
    dir: &Directory,
    id: NodeId,
    settings: Settings,
    mut salvaged: Salvaged,
) -> Result<(), Error> {
    let Opened::Sound(mut storage, _) = Storage::open_or_salvage(dir.clone(), id, settings)? else {
        unreachable!("it was just made");
    };
    storage.record_loss(hard_state(&salvaged, id), &mut salvaged)?;
    let Recovered { snapshot, first_index, entries, .. } = salvaged.readable;
    let covered = snapshot.as_ref().map_or(LogIndex(0), |snapshot| snapshot.index);
    if let Some(snapshot) = snapshot {
        let mark = snapshot.mark();
        storage.save_snapshot(mark.index, mark.term, &snapshot.metadata, &snapshot.data)?;
    }
    // Entries are useless if earlier ones are missing.
    let continues_snapshot = first_index <= covered.next();
    let is_kept = |entry: &Entry| continues_snapshot && entry.index > covered;
    let writes: Vec<_> = entries.into_iter().filter(is_kept).map(LogWrite::Append).collect();
    writes.chunks(BATCH_ENTRIES).try_for_each(|batch| storage.persist(None, batch))
}

/// The highest term that the node may have been in. If its vote in that term is unknown, it counts
/// as a vote for itself, so that no other node gets a second one.
fn hard_state(salvaged: &Salvaged, id: NodeId) -> HardState {
    let Recovered { hard_state, snapshot, .. } = &salvaged.readable;
    let covered = snapshot.as_ref().map_or(Term(0), |snapshot| snapshot.term);
    let term = hard_state.term.max(salvaged.term_seen).max(covered);
    let vote = if hard_state.term == term { hard_state.vote } else { None };
    HardState { term, vote: vote.or(Some(id)) }
}
