//! Reads Compose files with those that they include or extend.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use serde_yaml::Value;

use super::merge::{apply_tags, merge};
use super::normalize::Base;
use crate::document;
use crate::section::Section;

/// The longest chain of `include`, or of `extends`.
const DEPTH_MAX: usize = 32;

/// Returns the merged files. `including` has the files that led here.
pub(super) fn load(paths: &[PathBuf], base: Base<'_>, including: &[&Path]) -> Result<Value> {
    let mut merged = Value::Null;
    for path in paths {
        let file = load_one(path, base, including).with_context(|| path.display().to_string())?;
        merge(&mut merged, file);
    }
    Ok(apply_tags(merged))
}

/// Returns the `.env` of a directory, if it has one.
pub(super) fn default_env_file(directory: &Path) -> Vec<PathBuf> {
    let path = directory.join(".env");
    if path.is_file() { vec![path] } else { Vec::new() }
}

fn load_one(path: &Path, base: Base<'_>, including: &[&Path]) -> Result<Value> {
    ensure!(!including.contains(&path), "the file includes itself");
    ensure!(including.len() < DEPTH_MAX, "more than {DEPTH_MAX} nested `include`s");
    let mut file = read(path, base)?;
    let includes = file.as_mapping_mut().and_then(|file| file.shift_remove("include"));
    let includes: Vec<Value> = serde_yaml::from_value(includes.unwrap_or_default())
        .ok()
        .context("`include` must be a list")?;
    let mut merged = Value::Null;
    for entry in includes {
        merge(&mut merged, include(entry, base, &[including, &[path]].concat())?);
    }
    merge(&mut merged, file);
    extend_all(&mut merged, base)?;
    Ok(merged)
}

fn read(path: &Path, base: Base<'_>) -> Result<Value> {
    let budget = base.variables.budget;
    let mut file = document::parse(&budget.read(path)?, budget)?;
    ensure!(!file.is_null(), "the file is empty");
    ensure!(file.is_mapping(), "expected a mapping with the key `services`");
    base.variables.interpolate(&mut file)?;
    base.normalize(&mut file)?;
    Ok(file)
}

/// Loads one entry of `include`, with its own project directory and env files.
fn include(entry: Value, base: Base<'_>, including: &[&Path]) -> Result<Value> {
    let mut entry = Section::or_short("include", entry, "path")?;
    let mut paths = |key| -> Result<Vec<PathBuf>> {
        Ok(entry.texts(key)?.iter().map(|path| base.path(path)).collect())
    };
    let files = paths("path")?;
    let mut env_files = paths("env_file")?;
    let first = files.first().context("`include.path` is missing")?;
    let directory = paths("project_directory")?.pop().unwrap_or_else(|| parent(first).into());
    ensure!(entry.rest().is_empty(), "unknown key `{}`", entry.rest()[0]);

    if env_files.is_empty() {
        env_files = default_env_file(&directory);
    }
    env_files.retain(|path| path != Path::new("/dev/null"));
    let variables = base.variables.with_files(&env_files)?;
    load(&files, Base { directory: &directory, variables: &variables }, including)
}

/// Resolves `extends` in each service of a file.
fn extend_all(file: &mut Value, base: Base<'_>) -> Result<()> {
    let services = file["services"].as_mapping().into_iter().flatten();
    let extending = services.filter(|(_, service)| service.get("extends").is_some());
    let names: Vec<String> =
        extending.filter_map(|(name, _)| Some(name.as_str()?.into())).collect();
    for name in names {
        let service =
            extended(file, &name, base, 0).with_context(|| format!("service `{name}`"))?;
        file["services"][&name] = service;
    }
    Ok(())
}

/// Returns a service of a file, merged into what it extends.
fn extended(file: &Value, name: &str, base: Base<'_>, depth: usize) -> Result<Value> {
    ensure!(depth < DEPTH_MAX, "`extends` forms a cycle, or a chain of more than {DEPTH_MAX}");
    let service = file["services"].get(name);
    let service = service.with_context(|| format!("there is no service `{name}` to extend"))?;
    let mut service = base.variables.budget.copy(service)?;
    let extends = service.as_mapping_mut().and_then(|service| service.shift_remove("extends"));
    let Some(extends) = extends else { return Ok(service) };

    let mut extends = Section::or_short("extends", extends, "service")?;
    let name = extends.required("service")?;
    let path = extends.text("file")?;
    ensure!(extends.rest().is_empty(), "unknown key `{}`", extends.rest()[0]);

    let inherited = match path.map(|path| base.path(&path)) {
        None => extended(file, &name, base, depth + 1)?,
        Some(path) => {
            let base = Base { directory: parent(&path), ..base };
            let file = read(&path, base).with_context(|| path.display().to_string())?;
            extended(&file, &name, base, depth + 1)?
        }
    };
    let mut merged = apply_tags(inherited);
    merge(&mut merged, service);
    Ok(merged)
}

fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}
