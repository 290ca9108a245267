//! Mounts overlayfs: a directory that is only read, below one that takes the changes.

use std::ffi::CString;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use rustix::mount::{MountFlags, mount};

pub(crate) struct Overlay<'a> {
    /// What `/proc/mounts` calls it.
    pub(crate) name: &'a str,
    pub(crate) lower: &'a Path,
    pub(crate) upper: &'a Path,
    /// A directory for the kernel, beside the upper one.
    pub(crate) work: &'a Path,
    /// Whether it ignores syncs. Otherwise its end syncs the whole file system of the upper one.
    pub(crate) is_volatile: bool,
}

impl Overlay<'_> {
    pub(crate) fn mount(&self, target: &Path) -> io::Result<()> {
        let [lower, upper, work] = [self.lower, self.upper, self.work].map(escaped);
        let volatile = if self.is_volatile { ",volatile" } else { "" };
        let options =
            format!("lowerdir={lower},upperdir={upper},workdir={work},userxattr{volatile}");
        let flags = MountFlags::NODEV | MountFlags::NOSUID;
        let mounted = mount(self.name, target, "overlay", flags, Some(&*CString::new(options)?));

        // The kernel makes these without permissions, so their owner could not remove the run.
        for directory in ["work", "work/incompat", "work/incompat/volatile"] {
            let _ = fs::set_permissions(self.work.join(directory), Permissions::from_mode(0o700));
        }
        // It would keep a copy of the layers from being mounted.
        let _ = fs::remove_dir_all(self.work.join("work/incompat"));
        Ok(mounted?)
    }
}

/// Escapes the separators of the options.
fn escaped(path: &Path) -> String {
    path.to_string_lossy().replace('\\', "\\\\").replace(',', "\\,").replace(':', "\\:")
}
