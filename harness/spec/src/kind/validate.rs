//! Validates the keys of the section `workload`.

use std::ops::RangeInclusive;

use serde_json::Value;

use super::work::unknown;
use super::{Initial, Work};
use crate::yaml::Segment;

const KEYS_MAX: u32 = 100_000;

/// Errors, each with its path in the section.
#[derive(Default)]
pub(crate) struct Problems(Vec<(Vec<Segment>, String)>);

impl Problems {
    /// Records an error at `path` unless the condition holds.
    pub(super) fn require(&mut self, holds: bool, path: &[&str], message: impl Into<String>) {
        if !holds {
            self.0.push((path.iter().map(|key| Segment::from(*key)).collect(), message.into()));
        }
    }

    /// Records an error if `key` has a value outside the range.
    pub(super) fn within(&mut self, key: &str, value: Option<u32>, range: RangeInclusive<u32>) {
        let message = format!("must be from {} to {}", range.start(), range.end());
        self.require(value.is_none_or(|value| range.contains(&value)), &[key], message);
    }

    /// Validates the keys that retire full objects.
    pub(super) fn key_rotation(&mut self, work: &Work) {
        let is_used = work.active_keys.is_none() || work.writes_per_key.is_some();
        self.require(is_used, &["active_keys"], "`active_keys` needs `writes_per_key`");
        self.within("writes_per_key", work.writes_per_key, 1..=u32::MAX);
        self.within("active_keys", work.active_keys, 1..=KEYS_MAX);
    }
}

impl Work {
    /// Returns the errors of the section, except those of `mix`, each with its path in the section.
    pub fn problems(&self) -> Vec<(Vec<Segment>, String)> {
        let mut problems = Problems::default();
        let message =
            "no object is specified: set `kind: register` or another kind, or `object: FILE`";
        problems.require(self.kind != unknown(), &[], message);
        problems.require(self.keys > 0, &["keys"], "at least one key is needed");
        problems.require(self.keys <= KEYS_MAX, &["keys"], format!("at most {KEYS_MAX} keys"));
        self.validate_initial(&mut problems);
        for key in self.specific_keys() {
            let applies = self.kind.profile().keys.contains(&key);
            problems.require(applies, &[key], self.does_not_apply(key));
        }
        self.kind.definition().validate(self, &mut problems);
        problems.0
    }

    /// Says what happens before clients begin, for messages. None if nothing does.
    pub fn setup(&self) -> Option<&'static str> {
        let profile = self.kind.profile();
        match profile.initial {
            Initial::Number(..) | Initial::List(..) if self.initial.is_some() => {
                Some("initial values are written")
            }
            _ => profile.setup,
        }
    }

    /// Returns the given keys that only some kinds have.
    fn specific_keys(&self) -> impl Iterator<Item = &'static str> {
        // The pattern has no `..`, so that a new key does not compile until it is listed.
        macro_rules! given {
            ($($option:ident),*; $($flag:ident),*) => {{
                let Self {
                    kind: _, object: _, custom: _, keys: _, mix: _, initial: _, suite: _,
                    $($option,)* $($flag,)*
                } = self;
                [$((stringify!($option), $option.is_some()),)* $((stringify!($flag), *$flag),)*]
            }};
        }
        let keys = given! {
            template, first, drivers, eventually, on, directory, environment, await_setup,
            drivers_may_fail, info_exits, info_output, ok_output, require, test, prepare_for,
            zero, elements, txn_length, writes_per_key, active_keys, accounts, balance, consistency,
            delivery, ttl, drift, linearizable, in_flight, aborts;
            eventual, grow_only, commits, compacted, negative_balances
        };
        keys.into_iter().filter_map(|(key, is_given)| is_given.then_some(key))
    }

    fn does_not_apply(&self, key: &str) -> String {
        format!("`{key}` does not apply to `kind: {}`", self.kind.name())
    }

    fn validate_initial(&self, problems: &mut Problems) {
        let Some(initial) = &self.initial else { return };
        let path = ["initial"];
        let (fits, needed): (fn(&Value) -> bool, _) = match self.kind.profile().initial {
            Initial::Number(..) => (Value::is_i64, "a whole number"),
            Initial::List(..) => (is_list_of_distinct_integers, "a list of distinct whole numbers"),
            Initial::Elsewhere(advice) => return problems.require(false, &path, advice),
            Initial::Empty => {
                return problems.require(false, &path, self.does_not_apply(path[0]));
            }
        };
        let message = format!("the initial value of a {} must be {needed}", self.kind.name());

        // `initial` is one value for all objects, or a map of values by key.
        let Some(keys) = initial.as_object() else {
            return problems.require(fits(initial), &path, message);
        };
        let known = self.key_names();
        let last = self.keys.saturating_sub(1);
        for (key, value) in keys {
            let unknown = format!("there is no object `{key}`: they are k0 to k{last}");
            problems.require(known.contains(key), &["initial", key], unknown);
            problems.require(fits(value), &["initial", key], &message);
        }
    }
}

fn is_list_of_distinct_integers(value: &Value) -> bool {
    let Some(elements) = value.as_array() else { return false };
    let mut numbers: Vec<_> = elements.iter().filter_map(Value::as_i64).collect();
    numbers.sort_unstable();
    numbers.len() == elements.len() && numbers.windows(2).all(|two| two[0] != two[1])
}
