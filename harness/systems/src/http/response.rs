//! What can come of a request, also of one by a command or over bare TCP.

use checker::history::Cause;
use faultline_spec::template::Scope;
use serde_json::Value;
use thiserror::Error;
use tokio::time::{Instant, timeout_at};

use self::NoResponse::{Disconnected, NotSent, TimedOut};

/// The most bytes that are read of a response. In a set of etcd each element takes some 100.
pub const RESPONSE_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Why a request has no response.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum NoResponse {
    /// Nothing of the request left, so it certainly has no effect.
    #[error("not sent: {0}")]
    NotSent(String),
    /// The request may have an effect, now or later.
    #[error("{0}")]
    Disconnected(String),
    /// The same, because the time was up.
    #[error("timed out")]
    TimedOut,
}

impl NoResponse {
    pub fn cause(&self) -> Cause {
        match self {
            NotSent(_) => Cause::NotSent,
            Disconnected(_) => Cause::Disconnected,
            TimedOut => Cause::Timeout,
        }
    }
}

/// A response.
pub struct Received {
    /// The variables of the request and the response.
    pub scope: Scope,
    /// The body, if only the end of the connection marks its end, as for a truncated one.
    pub unframed: Option<String>,
    /// Such a body if it is a whole JSON value. It may still be the first of several.
    pub first_value: Option<String>,
}

impl Received {
    pub fn complete(scope: Scope) -> Self {
        Self { scope, unframed: None, first_value: None }
    }

    /// All JSON values but numbers show their own end.
    pub fn without_length(scope: Scope, body: String) -> Self {
        if serde_json::from_str::<Value>(&body).is_ok_and(|it| !it.is_number()) {
            Self { scope, unframed: None, first_value: Some(body) }
        } else {
            Self { scope, unframed: Some(body), first_value: None }
        }
    }
}

/// Waits for something that happens before a request is sent.
pub async fn within<T>(
    deadline: Instant,
    future: impl Future<Output = T>,
) -> Result<T, NoResponse> {
    timeout_at(deadline, future).await.map_err(|_| NotSent("no connection in time".into()))
}
