//! Splits a map into parts that no transaction joins. Linearizability is local (Herlihy and Wing
//! 1990), so each part is checked alone: it has fewer states, and fewer operations overlap on it.

use checker_base::history::Object;
use checker_base::history::{History, Operation, ValueId};
use checker_base::models::Model;
use rayon::prelude::*;
use rustc_hash::FxHashMap;

use super::budget::Exhausted;
use super::decision::Decision;

/// Checks each part of an object, and merges the decisions.
pub(super) fn check_parts<R: Send>(
    history: &History,
    model: Model,
    object: &Object<'_>,
    evaluate: impl Fn(&Object<'_>) -> Result<Decision<R>, Exhausted> + Sync,
) -> Result<Decision<R>, Exhausted> {
    let Some(parts) = split(history, model, object) else { return evaluate(object) };
    let decide = |places: &Vec<u32>| evaluate(&object.part(places));
    let decisions: Vec<_> = parts.par_iter().map(decide).collect();

    // A violation in any part decides, even if an earlier part is unknown.
    let mut orders = Vec::with_capacity(parts.len());
    let mut unknown = None;
    for decision in decisions {
        match decision {
            Ok(Decision::Valid { order }) => orders.push(order),
            Ok(Decision::Invalid(refutation)) => return Ok(Decision::Invalid(refutation)),
            other => unknown = unknown.or(Some(other)),
        }
    }
    if let Some(unknown) = unknown {
        return unknown;
    }
    let orders: Option<Vec<_>> = orders.into_iter().collect();
    Ok(Decision::Valid { order: orders.map(|orders| merged(history, &orders)) })
}

/// Returns the places of the operations on each part of an object, if it has several.
pub(super) fn split(history: &History, model: Model, object: &Object<'_>) -> Option<Vec<Vec<u32>>> {
    if model != Model::MultiRegister {
        return None;
    }

    // Join the keys that occur in the same transaction.
    let mut joined = JoinedKeys::default();
    for (place, operation) in object.iter() {
        // What an object began with was there before everything else, so it joins nothing.
        let is_initial = history.view(place as usize).is_initial();
        let mut first = None;
        for key in keys(history, operation)? {
            let root = joined.root(key?);
            match first {
                Some(first) if !is_initial => joined.parents[root] = first,
                _ => first = Some(root),
            }
        }
    }

    // Each set of joined keys becomes a part. Only the initial state can belong to several.
    let mut numbers = FxHashMap::default();
    let mut parts: Vec<Vec<u32>> = vec![Vec::new()];
    for (place, operation) in object.iter() {
        let own = keys(history, operation)?.flatten().map(|key| {
            let next = numbers.len();
            *numbers.entry(joined.root(key)).or_insert(next)
        });
        let mut own: Vec<usize> = own.collect();
        own.sort_unstable();
        own.dedup();
        parts.resize(parts.len().max(numbers.len()), Vec::new());
        // A transaction without steps fits anywhere.
        for part in if own.is_empty() { vec![0] } else { own } {
            parts[part].push(place);
        }
    }
    if parts.len() > 1 { Some(parts) } else { None }
}

/// Returns the keys of the steps of a transaction. None stands for one that is a list or a map, so
/// that equal keys may have different ids. Nothing if the value is no list of steps.
fn keys<'a>(
    history: &'a History,
    operation: &Operation,
) -> Option<impl Iterator<Item = Option<ValueId>> + use<'a>> {
    let values = history.values();
    let steps = match operation.value {
        ValueId::NIL => &[],
        value => values.list(value)?,
    };
    Some(steps.iter().map(move |step| {
        let key = *values.list(*step)?.get(1)?;
        key.is_scalar().then_some(key)
    }))
}

/// The keys that transactions join, as a forest of disjoint sets.
#[derive(Default)]
struct JoinedKeys {
    numbers: FxHashMap<ValueId, usize>,
    parents: Vec<usize>,
}

impl JoinedKeys {
    /// Returns the number that stands for all keys that are joined with this one.
    fn root(&mut self, key: ValueId) -> usize {
        let next = self.parents.len();
        let mut number = *self.numbers.entry(key).or_insert(next);
        if number == next {
            self.parents.push(next);
        }
        while self.parents[number] != number {
            self.parents[number] = self.parents[self.parents[number]];
            number = self.parents[number];
        }
        number
    }
}

/// Merges linearizations of the parts into one. Each operation takes effect at the latest
/// invocation up to it in its own order, which is before its completion.
fn merged(history: &History, orders: &[Vec<u32>]) -> Vec<u32> {
    let points = orders.iter().flat_map(|order| {
        order.iter().scan(0, |latest, place| {
            *latest = history.operations()[*place as usize].invoked.max(*latest);
            Some((*latest, *place))
        })
    });
    let mut points: Vec<_> = points.collect();
    points.sort_by_key(|(point, _)| *point);
    let mut order: Vec<_> = points.into_iter().map(|(_, place)| place).collect();
    order.dedup(); // What the map began with is in every part.
    order
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::history;
    use checker_base::history::Objects;
    use checker_base::models::InitialValues;
    use checker_base::verdict::Verdict;
    use checker_verifier::verify_all;

    use super::super::{Limits, check_with_proofs};
    use super::*;

    fn recorded(lines: &[String]) -> History {
        let events: Vec<_> = (0..).zip(lines).map(|(time, line)| (time, line.as_str())).collect();
        history(&events)
    }

    #[test]
    fn keys_are_apart_unless_a_transaction_or_several_join_them() {
        let parts = |joining: &str| {
            let steps = [r#"["w","x",1]"#, r#"["w","y",1]"#, r#"["r","z",1]"#, joining];
            let line = |(process, steps)| format!("{process} invoke txn [{steps}]");
            let mut history = recorded(&(0..).zip(steps).map(line).collect::<Vec<_>>());
            let mut initial = InitialValues::default();
            ["x=1", "y=1", "z=1"].iter().for_each(|state| initial.add(state).unwrap());
            initial.begin(&mut history, Model::MultiRegister).unwrap();
            let objects = Objects::of(&history);
            split(&history, Model::MultiRegister, &objects.get(0)).unwrap_or_default()
        };
        assert_eq!(parts(""), [vec![0, 1, 4], vec![0, 2], vec![0, 3]]);
        assert_eq!(parts(r#"["r","z",1],["r","x",1]"#), [vec![0, 1, 3, 4], vec![0, 2]]);
        assert_eq!(parts(r#"["r","y",1],["r","x",1],["w","z",1]"#), Vec::<Vec<u32>>::new());
    }

    #[test]
    fn order_of_writes_on_many_keys_may_be_open_for_long() {
        let mut lines = Vec::new();
        let mut reads = Vec::new();
        for key in 0..40 {
            let [one, two] = [1, 2].map(|value| format!("txn [[\"w\",{key},{value}]]"));
            lines.extend([format!("0 invoke {one}"), format!("1 invoke {two}")]);
            lines.extend([format!("0 ok {one}"), format!("1 ok {two}")]);
            let read = format!("txn [[\"r\",{key},{}]]", 1 + key * key % 7 % 2);
            reads.extend([format!("0 invoke {read}"), format!("0 ok {read}")]);
        }
        let history = recorded(&[lines, reads].concat());
        let limits = Limits::default().with_memory_bytes(64 << 20);
        let (report, proofs) = check_with_proofs(&history, Model::MultiRegister, &limits);
        assert_eq!(report.verdict, Verdict::Valid, "{}", report.detail);
        verify_all(&history, Model::MultiRegister, "strict-serializable", &proofs).unwrap();
    }
}
