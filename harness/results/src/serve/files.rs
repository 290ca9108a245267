//! Logs and traces of a run, as text.

use std::io;
use std::path::Path;

use anyhow::bail;
use faultline_base::bounded_file::read_bytes;
use faultline_base::sanitize;

/// The directories whose files are shown.
const DIRECTORIES: [&str; 2] = ["logs", "trace"];
/// Larger files are not shown, in MiB.
const MIB_MAX: u64 = 64;

/// Returns a log or a trace, with escapes for what does not print. None if there is no such file.
pub(super) fn text(run: &Path, directory: &str, file: &str) -> io::Result<Option<String>> {
    if !DIRECTORIES.contains(&directory) {
        return Ok(None);
    }
    let mut entries = std::fs::read_dir(run.join(directory))?.flatten();
    let Some(entry) = entries.find(|entry| entry.file_name() == file) else { return Ok(None) };
    if !entry.file_type()?.is_file() {
        return Ok(None);
    }
    let bytes = read_bytes(&entry.path(), MIB_MAX)?;
    Ok(Some(sanitize::output(&String::from_utf8_lossy(&bytes))))
}

/// Refuses a run directory with a link where recorded files should be: it may lead anywhere.
pub(super) fn refuse_links(run: &Path) -> anyhow::Result<()> {
    for directory in ["", "logs", "trace"] {
        for entry in std::fs::read_dir(run.join(directory)).into_iter().flatten().flatten() {
            if entry.file_type()?.is_symlink() {
                bail!("{} is a symbolic link, which a run never creates", entry.path().display());
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn only_logs_and_traces_of_the_run_are_shown() {
        let place = tempfile::tempdir().unwrap();
        let run = place.path().join("run");
        std::fs::create_dir_all(run.join("logs/deeper")).unwrap();
        std::fs::write(run.join("logs/n1.1.log"), "a\x1b[2J\nb\n").unwrap();
        std::fs::write(run.join("run.json"), "{}").unwrap();
        std::fs::write(place.path().join("secret"), "x").unwrap();
        let shown = |directory, file| text(&run, directory, file).unwrap();
        assert_eq!(shown("logs", "n1.1.log").unwrap(), "a\\u001b[2J\nb\n");
        for (directory, file) in [
            ("logs", "../run.json"),
            ("logs", ".."),
            ("logs", "deeper"),
            ("logs/..", "run.json"),
            ("..", "secret"),
            (".", "run.json"),
        ] {
            assert_eq!(shown(directory, file), None, "{directory}/{file}");
        }
        refuse_links(&run).unwrap();
        symlink(place.path().join("secret"), run.join("logs/n2.1.log")).unwrap();
        assert_eq!(shown("logs", "n2.1.log"), None);
        assert!(
            refuse_links(&run).unwrap_err().to_string().contains("n2.1.log is a symbolic link")
        );
    }
}
