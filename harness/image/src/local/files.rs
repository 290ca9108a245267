//! Reads the files of a directory or a tar archive, without extracting them.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, Read, Seek};
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, anyhow, bail, ensure};
use faultline_base::sanitize;
use tar::{Entry, EntryType};

use crate::limits::{self, HeaderLimit, IMAGE_BYTES_MAX, LINKS_MAX};
use crate::manifest::Blob;
use crate::unpack::{Compression, cleaned, decompressed};

/// The entries of an archive, which has a few for each layer.
const MEMBERS_MAX: usize = 100_000;
/// File systems round times by up to this much, so a younger file can change and keep its times.
const TIME_RESOLUTION: Duration = Duration::from_secs(2);

/// The files of a local image.
pub(crate) enum Files {
    Directory(PathBuf),
    Archive(File, HashMap<PathBuf, Member>),
}

/// An entry of an archive.
pub(crate) enum Member {
    /// The position of its content in the archive.
    Bytes(Range<u64>),
    /// `docker save` links to a layer that occurs twice.
    Link(PathBuf),
}

/// A part of a file.
pub(crate) struct Section {
    file: File,
    unread: Range<u64>,
}

impl Files {
    pub(crate) fn directory(path: &Path) -> Result<Self> {
        let metadata = fs::metadata(path).with_context(|| cannot_read(path))?;
        ensure!(metadata.is_dir(), "it is no directory; use `oci-archive:` for a tar archive");
        Ok(Self::Directory(path.into()))
    }

    /// Reads only the headers of an uncompressed archive.
    pub(crate) fn archive(mut file: File) -> Result<Self> {
        file.rewind()?;
        let members = members(&file).map_err(|error| {
            anyhow!("truncated or not a tar archive: {}", sanitize::line(&error))
        })?;
        Ok(Self::Archive(file, members))
    }

    pub(crate) fn has(&self, path: &str) -> bool {
        match self {
            Self::Directory(directory) => directory.join(path).exists(),
            Self::Archive(_, members) => members.contains_key(Path::new(path)),
        }
    }

    pub(crate) fn open(&self, path: &str) -> Result<Section> {
        let shown = || format!("`{}`", sanitize::line(&path));
        let path = cleaned(Path::new(path)).with_context(shown)?;
        match self {
            Self::Directory(directory) => {
                let file = open(&directory.join(path))?;
                Ok(Section { unread: 0..file.metadata()?.len(), file })
            }
            Self::Archive(file, members) => {
                let unread = follow(members, &path).with_context(shown)?;
                Ok(Section { file: file.try_clone()?, unread })
            }
        }
    }

    pub(crate) fn blob(&self, blob: &Blob) -> Result<Section> {
        self.open(&format!("blobs/sha256/{}", blob.digest.hex()))
    }

    pub(crate) fn document(&self, path: &str) -> Result<Vec<u8>> {
        limits::read_document(self.open(path)?)
            .with_context(|| format!("`{}`", sanitize::line(&path)))
    }
}

impl Read for Section {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let wanted = (self.unread.end - self.unread.start).min(buffer.len() as u64);
        let length = self.file.read_at(&mut buffer[..wanted as usize], self.unread.start)?;
        self.unread.start += length as u64;
        Ok(length)
    }
}

/// Opens a regular file. Opening a FIFO would wait for a writer.
pub(crate) fn open(path: &Path) -> Result<File> {
    let open = || {
        ensure!(fs::metadata(path)?.is_file(), "not a regular file");
        Ok(File::open(path)?)
    };
    open().with_context(|| cannot_read(path))
}

pub(crate) fn is_compressed(file: &mut File) -> Result<bool> {
    let (compression, _) = Compression::detect(file)?;
    file.rewind()?;
    Ok(compression != Compression::None)
}

/// Decompresses an archive into a temporary file.
pub(crate) fn decompress_into(mut file: File, directory: &Path) -> Result<File> {
    let mut plain = tempfile::tempfile_in(directory)?;
    let bytes = io::copy(&mut decompressed(&mut file)?.take(IMAGE_BYTES_MAX + 1), &mut plain)?;
    limits::check_size(bytes, IMAGE_BYTES_MAX)?;
    Ok(plain)
}

/// Returns a text that changes with the contents of a file. None if the file is too young for that.
pub(crate) fn stamp(file: &File) -> Result<Option<String>> {
    let metadata = file.metadata()?;
    // Unlike the time of modification, no tool can set the time of the last change.
    let seconds = metadata.ctime().unsigned_abs();
    let changed = UNIX_EPOCH + Duration::new(seconds, metadata.ctime_nsec() as u32);
    let identity = (metadata.dev(), metadata.ino(), metadata.len(), metadata.modified()?, changed);
    let is_old_enough = changed + TIME_RESOLUTION < SystemTime::now();
    Ok(is_old_enough.then(|| format!("{identity:?}")))
}

fn cannot_read(path: &Path) -> String {
    format!("cannot read {}", sanitize::line(&path.display()))
}

/// Indexes the entries of an archive by their paths.
fn members(file: &File) -> Result<HashMap<PathBuf, Member>> {
    let limit = HeaderLimit::default();
    let length = file.metadata()?.len();
    let mut archive = limit.archive(file);
    let mut entries = archive.entries_with_seek()?;
    let mut members = HashMap::new();
    for _ in 0..=MEMBERS_MAX {
        let Some(entry) = limit.next(&mut entries).transpose()? else { return Ok(members) };
        let path = cleaned(&entry.path()?)?;
        let start = entry.raw_file_position();
        let bytes = start..start.saturating_add(entry.size());
        ensure!(bytes.end <= length, "it ends within `{}`", path.display());
        let member = link(&path, &entry)?.map_or(Member::Bytes(bytes), Member::Link);
        members.insert(path, member);
    }
    bail!("it has more than {MEMBERS_MAX} entries")
}

/// Returns the target of an entry that is a link. It is only looked up in the archive.
fn link(path: &Path, entry: &Entry<'_, impl Read>) -> Result<Option<PathBuf>> {
    let target = match (entry.header().entry_type(), entry.link_name()?) {
        (EntryType::Symlink, Some(target)) => path.parent().unwrap_or(path).join(target),
        (EntryType::Link, Some(target)) => target.into_owned(),
        _ => return Ok(None),
    };
    cleaned(&target).map(Some)
}

/// Follows links to a file, and returns the position of its content in the archive.
fn follow<'a>(members: &'a HashMap<PathBuf, Member>, mut path: &'a Path) -> Result<Range<u64>> {
    for _ in 0..=LINKS_MAX {
        match members.get(path).context("the archive lacks this file; is it truncated?")? {
            Member::Bytes(range) => return Ok(range.clone()),
            Member::Link(target) => path = target,
        }
    }
    bail!("too many levels of symbolic links")
}
