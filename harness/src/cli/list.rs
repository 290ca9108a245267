//! `faultline list [WHAT]`

use std::path::{Path, PathBuf};

use checker::verdict::ExitCode;
use clap::{Args, ValueEnum};
use faultline_base::console::{Screen, out};
use faultline_base::sanitize;
use faultline_results::reference::Group;
use faultline_results::report::table;
use faultline_spec::shipped;
use faultline_spec::yaml::{self, FileKind};
use faultline_systems::load;

use super::{Exit, usage};

/// Where workloads are looked for.
const DIRECTORY: &str = "workloads";

/// Arguments of a list.
#[derive(Debug, Args)]
pub(super) struct ListArguments {
    /// What to list: workloads, guarantees, faults, checks, models, objects, operations, bugs,
    /// systems, mutants or exit-codes. Without it, everything but workloads
    #[arg(value_name = "WHAT", value_parser = listed)]
    what: Option<Listed>,
    /// The directory of workloads [default: workloads, or the built-in ones]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug)]
enum Listed {
    Workloads,
    Names(Group),
}

fn listed(text: &str) -> Result<Listed, String> {
    match text {
        "workloads" => Ok(Listed::Workloads),
        _ => Group::from_str(text, false).map(Listed::Names).map_err(|_| {
            let groups = Group::ALL.iter().filter_map(ValueEnum::to_possible_value);
            let groups: Vec<_> = groups.map(|group| group.get_name().to_string()).collect();
            format!("expected one of workloads, {}", groups.join(", "))
        }),
    }
}

pub(super) fn list(arguments: &ListArguments) -> Exit {
    match arguments.what {
        Some(Listed::Workloads) => return workloads(arguments),
        Some(Listed::Names(group)) => print(&rows(group)),
        None => {
            for group in Group::ALL {
                out!("{}\n", group.title());
                print(&rows(group));
                out!("");
            }
            out!(
                "`faultline explain NAME` gives details; `faultline list workloads` lists \
                 workloads"
            );
        }
    }
    Ok(ExitCode::Valid)
}

fn workloads(arguments: &ListArguments) -> Exit {
    let all = |directory: &Path| load::find(&[directory.join("**/*")], &[FileKind::Workload]);
    let found = match &arguments.dir {
        None if !Path::new(DIRECTORY).exists() => Ok(shipped::workloads()),
        dir => all(dir.as_deref().unwrap_or_else(|| Path::new(DIRECTORY))),
    };
    let found = found.map_err(usage)?;
    let comment = |path: &PathBuf| {
        // An unreadable file is still listed, without a description.
        let text = yaml::read(path, "workload").unwrap_or_default();
        (path.display().to_string(), yaml::leading_comment(&text))
    };
    print(&found.iter().map(comment).collect::<Vec<_>>());
    Ok(ExitCode::Valid)
}

fn rows(group: Group) -> Vec<(String, String)> {
    group.entries().into_iter().map(|entry| (entry.name, entry.text)).collect()
}

/// Prints names, each with the first sentence of its meaning.
fn print(rows: &[(String, String)]) {
    let mut table = table(&[], &Screen::of(&std::io::stdout()));
    for (name, text) in rows {
        let sentence = text.split_inclusive(". ").next().unwrap_or_default();
        table.add_row([sanitize::line(name), sanitize::line(&sentence.trim_end())]);
    }
    out!("{}", table.trim_fmt());
}
