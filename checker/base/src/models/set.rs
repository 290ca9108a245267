//! The specification of a set: `add` and `remove` of an element, which may report whether they
//! changed anything, `contains`, and `read` of all elements.

use std::collections::HashSet;
use std::sync::Arc;

use rustc_hash::FxBuildHasher;

use super::specification::{Recorded, SequentialSpecification, Unreadable, listed};
use crate::history::{ValueId, Values};

/// See [`super::Model::Set`].
pub struct Set {
    /// Whether nothing is ever removed, and no add reports whether the element was new.
    only_grows: bool,
    /// The elements that were found in the set.
    seen: HashSet<ValueId, FxBuildHasher>,
    /// The elements that were found missing. Those that a read of the whole set lacks are missing
    /// too.
    missed: HashSet<ValueId, FxBuildHasher>,
    /// Whether some operation reads the whole set.
    is_read: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Operation {
    /// Adds an element. If the result is known, it says whether the element was new.
    Add(ValueId, Option<bool>),
    /// Removes an element. If the result is known, it says whether the element was there.
    Remove(ValueId, Option<bool>),
    Contains(ValueId, bool),
    /// Reads all elements, sorted.
    Read(Arc<[ValueId]>),
}

use Operation::{Add, Contains, Read, Remove};

impl SequentialSpecification for Set {
    /// The elements, sorted.
    type State = Vec<ValueId>;
    type Operation = Operation;

    fn read(recorded: &mut Recorded<'_>) -> Result<Option<Operation>, Unreadable> {
        let value = recorded.value();
        let reported = recorded.truth();
        let (element, result) = match reported {
            Some((element, result)) if recorded.is_certain => (element, Some(result)),
            Some((element, _)) => (element, None),
            None => (value, None),
        };
        Ok(match recorded.function {
            "add" => Some(Add(element, result)),
            "remove" => Some(Remove(element, result)),
            "contains" if recorded.is_certain => {
                let (element, result) =
                    reported.ok_or(Unreadable("needs an element and a boolean"))?;
                Some(Contains(element, result))
            }
            "read" if recorded.is_certain => {
                let mut elements = recorded.list()?;
                elements.sort_unstable();
                Some(Read(elements.into()))
            }
            _ => None,
        })
    }

    fn new(certain: &[&Operation], possible: &[&Operation]) -> Self {
        let removes_or_reports_new =
            |operation: &&Operation| matches!(operation, Remove(..) | Add(_, Some(true)));
        let mut set = Self {
            only_grows: !certain.iter().chain(possible).any(removes_or_reports_new),
            seen: HashSet::default(),
            missed: HashSet::default(),
            is_read: false,
        };
        for operation in certain {
            match operation {
                Add(x, Some(false)) | Remove(x, Some(true)) | Contains(x, true) => {
                    set.seen.insert(*x);
                }
                Add(x, Some(true)) | Remove(x, Some(false)) | Contains(x, false) => {
                    set.missed.insert(*x);
                }
                Read(elements) => {
                    set.seen.extend(elements.iter());
                    set.is_read = true;
                }
                Add(_, None) | Remove(_, None) => {}
            }
        }
        set
    }

    fn initial(&self) -> Vec<ValueId> {
        Vec::new()
    }

    #[inline]
    fn step(&self, set: &Vec<ValueId>, operation: &Operation) -> Option<Vec<ValueId>> {
        let holds = |element: &ValueId| set.binary_search(element).is_ok();
        let legal = match operation {
            Add(element, Some(was_new)) => holds(element) != *was_new,
            Remove(element, Some(was_present)) => holds(element) == *was_present,
            Contains(element, is_in) => holds(element) == *is_in,
            Read(elements) => set[..] == elements[..],
            Add(_, None) | Remove(_, None) => true,
        };
        if !legal {
            return None;
        }

        let mut set = set.clone();
        match operation {
            Add(element, _) => {
                if let Err(place) = set.binary_search(element) {
                    set.insert(place, *element);
                }
            }
            Remove(element, _) => set.retain(|other| other != element),
            Contains(..) | Read(_) => {}
        }
        Some(set)
    }

    fn describe(&self, set: &Vec<ValueId>, values: &Values) -> String {
        format!("{{{}}}", listed(values, set.iter().copied()))
    }

    #[inline]
    fn is_observer(operation: &Operation) -> bool {
        matches!(operation, Add(_, Some(false)) | Remove(_, Some(false)) | Contains(..) | Read(_))
    }

    #[inline]
    fn hides(later: &Operation, earlier: &Operation) -> bool {
        match (later, earlier) {
            (Add(later, None) | Remove(later, None), Add(x, None) | Remove(x, None)) => later == x,
            _ => false,
        }
    }

    /// The order of adds matters only to an observer between them.
    #[inline]
    fn is_useful(&self, to: &Vec<ValueId>, waiting: &Operation, _completes: bool) -> bool {
        if !self.only_grows {
            return true;
        }
        match waiting {
            Read(elements) => to.iter().all(|x| elements.binary_search(x).is_ok()),
            other => Self::is_observer(other) && self.step(to, other).is_some(),
        }
    }

    #[inline]
    fn is_observable(&self, operation: &Operation) -> bool {
        match operation {
            Add(element, _) => self.seen.contains(element),
            Remove(element, _) => self.is_read || self.missed.contains(element),
            Contains(..) | Read(_) => true,
        }
    }

    #[inline]
    fn bytes(set: &Vec<ValueId>) -> usize {
        size_of::<Vec<ValueId>>() + size_of::<ValueId>() * set.capacity()
    }
}
