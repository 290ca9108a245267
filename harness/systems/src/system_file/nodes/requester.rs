//! Sends requests to a system, and distinguishes those that were never sent from those without a
//! response.

use std::time::Duration;

use faultline_os::container::ENTER_FAILED;
use faultline_spec::template::{NODE_ADDRESS, Scope, arguments};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout_at};

use super::program::{Launcher, Running};
use crate::http::NoResponse::{self, Disconnected, NotSent, TimedOut};
use crate::http::{self, HttpClient, RESPONSE_BYTES_MAX, Received, within};
use crate::system_file::file::request::{Request, TcpRequest};
use crate::transcript::{self, Part};

/// How long a node may take to respond to a request of the harness.
pub(crate) const RESPONSE_LIMIT: Duration = Duration::from_secs(1);
/// How long a command may take to report whether a node is ready. On a busy host, programs need
/// seconds to start.
const READY_COMMAND_LIMIT: Duration = Duration::from_secs(10);
/// The pause between two readiness probes.
pub(crate) const READY_PAUSE: Duration = Duration::from_millis(50);
/// How often a poll is repeated if its unframed response has changed.
const REPETITIONS_MAX: usize = 4;

/// Sends requests one after the other.
#[derive(Debug)]
pub(crate) struct Requester {
    launcher: Launcher,
    http: HttpClient,
    /// The last unframed body that `ask_for` returned.
    polled: Option<String>,
}

impl Requester {
    pub(crate) fn new(launcher: Launcher) -> Self {
        Self { launcher, http: HttpClient::default(), polled: None }
    }

    /// Closes all connections.
    pub(crate) fn disconnect(&mut self) {
        self.http.disconnect();
    }

    /// Sends a request. Returns the scope with the names of the response (`status`, `body`, …).
    ///
    /// A request is never sent twice. After the time limit its connection or program is gone, so a
    /// late response is never received.
    pub(crate) async fn ask(
        &mut self,
        request: &Request,
        scope: &Scope,
        limit: Duration,
    ) -> Result<Scope, NoResponse> {
        Ok(self.receive(request, scope, Instant::now() + limit, false).await?.scope)
    }

    /// Sends a request that has no effect, and so may be repeated. If the caller `needs_body`, it
    /// gets the longest of several unframed responses, which is truncated only if all are.
    pub(crate) async fn ask_for(
        &mut self,
        request: &Request,
        scope: &Scope,
        limit: Duration,
        needs_body: bool,
    ) -> Result<Scope, NoResponse> {
        let mut longest = self.receive(request, scope, Instant::now() + limit, false).await?;
        if !needs_body {
            return Ok(longest.scope);
        }

        // Repeat until a response is framed, or equals the body that the previous poll settled on.
        for repetition in 0..=REPETITIONS_MAX {
            let Some(body) = &longest.unframed else { break };
            let bytes = body.len();
            if repetition == REPETITIONS_MAX || self.polled.as_ref() == Some(body) {
                self.polled = longest.unframed;
                break;
            }
            let next = self.receive(request, scope, Instant::now() + limit, false).await?;
            if next.unframed.as_ref().is_none_or(|body| body.len() > bytes) {
                longest = next;
            }
        }
        Ok(longest.scope)
    }

    /// Sends a request once. If the caller `needs_body`, an unframed response counts only if the
    /// server has outlived its connection.
    pub(crate) async fn receive(
        &mut self,
        request: &Request,
        scope: &Scope,
        deadline: Instant,
        needs_body: bool,
    ) -> Result<Received, NoResponse> {
        transcript::note(Part::Request, || {
            shown(request, scope).unwrap_or_else(|| in_words(request, scope))
        });
        let result = self.send(request, scope, deadline, needs_body).await;
        match &result {
            Ok(received) => transcript::note_response(&received.scope),
            Err(error) => transcript::note(Part::Response, || error.to_string()),
        }
        result
    }

    async fn send(
        &mut self,
        request: &Request,
        scope: &Scope,
        deadline: Instant,
        needs_body: bool,
    ) -> Result<Received, NoResponse> {
        match request {
            Request::Http(http) => self.http.ask(http, scope, deadline, needs_body).await,
            Request::Command(command) => {
                let command = arguments(command, scope).map_err(NotSent)?;
                let running = self.launcher.start(&command, scope.text("here"));
                outcome(running.map_err(NotSent)?, scope, deadline).await
            }
            Request::Exec(command) => {
                outcome(self.launcher.exec(command, scope).map_err(NotSent)?, scope, deadline).await
            }
            Request::Tcp(tcp) => exchange(tcp, scope, deadline, needs_body).await,
            Request::Log(_) => Err(NotSent("a log takes no requests".into())),
        }
    }
}

/// Waits for the end of a command, and returns the scope with its exit code and output.
async fn outcome(
    mut running: Running,
    scope: &Scope,
    deadline: Instant,
) -> Result<Received, NoResponse> {
    running.stdin = None;
    let stdout = running.stdout.take();
    let stderr = running.stderr.take();
    let ended = async {
        let (output, errors) = tokio::try_join!(read(stdout), read(stderr))?;
        Ok::<_, String>((output, errors, running.ended().await))
    };
    let ended = timeout_at(deadline, ended).await.map_err(|_| TimedOut)?;
    let (output, errors, status) = ended.map_err(Disconnected)?;
    // If the container could not be entered, the command has never run.
    if errors.starts_with(ENTER_FAILED) {
        return Err(NotSent(errors.trim().into()));
    }
    let scope = scope.clone().with("exit", status.and_then(|status| status.code()));
    Ok(Received::complete(scope.with("output", output.trim()).with("errors", errors.trim())))
}

/// Returns how long a probe may take if the system file sets no `timeout`.
pub(crate) fn default_timeout(request: &Request) -> Duration {
    if matches!(request, Request::Command(_) | Request::Exec(_)) {
        READY_COMMAND_LIMIT
    } else {
        RESPONSE_LIMIT
    }
}

/// Returns a request as people write it: `PUT /k0 {"value":1}`.
pub(crate) fn shown(request: &Request, scope: &Scope) -> Option<String> {
    match request {
        Request::Http(request) => http::shown(request, scope),
        Request::Command(command) | Request::Exec(command) => {
            let command = arguments(command, scope).ok()?;
            shlex::try_join(command.iter().map(String::as_str)).ok()
        }
        Request::Tcp(_) | Request::Log(_) => None,
    }
}

/// Describes a request that people do not write as a line.
fn in_words(request: &Request, scope: &Scope) -> String {
    let target = asked(request, scope);
    match request {
        Request::Tcp(TcpRequest { send: Some(text), .. }) => {
            format!("send {:?} to {target}", text.render(scope).unwrap_or_default())
        }
        Request::Tcp(_) => format!("connect to {target}"),
        _ => target,
    }
}

/// Describes a request for messages: its URL, command, address or pattern.
pub(crate) fn asked(request: &Request, scope: &Scope) -> String {
    let words = match request {
        Request::Http(http) => http.url.render(scope).map(|url| format!("{} {url}", http.method)),
        Request::Command(command) | Request::Exec(command) => {
            arguments(command, scope).map(|command| command.join(" "))
        }
        Request::Tcp(tcp) => NODE_ADDRESS
            .render(scope)
            .and_then(|address| Ok(format!("{address}:{}", tcp.port.render(scope)?))),
        Request::Log(pattern) => Ok(format!("a line that matches `{}`", pattern.source())),
    };
    faultline_base::sanitize::shortened(&words.unwrap_or_else(|error| error), 200)
}

/// Connects to a port of the node, and sends and reads if there is something to send.
async fn exchange(
    request: &TcpRequest,
    scope: &Scope,
    deadline: Instant,
    needs_body: bool,
) -> Result<Received, NoResponse> {
    let address = NODE_ADDRESS.render(scope).map_err(NotSent)?;
    let port = request.port.render(scope).map_err(NotSent)?;
    let send = request.send.as_ref().map(|send| send.render(scope)).transpose().map_err(NotSent)?;
    let address = format!("{address}:{port}");
    let connected = within(deadline, TcpStream::connect(&address)).await?;
    let mut stream = connected.map_err(|error| NotSent(error.to_string()))?;

    if let Ok(local) = stream.local_addr() {
        faultline_base::calls::note_socket(local);
    }

    let Some(send) = send else { return Ok(Received::complete(scope.clone().with("output", ""))) };
    let response = async {
        stream.write_all(send.as_bytes()).await.map_err(|error| error.to_string())?;
        let output = read(Some(stream)).await?;
        if needs_body && ping(&address).await.is_err() {
            return Err("the response may be truncated: the server ended".to_string());
        }
        Ok(output)
    };
    let output =
        timeout_at(deadline, response).await.map_err(|_| TimedOut)?.map_err(Disconnected)?;
    Ok(Received::without_length(scope.clone().with("output", output.trim()), output))
}

/// Waits until the server closes an empty connection. The kernel still completes connections while
/// a process exits, but then resets them.
async fn ping(address: &str) -> std::io::Result<()> {
    let mut stream = TcpStream::connect(address).await?;
    stream.shutdown().await?;
    stream.read(&mut [0]).await.map(drop)
}

/// Reads to the end. More than [`RESPONSE_BYTES_MAX`] is an error.
async fn read(source: Option<impl AsyncRead + Unpin>) -> Result<String, String> {
    let mut bytes = Vec::new();
    let Some(source) = source else { return Ok(String::new()) };
    let mut limited = source.take(RESPONSE_BYTES_MAX as u64 + 1);
    limited.read_to_end(&mut bytes).await.map_err(|error| error.to_string())?;
    if bytes.len() > RESPONSE_BYTES_MAX {
        return Err(format!("the response is longer than {RESPONSE_BYTES_MAX} bytes"));
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
