//! Sets that are added to and read as a whole: no acknowledged element is lost, no element appears
//! twice, and no element appears that was never added.
//!
//! After Jepsen's `set-full` (`jepsen.checker`); its `set` with one final read is a simple case of
//! it. An element is *known* once its add was acknowledged, or once a read that returned it has
//! completed. It is
//!
//! * *lost* if a read that began after it was known lacks it, and no read that ended after that one
//!   began has it;
//! * *stale* if a read that began after it was known lacks it, and a later one has it: wrong only
//!   where reads are linearizable;
//! * *never read* if it was acknowledged, but no read began after that.
//!
//! Where reads are eventually consistent, every node must return everything in the end. So an
//! element is lost if the last read of any node lacks it, and otherwise at most stale. Reads with
//! the field `final` must return everything under any options.
//!
//! Jepsen calls an element lost if the read with the latest invocation lacks it, even if a
//! concurrent read has it. Here such an element is stale. Jepsen's filter for duplicates never
//! matches; here a duplicate is a violation.
//!
//! Cost: the sweep goes backwards over the reads, with the list of elements that all of them had so
//! far. A read costs its own size, and each element leaves the list once. So the total is linear in
//! the size of all reads.

mod explain;
mod totals;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use checker_base::history::{History, NEVER, Operation, Outcome, ValueId, View};
use checker_base::history::{Object, Objects};
use checker_base::options::Options;
use checker_base::report::CheckReport;
use checker_base::report::findings::at_key;
use checker_timeline::host::{Exemption, Host};
use checker_timeline::last_reads::{LastRead, MAY_LEARN, QuietTime};
use rustc_hash::FxHashSet;

use self::totals::Totals;
use super::elements::Elements;

/// Name of the check.
pub const NAME: &str = "set-full";
/// No operation, no read.
const NONE: u32 = u32::MAX;

/// Checks every set of a history. Stale reads are violations only if reads must be `linearizable`.
pub fn check(history: &History, options: &Options) -> CheckReport {
    let quiet = if options.is_eventual() {
        Some(QuietTime::of(history, options.slow_host))
    } else {
        QuietTime::of_marked(history)
    };
    let reads =
        Reads { quiet, eventual: options.is_eventual(), linearizable: options.linearizable };
    let report = evaluate(history, &reads, true).report(&options.stable_latency_max);
    if options.stable_latency_max.is_empty() {
        return report;
    }
    // A slow host exempts late elements, and no lost ones.
    Exemption::apply(Host::of(history, options.slow_host).ever_slow(), report, |exemption| {
        evaluate(history, &reads, true).report(&exemption.relax(&options.stable_latency_max))
    })
}

/// Checks a history that is still being recorded. A missing element counts as lost only if reads
/// must be linearizable, since a later read may have it again.
pub fn check_so_far(history: &History, linearizable: bool) -> CheckReport {
    let reads = Reads { quiet: None, eventual: false, linearizable };
    evaluate(history, &reads, linearizable).report(&BTreeMap::new())
}

/// What reads must return.
struct Reads {
    /// Finds the last reads, which must have everything.
    quiet: Option<QuietTime>,
    /// Whether a read may be old until the end.
    eventual: bool,
    /// Whether no read may be old.
    linearizable: bool,
}

/// Lost elements are violations if their loss is `certain`.
fn evaluate(history: &History, reads: &Reads, certain: bool) -> Totals {
    let objects = Objects::of(history);
    let mut totals = Totals::new(objects.len(), reads.eventual);
    for number in 0..objects.len() {
        Set::read(history, &objects.get(number), reads).evaluate(certain, &mut totals);
    }
    if objects.is_empty() {
        totals.doubts.push("no set was used".into());
    }
    totals
}

/// The facts about one element. Adds are positions of operations; reads are numbered in order of
/// invocation.
#[derive(Clone, Copy)]
struct Element {
    /// The first event at which an add that may have taken effect began; [`NEVER`] if there is
    /// none.
    begun: u32,
    /// The first event at which an add was acknowledged.
    acknowledged: u32,
    /// The add that was acknowledged first, or else the first add.
    add: u32,
    /// The read that returned it and ended first.
    first_seen: u32,
    /// The read that returned it and ended last.
    last_seen: u32,
    /// The read that lacks it and began last.
    last_absent: u32,
    /// For a stale element: the first read that began after it was known, and lacks it.
    first_absent: u32,
    /// The last read of a node that must have it and lacks it.
    missing: u32,
    /// The last read of the sweep that returned it.
    mark: u32,
}

/// An element that no operation has mentioned yet.
const UNKNOWN: Element = Element {
    begun: NEVER,
    acknowledged: NEVER,
    add: NONE,
    first_seen: NONE,
    last_seen: NONE,
    last_absent: NONE,
    first_absent: NONE,
    missing: NONE,
    mark: NONE,
};

/// One set.
struct Set<'a> {
    history: &'a History,
    key: String,
    numbers: Elements<'a>,
    elements: Vec<Element>,
    /// The reads with their positions.
    reads: Vec<(u32, &'a Operation)>,
    /// Each duplicate: the read and the element.
    duplicates: Vec<(u32, u32)>,
    /// The first read whose value is not a list.
    odd_read: Option<u32>,
    /// The number of adds.
    attempts: usize,
    /// Whether a read may be old until the end.
    eventual: bool,
    linearizable: bool,
    /// Why the last reads prove nothing.
    doubt: Option<String>,
    /// The sentence that says why the last reads had to return everything.
    why_late: &'static str,
}

impl<'a> Set<'a> {
    fn read(history: &'a History, object: &Object<'a>, reads: &Reads) -> Self {
        let key = object.iter().next().and_then(|(place, _)| history.view(place as usize).key());
        let mut set = Self {
            history,
            key: key.map(|key| key.into_owned()).unwrap_or_default(),
            numbers: Elements::new(history.values(), object.len()),
            elements: Vec::new(),
            reads: Vec::new(),
            duplicates: Vec::new(),
            odd_read: None,
            attempts: 0,
            eventual: reads.eventual,
            linearizable: reads.linearizable,
            doubt: None,
            why_late: "",
        };

        let add = history.function("add");
        let read = history.function("read");
        for (place, operation) in object.iter() {
            if Some(operation.function) == add {
                set.take_add(place, operation);
            } else if Some(operation.function) == read && operation.outcome == Outcome::Ok {
                set.take_read(place, operation);
            }
        }

        set.sweep_reads();
        set.take_last_reads(object, reads);
        if set.linearizable {
            set.find_first_stale_reads();
        }
        set
    }

    /// Checks the reads that must return everything, if there are any.
    fn take_last_reads(&mut self, object: &Object<'a>, reads: &Reads) {
        let Some(quiet) = &reads.quiet else { return };
        let last = if reads.eventual {
            Some(quiet.last_reads(self.history, object))
        } else {
            quiet.marked_reads(self.history, object)
        };
        let Some(last) = last else { return };

        self.why_late = last.why_late();
        if reads.eventual {
            self.doubt = last.doubt;
        }
        for read in &last.reads {
            self.find_missing(read);
        }
    }

    /// Returns the number of an element, and adds it if it is new.
    fn element(&mut self, id: ValueId) -> usize {
        let number = self.numbers.number(id);
        if number == self.elements.len() {
            self.elements.push(UNKNOWN);
        }
        number
    }

    fn take_add(&mut self, place: u32, operation: &Operation) {
        self.attempts += 1;
        // The completion may say whether the element was new: `[7, true]`.
        let value = match self.history.recorded()[place as usize].argument {
            ValueId::NIL => operation.value,
            argument => argument,
        };
        let number = self.element(value);
        let element = &mut self.elements[number];
        if element.add == NONE {
            element.add = place;
        }
        if operation.outcome != Outcome::Fail {
            element.begun = element.begun.min(operation.invoked);
        }
        if operation.outcome == Outcome::Ok && operation.completed < element.acknowledged {
            element.acknowledged = operation.completed;
            element.add = place;
        }
    }

    /// A missing set reads as empty. A value that is not a list is no set.
    fn take_read(&mut self, place: u32, operation: &'a Operation) {
        let value = operation.value;
        if value == ValueId::NIL || self.history.values().list(value).is_some() {
            self.reads.push((place, operation));
        } else {
            self.odd_read.get_or_insert(place);
        }
    }

    /// Finds the first and the last read that returned each element, and the last that lacks it.
    fn sweep_reads(&mut self) {
        // The elements that all later reads returned. Each leaves at the last read that lacks it.
        let mut in_all = None::<Vec<u32>>;
        for number in (0..self.reads.len() as u32).rev() {
            self.mark(number);
            // Elements that were never added join later, and no read needs to have them.
            let elements = &mut self.elements;
            let in_all = in_all.get_or_insert_with(|| (0..elements.len() as u32).collect());
            in_all.retain(|element| {
                let element = &mut elements[*element as usize];
                if element.mark != number {
                    element.last_absent = number;
                }
                element.mark == number
            });
        }
    }

    /// Finds for each stale element the first read that lacks it. The sweep goes forwards: an
    /// element waits until it is known, and is then due in every read until one lacks it.
    fn find_first_stale_reads(&mut self) {
        let stale = self.elements.iter().zip(0..).filter(|(it, _)| self.fate(it) == Fate::Stale);
        let mut waiting =
            Vec::from_iter(stale.map(|(it, number)| (Reverse(self.known(it)), number)));
        waiting.sort_unstable();
        let mut due: Vec<usize> = Vec::new();
        for (number, (_, read)) in (0..).zip(&self.reads) {
            while let Some((_, element)) =
                waiting.pop_if(|(Reverse(known), _)| *known < read.invoked)
            {
                due.push(element);
            }
            if due.is_empty() {
                continue;
            }
            let seen = self.history.values().list(read.value).unwrap_or_default();
            let seen: FxHashSet<_> = seen.iter().map(|id| self.numbers.number(*id)).collect();
            for element in due.extract_if(.., |element| !seen.contains(element)) {
                self.elements[element].first_absent = number;
            }
        }
    }

    /// Finds the elements that the last read of a node lacks, though they were known.
    fn find_missing(&mut self, last: &LastRead) {
        let Ok(number) = self.reads.binary_search_by_key(&last.place, |(place, _)| *place) else {
            return; // It returned no list.
        };
        let (_, read) = self.reads[number];
        let mut is_there = vec![false; self.elements.len()];
        for id in self.history.values().list(read.value).unwrap_or_default() {
            is_there[self.numbers.number(*id)] = true;
        }

        for (number_of_element, is_there) in is_there.into_iter().enumerate() {
            if is_there || self.known(&self.elements[number_of_element]) >= read.invoked {
                continue;
            }
            if last.is_late {
                self.elements[number_of_element].missing = number as u32
            } else {
                self.doubt = Some(MAY_LEARN.into())
            }
        }
    }

    /// Marks the elements that a read returned, updates their first and last reads, and records
    /// duplicates.
    fn mark(&mut self, number: u32) {
        let history = self.history;
        let (_, operation) = self.reads[number as usize];
        let seen = history.values().list(operation.value).unwrap_or_default();
        for id in seen {
            let place = self.element(*id);
            let element = &mut self.elements[place];
            if element.mark == number {
                self.duplicates.push((number, place as u32));
                continue;
            }
            element.mark = number;
            let ends = |read: u32| {
                let (_, other) = self.reads[read as usize];
                other.completed
            };
            if element.first_seen == NONE || operation.completed < ends(element.first_seen) {
                element.first_seen = number;
            }
            if element.last_seen == NONE || operation.completed > ends(element.last_seen) {
                element.last_seen = number;
            }
        }
    }
}

/// The fate of an element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    /// Every read that began after it was known has it.
    Stable,
    /// A read that began after it was known lacks it; a later one has it.
    Stale,
    /// A read that began after it was known lacks it, and no later one has it.
    Lost,
    /// No read began after it was known, and none saw it.
    NeverRead,
    /// It was never acknowledged and never read, so it may be missing.
    Unacknowledged,
    /// A read returned it before any add of it began.
    Unexpected,
}

impl<'a> Set<'a> {
    fn read_at(&self, number: u32) -> Option<&'a Operation> {
        self.reads.get(number as usize).map(|(_, operation)| *operation)
    }

    fn read_view(&self, number: u32) -> Option<View<'a>> {
        self.reads.get(number as usize).map(|(place, _)| self.history.view(*place as usize))
    }

    /// The event at which an element was known.
    fn known(&self, element: &Element) -> u32 {
        let seen = self.read_at(element.first_seen).map_or(NEVER, |read| read.completed);
        element.acknowledged.min(seen)
    }

    /// Returns the last operation that showed a lost element to exist: its add, or a read. Reads
    /// say nothing about the time of the loss if other nodes keep the element.
    fn last_seen(&self, element: &Element) -> View<'a> {
        let add = self.history.view(element.add as usize);
        if self.eventual {
            return add;
        }
        match self.read_view(element.last_seen) {
            Some(read) if read.completed() > add.completed() => read,
            _ => add,
        }
    }

    fn fate(&self, element: &Element) -> Fate {
        let first = self.read_at(element.first_seen);
        let last = self.read_at(element.last_seen);
        if first.is_some_and(|read| read.completed < element.begun) {
            return Fate::Unexpected;
        }

        // A read that lacks the element counts only if it began after the element was known.
        if let Some(absent) = self.read_at(element.last_absent)
            && absent.invoked > self.known(element)
        {
            let is_missing_at_end = element.missing != NONE;
            let never_returned = last.is_none_or(|last| last.completed < absent.invoked);
            let is_lost = if self.eventual {
                is_missing_at_end
            } else if self.linearizable {
                never_returned
            } else {
                never_returned || is_missing_at_end
            };
            return if is_lost { Fate::Lost } else { Fate::Stale };
        }

        if last.is_some() {
            Fate::Stable
        } else if element.acknowledged == NEVER {
            Fate::Unacknowledged
        } else {
            Fate::NeverRead
        }
    }

    /// Adds the findings on this set.
    fn evaluate(&self, certain: bool, totals: &mut Totals) {
        totals.attempts += self.attempts;
        totals.reads += self.reads.len();
        let mut checked = 0;
        for (number, element) in self.elements.iter().enumerate() {
            let fate = self.fate(element);
            checked += usize::from(matches!(fate, Fate::Stable | Fate::Stale | Fate::Lost));
            totals.count(fate, self.latency(fate, element));
            match fate {
                Fate::Unexpected => {
                    totals.findings.add("unexpected", || self.unexpected(number, element));
                }
                Fate::Lost if certain => {
                    let is_acknowledged = element.acknowledged != NEVER;
                    let seen = self.last_seen(element);
                    totals.findings.add_lost(is_acknowledged, seen, || self.lost(number, element));
                }
                Fate::Stale => {
                    totals.note_stale(self, number, element);
                    if self.linearizable
                        && let Some(read) = self.read_view(element.first_absent)
                    {
                        totals.findings.add_at("stale", read, || self.stale(number, element));
                    }
                }
                Fate::Stable | Fate::Lost | Fate::NeverRead | Fate::Unacknowledged => {}
            }
        }

        // They were found from the last read to the first, and the first is closest to the cause.
        let mut duplicates = self.duplicates.clone();
        duplicates.sort_by_key(|(read, _)| *read);
        for (read, element) in &duplicates {
            totals.findings.add("duplicated", || self.duplicated(*read, *element as usize));
        }
        totals.duplicated += self.duplicates.len();
        totals.doubts.extend(self.doubt(checked).map(|doubt| at_key(&self.key) + &doubt));
    }

    /// Says why the verdict on this set is unknown.
    fn doubt(&self, checked: usize) -> Option<String> {
        if let Some(place) = self.odd_read {
            let read = self.history.view(place as usize);
            return Some(format!(
                "the read in line {} did not return a list of elements",
                read.line()
            ));
        }
        if self.reads.is_empty() {
            Some("no read succeeded".into())
        } else if self.elements.iter().all(|element| element.begun == NEVER) {
            Some("nothing was added".into())
        } else if checked == 0 {
            Some(
                "no element was acknowledged before the last read began, and no read returned any"
                    .into(),
            )
        } else {
            self.doubt.clone()
        }
    }

    /// Returns the time from when an element was known until the last read that lacks it began. For
    /// a lost element, the last read that has it counts instead.
    fn latency(&self, fate: Fate, element: &Element) -> u64 {
        let since = match fate {
            Fate::Stale => self.read_at(element.last_absent),
            Fate::Lost => self.read_at(element.last_seen),
            _ => None,
        };
        let time = |event: u32| self.history.time(event as usize);
        since.map_or(0, |read| time(read.invoked).saturating_sub(time(self.known(element))))
    }
}
