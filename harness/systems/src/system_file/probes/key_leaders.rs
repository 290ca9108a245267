//! Follows which node leads each key.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use crate::system_file::file::key_leader::KeyLeaderRules;

/// The newest leadership of each key.
#[derive(Debug, Default)]
pub(crate) struct KeyLeaders(Mutex<BTreeMap<String, Leadership>>);

#[derive(Debug, Default)]
struct Leadership {
    term: Option<u64>,
    /// None after its process has ended. The node before it does not lead again by that.
    node: Option<String>,
}

impl KeyLeaders {
    pub(crate) fn printed(&self, rules: &KeyLeaderRules, node: &str, line: &str) {
        let group = |name| rules.log.named_group(line.trim_end(), name);
        let Some(key) = group("key") else { return };
        let term = group("term").and_then(|term| term.parse().ok());
        let mut all = self.lock();
        let newest = all.entry(key.into()).or_default();
        if term >= newest.term {
            *newest = Leadership { term, node: Some(node.into()) };
        }
    }

    pub(crate) fn stopped(&self, node: &str) {
        for newest in self.lock().values_mut() {
            newest.node.take_if(|leader| leader == node);
        }
    }

    /// Returns the keys that have a leader, each with that node.
    pub(crate) fn current(&self) -> Vec<(String, String)> {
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
}
