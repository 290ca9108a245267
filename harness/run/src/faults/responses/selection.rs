//! Decides whether the key `request` of a fault selects a request.
//!
//! A plain word such as `COMMIT` is a name, and selects exactly the requests of that name. As a
//! regular expression it would also match `READ COMMITTED`, and miss `commit`. Any other text is a
//! regular expression, unless a request had it as its name, such as `PUT /orders/7`. A name is one
//! too for a request that cannot be read whole.

use std::collections::BTreeSet;

use faultline_spec::workload::Responses;
use regex::bytes::Regex;

use crate::protocols::Request;

/// The most names that are remembered for one server. An HTTP path may differ in each request.
const NAMES_MAX: usize = 50_000;

#[derive(Debug)]
pub(super) struct Selection {
    text: String,
    /// None if the text is only valid as a name.
    pattern: Option<Regex>,
}

/// The names of the requests that a server has responded to, and of their kinds.
#[derive(Debug, Default)]
pub(super) struct SeenNames(BTreeSet<String>);

impl Selection {
    /// Returns None if the fault selects all requests.
    pub(super) fn of(fault: &Responses) -> Option<Self> {
        Some(Self { text: fault.request.clone()?, pattern: fault.pattern().ok().flatten() })
    }

    /// `seen` must include this request.
    pub(super) fn selects(&self, request: &Request, bytes: &[u8], seen: &SeenNames) -> bool {
        let is_word = is_plain_word(&self.text);
        if request.has_name(&self.text) || is_word && request.has_verb(&self.text) {
            return true;
        }
        let is_name = is_word || seen.0.contains(&self.text);
        // What was not understood of a request may be just what the name means.
        let is_ruled_out = is_name && request.is_complete;
        !is_ruled_out && self.pattern.as_ref().is_some_and(|pattern| pattern.is_match(bytes))
    }
}

impl SeenNames {
    pub(super) fn add(&mut self, request: &Request) {
        let names = request.kinds.iter().map(|kind| &kind.name).chain([&request.name]);
        for name in names {
            if self.0.len() < NAMES_MAX && !self.0.contains(name) {
                self.0.insert(name.clone());
            }
        }
    }
}

/// Whether a text looks like `SET`, `getChildren2`, `JSON.SET` or `RESTORE-ASKING`.
fn is_plain_word(text: &str) -> bool {
    text.starts_with(char::is_alphabetic)
        && text.chars().all(|it| it.is_alphanumeric() || "_.-".contains(it))
}

#[cfg(test)]
mod tests {
    use faultline_net::Turn;
    use serde_json::json;

    use super::*;
    use crate::protocols::RequestReader;

    /// Returns the positions of the requests that a `request` selects, if they come in this order.
    fn selected(text: &str, requests: &[&[u8]]) -> Vec<usize> {
        let fault = serde_json::from_value(json!({ "request": text })).unwrap();
        let selection = Selection::of(&fault).unwrap();
        let mut seen = SeenNames::default();
        let mut reader = RequestReader::default();
        let mut is_selected = |bytes: &[u8]| {
            let request = reader.read(Turn { request: bytes, is_truncated: false, response: b"" });
            seen.add(&request);
            selection.selects(&request, bytes, &seen)
        };
        (0..requests.len()).filter(|place| is_selected(requests[*place])).collect()
    }

    #[test]
    fn name_selects_exactly_its_requests() {
        let sql: [&[u8]; 2] = [b"Q\0\0\0\x19BEGIN READ COMMITTED\0", b"Q\0\0\0\x0bcommit\0"];
        assert_eq!(selected("COMMIT", &sql), [1]);

        let redis: [&[u8]; 2] = [b"*1\r\n$3\r\nset\r\n", b"*1\r\n$4\r\nHSET\r\n"];
        assert_eq!(selected("SET", &redis), [0]);

        let http: [&[u8]; 3] = [
            b"PUT /k/7 HTTP/1.1\r\n\r\n",
            b"PUT /k/70 HTTP/1.1\r\n\r\n",
            b"PUT /k/7 HTTP/1.1\r\nIf-Match: 1\r\n\r\n",
        ];
        assert_eq!(selected("PUT /k/7", &http), [0]);
        assert_eq!(selected("PUT /k/*", &http), [0, 1]);
        assert_eq!(selected("PUT /k/* (if-match)", &http), [2]);

        assert_eq!(selected("POST /items[]", &[b"POST /items[] HTTP/1.1\r\n\r\n"]), [0]);

        let produce = b"\0\0\0\x11\0\0\0\x0a\0\0\0\x05\0\x07rdkafka";
        assert_eq!(selected("Produce", &[produce]), [0]);
    }

    #[test]
    fn name_is_a_pattern_for_a_request_that_was_not_read_completely() {
        let mysql: [&[u8]; 3] = [
            b"\x07\0\0\0\x03INSERT",
            b"\x10\0\0\0\x03SELECT 'INSERT'",
            b"\x12\0\0\0\x03\x01\x01\0\x01\xfe\0\x01a\x01bINSERT ",
        ];
        assert_eq!(selected("INSERT", &mysql), [0, 2]);
    }

    #[test]
    fn any_other_text_is_a_regular_expression() {
        let redis: [&[u8]; 2] = [b"*1\r\n$6\r\nINCRBY\r\n", b"*2\r\n$3\r\nGET\r\n$6\r\nORDERS\r\n"];
        assert_eq!(selected("^.*\\s.*\\sINCR", &redis), [0]);
        assert_eq!(selected("(?:ORDERS)", &redis), [1]);
    }

    #[test]
    fn plain_word_is_a_name_before_any_request_has_had_it() {
        let redis: [&[u8]; 4] = [
            b"*2\r\n$6\r\nCLIENT\r\n$7\r\nSETINFO\r\n",
            b"*1\r\n$8\r\nJSON.GET\r\n",
            b"*1\r\n$8\r\njson.set\r\n",
            b"*1\r\n$3\r\nSET\r\n",
        ];
        assert_eq!(selected("SET", &redis), [3]);
        assert_eq!(selected("set", &redis), [3]);
        assert_eq!(selected("JSON.SET", &redis), [2]);

        let http: [&[u8]; 2] = [b"GET /PUT HTTP/1.1\r\n\r\n", b"PUT /a HTTP/1.1\r\n\r\n"];
        assert_eq!(selected("PUT", &http), [1]);
    }
}
