//! The section `node` of a system file: how to start and stop a node.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::LazyLock;
use std::time::Duration;

use faultline_image::{STOP_SIGNALS, check_reference, stop_signal};
use faultline_spec::template::{Scope, Template};
use faultline_spec::workload::units;
use rustix::process::Signal;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer};

use crate::RestartPolicy;

/// The processes of a node.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NodeSpec {
    /// The OCI image that the node runs from: a name in a registry, `docker-archive:FILE`,
    /// `oci-archive:FILE`, `oci:DIRECTORY` or `docker-daemon:NAME`. Its template sees only `with`.
    pub(crate) image: Option<Template>,
    /// A name on `PATH`, or with a slash a path relative to the system file. With an image, it
    /// replaces the entrypoint and the command.
    pub(crate) program: Option<Template>,
    /// The arguments with which the program prints its version, for bug reports.
    pub(crate) version: Option<Vec<Template>>,
    /// The arguments of the program. One that renders as nothing is omitted, but a literal `""` is
    /// kept. With an image, they replace its command.
    #[serde(default)]
    pub(crate) arguments: Vec<Template>,
    /// Environment variables, by name. With an image, they are added to its own, and nothing is
    /// inherited from your shell.
    #[serde(default)]
    pub(crate) environment: BTreeMap<String, Template>,
    /// The working directory of the process, which also receives its core dumps. Defaults to a
    /// private view of that of `faultline`. With an image, it defaults to `WORKDIR`, and is created
    /// if it is missing.
    pub(crate) working_directory: Option<Template>,
    /// Files that are written into the directory `node.files` before every start.
    #[serde(default)]
    pub(crate) files: BTreeMap<String, Template>,
    /// Files that are written before the first start only, because the system changes them.
    #[serde(default)]
    pub(crate) initial_files: BTreeMap<String, Template>,
    /// Commands that run before the first start.
    #[serde(default)]
    pub(crate) initialize: Vec<Vec<Template>>,
    /// Commands that run before every start, after `initialize`. They run in the node, like `exec`.
    #[serde(default)]
    pub(crate) before_start: Vec<Vec<Template>>,
    /// Sidecar processes, which start and stop with the node. They share its address and its
    /// faults. If a `disk` or `limit` fault makes one exit, the whole node restarts.
    #[serde(default)]
    pub(crate) sidecars: BTreeMap<String, SidecarSpec>,
    /// The user to run as, if the harness runs as root. With an image, a user of the image. Write
    /// that as `user` or `user:group`, by name or number; it defaults to `USER`.
    pub(crate) user: Option<String>,
    /// The directories of the image that disk faults act on. Defaults to its volumes.
    #[serde(default, deserialize_with = "one_or_more")]
    #[schemars(with = "Option<OneOrMore>")]
    pub(crate) data: Option<Vec<String>>,
    /// Files and directories of the host, by the path at which the image can read them. They are
    /// read-only, as in `{ /etc/app.conf: app.conf }`.
    #[serde(default)]
    pub(crate) mounts: BTreeMap<String, Template>,
    /// Directories of the image that are in memory, and empty at each start.
    #[serde(default)]
    pub(crate) tmpfs: Vec<String>,
    /// Writable directories that other nodes see too, by their path in the image: `NAME` for a
    /// directory of the run, or `NODE:/PATH` for one in the `data` of another node.
    #[serde(default)]
    pub(crate) shared: BTreeMap<String, Template>,
    /// The host name within the image. Defaults to the name of the node. It also resolves on all
    /// nodes.
    pub(crate) hostname: Option<Template>,
    /// More host names under which all nodes find this one.
    #[serde(default)]
    pub(crate) aliases: Vec<Template>,
    /// The TCP ports at which nodes listen. Only `links: proxy` needs to know them.
    #[serde(default)]
    pub(crate) ports: Vec<u16>,
    #[serde(default)]
    pub(crate) stop: StopSpec,
    /// The order in which nodes start; default `together`.
    #[serde(default)]
    pub(crate) start: StartOrder,
    /// After which exits the node is started again; default `no`. A crash is a violation all the
    /// same. The node restarts one second after it or a sidecar has exited, unless a fault keeps it
    /// down. No fault can kill or pause it meanwhile. As in Docker, the number of restarts has no
    /// limit, but the first start must succeed within `ready.within`. After the final heal it must
    /// get ready, and then stay up for 5s or exit with 0.
    #[serde(default)]
    pub(crate) restart: RestartPolicy,
}

impl NodeSpec {
    /// Returns what is wrong with the combination of keys, with the key that it stands under.
    pub(super) fn problems(&self) -> Vec<(&'static str, String)> {
        let mut found = Vec::new();
        let mut refuse = |is_wrong: bool, key, message: &str| {
            if is_wrong {
                found.push((key, format!("`{key}` {message}")));
            }
        };

        let is_image = self.image.is_some();
        refuse(!is_image && self.program.is_none(), "program", "is missing: set it, or `image`");
        refuse(!is_image && self.data.is_some(), "data", "needs `image`: use `node.data`");
        refuse(!is_image && !self.mounts.is_empty(), "mounts", "needs `image`");
        refuse(!is_image && !self.tmpfs.is_empty(), "tmpfs", "needs `image`");
        refuse(!is_image && !self.shared.is_empty(), "shared", "needs `image`");
        refuse(!is_image && self.hostname.is_some(), "hostname", "needs `image`: use `aliases`");
        let message = "does not apply to an image, whose digest is recorded";
        refuse(is_image && self.version.is_some(), "version", message);

        let is_relative = |path: &String| !path.starts_with('/') || path.contains("{{");
        let message = "takes absolute paths within the image, without templates";
        refuse(self.data.iter().flatten().any(is_relative), "data", message);
        refuse(self.mounts.keys().any(is_relative), "mounts", message);
        refuse(self.tmpfs.iter().any(is_relative), "tmpfs", message);
        refuse(self.shared.keys().any(is_relative), "shared", message);
        let is_replaced = self.data.iter().flatten().any(|path| self.replaces(path));
        refuse(is_replaced, "data", "has a path that is also in `tmpfs` or `shared`");
        refuse(self.before_start.iter().any(Vec::is_empty), "before_start", "has an empty command");

        let is_plain = |name: &String| {
            !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c))
        };
        for name in self.sidecars.keys().filter(|name| !is_plain(name)) {
            let message = format!("`{name}` names a log file: use letters, digits, `-` and `_`");
            found.push(("sidecars", message));
        }
        found
    }

    /// Whether `tmpfs` or `shared` takes the place of a volume.
    pub(crate) fn replaces(&self, volume: &str) -> bool {
        self.tmpfs.iter().chain(self.shared.keys()).any(|path| Path::new(path) == Path::new(volume))
    }

    /// Finds the errors in a section that runs once, and so has fewer keys.
    pub(crate) fn try_out_once(&self, scope: &Scope) -> Result<(), String> {
        let has_commands = !self.initialize.is_empty() || !self.before_start.is_empty();
        if has_commands || !self.sidecars.is_empty() || !self.aliases.is_empty() {
            return Err(
                "`run` takes no `initialize`, `before_start`, `sidecars` or `aliases`".into()
            );
        }
        if self.restart != RestartPolicy::No {
            return Err("`run` takes no `restart`".into());
        }
        if let Some((_, message)) = self.problems().into_iter().next() {
            return Err(message);
        }
        self.try_out(scope)
    }

    /// Fills in the templates, to find errors.
    pub(super) fn try_out(&self, scope: &Scope) -> Result<(), String> {
        if let Some(image) = &self.image {
            // It is fetched before there is a run.
            let values = Scope::default().with("with", scope.value("with"));
            let reference = image.render(&values);
            check_reference(&reference.map_err(|why| format!("{why}; `image` sees only `with`"))?)?;
        }
        self.templates().try_for_each(|template| template.render(scope).map(drop))
    }

    /// Lists the templates, except `image` and the environment of sidecars.
    pub(crate) fn templates(&self) -> impl Iterator<Item = &Template> {
        let single = [&self.program, &self.working_directory, &self.hostname].into_iter().flatten();
        let sidecars = self.sidecars.values();
        let sidecars =
            sidecars.flat_map(|sidecar| [&sidecar.program].into_iter().chain(&sidecar.arguments));
        let named =
            [&self.environment, &self.files, &self.initial_files, &self.mounts, &self.shared];
        let lists = self.initialize.iter().chain(&self.before_start).chain(&self.version);
        let lists = lists.chain([&self.arguments, &self.aliases]).flatten();
        single.chain(lists).chain(named.into_iter().flat_map(BTreeMap::values)).chain(sidecars)
    }
}

/// A path, or a list of them.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a path or a list of paths")]
enum OneOrMore {
    One(String),
    More(Vec<String>),
}

fn one_or_more<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Vec<String>>, D::Error> {
    Ok(Some(match OneOrMore::deserialize(from)? {
        OneOrMore::One(path) => vec![path],
        OneOrMore::More(paths) => paths,
    }))
}

/// A sidecar process of a node.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SidecarSpec {
    /// The program of the sidecar.
    pub(crate) program: Template,
    /// Its arguments.
    #[serde(default)]
    pub(crate) arguments: Vec<Template>,
    /// Its environment variables, by name.
    #[serde(default)]
    pub(crate) environment: BTreeMap<String, Template>,
}

/// How a node is asked to shut down.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct StopSpec {
    /// Defaults to the stop signal of the image, or else `TERM`. It cannot be a real-time signal
    /// such as `RTMIN+3`.
    #[serde(deserialize_with = "signal")]
    #[schemars(with = "String")]
    signal: Option<Signal>,
    /// How long a shutdown may take.
    #[serde(with = "units::DurationText")]
    pub(crate) grace: Duration,
}

impl Default for StopSpec {
    fn default() -> Self {
        Self { signal: None, grace: Duration::from_secs(5) }
    }
}

impl StopSpec {
    pub(super) fn is_kill(&self) -> bool {
        self.signal == Some(Signal::KILL)
    }

    /// Returns the stop signal: that of the file, else that of the image, else `TERM`. An image
    /// gives a name or a number.
    pub(crate) fn signal(&self, of_image: Option<&str>) -> Result<Signal, String> {
        if let Some(signal) = self.signal {
            return Ok(signal);
        }
        let Some(name) = of_image else { return Ok(Signal::TERM) };
        let found = match name.parse() {
            Ok(number) => Signal::from_named_raw(number),
            Err(_) => stop_signal(name).map(|(_, signal)| signal),
        };
        found.ok_or_else(|| {
            format!("the image's stop signal {name} is not supported: set `stop.signal`")
        })
    }
}

fn signal<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Signal>, D::Error> {
    static NAMES: LazyLock<Vec<&str>> = LazyLock::new(|| STOP_SIGNALS.map(|(name, _)| name).into());
    let name = String::deserialize(deserializer)?;
    let unknown = || serde::de::Error::unknown_variant(name.trim_start_matches("SIG"), &NAMES);
    stop_signal(&name).map(|(_, signal)| Some(signal)).ok_or_else(unknown)
}

/// Which `/tmp` the processes of a run see.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Tmp {
    /// One of the run, which also shows the entries that the host's has when the run starts.
    #[default]
    Own,
    /// The same, and each node has one of its own, which a power loss empties.
    PerNode,
    /// That of the host.
    Shared,
}

/// The order in which nodes start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum StartOrder {
    /// All at once.
    #[default]
    Together,
    /// Each when the one before it is ready.
    InOrder,
}
