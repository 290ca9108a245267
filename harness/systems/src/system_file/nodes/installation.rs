//! Installs one node for a start: its directories, its files, and its container if it has an image.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Error, bail, ensure};
use faultline_base::run_directory::RunDirectory;
use faultline_image::Image;
use faultline_os::container::Container;
use faultline_os::private_root::PrivateRoot;
use faultline_os::processes::{Memory, User};
use faultline_os::spawner::Spawner;
use faultline_spec::template::{Scope, Template};
use netns::Namespace;

use super::container::Blueprint;
use super::files::Files;
use super::program::find_program;
use super::shared::Share;
use super::site::{Replacement, Site};
use crate::launch::{Launch, Program, Stop};
use crate::system_file::file::{NodeSpec, SystemFile};

/// A node in one of its versions.
pub(crate) struct Installation<'a> {
    pub(crate) file: &'a SystemFile,
    pub(crate) spec: &'a NodeSpec,
    pub(crate) image: Option<Image>,
    pub(crate) replacement: Option<Replacement>,
    /// The names for templates, with the paths of the host.
    pub(crate) scope: &'a Scope,
    pub(crate) shares: Vec<Share>,
    /// The directory of the node in the run directory.
    pub(crate) node_directory: PathBuf,
    pub(crate) directory: &'a RunDirectory,
    pub(crate) spawner: &'a Spawner,
}

impl Installation<'_> {
    /// Finds the user and the programs of the host that the node needs.
    pub(crate) fn check(&self) -> anyhow::Result<()> {
        if self.image.is_some() {
            return Ok(());
        }
        self.host_user()?;
        let commands = self.spec.initialize.iter().chain(&self.spec.before_start);
        let of_commands = commands.filter_map(|command| command.first());
        let of_sidecars = self.spec.sidecars.values().map(|sidecar| &sidecar.program);
        for program in of_commands.chain(of_sidecars).chain(&self.spec.program) {
            let name = program.render(self.scope).map_err(Error::msg)?;
            if self.replacement.as_ref().is_none_or(|it| it.name != name) {
                self.find(&name).map_err(Error::msg)?;
            }
        }
        Ok(())
    }

    /// Checks that a power loss would reach all that the image declares as state.
    pub(crate) fn check_power_loss(&self) -> anyhow::Result<()> {
        let Some(blueprint) = self.blueprint() else { return Ok(()) };
        if let Some(volume) = blueprint.volume_outside_data()? {
            bail!("a power loss would miss the volume {volume} of the image: add it to `data`");
        }
        Ok(())
    }

    /// Checks the next version. Another image must find the data, or the system would be blamed for
    /// its loss.
    pub(crate) fn check_upgrade(&self, next: &Installation<'_>) -> anyhow::Result<()> {
        let Some((old, new)) = self.blueprint().zip(next.blueprint()) else { return next.check() };
        let volumes = old.volumes()?;
        let is_same_image = old.image.digest == new.image.digest;
        let message = "the images of the two versions have different volumes: set `data`";
        ensure!(volumes == new.volumes()?, message);
        let message = "the image has no volume, so an upgrade would lose its data: set `data` to \
                       where it keeps them, or to `[]` if it has none";
        ensure!(is_same_image || !volumes.is_empty() || self.spec.data.is_some(), message);
        Ok(())
    }

    /// Creates what the node lacks, and writes its files. `root` is that of its last start.
    pub(crate) fn install(
        &self,
        namespace: Option<Arc<Namespace>>,
        memory: Option<Arc<Memory>>,
        root: Option<Arc<PrivateRoot>>,
    ) -> anyhow::Result<Site> {
        let is_first = !self.node_directory.exists();
        let directories = [data_directory(&self.node_directory), self.node_directory.join("files")];
        for path in &directories {
            std::fs::create_dir_all(path)
                .with_context(|| format!("cannot write {}", path.display()))?;
        }

        let replacement = self.replacement.clone();
        let mut site = Site { base: Program::default(), namespace, memory, replacement };
        match self.blueprint() {
            Some(blueprint) => {
                if is_first {
                    blueprint.fill_volumes()?;
                }
                site.base.container = Some(Arc::new(self.mount(blueprint, &site)?));
            }
            None => {
                site.base.user = self.host_user()?;
                let directory =
                    self.spec.working_directory.as_ref().map(|path| path.render(self.scope));
                site.base.directory = directory.transpose().map_err(Error::msg)?.map(PathBuf::from);
                site.base.root =
                    Some(self.private_root(root.filter(|_| !is_first), site.base.user)?);
            }
        }

        let environment = site.environment(&self.spec.environment, self.scope);
        site.base.environment = environment.map_err(Error::msg)?;
        self.write_files(&self.spec.files, &site)?;
        if is_first {
            self.write_files(&self.spec.initial_files, &site)?;
        }

        if let Some(user) = site.base.user {
            // The directory around them stays ours, so that no other user can replace them.
            directories.iter().try_for_each(|dir| user.take_over(dir)).context(
                "cannot give the node's files to its `user` (run `faultline` as an unprivileged \
                 user instead, in Docker with --user nobody)",
            )?;
        }
        Ok(site)
    }

    /// Returns the processes of the node.
    pub(crate) fn launch(&self, site: &Site) -> anyhow::Result<Launch> {
        let program = |words: &[String]| site.program(words, |name| self.find(name));
        let mut sidecars = Vec::new();
        for (name, sidecar) in &self.spec.sidecars {
            let built = || {
                let command = [std::slice::from_ref(&sidecar.program), &sidecar.arguments].concat();
                let environment = site.environment(&sidecar.environment, self.scope)?;
                Ok(Program { environment, ..program(&site.words(&command, self.scope)?)? })
            };
            let built = built().map_err(Error::msg::<String>);
            sidecars.push((name.clone(), built.with_context(|| format!("sidecar {name}"))?));
        }

        let of_image = self.image.as_ref().and_then(|image| image.config.stop_signal.as_deref());
        let signal = self.spec.stop.signal(of_image).map_err(Error::msg)?;
        let main = self.command(site).and_then(|words| program(&words)).map_err(Error::msg)?;

        // The configuration files, by the paths that the node sees.
        let node = site.scope(self.scope).value("node").unwrap_or_default();
        let directory = Path::new(node["files"].as_str().unwrap_or_default());
        let names = self.spec.files.keys().chain(self.spec.initial_files.keys());
        let hosts = self.image.as_ref().map(|_| "/etc/hosts".into());
        let configuration = names.map(|name| directory.join(name)).chain(hosts).collect();
        let stop = Stop { signal, grace: self.spec.stop.grace };
        Ok(Launch { main, sidecars, stop, configuration })
    }

    /// Returns the command line of the node. An image fills in what is missing, as in Docker.
    pub(crate) fn command(&self, site: &Site) -> Result<Vec<String>, String> {
        let NodeSpec { program, arguments, .. } = self.spec;
        let given = site.words(&[program.as_slice(), arguments].concat(), self.scope)?;
        let (None, Some(Image { config, .. })) = (program, &self.image) else { return Ok(given) };
        let arguments = if given.is_empty() { &config.command } else { &given };
        let command = [&config.entrypoint[..], arguments].concat();
        let message = "the image has no entrypoint and no command: set `program`";
        if command.is_empty() { Err(message.into()) } else { Ok(command) }
    }

    /// Returns the files of its image and its mounts, if it has an image.
    pub(crate) fn files(&self) -> anyhow::Result<Option<Files>> {
        let Some(blueprint) = self.blueprint() else { return Ok(None) };
        let (root, container) = blueprint.build(&self.node_directory)?;
        Ok(Some(Files { image: Some(root.image), binds: container.binds }))
    }

    fn blueprint(&self) -> Option<Blueprint<'_>> {
        Some(Blueprint {
            spec: self.spec,
            image: self.image.as_ref()?,
            scope: self.scope,
            shares: &self.shares,
        })
    }

    /// Returns the node's own view of the host, with the files that its templates name in it.
    fn private_root(
        &self,
        earlier: Option<Arc<PrivateRoot>>,
        user: Option<User>,
    ) -> anyhow::Result<Arc<PrivateRoot>> {
        let root = earlier.unwrap_or_else(|| {
            Arc::new(PrivateRoot::new(&self.node_directory, self.spawner, user))
        });
        root.refresh();
        let texts = Vec::from_iter(self.spec.templates().flat_map(|it| it.render(self.scope)));
        root.provide(&texts).context("cannot give the node its own copy of a file")?;
        Ok(root)
    }

    /// Mounts the root of the container, in the namespace of the node if it has one.
    fn mount(&self, blueprint: Blueprint<'_>, site: &Site) -> anyhow::Result<Container> {
        let (mut root, container) = blueprint.build(&self.node_directory)?;
        match &site.namespace {
            None => self.spawner.call(move || root.mount())?,
            Some(namespace) => {
                root.address = Some(blueprint.node_field("address"));
                // Any user of a container may listen on any port, as in Docker. Where `/proc/sys`
                // is read-only, a node that needs this says so in its log.
                let setting = "/proc/sys/net/ipv4/ip_unprivileged_port_start";
                let _ = namespace.within(|| std::fs::write(setting, "0"));
                self.spawner.call_in(namespace.clone(), move || root.mount())??
            }
        }
        Ok(container)
    }

    fn write_files(&self, files: &BTreeMap<String, Template>, site: &Site) -> anyhow::Result<()> {
        for (name, content) in files {
            let is_plain = Path::new(name).file_name().is_some_and(|own| own == name.as_str());
            ensure!(is_plain, "`{name}` is not a valid file name");
            let path = self.node_directory.join("files").join(name);
            let content = content.render(&site.scope(self.scope)).map_err(Error::msg)?;
            // A node that runs as another user may have put a link here, which must not be
            // followed.
            let _ = std::fs::remove_file(&path);
            std::fs::File::create_new(&path)
                .and_then(|mut file| file.write_all(content.as_bytes()))
                .with_context(|| format!("cannot write {}", path.display()))?;
        }
        Ok(())
    }

    /// Finds a program of the host.
    fn find(&self, name: &str) -> Result<PathBuf, String> {
        let here = self.scope.text("here").map(Path::new);
        find_program(name, here).ok_or_else(|| {
            let place = match here {
                Some(here) if name.contains('/') => format!(" in {}", here.display()),
                _ => " on the PATH".into(),
            };
            let SystemFile { name: system, install, .. } = self.file;
            let install = install.as_ref().map_or_else(String::new, |how| format!(": {how}"));
            format!("cannot find the executable `{name}`{place}, which {system} needs{install}")
        })
    }

    /// Returns the user of the host to run as. Only root can become another user.
    fn host_user(&self) -> anyhow::Result<Option<User>> {
        // An ordinary user is good enough: such systems only refuse root.
        if !rustix::process::geteuid().is_root() {
            return Ok(None);
        }
        let Some(name) = &self.spec.user else { return Ok(None) };
        let user = User::find(name).with_context(|| format!("the system runs as user {name}"))?;
        if let Some(directory) =
            user.barred_from(&std::path::absolute(self.directory.file("data"))?)
        {
            bail!(
                "the system runs as user {name}, who cannot access {}: choose another directory \
                 with `--out`, or run `faultline` as an unprivileged user",
                directory.display()
            );
        }
        Ok(Some(user))
    }
}

/// Returns the data directory of a node, beside which its files are.
pub(crate) fn data_directory(own: &Path) -> PathBuf {
    own.join("data")
}
