//! Interpolation: `$NAME`, `${NAME}`, `${NAME:-default}` and its relatives, and `$$`.

use anyhow::{Context, Result, bail, ensure};
use serde_yaml::Value;

use super::name::name_at;
use super::secrets::placeholder;
use super::{Origin, Variables};

/// The most defaults within each other.
const DEPTH_MAX: usize = 32;
/// The keys whose values become templates or are dropped, and so can do without secrets.
const WITH_PLACEHOLDERS: [&str; 7] =
    ["environment", "command", "entrypoint", "test", "content", "labels", "args"];

impl Variables<'_> {
    /// Substitutes variables in all values, but not in keys.
    pub(crate) fn interpolate(&self, value: &mut Value) -> Result<()> {
        self.interpolate_at(value, &mut Vec::new())
    }

    pub(crate) fn substitute(&self, text: &str) -> Result<String> {
        self.expand(text, 0)
    }

    fn interpolate_at<'v>(&self, value: &'v mut Value, path: &mut Vec<&'v str>) -> Result<()> {
        match value {
            Value::String(text) => {
                let key = path.last().copied().unwrap_or_default();
                let (key, assigned) = text.split_once('=').unwrap_or((key, text));
                self.secrets.note_assignment(key, assigned);
                self.secrets.note_uses(text);
                *text = self.substitute(text).with_context(|| format!("`{}`", path.join(".")))?;

                let is_extension = path.first().is_some_and(|key| key.starts_with("x-"));
                // A placeholder would turn several flags into one argument.
                let is_command = matches!(path.last(), Some(&("command" | "entrypoint")));
                let has_flags = is_command && self.hides_flags([&*text].into_iter());
                // The first two keys are the section and a name that the user chose.
                let may_hide = path.iter().skip(2).any(|key| WITH_PLACEHOLDERS.contains(key));
                let needs_value = has_flags || !may_hide;
                if needs_value && !is_extension {
                    self.reveal(text)?;
                }
            }
            Value::Sequence(items) => {
                let words: Vec<_> = items.iter().filter_map(Value::as_str).collect();
                self.secrets.note_uses(&words.join(", "));
                items.iter_mut().try_for_each(|item| self.interpolate_at(item, path))?;
            }
            Value::Mapping(map) => {
                for (key, value) in map {
                    path.push(key.as_str().unwrap_or_default());
                    self.interpolate_at(value, path)?;
                    path.pop();
                }
            }
            Value::Tagged(tagged) => self.interpolate_at(&mut tagged.value, path)?,
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
        Ok(())
    }

    /// Whether a placeholder in one of these texts stands for several flags of a command.
    fn hides_flags<'t>(&self, texts: impl Iterator<Item = &'t String>) -> bool {
        let sources = self.secrets.used_in(texts);
        sources.values().any(|source| source.value.contains("--") && source.value.contains(' '))
    }

    /// Fills in the secrets of a name or a path, and reports that.
    pub(crate) fn reveal(&self, text: &mut String) -> Result<()> {
        for (key, source) in self.secrets.used_in([&*text].into_iter()) {
            self.budget.spend(text.len() + text.matches(&key).count() * source.value.len())?;
            *text = text.replace(&placeholder(&key), &source.value);
            self.record(
                source.env_file.map_or(Origin::Environment, |_| Origin::File),
                &source.variable,
            );
        }
        Ok(())
    }

    fn expand(&self, mut rest: &str, depth: usize) -> Result<String> {
        ensure!(depth <= DEPTH_MAX, "more than {DEPTH_MAX} nested `${{…}}`");
        let mut text = String::new();
        while let Some((before, after)) = rest.split_once('$') {
            let (value, length) = match (after.chars().next(), name_at(after)) {
                (Some('$'), _) => ("$".into(), 1),
                (Some('{'), _) => {
                    let end =
                        closing_brace(after).context("`${` has no `}`; write `$$` for `$`")?;
                    (self.braced(&after[1..end], depth)?, end + 1)
                }
                (_, "") => ("$".into(), 0),
                (_, name) => (self.wanted(name)?.unwrap_or_default(), name.len()),
            };
            text.extend([before, &value]);
            rest = &after[length..];
        }
        Ok(text + rest)
    }

    /// Evaluates the text between `${` and `}`.
    fn braced(&self, content: &str, depth: usize) -> Result<String> {
        let name = name_at(content);
        let modifier = &content[name.len()..];
        if modifier.is_empty() && !name.is_empty() {
            return Ok(self.wanted(name)?.unwrap_or_default());
        }

        // With a colon, as in `${NAME:-default}`, an empty variable counts as unset.
        let without_colon = modifier.strip_prefix(':');
        let is_set = self.peek(name).is_some_and(|set| without_colon.is_none() || !set.is_empty());
        let operation = if name.is_empty() {
            None
        } else {
            without_colon.unwrap_or(modifier).split_at_checked(1)
        };
        match (operation, is_set) {
            (Some(("-" | "?", _)), true) => Ok(self.get(name)?.unwrap_or_default()),
            (Some(("-", word)), false) | (Some(("+", word)), true) => self.expand(word, depth + 1),
            (Some(("+", _)), false) => Ok(String::new()),
            (Some(("?", "")), false) => bail!("the variable {name} is required"),
            (Some(("?", why)), false) => {
                bail!("the variable {name} is required: {}", self.expand(why, depth + 1)?)
            }
            _ => bail!("`${{{content}}}` is not a valid substitution; write `$$` for `$`"),
        }
    }
}

/// Finds the brace that closes the first one. If braces are unbalanced, the last one does.
fn closing_brace(text: &str) -> Option<usize> {
    let mut open = 0_isize;
    let balanced = text.bytes().position(|byte| {
        open += isize::from(byte == b'{') - isize::from(byte == b'}');
        open == 0
    });
    balanced.or_else(|| text.rfind('}'))
}
