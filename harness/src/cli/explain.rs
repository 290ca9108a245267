//! `faultline explain NAME`

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{Screen, out};
use faultline_results::reference::{Entry, Group};
use faultline_results::report::table;
use faultline_spec::yaml::suggest;

/// Arguments of an explanation.
#[derive(Debug, Args)]
pub(super) struct ExplainArguments {
    /// Any name that `faultline list` prints
    #[arg(required = true)]
    name: Vec<String>,
}

pub(super) fn explain(arguments: &ExplainArguments) -> ExitCode {
    let (name, screen) = (&arguments.name.join(" "), Screen::of(&std::io::stdout()));
    let mut known = Vec::new();
    let mut explained = false;
    for group in Group::ALL {
        for entry in group.entries() {
            if letters(&entry.name) == letters(name) {
                out!("{}", text(group, &entry, &screen));
                explained = true;
            }
            known.push(entry.name);
        }
    }
    if explained {
        return ExitCode::Valid;
    }
    let known: Vec<_> = known.iter().map(String::as_str).collect();
    let mut hint = suggest(name, &known);
    if !hint.contains("did you mean") {
        hint = "; `faultline list` has all names".into();
    }
    super::fail(ExitCode::Usage, &format!("there is no `{name}`{hint}"))
}

/// Returns a name without what tells its spelling in workloads from that in reports: `lost_write`
/// and `lost write`.
fn letters(name: &str) -> String {
    let letters = name.chars().filter(|letter| !matches!(letter, ' ' | '_' | '-'));
    letters.map(|letter| letter.to_ascii_lowercase()).collect()
}

fn text(group: Group, entry: &Entry, screen: &Screen) -> String {
    let mut heading = table(&[], screen);
    heading.add_row([entry.text.as_str()]);
    let mut text = format!("{}: {}\n{}\n", group.title(), entry.name, heading.trim_fmt());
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
