//! Requests by HTTP/1.1, with or without TLS.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::Pin;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use faultline_base::calls;
use faultline_spec::template::{Scope, Template};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::{Body, Bytes, Incoming};
use hyper::client::conn::TrySendError;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{
    AUTHORIZATION, CONTENT_LENGTH, CONTENT_TYPE, HOST, HeaderName, HeaderValue, TRANSFER_ENCODING,
};
use hyper::http::uri::Authority;
use hyper::{Method, Response, Uri};
use hyper_util::rt::TokioIo;
use percent_encoding::percent_decode_str;
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, timeout_at};
use tokio_util::task::AbortOnDropHandle;

use super::NoResponse::{self, Disconnected, NotSent, TimedOut};
use super::request::{BasicAuth, HttpRequest, TlsSpec};
use super::tls::{Connector, Tls, rejection};
use super::{RESPONSE_BYTES_MAX, Received, within};

type HttpMessage = hyper::Request<Full<Bytes>>;

/// A connection is never ready again if the server does not read the body of its last request. A
/// long wait for it would look like an outage.
const READY_WAIT_MAX: Duration = Duration::from_millis(250);
const TRUNCATED: &str = "the response may be truncated: it has no Content-Length, and the server \
    then did not respond to `OPTIONS *`";
const NO_CLOSE_NOTIFY: &str = "the response may be truncated: the server must send Content-Length, \
    or end TLS with close_notify";

/// Keeps one connection open to each server.
#[derive(Debug, Default)]
pub struct HttpClient {
    /// Open connections without a request in flight.
    idle: BTreeMap<Server, HttpConnection>,
    connector: Connector,
}

/// Where a request goes, and how it is protected.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Server {
    /// Host and port.
    address: String,
    tls: Option<Tls>,
}

/// A connection, and the task that moves its bytes.
#[derive(Debug)]
struct HttpConnection {
    sender: SendRequest<Full<Bytes>>,
    driver: AbortOnDropHandle<hyper::Result<()>>,
    local: SocketAddr,
}

impl HttpClient {
    pub fn disconnect(&mut self) {
        self.idle.clear();
    }

    /// Sends a request once. A future that is not boxed would be compiled in its caller's crate.
    pub fn ask<'a>(
        &'a mut self,
        request: &'a HttpRequest,
        scope: &'a Scope,
        deadline: Instant,
        needs_body: bool,
    ) -> Pin<Box<dyn Future<Output = Result<Received, NoResponse>> + Send + 'a>> {
        Box::pin(self.exchange(request, scope, deadline, needs_body))
    }

    async fn exchange(
        &mut self,
        request: &HttpRequest,
        scope: &Scope,
        deadline: Instant,
        needs_body: bool,
    ) -> Result<Received, NoResponse> {
        let (server, message) = rendered(request, scope).map_err(NotSent)?;
        let (connection, response) = self.send(&server, message, deadline).await?;
        let is_unframed = is_unframed(&response);
        let has_tls = server.tls.is_some();
        let reply = timeout_at(deadline, received(response, scope)).await;
        let reply = reply.map_err(|_| TimedOut)?.map_err(|error| {
            if is_unframed && has_tls {
                Disconnected(format!("{NO_CLOSE_NOTIFY}: {error}"))
            } else {
                Disconnected(error)
            }
        })?;
        if !is_unframed {
            self.idle.insert(server, connection);
            return Ok(Received::complete(reply));
        }

        // Only the end of the connection ended the body, and a crash looks the same. TLS tells them
        // apart by close_notify. Without TLS, the server must show that it is still alive.
        let body = reply.text("text").unwrap_or_default().to_string();
        let reply = Received::without_length(reply, body);
        if needs_body && !has_tls && reply.unframed.is_some() {
            self.ping(&server, deadline).await.map_err(|_| Disconnected(TRUNCATED.into()))?;
        }
        Ok(reply)
    }

    /// Waits for any response to the request that has no effect (RFC 9110, 9.3.7). A connection
    /// alone proves nothing: proxies accept it, as does the kernel while a process exits.
    async fn ping(&mut self, server: &Server, deadline: Instant) -> Result<(), NoResponse> {
        let message = hyper::Request::options("*").header(HOST, &server.address);
        let message = message.body(Full::default()).map_err(|error| NotSent(error.to_string()))?;
        let (_connection, response) = self.send(server, message, deadline).await?;
        // Otherwise the server would write to a closed connection.
        let _ = timeout_at(deadline, received(response, &Scope::default())).await;
        Ok(())
    }

    /// Sends a message once, and waits for the head of the response.
    async fn send(
        &mut self,
        server: &Server,
        mut message: HttpMessage,
        deadline: Instant,
    ) -> Result<(HttpConnection, Response<Incoming>), NoResponse> {
        if let Some(mut idle) = self.idle.remove(server)
            && idle.becomes_ready(deadline).await
        {
            calls::note_socket(idle.local);
            let sent = timeout_at(deadline, idle.sender.try_send_request(message)).await;
            message = match sent.map_err(|_| TimedOut)? {
                Ok(response) => return Ok((idle, response)),
                // The request is returned if the connection was found closed before a byte was
                // written.
                Err(mut error) => {
                    error.take_message().ok_or_else(|| Disconnected(with_causes(error.error())))?
                }
            };
        }

        let mut new = within(deadline, self.connect(server)).await?.map_err(NotSent)?;
        calls::note_socket(new.local);
        let sent = timeout_at(deadline, new.sender.try_send_request(message)).await;
        match sent.map_err(|_| TimedOut)? {
            Ok(response) => Ok((new, response)),
            Err(error) => {
                server.tls.iter().for_each(|tls| self.connector.forget(tls));
                Err(new.first_failure(error, deadline).await)
            }
        }
    }

    async fn connect(&mut self, server: &Server) -> Result<HttpConnection, String> {
        let stream =
            faultline_net::connect(&server.address).await.map_err(|error| error.to_string())?;
        stream.set_nodelay(true).map_err(|error| error.to_string())?;
        let local = stream.local_addr().map_err(|error| error.to_string())?;
        match &server.tls {
            Some(tls) => {
                HttpConnection::over(self.connector.handshake(stream, tls).await?, local).await
            }
            None => HttpConnection::over(stream, local).await,
        }
    }
}

impl HttpConnection {
    async fn over(
        stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
        local: SocketAddr,
    ) -> Result<Self, String> {
        let (sender, connection) =
            handshake(TokioIo::new(stream)).await.map_err(|error| error.to_string())?;
        Ok(Self { sender, driver: AbortOnDropHandle::new(tokio::spawn(connection)), local })
    }

    /// Waits until it accepts a request, which it may not do right after a response. A new
    /// connection would lose what the server keeps for this one, such as unacknowledged messages.
    async fn becomes_ready(&mut self, deadline: Instant) -> bool {
        let limit = deadline.min(Instant::now() + READY_WAIT_MAX);
        matches!(timeout_at(limit, self.sender.ready()).await, Ok(Ok(())))
    }

    /// Says why the first request of the connection has no response.
    async fn first_failure(
        self,
        mut error: TrySendError<HttpMessage>,
        deadline: Instant,
    ) -> NoResponse {
        let is_unsent = error.take_message().is_some();
        let mut error = error.into_error();
        // Only the task knows why a connection ended before it had a request.
        if is_unsent && let Ok(Ok(Err(cause))) = timeout_at(deadline, self.driver).await {
            error = cause;
        }
        match rejection(&error) {
            Some(rejection) => NotSent(rejection),
            None if is_unsent => NotSent(with_causes(&error)),
            None => Disconnected(with_causes(&error)),
        }
    }
}

/// Fills in the values of a request without sending it.
pub fn try_request(request: &HttpRequest, scope: &Scope) -> Result<(), String> {
    rendered(request, scope).map(drop)
}

/// Returns a request as people write it: `PUT /k0 {"value":1}`.
pub fn shown(request: &HttpRequest, scope: &Scope) -> Option<String> {
    let (_, message) = rendered(request, scope).ok()?;
    let (body, _) = body(request, scope).ok()?;
    Some(format!("{} {} {body}", message.method(), message.uri()).trim_end().into())
}

/// Renders the templates of a request, and returns its server and its HTTP message.
fn rendered(request: &HttpRequest, scope: &Scope) -> Result<(Server, HttpMessage), String> {
    let url = request.url.render(scope)?;
    let uri: Uri = url.parse().map_err(|error| format!("`{url}` is not a URL: {error}"))?;
    let authority = authority(&uri, &url)?;
    let tls = match (uri.scheme_str(), &request.tls) {
        (Some("https"), Some(tls)) => Some(Tls::new(tls, authority.host(), scope)?),
        (Some("https"), None) => Some(Tls::new(&TlsSpec::default(), authority.host(), scope)?),
        (_, Some(_)) => return Err(format!("`tls` needs a URL that begins with https://: {url}")),
        (_, None) => None,
    };
    let default_port = if tls.is_some() { 443 } else { 80 };
    let port = authority.port_u16().unwrap_or(default_port);
    let server = Server { address: format!("{}:{port}", authority.host()), tls };
    Ok((server, message(request, &uri, authority, scope)?))
}

/// Returns the host and port of a URL, after checking its scheme and its port.
fn authority<'a>(uri: &'a Uri, url: &str) -> Result<&'a Authority, String> {
    let (Some("http" | "https"), Some(authority)) = (uri.scheme_str(), uri.authority()) else {
        return Err(format!("`{url}` is not a URL that begins with http:// or https://"));
    };
    let after_host = authority.as_str().rsplit_once(authority.host()).map_or("", |parts| parts.1);
    if !after_host.is_empty() && authority.port_u16().is_none_or(|port| port == 0) {
        return Err(format!("`{url}` needs a port up to 65535 behind the colon"));
    }
    Ok(authority)
}

fn message(
    request: &HttpRequest,
    uri: &Uri,
    authority: &Authority,
    scope: &Scope,
) -> Result<HttpMessage, String> {
    let (body, content_type) = body(request, scope)?;
    let path = uri.path_and_query().map_or("/", |path| path.as_str());
    let (user_info, host) = authority.as_str().rsplit_once('@').unzip();
    let is_empty = body.is_empty();
    let mut message = hyper::Request::builder()
        .method(request.method.clone())
        .uri(path)
        .header(HOST, host.unwrap_or_else(|| authority.as_str()))
        .body(Full::new(Bytes::from(body)))
        .map_err(|error| error.to_string())?;
    if let Some(content_type) = content_type {
        message.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    }
    // Hyper omits it, and some servers then respond with 411.
    if is_empty && [Method::POST, Method::PUT, Method::PATCH].contains(&request.method) {
        message.headers_mut().insert(CONTENT_LENGTH, 0.into());
    }

    // `auth` overrides the credentials of the URL, and `headers` override everything.
    if let Some(user_info) = user_info {
        let (user, password) = user_info.split_once(':').unwrap_or((user_info, ""));
        let decoded: Vec<_> = percent_decode_str(&format!("{user}:{password}")).collect();
        message.headers_mut().insert(AUTHORIZATION, basic(&decoded));
    }
    if let Some(auth) = &request.auth {
        message.headers_mut().insert(AUTHORIZATION, credentials(auth, scope)?);
    }
    for (name, value) in &request.headers {
        let name = HeaderName::from_bytes(name.as_bytes())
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
    Ok(message)
}

fn credentials(auth: &BasicAuth, scope: &Scope) -> Result<HeaderValue, String> {
    let user = auth.user.render(scope)?;
    if user.contains(':') {
        return Err("the `user` of `auth` cannot contain a colon".into());
    }
    let password = auth.password.as_ref().map(|password| password.render(scope)).transpose()?;
    Ok(basic(format!("{user}:{}", password.unwrap_or_default()).as_bytes()))
}

fn basic(credentials: &[u8]) -> HeaderValue {
    let encoded = BASE64_STANDARD.encode(credentials);
    HeaderValue::from_str(&format!("Basic {encoded}")).expect("Base64 is printable")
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

/// Whether only the end of the connection ends the body (RFC 9112, 6.3).
fn is_unframed(response: &Response<Incoming>) -> bool {
    let coding = response.headers().get(TRANSFER_ENCODING).map(HeaderValue::as_bytes);
    let is_chunked = coding.is_some_and(|it| it.to_ascii_lowercase().ends_with(b"chunked"));
    response.body().size_hint().exact().is_none() && !is_chunked
}

/// Reads the whole response, so that the connection can be used again.
async fn received(response: Response<Incoming>, scope: &Scope) -> Result<Scope, String> {
    let (head, body) = response.into_parts();
    let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await;
    let body = body.map_err(|error| format!("the response was truncated: {error}"))?.to_bytes();
    let header = |(name, value): (&HeaderName, &HeaderValue)| {
        (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into_owned())
    };
    let headers: BTreeMap<_, _> = head.headers.iter().map(header).collect();
    let scope = scope.clone().with("status", head.status.as_u16()).with("headers", headers);
    let json: Option<Value> = serde_json::from_slice(&body).ok();
    Ok(scope.with("text", String::from_utf8_lossy(&body)).with("body", json))
}

/// Formats an error with its causes. Hyper's own texts say little without them.
fn with_causes(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(error.source(), |error| error.source());
    causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Write};

    use super::*;

    /// Responds to the requests of one connection, and accepts no other.
    fn serve_one_connection(listener: std::net::TcpListener) {
        let (stream, _) = listener.accept().unwrap();
        drop(listener);
        for _ in BufReader::new(&stream).lines().map_while(Result::ok).filter(String::is_empty) {
            (&stream).write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n1").unwrap();
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 4)]
    async fn request_right_after_a_response_keeps_its_connection() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        std::thread::spawn(move || serve_one_connection(listener));
        let request = serde_json::from_value(serde_json::json!({ "url": url })).unwrap();
        let mut client = HttpClient::default();
        for number in 0..3_000 {
            let deadline = Instant::now() + Duration::from_secs(60);
            let response = client.ask(&request, &Scope::default(), deadline, true).await;
            assert!(response.is_ok(), "request {number}");
        }
    }

    /// Rejects one request on each connection, and then neither reads nor closes it.
    fn reject_without_reading_bodies(listener: std::net::TcpListener) {
        let mut open = Vec::new();
        for mut stream in listener.incoming().map_while(Result::ok) {
            BufReader::new(&stream).lines().map_while(Result::ok).find(String::is_empty);
            stream.write_all(b"HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n").unwrap();
            open.push(stream);
        }
    }

    #[tokio::test]
    async fn connection_that_is_blocked_by_an_unread_body_is_replaced() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        std::thread::spawn(move || reject_without_reading_bodies(listener));
        let mut client = HttpClient::default();
        for bytes in [16 << 20, 1] {
            let put = serde_json::json!({ "method": "PUT", "url": url, "text": "x".repeat(bytes) });
            let request = serde_json::from_value(put).unwrap();
            let deadline = Instant::now() + Duration::from_secs(60);
            let response = client.ask(&request, &Scope::default(), deadline, true).await;
            assert!(response.is_ok(), "{bytes} bytes");
        }
    }
}
