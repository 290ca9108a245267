//! `kind: pn-counter`

use checker::models::Model;

use super::counter::{Counter, add, read};
use super::{FinalStep, Generator, Kind, Operation, Profile, Work, once};
use crate::check::Check;

const AMOUNT_MAX: u64 = 5;

pub(super) struct PnCounter;

impl Kind for PnCounter {
    fn profile(&self) -> Profile {
        Profile {
            keys: &["zero", "grow_only"],
            is_eventual: true,
            ..Profile::new(Model::EventualCounter, &["read", "add"], &[Check::EventualCounter])
        }
    }

    fn generate(&self, generator: &mut Generator) -> Operation {
        let key = generator.key();
        if generator.f() == "read" { read(&key) } else { add(&key, amount(generator)) }
    }

    fn final_steps(&self, _: &Work, key: &str, _: usize) -> Vec<FinalStep> {
        once([read(key)])
    }

    fn examples(&self, key: &str) -> Vec<Operation> {
        Counter.examples(key)
    }

    /// A node that reads a counter from Maelstrom's `seq-kv` can be stale only by what came after
    /// its own last request, and without these that is nothing in every second run.
    fn last_changes(&self, key: &str) -> Vec<Operation> {
        vec![add(key, 1); 2]
    }
}

/// Chooses what is added to a counter, or subtracted from it.
fn amount(generator: &mut Generator) -> i64 {
    let Generator { work, random, extras, .. } = generator;
    let amount = 1 + random.below(AMOUNT_MAX) as i64;
    let is_negative = !work.grow_only && random.below(2) == 0;
    let is_zero = extras.writes_zero && extras.random.below(2 * AMOUNT_MAX) == 0;
    if is_zero {
        0
    } else if is_negative {
        -amount
    } else {
        amount
    }
}
