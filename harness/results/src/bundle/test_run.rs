//! Runs a finished bundle as its receiver would.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use faultline_base::sanitize::{self, secrets};
use faultline_os::processes::open_files;
use flate2::read::GzDecoder;

use super::{Bundle, Repetition};

impl Bundle {
    /// Runs `reproduce.sh` once in an empty directory, with an empty cache and only the files that
    /// the bundle asks for. Returns its error if it gets no verdict.
    pub fn try_out(&self, repetition: &Repetition) -> anyhow::Result<Option<String>> {
        let place = self.place.join("trial");
        let root = self.needs.root_in(&place);
        let archive = self.place.join("trial.tar.gz");
        self.pack("bundle", "", &archive)?;
        let parent = root.parent().unwrap_or(&place);
        tar::Archive::new(GzDecoder::new(File::open(archive)?)).unpack(parent)?;
        self.needs.supply(&root)?;

        let mut script = Command::new("sh");
        script.arg("reproduce.sh").args(repetition.seeds.first().map(u64::to_string));
        script.current_dir(root).stdin(Stdio::null()).envs(secrets::variables());
        script.env("PATH", std::env::join_paths(search_path(&self.place, repetition)?)?);
        script.envs(&self.directory.passwords.withheld);
        script.env("FAULTLINE_CACHE", self.place.join("cache"));
        open_files::restore_limit_at_start(&mut script);
        let output =
            script.env_remove("GITHUB_ACTIONS").env_remove("GITHUB_STEP_SUMMARY").output()?;

        let errors = String::from_utf8_lossy(&output.stderr);
        let has_verdict = matches!(output.status.code(), Some(1 | 3));
        if has_verdict {
            return Ok(None);
        }
        Ok(Some(sanitize::shortened_within(errors.trim(), 600)))
    }
}

/// Returns the PATH with this `faultline`, and with the programs whose paths were redacted.
fn search_path(place: &Path, repetition: &Repetition) -> std::io::Result<Vec<PathBuf>> {
    let own = place.join("bin");
    fs::create_dir_all(&own)?;
    std::os::unix::fs::symlink(std::env::current_exe()?, own.join("faultline"))?;
    let programs = repetition.programs.iter().map(Path::new).filter(|path| path.is_absolute());
    let inherited = std::env::var_os("PATH").unwrap_or_default();
    // The PATH may have another build with the name of this binary.
    let node = repetition.node.as_deref().and_then(Path::parent).map(PathBuf::from);
    let path = [own].into_iter().chain(node).chain(std::env::split_paths(&inherited));
    Ok(path.chain(programs.filter_map(|path| Some(path.parent()?.into()))).collect())
}
