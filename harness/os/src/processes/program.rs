//! The programs that run as nodes.

use std::collections::BTreeMap;
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use anyhow::Context;
use ring::digest;

use super::open_files;
use super::user::User;

/// The programs that run as nodes.
#[derive(Clone, Debug)]
pub struct Programs {
    /// The program of every node that has none of its own.
    pub all: PathBuf,
    /// The programs of single nodes.
    pub single: BTreeMap<String, PathBuf>,
    /// The program of upgraded nodes.
    pub next: Option<PathBuf>,
}

impl Programs {
    /// Returns the programs of a simulation, which starts none.
    pub fn none() -> Self {
        Self { all: PathBuf::new(), single: BTreeMap::new(), next: None }
    }

    /// Returns the program of a node.
    pub fn of(&self, node: &str, upgraded: bool) -> &Path {
        if upgraded && let Some(next) = &self.next {
            return next;
        }
        self.single.get(node).unwrap_or(&self.all)
    }

    /// Whether every node runs the same program as this process.
    pub fn are_ourselves(&self) -> bool {
        let is_own = |program: &PathBuf| {
            let own = || fingerprint(Path::new(OURSELVES)).ok();
            is_own_file(program) || fingerprint(program).is_ok_and(|hash| Some(hash) == own())
        };
        std::iter::once(&self.all).chain(self.single.values()).chain(&self.next).all(is_own)
    }
}

/// Returns the whole path of a program, or says why it cannot run.
pub fn executable(path: &Path) -> Result<PathBuf, String> {
    let found =
        std::fs::canonicalize(path).map_err(|error| format!("{}: {error}", path.display()))?;
    let access = rustix::fs::access(&found, rustix::fs::Access::EXEC_OK);
    if !found.is_file() || access.is_err() {
        return Err(format!("{}: not an executable file", path.display()));
    }
    Ok(found)
}

/// The SHA-256 of the running program, once it is known.
static OWN_FINGERPRINT: OnceLock<String> = OnceLock::new();

/// Passes the SHA-256 of the running program to a process that need not compute it.
pub fn set_own_fingerprint(hash: String) {
    let _ = OWN_FINGERPRINT.set(hash); // It is the same each time.
}

/// Returns the SHA-256 of a program in hexadecimal. That of the running one is computed once.
pub fn fingerprint(binary: &Path) -> anyhow::Result<String> {
    let compute =
        || sha256_of_file(binary).with_context(|| format!("cannot read {}", binary.display()));
    if !is_own_file(binary) {
        return compute();
    }
    if let Some(hash) = OWN_FINGERPRINT.get() {
        return Ok(hash.clone());
    }

    let hash = match given_fingerprint() {
        Some(hash) => hash,
        None => compute()?,
    };
    set_own_fingerprint(hash.clone());
    Ok(hash)
}

/// Returns the hash in `FAULTLINE_SHA256SUM`, a line of `sha256sum`, if that names the running
/// program. Faultline's tests set it, because hashing is a third of a short run in their build.
fn given_fingerprint() -> Option<String> {
    let line = std::env::var("FAULTLINE_SHA256SUM").ok()?;
    let (hash, path) = line.split_once("  ")?;
    if is_own_file(Path::new(path)) { Some(hash.into()) } else { None }
}

/// Whether a path leads to the file of the running program, which cannot change while it runs.
fn is_own_file(path: &Path) -> bool {
    let inode = |path: &Path| path.metadata().ok().map(|file| (file.dev(), file.ino()));
    inode(path).is_some_and(|it| Some(it) == inode(Path::new(OURSELVES)))
}

/// Returns a SHA-256 in hexadecimal.
pub fn sha256(bytes: &[u8]) -> String {
    hex::encode(digest::digest(&digest::SHA256, bytes))
}

/// Hashes a file in pieces, because each run hashes a binary of over 100 MB.
fn sha256_of_file(path: &Path) -> std::io::Result<String> {
    let mut file = std::fs::File::open(path)?;
    let mut buffer = vec![0; 1 << 16];
    let mut hash = digest::Context::new(&digest::SHA256);
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(hex::encode(hash.finish())),
            length => hash.update(&buffer[..length]),
        }
    }
}

/// Path of the running program, even if a new build replaced its file meanwhile.
pub const OURSELVES: &str = "/proc/self/exe";

/// Returns the command that starts a program bound to the life of this process (`cli/guard.rs`).
pub fn guarded(binary: &Path, arguments: Vec<String>) -> Command {
    guarded_as(None, binary, arguments)
}

/// Like [`guarded`], for a program that runs as another user.
pub fn guarded_as(user: Option<User>, binary: &Path, arguments: Vec<String>) -> Command {
    guard(&[], user, binary, arguments)
}

/// Like [`guarded_as`], for a program that leads a new session.
pub fn guarded_session(user: Option<User>, binary: &Path, arguments: Vec<String>) -> Command {
    guard(&["--session"], user, binary, arguments)
}

fn guard(flags: &[&str], user: Option<User>, binary: &Path, arguments: Vec<String>) -> Command {
    let mut command = Command::new(OURSELVES);
    command.args(["guard", "--parent", &std::process::id().to_string()]).args(flags);
    if let Some(User { id, group }) = user {
        command.args(["--user", &id.to_string(), "--group", &group.to_string()]);
    }
    if let Some(limit) = open_files::original_limit() {
        command.args(["--open-files", &limit.to_string()]);
    }
    command.arg("--");
    command.arg(binary).args(arguments);
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn running_program_is_recognised_by_any_path_and_no_other_file_is() {
        assert!(is_own_file(&std::env::current_exe().unwrap()));
        assert!(!is_own_file(Path::new("/bin/sh")));
        assert!(!is_own_file(Path::new("/absent")));
    }
}
