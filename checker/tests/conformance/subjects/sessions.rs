//! What clients of replicas that lag may see: session guarantees, and long forks.

mod guarantees;
mod long_fork;

use checker::Model;
use serde_json::{Value, json};

use self::guarantees::{Object, Replicas};
use crate::subject::Subject;

pub(crate) fn subjects() -> Vec<Box<dyn Subject>> {
    let mut subjects: Vec<Box<dyn Subject>> = vec![Box::new(long_fork::Snapshots)];
    for model in [Model::MonotonicReads, Model::SessionGuarantees] {
        for object in [Object::Register, Object::List] {
            subjects.push(Box::new(Replicas { model, object }));
        }
    }
    subjects
}

/// Returns different values, beginning with those that are easily taken for nothing.
fn value(number: usize) -> Value {
    [json!(0), json!(false), json!("")].get(number).cloned().unwrap_or_else(|| json!(number))
}

/// Whether any order of some items has a property. They are in their old order afterwards.
fn any_order<T>(items: &mut [T], placed: usize, fits: &impl Fn(&[T]) -> bool) -> bool {
    if placed == items.len() {
        return fits(items);
    }
    (placed..items.len()).any(|next| {
        items.swap(placed, next);
        let is_found = any_order(items, placed + 1, fits);
        items.swap(placed, next);
        is_found
    })
}
