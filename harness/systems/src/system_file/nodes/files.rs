//! Finds the files of a process on the host.

use std::path::{Path, PathBuf};

use faultline_os::container::{Bind, resolve};

/// The files that a process sees: those of the host, or an image with its mounts.
#[derive(Debug, Default)]
pub(crate) struct Files {
    pub(crate) image: Option<PathBuf>,
    pub(crate) binds: Vec<Bind>,
}

impl Files {
    /// Returns the path under which the harness finds a file.
    pub(crate) fn on_host(&self, path: &Path) -> PathBuf {
        let Some(image) = &self.image else { return path.into() };
        let resolved = resolve(image, path).unwrap_or_else(|_| path.into());
        let mounted = self.binds.iter().filter_map(|bind| {
            let rest =
                path.strip_prefix(&bind.target).or_else(|_| resolved.strip_prefix(&bind.target));
            Some((&bind.target, PathBuf::from_iter(bind.source.iter().chain(rest.ok()?))))
        });
        let in_image = || image.join(resolved.strip_prefix("/").unwrap_or(&resolved));
        // Of nested mounts, the innermost has the greatest target, and hides the others.
        mounted.max().map_or_else(in_image, |(_, source)| source)
    }
}
