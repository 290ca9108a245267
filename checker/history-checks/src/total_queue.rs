//! Total queue: every acknowledged element is dequeued by the end, and no element is dequeued that
//! was never enqueued.
//!
//! After Jepsen's `total-queue`. The order is not checked. An element that is dequeued more often
//! than it was enqueued is reported, but is no violation: queues with *at least once* delivery may
//! redeliver.
//!
//! An element is lost only if the queue was found empty after it was acknowledged: by a `drain`, or
//! by a `dequeue` that returned `null`. Jepsen assumes that the queue was drained; here nothing is
//! proved without that. A `dequeue` of unknown outcome may have taken one element, and a `drain`
//! any number of them. Up to that many losses make the verdict unknown.

use std::collections::BTreeMap;

use checker_base::history::{History, NEVER, Operation, Outcome, ValueId, View};
use checker_base::history::{Object, Objects};
use checker_base::report::findings::{Findings, at_key, violation};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, describe_interval, describe_process};
use serde_json::json;

use super::elements::Elements;

/// Name of the check.
pub const NAME: &str = "total-queue";

const NOTHING_DEQUEUED: &str = "no element was dequeued";
/// No operation.
const NONE: u32 = u32::MAX;

/// Checks every queue of a history.
pub fn check(history: &History) -> CheckReport {
    report(history, true)
}

/// Checks a history that is still being recorded. A missing element may still be dequeued.
pub fn check_so_far(history: &History) -> CheckReport {
    report(history, false)
}

/// Checks every queue. Missing elements are violations only if the history is complete.
fn report(history: &History, is_complete: bool) -> CheckReport {
    let objects = Objects::of(history);
    let mut totals = Totals::default();
    for number in 0..objects.len() {
        Queue::of(history, &objects.get(number)).evaluate(is_complete, &mut totals);
    }
    if objects.is_empty() {
        totals.doubts.push("no queue was used".into());
    } else if totals.dequeued == 0 && totals.doubts.is_empty() {
        totals.doubts.push(NOTHING_DEQUEUED.into());
    }
    totals.report(objects.len())
}

/// The facts about one element. It may be enqueued several times.
#[derive(Clone, Copy)]
struct Element {
    /// The number of enqueues that may have taken effect.
    attempts: u32,
    /// The number of acknowledged enqueues.
    acknowledged: u32,
    /// The number of times that it was dequeued.
    out: u32,
    /// The event at which the first enqueue began.
    begun: u32,
    /// The event of the last acknowledgement.
    known: u32,
    /// The enqueue that was acknowledged last, else any.
    put: u32,
    /// The first operation that dequeued it.
    taken: u32,
    /// The last operation that dequeued it.
    taken_last: u32,
}

/// An element that no operation has mentioned yet.
const UNKNOWN: Element = Element {
    attempts: 0,
    acknowledged: 0,
    out: 0,
    begun: NEVER,
    known: 0,
    put: NONE,
    taken: NONE,
    taken_last: NONE,
};

/// One queue.
struct Queue<'a> {
    history: &'a History,
    key: String,
    numbers: Elements<'a>,
    elements: Vec<Element>,
    /// The last operation that found the queue empty, or emptied it.
    found_empty: Option<u32>,
    /// The number of dequeues of unknown outcome.
    unknown_dequeues: usize,
    /// Whether the outcome of a drain is unknown.
    unknown_drain: bool,
    dequeued: usize,
    /// Whether a client tried to enqueue, with any outcome.
    was_offered_any: bool,
    /// The event from which null may be an element. A dequeue that returns it then may have taken
    /// it, or found the queue empty.
    null_since: u32,
}

impl<'a> Queue<'a> {
    fn of(history: &'a History, object: &Object<'a>) -> Self {
        let key = object.iter().next().and_then(|(place, _)| history.view(place as usize).key());
        let mut queue = Self {
            history,
            key: key.map(|key| key.into_owned()).unwrap_or_default(),
            numbers: Elements::new(history.values(), object.len()),
            elements: Vec::new(),
            found_empty: None,
            unknown_dequeues: 0,
            unknown_drain: false,
            dequeued: 0,
            was_offered_any: false,
            null_since: NEVER,
        };
        let enqueue = history.function("enqueue");
        let dequeue = history.function("dequeue");
        let drain = history.function("drain");
        let enqueues = || object.iter().filter(|(_, it)| Some(it.function) == enqueue);
        for (place, operation) in enqueues() {
            queue.was_offered_any = true;
            queue.enqueue(place, operation);
        }
        // Where completions name the elements, an enqueue without a value is not one of null.
        let is_named_late = |(place, operation): (u32, &Operation)| {
            history.recorded()[place as usize].argument == ValueId::NIL
                && operation.value != ValueId::NIL
        };
        if enqueues().any(is_named_late) {
            queue.null_since = NEVER;
        }

        for (place, operation) in object.iter() {
            let function = Some(operation.function);
            if function == dequeue {
                queue.dequeue(place, operation);
            } else if function == drain {
                queue.drain(place, operation);
            }
        }
        queue
    }

    /// Returns the facts about an element, and adds it if it is new.
    fn element(&mut self, id: ValueId) -> &mut Element {
        let number = self.numbers.number(id);
        if number == self.elements.len() {
            self.elements.push(UNKNOWN);
        }
        &mut self.elements[number]
    }

    fn enqueue(&mut self, place: u32, operation: &Operation) {
        if operation.value == ValueId::NIL && operation.outcome != Outcome::Fail {
            self.null_since = self.null_since.min(operation.invoked);
        }
        let element = self.element(operation.value);
        if element.put == NONE {
            element.put = place;
        }
        if operation.outcome == Outcome::Fail {
            return;
        }
        element.attempts += 1;
        element.begun = element.begun.min(operation.invoked);
        if operation.outcome == Outcome::Ok {
            element.acknowledged += 1;
            if operation.completed > element.known {
                element.known = operation.completed;
                element.put = place;
            }
        }
    }

    fn dequeue(&mut self, place: u32, operation: &Operation) {
        let is_empty = operation.value == ValueId::NIL && operation.completed < self.null_since;
        match operation.outcome {
            Outcome::Ok if is_empty => self.found_empty = Some(place),
            Outcome::Ok => self.take(place, operation.value),
            Outcome::Fail => {}
            Outcome::Info | Outcome::Open => self.unknown_dequeues += 1,
        }
    }

    /// A drain returns the elements that it removed. Without a list they are recorded as dequeues.
    fn drain(&mut self, place: u32, operation: &Operation) {
        match operation.outcome {
            Outcome::Ok => {
                self.found_empty = Some(place);
                for id in self.history.values().list(operation.value).unwrap_or_default() {
                    self.take(place, *id);
                }
            }
            Outcome::Fail => {}
            Outcome::Info | Outcome::Open => self.unknown_drain = true,
        }
    }

    /// Records that the operation at `place` removed an element.
    fn take(&mut self, place: u32, id: ValueId) {
        self.dequeued += 1;
        let history = self.history;
        let end = |place: u32| history.operations()[place as usize].completed;
        let element = self.element(id);
        element.out += 1;
        if element.taken == NONE || end(place) < end(element.taken) {
            element.taken = place;
        }
        if element.taken_last == NONE || end(place) > end(element.taken_last) {
            element.taken_last = place;
        }
    }

    /// Adds the findings on this queue.
    fn evaluate(&self, is_complete: bool, totals: &mut Totals) {
        let mut lost = Vec::new();
        let mut copies = 0;
        let mut unseen = 0;
        for (number, element) in self.elements.iter().enumerate() {
            totals.attempts += element.attempts as usize;
            totals.acknowledged += element.acknowledged as usize;
            let missing = element.acknowledged.saturating_sub(element.out) as usize;
            if missing > 0 {
                if self.was_empty_after(element.known) {
                    lost.push(number);
                    copies += missing;
                } else {
                    unseen += missing;
                }
            }
            self.count_surplus(number, element, totals);
        }
        totals.dequeued += self.dequeued;

        let doubt = self.doubt(copies, unseen);
        // Operations of unknown outcome may have taken the missing elements.
        let may_be_taken = self.unknown_drain || copies <= self.unknown_dequeues;
        if is_complete && !may_be_taken {
            totals.lost += lost.len();
            for number in lost {
                let enqueue = self.view(self.elements[number].put);
                totals.findings.add_lost(true, enqueue, || self.lost(number));
            }
        }
        totals.doubts.extend(doubt.map(|doubt| at_key(&self.key) + &doubt));
    }

    /// Whether an operation that began after this event found the queue empty.
    fn was_empty_after(&self, event: u32) -> bool {
        self.found_empty.is_some_and(|place| self.view(place).invoked() > event as usize)
    }

    /// Counts an element that was dequeued without an enqueue, or too often.
    fn count_surplus(&self, number: usize, element: &Element, totals: &mut Totals) {
        if element.taken == NONE {
            return;
        }
        let first = self.history.operations()[element.taken as usize].completed;
        if element.begun > first {
            totals.unexpected += 1;
            totals.findings.add("unexpected", || self.unexpected(number, element));
        } else {
            let surplus = element.out.saturating_sub(element.attempts);
            if surplus > 0 && totals.duplicated.is_none() {
                totals.duplicated = Some(self.duplicated(number, element));
            }
            totals.duplicates += surplus as usize;
            // An element is recovered if it was dequeued although its enqueue was not acknowledged.
            let recovered = element.out.min(element.attempts).saturating_sub(element.acknowledged);
            totals.recovered += recovered as usize;
        }
    }

    /// Says why the verdict on this queue is unknown.
    fn doubt(&self, lost: usize, unseen: usize) -> Option<String> {
        let missing = counted(lost, "acknowledged element");
        // Of many queues, some get no element by chance. That says nothing about the system.
        if self.was_offered_any && self.dequeued == 0 && lost == 0 {
            Some(NOTHING_DEQUEUED.into())
        } else if unseen > 0 {
            let elements = counted(unseen, "acknowledged element");
            Some(format!("{elements} not dequeued, and the queue was not drained after that"))
        } else if lost > 0 && self.unknown_drain {
            Some(format!(
                "{missing} missing, but the outcome of a drain is unknown: it may have taken them"
            ))
        } else if lost > 0 && lost <= self.unknown_dequeues {
            let dequeues = counted(self.unknown_dequeues, "dequeue");
            Some(format!(
                "{missing} missing, but {dequeues} of unknown outcome may have taken them"
            ))
        } else {
            None
        }
    }

    fn view(&self, place: u32) -> View<'a> {
        self.history.view(place as usize)
    }

    /// Explains that an acknowledged element was never dequeued.
    fn lost(&self, number: usize) -> Violation {
        let element = &self.elements[number];
        let words = self.numbers.words(number);
        let put = self.view(element.put);
        let found_empty =
            self.found_empty.expect("an element is lost only if the queue was found empty");
        let look = self.view(found_empty);
        let mut steps = vec![format!(
            "{} enqueued {words} successfully, {}.",
            describe_process(put),
            describe_interval(put)
        )];
        if element.acknowledged > 1 {
            let times = element.acknowledged;
            let out = element.out;
            steps.push(format!("In total it was enqueued {times} times and dequeued {out} times."));
        } else {
            steps.push("It was never dequeued.".into());
        }
        steps.push(format!(
            "After that {} found the queue empty, {}.",
            describe_process(look),
            describe_interval(look)
        ));
        if self.unknown_dequeues > 0 {
            let dequeues = counted(self.unknown_dequeues, "dequeue");
            steps
                .push(format!("{dequeues} of unknown outcome cannot have taken all that is lost."));
        }
        violation(
            look,
            fingerprint!("element {words} is lost"),
            &format!("element {words} is lost"),
            steps,
            vec![put],
        )
    }

    /// Explains that an element was dequeued before any enqueue can have added it.
    fn unexpected(&self, number: usize, element: &Element) -> Violation {
        let words = self.numbers.words(number);
        let taker = self.view(element.taken);
        let put = if element.put == NONE { None } else { Some(self.view(element.put)) };
        let step = match put {
            None => format!("{words} was never enqueued."),
            Some(put) if element.attempts == 0 => format!(
                "The only enqueue of {words}, by {} ({}), failed and had no effect.",
                describe_process(put),
                describe_interval(put)
            ),
            Some(put) => {
                format!(
                    "{words} was enqueued only later, by {} ({}).",
                    describe_process(put),
                    describe_interval(put)
                )
            }
        };
        let steps = vec![
            format!("{} took {words} out, {}.", describe_process(taker), describe_interval(taker)),
            step,
        ];
        let fingerprint = fingerprint!("unexpected element {words} came out");
        let summary = format!("unexpected element {words} came out");
        violation(taker, fingerprint, &summary, steps, put.into_iter().collect())
    }

    /// Describes a duplicate in one line of the report's detail. It is not a violation.
    fn duplicated(&self, number: usize, element: &Element) -> String {
        let words = self.numbers.words(number);
        let first = self.view(element.taken);
        let last = self.view(element.taken_last);
        let key = at_key(&self.key);
        format!(
            "{key}{words} came out of {} and again of {}, {}",
            describe_process(first),
            describe_process(last),
            describe_interval(last)
        )
    }
}

/// What all queues of a history show.
#[derive(Default)]
struct Totals {
    findings: Findings,
    doubts: Vec<String>,
    attempts: usize,
    acknowledged: usize,
    dequeued: usize,
    lost: usize,
    unexpected: usize,
    duplicates: usize,
    recovered: usize,
    /// The first element that came out too often, in words.
    duplicated: Option<String>,
}

impl Totals {
    fn report(self, queues: usize) -> CheckReport {
        let mut scope = format!(
            "{} acknowledged of {} tried, {} dequeued from {}",
            self.acknowledged,
            self.attempts,
            self.dequeued,
            counted(queues, "queue")
        );
        if let Some(first) = &self.duplicated {
            scope += &format!(
                "; {} dequeued more often than enqueued, which at-least-once delivery allows: \
                 {first}",
                counted(self.duplicates, "time")
            );
        }
        let figures = [
            ("attempted", self.attempts),
            ("acknowledged", self.acknowledged),
            ("dequeued", self.dequeued),
            ("lost", self.lost),
            ("unexpected", self.unexpected),
            ("duplicated", self.duplicates),
            ("recovered", self.recovered),
        ];
        let figures = figures.map(|(name, count)| (name.to_string(), json!(count)));
        self.findings.report(NAME, scope, &self.doubts, BTreeMap::from(figures))
    }
}
