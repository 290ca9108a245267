//! What is known of the messages between the nodes of a run, however they are read.

use std::collections::HashMap;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::sync::Arc;

use super::said::Said;
use super::{Decoder, End, Message, Piece, Protocol};
use crate::links::LinkName;
use crate::recorder::Recorder;

/// What to read, and where to write it.
#[derive(Debug)]
pub(crate) struct Reading {
    pub(crate) protocol: Protocol,
    /// The nodes by their addresses.
    pub(crate) nodes: HashMap<Ipv4Addr, String>,
    /// Whether the members stay the same.
    pub(crate) has_fixed_members: bool,
    /// The folder for what each node said.
    pub(crate) folder: PathBuf,
    pub(crate) recorder: Arc<Recorder>,
}

/// What the nodes said to each other.
#[derive(Debug)]
pub(super) struct Transcript {
    pub(super) reading: Reading,
    said: Said,
    /// Whether no message was missed.
    is_complete: bool,
}

impl Transcript {
    pub(super) fn new(reading: Reading) -> Self {
        let said = Said::new(reading.protocol, reading.nodes.values().cloned());
        Self { reading, said, is_complete: true }
    }

    /// Takes down that some messages could not be read.
    pub(super) fn missed(&mut self) {
        self.is_complete = false;
    }

    /// Writes what the nodes said. The run is judged without it if it cannot be written.
    pub(super) fn write(self) {
        let knows_voters = self.is_complete && self.reading.has_fixed_members;
        let _ = self.said.write(&self.reading.folder, knows_voters);
    }

    /// Takes down a message. `last_term` is the one that its sender named before on the same
    /// connection.
    fn take(&mut self, link: &LinkName, message: &Message, last_term: &mut u64) {
        let (time, term) = (self.reading.recorder.now(), message.term);
        if !message.in_turn && term > 0 {
            if term < *last_term {
                self.said.returned(&link.0, time, term);
            }
            *last_term = term;
        }
        self.said.take(link, time, message);
    }
}

/// One connection between two nodes.
pub(super) struct Conversation {
    decoder: Box<dyn Decoder>,
    /// The link from the dialer to the listener, and the link back.
    links: [LinkName; 2],
    /// The term that each end named last.
    terms: [u64; 2],
    /// Whether it had a message.
    pub(super) is_of_protocol: bool,
}

impl Conversation {
    pub(super) fn new(protocol: Protocol, (dialer, listener): LinkName) -> Self {
        let back = (listener.clone(), dialer.clone());
        let links = [(dialer, listener), back];
        Self { decoder: protocol.decoder(), links, terms: [0, 0], is_of_protocol: false }
    }

    /// Returns the link on which an end sends.
    pub(super) fn link(&self, end: End) -> &LinkName {
        &self.links[end as usize]
    }

    /// Returns what one end sent and [`Self::read`] has not passed on.
    pub(super) fn rest(&mut self, end: End) -> Vec<u8> {
        self.decoder.rest(end)
    }

    /// Takes the next bytes that one end sent, and takes down what they say.
    pub(super) fn read(
        &mut self,
        end: End,
        bytes: &[u8],
        transcript: &mut Transcript,
    ) -> Vec<Piece> {
        let pieces = self.decoder.read(end, bytes);
        for piece in &pieces {
            match piece {
                Piece::Message(message, _) => {
                    self.is_of_protocol = true;
                    let last_term = &mut self.terms[end as usize];
                    transcript.take(&self.links[end as usize], message, last_term);
                }
                Piece::Unreadable if self.is_of_protocol => transcript.missed(),
                Piece::Unreadable | Piece::Bytes(_) | Piece::End(_) => {}
            }
        }
        pieces
    }
}
