//! Text leaves the harness only through `console` and `output_file`, which mask declared secrets.

use std::collections::BTreeSet;

use crate::{crates, files, workspace};

/// The ways to write without them.
const UNMASKED: [&str; 13] = [
    "output_file::create(",
    "fs::write(",
    "fs::copy(",
    "File::create",
    "File::options()",
    "OpenOptions::new()",
    "output_file::write(",
    "print!(",
    "println!(",
    "stdout().",
    "stderr().",
    "(io::stdout())",
    "(std::io::stdout(),",
];

/// The files and directories below `harness/` that may use them, by the reason.
const ALLOWED: [(&str, &[&str]); 6] = [
    (
        "they mask",
        &[
            "base/src/console.rs",
            "base/src/output_file.rs",
            "base/src/run_directory/logs.rs",
            "results/src/bundle/",
            "run/src/run/secrets.rs",
        ],
    ),
    (
        "they copy what is stored already, or convert the user's own history",
        &[
            "results/src/old_runs.rs",
            "run/src/run/hold.rs",
            "search/src/runner/archive.rs",
            "src/cli/check.rs",
            "src/cli/convert.rs",
        ],
    ),
    (
        "they write files that are executed, which a mask would break",
        &[
            "run/src/on_demand/access.rs",
            "run/src/run/inputs.rs",
            "src/cli/new/mod.rs",
            "src/cli/stored_run.rs",
            "systems/src/system_file/nodes/companions/mod.rs",
        ],
    ),
    (
        "they set up machines, whose files in a run are masked when it ends",
        &[
            "image/",
            "os/",
            "systems/src/system_file/nodes/installation.rs",
            "systems/src/system_file/nodes/programs.rs",
            "systems/src/system_file/suite/data.rs",
            "systems/src/system_file/nodes/sdk/mod.rs",
        ],
    ),
    (
        "they write locks, ciphertext, or the events of Raft",
        &[
            "bench/",
            "net/src/messages/journal.rs",
            "net/src/protocols/wire_trace.rs",
            "run/src/run/prepared.rs",
            "run/src/simulation/cluster.rs",
            "systems/src/system_file/file/secrets/sealed.rs",
        ],
    ),
    ("it collects the output of another `faultline`", &["search/src/runner/process.rs"]),
];

#[test]
fn only_the_listed_files_write_without_masking() {
    let writers = unmasked_writers();
    let allowed = Vec::from_iter(ALLOWED.iter().flat_map(|(_, paths)| *paths));
    for writer in &writers {
        assert!(
            allowed.iter().any(|path| writer.starts_with(*path)),
            "{writer} could leak a secret: use `out!`, `err!`, `write_text` or `LineFile`"
        );
    }
    for path in allowed {
        assert!(writers.iter().any(|it| it.starts_with(path)), "remove {path} from the list");
    }
}

fn unmasked_writers() -> BTreeSet<String> {
    let mut writers = BTreeSet::new();
    for file in crates().iter().flat_map(|it| files(&it.join("src"), &["rs"])) {
        let Ok(path) = file.strip_prefix(workspace().join("harness")) else { continue };
        let is_test = crate::is_test_code(path);
        let text = std::fs::read_to_string(&file).unwrap();
        let text = text.replace("().is_terminal()", "").replace("LineFile::", "");
        let mut code = text.lines().take_while(|line| !line.ends_with("mod tests {"));
        if !is_test && code.any(|line| UNMASKED.iter().any(|call| line.contains(call))) {
            writers.insert(path.display().to_string());
        }
    }
    writers
}
