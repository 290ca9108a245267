//! Paths within a root file system, whose links must not lead to the host.

use std::ffi::OsString;
use std::fs;
use std::io;
use std::path::{Component, Path, PathBuf};

use rustix::io::Errno;
use walkdir::WalkDir;

/// The most links in one path, as in the kernel.
const LINKS_MAX: usize = 40;

/// Follows the links in a path as a process with this root would. Returns the absolute path that
/// such a process sees. The file need not exist.
pub fn resolve(root: &Path, path: &Path) -> io::Result<PathBuf> {
    let mut resolved = PathBuf::new();
    let mut open = names_in_reverse(path);
    let mut links = 0;
    while let Some(name) = open.pop() {
        if name == ".." {
            resolved.pop();
            continue;
        }
        let Ok(target) = root.join(&resolved).join(&name).read_link() else {
            resolved.push(name);
            continue;
        };
        links += 1;
        if links > LINKS_MAX {
            return Err(Errno::LOOP.into());
        }
        if target.is_absolute() {
            resolved.clear();
        }
        open.extend(names_in_reverse(&target));
    }
    Ok(Path::new("/").join(resolved))
}

fn names_in_reverse(path: &Path) -> Vec<OsString> {
    let is_name =
        |part: &Component<'_>| matches!(part, Component::Normal(_) | Component::ParentDir);
    path.components().rev().filter(is_name).map(|part| part.as_os_str().into()).collect()
}

/// Returns the path under which the host sees a file of a root.
pub(super) fn on_host(root: &Path, path: impl AsRef<Path>) -> io::Result<PathBuf> {
    let resolved = resolve(root, path.as_ref())?;
    Ok(root.join(resolved.strip_prefix("/").expect("it is absolute")))
}

/// Fills a new volume with what the image has at its path, as Docker does.
pub fn copy_from_image(image: &Path, path: &Path, volume: &Path) -> io::Result<()> {
    fs::create_dir_all(volume)?;
    let source = on_host(image, path)?;
    if source.is_dir() { copy_directory(&source, volume) } else { Ok(()) }
}

fn copy_directory(from: &Path, to: &Path) -> io::Result<()> {
    // A directory gets its permissions after its contents, because they may forbid writing.
    for entry in WalkDir::new(from).contents_first(true) {
        let entry = entry?;
        let kind = entry.file_type();
        let copy = to.join(entry.relative_path());
        fs::create_dir_all(if kind.is_dir() { &copy } else { copy.parent().unwrap_or(to) })?;
        if kind.is_dir() {
            fs::set_permissions(copy, entry.path().metadata()?.permissions())?;
        } else if kind.is_symlink() {
            std::os::unix::fs::symlink(entry.path().read_link()?, copy)?;
        } else if kind.is_file() {
            fs::copy(entry.path(), copy)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn links_and_dots_stay_within_the_root() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir(root.path().join("var")).unwrap();
        for (link, target) in [("var/run", "/run"), ("var/up", "../../../etc"), ("loop", "loop")] {
            symlink(target, root.path().join(link)).unwrap();
        }
        let resolved = |path: &str| resolve(root.path(), Path::new(path)).ok();
        assert_eq!(resolved("/var/run/db/"), Some("/run/db".into()));
        assert_eq!(resolved("var/up/hosts"), Some("/etc/hosts".into()));
        assert_eq!(resolved("/../var/run/../x"), Some("/x".into()));
        assert_eq!(resolved("/loop/x"), None);
    }
}
