//! Orders the values of a queue topologically (Kahn 1962), without building the graph.
//!
//! Value `a` precedes `b` if the add of `a` completed before the add of `b` began, or if `a` was at
//! the front before `b` was there for the last time. Both conditions have the form `end(a) <
//! begin(b)`. So a value is ready when both its beginnings come before the smallest ends of all
//! *other* remaining values. These minima only grow, so a pointer into a sorted list tracks each of
//! them.
//!
//! A value that was peeked can be at the front before its own last time there. It must not wait for
//! itself, so the second smallest end is tracked too.

use checker_base::history::NEVER;

use super::elements::Element;

/// Returns the values in an order that explains the queue. Fails with a cycle, in which each value
/// must precede the next one.
pub(super) fn order(elements: &[Element], events: usize) -> Result<Vec<u32>, Vec<u32>> {
    let mut sweep = Sweep::new(elements, events);
    while sweep.order.len() < elements.len() {
        let ordered_before = sweep.order.len();
        sweep.advance();
        if sweep.order.len() == ordered_before {
            return Err(sweep.cycle());
        }
    }
    Ok(sweep.order)
}

/// Whether one value was certainly added before another.
pub(super) fn is_added_before(a: &Element, b: &Element) -> bool {
    a.added_by < b.added_from
}

/// Whether one value was certainly at the front before another was there for the last time.
pub(super) fn is_front_before(a: &Element, b: &Element) -> bool {
    a.first_end < b.last_begin()
}

/// Whether one value precedes another in every order.
fn must_precede(a: &Element, b: &Element) -> bool {
    is_added_before(a, b) || is_front_before(a, b)
}

struct Sweep<'a> {
    elements: &'a [Element],
    /// The elements sorted by the completion of their add, by their first end and by their last
    /// beginning at the front. They are already sorted by the invocation of their add.
    by_added: Vec<u32>,
    by_first_end: Vec<u32>,
    by_last_begin: Vec<u32>,
    /// The next element of each list. Removed elements are skipped.
    next_added: usize,
    head: usize,
    second: usize,
    /// How many elements have passed each of the two conditions.
    begun: usize,
    front: usize,
    /// How many of the two conditions each element has passed.
    passed: Vec<u8>,
    is_removed: Vec<bool>,
    /// Elements that no other remaining one must precede.
    ready: Vec<u32>,
    order: Vec<u32>,
}

/// The number of conditions that an element must pass.
const BOTH: u8 = 2;

impl<'a> Sweep<'a> {
    fn new(elements: &'a [Element], events: usize) -> Self {
        let by = |end: fn(&Element) -> u32| sort_by_event(elements, events, end);
        Self {
            elements,
            by_added: by(|element| element.added_by),
            by_first_end: by(|element| element.first_end),
            by_last_begin: by(Element::last_begin),
            next_added: 0,
            head: 0,
            second: 1,
            begun: 0,
            front: 0,
            passed: vec![0; elements.len()],
            is_removed: vec![false; elements.len()],
            ready: Vec::new(),
            order: Vec::with_capacity(elements.len()),
        }
    }

    /// Removes all elements that are ready.
    fn advance(&mut self) {
        let elements = self.elements;

        // First condition: no remaining add completed before the element's add began.
        let added = self.least_added().map_or(NEVER, |least| elements[least as usize].added_by);
        while elements.get(self.begun).is_some_and(|element| element.added_from <= added) {
            self.pass(self.begun as u32);
            self.begun += 1;
        }

        // Second condition: no remaining value was at the front before the element's last time.
        let (head, second) = self.least_front();
        let end = |number: Option<u32>| number.map_or(NEVER, |n| elements[n as usize].first_end);
        let least = end(head);
        while let Some(&number) = self.by_last_begin.get(self.front)
            && elements[number as usize].last_begin() <= least
        {
            self.pass(number);
            self.front += 1;
        }

        // The head must not wait for itself, so it is compared with the second smallest end.
        if let Some(head) = head {
            let element = &elements[head as usize];
            if self.passed[head as usize] < BOTH
                && element.added_from <= added
                && element.last_begin() <= end(second)
            {
                self.ready.push(head);
            }
        }

        while let Some(number) = self.ready.pop() {
            if !std::mem::replace(&mut self.is_removed[number as usize], true) {
                self.order.push(number);
            }
        }
    }

    fn pass(&mut self, number: u32) {
        let passed = &mut self.passed[number as usize];
        *passed += 1;
        if *passed == BOTH {
            self.ready.push(number);
        }
    }

    /// Returns the remaining value whose add completed first.
    fn least_added(&mut self) -> Option<u32> {
        next_remaining(&self.by_added, &self.is_removed, &mut self.next_added)
    }

    /// Returns the two remaining values that were at the front first.
    fn least_front(&mut self) -> (Option<u32>, Option<u32>) {
        let head = next_remaining(&self.by_first_end, &self.is_removed, &mut self.head);
        self.second = self.second.max(self.head + 1);
        (head, next_remaining(&self.by_first_end, &self.is_removed, &mut self.second))
    }

    /// Finds a cycle when no value is ready. Each value is blocked by one of three others, so
    /// following them leads into a cycle.
    fn cycle(&mut self) -> Vec<u32> {
        let least_added = self.least_added();
        let (head, second) = self.least_front();
        let blocker = |number: u32| {
            let element = &self.elements[number as usize];
            let mut candidates = [least_added, head, second].into_iter().flatten();
            candidates.find(|other| {
                let other_element = &self.elements[*other as usize];
                *other != number && must_precede(other_element, element)
            })
        };
        let mut path: Vec<u32> = head.into_iter().collect();
        while let Some(next) = path.last().and_then(|last| blocker(*last)) {
            if let Some(start) = path.iter().position(|number| *number == next) {
                path.drain(..start);
                break;
            }
            path.push(next);
        }
        path.reverse(); // From blockers to what they block.
        self.shortened(path)
    }

    /// Returns two values of a cycle that form a cycle by themselves, if there are any.
    fn shortened(&self, cycle: Vec<u32>) -> Vec<u32> {
        let before = |a: u32, b: u32| {
            let a = &self.elements[a as usize];
            let b = &self.elements[b as usize];
            must_precede(a, b)
        };
        let pairs = cycle.iter().flat_map(|a| cycle.iter().map(move |b| (*a, *b)));
        let mut pairs = pairs.filter(|(a, b)| a < b);
        let pair = pairs.find(|(a, b)| before(*a, *b) && before(*b, *a));
        pair.map_or_else(|| cycle.clone(), |(a, b)| vec![a, b])
    }
}

/// Returns the first element from `next` on that has not been removed.
fn next_remaining(list: &[u32], is_removed: &[bool], next: &mut usize) -> Option<u32> {
    while list.get(*next).is_some_and(|number| is_removed[*number as usize]) {
        *next += 1;
    }
    list.get(*next).copied()
}

/// Sorts the elements by one of their events. No two elements share an event, so a table replaces
/// sorting. Elements without the event come last.
fn sort_by_event(elements: &[Element], events: usize, event: fn(&Element) -> u32) -> Vec<u32> {
    let mut at = vec![NEVER; events];
    let mut last = Vec::new();
    for (number, element) in elements.iter().enumerate() {
        match at.get_mut(event(element) as usize) {
            Some(slot) => *slot = number as u32,
            None => last.push(number as u32),
        }
    }
    at.retain(|number| *number != NEVER);
    at.extend(last);
    at
}
