//! The stored files that are sent: pages, logs, traces, and the files of findings.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::bail;
use faultline_base::bounded_file::{MIB, RECORDED_MIB_MAX, read_bytes, read_text};
use faultline_base::sanitize;
use faultline_base::sanitize::secrets::{masked, without_literals};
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

/// Returns the bundle of a finding of a search, or its workload without passwords. None if there is
/// no such file.
pub(super) fn finding(search: &Path, file: &str) -> anyhow::Result<Option<Vec<u8>>> {
    let directory = search.join(FINDINGS);
    let path = regular_file(&directory, file).filter(|_| !directory.is_symlink());
    let Some(path) = path else { return Ok(None) };
    match extension_of_finding(file) {
        Some("yaml") => Ok(Some(workload(&path)?.into_bytes())),
        Some("tar.gz") => Ok(Some(bundle(&path)?)),
        _ => Ok(None),
    }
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

/// Returns what follows `finding-N.` in a name.
fn extension_of_finding(file: &str) -> Option<&str> {
    let (number, extension) = file.strip_prefix("finding-")?.split_once('.')?;
    number.parse::<u64>().is_ok().then_some(extension)
}

fn workload(path: &Path) -> io::Result<String> {
    Ok(masked(&without_literals(&read_text(path, MIB_MAX)?)).into_owned())
}

/// Reads a bundle, whose passwords were taken out when it was made.
fn bundle(path: &Path) -> anyhow::Result<Vec<u8>> {
    if path.metadata()?.len() > RECORDED_MIB_MAX * MIB {
        bail!("{} is larger than {RECORDED_MIB_MAX} MiB: copy it instead", path.display());
    }
    Ok(std::fs::read(path)?)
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

    #[test]
    fn only_files_of_findings_are_sent_and_workloads_have_no_passwords() {
        let place = tempfile::tempdir().unwrap();
        let directory = place.path().join(FINDINGS);
        std::fs::create_dir(&directory).unwrap();
        let others = ["notes.yaml", "finding-x.yaml", "finding-1.yaml.bak"];
        for name in others.into_iter().chain(["finding-1.yaml", "finding-1.tar.gz"]) {
            std::fs::write(directory.join(name), "password: sesame42\n").unwrap();
        }
        for name in others {
            assert_eq!(finding(place.path(), name).unwrap(), None, "{name}");
        }
        assert!(finding(place.path(), "finding-1.tar.gz").unwrap().is_some());
        let sent = finding(place.path(), "finding-1.yaml").unwrap().unwrap();
        let sent = String::from_utf8(sent).unwrap();
        assert!(sent.starts_with("password: ") && !sent.contains("sesame42"), "{sent}");
    }
}
