//! Reads the keys of one service.

mod command;
mod health;
mod network;
mod storage;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use faultline_image::{STOP_SIGNALS, stop_signal};
use serde_yaml::Value;

pub(crate) use self::health::Health;
pub(crate) use self::network::Network;
pub(crate) use self::storage::Definitions;
use crate::section::Section;
use crate::variables::{Origin, Variables, secrets};

/// The most replicas of a service, far more than a cluster can have nodes.
const REPLICAS_MAX: u32 = 100;
/// The annotation with which Antithesis exempts a container from faults.
const NO_FAULTS: &str = "com.antithesis.exclude.faults";

/// A service, in the terms of a system file.
#[derive(Clone, Debug, Default)]
pub(crate) struct Service {
    pub(crate) name: String,
    pub(crate) image: String,
    /// The section `build`. Equal ones give the same image under different names.
    pub(crate) build: Option<Value>,
    pub(crate) program: Option<String>,
    pub(crate) arguments: Vec<String>,
    pub(crate) environment: BTreeMap<String, String>,
    pub(crate) user: Option<String>,
    pub(crate) working_directory: Option<String>,
    /// The directories in the container that hold state.
    pub(crate) data: Vec<String>,
    /// The name or host path of the volume behind a path of `data`. Others may share it.
    pub(crate) volumes: BTreeMap<String, String>,
    /// The paths of `volumes` that it only reads.
    pub(crate) read_only: BTreeSet<String>,
    /// The volumes that it shares and does not own, by path.
    pub(crate) shared: BTreeMap<String, Shared>,
    pub(crate) tmpfs: BTreeSet<String>,
    /// The files of `mounts` that are secrets, by their name.
    pub(crate) secret_files: BTreeMap<String, PathBuf>,
    /// Files and directories of the host, by their path in the container.
    pub(crate) mounts: BTreeMap<String, PathBuf>,
    /// The content of files, by their path in the container.
    pub(crate) files: BTreeMap<String, String>,
    pub(crate) health: Option<Health>,
    pub(crate) stop_signal: Option<&'static str>,
    pub(crate) stop_grace: Option<Duration>,
    pub(crate) network: Network,
    pub(crate) dependencies: BTreeMap<String, Dependency>,
    pub(crate) replicas: u32,
    pub(crate) restart: Option<Restart>,
    /// Whether its image is known to declare a volume.
    pub(crate) has_image_volume: bool,
    /// Whether it only runs test commands.
    pub(crate) is_client: bool,
    /// Whether faults must leave it alone.
    pub(crate) is_exempt: bool,
    /// What the user must decide or repair.
    pub(crate) todos: Vec<String>,
    /// What the user may want to know.
    pub(crate) notes: Vec<String>,
    /// The keys that were not read.
    pub(crate) ignored: Vec<String>,
}

/// After which exits Compose restarts a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Restart {
    OnFailure,
    Always,
}

/// Where a shared volume is located.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Shared {
    /// In a directory of the run.
    Named(String),
    /// In the `data` of its only server.
    Data { owner: String, path: String },
}

/// An entry of `depends_on`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Dependency {
    pub(crate) condition: Condition,
    /// Whether the other service must exist.
    pub(crate) required: bool,
}

/// What a service waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Condition {
    Started,
    Healthy,
    Completed,
}

impl Service {
    pub(crate) fn read(name: &str, mut keys: Section, shared: &Definitions<'_>) -> Result<Self> {
        let is_valid = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        ensure!(is_valid && !name.is_empty(), "a name may have letters, digits, `-`, `_` and `.`");
        let mut service = Self { name: name.into(), ..Self::default() };
        service.read_image(&mut keys, shared.project)?;
        service.read_command(&mut keys)?;
        service.read_environment(&mut keys, shared.variables)?;
        service.user = keys.text("user")?.filter(|user| !user.is_empty());
        service.working_directory = keys.text("working_dir")?.filter(|path| !path.is_empty());
        service.read_storage(&mut keys, shared)?;
        service.read_health(keys.section("healthcheck")?)?;
        service.read_stop(&mut keys)?;
        service.read_dependencies(keys.section("depends_on")?)?;
        service.read_network(&mut keys)?;
        let mut deploy = keys.section("deploy")?;
        service.read_replicas(&mut keys, &mut deploy)?;
        service.read_restart(&mut keys, &mut deploy)?;
        service.ignored.extend(deploy.rest());
        service.is_exempt = keys.get("annotations").is_some_and(|all| all[NO_FAULTS].is_string());
        if service.is_exempt {
            keys.take("annotations");
        }
        service.report_passwords();
        service.ignored.extend(keys.rest());

        // Each replica will get its own copy of the texts.
        let bytes: usize = service.texts().map(String::len).sum();
        shared.variables.budget.spend(bytes.saturating_mul(service.replicas as usize))?;
        Ok(service)
    }

    /// Returns the values that the service's processes see.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &String> {
        let health = self.health.iter().flat_map(|health| &health.command);
        let values = self.environment.values().chain(self.files.values());
        self.program.iter().chain(&self.arguments).chain(values).chain(health)
    }

    /// Whether one of these words is a part of its name, apart from a number.
    pub(crate) fn is_named(&self, words: &[&str]) -> bool {
        self.name.to_lowercase().split(|c: char| !c.is_alphabetic()).any(|it| words.contains(&it))
    }

    /// Reads the restart policy. `deploy.restart_policy` overrides `restart`, as in Compose.
    fn read_restart(&mut self, keys: &mut Section, deploy: &mut Section) -> Result<()> {
        let mut policy = keys.text("restart")?.unwrap_or_default();
        if deploy.get("restart_policy").is_some() {
            let mut keys = deploy.section("restart_policy")?;
            policy = keys.text("condition")?.unwrap_or_else(|| "any".into());
            self.ignored.extend(keys.rest());
        }
        let (condition, attempts) = policy.split_once(':').unwrap_or((&policy, ""));
        self.restart = match condition {
            "" | "no" | "false" | "none" => None,
            "on-failure" => Some(Restart::OnFailure),
            "always" | "unless-stopped" | "any" => Some(Restart::Always),
            _ => {
                self.ignored.push(format!("restart: {policy}"));
                None
            }
        };
        if !attempts.is_empty() {
            self.todos.push(format!("`restart: {policy}` loses its limit on the attempts"));
        }
        Ok(())
    }

    /// Adds a TODO if the arguments, the environment or a file seem to contain a literal password.
    fn report_passwords(&mut self) {
        let command = ("arguments".to_string(), self.arguments.join(" "));
        let values = self.environment.iter().chain(&self.files).chain([(&command.0, &command.1)]);
        let found = values.filter(|(name, value)| secrets::has_literal(name, value));
        let names = Vec::from_iter(found.map(|(name, _)| name.as_str())).join(", ");
        if !names.is_empty() {
            self.todos.push(format!(
                "runs and bundles will contain the password in {names}. To keep it out, use \
                 `with: {{ NAME: {{ secret_env: NAME }} }}` (docs/secrets.md)"
            ));
        }
    }

    fn read_image(&mut self, keys: &mut Section, project: &str) -> Result<()> {
        self.build = keys.take("build");
        let policy = keys.text("pull_policy")?;
        self.image = match keys.text("image")?.filter(|image| !image.is_empty()) {
            Some(image) => image,
            None if self.build.is_some() => default_image(project, &self.name),
            None => bail!("`image` is missing or empty, and there is no `build`"),
        };
        let note = match (policy.as_deref(), &self.build) {
            (Some("never"), None) => "the image comes from Docker's local store (`pull_policy`)",
            (Some("always"), Some(_)) => "the image is pulled (`pull_policy`), not built",
            (_, Some(_)) => "Faultline builds no images: run `docker compose build` first",
            (Some(_), None) => {
                self.ignored.push("pull_policy".into());
                return Ok(());
            }
            (None, None) => return Ok(()),
        };
        self.notes.push(note.into());
        if policy.as_deref() != Some("always") {
            self.image.insert_str(0, "docker-daemon:");
        }
        Ok(())
    }

    fn read_environment(&mut self, keys: &mut Section, variables: &Variables<'_>) -> Result<()> {
        let mut unset = BTreeSet::new();
        for (name, value) in keys.section("environment")?.entries() {
            match value {
                Value::String(value) => drop(self.environment.insert(name, value)),
                Value::Null => drop(unset.insert(name)),
                _ => bail!("`environment.{name}` must be a string"),
            }
        }

        // Env files may refer to the variables of `environment`, which also override theirs.
        let declared = variables.with(self.environment.clone());
        let mut files = declared.with(BTreeMap::new());
        for file in distinct_env_files(keys.list("env_file")) {
            self.read_env_file(Section::new("env_file", file)?, &mut files)?;
        }
        for (name, value) in files.own {
            if !unset.contains(&name) && !self.environment.contains_key(&name) {
                if secrets::placeholder_at(&value).is_none() {
                    variables.record(Origin::File, &name);
                }
                self.environment.insert(name, value);
            }
        }
        Ok(())
    }

    fn read_env_file(&mut self, mut file: Section, into: &mut Variables<'_>) -> Result<()> {
        let path = file.required("path")?;
        let format = file.text("format")?;
        ensure!(matches!(format.as_deref(), None | Some("raw")), "`env_file.format` must be raw");
        let is_raw = format.is_some();
        let is_required = file.flag("required")?.unwrap_or(true);
        if is_required || Path::new(&path).exists() {
            into.read(Path::new(&path), is_raw)?
        } else {
            self.notes.push(format!("the optional `env_file` {path} does not exist"))
        }

        let has_secrets = into.own.values().any(|value| secrets::placeholder_at(value).is_some());
        if is_raw && has_secrets {
            let todo = "runs do not read secrets as `format: raw`: quotes, `#` and `$` are syntax";
            self.todos.push(todo.into());
        }
        if has_secrets {
            self.todos
                .push("shell variables override the secrets of `env_file`: unset them".into());
        }
        self.ignored.extend(file.rest());
        Ok(())
    }

    fn read_stop(&mut self, keys: &mut Section) -> Result<()> {
        self.stop_grace = keys.duration("stop_grace_period")?;
        let Some(signal) = keys.text("stop_signal")? else { return Ok(()) };
        self.stop_signal = stop_signal(&signal).map(|(name, _)| name);
        if self.stop_signal.is_none() {
            let names = STOP_SIGNALS.map(|(name, _)| name).join(", ");
            self.todos.push(format!("`stop.signal` cannot be {signal}; choose one of {names}"));
        }
        Ok(())
    }

    fn read_dependencies(&mut self, all: Section) -> Result<()> {
        for (name, keys) in all.entries() {
            let mut keys = Section::new("depends_on", keys)?;
            let condition = match keys.text("condition")?.as_deref() {
                None | Some("service_started") => Condition::Started,
                Some("service_healthy") => Condition::Healthy,
                Some("service_completed_successfully") => Condition::Completed,
                Some(other) => bail!("`depends_on` has the unknown condition `{other}`"),
            };
            let required = keys.flag("required")?.unwrap_or(true);
            self.dependencies.insert(name, Dependency { condition, required });
            self.ignored.extend(keys.rest());
        }
        Ok(())
    }

    fn read_replicas(&mut self, keys: &mut Section, deploy: &mut Section) -> Result<()> {
        let scale = keys.number("scale")?;
        let replicas = deploy.number("replicas")?;
        if let (Some(scale), Some(replicas)) = (scale, replicas) {
            ensure!(scale == replicas, "`scale` and `deploy.replicas` differ");
        }
        let count = scale.or(replicas).unwrap_or(1);
        ensure!(count <= REPLICAS_MAX, "more than {REPLICAS_MAX} replicas");
        self.replicas = count;
        Ok(())
    }
}

/// Returns the name that Compose gives the image of a service with `build` and without `image`.
pub(crate) fn default_image(project: &str, service: &str) -> String {
    format!("{project}-{service}").to_lowercase()
}

/// A file that is listed again keeps its first position, with its last options.
fn distinct_env_files(files: Vec<Value>) -> impl Iterator<Item = Value> {
    let by_path = files.into_iter().map(|file| (file["path"].clone(), file));
    serde_yaml::Mapping::from_iter(by_path).into_values()
}
