//! Users that programs run as, where the harness is root.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};
use rustix::fs::{AtFlags, CWD, Gid, Uid, chownat};
use rustix::process::{getegid, geteuid};
use serde::{Deserialize, Serialize};
use walkdir::WalkDir;

/// A user with its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    pub id: u32,
    pub group: u32,
}

impl User {
    /// Returns the user of this process.
    pub(crate) fn current() -> Self {
        Self { id: geteuid().as_raw(), group: getegid().as_raw() }
    }

    /// Finds a user of this machine by name.
    pub fn find(name: &str) -> anyhow::Result<Self> {
        let users = std::fs::read_to_string("/etc/passwd").context("cannot read /etc/passwd")?;
        parse(&users, name).ok_or_else(|| anyhow!("there is no user `{name}` on this machine"))
    }

    /// Returns the outermost directory above a path that the user may not enter.
    pub fn barred_from(self, path: &Path) -> Option<PathBuf> {
        let mut above: Vec<_> = path.ancestors().skip(1).collect();
        above.reverse();
        let may_enter = |directory: &&Path| {
            let Ok(found) = directory.metadata() else { return true };
            let bit = match () {
                () if found.uid() == self.id => 0o100,
                () if found.gid() == self.group => 0o010,
                () => 0o001,
            };
            found.mode() & bit != 0
        };
        above.into_iter().find(|directory| !may_enter(directory)).map(Path::to_path_buf)
    }

    /// Gives a directory with all that is in it to the user.
    pub fn take_over(self, directory: &Path) -> anyhow::Result<()> {
        let (user, group) = (Uid::from_raw(self.id), Gid::from_raw(self.group));
        // The node writes in this directory, so a link in it must not lead anywhere else.
        for entry in WalkDir::new(directory).follow_root_links(false) {
            let path = entry?.into_path();
            chownat(CWD, &path, Some(user), Some(group), AtFlags::SYMLINK_NOFOLLOW)
                .with_context(|| format!("cannot change the owner of {}", path.display()))?;
        }
        Ok(())
    }
}

/// Finds a user in the text of `/etc/passwd`.
fn parse(users: &str, name: &str) -> Option<User> {
    let fields = users.lines().map(|line| line.split(':').collect::<Vec<_>>());
    let found = fields.into_iter().find(|fields| fields.first() == Some(&name))?;
    Some(User { id: found.get(2)?.parse().ok()?, group: found.get(3)?.parse().ok()? })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn directory_that_a_user_may_not_enter_is_found() {
        let place = tempfile::tempdir().unwrap();
        let inner = place.path().join("open/inner");
        std::fs::create_dir_all(&inner).unwrap();
        let open = |mode| {
            let mode = std::fs::Permissions::from_mode(mode);
            std::fs::set_permissions(place.path(), mode).unwrap();
        };
        let stranger = User { id: 65_534, group: 65_534 };
        open(0o700);
        assert_eq!(stranger.barred_from(&inner).as_deref(), Some(place.path()));
        open(0o755);
        assert_eq!(stranger.barred_from(&inner), None);
    }

    #[test]
    fn user_is_found_with_its_group() {
        let users = "root:x:0:0:root:/root:/bin/sh\npostgres:x:105:113::/var:/bin/sh\nbad:x\n";
        assert_eq!(parse(users, "postgres"), Some(User { id: 105, group: 113 }));
        assert_eq!(parse(users, "postgre"), None);
        assert_eq!(parse(users, "bad"), None);
    }
}
