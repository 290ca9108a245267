//! `kind: lock`. It has no mix, because a client acquires and releases in turn.

use checker::models::Model;

use super::{Action, FinalStep, Generator, Kind, Operation, Profile, Work, on, once};
use crate::check::Check;

pub(super) struct Lock;

impl Kind for Lock {
    fn profile(&self) -> Profile {
        Profile {
            is_connection_bound: true,
            ..Profile::new(Model::Lock, &[], &[Check::Linearizable])
        }
    }

    /// Whether the acquire succeeded is not known here. If it did not, the release is refused.
    fn generate(&self, generator: &mut Generator) -> Operation {
        let key = generator.key();
        let owner = owner(generator.client);
        if generator.held.remove(&key) {
            return Operation::on(key, Action::Release(owner));
        }
        generator.held.insert(key.clone());
        Operation::on(key, Action::Acquire(owner))
    }

    /// Releases the lock for every client that may hold it. After that, it can be acquired once
    /// more, with a greater fencing token.
    fn final_steps(&self, _: &Work, key: &str, clients: usize) -> Vec<FinalStep> {
        let everybody = (0..clients).map(|client| Action::Release(owner(client)));
        once(on(key, everybody.chain([Action::Acquire(owner(0)), Action::Release(owner(0))])))
    }

    fn examples(&self, key: &str) -> Vec<Operation> {
        on(key, [Action::Acquire(owner(0)), Action::Release(owner(0))])
    }

    fn functions(&self, _: &Work) -> Vec<(&'static str, u32)> {
        vec![("acquire", 1), ("release", 1)]
    }
}

/// Returns the name under which a client acquires locks. It stays the same after an operation of
/// unknown outcome, so that the client can release a lock which that operation may have acquired.
fn owner(client: usize) -> String {
    format!("c{client}")
}
