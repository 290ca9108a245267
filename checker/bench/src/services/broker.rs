//! A queue whose consumers acknowledge each message, or give it back. A message that they keep for
//! too long is delivered again.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Write};

use super::{DRAIN_OPERATIONS, MS};
use crate::random::Random;
use crate::simulate::{Load, System};

/// The broker, and the delivery that each client holds.
#[derive(Debug, Default)]
pub struct Broker {
    ready: VecDeque<usize>,
    /// The message of each open delivery, and when it times out.
    unacknowledged: BTreeMap<u64, (usize, u64)>,
    deliveries: u64,
    held: Vec<Option<u64>>,
    now: u64,
    client: usize,
    operations_left: usize,
}

/// An operation on the queue.
#[derive(Clone, Debug)]
pub enum BrokerOperation {
    Publish(usize),
    /// The delivery and its message.
    Receive(Option<(u64, usize)>),
    Ack(u64),
    Nack(u64),
}

use BrokerOperation::{Ack, Nack, Publish, Receive};

impl Broker {
    /// How long a consumer may keep a message, in nanoseconds.
    pub const VISIBILITY_TIMEOUT: u64 = 50 * MS;

    /// Creates an empty queue.
    pub fn new(load: &Load) -> Self {
        Self { held: vec![None; load.clients], operations_left: load.operations, ..Self::default() }
    }

    fn deliver(&mut self) -> Option<(u64, usize)> {
        let oldest = self.unacknowledged.first_entry().filter(|open| open.get().1 <= self.now);
        let message = oldest.map(|open| open.remove().0).or_else(|| self.ready.pop_front())?;
        self.deliveries += 1;
        self.unacknowledged.insert(self.deliveries, (message, self.now + Self::VISIBILITY_TIMEOUT));
        Some((self.deliveries, message))
    }
}

impl System for Broker {
    type Operation = BrokerOperation;

    fn at(&mut self, time: u64, client: usize) {
        self.now = time;
        self.client = client;
    }

    fn invoke(&mut self, random: &mut Random) -> BrokerOperation {
        self.operations_left -= 1;
        match self.held[self.client].take() {
            Some(delivery) if !self.is_draining() && random.chance(0.05) => Nack(delivery),
            Some(delivery) => Ack(delivery),
            None if !self.is_draining() && random.chance(0.45) => Publish(self.operations_left),
            None => Receive(None),
        }
    }

    fn apply(&mut self, operation: &mut BrokerOperation) -> bool {
        match operation {
            Publish(message) => self.ready.push_back(*message),
            Receive(delivered) => *delivered = self.deliver(),
            Ack(delivery) => return self.unacknowledged.remove(delivery).is_some(),
            Nack(delivery) => {
                let Some((message, _)) = self.unacknowledged.remove(delivery) else { return false };
                self.ready.push_front(message);
            }
        }
        true
    }

    fn complete(&mut self, operation: &mut BrokerOperation, outcome: &str) {
        if let (Receive(Some((delivery, _))), "ok") = (operation, outcome) {
            self.held[self.client] = Some(*delivery);
        }
    }

    fn is_draining(&self) -> bool {
        self.operations_left < DRAIN_OPERATIONS
    }

    fn write(
        &self,
        out: &mut dyn Write,
        operation: &BrokerOperation,
        done: bool,
    ) -> io::Result<()> {
        match operation {
            Publish(message) => write!(out, r#""f":"publish","value":{message}"#),
            Receive(Some((delivery, message))) if done => {
                write!(out, r#""f":"receive","value":[{delivery},{message}]"#)
            }
            Receive(_) => write!(out, r#""f":"receive","value":null"#),
            Ack(delivery) => write!(out, r#""f":"ack","value":{delivery}"#),
            Nack(delivery) => write!(out, r#""f":"nack","value":{delivery}"#),
        }
    }
}
