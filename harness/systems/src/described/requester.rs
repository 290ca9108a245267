//! Sends requests to a system, and tells apart those that were never sent from those without an
//! answer.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use faultline_spec::template::{Scope, Template, arguments};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{CONTENT_TYPE, HOST, HeaderValue};
use hyper::{Response, Uri};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use thiserror::Error;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout_at};
use tokio_util::task::AbortOnDropHandle;

use super::program::Launcher;
use super::request::{HttpRequest, Request, TcpRequest, port};

/// The most bytes that are read of an answer. In a set of etcd each element takes some 100.
pub(super) const ANSWER_BYTES_MAX: usize = 64 * 1024 * 1024;

/// The address of the node that is asked.
pub(super) static NODE_ADDRESS: LazyLock<Template> =
    LazyLock::new(|| Template::parse("{{ node.address }}").expect("it is well-formed"));

/// Why a request has no answer.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub(crate) enum Unanswered {
    /// Nothing of the request left, so it certainly has no effect.
    #[error("not sent: {0}")]
    NotSent(String),
    /// The request may have an effect, now or later.
    #[error("{0}")]
    NoAnswer(String),
}

use Unanswered::{NoAnswer, NotSent};

/// Sends requests one after the other. It keeps one HTTP connection open to each server.
#[derive(Debug)]
pub(crate) struct Requester {
    launcher: Launcher,
    /// Open connections without a request in flight, by host and port.
    idle: BTreeMap<String, HttpConnection>,
}

/// A connection, and the task that moves its bytes.
#[derive(Debug)]
struct HttpConnection {
    sender: SendRequest<Full<Bytes>>,
    _driver: AbortOnDropHandle<()>,
}

impl Requester {
    pub(crate) fn new(launcher: Launcher) -> Self {
        Self { launcher, idle: BTreeMap::new() }
    }

    /// Closes all connections.
    pub(crate) fn disconnect(&mut self) {
        self.idle.clear();
    }

    /// Sends a request. Returns the scope with the names of the answer (`status`, `body`, …).
    ///
    /// A request is never sent twice. After the time limit its connection or program is gone, so a
    /// late answer meets nobody.
    pub(crate) async fn ask(
        &mut self,
        request: &Request,
        scope: &Scope,
        limit: Duration,
    ) -> Result<Scope, Unanswered> {
        let deadline = Instant::now() + limit;
        match request {
            Request::Http(http) => self.http(http, scope, deadline).await,
            Request::Command(command) => self.command(command, scope, deadline).await,
            Request::Tcp(tcp) => exchange(tcp, scope, deadline).await,
            Request::Log(_) => Err(NotSent("a log answers no requests".into())),
        }
    }

    async fn http(
        &mut self,
        request: &HttpRequest,
        scope: &Scope,
        deadline: Instant,
    ) -> Result<Scope, Unanswered> {
        let (authority, mut request) = rendered(request, scope).map_err(NotSent)?;
        loop {
            let idle = self.idle.remove(&authority).filter(|open| !open.sender.is_closed());
            let was_idle = idle.is_some();
            let mut connection = match idle {
                Some(connection) => connection,
                None => within(deadline, connect(&authority)).await?.map_err(NotSent)?,
            };
            let exchange = async {
                let sent = connection.sender.try_send_request(request).await;
                match sent {
                    Ok(response) => Ok(received(response, scope).await),
                    Err(mut error) => match error.take_message() {
                        // The connection was found closed before a byte was written.
                        Some(unsent) => Err((unsent, error.into_error().to_string())),
                        None => Ok(Err(chain(&error.into_error()))),
                    },
                }
            };
            match timeout_at(deadline, exchange).await.map_err(|_| timed_out())? {
                Ok(answer) => {
                    let answer = answer.map_err(NoAnswer)?;
                    self.idle.insert(authority, connection);
                    return Ok(answer);
                }
                Err((unsent, _)) if was_idle => request = unsent,
                Err((_, error)) => return Err(NotSent(error)),
            }
        }
    }

    async fn command(
        &self,
        command: &[Template],
        scope: &Scope,
        deadline: Instant,
    ) -> Result<Scope, Unanswered> {
        let command = arguments(command, scope).map_err(NotSent)?;
        let mut running = self.launcher.start(&command, scope.text("here")).map_err(NotSent)?;
        running.stdin = None;
        let outputs = (running.stdout.take(), running.stderr.take());
        let ended = async {
            let (output, errors) = tokio::try_join!(read(outputs.0), read(outputs.1))?;
            Ok::<_, String>((output, errors, running.ended().await))
        };
        let ended = timeout_at(deadline, ended).await.map_err(|_| timed_out())?;
        let (output, errors, status) = ended.map_err(NoAnswer)?;
        let scope = scope.clone().with("exit", status.and_then(|status| status.code()));
        Ok(scope.with("output", output.trim()).with("errors", errors.trim()))
    }
}

/// Fills in the values of a request without sending it.
pub(super) fn try_request(request: &Request, scope: &Scope) -> Result<(), String> {
    match request {
        Request::Http(http) => rendered(http, scope).map(drop),
        Request::Command(command) => arguments(command, scope).map(drop),
        Request::Tcp(TcpRequest { port, send }) => {
            self::port(port, scope)?;
            send.iter().try_for_each(|text| text.render(scope).map(drop))
        }
        Request::Log(_) => Ok(()),
    }
}

/// Waits for something that happens before a request is sent.
async fn within<T>(deadline: Instant, future: impl Future<Output = T>) -> Result<T, Unanswered> {
    timeout_at(deadline, future).await.map_err(|_| NotSent("no connection in time".into()))
}

fn timed_out() -> Unanswered {
    NoAnswer("timed out".into())
}

async fn connect(authority: &str) -> Result<HttpConnection, String> {
    let stream = TcpStream::connect(authority).await.map_err(|error| error.to_string())?;
    stream.set_nodelay(true).map_err(|error| error.to_string())?;
    let (sender, connection) =
        handshake(TokioIo::new(stream)).await.map_err(|error| error.to_string())?;
    let driver = tokio::spawn(async move { drop(connection.await) });
    Ok(HttpConnection { sender, _driver: AbortOnDropHandle::new(driver) })
}

type HttpMessage = hyper::Request<Full<Bytes>>;

/// Fills in the values. Returns host and port as well.
fn rendered(request: &HttpRequest, scope: &Scope) -> Result<(String, HttpMessage), String> {
    let url = request.url.render(scope)?;
    let uri: Uri = url.parse().map_err(|error| format!("`{url}` is not a URL: {error}"))?;
    let authority = match (uri.scheme_str(), uri.authority()) {
        (Some("http"), Some(authority)) => authority.clone(),
        _ => return Err(format!("`{url}` is not a URL that begins with http://")),
    };
    let after_host = authority.as_str().rsplit_once(authority.host()).map_or("", |parts| parts.1);
    if !after_host.is_empty() && authority.port_u16().is_none_or(|port| port == 0) {
        return Err(format!("`{url}` needs a port up to 65535 behind the colon"));
    }
    let (body, content_type) = body(request, scope)?;
    let path = uri.path_and_query().map_or("/", |path| path.as_str());
    let mut message = hyper::Request::builder()
        .method(request.method.clone())
        .uri(path)
        .header(HOST, authority.as_str())
        .body(Full::new(Bytes::from(body)))
        .map_err(|error| error.to_string())?;
    if let Some(content_type) = content_type {
        message.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    }
    for (name, value) in &request.headers {
        let name = hyper::header::HeaderName::from_bytes(name.as_bytes())
            .map_err(|_| format!("`{name}` is not the name of a header"))?;
        let value = value.render(scope)?;
        // Like an empty argument of a command.
        if value.is_empty() {
            continue;
        }
        let value = HeaderValue::from_str(&value)
            .map_err(|_| format!("not a value for the header {name}"))?;
        message.headers_mut().insert(name, value);
    }
    let port = authority.port_u16().unwrap_or(80);
    Ok((format!("{}:{port}", authority.host()), message))
}

/// Returns a request as people write it: `PUT /k0 {"value":1}`.
pub(super) fn shown(request: &Request, scope: &Scope) -> Option<String> {
    match request {
        Request::Http(http) => {
            let (_, message) = rendered(http, scope).ok()?;
            let (body, _) = body(http, scope).ok()?;
            Some(format!("{} {} {body}", message.method(), message.uri()).trim_end().into())
        }
        Request::Command(command) => {
            let command = arguments(command, scope).ok()?;
            shlex::try_join(command.iter().map(String::as_str)).ok()
        }
        Request::Tcp(_) | Request::Log(_) => None,
    }
}

/// Says whom a request asks for what, for messages.
pub(super) fn asked(request: &Request, scope: &Scope) -> String {
    let words = match request {
        Request::Http(http) => http.url.render(scope).map(|url| format!("{} {url}", http.method)),
        Request::Command(command) => arguments(command, scope).map(|command| command.join(" ")),
        Request::Tcp(tcp) => NODE_ADDRESS
            .render(scope)
            .and_then(|address| Ok(format!("{address}:{}", tcp.port.render(scope)?))),
        Request::Log(pattern) => Ok(format!("a line that matches `{}`", pattern.source())),
    };
    faultline_base::sanitize::shortened(&words.unwrap_or_else(|error| error), 200)
}

/// Returns the body with its content type.
fn body(request: &HttpRequest, scope: &Scope) -> Result<(String, Option<&'static str>), String> {
    if let Some(json) = &request.json {
        return Ok((json.render(scope)?.to_string(), Some("application/json")));
    }
    if let Some(form) = &request.form {
        let field = |(name, value): (&String, &Template)| {
            Ok::<_, String>(format!("{}={}", encoded(name), encoded(&value.render(scope)?)))
        };
        let fields: Vec<_> = form.iter().map(field).collect::<Result<_, _>>()?;
        return Ok((fields.join("&"), Some("application/x-www-form-urlencoded")));
    }
    let text = request.text.as_ref().map(|text| text.render(scope)).transpose()?;
    Ok((text.unwrap_or_default(), None))
}

/// Encodes a text for a form.
fn encoded(text: &str) -> String {
    let byte = |byte: u8| match byte {
        b'-' | b'.' | b'_' | b'~' => char::from(byte).to_string(),
        byte if byte.is_ascii_alphanumeric() => char::from(byte).to_string(),
        byte => format!("%{byte:02X}"),
    };
    text.bytes().map(byte).collect()
}

/// Reads the whole answer, so that the connection can be used again.
async fn received(
    response: Response<hyper::body::Incoming>,
    scope: &Scope,
) -> Result<Scope, String> {
    let (head, body) = response.into_parts();
    let body = Limited::new(body, ANSWER_BYTES_MAX).collect().await;
    let body = body.map_err(|error| format!("the answer broke off: {error}"))?.to_bytes();
    let header = |(name, value): (&hyper::header::HeaderName, &HeaderValue)| {
        (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into_owned())
    };
    let headers: BTreeMap<_, _> = head.headers.iter().map(header).collect();
    let scope = scope.clone().with("status", head.status.as_u16()).with("headers", headers);
    let json: Option<Value> = serde_json::from_slice(&body).ok();
    Ok(scope.with("text", String::from_utf8_lossy(&body)).with("body", json))
}

/// Connects to a port of the node, and sends and reads if there is something to send.
async fn exchange(
    request: &TcpRequest,
    scope: &Scope,
    deadline: Instant,
) -> Result<Scope, Unanswered> {
    let address = NODE_ADDRESS.render(scope).map_err(NotSent)?;
    let port = request.port.render(scope).map_err(NotSent)?;
    let send = request.send.as_ref().map(|send| send.render(scope)).transpose().map_err(NotSent)?;
    let connected = within(deadline, TcpStream::connect(format!("{address}:{port}"))).await?;
    let mut stream = connected.map_err(|error| NotSent(error.to_string()))?;
    let Some(send) = send else { return Ok(scope.clone().with("output", "")) };
    let answer = async {
        stream.write_all(send.as_bytes()).await.map_err(|error| error.to_string())?;
        read(Some(stream)).await
    };
    let answer = timeout_at(deadline, answer).await.map_err(|_| timed_out())?;
    Ok(scope.clone().with("output", answer.map_err(NoAnswer)?.trim()))
}

/// Reads to the end. More than [`ANSWER_BYTES_MAX`] is an error.
async fn read(source: Option<impl AsyncRead + Unpin>) -> Result<String, String> {
    let mut bytes = Vec::new();
    let Some(source) = source else { return Ok(String::new()) };
    let mut limited = source.take(ANSWER_BYTES_MAX as u64 + 1);
    limited.read_to_end(&mut bytes).await.map_err(|error| error.to_string())?;
    if bytes.len() > ANSWER_BYTES_MAX {
        return Err(format!("the answer is longer than {ANSWER_BYTES_MAX} bytes"));
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Formats an error with its causes. Hyper's own texts say little without them.
fn chain(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(error.source(), |error| error.source());
    causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}
