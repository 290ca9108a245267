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
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};

use faultline_base::script_files::with_imports;
use walkdir::{DirEntry, WalkDir};

use self::view::View;
use crate::processes::User;
use crate::spawner::Spawner;

const ROOT: &str = "root";
const CHANGES: &str = "changes";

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
    /// What has been provided already. A client may start its program for each request.
    working_directories: BTreeSet<PathBuf>,
    programs: BTreeSet<(PathBuf, PathBuf)>,
    named: BTreeSet<PathBuf>,
}

impl PrivateRoot {
    /// Returns an empty root in the directory of a node, whose path is absolute.
    pub fn new(node_directory: &Path, spawner: &Spawner, user: Option<User>) -> Self {
        let contents = Mutex::default();
        Self { node_directory: node_directory.into(), spawner: spawner.clone(), user, contents }
    }

    /// Returns where a node has an absolute path of the host.
    pub fn path(node_directory: &Path, on_host: &Path) -> PathBuf {
        let mut path = node_directory.join(ROOT);
        path.extend(on_host.components().skip(1));
        path
    }

    /// Lists the directories in which a node has files of the host.
    pub fn directories(node_directory: &Path) -> [PathBuf; 2] {
        [node_directory.join(ROOT), node_directory.join(CHANGES)]
    }

    /// Provides a directory of the host for a program and its arguments, and returns its path.
    pub fn working_directory(
        &self,
        directory: &Path,
        program: &Path,
        arguments: &[String],
    ) -> io::Result<PathBuf> {
        let directory = directory.canonicalize()?;
        let contents = &mut *self.lock();
        self.add_directory(contents, &directory)?;
        let path = self.inside(&directory);
        if contents.working_directories.insert(directory.clone()) {
            let user = self.user;
            self.change(&directory, move |path| give(path, user))?;
        }

        let mut paths = named::relative_to(&directory, arguments);
        if contents.programs.insert((directory.clone(), program.into())) {
            paths.extend(named::by_program(&directory, program));
        }
        paths.iter().try_for_each(|path| self.add(contents, path))?;
        Ok(path)
    }

    /// Returns the path of a program of the project, which may keep its data beside itself. Without
    /// a view, a binary is the original, because a copy would lack its libraries.
    pub fn program(&self, program: &Path) -> io::Result<PathBuf> {
        let directory = program.parent().unwrap_or(program).canonicalize()?;
        let contents = &mut *self.lock();
        if !self.add_directory(contents, &directory)? {
            let Some(paths) = named::by_script(&directory, program) else {
                return Ok(program.into());
            };
            paths.iter().try_for_each(|path| self.add(contents, path))?;
        }
        Ok(self.inside(&directory).join(program.file_name().unwrap_or_default()))
    }

    /// Provides the files and directories in this root that some texts name.
    pub fn provide(&self, texts: &[String]) -> io::Result<()> {
        let contents = &mut *self.lock();
        let paths = named::below(&self.inside(Path::new("/")), texts);
        paths.iter().try_for_each(|path| self.add(contents, path))
    }

    /// Lets the views show the files that the user has added or replaced meanwhile.
    pub fn refresh(&self) {
        let views = self.lock().views.clone();
        self.spawner.call(move || views.iter().for_each(View::refresh));
    }

    fn add(&self, contents: &mut Contents, path: &Path) -> io::Result<()> {
        if !contents.named.insert(path.into()) {
            return Ok(());
        }
        // A link within a view may lead out of it, so nothing is done through one.
        let is_real = |directory: &&Path| {
            directory.is_dir() && directory.canonicalize().is_ok_and(|it| it == *directory)
        };
        let Some(directory) = path.ancestors().find(is_real) else { return Ok(()) };
        if !self.add_directory(contents, directory)? {
            return self.files_at(path).iter().try_for_each(|file| self.add_copy(contents, file));
        }
        let Some(real) = path.canonicalize().ok().filter(|real| view::is_foreign(real)) else {
            return Ok(());
        };
        let mut files = self.files_at(&real).into_iter().filter(|file| view::is_foreign(file));
        files.try_for_each(|file| self.replace_by_copy(contents, &file))
    }

    /// Lists a file with its imports, or all of a directory, unless that is the whole project.
    fn files_at(&self, path: &Path) -> Vec<PathBuf> {
        if path.is_file() {
            return with_imports(path).into_iter().collect();
        }
        let current = std::env::current_dir().unwrap_or_default();
        if current.starts_with(path) || self.node_directory.starts_with(path) {
            return Vec::new();
        }
        let entries = WalkDir::new(path).into_iter().flatten().map(DirEntry::into_path);
        entries.filter(|entry| entry.is_file() || entry.is_dir()).collect()
    }

    /// Returns whether a real directory has the files of the host. If not, it begins empty.
    fn add_directory(&self, contents: &mut Contents, directory: &Path) -> io::Result<bool> {
        if let Some(is_shown) = contents.directories.get(directory) {
            return Ok(*is_shown);
        }
        let is_shown = contents.views.iter().any(|view| view.shows(directory))
            || self.mount(contents, directory);
        contents.directories.insert(directory.into(), is_shown);
        if !is_shown {
            return self.change(directory, |path| fs::create_dir_all(path)).map(|()| false);
        }

        // An overlay ends at other mounts, such as the volumes of a container.
        for inner in view::mounts_below(directory) {
            if inner.is_dir() {
                self.add_directory(contents, &inner)?;
            } else {
                self.replace_by_copy(contents, &inner)?;
            }
        }
        Ok(true)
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

    /// Replaces a file of a view. It must be no link, and lie behind none.
    fn replace_by_copy(&self, contents: &mut Contents, file: &Path) -> io::Result<()> {
        let is_plain = file.is_file() && file.canonicalize().is_ok_and(|real| real == file);
        let is_shown = contents.views.iter().any(|view| view.shows(file.parent().unwrap_or(file)));
        if !is_plain || !is_shown || contents.copies.contains(file) || File::open(file).is_err() {
            return Ok(());
        }
        match self.change(file, |shown| fs::remove_file(shown)) {
            Ok(()) => self.add_copy(contents, file),
            Err(_) => Ok(()), // The node can still read it.
        }
    }

    /// Copies a file, or creates a directory. What a prepared cluster has brought stays.
    fn add_copy(&self, contents: &mut Contents, file: &Path) -> io::Result<()> {
        // The node could not read it either.
        let Ok(original) = File::open(file) else { return Ok(()) };
        if !contents.copies.insert(file.into()) {
            return Ok(());
        }
        let user = self.user;
        self.change(file, move |copy| create_copy(original, copy, user))
    }

    /// Changes what the node has for a path of the host, unless the node has put a link there.
    fn change(
        &self,
        on_host: &Path,
        change: impl FnOnce(&Path) -> io::Result<()> + Send + 'static,
    ) -> io::Result<()> {
        let (root, path) = (self.inside(Path::new("/")), self.inside(on_host));
        self.spawner.call(move || if has_link(&root, &path) { Ok(()) } else { change(&path) })
    }

    fn lock(&self) -> MutexGuard<'_, Contents> {
        self.contents.lock().expect("no thread panics while it holds them")
    }

    fn inside(&self, on_host: &Path) -> PathBuf {
        Self::path(&self.node_directory, on_host)
    }
}

/// Whether the way from `top` to a path has a link, which may lead to the user's files.
fn has_link(top: &Path, path: &Path) -> bool {
    path.ancestors().take_while(|part| *part != top).any(Path::is_symlink)
}

fn create_copy(mut original: File, copy: &Path, user: Option<User>) -> io::Result<()> {
    let found = original.metadata()?;
    if found.is_dir() {
        fs::create_dir_all(copy)?;
        fs::set_permissions(copy, Permissions::from_mode(found.mode() | 0o700))?;
    } else {
        fs::create_dir_all(copy.parent().unwrap_or(copy))?;
        let Ok(mut created) = File::create_new(copy) else { return Ok(()) };
        io::copy(&mut original, &mut created)?;
        created.set_permissions(found.permissions())?;
    }
    give(copy, user)
}

fn give(path: &Path, user: Option<User>) -> io::Result<()> {
    user.map_or(Ok(()), |user| lchown(path, Some(user.id), Some(user.group)))
}
