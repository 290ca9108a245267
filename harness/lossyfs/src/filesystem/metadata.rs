//! Attributes, extended attributes and flags of files, with the rules of ext4.

use std::ffi::OsStr;
use std::io;

use fuser::{Errno, FileAttr, FileType, XattrFlags};

use super::LossyFilesystem;
use crate::disk::{Disk, SET_GROUP};
use crate::journal::Inode;

const SET_USER: u16 = 0o4000;
const GROUP_EXECUTES: u16 = 0o010;
/// The space for the extended attributes of a file on ext4, and what each takes besides its text.
const XATTR_SPACE: usize = 4096 - 36;
const XATTR_OVERHEAD: usize = 16;
/// The size of an access control list that only repeats the permission bits.
const PLAIN_ACL: usize = 4 + 3 * 8;
/// The lower halves of `FS_IOC_GETFLAGS`, `FS_IOC_SETFLAGS` and `FS_IOC_FSGETXATTR`.
const GET_FLAGS: [u8; 2] = [b'f', 1];
const SET_FLAGS: [u8; 2] = [b'f', 2];
const GET_EXTENDED_FLAGS: [u8; 2] = [b'X', 31];
/// The lower half of `FS_IOC_FSSETXATTR`.
const SET_EXTENDED_FLAGS: [u8; 2] = [b'X', 32];
/// `FS_NOCOW_FL`, which databases try because of btrfs.
const NO_COPY_ON_WRITE: u32 = 0x0080_0000;

impl Disk {
    /// Returns the attributes of a file, with the blocks that its content really takes.
    pub(super) fn attributes(&mut self, inode: Inode) -> io::Result<FileAttr> {
        let attributes = self.get(inode)?.attributes;
        Ok(match attributes.kind {
            FileType::RegularFile => FileAttr { blocks: self.objects.blocks(inode), ..attributes },
            _ => attributes,
        })
    }

    /// Clears the set-user-ID and set-group-ID bits, as after a change by an unprivileged user.
    pub(super) fn drop_privileges(&mut self, inode: Inode) -> io::Result<()> {
        let permissions = &mut self.get(inode)?.attributes.perm;
        // As in Linux, the set-group-ID bit stays on a file that the group cannot execute.
        let group = if *permissions & GROUP_EXECUTES == 0 { 0 } else { SET_GROUP };
        *permissions &= !(SET_USER | group);
        Ok(())
    }
}

impl LossyFilesystem {
    pub(super) fn xattr(&self, inode: Inode, name: &OsStr) -> Result<Vec<u8>, Errno> {
        self.with(|disk| Ok(disk.journal.xattrs.of(inode).get(name).cloned()))?
            .ok_or(Errno::ENODATA)
    }

    /// Returns the names of the extended attributes, each followed by a zero.
    pub(super) fn xattr_names(&self, inode: Inode) -> Result<Vec<u8>, Errno> {
        self.with(|disk| {
            let names = disk.journal.xattrs.of(inode).keys();
            Ok(names.flat_map(|name| [name.as_encoded_bytes(), b"\0"].concat()).collect())
        })
    }

    /// Sets or removes an extended attribute.
    pub(super) fn change_xattr(
        &self,
        inode: Inode,
        name: &OsStr,
        value: Option<&[u8]>,
        flags: XattrFlags,
    ) -> Result<(), Errno> {
        let is_in = |space: &str| name.as_encoded_bytes().starts_with(space.as_bytes());
        if !["user.", "trusted.", "security."].into_iter().any(is_in) {
            // Programs that copy files try a plain list first, and then `chmod`.
            let is_acl = is_in("system.posix_acl") && value.is_some_and(|it| it.len() > PLAIN_ACL);
            let error = Errno::EOPNOTSUPP;
            return Err(if is_acl { self.refuse("setxattr of a POSIX ACL", error) } else { error });
        }
        self.with(|disk| {
            let values = disk.journal.xattrs.of(inode);
            let others = values.iter().filter(|(other, _)| *other != name);
            let sizes = others.map(|(name, value)| name.len() + value.len());
            let sizes = sizes.chain(value.map(|value| name.len() + value.len()));
            let exists = values.contains_key(name);
            if exists && flags.contains(XattrFlags::XATTR_CREATE) {
                return Err(rustix::io::Errno::EXIST.into());
            }
            if !exists && flags.contains(XattrFlags::XATTR_REPLACE) {
                return Err(rustix::io::Errno::NODATA.into());
            }
            if sizes.map(|size| size + XATTR_OVERHEAD).sum::<usize>() > XATTR_SPACE {
                return Err(rustix::io::Errno::NOSPC.into());
            }
            disk.set_xattr(inode, name, value)
        })
    }

    /// Responds to an `ioctl` whose output may have `bytes` bytes. No file has flags.
    pub(super) fn control(&self, command: u32, input: &[u8], bytes: u32) -> Result<Vec<u8>, Errno> {
        let flags = input.first_chunk().map(|flags| u32::from_ne_bytes(*flags));
        match (command as u16).to_be_bytes() {
            GET_FLAGS | GET_EXTENDED_FLAGS => Ok(vec![0; bytes as usize]),
            SET_FLAGS if flags == Some(0) => Ok(Vec::new()),
            SET_FLAGS if flags == Some(NO_COPY_ON_WRITE) => Err(Errno::EOPNOTSUPP),
            SET_FLAGS => Err(self.refuse("ioctl FS_IOC_SETFLAGS", Errno::EOPNOTSUPP)),
            // The commands of ext4, and those that it shares with other file systems.
            [b'f' | b'v', _] | SET_EXTENDED_FLAGS => {
                Err(self.refuse(&format!("ioctl {command:#x}"), Errno::ENOTTY))
            }
            _ => Err(Errno::ENOTTY),
        }
    }
}
