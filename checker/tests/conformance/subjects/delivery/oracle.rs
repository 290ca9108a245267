//! Could a correct broker have produced a history? Tries every way to say which published copy each
//! delivery was, and which delivery each reply was about.
//!
//! * A broker delivers only what was published, and `at-most-once` delivers no copy twice.
//! * `exactly-once` delivers no copy after it has confirmed an ack of it.
//! * The others keep a copy whose publish they confirmed until it is acknowledged. They hide it for
//!   at most `redelivers_within` after a delivery, or after a `receive` of unknown outcome.
//! * An empty response may be wrong (short polling), unless it follows all deliveries.

use checker::history::Outcome;
use serde_json::Value;

use crate::case::{Case, Op};

/// How tags are distinguished from messages.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Notation {
    /// Tags are the positive integers, and messages are other values.
    Typed,
    /// Both are numbers. Each delivery is `[tag, message]`, and each reply has a tag.
    NumberedPairs,
    /// Messages are numbers, there are no tags, and each list is a batch.
    NumberedBatches,
}

/// Returns nothing if the history is not in the notation, or no longer shows that it is.
pub(super) fn is_valid(case: &Case, notation: Notation) -> Option<bool> {
    let items = |fs: &[&str], value: fn(&Op) -> Option<&Value>| {
        let ops = case.ops.iter().filter(|op| fs.contains(&op.f.as_str()));
        let lists = ops.filter_map(|op| Some(notation.items(op, value(op)?)));
        Some(lists.collect::<Option<Vec<_>>>()?.concat())
    };
    let sent: fn(&Op) -> Option<&Value> =
        |op| (op.outcome != Outcome::Fail).then_some(&op.argument);
    let world = World {
        case,
        copies: items(&["publish"], sent)?,
        deliveries: items(&["receive"], |op| {
            Some(&op.response).filter(|it| op.is_ok() && !it.is_null())
        })?,
        replies: items(&["ack", "nack"], sent)?,
    };
    let mut messages = world.copies.iter().chain(&world.deliveries);
    let is_whole = messages.all(|item| item.message.is_some())
        && world.copies.iter().all(|copy| copy.tag.is_none())
        && world.deliveries.windows(2).all(|pair| pair[0].tag.is_some() == pair[1].tag.is_some())
        && world
            .replies
            .windows(2)
            .all(|it| it[0].op != it[1].op || it[0].tag.is_some() == it[1].tag.is_some())
        && case.ops.iter().all(|op| op.f == "receive" || op.argument == op.response);
    let is_valid = is_whole.then(|| world.choose_effects(0, &[]))?;
    let is_open = (notation == Notation::NumberedPairs && world.acks_may_name_messages())
        || world.acks_may_be_handles()
        || world.zero_may_be_tag();
    (!is_open && (is_valid || !world.batches_may_be_pairs())).then_some(is_valid)
}

/// One message or one tag in an operation, or both, or neither.
#[derive(Clone, Copy)]
struct Item<'a> {
    op: &'a Op,
    tag: Option<i64>,
    message: Option<&'a Value>,
}

impl Item<'_> {
    /// Whether it is a reply with `multiple`, and with the tag 0 or none.
    fn covers_all(&self) -> bool {
        let is_zero = self.tag.is_none() && self.message.is_none_or(|it| *it == 0);
        is_zero && self.op.fields.contains_key("multiple")
    }
}

impl Notation {
    pub(super) fn is_batch(self, op: &Op, value: &Value) -> bool {
        value.is_array() && self.item(op, value).is_none()
    }

    fn items<'a>(self, op: &'a Op, value: &'a Value) -> Option<Vec<Item<'a>>> {
        match (self.item(op, value), value) {
            (Some(item), _) => Some(vec![item]),
            (None, Value::Array(batch)) if self != Self::NumberedPairs => {
                batch.iter().map(|value| self.item(op, value)).collect()
            }
            _ => None,
        }
    }

    fn item<'a>(self, op: &'a Op, value: &'a Value) -> Option<Item<'a>> {
        let tag =
            |value: &Value| value.as_i64().filter(|tag| *tag > 0 && self != Self::NumberedBatches);
        let is_message = |it: &Value| {
            !it.is_null() && !it.is_array() && (self != Self::Typed || tag(it).is_none())
        };
        let is_pair_only = self == Self::NumberedPairs && op.f != "publish";
        let (tag, message) = match value.as_array().map(Vec::as_slice) {
            Some([first, second]) if is_message(second) => (Some(tag(first)?), Some(second)),
            Some(_) => return None,
            None if value.is_null() => (None, None),
            None if is_message(value) && !is_pair_only => (None, Some(value)),
            None => (Some(tag(value)?), None),
        };
        Some(Item { op, tag, message })
    }
}

struct World<'a> {
    case: &'a Case,
    copies: Vec<Item<'a>>,
    deliveries: Vec<Item<'a>>,
    replies: Vec<Item<'a>>,
}

/// A reply, and a delivery that it was about.
type Effect<'a> = (&'a Op, usize);

impl<'a> World<'a> {
    /// Whether each batch may also be `[tag, message]`, or one message that is a list.
    fn batches_may_be_pairs(&self) -> bool {
        let is_pair = |it: &Item<'_>| it.op.response.as_array().is_some_and(|all| all.len() == 2);
        let is_whole = |it: &Item<'_>| {
            it.op.response.is_array()
                && self.copies.iter().any(|copy| copy.op.argument == it.op.response)
        };
        self.deliveries.iter().all(|it| it.tag.is_none() && (is_pair(it) || is_whole(it)))
    }

    /// Whether a reply names the message 0 where others name tags.
    fn zero_may_be_tag(&self) -> bool {
        let is_zero = |it: &Item<'_>| it.tag.is_none() && it.message.is_some_and(|it| *it == 0);
        self.replies.iter().any(|it| is_zero(it) && !it.covers_all())
            && self.replies.iter().any(|it| it.tag.is_some())
    }

    /// Whether only the replies have tags, as if they were the receipt handles of SQS.
    fn acks_may_be_handles(&self) -> bool {
        let is_named = |reply: &Item<'_>| reply.tag.is_some() || reply.message.is_some();
        let fits = |reply| !self.before(reply, |it| it.message == reply.message).is_empty();
        self.deliveries.iter().all(|it| it.tag.is_none())
            && self.replies.iter().any(is_named)
            && !self.replies.iter().any(fits)
    }

    /// Whether more replies fit as messages than as tags.
    fn acks_may_name_messages(&self) -> bool {
        [false, true].into_iter().any(|is_own| {
            let count = |name: fn(&Item<'_>) -> Option<i64>| {
                let fits = |reply: &&Item<'_>| {
                    let is_near = |it: &Item<'_>| !is_own || it.op.process == reply.op.process;
                    !self.before(reply, |it| is_near(it) && name(it) == reply.tag).is_empty()
                };
                self.replies.iter().filter(fits).count()
            };
            count(|it| it.message?.as_i64()) > count(|it| it.tag) + usize::from(is_own)
        })
    }

    /// Tries each delivery that the next reply may be about. It may be about none.
    fn choose_effects(&self, next: usize, effects: &[Effect<'a>]) -> bool {
        let Some(reply) = self.replies.get(next).filter(|_| !self.promises("at-most-once")) else {
            return self.keeps_promises(effects);
        };
        let mut targets: Vec<_> = self.targets(reply, effects).into_iter().map(Some).collect();
        targets.extend((targets.is_empty() || self.is_on_wrong_channel(reply)).then_some(None));
        targets.into_iter().any(|target| {
            let covered = self
                .covered(reply, target, effects)
                .into_iter()
                .chain(self.with_same_tag(reply, target));
            let effects: Vec<_> =
                effects.iter().copied().chain(covered.map(|it| (reply.op, it))).collect();
            self.choose_effects(next + 1, &effects)
        })
    }

    /// A tag means the last delivery with it to this consumer, and a message or nothing any that
    /// the consumer still holds. If there is none, it may mean that of another consumer.
    fn targets(&self, reply: &Item<'_>, effects: &[Effect<'_>]) -> Vec<usize> {
        if reply.covers_all() {
            return Vec::new();
        }
        let is_named = |it: &Item<'_>| match reply.tag {
            Some(_) => it.tag == reply.tag,
            None => reply.message.is_none_or(|message| it.message == Some(message)),
        };
        let named = self.before(reply, |it| it.op.key == reply.op.key && is_named(it));
        let mut own = named.clone();
        own.retain(|it| self.deliveries[*it].op.process == reply.op.process);
        match (reply.tag, own.last().map(|last| self.deliveries[*last].op)) {
            (Some(_), Some(last)) => own.retain(|it| self.deliveries[*it].op == last),
            _ => own.retain(|it| {
                effects.iter().all(|(op, other)| other != it || op.process != reply.op.process)
            }),
        }
        if own.is_empty() && (reply.tag.is_some() || reply.message.is_some()) { named } else { own }
    }

    /// Whether a consumer names a tag that it never got, where each counts its own.
    fn is_on_wrong_channel(&self, reply: &Item<'_>) -> bool {
        let all = &self.deliveries;
let is_own = |it: &Item<'_>| it.op.process == reply.op.process;
        let is_reused = |a: &Item<'_>| {
            all.iter().any(|b| (a.tag, &a.op.key) == (b.tag, &b.op.key) && a.message != b.message)
        };
        reply.tag.is_some()
            && all.iter().any(is_own)
            && all.iter().any(is_reused)
            && self.before(reply, |it| is_own(it) && it.tag == reply.tag).is_empty()
    }

    /// With `multiple`, a reply covers what its consumer holds, up to its tag.
    fn covered(
        &self,
        reply: &Item<'_>,
        target: Option<usize>,
        effects: &[Effect<'_>],
    ) -> Vec<usize> {
        let is_cumulative = reply.op.fields.contains_key("multiple");
        let is_all = reply.covers_all();
        let consumer = target.map_or(reply.op.process, |it| self.deliveries[it].op.process);
        let mut covered =
            self.before(reply, |it| it.op.process == consumer && (is_all || it.tag <= reply.tag));
        covered.retain(|it| effects.iter().all(|(_, other)| other != it));
        covered.retain(|it| !self.is_replaced(reply, *it));
        if is_cumulative && (is_all || target.is_some()) { covered } else { Vec::new() }
    }

    /// Lists the target, and what came with it under the tag of the reply.
    fn with_same_tag(&self, reply: &Item<'_>, target: Option<usize>) -> Vec<usize> {
        let Some(target) = target else { return Vec::new() };
        let op = self.deliveries[target].op;
        let is_own = reply.tag.is_some() && op.process == reply.op.process;
        if is_own {
            self.before(reply, |it| it.op == op && it.tag == reply.tag)
        } else {
            vec![target]
        }
    }

    /// Whether the consumer got the tag again for another message: it has opened a new channel.
    fn is_replaced(&self, reply: &Item<'_>, delivery: usize) -> bool {
        let old = &self.deliveries[delivery];
        let is_new = |it: &Item<'_>| {
            (it.op.process, it.tag, &it.op.key) == (old.op.process, old.tag, &old.op.key)
                && it.message != old.message
                && old.op.precedes(it.op)
        };
        !self.before(reply, is_new).is_empty()
    }

    fn before(&self, reply: &Item<'_>, is_wanted: impl Fn(&Item<'_>) -> bool) -> Vec<usize> {
        let end = if reply.op.outcome == Outcome::Open { u64::MAX } else { reply.op.end };
        let fits =
            |it: &usize| self.deliveries[*it].op.start <= end && is_wanted(&self.deliveries[*it]);
        (0..self.deliveries.len()).filter(fits).collect()
    }

    /// Different messages do not depend on each other.
    fn keeps_promises(&self, effects: &[Effect<'_>]) -> bool {
        let all = || self.copies.iter().chain(&self.deliveries);
        all().enumerate().all(|(place, item)| {
            let is_equal = |it: &Item<'_>| (it.message, &it.op.key) == (item.message, &item.op.key);
            let copies: Vec<_> =
                self.copies.iter().filter(|it| is_equal(it)).map(|it| it.op).collect();
            let deliveries: Vec<_> =
                (0..self.deliveries.len()).filter(|it| is_equal(&self.deliveries[*it])).collect();
            all().take(place).any(is_equal) || self.choose_copies(&copies, &deliveries, effects)
        })
    }

    /// Tries each copy for each delivery of one message: each choice is a digit of a number.
    fn choose_copies(&self, copies: &[&Op], deliveries: &[usize], effects: &[Effect<'_>]) -> bool {
        let choices = |count: usize| copies.len().pow(count as u32);
        (0..choices(deliveries.len())).any(|choice| {
            copies.iter().enumerate().all(|(copy, publish)| {
                let digits = deliveries.iter().enumerate();
                let own =
                    digits.filter(|(digit, _)| choice / choices(*digit) % copies.len() == copy);
                self.is_possible(publish, &own.map(|(_, it)| *it).collect::<Vec<_>>(), effects)
            })
        })
    }

    /// Whether one copy may have had exactly these deliveries.
    fn is_possible(&self, publish: &Op, deliveries: &[usize], effects: &[Effect<'_>]) -> bool {
        let receives: Vec<_> = deliveries.iter().map(|it| self.deliveries[*it].op).collect();
        if receives.iter().any(|receive| receive.end < publish.start) {
            return false;
        }
        if self.promises("at-most-once") {
            return receives.len() <= 1;
        }
        let replies = effects.iter().filter(|(_, it)| deliveries.contains(it)).map(|(op, _)| *op);
        let (acks, nacks): (Vec<_>, Vec<_>) = replies.partition(|op| op.f == "ack");
        let returns = acks.iter().any(|ack| receives.iter().any(|it| ack.precedes(it)));
        let is_owed = publish.is_ok() && acks.is_empty();
        !(self.promises("exactly-once") && returns)
            && (!is_owed || self.may_be_hidden(publish, &[receives, nacks].concat()))
    }

    /// Whether a copy may have been hidden from each empty response that must be right.
    fn may_be_hidden(&self, publish: &Op, holders: &[&Op]) -> bool {
        let receives =
            || self.case.ops.iter().filter(|op| op.f == "receive" && op.key == publish.key);
        let is_empty =
            |op: &Op| op.is_ok() && self.deliveries.iter().all(|it| !std::ptr::eq(it.op, op));
        let end = |op: &Op| if op.outcome == Outcome::Open { u64::MAX } else { op.end };
        let takers = || receives().filter(|op| op.outcome != Outcome::Fail && !is_empty(op));
        let unknown = takers().filter(|op| !op.is_ok()).map(|op| end(op).max(publish.end));
        let last_hold = holders.iter().map(|op| end(op)).chain(unknown).max();
        let limit = self.case.options["redelivers_within"].as_u64().unwrap_or(u64::MAX);
        let mut looks = receives().filter(|look| {
            is_empty(look) && publish.precedes(look) && takers().all(|op| end(op) < look.start)
        });
        looks.all(|look| last_hold.is_some_and(|since| look.start < since.saturating_add(limit)))
    }

    fn promises(&self, guarantee: &str) -> bool {
        self.case.options["delivery"] == guarantee
    }
}
