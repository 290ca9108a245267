//! Names the requests of one connection.
//!
//! A request is what a server has received since it last sent something, so it may end in the
//! middle of a message: Redis responds to `MULTI` while a large value is still on its way. The
//! reader keeps such a message, and names it in the request in which it ends.

use faultline_net::{REQUEST_BYTES_MAX, Turn};
use faultline_spec::workload::RequestKind;

use super::messages::{Grammar, NoMessage, Reading, Session};
use super::request::{PREPARE, Request, kind};
use super::{http, kafka, mysql, postgres, redis, zookeeper};

/// The first one that recognises a request is that of its connection.
pub(super) const GRAMMARS: [&Grammar; 5] =
    [&redis::GRAMMAR, &postgres::GRAMMAR, &mysql::GRAMMAR, &zookeeper::GRAMMAR, &kafka::GRAMMAR];
/// The most commands in the name of a pipeline. Its kinds have no limit.
const NAMED_COMMANDS_MAX: usize = 100;

#[derive(Debug, Default)]
pub(crate) struct RequestReader {
    /// None until a request has shown the protocol.
    grammar: Option<&'static Grammar>,
    session: Session,
    /// What has arrived of the next message. None if it is not known where that begins.
    unfinished: Option<Vec<u8>>,
    /// The commands since a request last ended together with a message.
    commands: Vec<String>,
}

impl RequestReader {
    pub(crate) fn read(&mut self, turn: Turn<'_>) -> Request {
        match self.grammar_for(turn.request) {
            Some(grammar) => self.read_messages(grammar, turn),
            None => http::read(turn.request).unwrap_or_else(|| Request::unreadable(turn.request)),
        }
    }

    /// Returns the grammar of the connection, if these bytes can be read with it.
    fn grammar_for(&mut self, bytes: &[u8]) -> Option<&'static Grammar> {
        if self.grammar.is_none() {
            self.grammar = GRAMMARS.into_iter().find(|grammar| (grammar.recognises)(bytes));
        }
        let grammar = self.grammar?;
        let is_in_step = self.unfinished.is_some() || (grammar.recognises)(bytes);
        (is_in_step && !self.session.is_opaque).then_some(grammar)
    }

    fn read_messages(&mut self, grammar: &Grammar, turn: Turn<'_>) -> Request {
        let mut bytes = self.unfinished.take().unwrap_or_default();
        bytes.extend(turn.request);

        let mut reading = Reading::new(&mut self.session, turn.response);
        let mut rest = &bytes[..];
        let end = loop {
            match grammar.split(rest) {
                Ok((message, later)) => {
                    (grammar.read)(message, &mut reading);
                    rest = later;
                }
                Err(end) => break end,
            }
        };

        let Reading { kinds, is_complete, .. } = reading;
        let is_readable = end == NoMessage::Unfinished && !self.session.is_opaque;
        let can_go_on = is_readable && !turn.is_truncated && rest.len() < REQUEST_BYTES_MAX;
        if can_go_on {
            bytes.drain(..bytes.len() - rest.len());
            bytes.shrink_to(2 * bytes.len());
            self.unfinished = Some(bytes);
        }
        let is_complete = is_complete && can_go_on;
        self.name(grammar, kinds, is_complete)
            .unwrap_or_else(|| Request { is_complete, ..Request::unreadable(turn.request) })
    }

    /// Names a request after its commands, and those of its earlier parts. None if it has none.
    fn name(
        &mut self,
        grammar: &Grammar,
        mut kinds: Vec<RequestKind>,
        is_complete: bool,
    ) -> Option<Request> {
        let has_ended = self.unfinished.as_ref().is_none_or(Vec::is_empty);
        if kinds.is_empty() && !has_ended {
            return Some(Request::unfinished(grammar.protocol));
        }
        // A statement that is only prepared must not be named as if it ran.
        if self.session.has_prepared && kinds.is_empty() && self.commands.is_empty() {
            kinds.push(kind(PREPARE));
        }

        for kind in &kinds {
            let is_repeated = self.commands.last() == Some(&kind.name);
            if !is_repeated && self.commands.len() < NAMED_COMMANDS_MAX {
                self.commands.push(kind.name.clone());
            }
        }
        let name = self.commands.join(" ");
        if has_ended {
            self.commands.clear();
            self.session.has_prepared = false;
        }
        (!name.is_empty()).then_some(Request {
            name,
            kinds,
            protocol: grammar.protocol,
            is_complete,
        })
    }
}
