//! The stored files that are sent: pages, logs, traces, and the files of findings.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::bail;
use faultline_base::bounded_file::{MIB, RECORDED_MIB_MAX, read_bytes, read_text};
use faultline_base::sanitize;
use faultline_search::runner::FINDINGS;

/// The directories of a run whose files are shown.
const DIRECTORIES: [&str; 3] = ["logs", "trace", "wire"];
/// Larger files are not shown, in MiB.
const MIB_MAX: u64 = 64;

/// Returns the `report.html` of a directory, if it has one that can be read.
pub(super) fn page(directory: &Path) -> Option<String> {
    read_text(&regular_file(directory, "report.html")?, RECORDED_MIB_MAX).ok()
}

/// Returns a log or a trace, with escapes for what does not print. None if there is no such file.
pub(super) fn text(run: &Path, directory: &str, file: &str) -> io::Result<Option<String>> {
    if !DIRECTORIES.contains(&directory) {
        return Ok(None);
    }
    let directory = run.join(directory);
    // A run is compressed after its page was written, which links to the plain names.
    let compressed = regular_file(&directory, &format!("{file}.gz"));
    let Some(path) = regular_file(&directory, file).or(compressed) else { return Ok(None) };
    let bytes = read_bytes(&path, MIB_MAX)?;
    Ok(Some(sanitize::output(&String::from_utf8_lossy(&bytes))))
}

/// Returns the bundle or the workload of a finding of a search. None if there is no such file.
pub(super) fn finding(search: &Path, file: &str) -> anyhow::Result<Option<Vec<u8>>> {
    let directory = search.join(FINDINGS);
    let path = regular_file(&directory, file).filter(|_| !directory.is_symlink());
    let Some(path) = path else { return Ok(None) };
    if path.metadata()?.len() > RECORDED_MIB_MAX * MIB {
        bail!("{} is larger than {RECORDED_MIB_MAX} MiB: copy it instead", path.display());
    }
    Ok(Some(std::fs::read(path)?))
}

/// Refuses a run directory with a link where recorded files should be: it may lead anywhere.
pub(super) fn refuse_links(run: &Path) -> anyhow::Result<()> {
    for directory in [""].into_iter().chain(DIRECTORIES) {
        for entry in std::fs::read_dir(run.join(directory)).into_iter().flatten().flatten() {
            if entry.file_type()?.is_symlink() {
                bail!("{} is a symbolic link, which a run never creates", entry.path().display());
            }
        }
    }
    Ok(())
}

/// Finds a file by comparing its name with what a directory lists, so that no name leads out of it.
fn regular_file(directory: &Path, name: &str) -> Option<PathBuf> {
    let entry = std::fs::read_dir(directory).ok()?.flatten().find(|it| it.file_name() == name)?;
    entry.file_type().ok()?.is_file().then(|| entry.path())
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
        crate::old_runs::compress(&run).unwrap();
        assert_eq!(shown("logs", "n1.1.log").unwrap(), "a\\u001b[2J\nb\n");
        refuse_links(&run).unwrap();
        symlink(place.path().join("secret"), run.join("logs/n2.1.log")).unwrap();
        assert_eq!(shown("logs", "n2.1.log"), None);
        assert!(
            refuse_links(&run).unwrap_err().to_string().contains("n2.1.log is a symbolic link")
        );
    }
}
