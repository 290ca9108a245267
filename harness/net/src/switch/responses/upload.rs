//! Decides when a client whose response is lost has finished its request.
//!
//! The first data of the server need not mean that: it may respond to the beginning of a pipeline,
//! or send a ticket of TLS. The client must also have stopped, and not because it waits for the
//! server's buffer or for an acknowledgement on a slow link.

use std::time::Duration;

/// A client has finished if it is silent for so long, and the server has responded to all of it.
const QUIET: Duration = Duration::from_millis(20);
/// How long the client must be silent if the server has not responded to all of it.
const QUIET_WITHOUT_RESPONSE: Duration = Duration::from_secs(1);
/// The limit for a client that never stops sending requests, or that cannot be heard.
const PATIENCE: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct Upload {
    /// The end of the delay.
    pub(super) due: Duration,
    /// What the server sends before this time may be tickets.
    tickets_end: Duration,
    last_request: Duration,
    last_response: Duration,
    /// Whether the server has sent data since it received the client's latest data.
    has_response: bool,
    probe: Probe,
}

/// A segment that the client must acknowledge. It sends what it has left before that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Probe {
    Unsent,
    Sent,
    /// Data has come since it was sent, so its acknowledgement shows nothing.
    Outdated,
    Acknowledged,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Wait,
    Probe,
    End,
}

impl Upload {
    pub(super) fn new(now: Duration, delay: Duration, may_be_ticket: bool) -> Self {
        Self {
            due: now + delay,
            tickets_end: if may_be_ticket { now + QUIET } else { now },
            last_request: now,
            last_response: now,
            has_response: false,
            probe: Probe::Unsent,
        }
    }

    pub(super) fn note_request(&mut self, now: Duration) {
        self.last_request = now;
        self.has_response = false;
        self.probe = match self.probe {
            Probe::Sent | Probe::Outdated => Probe::Outdated,
            Probe::Unsent | Probe::Acknowledged => Probe::Unsent,
        };
    }

    /// Notes a bare acknowledgement of the client, which may be the response to the probe.
    pub(super) fn note_idle_client(&mut self) {
        self.probe = match self.probe {
            Probe::Sent | Probe::Acknowledged => Probe::Acknowledged,
            Probe::Unsent | Probe::Outdated => Probe::Unsent,
        };
    }

    /// `has_all` says whether the server has all that the client has sent so far.
    pub(super) fn note_response(&mut self, now: Duration, has_all: bool) {
        self.last_response = now;
        self.has_response |= has_all && now >= self.tickets_end;
    }

    /// Decides what to do now. `has_all` says whether the server has all that the client has sent.
    pub(super) fn next_step(&mut self, now: Duration, has_all: bool) -> Step {
        if now < self.due {
            return Step::Wait;
        }

        // A long upload has no responses, so it has no limit while it moves.
        let is_endless = self.last_response >= self.due + PATIENCE;
        let is_stuck = now >= self.due.max(self.last_request) + PATIENCE;
        if is_endless || is_stuck {
            return Step::End;
        }

        let quiet = if self.has_response { QUIET } else { QUIET_WITHOUT_RESPONSE };
        let is_quiet = has_all && now >= self.last_request + quiet;
        match self.probe {
            Probe::Acknowledged => Step::End,
            Probe::Unsent if is_quiet => {
                self.probe = Probe::Sent;
                Step::Probe
            }
            Probe::Unsent | Probe::Sent | Probe::Outdated => Step::Wait,
        }
    }
}
