//! The contents of the files of a disk, by number: one real file each, or in memory.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustix::fs::{FallocateFlags, SeekFrom, fallocate, seek};
use rustix::io::Errno;

use crate::journal::Inode;

/// The most files that are open at once. A harness has a disk for each node, and its own sockets.
const OPEN_MAX: usize = 32;

/// Keeps the contents of files. A content that was never written is empty.
pub(crate) trait ObjectStore {
    /// Reads bytes. Behind the end, they are zeros.
    fn read_at(&mut self, inode: Inode, offset: u64, bytes: &mut [u8]) -> io::Result<()>;

    fn write_at(&mut self, inode: Inode, offset: u64, bytes: &[u8]) -> io::Result<()>;

    /// Truncates the content, or extends it by zeros.
    fn set_len(&mut self, inode: Inode, bytes: u64) -> io::Result<()>;

    /// Replaces a range within a content by zeros.
    fn punch(&mut self, inode: Inode, range: Range<u64>) -> io::Result<()> {
        write_zeros(self, inode, range)
    }

    fn remove(&mut self, inode: Inode);
}

fn write_zeros<S>(objects: &mut S, inode: Inode, range: Range<u64>) -> io::Result<()>
where
    S: ObjectStore + ?Sized,
{
    let zeros = [0; 4096];
    let length = |offset: u64| zeros.len().min((range.end - offset) as usize);
    let mut offsets = range.clone().step_by(zeros.len());
    offsets.try_for_each(|offset| objects.write_at(inode, offset, &zeros[..length(offset)]))
}

/// Contents in memory.
#[derive(Debug, Default)]
pub(crate) struct MemoryObjects(BTreeMap<Inode, Vec<u8>>);

impl MemoryObjects {
    /// Returns a whole content.
    pub(crate) fn content(&self, inode: Inode) -> Vec<u8> {
        self.0.get(&inode).cloned().unwrap_or_default()
    }
}

impl ObjectStore for MemoryObjects {
    fn read_at(&mut self, inode: Inode, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        let content = self.0.get(&inode).and_then(|content| content.get(offset as usize..));
        let content = content.unwrap_or_default();
        let available = bytes.len().min(content.len());
        bytes[..available].copy_from_slice(&content[..available]);
        bytes[available..].fill(0);
        Ok(())
    }

    fn write_at(&mut self, inode: Inode, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let content = self.0.entry(inode).or_default();
        let from = offset as usize;
        let to = offset as usize + bytes.len();
        if content.len() < to {
            content.resize(to, 0);
        }
        content[from..to].copy_from_slice(bytes);
        Ok(())
    }

    fn set_len(&mut self, inode: Inode, bytes: u64) -> io::Result<()> {
        self.0.entry(inode).or_default().resize(bytes as usize, 0);
        Ok(())
    }

    fn remove(&mut self, inode: Inode) {
        self.0.remove(&inode);
    }
}

/// A directory of contents.
#[derive(Debug)]
pub(crate) struct Objects {
    directory: PathBuf,
    /// A cache of open files, the most recently used first.
    open: VecDeque<(Inode, Arc<File>)>,
    /// The ranges that have blocks by `fallocate`. They look like holes until they are written.
    reserved: BTreeMap<Inode, Vec<Range<u64>>>,
}

impl Objects {
    /// Creates the directory.
    pub(crate) fn create(directory: PathBuf) -> io::Result<Self> {
        std::fs::create_dir(&directory)?;
        Ok(Self { directory, open: VecDeque::new(), reserved: BTreeMap::new() })
    }

    pub(crate) fn directory(&self) -> &Path {
        &self.directory
    }

    pub(crate) fn path(&self, inode: Inode) -> PathBuf {
        self.directory.join(inode.to_string())
    }

    /// Returns the number of 512-byte blocks that a content takes.
    pub(crate) fn blocks(&self, inode: Inode) -> u64 {
        self.path(inode).metadata().map_or(0, |found| found.blocks())
    }

    /// Reserves blocks, if the real file system can.
    pub(crate) fn reserve(&mut self, inode: Inode, range: Range<u64>) -> io::Result<()> {
        let length = range.end - range.start;
        let reserved = self.reserved.entry(inode).or_default();
        match reserved.iter_mut().rfind(|it| (it.start..=it.end).contains(&range.start)) {
            Some(earlier) => earlier.end = earlier.end.max(range.end),
            None => reserved.push(range.clone()),
        }
        match fallocate(self.file(inode)?, FallocateFlags::KEEP_SIZE, range.start, length) {
            Err(Errno::OPNOTSUPP) => Ok(()),
            other => Ok(other?),
        }
    }

    /// Whether a range can be written without new blocks. The last block of a file counts as
    /// exactly full, or a log of small records would not notice a short fault.
    pub(crate) fn has_blocks(&mut self, inode: Inode, range: &Range<u64>) -> io::Result<bool> {
        let file = self.file(inode)?;
        let found = file.metadata()?;
        // It may have been preallocated before the disk was mounted.
        let is_dense = found.blocks() * 512 >= found.len();

        // Skip from one extent of data or reserved blocks to the next, until a gap appears.
        let mut at = range.start;
        while at < range.end {
            let data_end =
                if is_dense { found.len() } else { seek(&file, SeekFrom::Hole(at)).unwrap_or(0) };
            let reserved =
                self.reserved.get(&inode).into_iter().flatten().filter(|it| it.contains(&at));
            let allocated_end = reserved.map(|it| it.end).fold(data_end, u64::max);
            if allocated_end <= at {
                return Ok(false);
            }
            at = allocated_end;
        }
        Ok(true)
    }

    /// Removes a range from the reserved ones, which may split one of them in two.
    fn unreserve(&mut self, inode: Inode, freed: &Range<u64>) {
        let Some(reserved) = self.reserved.get_mut(&inode) else { return };
        let rest =
            |it: &Range<u64>| [it.start..it.end.min(freed.start), it.start.max(freed.end)..it.end];
        *reserved = reserved.iter().flat_map(rest).filter(|it| !it.is_empty()).collect();
    }

    /// Opens a content for reading and writing, and creates it if it is new.
    pub(crate) fn file(&mut self, inode: Inode) -> io::Result<Arc<File>> {
        if let Some(place) = self.open.iter().position(|(open, _)| *open == inode) {
            let found = self.open.remove(place).expect("it was just found");
            self.open.push_front(found);
        } else {
            let mut options = File::options();
            options.read(true).write(true).create(true).truncate(false);
            let file = options.open(self.path(inode))?;
            self.open.truncate(OPEN_MAX - 1);
            self.open.push_front((inode, Arc::new(file)));
        }
        Ok(self.open[0].1.clone())
    }
}

impl ObjectStore for Objects {
    fn read_at(&mut self, inode: Inode, mut offset: u64, mut bytes: &mut [u8]) -> io::Result<()> {
        let file = self.file(inode)?;
        while !bytes.is_empty() {
            match file.read_at(bytes, offset) {
                Ok(0) => break,
                Ok(read) => {
                    offset += read as u64;
                    bytes = &mut bytes[read..];
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        bytes.fill(0);
        Ok(())
    }

    fn write_at(&mut self, inode: Inode, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.file(inode)?.write_all_at(bytes, offset)
    }

    fn set_len(&mut self, inode: Inode, bytes: u64) -> io::Result<()> {
        let file = self.file(inode)?;
        if bytes <= file.metadata()?.len() {
            self.unreserve(inode, &(bytes..u64::MAX));
        }
        file.set_len(bytes)
    }

    fn punch(&mut self, inode: Inode, range: Range<u64>) -> io::Result<()> {
        self.unreserve(inode, &range);
        let mode = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
        match fallocate(self.file(inode)?, mode, range.start, range.end - range.start) {
            Err(Errno::OPNOTSUPP) => write_zeros(self, inode, range),
            other => Ok(other?),
        }
    }

    fn remove(&mut self, inode: Inode) {
        self.reserved.remove(&inode);
        self.open.retain(|(open, _)| *open != inode);
        // A file that was never written has none.
        let _ = std::fs::remove_file(self.path(inode));
    }
}
