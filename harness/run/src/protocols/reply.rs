//! Describes the beginning of a response that is lost. The rest never reaches its client.

use faultline_net::http;

use super::dialogue::first_error;
use super::request::Protocol;

/// A response, as a report describes it.
pub(crate) struct Reply {
    /// `412`, `ok`, `nil` or `error 23505`.
    pub(crate) words: String,
    pub(crate) is_error: bool,
}

impl Reply {
    /// Returns None if the protocol cannot be read.
    pub(crate) fn read(protocol: Protocol, response: &[u8]) -> Option<Self> {
        let (words, is_error) = match (protocol, response) {
            (Protocol::Kafka | Protocol::Tls | Protocol::Unknown, _) => return None,
            (Protocol::Http, _) => {
                let status = http::status(response)?;
                (status.to_string(), status >= 400)
            }
            // This is how Redis refuses a conditional write.
            (Protocol::Redis, b"$-1\r\n" | b"*-1\r\n" | b"_\r\n") => ("nil".into(), true),
            _ => match first_error(protocol, response) {
                Some(code) => (format!("error {code}"), true),
                None => ("ok".into(), false),
            },
        };
        Some(Self { words, is_error })
    }
}
