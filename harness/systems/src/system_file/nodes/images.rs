//! The images that a system file names.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use faultline_image::{Cache, Image};
use faultline_spec::template::Scope;
use faultline_spec::workload::SystemSection;

use crate::system_file::file::{NodeSpec, SystemFile};

/// Identifies an image that a workload needs.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ImageKey {
    /// The directory of the system file, in which relative paths begin.
    directory: PathBuf,
    reference: String,
    /// The digest that the workload demands, if any.
    digest: Option<String>,
}

/// The images that this process has loaded, or why it could not. So a tag means one image in all of
/// its runs, and no run needs the network.
static LOADED: Mutex<BTreeMap<ImageKey, Result<Image, String>>> = Mutex::new(BTreeMap::new());

/// Loads the images of a system, and returns their digests by reference.
pub fn image_digests(system: &SystemSection) -> anyhow::Result<BTreeMap<String, String>> {
    let Some(file) = SystemFile::of(system) else { return Ok(BTreeMap::new()) };
    let mut digests = BTreeMap::new();
    let mut add = |spec, version| {
        let scope = Scope::default().with("with", file.values(&system.with, version));
        if let Some((reference, image)) = load(file, &system.images, spec, &scope)? {
            digests.insert(reference, image.digest);
        }
        anyhow::Ok(())
    };

    for name in system.node_names() {
        let node = file.node_of(system, &name);
        for spec in node.into_iter().chain(file.setup_programs()) {
            add(spec, system.version_of(&name))?;
        }
        // An upgrade may start the node from another image.
        if let Some(spec) = node
            && let Some(next) = system.next_version()
        {
            add(spec, Some(next))?;
        }
    }
    Ok(digests)
}

/// Returns the image of a node with its reference, if it has one. `pins` has digests by reference.
pub(crate) fn load(
    file: &SystemFile,
    pins: &BTreeMap<String, String>,
    spec: &NodeSpec,
    scope: &Scope,
) -> anyhow::Result<Option<(String, Image)>> {
    let Some(reference) = &spec.image else { return Ok(None) };
    let reference = reference.render(scope).map_err(anyhow::Error::msg)?;
    let digest = pins.get(&reference);
    let key = ImageKey {
        directory: file.directory.clone(),
        reference: reference.clone(),
        digest: digest.cloned(),
    };

    let mut loaded = LOADED.lock().unwrap_or_else(PoisonError::into_inner);
    let result = loaded
        .entry(key)
        .or_insert_with(|| fetch(file, &reference, digest).map_err(|error| format!("{error:#}")));
    let image = result.clone().map_err(anyhow::Error::msg)?;
    Ok(Some((reference, image)))
}

/// Gets an image through the cache on disk. With a digest, it must be exactly that image.
fn fetch(file: &SystemFile, reference: &str, digest: Option<&String>) -> anyhow::Result<Image> {
    let cache = Cache::open()?;
    match digest {
        Some(digest) => cache.get_exactly(reference, &file.directory, digest),
        None => cache.get(reference, &file.directory),
    }
}
