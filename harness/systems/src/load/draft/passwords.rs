//! Takes the passwords out of the command line of a server, so that its system file has none.

use std::ops::Range;
use std::path::Path;

use faultline_base::sanitize::secrets::{declare, is_literal, literals, looks_secret};

/// A secret of a new system file.
#[derive(Clone, Debug)]
pub struct Password {
    /// Its name under `with`.
    pub(super) name: String,
    value: String,
    /// The environment variable from which runs read it.
    pub variable: String,
    /// Whether that variable has it now.
    pub is_set: bool,
}

/// Replaces the passwords in the arguments by references, and returns them.
pub fn take_passwords(arguments: &mut [String]) -> Vec<Password> {
    let mut passwords = Vec::new();
    let mut previous = String::new();
    for argument in arguments {
        let typed = argument.clone();
        let mut found = Vec::new();
        for range in places(&previous, &typed) {
            found.push((name_of(&typed[range.clone()], &mut passwords), range));
        }
        for (name, range) in found.into_iter().rev() {
            argument.replace_range(range, &format!("{{{{ with.{name} }}}}"));
        }
        previous = typed;
    }
    passwords
}

/// Finds the passwords in an argument.
fn places(previous: &str, argument: &str) -> Vec<Range<usize>> {
    let mut found = match value_start(previous, argument) {
        Some(start) => vec![Range { start, end: argument.len() }],
        None => literals(argument),
    };
    found.retain(|range| !Path::new(&argument[range.clone()]).is_file());
    found
}

/// Returns where the value of `--password VALUE` or `--password=VALUE` begins. All the rest of the
/// argument belongs to it, whatever characters it has.
fn value_start(previous: &str, argument: &str) -> Option<usize> {
    let is_password = |name: &str, value: &str| looks_secret(name, value) && is_literal(value);
    if previous.starts_with('-') && !previous.contains('=') && is_password(previous, argument) {
        return Some(0);
    }
    let (name, value) = argument.split_once('=')?;
    (!name.contains([' ', '/']) && is_password(name, value)).then_some(name.len() + 1)
}

fn name_of(value: &str, known: &mut Vec<Password>) -> String {
    if let Some(password) = known.iter().find(|password| password.value == value) {
        return password.name.clone();
    }
    declare(value);
    let suffix = if known.is_empty() { String::new() } else { format!("_{}", known.len() + 1) };
    let existing = variable_with(value);
    known.push(Password {
        name: format!("password{suffix}"),
        value: value.into(),
        is_set: existing.is_some(),
        variable: existing.unwrap_or_else(|| format!("SERVER_PASSWORD{suffix}")),
    });
    format!("password{suffix}")
}

/// Finds the variable that the shell has probably expanded, as in `--password "$DB_PASSWORD"`.
fn variable_with(value: &str) -> Option<String> {
    let with_value = std::env::vars_os().filter(|(_, own)| own == value);
    with_value.flat_map(|(name, _)| name.into_string()).find(|name| looks_secret(name, value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_password_becomes_one_secret_whatever_its_characters() {
        let typed = [
            ("--requirepass", "--requirepass"),
            ("a b,{{c'Q7", "{{ with.password }}"),
            ("--masterauth=a b,{{c'Q7", "--masterauth={{ with.password }}"),
            ("--db=pg://app:Q7-other@db/x", "--db=pg://app:{{ with.password_2 }}@db/x"),
            ("DB_PASSWORD=Q7-other", "DB_PASSWORD={{ with.password_2 }}"),
            ("exec db --password Q7-other -v", "exec db --password {{ with.password_2 }} -v"),
        ];
        let others =
            ["--token", "{{ node.name }}", "--secret-key=Cargo.toml", "--ask-password", "--v"];
        let all = typed.into_iter().chain(others.map(|it| (it, it)));
        let (mut arguments, expected): (Vec<_>, Vec<_>) =
            all.map(|(a, b)| (a.to_string(), b)).unzip();
        let passwords = take_passwords(&mut arguments);
        assert_eq!(arguments, expected);
        let variables = Vec::from_iter(passwords.iter().map(|it| it.variable.as_str()));
        assert_eq!(variables, ["SERVER_PASSWORD", "SERVER_PASSWORD_2"]);
    }
}
