//! Lists the commands of a run, with the choices that its seed makes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use faultline_base::random::Random;
use faultline_base::sanitize::secrets::masked;
use faultline_spec::template::Template;
use faultline_spec::workload::Suite;

use super::template::Prefix;
use crate::system_file::nodes::files::Files;

/// The most characters in the name of a listed command.
const NAME_MAX: usize = 60;

/// A command of a suite.
#[derive(Clone, Debug)]
pub struct Command {
    pub name: String,
    pub prefix: Prefix,
    /// The nodes in which it can run. Without any, it runs beside the cluster.
    pub nodes: Vec<String>,
    pub(super) origin: Origin,
}

/// Where a command is defined.
#[derive(Clone, Debug)]
pub(super) enum Origin {
    /// In a list of the workload or the system file, with these words.
    List(Vec<Template>),
    /// A template in this directory of the host.
    Host(PathBuf),
    /// A template in this directory of the node's image.
    Image(PathBuf),
}

/// Returns the commands of `first`, `drivers` and `eventually`, each with a name of its own.
pub(super) fn listed(suite: &Suite, on: &[String]) -> Vec<Command> {
    let mut commands: Vec<Command> = Vec::new();
    for (key, words) in suite.listed() {
        let parts = Vec::from_iter(words.iter().flat_map(|word| word.source().split_whitespace()));
        let text = if words.is_empty() { "faultline up".into() } else { parts.join(" ") };
        let mut name: String = masked(&text).chars().take(NAME_MAX).collect();
        if commands.iter().any(|other| other.name == name) {
            name += &format!(" #{}", commands.len() + 1);
        }
        let prefix = match key {
            "first" => Prefix::First,
            "drivers" => Prefix::Parallel,
            "test" => Prefix::Test,
            _ => Prefix::Eventually,
        };
        commands.push(Command {
            name,
            prefix,
            nodes: on.into(),
            origin: Origin::List(words.clone()),
        });
    }
    commands
}

/// Returns the commands of each template at a path, by the name of the template. Directories of the
/// same name in several `images` form one. If none has any, they are on the host, and run in the
/// nodes `on`.
pub(super) fn templates(
    path: &Path,
    images: &[(String, Files)],
    on: &[String],
) -> Result<BTreeMap<String, Vec<Command>>, String> {
    let mut all = BTreeMap::new();
    for (node, files) in images {
        add(&mut all, files, path, std::slice::from_ref(node))
            .map_err(|why| format!("{node}: {why}"))?;
    }
    if all.is_empty() {
        add(&mut all, &Files::default(), path, on)?;
    }
    if all.is_empty() {
        let place = if images.is_empty() { "" } else { ", in any image or on the host" };
        return Err(format!(
            "there is no command such as `parallel_driver_NAME` in {}{place}",
            path.display()
        ));
    }
    for (name, commands) in &all {
        if !commands.iter().any(|command| command.prefix.meets_faults()) {
            return Err(format!("the template `{name}` has no driver and no `anytime_` command"));
        }
    }
    Ok(all)
}

/// Adds the templates at a path to `all`. A command that is known already gains `nodes`.
fn add(
    all: &mut BTreeMap<String, Vec<Command>>,
    files: &Files,
    path: &Path,
    nodes: &[String],
) -> Result<(), String> {
    for (directory, found) in files.templates(path)? {
        let template = directory.file_name().unwrap_or_default().to_string_lossy();
        let commands = all.entry(template.into()).or_default();
        let origin =
            if files.image.is_some() { Origin::Image(directory) } else { Origin::Host(directory) };
        for (prefix, name) in found {
            match commands.iter_mut().find(|command| command.name == name) {
                Some(known) => known.nodes.extend_from_slice(nodes),
                None => commands.push(Command {
                    name,
                    prefix,
                    nodes: nodes.into(),
                    origin: origin.clone(),
                }),
            }
        }
    }
    Ok(())
}

/// Keeps one `first_` command of a template, and either one singleton or all other drivers. The
/// rest is shuffled, so the first final command that may run is a random one.
pub(super) fn choose(mut commands: Vec<Command>, random: &mut Random) -> Vec<Command> {
    random.shuffle(&mut commands);
    let find = |f: &str| commands.iter().find(|command| command.prefix.f() == f).cloned();
    let first = find("first");
    let driver = find("driver");
    let singleton = driver.filter(|driver| driver.prefix == Prefix::Singleton);
    commands.retain(|command| match command.prefix {
        Prefix::First | Prefix::Singleton => false,
        Prefix::Parallel | Prefix::Serial => singleton.is_none(),
        Prefix::Anytime | Prefix::Eventually | Prefix::Finally | Prefix::Test => true,
    });
    first.into_iter().chain(singleton).chain(commands).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use faultline_base::random::stream;

    use super::Prefix::{Anytime, First, Parallel, Serial, Singleton};
    use super::*;

    #[test]
    fn run_has_one_first_command_and_a_singleton_is_its_only_driver() {
        let all = [First, First, Singleton, Singleton, Parallel, Serial, Anytime].into_iter();
        let command = |(prefix, name): (_, char)| Command {
            name: name.into(),
            prefix,
            nodes: vec![],
            origin: Origin::List(vec![]),
        };
        let all: Vec<_> = all.zip('a'..).map(command).collect();
        let run = |seed| {
            let chosen = choose(all.clone(), &mut stream(seed, "suite")).into_iter();
            String::from_iter(BTreeSet::from_iter(chosen.map(|command| command.name)))
        };
        let runs = Vec::from_iter(BTreeSet::from_iter((0..100).map(run)));
        assert_eq!(runs, ["acg", "adg", "aefg", "bcg", "bdg", "befg"]);
    }
}
