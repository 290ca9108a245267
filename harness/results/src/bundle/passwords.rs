//! Takes passwords out of the files that a bundle executes.
//!
//! `postgres://app:sesame@db` becomes `postgres://app:__SECRET_URL_PASSWORD_1__@db`. `reproduce.sh`
//! asks for that variable, and puts its value back.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use faultline_base::sanitize::secrets::{
    MASK, is_distinctive, literals, looks_secret, without_literals,
};
use regex::{Captures, Regex, escape};

use super::written;

/// Captures the password of a URL. The user name before it may be a template.
static IN_URL: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"://(?:[^/\s:@"']|\{\{[^}]*\}\})*:([^/\s"']+)@"#).expect("it is well-formed")
});

static PLACEHOLDER: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("__SECRET_[0-9A-Za-z_]+__").expect("it is well-formed"));

#[derive(Debug, Default)]
pub(super) struct Passwords {
    /// By the text that is replaced: the name of the variable, and the password in that text.
    known: BTreeMap<String, (String, String)>,
    /// How many of them are from URLs.
    urls: usize,
    /// The variables of the passwords that are written in files, by password.
    written: BTreeMap<String, String>,
    /// The variables that have placeholders, with their values.
    pub(super) withheld: BTreeMap<String, String>,
    /// The files that `reproduce.sh` must fill in.
    pub(super) files: BTreeSet<String>,
    /// Whether passwords stay in the files instead of being replaced.
    pub(super) are_kept: bool,
}

impl Passwords {
    /// Knows the values of some variables, and the passwords in `words`.
    pub(super) fn new(variables: impl Iterator<Item = (String, String)>, words: &str) -> Self {
        let entry = |(name, value): (String, String)| {
            let variable = name.replace(|it: char| !it.is_ascii_alphanumeric(), "_");
            (value.clone(), (variable, value))
        };
        // No reader could guess what `DESKTOP_SESSION=system` stood for, and any could guess
        // `postgres`.
        let configuration = without_literals(words);
        let is_ordinary_word = |(name, value): &(String, String)| {
            let is_word = !is_distinctive(value) && value.chars().all(char::is_lowercase);
            if !is_word {
                return false;
            }
            configuration.contains(value) || !looks_secret(name, value)
        };
        let variables = variables.filter(|variable| !is_ordinary_word(variable));
        let mut passwords = Self { known: variables.map(entry).collect(), ..Self::default() };
        passwords.learn("", words);
        passwords
    }

    /// Notes the passwords of a file, so that they are also found where nothing labels them.
    pub(super) fn learn(&mut self, file: &str, text: &str) {
        self.find_in_urls(text);
        for range in written::passwords(file, text) {
            let password = &text[range];
            // A short one, such as `app`, has other meanings elsewhere.
            if is_distinctive(password) && !self.known.contains_key(password) {
                let variable = self.variable_for(password);
                self.known.insert(password.into(), (variable, password.into()));
            }
        }
    }

    /// Lists the values that it replaces wherever they stand.
    pub(super) fn distinctive(&self) -> impl Iterator<Item = &str> {
        self.known.values().map(|(_, password)| password.as_str()).filter(|it| is_distinctive(it))
    }

    /// Returns the text of a file with placeholders.
    pub(super) fn withhold(&mut self, file: &str, text: &str) -> String {
        self.learn(file, text);
        let (mut text, mut found) = self.replace(text, placeholder);
        let others = if self.are_kept { Vec::new() } else { written::passwords(file, &text) };
        for range in others.into_iter().rev() {
            let variable = self.variable_for(&text[range.clone()]);
            found.insert(variable.clone(), text[range.clone()].into());
            text.replace_range(range, &placeholder(&variable));
        }
        // A placeholder in a comment does no harm, so only those in code must be filled in.
        let code =
            String::from_iter(text.lines().filter(|line| !line.trim_start().starts_with('#')));
        found.retain(|name, _| code.contains(&placeholder(name)));
        if !found.is_empty() {
            self.files.insert(file.into());
        }
        self.withheld.extend(found);
        text
    }

    /// Returns a text that is not executed, with `by` in place of each password.
    pub(super) fn remove(&mut self, text: &str, by: &str) -> String {
        self.replace(text, |_| by.into()).0
    }

    /// Returns a text with masks in place of its placeholders.
    pub(super) fn masked(text: &str) -> String {
        PLACEHOLDER.replace_all(text, MASK).into()
    }

    /// Replaces the placeholders by their passwords, as `reproduce.sh` does.
    pub(super) fn restore(&self, text: String) -> String {
        self.withheld
            .iter()
            .fold(text, |text, (name, value)| text.replace(&placeholder(name), value))
    }

    /// Returns the variable for a password that is written in a file.
    fn variable_for(&mut self, password: &str) -> String {
        let next = format!("PASSWORD_{}", self.written.len() + 1);
        self.written.entry(password.into()).or_insert(next).clone()
    }

    /// Returns the new text, and the variables that it had.
    fn replace(
        &mut self,
        text: &str,
        by: impl Fn(&str) -> String,
    ) -> (String, BTreeMap<String, String>) {
        self.find_in_urls(text);
        let mut present = Vec::from_iter(self.known.keys().filter(|it| text.contains(*it)));
        if present.is_empty() || self.are_kept {
            return (text.into(), BTreeMap::new());
        }

        // Try the longest first, because one password may contain another.
        present.sort_by_key(|it| std::cmp::Reverse(it.len()));
        let any = Vec::from_iter(present.into_iter().map(|it| escape(it))).join("|");
        let any =
            regex::RegexBuilder::new(&any).size_limit(usize::MAX).build().expect("it is escaped");
        let mut found = BTreeMap::new();
        let text = any.replace_all(text, |matched: &Captures<'_>| {
            let (name, password) = &self.known[&matched[0]];
            found.insert(name.clone(), password.clone());
            matched[0].replacen(password, &by(name), 1)
        });
        (text.into(), found)
    }

    /// Adds the passwords of the URLs in a text to the known ones. Skips references like `$PW`.
    fn find_in_urls(&mut self, text: &str) {
        for (_, [password]) in IN_URL.captures_iter(text).map(|it| it.extract()) {
            let is_reference =
                literals(&format!("://:{password}@")).is_empty() || written::is_reference(password);
            // A short one, such as `app`, has other meanings elsewhere.
            let text =
                if is_distinctive(password) { password.into() } else { format!(":{password}@") };
            let is_known = self.known.contains_key(password) || self.known.contains_key(&text);
            if !is_reference && !is_known {
                self.urls += 1;
                self.known.insert(text, (format!("URL_PASSWORD_{}", self.urls), password.into()));
            }
        }
    }
}

fn placeholder(variable: &str) -> String {
    format!("__SECRET_{variable}__")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_replaced_and_restored_and_references_stay() {
        let mut passwords = Passwords::new([("PW".into(), "hunter2".into())].into_iter(), "");
        let references = "a://u:{{ with.a }}@h a://u:$PW@h a://u:{pw}@h a://%s:%s@h";
        let text = format!("-p hunter2 a://app:app@h b://u:hunter2@h {references}");
        let withheld = passwords.withhold("f", &text);
        let expected = "-p __SECRET_PW__ a://app:__SECRET_URL_PASSWORD_1__@h b://u:__SECRET_PW__@h";
        assert_eq!(withheld, format!("{expected} {references}"));
        assert_eq!(passwords.restore(withheld), text);
        assert!(!passwords.withhold("g", "# a://user:example@h").contains("example"));
        assert_eq!((passwords.withheld.len(), passwords.files.len()), (2, 1));
    }
}
