//! The section `key_leader`: which node leads each key, for targets such as `leader of k0`.

use schemars::JsonSchema;
use serde::Deserialize;

use super::request::Pattern;

/// How to find the leader of a key, such as that of a Kafka partition. These leaders are only
/// targets of faults, as in `leader of k0`. Checks, clients and events use `leader`.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct KeyLeaderRules {
    /// The line that a new leader logs. Its group `key` captures the key, and the optional group
    /// `term` a number that grows with each leader of that key. The node with the highest term
    /// leads until its process ends. Without that group, the last line counts.
    pub(crate) log: Pattern,
}

impl KeyLeaderRules {
    pub(crate) fn error(&self) -> Option<String> {
        if self.log.has_named_group("key") {
            return None;
        }
        let message = r"the pattern needs a group that captures the key, such as `(?<key>k\d+)`";
        Some(message.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pattern_without_a_group_for_the_key_is_refused() {
        let rules: KeyLeaderRules = serde_yaml::from_str(r"log: 'leads (k\d+)'").unwrap();
        assert!(rules.error().unwrap().contains("(?<key>"));
    }
}
