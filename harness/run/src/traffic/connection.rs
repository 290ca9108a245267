//! Turns what happens on one TCP connection into the answers to its statements.

use std::time::Duration;

use faultline_net::{Side, StreamEvent};

use super::operation::CONNECT;
use crate::protocols::{Answer, Dialogue, Outcome, Statement};

/// A client that has accepted so many answers is still reading.
const LATE_MAX: usize = 10_000;

#[derive(Debug)]
pub(super) struct Connection {
    pub(super) opened: Duration,
    dialogue: Dialogue,
    is_connecting: bool,
    has_server_left: bool,
    /// When the client stopped sending. It may still read, as `nc` does.
    client_left: Option<Duration>,
    /// The answers that came after that. They count unless the client rejects them with a reset.
    late: Vec<Answer>,
}

impl Connection {
    pub(super) fn new(opened: Duration) -> Self {
        Self {
            opened,
            dialogue: Dialogue::default(),
            is_connecting: true,
            has_server_left: false,
            client_left: None,
            late: Vec::new(),
        }
    }

    /// Returns the answers that an event brings.
    pub(super) fn add(&mut self, event: StreamEvent<'_>, now: Duration) -> Vec<Answer> {
        match event {
            StreamEvent::Opened { .. } => {}
            StreamEvent::Accepted => return Vec::from_iter(self.end_connecting(Outcome::Ok)),
            StreamEvent::Data(Side::Client, data) => self.dialogue.send(data, now),
            StreamEvent::Data(Side::Server, data) => self.dialogue.receive(data),
            StreamEvent::Gap => self.dialogue.lose_track(),
            StreamEvent::Finished(Side::Client) => self.client_left = Some(now),
            StreamEvent::Finished(Side::Server) | StreamEvent::Reset(Side::Server) => {
                return self.note_server_left(now);
            }
            StreamEvent::Reset(Side::Client) => {
                self.late.iter_mut().for_each(reject);
                return self.end(&Outcome::TimedOut);
            }
            StreamEvent::Gone => return self.end(&Outcome::Broken),
        }
        let mut answers = self.dialogue.answers();
        if self.client_left.is_some() && self.late.len() < LATE_MAX {
            self.late.append(&mut answers);
        }
        answers
    }

    /// Ends what is still open when the application has ended.
    pub(super) fn abandon(&mut self) -> Vec<Answer> {
        self.end(if self.client_left.is_some() { &Outcome::TimedOut } else { &Outcome::Hanging })
    }

    /// Returns until when the client has waited for its responses.
    pub(super) fn waited_until(&self, now: Duration) -> Duration {
        self.client_left.unwrap_or(now)
    }

    /// Returns when the oldest request began whose response is due.
    pub(super) fn waiting_since(&self) -> Option<Duration> {
        if self.is_connecting { Some(self.opened) } else { self.dialogue.waiting_since() }
    }

    /// Returns for how long a response has been due.
    pub(super) fn waited(&self, now: Duration) -> Duration {
        self.waiting_since().map_or_default(|since| now.saturating_sub(since))
    }

    fn note_server_left(&mut self, now: Duration) -> Vec<Answer> {
        let is_first = !std::mem::replace(&mut self.has_server_left, true);
        if self.client_left.is_some() {
            return self.end(&Outcome::TimedOut);
        }
        let is_surprise =
            is_first && self.dialogue.expects_connection() && self.waiting_since().is_none();
        let mut answers = self.end(&Outcome::Broken);
        if is_surprise {
            let statement = Statement { began: now, ..Statement::default() };
            answers.push(Answer::new(statement, Outcome::Broken));
        }
        answers
    }

    fn end(&mut self, outcome: &Outcome) -> Vec<Answer> {
        self.dialogue.end(outcome);
        let mut answers = std::mem::take(&mut self.late);
        answers.extend(self.end_connecting(outcome.clone()));
        answers.extend(self.dialogue.answers());
        answers
    }

    fn end_connecting(&mut self, outcome: Outcome) -> Option<Answer> {
        let statement =
            Statement { kinds: vec![CONNECT.into()], began: self.opened, ..Statement::default() };
        std::mem::take(&mut self.is_connecting).then(|| Answer::new(statement, outcome))
    }
}

fn reject(answer: &mut Answer) {
    answer.acknowledged = 0;
    if answer.outcome != Outcome::Unread {
        answer.outcome = Outcome::TimedOut;
    }
}
