//! Completes a workload of `kind: commands` from its system file.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use faultline_spec::workload::{ObjectKind, Suite, Workload};
use faultline_spec::yaml::{Diagnostic, Node};

use crate::system_file::file::SystemFile;
use crate::system_file::suite::template_error;

/// The default time limit of drivers, and the least one of the first and the final commands.
const TIMEOUT: Duration = Duration::from_secs(60);
const LONG_TIMEOUT: Duration = Duration::from_secs(300);

/// Merges the keys of both files, and sets the defaults. `here` is the directory of the workload.
pub(super) fn complete(workload: &mut Workload, map: &Node, here: &Path) {
    if workload.workload.kind != ObjectKind::Commands {
        return;
    }
    let Some(file) = SystemFile::of(&workload.system) else { return };

    let base = file.commands.clone().unwrap_or_default();
    let mut suite = Suite::merged(workload.workload.clone(), here, base, &file.directory);
    suite.directory =
        Path::new(".").join(suite.directory()).canonicalize().ok().or(suite.directory);
    suite.long_timeout = workload.clients.timeout.max(LONG_TIMEOUT);
    if map.key_at(&["clients", "timeout"]).is_none() {
        workload.clients.timeout = TIMEOUT;
    }
    workload.workload.suite = Some(Arc::new(suite));
}

/// Returns what is wrong with the files of a suite, as far as that needs no image.
pub(super) fn file_error(workload: &Workload, map: &Node) -> Option<Diagnostic> {
    let suite = workload.workload.suite()?;
    let file = SystemFile::of(&workload.system)?;
    let has = |key| map.key_at(&["workload", key]).is_some();
    let is_mixed =
        suite.listed().any(|(key, _)| has(key)) && suite.listed().any(|(key, _)| !has(key));
    let (key, message) = if is_mixed && !has("directory") && suite.directory() != file.directory {
        ("directory", "commands come from files in two directories: set `directory`".into())
    } else if suite.directory().is_dir() {
        let path = suite.template.as_ref()?.source();
        let path = Some(path).filter(|path| !path.starts_with('/') && !path.contains('{'))?;
        ("template", template_error(&suite.directory().join(path))?)
    } else {
        ("directory", format!("there is no directory {}", suite.directory().display()))
    };
    Some(Diagnostic { place: Some(map.at(&["workload".into(), key.into()]).place), message })
}
