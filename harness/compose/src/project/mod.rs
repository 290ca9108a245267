//! Loads a Compose project as `docker compose config` does, and reads its enabled services.

mod builds;
mod files;
mod merge;
mod normalize;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use self::builds::Builds;
use self::normalize::Base;
use crate::budget::Budget;
use crate::document;
use crate::section::Section;
use crate::service::{Definitions, Service};
use crate::variables::Variables;

/// The most services of a project, far more than a cluster can have nodes.
const SERVICES_MAX: usize = 200;
/// The most volumes and mounts of all services. Each is compared with all others.
const MOUNTS_MAX: usize = 2_000;
const NAME_VARIABLE: &str = "COMPOSE_PROJECT_NAME";

pub(crate) struct Project {
    pub(crate) name: String,
    /// The directory of the first file.
    pub(crate) directory: PathBuf,
    pub(crate) services: Vec<Service>,
    /// The top-level keys that were not read.
    pub(crate) ignored: Vec<String>,
    pub(crate) warnings: Vec<String>,
    /// Whether there is reason to search its images for test templates.
    pub(crate) mentions_antithesis: bool,
}

impl Project {
    /// Loads and merges Compose files. `paths` must not be empty.
    pub(crate) fn load(paths: &[PathBuf], environment: &Variables<'_>) -> Result<Self> {
        let context = || paths[0].display().to_string();
        let directory = std::path::absolute(&paths[0])
            .and_then(|path| path.parent().unwrap_or(&path).canonicalize())
            .context("cannot read it")
            .with_context(context)?;
        let variables = environment.with_files(&files::default_env_file(&directory))?;
        let name = name(paths, &directory, &variables)?;
        let variables = variables.with([(NAME_VARIABLE.into(), name.clone())].into());
        let merged =
            files::load(paths, Base { directory: &directory, variables: &variables }, &[])?;

        let warnings = Vec::from_iter(unread_override(paths));
        let mentions_antithesis = mentions_antithesis(paths, &directory, variables.budget);
        let mut project = Self {
            name,
            directory,
            services: vec![],
            ignored: vec![],
            warnings,
            mentions_antithesis,
        };
        project.read(Section::new("", merged)?, &variables).with_context(context)?;
        Ok(project)
    }

    fn read(&mut self, mut file: Section, variables: &Variables<'_>) -> Result<()> {
        file.take("name");
        let services = file.section("services")?;
        let builds = Builds::of(&services, &self.name);
        let services = self.enabled(services, variables)?;
        let definitions = Definitions::read(&mut file, &self.name, variables, &mut self.ignored)?;
        for (name, mut keys) in services {
            builds.share_with(&mut keys);
            let service = Service::read(&name, keys, &definitions);
            self.services.push(service.with_context(|| format!("service `{name}`"))?);
        }
        let mounts: usize = self.services.iter().map(|it| it.data.len() + it.mounts.len()).sum();
        ensure!(mounts <= MOUNTS_MAX, "more than {MOUNTS_MAX} volumes and mounts");
        self.ignored.extend(file.rest());
        Ok(())
    }

    /// Returns the services that have no profile, or one in `COMPOSE_PROFILES`.
    fn enabled(
        &mut self,
        services: Section,
        variables: &Variables<'_>,
    ) -> Result<Vec<(String, Section)>> {
        let active = variables.peek("COMPOSE_PROFILES").unwrap_or_default();
        let is_active =
            |profile: &String| active.split(',').any(|name| [profile, "*"].contains(&name.trim()));
        let mut enabled = Vec::new();
        let mut disabled = Vec::new();
        let mut inactive = BTreeSet::new();
        for (name, service) in services.entries() {
            let context = || format!("service `{name}`");
            let mut keys = Section::new("", service).with_context(context)?;
            let profiles = keys.texts("profiles").with_context(context)?;
            if profiles.is_empty() || profiles.iter().any(is_active) {
                enabled.push((name, keys));
            } else {
                disabled.push(name);
                inactive.extend(profiles);
            }
        }
        if !disabled.is_empty() {
            let disabled = disabled.join(", ");
            let inactive = Vec::from_iter(inactive).join(", ");
            let advice = format!("COMPOSE_PROFILES selects among the profiles {inactive}");
            ensure!(!enabled.is_empty(), "no service is enabled; {advice}");
            self.warnings.push(format!("left out {disabled}; {advice}"));
        }
        ensure!(!enabled.is_empty(), "there are no `services`");
        ensure!(enabled.len() <= SERVICES_MAX, "more than {SERVICES_MAX} services");
        Ok(enabled)
    }
}

/// Returns the project's name, with which the names of built images and containers begin.
fn name(paths: &[PathBuf], directory: &Path, variables: &Variables<'_>) -> Result<String> {
    // The directory's name is the default. Each file's `name` overrides it, then the variable.
    let mut name = directory.file_name().unwrap_or_default().to_string_lossy().into_owned();
    for path in paths {
        let declared = || -> Result<Option<String>> {
            let file = document::parse(&variables.budget.read(path)?, variables.budget)?;
            file["name"].as_str().map(|name| variables.substitute(name)).transpose()
        };
        let declared = declared().with_context(|| path.display().to_string())?;
        name = declared.filter(|name| !name.is_empty()).unwrap_or(name);
    }
    let chosen = variables.peek(NAME_VARIABLE).filter(|name| !name.is_empty());
    let mut name = chosen.map_or(name, String::from);

    variables.reveal(&mut name)?;
    name = name.to_lowercase();
    name.retain(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    Ok(name.trim_start_matches(['-', '_']).into())
}

/// Warns of an override file. Compose reads it by itself, unless it is given files.
fn unread_override(paths: &[PathBuf]) -> Option<String> {
    let [path] = paths else { return None };
    let candidates = ["override.yaml", "override.yml"].map(|end| path.with_extension(end));
    let found = candidates.iter().find(|path| path.is_file())?;
    Some(format!(
        "{} was not read; add it with a second --from-compose of `faultline new`",
        found.display()
    ))
}

/// Whether the files or their directory name the platform, or a Dockerfile beside them packs the
/// Compose file into an image, as the platform requires.
fn mentions_antithesis(paths: &[PathBuf], directory: &Path, budget: &Budget) -> bool {
    let text = |path: &Path| budget.read(path).unwrap_or_default();
    let mut texts = paths.iter().map(|path| text(path)).chain([directory.display().to_string()]);
    let beside = directory.read_dir().into_iter().flatten().flatten();
    let dockerfiles = beside.filter(|it| it.file_name().to_string_lossy().contains("Dockerfile"));
    let packs_compose_file = |dockerfile: String| {
        dockerfile.contains("scratch") && dockerfile.contains("docker-compose")
    };
    texts.any(|text| text.to_lowercase().contains("antithesis"))
        || dockerfiles.map(|entry| text(&entry.path())).any(packs_compose_file)
}
