//! Who may read the runs.

use std::net::IpAddr;

use axum::extract::connect_info::Connected;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::serve::IncomingStream;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use faultline_os::connection_owner;
use sha2::{Digest, Sha256};
use tokio::net::TcpListener;

/// Who may read the runs: whoever knows the token, or without one, the user who serves them.
pub struct Access {
    /// The fingerprint of the token. Comparing it takes as long for every wrong token.
    token: Option<[u8; 32]>,
}

/// Who has opened a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Peer {
    OwnUser,
    Stranger,
}

impl Connected<IncomingStream<'_, TcpListener>> for Peer {
    fn connect_info(stream: IncomingStream<'_, TcpListener>) -> Self {
        let server = stream.io().local_addr();
        match server.and_then(|server| connection_owner::is_own(*stream.remote_addr(), server)) {
            Ok(true) => Self::OwnUser,
            Ok(false) | Err(_) => Self::Stranger,
        }
    }
}

impl Access {
    pub fn new(token: Option<&str>) -> Self {
        Self { token: token.map(|token| Sha256::digest(token).into()) }
    }

    /// Returns the response to a request that is not permitted.
    pub(super) fn refusal(&self, headers: &HeaderMap, peer: Peer) -> Option<Response> {
        let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
        match self.token {
            Some(token) => {
                let given = text(header::AUTHORIZATION).and_then(token_of);
                let is_right =
                    given.is_some_and(|given| <[u8; 32]>::from(Sha256::digest(given)) == token);
                if is_right {
                    return None;
                }
                let ask = [(header::WWW_AUTHENTICATE, "Basic realm=\"faultline\"")];
                let reason =
                    "the password is the token of `faultline serve`; any user name will do";
                Some((StatusCode::UNAUTHORIZED, ask, reason).into_response())
            }
            None if peer != Peer::OwnUser => {
                let reason = "this connection is not known to be of the user who started `faultline serve`; to admit others, set FAULTLINE_TOKEN to a password";
                Some((StatusCode::FORBIDDEN, reason).into_response())
            }
            // The domain of another site may lead to this machine (DNS rebinding). Its scripts
            // could read the runs.
            None => {
                let is_local = text(header::HOST).is_some_and(is_loopback);
                if is_local {
                    return None;
                }
                let reason = "without a token, use the address that `faultline serve` printed";
                Some((StatusCode::FORBIDDEN, reason).into_response())
            }
        }
    }
}

/// Reads the token from `Bearer TOKEN`, or from the user and password of a browser.
fn token_of(authorization: &str) -> Option<Vec<u8>> {
    let (scheme, value) = authorization.split_once(' ')?;
    if scheme.eq_ignore_ascii_case("bearer") {
        return Some(value.into());
    }
    if !scheme.eq_ignore_ascii_case("basic") {
        return None;
    }
    let credentials = STANDARD.decode(value).ok()?;
    let colon = credentials.iter().position(|byte| *byte == b':')?;
    Some(credentials[colon + 1..].to_vec())
}

/// Whether the header `Host` names this machine: `localhost:8080`, `127.0.0.1`, `[::1]:80`.
fn is_loopback(host: &str) -> bool {
    let name = match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name,
        _ => host,
    };
    let address = name.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
    name == "localhost" || address.is_ok_and(|address| address.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(access: &Access, name: header::HeaderName, value: &str) -> Option<u16> {
        let headers = HeaderMap::from_iter([(name, value.parse().unwrap())]);
        access.refusal(&headers, Peer::OwnUser).map(|refusal| refusal.status().as_u16())
    }

    #[test]
    fn without_a_token_only_names_of_this_machine_are_served() {
        let access = Access::new(None);
        for host in ["localhost", "localhost:80", "127.0.0.1:8080", "[::1]:80", "[::1]"] {
            assert_eq!(status(&access, header::HOST, host), None, "{host}");
        }
        for host in ["evil.example", "localhost.evil.example:80", "192.0.2.1:80", "", "::"] {
            assert_eq!(status(&access, header::HOST, host), Some(403), "{host}");
        }
        assert!(access.refusal(&HeaderMap::new(), Peer::OwnUser).is_some());
    }

    #[test]
    fn token_is_a_password_or_a_bearer_token() {
        let access = Access::new(Some("se:cret"));
        let basic = |text: &str| format!("Basic {}", STANDARD.encode(text));
        for right in ["Bearer se:cret".into(), basic("anybody:se:cret"), basic(":se:cret")] {
            assert_eq!(status(&access, header::AUTHORIZATION, &right), None, "{right}");
        }
        for wrong in
            ["Bearer secret".into(), "Bearer".into(), basic("se"), basic("x:"), "Basic !".into()]
        {
            assert_eq!(status(&access, header::AUTHORIZATION, &wrong), Some(401), "{wrong}");
        }
        assert_eq!(status(&access, header::HOST, "localhost"), Some(401));
    }
}
