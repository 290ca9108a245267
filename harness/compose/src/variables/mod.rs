//! The variables of a Compose file, and a record of those that were used.

mod dotenv;
mod name;
pub(crate) mod secrets;
mod substitute;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};

use self::secrets::Secrets;
use crate::budget::Budget;

/// Returns a value of an env file as Compose expands it, with the environment and the `.env` of
/// `project`. A value that depends on an unset variable is an error.
pub fn env_file_value(name: &str, file: &Path, project: &Path) -> Result<String> {
    let budget = Budget::default();
    let usage = Usage::default();
    let secrets = Secrets::disabled();
    let defaults =
        Vec::from_iter(Some(project.join(".env")).filter(|it| it.is_file() && it != file));
    let read = |unset: &BTreeSet<String>| {
        let all = std::env::vars_os()
            .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()))
            .chain(unset.iter().map(|name| (name.clone(), "?".into())));
        let shell = Variables::new(all.collect(), &budget, &usage, &secrets);
        let outer = shell.with_files(&defaults).map_err(only_position)?;
        let mut variables = outer.with_files(&[file]).map_err(only_position)?;
        variables.own.remove(name).context("no line sets it")
    };

    // Read again with a dummy value for each unset variable. If the result changes, it depends on
    // one of them.
    let value = read(&BTreeSet::new())?;
    let unset = usage.0.borrow_mut().remove(&Origin::Unset).unwrap_or_default();
    ensure!(read(&unset)? == value, "its value uses an unset variable; write `$$` for `$`");
    Ok(value)
}

/// Keeps the file and the line of an error. Its cause may quote a secret.
fn only_position(error: anyhow::Error) -> anyhow::Error {
    let position: Vec<_> = error.chain().take(2).map(ToString::to_string).collect();
    anyhow!("cannot read or expand {}", position.join(": "))
}

/// Variables in layers, of which outer ones take precedence.
pub(crate) struct Variables<'a> {
    outer: Option<&'a Self>,
    /// The variables of this layer.
    pub(crate) own: BTreeMap<String, String>,
    /// None if the user need not know that these were used.
    origin: Option<Origin>,
    pub(crate) budget: &'a Budget,
    usage: &'a Usage,
    pub(crate) secrets: &'a Secrets,
}

/// Where the value of a variable came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Origin {
    Environment,
    File,
    Unset,
}

/// The names of the variables that were used.
#[derive(Default)]
pub(crate) struct Usage(RefCell<BTreeMap<Origin, BTreeSet<String>>>);

impl<'a> Variables<'a> {
    pub(crate) fn new(
        own: BTreeMap<String, String>,
        budget: &'a Budget,
        usage: &'a Usage,
        secrets: &'a Secrets,
    ) -> Self {
        Self { outer: None, own, origin: Some(Origin::Environment), budget, usage, secrets }
    }

    /// Adds variables that are not reported.
    pub(crate) fn with(&'a self, own: BTreeMap<String, String>) -> Self {
        Self { outer: Some(self), own, origin: None, ..*self }
    }

    /// Adds the variables of env files. Later files override earlier ones.
    pub(crate) fn with_files(&'a self, paths: &[impl AsRef<Path>]) -> Result<Self> {
        let mut variables = Self { origin: Some(Origin::File), ..self.with(BTreeMap::new()) };
        for path in paths {
            variables.read(path.as_ref(), false)?;
        }
        Ok(variables)
    }

    /// Reads an env file into this layer. Values of a `raw` file are taken as they are.
    pub(crate) fn read(&mut self, path: &Path, raw: bool) -> Result<()> {
        let text = self.budget.read(path);
        text.and_then(|text| dotenv::parse(&text, path, raw, self))
            .with_context(|| path.display().to_string())
    }

    /// Returns a value without recording its use.
    pub(crate) fn peek(&self, name: &str) -> Option<&str> {
        self.find(name).map(|(value, _)| value)
    }

    /// Returns a value that will be part of the output, and records its use. A secret is returned
    /// as a placeholder.
    pub(crate) fn get(&self, name: &str) -> Result<Option<String>> {
        let Some((value, origin)) = self.find(name) else { return Ok(None) };
        self.budget.spend(value.len())?;
        let value = match origin {
            Some(Origin::Environment) => self.secrets.hide(name, value.into(), None),
            _ => value.into(),
        };
        if let Some(origin) = origin
            && secrets::placeholder_at(&value).is_none()
        {
            self.record(origin, name);
        }
        Ok(Some(value))
    }

    /// Like `get`, for a variable that has no default. Also records it if it is unset.
    pub(crate) fn wanted(&self, name: &str) -> Result<Option<String>> {
        if self.peek(name).is_none() {
            self.record(Origin::Unset, name);
        }
        self.get(name)
    }

    pub(crate) fn record(&self, origin: Origin, name: &str) {
        self.usage.0.borrow_mut().entry(origin).or_default().insert(name.into());
    }

    fn find(&self, name: &str) -> Option<(&str, Option<Origin>)> {
        let outer = self.outer.and_then(|outer| outer.find(name));
        outer.or_else(|| Some((self.own.get(name)?.as_str(), self.origin)))
    }
}

impl Usage {
    pub(crate) fn warnings(&self) -> Vec<String> {
        let warning = |(origin, names): (&Origin, &BTreeSet<String>)| {
            let what = match origin {
                Origin::Environment => "filled in from your environment (check them for secrets)",
                Origin::File => "filled in from env files (check them for secrets)",
                Origin::Unset => "not set, so empty or left out",
            };
            format!("{what}: {}", Vec::from_iter(names.iter().cloned()).join(", "))
        };
        self.0.borrow().iter().map(warning).collect()
    }
}
