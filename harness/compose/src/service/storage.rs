//! `volumes`, `configs` and `secrets`: which paths hold state, and which come from the host.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use super::Service;
use crate::section::Section;
use crate::variables::Variables;

/// Directories of the host's kernel and daemons, which are no part of a system under test.
const HOST_ONLY: [&str; 3] = ["/dev", "/proc", "/sys"];
/// Words in paths that suggest configuration.
const CONFIGURATION: [&str; 10] = [
    "/etc/",
    "conf",
    "cert",
    "ssl",
    "tls",
    "secret",
    "initdb",
    "script",
    "/bin/",
    "/opt/antithesis/",
];
/// Words in paths that suggest state.
const STATE: [&str; 6] = ["data", "/var/", "db", "stor", "state", "log"];

/// What the services of a project share.
pub(crate) struct Definitions<'a> {
    pub(super) project: &'a str,
    pub(super) variables: &'a Variables<'a>,
    volumes: Section,
    configs: Section,
    secrets: Section,
}

impl<'a> Definitions<'a> {
    /// Takes the top-level sections of a file, and adds their unused keys to `ignored`.
    pub(crate) fn read(
        file: &mut Section,
        project: &'a str,
        variables: &'a Variables<'a>,
        ignored: &mut Vec<String>,
    ) -> Result<Self> {
        let mut take = |kind: &str, used: &[&str]| -> Result<Section> {
            let section = file.section(kind)?;
            for (name, keys) in section.clone().entries() {
                let mut keys = Section::new(&format!("{kind}.{name}"), keys)?;
                used.iter().for_each(|key| drop(keys.take(key)));
                ignored.extend(keys.rest());
            }
            Ok(section)
        };
        let volumes = take("volumes", &[])?;
        let configs = take("configs", &["file", "content"])?;
        let secrets = take("secrets", &["file", "content"])?;
        Ok(Self { project, variables, volumes, configs, secrets })
    }
}

impl Service {
    pub(super) fn read_storage(&mut self, keys: &mut Section, all: &Definitions<'_>) -> Result<()> {
        // A later volume replaces an earlier one with the same target.
        let mut volumes: Vec<(String, Section)> = Vec::new();
        for volume in keys.list("volumes") {
            let mut volume = Section::new("volumes", volume)?;
            let target = absolute("/", &volume.required("target")?);
            // Comparing with all earlier ones takes time.
            all.variables.budget.spend(volumes.len())?;
            match volumes.iter_mut().find(|(known, _)| *known == target) {
                Some((_, overridden)) => *overridden = volume,
                None => volumes.push((target, volume)),
            }
        }
        for (target, volume) in volumes {
            self.read_volume(target, volume, all)?;
        }
        for entry in keys.texts("tmpfs")? {
            let (path, options) = entry.split_once(':').unwrap_or((&entry, ""));
            self.tmpfs.insert(absolute("/", path));
            if !options.is_empty() {
                self.ignored.push(format!("tmpfs: {options}"));
            }
        }
        if keys.take("volumes_from").is_some() {
            self.todos.push("`volumes_from` cannot be kept: add its paths to `shared`".into());
        }
        self.read_files(keys, "configs", all)?;
        self.read_files(keys, "secrets", all)
    }

    /// Whether disk faults are known to have a directory to act on.
    pub(crate) fn has_data(&self) -> bool {
        let may_replace_volume = !self.shared.is_empty() || !self.tmpfs.is_empty();
        let keeps_image_volume = self.has_image_volume && !may_replace_volume;
        !self.data.is_empty() || keeps_image_volume
    }

    /// Adds the TODOs that depend on which volumes are shared.
    pub(crate) fn check_storage(&mut self) {
        for (target, _) in self.mounts.iter().filter(|(_, source)| !source.exists()) {
            self.todos.push(format!("the source of the mount {target} does not exist"));
        }
        for target in &self.read_only {
            self.todos.push(format!("{target} is read-only in Compose, but writes succeed here"));
        }
    }

    fn read_volume(
        &mut self,
        target: String,
        mut keys: Section,
        all: &Definitions<'_>,
    ) -> Result<()> {
        let read_only = keys.flag("read_only")? == Some(true);
        match keys.required("type")?.as_str() {
            "volume" => {
                if read_only {
                    self.read_only.insert(target.clone());
                }
                self.add_volume(target, &mut keys, all)?;
            }
            "tmpfs" => drop(self.tmpfs.insert(target)),
            "bind" => {
                self.add_bind(target, keys.required("source")?.into(), read_only);
            }
            other => self.ignored.push(format!("volumes: {other} at {target}")),
        }
        self.ignored.extend(keys.rest());
        Ok(())
    }

    fn add_volume(
        &mut self,
        target: String,
        keys: &mut Section,
        all: &Definitions<'_>,
    ) -> Result<()> {
        let name = keys.text("source")?;
        let mut options = keys.section("volume")?;
        let definition = name.as_ref().and_then(|name| all.volumes.get(name));
        let has =
            |key: &str| definition.is_some_and(|keys| keys[key] != "false" && !keys[key].is_null());
        if definition.is_some_and(|keys| keys["driver_opts"]["type"] == "tmpfs") {
            self.todos.push(format!(
                "{target} is a tmpfs volume, but its files survive a kill here: move it to `tmpfs` \
                 unless nodes share it"
            ));
        } else if has("external") || has("driver_opts") {
            self.todos.push(format!("{target} starts empty, whatever its volume holds now"));
        }
        let subpath = options.text("subpath")?.map(|path| format!("/{path}")).unwrap_or_default();
        self.volumes.extend(name.map(|name| (target.clone(), name + &subpath)));
        self.data.push(target);
        self.ignored.extend(options.rest());
        Ok(())
    }

    fn add_bind(&mut self, target: String, source: PathBuf, read_only: bool) {
        if belongs_to_host(&source) {
            let source = source.display();
            self.todos
                .push(format!("{source} is not mounted: nodes cannot share it with the host"));
        } else if !read_only && self.guess_is_state(&target, &source) {
            self.volumes.insert(target.clone(), source.display().to_string());
            self.data.push(target);
        } else {
            if !read_only {
                self.todos.push(
                    "`mounts` are read-only, unlike in the Compose file, so a write or `chmod` \
                     fails. Mount such a file elsewhere, and copy it in `initialize`"
                        .into(),
                );
            }
            self.add_mount(target, source);
        }
    }

    /// Whether a writable bind is data. Only a directory that has content needs a guess: it may be
    /// configuration, or the data of an earlier `docker compose up`. An uncertain guess adds a
    /// TODO.
    fn guess_is_state(&mut self, target: &str, source: &Path) -> bool {
        let suggests =
            |words: &[&str]| words.iter().any(|word| format!("{target}/").contains(word));
        let Ok(mut entries) = source.read_dir() else {
            let is_unreadable = source.is_dir();
            let is_new_directory = !source.exists() && Path::new(target).extension().is_none();
            return is_unreadable || is_new_directory;
        };
        let is_placeholder = |name: &str| [".gitkeep", ".keep", ".gitignore"].contains(&name);
        let is_empty = entries
            .all(|entry| entry.is_ok_and(|it| is_placeholder(&it.file_name().to_string_lossy())));
        if is_empty {
            return true;
        }

        let is_state = suggests(&STATE) && !suggests(&CONFIGURATION);
        if is_state {
            self.todos.push(format!(
                "a guess: {target} is data, and starts empty. If nodes need the files in it, move \
                 it to `mounts`"
            ));
        } else if suggests(&STATE) || !suggests(&CONFIGURATION) {
            self.todos.push(format!(
                "a guess: {target} is configuration. If nodes write to it, move it to `data`"
            ));
        }
        is_state
    }

    fn add_mount(&mut self, target: String, source: PathBuf) {
        self.files.remove(&target);
        self.mounts.insert(target, source);
    }

    /// Reads `configs` or `secrets`.
    fn read_files(&mut self, keys: &mut Section, kind: &str, all: &Definitions<'_>) -> Result<()> {
        let (definitions, directory) = match kind {
            "configs" => (&all.configs, "/"),
            _ => (&all.secrets, "/run/secrets"),
        };
        for entry in keys.list(kind) {
            let mut entry = Section::or_short(kind, entry, "source")?;
            let name = entry.required("source")?;
            let target = absolute(directory, entry.text("target")?.as_ref().unwrap_or(&name));
            let definition = definitions.get(&name);
            let definition =
                definition.with_context(|| format!("`{kind}.{name}` is not defined"))?;
            let definition = all.variables.budget.copy(definition)?;
            if kind == "secrets"
                && let Some(file) = definition["file"].as_str()
            {
                self.secret_files.insert(name.clone(), file.into());
            }
            self.add_file(target, Section::new(&format!("{kind}.{name}"), definition)?)?;
            self.ignored.extend(entry.rest());
        }
        Ok(())
    }

    fn add_file(&mut self, target: String, mut definition: Section) -> Result<()> {
        match (definition.text("file")?, definition.text("content")?) {
            (Some(file), None) => self.add_mount(target, file.into()),
            (None, Some(content)) => {
                self.mounts.remove(&target);
                self.files.insert(target, content);
            }
            (None, None) => self.todos.push(format!("{target} is external: add it to `mounts`")),
            (Some(_), Some(_)) => bail!("{target} has both a `file` and other content"),
        }
        Ok(())
    }
}

/// Returns a path of the container without redundant slashes.
fn absolute(directory: &str, path: &str) -> String {
    Path::new(directory).join(path).components().collect::<PathBuf>().display().to_string()
}

/// Whether a path is a socket, a device or another interface of the host.
fn belongs_to_host(source: &Path) -> bool {
    let is_special = source.exists() && !source.is_file() && !source.is_dir();
    is_special
        || source.extension().is_some_and(|extension| extension == "sock")
        || HOST_ONLY.iter().any(|directory| source.starts_with(directory))
}
