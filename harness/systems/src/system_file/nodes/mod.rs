//! The nodes of a custom system: their directories, files and programs.

pub(crate) mod companions;
mod container;
pub(crate) mod exposure;
pub(crate) mod files;
pub(crate) mod host_network;
mod hosts;
pub(crate) mod images;
pub(crate) mod installation;
pub(crate) mod keys;
pub(crate) mod program;
mod programs;
pub(crate) mod requester;
pub(crate) mod sdk;
mod shared;
pub(crate) mod site;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Error, anyhow, ensure};
use faultline_base::run_directory::RunDirectory;
use faultline_net::Links;
use faultline_os::private_root::PrivateRoot;
use faultline_os::processes::{Programs, User, own_tmp};
use faultline_os::spawner::Spawner;
use faultline_spec::plan::CLIENTS;
use faultline_spec::template::{Kept, Scope, Template};
use faultline_spec::workload::{Fault, FaultRule, Layout, SystemSection};
use netns::Namespace;
use serde_json::{Value, json};

use self::container::Blueprint;
use self::files::Files;
use self::installation::{Installation, data_directory};
use self::program::{Launcher, find_program};
use self::sdk::Sdk;
use self::shared::Share;
use self::site::{Replacement, Site};
use super::file::{COPIES, INITIALIZE_LIMIT, NodeSpec, SystemFile, Tmp, topology};
use crate::Membership;
use crate::launch::{Launch, NodeStart, Program};
use crate::setup::Setup;

const NEEDS_SWITCH: &str =
    "`image` and `aliases` need the switch, which other links and existing clusters lack";

/// The nodes of a run.
#[derive(Debug)]
pub(crate) struct Nodes {
    file: Arc<SystemFile>,
    directory: RunDirectory,
    launcher: Launcher,
    /// Whether the nodes start from the data of a prepared cluster.
    is_prepared: bool,
    /// The names for templates of clients, by node.
    scopes: Arc<BTreeMap<String, Scope>>,
    /// The names for templates of the nodes themselves. They may see other addresses.
    own: BTreeMap<String, Scope>,
    /// The values of `with`, by node: those of its version, and of the next one.
    values: BTreeMap<String, [BTreeMap<String, Value>; 2]>,
    /// The values that steps of `setup` keep for later templates.
    kept: Arc<Kept>,
    /// The keys of the workload, as the system sees them.
    keys: Vec<String>,
    system: SystemSection,
    programs: Programs,
    membership: Membership,
    spawner: Spawner,
    namespaces: BTreeMap<String, Arc<Namespace>>,
    /// Collects SDK records, if the workload has commands.
    sdk: Option<Arc<Sdk>>,
}

impl Nodes {
    /// Prepares the names for templates, checks that every node can run, and gives the run its own
    /// `/tmp` unless the file says otherwise.
    pub(crate) fn new(
        setup: &Setup<'_>,
        file: &Arc<SystemFile>,
        links: &dyn Links,
        launcher: &Launcher,
    ) -> anyhow::Result<Self> {
        let system = &setup.workload.system;
        let names = system.node_names();
        let here = system_directory(setup, file)?;
        require_utf8(&here)?;
        require_utf8(&std::path::absolute(setup.directory.path())?)?;
        let run = setup.directory.path().file_name().unwrap_or_default().to_string_lossy();

        let mut scopes = BTreeMap::new();
        let mut own_scopes = BTreeMap::new();
        let mut values = BTreeMap::new();
        let kept = Kept::new(file.kept_names());
        let address = |name: &String| Some((name.clone(), links.switch()?.current_address(name)));
        let addresses = BTreeMap::from_iter(names.iter().filter_map(address));
        for name in &names {
            let versions = [system.version_of(name), system.next_version()];
            let [current, next] = versions.map(|version| file.revealed_values(system, version));
            let versions = [current?, next?];
            let root = std::path::absolute(setup.directory.data(name))?;
            // The addresses in a scope depend on who looks: the clients or the node itself.
            let scope = |observer: &str| {
                let scope = scope_seen_by(system, file, links, name, observer);
                let scope = if file.is_existing_cluster() {
                    scope
                } else {
                    with_directories(&scope, &root, &here)
                };
                scope
                    .with_addresses(&addresses)
                    .with("with", &versions[0])
                    .with_kept(&kept)
                    .with("here", &here)
                    .with("seed", setup.seed)
                    .with("run", &run)
            };
            scopes.insert(name.clone(), scope(CLIENTS));
            own_scopes.insert(name.clone(), scope(name));
            values.insert(name.clone(), versions);
        }

        let namespace = |name: &String| Some((name.clone(), links.namespace_of(name)?));
        let sdk = setup.workload.workload.suite().map(|_| Sdk::open(setup).map(Arc::new));
        let nodes = Self {
            sdk: sdk.transpose().context("cannot prepare the files for SDK records")?,
            file: file.clone(),
            directory: setup.directory.clone(),
            launcher: launcher.clone(),
            is_prepared: setup.is_prepared,
            scopes: Arc::new(scopes),
            own: own_scopes,
            values,
            kept,
            keys: keys::names(setup),
            system: system.clone(),
            programs: setup.programs.clone(),
            membership: setup.membership.clone(),
            spawner: setup.spawner.clone(),
            namespaces: names.iter().filter_map(namespace).collect(),
        };

        file.admit_users(setup.directory.path())?;
        let mut faults = setup.workload.faults.iter().flat_map(FaultRule::faults);
        names.iter().try_for_each(|name| nodes.check(name, links))?;
        if faults.any(|fault| matches!(fault, Fault::PowerLoss(_))) {
            nodes.check_power_loss()?;
        }
        if file.tmp != Tmp::Shared && !file.is_existing_cluster() {
            setup.spawner.call(own_tmp).context("cannot mount /tmp: set `tmp: shared`")?;
        }
        Ok(nodes)
    }

    /// Calls a function in the network of a node, with the files that programs of the run see.
    /// Returns None if the node has no network of its own.
    pub(crate) fn call_at<T: Send + 'static>(
        &self,
        node: &str,
        call: impl FnOnce() -> T + Send + 'static,
    ) -> Option<std::io::Result<T>> {
        Some(self.spawner.call_in(self.namespaces.get(node)?.clone(), call))
    }

    pub(crate) fn layout(&self) -> Layout {
        self.membership.layout()
    }

    /// Returns the names for templates of clients, by node.
    pub(crate) fn scopes(&self) -> Arc<BTreeMap<String, Scope>> {
        self.scopes.clone()
    }

    /// Returns the names for templates that ask a node whether it is ready. They are those of the
    /// node itself: a relay accepts connections before the node does.
    pub(crate) fn ready_scope(&self, node: &str, incarnation: u64) -> Scope {
        with_incarnation(&self.among_members(&self.own[node], node), incarnation)
    }

    /// Returns the names for templates of `setup`.
    pub(crate) fn step_scope(&self, node: &str, incarnation: u64) -> Scope {
        with_incarnation(&self.member_scope(node), incarnation).with("keys", &self.keys)
    }

    /// Returns the names for templates of an operator, who knows the present members.
    pub(crate) fn member_scope(&self, node: &str) -> Scope {
        self.among_members(&self.scopes[node], node)
    }

    fn among_members(&self, scope: &Scope, node: &str) -> Scope {
        topology::among_members(scope, node, &self.membership)
    }

    pub(crate) fn kept(&self) -> &Kept {
        &self.kept
    }

    /// Writes the files of a node and prepares its start. Returns how to start it.
    pub(crate) async fn launch(&self, start: NodeStart<'_>) -> anyhow::Result<Launch> {
        let spec =
            self.spec(start.node).context("cannot start the nodes of an existing cluster")?;
        let scope = self.scope(start);
        let node = self.installation(start.node, spec, &scope)?;
        let is_first = !node.node_directory.exists();
        let root = self.launcher.sites().get(start.node).and_then(|site| site.base.root.clone());
        let namespace = self.namespaces.get(start.node).cloned();
        let site = node.install(namespace, start.memory.cloned(), root)?;
        let site = self.with_sdk(site, start.node)?;
        self.launcher.sites().insert(start.node.into(), site.clone());

        if is_first {
            for command in &spec.initialize {
                self.run("initialize", &site, command, &scope).await?;
            }
        }
        for command in &spec.before_start {
            self.run("before_start", &site, command, &scope).await?;
        }

        let mut launch = node.launch(&site)?;
        if let Some(sdk) = &self.sdk {
            launch.configuration.extend(sdk.directories());
            for (name, sidecar) in &mut launch.sidecars {
                sdk.attach(sidecar, format!("{} ({name})", start.node), None)?;
            }
        }
        Ok(launch)
    }

    pub(crate) fn sdk(&self) -> Option<Arc<Sdk>> {
        self.sdk.clone()
    }

    /// Returns the image files of each of these nodes that has an image.
    pub(crate) fn images(&self, names: &[String]) -> anyhow::Result<Vec<(String, Files)>> {
        let mut images = Vec::new();
        for (node, spec) in names.iter().filter_map(|node| Some((node, self.spec(node)?))) {
            let scope = self.first_scope(node, false);
            if let Some(files) = self.installation(node, spec, &scope)?.files()? {
                images.push((node.clone(), files));
            }
        }
        Ok(images)
    }

    /// Lets the programs of a site write SDK records under a name.
    fn with_sdk(&self, mut site: Site, name: &str) -> anyhow::Result<Site> {
        let Some(sdk) = &self.sdk else { return Ok(site) };
        if let Some(container) = &mut site.base.container {
            sdk.mount(Arc::make_mut(container));
        }
        sdk.attach(&mut site.base, name.into(), None)?;
        Ok(site)
    }

    /// Returns the names for the templates of a first start, in the next version if `upgraded`.
    fn first_scope(&self, node: &str, upgraded: bool) -> Scope {
        let bootstrap = None;
        let memory = None;
        self.scope(NodeStart { node, incarnation: 1, upgraded, bootstrap, memory })
    }

    /// Runs a program or an image to its end, beside the clients. `directory` names its directory.
    pub(crate) async fn run_once(
        &self,
        directory: &str,
        spec: &NodeSpec,
        scope: &Scope,
        limit: Duration,
    ) -> anyhow::Result<()> {
        ensure!(spec.image.is_none() || !self.namespaces.is_empty(), NEEDS_SWITCH);
        let own = std::path::absolute(self.directory.data(directory))?;
        let scope =
            with_directories(scope, &own, Path::new(scope.text("here").unwrap_or_default()));
        let installation = self.installation(directory, spec, &scope)?;
        let site = installation.install(None, None, None)?;
        let site = self.with_sdk(site, directory)?;
        let command = installation.command(&site).map_err(Error::msg)?;
        let running = self.launcher.start_at(&site, &command, scope.text("here"));
        running.map_err(Error::msg)?.succeeds(limit).await.map_err(Error::msg)
    }

    pub(crate) fn launcher(&self) -> &Launcher {
        &self.launcher
    }

    /// Explains a failure that only a node from an image has.
    pub(crate) fn image_hint(&self) -> &'static str {
        let is_root = |site: &Site| {
            site.base.container.as_ref().is_some_and(|container| container.user.id == 0)
        };
        if self.launcher.sites().values().any(is_root) {
            "\nAn image has only one user here, which is root. If its entrypoint fails in \
                 chown, gosu or su-exec, set `user` to the user that it switches to (docs/images.md)"
        } else {
            ""
        }
    }

    pub(crate) fn spec(&self, node: &str) -> Option<&NodeSpec> {
        self.file.node_of(&self.system, node)
    }

    fn installation<'a>(
        &'a self,
        name: &str,
        spec: &'a NodeSpec,
        scope: &'a Scope,
    ) -> anyhow::Result<Installation<'a>> {
        let image = images::load(&self.file, &self.system.images, spec, scope)?;
        let parent = std::path::absolute(self.directory.file("data"))?;
        Ok(Installation {
            shares: Share::all(spec, scope, &parent, |node, path| self.data_on_host(node, path))?,
            file: &self.file,
            spec,
            image: image.map(|(_, image)| image),
            replacement: self.replacement(name, spec, scope)?,
            scope,
            node_directory: std::path::absolute(self.directory.data(name))?,
            directory: &self.directory,
            spawner: &self.spawner,
        })
    }

    /// Returns what replaces the program of a node. An upgrade to another program ends that.
    fn replacement(
        &self,
        node: &str,
        spec: &NodeSpec,
        scope: &Scope,
    ) -> anyhow::Result<Option<Replacement>> {
        // A step of `setup` is no node, and has no values of its own.
        let Some([original, _]) = self.values.get(node) else { return Ok(None) };
        let (Some(path), Some(program)) = (self.programs.of(node, false), &spec.program) else {
            return Ok(None);
        };
        let name = program.render(&scope.clone().with("with", original)).map_err(Error::msg)?;
        Ok(Some(Replacement { name, path: path.into() }))
    }

    /// Returns the nodes whose data a node sees through `shared`.
    pub(crate) fn data_owners(&self, node: &str) -> Vec<String> {
        let sources = self.spec(node).into_iter().flat_map(|spec| spec.shared.values());
        let sources = sources.filter_map(|source| source.render(self.own.get(node)?).ok());
        sources.filter_map(|source| source.split_once(':').map(|(owner, _)| owner.into())).collect()
    }

    /// Returns where the host has a path in the `data` of a node.
    fn data_on_host(&self, node: &str, path: &str) -> anyhow::Result<PathBuf> {
        let (scope, spec) = self.own.get(node).zip(self.spec(node)).context("no such node")?;
        let image = images::load(&self.file, &self.system.images, spec, scope)?;
        let (_, image) = &image.context("that node has no image")?;
        let found = Blueprint { spec, image, scope, shares: &[] }.data_on_host(path)?;
        found.context("the path is not in the `data` of that node")
    }

    /// Returns the names for the templates of a start.
    fn scope(&self, start: NodeStart<'_>) -> Scope {
        let scope = self.among_members(&self.own[start.node], start.node);
        let [current, next] = &self.values[start.node];
        let values = if start.upgraded { next } else { current };
        let mut node = scope.value("node").unwrap_or_default();
        node["incarnation"] = start.incarnation.into();
        let joins = self.membership.joins(start.node) > 0;
        node["joins"] = joins.into();
        node["prepared"] = (self.is_prepared && start.incarnation == 1 && !joins).into();
        node["bootstraps"] = (start.bootstrap == Some(start.node)).into();
        node["rejoins"] =
            start.bootstrap.filter(|name| *name != start.node).unwrap_or_default().into();
        scope.with("node", node).with("with", values)
    }

    /// Runs a command of `initialize` or `before_start`, which `key` names.
    async fn run(
        &self,
        key: &str,
        site: &Site,
        command: &[Template],
        scope: &Scope,
    ) -> anyhow::Result<()> {
        let command = site.words(command, scope).map_err(Error::msg)?;
        let here = scope.text("here");
        let running = match (key, &site.base.container) {
            // It runs outside the node's namespace and environment.
            ("initialize", None) => {
                let Program { user, root, .. } = site.base.clone();
                let base = Program { user, root, ..Program::default() };
                let on_host = Site { base, namespace: None, ..site.clone() };
                self.launcher.start_at(&on_host, &command, here)
            }
            _ => self.launcher.start_at(site, &command, here),
        };
        let ran = async { running?.succeeds(INITIALIZE_LIMIT).await }.await;
        let name = command.first().cloned().unwrap_or_default();
        ran.map_err(|why| anyhow!("the `{key}` command `{name}` failed: {why}"))
    }

    pub(crate) fn check_power_loss(&self) -> anyhow::Result<()> {
        for (node, spec) in self.own.keys().filter_map(|node| Some((node, self.spec(node)?))) {
            self.installation(node, spec, &self.first_scope(node, false))?.check_power_loss()?;
        }
        Ok(())
    }

    /// Checks before anything starts that a node can run in both of its versions, and lets its
    /// aliases resolve.
    fn check(&self, node: &str, links: &dyn Links) -> anyhow::Result<()> {
        let Some(spec) = self.spec(node) else { return Ok(()) };
        let needs_switch = spec.image.is_some() || !spec.aliases.is_empty();
        ensure!(!needs_switch || self.namespaces.contains_key(node), NEEDS_SWITCH);
        let original_scope = self.first_scope(node, false);
        let next_scope = self.first_scope(node, true);
        let original = self.installation(node, spec, &original_scope)?;
        original.check()?;
        if self.system.next_version().is_some() {
            original.check_upgrade(&self.installation(node, spec, &next_scope)?)?;
        }
        let aliases = hosts::aliases(spec, &self.own[node])?;
        if let Some(names) = links.names() {
            aliases.into_iter().for_each(|alias| names.add_alias(node, alias));
        }
        Ok(())
    }
}

impl SystemFile {
    /// Lets the users that nodes run as pass through a directory that is ours alone.
    pub fn admit_users(&self, directory: &Path) -> anyhow::Result<()> {
        User::admit(&self.users(), directory)
            .with_context(|| format!("cannot open {} to the nodes' `user`", directory.display()))
    }

    /// Lists the other users of the host that nodes run as. One that does not exist is reported
    /// when its node is checked.
    pub(crate) fn users(&self) -> Vec<User> {
        if !rustix::process::geteuid().is_root() {
            return Vec::new();
        }
        let specs =
            self.node_specs().into_iter().map(|(_, node)| node).chain(self.setup_programs());
        let names = specs.filter(|spec| spec.image.is_none()).filter_map(|spec| spec.user.as_ref());
        names.flat_map(|name| User::find(name)).filter(|user| user.id != 0).collect()
    }
}

/// Finds the program that runs as a node, for `run.json`. None if it is missing, in an image, or
/// depends on more than the version.
pub fn program_of(
    file: &SystemFile,
    system: &SystemSection,
    node: &str,
    upgraded: bool,
) -> Option<PathBuf> {
    let version = if upgraded { system.next_version() } else { system.version_of(node) };
    let values = file.values(&system.with, version);
    let scope = Scope::default().with("with", values).with("here", &file.directory);
    let spec = file.node_of(system, node).filter(|spec| spec.image.is_none())?;
    find_program(&spec.program.as_ref()?.render(&scope).ok()?, Some(&file.directory))
}

/// Returns `node`, `nodes`, `peers` and `roles` for the node `name`, as an observer reaches them.
fn scope_seen_by(
    system: &SystemSection,
    file: &SystemFile,
    links: &dyn Links,
    name: &str,
    observer: &str,
) -> Scope {
    let layout = system.layout();
    let mut all: Vec<_> = if file.is_existing_cluster() {
        (1..).zip(&file.nodes).map(|(number, node)| node.described(number)).collect()
    } else {
        topology::nodes(&layout, |node| Some(links.address_seen_by(observer, node)?.to_string()))
    };
    if links.names().is_some() {
        all.iter_mut().for_each(|node| node["host"] = node["name"].clone());
    }
    let own = all.iter().position(|node| node["name"] == name);
    topology::scope_among(&all, own.expect("the node belongs to the cluster"), &layout)
}

fn with_incarnation(scope: &Scope, incarnation: u64) -> Scope {
    let mut node = scope.value("node").unwrap_or_default();
    node["incarnation"] = incarnation.into();
    scope.clone().with("node", node)
}

/// Templates are text, so a path with other bytes would reach the nodes as another one.
fn require_utf8(directory: &Path) -> anyhow::Result<()> {
    let name = directory.display();
    ensure!(directory.to_str().is_some(), "templates cannot name {name}: rename it to UTF-8");
    Ok(())
}

/// Adds the paths that are in the directory of the node.
fn with_directories(scope: &Scope, directory: &Path, here: &Path) -> Scope {
    let mut node = scope.value("node").unwrap_or_default();
    node["data"] = json!(data_directory(directory));
    node["files"] = json!(directory.join("files"));
    node["root"] = json!(PrivateRoot::path(directory, Path::new("/")));
    node["here"] = json!(
        PrivateRoot::path(directory, &here.canonicalize().unwrap_or_default()).to_string_lossy()
    );
    scope.clone().with("node", node)
}

/// Returns the directory of the system file. A built-in system has none, but the run directory
/// has the files that it needs.
fn system_directory(setup: &Setup<'_>, file: &SystemFile) -> anyhow::Result<PathBuf> {
    if file.assets.is_empty() {
        return Ok(file.directory.clone());
    }
    Ok(std::fs::canonicalize(setup.directory.path().join(COPIES))?)
}
