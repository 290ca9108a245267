//! The directory of the cache.
//!
//! Everything is made in `work/` and then renamed, so that a killed process leaves nothing
//! incomplete elsewhere.

use std::fs::{self, DirBuilder, File};
use std::io::Write;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use faultline_base::err;
use faultline_base::lock::Lock;
use tempfile::{NamedTempFile, TempDir};

use crate::digest::Digest;
use crate::manifest::{Config, Configuration};

/// Unpacked images by their digests, each with [`CONFIGURATION`] and [`ROOT`].
const UNPACKED: &str = "unpacked";
const CONFIGURATION: &str = "config.json";
const ROOT: &str = "root";
/// Downloaded layers by their digests.
const LAYERS: &str = "layers";
/// The digest of the image that a name had when it was last loaded.
const NAMES: &str = "names";
const LOCKS: &str = "locks";
/// Unfinished work.
const WORK: &str = "work";

/// The pause between two attempts to take the lock of an image.
const LOCK_POLL: Duration = Duration::from_millis(50);
/// The user is told about the wait after this many attempts.
const LOCK_ATTEMPTS_BEFORE_NOTICE: u64 = 40;

/// An unpacked image.
#[derive(Clone, Debug)]
pub struct Image {
    /// The digest of its configuration, which Docker calls the image ID: `sha256:…`.
    pub digest: String,
    /// Its root file system in the cache. All files belong to the current user.
    pub root: PathBuf,
    pub config: Config,
}

#[derive(Clone, Debug)]
pub(crate) struct Store(PathBuf);

/// A directory that is removed when it is dropped, or by a later process if this one is killed.
pub(crate) struct Workspace {
    directory: TempDir,
    /// The shared lock on all unfinished work.
    _lock: File,
}

impl Store {
    /// Opens the cache where the environment says. `FAULTLINE_CACHE` has no alternative.
    pub(crate) fn of_user() -> Result<Self> {
        let variable =
            |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
        let bases = match variable("FAULTLINE_CACHE") {
            Some(base) => [Some(base), None],
            None => [variable("XDG_CACHE_HOME"), variable("HOME").map(|home| home.join(".cache"))],
        };
        let mut reasons = String::new();
        for base in bases.into_iter().flatten() {
            match Self::at(&base.join("faultline/images")) {
                Ok(store) => return Ok(store),
                Err(error) => reasons += &format!("{error:#}; "),
            }
        }
        bail!("no cache for images: {reasons}set FAULTLINE_CACHE to a directory that you can write")
    }

    pub(crate) fn at(directory: &Path) -> Result<Self> {
        let create = || {
            // Images may be private, and have directories that anybody may write.
            DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
            let is_ours = fs::metadata(directory)?.uid() == rustix::process::geteuid().as_raw();
            ensure!(is_ours, "it belongs to another user");
            rustix::fs::access(directory, rustix::fs::Access::WRITE_OK)?;
            for part in [UNPACKED, LAYERS, NAMES, LOCKS] {
                fs::create_dir_all(directory.join(part))?;
            }
            Ok(Self(directory.canonicalize()?))
        };
        create().with_context(|| format!("cannot use {}", directory.display()))
    }

    /// Returns an image if it is unpacked.
    pub(crate) fn image(&self, digest: &Digest) -> Result<Option<Image>> {
        let directory = self.0.join(UNPACKED).join(digest.hex());
        let root = directory.join(ROOT);
        let bytes = fs::read(directory.join(CONFIGURATION)).unwrap_or_default();
        if Digest::of(&bytes) != *digest || !root.is_dir() {
            return Ok(None);
        }
        let config = Configuration::parse(&bytes)?.config;
        Ok(Some(Image { digest: digest.to_string(), root, config }))
    }

    /// Returns the image of a configuration. If it is not there, `fill` makes its root directory.
    pub(crate) fn image_or_add(
        &self,
        configuration: &[u8],
        fill: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<Image> {
        let digest = Digest::of(configuration);
        if let Some(image) = self.image(&digest)? {
            return Ok(image);
        }
        let _lock = self.lock(&digest)?;
        // Another process may have unpacked it while this one waited for the lock.
        if self.image(&digest)?.is_none() {
            let workspace = self.workspace()?;
            let new = workspace.path().join("new");
            fs::create_dir(&new)?;
            fs::write(new.join(CONFIGURATION), configuration)?;
            fill(&new.join(ROOT))?;
            self.publish(&new, &digest).with_context(|| self.cannot_write())?;
        }
        self.image(&digest)?.context("it was removed from the cache just now")
    }

    /// Returns the image that was last remembered under a name, if it is still there.
    pub(crate) fn recall(&self, name: &str) -> Option<Image> {
        let digest = Digest::parse(&fs::read_to_string(self.name_file(name)).ok()?).ok()?;
        self.image(&digest).ok()?
    }

    pub(crate) fn remember(&self, name: &str, image: &Image) -> Result<()> {
        let path = self.name_file(name);
        let digest = image.digest.as_bytes();
        if fs::read(&path).is_ok_and(|old| old == digest) {
            return Ok(());
        }
        self.write(&path, |file| Ok(file.write_all(digest)?)).with_context(|| self.cannot_write())
    }

    /// Returns where a downloaded layer is kept. Its reader verifies it.
    pub(crate) fn layer(&self, digest: &Digest) -> PathBuf {
        self.0.join(LAYERS).join(digest.hex())
    }

    /// Replaces a file of the cache, unless `fill` fails.
    pub(crate) fn write(
        &self,
        path: &Path,
        fill: impl FnOnce(&mut File) -> Result<()>,
    ) -> Result<()> {
        let workspace = self.workspace()?;
        let mut file = NamedTempFile::new_in(workspace.path())?;
        fill(file.as_file_mut())?;
        file.persist(path)?;
        Ok(())
    }

    pub(crate) fn workspace(&self) -> Result<Workspace> {
        let create = || {
            let path = self.0.join(LOCKS).join(WORK);
            let lock = File::options().read(true).append(true).create(true).open(path)?;
            // Every workspace holds a shared lock. An exclusive one proves that none is in use.
            if lock.try_lock().is_ok() {
                self.remove_abandoned_work();
                lock.unlock()?;
            }
            // On a file system without locks, abandoned work is not removed either.
            let _ = lock.lock_shared();
            fs::create_dir_all(self.0.join(WORK))?;
            anyhow::Ok(Workspace { directory: TempDir::new_in(self.0.join(WORK))?, _lock: lock })
        };
        create().with_context(|| self.cannot_write())
    }

    /// Renames before it removes. If a host that does not see our locks is at work, it then fails
    /// and does not publish half a tree.
    fn remove_abandoned_work(&self) {
        let abandoned = self.0.join("abandoned");
        let _ = fs::remove_dir_all(&abandoned);
        let _ = fs::rename(self.0.join(WORK), &abandoned);
        let _ = fs::remove_dir_all(&abandoned);
    }

    /// Waits until no other process unpacks an image. The lock only saves work.
    fn lock(&self, digest: &Digest) -> Result<Lock> {
        let path = self.0.join(LOCKS).join(digest.hex());
        let mut attempts = 0_u64;
        loop {
            let file = File::create(&path).with_context(|| self.cannot_write())?;
            if let Some(lock) = Lock::take(file) {
                return Ok(lock);
            }
            attempts += 1;
            if attempts == LOCK_ATTEMPTS_BEFORE_NOTICE {
                err!("faultline: waiting for another process that unpacks the image {digest}");
            }
            std::thread::sleep(LOCK_POLL);
        }
    }

    /// Moves a complete image from a workspace to its place in the cache.
    fn publish(&self, new: &Path, digest: &Digest) -> Result<()> {
        // After a power loss the files could be empty otherwise, and nothing verifies them again.
        rustix::fs::syncfs(File::open(new)?)?;
        let target = self.0.join(UNPACKED).join(digest.hex());
        if fs::rename(new, &target).is_err() && self.image(digest)?.is_none() {
            // Part of the image was removed. The rest goes with the workspace.
            fs::rename(&target, new.with_file_name("old"))?;
            fs::rename(new, &target)?;
        }
        Ok(())
    }

    /// Returns the file that records the image of a name. It depends on the architecture, because
    /// different hosts may share a home directory.
    fn name_file(&self, name: &str) -> PathBuf {
        let key = format!("{} {name}", std::env::consts::ARCH);
        self.0.join(NAMES).join(Digest::of(key.as_bytes()).hex())
    }

    fn cannot_write(&self) -> String {
        format!("cannot write to the cache {}", self.0.display())
    }
}

impl Workspace {
    pub(crate) fn path(&self) -> &Path {
        self.directory.path()
    }
}
