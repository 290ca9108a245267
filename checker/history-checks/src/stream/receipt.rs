//! The maps with which servers acknowledge a send: `{"partition": 0, "offset": 7}`.

use checker_base::history::{Shape, ValueId, Values, field_name};

use super::offset::Offset;

/// What the response to a send says. What it does not say is null.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Receipt {
    pub(super) offset: ValueId,
    /// A number that may be the offset, or may name the message or the request.
    pub(super) id: ValueId,
    /// Whether the log had the entry already, as JetStream reports it.
    pub(super) is_duplicate: bool,
    /// How many keys etcd deleted.
    pub(super) deleted: Option<u64>,
    pub(super) partition: ValueId,
    pub(super) topic: ValueId,
}

impl Receipt {
    /// Reads a map. Any other value is the offset.
    pub(super) fn of(values: &Values, response: ValueId) -> Self {
        let mut receipt = Self::default();
        match values.shape(response) {
            Shape::Map(fields) => receipt.add_all(values, fields),
            _ => receipt.offset = response,
        }
        receipt
    }

    fn add_all(&mut self, values: &Values, fields: &[[ValueId; 2]]) {
        let named = fields.iter().map(|it| (field_name(&values.words(it[0])), it[1]));
        let named: Vec<_> = named.collect();
        named.iter().for_each(|(name, value)| self.add(values, name, *value));
        let offset = |wanted: &&str| {
            let (_, value) = named.iter().find(|(name, _)| name == wanted)?;
            Offset::of(values, *value).map(|_| *value)
        };
        self.offset = OFFSETS.iter().find_map(offset).unwrap_or(self.offset);
    }

    fn add(&mut self, values: &Values, name: &str, value: ValueId) {
        match (name, values.shape(value)) {
            ("header" | "metadata" | "record_metadata", Shape::Map(fields)) => {
                self.add_all(values, fields);
            }
            ("id" | "entry_id" | "stream_id" | "message_id", _) => {
                match Offset::of(values, value) {
                    Some(offset) if offset.is_id() => self.offset = value,
                    Some(_) => self.id = value,
                    None => {}
                }
            }
            ("duplicate", _) => {
                self.is_duplicate = value == ValueId::TRUE || Some(value) == ValueId::integer(1);
            }
            ("deleted", _) => self.deleted = values.words(value).parse().ok(),
            ("partition" | "partition_id" | "shard" | "shard_id", _) => self.partition = value,
            ("topic" | "stream", _) => self.topic = value,
            _ => {}
        }
    }
}

/// The names of an offset. The first that a map has counts.
const OFFSETS: [&str; 8] = [
    "offset",
    "base_offset",
    "revision",
    "stream_sequence",
    "stream_seq",
    "sequence",
    "sequence_number",
    "seq",
];
