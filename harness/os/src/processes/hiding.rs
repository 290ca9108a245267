//! A mount namespace in which some directories appear empty.

use std::io;
use std::path::{Path, PathBuf};

use rustix::mount::{MountFlags, mount};

use super::visitor::{Position, Visitor, copy_mounts};

/// What `/proc/mounts` calls a mount that changes what a process sees of the host. A run within a
/// run leaves those out of its own views.
pub(crate) const VIEW_NAME: &str = "faultline-view";

/// All processes with hidden directories share it, so each sees what the others have mounted.
#[derive(Debug, Default)]
pub(crate) struct Hiding(Option<Position>);

impl Hiding {
    /// Calls a function while these directories appear empty. A process that it starts keeps that
    /// view.
    pub(crate) fn within<T>(
        &mut self,
        visitor: &Visitor,
        hidden: &[PathBuf],
        call: impl FnOnce() -> io::Result<T>,
    ) -> io::Result<T> {
        visitor.returning(|| {
            self.enter(visitor)?;
            for directory in hidden.iter().filter(|it| has_entries(it)) {
                // Another run may remove its directory meanwhile.
                let _ = mount(VIEW_NAME, directory, "tmpfs", MountFlags::RDONLY, None);
            }
            call()
        })
    }

    fn enter(&mut self, visitor: &Visitor) -> io::Result<()> {
        if let Some(position) = &self.0 {
            return position.enter();
        }
        copy_mounts()?;
        self.0 = Some(visitor.position()?);
        Ok(())
    }
}

fn has_entries(directory: &Path) -> bool {
    directory.read_dir().is_ok_and(|mut entries| entries.next().is_some())
}
