//! Decides what the lists of a history mean: `[1, 2]` may be a message, a batch of two, or a tag
//! with its message.
//!
//! The history is read in every layout that makes a difference. A layout is ruled out if another
//! one fits clearly better. The caller compares the verdicts of those that remain.

use checker_base::history::{History, ValueId};
use rustc_hash::FxHashSet;

use super::traffic::{Delivery, Layout, Traffic};

/// A history in one layout.
pub(super) struct Reading<'a> {
    pub(super) layout: Layout,
    pub(super) traffic: Traffic<'a>,
}

/// Returns the readings that the evidence leaves, the best first. There is at least one.
pub(super) fn readings(history: &History) -> Vec<Reading<'_>> {
    let read = |layout| Reading { layout, traffic: Traffic::read(history, layout) };
    let all: Vec<_> = layouts(history).into_iter().map(read).collect();
    if all.len() == 1 {
        return all;
    }

    let mut left: Vec<_> = all.into_iter().map(|it| (Misfit::of(&it.traffic), it)).collect();
    left.sort_by_key(|(misfit, _)| 2 * misfit.senseless + misfit.all);
    let (best, _) = left[0];
    left.retain(|(misfit, _)| !best.rules_out(misfit));
    left.into_iter().map(|(_, reading)| reading).collect()
}

/// Says which value two layouts read differently, and how to settle it.
pub(super) fn ambiguity(history: &History, a: Layout, b: Layout) -> String {
    let (functions, other): (&[&str], _) = if a.publishes_batches != b.publishes_batches {
        (&["publish"], "one message")
    } else if a.receives_batches != b.receives_batches {
        (&["receive"], "[tag, message]")
    } else {
        (&["ack", "nack"], "[tag, message]")
    };
    let view = history.view(open_lists(history, functions).next().unwrap_or_default());
    format!(
        "line {}: the value {} of this {} may be a batch or {other}, and the verdict depends on \
         it; add the field `batch`, true or false, to the operations whose value is a list",
        view.line(),
        checker_base::text::describe_value(&view.value()),
        view.f()
    )
}

/// Whether the replies of a history name messages rather than tags. Numbers may be both.
pub(super) fn replies_name_messages(traffic: &Traffic<'_>) -> bool {
    let [tags, messages] = unknown_names(traffic, Receiver::Any);
    if tags != messages || tags == traffic.replies.len() {
        return messages < tags;
    }
    // One reply for another process may equal a message by chance.
    let [tags, messages] = unknown_names(traffic, Receiver::SameProcess);
    messages + 1 < tags
}

/// Lists the layouts in which the history reads differently, the default first.
fn layouts(history: &History) -> Vec<Layout> {
    // The harness records the default layout.
    if history.phase("drive").is_some() {
        return vec![Layout::default()];
    }
    let choices = |functions| match open_lists(history, functions).next() {
        Some(_) => &[false, true][..],
        None => &[false],
    };
    let publishes = choices(&["publish"][..]);
    let receives = choices(&["receive"][..]);
    let acks = choices(&["ack", "nack"][..]);
    let mut layouts = Vec::new();
    for &publishes_batches in publishes {
        for &receives_batches in receives {
            for &acks_batches in acks {
                layouts.push(Layout { publishes_batches, receives_batches, acks_batches });
            }
        }
    }
    layouts
}

/// Lists the operations of these functions whose value depends on the layout.
fn open_lists<'a>(
    history: &'a History,
    functions: &[&str],
) -> impl Iterator<Item = usize> + use<'a> {
    let is_wanted = history.by_function(false, |f| functions.contains(&f));
    let publish = history.function("publish");
    let batch = history.field("batch");
    let operations = history.operations().iter().enumerate();
    operations.filter_map(move |(place, operation)| {
        if !is_wanted[operation.function as usize] {
            return None;
        }
        let list = history.values().list(operation.value)?;
        let is_open =
            Some(operation.function) == publish || matches!(list, [a, _] if a.is_scalar());
        (is_open && batch.get(place) == ValueId::NIL).then_some(place)
    })
}

/// How badly a layout fits.
#[derive(Clone, Copy, Debug)]
struct Misfit {
    /// The number of values that make no sense, such as messages that were never published.
    senseless: usize,
    /// That number, plus the messages that came too often or never, as they do from real brokers.
    all: usize,
}

impl Misfit {
    fn of(traffic: &Traffic<'_>) -> Self {
        let is_unpublished = |delivery: &u32| {
            let publish = traffic.message(*delivery).publish.map(|it| traffic.operation(it));
            publish.is_none_or(|publish| publish.invoked > traffic.receive(*delivery).completed)
        };
        let unpublished = (0..traffic.deliveries.len() as u32).filter(is_unpublished).count();
        let published = traffic.messages.iter().filter(|message| message.publish.is_some());
        let miscounts = published.map(|message| {
            message.delivered.saturating_sub(message.attempts)
                + message.acknowledged.saturating_sub(message.delivered)
        });
        let names = unknown_names(traffic, Receiver::Any).into_iter().min().unwrap_or_default();
        let forms = traffic.odd_values + repeats_in_batches(traffic) + false_pairs(traffic);
        let senseless = unpublished + names + forms;
        Self { senseless, all: senseless + miscounts.sum::<u32>() as usize }
    }

    /// Whether this layout fits clearly better than another. Anomalies alone decide only by a wide
    /// margin, or the kindest reading would hide them.
    fn rules_out(&self, other: &Self) -> bool {
        match other.senseless.saturating_sub(self.senseless) {
            0 => 2 * self.all + 5 < other.all,
            1 => self.all <= other.all,
            _ => true,
        }
    }
}

/// Whose deliveries a reply may name.
#[derive(Clone, Copy)]
enum Receiver {
    Any,
    SameProcess,
}

/// Counts the replies whose name is no earlier tag, and those whose name is no earlier message.
fn unknown_names(traffic: &Traffic<'_>, receiver: Receiver) -> [usize; 2] {
    let process = |place| match receiver {
        Receiver::Any => 0,
        Receiver::SameProcess => traffic.operation(place).process,
    };
    let mut tags = FxHashSet::default();
    let mut messages = FxHashSet::default();
    let mut deliveries = traffic.deliveries.iter().peekable();
    let mut unknown_tags = 0;
    let mut unknown_messages = 0;
    for reply in &traffic.replies {
        let end = traffic.ends[reply.place as usize];
        while let Some(delivery) =
            deliveries.next_if(|it| traffic.operation(it.place).invoked < end)
        {
            let value = traffic.messages[delivery.message as usize].value;
            tags.insert((process(delivery.place), delivery.tag));
            messages.insert((process(delivery.place), value));
        }

        let names_all = !reply.is_tag && reply.is_cumulative && is_zero(reply.name);
        if reply.name == ValueId::NIL || names_all {
            continue;
        }
        let name = (process(reply.place), reply.name);
        let fits_tag = tags.contains(&name);
        let fits_message = if reply.is_tag { fits_tag } else { messages.contains(&name) };
        unknown_tags += usize::from(!fits_tag);
        unknown_messages += usize::from(!fits_message);
    }
    [unknown_tags, unknown_messages]
}

/// Whether a name is 0, which stands for all deliveries in a cumulative reply of AMQP.
pub(super) fn is_zero(name: ValueId) -> bool {
    Some(name) == ValueId::integer(0)
}

/// Counts the messages that one response has more often than they were published.
fn repeats_in_batches(traffic: &Traffic<'_>) -> usize {
    // For each message: the last response that had it, and how often.
    let mut counts = vec![(u32::MAX, 0); traffic.messages.len()];
    let is_repeat = |delivery: &&Delivery| {
        let (place, count) = &mut counts[delivery.message as usize];
        *count = if *place == delivery.place { *count + 1 } else { 1 };
        *place = delivery.place;
        *count > traffic.messages[delivery.message as usize].attempts.max(1)
    };
    traffic.deliveries.iter().filter(is_repeat).count()
}

/// Counts the replies that are read as `[tag, message]`, although the tag was that of another.
fn false_pairs(traffic: &Traffic<'_>) -> usize {
    let values = traffic.history.values();
    let replies = traffic.replies.iter().filter(|reply| reply.is_tag);
    let pairs = replies.filter_map(|reply| values.pair(traffic.operation(reply.place).value));
    let pairs: Vec<_> = pairs.filter(|(a, b)| a.is_scalar() && b.is_scalar()).collect();
    if pairs.is_empty() {
        return 0;
    }
    let deliveries = traffic.deliveries.iter();
    let delivered: FxHashSet<_> =
        deliveries.map(|it| (it.tag, traffic.messages[it.message as usize].value)).collect();
    let tags: FxHashSet<_> = delivered.iter().map(|(tag, _)| *tag).collect();
    pairs
        .iter()
        .filter(|&&(tag, message)| tags.contains(&tag) && !delivered.contains(&(tag, message)))
        .count()
}
