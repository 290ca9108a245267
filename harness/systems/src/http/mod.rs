//! Sends the HTTP requests of system files, and makes TLS connections for the built-in clients.

mod client;
mod request;
mod response;
mod tls;

pub use client::{HttpClient, shown, try_request};
pub use request::{BasicAuth, HttpRequest, TlsSpec};
pub use response::{NoResponse, RESPONSE_BYTES_MAX, Received, within};
pub use tls::{Connector, Tls};
