//! Listens to the connections between nodes while the run goes on.

use std::collections::HashMap;
use std::net::SocketAddrV4;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;

use super::tcp::{Segment, Sent};
use super::transcript::{Conversation, Reading, Transcript};
use super::{End, Piece};
use crate::MessageLinks;

/// How many segments may wait to be read.
const WAITING_MAX: usize = 1 << 14;

/// Reads what nodes send to each other, in a thread of its own.
#[derive(Debug)]
pub(crate) struct ProtocolReader {
    /// None ends the reading.
    segments: SyncSender<Option<Segment>>,
    /// Whether a segment could not be queued for the thread.
    has_lost: Arc<AtomicBool>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl ProtocolReader {
    /// Starts to read. `messages` learns of every message.
    pub(crate) fn start(reading: Reading, messages: Arc<MessageLinks>) -> std::io::Result<Self> {
        let (segments, received) = sync_channel(WAITING_MAX);
        let has_lost = Arc::new(AtomicBool::new(false));
        let lost = has_lost.clone();
        let read = move || Connections::new(reading, messages).read(&received, &lost);
        let thread = std::thread::Builder::new().name("protocol".into()).spawn(read)?;
        Ok(Self { segments, has_lost, thread: Mutex::new(Some(thread)) })
    }

    /// Takes a segment. Links never wait for the reader: what it misses makes the result
    /// incomplete.
    pub(crate) fn saw(&self, segment: Segment) {
        if self.segments.try_send(Some(segment)).is_err() {
            self.has_lost.store(true, Ordering::Relaxed);
        }
    }

    /// Writes the wire traces.
    pub(crate) fn finish(&self) {
        let _ = self.segments.send(None);
        let thread = self.thread.lock().expect("no thread panics while it holds this").take();
        // A thread that panicked has written nothing, and the checks have no input.
        let _ = thread.map(JoinHandle::join);
    }
}

/// A connection between two nodes.
struct Connection {
    conversation: Conversation,
    /// What the dialer and the listener sent.
    ends: [Sent; 2],
    is_readable: bool,
}

/// All connections of a run. They are known by their dialer and their listener.
pub(super) struct Connections {
    transcript: Transcript,
    messages: Arc<MessageLinks>,
    open: HashMap<(SocketAddrV4, SocketAddrV4), Connection>,
}

impl Connections {
    pub(super) fn new(reading: Reading, messages: Arc<MessageLinks>) -> Self {
        Self { transcript: Transcript::new(reading), messages, open: HashMap::new() }
    }

    /// Reads until the end of the run, and writes the wire traces.
    pub(super) fn read(mut self, segments: &Receiver<Option<Segment>>, has_lost: &AtomicBool) {
        while let Ok(Some(segment)) = segments.recv() {
            self.take(segment);
        }
        let has_gap = |connection: &Connection| {
            connection.conversation.is_of_protocol && connection.ends.iter().any(Sent::has_gap)
        };
        if has_lost.load(Ordering::Relaxed) || self.open.values().any(has_gap) {
            self.transcript.missed();
        }
        self.transcript.write();
    }

    fn take(&mut self, segment: Segment) {
        let from = segment.from;
        let to = segment.to;
        let reading = &self.transcript.reading;
        // A SYN without an ACK comes from the dialer of a new connection.
        if segment.opens
            && !segment.acknowledges
            && let Some(link) = reading.node_at(*from.ip()).zip(reading.node_at(*to.ip()))
        {
            let conversation = Conversation::new(reading.protocol, link);
            self.open.insert((from, to), Connection::new(conversation));
        }

        let is_dialer = self.open.contains_key(&(from, to));
        let ends = if is_dialer { (from, to) } else { (to, from) };
        let Some(connection) = self.open.get_mut(&ends) else { return };
        let end = if is_dialer { End::Dialer } else { End::Listener };
        let pieces = connection.take(end, segment, &mut self.transcript);
        let link = connection.conversation.link(end);
        for piece in pieces {
            if let Piece::Message(message, _) = piece
                && let Some(message) = message.described()
            {
                self.messages.observe(link, &message);
            }
        }
    }
}

impl Connection {
    fn new(conversation: Conversation) -> Self {
        Self { conversation, ends: <[Sent; 2]>::default(), is_readable: true }
    }

    /// Adds a segment to its end's stream, and returns the pieces that it completes.
    fn take(&mut self, end: End, segment: Segment, transcript: &mut Transcript) -> Vec<Piece> {
        if !self.is_readable {
            return Vec::new();
        }
        let Ok(bytes) = self.ends[end as usize].take(segment) else {
            self.is_readable = false;
            if self.conversation.is_of_protocol {
                transcript.missed();
            }
            return Vec::new();
        };
        if bytes.is_empty() {
            return Vec::new();
        }
        let pieces = self.conversation.read(end, &bytes, transcript);
        self.is_readable = !pieces.contains(&Piece::Unreadable);
        pieces
    }
}
