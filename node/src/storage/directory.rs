//! A data directory, and durable operations on its files.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use super::error::{Error, io, io_or_no_space};
use super::filesystem::{DataFile, FileSystem, MachineFiles};

/// The extension of files that are being written.
const TEMPORARY: &str = "tmp";

/// A data directory on some file system. A path stands for a directory on that of the machine.
#[derive(Clone, Debug)]
pub struct Directory {
    pub(super) files: Arc<dyn FileSystem>,
    pub(super) path: PathBuf,
}

impl<P: AsRef<Path> + ?Sized> From<&P> for Directory {
    fn from(path: &P) -> Self {
        Self::new(Arc::new(MachineFiles::default()), path)
    }
}

impl Directory {
    /// A directory on this file system.
    pub fn new<P: AsRef<Path> + ?Sized>(files: Arc<dyn FileSystem>, path: &P) -> Self {
        Self { files, path: path.as_ref().to_path_buf() }
    }

    /// The directory beside this one whose name has another extension.
    pub(super) fn beside(&self, extension: impl AsRef<OsStr>) -> Self {
        Self { files: self.files.clone(), path: self.path.with_added_extension(extension) }
    }

    /// Whether the directory is there.
    pub(super) fn exists(&self) -> bool {
        self.files.exists(&self.path)
    }

    /// The path of file `number` with an extension.
    pub(super) fn numbered(&self, number: u64, extension: &str) -> PathBuf {
        self.path.join(format!("{number:020}.{extension}"))
    }

    /// Creates the directory durably if it is missing.
    pub(super) fn create(&self) -> Result<(), Error> {
        if self.exists() {
            return Ok(());
        }
        self.files.create_directory(&self.path).map_err(io("create", &self.path))?;
        self.sync_parent()
    }

    /// Gives the directory durably the path of another one, which must be free.
    pub(super) fn rename(&self, to: &Self) -> Result<(), Error> {
        self.files.rename(&self.path, &to.path).map_err(io("rename", &self.path))?;
        to.sync_parent()
    }

    /// Creates a file atomically with the content that `fill` writes: temporary file, sync, rename,
    /// sync of the directory. A crash leaves at most a temporary file, and an error before the
    /// rename leaves none.
    pub(super) fn create_file(
        &self,
        path: &Path,
        fill: impl FnOnce(&dyn DataFile) -> std::io::Result<()>,
    ) -> Result<Box<dyn DataFile>, Error> {
        let temporary = path.with_added_extension(TEMPORARY);
        let file = self.fill_file(&temporary, fill).inspect_err(|_| {
            let _ = self.files.remove(&temporary); // Otherwise the next start removes it.
        })?;
        self.files.rename(&temporary, path).map_err(io("rename", &temporary))?;
        self.sync()?;
        Ok(file)
    }

    fn fill_file(
        &self,
        path: &Path,
        fill: impl FnOnce(&dyn DataFile) -> std::io::Result<()>,
    ) -> Result<Box<dyn DataFile>, Error> {
        let file = self.files.create(path).map_err(io_or_no_space("create", path))?;
        fill(&*file).map_err(io_or_no_space("write", path))?;
        file.sync_all().map_err(io_or_no_space("sync", path))?;
        Ok(file)
    }

    /// Opens a file for writing.
    pub(super) fn open_file(&self, path: &Path) -> Result<Box<dyn DataFile>, Error> {
        self.files.open(path).map_err(io("open", path))
    }

    pub(super) fn read_file(&self, path: &Path) -> Result<Vec<u8>, Error> {
        self.files.read(path).map_err(io("read", path))
    }

    pub(super) fn remove_file(&self, path: &Path) -> Result<(), Error> {
        self.files.remove(path).map_err(io("remove", path))
    }

    /// Lists the files, sorted by name.
    pub(super) fn list(&self) -> Result<Vec<PathBuf>, Error> {
        let mut paths = self.files.list(&self.path).map_err(io("list", &self.path))?;
        paths.sort();
        Ok(paths)
    }

    /// Makes created, renamed and removed files durable.
    pub(super) fn sync(&self) -> Result<(), Error> {
        self.files.sync_directory(&self.path).map_err(io("sync", &self.path))
    }

    fn sync_parent(&self) -> Result<(), Error> {
        let parent = self.path.parent().filter(|parent| *parent != Path::new(""));
        let parent = parent.unwrap_or_else(|| Path::new("."));
        self.files.sync_directory(parent).map_err(io("sync", parent))
    }

    /// The time that measures how long operations take.
    pub(super) fn now(&self) -> Duration {
        self.files.now()
    }
}

/// Parses the number in a file name `NUMBER.extension` with 20 digits.
pub(super) fn number(path: &Path, extension: &str) -> Option<u64> {
    let stem = path.file_name()?.to_str()?.strip_suffix(extension)?.strip_suffix('.')?;
    let is_number = stem.len() == 20 && stem.bytes().all(|byte| byte.is_ascii_digit());
    if is_number { stem.parse().ok() } else { None }
}

/// Whether a file is left over from a crash within [`Directory::create_file`].
pub(super) fn is_temporary(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == TEMPORARY)
}
