//! Converts a Compose file into a system file (`docs/images.md#start-from-a-compose-file`).
//!
//! `project` loads the files as Compose does, `service` reads the keys of each service, `cluster`
//! groups services into roles, and `output` writes the text. Readers remove each key that they
//! use, so whatever remains is reported as ignored.

mod budget;
mod cluster;
mod document;
mod output;
mod project;
mod section;
mod service;
#[cfg(test)]
mod tests;
mod variables;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use faultline_image::Cache;
use serde::de::IgnoredAny;

use self::budget::Budget;
use self::cluster::{Cluster, Images};
use self::project::Project;
pub use self::variables::env_file_value;
use self::variables::secrets::Secrets;
use self::variables::{Usage, Variables};

/// A system file that was converted from Compose files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conversion {
    /// The text of the system file.
    pub text: String,
    /// A workload for the same directory, if the services hold test templates.
    pub workload: Option<String>,
    /// What was ignored, filled in or changed. The text repeats these in comments.
    pub warnings: Vec<String>,
    /// The number of `TODO` comments in the text.
    pub todos: usize,
}

/// What a system file is written for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// The user completes it.
    Edit,
    /// It runs as it is, and ignored keys get a warning only if they could change behaviour.
    Run,
}

/// Whether a text is intended as a Compose file. No file of Faultline has these keys.
pub fn is_compose_file(text: &str) -> bool {
    let keys = serde_yaml::from_str::<BTreeMap<String, IgnoredAny>>(text).unwrap_or_default();
    keys.contains_key("services") || keys.contains_key("include")
}

/// Converts Compose files, of which later ones override earlier ones, into the text for the
/// system file `output`. Variables come from the environment of this process.
pub fn convert(files: &[PathBuf], output: &Path, purpose: Purpose) -> Result<Conversion> {
    let environment = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    let images = |reference: &str| Cache::open()?.get(reference, output.parent().unwrap_or(output));
    convert_with(files, output, &environment.collect(), &images, purpose)
}

fn convert_with(
    files: &[PathBuf],
    output: &Path,
    environment: &BTreeMap<String, String>,
    images: Images<'_>,
    purpose: Purpose,
) -> Result<Conversion> {
    let first = files.first().context("no Compose file")?;
    let usage = Usage::default();
    let secrets = Secrets::default();
    let load = |usage: &Usage| {
        let budget = Budget::default();
        Project::load(files, &Variables::new(environment.clone(), &budget, usage, &secrets))
    };

    // Load twice, because only the last use of a variable may show that it is secret. The first
    // pass just fills `secrets`.
    load(&Usage::default())?;
    let cluster =
        Cluster::new(load(&usage)?, images).with_context(|| first.display().to_string())?;
    Ok(output::write(&cluster, &usage.warnings(), &secrets, output, purpose))
}
