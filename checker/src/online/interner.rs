//! Interns values as numbers, and forgets those that are no longer used.

use std::collections::{HashMap, HashSet};

use serde_json::Value;

/// The number of a value. Small unsigned integers are their own number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct Symbol(u64);

/// The first symbol that is assigned from a table. Smaller integers are their own symbols.
const GIVEN: u64 = 1 << 63;

impl Symbol {
    /// `null`: the initial value of every register.
    pub(super) const NIL: Self = Self(u64::MAX);
}

/// The values with assigned numbers.
#[derive(Debug, Default)]
pub(super) struct Interner {
    by_value: HashMap<Value, Symbol>,
    /// How many symbols have been assigned. None is ever reused.
    given: u64,
    /// Unused symbols are removed when there are this many.
    sweep_at: usize,
}

/// Fewer symbols are never removed.
const KEPT_MIN: usize = 4_096;

impl Interner {
    /// Returns the symbol of a value, and creates it if necessary.
    pub(super) fn of(&mut self, value: &Value) -> Symbol {
        match value {
            Value::Null => return Symbol::NIL,
            Value::Number(number) => {
                if let Some(number) = number.as_u64().filter(|number| *number < GIVEN) {
                    return Symbol(number);
                }
            }
            _ => {}
        }
        if let Some(name) = self.by_value.get(value) {
            return *name;
        }
        let name = Symbol(GIVEN + self.given);
        self.given += 1;
        self.by_value.insert(value.clone(), name);
        name
    }

    #[cfg(test)]
    pub(super) fn held(&self) -> usize {
        self.by_value.len()
    }

    /// Whether there are so many symbols that unused ones should be removed.
    pub(super) fn is_sweep_due(&self) -> bool {
        self.by_value.len() > self.sweep_at.max(KEPT_MIN)
    }

    /// Removes all symbols that are not in use.
    pub(super) fn sweep(&mut self, in_use: impl Iterator<Item = Symbol>) {
        let in_use: HashSet<_> = in_use.collect();
        self.by_value.retain(|_, name| in_use.contains(name));
        self.sweep_at = 2 * self.by_value.len();
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_value_has_its_own_symbol_and_unused_ones_are_removed() {
        let mut names = Interner::default();
        let all = [json!(null), json!(0), json!(-1), json!("x"), json!([1, 2]), json!(u64::MAX)];
        let ids: Vec<_> = all.iter().map(|value| names.of(value)).collect();
        assert_eq!(Vec::from_iter(all.iter().map(|value| names.of(value))), ids);
        assert_eq!(HashSet::<&Symbol>::from_iter(&ids).len(), all.len());
        for number in 0..KEPT_MIN {
            names.of(&format!("text {number}").into());
        }
        assert!(names.is_sweep_due());
        names.sweep([ids[3], ids[1], ids[3]].into_iter());
        assert_eq!(names.held(), 1);
        assert_eq!(names.of(&all[3]), ids[3]);
        assert_ne!(names.of(&all[2]), ids[2], "a forgotten value gets a name that nobody had");
    }
}
