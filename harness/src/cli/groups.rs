//! The commands in groups, for `faultline --help`.

use std::collections::BTreeMap;

use clap::Command;

/// The groups of commands. The first has those that most people need.
const GROUPS: [(&str, &[&str]); 7] = [
    ("Run", &["new", "validate", "plan", "run", "logs", "maelstrom", "replay", "report"]),
    ("Faults on demand", &["with", "up", "down", "fault", "heal", "status", "exec"]),
    ("Search", &["search", "campaign", "simulate", "shrink", "bundle", "diff", "merge", "audit"]),
    ("Check histories", &["check", "verify", "convert"]),
    ("Look up", &["list", "explain", "runs", "serve", "schema", "help"]),
    ("This machine", &["doctor", "cleanup", "prune", "completions", "man"]),
    ("Reference node", &["node", "kv", "certs", "bench-node", "bench-links"]),
];

const START: &str = "\
Start with:
  faultline run quickstart       a first run, on the built-in Raft store
  faultline run workload.yaml    test your own system (docs/your-system.md)
  faultline search system.yaml   once that works, search it for more bugs
  faultline check history.jsonl  check a history that you already have";

/// Makes the help of the program show its commands in groups.
pub(super) fn grouped(mut command: Command) -> Command {
    command.build();
    let list = command.clone().help_template("{subcommands}").render_help().to_string();
    let entries = entries(&list);
    let group = |(title, names): &(&str, &[&str])| {
        let lines: String = names.iter().map(|name| entries[name].as_str()).collect();
        format!("{title}:\n{lines}\n")
    };
    let groups: String = GROUPS.iter().map(group).collect();
    command.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{START}\n\n\
         {groups}Options:\n{{options}}{{after-help}}"
    ))
}

/// Splits clap's list of commands into the lines of each.
fn entries(list: &str) -> BTreeMap<&str, String> {
    let mut entries = BTreeMap::new();
    let mut name = "";
    for line in list.lines() {
        let is_first = line.starts_with("  ") && !line.starts_with("   ");
        if is_first {
            name = line.split_whitespace().next().unwrap_or_default();
        }
        let lines: &mut String = entries.entry(name).or_default();
        lines.push_str(line.trim_end());
        lines.push('\n');
    }
    entries
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::CommandFactory;

    use super::*;

    #[test]
    fn every_command_is_in_one_group() {
        let mut command = super::super::Cli::command();
        command.build();
        let shown = command.get_subcommands().filter(|command| !command.is_hide_set());
        let shown: BTreeSet<_> = shown.map(Command::get_name).collect();
        let grouped: Vec<_> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        assert_eq!(grouped.len(), shown.len());
        assert_eq!(BTreeSet::from_iter(grouped), shown);
    }
}
