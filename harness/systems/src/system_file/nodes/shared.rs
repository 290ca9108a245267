//! The key `shared` of a node: directories that several containers see.

use std::path::{Path, PathBuf};

use anyhow::{Context, Error, ensure};
use faultline_os::container::{Bind, copy_from_image};
use faultline_spec::template::Scope;

use crate::system_file::file::NodeSpec;

/// Where a container sees the directories of all nodes, if it shares the data of one.
const NODES: &str = "/faultline/nodes";

/// A shared directory.
pub(crate) struct Share {
    /// Its path in the container.
    target: PathBuf,
    /// The directory that holds those of all nodes.
    parent: PathBuf,
    source: Source,
}

enum Source {
    /// A directory of the run, by name.
    Named(String),
    /// A part of the data of a node, relative to `parent`.
    Data(PathBuf),
}

impl Share {
    /// Resolves the shares of a node. `locate` finds a path of another node below `parent`.
    pub(crate) fn all(
        spec: &NodeSpec,
        scope: &Scope,
        parent: &Path,
        locate: impl Fn(&str, &str) -> anyhow::Result<PathBuf>,
    ) -> anyhow::Result<Vec<Self>> {
        let parse = |text: &str| {
            if let Some((node, path)) = text.split_once(':') {
                return Ok(Source::Data(locate(node, path)?.strip_prefix(parent)?.into()));
            }
            let is_name = text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
            ensure!(is_name && !text.is_empty(), "expected NAME or NODE:/PATH");
            Ok(Source::Named(text.into()))
        };
        let shares = spec.shared.iter().map(|(target, source)| {
            let text = source.render(scope).map_err(Error::msg)?;
            let source = parse(&text).with_context(|| format!("`{text}` in `shared`"))?;
            Ok(Self { target: target.into(), parent: parent.into(), source })
        });
        shares.collect()
    }

    /// Returns the mount that it needs. The image of its first user fills a named directory.
    pub(crate) fn bind(&self, image: &Path) -> anyhow::Result<Bind> {
        let Source::Named(name) = &self.source else {
            return Ok(Bind {
                source: self.parent.clone(),
                target: NODES.into(),
                is_writable: true,
            });
        };
        let source = self.parent.join(format!("shared+{name}"));
        if !source.exists() {
            copy_from_image(image, &self.target, &source)
                .with_context(|| format!("cannot create {}", source.display()))?;
        }
        Ok(Bind { source, target: self.target.clone(), is_writable: true })
    }

    /// Returns the symbolic link to the data of a node, as (path, destination). A mount would go on
    /// showing the disk that a power loss or a wipe has replaced.
    pub(crate) fn link(&self) -> Option<(PathBuf, PathBuf)> {
        let Source::Data(path) = &self.source else { return None };
        Some((self.target.clone(), Path::new(NODES).join(path)))
    }
}
