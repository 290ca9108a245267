//! Ends a connection whose response is lost.
//!
//! From that response on, the switch plays the client for the server, and acknowledges and discards
//! whatever it sends. The client can still finish what it is sending. It then gets the replacement,
//! and a little later the server sees an orderly close. A reset could make the server discard
//! requests that it has not read yet.

use std::net::SocketAddrV4;
use std::time::Duration;

use faultline_spec::workload::Instead;

use super::upload::{Step, Upload};
use super::{Forged, Link};
use crate::switch::frame::{ACK, FIN, PSH, RST, Sequence, Tcp};

/// How often the switch looks whether the client has finished.
const POLL: Duration = Duration::from_millis(5);
/// How long the server's end stays open after the client's. Its first data may only have been a
/// ping of HTTP/2, and some servers cancel a request when its client leaves.
const LINGER: Duration = Duration::from_millis(500);
/// When a forged segment is first sent again, in case another fault has dropped it.
const RETRANSMISSION: Duration = Duration::from_millis(200);
/// How often it is sent at most. The pauses double, so that takes seven minutes.
const TRANSMISSIONS_MAX: u32 = 12;
/// How often a reset is sent. It is never acknowledged.
const RESETS: u32 = 4;
/// What fits into one packet.
const SEGMENT_BYTES_MAX: usize = 1_400;
/// The data of a bare acknowledgement.
const NO_DATA: &[u8] = &[];

/// A connection from its lost response until both ends are closed.
#[derive(Debug)]
pub(super) struct Ending {
    client: End,
    server: End,
    instead: Instead,
    /// Where the lost response begins.
    cut: Sequence,
    upload: Upload,
    /// The server's last window.
    window: u16,
    has_server_closed: bool,
    /// None until the replacement is due. Nothing passes from the client after that.
    farewells: Option<[Farewell; 2]>,
}

/// One end of the connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct End {
    pub(super) address: SocketAddrV4,
    /// The link on which it sends.
    pub(super) link: Link,
    /// The end of the data that it has sent, and how much of the other's it has acknowledged.
    pub(super) sent: Sequence,
    pub(super) acknowledged: Sequence,
    pub(super) has_reset: bool,
}

/// The last segment for the client or the server, which is repeated until it is acknowledged.
#[derive(Clone, Copy, Debug)]
struct Farewell {
    due: Duration,
    transmissions: u32,
}

impl Ending {
    pub(super) fn new(ends: [End; 2], cut: Sequence, instead: Instead, upload: Upload) -> Self {
        let [client, server] = ends;
        Self {
            client,
            server,
            instead,
            cut,
            upload,
            window: 0,
            has_server_closed: false,
            farewells: None,
        }
    }

    /// Handles a segment of the client. The server gets a copy that acknowledges all that the
    /// server has sent, because Linux would drop a segment whose acknowledgement lags far behind.
    pub(super) fn read_client(&mut self, tcp: &Tcp<'_>, now: Duration, out: &mut Forged) {
        self.client.read(tcp);
        if self.cut.has_reached(self.client.acknowledged) {
            self.server.sent.advance(self.client.acknowledged);
        }

        let has_new_data = !tcp.data.is_empty() && !self.client.sent.has_reached(tcp.end());
        if self.farewells.is_none() {
            if has_new_data {
                self.client.sent = tcp.end();
                self.upload.note_request(now);
            } else if tcp.data.is_empty() && self.client.sent.plus(1).has_reached(tcp.sequence) {
                // A position beyond its data and a FIN would show that some data was dropped.
                self.upload.note_idle_client();
            }
            let bare = if tcp.data.is_empty() { Some((tcp.sequence, NO_DATA)) } else { None };
            for (sequence, part) in packets(tcp.sequence, &tcp.data).chain(bare) {
                let (link, copy) = self.for_server(sequence, ACK | PSH, part);
                out.push((link, Tcp { window: tcp.window, ..copy }));
            }
            return;
        }

        // The replacement has been sent, so the switch responds in place of the server.
        let closes_after_reset = tcp.has(FIN) && self.instead == Instead::Reset;
        if has_new_data || closes_after_reset {
            out.push(self.for_client(tcp.acknowledged, RST, &[]));
        } else if tcp.has(FIN) {
            let (link, ack) = self.for_client(self.replacement_end(), ACK, &[]);
            out.push((link, Tcp { acknowledged: tcp.end().plus(1), ..ack }));
        }
    }

    /// Handles a segment of the server. The client gets only the acknowledgement, and any data
    /// before the lost response.
    pub(super) fn read_server(&mut self, tcp: &Tcp<'_>, now: Duration, out: &mut Forged) {
        self.server.read(tcp);
        if tcp.has(RST) {
            return;
        }
        self.window = tcp.window;
        if !tcp.data.is_empty() {
            self.upload.note_response(now, tcp.acknowledged.has_reached(self.client.sent));
        }

        let earlier = &tcp.data[..tcp.data.len().min(self.cut.beyond(tcp.sequence))];
        let bare = if self.farewells.is_none() { Some((self.cut, NO_DATA)) } else { None };
        for (sequence, part) in packets(tcp.sequence, earlier).chain(bare) {
            let (link, forged) = self.for_client(sequence, ACK | PSH, part);
            out.push((link, Tcp { window: tcp.window, ..forged }));
        }

        // Until the client has the earlier responses, the server must go on retransmitting them.
        let has_earlier_responses = self.client.acknowledged.has_reached(self.cut);
        let needs_acknowledgement = !tcp.data.is_empty() || tcp.has(FIN);
        if has_earlier_responses && needs_acknowledgement {
            self.has_server_closed |= tcp.has(FIN);
            self.server.sent.advance(tcp.end().plus(tcp.has(FIN).into()));
            out.push(self.for_server(self.server.acknowledged, ACK, &[]));
        }
    }

    /// Sends what is due. Returns when to be called again, or None if the connection is over.
    pub(super) fn tick(&mut self, now: Duration, out: &mut Forged) -> Option<Duration> {
        let awaits_client = self.farewells.is_none() && !self.client.has_reset;
        if awaits_client {
            let is_due = self.is_due(now, out);
            if !is_due {
                return Some(self.upload.due.max(now + POLL));
            }
        }

        // Close the client's end now and the server's later. Repeat each until it is acknowledged.
        let first = [now, now + LINGER].map(|due| Farewell { due, transmissions: 0 });
        let [mut client, mut server] = self.farewells.unwrap_or(first);
        let limit = if self.instead == Instead::Reset { RESETS } else { TRANSMISSIONS_MAX };
        let is_client_open =
            !self.client.has_ended(self.replacement_end()) && client.transmissions < limit;
        let is_server_open = !self.is_server_done() && server.transmissions < TRANSMISSIONS_MAX;

        if is_client_open && client.take_turn(now) {
            let flags = if self.instead == Instead::Reset { RST | ACK } else { FIN | PSH | ACK };
            out.push(self.for_client(self.cut, flags, &self.replacement()));
        }
        if is_server_open && server.take_turn(now) {
            // The FIN follows the data that the server has. It would not see a FIN behind a gap,
            // and the missing data will never come.
            out.push(self.for_server(self.delivered(), FIN | ACK, &[]));
        }
        self.farewells = Some([client, server]);
        match (is_client_open, is_server_open) {
            (true, true) => Some(client.due.min(server.due)),
            (true, false) => Some(client.due),
            (false, true) => Some(server.due),
            (false, false) => None,
        }
    }

    /// Returns whether the replacement is due. Probes the client if the upload asks for that.
    fn is_due(&mut self, now: Duration, out: &mut Forged) -> bool {
        if self.server.has_reset {
            return now >= self.upload.due;
        }
        let has_all = self.server.acknowledged.has_reached(self.client.sent) && self.window > 0;
        let step = self.upload.next_step(now, has_all);
        if step == Step::Probe {
            // A byte that the client already has: it discards that, and acknowledges it at once.
            let (link, probe) = self.for_client(self.client.acknowledged.previous(), ACK, &[0]);
            out.push((link, Tcp { window: self.window, ..probe }));
        }
        step == Step::End
    }

    /// Whether the server needs no further FIN.
    fn is_server_done(&self) -> bool {
        let is_closed = self.has_server_closed && self.server.acknowledged != self.client.sent;
        self.server.has_reset || is_closed
    }

    /// Returns the data that the client gets instead of the response.
    fn replacement(&self) -> Vec<u8> {
        let Instead::Status(status) = self.instead else { return Vec::new() };
        let headers = "Content-Length: 0\r\nConnection: close";
        format!("HTTP/1.1 {status} Injected by Faultline\r\n{headers}\r\n\r\n").into()
    }

    /// Returns the position after the replacement and its FIN.
    fn replacement_end(&self) -> Sequence {
        self.cut.plus(self.replacement().len() + 1)
    }

    /// Returns how much of the client's data the server has, without the FIN of the switch.
    fn delivered(&self) -> Sequence {
        let has_all = self.server.acknowledged.has_reached(self.client.sent);
        if has_all { self.client.sent } else { self.server.acknowledged }
    }

    fn for_client(&self, sequence: Sequence, flags: u8, data: &[u8]) -> (Link, Tcp<'static>) {
        self.server.forge(self.client, sequence, self.delivered(), flags, data)
    }

    fn for_server(&self, sequence: Sequence, flags: u8, data: &[u8]) -> (Link, Tcp<'static>) {
        self.client.forge(self.server, sequence, self.server.sent, flags, data)
    }
}

/// Cuts data into parts that fit into packets, each with its position.
fn packets(start: Sequence, data: &[u8]) -> impl Iterator<Item = (Sequence, &[u8])> {
    let parts = data.chunks(SEGMENT_BYTES_MAX).enumerate();
    parts.map(move |(place, part)| (start.plus(place * SEGMENT_BYTES_MAX), part))
}

impl End {
    fn read(&mut self, tcp: &Tcp<'_>) {
        self.has_reset |= tcp.has(RST);
        if tcp.has(ACK) {
            self.acknowledged.advance(tcp.acknowledged);
        }
    }

    /// Whether it has received the other's FIN, which ends at this position, or needs none.
    fn has_ended(&self, end: Sequence) -> bool {
        self.has_reset || self.acknowledged.has_reached(end)
    }

    /// Builds a segment that seems to come from this end.
    fn forge(
        self,
        to: Self,
        sequence: Sequence,
        acknowledged: Sequence,
        flags: u8,
        data: &[u8],
    ) -> (Link, Tcp<'static>) {
        let from = self.address;
        let to = to.address;
        let data = data.to_vec().into();
        (self.link, Tcp { from, to, sequence, acknowledged, flags, window: u16::MAX, data })
    }
}

impl Farewell {
    /// Returns whether it is to be sent now. If so, schedules the next transmission.
    fn take_turn(&mut self, now: Duration) -> bool {
        let is_due = now >= self.due;
        if is_due {
            self.due = now + RETRANSMISSION * (1 << self.transmissions);
            self.transmissions += 1;
        }
        is_due
    }
}
