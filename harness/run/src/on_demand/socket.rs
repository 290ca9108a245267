//! The socket of a run, which only its user can reach.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use faultline_base::sanitize::secrets::for_output;
use rustix::process::geteuid;
use serde::Deserialize;
use serde_json::{Deserializer, json};
use tokio::net::UnixListener;
use tokio::runtime::Handle;
use tokio_util::task::AbortOnDropHandle;

use super::{Access, Handler, Refusal, Request};

/// The variable in which commands find the socket of their run.
pub const SOCKET_VARIABLE: &str = "FAULTLINE_SOCKET";
const DIRECTORY: &str = "live";
pub(super) const SOCKET: &str = "socket";
const REQUEST_BYTES_MAX: u64 = 4 << 20;
/// The pause after a connection could not be served, such as for lack of descriptors.
const ERROR_PAUSE: Duration = Duration::from_millis(10);

/// Serves requests until it is dropped, which also removes its directory.
pub(crate) struct Server {
    directory: PathBuf,
    pub(crate) handler: Arc<Handler>,
    task: Option<AbortOnDropHandle<()>>,
}

impl Server {
    /// Creates the socket and starts serving. Also returns how commands reach the server.
    pub(crate) fn start(run: &Path, handler: Handler) -> io::Result<(Self, Access)> {
        let directory = std::path::absolute(run.join(DIRECTORY))?;
        let handler = Arc::new(handler);
        // The server exists first, so that its drop removes the directory if a later step fails.
        let mut server = Self { directory, handler: handler.clone(), task: None };
        DirBuilder::new().mode(0o700).create(&server.directory)?;
        let listener = UnixListener::bind(short_path(&File::open(&server.directory)?))?;
        let access = Access::install(&server.directory, handler.spawner.clone())?;
        let for_exec = access.clone();
        server.task = Some(AbortOnDropHandle::new(tokio::spawn(async move {
            loop {
                if accept(&listener, handler.clone(), for_exec.clone()).await.is_err() {
                    tokio::time::sleep(ERROR_PAUSE).await;
                }
            }
        })));
        Ok((server, access))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.handler.ports.report_refused();
        let _ = fs::remove_dir_all(&self.directory);
    }
}

/// Returns the path of the socket in a run directory.
pub fn socket_of(run: &Path) -> PathBuf {
    run.join(DIRECTORY).join(SOCKET)
}

/// Connects to a run of this user. Another user's run could misuse the terminal of `exec`.
pub fn connect(socket: &Path) -> io::Result<UnixStream> {
    let directory = File::open(socket.parent().unwrap_or(socket))?;
    if directory.metadata()?.uid() != geteuid().as_raw() {
        return Err(io::ErrorKind::PermissionDenied.into());
    }
    UnixStream::connect(short_path(&directory))
}

/// Returns a path to the socket through its open directory. A socket's path has at most 107 bytes,
/// and that of a run directory may be longer.
fn short_path(directory: &File) -> String {
    format!("/proc/self/fd/{}/{SOCKET}", directory.as_raw_fd())
}

/// Each connection gets a thread, because `exec` blocks for as long as its program runs.
async fn accept(listener: &UnixListener, handler: Arc<Handler>, access: Access) -> io::Result<()> {
    let (stream, _) = listener.accept().await?;
    if stream.peer_cred()?.uid() != geteuid().as_raw() {
        return Ok(());
    }
    let stream = stream.into_std()?;
    let runtime = Handle::current();
    stream.set_nonblocking(false)?;
    std::thread::Builder::new().name("request".into()).spawn(move || {
        // Without a buffer, which would swallow the descriptors that follow.
        let mut reader = Deserializer::from_reader((&stream).take(REQUEST_BYTES_MAX));
        let reply = match Request::deserialize(&mut reader) {
            Ok(request) => handler.clone().handle(request, &stream, &access, &runtime),
            Err(error) => {
                Err(Refusal::Invalid(format!("the run cannot read the request: {error}")))
            }
        };
        // A test connects as soon as it has the reply.
        handler.update_leader_address();
        handler.ports.update();
        let _ = (&stream).write_all(for_output(&json!(reply).to_string()).as_bytes());
    })?;
    Ok(())
}
