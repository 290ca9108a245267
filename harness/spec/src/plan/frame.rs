//! Plans the operations before the first and after the last operation of the clients.

use crate::kind::{FinalStep, Operation};
use crate::workload::Workload;

/// Returns the operations that set up the initial state, before clients begin. They are not part of
/// the history.
pub fn preparations(workload: &Workload) -> Vec<Operation> {
    let work = &workload.workload;
    work.key_names()
        .iter()
        .filter_map(|key| work.kind.definition().preparation(work, key))
        .collect()
}

/// Returns the changes that one node gets before the final reads.
pub fn last_changes(workload: &Workload) -> Vec<Operation> {
    if workload.system.maelstrom.is_some() {
        workload.workload.kind.definition().last_changes("k0")
    } else {
        Vec::new()
    }
}

/// Returns the operations that run after the heal. They inspect every key, so that the permanent
/// loss of an acknowledged change becomes visible there at the latest.
pub fn final_steps(workload: &Workload) -> Vec<FinalStep> {
    final_steps_by_key(workload).into_iter().flatten().collect()
}

/// Returns the [`final_steps`] of each key.
pub fn final_steps_by_key(workload: &Workload) -> Vec<Vec<FinalStep>> {
    let work = &workload.workload;
    let clients = workload.clients.count as usize;
    let kind = work.kind.definition();
    work.key_names().iter().map(|key| kind.final_steps(work, key, clients)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kind::{Action, Consumer, ObjectKind};
    use crate::workload::examples::of_kind;

    #[test]
    fn final_steps_inspect_every_key_of_every_kind() {
        for kind in ObjectKind::BUILT_IN.iter().map(|kind| kind.name()) {
            let workload = of_kind(kind, "keys: 3");
            let steps = final_steps(&workload);
            for key in ["k0", "k1", "k2"] {
                let looks = |step: &FinalStep| match &step.operation.key {
                    Some(own) => own == key,
                    None => step.operation.value()[0][1] == *key,
                };
                assert!(steps.iter().any(looks), "{kind} {key}");
            }
            let is_emptied = ["queue", "broker"].contains(&kind);
            assert_eq!(steps.iter().any(|step| step.times > 1), is_emptied);
            let prepared = preparations(&workload).len();
            assert_eq!(prepared, if kind == "bank" { 3 } else { 0 });
        }
    }

    #[test]
    fn queues_of_a_broker_are_drained() {
        let steps = final_steps(&of_kind("broker", "keys: 2"));
        let keys: Vec<_> = steps.iter().map(|step| step.operation.key.as_deref()).collect();
        assert_eq!(keys, [Some("k0"), Some("k1")]);
        let take = Action::Receive(Consumer::Acknowledges);
        assert!(steps.iter().all(|step| step.drains() && step.operation.action == take));
    }

    #[test]
    fn every_client_releases_the_lock_before_it_is_acquired_again() {
        let steps = final_steps(&of_kind("lock", "keys: 1"));
        let f: Vec<_> = steps.iter().map(|step| step.operation.f()).collect();
        assert_eq!(f, [["release"; 10].as_slice(), &["acquire", "release"]].concat());
    }
}
