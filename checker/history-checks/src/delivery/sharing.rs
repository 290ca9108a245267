//! Exactly-once delivery of equal messages. That no copy comes after its ack, and that each copy is
//! settled, may each hold for some assignment of deliveries to copies, and both for none. For a
//! message with few copies, a search finds out.

use checker_base::history::{NEVER, Outcome};

use super::copies::{ByMessage, Copies};
use super::replies::{Fate, Replies};
use super::words::at_queue;

/// Messages with more copies or deliveries are checked for each rule by itself.
const SEARCHED_MAX: usize = 16;
/// A search that takes more steps gives up, and raises no doubt.
const STEPS_MAX: usize = 4096;

/// Names the messages for which no assignment keeps both rules.
pub(super) fn doubts(messages: &ByMessage<'_>, replies: &Replies) -> Vec<String> {
    let is_open = |copies: &Copies<'_>| {
        (2..=SEARCHED_MAX).contains(&copies.publishes.len())
            && (2..=SEARCHED_MAX).contains(&copies.deliveries.len())
    };
    let fails = |copies: &Copies<'_>| {
        let mut search = Search { copies, fates: &replies.fates, steps: 0 };
        !search.assign(0, &mut vec![State::NEW; copies.publishes.len()])
    };
    let describe = |copies: Copies<'_>| {
        format!(
            "{}message {} was published {} times, and one of them seems to have been delivered \
             after its ack, or never redelivered; publish distinct messages to find out which",
            at_queue(copies.traffic, copies.message.queue),
            copies.words(),
            copies.publishes.len()
        )
    };
    messages.iter().filter(is_open).filter(fails).map(describe).collect()
}

/// What the deliveries of one copy show.
#[derive(Clone, Copy)]
struct State {
    /// The event at which its last `receive` began.
    last_request: u32,
    /// The event at which the first ack ended.
    first_ack: u32,
    is_settled: bool,
}

impl State {
    const NEW: Self = Self { last_request: 0, first_ack: NEVER, is_settled: false };
}

struct Search<'a> {
    copies: &'a Copies<'a>,
    fates: &'a [Fate],
    steps: usize,
}

impl Search<'_> {
    /// Whether the deliveries from this one on can be assigned.
    fn assign(&mut self, next: usize, states: &mut [State]) -> bool {
        let Some(&delivery) = self.copies.deliveries.get(next) else { return self.is_done(states) };
        self.steps += 1;
        if self.steps > STEPS_MAX {
            return true;
        }

        // Try the copies that were published in time, and first those that are not settled yet.
        let mut order: Vec<_> = (0..states.len()).collect();
        order.retain(|copy| self.copies.follows(self.copies.publishes[*copy], delivery));
        order.sort_by_key(|copy| states[*copy].is_settled);
        for copy in order {
            let before = states[copy];
            let after = self.with(before, delivery);
            states[copy] = after;
            let is_found = after.last_request < after.first_ack && self.assign(next + 1, states);
            states[copy] = before;
            if is_found {
                return true;
            }
        }
        false
    }

    /// Returns the state of a copy with one more delivery.
    fn with(&self, copy: State, delivery: u32) -> State {
        let traffic = self.copies.traffic;
        let fate = &self.fates[delivery as usize];
        let ack = fate.presumed.map_or(NEVER, |ack| traffic.operation(ack).completed);
        State {
            last_request: copy.last_request.max(traffic.receive(delivery).invoked),
            first_ack: copy.first_ack.min(ack),
            is_settled: copy.is_settled || fate.is_likely_settled,
        }
    }

    /// Whether every copy whose publish was acknowledged is settled.
    fn is_done(&self, states: &[State]) -> bool {
        let is_owed = |publish: u32| self.copies.traffic.operation(publish).outcome == Outcome::Ok;
        self.copies.publishes.iter().zip(states).all(|(it, copy)| copy.is_settled || !is_owed(*it))
    }
}
