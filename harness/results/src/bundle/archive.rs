//! Packs a directory. The same files give the same bytes.

use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::write::GzEncoder;
use tar::{Builder, EntryType, Header};
use walkdir::WalkDir;

/// Packs all files of a directory under the name `root`. `time` is that of the files, in seconds
/// since 1970.
pub(super) fn pack(directory: &Path, root: &str, time: u64, out: impl Write) -> io::Result<()> {
    let mut archive = Builder::new(GzEncoder::new(out, Compression::default()));
    for file in files(directory)? {
        let is_directory = file.is_dir();
        let bytes = if is_directory { Vec::new() } else { std::fs::read(&file)? };
        let mode = file.metadata()?.permissions().mode();
        let mut header = Header::new_gnu();
        header.set_entry_type(if is_directory { EntryType::Directory } else { EntryType::Regular });
        header.set_size(bytes.len() as u64);
        header.set_mode(if mode & 0o100 == 0 { 0o644 } else { 0o755 });
        header.set_mtime(time);
        let name = Path::new(root).join(file.strip_prefix(directory).unwrap_or(&file));
        archive.append_data(&mut header, name, bytes.as_slice())?;
    }
    archive.into_inner()?.finish()?.flush()
}

/// Returns all files and empty directories below a directory, in order.
pub(super) fn files(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in WalkDir::new(directory).sort_by_file_name() {
        let entry = entry?;
        if !entry.file_type().is_dir() || entry.path().read_dir()?.next().is_none() {
            found.push(entry.into_path());
        }
    }
    Ok(found)
}
