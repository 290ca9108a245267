//! An open data directory.

use std::borrow::Cow;
use std::time::Duration;

use super::directory::Directory;
use super::error::{Damage, Error};
use super::find::Lock;
use super::frame::{Record, SnapshotMark, encode_batch};
use super::latency::SyncTimes;
use super::recovery::{DirectoryContents, TornTail};
use super::segment::{self, Segment};
use super::snapshot::{self, StoredSnapshot};
use super::structure::LogStructure;
use super::watermark::{Watermark, WatermarkFile};
use crate::bug::Bug;
use crate::id::{LogIndex, NodeId, Term};
use crate::raft::{Entry, HardState, LogWrite};

/// Settings of a data directory.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// The size at which a new segment of the log is started. A single batch may exceed it.
    pub segment_bytes_max: u64,
    /// The planted bug, if any.
    pub bug: Option<Bug>,
}

impl Default for Settings {
    fn default() -> Self {
        Self { segment_bytes_max: 64 << 20, bug: None }
    }
}

/// The durable state that was found when the directory was opened.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Recovered {
    /// Term and vote.
    pub hard_state: HardState,
    /// The latest snapshot.
    pub snapshot: Option<StoredSnapshot>,
    /// The first index of the log: 1, or at the latest the one after the snapshot. Entries that the
    /// snapshot covers may still be there.
    pub first_index: LogIndex,
    /// The log, from `first_index` on, without gaps.
    pub entries: Vec<Entry>,
    /// The incomplete last write that was removed, if there was one.
    pub torn_tail: Option<TornTail>,
    /// The last index that the log may have had before it was damaged, until
    /// [`Storage::end_repair`] is called.
    pub repairing: Option<LogIndex>,
}

/// The result of opening a directory.
#[derive(Debug)]
pub enum Opened {
    /// Every acknowledged entry is there.
    Sound(Box<Storage>, Recovered),
    /// Acknowledged entries may be missing. The directory was not changed.
    Damaged(Box<Salvaged>),
}

/// The readable content of a damaged directory. A repair starts from it, without a vote until every
/// entry is recovered.
#[derive(Debug)]
pub struct Salvaged {
    /// The first damage.
    pub damage: Damage,
    /// The content before the damage. Term and vote may be outdated.
    pub readable: Recovered,
    /// The highest index in any readable part, including the watermark and frames behind the
    /// damage. After the death of a process no later entry was acknowledged. After a power failure
    /// one may have been, because the watermark may lag.
    pub last_index_seen: LogIndex,
    /// The highest term in any readable part, with the same reservation.
    pub term_seen: Term,
}

/// An open data directory.
#[derive(Debug)]
pub struct Storage {
    pub(super) dir: Directory,
    id: NodeId,
    pub(super) settings: Settings,
    _lock: Lock,
    pub(super) segment: Segment,
    /// The checksum of the last frame.
    chain: u32,
    structure: LogStructure,
    watermark: WatermarkFile,
    sync_times: SyncTimes,
    /// When the log was last synced, by [`Directory::now`].
    synced: Duration,
    /// Whether a write has failed. The content of the disk is unknown then.
    failed: bool,
}

impl Storage {
    /// Opens or creates the data directory of node `id` and reads it. Damage is an error.
    pub fn open(dir: impl Into<Directory>, id: NodeId) -> Result<(Self, Recovered), Error> {
        Self::open_with(dir, id, Settings::default())
    }

    /// Opens a directory like [`Self::open`], with other settings.
    pub fn open_with(
        dir: impl Into<Directory>,
        id: NodeId,
        settings: Settings,
    ) -> Result<(Self, Recovered), Error> {
        match Self::open_or_salvage(dir, id, settings)? {
            Opened::Sound(storage, recovered) => Ok((*storage, recovered)),
            Opened::Damaged(salvaged) => Err(Error::Damaged(salvaged.damage)),
        }
    }

    /// Opens a directory like [`Self::open`], but returns damage as a result with the readable
    /// content.
    pub fn open_or_salvage(
        dir: impl Into<Directory>,
        id: NodeId,
        settings: Settings,
    ) -> Result<Opened, Error> {
        let dir = &dir.into();
        let (lock, found) = settings.find(dir, id)?;
        match found.damage.clone() {
            Some(damage) => Ok(Opened::Damaged(Box::new(Salvaged::new(damage, found)))),
            None => Self::resume(dir, id, settings, lock, found),
        }
    }

    /// Makes the changes of a step durable with one write and one sync. After an error other than
    /// [`Error::NoSpace`] the node must stop.
    pub fn persist(
        &mut self,
        hard_state: Option<HardState>,
        log: &[LogWrite],
    ) -> Result<(), Error> {
        let log = log.iter().map(|write| match write {
            LogWrite::Truncate { from } => Record::Truncate { from: *from },
            LogWrite::Append(entry) => Record::Entry(Cow::Borrowed(entry)),
        });
        let records: Vec<_> = hard_state.map(Record::HardState).into_iter().chain(log).collect();
        if records.is_empty() { Ok(()) } else { self.change(|storage| storage.append(&records)) }
    }

    /// Saves a snapshot of the state after the entry at `index`, which must not be older than the
    /// latest snapshot. If the log has that entry, the log stays. Otherwise the snapshot replaces
    /// it, and the next entry follows `index`. If the disk is full, nothing changes, or the
    /// snapshot is on disk but not in effect until it is saved again or the node restarts.
    pub fn save_snapshot(
        &mut self,
        index: LogIndex,
        term: Term,
        metadata: &[u8],
        data: &[u8],
    ) -> Result<(), Error> {
        let mark = SnapshotMark { index, term };
        let older = self.structure.snapshot;
        self.change(|storage| {
            snapshot::save(&storage.dir, mark, metadata, data)?;
            storage.append(&[storage.structure.snapshot_record(mark)])?;
            storage.watermark.sync()?;
            match older {
                Some(older) if older.index < index => snapshot::remove(&storage.dir, older),
                _ => Ok(()),
            }
        })
    }

    /// Deletes the segments without entries from `keep_from` on. The snapshot must cover every
    /// entry before it.
    pub fn compact(&mut self, keep_from: LogIndex) -> Result<(), Error> {
        let covered = self.structure.snapshot.map_or(LogIndex(0), |snapshot| snapshot.index);
        assert!(keep_from <= covered.next(), "only what a snapshot covers may go");
        self.change(|storage| {
            let segments = storage.structure.drop_segments(keep_from);
            // Starting with the oldest, so that a crash leaves no gap.
            for number in &segments {
                storage.dir.remove_file(&storage.dir.numbered(*number, segment::EXTENSION))?;
            }
            if segments.is_empty() { Ok(()) } else { storage.dir.sync() }
        })
    }

    /// The last index that the log may have had before it was damaged, until the repair is
    /// complete.
    pub fn repairing(&self) -> Option<LogIndex> {
        self.structure.repairing
    }

    /// Records that the log may lack entries up to `up_to`.
    pub(super) fn begin_repair(
        &mut self,
        hard_state: HardState,
        up_to: LogIndex,
    ) -> Result<(), Error> {
        let records = [Record::HardState(hard_state), Record::Repair { up_to: Some(up_to) }];
        self.change(|storage| storage.append(&records))
    }

    /// Records that the log is complete again.
    pub fn end_repair(&mut self) -> Result<(), Error> {
        self.change(|storage| storage.append(&[Record::Repair { up_to: None }]))
    }

    /// The latency of log syncs since the directory was opened.
    pub fn sync_times(&self) -> &SyncTimes {
        &self.sync_times
    }

    /// Continues after the last frame, and completes the changes that the previous process was
    /// killed in.
    fn resume(
        dir: &Directory,
        id: NodeId,
        settings: Settings,
        lock: Lock,
        found: DirectoryContents,
    ) -> Result<Opened, Error> {
        let bytes_max = settings.segment_bytes_max;
        for path in &found.leftovers {
            dir.remove_file(path)?;
        }
        // The previous process may have been killed between a rename and its sync.
        dir.sync()?;

        let (sequence, synced) = found.slots.newest.expect("a sound directory has a watermark");
        let mut structure = found.structure.clone();
        let (segment, chain) = if found.end.segment == 0 {
            // The directory has no log yet: begin with segment 1, which follows no frame.
            Segment::create(dir, id, 1, &mut structure, 0, bytes_max)?
        } else {
            (Segment::open(dir, synced.position, found.end, bytes_max)?, found.chain)
        };
        let mut storage = Self {
            dir: dir.clone(),
            id,
            settings,
            _lock: lock,
            segment,
            chain,
            structure,
            watermark: WatermarkFile::open(dir, sequence)?,
            sync_times: SyncTimes::default(),
            synced: dir.now(),
            failed: false,
        };

        if let Some(record) = &found.unrecorded_snapshot {
            storage.append(std::slice::from_ref(record))?;
        }
        storage.write_watermark()?;
        storage.watermark.sync()?;
        Ok(Opened::Sound(Box::new(storage), found.into()))
    }

    /// Executes a change. After a failure no further change is allowed; see [`Error`].
    fn change(&mut self, change: impl FnOnce(&mut Self) -> Result<(), Error>) -> Result<(), Error> {
        if self.failed {
            return Err(Error::Failed { path: self.dir.path.clone() });
        }
        let result = change(self);
        self.failed = matches!(&result, Err(error) if !matches!(error, Error::NoSpace { .. }));
        result
    }

    /// Writes records as one batch, and makes them durable. If the disk is full, the batch is taken
    /// back, so the caller can try again.
    fn append(&mut self, records: &[Record<'_>]) -> Result<(), Error> {
        let (mut bytes, mut chain) = encode_batch(records, self.chain);
        if !self.segment.has_room(bytes.len()) {
            self.begin_segment()?;
            // The new segment has frames of its own, so the chain of checksums has moved on.
            (bytes, chain) = encode_batch(records, self.chain);
        }

        let mut structure = self.structure.clone();
        for record in records {
            let applied = structure.apply(record);
            assert_eq!(applied, Ok(()), "only what can be read back is written: {record:?}");
        }

        let begin = self.segment.position().offset;
        self.segment.append(&bytes)?;
        let old_chain = self.chain;
        let old_structure = std::mem::replace(&mut self.structure, structure);
        self.chain = chain;
        let written = self.make_durable(records);
        if let Err(Error::NoSpace { .. }) = written {
            // The caller tries again. The records have not been announced, so it does no harm if a
            // crash brings them back.
            self.segment.truncate(begin)?;
            self.chain = old_chain;
            self.structure = old_structure;
        }
        written
    }

    pub(super) fn sync_log(&mut self) -> Result<(), Error> {
        let began = self.dir.now();
        self.segment.sync()?;
        self.synced = self.dir.now();
        self.sync_times.record(self.synced.saturating_sub(began));
        Ok(())
    }

    /// The time since the log was last synced.
    pub(super) fn since_sync(&self) -> Duration {
        self.dir.now().saturating_sub(self.synced)
    }

    pub(super) fn begin_segment(&mut self) -> Result<(), Error> {
        let number = self.segment.position().segment + 1;
        let id = self.id;
        let bytes_max = self.settings.segment_bytes_max;
        (self.segment, self.chain) =
            Segment::create(&self.dir, id, number, &mut self.structure, self.chain, bytes_max)?;
        self.write_watermark()?;
        self.watermark.sync()
    }

    pub(super) fn write_watermark(&mut self) -> Result<(), Error> {
        self.watermark.write(&Watermark {
            position: self.segment.position(),
            chain: self.chain,
            last_index: self.structure.last_acknowledged(),
            term: self.structure.hard_state.term,
        })
    }
}

impl Salvaged {
    pub(super) fn new(damage: Damage, found: DirectoryContents) -> Self {
        let last_index_seen = found.highest_seen.last_index;
        let term_seen = found.highest_seen.term;
        Self { damage, readable: found.into(), last_index_seen, term_seen }
    }
}

impl From<DirectoryContents> for Recovered {
    fn from(mut found: DirectoryContents) -> Self {
        found.apply_unrecorded_snapshot();
        Self {
            hard_state: found.structure.hard_state,
            snapshot: found.snapshot,
            first_index: found.structure.first(),
            entries: found.entries,
            torn_tail: found.torn_tail,
            repairing: found.structure.repairing,
        }
    }
}
