//! `faultline explain NAME`

use checker::verdict::ExitCode;
use clap::{Args, CommandFactory};
use faultline_base::console::{Screen, out};
use faultline_results::reference::{Entry, entries, lookup};
use faultline_results::report::table;
use faultline_spec::yaml::nearest;

use super::{Cli, Exit, usage};

/// Arguments of an explanation.
#[derive(Debug, Args)]
pub(super) struct ExplainArguments {
    /// Any name that `faultline list` prints, a command, a key, or a term such as `clock skew`
    #[arg(required = true)]
    name: Vec<String>,
}

pub(super) fn explain(arguments: &ExplainArguments) -> Exit {
    let name = &arguments.name.join(" ");
    let screen = Screen::of(&std::io::stdout());
    let entries = [entries(), commands()].concat();
    let found = lookup(name, &entries);
    for (title, entry) in &found {
        out!("{}", text(title, entry, &screen));
    }
    if !found.is_empty() {
        return Ok(ExitCode::Valid);
    }
    let known = entries.iter().map(|(_, entry)| entry.name.as_str());
    let hint = match nearest(name, known) {
        Some(near) => format!("did you mean `{near}`?"),
        None => "`faultline list` has all names".into(),
    };
    Err(usage(format!("there is no `{name}`; {hint}")))
}

fn commands() -> Vec<(&'static str, Entry)> {
    let entry = |command: &clap::Command| {
        let name = command.get_name();
        let about = command.get_about()?;
        let help = format!("faultline {name} --help");
        Some(("Commands", Entry::new(name, format!("{about}."), Some(help))))
    };
    let cli = Cli::command();
    cli.get_subcommands().filter(|command| !command.is_hide_set()).filter_map(entry).collect()
}

fn text(title: &str, entry: &Entry, screen: &Screen) -> String {
    let mut heading = table(&[], screen);
    heading.add_row([entry.text.as_str()]);
    let mut text = format!("{title}: {}\n{}\n", entry.name, heading.trim_fmt());
    if !entry.keys.is_empty() {
        let mut keys = table(&[], screen);
        for (key, meaning) in &entry.keys {
            keys.add_row([key, meaning]);
        }
        text += &format!("\n{}\n", keys.trim_fmt());
    }
    if let Some(example) = &entry.example {
        text += &format!("\n  {}\n", example.replace('\n', "\n  "));
    }
    text
}
