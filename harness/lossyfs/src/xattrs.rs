//! PURE. Extended attributes, and how to undo the changes that are not durable.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};

/// The extended attributes of one file or directory.
pub(crate) type Values = BTreeMap<OsString, Vec<u8>>;

/// The extended attributes on a disk, by the number of their file.
#[derive(Clone, Debug, Default)]
pub(crate) struct Xattrs {
    current: BTreeMap<u64, Values>,
    /// What is durable of those that have changed.
    durable: BTreeMap<u64, Values>,
}

impl Xattrs {
    pub(crate) fn of(&self, inode: u64) -> &Values {
        static NONE: Values = Values::new();
        self.current.get(&inode).unwrap_or(&NONE)
    }

    /// Sets or removes an attribute.
    pub(crate) fn set(&mut self, inode: u64, name: &OsStr, value: Option<&[u8]>) {
        let values = self.current.entry(inode).or_default();
        self.durable.entry(inode).or_insert_with(|| values.clone());
        match value {
            Some(value) => values.insert(name.into(), value.into()),
            None => values.remove(name),
        };
    }

    /// Makes the attributes of one file durable.
    pub(crate) fn sync(&mut self, inode: u64) {
        self.durable.remove(&inode);
    }

    /// Makes all attributes durable.
    pub(crate) fn commit(&mut self) {
        self.durable.clear();
    }

    pub(crate) fn forget(&mut self, inode: u64) {
        self.current.remove(&inode);
        self.durable.remove(&inode);
    }

    /// Undoes the changes that are not durable.
    pub(crate) fn lose_power(&mut self) {
        self.current.append(&mut self.durable);
    }
}
