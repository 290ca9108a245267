//! Pulls, verifies and unpacks OCI images.
//!
//! The digest of an image's configuration identifies it. The configuration lists the digest of each
//! uncompressed layer, so one digest stands for one root file system, whatever its source.

mod digest;
mod limits;
mod load;
mod local;
mod manifest;
mod reference;
mod registry;
mod store;
#[cfg(test)]
mod tests;
mod unpack;

use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};
use faultline_base::sanitize;

use crate::digest::Digest;
use crate::load::Loader;
pub use crate::manifest::Config;
pub use crate::manifest::signal::{STOP_SIGNALS, stop_signal};
use crate::reference::Reference;
pub use crate::store::Image;
use crate::store::Store;

/// The directory in which images are kept. Any number of processes may use it at once.
#[derive(Clone, Debug)]
pub struct Cache(Store);

impl Cache {
    /// Opens the cache of the current user.
    pub fn open() -> anyhow::Result<Self> {
        Store::of_user().map(Self)
    }

    /// Opens the cache in a directory, which is created if need be.
    pub fn at(directory: &Path) -> anyhow::Result<Self> {
        Store::at(directory).map(Self)
    }

    /// Returns the image that a reference names now. Relative paths begin in `directory`.
    ///
    /// Each call asks the source again, so a run calls this once for each reference.
    pub fn get(&self, reference: &str, directory: &Path) -> anyhow::Result<Image> {
        self.load(reference, directory, None)
    }

    /// Returns the image with this digest, which the reference once named.
    pub fn get_exactly(
        &self,
        reference: &str,
        directory: &Path,
        digest: &str,
    ) -> anyhow::Result<Image> {
        let digest = Digest::parse(digest).map_err(|reason| anyhow!(reason))?;
        match self.0.image(&digest)? {
            Some(image) => Ok(image),
            None => self.load(reference, directory, Some(&digest)),
        }
    }

    fn load(&self, text: &str, directory: &Path, wanted: Option<&Digest>) -> anyhow::Result<Image> {
        let reference = Reference::parse(text).map_err(|reason| anyhow!(reason))?;
        let loader = Loader { store: &self.0, name: text, wanted };
        loader.load(&reference, directory).with_context(|| {
            let name = sanitize::line(&text);
            match wanted {
                Some(digest) => format!("cannot load the image {digest} from {name}"),
                None => format!("cannot load the image {name}"),
            }
        })
    }
}

/// Checks the syntax of a reference.
pub fn check_reference(reference: &str) -> Result<(), String> {
    Reference::parse(reference).map(drop)
}

/// Whether two texts name one image, as `etcd` and `docker.io/library/etcd:latest` do.
pub fn is_same_name(one: &str, other: &str) -> bool {
    reference::Name::same(one, other)
}

/// Returns the archive or directory that a reference names, if it is local.
pub fn local_path(reference: &str) -> Option<PathBuf> {
    let Ok(Reference::Local(_, path, _)) = Reference::parse(reference) else { return None };
    Some(path)
}
