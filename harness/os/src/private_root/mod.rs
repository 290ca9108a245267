//! The files of the host as one node sees them, with changes that only this node sees.
//!
//! For example, Redis starts in `/home/ann/shop`, and saves `dump.rdb` there. Its working directory
//! is really `data/n1/root/home/ann/shop` in the run directory. That shows the files of the
//! project, and what Redis writes there ends up in `data/n1/changes`.
//!
//! `root` gets only the directories that the node needs, each as an overlay. Where none can be
//! mounted, it gets copies of the files that the node's arguments name.

mod named;
mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::os::unix::fs::lchown;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use faultline_base::script_files::with_imports;

use self::view::View;
use crate::processes::User;
use crate::spawner::Spawner;

#[derive(Debug)]
pub struct PrivateRoot {
    node_directory: PathBuf,
    /// Only its thread sees the mounts.
    spawner: Spawner,
    /// The user of the node, if that is not ours.
    user: Option<User>,
    contents: Mutex<Contents>,
}

/// What a root has so far, by the paths on the host.
#[derive(Debug, Default)]
struct Contents {
    views: Vec<View>,
    /// For each directory, whether a view shows its files.
    directories: BTreeMap<PathBuf, bool>,
    /// A file is copied only once, because the node may change or remove it.
    copies: BTreeSet<PathBuf>,
}

impl PrivateRoot {
    /// Returns an empty root in the directory of a node, whose path is absolute.
    pub fn new(node_directory: &Path, spawner: &Spawner, user: Option<User>) -> Self {
        let contents = Mutex::default();
        Self { node_directory: node_directory.into(), spawner: spawner.clone(), user, contents }
    }

    /// Returns where a node has an absolute path of the host.
    pub fn path(node_directory: &Path, on_host: &Path) -> PathBuf {
        let mut path = node_directory.join("root");
        path.extend(on_host.components().skip(1));
        path
    }

    /// Provides a directory of the host for a command with these words, and returns its path.
    pub fn working_directory(&self, directory: &Path, words: &[String]) -> io::Result<PathBuf> {
        let directory = directory.canonicalize()?;
        let contents = &mut *self.contents.lock().expect("no thread panics while it holds them");
        if !self.add_directory(contents, &directory)? {
            for path in named::relative_to(&directory, words) {
                self.add(contents, &path)?;
            }
        }
        Ok(self.inside(&directory))
    }

    /// Provides the files and directories in this root that some texts name.
    pub fn provide(&self, texts: &[String]) -> io::Result<()> {
        let contents = &mut *self.contents.lock().expect("no thread panics while it holds them");
        let paths = named::below(&self.inside(Path::new("/")), texts);
        paths.iter().try_for_each(|path| self.add(contents, path))
    }

    fn add(&self, contents: &mut Contents, path: &Path) -> io::Result<()> {
        let directory = if path.is_dir() { path } else { path.parent().unwrap_or(path) };
        let is_shown = self.add_directory(contents, directory)?;
        if is_shown || !path.is_file() || contents.copies.contains(path) {
            return Ok(());
        }
        with_imports(path).iter().try_for_each(|file| self.add_copy(contents, file, false))
    }

    /// Returns whether the directory has the files of the host. If not, it begins empty.
    fn add_directory(&self, contents: &mut Contents, directory: &Path) -> io::Result<bool> {
        if let Some(is_shown) = contents.directories.get(directory) {
            return Ok(*is_shown);
        }
        let is_shown = contents.views.iter().any(|view| view.shows(directory))
            || self.mount(contents, directory);
        let (path, user) = (self.inside(directory), self.user);
        self.spawner.call(move || fs::create_dir_all(&path).and_then(|()| give(&path, user)))?;
        contents.directories.insert(directory.into(), is_shown);

        // An overlay ends at other mounts, such as the volumes of a container.
        for inner in if is_shown { view::mounts_below(directory) } else { Vec::new() } {
            if inner.is_dir() {
                self.add_directory(contents, &inner)?;
            } else if inner.is_file() {
                self.add_copy(contents, &inner, true)?;
            }
        }
        Ok(is_shown)
    }

    /// Mounts the largest possible view that shows a directory, so that `..` works in it.
    fn mount(&self, contents: &mut Contents, directory: &Path) -> bool {
        if !self.spawner.has_own_mounts() {
            return false;
        }
        for view in View::all_around(directory, &self.node_directory) {
            let (tried, directory, earlier) =
                (view.clone(), directory.to_path_buf(), contents.views.clone());
            if self.spawner.call(move || tried.mount(&directory, &earlier)).is_ok() {
                contents.views.push(view);
                return true;
            }
        }
        false
    }

    /// Unless it `replaces` it, a file stays that a prepared cluster has brought.
    fn add_copy(&self, contents: &mut Contents, file: &Path, replaces: bool) -> io::Result<()> {
        if !contents.copies.insert(file.into()) {
            return Ok(());
        }
        let (original, copy, user) = (fs::File::open(file), self.inside(file), self.user);
        // The node could not read it either.
        let Ok(mut original) = original else { return Ok(()) };
        self.spawner.call(move || {
            if replaces {
                let _ = fs::remove_file(&copy);
            }
            fs::create_dir_all(copy.parent().unwrap_or(&copy))?;
            // It follows no link that a node with another user has put there.
            let Ok(mut created) = fs::File::create_new(&copy) else { return Ok(()) };
            io::copy(&mut original, &mut created)?;
            created.set_permissions(original.metadata()?.permissions())?;
            give(&copy, user)
        })
    }

    fn inside(&self, on_host: &Path) -> PathBuf {
        Self::path(&self.node_directory, on_host)
    }
}

fn give(path: &Path, user: Option<User>) -> io::Result<()> {
    user.map_or(Ok(()), |user| lchown(path, Some(user.id), Some(user.group)))
}
