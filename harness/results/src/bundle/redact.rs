//! Replaces details that identify a machine in texts that others will read.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::path::Path;
use std::sync::LazyLock;

use faultline_base::sanitize::secrets::{self, Pattern, is_distinctive, literals};
use regex::{Captures, Regex, escape};
use serde::Serialize;

use super::machine::Machine;
use super::written::is_public;

/// Shorter names of hosts and users are too likely to be a word by chance.
const NAME_LENGTH_MIN: usize = 3;
/// Names that reveal nothing.
const COMMON_NAMES: [&str; 5] = ["localhost", "nobody", "root", "ubuntu", "user"];

/// What the list of replacements calls a password that is written in a file.
const LITERAL: &str = "a literal password";

static CREDENTIALS: LazyLock<Regex> = LazyLock::new(|| pattern(r#"://[^/\s:@"']+:[^/\s@"']+@"#));
static ADDRESS: LazyLock<Regex> = LazyLock::new(|| pattern(r"[0-9]+(?:\.[0-9]+){3,}"));
static ADDRESS_V6: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"[0-9A-Za-z_]*(?::[0-9A-Za-z_]*){2,}"));

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is well-formed")
}

/// Something that was replaced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Replaced {
    /// What it was. Of a secret, the name of its variable.
    pub what: String,
    /// What stands there now.
    pub by: String,
    pub times: u64,
}

/// A value that may be a secret, though no run has masked it.
#[derive(Clone)]
struct Suspect {
    what: String,
    pattern: Pattern,
    /// Whether it could be a word or a number of the history.
    is_ambiguous: bool,
}

/// Replaces paths, addresses, names and secrets, and remembers what it replaced.
pub(super) struct Redactor {
    secrets: Vec<Suspect>,
    /// Directories that the bundle has, with their names in it.
    directories: Vec<(String, &'static str)>,
    /// Matches absolute paths of this machine. The first group is what precedes the path.
    paths: Regex,
    /// Whether paths in files that a user runs may be those of an image.
    pub(super) has_images: bool,
    /// The names of nodes by their addresses.
    nodes: BTreeMap<Ipv4Addr, String>,
    /// Matches the names of this machine's hosts and users.
    names: Option<Regex>,
    /// The addresses that belong to no node, in the order of their aliases.
    others: Vec<String>,
    replaced: BTreeMap<String, Replaced>,
}

impl Redactor {
    /// Prepares to replace details that identify a machine. Names of hosts and users stay if
    /// `words` has them: they are words of the workload.
    pub(super) fn new(machine: Machine, words: &str) -> Self {
        let Machine { secrets, directories, hosts: host_names, users } = machine;
        let directories: Vec<_> = directories.iter().map(|name| escape(name)).collect();
        let paths = format!(
            r#"(^|file://|[^\w.}}/-])(/(?:{})(?:/[^\s"'<>|:;,()\[\]{{}}\\`]*|\b))"#,
            directories.join("|")
        );

        let is_word = |name: &str| pattern(&format!(r"\b{}\b", escape(name))).is_match(words);
        let names = host_names.into_iter().chain(users);
        let names = names.filter(|name| {
            name.len() >= NAME_LENGTH_MIN
                && !COMMON_NAMES.contains(&name.as_str())
                && !is_word(name)
        });
        let names: Vec<_> = names.map(|name| escape(&name)).collect();
        let names = if names.is_empty() {
            None
        } else {
            Some(pattern(&format!(r"\b(?:{})\b", names.join("|"))))
        };

        Self {
            secrets: suspects(secrets, words),
            directories: Vec::new(),
            paths: pattern(&paths),
            has_images: false,
            nodes: BTreeMap::new(),
            names,
            others: Vec::new(),
            replaced: BTreeMap::new(),
        }
    }

    /// Removes these from the output of a run too.
    pub(super) fn know_passwords<'a>(&mut self, passwords: impl Iterator<Item = &'a str>) {
        let described = passwords.map(|password| (LITERAL.into(), password.into()));
        self.secrets.extend(described.filter_map(Suspect::new));
    }

    /// Gives a directory the name that it has in the bundle.
    pub(super) fn know_directory(&mut self, directory: &Path, name: &'static str) {
        self.directories.push((directory.display().to_string(), name));
        // Replace the longest first, because one path may contain another.
        self.directories.sort_by_key(|(path, _)| std::cmp::Reverse(path.len()));
    }

    /// Gives the addresses of nodes their names. `hosts` has one a line.
    pub(super) fn know_nodes(&mut self, hosts: &str) {
        let address = |line: &str| {
            let (address, name) = line.split_once(char::is_whitespace)?;
            Some((address.parse().ok()?, name.trim().to_string()))
        };
        // Read backwards so that the first name of an address wins. Later lines have aliases.
        self.nodes.extend(hosts.lines().rev().filter_map(address));
    }

    /// Returns a text without details that identify the machine.
    pub(super) fn clean(&mut self, text: &str) -> String {
        self.clean_with(text, "elsewhere/")
    }

    /// Removes what may be a secret. Only for the output of a run, because it would break a file
    /// that is executed. A log has no structure that could break.
    pub(super) fn without_secrets(&mut self, text: &str, is_log: bool) -> String {
        let mut bytes = text.as_bytes().to_vec();
        for Suspect { what, pattern, is_ambiguous } in self.secrets.clone() {
            let is_safe_to_remove = is_log || !is_ambiguous;
            if is_safe_to_remove && pattern.is_in(&bytes) {
                self.note(&what, "removed", pattern.count(&bytes) as u64);
                bytes = pattern.replace(&bytes, "removed");
            }
        }
        self.replace_matches(&CREDENTIALS.clone(), &String::from_utf8_lossy(&bytes), |_, _| {
            Some(("a password in an address".into(), "://".into()))
        })
    }

    /// Returns the numbers of the lines that look as if they had a secret.
    pub(super) fn suspicious_lines(&self, text: &str) -> Vec<usize> {
        let private = literals(text).into_iter().filter(|it| !is_public(&text[it.clone()]));
        let mut starts = private.map(|it| it.start).peekable();
        let mut end = 0;
        let mut numbers = Vec::new();
        for (number, line) in (1..).zip(text.split_inclusive('\n')) {
            end += line.len();
            let literals_in_line =
                std::iter::from_fn(|| starts.next_if(|start| *start < end)).count();
            let is_suspicious = literals_in_line > 0
                || self.secrets.iter().any(|secret| secret.pattern.is_in(line.as_bytes()))
                || secrets::masked(line) != line;
            if is_suspicious {
                numbers.push(number);
            }
        }
        numbers
    }

    /// Like [`Self::clean`], for a file that a user runs. Of paths only the names are left, so a
    /// program is found on the PATH.
    pub(super) fn clean_configuration(&mut self, text: &str) -> String {
        let text = self.clean_with(text, "");
        // The kernel does not look for an interpreter on the PATH.
        match text.strip_prefix("#!").map(str::trim_start) {
            Some(rest) if !rest.starts_with('/') => format!("#!/usr/bin/env -S {rest}"),
            _ => text,
        }
    }

    /// Returns what was replaced, the most frequent first.
    pub(super) fn replaced(&self) -> Vec<Replaced> {
        let mut all: Vec<_> = self.replaced.values().cloned().collect();
        all.sort_by_key(|one| std::cmp::Reverse(one.times));
        all
    }

    /// Replaces directories, paths, addresses and names. `elsewhere` replaces the directory of a
    /// path. If it is empty, the text will be executed, so paths that work anywhere are kept.
    fn clean_with(&mut self, text: &str, elsewhere: &str) -> String {
        let mut text = text.to_string();
        for (path, name) in self.directories.clone() {
            text = self.replace(&text, &path, &path, name);
        }

        let text = self.replace_matches(&self.paths.clone(), &text, |own, found| {
            let path = &found[2];
            // Programs write there on every machine.
            let is_common = path.starts_with("/tmp") || path.starts_with("/var");
            let is_personal = path.starts_with("/home/") || path.starts_with("/root/");
            let is_on_host = || is_personal && Path::new(path).exists();
            let is_in_image = own.has_images && !is_on_host();
            let is_portable = is_common || is_in_image;
            if elsewhere.is_empty() && is_portable {
                return None;
            }
            Some((directory_of(path), moved(path, elsewhere)))
        });

        let text =
            self.replace_matches(&ADDRESS.clone(), &text, |own, found| own.address(&found[0]));
        let text = self
            .replace_matches(&ADDRESS_V6.clone(), &text, |own, found| own.address_v6(&found[0]));
        match self.names.clone() {
            Some(names) => self.replace_matches(&names, &text, |_, found| {
                Some((found[0].to_string(), "somebody".to_string()))
            }),
            None => text,
        }
    }

    fn replace(&mut self, text: &str, found: &str, what: &str, by: &str) -> String {
        let times = text.matches(found).count();
        if times == 0 {
            return text.to_string();
        }
        self.note(what, by, times as u64);
        text.replace(found, by)
    }

    /// Replaces what a pattern finds, where `by` returns what it was and what stands for it. The
    /// first group of the pattern stays.
    fn replace_matches(
        &mut self,
        pattern: &Regex,
        text: &str,
        by: impl Fn(&mut Self, &Captures<'_>) -> Option<(String, String)>,
    ) -> String {
        let replace = |found: &Captures<'_>| match by(self, found) {
            Some((what, by)) => {
                self.note(&what, &by, 1);
                found.get(1).map_or("", |before| before.as_str()).to_string() + &by
            }
            None => found[0].to_string(),
        };
        pattern.replace_all(text, replace).into_owned()
    }

    fn note(&mut self, what: &str, by: &str, times: u64) {
        let fresh = || Replaced { what: what.into(), by: by.into(), times: 0 };
        self.replaced.entry(what.into()).or_insert_with(fresh).times += times;
    }

    /// Returns what stands for an address. The nodes of a run have names.
    fn address(&mut self, text: &str) -> Option<(String, String)> {
        let address: Ipv4Addr = text.parse().ok()?;
        if address.is_loopback() || address.is_unspecified() || address.is_broadcast() {
            return None;
        }
        let name = self.nodes.get(&address).cloned();
        Some((text.to_string(), name.unwrap_or_else(|| self.alias(text))))
    }

    fn address_v6(&mut self, text: &str) -> Option<(String, String)> {
        let address: Ipv6Addr = text.parse().ok()?;
        let is_word = !text.contains(|c: char| c.is_ascii_digit());
        // `log[1::2]` in Python.
        let is_slice = text.matches(':').count() == 2 && !text.contains(char::is_alphabetic);
        if address.is_loopback() || address.is_unspecified() || is_word || is_slice {
            return None;
        }
        Some((text.to_string(), self.alias(text)))
    }

    /// Returns a name like `address-1`, which is the same for the same address.
    fn alias(&mut self, address: &str) -> String {
        let known = self.others.iter().position(|known| known == address);
        let place = known.unwrap_or_else(|| {
            self.others.push(address.into());
            self.others.len() - 1
        });
        format!("address-{}", place + 1)
    }
}

/// Returns the values of variables, which nodes inherit and may log, and the literals of `words`.
fn suspects(variables: Vec<(String, String)>, words: &str) -> Vec<Suspect> {
    let variables = variables.into_iter().map(|(name, it)| (format!("the value of {name}"), it));
    let written = literals(words).into_iter();
    let written = written.map(|range| (LITERAL.into(), words[range].to_string()));
    let mut all = Vec::from_iter(variables.chain(written));
    let words = secrets::without_literals(words);
    all.retain(|(_, value)| is_distinctive(value) || !words.contains(value));
    // Replace the longest first, because one value may contain another.
    all.sort_by_key(|(_, value)| std::cmp::Reverse(value.len()));
    all.into_iter().filter_map(Suspect::new).collect()
}

impl Suspect {
    fn new((what, value): (String, String)) -> Option<Self> {
        let is_word = !is_distinctive(&value) && value.chars().all(char::is_lowercase);
        let is_ambiguous = is_word || value.parse::<f64>().is_ok();
        Some(Self { what, pattern: Pattern::new(&value)?, is_ambiguous })
    }
}

/// Returns a path with its last name only. The directory of a user has the name of the user.
fn moved(path: &str, elsewhere: &str) -> String {
    let mut parts = path.split('/').filter(|part| !part.is_empty());
    let is_home = matches!(parts.next(), Some("home" | "Users")) && parts.next().is_some();
    let last = path.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
    let has_more_parts = parts.next().is_some();
    let is_nested_outside_home = !is_home && path.matches('/').count() > 1;
    if has_more_parts || is_nested_outside_home {
        format!("{elsewhere}{last}")
    } else {
        "elsewhere".into()
    }
}

/// Returns the directory of a path, for the list of what was replaced: one line for all files in
/// it.
fn directory_of(path: &str) -> String {
    let directory =
        path.trim_end_matches('/').rsplit_once('/').map_or(path, |(directory, _)| directory);
    if directory.is_empty() { path.into() } else { format!("{directory}/…") }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn redactor() -> Redactor {
        let machine = Machine {
            secrets: vec![("API_TOKEN".into(), "s3cr3t-value".into())],
            directories: ["home", "tmp", "work"].map(String::from).into(),
            hosts: vec!["build-7.example.org".into(), "build-7".into()],
            users: vec!["alice".into(), "etcd".into(), "root".into()],
        };
        let hosts = "127.0.0.1\tlocalhost\n10.77.0.2\tn2\n";
        let mut redactor = Redactor::new(machine, "system: { kind: etcd }");
        redactor.know_directory(Path::new("/work/runs/one-1"), "recording");
        redactor.know_nodes(hosts);
        redactor
    }

    #[test]
    fn what_identifies_the_machine_is_replaced() {
        let mut redactor = redactor();
        for (text, cleaned) in [
            ("token=s3cr3t-value", "token=removed"),
            ("dir /work/runs/one-1/data/n1", "dir recording/data/n1"),
            ("{\"path\":\"/home/alice/bin/etcd\"}", "{\"path\":\"elsewhere/etcd\"}"),
            ("cd /home/alice, /tmp", "cd elsewhere, elsewhere"),
            ("cp=/work/a.jar:/work/b.jar", "cp=elsewhere/a.jar:elsewhere/b.jar"),
            ("http://10.77.0.2:2380", "http://n2:2380"),
            ("from 192.168.1.7 to 192.168.1.7", "from address-1 to address-1"),
            ("[fe80::1c2a:7]:80", "[address-2]:80"),
            ("http://bob:pw@db/x", "http://db/x"),
            ("on build-7.example.org as alice", "on somebody as somebody"),
        ] {
            let text = redactor.without_secrets(text, false);
            assert_eq!(redactor.clean(&text), cleaned, "{text}");
        }
        assert_eq!(redactor.clean_configuration("/work/bin/etcd-3 /tmp/x"), "etcd-3 /tmp/x");
        let script = redactor.clean_configuration("#!/home/alice/venv/bin/python3 -u\n");
        assert_eq!(script, "#!/usr/bin/env -S python3 -u\n");
        let replaced = redactor.replaced();
        assert!(replaced.iter().any(|one| one.what == "the value of API_TOKEN"), "{replaced:?}");
        assert!(replaced.iter().all(|one| !one.what.contains("s3cr3t")), "{replaced:?}");
    }

    #[test]
    fn secrets_in_configuration_are_listed_and_never_replaced() {
        let text = "run: s3cr3t-value.py\nport: 1\nurl: amqp://app:pw@n1/\n";
        assert_eq!(redactor().clean_configuration(text), text);
        assert_eq!(redactor().suspicious_lines(text), [1, 3]);
    }

    #[test]
    fn password_of_a_built_in_system_is_no_secret() {
        for system in faultline_spec::shipped::BUILT_IN {
            assert_eq!(redactor().suspicious_lines(system.text), [0; 0], "{}", system.text);
        }
    }

    #[test]
    fn what_every_machine_has_and_what_only_looks_like_it_stays() {
        let mut redactor = redactor();
        for text in [
            "/usr/bin/etcd --data-dir={{ node.data }}/home/x",
            "http://127.0.0.1:2379/tmp-x 0.0.0.0",
            "06:48:09 version 3.5.1 std::f64::MAX a::b log[1::2] log[::2]",
            "kind: etcd, user root",
            "version 1.2.3.4.5",
        ] {
            assert_eq!(redactor.clean(text), text);
        }
        assert_eq!(redactor.replaced(), []);
    }
}
