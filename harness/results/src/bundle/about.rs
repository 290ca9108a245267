//! The facts about a system that a bug report needs and a run directory lacks.

use std::path::Path;

use faultline_base::run_directory::RunInfo;
use faultline_os::processes::Programs;
use faultline_spec::workload::Workload;
use faultline_systems::system_file::file::SystemFile;

/// What the run directory does not reveal about the system.
#[derive(Clone, Debug, Default)]
pub struct About {
    pub(super) name: String,
    /// What the system guarantees, and where.
    pub(super) promise: Option<String>,
    /// The values of `with`, one on each line.
    pub(super) settings: String,
    /// Examples of the requests of clients, by the word for the operation.
    pub(super) requests: Vec<(&'static str, String)>,
    /// Whether a program in the directory of the system file sends them.
    pub(super) has_adapter: bool,
    /// The versions of all programs.
    pub(super) versions: Vec<(String, String)>,
}

impl About {
    /// Collects what is known of the system. `info` is that of the run in the bundle. The system is
    /// asked for its version only if it `may_run`.
    pub fn of(workload: &Workload, check: &str, info: &RunInfo, may_run: bool) -> Self {
        let system = &workload.system;
        let kind = workload.workload.kind;
        let Some(file) = SystemFile::of(system) else {
            let path = system.maelstrom.as_ref().map(|program| Path::new(&program.program));
            let name = path.and_then(Path::file_name).map(|name| name.display().to_string());
            let name = name.unwrap_or_else(|| "faultline node".to_string());
            return Self { name, versions: versions(info), ..Self::default() };
        };
        let node = system.first_voter();
        let programs = Programs::recorded(info);
        let reported =
            if may_run { file.ask_version(system, &node, programs.of(&node, false)) } else { None };
        let reported = reported.map(|version| (file.name.clone(), version));
        Self {
            name: file.name.clone(),
            promise: file.promise(system, check),
            settings: file.settings(system),
            requests: file.requests(system, kind),
            has_adapter: file.has_adapter(kind),
            versions: reported.into_iter().chain(versions(info)).collect(),
        }
    }
}

/// Returns the versions that a run recorded.
fn versions(info: &RunInfo) -> Vec<(String, String)> {
    let hash = info.node_binary.get("sha256").map(|hash| format!("SHA-256 {hash}"));
    let commit = info.commit.as_ref().map_or_else(String::new, |commit| format!(" ({commit})"));
    let kernel = info.host.get("os").and_then(|os| os.as_str()).unwrap_or("unknown");
    let faultline = format!("{}{commit}", info.faultline);
    let rest = [("faultline", faultline), ("kernel", kernel.into())];
    let program = hash.map(|hash| ("node binary", hash));
    let images = info.images.iter().map(|(name, digest)| ("image", format!("{name}, ID {digest}")));
    let all = program.into_iter().chain(images).chain(rest);
    all.map(|(name, version)| (name.into(), version)).collect()
}
