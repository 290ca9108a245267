//! Retries requests after transient failures, with exponential backoff.

use std::time::{Duration, SystemTime};
use std::{fmt, io};

use anyhow::Result;
use faultline_base::err;

/// The pauses before each retry, in seconds, unless the server asks for others.
const PAUSES: [u64; 4] = [1, 2, 4, 8];
/// The longest `Retry-After` that is awaited. An exhausted quota takes hours.
const PAUSE_MAX: Duration = Duration::from_secs(120);

/// A failure that says nothing about the image.
#[derive(Debug)]
pub(super) struct Unavailable {
    pub(super) reason: String,
    pub(super) cause: Cause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    Connection,
    /// The server speaks TLS, but the two sides do not accept each other.
    TlsRefusal,
    /// A status such as 429 or 503, with its `Retry-After`.
    Busy(Option<Duration>),
}

pub(crate) fn is_unavailable(error: &anyhow::Error) -> bool {
    cause(error).is_some()
}

/// Repeats a download while the server is busy or the connection breaks.
pub(super) fn download<T>(attempt: impl FnMut() -> Result<T>) -> Result<T> {
    repeat(|cause| cause != Cause::TlsRefusal, attempt)
}

/// Repeats the first request while the server is busy. A wrong host name fails at once.
pub(crate) fn while_busy<T>(attempt: impl FnMut() -> Result<T>) -> Result<T> {
    repeat(|cause| matches!(cause, Cause::Busy(_)), attempt)
}

/// Parses `Retry-After`, which is a number of seconds or a date.
pub(super) fn requested_pause(header: &str, now: SystemTime) -> Option<Duration> {
    header.parse().map(Duration::from_secs).ok().or_else(|| {
        let date = chrono::DateTime::parse_from_rfc2822(header).ok()?;
        SystemTime::from(date).duration_since(now).ok()
    })
}

/// Returns the cause of an [`Unavailable`], which a reader may have wrapped in an I/O error.
pub(super) fn cause(error: &anyhow::Error) -> Option<Cause> {
    let inner = || error.downcast_ref::<io::Error>()?.get_ref()?.downcast_ref();
    error.downcast_ref::<Unavailable>().or_else(inner).map(|failure| failure.cause)
}

fn repeat<T>(is_transient: fn(Cause) -> bool, mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    for default in PAUSES {
        let error = match attempt() {
            Err(error) if cause(&error).is_some_and(is_transient) => error,
            result => return result,
        };
        let pause = match cause(&error) {
            // 0, or a date that a skewed clock has passed, would use up all retries at once.
            Some(Cause::Busy(Some(requested))) if requested.is_zero() => {
                Duration::from_secs(default) / 4
            }
            Some(Cause::Busy(Some(requested))) => requested,
            _ => Duration::from_secs(default),
        };
        let seconds = pause.as_secs();
        if pause > PAUSE_MAX {
            return Err(error.context(format!("the registry asks to try again in {seconds} s")));
        }
        err!("faultline: trying again in {seconds} s: {error:#}");
        std::thread::sleep(pause);
    }
    attempt()
}

impl fmt::Display for Unavailable {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.reason)
    }
}

impl std::error::Error for Unavailable {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_is_seconds_or_a_date() {
        let pause = |header| requested_pause(header, SystemTime::UNIX_EPOCH).map(|it| it.as_secs());
        let headers = ["7", "Thu, 01 Jan 1970 00:01:00 GMT", "-1", "soon"];
        assert_eq!(headers.map(pause), [Some(7), Some(60), None, None]);
    }
}
