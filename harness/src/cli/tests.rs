//! The help of all commands as a page of the documentation, and the usage errors. The modules
//! generate the other reference pages.

mod keys;
mod limits;
mod names;

use std::collections::BTreeSet;

use clap::{Arg, Command, CommandFactory, Parser};

use super::groups::grouped;
use super::{Cli, EXIT_CODES};

/// The width of the terminal that the page shows.
const COLUMNS: usize = 100;

const INTRODUCTION: &str = "\
# Command line

`faultline COMMAND --help` shows the full help of a command. This page explains each option where it
first appears, and afterwards only names it. A command that lists no exit codes uses those of
`faultline` itself.

";

/// The help of all commands as a page. What several of them have in common is on it once.
#[derive(Default)]
struct Page {
    text: String,
    /// The options that the page explains so far.
    explained: BTreeSet<String>,
}

impl Page {
    /// Adds a command and those below it. `parent` is what precedes it on the command line.
    fn add(&mut self, command: &Command, parent: &str) {
        let full_name = format!("{parent} {}", command.get_name());
        let full_name = full_name.trim_start();
        let mut text = self.help(command, full_name, parent.is_empty());
        let below = command.get_subcommands();
        let below = below.filter(|below| !below.is_hide_set() && below.get_name() != "help");
        let (plain, others): (Vec<_>, Vec<_>) = below.partition(|below| is_plain(below));
        if !plain.is_empty() {
            text.push('\n');
        }
        text.extend(plain.iter().map(|below| usage(below, full_name)));
        self.text += &format!("## {full_name}\n\n```text\n{text}\n```\n\n");
        others.iter().for_each(|below| self.add(below, full_name));
    }

    /// Returns what `--help` prints, without what the page has already.
    fn help(&mut self, command: &Command, full_name: &str, is_first: bool) -> String {
        let mut shown = command.clone().bin_name(full_name).term_width(COLUMNS);
        if is_first {
            return trimmed(&shown.render_help().to_string());
        }
        let mut known = String::new();
        // The list of commands says what each of them does.
        let no_text: Option<&'static str> = None;
        shown = shown.about(no_text).mut_args(|argument| self.hide_known(argument, &mut known));
        let help = shown.render_help().to_string();
        let (exit_codes, _) = EXIT_CODES.split_once(',').expect("it lists several");
        let own = trimmed(help.split(exit_codes).next().unwrap_or(""));
        if known.is_empty() { own } else { format!("{own}\n\nAs above:{known}") }
    }

    /// Hides an option that the page has explained, and adds its name to the known ones.
    fn hide_known(&mut self, argument: Arg, known: &mut String) -> Arg {
        let Some(name) = argument.get_long().map(|name| format!(" --{name}")) else {
            return argument;
        };
        if name != " --help" {
            let help = argument.get_help();
            let default = argument.get_default_values();
            let explanation = format!("{name} {} {default:?}", help.cloned().unwrap_or_default());
            if argument.is_hide_set() || self.explained.insert(explanation) {
                return argument;
            }
            known.push_str(&name);
        }
        argument.hide(true)
    }
}

/// Whether a line says all of a command: none of its arguments needs an explanation.
fn is_plain(command: &Command) -> bool {
    let is_clear = |argument: &Arg| argument.get_help().is_none() || argument.get_id() == "help";
    !command.has_subcommands()
        && command.get_after_help().is_none()
        && command.get_arguments().all(is_clear)
}

/// Returns a line with a command and its arguments.
fn usage(command: &Command, parent: &str) -> String {
    let arguments = command.get_positionals().map(|argument| format!(" {argument}"));
    format!("\n{parent} {}{}", command.get_name(), arguments.collect::<String>())
}

/// Returns the text without space at the ends of its lines.
fn trimmed(text: &str) -> String {
    let lines: Vec<_> = text.trim().lines().map(str::trim_end).collect();
    lines.join("\n")
}

/// Wraps Markdown as the manual does. Lines after the first begin with `indent`.
fn wrapped(text: &str, indent: &str) -> String {
    let options = textwrap::Options::new(COLUMNS)
        .subsequent_indent(indent)
        .break_words(false)
        .word_splitter(textwrap::WordSplitter::NoHyphenation);
    textwrap::fill(&text.trim_end().replace("\n\n", " ").replace('\n', " "), options) + "\n"
}

/// `flags.txt` has a line for each subcommand, as in `kv members set --learners --voters`.
#[test]
fn every_flag_of_the_last_manual_is_accepted() {
    let mut root = Cli::command();
    root.build();
    let manual = test_support::Place::new();
    test_support::unpack("harness/tests/samples/releases/manual.tar.gz", manual.path());
    for line in manual.read("flags.txt").lines() {
        let (flags, names): (Vec<_>, Vec<_>) =
            line.split(' ').partition(|word| word.starts_with("--"));
        let command = names.iter().try_fold(&root, |command, name| command.find_subcommand(name));
        let command = command.unwrap_or_else(|| panic!("no command {names:?}"));
        for flag in flags {
            let is_accepted = command.get_arguments().any(|it| it.get_long() == Some(&flag[2..]));
            assert!(is_accepted, "{line}: no {flag}");
        }
    }
}

#[test]
fn committed_page_is_current() {
    let mut page = Page::default();
    page.add(&grouped(Cli::command()), "");
    let current = format!("{INTRODUCTION}{}\n", page.text.trim_end());
    test_support::assert_current("docs/commands.md", &current);
}

#[test]
fn wrong_usage_is_explained() {
    let printed = |arguments: &str| {
        let words = std::iter::once("faultline").chain(arguments.split_whitespace());
        let response = Cli::try_parse_from(words).unwrap_err();
        format!("$ faultline {arguments}\n{}", response.render())
    };
    let all = [
        "runn w.yaml",
        "run",
        "run w.yaml --sed 1",
        "run w.yaml --seed x",
        "check h.jsonl --model regster",
        "campaign w.yaml --seeds 5",
        "schema workloads",
    ];
    insta::assert_snapshot!(all.map(printed).join("\n"));
}

#[test]
fn invalid_set_does_not_show_its_value() {
    let arguments = ["faultline", "run", "w.yaml", "--set", "system.with.password={sesame"];
    let error = super::without_set_value(Cli::try_parse_from(arguments).unwrap_err()).to_string();
    assert!(error.contains("system.with.password=…") && !error.contains("sesame"), "{error}");
}
