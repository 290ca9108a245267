//! Reads and verifies a data directory without changing it.
//!
//! Segments are read from the oldest on, until the end of the log or the first invalid byte. At the
//! end of the last segment there are three cases:
//!
//! * zeros are the end of the log
//! * other bytes at or behind the watermark, with no later batch in them, are a torn tail: the
//!   unacknowledged last write of a killed process, which may be removed
//! * everything else is damage, because entries before the watermark were acknowledged and each
//!   batch is durable before the next one begins
//!
//! Damage is a result, not an error. The content before it is returned with it, and everything that
//! can be learned about the rest. A node must not start with that. `faultline node inspect` shows
//! it, and a repair uses it as [`Salvaged`](super::Salvaged).

use std::path::{Path, PathBuf};

use serde::Serialize;

use super::directory::{self, Directory};
use super::error::{Damage, Error};
use super::frame::{Frame, Record, good_frames, written_bytes};
use super::segment::{self, HEADER_BYTES, Header};
use super::snapshot::{self, StoredSnapshot};
use super::structure::LogStructure;
use super::watermark::{self, Position, Slots, Watermark};
use crate::id::{LogIndex, NodeId, Term};
use crate::raft::Entry;

/// The incomplete last write of a killed process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct TornTail {
    /// The segment.
    pub path: PathBuf,
    /// The offset of its first incomplete frame.
    pub offset: u64,
    /// The number of written bytes, without trailing zeros.
    pub bytes: u64,
}

/// The highest index and term in any readable frame, before or behind damage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct HighestSeen {
    pub(super) last_index: LogIndex,
    pub(super) term: Term,
}

/// A summary of a segment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SegmentSummary {
    /// The file name.
    pub file: PathBuf,
    /// The size, including space that was allocated ahead.
    pub bytes: u64,
    /// The size of the header and the valid frames.
    pub used_bytes: u64,
    /// The number of valid frames, including those that repeat the state at its start.
    pub frames: u64,
    /// The lowest and highest index that was appended. A later frame may have removed some of them.
    pub indices: Option<(LogIndex, LogIndex)>,
    /// The lowest and highest term of these entries.
    pub terms: Option<(Term, Term)>,
}

/// The content of a data directory.
#[derive(Debug)]
pub(super) struct DirectoryContents {
    /// The node that owns it, if a segment says so.
    pub(super) node: Option<NodeId>,
    pub(super) structure: LogStructure,
    /// The entries of the log, from `structure.first()` on.
    pub(super) entries: Vec<Entry>,
    pub(super) snapshot: Option<StoredSnapshot>,
    /// The missing record of a snapshot that the log does not know yet. `structure` and `entries`
    /// do not include it either.
    pub(super) unrecorded_snapshot: Option<Record<'static>>,
    pub(super) segments: Vec<SegmentSummary>,
    /// The position of the next frame; segment 0 if there is none.
    pub(super) end: Position,
    /// The checksum of the last frame.
    pub(super) chain: u32,
    pub(super) slots: Slots,
    pub(super) torn_tail: Option<TornTail>,
    pub(super) damage: Option<Damage>,
    pub(super) highest_seen: HighestSeen,
    /// Temporary files and outdated snapshots.
    pub(super) leftovers: Vec<PathBuf>,
}

/// Reads a directory. Returns `None` if it never had a log.
pub(super) fn read(dir: &Directory) -> Result<Option<DirectoryContents>, Error> {
    let paths = dir.list()?;
    let numbered = |extension| -> Vec<(u64, PathBuf)> {
        let with_number =
            |path: &PathBuf| Some((directory::number(path, extension)?, path.clone()));
        paths.iter().filter_map(with_number).collect()
    };
    let segments = numbered(segment::EXTENSION);
    let snapshots = numbered(snapshot::EXTENSION);
    let slots = watermark::read(dir)?;
    if slots.is_none() && segments.is_empty() && snapshots.is_empty() {
        return Ok(None);
    }

    let mut reader = Reader::new(dir, slots);
    reader.read_segments(&segments)?;
    reader.read_snapshot(&snapshots)?;
    let older = snapshots.into_iter().rev().skip(1).map(|(_, path)| path);
    let temporary = paths.into_iter().filter(|path| directory::is_temporary(path));
    reader.found.leftovers = temporary.chain(older).collect();
    Ok(Some(reader.finish()))
}

impl DirectoryContents {
    /// Applies the snapshot that the log does not know yet, as a starting node does.
    pub(super) fn apply_unrecorded_snapshot(&mut self) {
        if let Some(record) = self.unrecorded_snapshot.take() {
            self.structure.apply(&record).expect("it was tried when it was found");
            self.update_entries(record);
        }
    }

    /// Keeps only the first damage, because later ones may be its consequences.
    fn record_damage(&mut self, damage: Damage) {
        self.damage.get_or_insert(damage);
    }

    /// Applies to the entries the change that `record` made to the structure.
    fn update_entries(&mut self, record: Record<'static>) {
        match record {
            Record::Entry(entry) => self.entries.push(entry.into_owned()),
            // Any other record can only shorten the log.
            _ => {
                let length = self.structure.next().0 - self.structure.first().0;
                self.entries.truncate(length as usize);
            }
        }
    }
}

/// Collects the content of a directory, file by file.
struct Reader<'a> {
    dir: &'a Directory,
    watermark: Watermark,
    /// Whether a frame ends exactly at the watermark.
    watermark_met: bool,
    found: DirectoryContents,
}

impl<'a> Reader<'a> {
    fn new(dir: &'a Directory, slots: Option<Slots>) -> Self {
        let path = dir.path.join(watermark::FILE_NAME);
        let damaged = |reason| Some(Damage { path, offset: 0, reason });
        let damage = match slots {
            None => damaged("the file is missing"),
            Some(Slots { newest: None, .. }) => damaged("neither of its slots is readable"),
            Some(_) => None,
        };
        let slots = slots.unwrap_or_default();
        let watermark = slots.newest.map_or_else(Watermark::default, |(_, watermark)| watermark);
        let found = DirectoryContents {
            node: None,
            structure: LogStructure::new(LogIndex(1)),
            entries: Vec::new(),
            snapshot: None,
            unrecorded_snapshot: None,
            segments: Vec::new(),
            end: Position::default(),
            chain: 0,
            slots,
            torn_tail: None,
            damage,
            highest_seen: HighestSeen::default(),
            leftovers: Vec::new(),
        };
        Self { dir, watermark, watermark_met: false, found }
    }

    fn read_segments(&mut self, segments: &[(u64, PathBuf)]) -> Result<(), Error> {
        // The log is read even if only the watermark is damaged.
        let mut readable = true;
        for (place, (number, path)) in segments.iter().enumerate() {
            let bytes = self.dir.read_file(path)?;
            let is_last = place + 1 == segments.len();
            if readable && let Err(damage) = self.read_segment(*number, path, &bytes, is_last) {
                self.found.record_damage(damage);
                readable = false;
            }
            if !readable {
                self.record_highest(&bytes);
            }
        }
        if readable && let Err(damage) = self.check_watermark() {
            self.found.record_damage(damage);
        }
        Ok(())
    }

    fn read_segment(
        &mut self,
        number: u64,
        path: &Path,
        bytes: &[u8],
        is_last: bool,
    ) -> Result<(), Damage> {
        let damage = |at: usize, reason| Damage { path: path.into(), offset: at as u64, reason };
        let header = Header::decode(bytes).map_err(|reason| damage(0, reason))?;
        self.begin_segment(number, path, &header)?;
        let mut summary = SegmentSummary::new(path, bytes.len());
        let read = self.read_frames(bytes, &mut summary);
        self.found.segments.push(summary);
        read.map_err(|(at, reason)| damage(at, reason))?;

        let end = self.found.end.offset as usize;
        self.read_tail(path, end, &bytes[end..], is_last).map_err(|reason| damage(end, reason))
    }

    /// Checks that a segment continues the one before it.
    fn begin_segment(&mut self, number: u64, path: &Path, header: &Header) -> Result<(), Damage> {
        let damage = |reason| Err(Damage { path: path.to_path_buf(), offset: 0, reason });
        let found = &mut self.found;
        if header.segment != number {
            return damage("the segment does not match its file name");
        }
        // The oldest segment defines the start of the log. Each later one must continue it.
        if found.node.is_none() {
            found.node = Some(header.node);
            found.structure = LogStructure::new(header.first_index);
            found.chain = header.previous;
        } else if number != found.end.segment + 1 {
            let path = self.dir.numbered(found.end.segment + 1, segment::EXTENSION);
            return Err(Damage { path, offset: 0, reason: "the segment is missing" });
        } else if header.previous != found.chain || header.first_index != found.structure.next() {
            let path = self.dir.numbered(found.end.segment, segment::EXTENSION);
            let reason = "it does not end where the next segment starts";
            return Err(Damage { path, offset: found.end.offset, reason });
        } else if Some(header.node) != found.node {
            return damage("it belongs to another node");
        }
        found.structure.begin_segment(number);
        found.end = Position { segment: number, offset: HEADER_BYTES as u64 };
        Ok(())
    }

    /// Applies the valid frames of a segment. An error has the offset of the frame and the reason.
    fn read_frames(
        &mut self,
        bytes: &[u8],
        summary: &mut SegmentSummary,
    ) -> Result<(), (usize, &'static str)> {
        let mut at = HEADER_BYTES;
        while let Some(frame) = Frame::decode(&bytes[at..]) {
            if frame.previous() != self.found.chain {
                return Err((at, "a frame is out of sequence"));
            }
            let Some(record) = frame.record() else {
                return Err((at, "a frame holds records that this version cannot read"));
            };
            self.found.structure.apply(&record).map_err(|reason| (at, reason))?;
            summary.count(frame.bytes(), &record);
            self.found.update_entries(record);
            at += frame.bytes();
            self.found.chain = frame.checksum();
            self.found.end.offset = at as u64;
            if self.found.end == self.watermark.position {
                self.watermark_met = self.found.chain == self.watermark.chain;
            }
        }
        Ok(())
    }

    /// Classifies the bytes behind the last valid frame of a segment.
    fn read_tail(
        &mut self,
        path: &Path,
        end: usize,
        rest: &[u8],
        is_last: bool,
    ) -> Result<(), &'static str> {
        let written = written_bytes(rest);
        if written > 0 && !is_last {
            return Err("a frame is unreadable, and a later segment follows it");
        }
        let Watermark { position, .. } = self.watermark;
        if self.found.end.segment == position.segment && self.found.end < position {
            return Err(if written > 0 {
                "a frame that was durable is unreadable"
            } else {
                "frames that were durable are missing"
            });
        }
        if good_frames(rest).any(|(_, frame)| frame.begins_batch()) {
            return Err("a frame is unreadable, and a later write follows it");
        }
        if written > 0 {
            let path = path.to_path_buf();
            let offset = end as u64;
            let bytes = written as u64;
            self.found.torn_tail = Some(TornTail { path, offset, bytes });
        }
        Ok(())
    }

    /// Checks that the log reaches the watermark and matches its checksum.
    fn check_watermark(&self) -> Result<(), Damage> {
        let Watermark { position, .. } = self.watermark;
        let path = self.dir.numbered(position.segment, segment::EXTENSION);
        if position.segment > self.found.end.segment {
            return Err(Damage { path, offset: 0, reason: "the segment is missing" });
        }
        let is_here = self.found.segments.iter().any(|segment| path.ends_with(&segment.file));
        if is_here && !self.watermark_met {
            let reason = "this is not the log that was synced up to here";
            return Err(Damage { path, offset: position.offset, reason });
        }
        Ok(())
    }

    /// Reads the newest snapshot, which must be at least as new as the one that the log records.
    fn read_snapshot(&mut self, snapshots: &[(u64, PathBuf)]) -> Result<(), Error> {
        let marked = self.found.structure.snapshot;
        let newest = snapshots.last();
        if let Some(mark) = marked
            && newest.is_none_or(|(index, _)| mark.index.0 > *index)
        {
            let path = self.dir.numbered(mark.index.0, snapshot::EXTENSION);
            let missing = Damage { path, offset: 0, reason: "the snapshot is missing" };
            self.found.record_damage(missing);
        } else if let Some((index, path)) = newest {
            match snapshot::read(self.dir, path, *index)? {
                Ok(snapshot) => self.accept_snapshot(path, snapshot),
                Err(damage) => self.found.record_damage(damage),
            }
        }
        Ok(())
    }

    /// Checks that a snapshot fits the log, and keeps it. The log may not know it yet, if the
    /// process was killed before it recorded the snapshot.
    fn accept_snapshot(&mut self, path: &Path, snapshot: StoredSnapshot) {
        let mark = snapshot.mark();
        let known = self.found.structure.snapshot == Some(mark);
        let record = self.found.structure.snapshot_record(mark);
        let applied = match self.found.segments.first() {
            None => Err("the directory has no log"),
            Some(_) if known => Ok(()),
            Some(_) => self.found.structure.clone().apply(&record),
        };
        match applied {
            Err(reason) => {
                let damage = Damage { path: path.to_path_buf(), offset: 0, reason };
                self.found.record_damage(damage);
            }
            Ok(()) if known => {}
            Ok(()) => self.found.unrecorded_snapshot = Some(record),
        }
        self.found.snapshot = Some(snapshot);
    }

    /// Collects the highest index and term from frames outside the readable log.
    fn record_highest(&mut self, bytes: &[u8]) {
        let highest_seen = &mut self.found.highest_seen;
        for (_, frame) in good_frames(bytes) {
            match frame.record() {
                Some(Record::Entry(entry)) => highest_seen.raise(entry.index, entry.term),
                Some(Record::HardState(state)) => highest_seen.raise(LogIndex(0), state.term),
                Some(Record::Snapshot { mark, .. }) => highest_seen.raise(mark.index, mark.term),
                Some(Record::Repair { up_to: Some(index) }) => highest_seen.raise(index, Term(0)),
                Some(Record::Repair { up_to: None } | Record::Truncate { .. }) | None => {}
            }
        }
    }

    /// Makes the final checks, which need the whole content.
    fn finish(mut self) -> DirectoryContents {
        let found = &mut self.found;
        found
            .highest_seen
            .raise(found.structure.last_acknowledged(), found.structure.hard_state.term);
        found.highest_seen.raise(self.watermark.last_index, self.watermark.term);
        let covered = found.snapshot.as_ref().map_or(LogIndex(0), |snapshot| snapshot.index);
        if found.structure.first() > covered.next() {
            let first =
                found.segments.first().map_or_else(PathBuf::new, |first| first.file.clone());
            let reason = "entries before it are missing, and no snapshot covers them";
            found.record_damage(Damage { path: self.dir.path.join(first), offset: 0, reason });
        }
        self.found
    }
}

impl HighestSeen {
    fn raise(&mut self, index: LogIndex, term: Term) {
        self.last_index = self.last_index.max(index);
        self.term = self.term.max(term);
    }
}

impl SegmentSummary {
    fn new(path: &Path, bytes: usize) -> Self {
        Self {
            file: path.file_name().map_or_else(PathBuf::new, PathBuf::from),
            bytes: bytes as u64,
            used_bytes: HEADER_BYTES as u64,
            frames: 0,
            indices: None,
            terms: None,
        }
    }

    fn count(&mut self, bytes: usize, record: &Record<'_>) {
        self.used_bytes += bytes as u64;
        self.frames += 1;
        if let Record::Entry(entry) = record {
            let Entry { index, term, .. } = entry.as_ref();
            let (low, high) = self.indices.unwrap_or((*index, *index));
            self.indices = Some((low.min(*index), high.max(*index)));
            let (low, high) = self.terms.unwrap_or((*term, *term));
            self.terms = Some((low.min(*term), high.max(*term)));
        }
    }
}
