//! Says why the clients of a workload could hardly detect an anomaly of the system.

use checker::mutation::{Anomaly, Mutation};

use super::Workload;
use crate::yaml::words;

impl Workload {
    /// Lists the kinds of mutants that its operations can show, or the traces of our node.
    pub fn mutations(&self) -> Vec<&'static str> {
        let functions = self.workload.functions().into_iter().filter(|(_, weight)| *weight > 0);
        let functions: Vec<_> = functions.map(|(name, _)| name).collect();
        // Only the end shows what nodes know permanently, and the measurement looks at short parts.
        let mut mutations = if self.workload.is_eventual() {
            Vec::new()
        } else {
            Mutation::of_operations(self.workload.model(), &functions)
        };
        if self.system.is_reference() {
            mutations.extend(Anomaly::IN_TRACES.map(Mutation::from));
        }
        mutations.into_iter().map(Mutation::name).collect()
    }

    /// Whether the seed decides on what clients work.
    pub fn draws_objects(&self) -> bool {
        self.drawn.iter().any(|drawn| words(&drawn.path).starts_with("workload"))
    }

    /// Returns the reason why its clients could hardly detect an anomaly, and what helps.
    pub fn weakness(&self) -> Option<String> {
        let mutations = self.mutations();
        let is_shown = |name: &&String| mutations.contains(&name.as_str());
        if let Some(name) = self.expect.notices.keys().find(|name| !is_shown(name))
            && !self.draws_objects()
        {
            let known = mutations.join(", ");
            return Some(format!(
                "the mutant `{name}` applies to no operation, so `expect` is never met; \
                 applicable mutants: {known}"
            ));
        }
        self.workload.kind.definition().weakness(&self.workload)
    }
}

#[cfg(test)]
mod tests {
    use super::super::examples::{of_kind, workload};
    use super::super::units::Share;

    #[test]
    fn streams_and_brokers_have_mutants_of_their_own() {
        let stream = of_kind("stream", "keys: 2");
        let broker = of_kind("broker", "keys: 2");
        assert!(stream.mutations().contains(&"lost_entry"));
        let own = ["lost_message", "duplicated_message", "invented_message"];
        assert_eq!(broker.mutations(), [&own[..], &["double_vote", "changed_entry"]].concat());
    }

    #[test]
    fn weak_workloads_get_an_explanation() {
        let weakness = |workload: super::Workload| workload.weakness().unwrap_or_default();
        assert_eq!(weakness(workload("mix: { read: 1, write: 1 }")), "");
        assert_eq!(weakness(of_kind("queue", "keys: 2")), "");
        let mut impossible = of_kind("lock", "keys: 2");
        impossible.expect.notices.insert("lost_write".into(), Share(0.95));
        assert!(
            weakness(impossible).starts_with("the mutant `lost_write` applies to no operation")
        );
        assert!(weakness(workload("mix: { read: 1, write: 9 }")).starts_with("10 % of the"));
        assert!(weakness(workload("mix: { write: 1 }")).starts_with("0 % of the"));
        assert!(weakness(workload("mix: { read: 1 }")).starts_with("no operation changes state"));
    }
}
