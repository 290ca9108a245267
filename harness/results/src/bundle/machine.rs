//! Details that identify the machine on which a bundle is made.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Parts of names of environment variables whose values are secret.
const SECRET_NAMES: [&str; 9] =
    ["AUTH", "COOKIE", "CREDENTIAL", "KEY", "PASS", "PRIVATE", "SECRET", "SESSION", "TOKEN"];
/// Shorter values are too likely to be a word by chance.
const SECRET_LENGTH_MIN: usize = 6;
/// Directories at the root that every Linux system has, with the same programs in them.
const COMMON_DIRECTORIES: [&str; 9] =
    ["bin", "dev", "etc", "lib", "lib64", "proc", "sbin", "sys", "usr"];
/// Directories that other machines may have. A run directory can come from one.
const OTHER_DIRECTORIES: [&str; 14] = [
    "Users",
    "build",
    "builds",
    "data",
    "github",
    "home",
    "media",
    "mnt",
    "opt",
    "root",
    "srv",
    "tmp",
    "var",
    "workspace",
];

/// Names and secrets of a machine.
#[derive(Debug, Default)]
pub(super) struct Machine {
    /// Environment variables that hold secrets: name and value.
    pub(super) secrets: Vec<(String, String)>,
    /// Directories at the root whose content only this machine has.
    pub(super) directories: BTreeSet<String>,
    /// The names of the machine.
    pub(super) hosts: Vec<String>,
    /// The names of the user.
    pub(super) users: Vec<String>,
}

impl Machine {
    /// Looks at this machine.
    pub(super) fn this() -> Self {
        let variables = std::env::vars_os();
        let variables = variables.map(|(name, value)| {
            (name.to_string_lossy().into_owned(), value.to_string_lossy().into_owned())
        });
        let is_secret = |(name, value): &(String, String)| {
            let name = name.to_uppercase();
            value.len() >= SECRET_LENGTH_MIN
                && !Path::new(value).exists()
                && SECRET_NAMES.iter().any(|part| name.contains(part))
        };
        let entries = std::fs::read_dir("/").into_iter().flatten().flatten();
        let directories = entries.filter(|entry| entry.path().is_dir());
        let directories = directories.map(|entry| entry.file_name().to_string_lossy().into_owned());
        let directories = directories.filter(|name| !COMMON_DIRECTORIES.contains(&name.as_str()));
        let node = rustix::system::uname().nodename().to_string_lossy().into_owned();
        let short = node.split('.').next().unwrap_or_default().to_string();
        Self {
            secrets: variables.filter(is_secret).collect(),
            directories: directories.chain(OTHER_DIRECTORIES.map(String::from)).collect(),
            hosts: vec![node, short],
            users: users(),
        }
    }
}

/// Returns the names of the user of this process, and of the one who became root by `sudo`.
fn users() -> Vec<String> {
    let home = std::env::var_os("HOME").map(PathBuf::from);
    let home = home.and_then(|home| Some(home.file_name()?.to_string_lossy().into_owned()));
    let names = ["USER", "LOGNAME", "SUDO_USER"].into_iter();
    names.filter_map(|name| std::env::var(name).ok()).chain(home).collect()
}
