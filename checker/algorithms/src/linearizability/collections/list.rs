//! Checks collections that only grow and are read as a whole: lists with `append`, and sets with
//! `add`.
//!
//! Each read must be a prefix of the longest one; for a set, a subset of the next larger one. So
//! each element has a *level*, which is the size of the smallest read that contains it. Sorting by
//! level, with adds before reads, explains every result. Within a level only real time matters, and
//! elements that no read contains come last. So it is enough to check this one order.

use checker_base::history::Object;
use checker_base::history::{History, NEVER, Operation, Outcome, ValueId};

use super::elements::{NONE, Numbers};
use super::explain::{Argument, Contradiction, Decided, describe_at, describe_element};

/// Checks a list. Returns nothing if an element was appended twice.
pub(in crate::linearizability) fn list(
    history: &History,
    object: &Object<'_>,
    with_order: bool,
) -> Option<Decided> {
    evaluate(Growing::of(history, object, "append", true)?, with_order)
}

/// Checks a set without removes that is read as a whole. Returns nothing if an element was added
/// twice.
pub(super) fn growing_set(
    history: &History,
    object: &Object<'_>,
    with_order: bool,
) -> Option<Decided> {
    evaluate(Growing::of(history, object, "add", false)?, with_order)
}

fn evaluate(mut collection: Growing<'_>, with_order: bool) -> Option<Decided> {
    let leveled =
        if collection.is_list { collection.level_list() } else { collection.level_set()? };
    let decided = leveled.and_then(|()| collection.order());
    Some(match decided {
        Ok(order) => Ok(with_order.then_some(order)),
        Err(conflict) => Err(collection.contradiction(conflict)),
    })
}

/// An add of an element.
#[derive(Clone, Copy, Debug)]
struct Add {
    place: u32,
    from: u32,
    by: u32,
    /// The size of the smallest read that contains the element; [`NEVER`] if none does.
    level: u32,
}

/// A read of the whole collection.
#[derive(Clone, Copy, Debug)]
struct Read<'a> {
    place: u32,
    from: u32,
    by: u32,
    elements: &'a [ValueId],
}

/// The sort key of an operation. The fields are compared in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Placement {
    /// The level of an add, or the size of a read.
    level: u32,
    is_read: bool,
    from: u32,
    by: u32,
    place: u32,
}

/// The reason why the collection is not linearizable.
struct Conflict {
    kind: &'static str,
    culprit: u32,
    others: Vec<u32>,
    /// The places of the reads that prove it.
    reads: Vec<u32>,
    why: String,
}

/// The operations of a collection that only grows.
struct Growing<'a> {
    history: &'a History,
    object: Object<'a>,
    adds: Vec<Add>,
    /// The index in `adds` of each element.
    numbers: Numbers,
    /// The reads, sorted by size.
    reads: Vec<Read<'a>>,
    /// Whether the order of the elements matters.
    is_list: bool,
}

impl<'a> Growing<'a> {
    fn of(history: &'a History, object: &Object<'a>, add: &str, is_list: bool) -> Option<Self> {
        let add = history.function(add);
        let read = history.function("read");
        let numbers = Numbers::new(object.len());
        let mut collection = Self {
            history,
            object: *object,
            adds: Vec::new(),
            numbers,
            reads: Vec::new(),
            is_list,
        };
        for (place, operation) in object.iter() {
            let Operation { invoked: from, completed: by, outcome, value, .. } = *operation;
            let is_read = Some(operation.function) == read;
            if !is_read && Some(operation.function) != add {
                return None;
            }
            let is_read_without_result = is_read && outcome != Outcome::Ok;
            if outcome == Outcome::Fail || is_read_without_result {
                continue;
            }
            if is_read {
                let elements =
                    if value == ValueId::NIL { &[][..] } else { history.values().list(value)? };
                if !elements.iter().all(|element| element.is_scalar()) {
                    return None;
                }
                collection.reads.push(Read { place, from, by, elements });
                continue;
            }
            let number = collection.adds.len() as u32;
            if !value.is_scalar() || !collection.numbers.set_new(value, number) {
                return None;
            }
            collection.adds.push(Add { place, from, by, level: NEVER });
        }
        collection.reads.sort_by_key(|read| read.elements.len());
        Some(collection)
    }

    /// Sets the level of each element of a list, which is its position in the longest read. Fails
    /// if another read is not a prefix of that.
    fn level_list(&mut self) -> Result<(), Conflict> {
        let Some(longest) = self.reads.last().copied() else {
            return Ok(());
        };
        for (element, level) in longest.elements.iter().zip(1..) {
            match self.adds.get_mut(self.numbers.of(*element) as usize) {
                None => return Err(self.never_added(longest, *element)),
                Some(add) if add.level != NEVER => return Err(self.twice(longest, *element)),
                Some(add) => add.level = level,
            }
        }
        for read in &self.reads {
            let mut pairs = read.elements.iter().zip(longest.elements);
            let Some((element, other)) = pairs.find(|(element, other)| element != other) else {
                continue;
            };
            return Err(match self.numbers.of(*element) {
                NONE => self.never_added(*read, *element),
                _ => self.not_a_chain(*read, longest, *element, *other),
            });
        }
        Ok(())
    }

    /// Sets the level of each element of a set. Fails if a read is not a superset of the one
    /// before. Returns nothing if a read contains an element twice.
    fn level_set(&mut self) -> Option<Result<(), Conflict>> {
        // For each element, the index of the last read that contained it.
        let mut last_read = vec![NONE; self.adds.len()];
        let mut before: &[ValueId] = &[];
        for number in 0..self.reads.len() {
            let read = self.reads[number];
            let size = read.elements.len() as u32;
            let mut known = 0;
            for element in read.elements {
                let add = self.numbers.of(*element);
                let Some(last) = last_read.get_mut(add as usize) else {
                    return Some(Err(self.never_added(read, *element)));
                };
                if std::mem::replace(last, number as u32) == number as u32 {
                    return None;
                }
                let level = &mut self.adds[add as usize].level;
                known += usize::from(*level != NEVER);
                *level = size.min(*level);
            }

            // Exactly the elements of the previous read had a level, so this read lacks one.
            if known < before.len() {
                let previous = self.reads[number - 1];
                let missing = before.iter().find(|element| !read.elements.contains(element));
                let missing = missing.copied().unwrap_or_default();
                let extra = read.elements.iter().find(|element| !before.contains(element));
                let extra = extra.copied().unwrap_or_default();
                return Some(Err(self.not_a_chain(read, previous, extra, missing)));
            }
            before = read.elements;
        }
        Some(Ok(()))
    }

    /// Returns the order of all operations, if it respects real time.
    fn order(&self) -> Result<Vec<u32>, Conflict> {
        // An add with unknown outcome that no read contains need not have happened.
        let adds = self.adds.iter().filter(|add| add.level != NEVER || add.by != NEVER);
        let adds = adds.map(|&Add { place, from, by, level }| Placement {
            level,
            is_read: false,
            from,
            by,
            place,
        });
        let reads = self.reads.iter().map(|&Read { place, from, by, elements }| Placement {
            level: elements.len() as u32,
            is_read: true,
            from,
            by,
            place,
        });
        let mut placements: Vec<Placement> = adds.chain(reads).collect();
        placements.sort_unstable();

        // No operation may have completed before an earlier one in the order began. It is enough to
        // compare with the one that began last.
        let mut latest: Option<Placement> = None;
        for placement in &placements {
            if let Some(other) = latest
                && placement.by < other.from
            {
                return Err(self.too_late(other, *placement));
            }
            if latest.is_none_or(|other| placement.from > other.from) {
                latest = Some(*placement);
            }
        }
        Ok(placements.into_iter().map(|placement| placement.place).collect())
    }
}

/// Explanations.
impl<'a> Growing<'a> {
    fn describe(&self, element: ValueId) -> String {
        describe_element(self.history, element)
    }

    fn never_added(&self, read: Read<'_>, element: ValueId) -> Conflict {
        let added = |(_, operation): &(u32, &Operation)| {
            operation.outcome == Outcome::Fail && operation.value == element
        };
        let aborted: Vec<_> = self.object.iter().filter(added).map(|(place, _)| place).collect();
        let words = self.describe(element);
        let (kind, why) = match aborted.first() {
            None => ("element never added", format!("No operation added {words}.")),
            Some(add) => {
                let add = describe_at(self.history, *add);
                ("aborted read", format!("Only {add} added {words}, and that operation failed."))
            }
        };
        Conflict { kind, culprit: read.place, others: aborted, reads: vec![read.place], why }
    }

    fn twice(&self, read: Read<'_>, element: ValueId) -> Conflict {
        let why = format!("{} was added once, but read twice.", self.describe(element));
        let kind = "duplicate element";
        Conflict { kind, culprit: read.place, others: vec![], reads: vec![read.place], why }
    }

    fn not_a_chain(&self, a: Read<'_>, b: Read<'_>, in_a: ValueId, in_b: ValueId) -> Conflict {
        let in_a = self.describe(in_a);
        let in_b = self.describe(in_b);
        let why = if self.is_list {
            format!(
                "One read has {in_a} where the other has {in_b}, so neither is a prefix of the other."
            )
        } else {
            format!("One read has {in_a} but not {in_b}, the other has {in_b} but not {in_a}.")
        };
        let (culprit, other) = if a.by > b.by { (a, b) } else { (b, a) };
        let reads = vec![a.place, b.place];
        Conflict {
            kind: "incompatible order",
            culprit: culprit.place,
            others: vec![other.place],
            reads,
            why,
        }
    }

    /// Explains a conflict with real time: `first` precedes `second` in the order, but `second` had
    /// completed before `first` began.
    fn too_late(&self, first: Placement, second: Placement) -> Conflict {
        let mut reads = Vec::new();
        if first.is_read {
            reads.push(first.place);
        } else {
            let smallest =
                self.reads.partition_point(|read| (read.elements.len() as u32) < first.level);
            if let Some(read) = self.reads.get(smallest) {
                reads.push(read.place);
            }
        }
        if second.is_read {
            reads.push(second.place);
        }

        let (kind, because) = match (first.is_read, second.is_read) {
            (false, false) => ("incompatible order", "but was read as the first of the two"),
            (false, true) => ("read from the future", "but had returned its element"),
            (true, false) => ("stale read", "but its element is missing"),
            (true, true) => ("stale read", "but returned more"),
        };
        let earlier = describe_at(self.history, second.place);
        // The operation that lacks something comes first in the sentence.
        let later = if first.is_read {
            "this read began".into()
        } else {
            describe_at(self.history, first.place)
        };
        let why = if first.is_read || second.is_read {
            format!("{earlier}, had completed before {later}, {because}.")
        } else {
            format!("{later} began only after {earlier}, {because}.")
        };

        let culprit = if first.is_read {
            first.place
        } else if second.is_read {
            second.place
        } else {
            reads.first().copied().unwrap_or(first.place)
        };
        Conflict { kind, culprit, others: vec![first.place, second.place], reads, why }
    }

    /// Adds the adds of all elements that the reads of the core contain. Without them the reads
    /// would prove nothing.
    fn contradiction(&self, conflict: Conflict) -> Contradiction {
        let Conflict { kind, culprit, others, reads, why } = conflict;
        let mut core = [&reads[..], &others].concat();
        let in_core = self.reads.iter().filter(|read| reads.contains(&read.place));
        for element in in_core.flat_map(|read| read.elements) {
            let add = self.adds.get(self.numbers.of(*element) as usize);
            core.extend(add.map(|add| add.place));
        }
        let steps = vec![format!("{}.", describe_at(self.history, culprit)), why];
        let shown = others.into_iter().chain(reads).collect();
        Contradiction { core, argument: Argument { kind: kind.into(), culprit, steps, shown } }
    }
}
