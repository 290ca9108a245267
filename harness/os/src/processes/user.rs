//! Users that programs run as, where the harness is root.

use std::collections::BTreeSet;
use std::fs::Permissions;
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};
use rustix::fs::{AtFlags, CWD, Gid, Uid, XattrFlags, chownat, getxattr, setxattr};
use rustix::io::Errno;
use rustix::process::{getegid, geteuid};
use serde::{Deserialize, Serialize};
use walkdir::WalkDir;

/// The attribute with the access control list of a file, and the tags of its entries, as in
/// `linux/posix_acl_xattr.h`.
const ACL: &str = "system.posix_acl_access";
const ACL_VERSION: u32 = 2;
const ACL_OWNER: u16 = 0x01;
const ACL_USER: u16 = 0x02;
const ACL_GROUP: u16 = 0x04;
const ACL_MASK: u16 = 0x10;
const ACL_OTHERS: u16 = 0x20;
/// The permission to pass through a directory.
const PASS: u16 = 0o1;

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
            found.mode() & bit != 0 || self.is_admitted_to(directory)
        };
        above.into_iter().find(|directory| !may_enter(directory)).map(Path::to_path_buf)
    }

    /// Lets some users pass through a directory that is ours alone. They cannot list it.
    pub fn admit(users: &[Self], directory: &Path) -> io::Result<()> {
        let Some(first) = users.first() else { return Ok(()) };
        let ids = BTreeSet::from_iter(users.iter().map(|user| user.id));
        let mut list = ACL_VERSION.to_le_bytes().to_vec();
        list.extend(acl_entry(ACL_OWNER, 0o7, u32::MAX));
        list.extend(ids.into_iter().flat_map(|id| acl_entry(ACL_USER, PASS, id)));
        for (tag, permissions) in [(ACL_GROUP, 0), (ACL_MASK, PASS), (ACL_OTHERS, 0)] {
            list.extend(acl_entry(tag, permissions, u32::MAX));
        }
        match setxattr(directory, ACL, &list, XattrFlags::empty()) {
            // A file system without access control lists can only admit a whole group.
            Err(Errno::NOTSUP) => {
                chown(directory, None, Some(first.group))?;
                std::fs::set_permissions(directory, Permissions::from_mode(0o710))
            }
            result => Ok(result?),
        }
    }

    fn is_admitted_to(self, directory: &Path) -> bool {
        let mut list = [0; 1024];
        let length = getxattr(directory, ACL, &mut list[..]).unwrap_or(0);
        let entries = list[..length].get(size_of_val(&ACL_VERSION)..).unwrap_or_default();
        let own = acl_entry(ACL_USER, PASS, self.id);
        entries.chunks(own.len()).any(|entry| entry == own)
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

fn acl_entry(tag: u16, permissions: u16, id: u32) -> Vec<u8> {
    [&tag.to_le_bytes()[..], &permissions.to_le_bytes(), &id.to_le_bytes()].concat()
}

/// Finds a user in the text of `/etc/passwd`.
fn parse(users: &str, name: &str) -> Option<User> {
    let fields = users.lines().map(|line| line.split(':').collect::<Vec<_>>());
    let found = fields.into_iter().find(|fields| fields.first() == Some(&name))?;
    Some(User { id: found.get(2)?.parse().ok()?, group: found.get(3)?.parse().ok()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directory_that_a_user_may_not_enter_is_found() {
        let place = tempfile::tempdir().unwrap();
        let inner = place.path().join("open/inner");
        std::fs::create_dir_all(&inner).unwrap();
        let open = |mode| {
            let mode = Permissions::from_mode(mode);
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
