//! Declares the secrets of the files that a command line names, before its arguments are parsed.
//! The first error may quote an argument, and any value of `--set` may contain a secret.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use faultline_base::sanitize::secrets::publish;
use faultline_spec::yaml::{self, FileKind};
use serde_json::Value;

use super::find;
use crate::system_file::Secret;

/// Reads the YAML files among the arguments, and those that they name. Errors are ignored, because
/// the command reports them when it loads the file.
pub fn declare_named(arguments: &[String]) {
    let mut seen = BTreeSet::new();
    for argument in arguments {
        // The value of `--flag=VALUE` or `--set KEY=VALUE`.
        let value = argument.rsplit('=').next().unwrap_or(argument);
        let here = Path::new("");
        follow(&value.into(), here, &mut seen);
        if let Ok((setting, _)) = yaml::parse(here, value) {
            Secret::declare_in(setting, here);
        }
    }
}

/// Reads the files that the strings in a value name.
fn follow(value: &Value, directory: &Path, seen: &mut BTreeSet<PathBuf>) {
    match value {
        Value::String(name) if name.ends_with(".yaml") || name.ends_with(".yml") => {
            let kinds = [FileKind::Workload, FileKind::System];
            for file in find(&[directory.join(name)], &kinds).unwrap_or_default() {
                read(&file, seen);
            }
        }
        Value::Array(items) => items.iter().for_each(|item| follow(item, directory, seen)),
        Value::Object(fields) => fields.values().for_each(|item| follow(item, directory, seen)),
        _ => {}
    }
}

fn read(file: &Path, seen: &mut BTreeSet<PathBuf>) -> Option<()> {
    let real = file.canonicalize().ok().filter(|real| seen.insert(real.clone()))?;
    let text = yaml::read(file, "file").ok()?;
    publish(&real.to_string_lossy());
    if FileKind::of(&text) == Some(FileKind::System) {
        publish(&text);
    }
    let (content, _) = yaml::parse(file, &text).ok()?;
    let directory = file.parent()?;
    follow(&content, directory, seen);
    Secret::declare_in(content, directory);
    Some(())
}
