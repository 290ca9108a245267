//! What is known of the messages between the nodes of a run, however they are read.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use faultline_base::recorder::Recorder;

use super::terms::{Bounds, Regression, Terms};
use super::wire_trace::WireTrace;
use super::{Decoder, End, Message, Piece, Protocol};
use crate::{Address, LinkName};

/// What to read, and where to write it.
#[derive(Debug)]
pub struct Reading {
    pub protocol: Protocol,
    /// The nodes whose messages are read, with their addresses.
    pub nodes: BTreeMap<String, Address>,
    /// Whether the members stay the same.
    pub has_fixed_members: bool,
    /// The directory for each node's wire trace.
    pub directory: PathBuf,
    pub recorder: Arc<Recorder>,
}

impl Reading {
    /// Whether the messages on a link are read.
    pub(super) fn includes(&self, link: &LinkName) -> bool {
        let (from, to) = link;
        [from, to].iter().all(|end| self.nodes.contains_key(*end))
    }

    /// Returns the node that has an address now.
    pub(super) fn node_at(&self, address: Ipv4Addr) -> Option<String> {
        self.nodes.iter().find(|(_, own)| own.get() == address).map(|(node, _)| node.clone())
    }
}

/// The messages observed between the nodes.
#[derive(Debug)]
pub(super) struct Transcript {
    pub(super) reading: Reading,
    wire_trace: WireTrace,
    terms: Terms,
    /// Leaders that had been in a higher term before their election, and when they first led.
    late_leaders: BTreeMap<(String, Regression), Duration>,
    /// Whether no message was missed.
    is_complete: bool,
}

impl Transcript {
    pub(super) fn new(reading: Reading) -> Self {
        let wire_trace = WireTrace::new(reading.protocol, reading.nodes.keys().cloned());
        let terms = Terms::default();
        let late_leaders = BTreeMap::new();
        Self { reading, wire_trace, terms, late_leaders, is_complete: true }
    }

    /// Records that some messages could not be read.
    pub(super) fn missed(&mut self) {
        self.is_complete = false;
    }

    /// Writes the transcript. The run is checked without it if it cannot be written.
    pub(super) fn write(mut self) {
        // These regressions are proved only if no earlier vote request was missed.
        if self.is_complete {
            for ((node, regression), time) in self.late_leaders {
                self.wire_trace.regressed(&node, time, regression);
            }
        }
        // An operator may have changed the members in a way that no entry shows.
        let knows_changes = self.reading.has_fixed_members || self.wire_trace.has_member_changes();
        let _ = self.wire_trace.write(&self.reading.directory, self.is_complete && knows_changes);
    }

    /// Records a message from one end of a connection.
    fn take(&mut self, link: &LinkName, message: &Message, bounds: &mut Bounds, end: End) {
        let (sender, _) = link;
        let time = self.reading.recorder.now();
        if let Some(regression) = self.terms.take(link, message, bounds, end)
            && !self.wire_trace.is_withdrawal(sender, regression)
        {
            self.wire_trace.regressed(sender, time, regression);
        }
        if let Some(regression) = self.terms.take_election(sender, message) {
            self.late_leaders.entry((sender.clone(), regression)).or_insert(time);
        }
        self.wire_trace.take(link, time, message);
    }
}

/// One connection between two nodes.
pub(super) struct Conversation {
    decoder: Box<dyn Decoder>,
    /// The link from the dialer to the listener, and the link back.
    links: [LinkName; 2],
    /// None until its first bytes.
    bounds: Option<Bounds>,
    /// Whether it had a message.
    pub(super) is_of_protocol: bool,
}

impl Conversation {
    pub(super) fn new(protocol: Protocol, link: LinkName) -> Self {
        let (dialer, listener) = link;
        let back = (listener.clone(), dialer.clone());
        let links = [(dialer, listener), back];
        Self { decoder: super::decoder(protocol), links, bounds: None, is_of_protocol: false }
    }

    /// Returns the link on which an end sends.
    pub(super) fn link(&self, end: End) -> &LinkName {
        &self.links[end as usize]
    }

    /// Returns what one end sent and [`Self::read`] has not passed on.
    pub(super) fn rest(&mut self, end: End) -> Vec<u8> {
        self.decoder.rest(end)
    }

    /// Decodes the next bytes that one end sent, and records their messages in the transcript.
    pub(super) fn read(
        &mut self,
        end: End,
        bytes: &[u8],
        transcript: &mut Transcript,
    ) -> Vec<Piece> {
        let open = || transcript.terms.open(&self.links[0], transcript.reading.recorder.now());
        let bounds = self.bounds.get_or_insert_with(open);
        let pieces = self.decoder.read(end, bytes);
        for piece in &pieces {
            match piece {
                Piece::Message(message, _) => {
                    self.is_of_protocol = true;
                    transcript.take(&self.links[end as usize], message, bounds, end);
                }
                Piece::Unreadable if self.is_of_protocol => transcript.missed(),
                Piece::Unreadable | Piece::Bytes(_) | Piece::End(_) => {}
            }
        }
        pieces
    }
}
