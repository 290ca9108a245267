//! Completes a stored schedule, whichever release has recorded it.

use std::collections::BTreeMap;

use super::schedule::{RuleOccurrence, Schedule};
use super::swarm::derive_schedule;
use crate::workload::Workload;

impl Schedule {
    /// Gives each fault its rule, which aaf388e did not record. The seed plans the same faults
    /// again, under the same names. Without their rules, a replay could not show that each fired.
    pub fn upgrade(&mut self, workload: &Workload, seed: u64) {
        if self.faults().all(|fault| fault.rule != RuleOccurrence::default()) {
            return;
        }
        let (planned, _) = derive_schedule(workload, seed);
        let rules = BTreeMap::from_iter(planned.faults().map(|fault| (&fault.id, fault.rule)));
        for occurrence in &mut self.occurrences {
            for fault in occurrence.rounds.iter_mut().flatten().flat_map(|step| &mut step.faults) {
                if let Some(rule) = rules.get(&fault.id) {
                    fault.rule = *rule;
                    occurrence.rule = rule.rule;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::examples::with_faults;

    #[test]
    fn fault_that_was_stored_without_its_rule_gets_it() {
        let workload = with_faults(
            "\n  - { at: 4s, for: 1s, all_of: [kill: { node: n1 }] }\
             \n  - { at: 1s, for: 1s, all_of: [pause: { node: n2 }] }",
        );
        let line = r#"{"stage":"began","id":"f1","moment":{"at":1,"operations":0,"leaders":0},
            "step":[0,0],"fault":{"pause":{"node":"n2"}},"seed":1,"action":"pause n2"}"#;
        let mut schedule = Schedule::again(&line.replace('\n', "")).unwrap();
        schedule.upgrade(&workload, 7);
        let fault = schedule.faults().next().unwrap();
        assert_eq!(fault.rule, RuleOccurrence { rule: 2, occurrence: 1 });
        assert_eq!(schedule.occurrences[0].rule, 2);
    }
}
