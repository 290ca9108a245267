//! A bundle: one file with which another user can repeat a violation.
//!
//! It has the workload, the system file, the run directory, a script that runs them, and a text for
//! a bug report. [`redact`] removes what identifies the machine on which it was made.

mod about;
mod archive;
mod bug_report;
mod directory;
mod machine;
mod needs;
mod passwords;
mod program;
mod redact;
mod script;
mod test_run;
mod written;

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Context, bail, ensure};
use checker::analysis::Judgement;
use faultline_base::bounded_file::read_text;
use faultline_base::output_file;
use faultline_base::run_directory::{RunInfo, logs};
use faultline_base::sanitize::secrets::{self, is_distinctive, without_literals};
use faultline_spec::objects;
use faultline_spec::workload::{MaelstromProgram, SystemSection};
use faultline_systems::system_file::Omissions;
use faultline_systems::system_file::file::{COPIES, SystemFile};
use walkdir::WalkDir;

pub use self::about::About;
use self::directory::Directory;
use self::machine::Machine;
use self::needs::{NeededFile, Needs};
use self::passwords::Passwords;
use self::redact::Redactor;
pub(crate) use self::redact::Replaced;
pub use self::script::{Repetition, bundled_run};
use crate::logs::MergedLog;
use crate::report;

/// The largest list of node names that is read.
const HOSTS_MIB_MAX: u64 = 1;

/// The workload in a bundle.
const WORKLOAD: &str = "workload.yaml";
/// The system file in a bundle.
pub const SYSTEM: &str = "system/system.yaml";
/// The directory of the run in a bundle.
const HISTORY: &str = "recording";
/// Files of a run that a bundle has, the most important first.
const FILES: [&str; 6] = [
    "workload.yaml",
    "system.yaml",
    objects::COPY,
    "schedule.jsonl",
    "history.jsonl",
    "messages.jsonl",
];
/// Directories of a run that a bundle has, the most important first.
const DIRECTORIES: [&str; 3] = ["logs", "trace", logs::TIMES];

/// The files of a bundle that is being made.
pub struct Bundle {
    directory: Directory,
    needs: Needs,
    /// Where it is made.
    place: PathBuf,
}

impl Bundle {
    /// Begins a bundle in a directory that is not needed later. `words` has the text of workload
    /// and system file, whose words reveal nothing about this machine.
    pub fn new(place: &Path, words: &str) -> Self {
        let machine = Machine::this();
        let of_settings =
            secrets::variables().into_iter().filter(|(_, value)| is_distinctive(value));
        let passwords = Passwords::new(machine.secrets.iter().cloned().chain(of_settings), words);
        let mut redactor = Redactor::new(machine, words);
        redactor.know_directory(place, "bundle");
        let mut directory = Directory::new(place.join("bundle"), redactor);
        directory.passwords = passwords;
        Self { directory, needs: Needs::default(), place: place.into() }
    }

    /// Keeps the paths in the system file, because they name files of its images.
    pub fn keep_image_paths(&mut self) {
        self.directory.redactor.has_images = true;
    }

    /// Leaves passwords in the files that are executed.
    pub fn keep_passwords(&mut self) {
        self.directory.passwords.are_kept = true;
    }

    /// Adds the copy of a system file and of the files that it names.
    pub fn add_system(&mut self, directory: &Path) -> anyhow::Result<()> {
        self.directory.learn_passwords(directory);
        self.directory.copy_system(directory, "system").context("cannot copy the system file")?;
        let advice = "the system file contains a private key: move it to a `secret_file`";
        ensure!(self.directory.file(SYSTEM).exists(), advice);
        Ok(())
    }

    /// Notes what the receiver must supply. `original` finds an omitted file on this machine.
    pub fn add_needs(
        &mut self,
        system: &SystemSection,
        omitted: Omissions,
        original: impl Fn(&str) -> PathBuf,
    ) {
        let secrets = SystemFile::of(system).map(|file| file.secrets(system)).unwrap_or_default();
        let variables = secrets.iter().filter_map(|it| it.unique_variable(&secrets));
        self.needs.variables = variables.map(str::to_string).collect();
        let mut clean = |text: &str| self.directory.redactor.clean_configuration(text);
        self.needs.images =
            system.images.iter().map(|(name, id)| (clean(name), clean(id))).collect();
        for (name, omission) in omitted {
            let path = Path::new("system").join(clean(&name));
            self.needs.files.push(NeededFile { path, original: original(&name), omission });
        }
        self.directory.left_out.extend(self.needs.files.iter().map(NeededFile::line));
    }

    /// Returns a copy of the system file with its passwords. If it `may_run`, it also gets the
    /// omitted files.
    pub fn local_system(&mut self, may_run: bool) -> anyhow::Result<PathBuf> {
        let root = self.needs.root_in(&self.place.join("runnable"));
        self.directory.redactor.know_directory(&root, "bundle");
        copy_tree(&self.directory.file("system"), &root.join("system"))?;

        // Put the passwords back, as `reproduce.sh` would.
        let passwords = &self.directory.passwords;
        for file in passwords.files.iter().map(|name| root.join(name)) {
            let text = std::fs::read_to_string(&file)?;
            let permissions = file.metadata()?.permissions();
            std::fs::remove_file(&file)?; // It may be read-only.
            std::fs::write(&file, passwords.restore(text))?;
            std::fs::set_permissions(file, permissions)?;
        }
        if may_run {
            self.needs.supply(&root).context("cannot supply the omitted files")?;
        }
        Ok(root.join(SYSTEM))
    }

    /// Adds a program for Maelstrom. Returns it with its paths in the bundle.
    pub fn add_program(
        &mut self,
        program: &MaelstromProgram,
        is_trusted: bool,
    ) -> anyhow::Result<MaelstromProgram> {
        program::copy(&mut self.directory, program, is_trusted).context("cannot copy the binary")
    }

    /// Adds the recorded files of a run, which may come from anybody, and its report page.
    /// `command` repeats the run in the bundle.
    pub fn add_run(
        &mut self,
        run: &Path,
        info: &RunInfo,
        run_verdict: &Judgement,
        command: &str,
    ) -> anyhow::Result<(RunInfo, Judgement)> {
        let hosts = read_text(&run.join("hosts"), HOSTS_MIB_MAX).unwrap_or_default();
        self.directory.redactor.know_directory(run, HISTORY);
        self.directory.redactor.know_nodes(&hosts);
        let info = RunInfo { command: command.into(), ..info.clone() };

        // Write the description and the verdict, and read them back in their redacted form.
        let mut clean = |name: &str, text: serde_json::Result<String>| {
            let name = format!("{HISTORY}/{name}");
            self.directory.write(&name, &(text? + "\n"))?;
            anyhow::Ok(std::fs::read_to_string(self.directory.file(&name))?)
        };
        let info = clean("run.json", serde_json::to_string_pretty(&info))?;
        let run_verdict = clean("verdict.json", serde_json::to_string_pretty(run_verdict))?;

        for name in FILES {
            self.directory.copy(run, name, &format!("{HISTORY}/{name}"))?;
        }
        for name in DIRECTORIES {
            self.directory.copy_all(run, name, &format!("{HISTORY}/{name}"))?;
        }
        let system = self.directory.file("system");
        if system.exists() {
            copy_tree(&system, &self.directory.file(HISTORY).join(COPIES))?;
        }

        // Build the page from the redacted files, so that it reveals no more than they do.
        let info = serde_json::from_str(&info)?;
        let run_verdict = serde_json::from_str(&run_verdict)?;
        let page = report::write(&self.directory.file(HISTORY), &info, &run_verdict);
        page.context("the history no longer parses after host details were redacted")?;
        Ok((info, run_verdict))
    }

    /// Adds the workload.
    pub fn add_workload(&mut self, text: &str) -> anyhow::Result<()> {
        self.directory.write_configuration(WORKLOAD, text).context("cannot write the workload")
    }

    /// Adds the script and the text for a bug report.
    pub fn add_texts(
        &mut self,
        about: &About,
        repetition: &Repetition,
        info: &RunInfo,
        run_verdict: &Judgement,
    ) -> anyhow::Result<()> {
        let programs = repetition.programs.iter();
        let programs =
            programs.map(|path| self.directory.redactor.clean_configuration(path)).collect();
        let repetition = &Repetition { programs, ..repetition.clone() };
        self.needs.variables.extend(self.directory.passwords.withheld.keys().cloned());
        let with_placeholders = self.directory.passwords.files.iter();
        self.needs.incomplete =
            with_placeholders.filter(|file| !file.starts_with(HISTORY)).cloned().collect();
        self.directory.write_script("reproduce.sh", &repetition.script(&self.needs))?;

        let settings =
            self.directory.redactor.clean_configuration(&without_literals(&about.settings));
        let requests =
            about.requests.iter().map(|(name, text)| (*name, without_literals(text))).collect();
        let about = &About { settings, requests, ..about.clone() };
        let log = MergedLog::stored(&self.directory.file(HISTORY))?;
        let text = bug_report::text(about, info, run_verdict, repetition, &log);
        Ok(self.directory.write_with("bug-report.md", &text, &bug_report::needs(&self.needs))?)
    }

    /// Fails if it still has a password.
    pub fn refuse_passwords(&self) -> anyhow::Result<()> {
        let Some(file) = self.directory.revealing.first() else { return Ok(()) };
        bail!(
            "{file} has a password in an encoded form: make it a secret (docs/secrets.md), or pass --keep-passwords"
        )
    }

    /// Writes the bundle to a file. In it, everything is below the directory `name`.
    pub fn pack(&self, name: &str, started: &str, file: &Path) -> anyhow::Result<()> {
        let time = humantime::parse_rfc3339(started).unwrap_or(SystemTime::UNIX_EPOCH);
        let time = time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        output_file::write(file, |out| {
            archive::pack(&self.directory.file(""), name, time.as_secs(), out)
        })
        .with_context(|| format!("cannot write {}", file.display()))
    }

    /// Returns what was replaced. The directories that only served to build the bundle are unknown
    /// to users.
    pub fn replaced(&self) -> Vec<Replaced> {
        let mut all = self.directory.redactor.replaced();
        all.retain(|one| !Path::new(&one.what).starts_with(&self.place));
        all
    }

    /// Returns what the receiver must supply besides programs, a line for each.
    pub fn needs(&self) -> Vec<String> {
        self.needs.lines()
    }

    /// Returns the files and lines that seem to have a secret.
    pub fn suspicious(&self) -> &[String] {
        &self.directory.suspicious
    }

    /// Returns the executables in which nothing was replaced, because they are no text.
    pub fn binaries(&self) -> &[String] {
        &self.directory.binaries
    }

    /// Returns the files of the run that the bundle lacks, with the reasons.
    pub fn left_out(&self) -> &[String] {
        &self.directory.left_out
    }
}

/// Refuses a run directory with links: they could lead to any file of this machine, and no run has
/// any.
pub fn refuse_links(run: &Path) -> anyhow::Result<()> {
    // What the nodes had on disk is left out.
    let data = run.join("data");
    let entries = WalkDir::new(run).min_depth(1).into_iter();
    for entry in entries.filter_entry(|entry| entry.path() != data || entry.path_is_symlink()) {
        let entry = entry?;
        ensure!(
            !entry.path_is_symlink(),
            "{} is a symbolic link, which a run never creates",
            entry.path().display()
        );
    }
    Ok(())
}

fn copy_tree(from: &Path, to: &Path) -> anyhow::Result<()> {
    for entry in WalkDir::new(from) {
        let entry = entry?;
        let copy = to.join(entry.relative_path());
        if entry.file_type().is_dir() {
            std::fs::create_dir_all(copy)?;
        } else {
            std::fs::copy(entry.path(), copy)?;
        }
    }
    Ok(())
}
