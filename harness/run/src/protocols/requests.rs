//! Names a request, and the kinds that it belongs to.
//!
//! A name has only the verb, and the path of HTTP. Arguments, headers, queries and bodies are left
//! out, because they may hold passwords.

use faultline_base::sanitize::secrets::{MASK, masked};
use faultline_spec::workload::{RequestKind, RequestPurpose};

use super::sql::{self, Prepared};
use super::{after_value, first_word};

/// The statement that ends a transaction in SQL.
pub(crate) const COMMIT: &str = "COMMIT";
/// The headers that make a write conditional.
const CONDITIONS: [&str; 2] = ["if-none-match", "if-match"];
/// The most commands of a pipeline that are read.
const COMMANDS_MAX: usize = 100;
/// How a record of application data begins in TLS.
const TLS_DATA: [u8; 2] = [23, 3];
/// The requests of ZooKeeper that begin with a path, by their opcodes.
const ZOOKEEPER_OPERATIONS: [(u8, &str, RequestPurpose); 9] = [
    (1, "create", RequestPurpose::Write),
    (2, "delete", RequestPurpose::Write),
    (3, "exists", RequestPurpose::Read),
    (4, "getData", RequestPurpose::Read),
    (5, "setData", RequestPurpose::Write),
    (8, "getChildren", RequestPurpose::Read),
    (9, "sync", RequestPurpose::Read),
    (12, "getChildren2", RequestPurpose::Read),
    (15, "create2", RequestPurpose::Write),
];
/// The requests of Kafka's producers, consumers, replicas and controllers, by their API keys.
const KAFKA_APIS: [(u8, &str, RequestPurpose); 17] = [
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

/// A request in words.
pub(crate) struct Request {
    /// `PUT /orders/7`, `MULTI INCR EXEC` or `an unreadable request`.
    pub(crate) name: String,
    /// A pipeline has several.
    pub(crate) kinds: Vec<RequestKind>,
    pub(crate) protocol: Protocol,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Http,
    Redis,
    Sql,
    Kafka,
    ZooKeeper,
    Tls,
    Unknown,
}

impl Request {
    /// Whether a report may call it by this name: its own, or that of one of its kinds.
    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.name == name || self.kinds.iter().any(|kind| kind.name == name)
    }

    pub(crate) fn is_read(&self) -> bool {
        self.kinds.iter().all(|kind| kind.purpose == RequestPurpose::Read)
    }

    /// Names a request after its commands, if it has any.
    fn of_commands(protocol: Protocol, mut kinds: Vec<RequestKind>) -> Option<Self> {
        kinds.dedup();
        let name = Vec::from_iter(kinds.iter().map(|kind| kind.name.as_str())).join(" ");
        if name.is_empty() { None } else { Some(Self { name, kinds, protocol }) }
    }

    fn unreadable(request: &[u8]) -> Self {
        let (protocol, name, kinds) = if request.starts_with(&TLS_DATA) {
            (Protocol::Tls, "an encrypted request", RequestKind::ENCRYPTED)
        } else {
            (Protocol::Unknown, "an unreadable request", "unreadable requests")
        };
        let kind = RequestKind { pattern: None, ..kind(kinds) };
        Self { name: name.into(), kinds: vec![kind], protocol }
    }
}

/// Names a request by the first protocol that can read it. `prepared` has the statements of its
/// connection, and gets those that the request prepares.
pub(crate) fn describe(request: &[u8], response: &[u8], prepared: &mut Prepared) -> Request {
    http(request)
        .or_else(|| Request::of_commands(Protocol::Redis, redis(request)))
        .or_else(|| {
            let verbs = sql::verbs(request, response, prepared)?;
            Request::of_commands(Protocol::Sql, verbs.iter().map(|verb| kind(verb)).collect())
        })
        .or_else(|| Request::of_commands(Protocol::Kafka, each_frame(request, kafka)))
        .or_else(|| Request::of_commands(Protocol::ZooKeeper, each_frame(request, zookeeper)))
        .unwrap_or_else(|| Request::unreadable(request))
}

/// Creates a kind of request, whose verb determines its purpose. The purpose only decides what a
/// search tries first, so an unknown verb counts as a write.
fn kind(name: &str) -> RequestKind {
    let purpose = match name.split(' ').next() {
        Some(COMMIT | "EXEC") => RequestPurpose::Commit,
        Some("GET" | "HEAD" | "SELECT" | "BEGIN" | sql::PREPARE | sql::LOGIN) => {
            RequestPurpose::Read
        }
        _ => RequestPurpose::Write,
    };
    let pattern = Some(name.into());
    RequestKind { name: name.into(), pattern, purpose, is_http: false, of_clients: false }
}

/// Names a request of HTTP/1 by its method and path, and by the condition of a conditional write.
fn http(request: &[u8]) -> Option<Request> {
    let lines = request.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end);
    let mut head = lines.take_while(|line| !line.is_empty()).map(String::from_utf8_lossy);
    let line = head.next()?;
    let (method_and_target, _version) = line.split_once(" HTTP/1.")?;
    let (method, target) = method_and_target.split_once(' ')?;
    let is_verb = method.bytes().all(|byte| byte.is_ascii_uppercase());
    if !is_verb {
        return None;
    }

    // Mask first, because a secret that is cut or generalised is no longer recognised.
    let target = masked(target);
    let target = target.split(['?', ';']).next()?;
    // A request to a proxy has a whole URL, perhaps with a password.
    let path = if target.starts_with('/') {
        target
    } else {
        target.match_indices('/').nth(2).map_or("", |(start, _)| &target[start..])
    };

    let general = Vec::from_iter(path.split('/').map(generalised)).join("/");
    let plain = kind(&format!("{method} {general}"));

    // A conditional write is a kind of its own, and counts as a commit.
    let headers =
        head.filter_map(|line| line.split_once(':').map(|(header, _)| header.to_lowercase()));
    let headers: Vec<_> = headers.collect();
    let condition = CONDITIONS.into_iter().find(|it| headers.iter().any(|header| header == it));
    let (name, kind) = match condition {
        Some(condition) if plain.purpose != RequestPurpose::Read => {
            let conditional = kind(&format!("{} ({condition})", plain.name));
            let commit = RequestKind { purpose: RequestPurpose::Commit, ..conditional };
            (format!("{method} {path} ({condition})"), commit)
        }
        _ => (format!("{method} {path}"), plain),
    };
    let kinds = vec![RequestKind { is_http: true, ..kind }];
    Some(Request { name, kinds, protocol: Protocol::Http })
}

/// A part of a path with a digit is a key or a number: `0007.json` is like `*.json`.
fn generalised(part: &str) -> String {
    if part.contains(MASK) {
        return MASK.into();
    }
    if !part.contains(char::is_numeric) {
        return part.into();
    }
    match part.rsplit_once('.') {
        Some((_, ending)) if !ending.contains(char::is_numeric) => format!("*.{ending}"),
        _ => "*".into(),
    }
}

/// Reads the commands of a Redis pipeline. An inline command is not read, because any line of text
/// looks like one, even a password.
fn redis(mut request: &[u8]) -> Vec<RequestKind> {
    let mut kinds = Vec::new();
    while matches!(request, [b'*', b'1'..=b'9', ..]) && kinds.len() < COMMANDS_MAX {
        kinds.push(kind(&first_word(request)));
        request = after_value(request).unwrap_or_default();
    }
    kinds
}

/// Names the requests of a pipeline in which each begins with its length in four bytes.
fn each_frame(mut request: &[u8], name: fn(&[u8]) -> Option<RequestKind>) -> Vec<RequestKind> {
    let mut kinds = Vec::new();
    while let Some((length @ [0, _, _, _], rest)) = request.split_first_chunk()
        && let Some(kind) = name(rest)
        && kinds.len() < COMMANDS_MAX
    {
        kinds.push(kind);
        request = rest.get(u32::from_be_bytes(*length) as usize..).unwrap_or_default();
    }
    kinds
}

/// A request of Kafka begins with its API key, version and number, and the name of its client.
fn kafka(frame: &[u8]) -> Option<RequestKind> {
    let [0, key, 0, _, _, _, _, _, 0, length @ 1..=255, rest @ ..] = frame else { return None };
    let client = rest.get(..usize::from(*length))?;
    if !client.iter().all(u8::is_ascii_graphic) {
        return None;
    }
    let (_, name, purpose) = KAFKA_APIS.into_iter().find(|(known, ..)| known == key)?;
    Some(RequestKind { purpose, ..kind(name) })
}

/// A request of ZooKeeper begins with its number and its opcode, and the length of its path.
fn zookeeper(frame: &[u8]) -> Option<RequestKind> {
    let [_, _, _, _, 0, 0, 0, opcode, 0, 0, _, _, b'/', ..] = frame else { return None };
    let mut operations = ZOOKEEPER_OPERATIONS.into_iter();
    let (_, name, purpose) = operations.find(|(known, ..)| known == opcode)?;
    Some(RequestKind { purpose, ..kind(name) })
}

#[cfg(test)]
mod tests {
    use super::*;

    const REQUESTS: [(&[u8], &str, &str); 18] = [
        (
            b"PUT /b/k0/07.json?sig=secret HTTP/1.1\r\nIf-None-Match: *\r\nKey: secret\r\n\r\nsecret",
            "PUT /b/k0/07.json (if-none-match)",
            "PUT /b/*/*.json (if-none-match): Commit",
        ),
        (b"GET /b/a.json;secret HTTP/1.1\r\nIf-Match: 1\r\n\r\n", "GET /b/a.json", "GET /b/a.json: Read"),
        (b"POST http://u:secret@n1/a+b HTTP/1.1\r\n\r\n", "POST /a+b", "POST /a+b: Write"),
        (b"*2\r\n$4\r\nauth\r\n$6\r\nsecret\r\n", "AUTH", "AUTH: Write"),
        (
            b"*1\r\n$5\r\nMULTI\r\n*2\r\n$4\r\nINCR\r\n$1\r\na\r\n*1\r\n$4\r\nEXEC\r\n",
            "MULTI INCR EXEC",
            "MULTI: Write, INCR: Write, EXEC: Commit",
        ),
        (b"secret\r\n", "an unreadable request", "unreadable requests: Write"),
        (b"Q\0\0\0\x1bDELETE 'secret';commit\0", "DELETE COMMIT", "DELETE: Write, COMMIT: Commit"),
        (b"P\0\0\0\x0cs\0DROP\0\0B\0\0\0\x07\0s\0S\0\0\0\x04", "DROP", "DROP: Write"),
        (b"B\0\0\0\x07\0s\0S\0\0\0\x04", "EXECUTE", "EXECUTE: Write"),
        (b"p\0\0\0\x0bsecret\0", "login", "login: Read"),
        (b"\x07\0\0\0\x03UPDATE", "UPDATE", "UPDATE: Write"),
        (b"\x05\0\0\0\x17\x02\0\0\0", "EXECUTE", "EXECUTE: Write"),
        (b"\0\0\0\x17\0\0\0\x0a\0\0\0\x05\0\x07rdkafkasecret", "Produce", "Produce: Commit"),
        (b"\0\0\0\x11\0\x1a\0\x01\0\0\0\x06\0\x07rdkafka", "EndTxn", "EndTxn: Commit"),
        (b"\0\0\0\x0b\0\x38\0\x03\0\0\0\x06\0\x011", "AlterPartition", "AlterPartition: Write"),
        // ZooKeeper also begins with a length.
        (b"\0\0\0\x0f\0\x01\0\x02\0\0\0\x04\0\0\0\x02/a\0", "getData", "getData: Read"),
        (b"\x17\x03\x03\0\x20secret", "an encrypted request", "encrypted requests: Write"),
        (b"Q\0\0\0\x1dINSERT VALUES ('commit')\0", "INSERT", "INSERT: Write"),
    ];

    #[test]
    fn request_is_named_without_its_arguments() {
        for (request, name, kinds) in REQUESTS {
            let request = describe(request, b"", &mut Prepared::default());
            let found = request.kinds.iter().map(|it| format!("{}: {:?}", it.name, it.purpose));
            assert_eq!((&*request.name, &*Vec::from_iter(found).join(", ")), (name, kinds));
        }
    }
}
