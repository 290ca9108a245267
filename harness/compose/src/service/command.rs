//! `entrypoint` and `command`.

use std::str::Chars;

use anyhow::{Context, Result, bail};
use serde_yaml::Value;

use super::Service;
use crate::section::Section;

impl Service {
    /// Reads `entrypoint` and `command` into `program` and `arguments`. `program` replaces the
    /// image's command too, as `entrypoint` does.
    pub(super) fn read_command(&mut self, keys: &mut Section) -> Result<()> {
        let entrypoint = self.words(keys, "entrypoint")?;
        let command = self.words(keys, "command")?;
        if entrypoint.is_none() && command.as_ref().is_some_and(Vec::is_empty) {
            self.notes.push("`command` is empty, so the image's command applies".into());
        }
        self.arguments = command.unwrap_or_default();
        let Some(entrypoint) = entrypoint else { return Ok(()) };
        let entrypoint = if entrypoint == [""] { Vec::new() } else { entrypoint };
        let mut words = entrypoint.into_iter().chain(std::mem::take(&mut self.arguments));
        self.program = words.next();
        self.arguments = words.collect();
        if self.program.is_none() {
            self.todos.push("`entrypoint` is empty: set `program` to the image's command".into());
        }
        Ok(())
    }

    /// Whether its command ends by waiting forever.
    pub(crate) fn is_idle(&self) -> bool {
        let command = [self.program.as_slice(), &self.arguments].concat().join(" ");
        let ends = ["sleep infinity", "sleep inf", "tail -f /dev/null"];
        ends.iter().any(|end| command.trim_end().ends_with(end))
    }

    /// Reads a command that is a string or a list of words.
    fn words(&mut self, keys: &mut Section, key: &str) -> Result<Option<Vec<String>>> {
        match keys.get(key) {
            Some(Value::String(_)) => {
                let (words, end) =
                    split(&keys.required(key)?).with_context(|| format!("`{key}`"))?;
                self.todos.extend(end.map(|operator| {
                    format!("`{key}` ends at `{operator}`, as in Compose, which uses no shell")
                }));
                Ok(Some(words))
            }
            Some(Value::Sequence(_) | Value::Mapping(_)) => keys.texts(key).map(Some),
            _ => {
                // Take a null too, so that it is not reported as ignored.
                keys.take(key);
                Ok(None)
            }
        }
    }
}

/// Splits a command into words as Compose does. Unlike a shell it knows no comments, and it stops
/// at the first operator, which is returned too.
fn split(command: &str) -> Result<(Vec<String>, Option<char>)> {
    let mut words = Vec::new();
    let mut word = None::<String>;
    let mut chars = command.chars();
    while let Some(c) = chars.next() {
        let part = match c {
            ' ' | '\t' | '\r' | '\n' => {
                words.extend(word.take());
                continue;
            }
            ';' | '&' | '|' | '<' | '>' => {
                // The `2` of `2>file` belongs to the operator.
                let is_descriptor = |word: &String| c == '>' && word.starts_with(char::is_numeric);
                words.extend(word.filter(|word| !is_descriptor(word)));
                return Ok((words, Some(c)));
            }
            '\\' => read_escaped(&mut chars)?.into(),
            '\'' | '"' => read_until(c, &mut chars)?,
            '`' => format!("`{}`", read_until(c, &mut chars)?),
            '(' => format!("({})", read_until(')', &mut chars)?),
            c => c.into(),
        };
        word.get_or_insert_default().push_str(&part);
    }
    words.extend(word);
    Ok((words, None))
}

fn read_until(end: char, chars: &mut Chars<'_>) -> Result<String> {
    let mut text = String::new();
    while let Some(c) = chars.next() {
        if c == end {
            return Ok(text);
        }
        let is_escape = c == '\\' && end != '\'';
        text.push(if is_escape { read_escaped(chars)? } else { c });
    }
    bail!("the closing {end} is missing")
}

fn read_escaped(chars: &mut Chars<'_>) -> Result<char> {
    Ok(match chars.next().context("it ends with a backslash")? {
        'n' => '\n',
        't' => '\t',
        c => c,
    })
}
