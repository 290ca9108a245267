//! The programs that run as nodes.

use std::collections::BTreeMap;
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use anyhow::Context;
use faultline_base::run_directory::RunInfo;
use ring::digest;

use super::open_files;
use super::user::User;

/// The key that marks a binary in `run.json` as one that the command line has named.
const FLAG: &str = "flag";

/// The programs that the command line names, in place of those of the system.
#[derive(Clone, Debug)]
pub struct Programs {
    /// The program of every node that has none of its own.
    pub all: Option<PathBuf>,
    /// The programs of single nodes.
    pub single: BTreeMap<String, PathBuf>,
    /// The program of upgraded nodes.
    pub next: Option<PathBuf>,
}

impl Programs {
    /// Leaves every node its own program.
    pub fn none() -> Self {
        Self::on_all(None)
    }

    /// Gives every node this program, if there is one.
    pub fn on_all(program: Option<PathBuf>) -> Self {
        Self { all: program, single: BTreeMap::new(), next: None }
    }

    /// Returns what `--node-bin` named in a run. The paths are untrusted, like its directory.
    pub fn recorded(info: &RunInfo) -> Self {
        let mut programs = Self::on_all(named_path(&info.node_binary));
        for (node, binary) in &info.node_binaries {
            programs.single.extend(named_path(binary).map(|path| (node.clone(), path)));
        }
        programs
    }

    /// Describes for `run.json` the program that replaces that of a node, if one does.
    pub fn record(&self, node: &str) -> anyhow::Result<Option<BTreeMap<String, String>>> {
        let Some(path) = self.of(node, false) else { return Ok(None) };
        Ok(Some(BTreeMap::from([
            ("path".into(), path.display().to_string()),
            ("sha256".into(), fingerprint(path)?),
            (FLAG.into(), "--node-bin".into()),
        ])))
    }

    /// Returns the program that replaces that of a node.
    pub fn of(&self, node: &str, upgraded: bool) -> Option<&Path> {
        if upgraded && let Some(next) = &self.next {
            return Some(next);
        }
        self.single.get(node).or(self.all.as_ref()).map(PathBuf::as_path)
    }

    /// Whether the program of any node is replaced from its first start on.
    pub fn replace_any(&self) -> bool {
        self.all.is_some() || !self.single.is_empty()
    }

    /// Whether each of them is the same program as this process.
    pub fn are_ourselves(&self) -> bool {
        let is_own = |program: &PathBuf| {
            let own = || fingerprint(Path::new(OURSELVES)).ok();
            is_own_file(program) || fingerprint(program).is_ok_and(|hash| Some(hash) == own())
        };
        self.all.iter().chain(self.single.values()).chain(&self.next).all(is_own)
    }
}

fn named_path(binary: &BTreeMap<String, String>) -> Option<PathBuf> {
    if binary.contains_key(FLAG) { binary.get("path").map(PathBuf::from) } else { None }
}

/// Returns the whole path of a program, or says why it cannot run. A link keeps its name, by which
/// a program such as `redis-server` decides what it does.
pub fn executable(path: &Path) -> Result<PathBuf, String> {
    let unreadable = |error| format!("{}: {error}", path.display());
    let is_file = path.metadata().map_err(unreadable)?.is_file();
    if !is_file || rustix::fs::access(path, rustix::fs::Access::EXEC_OK).is_err() {
        return Err(format!("{}: not an executable file", path.display()));
    }
    let directory = Path::new(".").join(path).with_file_name("");
    let directory = directory.canonicalize().map_err(unreadable)?;
    Ok(directory.join(path.file_name().unwrap_or_default()))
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
