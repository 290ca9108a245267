//! The fingerprint of a system: a hash of its system file, scripts, programs, images and settings.
//!
//! It has no directory in it, because the machines of a campaign may have different checkouts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use faultline_os::processes::{OURSELVES, fingerprint, sha256};
use faultline_spec::workload::{SystemSection, Workload};
use faultline_systems::system_file::file::SystemFile;
use faultline_systems::system_file::{command_inputs, image_digests, is_program};
use serde_json::{Value, json};

use crate::runner::{Build, Variant};

/// The hashes of the inputs of a system, by name. Several files may have the same name.
pub(crate) type Hashes = BTreeMap<String, BTreeSet<String>>;

/// The inputs of all systems that a campaign or a search tests.
#[derive(Clone, Debug, Default)]
pub struct Inventory {
    label: Option<String>,
    pub(super) inputs: Hashes,
    /// The fingerprint of each system, by its [`identity`].
    pub(super) systems: BTreeMap<String, String>,
    /// A cache of the files' hashes, because many workloads share one large program.
    files: BTreeMap<PathBuf, Hashed>,
    /// Those of them that must not change. Any other may be a log that a node writes.
    watched: BTreeSet<PathBuf>,
}

/// The hash of a file, and when the file had last been modified then.
#[derive(Clone, Debug)]
struct Hashed {
    hash: String,
    modified: Option<SystemTime>,
}

impl Hashed {
    fn of(file: &Path) -> Self {
        let modified = modified(file);
        // A program may be executable but not readable. Its size is then all that we know.
        let size = || hash(&file.metadata().map_or(0, |it| it.len()).to_string());
        Self { hash: fingerprint(file).map_or_else(|_| size(), |hash| short(&hash)), modified }
    }
}

fn modified(file: &Path) -> Option<SystemTime> {
    file.metadata().ok()?.modified().ok()
}

impl Inventory {
    /// Returns an empty inventory, for the build that the user has given this label.
    pub fn new(label: Option<String>) -> Self {
        Self { label, ..Self::default() }
    }

    /// Adds the system of a workload, and returns its build.
    pub(crate) fn add_system(&mut self, system: &SystemSection, variant: &Variant) -> Build {
        let mut texts = Vec::from_iter(variant.settings.iter().map(|it| ("--set", it.clone())));
        if let Some(bug) = &variant.plant {
            texts.push(("--plant", bug.clone()));
        }
        if system.is_reference() || variant.program.is_some() {
            let program = variant.program.as_deref().unwrap_or_else(|| Path::new(OURSELVES));
            texts.push(("the node binary", self.hash_of(program)));
        }

        let files = match (SystemFile::of(system), &system.maelstrom) {
            (Some(file), _) => {
                texts.push(("the system file", file.text.clone()));
                texts.push(("`with` or `version`", choices(system).to_string()));
                // An image that is missing fails the first run, with a better message.
                let images = image_digests(system).unwrap_or_default();
                texts.extend(images.into_values().map(|digest| ("an image", digest)));
                if variant.program.is_some() {
                    file.inputs_beside_program(system)
                } else {
                    file.inputs(system)
                }
            }
            (None, Some(it)) if variant.program.is_some() => {
                command_inputs("", &it.arguments, &it.directory)
            }
            (None, Some(it)) => command_inputs(&it.program, &it.arguments, &it.directory),
            (None, None) => BTreeSet::new(),
        };

        let fingerprint = self.add(&texts, &files);
        self.systems.insert(identity(system, variant), fingerprint.clone());
        Build { system: fingerprint, label: self.label.clone() }
    }

    /// Adds the files that only a workload names. Returns their hash, if there are any.
    pub(super) fn add_workload(&mut self, workload: &Workload) -> Option<String> {
        let object = workload.workload.custom.iter().map(|it| ("the object file", it.text.clone()));
        let texts = Vec::from_iter(object);
        let file = SystemFile::of(&workload.system);
        let files = file.map(|file| file.inputs_of_workload(workload)).unwrap_or_default();
        if texts.is_empty() && files.is_empty() {
            return None;
        }
        Some(self.add(&texts, &files))
    }

    /// Notices a change of this file too, beside those of the programs among the inputs.
    pub fn watch(&mut self, file: &Path) {
        self.hash_of(file);
        self.watched.insert(file.into());
    }

    /// Returns a watched file that is no longer what it was.
    pub(super) fn changed_file(&self) -> Option<&Path> {
        let watched = self.files.iter().filter(|(file, _)| self.watched.contains(*file));
        let mut touched = watched.filter(|(file, then)| modified(file) != then.modified);
        let changed = touched.find(|(file, then)| Hashed::of(file).hash != then.hash);
        changed.map(|(file, _)| file.as_path())
    }

    /// Returns the build of all systems together.
    pub(super) fn build(&self) -> Build {
        Build { system: hash_of_inputs(&self.inputs), label: self.label.clone() }
    }

    /// Adds inputs, and returns one hash of them.
    fn add(&mut self, texts: &[(&str, String)], files: &BTreeSet<PathBuf>) -> String {
        let name = |file: &Path| file.file_name().unwrap_or_default().to_string_lossy().into();
        let mut inputs =
            Vec::from_iter(texts.iter().map(|(name, text)| (name.to_string(), hash(text))));
        inputs.extend(files.iter().map(|file| (name(file), self.hash_of(file))));
        let mut own = Hashes::new();
        for (name, hash) in inputs {
            own.entry(name.clone()).or_default().insert(hash.clone());
            self.inputs.entry(name).or_default().insert(hash);
        }
        hash_of_inputs(&own)
    }

    fn hash_of(&mut self, file: &Path) -> String {
        if is_program(file) {
            self.watched.insert(file.into());
        }
        self.files.entry(file.into()).or_insert_with(|| Hashed::of(file)).hash.clone()
    }
}

fn hash_of_inputs(inputs: &Hashes) -> String {
    hash(&json!(inputs).to_string())
}

/// Returns a hash of how a system is named, which is the same for all its builds. So a merge can
/// distinguish two builds of one system from two systems, even if their workloads differ.
fn identity(system: &SystemSection, variant: &Variant) -> String {
    let here = std::env::current_dir().unwrap_or_default();
    let relative = |path: &Path| path.strip_prefix(&here).unwrap_or(path).display().to_string();
    let file = SystemFile::of(system).map(|file| match &system.file {
        Some(path) => {
            (&file.name, relative(&file.directory.join(path.file_name().unwrap_or_default())))
        }
        None => (&file.name, String::new()),
    });
    let command = system.maelstrom.as_ref();
    let command = command.map(|it| (relative(&it.directory), &it.program, &it.arguments));
    let Variant { settings, plant, program, .. } = variant;
    let program = program.as_deref().map(relative);
    hash(&json!([file, command, choices(system), settings, plant, program]).to_string())
}

/// Returns what a workload chooses of a system file.
fn choices(system: &SystemSection) -> Value {
    json!([system.with, system.version, system.versions, system.next])
}

pub(super) fn hash(text: &str) -> String {
    short(&sha256(text.as_bytes()))
}

/// Returns the first 16 digits of a hash.
pub(super) fn short(hash: &str) -> String {
    hash.chars().take(16).collect()
}
