//! Applies faults to the items that travel a directed link. Pure: it knows the active rules and the
//! link's own random streams, and takes the time as an argument.
//!
//! An *item* has a size, a class and, for packets, an ECN mark. Its content (`T`) is opaque and is
//! kept only while the item waits. So the same engine handles datagrams and messages.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod active_fault;
mod correlated;
mod counters;
mod rule;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use self::active_fault::{Decision, Fault};
pub use self::counters::{Counters, Tally};
pub use self::rule::{
    Bursts, CutMode, Delay, Flapping, Impairment, Loss, PACKET, Rate, Reorder, Rule,
};
pub(crate) use self::rule::{Class, Concern};

/// The most items that may wait on one link, delayed or held. Further ones are dropped, as in any
/// router.
const WAITING_MAX: usize = 10_000;

/// The properties of a datagram or message that the engine needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Item {
    /// Its size.
    pub bytes: usize,
    /// The size of its data without headers, as far as the link can see.
    pub data: usize,
    /// The two bits of explicit congestion notification (RFC 3168, section 5). 0 for messages.
    pub ecn: u8,
    /// The class, by which faults can select items.
    pub class: Class,
    /// Whether no fault can duplicate it.
    pub single: bool,
    /// The source and destination port of TCP or UDP, if the link can see them.
    pub ports: Option<[u16; 2]>,
}

/// The reason why an item does not pass at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Gone {
    /// It is dropped.
    Lost,
    /// It is delayed.
    Late,
    /// It is held until a fault ends.
    Held,
}

/// How an item is passed on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Passage {
    /// The ECN mark that the item leaves with.
    pub ecn: u8,
    /// The position of the flipped bit, if any.
    pub(crate) flipped_bit: Option<usize>,
    /// Whether that position counts from the beginning of the data, and checksums are made to fit.
    pub undetected: bool,
    /// The number of times that the item is sent immediately.
    pub times: u32,
    /// Whether the item is duplicated: sent several times at once, or followed by a copy.
    pub duplicated: bool,
    /// Its position among all arrivals on the link.
    arrival: u64,
    /// The numbers of the faults that delayed it.
    late_by: Vec<u64>,
}

/// An item that is delayed or held.
#[derive(Debug)]
struct Waiting<T> {
    passage: Passage,
    item: Item,
    /// Faults with this number or a higher one have not decided on the item yet.
    decided_until: u64,
    /// The numbers of the cuts that hold it.
    held_by: Vec<u64>,
    content: T,
}

/// The combined effect of all faults on an item that is not lost.
#[derive(Default)]
struct Outcome {
    late: Duration,
    /// The numbers of the cuts that hold it.
    held_by: Vec<u64>,
    /// The delay of each copy, relative to the item.
    copies: Vec<Duration>,
}

/// One directed link with its faults and its waiting items.
#[derive(Debug)]
pub(crate) struct Link<T> {
    seed: u64,
    name: String,
    /// The active faults, in the order in which they began.
    faults: Vec<Fault>,
    /// The number of faults that have begun, which is also the number of the next one.
    begun: u64,
    /// Delayed items by due time and arrival. Items with the same due time keep their order.
    late: BTreeMap<(Duration, u64), Waiting<T>>,
    /// Items held until a fault ends, in order.
    held: VecDeque<Waiting<T>>,
    arrivals: u64,
    passed: u64,
    /// The latest arrival that was passed on.
    newest_passed: u64,
}

impl<T> Link<T> {
    /// Creates a link without faults. Its behaviour depends only on the seed, its name, the faults
    /// with their names, and the items.
    pub(crate) fn new(seed: u64, from: &str, to: &str) -> Self {
        Self {
            seed,
            name: format!("link {from}->{to}"),
            faults: Vec::new(),
            begun: 0,
            late: BTreeMap::new(),
            held: VecDeque::new(),
            arrivals: 0,
            passed: 0,
            newest_passed: 0,
        }
    }

    /// Activates a fault for all items.
    pub(crate) fn begin(&mut self, id: &str, rule: Rule, now: Duration) {
        self.begin_for(Concern::default(), id, rule, now);
    }

    /// Activates a fault for the selected items.
    pub(crate) fn begin_for(&mut self, concern: Concern, id: &str, rule: Rule, now: Duration) {
        let component = format!("{} {id}", self.name);
        self.faults.push(Fault::new(id, self.begun, concern, rule, self.seed, &component, now));
        self.begun += 1;
    }

    /// Ends a fault and returns its tally. The items that only this fault held are due at once, in
    /// order.
    pub(crate) fn end(&mut self, id: &str, now: Duration) -> Option<Tally> {
        let place = self.faults.iter().position(|fault| fault.id == id)?;
        let fault = self.faults.remove(place);
        let mut tally = fault.tally;
        for mut waiting in std::mem::take(&mut self.held) {
            if waiting.held_by.contains(&fault.number) {
                waiting.held_by.retain(|number| *number != fault.number);
                tally.counters.released += 1;
            }
            if waiting.held_by.is_empty() {
                self.late.insert((now, waiting.passage.arrival), waiting);
            } else {
                self.held.push_back(waiting);
            }
        }
        Some(tally)
    }

    /// Returns the counters of an active fault.
    #[cfg(test)]
    pub(crate) fn counters(&self, id: &str) -> Counters {
        let fault = self.faults.iter().find(|fault| fault.id == id);
        fault.map(|fault| fault.tally.counters).unwrap_or_default()
    }

    /// Whether items may pass uninspected. That needs no active fault, and no delayed item that
    /// must go first.
    pub(crate) fn is_idle(&self) -> bool {
        self.faults.is_empty() && self.late.is_empty()
    }

    /// Whether a cut blocks every item now.
    pub(crate) fn is_cut(&self, now: Duration) -> bool {
        self.faults.iter().any(|fault| fault.stops_all(now))
    }

    /// Counts an item that was dropped before it reached the link, because the link was cut.
    pub(crate) fn count_blocked(&mut self, item: Item) {
        for cut in self.faults.iter_mut().filter(|fault| fault.is_cut()) {
            cut.touched(item);
            cut.tally.counters.dropped += 1;
        }
    }

    /// Counts items that were passed on uninspected. This is correct on an idle link only. Any
    /// active fault counts them as leaked.
    pub(crate) fn pass_uninspected(&mut self, count: u64) {
        if count == 0 {
            return;
        }
        self.arrivals += count;
        self.newest_passed = self.arrivals;
        self.passed += count;
        for fault in &mut self.faults {
            fault.tally.counters.leaked += count;
        }
    }

    /// Applies all faults to an arriving item. If it passes at once, the caller must send it before
    /// releasing the lock on the link. Otherwise the item is dropped or waits. `keep` produces the
    /// content to store for a waiting item or a copy.
    pub(crate) fn offer(
        &mut self,
        item: Item,
        now: Duration,
        keep: impl Fn() -> T,
    ) -> Result<Passage, Gone> {
        self.arrivals += 1;
        let arrival = self.arrivals;

        // Every fault decides, even if another drops the item, so that its random samples do not
        // depend on the others.
        let is_full = self.late.len() + self.held.len() >= WAITING_MAX;
        let decide = |fault: &mut Fault| {
            let decision = fault.decide(item, now);
            if is_full { decision.without_room() } else { decision }
        };
        let decisions: Vec<_> = self.faults.iter_mut().map(decide).collect();

        // One fault suffices to drop the item. It is counted first, as the evidence of that fault.
        let is_lost = decisions.contains(&Decision::Lose);
        let mut passage = Passage {
            ecn: item.ecn,
            flipped_bit: None,
            undetected: false,
            times: 1,
            duplicated: false,
            arrival,
            late_by: Vec::new(),
        };
        let Outcome { late, held_by, copies } = self.apply_decisions(decisions, item, &mut passage);
        if is_lost {
            return Err(Gone::Lost);
        }

        passage.duplicated = passage.times > 1 || !copies.is_empty();
        let decided_until = self.begun;
        for behind in copies {
            self.schedule_copy(&passage, item, now + late + behind, keep());
        }

        if late.is_zero() && held_by.is_empty() {
            return Ok(passage);
        }

        // A delayed item waits for its time, and a held one for the end of its partitions.
        let waiting = Waiting { passage, item, decided_until, held_by, content: keep() };
        if waiting.held_by.is_empty() {
            self.late.insert((now + late, arrival), waiting);
            Err(Gone::Late)
        } else {
            self.held.push_back(waiting);
            Err(Gone::Held)
        }
    }

    /// Applies the decisions of all faults to an item, and counts their effects.
    fn apply_decisions(
        &mut self,
        decisions: Vec<Decision>,
        item: Item,
        passage: &mut Passage,
    ) -> Outcome {
        let is_lost = decisions.contains(&Decision::Lose);
        let mut outcome = Outcome::default();
        for (fault, decision) in self.faults.iter_mut().zip(decisions) {
            // If one fault drops the item, the others have no effect on it.
            if is_lost && decision != Decision::Lose {
                continue;
            }
            if decision.touches() {
                fault.touched(item);
            }
            match decision {
                Decision::Lose => fault.tally.counters.dropped += 1,
                Decision::Hold => {
                    fault.tally.counters.held += 1;
                    outcome.held_by.push(fault.number);
                }
                Decision::Change(change) => {
                    let (delay, copy) = fault.apply(&change, passage);
                    outcome.late += delay;
                    outcome.copies.extend(copy);
                }
            }
        }
        outcome
    }

    /// Schedules a copy of an item. It counts as a new arrival.
    fn schedule_copy(&mut self, original: &Passage, item: Item, due: Duration, content: T) {
        self.arrivals += 1;
        let arrival = self.arrivals;
        let passage = Passage { times: 1, arrival, late_by: Vec::new(), ..original.clone() };
        let decided_until = self.begun;
        let held_by = Vec::new();
        self.late
            .insert((due, arrival), Waiting { passage, item, decided_until, held_by, content });
    }

    /// Returns when the next delayed item is due.
    pub(crate) fn next_due(&self) -> Option<Duration> {
        self.late.first_key_value().map(|((due, _), _)| *due)
    }

    /// Returns the next delayed item that is due. Cuts apply to items in flight as well, and may
    /// drop or hold them.
    pub(crate) fn due(&mut self, now: Duration) -> Option<(Passage, T)> {
        while let Some(entry) = self.late.first_entry() {
            if entry.key().0 > now {
                return None;
            }
            let waiting = entry.remove();
            if let Some(waiting) = self.decide_again(waiting, now) {
                return Some((waiting.passage, waiting.content));
            }
        }
        None
    }

    /// Applies the current cuts to an item that has waited. Returns the item if it may pass now.
    fn decide_again(&mut self, mut waiting: Waiting<T>, now: Duration) -> Option<Waiting<T>> {
        let item = Item { ecn: waiting.passage.ecn, ..waiting.item };
        // A flapping link that is down delays the item until it comes up again.
        let mut delayed_until = None;
        let mut lost = false;
        for fault in self.faults.iter_mut().filter(|fault| fault.is_cut()) {
            let is_new = fault.number >= waiting.decided_until;
            let decision = fault.decide_late(item, is_new, now);
            if is_new && decision.as_ref().is_some_and(Decision::touches) {
                fault.touched(item);
            }
            match decision {
                Some(Decision::Lose) => {
                    fault.tally.counters.dropped += 1;
                    lost = true;
                }
                Some(Decision::Hold) => {
                    fault.tally.counters.held += 1;
                    waiting.held_by.push(fault.number);
                }
                Some(Decision::Change(change)) => {
                    let (late, _) = fault.apply(&change, &mut waiting.passage);
                    delayed_until = delayed_until.max(Some(now + late));
                }
                None => {}
            }
        }

        waiting.decided_until = self.begun;
        if lost {
            return None;
        }
        if !waiting.held_by.is_empty() {
            self.held.push_back(waiting);
            return None;
        }
        match delayed_until.filter(|due| *due > now) {
            Some(due) => {
                self.late.insert((due, waiting.passage.arrival), waiting);
                None
            }
            None => Some(waiting),
        }
    }

    /// Counts an item that was passed on. If the link is cut, the item has leaked, and the fault's
    /// counters show it.
    pub(crate) fn passed_on(&mut self, passage: &Passage, now: Duration) {
        self.passed += 1;
        let overtaken = passage.arrival < self.newest_passed;
        self.newest_passed = self.newest_passed.max(passage.arrival);
        for fault in &mut self.faults {
            if fault.stops_all(now) {
                fault.tally.counters.leaked += 1;
            } else if overtaken && passage.late_by.contains(&fault.number) {
                fault.tally.counters.reordered += 1;
            }
        }
    }

    /// Returns how many items the link has passed on in total.
    pub(crate) fn passed(&self) -> u64 {
        self.passed
    }
}
