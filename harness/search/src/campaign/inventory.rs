//! The fingerprint of a system: a hash of its system file, scripts, programs, images and settings.
//!
//! It has no directory in it, because the machines of a campaign may have different checkouts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use faultline_os::processes::{OURSELVES, fingerprint, sha256};
use faultline_spec::workload::Workload;
use faultline_systems::system_file::file::SystemFile;
use faultline_systems::system_file::{command_inputs, image_digests};
use serde_json::json;

use crate::runner::{Build, Variant};

/// The hashes of the inputs of a system, by name. Several files may have the same name.
pub(crate) type Hashes = BTreeMap<String, BTreeSet<String>>;

/// The inputs of all systems that a campaign or a search tests.
#[derive(Clone, Debug, Default)]
pub struct Inventory {
    label: Option<String>,
    all: Hashes,
    /// Many workloads share one large program.
    files: BTreeMap<PathBuf, String>,
}

impl Inventory {
    /// Returns an empty one, for the build that the user has given this label.
    pub fn new(label: Option<String>) -> Self {
        Self { label, ..Self::default() }
    }

    /// Adds the system of a workload, and returns its build.
    pub(crate) fn add(&mut self, workload: &Workload, variant: &Variant) -> Build {
        let mut own = Hashes::new();
        for (name, hash) in self.inputs(workload, variant) {
            own.entry(name.clone()).or_default().insert(hash.clone());
            self.all.entry(name).or_default().insert(hash);
        }
        self.build(&own)
    }

    /// Returns the build of all systems together, and what its fingerprint is made of.
    pub(super) fn total(&self) -> (Build, Hashes) {
        (self.build(&self.all), self.all.clone())
    }

    fn build(&self, inputs: &Hashes) -> Build {
        Build { system: hash(&json!(inputs).to_string()), label: self.label.clone() }
    }

    fn inputs(&mut self, workload: &Workload, variant: &Variant) -> Vec<(String, String)> {
        let system = &workload.system;
        let mut texts = Vec::from_iter(variant.settings.iter().map(|it| ("--set", it.clone())));
        texts.extend(variant.plant.clone().map(|bug| ("--plant", bug)));
        texts
            .extend(workload.workload.custom.iter().map(|it| ("the object file", it.text.clone())));
        let files = match (SystemFile::of(system), &system.maelstrom) {
            (Some(file), _) => {
                let values = json!([system.with, system.version, system.versions, system.next]);
                texts.extend([("the system file", file.text.clone())]);
                texts.extend([("`with` or `version`", values.to_string())]);
                // An image that is missing fails the first run, with a better message.
                let images = image_digests(system).unwrap_or_default();
                texts.extend(images.into_values().map(|digest| ("an image", digest)));
                file.inputs(workload)
            }
            (None, Some(it)) => command_inputs(&it.program, &it.arguments, &it.folder),
            (None, None) => BTreeSet::new(),
        };
        let name = |file: &Path| file.file_name().unwrap_or_default().to_string_lossy().into();
        let mut inputs = Vec::from_iter(texts.iter().map(|it| (it.0.to_string(), hash(&it.1))));
        inputs.extend(files.iter().map(|file| (name(file), self.hash_of(file))));
        if system.is_reference() || variant.program.is_some() {
            let program = variant.program.as_deref().unwrap_or_else(|| Path::new(OURSELVES));
            inputs.push(("the node binary".into(), self.hash_of(program)));
        }
        inputs
    }

    fn hash_of(&mut self, file: &Path) -> String {
        // A program may be executable but not readable. Its size is then all that we know.
        let size = || hash(&file.metadata().map_or(0, |it| it.len()).to_string());
        let read = || fingerprint(file).map_or_else(|_| size(), |hash| short(&hash));
        self.files.entry(file.into()).or_insert_with(read).clone()
    }
}

pub(super) fn hash(text: &str) -> String {
    short(&sha256(text.as_bytes()))
}

pub(super) fn short(hash: &str) -> String {
    hash.chars().take(16).collect()
}
