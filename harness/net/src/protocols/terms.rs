//! Finds the messages that prove that a node went back to a lower term.
//!
//! A lower term after a higher one proves nothing by itself: the message may have been created
//! first and sent late. It counts only if the protocol says that it was created later ([`Order`]).

use std::collections::{HashMap, VecDeque};
use std::time::Duration;

use super::{Content, End, Message, Order};
use crate::LinkName;

/// A term that a node has been in.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Reached {
    pub(super) term: u64,
    /// When the connection that showed it was opened. The sender ran then, whereas its message may
    /// be seen after it has lost its disk.
    pub(super) since: Duration,
}

/// A node was in a lower term after a higher one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Regression {
    pub(super) from: Reached,
    pub(super) to: u64,
}

/// The highest terms that a node has sent.
#[derive(Clone, Copy, Debug, Default)]
struct Highest {
    any: Reached,
    /// In messages of [`Order::Deferred`].
    deferred: Reached,
}

/// The terms that the nodes of a run have sent, on all connections.
#[derive(Debug, Default)]
pub(super) struct Terms {
    highest: HashMap<String, Highest>,
    /// The highest term of each node when it first asked for the votes of a term.
    candidates: HashMap<(String, u64), Reached>,
}

/// The lowest terms that the next messages of a connection may have.
#[derive(Debug)]
pub(super) struct Bounds {
    opened: Duration,
    /// For the dialer and the listener.
    ends: [Highest; 2],
    /// For the reply to each request that has none yet.
    replies: VecDeque<Reached>,
}

impl Terms {
    /// Returns the bounds of a connection that has just been opened.
    pub(super) fn open(&self, link: &LinkName, opened: Duration) -> Bounds {
        let (dialer, listener) = link;
        Bounds { opened, ends: [self.of(dialer), self.of(listener)], replies: VecDeque::new() }
    }

    /// Takes the next message of a connection. Returns a regression that its order proves.
    pub(super) fn take(
        &mut self,
        link: &LinkName,
        message: &Message,
        bounds: &mut Bounds,
        end: End,
    ) -> Option<Regression> {
        let (from, to) = link;
        let sent = &mut bounds.ends[end as usize];
        // `bound` is the highest term that the sender is known to have reached before this message.
        let (term, bound) = match message.order {
            Order::None => (message.term, Reached::default()),
            Order::Immediate => (message.term, sent.any),
            Order::Deferred => (message.term, sent.deferred),
            Order::Request => {
                bounds.replies.push_back(self.of(to).any);
                (message.term, Reached::default())
            }
            Order::Reply { term } => (term, sent.any.max(bounds.replies.pop_front()?)),
        };
        // Term 0 means that the message names none.
        if term == 0 {
            return None;
        }
        let reached = Reached { term, since: bounds.opened };
        sent.raise(reached, message.order);
        self.highest.entry(from.clone()).or_default().raise(reached, message.order);
        regression(bound, term)
    }

    /// Takes a message. Returns a regression if its sender leads a term whose votes it requested
    /// when it had been in a higher one. This holds only if no earlier request was missed.
    pub(super) fn take_election(&mut self, from: &str, message: &Message) -> Option<Regression> {
        let election = || (from.to_string(), message.term);
        match message.content {
            Content::Stands => {
                let highest = self.of(from).any;
                self.candidates.entry(election()).or_insert(highest);
                None
            }
            Content::Leads { .. } => regression(*self.candidates.get(&election())?, message.term),
            _ => None,
        }
    }

    fn of(&self, node: &str) -> Highest {
        self.highest.get(node).copied().unwrap_or_default()
    }
}

impl Highest {
    fn raise(&mut self, reached: Reached, order: Order) {
        self.any = self.any.max(reached);
        if order == Order::Deferred {
            self.deferred = self.deferred.max(reached);
        }
    }
}

fn regression(from: Reached, to: u64) -> Option<Regression> {
    if to < from.term { Some(Regression { from, to }) } else { None }
}
