//! The specification of a text with `put`, `append` and `get`, as in Porcupine's key-value model. A
//! missing text is empty.

use std::sync::Arc;

use memchr::memmem;

use super::prefixes::{Prefix, Prefixes};
use super::specification::{Recorded, SequentialSpecification, Unreadable};
use crate::history::{NEVER, Values};
use crate::text::describe_value;

/// See [`super::Model::Kv`].
pub struct Kv {
    prefixes: Prefixes<u8>,
    /// All texts that were read, each after a separator. The last reads come last.
    read: Vec<u8>,
    /// The offset in `read` at which each text ends, and the last event that completes its read.
    ends: Vec<(usize, u32)>,
}

/// Separates the texts. It is not part of any UTF-8 text (RFC 3629).
const SEPARATOR: u8 = 0xff;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Operation {
    Put(Arc<[u8]>),
    Append(Arc<[u8]>),
    Get(Arc<[u8]>),
}

impl SequentialSpecification for Kv {
    type State = Prefix;
    type Operation = Operation;

    fn read(recorded: &mut Recorded<'_>) -> Result<Option<Operation>, Unreadable> {
        let text = || recorded.text().map(|text| Arc::from(text.as_bytes()));
        Ok(match recorded.function {
            "put" => Some(Operation::Put(text()?)),
            "append" => Some(Operation::Append(text()?)),
            "get" if recorded.is_certain => Some(Operation::Get(text()?)),
            _ => None,
        })
    }

    fn new(certain: &[&Operation], _possible: &[&Operation]) -> Self {
        let prefixes = Prefixes::new(certain.iter().filter_map(|operation| match operation {
            Operation::Get(text) => Some(text),
            Operation::Put(_) | Operation::Append(_) => None,
        }));
        let mut kv = Self { prefixes, read: Vec::new(), ends: Vec::new() };
        kv.set_read(certain.iter().map(|operation| (*operation, NEVER)));
        kv
    }

    fn with_ends(mut self, ends: &[(&Operation, u32)]) -> Self {
        let mut ends = ends.to_vec();
        ends.sort_by_key(|(_, end)| *end);
        self.set_read(ends.into_iter());
        self
    }

    fn initial(&self) -> Prefix {
        self.prefixes.empty()
    }

    #[inline]
    fn step(&self, state: &Prefix, operation: &Operation) -> Option<Prefix> {
        match operation {
            Operation::Put(text) => Some(self.prefixes.of(text)),
            Operation::Append(text) => Some(self.prefixes.append(*state, text)),
            Operation::Get(seen) => self.prefixes.is(*state, seen).then_some(*state),
        }
    }

    fn describe(&self, state: &Prefix, _values: &Values) -> String {
        match self.prefixes.elements(*state) {
            Some([]) => "missing or empty".into(),
            Some(text) => describe_value(&String::from_utf8_lossy(text).into()),
            None => "a text that is not a prefix of any result".into(),
        }
    }

    #[inline]
    fn is_observer(operation: &Operation) -> bool {
        matches!(operation, Operation::Get(_))
    }

    #[inline]
    fn hides(later: &Operation, earlier: &Operation) -> bool {
        matches!(later, Operation::Put(_)) && !matches!(earlier, Operation::Get(_))
    }

    /// Before an append completes, every prefix of a text that is read is useful. Before other
    /// operations, only those of open reads are.
    #[inline]
    fn is_useful(&self, to: &Prefix, waiting: &Operation, completes: bool) -> bool {
        match waiting {
            Operation::Get(text) => self.prefixes.begins(*to, text),
            Operation::Append(_) => completes && *to != Prefix::Unread,
            Operation::Put(_) => false,
        }
    }

    #[inline]
    fn is_observable(&self, operation: &Operation) -> bool {
        match operation {
            Operation::Put(text) => self.prefixes.of(text) != Prefix::Unread,
            Operation::Append(text) => memmem::find(&self.read, text).is_some(),
            Operation::Get(_) => true,
        }
    }

    #[inline]
    fn observable_until(&self, operation: &Operation) -> u32 {
        // The texts are ordered by their reads, so the last match belongs to the last observer. The
        // text of a put must begin a read, so it is searched together with the separator.
        let last = match operation {
            Operation::Put(text) => memmem::rfind(&self.read, &[&[SEPARATOR], &text[..]].concat()),
            Operation::Append(text) => memmem::rfind(&self.read, text),
            Operation::Get(_) => return NEVER,
        };
        let Some(place) = last else { return 0 };
        let text = self.ends.partition_point(|(end, _)| *end <= place);
        self.ends.get(text).map_or(NEVER, |(_, event)| *event)
    }
}

impl Kv {
    /// Rebuilds `read` and `ends` from operations, each with the last event that completes it.
    fn set_read<'a>(&mut self, certain: impl Iterator<Item = (&'a Operation, u32)>) {
        self.read = Vec::new();
        self.ends = Vec::new();
        for (operation, event) in certain {
            if let Operation::Get(text) = operation {
                self.read.push(SEPARATOR);
                self.read.extend_from_slice(text);
                self.ends.push((self.read.len(), event));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_observable_until_its_last_read() {
        let text = |text: &str| Arc::from(text.as_bytes());
        let [ab, abc, b] = ["ab", "abc", "b"].map(|read| Operation::Get(text(read)));
        let ends = [(&abc, 10), (&b, 30), (&ab, 20)];
        let kv = Kv::new(&[&ab, &abc, &b], &[]).with_ends(&ends);
        let until = |operation| kv.observable_until(&operation);
        assert_eq!(until(Operation::Put(text("a"))), 20);
        assert_eq!(until(Operation::Put(text("abc"))), 10);
        assert_eq!(until(Operation::Put(text("b"))), 30);
        assert_eq!(until(Operation::Append(text("b"))), 30);
        assert_eq!(until(Operation::Append(text("bc"))), 10);
        assert_eq!(until(Operation::Append(text("x"))), 0);
    }
}
