//! Which checks a workload selects: the key `checks`.

use std::fmt;

use schemars::{JsonSchema, json_schema};
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use crate::check::Check;
use crate::yaml::schema;

/// The value of `checks`.
#[derive(Clone, Debug)]
pub enum Selection {
    /// These checks instead of the default ones.
    Only(Vec<Check>),
    Changes(Changes),
}

/// Changes to the default checks.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Changes {
    /// Checks to run besides the default ones.
    #[serde(default)]
    pub add: Vec<Check>,
    /// Default checks that do not count for the verdict. Reports still show their results.
    #[serde(default)]
    pub skip: Vec<Check>,
}

impl Selection {
    /// Returns the checks that the workload asks for by name.
    pub fn named(&self) -> &[Check] {
        match self {
            Self::Only(checks) | Self::Changes(Changes { add: checks, .. }) => checks,
        }
    }

    /// Returns the checks that the workload skips by name.
    pub fn skipped(&self) -> &[Check] {
        match self {
            Self::Only(_) => &[],
            Self::Changes(changes) => &changes.skip,
        }
    }

    /// Whether a default check does not count.
    pub(crate) fn leaves_out(&self, check: Check) -> bool {
        match self {
            Self::Only(checks) => !checks.contains(&check),
            Self::Changes(changes) => changes.skip.contains(&check),
        }
    }

    /// Returns the checks that count, given the default ones.
    pub fn apply(&self, defaults: &[Check]) -> Vec<Check> {
        let Self::Changes(Changes { add, skip }) = self else { return self.named().to_vec() };
        let kept = defaults.iter().filter(|check| !skip.contains(check));
        let added = add.iter().filter(|check| !defaults.contains(check));
        kept.chain(added).copied().collect()
    }
}

schema!(Selection, |generator| {
    let check = generator.subschema_for::<Check>();
    let changes = generator.subschema_for::<Changes>();
    json_schema!({ "anyOf": [{ "type": "array", "items": check }, changes] })
});

impl<'de> Deserialize<'de> for Selection {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct ListOrChanges;
        impl<'de> Visitor<'de> for ListOrChanges {
            type Value = Selection;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a list of checks, or `{ add: […], skip: […] }`")
            }
            fn visit_seq<A: SeqAccess<'de>>(self, checks: A) -> Result<Selection, A::Error> {
                Vec::deserialize(SeqAccessDeserializer::new(checks)).map(Selection::Only)
            }
            fn visit_map<A: MapAccess<'de>>(self, changes: A) -> Result<Selection, A::Error> {
                Changes::deserialize(MapAccessDeserializer::new(changes)).map(Selection::Changes)
            }
        }
        deserializer.deserialize_any(ListOrChanges)
    }
}
