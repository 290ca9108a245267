//! The options of checks, with those that [`Options`] cannot take because it is released.

use std::collections::BTreeSet;
use std::ops::{Deref, DerefMut};
use std::str::FromStr;

use serde_json::{Map, Value};

use crate::options::StreamOptions;
use crate::options::{Guarantee, Options};

/// The options of the checks of a history. Assign to the fields of [`Options`], as in
/// `options.total = Some(100)`, or parse the JSON of `--options` (`docs/checks.md`).
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CheckOptions {
    /// The options that the released type has.
    released: Options,
    /// The option `compacted` of `stream`, which was added later.
    compacted: bool,
    /// The names that the JSON had, also with a default as their value.
    named: BTreeSet<String>,
}

impl CheckOptions {
    /// Lists the names of the options that were given.
    pub fn names(&self) -> BTreeSet<String> {
        changed(&self.released).keys().chain(&self.named).cloned().collect()
    }

    /// Adds the options of `stream` that [`Options`] lacks.
    #[doc(hidden)]
    pub fn with_stream(released: &Options, stream: StreamOptions) -> Self {
        let mut named = BTreeSet::new();
        if stream.at_least_once {
            named.insert("delivery".to_string());
        }
        Self { released: released.clone(), compacted: stream.compacted, named }
    }

    /// Takes each option that was not given from `fallback`.
    #[doc(hidden)]
    pub fn fill_from(&mut self, fallback: &Options) {
        if fallback.is_default() {
            return;
        }
        let mut fields = changed(fallback);
        fields.retain(|name, _| !self.named.contains(name));
        fields.extend(changed(&self.released));
        self.released = serde_json::from_value(fields.into()).expect("options read their own JSON");
    }

    /// Returns the options of `stream`. At-least-once is the default of brokers only.
    #[doc(hidden)]
    pub fn stream(&self) -> StreamOptions {
        StreamOptions {
            linearizable: self.linearizable,
            at_least_once: self.named.contains("delivery")
                && self.delivery == Guarantee::AtLeastOnce,
            exactly_once: self.delivery == Guarantee::ExactlyOnce,
            compacted: self.compacted,
        }
    }
}

impl FromStr for CheckOptions {
    type Err = String;

    fn from_str(json: &str) -> Result<Self, String> {
        let reason = |error: serde_json::Error| error.to_string();
        let mut fields: Map<String, Value> = serde_json::from_str(json).map_err(reason)?;
        let has_compacted = fields.contains_key("compacted");
        let named = fields
            .iter()
            .filter(|(_, value)| !value.is_null())
            .map(|(name, _)| name.clone())
            .collect();
        let compacted = fields.remove("compacted").map_or(Ok(false), serde_json::from_value);
        let compacted = compacted.map_err(|error| format!("compacted: {error}"))?;

        // Parsing the text is better, because only it shows a field that occurs twice. But
        // `Options` would reject `compacted` in it.
        let released = if has_compacted {
            serde_json::from_value(fields.into())
        } else {
            serde_json::from_str(json)
        };
        Ok(Self { released: released.map_err(reason)?, compacted, named })
    }
}

impl From<Options> for CheckOptions {
    fn from(released: Options) -> Self {
        Self { released, ..Self::default() }
    }
}

impl Deref for CheckOptions {
    type Target = Options;

    fn deref(&self) -> &Options {
        &self.released
    }
}

impl DerefMut for CheckOptions {
    fn deref_mut(&mut self) -> &mut Options {
        &mut self.released
    }
}

/// Returns the options that differ from their defaults, by name.
fn changed(options: &Options) -> Map<String, Value> {
    // Serialization skips every field that has its default.
    serde_json::to_value(options).and_then(serde_json::from_value).unwrap_or_default()
}
