//! The publishes, deliveries and replies of a history, with batches taken apart.

use checker_base::history::{Field, History, NEVER, OUTPUT, Operation, Outcome, ValueId, View};
use rustc_hash::{FxHashMap, FxHashSet};

use super::super::elements::Elements;
use super::arguments::{Arguments, flag, is_blank};

/// What the lists of a history mean. The default is what the harness records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Layout {
    /// A list that is published is a batch, and not one message.
    pub(super) publishes_batches: bool,
    /// `[a, b]` that is received is two messages, and not a tag with its message.
    pub(super) receives_batches: bool,
    /// `[a, b]` that is acknowledged is two deliveries, and not a tag with its message.
    pub(super) acks_batches: bool,
}

/// A value in a queue. It may be published several times: each time makes a *copy*.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Message {
    /// The number of its queue.
    pub(super) queue: u32,
    pub(super) value: ValueId,
    /// The number of publishes that may have taken effect.
    pub(super) attempts: u32,
    /// The number of acknowledged publishes.
    pub(super) acknowledged: u32,
    /// The number of deliveries.
    pub(super) delivered: u32,
    /// Its first publish that may have taken effect, else its first.
    pub(super) publish: Option<u32>,
}

/// A message in a `publish` that may have taken effect.
#[derive(Clone, Copy, Debug)]
pub(super) struct Publish {
    pub(super) place: u32,
    pub(super) message: u32,
}

/// A message in the response to a `receive`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Delivery {
    pub(super) place: u32,
    pub(super) message: u32,
    /// Nil if the history has the message alone.
    pub(super) tag: ValueId,
}

/// An `ack` or a `nack` of one delivery that may have taken effect.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reply {
    pub(super) place: u32,
    /// The number of its queue.
    pub(super) queue: u32,
    /// A tag, a message, or nil.
    pub(super) name: ValueId,
    /// Whether the message came with it, so that the name is a tag.
    pub(super) is_tag: bool,
    pub(super) kind: ReplyKind,
    /// Whether it also covers the earlier deliveries to its consumer.
    pub(super) is_cumulative: bool,
}

/// What a consumer wants the broker to do with a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReplyKind {
    /// Remove it.
    Ack,
    /// Deliver it again.
    Requeue,
    /// Drop it, or move it to a dead-letter queue, from which it may return.
    Discard,
}

/// The facts about a queue as a whole.
#[derive(Clone, Debug, Default)]
pub(super) struct Queue {
    pub(super) key: ValueId,
    /// The operations that found it empty, in order of invocation.
    pub(super) empty: Vec<u32>,
    /// The event at which the last delivery ended.
    pub(super) last_delivery: u32,
    /// The event at which the last `receive` of unknown outcome was given up; [`NEVER`] if one is
    /// still open. It may have taken messages.
    pub(super) unknown: Option<u32>,
    /// Whether a `publish` does not say what it published.
    pub(super) is_nameless: bool,
}

/// All that clients sent and got. Each list is in order of invocation.
pub(super) struct Traffic<'a> {
    pub(super) history: &'a History,
    /// The last event of each operation.
    pub(super) ends: Vec<u32>,
    pub(super) queues: Vec<Queue>,
    pub(super) messages: Vec<Message>,
    pub(super) publishes: Vec<Publish>,
    pub(super) deliveries: Vec<Delivery>,
    pub(super) replies: Vec<Reply>,
    /// The number of values that speak against the layout by their form alone.
    pub(super) odd_values: usize,
}

impl<'a> Traffic<'a> {
    /// Reads a history in one layout.
    pub(super) fn read(history: &'a History, layout: Layout) -> Self {
        let mut reader = Reader::new(history, layout);
        let named = |f: &str| {
            let function = history.function(f);
            let all = (0..).zip(history.operations());
            all.filter(move |(_, operation)| Some(operation.function) == function)
        };

        for (place, operation) in named("publish") {
            reader.publish(place, operation);
        }

        // How one response is read depends on what the others look like.
        reader.has_responses = named("receive").any(|(place, operation)| {
            operation.outcome == Outcome::Ok
                && history.recorded()[place as usize].response != ValueId::NIL
        });
        reader.has_plain_empties = named("receive").any(|(place, operation)| {
            let response = history.recorded()[place as usize].response;
            let is_plain_empty =
                response == ValueId::NIL || history.values().list(response) == Some(&[]);
            operation.outcome == Outcome::Ok && is_plain_empty
        });
        for (place, operation) in named("receive") {
            reader.receive(place, operation);
        }

        reader.replies();
        if reader.has_flat_pairs {
            reader.traffic.odd_values += reader.flat_batches;
        }
        reader.traffic
    }

    pub(super) fn operation(&self, place: u32) -> &'a Operation {
        &self.history.operations()[place as usize]
    }

    pub(super) fn view(&self, place: u32) -> View<'a> {
        self.history.view(place as usize)
    }

    /// Returns the `receive` of a delivery.
    pub(super) fn receive(&self, delivery: u32) -> &'a Operation {
        self.operation(self.deliveries[delivery as usize].place)
    }

    /// Returns the message of a delivery.
    pub(super) fn message(&self, delivery: u32) -> &Message {
        &self.messages[self.deliveries[delivery as usize].message as usize]
    }
}

/// Whether there are acks, and all have the output 0. Then it is a status, as in C. Among other
/// outputs it counts the messages that were acknowledged, as in Redis.
pub(super) fn acks_return_only_zero(history: &History) -> bool {
    let ack = history.function("ack");
    let outputs = history.field(OUTPUT);
    let operations = history.operations().iter().enumerate();
    let mut acks = operations
        .filter(|(_, it)| Some(it.function) == ack && it.outcome == Outcome::Ok)
        .peekable();
    acks.peek().is_some() && acks.all(|(place, _)| Some(outputs.get(place)) == ValueId::integer(0))
}

/// Builds the traffic: first the publishes, then the deliveries, then the replies.
struct Reader<'a> {
    traffic: Traffic<'a>,
    layout: Layout,
    /// The field `batch`, which overrides the layout for one operation.
    batch: Field,
    /// Gives equal lists and maps one id.
    structures: Elements<'a>,
    /// The number of each queue, by its key.
    queues: FxHashMap<ValueId, u32>,
    /// The number of each message, by its queue and value.
    messages: FxHashMap<(u32, ValueId), u32>,
    /// Whether a message is a list or a map. Comparing those is slow.
    has_structures: bool,
    /// The messages that look like an empty queue, in JSON.
    blanks: FxHashSet<String>,
    /// The pairs that were published as batches.
    pairs: FxHashSet<ValueId>,
    /// Whether any `receive` has a message in its completion.
    has_responses: bool,
    /// Whether any returned null or `[]`. Then `false` and `""` are messages.
    has_plain_empties: bool,
    /// Whether any `receive` returned `[tag, message]`.
    has_flat_pairs: bool,
    /// Whether any returned two equal values.
    has_twins: bool,
    /// How many returned a list of messages. A client would hardly record both such lists and
    /// `[tag, message]`.
    flat_batches: usize,
}

impl<'a> Reader<'a> {
    fn new(history: &'a History, layout: Layout) -> Self {
        let traffic = Traffic {
            history,
            ends: history.ends(),
            queues: Vec::new(),
            messages: Vec::new(),
            publishes: Vec::new(),
            deliveries: Vec::new(),
            replies: Vec::new(),
            odd_values: 0,
        };
        Self {
            traffic,
            layout,
            batch: history.field("batch"),
            structures: Elements::new(history.values(), 0),
            queues: FxHashMap::default(),
            messages: FxHashMap::default(),
            has_structures: false,
            blanks: FxHashSet::default(),
            pairs: FxHashSet::default(),
            has_responses: false,
            has_plain_empties: false,
            has_flat_pairs: false,
            has_twins: false,
            flat_batches: 0,
        }
    }

    fn publish(&mut self, place: u32, operation: &Operation) {
        let queue = self.queue(operation.key);
        let is_batch = self.stated_batch(place).unwrap_or(self.layout.publishes_batches);
        if is_batch && let Some(batch) = self.list(operation.value) {
            if batch.len() == 2 {
                let pair = self.canonical(operation.value);
                self.pairs.insert(pair);
            }
            for value in batch {
                self.publish_one(place, queue, *value);
            }
        } else {
            self.publish_one(place, queue, operation.value);
        }
    }

    fn publish_one(&mut self, place: u32, queue: u32, value: ValueId) {
        let outcome = self.traffic.operation(place).outcome;
        if value == ValueId::NIL {
            self.traffic.queues[queue as usize].is_nameless |= outcome != Outcome::Fail;
            return;
        }

        self.has_structures |= !value.is_scalar();
        let values = self.traffic.history.values();
        if is_blank(values, value) {
            self.blanks.insert(values.json(value).to_string());
        }

        let number = self.message(queue, value);
        let message = &mut self.traffic.messages[number as usize];
        let is_attempt = outcome != Outcome::Fail;
        let is_first_attempt = is_attempt && message.attempts == 0;
        if message.publish.is_none() || is_first_attempt {
            message.publish = Some(place);
        }
        if is_attempt {
            message.attempts += 1;
            message.acknowledged += u32::from(outcome == Outcome::Ok);
            self.traffic.publishes.push(Publish { place, message: number });
        }
    }

    fn receive(&mut self, place: u32, operation: &Operation) {
        let queue = self.queue(operation.key);
        let before = self.traffic.deliveries.len();
        if operation.outcome == Outcome::Ok {
            let response = self.response(place, queue);
            self.deliver_all(place, queue, response);
        }
        let facts = &mut self.traffic.queues[queue as usize];
        match operation.outcome {
            Outcome::Ok if self.traffic.deliveries.len() == before => facts.empty.push(place),
            Outcome::Ok => facts.last_delivery = facts.last_delivery.max(operation.completed),
            Outcome::Info => {
                facts.unknown = facts.unknown.max(Some(self.traffic.ends[place as usize]));
            }
            Outcome::Open => facts.unknown = Some(NEVER),
            Outcome::Fail => {}
        }
    }

    /// Returns what a `receive` got. Histories with one value for an operation have the message in
    /// the invocation. Others say there how long to wait, or for how many messages.
    fn response(&mut self, place: u32, queue: u32) -> ValueId {
        let recorded = self.traffic.history.recorded()[place as usize];
        if self.has_responses {
            return recorded.response;
        }
        let value = recorded.argument;
        let parts = self.list(value).unwrap_or_default();
        let is_delivery = self.is_published(queue, value)
            || parts.iter().any(|part| self.is_published(queue, *part));
        if is_delivery { value } else { ValueId::NIL }
    }

    /// Records the deliveries in a response: none, one, or a batch.
    fn deliver_all(&mut self, place: u32, queue: u32, response: ValueId) {
        if self.is_nothing(response) {
            return;
        }
        match self.list(response) {
            Some(list) if self.is_received_batch(place, queue, response, list) => {
                for value in list {
                    self.deliver(place, queue, *value);
                }
            }
            _ => self.deliver(place, queue, response),
        }
    }

    /// Whether a response says that the queue is empty. A message of another queue does not.
    fn is_nothing(&self, response: ValueId) -> bool {
        let parts = self.list(response).unwrap_or_default();
        let values = self.traffic.history.values();
        let is_null = response == ValueId::NIL
            || self.list(response).is_some_and(|list| list.iter().all(|it| *it == ValueId::NIL));
        let may_mean_empty = !self.has_plain_empties && is_blank(values, response);
        if !is_null && !may_mean_empty {
            return false;
        }

        let is_message = |value: &ValueId| self.blanks.contains(&values.json(*value).to_string());
        !parts.iter().any(is_message) && !is_message(&response)
    }

    /// Whether a received list is a batch, and not one message or `[tag, message]`. Also counts the
    /// values that speak against the layout.
    fn is_received_batch(
        &mut self,
        place: u32,
        queue: u32,
        value: ValueId,
        list: &[ValueId],
    ) -> bool {
        if let Some(stated) = self.stated_batch(place) {
            return stated || list.is_empty();
        }
        if self.is_published(queue, value) {
            return false;
        }
        if self.layout.receives_batches {
            return true;
        }
        let [tag, message] = *list else {
            self.flat_batches += usize::from(list.iter().any(|value| value.is_scalar()));
            return true;
        };
        if self.list(tag).is_some() && !self.is_tag_of(queue, tag, message) {
            return true;
        }
        self.has_flat_pairs = true;
        self.traffic.odd_values += usize::from(self.looks_like_batch(queue, value, tag, message));
        false
    }

    /// Whether a list is the tag of a message, as `[stream sequence, consumer sequence]` is.
    fn is_tag_of(&mut self, queue: u32, tag: ValueId, message: ValueId) -> bool {
        !self.is_published(queue, tag) && self.is_published(queue, message)
    }

    /// Whether `[a, b]`, which is read as a tag with its message, looks like two messages. Also
    /// updates `has_twins`.
    fn looks_like_batch(&mut self, queue: u32, value: ValueId, a: ValueId, b: ValueId) -> bool {
        // A tag may equal another message by chance only if both are numbers.
        let is_number = self.traffic.history.values().as_integer(a).is_some();
        // A message may be its own tag, and that counts only once.
        let is_new = a != b || !self.has_twins;
        self.has_twins |= a == b;
        let tag_is_suspect = !is_number && is_new;
        if tag_is_suspect && self.is_published(queue, a) {
            return true;
        }

        if self.pairs.is_empty() {
            return false;
        }
        let pair = self.canonical(value);
        self.pairs.contains(&pair)
    }

    /// Records a message, or a tag with its message, or a tag with a batch.
    fn deliver(&mut self, place: u32, queue: u32, value: ValueId) {
        let (tag, body) = match self.traffic.history.values().pair(value) {
            Some(pair) if !self.is_published(queue, value) => pair,
            _ => return self.push_delivery(place, queue, ValueId::NIL, value),
        };
        let batch = self.list(body).filter(|batch| {
            !self.is_published(queue, body) && batch.iter().any(|it| self.is_published(queue, *it))
        });
        for message in batch.unwrap_or(&[body]) {
            self.push_delivery(place, queue, tag, *message);
        }
    }

    fn push_delivery(&mut self, place: u32, queue: u32, tag: ValueId, value: ValueId) {
        let tag = self.canonical(tag);
        let message = self.message(queue, value);
        self.traffic.messages[message as usize].delivered += 1;
        self.traffic.deliveries.push(Delivery { place, message, tag });
    }

    /// Records the acks and nacks that may have taken effect.
    fn replies(&mut self) {
        let history = self.traffic.history;
        let ack = history.function("ack");
        let nack = history.function("nack");
        let multiple = history.field("multiple");
        let requeue = history.field("requeue");
        let names = self.list_names();
        let outputs = history.field(OUTPUT);
        let has_counts = !acks_return_only_zero(history);

        for (place, operation) in (0..).zip(history.operations()) {
            if ![ack, nack].contains(&Some(operation.function)) {
                continue;
            }
            let arguments = self.arguments(operation.value, &names);
            let discards =
                flag(requeue.get(place)).or_else(|| flag(arguments.requeue)) == Some(false);
            // Where outputs are counts, an ack that returned 0 had no effect.
            let found_none = has_counts && Some(outputs.get(place)) == ValueId::integer(0);
            let is_ack = Some(operation.function) == ack;
            let acked_nothing = is_ack && found_none;
            if operation.outcome == Outcome::Fail || acked_nothing {
                continue;
            }

            let kind = if is_ack {
                ReplyKind::Ack
            } else if discards {
                ReplyKind::Discard
            } else {
                ReplyKind::Requeue
            };
            let is_cumulative = multiple.is_set(place) || flag(arguments.multiple) == Some(true);
            let place = place as u32;
            let queue = self.queue(operation.key);
            let name = arguments.tag;
            self.reply_all(
                Reply { place, queue, name, is_tag: false, kind, is_cumulative },
                &names,
            );
        }
    }

    /// Reads the value of a reply. Anything but a map of arguments names a delivery as it is.
    fn arguments(&mut self, value: ValueId, names: &FxHashSet<ValueId>) -> Arguments {
        let arguments = Arguments::of(self.traffic.history.values(), value);
        if arguments.tag == ValueId::NIL || self.is_among(value, names) {
            Arguments { tag: value, ..Arguments::default() }
        } else {
            arguments
        }
    }

    /// Returns the tags and the messages that are lists or maps themselves.
    fn list_names(&self) -> FxHashSet<ValueId> {
        let tags = self.traffic.deliveries.iter().map(|delivery| delivery.tag);
        let messages = self.traffic.messages.iter().map(|message| message.value);
        tags.chain(messages).filter(|name| !name.is_scalar()).collect()
    }

    /// Records one reply for each delivery that an operation names.
    fn reply_all(&mut self, reply: Reply, names: &FxHashSet<ValueId>) {
        let stated = self.stated_batch(reply.place);
        let batch = self.list(reply.name).filter(|list| {
            let is_pair = list.len() == 2 && list[0].is_scalar() && !self.layout.acks_batches;
            stated.unwrap_or_else(|| !is_pair && !self.is_among(reply.name, names))
        });
        for name in batch.unwrap_or(&[reply.name]) {
            let pair = self.traffic.history.values().pair(*name);
            let is_pair = pair.is_some() && !self.is_among(*name, names);
            let reply = match pair {
                Some((ValueId::NIL, message)) if is_pair => {
                    Reply { name: self.canonical(message), ..reply }
                }
                Some((tag, _)) if is_pair => {
                    Reply { name: self.canonical(tag), is_tag: true, ..reply }
                }
                _ => Reply { name: self.canonical(*name), ..reply },
            };
            self.traffic.replies.push(reply);
        }
    }

    fn is_among(&mut self, value: ValueId, names: &FxHashSet<ValueId>) -> bool {
        !names.is_empty() && names.contains(&self.canonical(value))
    }

    /// Returns the field `batch` of an operation, if it has one.
    fn stated_batch(&self, place: u32) -> Option<bool> {
        let place = place as usize;
        if self.batch.get(place) == ValueId::NIL {
            return None;
        }
        Some(self.batch.is_set(place))
    }

    fn list(&self, value: ValueId) -> Option<&'a [ValueId]> {
        self.traffic.history.values().list(value)
    }

    /// Returns one id for all equal values.
    fn canonical(&mut self, value: ValueId) -> ValueId {
        if value.is_scalar() {
            return value;
        }
        let number = self.structures.number(value);
        self.structures.id(number)
    }

    fn is_published(&mut self, queue: u32, value: ValueId) -> bool {
        if !value.is_scalar() && !self.has_structures {
            return false;
        }
        let value = self.canonical(value);
        let number = self.messages.get(&(queue, value));
        number.is_some_and(|number| self.traffic.messages[*number as usize].publish.is_some())
    }

    /// Returns the number of a message, and adds it if it is new.
    fn message(&mut self, queue: u32, value: ValueId) -> u32 {
        let value = self.canonical(value);
        let messages = &mut self.traffic.messages;
        *self.messages.entry((queue, value)).or_insert_with(|| {
            messages.push(Message { queue, value, ..Message::default() });
            messages.len() as u32 - 1
        })
    }

    /// Returns the number of a queue, and adds it if it is new.
    fn queue(&mut self, key: ValueId) -> u32 {
        let queues = &mut self.traffic.queues;
        *self.queues.entry(key).or_insert_with(|| {
            queues.push(Queue { key, ..Queue::default() });
            queues.len() as u32 - 1
        })
    }
}
