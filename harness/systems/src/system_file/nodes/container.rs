//! The container of a node: the settings of its image, overridden by those of the system file.

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use faultline_image::Image;
use faultline_net::NAME_SERVER;
use faultline_os::container::{Account, Bind, Container, Root, copy_from_image, resolve};
use faultline_spec::template::{Scope, Template};
use serde_json::json;

use super::shared::Share;
use crate::system_file::file::NodeSpec;

/// Where a container sees `node.files` and `here`.
const FILES: &str = "/faultline/files";
const HERE: &str = "/faultline/here";
/// The `PATH` of an image that sets none.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The directory of a node's root, within that of the node.
const ROOT_DIRECTORY: &str = "container";

/// What a container is made from.
#[derive(Clone, Copy)]
pub(crate) struct Blueprint<'a> {
    pub(crate) spec: &'a NodeSpec,
    pub(crate) image: &'a Image,
    /// The names for templates, with the paths of the host.
    pub(crate) scope: &'a Scope,
    pub(crate) shares: &'a [Share],
}

impl Blueprint<'_> {
    /// Describes the root and the container. `dir` is the directory of the node.
    pub(crate) fn build(&self, dir: &Path) -> anyhow::Result<(Root, Container)> {
        let Image { digest, root: image, config, .. } = self.image;
        let hostname = render_or(self.spec.hostname.as_ref(), self.node_field("name"), self.scope)?;
        let root = Root {
            directory: dir.join(ROOT_DIRECTORY),
            image: image.clone(),
            digest: digest.clone(),
            hostname: hostname.clone(),
            address: None,
            name_server: *NAME_SERVER.ip(),
            tmpfs: self.spec.tmpfs.iter().map(PathBuf::from).collect(),
            links: self.shares.iter().filter_map(Share::link).collect(),
        };

        let user = self.spec.user.as_ref().or(config.user.as_ref());
        let Account { user, home } = Account::find(image, user.map_or("", String::as_str))?;
        let defaults = [("PATH", PATH), ("HOME", &home), ("HOSTNAME", &hostname)];
        let defaults = defaults.map(|(name, value)| (name.to_string(), value.to_string()));
        let mut container = Container {
            image: digest.clone(),
            root: root.mount_point(),
            volumes: self.volumes()?,
            binds: [root.binds(), self.binds()?].concat(),
            hostname,
            user,
            directory: PathBuf::new(),
            environment: [&defaults[..], &config.environment].concat(),
        };

        for (link, _) in &root.links {
            let mut mounts = container.volumes.iter().chain(&container.binds);
            let is_nested =
                mounts.any(|bind| link.starts_with(&bind.target) || bind.target.starts_with(link));
            ensure!(!is_nested, "{} in `shared` overlaps another mount or volume", link.display());
        }

        // The working directory comes last, because its template sees the paths of the container.
        let default = config.working_directory.clone().unwrap_or_default();
        let inside = seen_from(&container, self.scope);
        let directory = render_or(self.spec.working_directory.as_ref(), default, &inside)?;
        container.directory = Path::new("/").join(directory);
        Ok((root, container))
    }

    /// Returns the binds of the data directory. A single volume is all of it; several are placed in
    /// it under their own paths.
    pub(crate) fn volumes(&self) -> anyhow::Result<Vec<Bind>> {
        let declared = match &self.spec.data {
            Some(paths) => paths.as_slice(),
            None => &self.image.config.volumes,
        };
        let mut targets: Vec<PathBuf> = Vec::new();
        for path in declared.iter().filter(|path| !self.spec.replaces(path)) {
            let target = resolve(&self.image.root, Path::new(path))?;
            ensure!(target != Path::new("/"), "the root directory cannot be a volume");
            // Of nested volumes, only the outermost is kept.
            if !targets.iter().any(|outer| target.starts_with(outer)) {
                targets.retain(|inner| !inner.starts_with(&target));
                targets.push(target);
            }
        }

        let data = PathBuf::from(self.node_field("data"));
        let bind = |target: &PathBuf| {
            let source = match target.strip_prefix("/") {
                Ok(within) if targets.len() > 1 => data.join(within),
                _ => data.clone(),
            };
            Bind { source, target: target.clone(), is_writable: true }
        };
        Ok(targets.iter().map(bind).collect())
    }

    /// Returns where the host has a path of the container, if it is in `data`.
    pub(crate) fn data_on_host(&self, path: &str) -> anyhow::Result<Option<PathBuf>> {
        let path = resolve(&self.image.root, Path::new(path))?;
        let on_host = |bind: &Bind| Some(bind.source.join(path.strip_prefix(&bind.target).ok()?));
        Ok(self.volumes()?.iter().find_map(on_host))
    }

    /// Returns a volume of the image of which `data` has no part.
    pub(crate) fn volume_outside_data(&self) -> anyhow::Result<Option<String>> {
        let binds = self.volumes()?;
        for volume in self.image.config.volumes.iter().filter(|volume| !self.spec.replaces(volume))
        {
            let path = resolve(&self.image.root, Path::new(volume))?;
            let overlaps =
                |bind: &Bind| path.starts_with(&bind.target) || bind.target.starts_with(&path);
            if !binds.iter().any(overlaps) && !self.spec.mounts.contains_key(volume) {
                return Ok(Some(volume.clone()));
            }
        }
        Ok(None)
    }

    /// Fills the volumes for the first start.
    pub(crate) fn fill_volumes(&self) -> anyhow::Result<()> {
        self.volumes()?.iter().try_for_each(|Bind { source, target, .. }| {
            copy_from_image(&self.image.root, target, source)
                .with_context(|| format!("cannot copy {} from the image", target.display()))
        })
    }

    /// Returns the binds other than volumes: `node.files`, shares, `here` and `mounts`.
    fn binds(&self) -> anyhow::Result<Vec<Bind>> {
        let bind =
            |source, target: &str| Bind { source, target: target.into(), is_writable: false };
        let here = Path::new(self.scope.text("here").unwrap_or_default());
        let files = Bind { is_writable: true, ..bind(self.node_field("files").into(), FILES) };
        let mut binds = vec![files];
        for share in self.shares {
            let bind = share.bind(&self.image.root)?;
            if !binds.contains(&bind) {
                binds.push(bind);
            }
        }
        if here.is_dir() {
            binds.push(bind(here.into(), HERE));
        }
        for (target, source) in &self.spec.mounts {
            let source = source.render(self.scope).map_err(anyhow::Error::msg)?;
            binds.push(bind(here.join(source), target));
        }
        Ok(binds)
    }

    /// Returns a field of `node` as templates see it, or an empty text.
    pub(crate) fn node_field(&self, field: &str) -> String {
        self.scope.value("node").unwrap_or_default()[field].as_str().unwrap_or_default().into()
    }
}

/// Returns the names for templates with the paths that a container sees.
pub(crate) fn seen_from(container: &Container, scope: &Scope) -> Scope {
    let mut node = scope.value("node").unwrap_or_default();
    node["files"] = FILES.into();
    // An image can only read `here`, and its root is its own.
    node["here"] = HERE.into();
    node["root"] = "".into();
    if let Some(volume) = container.volumes.first() {
        node["data"] = json!(volume.target);
    } else if let Some(node) = node.as_object_mut() {
        node.remove("data"); // A template that uses it is then an error, and writes nowhere else.
    }
    scope.clone().with("node", node).with("here", HERE)
}

fn render_or(given: Option<&Template>, default: String, scope: &Scope) -> anyhow::Result<String> {
    given.map_or(Ok(default), |given| given.render(scope)).map_err(anyhow::Error::msg)
}
