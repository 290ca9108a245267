//! The requests of Kafka. Each has its length, its API key, version and number, and the name of its
//! client.

use faultline_spec::workload::{RequestKind, RequestPurpose};

use super::messages::{Grammar, Reading, length_of_frame};
use super::request::{Protocol, kind};

pub(super) const GRAMMAR: Grammar =
    Grammar { protocol: Protocol::Kafka, recognises, length: length_of_frame, read };

/// The key of the request with which a client opens a connection.
const API_VERSIONS: u8 = 18;
/// The requests of Kafka's producers, consumers, replicas and controllers, by their API keys.
const APIS: [(u8, &str, RequestPurpose); 17] = [
    (0, "Produce", RequestPurpose::Commit),
    (1, "Fetch", RequestPurpose::Read),
    (3, "Metadata", RequestPurpose::Read),
    (8, "OffsetCommit", RequestPurpose::Commit),
    (11, "JoinGroup", RequestPurpose::Write),
    (12, "Heartbeat", RequestPurpose::Read),
    (14, "SyncGroup", RequestPurpose::Write),
    (22, "InitProducerId", RequestPurpose::Write),
    (24, "AddPartitionsToTxn", RequestPurpose::Write),
    (25, "AddOffsetsToTxn", RequestPurpose::Write),
    (26, "EndTxn", RequestPurpose::Commit),
    (27, "WriteTxnMarkers", RequestPurpose::Commit),
    (28, "TxnOffsetCommit", RequestPurpose::Write),
    (52, "Vote", RequestPurpose::Write),
    (56, "AlterPartition", RequestPurpose::Write),
    (63, "BrokerHeartbeat", RequestPurpose::Read),
    (68, "ConsumerGroupHeartbeat", RequestPurpose::Write),
];

fn recognises(bytes: &[u8]) -> bool {
    let [0..=3, _, _, _, 0, key, 0, _, _, _, _, _, 0, length @ 1..=255, rest @ ..] = bytes else {
        return false;
    };
    let client = rest.get(..usize::from(*length));
    let has_client = client.is_some_and(|name| name.iter().all(u8::is_ascii_graphic));
    has_client && (*key == API_VERSIONS || api(bytes).is_some())
}

fn read(request: &[u8], reading: &mut Reading<'_>) {
    if let Some(api) = api(request) {
        reading.add(api);
    }
}

fn api(request: &[u8]) -> Option<RequestKind> {
    let [_, _, _, _, 0, key, ..] = request else { return None };
    let (_, name, purpose) = APIS.into_iter().find(|(known, ..)| known == key)?;
    Some(RequestKind { purpose, ..kind(name) })
}
