//! Reads a workload that Faultline has stored, whichever release did.
//!
//! Runs up to 144655a had version 1 of the generator, and name none. Later releases repeated them
//! with `clients.generator: 1`, so the workloads of their replays and bundles have that key.

use std::path::Path;

use faultline_base::console::err;
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize;
use serde_yaml::Value;

/// What lies beside the workload of a run, of a bundle, and of a search's finding.
const NEIGHBOURS: [&str; 3] = ["run.json", "recording/run.json", "../search.jsonl"];

/// Returns the text of a workload in today's form. A file that a user has written stays as it is.
/// `run` is the run that is repeated, if any.
pub(super) fn upgrade(path: &Path, text: String, run: Option<&RunInfo>) -> String {
    let upgraded = if is_stored(path) { without_first_generator(&text) } else { None };
    if upgraded.is_some() || run.is_some_and(|run| run.generator.is_none()) {
        err!(
            "note: {} was stored with version 1 of the generator; its seed now gives other \
             operations",
            sanitize::line(&path.display().to_string())
        );
    }
    upgraded.unwrap_or(text)
}

/// Whether Faultline has stored a workload file.
pub(super) fn is_stored(path: &Path) -> bool {
    NEIGHBOURS.iter().any(|name| path.with_file_name(name).exists())
}

/// Removes `clients.generator: 1`. Returns None if the text does not have that.
fn without_first_generator(text: &str) -> Option<String> {
    let mut file: Value = serde_yaml::from_str(text).ok()?;
    let version = file.get_mut("clients")?.as_mapping_mut()?.shift_remove("generator")?;
    if version == 1 { serde_yaml::to_string(&file).ok() } else { None }
}

#[cfg(test)]
mod tests {
    use crate::load::load;

    use super::*;

    fn workload(version: u32) -> String {
        format!(
            "system: raft\nclients: {{ count: 3, rate: 9/s, generator: {version} }}\n\
             workload: {{ kind: register, keys: 1 }}\nduration: 5s\n"
        )
    }

    #[test]
    fn first_generator_is_refused_unless_the_workload_was_stored() {
        for neighbour in NEIGHBOURS {
            let top = tempfile::tempdir().unwrap();
            std::fs::create_dir_all(top.path().join("work/recording")).unwrap();
            let path = top.path().join("work/workload.yaml");
            std::fs::write(&path, workload(2)).unwrap();
            assert_eq!(load(&path).unwrap().text, workload(2));

            std::fs::write(&path, workload(1)).unwrap();
            let error = load(&path).unwrap_err().to_string();
            assert!(error.contains("remove `generator`"), "{error}");

            std::fs::write(path.with_file_name(neighbour), "").unwrap();
            let stored = load(&path).unwrap();
            assert!(stored.clients.count == 3 && !stored.text.contains("generator"));
        }
    }
}
