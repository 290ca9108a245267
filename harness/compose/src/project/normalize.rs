//! Rewrites what depends on the file in which it stands, before files are merged: paths become
//! absolute, inherited variables get their values, and short forms become long ones.

use std::path::{Component, Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use serde_yaml::{Mapping, Value};

use crate::variables::Variables;

/// What the paths and variables of a file refer to.
#[derive(Clone, Copy)]
pub(super) struct Base<'a> {
    pub(super) directory: &'a Path,
    pub(super) variables: &'a Variables<'a>,
}

impl Base<'_> {
    pub(super) fn normalize(self, file: &mut Value) -> Result<()> {
        for (name, service) in entries(file, "services") {
            let name = name.as_str().unwrap_or_default();
            self.service(service).with_context(|| format!("service `{name}`"))?;
        }
        for kind in ["configs", "secrets"] {
            entries(file, kind)
                .try_for_each(|(_, definition)| self.definition(kind, definition))?;
        }
        Ok(())
    }

    /// Resolves `..` without following links, as Compose does.
    pub(super) fn path(self, text: &str) -> PathBuf {
        let path = match (Path::new(text).strip_prefix("~"), self.variables.peek("HOME")) {
            (Ok(rest), Some(home)) => Path::new(home).join(rest),
            _ => self.directory.join(text),
        };
        let mut clean = PathBuf::new();
        for component in path.components() {
            match component {
                Component::ParentDir => drop(clean.pop()),
                other => clean.push(other),
            }
        }
        clean
    }

    fn service(self, service: &mut Value) -> Result<()> {
        for key in ["environment", "depends_on", "networks", "annotations"] {
            if let Some(value) = field(service, key) {
                list_to_mapping(value).with_context(|| format!("`{key}`"))?;
            }
        }
        for (name, value) in entries(service, "environment") {
            if let (Some(name), Value::Null) = (name.as_str(), &value) {
                *value = self.variables.wanted(name)?.map_or(Value::Null, Value::from);
            }
        }
        for file in items(service, "env_file") {
            self.resolve(long_form(file, "path"), "path");
        }
        // `items` turns a single path into a list, which is then merged with those of other files.
        items(service, "tmpfs").for_each(drop);
        if let Some(build) = field(service, "build") {
            self.resolve(long_form(build, "context"), "context");
        }
        items(service, "volumes").try_for_each(|volume| self.volume(volume))
    }

    fn volume(self, volume: &mut Value) -> Result<()> {
        if let Value::String(short) = &*volume {
            *volume = long_volume(short).with_context(|| format!("volume `{short}`"))?;
        }
        if volume["type"] == "bind" {
            self.resolve(volume, "source");
        }
        Ok(())
    }

    /// Normalizes a config or a secret.
    fn definition(self, kind: &str, definition: &mut Value) -> Result<()> {
        self.resolve(definition, "file");
        if let Some(map) = definition.as_mapping_mut()
            && let Some(Value::String(name)) = map.shift_remove("environment")
        {
            if kind == "secrets" {
                self.variables.secrets.declare(&name);
            }
            map.insert("content".into(), self.variables.wanted(&name)?.unwrap_or_default().into());
        }
        Ok(())
    }

    /// Makes the path under a key absolute, in place.
    fn resolve(self, section: &mut Value, key: &str) {
        if let Some(Value::String(path)) = field(section, key) {
            *path = self.path(path).to_string_lossy().into_owned();
        }
    }
}

/// Returns the value of a key, within its tag if it has one.
fn field<'v>(section: &'v mut Value, key: &str) -> Option<&'v mut Value> {
    Some(match section.get_mut(key)? {
        Value::Tagged(tagged) => &mut tagged.value,
        value => value,
    })
}

fn entries<'v>(
    section: &'v mut Value,
    key: &str,
) -> impl Iterator<Item = (&'v Value, &'v mut Value)> + use<'v> {
    field(section, key).and_then(Value::as_mapping_mut).into_iter().flatten()
}

/// Returns the items of a list. A string is first replaced, in place, by a list of one.
fn items<'v>(section: &'v mut Value, key: &str) -> impl Iterator<Item = &'v mut Value> + use<'v> {
    let list = field(section, key).and_then(|value| {
        if value.is_string() {
            *value = vec![std::mem::take(value)].into();
        }
        value.as_sequence_mut()
    });
    list.into_iter().flatten()
}

/// Turns a string into a mapping with this key.
fn long_form<'v>(value: &'v mut Value, key: &str) -> &'v mut Value {
    if value.is_string() {
        *value = Mapping::from_iter([(key.into(), std::mem::take(value))]).into();
    }
    value
}

/// Turns `[A=1, B]` into `{ A: 1, B: null }`.
fn list_to_mapping(value: &mut Value) -> Result<()> {
    let Value::Sequence(items) = &*value else { return Ok(()) };
    let entry = |item: &Value| {
        let item = item.as_str().context("each item must be a string")?;
        let pair = item.split_once('=').map(|(key, value)| (key.into(), value.into()));
        Ok(pair.unwrap_or_else(|| (Value::from(item), Value::Null)))
    };
    *value = items.iter().map(entry).collect::<Result<Mapping>>()?.into();
    Ok(())
}

/// Parses `[SOURCE:]TARGET[:OPTIONS]`.
fn long_volume(short: &str) -> Result<Value> {
    let parts: Vec<_> = short.split(':').collect();
    ensure!(!parts.contains(&""), "a part is empty");
    let (source, target, options) = match parts[..] {
        [target] => (None, target, "rw"),
        [source, target] => (Some(source), target, "rw"),
        [source, target, options] => (Some(source), target, options),
        _ => bail!("expected SOURCE:TARGET:OPTIONS"),
    };
    let is_path = source.is_some_and(|source| source.starts_with(['.', '/', '~']));
    let mut long = vec![("type", if is_path { "bind" } else { "volume" }), ("target", target)];
    long.extend(source.map(|source| ("source", source)));
    for option in options.split(',') {
        match option {
            "rw" => {}
            "ro" => long.push(("read_only", "true")),
            other => long.push((other, "true")),
        }
    }
    Ok(Value::Mapping(long.into_iter().map(|(key, value)| (key.into(), value.into())).collect()))
}
