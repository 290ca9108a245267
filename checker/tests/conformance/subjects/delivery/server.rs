//! A correct broker, and clients that write down what it does in one of many ways.

use checker::history::Outcome;
use serde_json::{Value, json};

use super::oracle::Notation;
use crate::case::{Case, Op};
use crate::random::Random;
use crate::schedule::{MS, Slot, schedule};

/// The longest time for which a consumer holds a message.
const HOLD: u64 = 30 * MS;
/// The process that empties the queues in the end.
const DRAINER: u64 = 100;
/// So many deliveries are made before that. The oracle takes exponential time.
const EARLY_DELIVERIES_MAX: usize = 4;

/// What a broker guarantees, and how its clients work.
pub(super) struct Style {
    guarantee: &'static str,
    notation: Notation,
    tags: Tags,
    naming: Naming,
    has_batches: bool,
    is_cumulative: bool,
    has_equal_messages: bool,
    keys: Vec<Value>,
}

#[derive(Clone, Copy, PartialEq)]
enum Tags {
    None,
    /// Any process can use them, as the receipt handles of SQS.
    Global,
    /// Each consumer counts from 1, as in AMQP.
    PerConsumer,
}

/// What an ack has as its value.
#[derive(Clone, Copy, PartialEq)]
enum Naming {
    Tag,
    Pair,
    Message,
    Nothing,
}

impl Style {
    pub(super) fn generate(random: &mut Random, guarantee: &'static str, notation: Notation) -> Self {
        let tags = match notation {
            Notation::Typed => random.pick(&[Tags::None, Tags::Global, Tags::PerConsumer]),
            Notation::NumberedPairs => random.pick(&[Tags::Global, Tags::PerConsumer]),
            Notation::NumberedBatches => Tags::None,
        };
        let naming = match (notation, tags, random.below(8)) {
            (Notation::Typed, _, 0) => Naming::Nothing,
            (_, Tags::None, _) | (Notation::Typed, _, 1) => Naming::Message,
            (Notation::Typed, _, 2) => Naming::Pair,
            _ => Naming::Tag,
        };
        let has_batches = match notation {
            Notation::Typed => naming != Naming::Nothing && random.one_in(3),
            notation => notation == Notation::NumberedBatches,
        };
        let keys = if random.one_in(6) { vec![json!("x"), json!("y")] } else { vec![Value::Null] };
        let is_cumulative = naming == Naming::Tag && random.one_in(2);
        let has_equal_messages = random.one_in(3);
        Self {
            guarantee,
            notation,
            tags,
            naming,
            has_batches,
            is_cumulative,
            has_equal_messages,
            keys,
        }
    }
}

/// Lets clients use a broker, and then empties its queues.
pub(super) fn run(style: Style, random: &mut Random) -> Case {
    let mut options = json!({"delivery": style.guarantee});
    if !random.one_in(6) {
        options["redelivers_within"] = json!(HOLD);
    }
    let clients = random.within(1..=3);
let count = random.within(6..=12);
    let slots = schedule(random, clients, count);
    let now = slots.iter().map(|slot| slot.at.max(slot.end)).max().unwrap_or(0);
    let mut server =
        Server { style, random, stored: vec![], held: vec![], sent: 0, tags: vec![], ops: vec![] };
    slots.iter().for_each(|slot| server.serve(slot));
    server.drain(now + HOLD);
    Case::new(server.ops, options)
}

/// A message in the broker.
struct Stored {
    key: Value,
    message: Value,
    /// When it may be delivered; never if it is gone.
    visible: u64,
}

/// A delivery that has no reply yet.
#[derive(Clone)]
struct Held {
    process: u64,
    received: u64,
    tag: usize,
    stored: usize,
}

struct Server<'a> {
    style: Style,
    random: &'a mut Random,
    stored: Vec<Stored>,
    held: Vec<Held>,
    /// The number of messages that clients made.
    sent: usize,
    /// The process of each delivery.
    tags: Vec<u64>,
    ops: Vec<Op>,
}

impl Server<'_> {
    fn serve(&mut self, slot: &Slot) {
        let shares = self.style.tags == Tags::Global && self.style.naming == Naming::Tag;
        let shares = shares && self.style.notation == Notation::Typed && !self.style.is_cumulative;
        let shares = shares && self.random.one_in(3);
        let is_known =
            |it: &Held| it.process == slot.process || (shares && it.received < slot.start);
        let known: Vec<_> = (0..self.held.len()).filter(|it| is_known(&self.held[*it])).collect();
        let key = self.random.pick(&self.style.keys);
        match self.random.below(8) {
            0 if !known.is_empty() => self.reply(slot, "nack", &known),
            1..4 if !known.is_empty() => self.reply(slot, "ack", &known),
            0..6 if self.stored.iter().any(|it| it.visible <= slot.at) => self.receive(slot, key),
            0 => self.receive(slot, key),
            _ if self.sent < 5 => self.publish(slot, key),
            _ => self.receive(slot, key),
        }
    }

    fn publish(&mut self, slot: &Slot, key: Value) {
        let is_batch = self.style.has_batches && self.random.one_in(3);
        let count = if is_batch { self.random.within(1..=3) } else { 1 };
        let messages: Vec<_> = (0..count).map(|_| self.new_message()).collect();
        for message in messages.iter().filter(|_| slot.is_executed) {
            let is_dropped = self.style.guarantee == "at-most-once" && self.random.one_in(8);
            let visible = if is_dropped { u64::MAX } else { slot.at };
            self.stored.push(Stored { key: key.clone(), message: message.clone(), visible });
        }
        let value = if is_batch { json!(messages) } else { messages[0].clone() };
        self.ops.push(Op { key, ..slot.op("publish", value.clone(), value) });
    }

    fn new_message(&mut self) -> Value {
        self.sent += 1;
        let number =
            if self.style.has_equal_messages { (self.sent - 1) / 3 } else { self.sent - 1 };
        match (self.style.notation, number) {
            (Notation::Typed, 1) => json!(false),
            (Notation::Typed, 2) => json!(""),
            (Notation::Typed, 3..) => json!(format!("m{number}")),
            _ => json!(number),
        }
    }

    /// A queue may seem empty when it is not, except in the end.
    fn receive(&mut self, slot: &Slot, key: Value) {
        let is_served = slot.is_executed && (slot.process == DRAINER || !self.random.one_in(10));
        let count = if self.style.has_batches { self.random.within(1..=3) } else { 1 };
        let mut got: Vec<_> =
            (0..count).filter(|_| is_served).map_while(|_| self.deliver(slot, &key)).collect();
        let response =
            if self.style.has_batches { json!(got) } else { got.pop().unwrap_or_default() };
        let mut op = Op { key, ..slot.op("receive", Value::Null, response) };
        // Porcupine's operations cannot say that a request is still open, and may take a message.
        if op.outcome == Outcome::Open {
            op.outcome = Outcome::Info;
        }
        self.ops.push(op);
    }

    fn deliver(&mut self, slot: &Slot, key: &Value) -> Option<Value> {
        let has_room = self.tags.len() < EARLY_DELIVERIES_MAX || slot.process == DRAINER;
        let is_ready = |it: &Stored| has_room && it.key == *key && it.visible <= slot.at;
        let ready: Vec<_> =
            (0..self.stored.len()).filter(|it| is_ready(&self.stored[*it])).collect();
        let stored = *ready.get(self.random.below(ready.len().max(1)))?;
        self.stored[stored].visible = match self.style.guarantee {
            "at-most-once" => u64::MAX,
            _ => slot.at + self.random.within(1..=HOLD),
        };
        self.tags.push(if self.style.tags == Tags::PerConsumer { slot.process } else { 0 });
        let tag = self.tags.iter().filter(|process| Some(*process) == self.tags.last()).count();
        if slot.outcome == Outcome::Ok {
            self.held.push(Held { process: slot.process, received: slot.end, tag, stored });
        }
        let message = self.stored[stored].message.clone();
        Some(if self.style.tags == Tags::None { message } else { json!([tag, message]) })
    }

    /// Replies to one of the `known` deliveries, or to several.
    fn reply(&mut self, slot: &Slot, f: &str, known: &[usize]) {
        let last = self.random.pick(known);
        let key = self.stored[self.held[last].stored].key.clone();
        let is_cumulative = self.style.is_cumulative && !self.random.one_in(4);
        let is_batch = !is_cumulative && self.style.has_batches && self.random.one_in(2);
        let is_covered = |it: &usize| match (is_cumulative, is_batch) {
            (true, _) => *it <= last,
            (_, true) => self.stored[self.held[*it].stored].key == key,
            _ => *it == last,
        };
        let covered: Vec<_> = known.iter().copied().filter(is_covered).collect();
        let names = covered.iter().map(|it| self.name(&self.held[*it]));
        let value = if is_batch { names.collect() } else { self.name(&self.held[last]) };
        let mut op = Op { key, ..slot.op(f, value.clone(), value) };
        op.fields.extend(is_cumulative.then(|| ("multiple".into(), json!(true))));
        self.ops.push(op);
        for place in covered.into_iter().rev().filter(|_| slot.outcome != Outcome::Fail) {
            let stored = self.held.remove(place).stored;
            self.settle(slot, f, stored);
        }
    }

    /// An at-least-once broker may lose an ack.
    fn settle(&mut self, slot: &Slot, f: &str, stored: usize) {
        let is_lost = self.style.guarantee == "at-least-once" && self.random.one_in(6);
        let visible = &mut self.stored[stored].visible;
        match f {
            _ if !slot.is_executed || *visible == u64::MAX => {}
            "nack" => *visible = slot.at,
            _ if is_lost && slot.process != DRAINER => {}
            _ => *visible = u64::MAX,
        }
    }

    fn name(&self, held: &Held) -> Value {
        let message = self.stored[held.stored].message.clone();
        match self.style.naming {
            Naming::Tag => json!(held.tag),
            Naming::Pair => json!([held.tag, message]),
            Naming::Message => message,
            Naming::Nothing => Value::Null,
        }
    }

    /// Receives and acknowledges until each queue is empty, and looks again later.
    fn drain(&mut self, mut now: u64) {
        let mut next = |pause: u64| {
            now += pause + 3 * MS;
            let start = now;
let at = now + MS;
let end = now + 2 * MS;
let outcome = Outcome::Ok;
            Slot { client: DRAINER, process: DRAINER, start, at, end, outcome, is_executed: true }
        };
        for key in self.style.keys.clone() {
            loop {
                self.receive(&next(0), key.clone());
                if self.drained().is_empty() {
                    break;
                }
                while let known @ [_, ..] = self.drained().as_slice() {
                    self.reply(&next(0), "ack", known);
                }
            }
            self.receive(&next(HOLD), key);
        }
    }

    fn drained(&self) -> Vec<usize> {
        (0..self.held.len()).filter(|it| self.held[*it].process == DRAINER).collect()
    }
}
