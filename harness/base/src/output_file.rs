//! Writes the files of runs and reports, with declared secrets masked.
//!
//! Only their owner can read new files and directories, because they quote logs and data.
//!
//! A plain file is replaced at once when its new content is complete, so an error leaves the old
//! content in place. A device or a pipe is written in place. Links are followed.

use std::fs::{DirBuilder, File, Permissions};
use std::io::{self, BufWriter, Read, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use crate::sanitize::secrets::for_output;

/// A file that grows by whole lines, in which declared secrets are masked.
#[derive(Debug)]
pub struct LineFile(File);

impl LineFile {
    pub fn create(path: &Path) -> io::Result<Self> {
        create(path).map(Self)
    }

    /// Continues a file, or starts it.
    pub fn append(path: &Path) -> io::Result<Self> {
        File::options().append(true).create(true).mode(NEW_FILE_MODE).open(path).map(Self)
    }

    /// Returns the file, to lock, measure or truncate it.
    pub fn file(&self) -> &File {
        &self.0
    }
}

impl Write for LineFile {
    fn write(&mut self, lines: &[u8]) -> io::Result<usize> {
        self.0.write_all(for_output(&String::from_utf8_lossy(lines)).as_bytes())?;
        Ok(lines.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// Creates or empties a file, in which nothing is masked.
pub fn create(path: &Path) -> io::Result<File> {
    File::options().write(true).create(true).truncate(true).mode(NEW_FILE_MODE).open(path)
}

/// Creates an empty file. Fails if the name is taken.
pub fn reserve(path: &Path) -> io::Result<()> {
    File::options().write(true).create_new(true).mode(NEW_FILE_MODE).open(path).map(drop)
}

/// Creates a directory. Fails if the name is taken. The directories above it stay open, because
/// nodes that run as another user may have to pass through them.
pub fn create_directory(path: &Path) -> io::Result<()> {
    std::fs::create_dir_all(directory(path)).map_err(|error| {
        if error.kind() == io::ErrorKind::AlreadyExists {
            io::ErrorKind::NotADirectory.into()
        } else {
            error
        }
    })?;
    DirBuilder::new().mode(NEW_DIRECTORY_MODE).create(path)?;
    // In a team's directory it would inherit a group that the namespaces of a run do not have. Some
    // file systems have no groups.
    let _ = std::os::unix::fs::chown(path, None, Some(rustix::process::getegid().as_raw()));
    Ok(())
}

/// Like [`create_directory`], but one that exists will do.
pub fn ensure_directory(path: &Path) -> io::Result<()> {
    create_directory(path).or_else(|error| if path.is_dir() { Ok(()) } else { Err(error) })
}

/// Returns the first of `a.txt`, `a.2.txt`, `a.3.txt` and so on that `claim` does not find taken.
pub fn numbered(
    stem: &Path,
    extension: &str,
    claim: impl Fn(&Path) -> io::Result<()>,
) -> io::Result<PathBuf> {
    for number in 1_u64.. {
        let mut path = stem.as_os_str().to_owned();
        if number > 1 {
            path.push(format!(".{number}"));
        }
        path.push(extension);
        match claim(Path::new(&path)) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            result => return result.map(|()| path.into()),
        }
    }
    unreachable!("no directory has so many entries")
}

/// Whether a plain file has a text near its beginning, which shows who has written it.
pub fn has_mark(path: &Path, mark: &str) -> bool {
    let mut beginning = Vec::new();
    let read = |file: File| file.take(1024).read_to_end(&mut beginning);
    path.is_file()
        && File::open(path).and_then(read).is_ok()
        && String::from_utf8_lossy(&beginning).contains(mark)
}

/// Writes a text file.
pub fn write_text(path: &Path, text: &str) -> io::Result<()> {
    write(path, |out| out.write_all(for_output(text).as_bytes()))
}

/// Writes a file without masking anything. `content` writes all of it.
///
/// `harness/tests/structure/writers.rs` lists who may do that.
pub fn write<E: From<io::Error>>(
    path: &Path,
    content: impl FnOnce(&mut BufWriter<File>) -> Result<(), E>,
) -> Result<(), E> {
    let Some(target) = replaceable(path)? else {
        return write_in_place(path, content);
    };
    // The permissions of the file decide, not only those of its directory.
    let exists = match File::options().write(true).open(&target) {
        Ok(_) => true,
        Err(error) if error.kind() == io::ErrorKind::NotFound => false,
        Err(error) => return Err(error.into()),
    };
    // Another process cannot have this name: it is random and did not exist.
    let file = tempfile::Builder::new()
        .prefix(".faultline-")
        .permissions(Permissions::from_mode(NEW_FILE_MODE))
        .tempfile_in(directory(&target));
    let file = match file {
        Ok(file) => file,
        // Nothing can be made in this directory, but the file itself can be written.
        Err(_) if exists => return write_in_place(&target, content),
        Err(error) => return Err(io::Error::new(error.kind(), without_path(&error)).into()),
    };

    let (file, temporary) = file.into_parts();
    let mut out = BufWriter::new(file);
    content(&mut out)?;
    let file = out.into_inner().map_err(io::IntoInnerError::into_error)?;

    // The new file inherits the owner and the permissions of the one that it replaces.
    if let Ok(before) = std::fs::metadata(&target) {
        // Only root may give a file away.
        let _ = std::os::unix::fs::fchown(&file, Some(before.uid()), Some(before.gid()));
        file.set_permissions(before.permissions())?;
    }
    temporary.persist(&target).map_err(|error| error.error)?;
    Ok(())
}

/// Truncates a file and writes it. An error leaves it incomplete.
fn write_in_place<E: From<io::Error>>(
    path: &Path,
    content: impl FnOnce(&mut BufWriter<File>) -> Result<(), E>,
) -> Result<(), E> {
    let mut out = BufWriter::new(create(path)?);
    content(&mut out)?;
    Ok(out.flush()?)
}

/// Whether two paths lead to the same file.
pub fn is_same(a: &Path, b: &Path) -> bool {
    let id = |path: &Path| std::fs::metadata(path).map(|file| (file.dev(), file.ino())).ok();
    id(a).is_some() && id(a) == id(b)
}

/// An error without the name of a temporary file, of which the user knows nothing.
fn without_path(error: &io::Error) -> String {
    let text = error.to_string();
    text.split(" at path ").next().unwrap_or_default().to_string()
}

const NEW_FILE_MODE: u32 = 0o600;
const NEW_DIRECTORY_MODE: u32 = 0o700;

/// The plain file behind a path, or where a new one will be; nothing if the target must be written
/// in place.
fn replaceable(path: &Path) -> io::Result<Option<PathBuf>> {
    // `/dev/stdout` may lead to a plain file that the shell has open.
    if ["/dev", "/proc"].iter().any(|directory| path.starts_with(directory)) {
        return Ok(None);
    }
    match std::fs::metadata(path) {
        Ok(target) if target.is_file() => std::fs::canonicalize(path).map(Some),
        Ok(_) => Ok(None),
        // A link that leads to no file yet: opening it makes the file.
        Err(_) if path.is_symlink() => Ok(None),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Some(path.to_path_buf())),
        Err(error) => Err(error),
    }
}

fn directory(path: &Path) -> &Path {
    match path.parent() {
        Some(directory) if !directory.as_os_str().is_empty() => directory,
        _ => Path::new("."),
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;
    use std::os::unix::fs::FileTypeExt;

    use rustix::fs::{CWD, FileType, Mode, mknodat};

    use super::*;

    #[test]
    fn declared_secret_is_masked_in_texts_and_lines() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("out");
        crate::sanitize::secrets::declare("Numbat-161803");
        write_text(&path, "a Numbat-161803\n").unwrap();
        LineFile::append(&path).unwrap().write_all(b"b Numbat-161803\n").unwrap();
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "a ***\nb ***\n");
    }

    #[test]
    fn failed_write_leaves_the_old_content_and_no_other_file() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("out");
        write_text(&path, "old").unwrap();
        let failed = write(&path, |out| {
            out.write_all(b"half")?;
            Err(io::Error::other("no more"))
        });
        assert_eq!(failed.unwrap_err().to_string(), "no more");
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "old");
        assert_eq!(std::fs::read_dir(place.path()).unwrap().count(), 1);
    }

    #[test]
    fn replaced_file_keeps_its_permissions_and_files_beside_it_are_left_alone() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("out");
        let partial = place.path().join("out.partial");
        std::fs::write(&path, "old").unwrap();
        std::fs::write(&partial, "mine").unwrap();
        std::fs::set_permissions(&path, Permissions::from_mode(0o640)).unwrap();
        write_text(&path, "new").unwrap();
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "new");
        assert_eq!(std::fs::read_to_string(&partial).unwrap(), "mine");
        assert_eq!(std::fs::metadata(&path).unwrap().mode() & 0o777, 0o640);
    }

    #[test]
    fn links_are_followed_and_stay_links() {
        let place = tempfile::tempdir().unwrap();
        let file = place.path().join("file");
        let link = place.path().join("link");
        std::os::unix::fs::symlink("file", &link).unwrap();
        for text in ["into a new file", "into an old file"] {
            write_text(&link, text).unwrap();
            assert!(link.is_symlink());
            assert_eq!(std::fs::read_to_string(&file).unwrap(), text);
        }
    }

    #[test]
    fn pipes_and_devices_are_written_in_place() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("pipe");
        mknodat(CWD, &path, FileType::Fifo, Mode::RUSR | Mode::WUSR, 0).unwrap();
        // Opened for both, so that neither end waits for the other.
        let mut pipe = File::options().read(true).write(true).open(&path).unwrap();
        write_text(&path, "text").unwrap();
        let mut text = [0; 4];
        pipe.read_exact(&mut text).unwrap();
        assert_eq!(&text, b"text");
        assert!(std::fs::metadata(&path).unwrap().file_type().is_fifo());
        write_text(Path::new("/dev/null"), "text").unwrap();
        assert!(std::fs::metadata("/dev/null").unwrap().file_type().is_char_device());
        assert!(write_text(place.path(), "text").is_err());
    }
}
