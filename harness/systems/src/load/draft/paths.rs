//! Rewrites the paths in the command line of a server, so that no node changes the user's files.
//!
//! In `python3 kv.py store.json`, both files exist, and nothing says which one is written. So the
//! node gets its own copy of each.

use std::io::Read;
use std::path::{Path, PathBuf};

use rustix::fs::{Access, access};

/// What a node gets for a path in an argument.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodePath {
    /// Its own copy of what exists, at this path.
    Copy(String),
    /// A place in its data, at this path.
    Own(String),
    /// The original, at this path, because it is a program or cannot be changed.
    Shared(String),
}

impl NodePath {
    /// Returns nothing if a text is no path, or means the node's own data as it is. `origin` leads
    /// from the system file to the current directory.
    pub(super) fn of(path: &Path, origin: &Path) -> Option<Self> {
        let current = Path::new(".").canonicalize().ok()?;
        let Ok(real) = path.canonicalize() else { return Self::of_new(path) };
        let is_plain = path.is_relative() && !path.ancestors().any(Path::is_symlink);
        if is_plain && real.is_file() {
            return Some(Self::Copy(from("node.here", "{{ node.root }}", origin, path)));
        }
        if path.is_relative() && real.is_dir() && !path.starts_with("..") || real == Path::new("/")
        {
            return None;
        }
        if real == current {
            return Some(Self::Own("{{ node.data }}".into()));
        }
        if !may_be_changed(&real) {
            return Some(Self::Shared(from("here", "", origin, path)));
        }
        let shortest = real.strip_prefix(&current).unwrap_or(&real);
        Some(Self::Copy(from("node.here", "{{ node.root }}", origin, shortest)))
    }

    /// A path that does not exist yet is one if the server could create it. `/api` is none.
    fn of_new(path: &Path) -> Option<Self> {
        let leaves_data = path.is_absolute() || path.starts_with("..");
        let existing = path.ancestors().find(|it| it.exists())?;
        let is_path = leaves_data && existing != Path::new("/") && is_writable(existing);
        is_path.then_some(Self::Own(path.file_name()?.to_string_lossy().into()))
    }

    pub(super) fn text(&self) -> &str {
        let (Self::Copy(text) | Self::Own(text) | Self::Shared(text)) = self;
        text
    }
}

/// Splits `--config=a.toml` after the `=`. Without one, the whole argument may be a path.
pub fn split_flag(argument: &str) -> (&str, &Path) {
    let (flag, value) = argument.split_at(argument.find('=').map_or(0, |at| at + 1));
    (flag, Path::new(value))
}

/// Writes a path below a variable for the directory of the system file, or else after `root`.
fn from(here: &str, root: &str, origin: &Path, path: &Path) -> String {
    let path: PathBuf = origin.join(path.strip_prefix(".").unwrap_or(path));
    if path.is_absolute() {
        format!("{root}{}", path.display())
    } else {
        format!("{{{{ {here} }}}}/{}", path.display())
    }
}

/// Whether a server could change a file or directory. It can replace a file in a writable one.
fn may_be_changed(path: &Path) -> bool {
    if path.is_dir() {
        return is_writable(path);
    }
    path.is_file() && !is_program(path) && path.ancestors().take(2).any(is_writable)
}

fn is_writable(path: &Path) -> bool {
    access(path, Access::WRITE_OK).is_ok()
}

fn is_program(file: &Path) -> bool {
    let mut magic = [0; 4];
    let _ = std::fs::File::open(file).and_then(|mut it| it.read(&mut magic));
    magic.starts_with(b"#!") || magic == *b"\x7fELF"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_path_that_a_server_could_change_stays_shared() {
        let place = tempfile::tempdir().unwrap();
        let directory = place.path().canonicalize().unwrap();
        std::fs::write(directory.join("store.json"), "{}").unwrap();
        let of = |path: &Path| NodePath::of(path, Path::new(".."));
        let copy = |path: &Path| NodePath::Copy(format!("{{{{ node.root }}}}{}", path.display()));

        let own = NodePath::Copy("{{ node.here }}/../Cargo.toml".into());
        assert_eq!(of(Path::new("./Cargo.toml")), Some(own.clone()));
        assert_eq!(of(&std::path::absolute("Cargo.toml").unwrap()), Some(own));
        assert_eq!(of(&directory), Some(copy(&directory)));
        assert_eq!(of(&directory.join("store.json")), Some(copy(&directory.join("store.json"))));
        assert_eq!(of(&directory.join("new/db")), Some(NodePath::Own("db".into())));
        for shared in ["/bin/sh", "/dev/null"] {
            assert_eq!(of(Path::new(shared)), Some(NodePath::Shared(shared.into())));
        }
        for unchanged in ["", "yes", ".", "src", "new.db", "/", "/no-such-directory/v1"] {
            assert_eq!(of(Path::new(unchanged)), None, "{unchanged}");
        }
    }
}
