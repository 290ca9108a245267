//! Parts of the commands that are printed for the user to repeat.

use std::path::Path;

use faultline_spec::yaml::Setting;
use faultline_systems::raft::PlantedBug;

/// A path as a shell reads it back.
pub(super) fn quoted(path: &Path) -> String {
    let text = path.display().to_string();
    shlex::try_quote(&text).map_or_else(|_| text.clone(), |quoted| quoted.into_owned())
}

/// `--out DIR`, unless that is the default.
pub(super) fn out_flag(out: &Path) -> String {
    if out == Path::new("runs") { String::new() } else { format!(" --out {}", quoted(out)) }
}

/// `--set`, `--duration` and `--plant`, as far as they are given.
pub(super) fn workload_flags(settings: &[Setting], plant: Option<PlantedBug>) -> String {
    let settings = settings.iter().map(Setting::flag);
    let settings = settings.map(|(flag, text)| format!(" {flag} {}", quoted(Path::new(text))));
    settings.chain(plant.map(|bug| format!(" --plant {bug}"))).collect()
}
