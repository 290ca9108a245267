//! QUIC endpoints, configured for links that are cut and healed.
//!
//! With default settings a healed link can stay silent for half the length of the cut: heartbeats
//! fill the congestion window, and probes follow at doubling intervals. So the window is fixed, and
//! a silent connection is dropped and dialled again (`peers.rs`).

use std::any::Any;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use quinn::congestion::{Controller, ControllerFactory};
use quinn::crypto::rustls::{QuicClientConfig, QuicServerConfig};
use quinn::{
    ClientConfig, ConnectionError, Endpoint, EndpointConfig, ServerConfig, TransportConfig,
    TransportErrorCode, VarInt,
};
use quinn_proto::HashedConnectionIdGenerator;
use ring::hmac;
use rustls::crypto::CryptoProvider;
use rustls::server::WebPkiClientVerifier;
use rustls::{NamedGroup, RootCertStore};

use super::certificates::Identity;
use super::error::Error;

/// The protocol between nodes.
pub const PEER_ALPN: &[u8] = b"faultline-raft/1";
/// The protocol between clients and nodes.
pub const CLIENT_ALPN: &[u8] = b"faultline-kv/4";

/// The assumed round-trip time before the first measurement. It determines the first
/// retransmissions.
const INITIAL_RTT: Duration = Duration::from_millis(20);
/// The idle time after which a connection is lost. It limits how long a client waits for a dead
/// node.
const IDLE_TIMEOUT_MS: u32 = 3_000;
/// The keep-alive interval. It makes silence a sign of a broken link.
const KEEP_ALIVE: Duration = Duration::from_millis(200);
/// The maximal bytes in flight, more than Raft's bounded outboxes can fill during a cut.
const WINDOW_BYTES: u64 = 4 * 1024 * 1024;
/// The maximal number of open streams that a dialling end may have, such as pending client
/// requests. The library allocates some hundred bytes for each in advance.
const STREAMS_MAX: u32 = 256;
/// The maximal number of a peer's messages in flight: enough for 300 ms of latency each way at some
/// thousand messages a second.
const PEER_STREAMS_MAX: u32 = 4_096;

/// Opens an endpoint that accepts peers and clients, and can dial.
pub fn listening(address: SocketAddr, identity: &Identity) -> Result<Endpoint, Error> {
    let server = server_config(identity)?;
    endpoint(address, restart_config(identity), Some(server))
}

/// Opens an endpoint that only dials, on this machine.
pub fn dialing() -> Result<Endpoint, Error> {
    dialing_from(Ipv4Addr::LOCALHOST.into())
}

/// Opens an endpoint that only dials, from this address.
pub fn dialing_from(from: IpAddr) -> Result<Endpoint, Error> {
    endpoint(SocketAddr::new(from, 0), EndpointConfig::default(), None)
}

/// Lets peers detect a restart at once. A restarted node responds to packets of unknown connections
/// with a stateless reset, which peers accept only if reset key and connection ids match those of
/// the earlier incarnation. So both are derived from the node's private key.
fn restart_config(identity: &Identity) -> EndpointConfig {
    let secret = hmac::Key::new(hmac::HMAC_SHA256, identity.key.secret_der());
    let reset_key = hmac::sign(&secret, b"faultline stateless reset");
    let ids = hmac::sign(&secret, b"faultline connection ids");
    let mut id_key = [0; 8];
    id_key.copy_from_slice(&ids.as_ref()[..8]);
    let mut config =
        EndpointConfig::new(Arc::new(hmac::Key::new(hmac::HMAC_SHA256, reset_key.as_ref())));
    config.cid_generator(move || {
        Box::new(HashedConnectionIdGenerator::from_key(u64::from_le_bytes(id_key)))
    });
    config
}

fn endpoint(
    address: SocketAddr,
    config: EndpointConfig,
    server: Option<ServerConfig>,
) -> Result<Endpoint, Error> {
    let socket_error = |source| Error::Socket { address, source };
    let socket = std::net::UdpSocket::bind(address).map_err(socket_error)?;
    let runtime = Arc::new(quinn::TokioRuntime);
    Endpoint::new(config, server, socket, runtime).map_err(socket_error)
}

fn server_config(identity: &Identity) -> Result<ServerConfig, Error> {
    let provider = provider();
    let verifier =
        WebPkiClientVerifier::builder_with_provider(roots(identity)?.into(), provider.clone())
            .build()
            .map_err(|error| rustls::Error::General(error.to_string()))?;
    let mut tls = rustls::ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .with_client_cert_verifier(verifier)
        .with_single_cert(vec![identity.certificate.clone()], identity.key.clone_key())?;
    tls.alpn_protocols = vec![PEER_ALPN.to_vec(), CLIENT_ALPN.to_vec()];
    let crypto = QuicServerConfig::try_from(tls)
        .map_err(|error| rustls::Error::General(error.to_string()))?;
    let mut config = ServerConfig::with_crypto(Arc::new(crypto));
    config.transport_config(transport_config(STREAMS_MAX));
    config.migration(false); // Each link has a fixed address.
    Ok(config)
}

/// The reason why a connection failed, if either end rejected a certificate.
pub(crate) fn refusal(error: &ConnectionError) -> Option<String> {
    // Codes from 0x100 on are TLS alerts (RFC 9001, 4.8).
    let is_alert = |code: TransportErrorCode| (0x100..0x200).contains(&u64::from(code));
    match error {
        ConnectionError::TransportError(error) if is_alert(error.code) => Some(error.to_string()),
        ConnectionError::ConnectionClosed(close) if is_alert(close.error_code) => {
            Some(close.to_string())
        }
        _ => None,
    }
}

/// Creates the configuration for dialling a node as a peer or as a client.
///
/// # Errors
///
/// If the certificate and the key do not match, or cannot be used.
pub fn client_config(identity: &Identity, alpn: &[u8]) -> Result<ClientConfig, Error> {
    let mut tls = rustls::ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .with_root_certificates(roots(identity)?)
        .with_client_auth_cert(vec![identity.certificate.clone()], identity.key.clone_key())?;
    tls.alpn_protocols = vec![alpn.to_vec()];
    let crypto = QuicClientConfig::try_from(tls)
        .map_err(|error| rustls::Error::General(error.to_string()))?;
    let mut config = ClientConfig::new(Arc::new(crypto));
    // The accepting end opens no streams.
    config.transport_config(transport_config(0));
    Ok(config)
}

/// Raises the limit on streams for an accepted peer.
pub(super) fn raise_stream_limit(connection: &quinn::Connection) {
    connection.set_max_concurrent_uni_streams(PEER_STREAMS_MAX.into());
}

/// Named explicitly, because the default panics if the build contains two providers.
#[expect(deprecated, reason = "ring is the one provider; tests need no post-quantum key exchange")]
fn provider() -> Arc<CryptoProvider> {
    let mut provider = rustls::crypto::ring::default_provider();
    // Nodes dial often during faults, and the default, P-384, takes most of a handshake's time.
    // `false` sorts first, so this moves X25519 to the front.
    provider.kx_groups.sort_by_key(|group| group.name() != NamedGroup::X25519);
    Arc::new(provider)
}

fn roots(identity: &Identity) -> Result<RootCertStore, Error> {
    let mut roots = RootCertStore::empty();
    roots.add(identity.authority.clone())?;
    Ok(roots)
}

fn transport_config(streams_max: u32) -> Arc<TransportConfig> {
    let mut config = TransportConfig::default();
    config
        .initial_rtt(INITIAL_RTT)
        .max_idle_timeout(Some(VarInt::from_u32(IDLE_TIMEOUT_MS).into()))
        .keep_alive_interval(Some(KEEP_ALIVE))
        .max_concurrent_bidi_streams(streams_max.into())
        .max_concurrent_uni_streams(streams_max.into())
        .congestion_controller_factory(Arc::new(FixedWindow));
    Arc::new(config)
}

/// Disables congestion control. Test links lose packets on purpose, and slowing down would turn a
/// small loss into an outage.
#[derive(Clone, Debug)]
struct FixedWindow;

impl ControllerFactory for FixedWindow {
    fn build(self: Arc<Self>, _now: Instant, _mtu: u16) -> Box<dyn Controller> {
        Box::new(Self)
    }
}

impl Controller for FixedWindow {
    fn on_congestion_event(&mut self, _: Instant, _: Instant, _: bool, _: u64) {}

    fn on_mtu_update(&mut self, _: u16) {}

    fn window(&self) -> u64 {
        WINDOW_BYTES
    }

    fn clone_box(&self) -> Box<dyn Controller> {
        Box::new(self.clone())
    }

    fn initial_window(&self) -> u64 {
        WINDOW_BYTES
    }

    fn into_any(self: Box<Self>) -> Box<dyn Any> {
        self
    }
}
