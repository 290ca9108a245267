//! The handshake and authentication of MySQL.

use mysql_common::auth::plugins::{AuthProc, ChallengeResponsePlugin, Context, Response};
use mysql_common::constants::CapabilityFlags;
use mysql_common::io::ParseBuf;
use mysql_common::packets::{AuthPlugin, AuthSwitchRequest, HandshakePacket, HandshakeResponse};
use mysql_common::proto::MySerialize;

use super::super::sql::Failure;
use super::connection::{CAPABILITIES, Connection, OK, malformed};
use crate::http::RESPONSE_BYTES_MAX;
use crate::system_file::file::clients::mysql::Account;

/// The first bytes of packets: data for the current plugin, and a change to another.
const MORE_DATA: u8 = 0x01;
const SWITCH: u8 = 0xfe;
/// The longest exchange has a switch, a cache miss, the public key and the result.
const ROUNDS_MAX: usize = 4;
/// The request for TLS is the beginning of the response to the greeting, up to the user name.
const TLS_REQUEST_BYTES: usize = 32;

/// An authentication by one plugin.
struct Exchange<'a> {
    plugin: AuthProc,
    account: &'a Account,
    nonce: Vec<u8>,
}

/// What a plugin needs to know.
struct Secrets<'a> {
    account: &'a Account,
    nonce: &'a [u8],
}

/// Connects and logs in.
pub(super) async fn log_in(address: &str, account: &Account) -> Result<Connection, Failure> {
    let mut connection = Connection::connect(address).await?;
    let (mut exchange, response) = greet(&connection.receive().await?, account)?;
    if let Some(tls) = &account.tls {
        connection.send(&response[..TLS_REQUEST_BYTES]).await?;
        connection = connection.start_tls(tls).await?;
    }
    connection.send(&response).await?;

    // The server sends challenges, or switches the plugin, until it accepts the login.
    for _ in 0..ROUNDS_MAX {
        let packet = connection.receive().await?;
        let response = match packet.split_first() {
            Some((&OK, _)) => return Ok(connection),
            Some((&MORE_DATA, challenge)) => exchange.respond(challenge)?,
            Some((&SWITCH, _)) => {
                let switch: AuthSwitchRequest<'_> =
                    ParseBuf(&packet).parse(()).map_err(malformed)?;
                exchange =
                    Exchange::new(&switch.auth_plugin(), account, switch.plugin_data().to_vec())?;
                exchange.respond(switch.plugin_data())?
            }
            _ => break,
        };
        if let Some(data) = response.data() {
            connection.send(data).await?;
        }
    }
    Err(malformed("an unexpected step of the authentication"))
}

/// Starts the authentication. Returns its state, and the response to the greeting of the server.
fn greet<'a>(greeting: &[u8], account: &'a Account) -> Result<(Exchange<'a>, Vec<u8>), Failure> {
    let greeting: HandshakePacket<'_> = ParseBuf(greeting).parse(()).map_err(malformed)?;
    // This is only the default of the server. It switches to the plugin of the account.
    let plugin = greeting.auth_plugin().filter(is_supported);
    let plugin = plugin.unwrap_or(AuthPlugin::MysqlNativePassword);
    let mut exchange = Exchange::new(&plugin, account, greeting.nonce())?;
    let proof = exchange.respond(&greeting.nonce())?;
    let response = HandshakeResponse::new(
        proof.data(),
        greeting.server_version_parsed().unwrap_or_default(),
        Some(account.user.as_bytes()),
        None::<&[u8]>,
        Some(plugin),
        capabilities(&greeting, account)?,
        None,
        RESPONSE_BYTES_MAX as u32,
    );
    let mut packet = Vec::new();
    response.serialize(&mut packet);
    Ok((exchange, packet))
}

fn capabilities(
    greeting: &HandshakePacket<'_>,
    account: &Account,
) -> Result<CapabilityFlags, Failure> {
    match (&account.tls, greeting.capabilities().contains(CapabilityFlags::CLIENT_SSL)) {
        (None, _) => Ok(CAPABILITIES),
        (Some(_), true) => Ok(CAPABILITIES | CapabilityFlags::CLIENT_SSL),
        (Some(_), false) => Err(Failure::Lost("the server does not offer TLS".into())),
    }
}

fn is_supported(plugin: &AuthPlugin<'_>) -> bool {
    matches!(plugin, AuthPlugin::MysqlNativePassword | AuthPlugin::CachingSha2Password)
}

impl<'a> Exchange<'a> {
    fn new(plugin: &AuthPlugin<'_>, account: &'a Account, nonce: Vec<u8>) -> Result<Self, Failure> {
        if is_supported(plugin)
            && let Ok(plugin) = plugin.init()
        {
            return Ok(Self { plugin, account, nonce });
        }
        Err(Failure::Lost(format!(
            "the server wants the authentication plugin {}; give the user mysql_native_password \
             or caching_sha2_password",
            String::from_utf8_lossy(plugin.as_bytes())
        )))
    }

    fn respond(&mut self, challenge: &[u8]) -> Result<Response, Failure> {
        let secrets = Secrets { account: self.account, nonce: &self.nonce };
        self.plugin.run(secrets, challenge).map_err(malformed)
    }
}

impl Context for Secrets<'_> {
    fn pass(&self) -> &[u8] {
        self.account.password.as_bytes()
    }

    fn scramble(&self) -> &[u8] {
        self.nonce
    }

    fn is_ipc_transport(&self) -> bool {
        false
    }

    fn is_tls_transport(&self) -> bool {
        self.account.tls.is_some()
    }

    // The plugin then asks the server for it.
    fn server_key_pem(&self) -> Option<&[u8]> {
        None
    }
}
