//! Replaces the secrets in a workload or in `--set` by references to variables, because commands
//! and workloads are stored and shown. Unlike a mask, a reference can be executed again.

use faultline_base::sanitize::secrets::{
    MASK, MASKED_NUMBER, SET_PREFIX, declare, has_declared, literals, looks_secret, set_variable,
    variable, variables,
};
use serde_yaml::{Mapping, Number, Value};

use super::{Setting, in_line};

/// A shorter number is more likely a setting.
const DIGITS_MIN: usize = 4;

/// Which values are secrets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Secrets {
    /// Those that contain a declared secret.
    Declared,
    /// Also those that look like a password.
    Likely,
    /// All, because they are parts of a value under a name such as `credentials`.
    All,
}

impl Setting {
    /// Parses an argument of `--set`. A secret is replaced by a reference to a variable, which is
    /// set for this process.
    pub fn from_argument(text: &str) -> Result<Self, String> {
        let (keys, typed) = text.split_once('=').unwrap_or_default();
        let is_secret = looks_secret(keys, typed) || has_declared(typed);
        // A password such as `@abc` is not valid YAML. A mapping that is malformed is an error.
        let may_be_password = !typed.trim().is_empty() && !typed.starts_with('{');
        let mut value = match Self::parse(text) {
            Ok(_) => serde_yaml::from_str(typed).unwrap_or_default(),
            Err(_) if is_secret && may_be_password => typed.into(),
            Err(error) => return Err(error),
        };
        if is_secret && is_misread(keys, typed, &value) {
            value = typed.into();
        }
        if !conceal(keys, &mut value, Secrets::Likely) {
            return Self::parse(text);
        }
        let json = serde_json::to_string(&value).map_err(|error| error.to_string())?;
        Self::parse(&format!("{keys}={json}"))
    }
}

/// Replaces the secrets among the words of a command at `path` by references.
pub fn conceal_command(path: &str, words: &[String]) -> Vec<Value> {
    let mut flag = "";
    let mut concealed = Vec::new();
    for (index, word) in words.iter().enumerate() {
        // A script often only seems to contain a password, and would be hidden as a whole.
        let is_script = flag.is_empty() && word.contains(char::is_whitespace);
        let which = if is_script { Secrets::Declared } else { Secrets::Likely };
        let mut value = Value::from(word.as_str());
        conceal(&format!("{path}.{index}{flag}"), &mut value, which);
        concealed.push(value);
        flag = secret_flag(word);
    }
    concealed
}

/// Returns a word if it names the next one as a secret, as `--password` does. Otherwise nothing.
fn secret_flag(word: &str) -> &str {
    let is_flag = word.starts_with('-') && !word.contains('=');
    if is_flag && looks_secret(word, "value") { word } else { "" }
}

/// Replaces the secrets in a value at `path` by references. Returns whether there were any.
pub(super) fn conceal(path: &str, value: &mut Value, which: Secrets) -> bool {
    let text = match &*value {
        Value::String(text) => text.clone(),
        Value::Number(number) if number.to_string().len() >= DIGITS_MIN => number.to_string(),
        Value::Mapping(_) | Value::Sequence(_) if is_reference(value) => return false,
        _ if which == Secrets::Likely && is_secret_as_a_whole(path, value) => {
            return conceal_within(path, value, Secrets::All);
        }
        Value::Mapping(_) | Value::Sequence(_) => return conceal_within(path, value, which),
        _ => return false,
    };

    let name = path.strip_prefix("system.with.").unwrap_or(path);
    // Outside of `with`, `{{ with.password }}` only says where the password is.
    let is_template = name == path && text.starts_with("{{") && text.ends_with("}}");
    let is_likely = || {
        let is_named_as_secret = looks_secret(name, &text) && !is_template;
        is_named_as_secret || !literals(&text).is_empty()
    };
    let is_secret = match which {
        Secrets::Declared => has_declared(&text),
        Secrets::Likely => has_declared(&text) || is_likely(),
        Secrets::All => true,
    };
    if is_secret {
        *value = reference(name, &text, value.is_number());
    }
    is_secret
}

/// Whether a collection has the name of a secret, and does not say where in it the secret is.
fn is_secret_as_a_whole(path: &str, value: &Value) -> bool {
    looks_secret(path, "value") && is_bare_collection(path, value)
}

/// Replaces the secrets among the items of a mapping or a list. Returns whether there were any.
fn conceal_within(path: &str, value: &mut Value, which: Secrets) -> bool {
    let mut has_secret = false;
    for (key, item) in value.as_mapping_mut().into_iter().flatten() {
        let path = format!("{path}.{}", key.as_str().unwrap_or_default());
        let path = path.trim_start_matches('.');
        // As in `{ password: {sesame} }`. How it was typed is no longer known.
        let is_named_as_secret = which != Secrets::Declared && looks_secret(path, "value");
        if is_named_as_secret && is_word_in_braces(item) {
            *item = in_line(&serde_json::to_value(&*item).unwrap_or_default()).into();
        }
        has_secret |= conceal(path, item, which);
    }

    // A preceding flag such as `--password` joins the path, which then looks like a secret's name.
    let mut flag = String::new();
    for (index, item) in value.as_sequence_mut().into_iter().flatten().enumerate() {
        let next = secret_flag(item.as_str().unwrap_or_default()).to_string();
        has_secret |= conceal(&format!("{path}.{index}{flag}"), item, which);
        flag = next;
    }
    has_secret
}

/// Whether YAML reads a password as something else than what was typed.
fn is_misread(path: &str, typed: &str, value: &Value) -> bool {
    // A tag, a comment or an anchor.
    if typed.starts_with(['!', '#', '&']) && !typed.starts_with("!!") {
        return true;
    }
    match value {
        Value::Number(number) => number.to_string() != typed.trim(),
        // Such as `a #b`, of which YAML keeps too little to recognise.
        Value::String(text) => has_declared(typed) && !has_declared(text),
        _ => {
            // A structure is written as `{ user: app }` or `[a, b]`, and not as `a: b` or `{a}`.
            let is_structure = typed.starts_with(['{', '[']) && !is_word_in_braces(value);
            let is_password = !is_structure || has_declared(typed);
            is_password && is_bare_collection(path, value)
        }
    }
}

/// Whether a value is like `{sesame}`, which YAML reads as a key without a value.
fn is_word_in_braces(value: &Value) -> bool {
    let Some(fields) = value.as_mapping() else { return false };
    !fields.is_empty() && fields.values().all(Value::is_null)
}

/// Whether a value is a mapping or a list that does not say where in it the secret is, such as
/// `{sesame}`. `{ user: app, password: sesame }` does.
fn is_bare_collection(path: &str, value: &Value) -> bool {
    let is_collection = value.is_mapping() || value.is_sequence();
    is_collection && !locates_secret(path, value)
}

/// Whether a value says where in it the secret is.
fn locates_secret(path: &str, value: &Value) -> bool {
    let is_named = looks_secret(path, "value");
    let locates_within = |path: &str, item: &Value| !is_named && locates_secret(path, item);
    match value {
        Value::Mapping(_) if is_reference(value) || value.get("draw").is_some() => true,
        Value::Mapping(fields) => fields.iter().any(|(key, item)| {
            let key = key.as_str().unwrap_or_default();
            let is_secret_field = looks_secret(key, "value") && !item.is_null();
            is_secret_field || locates_within(key, item)
        }),
        Value::Sequence(items) => {
            items.iter().any(|item| is_reference(item) || locates_within(path, item))
        }
        Value::String(text) => has_declared(text),
        _ => false,
    }
}

/// Whether a value names the source of a secret.
fn is_reference(value: &Value) -> bool {
    value.get("secret_env").is_some() || value.get("secret_file").is_some()
}

/// Sets a variable to a secret, and returns the reference to it.
fn reference(name: &str, text: &str, is_number: bool) -> Value {
    let name = name.to_ascii_uppercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    let mut variable = format!("{SET_PREFIX}{name}");
    let taken = variables();
    // The lists of a campaign can give one name several values.
    while taken.get(&variable).is_some_and(|other| other != text) {
        variable.push('_');
    }
    set_variable(&variable, text);
    let mut reference = Mapping::from_iter([("secret_env".into(), variable.into())]);
    if is_number {
        reference.insert("number".into(), true.into());
    }
    reference.into()
}

/// Puts the secrets back into a value of a workload, and returns their variables. One that is not
/// set gets a mask, because only a run needs it.
pub(super) fn reveal(value: &mut Value) -> Vec<String> {
    let name = value["secret_env"].as_str().filter(|it| it.starts_with(SET_PREFIX));
    if let Some(name) = name.map(String::from) {
        let text = variable(&name).unwrap_or_else(|| MASK.into());
        declare(&text); // An error in the workload may quote it.
        *value = if value["number"] == true {
            Value::Number(text.parse().unwrap_or_else(|_| Number::from(MASKED_NUMBER)))
        } else {
            text.into()
        };
        return vec![name];
    }
    let inner: Vec<_> = match value {
        Value::Sequence(items) => items.iter_mut().collect(),
        // The system file reads the secrets of `with`.
        Value::Mapping(all) => {
            all.iter_mut().filter(|(key, _)| *key != "with").map(|(_, item)| item).collect()
        }
        _ => Vec::new(),
    };
    inner.into_iter().flat_map(reveal).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn script_stays_readable_and_the_password_beside_it_does_not() {
        let words =
            ["psql", "postgres://app:Okapi-4@n1", "-c", "select token=1", "--password", "a b"];
        let stored = conceal_command("command", &words.map(String::from));
        let is_text = Vec::from_iter(stored.iter().map(Value::is_string));
        assert_eq!(is_text, [true, false, true, true, true, false]);
    }

    #[test]
    fn password_moves_from_the_setting_to_a_variable() {
        declare("Dingo-57721566");
        for (text, name, value) in [
            ("system.with.token=sesame", "TOKEN", "sesame"),
            ("system.with.token=another", "TOKEN_", "another"),
            ("system.with={ db: { pass: 123456 }, port: 1 }", "DB_PASS", "123456"),
            ("workload.environment.PGPASSWORD=sesame", "WORKLOAD_ENVIRONMENT_PGPASSWORD", "sesame"),
            ("system.with.password=@sesame", "PASSWORD", "@sesame"),
            ("system.with.password=!sesame", "PASSWORD_", "!sesame"),
            ("a.map.token={sesame}", "A_MAP_TOKEN", "{sesame}"),
            ("a.list.token=[sesame]", "A_LIST_TOKEN_0", "sesame"),
            ("a.pair.token=open: sesame", "A_PAIR_TOKEN", "open: sesame"),
            ("a.item.token=- sesame", "A_ITEM_TOKEN", "- sesame"),
            ("a.hex.token=0x5e5a3e", "A_HEX_TOKEN", "0x5e5a3e"),
            ("a.float.token=-31.4159", "A_FLOAT_TOKEN", "-31.4159"),
            ("a.inner={ token: [sesame] }", "A_INNER_TOKEN_0", "sesame"),
            ("b.credentials={ user: null, id: sesame }", "B_CREDENTIALS_ID", "sesame"),
            ("a.credentials={ user: app, pass: sesame }", "A_CREDENTIALS_PASS", "sesame"),
            ("a.words=[login, -xDingo-57721566]", "A_WORDS_1", "-xDingo-57721566"),
            ("a=[--password, sesame]", "A_1__PASSWORD", "sesame"),
            ("system.with.url=amqp://app:sesame@n1", "URL", "amqp://app:sesame@n1"),
        ] {
            let setting = Setting::from_argument(text).unwrap();
            assert!(!format!("{setting:?}").contains(value), "{setting:?}");
            assert_eq!(variables()[&format!("FAULTLINE_SECRET_{name}")], value);
        }
        for text in ["system.with.sync=always", "system.with.token={ secret_env: TOKEN }"] {
            assert_eq!(Setting::from_argument(text).unwrap().flag().1, text);
        }
    }
}
