//! Rewrites the paths in the command line of a server, so that no node changes the user's files.
//!
//! In `python3 kv.py store.json`, both files exist, and nothing says which one is written. So the
//! node gets its own copy of each.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use regex::{Captures, Regex};
use rustix::fs::{Access, access};

/// Captures what precedes an absolute path, as in `a:/x`, `-d/x` and `file:///x`, and the path up
/// to a separator. In `http://x` and `{{ here }}/x`, none begins.
static ABSOLUTE: LazyLock<Regex> = LazyLock::new(|| {
    let start = r#"^|(?:^| )-[A-Za-z]|:///??|[=:,;@ '"<>]"#;
    Regex::new(&format!(r#"({start})(/[^/=:,;'"?{{ ][^=:,;'"?{{ ]*)"#)).expect("it is well-formed")
});

/// Rewrites paths for a system file.
pub(super) struct Paths<'a> {
    /// The path from the system file to the current directory.
    origin: &'a Path,
    current: PathBuf,
}

impl<'a> Paths<'a> {
    pub(super) fn new(origin: &'a Path) -> Self {
        Self { origin, current: Path::new(".").canonicalize().unwrap_or_default() }
    }

    /// Only a name with a slash is a path. A relative one runs from the node's own copy.
    pub(super) fn program(&self, name: &str) -> String {
        if !name.contains('/') || name.contains("{{") {
            return name.into();
        }
        let path = Path::new(name);
        let directory = resolved(path.parent().unwrap_or(path));
        let real = directory.join(path.file_name().unwrap_or_default());
        let is_own = real.starts_with(&self.current) || may_be_changed(&real);
        let path = if path.is_absolute() && is_own { self.relative(&real) } else { path.into() };
        self.origin.join(path).display().to_string()
    }

    /// Returns the way from the current directory to a path.
    fn relative(&self, path: &Path) -> PathBuf {
        let mut way = PathBuf::from(".");
        for ancestor in self.current.ancestors() {
            match path.strip_prefix(ancestor) {
                Ok(rest) => return way.join(rest),
                Err(_) => way.push(".."),
            }
        }
        path.into()
    }

    pub(super) fn argument(&self, argument: &str) -> String {
        let (flag, path) = split_flag(argument);
        match self.whole(path) {
            Some(own) => format!("{flag}{own}"),
            None => ABSOLUTE.replace_all(argument, |it: &Captures<'_>| self.embedded(it)).into(),
        }
    }

    /// Rewrites a path that is all of an argument's value, and so may contain any character.
    fn whole(&self, path: &Path) -> Option<String> {
        let is_temporary = path.starts_with("/tmp") && existing_part(path) == "/tmp";
        if is_temporary || path == self.current {
            // In the node's data, which is its working directory. A socket needs a short path.
            let rest = path.strip_prefix(existing_part(path)).ok()?;
            return Some(Path::new(".").join(rest).display().to_string());
        }
        let real = path.canonicalize().ok()?;
        let is_plain = path.is_relative() && !path.ancestors().any(Path::is_symlink);
        if is_plain && (real.is_file() || path.starts_with("..")) {
            return Some(self.own(path.strip_prefix(".").unwrap_or(path)));
        }
        if path.is_relative() && real.is_dir() || real == self.current {
            return None;
        }
        if may_be_changed(&real) {
            return Some(self.own(&real));
        }
        Some(self.below("{{ here }}", "", path))
    }

    fn embedded(&self, found: &Captures<'_>) -> String {
        let path = &resolved(Path::new(&found[2]));
        if may_be_changed(existing_part(path)) {
            let slash = if found[2].ends_with('/') { "/" } else { "" };
            format!("{}{}{slash}", &found[1], self.own(path).trim_end_matches('/'))
        } else {
            found[0].into()
        }
    }

    /// Returns the node's own copy of a path.
    fn own(&self, path: &Path) -> String {
        let shortest = path.strip_prefix(&self.current).unwrap_or(path);
        self.below("{{ node.here }}", "{{ node.root }}", shortest)
    }

    /// Writes a path below the directory of the system file, or else after `root`.
    fn below(&self, here: &str, root: &str, path: &Path) -> String {
        let path = self.origin.join(path);
        let start = if path.is_absolute() { root.into() } else { format!("{here}/") };
        format!("{start}{}", path.display())
    }
}

/// Splits `--config=a.toml` after the `=`. Without one, the whole argument may be a path.
pub fn split_flag(argument: &str) -> (&str, &Path) {
    let (flag, value) = argument.split_at(argument.find('=').map_or(0, |at| at + 1));
    (flag, Path::new(value))
}

fn existing_part(path: &Path) -> &Path {
    path.ancestors().find(|part| part.exists()).unwrap_or(path)
}

/// Follows the links in the part of a path that exists. A link in a copy leads to the original.
fn resolved(path: &Path) -> PathBuf {
    let existing = existing_part(path);
    let mut real = existing.canonicalize().unwrap_or_else(|_| existing.into());
    real.extend(path.components().skip(existing.components().count()));
    real
}

/// Whether a server could change a file or directory. It can replace a file in a writable one. What
/// exists only as far as `/` is more likely the path of a URL, such as `/api`.
fn may_be_changed(path: &Path) -> bool {
    if path.is_dir() {
        return path != "/" && is_writable(path);
    }
    path.is_file() && !is_installed_program(path) && path.ancestors().take(2).any(is_writable)
}

fn is_writable(path: &Path) -> bool {
    access(path, Access::WRITE_OK).is_ok()
}

fn is_installed_program(file: &Path) -> bool {
    let mut magic = [0; 4];
    let _ = std::fs::File::open(file).and_then(|mut it| it.read(&mut magic));
    let name = file.file_name().unwrap_or_default();
    magic == *b"\x7fELF" || magic.starts_with(b"#!") && which::which(name).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_path_that_a_server_could_change_stays_shared() {
        let place = tempfile::tempdir().unwrap();
        let other = place.path().canonicalize().unwrap();
        std::fs::write(other.join("a b"), "{}").unwrap();
        std::os::unix::fs::symlink(&other, other.join("link")).unwrap();
        let paths = Paths::new(Path::new(".."));
        let filled = |text: &str| {
            text.replace("$PWD", paths.current.to_str().unwrap())
                .replace("$X", other.to_str().unwrap())
        };
        for (typed, written) in [
            ("./Cargo.toml", "{{ node.here }}/../Cargo.toml"),
            ("--conf=$PWD/Cargo.toml", "--conf={{ node.here }}/../Cargo.toml"),
            ("$PWD/d/{{ node.name }}.json", "{{ node.here }}/../d/{{ node.name }}.json"),
            ("$X/a b", "{{ node.root }}$X/a b"),
            ("-d$X/new/db", "-d{{ node.root }}$X/new/db"),
            ("$X/*:$X/b.jar", "{{ node.root }}$X/*:{{ node.root }}$X/b.jar"),
            ("sqlite:///$X/db?a=b", "sqlite:///{{ node.root }}$X/db?a=b"),
            ("file://$X/link/db", "file://{{ node.root }}$X/db"),
            ("file://$X/db", "file://{{ node.root }}$X/db"),
            ("exec /bin/sh $X/s >/dev/null", "exec /bin/sh {{ node.root }}$X/s >/dev/null"),
            ("--socket=/tmp/no-such.sock", "--socket=./no-such.sock"),
            ("$PWD", "./"),
        ] {
            assert_eq!(paths.argument(&filled(typed)), filled(written));
        }
        let others = ["", "yes", ".", "src", "new.db", "/", "/no-such/v1", "http://tmp/a", "a/tmp"];
        for unchanged in others.into_iter().chain(["/bin/sh", "{{ node.data }}/tmp"]) {
            assert_eq!(paths.argument(unchanged), unchanged);
        }
        assert_eq!(paths.program(&filled("$PWD/server")), ".././server");
        let script = Paths::new(Path::new("")).program(&filled("$X/link/a b"));
        assert!(script.starts_with("./../"), "{script}");
        assert_eq!(Path::new(&script).canonicalize().unwrap(), other.join("a b"));
    }
}
