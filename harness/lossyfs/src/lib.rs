//! A file system that loses what was not synced when its power fails.
//!
//! SIGKILL does not do that: what a killed process has written is in the page cache, and survives.
//! Here it is known of each write and each name whether it is durable (`journal.rs`), and the rest
//! can be taken back.
//!
//! A disk is an ordinary directory while it has no power. With [`mount`] and [`LossyDisk::start`]
//! it becomes a FUSE file system at the same place, for the processes of one mount namespace. Their
//! writes go through to files beside the directory. So memory maps work, and a disk may be larger
//! than the memory. The mount vanishes with its namespace.
//!
//! A [`MemoryDisk`] is the same without a kernel, for simulations.

mod contents;
mod dirty;
mod disk;
mod faults;
mod filesystem;
mod followed;
mod journal;
mod loss;
mod memory;
mod objects;
mod sink;
mod torn;
mod tree;
mod unsupported;
mod unwritten;
mod xattrs;

use std::collections::BTreeSet;
use std::ffi::CString;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use fuser::{Config, INodeNo, Notifier, Session, SessionACL};
use rustix::fs::{Mode, OFlags, open};
use rustix::io::Errno;
use rustix::mount::{MountFlags, UnmountFlags};
use rustix::process::{getegid, geteuid};

use self::disk::{Aim, Disk, Skew};
pub use self::faults::{Access, AccessKind, Decision, Faults};
use self::filesystem::{LossyFilesystem, lock};
use self::followed::Followed;
pub use self::followed::Follower;
pub use self::journal::DirectoryEntries;
pub use self::loss::{Damage, DamagedFile, Loss, Torn};
pub use self::memory::MemoryDisk;
pub use self::sink::serve_sink;
pub use self::torn::{Choose, TornWrite};
pub use self::unsupported::Unsupported;

/// How often an unmount is tried while killed processes still end, and the pause in between.
const UNMOUNT_ATTEMPTS: u32 = 200;
const UNMOUNT_PAUSE: Duration = Duration::from_millis(5);

/// Mounts a file system at a directory, in the mount namespace of the calling thread. Returns the
/// device for [`LossyDisk::start`]. Until then, whoever enters the directory waits.
pub fn mount(directory: &Path) -> io::Result<OwnedFd> {
    let device = open("/dev/fuse", OFlags::RDWR | OFlags::CLOEXEC, Mode::empty())
        .map_err(|error| io::Error::other(format!("cannot open /dev/fuse: {error}")))?;
    let user = geteuid().as_raw();
    let group = getegid().as_raw();
    let options = format!(
        "fd={},rootmode=40000,user_id={user},group_id={group},allow_other,default_permissions",
        device.as_raw_fd()
    );
    let options = CString::new(options).expect("it has no zero bytes");
    let flags = MountFlags::NOSUID | MountFlags::NODEV | MountFlags::NOATIME;
    rustix::mount::mount("faultline", directory, "fuse.lossyfs", flags, Some(options.as_c_str()))?;
    Ok(device)
}

/// Unmounts the file system at a directory. What programs wrote through memory maps reaches it
/// first. If processes still use it after a second, it vanishes with the last of them.
pub fn unmount(directory: &Path) -> io::Result<()> {
    for _ in 0..UNMOUNT_ATTEMPTS {
        match rustix::mount::unmount(directory, UnmountFlags::NOFOLLOW) {
            Err(Errno::BUSY) => std::thread::sleep(UNMOUNT_PAUSE),
            other => return Ok(other?),
        }
    }
    Ok(rustix::mount::unmount(directory, UnmountFlags::NOFOLLOW | UnmountFlags::DETACH)?)
}

/// A mounted disk. If it is dropped, it keeps everything that was written.
#[derive(Debug)]
pub struct LossyDisk {
    directory: PathBuf,
    disk: Arc<Mutex<Disk>>,
    /// Whether it has been turned back into an ordinary directory.
    is_stored: bool,
    /// Tells the kernel that its cache is stale.
    notifier: Option<Notifier>,
}

/// Blocks the requests to a disk that has just lost its power. They fail once this is dropped. If
/// the processes that use the disk are killed before that, they never see an error.
#[derive(Debug)]
pub struct PowerOff<'a>(#[expect(dead_code, reason = "it is held, not used")] MutexGuard<'a, Disk>);

/// Acts on a mounted disk from other threads.
#[derive(Clone, Debug)]
pub struct DiskControl(Arc<Mutex<Disk>>);

impl DiskControl {
    /// Notes that a new process uses the disk, which knows of no earlier failed sync.
    pub fn note_restart(&self) -> io::Result<()> {
        lock(&self.0).inherit_cached()
    }

    /// Makes all files and names durable, as `sync` and `syncfs` do. The kernel does not notify a
    /// file system of these calls, so whoever sees one has to call this.
    ///
    /// Fails if the disk has lost its power.
    pub fn sync(&self) -> io::Result<()> {
        let mut disk = lock(&self.0);
        if disk.is_off {
            return Err(Errno::IO.into());
        }
        disk.synced_all();
        Ok(())
    }

    /// Fails once if writing back a memory map has failed, as `syncfs` does.
    pub fn report_failed_maps(&self) -> io::Result<()> {
        match lock(&self.0).failed_maps.of_disk.take() {
            Some(error) => Err(io::Error::from_raw_os_error(error.code())),
            None => Ok(()),
        }
    }

    /// Asks these faults about every request from now on.
    pub fn inject(&self, faults: Arc<dyn Faults>) {
        lock(&self.0).faults = Some(faults);
    }

    /// Gives files the times of a clock that is so many nanoseconds ahead.
    pub fn follow_clock(&self, ahead: impl Fn() -> i64 + Send + 'static) {
        lock(&self.0).skew = Skew(Box::new(ahead));
    }

    /// Holds each sync of unsynced writes from now on, until the power is cut.
    pub fn hold_syncs(&self) {
        lock(&self.0).aim = Aim::Waiting;
    }

    /// Whether a sync is held.
    pub fn holds_sync(&self) -> bool {
        lock(&self.0).aim == Aim::Holding
    }
}

impl LossyDisk {
    /// Serves a file system that was mounted at a directory. What is in the directory is durable.
    ///
    /// The calling thread must not be in the mount namespace in which it was mounted.
    pub fn start(device: OwnedFd, directory: &Path, rule: DirectoryEntries) -> io::Result<Self> {
        let disk = Arc::new(Mutex::new(Disk::load(directory, rule)?));
        let mut started = Self {
            directory: directory.into(),
            disk: disk.clone(),
            is_stored: false,
            notifier: None,
        };
        let filesystem = LossyFilesystem::new(disk);
        let session = Session::from_fd(filesystem, device, SessionACL::All, Config::default())?;
        started.notifier = Some(session.notifier());
        // It ends with the mount.
        std::thread::Builder::new().name("lossyfs".into()).spawn(move || session.run())?;
        Ok(started)
    }

    /// Drops what failed syncs have left only in the cache, as Linux may at any time.
    pub fn evict_unwritten(&self) -> io::Result<()> {
        self.control().note_restart()?; // Dirty pages cannot be evicted.
        let pages = std::mem::take(&mut lock(&self.disk).unwritten);
        for inode in BTreeSet::from_iter(pages.keys().map(|(inode, _)| *inode)) {
            // It fails if the kernel has forgotten the file.
            let _ = self.notifier.as_ref().map(|it| it.inval_inode(INodeNo(inode), 0, 0));
        }
        Ok(())
    }

    /// Returns the means to sync the disk, or to inject faults.
    pub fn control(&self) -> DiskControl {
        DiskControl(self.disk.clone())
    }

    /// Returns the number of changes to contents, names and attributes since the disk got power.
    pub fn changes(&self) -> u64 {
        lock(&self.disk).changes
    }

    /// From now on, reports what the disk refuses although Linux supports it.
    pub fn report_to(&self, unsupported: Unsupported) {
        lock(&self.disk).unsupported = unsupported;
    }

    /// From now on, makes a file or directory durable when it has been dirty for so long, as a
    /// kernel does.
    pub fn write_back_after(&mut self, age: Duration) {
        let writeback = &mut lock(&self.disk).writeback;
        // A running clock is kept, because the journal holds times that were read from it.
        let start = writeback.map_or_else(Instant::now, |(_, start)| start);
        *writeback = Some((age, start));
    }

    /// Lets a follower observe what programs write from now on, until the end of the disk.
    pub fn follow(&self, follower: Box<dyn Follower>) {
        lock(&self.disk).followed = Some(Followed::new(follower));
    }

    /// Cuts the power. From now on, nothing is written and nothing becomes durable.
    pub fn power_off(&self) -> PowerOff<'_> {
        let mut disk = lock(&self.disk);
        if !disk.is_off {
            disk.write_back();
        }
        disk.is_off = true;
        PowerOff(disk)
    }

    /// Takes back everything that was not durable when the power was cut, and makes the disk an
    /// ordinary directory again. Of each file, one write may survive in part. To be called after
    /// [`unmount`].
    pub fn lose(mut self, torn: Option<(TornWrite, Choose<'_>)>) -> io::Result<Loss> {
        drop(self.power_off());
        let loss = lock(&self.disk).lose(torn)?;
        self.store()?;
        Ok(loss)
    }

    /// Makes the disk an ordinary directory again, with everything that was written. To be called
    /// after [`unmount`].
    pub fn keep(mut self) -> io::Result<()> {
        self.store()
    }

    fn store(&mut self) -> io::Result<()> {
        drop(self.power_off());
        self.is_stored = true;
        let mut disk = lock(&self.disk);
        disk.followed = None;
        disk.store(&self.directory)
    }
}

impl Drop for LossyDisk {
    fn drop(&mut self) {
        if !self.is_stored {
            // Whoever drops a disk is giving up the run.
            let _ = self.store();
        }
    }
}
