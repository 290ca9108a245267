//! Opens connections to nodes that may be partitioned, slow, or both.

use std::net::SocketAddr;
use std::time::Duration;

use quinn::{ClientConfig, Connecting, Connection, ConnectionError, Endpoint};
use tokio::task::JoinSet;

/// The time limit for the first response. It allows 300 ms of latency each way, and is short enough
/// to retry soon after a heal.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(800);
/// The interval between attempts to connect.
const DIAL_EVERY: Duration = Duration::from_millis(150);

/// The error of a failed dial. No request was sent.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// The dial could not be started.
    #[error("cannot dial: {0}")]
    Dial(#[from] quinn::ConnectError),
    /// The handshake failed.
    #[error("handshake failed: {0}")]
    Handshake(#[from] ConnectionError),
    /// The node did not respond in time.
    #[error("no response within {} ms", RESPONSE_TIMEOUT.as_millis())]
    TimedOut,
}

/// Dials the node named `name` once.
///
/// # Errors
///
/// If the node does not respond in time, or either end rejects the other's certificate.
pub async fn connect(
    endpoint: &Endpoint,
    config: ClientConfig,
    address: SocketAddr,
    name: &str,
) -> Result<Connection, ConnectError> {
    let connecting = endpoint.connect_with(config, address, name)?;
    let handshake = first_response(connecting).await?;
    Ok(handshake.await?)
}

/// Dials the node named `name` until it responds. Calls `on_timeout` whenever an attempt gets no
/// response in time.
///
/// A single attempt would retransmit at doubling intervals, and notice a healed link late, so
/// several run at once. The first one that gets a response is finished, however slowly, and the
/// others end. On an overloaded host, handshakes that are given up and repeated would add to the
/// load until none succeeds.
///
/// # Errors
///
/// If either end rejects the other's certificate, or the link breaks during the handshake.
pub async fn dial(
    endpoint: &Endpoint,
    config: &ClientConfig,
    address: SocketAddr,
    name: &str,
    on_timeout: impl Fn(),
) -> Result<Connection, ConnectError> {
    let mut attempts = JoinSet::new();
    let mut next = tokio::time::interval(DIAL_EVERY);
    let handshake = loop {
        tokio::select! {
            _ = next.tick() => {
                let connecting = endpoint.connect_with(config.clone(), address, name)?;
                attempts.spawn(first_response(connecting));
            }
            Some(ended) = attempts.join_next() => match ended.expect("a dial neither panics nor is aborted") {
                Err(ConnectError::TimedOut) => on_timeout(),
                ended => break ended?,
            },
        }
    };
    drop(attempts);
    Ok(handshake.await?)
}

/// Waits until the node has responded with its side of the handshake.
async fn first_response(mut connecting: Connecting) -> Result<Connecting, ConnectError> {
    match tokio::time::timeout(RESPONSE_TIMEOUT, connecting.handshake_data()).await {
        Ok(Ok(_)) => Ok(connecting),
        Ok(Err(error)) => Err(error.into()),
        Err(_) => Err(ConnectError::TimedOut),
    }
}
