//! Names a request, and the kinds that it belongs to.
//!
//! A name has only the verb, and the path of HTTP. Arguments, headers, queries and bodies are left
//! out, because they may hold passwords.

use faultline_base::sanitize::secrets::{MASK, masked};
use faultline_spec::workload::{RequestKind, RequestPurpose};
use regex::escape;

use super::{PREPARED, after_value, first_word, sql_verb};

/// The headers that make a write conditional.
const CONDITIONS: [&str; 2] = ["if-none-match", "if-match"];
/// The most commands of a pipeline that are read.
const COMMANDS_MAX: usize = 100;
/// The first bytes of MySQL's `COM_QUERY` and `COM_STMT_EXECUTE`.
const MYSQL_QUERY: u8 = 0x03;
const MYSQL_EXECUTE: u8 = 0x17;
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
}

/// Names a request by the first protocol that can read it.
pub(crate) fn describe(request: &[u8]) -> Request {
    let known = http(request).or_else(|| database_commands(request)).or_else(|| kafka(request));
    known.unwrap_or_else(|| Request {
        name: "an unreadable request".into(),
        kinds: vec![kind("unreadable requests", None)],
    })
}

/// Names the commands of Redis, MySQL or PostgreSQL in a request.
fn database_commands(request: &[u8]) -> Option<Request> {
    let mut kinds = redis(request).or_else(|| mysql(request)).or_else(|| postgres(request))?;
    kinds.dedup();
    let name = Vec::from_iter(kinds.iter().map(|kind| kind.name.as_str())).join(" ");
    if name.is_empty() {
        return None;
    }
    Some(Request { name, kinds })
}

/// Creates a kind of request, whose verb determines its purpose. The purpose only decides what a
/// search tries first, so an unknown verb counts as a write.
fn kind(name: &str, pattern: Option<String>) -> RequestKind {
    let purpose = match name.split(' ').next() {
        Some("COMMIT" | "EXEC") => RequestPurpose::Commit,
        Some("GET" | "HEAD" | "SELECT" | "BEGIN") => RequestPurpose::Read,
        _ => RequestPurpose::Write,
    };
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

    // Build the pattern that selects this kind. A mask stands for any text, `*` for one segment.
    let general = Vec::from_iter(path.split('/').map(generalised)).join("/");
    let path_pattern = escape(&general).replace(&escape(MASK), "[^ ]*").replace(r"\*", "[^/ ?;]*");
    let host = if path == target { "" } else { "[^ ]*" };
    let mut kind =
        kind(&format!("{method} {general}"), Some(format!("^{method} {host}{path_pattern}[ ?;]")));
    let mut name = format!("{method} {path}");

    // A conditional write is a kind of its own, and counts as a commit.
    let headers =
        head.filter_map(|line| line.split_once(':').map(|(header, _)| header.to_lowercase()));
    let headers: Vec<_> = headers.collect();
    let condition = CONDITIONS.into_iter().find(|it| headers.iter().any(|header| header == it));
    if let Some(condition) = condition
        && kind.purpose != RequestPurpose::Read
    {
        let suffix = format!(" ({condition})");
        name += &suffix;
        kind.name += &suffix;
        kind.pattern = kind.pattern.map(|it| format!(r"{it}(?is:.*\n{condition}:)"));
        kind.purpose = RequestPurpose::Commit;
    }
    Some(Request { name, kinds: vec![RequestKind { is_http: true, ..kind }] })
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
fn redis(mut request: &[u8]) -> Option<Vec<RequestKind>> {
    let mut kinds = Vec::new();
    while matches!(request, [b'*', b'1'..=b'9', ..]) && kinds.len() < COMMANDS_MAX {
        let name = first_word(request);
        kinds.push(kind(&name, Some(format!(r"(?im)^\*\d+\r\n\$\d+\r\n{name}\b"))));
        request = after_value(request).unwrap_or_default();
    }
    if kinds.is_empty() { None } else { Some(kinds) }
}

/// Reads MySQL packets. Each has its length in three bytes, its number, and its content.
fn mysql(mut request: &[u8]) -> Option<Vec<RequestKind>> {
    let mut kinds = Vec::new();
    while let [low, middle, high, 0, rest @ ..] = request {
        let length = u32::from_le_bytes([*low, *middle, *high, 0]) as usize;
        let (packet, rest) = rest.split_at_checked(length)?;
        match packet {
            [MYSQL_QUERY, query @ ..] => kinds.extend(statements(query)),
            [MYSQL_EXECUTE, ..] => kinds.push(kind(PREPARED, Some(r"(?s)^...\x00\x17".into()))),
            _ => {}
        }
        request = rest;
    }
    request.is_empty().then_some(kinds)
}

/// Reads PostgreSQL messages. Each has a letter, its length in four bytes, and its content.
fn postgres(mut request: &[u8]) -> Option<Vec<RequestKind>> {
    let mut kinds = Vec::new();
    let mut parsed = Vec::new();
    while let [letter @ b'A'..=b'Z', 0, rest @ ..] = request {
        let [high, middle, low] = *rest.first_chunk()?;
        let end = 1 + u32::from_be_bytes([0, high, middle, low]) as usize;
        let mut texts = request.get(5..end.min(request.len()))?.split(|byte| *byte == 0);
        // `Q` is a simple query. `P` parses a statement, and `B` binds values to one.
        match letter {
            b'Q' => kinds.extend(statements(texts.next()?)),
            b'P' => parsed = statements(texts.nth(1)?),
            b'B' if !parsed.is_empty() => kinds.append(&mut parsed),
            b'B' if kinds.is_empty() => kinds.push(kind(PREPARED, Some(r"^B\x00".into()))),
            _ => {}
        }
        request = request.get(end..).unwrap_or_default();
    }
    // Without its values, a statement is only prepared.
    if !parsed.is_empty() {
        kinds.push(RequestKind {
            purpose: RequestPurpose::Read,
            ..kind("PREPARE", Some(r"(?s)^P\x00".into()))
        });
    }
    request.is_empty().then_some(kinds)
}

/// A request begins with its length, API key, version and number, and the name of its client. Of a
/// pipeline only the first is named, because a pattern cannot find the others.
fn kafka(request: &[u8]) -> Option<Request> {
    let [0, _, _, _, 0, key, 0, _, _, _, _, _, 0, length @ 1..=255, rest @ ..] = request else {
        return None;
    };
    let client = rest.get(..usize::from(*length))?;
    if !client.iter().all(u8::is_ascii_graphic) {
        return None;
    }
    let (_, name, purpose) = KAFKA_APIS.into_iter().find(|(known, ..)| known == key)?;
    let pattern = format!(r"(?s)^\x00...\x00\x{key:02x}");
    let kind = RequestKind { purpose, ..kind(name, Some(pattern)) };
    Some(Request { name: name.into(), kinds: vec![kind] })
}

/// Returns the verb of an SQL text, and `COMMIT` if it ends a whole transaction with that.
fn statements(text: &[u8]) -> Vec<RequestKind> {
    let mut words = text.rsplit(|byte| !byte.is_ascii_alphabetic());
    let last = words.find(|word| !word.is_empty()).unwrap_or_default();
    let mut verbs = vec![sql_verb(text)];
    if last.eq_ignore_ascii_case(b"commit") {
        verbs.push("COMMIT".into());
    }
    let verbs = verbs.into_iter().filter(|verb| !verb.is_empty());
    // The length before a verb may look like a letter, so the pattern has no boundary there.
    verbs.map(|verb| kind(&verb, Some(format!(r"(?i){verb}\b")))).collect()
}

#[cfg(test)]
mod tests {
    use faultline_spec::workload::Responses;
    use serde_json::json;

    use super::*;

    const REQUESTS: [(&[u8], &str, &str); 16] = [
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
        (b"P\0\0\0\x0cs\0DROP\0\0B\0\0\0\x04S\0\0\0\x04", "DROP", "DROP: Write"),
        (b"B\0\0\0\x07\0s\0S\0\0\0\x04", "EXECUTE", "EXECUTE: Write"),
        (b"p\0\0\0\x0bsecret\0", "an unreadable request", "unreadable requests: Write"),
        (b"\x07\0\0\0\x03UPDATE", "UPDATE", "UPDATE: Write"),
        (b"\x05\0\0\0\x17\x02\0\0\0", "EXECUTE", "EXECUTE: Write"),
        (b"\0\0\0\x17\0\0\0\x0a\0\0\0\x05\0\x07rdkafkasecret", "Produce", "Produce: Commit"),
        (b"\0\0\0\x11\0\x1a\0\x01\0\0\0\x06\0\x07rdkafka", "EndTxn", "EndTxn: Commit"),
        (b"\0\0\0\x0b\0\x38\0\x03\0\0\0\x06\0\x011", "AlterPartition", "AlterPartition: Write"),
        // ZooKeeper also begins with a length.
        (b"\0\0\0\x0f\0\x01\0\x02\0\0\0\x04\0\0\0\x02/a\0", "an unreadable request", "unreadable requests: Write"),
    ];

    #[test]
    fn request_is_named_without_its_arguments() {
        for (request, name, kinds) in REQUESTS {
            let request = describe(request);
            let found = request.kinds.iter().map(|it| format!("{}: {:?}", it.name, it.purpose));
            assert_eq!((&*request.name, &*Vec::from_iter(found).join(", ")), (name, kinds));
        }
    }

    #[test]
    fn statement_that_is_only_prepared_is_not_named_as_if_it_ran() {
        assert_eq!(describe(b"P\0\0\0\x0cs\0DROP\0\0S\0\0\0\x04").name, "PREPARE");
    }

    #[test]
    fn pattern_of_a_kind_selects_its_request_and_no_other() {
        for (own, ..) in REQUESTS {
            for pattern in describe(own).kinds.into_iter().filter_map(|kind| kind.pattern) {
                let fault: Responses =
                    serde_json::from_value(json!({ "request": pattern })).unwrap();
                let regex = fault.pattern().unwrap().unwrap();
                let selected = REQUESTS.iter().map(|it| it.0).filter(|it| regex.is_match(it));
                assert_eq!(Vec::from_iter(selected), [own], "{pattern}");
            }
        }
    }
}
