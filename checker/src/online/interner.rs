//! Interns values as numbers, and forgets those that are no longer used.

use std::collections::HashMap;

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
    values: HashMap<Symbol, Value>,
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
        self.values.insert(name, value.clone());
        name
    }

    /// Returns the value of a symbol that is in use.
    pub(super) fn value(&self, name: Symbol) -> Value {
        match name {
            Symbol::NIL => Value::Null,
            Symbol(number) if number < GIVEN => number.into(),
            name => self.values.get(&name).cloned().unwrap_or_default(),
        }
    }

    #[cfg(test)]
    pub(super) fn held(&self) -> usize {
        self.values.len()
    }

    /// Whether there are so many symbols that unused ones should be removed.
    pub(super) fn is_sweep_due(&self) -> bool {
        self.values.len() > self.sweep_at.max(KEPT_MIN)
    }

    /// Removes all symbols that are not in use.
    pub(super) fn sweep(&mut self, in_use: impl Iterator<Item = Symbol>) {
        let used = in_use.filter_map(|name| self.values.remove_entry(&name)).collect();
        self.values = used;
        self.by_value.retain(|_, name| self.values.contains_key(name));
        self.sweep_at = 2 * self.values.len();
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn symbols_resolve_to_their_values_and_unused_ones_are_removed() {
        let mut names = Interner::default();
        let all = [json!(null), json!(0), json!(-1), json!("x"), json!([1, 2]), json!(u64::MAX)];
        let ids: Vec<_> = all.iter().map(|value| names.of(value)).collect();
        for (value, id) in all.iter().zip(&ids) {
            assert_eq!((names.value(*id), names.of(value)), (value.clone(), *id));
        }
        for number in 0..KEPT_MIN {
            names.of(&format!("text {number}").into());
        }
        assert!(names.is_sweep_due());
        names.sweep([ids[3], ids[1], ids[3]].into_iter());
        assert_eq!((names.values.len(), names.by_value.len()), (1, 1));
        assert_eq!(names.of(&all[3]), ids[3]);
        assert_ne!(names.of(&all[2]), ids[2], "a forgotten value gets a name that nobody had");
    }
}
