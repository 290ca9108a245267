//! The standard input of a node, into which the harness writes messages.

use std::io;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::io::AsyncWriteExt;
use tokio::net::unix::pipe;
use tokio::sync::mpsc;

use super::message::WAITING_BYTES_MAX;

/// The harness's end of a standard input. The node reads an end of file once this is dropped.
#[derive(Debug)]
pub(super) struct NodeInput {
    lines: mpsc::UnboundedSender<String>,
    waiting_bytes: Arc<AtomicUsize>,
}

impl NodeInput {
    /// Opens a pipe. Returns the end from which the node reads, too.
    pub(super) fn open() -> io::Result<(Self, OwnedFd)> {
        let (theirs, ours) = io::pipe()?;
        let pipe = pipe::Sender::from_owned_fd(ours.into())?;
        let (lines, queue) = mpsc::unbounded_channel();
        let waiting_bytes = Arc::new(AtomicUsize::new(0));
        tokio::spawn(write_all(queue, pipe, waiting_bytes.clone()));
        Ok((Self { lines, waiting_bytes }, theirs.into()))
    }

    /// Writes a line as soon as the node reads it. Returns false if too many wait already.
    pub(super) fn write(&self, line: String) -> bool {
        let bytes = line.len();
        let has_room = self.waiting_bytes.load(Ordering::Relaxed) + bytes <= WAITING_BYTES_MAX;
        if has_room {
            self.waiting_bytes.fetch_add(bytes, Ordering::Relaxed);
            // A node that has ended reads nothing.
            let _ = self.lines.send(line);
        }
        has_room
    }
}

/// Writes messages until there are no more, or the node has ended.
async fn write_all(
    mut queue: mpsc::UnboundedReceiver<String>,
    mut pipe: pipe::Sender,
    waiting_bytes: Arc<AtomicUsize>,
) {
    while let Some(line) = queue.recv().await {
        if pipe.write_all(line.as_bytes()).await.is_err() {
            return;
        }
        waiting_bytes.fetch_sub(line.len(), Ordering::Relaxed);
    }
}
