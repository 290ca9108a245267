//! The requests of ZooKeeper. Each has its length, its number and its opcode.

use faultline_spec::workload::{RequestKind, RequestPurpose};

use super::messages::{Grammar, Reading, length_of_frame};
use super::request::{Protocol, kind};

pub(super) const GRAMMAR: Grammar =
    Grammar { protocol: Protocol::ZooKeeper, recognises, length: length_of_frame, read };

/// The operations, by their opcodes.
const OPERATIONS: [(u8, &str, RequestPurpose); 12] = [
    (1, "create", RequestPurpose::Write),
    (2, "delete", RequestPurpose::Write),
    (3, "exists", RequestPurpose::Read),
    (4, "getData", RequestPurpose::Read),
    (5, "setData", RequestPurpose::Write),
    (8, "getChildren", RequestPurpose::Read),
    (9, "sync", RequestPurpose::Read),
    (12, "getChildren2", RequestPurpose::Read),
    (14, "multi", RequestPurpose::Commit),
    (15, "create2", RequestPurpose::Write),
    (19, "createContainer", RequestPurpose::Write),
    (21, "createTTL", RequestPurpose::Write),
];

fn recognises(bytes: &[u8]) -> bool {
    let has_path = matches!(bytes.get(12..), Some([0, 0, _, _, b'/', ..]));
    is_connect(bytes) || has_path && operation(bytes).is_some()
}

/// Whether a request opens a session. It has no opcode, but version 0, a zxid, a timeout, the
/// session's id and a password of 16 bytes.
pub(super) fn is_connect(bytes: &[u8]) -> bool {
    matches!(bytes, [0, 0, 0, 44 | 45, 0, 0, 0, 0, ..]) && bytes.get(28..32) == Some(&[0, 0, 0, 16])
}

fn read(request: &[u8], reading: &mut Reading<'_>) {
    if !is_connect(request)
        && let Some(operation) = operation(request)
    {
        reading.add(operation);
    }
}

fn operation(request: &[u8]) -> Option<RequestKind> {
    let [0, 0, 0, opcode] = request.get(8..12)? else { return None };
    let (_, name, purpose) = OPERATIONS.into_iter().find(|(known, ..)| known == opcode)?;
    Some(RequestKind { purpose, ..kind(name) })
}
