//! Pairs the requests of one connection with the beginnings of their responses.
//!
//! HTTP/1 says where its messages end. In any other protocol, a request is what the server has
//! received since it last sent something.

use std::collections::VecDeque;

use super::{REQUEST_BYTES_MAX, Turn};
use crate::http::{self, Framing, Message, NotHttp, RequestHead};
use crate::switch::frame::{Sequence, Tcp};

/// The most pipelined requests that may wait for their responses.
const WAITING_MAX: usize = 10_000;
/// No window of TCP is larger, so a longer gap is not from this connection.
const GAP_BYTES_MAX: usize = 64 << 20;

#[derive(Debug)]
pub(super) struct Conversation {
    /// How far the data of the client, and that of the server, has been read.
    pub(super) requests_end: Sequence,
    responses_end: Sequence,
    reader: Reader,
    /// Whether the server's last data followed the end of a handshake of TLS. Many servers send
    /// tickets then, which look like a response.
    pub(super) may_be_ticket: bool,
}

#[derive(Debug)]
enum Reader {
    /// The data that has no response yet, and where it begins.
    Opaque(Vec<u8>, Sequence),
    Http(Pipeline),
}

#[derive(Debug, Default)]
struct Pipeline {
    /// The requests without a response, each with its end once that has been sent.
    waiting: VecDeque<(Vec<u8>, Option<Sequence>)>,
    /// The request and the response that have begun and not yet ended.
    request: Option<Message>,
    response: Option<Message>,
}

/// Decides whether the response to a request is lost.
pub(super) type Loses<'a> = &'a mut dyn FnMut(Turn<'_>) -> bool;

impl Conversation {
    /// Begins at a segment of the client.
    pub(super) fn new(first: &Tcp<'_>) -> Self {
        let reader = Reader::Opaque(Vec::new(), first.sequence);
        Self {
            requests_end: first.sequence,
            responses_end: first.acknowledged,
            reader,
            may_be_ticket: false,
        }
    }

    /// Adds a segment of the client to the requests.
    pub(super) fn read_client(&mut self, segment: &Tcp<'_>) {
        let start = self.requests_end;
        let data = new_data(&mut self.requests_end, segment);
        let is_read = match (&mut self.reader, data) {
            (_, None) => false,
            (Reader::Http(pipeline), Some(data)) => pipeline.read_client(&data, start).is_ok(),
            (Reader::Opaque(bytes, from), Some(data)) => {
                place(bytes, *from, segment);
                self.recognise_http(start, &data).is_ok()
            }
        };
        if !is_read {
            self.start_again();
        }
    }

    /// Returns where the first lost response begins, if one does in this segment.
    pub(super) fn read_server(&mut self, segment: &Tcp<'_>, loses: Loses<'_>) -> Option<Sequence> {
        let start = self.responses_end;
        let data = new_data(&mut self.responses_end, segment);
        let lost = match (&mut self.reader, data) {
            (_, None) => Err(NotHttp),
            (_, Some(data)) if data.is_empty() => Ok(None),
            (Reader::Http(pipeline), Some(data)) => pipeline.read_server(&data, segment, loses),
            (Reader::Opaque(bytes, from), Some(data)) => {
                // The request is the data that the server has acknowledged since it last sent any.
                let received = segment.acknowledged.beyond(*from);
                from.advance(segment.acknowledged);
                let later = bytes.split_off(received.min(bytes.len()));
                let request = std::mem::replace(bytes, later);
                let turn = Turn {
                    request: without_tls_overhead(&request),
                    is_truncated: received > REQUEST_BYTES_MAX,
                    response: &data,
                };
                self.may_be_ticket = turn.request.len() < request.len();
                let is_lost = !turn.request.is_empty() && loses(turn);
                Ok(is_lost.then_some(0))
            }
        };
        let offset = match lost {
            Ok(Some(offset)) => offset,
            Ok(None) => return None,
            Err(NotHttp) => {
                self.start_again();
                return None;
            }
        };
        // Data before this segment has passed, even if it was not seen.
        let mut cut = start.plus(offset);
        cut.advance(segment.sequence);
        Some(cut)
    }

    /// Switches to HTTP if the pending data, which ends with this data, begins like it.
    fn recognise_http(&mut self, start: Sequence, data: &[u8]) -> Result<(), NotHttp> {
        let Reader::Opaque(bytes, from) = &self.reader else { return Ok(()) };
        let Some(earlier) = bytes.get(..start.beyond(*from)) else { return Ok(()) };
        if RequestHead::read(bytes).is_none() {
            return Ok(());
        }
        let mut pipeline = Pipeline::default();
        pipeline.read_client(&[earlier, data].concat(), *from)?;
        self.reader = Reader::Http(pipeline);
        Ok(())
    }

    /// Forgets the pending requests, so that no response is lost that belongs to another one.
    fn start_again(&mut self) {
        self.reader = Reader::Opaque(Vec::new(), self.requests_end);
    }
}

impl Pipeline {
    fn read_client(&mut self, mut data: &[u8], mut position: Sequence) -> Result<(), NotHttp> {
        while !data.is_empty() {
            // Servers ignore empty lines before a request (RFC 9112, section 2.2).
            if self.request.is_none() && matches!(data[0], b'\r' | b'\n') {
                data = &data[1..];
                position = position.plus(1);
                continue;
            }
            let message = self.request.get_or_insert_with(|| {
                self.waiting.push_back((Vec::new(), None));
                Message::new(Framing::Request)
            });
            let (own, rest) = data.split_at(message.read(data)?);
            data = rest;
            position = position.plus(own.len());
            // It no longer waits if the server has responded early.
            if let Some((bytes, end @ None)) = self.waiting.back_mut() {
                keep(bytes, own);
                if message.has_ended() {
                    *end = Some(position);
                }
            }
            self.request.take_if(|message| message.has_ended());
        }
        if self.waiting.len() > WAITING_MAX { Err(NotHttp) } else { Ok(()) }
    }

    /// Returns the offset of the first lost response.
    fn read_server(
        &mut self,
        data: &[u8],
        segment: &Tcp<'_>,
        loses: Loses<'_>,
    ) -> Result<Option<usize>, NotHttp> {
        let mut offset = 0;
        while let response @ [_, ..] = &data[offset..] {
            let mut message = match (self.response.take(), http::status(response)) {
                (Some(message), _) => message,
                // After 101, the connection has another protocol.
                (None, None | Some(101)) => return Err(NotHttp),
                (None, Some(100..200)) => Message::new(Framing::Response { is_to_head: false }),
                (None, Some(_)) => {
                    let (request, end) = self.waiting.pop_front().ok_or(NotHttp)?;
                    // A server may refuse a request before it has all of it.
                    let has_arrived = end.is_some_and(|end| segment.acknowledged.has_reached(end));
                    let is_truncated = request.len() == REQUEST_BYTES_MAX;
                    if has_arrived && loses(Turn { request: &request, is_truncated, response }) {
                        return Ok(Some(offset));
                    }
                    Message::new(Framing::Response { is_to_head: request.starts_with(b"HEAD ") })
                }
            };
            offset += message.read(response)?;
            self.response = if message.has_ended() { None } else { Some(message) };
        }
        Ok(None)
    }
}

/// Returns the data of a segment from this position on, and moves the position past it. So a
/// retransmission counts once. Zeros stand for packets that the switch did not take in time.
fn new_data(position: &mut Sequence, segment: &Tcp<'_>) -> Option<Vec<u8>> {
    if segment.data.is_empty() {
        return Some(Vec::new());
    }
    let gap = segment.sequence.beyond(*position);
    let known = position.beyond(segment.sequence);
    position.advance(segment.end());
    if gap > GAP_BYTES_MAX {
        return None;
    }
    let data = segment.data.get(known..).unwrap_or_default();
    Some([&vec![0; gap], data].concat())
}

/// Copies a segment to its place in the data that begins at `from`, up to [`REQUEST_BYTES_MAX`].
/// So a retransmission fills the gap that a lost packet has left.
fn place(bytes: &mut Vec<u8>, from: Sequence, segment: &Tcp<'_>) {
    let data = segment.data.get(from.beyond(segment.sequence)..).unwrap_or_default();
    let start = segment.sequence.beyond(from);
    let end = REQUEST_BYTES_MAX.min(start + data.len());
    if start < end {
        bytes.resize(bytes.len().max(end), 0);
        bytes[start..end].copy_from_slice(&data[..end - start]);
    }
}

/// Appends data to a request, up to [`REQUEST_BYTES_MAX`].
fn keep(request: &mut Vec<u8>, data: &[u8]) {
    request.extend(&data[..data.len().min(REQUEST_BYTES_MAX - request.len())]);
}

/// Skips the records that set up or end a session of TLS, because they are no request.
fn without_tls_overhead(request: &[u8]) -> &[u8] {
    const CHANGE_CIPHER: u8 = 20;
    const APPLICATION: u8 = 23;
    /// TLS 1.3 disguises an alert as application data of this length.
    const ALERT_BYTES: usize = 19;
    let mut data = request;
    let mut previous = None;
    // A record's header has its kind, the version (3.1 to 3.4), and the length.
    while let [kind @ CHANGE_CIPHER..=APPLICATION, 3, 1..=4, high, low, rest @ ..] = data {
        let length = usize::from(u16::from_be_bytes([*high, *low]));
        // TLS 1.3 also disguises the last message of the handshake as application data.
        let is_disguised = previous == Some(CHANGE_CIPHER) || length == ALERT_BYTES;
        if *kind == APPLICATION && !is_disguised {
            return data;
        }
        data = rest.get(length..).unwrap_or_default();
        previous = Some(*kind);
    }
    // A packet of MySQL can begin like a record, but what follows it is none.
    if data.is_empty() { data } else { request }
}
