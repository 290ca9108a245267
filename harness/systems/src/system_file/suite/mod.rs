//! The user's own tests: which commands a run has, how each one starts, and their SDK records.

mod catalog;
mod copies;
mod data;
mod template;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Error, bail};
use checker::run_checks::commands::Outline;
use faultline_base::random::stream;
use faultline_os::container::Bind;
use faultline_os::spawner::{Placement, Spawner};
use faultline_spec::template::{Scope, Template};
use faultline_spec::workload::{Names, Suite};
use netns::Namespace;

pub use self::catalog::Command;
use self::catalog::Origin;
use self::copies::Copies;
pub use self::data::{Data, DataCopy, Listing};
pub use self::template::Prefix;
use super::file::secrets::fill_in_references;
use super::file::setup::select;
use super::nodes::Nodes;
use super::nodes::files::Files;
use super::nodes::program::{Launcher, find_program};
use super::nodes::sdk::{Sdk, records};
use super::nodes::site::Site;
use crate::{Program, Setup};

/// Where an image sees the directory of the suite, and a template of the host.
const DIRECTORY: &str = "/faultline/tests";
const TEMPLATES: &str = "/opt/antithesis/test/v1";

/// A suite whose commands can be started.
#[derive(Debug)]
pub struct InstalledSuite {
    pub spec: Suite,
    pub commands: Vec<Command>,
    pub sdk: Arc<Sdk>,
    pub spawner: Spawner,
    /// The name of the template, if the commands are those of one.
    pub template: Option<String>,
    launcher: Launcher,
    copies: Copies,
    scopes: Arc<BTreeMap<String, Scope>>,
    /// The nodes that serve clients.
    pub serving: Vec<String>,
}

impl InstalledSuite {
    /// Finds the commands of the workload, if it has any.
    pub(super) fn find(setup: &Setup<'_>, nodes: &Nodes) -> anyhow::Result<Option<Arc<Self>>> {
        let Some(spec) = setup.workload.workload.suite() else { return Ok(None) };
        let Some(sdk) = nodes.sdk() else { return Ok(None) };

        let layout = nodes.layout();
        let on = spec.on.iter().flat_map(Names::as_slice);
        let on: Vec<_> = on.flat_map(|name| select(name, &layout)).collect();
        // The setup record of a prepared cluster was written when it was prepared.
        let await_setup = if setup.is_prepared { None } else { spec.await_setup };
        let mut suite = Self {
            spec: Suite { await_setup, ..spec.clone() },
            commands: catalog::listed(spec, &on),
            sdk,
            spawner: setup.spawner.clone(),
            template: None,
            launcher: nodes.launcher().clone(),
            copies: Copies::new(setup.directory.path().canonicalize()?),
            scopes: nodes.scopes(),
            serving: layout.serving(),
        };

        if let Some(path) = &spec.template {
            let images = nodes.images(if on.is_empty() { &layout.nodes } else { &on })?;
            suite.choose_template(path, &images, &on, setup.seed).map_err(Error::msg)?;
        }
        if let Some(name) = missing_program(spec) {
            bail!("cannot find the executable `{name}` on the PATH, which a command needs");
        }
        Ok(Some(Arc::new(suite)))
    }

    fn choose_template(
        &mut self,
        path: &Template,
        images: &[(String, Files)],
        on: &[String],
        seed: u64,
    ) -> Result<(), String> {
        let scope = self.scopes[&self.serving[0]].clone().with("here", self.spec.directory());
        let path = PathBuf::from(path.render(&scope)?);
        let images = if path.is_absolute() { images } else { &[] };
        let all = catalog::templates(&self.spec.directory().join(path), images, on)?;
        // Consecutive seeds cover all templates.
        let place = (seed % all.len() as u64) as usize;
        let (name, commands) = all.into_iter().nth(place).expect("it is below their number");
        self.commands = catalog::choose(commands, &mut stream(seed, "suite"));
        self.template = Some(name);
        Ok(())
    }

    /// Returns the commands with one of these prefixes.
    pub fn with(&self, prefixes: &[Prefix]) -> Vec<&Command> {
        self.commands.iter().filter(|command| prefixes.contains(&command.prefix)).collect()
    }

    /// Whether any command may run in a node.
    pub fn runs_in(&self, node: &str) -> bool {
        self.commands.iter().flat_map(|command| &command.nodes).any(|name| name == node)
    }

    /// Returns the node that a client tests with a command beside the cluster. None if the command
    /// does not use `node`, and so chooses by itself.
    pub fn pinned_node(&self, command: &Command, client: usize) -> Option<String> {
        let words = if let Origin::List(words) = &command.origin { &words[..] } else { &[] };
        let variables = self.spec.environment.iter().flat_map(BTreeMap::values);
        let uses_node = words.iter().chain(variables).any(|template| template.uses("node"));
        uses_node.then(|| self.serving[client % self.serving.len()].clone())
    }

    /// Returns the number of nodes to which drivers are pinned.
    pub fn pinned_nodes(&self) -> usize {
        let drivers = self.with(&[Prefix::Parallel, Prefix::Serial]);
        let is_pinned = drivers.iter().any(|driver| self.pinned_node(driver, 0).is_some());
        if is_pinned { self.serving.len() } else { 0 }
    }

    /// Describes the suite for its check.
    pub fn outline(&self) -> Outline {
        let mut outline = Outline::default();
        outline.template.clone_from(&self.template);
        outline.is_singleton = !self.with(&[Prefix::Singleton]).is_empty();
        outline.is_test = self.spec.test.is_some();
        outline.is_detached = self.spec.is_detached();
        outline.has_drivers = self.commands.iter().any(|command| command.prefix.f() == "driver");
        outline.has_final = !self.with(&[Prefix::Eventually, Prefix::Finally]).is_empty();
        outline.has_ok_output = self.spec.ok_output.is_some();
        outline.requires_all =
            matches!(&self.spec.require, Some(Names::One(word)) if word == "all");
        if !outline.requires_all {
            let required = self.spec.require.iter().flat_map(Names::as_slice);
            outline.required = required.map(|name| records::message(name)).collect();
        }
        outline
    }

    /// Returns the network namespace of a node, if it has one.
    pub fn network(&self, node: &str) -> Option<Arc<Namespace>> {
        self.launcher.sites().get(node)?.namespace.clone()
    }

    /// Returns the data of some nodes.
    pub fn data(&self, nodes: &[String]) -> Data {
        let mut directories: Vec<PathBuf> = Vec::new();
        for node in nodes {
            match self.launcher.sites().get(node).and_then(|site| site.base.container.as_ref()) {
                Some(container) => {
                    directories.extend(container.volumes.iter().map(|volume| volume.source.clone()))
                }
                None => directories.push(field(&self.scopes[node], "data").into()),
            }
        }
        // A volume within another one is a part of it.
        directories.sort();
        directories.dedup_by(|inner, outer| inner.starts_with(outer));
        let shared = self.sdk.shared();
        let copies = self.sdk.has_own_mounts.then(|| shared.with_file_name("copies"));
        Data { directories, shared, copies, spawner: self.spawner.clone() }
    }

    /// Returns how a client starts a command, in a node or beside the cluster.
    pub fn program(
        &self,
        command: &Command,
        node: Option<&str>,
        client: usize,
    ) -> Result<(Program, Placement), String> {
        let site =
            node.and_then(|node| self.launcher.sites().get(node).cloned()).unwrap_or_default();
        let scope = self.scope(&site, node, client);
        let mut program = site.base.clone();
        program.environment.extend(self.variables(&scope, client)?);
        let directory = self.spec.directory();
        mount(&mut program, directory, Path::new(DIRECTORY));

        program.path = match &command.origin {
            Origin::Image(template) => template.join(&command.name),
            Origin::Host(template) => {
                let usual = Path::new(TEMPLATES).join(self.template.as_deref().unwrap_or_default());
                mount(&mut program, template, &usual).join(&command.name)
            }
            Origin::List(words) => {
                let with = scope.value("with").unwrap_or_default();
                let render = |word: &Template| match command.prefix {
                    Prefix::Test => Ok(fill_in_references(word.source(), &with)),
                    _ => word.render(&scope),
                };
                program.arguments = words[1..].iter().map(render).collect::<Result<_, _>>()?;
                locate(&render(&words[0])?, &program, directory)?
            }
        };

        // Templates keep state in their working directory, which the next run must not find.
        match (&command.origin, &program.container, node) {
            (Origin::Host(_), None, Some(_)) => {
                program.directory.get_or_insert_with(|| field(&scope, "data").into());
            }
            (Origin::List(_), None, _) => {
                let started = program.start_in(directory);
                started
                    .map_err(|error| format!("cannot provide its working directory: {error}"))?;
            }
            _ => {
                program.directory.get_or_insert_with(|| self.sdk.shared());
            }
        }
        let mut placement = program.placement(site.namespace, site.memory.as_ref());
        if node.is_none() {
            placement.hidden = self.copies.in_sight_of(&program);
        }
        Ok((program, placement))
    }

    /// Returns a file of the suite that a failed program did not find where it started.
    pub fn misplaced<'a>(&self, program: &'a Program, output: &str) -> Option<&'a str> {
        // pytest names a test as `FILE::NAME`.
        let arguments = program.arguments.iter().filter_map(|argument| argument.split("::").next());
        let words = arguments.clone().flat_map(|argument| argument.split([' ', '=', ';', '\n']));
        let paths = arguments.filter(|path| path.contains(['.', '/']) && output.contains(*path));
        let missed = paths.chain(words.filter(|word| is_called_missing(word, output)));

        // The files that the program sees, and its working directory.
        let (files, start) = match &program.container {
            Some(container) => {
                let binds = [&container.volumes[..], &container.binds].concat();
                (
                    Arc::new(Files { image: Some(container.root.clone()), binds }),
                    &container.directory,
                )
            }
            None => (Arc::default(), program.directory.as_ref()?),
        };

        let is_of_suite =
            |path: &&str| !path.starts_with('/') && self.spec.directory().join(path).exists();
        missed.filter(is_of_suite).find(|word| {
            let files = files.clone();
            let path = start.join(word);
            // Only the spawner's thread sees the disks and images of nodes.
            !self.spawner.call(move || files.on_host(&path).exists())
        })
    }

    /// Returns the names for the templates of a command. If it runs beside the cluster, they
    /// describe the node that the client is pinned to.
    fn scope(&self, site: &Site, node: Option<&str>, client: usize) -> Scope {
        let pinned = self.serving[client % self.serving.len()].as_str();
        let here = if site.base.container.is_some() {
            Path::new(DIRECTORY)
        } else {
            self.spec.directory()
        };
        site.scope(&self.scopes[node.unwrap_or(pinned)]).with("here", here).with("process", client)
    }

    fn variables(&self, scope: &Scope, client: usize) -> Result<Vec<(String, String)>, String> {
        let addresses = self.serving.iter().map(|node| field(&self.scopes[node], "address"));
        let mut variables = vec![
            ("FAULTLINE_NODES".into(), Vec::from_iter(addresses).join(",")),
            ("FAULTLINE_CLIENT".into(), client.to_string()),
        ];
        for (name, value) in self.spec.environment.iter().flatten() {
            variables.push((name.clone(), value.render(scope)?));
        }
        Ok(variables)
    }
}

/// Returns what is wrong with the templates in a directory of the host.
pub(crate) fn template_error(directory: &Path) -> Option<String> {
    catalog::templates(directory, &[], &[]).err()
}

/// Names a program that commands would look for in vain on the PATH of the harness.
fn missing_program(suite: &Suite) -> Option<&str> {
    let sets_path = suite.environment.iter().any(|variables| variables.contains_key("PATH"));
    if suite.on.is_some() || sets_path {
        return None;
    }
    let mut names = suite.listed().filter_map(|(_, words)| words.first().map(Template::source));
    names.find(|name| !name.contains(['/', '{']) && find_program(name, None).is_none())
}

/// Makes a directory of the host visible to a program, and returns where it sees it.
fn mount<'a>(program: &mut Program, source: &'a Path, target: &'a Path) -> &'a Path {
    let Some(container) = &mut program.container else { return source };
    let bind = Bind { source: source.into(), target: target.into(), is_writable: false };
    Arc::make_mut(container).binds.push(bind);
    target
}

/// Resolves a relative path from the directory of the suite. A bare name is left to the PATH that
/// the command has.
fn locate(name: &str, program: &Program, directory: &Path) -> Result<PathBuf, String> {
    if !name.contains('/') || name.starts_with('/') {
        return Ok(name.into());
    }
    match (find_program(name, Some(directory)), &program.container) {
        (Some(path), None) => Ok(path),
        (Some(_), Some(_)) => Ok(Path::new(DIRECTORY).join(name)),
        (None, Some(_)) => Ok(name.into()),
        (None, None) => Err(format!("there is no executable `{name}` in {}", directory.display())),
    }
}

/// Returns a field of `node`, or an empty string.
fn field(scope: &Scope, name: &str) -> String {
    scope.value("node").unwrap_or_default()[name].as_str().unwrap_or_default().into()
}

/// Whether the output of a program reports that a file does not exist.
fn is_called_missing(file: &str, output: &str) -> bool {
    let mut lines = output.lines().filter(|line| line.contains(file)).map(str::to_lowercase);
    lines.any(|line| line.contains("no such file") || line.contains("directory not found"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_error_about_the_file_calls_it_missing() {
        assert!(is_called_missing("tests", "ERROR: file or directory not found: tests"));
        assert!(is_called_missing("bank", "open bank: no such file or directory"));
        assert!(!is_called_missing("bank", "bank: account not found\nwal: No such file"));
    }
}
