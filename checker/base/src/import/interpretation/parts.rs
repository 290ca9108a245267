//! Splits the fields and responses of operations into their innermost parts, such as
//! `output.found`.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use super::wrapper::is_output;
use crate::escape::name;
use crate::history::{Shape, ValueId, Values, field_name};

/// How many parts are examined, the most frequent first. More are the keys of data.
const PARTS_MAX: usize = 64;

/// The last words of fields that say which node served a request, when, or how fast.
const METADATA: &str = "node server host replica leader term epoch version revision seq phase \
    attempt attempts retry retries latency duration elapsed time timestamp";
/// The last words of fields that say where a request was served. Unlike a term, a zone may also be
/// a key.
const LOCATIONS: &str = "role zone az dc datacenter rack";

/// A field, or one inside a map.
pub struct Part {
    pub name: String,
    /// Each operation that has it, with its value.
    pub entries: Vec<(usize, ValueId)>,
    pub is_response: bool,
}

/// The entries of parts by their paths. The path of a response begins with nil.
#[derive(Default)]
pub struct Parts(BTreeMap<Vec<ValueId>, Vec<(usize, ValueId)>>);

impl Part {
    pub fn values(&self) -> impl Iterator<Item = ValueId> {
        self.entries.iter().map(|(_, value)| *value)
    }

    pub fn by_place(&self) -> FxHashMap<usize, ValueId> {
        self.entries.iter().copied().collect()
    }

    /// Whether it is in the response, or in a field with such a name, as `reply.found` is.
    pub fn is_output(&self) -> bool {
        self.is_response || is_output(&self.name)
    }

    pub fn is_identifier(&self) -> bool {
        field_name(&self.name).ends_with("_id")
    }

    /// Whether its name says that it describes the request. A `site` or `tag` may be a key instead.
    pub fn is_metadata(&self) -> bool {
        self.is_named(METADATA) || self.is_location()
    }

    pub fn is_location(&self) -> bool {
        self.is_named(LOCATIONS)
    }

    /// Whether the last noun of its name is one of these. For `raft_leader_id` that is `leader`.
    fn is_named(&self, nouns: &str) -> bool {
        let name = field_name(&self.name);
        let noun = name.rsplit('_').find(|word| !["id", "s", "ms", "us", "ns"].contains(word));
        nouns.split(' ').any(|word| Some(word) == noun)
    }

    pub fn is_whole_response(&self) -> bool {
        self.is_response && !self.name.contains('.')
    }
}

impl Parts {
    /// Adds the value that an operation has at a path.
    pub fn add(&mut self, values: &Values, path: &[ValueId], place: usize, value: ValueId) {
        match (values.shape(value), self.0.get_mut(path)) {
            (Shape::Nil, _) => {}
            (Shape::Map(parts), _) => {
                for part in parts {
                    self.add(values, &[path, &part[..1]].concat(), place, part[1]);
                }
            }
            (_, Some(entries)) => entries.push((place, value)),
            (_, None) => _ = self.0.insert(path.into(), vec![(place, value)]),
        }
    }

    /// Returns the most frequent parts, and rarer boolean ones. `output` names the response.
    pub fn finish(self, values: &Values, output: &str) -> Vec<Part> {
        let mut all = Vec::from_iter(self.0);
        all.sort_by_key(|(_, entries)| std::cmp::Reverse(entries.len()));
        // A flag such as `timed_out` is rare by nature.
        let rare = all.split_off(all.len().min(PARTS_MAX)).into_iter();
        let flags =
            rare.filter(|(_, entries)| [ValueId::TRUE, ValueId::FALSE].contains(&entries[0].1));
        let part = |(path, entries): (Vec<ValueId>, _)| {
            let words = path.iter().map(|id| name(values.as_text(*id).unwrap_or(output)));
            Part {
                name: Vec::from_iter(words).join("."),
                entries,
                is_response: path[0] == ValueId::NIL,
            }
        };
        all.into_iter().chain(flags.take(PARTS_MAX)).map(part).collect()
    }
}
