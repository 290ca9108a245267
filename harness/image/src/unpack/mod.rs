//! Applies layers to a root file system, as Docker does.
//!
//! Owners, setuid bits, extended attributes and devices are left out, because an ordinary user
//! cannot create them. The owner can read every file and change every directory.

mod compression;
#[cfg(test)]
mod tests;
mod tree;

use std::collections::HashSet;
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail, ensure};
use faultline_base::sanitize;
use rustix::fs::{AtFlags, CWD, FileType, Mode, Timespec, Timestamps};
use tar::{Entry, EntryType};

pub(crate) use self::compression::{Compression, decompressed};
use self::tree::Tree;
pub(crate) use self::tree::cleaned;
use crate::digest::{Digest, Hashing};
use crate::limits::{self, FILES_MAX, HeaderLimit, IMAGE_BYTES_MAX};

/// The beginning of the name of an entry that deletes a file of a lower layer.
const WHITEOUT: &[u8] = b".wh.";
/// The name of an entry that empties its directory of all that lower layers have put there.
const OPAQUE: &[u8] = b".wh..wh..opq";
/// The beginning of other names that only the AUFS driver uses.
const AUFS: &[u8] = b".wh..wh.";
/// Where AUFS keeps the files that hard links of the same layer refer to.
const AUFS_LINKS: &str = ".wh..wh.plnk";

/// The bits of a mode that are kept: the permissions and the sticky bit.
const KEPT_MODE: u32 = 0o1777;
/// The permissions that the owner has on every file, and on every directory.
const OWNER_READ: u32 = 0o400;
const OWNER_ALL: u32 = 0o700;

pub(crate) struct Unpacker {
    tree: Tree,
    /// The devices that were left out. So are hard links to them.
    devices: HashSet<PathBuf>,
    /// The bytes of the uncompressed layers so far.
    layer_bytes: u64,
    /// The bytes of the files so far. Sparse files make it the larger sum.
    file_bytes: u64,
    bytes_max: u64,
}

impl Unpacker {
    /// Creates an empty root directory.
    pub(crate) fn new(root: &Path) -> Result<Self> {
        Self::with_limits(root, IMAGE_BYTES_MAX, FILES_MAX)
    }

    fn with_limits(root: &Path, bytes_max: u64, files_max: u64) -> Result<Self> {
        let tree = Tree::create(root, files_max)?;
        Ok(Self { tree, devices: HashSet::new(), layer_bytes: 0, file_bytes: 0, bytes_max })
    }

    /// Applies a layer, which may be compressed. After an error the tree must be discarded.
    pub(crate) fn apply(&mut self, layer: &mut dyn Read, diff_id: &Digest) -> Result<()> {
        self.tree.begin_layer();
        // One byte beyond the limit is enough to notice that it was exceeded.
        let allowed = self.bytes_max - self.layer_bytes + 1;
        let mut source = Hashing::new(decompressed(layer)?).take(allowed);
        // Some tools omit the padding of the last file. The digest distinguishes that from a
        // truncation.
        let applied = self.apply_entries(&mut source.by_ref().chain(&[0; 1024][..]));
        let applied = applied.and_then(|()| Ok(io::copy(&mut source, &mut io::sink())?));

        // The size is checked first, because reaching the limit looks like a truncated archive.
        self.layer_bytes += allowed - source.limit();
        self.check_size()?;
        applied?;
        self.tree.discard(AUFS_LINKS)?;
        diff_id.verify(&source.into_inner().finish())
    }

    fn check_size(&self) -> Result<()> {
        limits::check_size(self.layer_bytes.max(self.file_bytes), self.bytes_max)
            .map_err(|error| anyhow!("the unpacked image is {error}"))
    }

    fn apply_entries(&mut self, source: &mut dyn Read) -> Result<()> {
        let limit = HeaderLimit::default();
        let mut archive = limit.archive(source);
        let mut entries = archive.entries()?;
        while let Some(entry) = limit.next(&mut entries) {
            let mut entry = entry.map_err(|error| {
                anyhow!("damaged or not a tar archive: {}", sanitize::line(&error))
            })?;
            let name = entry.path()?.into_owned();
            self.apply_entry(&name, &mut entry)
                .with_context(|| format!("`{}`", sanitize::line(&name.display())))?;
            io::copy(&mut entry, &mut io::sink())?;
        }
        Ok(())
    }

    fn apply_entry(&mut self, name: &Path, entry: &mut Entry<'_, impl Read>) -> Result<()> {
        self.tree.count_file()?;
        self.file_bytes = self.file_bytes.saturating_add(entry.size());
        self.check_size()?;
        if entry.header().entry_type() == EntryType::XGlobalHeader {
            return Ok(());
        }
        let path = cleaned(name)?;
        let directory = path.parent().unwrap_or(&path);
        let last = path.file_name().unwrap_or_default().as_bytes();
        if last == OPAQUE {
            return self.tree.hide_contents(directory);
        }
        if directory == Path::new(AUFS_LINKS) {
            return self.create(&path, entry);
        }
        if path.iter().any(|part| part.as_bytes().starts_with(AUFS)) {
            return Ok(());
        }
        match last.strip_prefix(WHITEOUT) {
            Some(b"" | b"." | b"..") => bail!("the whiteout names no file"),
            Some(hidden) => self.tree.hide(directory, OsStr::from_bytes(hidden)),
            None => self.create(&path, entry),
        }
    }

    fn create(&mut self, path: &Path, entry: &mut Entry<'_, impl Read>) -> Result<()> {
        let mode = entry.header().mode()? & KEPT_MODE;
        let created = match kind(entry)? {
            EntryType::Directory => return self.tree.directory(path, mode | OWNER_ALL),
            EntryType::Link => return self.hard_link(path, &cleaned(&link_target(entry)?)?),
            EntryType::Char | EntryType::Block => return self.omit_device(path),
            EntryType::Symlink => {
                let link = self.tree.vacate(path)?;
                symlink(link_target(entry)?, &link)?;
                link
            }
            EntryType::Fifo => {
                let fifo = self.tree.vacate(path)?;
                rustix::fs::mknodat(CWD, &fifo, FileType::Fifo, Mode::empty(), 0)?;
                fs::set_permissions(&fifo, Permissions::from_mode(mode | OWNER_READ))?;
                fifo
            }
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
                let file = self.tree.vacate(path)?;
                write_file(&file, entry, mode | OWNER_READ)?;
                file
            }
            other => bail!("entries of type {other:?} are not supported"),
        };
        // Caches of Python and Java are only valid with the times of their sources.
        set_time(&created, entry.header().mtime().unwrap_or(0))
    }

    fn hard_link(&mut self, path: &Path, target: &Path) -> Result<()> {
        let original = self.tree.find(target)?;
        match original {
            None if self.devices.contains(target) => self.omit_device(path),
            None => bail!("it links to `{}`, which is missing", sanitize::line(&target.display())),
            Some(original) => self.tree.hard_link(path, &original),
        }
    }

    fn omit_device(&mut self, path: &Path) -> Result<()> {
        self.devices.insert(path.into());
        self.tree.vacate(path).map(drop)
    }
}

fn kind(entry: &mut Entry<'_, impl Read>) -> Result<EntryType> {
    // `tar` would take the map of the holes for a part of the file.
    let mut extensions = entry.pax_extensions()?.into_iter().flatten().flatten();
    let is_sparse = extensions.any(|extension| extension.key_bytes().starts_with(b"GNU.sparse."));
    ensure!(!is_sparse, "sparse files in the PAX format are not supported");
    Ok(match entry.header().entry_type() {
        EntryType::Regular if entry.path_bytes().ends_with(b"/") => EntryType::Directory,
        kind => kind,
    })
}

fn link_target(entry: &Entry<'_, impl Read>) -> Result<PathBuf> {
    Ok(entry.link_name()?.context("the link has no target")?.into_owned())
}

fn write_file(path: &Path, entry: &mut Entry<'_, impl Read>, mode: u32) -> Result<()> {
    let mut file = File::create_new(path)?;
    let copied = io::copy(entry, &mut file)?;
    ensure!(copied == entry.size(), "truncated: the layer ends within this file");
    Ok(file.set_permissions(Permissions::from_mode(mode))?)
}

fn set_time(path: &Path, seconds: u64) -> Result<()> {
    let time = Timespec { tv_sec: seconds.try_into().unwrap_or(0), tv_nsec: 0 };
    let times = Timestamps { last_access: time, last_modification: time };
    Ok(rustix::fs::utimensat(CWD, path, &times, AtFlags::SYMLINK_NOFOLLOW)?)
}
