//! Reads responses of HTTP/1, Redis and other protocols of text.

use std::sync::LazyLock;

use faultline_net::Tap;
use regex::bytes::Regex;

use super::acknowledgement::{is_success, is_successful_body};
use super::requests::is_text;
use super::{Meaning, Status, compile, find, group, is_harmless};

struct Patterns {
    /// A request whose response may be any text.
    read: Regex,
    /// A response of HTTP with status 200, and its body or first chunk.
    http_body: Regex,
    /// One that ends before the body that it announces.
    http_head: Regex,
    redis_write: Regex,
    /// One that returns 0 if it replaces a value.
    redis_update: Regex,
    redis_script: Regex,
    /// Only nil and 0, also as the results of a transaction, or no results yet.
    redis_nothing: Regex,
    /// The group is the first value.
    redis_value: Regex,
}

static PATTERNS: LazyLock<Patterns> = LazyLock::new(|| {
    let command = |names: &str| compile(&format!(r"(?i)\*\d+\r\n\$\d+\r\n[\w.]*(?:{names})"));
    let queued = r"(?:\+OK\r\n(?:\+QUEUED\r\n)+)?";
    Patterns {
        read: compile(r"^(?i:get|head|read)\s"),
        http_body: compile(
            r"^HTTP/\S+ 200(?:.*?(?i:chunked).*?\r\n\r\n\w+\r\n([^\r]*)|.*?\n\r?\n(.*))",
        ),
        http_head: compile(
            r"(?i)\n(content-length: *[1-9]|transfer-encoding:)([^\r]*\r\n[^\r])*[^\r]*\r\n\r\n$",
        ),
        redis_write: command(
            "set|incr|decr|push|pop|add|rem|del|move|append|insert|store|pub|eval|fcall|exec",
        ),
        redis_update: command(r"hset\r|zadd\r"),
        redis_script: compile(r"(?i)^\S+\r\n\S+\r\n(?:eval|fcall)"),
        redis_nothing: compile(&format!(r"^{queued}(?:(?:\+QUEUED|\*\d+|:0|[$*]-1|_)\r\n)+$")),
        redis_value: compile(r"^(?:\$\d+\r\n)?([^\r]*)"),
    }
});

/// None if the response is not text, or an error may follow what was read.
pub(super) fn status(request: &[u8], response: &[u8]) -> Option<Status> {
    let line = response.split(|byte| *byte == b'\n').next().filter(|it| is_text(it))?.trim_ascii();
    if line.starts_with(b"HTTP/") {
        (!line.starts_with(b"HTTP/1.1 100")).then(|| http(request, response, line))
    } else if request.starts_with(b"*") {
        redis(request, response)
    } else {
        Some(of_text(PATTERNS.read.is_match(request), is_success(line), line))
    }
}

fn http(request: &[u8], response: &[u8], line: &[u8]) -> Status {
    let is_read = PATTERNS.read.is_match(request);
    let Some(body) = group(&PATTERNS.http_body, response) else {
        return Status::new(if is_read { Meaning::Success } else { Meaning::Write }, line);
    };
    let is_cut = PATTERNS.http_head.is_match(response) && !request.starts_with(b"HEAD");
    // etcd omits the field when it is false.
    if find(request, b"/kv/txn ").is_some() && find(body, b"\"succeeded\"").is_none() {
        return Status::new(Meaning::Unknown, body);
    }
    // With a query, the request may be a write.
    match is_read && body.starts_with(b"<") && !request.contains(&b'?') {
        true => Status::new(Meaning::Success, body),
        false => of_text(is_read, !is_cut && is_successful_body(body, is_read), body),
    }
}

fn redis(request: &[u8], response: &[u8]) -> Option<Status> {
    let is_cut = request.len() >= Tap::REQUEST_BYTES || response.len() >= Tap::RESPONSE_BYTES;
    if is_cut && find(request, b"\r\n*").is_some() {
        return None;
    }
    // The error of a pipeline may come later.
    let lines = response.split(|byte| *byte == b'\n');
    let errors = lines.filter(|line| matches!(line, [b'-', b'A'..=b'Z', ..]));
    let value = group(&PATTERNS.redis_value, response).unwrap_or_default();
    let is_update = PATTERNS.redis_update.is_match(request) && response.ends_with(b":0\r\n");
    Some(match errors.min_by_key(|it| is_harmless(it)) {
        Some(error) => Status::new(Meaning::NoEffect, error),
        _ if PATTERNS.redis_script.is_match(request) => of_text(false, is_success(value), value),
        _ if PATTERNS.redis_nothing.is_match(response) && !is_update => {
            Status::new(Meaning::NoEffect, b"nil or 0")
        }
        _ if PATTERNS.redis_write.is_match(request) => Status::new(Meaning::Write, b""),
        _ => Status::new(Meaning::Success, b""),
    })
}

/// The words that a read returns are data, which may change at any time.
fn of_text(is_read: bool, is_success: bool, text: &[u8]) -> Status {
    match (is_read, is_success) {
        (true, true) => Status::new(Meaning::Success, b""),
        (true, false) => Status::new(Meaning::NoEffect, b""),
        (false, true) => Status::new(Meaning::Write, text),
        (false, false) => Status::new(Meaning::Unknown, text),
    }
}
