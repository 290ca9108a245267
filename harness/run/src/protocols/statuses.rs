//! Reads the kinds of request and the status codes of HTTP/1, Redis, PostgreSQL and MySQL.

use std::collections::BTreeMap;

use faultline_net::http::{self, RequestHead};

use super::request::EXECUTE;
use super::sql::{Dialect, Text};
use super::{Protocol, first_word};

/// The first words of the statements that a connection has prepared, by their names or numbers.
pub(crate) type Statements = BTreeMap<Vec<u8>, String>;

/// How a server responded to a kind of request, such as `PUT`, `INCR` or `UPDATE`.
#[derive(Debug)]
pub(crate) struct Status {
    pub(crate) kind: String,
    /// None for a plain success: any 2xx of HTTP, or a response without an error code.
    pub(crate) code: Option<String>,
}

/// Reads the beginnings of a request and its response. None if the protocol is another one.
pub(crate) fn statuses(
    request: &[u8],
    response: &[u8],
    prepared: &mut Statements,
) -> Option<Vec<Status>> {
    // MySQL comes first, because the length of its packet can look like a letter of PostgreSQL.
    http(request, response)
        .or_else(|| redis(request, response))
        .or_else(|| mysql(request, response, prepared))
        .or_else(|| postgres(request, response, prepared))
}

/// A response, as a report describes it.
pub(crate) struct Reply {
    /// `412`, `ok`, `nil` or `error 23505`.
    pub(crate) words: String,
    pub(crate) is_error: bool,
    /// `412` or `23505`, if the server has responded with an error. A `nil` is none.
    pub(crate) code: Option<String>,
}

impl Reply {
    /// Reads the beginning of a response. None if its protocol cannot be read.
    pub(crate) fn read(protocol: Protocol, response: &[u8]) -> Option<Self> {
        let error = match protocol {
            Protocol::Http => {
                let status = http::status(response)?;
                let words = status.to_string();
                let is_error = status >= 400;
                return Some(Self { code: is_error.then(|| words.clone()), words, is_error });
            }
            // This is how Redis refuses a conditional write.
            Protocol::Redis if matches!(response, b"$-1\r\n" | b"*-1\r\n" | b"_\r\n") => {
                return Some(Self { words: "nil".into(), is_error: true, code: None });
            }
            Protocol::Redis => {
                let mut replies = std::iter::successors(Some(response), |it| after_value(it));
                replies.find_map(redis_error)
            }
            Protocol::Postgres => postgres_error(response),
            Protocol::MySql => mysql_error(response),
            Protocol::ZooKeeper => {
                // The header has the length, the number of the request, a zxid and the error.
                let code = i32::from_be_bytes(*response.get(16..)?.first_chunk()?);
                (code != 0).then(|| code.to_string())
            }
            Protocol::Kafka | Protocol::Tls | Protocol::Unknown => return None,
        };
        Some(match error {
            Some(code) => Self { words: format!("error {code}"), is_error: true, code: Some(code) },
            None => Self { words: "ok".into(), is_error: false, code: None },
        })
    }
}

/// A prepared statement also counts under its own first word, if its preparation was sampled.
fn kinds_of_prepared(name: &[u8], prepared: &Statements) -> Vec<String> {
    prepared.get(name).cloned().into_iter().chain([EXECUTE.into()]).collect()
}

fn with_code(kinds: Vec<String>, code: Option<&String>) -> Vec<Status> {
    kinds.into_iter().map(|kind| Status { kind, code: code.cloned() }).collect()
}

/// `PUT /keys/k7?a=b` counts as `PUT` and as `PUT /keys/*`: the path may name either the operation
/// or a key that is never used again.
fn http(request: &[u8], response: &[u8]) -> Option<Vec<Status>> {
    let status = http::status(response)?;
    let Some(RequestHead { method, target, .. }) = RequestHead::read(request) else {
        return Some(Vec::new());
    };
    // After `100 Continue`, the body is a request of its own.
    if status == 100 {
        return Some(Vec::new());
    }

    let segments = target.split('?').next()?.split('/');
    let path =
        Vec::from_iter(segments.map(|it| if it.contains(char::is_numeric) { "*" } else { it }));
    let code = if (200..300).contains(&status) { None } else { Some(status.to_string()) };
    let kinds = vec![method.into(), format!("{method} {}", path.join("/"))];
    Some(with_code(kinds, code.as_ref()))
}

/// Pairs the commands of a pipeline with their replies, as far as both were sampled.
fn redis(mut request: &[u8], mut response: &[u8]) -> Option<Vec<Status>> {
    let is_inline = request.ends_with(b"\r\n") && after_value(response).is_some();
    if !is_inline && !matches!(request, [b'*', b'1'..=b'9', ..]) {
        return None;
    }
    let mut statuses = Vec::new();
    while !request.is_empty() && !response.is_empty() {
        statuses.push(Status { kind: first_word(request), code: redis_error(response) });
        (request, response) = after_value(request).zip(after_value(response)).unwrap_or_default();
    }
    Some(statuses)
}

fn redis_error(reply: &[u8]) -> Option<String> {
    reply.strip_prefix(b"-").map(first_word)
}

/// Skips a value of RESP, the protocol of Redis. None if it is incomplete.
fn after_value(mut bytes: &[u8]) -> Option<&[u8]> {
    let mut left = 1_u64;
    while left > 0 {
        let end = bytes.windows(2).position(|it| it == b"\r\n")?;
        let (kind, line) = bytes[..end].split_first()?;
        // The length of nil is -1.
        let length = str::from_utf8(line).ok().and_then(|it| it.parse::<u32>().ok());
        bytes = &bytes[end + 2..];
        left -= 1;
        match (kind, length) {
            (b'$' | b'=', Some(length)) => bytes = bytes.get(length as usize + 2..)?,
            (b'*' | b'~' | b'>', Some(length)) => left += u64::from(length),
            (b'%', Some(length)) => left += 2 * u64::from(length),
            _ if b"+-:_,#($*".contains(kind) => {}
            _ => return None,
        }
    }
    Some(bytes)
}

/// Reads a PostgreSQL exchange. A message has a letter, its length in four bytes, and its content.
fn postgres(request: &[u8], response: &[u8], prepared: &mut Statements) -> Option<Vec<Status>> {
    let is_nul = |byte: &u8| *byte == 0;
    if !matches!(response, [b'1'..=b'z', 0, 0, ..]) {
        return None;
    }
    let code = postgres_error(response);

    // `Q` is a simple query, `P` parses a statement, and `B` binds values to one.
    let kinds = match request {
        [b'Q', 0, _, _, _, query @ ..] => vec![Text::read(query, Dialect::Postgres).verb()],
        [b'P', 0, _, _, _, named @ ..] => {
            let mut parts = named.split(is_nul);
            let name = parts.next()?;
            let word = Text::read(parts.next()?, Dialect::Postgres).verb();
            prepared.insert(name.into(), word.clone());
            // A read-only server still prepares an `INSERT`, so success needs a BindComplete (`2`).
            let has_result = code.is_some() || postgres_message(response, b'2').is_some();
            if has_result { vec![word] } else { Vec::new() }
        }
        [b'B', 0, _, _, _, names @ ..] => kinds_of_prepared(names.split(is_nul).nth(1)?, prepared),
        [0, 0, _, _, 0, 3, ..] => vec!["login".into()],
        _ => return None,
    };
    Some(with_code(kinds, code.as_ref()))
}

/// An ErrorResponse (`E`) has the SQLSTATE code in its field `C`.
fn postgres_error(response: &[u8]) -> Option<String> {
    let mut fields = postgres_message(response, b'E')?.split(|byte| *byte == 0);
    let code = fields.find_map(|field| field.strip_prefix(b"C"))?;
    Some(String::from_utf8_lossy(code).into_owned())
}

/// Returns the bytes from the content of the first message with this letter on.
fn postgres_message(mut messages: &[u8], letter: u8) -> Option<&[u8]> {
    while *messages.first()? != letter {
        let length = u32::from_be_bytes(*messages[1..].first_chunk()?);
        messages = messages.get(1 + length as usize..)?;
    }
    messages.get(5..)
}

/// Reads a MySQL exchange. A packet has its length in three bytes, its number, and its content.
fn mysql(mut request: &[u8], response: &[u8], prepared: &mut Statements) -> Option<Vec<Status>> {
    const QUERY: u8 = 0x03;
    const PREPARE: u8 = 0x16;
    const EXECUTE: u8 = 0x17;
    const CLOSE: u8 = 0x19;

    // `COM_STMT_CLOSE` has no response.
    while let [5, 0, 0, 0, CLOSE, _, _, _, _, rest @ ..] = request {
        request = rest;
    }
    let code = mysql_error(response);

    // The second byte of the pair is the number of the response's packet: 1 after a command, and 2
    // after a login. Bytes 5 to 8 hold the id of a prepared statement.
    let kinds = match (request, response.get(2..4)?) {
        ([_, _, _, 0, PREPARE, query @ ..], [0, 1]) if code.is_none() => {
            prepared.insert(response.get(5..9)?.into(), Text::read(query, Dialect::MySql).verb());
            Vec::new()
        }
        ([_, _, _, 0, QUERY | PREPARE, query @ ..], [0, 1]) => {
            vec![Text::read(query, Dialect::MySql).verb()]
        }
        ([_, _, _, 0, EXECUTE, _, _, _, 0, ..], [0, 1]) => {
            kinds_of_prepared(&request[5..9], prepared)
        }
        ([_, _, 0, 1, ..], [0, 2]) => vec!["login".into()],
        _ => return None,
    };
    Some(with_code(kinds, code.as_ref()))
}

/// The packet of an error begins with 0xff and its code.
fn mysql_error(response: &[u8]) -> Option<String> {
    let [_, _, _, _, 0xff, low, high, ..] = *response else { return None };
    Some(u16::from_le_bytes([low, high]).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kinds_and_status_codes_are_read() {
        let pipeline = b"*2\r\n$3\r\nget\r\n$1\r\na\r\n*2\r\n$4\r\nincr\r\n$1\r\na\r\n";
        let cases: [(&[u8], &[u8], _); _] = [
            (b"PUT /kv/k7?a HTTP/1.1\r\n", b"HTTP/1.0 502 Bad", "PUT:502 PUT /kv/*:502"),
            (b"GET / HTTP/1.1\r\n", b"HTTP/1.1 200 OK\r\n\r\nerror", "GET: GET /:"),
            (pipeline, b"$4\r\n-ERR\r\n-OOM command\r\n", "GET: INCR:OOM"),
            (pipeline, b"*2\r\n$-1\r\n:1\r\n:0\r\n", "GET: INCR:"),
            (b"Q\0\0\0\x0dupdate a\0", b"E\0\0\0\x13SERROR\0C25006\0\0", "UPDATE:25006"),
            (b"Q\0\0\0\x0dCREATE a\0", b"E\0\0\0\x13SERROR\0C42P07\0\0", "CREATE:42P07"),
            (b"Q\0\0\0\x0d/* app */ -- a\n insert\0", b"C\0\0\0\x04", "INSERT:"),
            (b"GET / HTTP/1.1\r\n", b"HTTP/1.1 302 Found", "GET:302 GET /:302"),
            (b"P\0\0\0\x0fs\0INSERT\0", b"1\0\0\0\x04E\0\0\0\x0cC53100\0\0", "INSERT:53100"),
            (b"P\0\0\0\x0ft\0COMMIT\0", b"1\0\0\0\x04", ""),
            (b"B\0\0\0\x0c\0t\0", b"2\0\0\0\x04C\0\0\0\x0bCOMMIT\0", "COMMIT: EXECUTE:"),
            (b"\x07\0\0\0\x16INSERT", b"\x0c\0\0\x01\0\x02\0\0\0", ""),
            (b"\x0a\0\0\0\x17\x02\0\0\0", b"E\0\0\x01\xff\x0a\x05", "INSERT:1290 EXECUTE:1290"),
            (b"Q\0\0\0\x03\0\x01UPDATE", b"E\0\0\x01\xff\x0a\x05#HY000", "UPDATE:1290"),
            (b"\x0a\0\0\0\x17\x01\0\0\0", b"\x07\0\0\x01\0\0\0\x02\0\0\0", "EXECUTE:"),
        ];
        let mut prepared = Statements::new();
        let mut statuses =
            |request: &[u8], response: &[u8]| statuses(request, response, &mut prepared);
        for (request, response, expected) in cases {
            let all = statuses(request, response).unwrap().into_iter();
            let all = all.map(|it| format!("{}:{}", it.kind, it.code.unwrap_or_default()));
            assert_eq!(Vec::from_iter(all).join(" "), expected);
        }
        assert!(statuses(b"put a\n", b"ERR read only\n").is_none());
        assert!(statuses(b"\x17\x03\x03\0\x20", b"\x17\x03\x03\0\x20").is_none());
    }
}
