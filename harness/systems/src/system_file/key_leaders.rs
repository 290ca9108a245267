//! The section `key_leader`: which node leads each key, for targets such as `leader of k0`.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use schemars::JsonSchema;
use serde::Deserialize;

use super::request::Pattern;

/// How to find the leader of a key, such as that of a Kafka partition.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct KeyLeaderRules {
    /// The line that a new leader logs. Its group `key` captures the key, and the optional group
    /// `term` a number that grows with each leader of that key.
    log: Pattern,
}

impl KeyLeaderRules {
    pub(super) fn error(&self) -> Option<String> {
        if self.log.has_named_group("key") {
            return None;
        }
        let message = r"the pattern needs a group that captures the key, such as `(?<key>k\d+)`";
        Some(message.into())
    }
}

/// The newest leadership of each key.
#[derive(Debug, Default)]
pub(super) struct KeyLeaders(Mutex<BTreeMap<String, Leadership>>);

#[derive(Debug, Default)]
struct Leadership {
    term: Option<u64>,
    /// None after its process has ended. The node before it does not lead again by that.
    node: Option<String>,
}

impl KeyLeaders {
    pub(super) fn printed(&self, rules: &KeyLeaderRules, node: &str, line: &str) {
        let group = |name| rules.log.named_group(line.trim_end(), name);
        let Some(key) = group("key") else { return };
        let term = group("term").and_then(|term| term.parse().ok());
        let mut all = self.lock();
        let newest = all.entry(key.into()).or_default();
        if term >= newest.term {
            *newest = Leadership { term, node: Some(node.into()) };
        }
    }

    pub(super) fn stopped(&self, node: &str) {
        for newest in self.lock().values_mut() {
            newest.node.take_if(|leader| leader == node);
        }
    }

    /// Returns the keys that have a leader, each with that node.
    pub(super) fn current(&self) -> Vec<(String, String)> {
        self.lock().iter().filter_map(|(key, it)| Some((key.clone(), it.node.clone()?))).collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Leadership>> {
        self.0.lock().expect("no thread panics while it holds the leaders")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn highest_term_of_each_key_leads_until_its_process_ends() {
        let rules = serde_yaml::from_str(r"log: 'leads (?<key>\w+) in (?<term>\d+)$'").unwrap();
        let leaders = KeyLeaders::default();
        leaders.printed(&rules, "n1", "leads k0 in 10\n");
        leaders.printed(&rules, "n2", "leads k0 in 9\n");
        leaders.printed(&rules, "n2", "leads k1 in 1\n");
        let both = [("k0", "n1"), ("k1", "n2")].map(|(key, node)| (key.into(), node.into()));
        assert_eq!(leaders.current(), both);
        leaders.stopped("n1");
        assert_eq!(leaders.current(), both[1..]);
    }

    #[test]
    fn pattern_without_a_group_for_the_key_is_refused() {
        let rules: KeyLeaderRules = serde_yaml::from_str(r"log: 'leads (k\d+)'").unwrap();
        assert!(rules.error().unwrap().contains("(?<key>"));
    }
}
