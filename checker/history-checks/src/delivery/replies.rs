//! Finds out which deliveries each `ack` and `nack` is about.
//!
//! A reply names a tag, a message or nothing. It is about a delivery to its own process if one
//! fits, and else about one to another process. Where several fit, it is about one of them, and
//! never about all: it becomes a [`Slot`] that any of them can fill.

use checker_base::history::{Outcome, ValueId};
use rustc_hash::{FxHashMap, FxHashSet};

use super::layout::{is_zero, replies_name_messages};
use super::traffic::{Reply, ReplyKind, Traffic};

/// What the replies say about one delivery.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Fate {
    /// Whether the consumer asked the broker to remove the message.
    pub(super) settled: Evidence,
    /// Whether it is settled on the assumption that each reply is about the last fitting delivery.
    pub(super) is_likely_settled: bool,
    /// The first successful `ack` that is certainly about this copy of the message.
    pub(super) confirmed: Option<u32>,
    /// The first successful `ack` that is probably about it.
    pub(super) presumed: Option<u32>,
    /// The first `nack` that gave it back.
    pub(super) returned: Option<u32>,
}

/// How well it is known that a delivery was settled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Evidence {
    /// No reply is known to be about it.
    #[default]
    None,
    /// That depends on how the broker or the history treats a reply.
    Doubtful,
    /// A reply is about it, and about no other in its place.
    Certain,
}

/// A reply that settles one of several deliveries.
#[derive(Clone, Copy, Debug)]
pub(super) struct Slot {
    /// Whether the deliveries that fit this slot fit the next one too.
    pub(super) has_next: bool,
    /// Whether the reply fits no delivery, and only an error in the history can make it count.
    pub(super) is_stray: bool,
}

/// What the replies of a history say.
#[derive(Debug, Default)]
pub(super) struct Replies {
    /// By delivery.
    pub(super) fates: Vec<Fate>,
    pub(super) slots: Vec<Slot>,
    /// Deliveries, each with the first slot of a run of slots that it fits.
    pub(super) links: Vec<(u32, u32)>,
    /// The acks that fit no delivery, as operations.
    pub(super) strays: Vec<u32>,
    /// The cumulative replies, each with what it is about.
    pub(super) cumulative: Vec<(Reply, Target)>,
}

/// What a cumulative reply is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Target {
    /// This delivery to its process, and the earlier ones.
    Own(u32),
    /// All deliveries to its process.
    All,
    /// A delivery to another process, or none.
    Unknown,
}

impl Replies {
    /// Resolves what each reply names. `cumulative.rs` then applies the cumulative replies to the
    /// earlier deliveries.
    pub(super) fn of(traffic: &Traffic<'_>) -> Self {
        let replies =
            Self { fates: vec![Fate::default(); traffic.deliveries.len()], ..Self::default() };
        let keyless = |reply: &Reply| traffic.queues[reply.queue as usize].key == ValueId::NIL;
        let by_queue = !traffic.replies.iter().any(keyless);
        let mut resolver = Resolver { traffic, replies, by_queue, open: traffic.replies.clone() };
        resolver.resolve_all();
        resolver.replies.links.sort_unstable();
        resolver.replies
    }

    /// Applies a reply that is about this delivery.
    pub(super) fn apply(&mut self, traffic: &Traffic<'_>, reply: &Reply, delivery: u32) {
        self.settle(traffic, reply, delivery);
        confirm(traffic, reply, &mut self.fates[delivery as usize].confirmed);
    }

    /// Applies a reply so that it frees the broker from delivering, but does not forbid it.
    pub(super) fn settle(&mut self, traffic: &Traffic<'_>, reply: &Reply, delivery: u32) {
        self.presume(traffic, reply, delivery);
        if reply.kind != ReplyKind::Requeue {
            self.fates[delivery as usize].settled = Evidence::Certain;
        }
    }

    /// Notes that a delivery may have been settled.
    pub(super) fn doubt(&mut self, delivery: u32) {
        let settled = &mut self.fates[delivery as usize].settled;
        *settled = Evidence::Doubtful.max(*settled);
    }

    /// Notes a reply that is probably about this delivery.
    fn presume(&mut self, traffic: &Traffic<'_>, reply: &Reply, delivery: u32) {
        let fate = &mut self.fates[delivery as usize];
        fate.is_likely_settled |= reply.kind != ReplyKind::Requeue;
        if reply.kind == ReplyKind::Requeue {
            fate.returned = Some(fate.returned.map_or(reply.place, |first| first.min(reply.place)));
        }
        confirm(traffic, reply, &mut fate.presumed);
    }
}

/// Keeps the successful `ack` that ended first.
fn confirm(traffic: &Traffic<'_>, reply: &Reply, first: &mut Option<u32>) {
    let ack = traffic.operation(reply.place);
    let is_first = first.is_none_or(|first| ack.completed < traffic.operation(first).completed);
    let is_successful_ack = reply.kind == ReplyKind::Ack && ack.outcome == Outcome::Ok;
    if is_successful_ack && is_first {
        *first = Some(reply.place);
    }
}

/// By what a reply names a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Naming {
    Tag,
    Message,
    Nothing,
}

/// Among which deliveries a reply is looked up.
#[derive(Clone, Copy, Debug)]
struct Scope {
    naming: Naming,
    /// Only those to the same process.
    is_own: bool,
}

/// Process, queue and name. Those that do not matter are 0 or nil.
type PoolKey = (u32, u32, ValueId);

/// Matches replies with deliveries.
struct Resolver<'a> {
    traffic: &'a Traffic<'a>,
    replies: Replies,
    /// Whether all replies name their queue.
    by_queue: bool,
    /// The replies that no scope had a delivery for yet.
    open: Vec<Reply>,
}

impl<'a> Resolver<'a> {
    /// Looks the replies up in one scope after another, from the most specific to the least.
    fn resolve_all(&mut self) {
        let by_message = replies_name_messages(self.traffic);
        let namings = if by_message {
            [Naming::Message, Naming::Tag]
        } else {
            [Naming::Tag, Naming::Message]
        };
        self.take_replies_to_all(by_message);

        let named = self.open.len();
        let values = self.traffic.history.values();
        let is_number = |value| values.as_integer(value).is_some();
        let has_numbers = self.traffic.deliveries.iter().any(|it| is_number(it.tag))
            && self.traffic.messages.iter().any(|it| is_number(it.value));
        for naming in namings {
            // A number that fits in the other way does so by chance.
            let is_intended = |reply: &Reply| {
                let may_fit_by_chance = has_numbers && !reply.is_tag && is_number(reply.name);
                naming == namings[0] || !may_fit_by_chance
            };
            self.resolve(Scope { naming, is_own: true }, is_intended);
            let may_share = self.sharing_rule(naming);
            self.resolve(Scope { naming, is_own: false }, |it| is_intended(it) && may_share(it));
        }

        // Tags that only the replies have, such as receipt handles, say nothing.
        let fits_none = self.open.len() == named;
        let is_opaque =
            fits_none && self.traffic.deliveries.iter().all(|it| it.tag == ValueId::NIL);
        self.resolve(Scope { naming: Naming::Nothing, is_own: true }, |reply| {
            let names_nothing = is_opaque || reply.name == ValueId::NIL;
            names_nothing && !reply.is_cumulative
        });
        self.take_strays(fits_none);
    }

    /// Takes the cumulative replies without a name or, as in AMQP, with the tag 0.
    fn take_replies_to_all(&mut self, by_message: bool) {
        let is_zero_a_name = (0..).zip(&self.traffic.deliveries).any(|(number, delivery)| {
            let by_message = by_message || delivery.tag == ValueId::NIL;
            is_zero(if by_message { self.traffic.message(number).value } else { delivery.tag })
        });
        let all = self.open.extract_if(.., |reply| {
            let is_wildcard = is_zero(reply.name) && !is_zero_a_name;
            let is_all = reply.name == ValueId::NIL || is_wildcard;
            reply.is_cumulative && is_all
        });
        self.replies.cumulative.extend(all.map(|reply| (reply, Target::All)));
    }

    /// Returns which replies may be about a delivery to another process. Where each consumer counts
    /// its own tags, only a process that receives nothing itself can mean another's.
    fn sharing_rule(&self, naming: Naming) -> impl Fn(&Reply) -> bool + use<'a> {
        let traffic = self.traffic;
        let is_local = naming == Naming::Tag && !self.open.is_empty() && self.tags_repeat();
        let consumers: FxHashSet<_> = if is_local {
            traffic.deliveries.iter().map(|it| traffic.operation(it.place).process).collect()
        } else {
            FxHashSet::default()
        };
        move |reply| !consumers.contains(&traffic.operation(reply.place).process)
    }

    /// Whether different messages of a queue came with the same tag in different responses.
    fn tags_repeat(&self) -> bool {
        let mut first = FxHashMap::default();
        self.traffic.deliveries.iter().filter(|it| it.tag != ValueId::NIL).any(|delivery| {
            let queue = self.traffic.messages[delivery.message as usize].queue;
            let first = first.entry((queue, delivery.tag)).or_insert(*delivery);
            first.message != delivery.message && first.place != delivery.place
        })
    }

    /// Resolves the open replies that are wanted, and that a delivery in this scope fits.
    fn resolve(&mut self, scope: Scope, is_wanted: impl Fn(&Reply) -> bool) {
        let can_name = |reply: &Reply| match scope.naming {
            Naming::Tag => reply.name != ValueId::NIL,
            Naming::Message => reply.name != ValueId::NIL && !reply.is_tag,
            Naming::Nothing => true,
        };
        let wanted = self.open.extract_if(.., |it| can_name(it) && is_wanted(it)).collect();
        self.for_each_pool(scope, wanted, |resolver, deliveries, replies| match scope {
            Scope { naming: Naming::Tag, is_own: true } => resolver.bind_last(deliveries, replies),
            _ => resolver.share(scope, deliveries, replies),
        });
    }

    /// Visits each *pool*: the deliveries and the replies with the same [`PoolKey`]. Its deliveries
    /// are in order of invocation, and its replies in the order of their ends.
    fn for_each_pool(
        &mut self,
        scope: Scope,
        mut replies: Vec<Reply>,
        mut visit: impl FnMut(&mut Self, &[u32], &[Reply]),
    ) {
        if replies.is_empty() {
            return;
        }
        let traffic = self.traffic;
        let by_queue = self.by_queue;
        let key = |place: u32, queue: u32, name: ValueId| -> PoolKey {
            let process = if scope.is_own { traffic.operation(place).process } else { 0 };
            let name = if scope.naming == Naming::Nothing { ValueId::NIL } else { name };
            (process, if by_queue { queue } else { 0 }, name)
        };
        let reply_key = |reply: &Reply| key(reply.place, reply.queue, reply.name);
        replies.sort_by_cached_key(|reply| (reply_key(reply), traffic.ends[reply.place as usize]));
        let (keys, deliveries) = self.sorted_deliveries(scope.naming, key);

        // Both lists are sorted by key, so one pass pairs them up.
        let mut start = 0;
        for pool in replies.chunk_by(|a, b| reply_key(a) == reply_key(b)) {
            let key = reply_key(&pool[0]);
            start += keys[start..].iter().take_while(|other| **other < key).count();
            let length = keys[start..].iter().take_while(|other| **other == key).count();
            visit(self, &deliveries[start..start + length], pool);
        }
    }

    /// Returns the keys and the numbers of the deliveries that can be named in this way, sorted by
    /// key. A reply without a name is about a delivery that no other reply names.
    fn sorted_deliveries(
        &self,
        naming: Naming,
        key: impl Fn(u32, u32, ValueId) -> PoolKey,
    ) -> (Vec<PoolKey>, Vec<u32>) {
        let keyed = (0..).zip(&self.traffic.deliveries).filter_map(|(number, delivery)| {
            let message = self.traffic.message(number);
            let name = match naming {
                Naming::Tag if delivery.tag == ValueId::NIL => return None,
                Naming::Tag => delivery.tag,
                Naming::Message => message.value,
                Naming::Nothing => {
                    let is_named = self.replies.fates[number as usize].settled == Evidence::Certain;
                    if is_named {
                        return None;
                    }
                    ValueId::NIL
                }
            };
            Some((key(delivery.place, message.queue, name), number))
        });
        let mut keyed: Vec<_> = keyed.collect();
        keyed.sort_unstable();
        keyed.into_iter().unzip()
    }

    /// Applies each reply to the last delivery with its tag. A process may get a tag several times,
    /// because its channel may have been reopened. The messages of a batch may share a tag.
    fn bind_last(&mut self, deliveries: &[u32], replies: &[Reply]) {
        let traffic = self.traffic;
        let place = |delivery: &u32| traffic.deliveries[*delivery as usize].place;
        for reply in replies {
            let earlier = &deliveries[..self.count_before(deliveries, reply)];
            let Some(last) = earlier.last() else {
                self.open.push(*reply);
                continue;
            };
            for delivery in earlier.iter().rev().take_while(|it| place(it) == place(last)) {
                self.replies.apply(traffic, reply, *delivery);
            }
            self.note_cumulative(reply, Target::Own(*last));
        }
    }

    /// Gives each reply its own delivery. A *run* ends when each delivery so far has its reply.
    fn share(&mut self, scope: Scope, deliveries: &[u32], replies: &[Reply]) {
        let new = || Run { is_own: scope.is_own, ..Run::default() };
        let mut run = new();
        let mut seen = 0;
        for reply in replies {
            let count = self.count_before(deliveries, reply);
            for delivery in &deliveries[seen..count] {
                run.add(self.traffic, *delivery);
            }
            seen = count;
            let Some(last) = run.waiting.pop() else {
                match deliveries[..count].last() {
                    Some(last) if !scope.is_own => self.repeat(reply, *last),
                    _ => self.open.push(*reply),
                }
                continue;
            };

            run.take(self.traffic, &mut self.replies, reply, last);
            if scope.naming == Naming::Nothing && reply.kind != ReplyKind::Requeue {
                self.doubt_rest_of_batch(&run, last);
            }
            let target = if scope.is_own { Target::Own(last) } else { Target::Unknown };
            self.note_cumulative(reply, target);
            if run.waiting.is_empty() {
                run = new();
            }
        }
    }

    /// One reply without a name may apply to the whole batch.
    fn doubt_rest_of_batch(&mut self, run: &Run, last: u32) {
        let place = |delivery: u32| self.traffic.deliveries[delivery as usize].place;
        for delivery in run.waiting.iter().rev().take_while(|it| place(**it) == place(last)) {
            if self.replies.fates[*delivery as usize].settled != Evidence::None {
                break;
            }
            self.replies.doubt(*delivery);
        }
    }

    /// Applies a reply to a delivery that has one already.
    fn repeat(&mut self, reply: &Reply, delivery: u32) {
        self.replies.settle(self.traffic, reply, delivery);
        self.note_cumulative(reply, Target::Unknown);
    }

    /// Records the replies that are still open as strays, with slots for what they may settle.
    ///
    /// An ack with a name that no delivery has settles nothing. One with the tag of another
    /// consumer, or with a message where others have tags, may settle that delivery. One whose name
    /// says nothing may settle any one.
    fn take_strays(&mut self, fits_none: bool) {
        let mut strays = std::mem::take(&mut self.open);
        strays.retain(|reply| reply.kind != ReplyKind::Requeue);
        self.replies.strays = strays.iter().map(|reply| reply.place).collect();
        self.replies.strays.sort_unstable();
        let (vague, named): (_, Vec<_>) =
            strays.into_iter().partition(|it| fits_none || it.name == ValueId::NIL);
        let by_message = named.iter().filter(|it| !it.is_tag).copied().collect();
        self.add_stray_slots(Scope { naming: Naming::Message, is_own: true }, by_message);
        self.add_stray_slots(Scope { naming: Naming::Tag, is_own: false }, named);
        self.add_stray_slots(Scope { naming: Naming::Nothing, is_own: false }, vague);
    }

    fn add_stray_slots(&mut self, scope: Scope, strays: Vec<Reply>) {
        self.for_each_pool(scope, strays, |resolver, deliveries, replies| {
            let mut run = Run::default();
            let mut seen = 0;
            for reply in replies {
                let count = resolver.count_before(deliveries, reply);
                deliveries[seen..count].iter().for_each(|it| run.add(resolver.traffic, *it));
                seen = count;
                if count > 0 {
                    run.add_slot(&mut resolver.replies, true);
                    resolver.note_cumulative(reply, Target::Unknown);
                }
            }
        });
    }

    fn note_cumulative(&mut self, reply: &Reply, target: Target) {
        if reply.is_cumulative {
            self.replies.cumulative.push((*reply, target));
        }
    }

    /// Counts the deliveries that were asked for before a reply ended.
    fn count_before(&self, deliveries: &[u32], reply: &Reply) -> usize {
        let end = self.traffic.ends[reply.place as usize];
        deliveries.partition_point(|delivery| self.traffic.receive(*delivery).invoked < end)
    }
}

/// Deliveries that the same replies fit.
#[derive(Default)]
struct Run {
    all: Vec<u32>,
    /// Those without a reply, if each reply is about the last of them.
    waiting: Vec<u32>,
    /// How many have a link to a slot.
    linked: usize,
    last_slot: Option<usize>,
    /// Whether they went to one process, one after another.
    is_own: bool,
    /// Whether they are of different messages.
    is_mixed: bool,
    /// Whether a reply was not a successful `ack`.
    has_gap: bool,
}

impl Run {
    fn add(&mut self, traffic: &Traffic<'_>, delivery: u32) {
        let message = |delivery: u32| traffic.deliveries[delivery as usize].message;
        self.is_mixed |= self.all.first().is_some_and(|first| message(*first) != message(delivery));
        self.all.push(delivery);
        self.waiting.push(delivery);
    }

    /// Applies a reply that is about a delivery of the run, most likely about the `last`.
    fn take(&mut self, traffic: &Traffic<'_>, replies: &mut Replies, reply: &Reply, last: u32) {
        let is_one_copy = !self.is_mixed && traffic.message(last).attempts == 1;
        if self.all.len() == 1 || is_one_copy {
            return replies.apply(traffic, reply, last);
        }

        let is_ok = traffic.operation(reply.place).outcome == Outcome::Ok;
        self.has_gap |= reply.kind != ReplyKind::Ack || !is_ok;
        replies.presume(traffic, reply, last);
        let is_ambiguous = self.has_gap || self.is_mixed || !self.is_own;
        if is_ambiguous {
            if reply.kind != ReplyKind::Requeue {
                self.add_slot(replies, false);
            }
        } else {
            // Of equal messages, the last delivery may be of any copy that an earlier one may be.
            replies.settle(traffic, reply, last);
        }
        if self.waiting.is_empty() && !self.has_gap {
            // Whichever each was about, all are acknowledged now.
            self.all.iter().for_each(|delivery| replies.apply(traffic, reply, *delivery));
        }
    }

    /// Adds a slot that all deliveries so far fit. Only the new ones need a link, because the
    /// others reach it through the previous slot.
    fn add_slot(&mut self, replies: &mut Replies, is_stray: bool) {
        let slot = replies.slots.len();
        if let Some(last) = self.last_slot.replace(slot) {
            replies.slots[last].has_next = true;
        }
        replies.slots.push(Slot { has_next: false, is_stray });
        replies.links.extend(self.all[self.linked..].iter().map(|it| (*it, slot as u32)));
        self.linked = self.all.len();
    }
}
