//! HTTP for registries: which connections are allowed, and who gets which credentials.

use std::collections::HashMap;
use std::io::{self, Read};
use std::net::IpAddr;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, anyhow, bail, ensure};
use faultline_base::sanitize;
use serde_json::Value;
use ureq::http::{Method, Request, Response, Uri};
use ureq::tls::TlsConfig;
use ureq::{Agent, AsSendBody, Body, BodyReader};

use super::proxy;
use super::retry::{self, Cause, Unavailable};
use crate::limits;

/// How long it may take to resolve a name, and to connect.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a server may be silent. A slow download as a whole has no limit.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(60);
const REDIRECTS_MAX: usize = 10;

/// The connection to a registry, and to the servers that it refers to.
pub(super) struct Client {
    agent: Agent,
    /// The host and port of the registry.
    host: String,
    is_local: bool,
    /// Whether the registry is local and does not speak TLS.
    is_plain: bool,
}

/// The response at the end of all redirects.
pub(super) struct Reply {
    /// The scheme, host and port of the server. Only this is shown, since a URL may hold a secret.
    pub(super) origin: String,
    response: Response<Body>,
}

impl Client {
    pub(super) fn new(host: &str, tls: TlsConfig) -> Result<Self> {
        let config = Agent::config_builder()
            .user_agent(concat!("faultline/", env!("CARGO_PKG_VERSION")))
            .tls_config(tls)
            .http_status_as_error(false)
            .max_redirects(0)
            .proxy(None)
            // No timeout for name resolution, which has its own: ureq would leave a thread behind,
            // and the process could not enter a user namespace.
            .timeout_connect(Some(CONNECT_TIMEOUT))
            .timeout_recv_response(Some(SILENCE_TIMEOUT))
            .timeout_per_read(Some(SILENCE_TIMEOUT))
            .timeout_per_write(Some(SILENCE_TIMEOUT));
        let is_local = is_loopback(&format!("https://{host}").parse()?);
        let agent = config.build().new_agent();
        let mut client = Self { agent, host: host.into(), is_local, is_plain: false };
        client.is_plain = is_local && client.lacks_tls()?;
        Ok(client)
    }

    /// Returns the origin of the registry.
    pub(super) fn origin(&self) -> String {
        format!("{}://{}", if self.is_plain { "http" } else { "https" }, self.host)
    }

    /// Follows redirects. Each server gets only the authorization for its own origin.
    pub(super) fn follow(
        &self,
        method: &Method,
        mut url: Uri,
        accepted: &str,
        authorizations: &HashMap<String, String>,
    ) -> Result<Reply> {
        for _ in 0..=REDIRECTS_MAX {
            let mut request =
                Request::builder().method(method).uri(&url).header("accept", accepted);
            if let Some(authorization) = authorizations.get(&origin(&url)) {
                request = request.header("authorization", authorization);
            }
            let reply = self.send(request.body(())?)?;
            if ![301, 302, 303, 307, 308].contains(&reply.status()) {
                return Ok(reply);
            }
            let target = reply.headers("location").next().and_then(|target| joined(&url, target));
            url = target.with_context(|| format!("{} sent a malformed redirect", reply.origin))?;
        }
        bail!("more than {REDIRECTS_MAX} redirects")
    }

    pub(super) fn send(&self, request: Request<impl AsSendBody>) -> Result<Reply> {
        let origin = origin(request.uri());
        ensure!(
            is_allowed(request.uri(), self.is_local),
            "the registry refers to {origin}, but only servers on loopback may lack HTTPS"
        );
        let proxy = if is_loopback(request.uri()) {
            None
        } else {
            proxy::for_url(request.uri(), |name| std::env::var(name).ok())?
        };
        let request = self.agent.configure_request(request).proxy(proxy).build();
        let response = self.agent.run(request).map_err(|error| Unavailable::of(&origin, &error))?;
        Ok(Reply { origin, response })
    }

    /// Probes the registry by HTTPS. A failed connection means plain HTTP; a refusal in TLS does
    /// not.
    fn lacks_tls(&self) -> Result<bool> {
        let probe = Request::head(self.origin() + "/v2/").body(())?;
        Ok(self.send(probe).is_err_and(|error| retry::cause(&error) == Some(Cause::Connection)))
    }
}

impl Reply {
    pub(super) fn status(&self) -> u16 {
        self.response.status().as_u16()
    }

    /// Whether the status is temporary: a timeout, a rate limit, or a server error other than 501.
    pub(super) fn is_unavailable(&self) -> bool {
        matches!(self.status(), 408 | 429 | 500 | 502..)
    }

    pub(super) fn headers(&self, name: &str) -> impl Iterator<Item = &str> {
        self.response.headers().get_all(name).into_iter().filter_map(|value| value.to_str().ok())
    }

    pub(super) fn into_reader(self) -> Download {
        Download { origin: self.origin, body: self.response.into_body().into_reader() }
    }

    pub(super) fn into_document(self) -> Result<Vec<u8>> {
        limits::read_document(self.into_reader())
    }

    /// Describes a response that is no success, with the explanation of the server.
    pub(super) fn into_error(self) -> anyhow::Error {
        let mut reason = format!("{} responded with {}", self.origin, self.response.status());
        let is_unavailable = self.is_unavailable();
        let pause = self
            .headers("retry-after")
            .find_map(|it| retry::requested_pause(it, SystemTime::now()));
        let body = self.into_document().unwrap_or_default();
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        if let Some(message) = body["errors"][0]["message"].as_str() {
            reason += &format!(" ({})", sanitize::line(&message));
        }
        if is_unavailable {
            Unavailable { reason, cause: Cause::Busy(pause) }.into()
        } else {
            anyhow!(reason)
        }
    }
}

/// The body of a response.
pub(super) struct Download {
    origin: String,
    body: BodyReader<'static>,
}

impl Read for Download {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.body.read(buffer).map_err(|error| {
            let reason = format!("truncated: the download from {} failed: {error}", self.origin);
            io::Error::new(error.kind(), Unavailable { reason, cause: Cause::Connection })
        })
    }
}

impl Unavailable {
    fn of(origin: &str, error: &ureq::Error) -> Self {
        let tls = match error {
            ureq::Error::Rustls(error) => Some(error),
            ureq::Error::Io(error) => error.get_ref().and_then(|inner| inner.downcast_ref()),
            _ => None,
        };
        let advice = match tls {
            Some(rustls::Error::InvalidCertificate(_)) => {
                "; put the certificate of its authority into ~/.docker/certs.d/HOST:PORT/ca.crt, \
                 or pull with Docker and use `docker-daemon:`"
            }
            Some(rustls::Error::InvalidMessage(_)) => "; only servers on loopback may lack HTTPS",
            _ => "",
        };
        Self {
            reason: format!("cannot reach {origin}: {}{advice}", sanitize::line(error)),
            cause: match tls {
                None | Some(rustls::Error::InvalidMessage(_)) => Cause::Connection,
                Some(_) => Cause::TlsRefusal,
            },
        }
    }
}

pub(super) fn origin(url: &Uri) -> String {
    let port = url.port().map(|port| format!(":{port}")).unwrap_or_default();
    format!("{}://{}{port}", url.scheme_str().unwrap_or_default(), url.host().unwrap_or_default())
}

fn is_loopback(url: &Uri) -> bool {
    let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// Whether a URL may be requested. Plain HTTP needs both the URL and the registry on loopback, so
/// that a remote registry cannot direct requests at the services of this host.
fn is_allowed(url: &Uri, registry_is_local: bool) -> bool {
    match url.scheme_str() {
        Some("https") => true,
        Some("http") => registry_is_local && is_loopback(url),
        _ => false,
    }
}

/// Resolves the target of a redirect.
fn joined(base: &Uri, target: &str) -> Option<Uri> {
    let has_scheme = target.split(['/', '?']).next()?.ends_with(':');
    if has_scheme {
        return target.parse().ok();
    }
    let absolute = match target.as_bytes() {
        [b'/', b'/', ..] => format!("{}:{target}", base.scheme_str()?),
        [b'/', ..] => origin(base) + target,
        _ => {
            let (directory, _) = base.path().rsplit_once('/')?;
            format!("{}{directory}/{target}", origin(base))
        }
    };
    absolute.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_http_is_only_allowed_from_loopback_to_loopback() {
        let allowed = |url: &str, is_local| is_allowed(&url.parse().unwrap(), is_local);
        for url in ["http://localhost:1", "http://127.1.2.3", "http://[::1]:1", "https://a.test"] {
            assert!(allowed(url, true), "{url}");
        }
        for url in ["http://a.test", "http://localhost.test", "http://localhost@a.test", "/path"] {
            assert!(!allowed(url, true), "{url}");
        }
        assert!(!allowed("http://localhost", false));
    }

    #[test]
    fn redirects_may_be_relative() {
        let base = "https://a.test:1/v2/b?c".parse().unwrap();
        let target = |target| joined(&base, target).unwrap().to_string();
        assert_eq!(target("https://b.test/c?d"), "https://b.test/c?d");
        assert_eq!(target("//b.test/c"), "https://b.test/c");
        assert_eq!(target("/c?d=https://e"), "https://a.test:1/c?d=https://e");
        assert_eq!(target("sha256:1"), "https://a.test:1/v2/sha256:1");
    }
}
