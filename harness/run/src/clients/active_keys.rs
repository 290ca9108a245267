//! Limits the writes of each key (`writes_per_key`). Plans name the first few keys, and each of
//! them stands for the key that has taken its place.

use std::collections::BTreeMap;
use std::sync::Mutex;

use faultline_spec::plan::{Action, Micro, Operation, Scan, SessionAction};
use faultline_spec::workload::Work;
use tokio::time::Instant;

/// The keys that are in use. None if keys take any number of writes.
pub(super) struct ActiveKeys(Option<Mutex<Rotation>>);

struct Rotation {
    writes_max: u32,
    /// By planned key: the key in its place, and the writes that this one has got.
    active: BTreeMap<String, (String, u32)>,
    unused: std::vec::IntoIter<String>,
    /// When a full key first had to stay because no unused one was left.
    ran_out: Option<Instant>,
}

impl ActiveKeys {
    pub(super) fn new(work: &Work) -> Self {
        Self(work.writes_per_key.map(|writes_max| {
            let mut unused = work.key_names().into_iter();
            let first = unused.by_ref().take(work.active_keys() as usize);
            let active = first.map(|key| (key.clone(), (key, 0))).collect();
            Mutex::new(Rotation { writes_max, active, unused, ran_out: None })
        }))
    }

    /// Gives a planned operation its keys.
    pub(super) fn assign(&self, mut operation: Operation) -> Operation {
        let Some(rotation) = &self.0 else { return operation };
        let mut rotation = rotation.lock().expect("no client panics");
        match (&mut operation.key, &mut operation.action) {
            (_, Action::Transaction(steps)) => {
                steps.iter_mut().for_each(|step| rotation.assign_step(step));
            }
            (_, Action::Session(action)) => {
                let are_writes = matches!(action, SessionAction::Transaction { .. });
                action.keys_mut().into_iter().for_each(|key| rotation.assign(key, are_writes));
            }
            (Some(key), action) => rotation.assign(key, matches!(action, Action::Send(_))),
            (None, _) => {}
        }
        operation
    }

    /// Returns when a key first got a write too many, because no other key was left.
    pub(super) fn ran_out(&self) -> Option<Instant> {
        self.0.as_ref()?.lock().expect("no client panics").ran_out
    }
}

impl Rotation {
    fn assign_step(&mut self, step: &mut Micro) {
        let is_write = !matches!(step, Micro::Read { .. } | Micro::Scan(_));
        let (Micro::Read { key }
        | Micro::Scan(Scan { key, .. })
        | Micro::Write { key, .. }
        | Micro::Append { key, .. }) = step;
        self.assign(key, is_write);
    }

    /// Replaces a planned key. A full key stays until the next write, so that its last one can be
    /// read. The last keys stay for ever: faults and the recovery must still meet writes.
    fn assign(&mut self, planned: &mut String, is_write: bool) {
        let (key, writes) = self.active.get_mut(planned).expect("plans name the first keys");
        if is_write && *writes >= self.writes_max {
            match self.unused.next() {
                Some(next) => {
                    *key = next;
                    *writes = 0;
                }
                None => {
                    self.ran_out.get_or_insert_with(Instant::now);
                }
            }
        }
        planned.clone_from(key);
        *writes = writes.saturating_add(is_write.into());
    }
}

#[cfg(test)]
mod tests {
    use faultline_spec::plan::OperationStream;
    use faultline_spec::workload::examples::of_kind;

    use super::*;

    #[test]
    fn keys_get_their_writes_and_no_more_until_none_is_left() {
        for kind in ["list-append", "rw-register", "stream"] {
            let workload = of_kind(kind, "keys: 9, writes_per_key: 5, active_keys: 2");
            let active = ActiveKeys::new(&workload.workload);
            let mut writes: BTreeMap<String, u32> = BTreeMap::new();
            for planned in OperationStream::new(&workload, 7, 0).take(500) {
                let Operation { key, action } = active.assign(planned);
                if active.ran_out().is_some() {
                    break;
                }
                let keys: Vec<_> = match action {
                    Action::Transaction(steps) => {
                        let steps = steps.iter().map(Micro::value).filter(|step| step[0] != "r");
                        steps.map(|step| step[1].as_str().unwrap().to_string()).collect()
                    }
                    Action::Send(_) => key.into_iter().collect(),
                    _ => vec![],
                };
                keys.into_iter().for_each(|key| *writes.entry(key).or_default() += 1);
                assert!(writes.values().filter(|count| **count < 5).count() <= 2, "{writes:?}");
            }
            assert!(active.ran_out().is_some() && writes.len() >= 8, "{kind}: {writes:?}");
            assert_eq!(writes.into_values().max(), Some(5), "{kind}");
        }
    }
}
