//! Explains what is wrong with an element.

use checker_base::history::View;
use checker_base::report::findings::violation;
use checker_base::report::{Violation, fingerprint};
use checker_base::text::{
    describe_begin, describe_interval, describe_moment, describe_process, process_in_fingerprint,
};
use checker_timeline::last_reads::{reader_in_fingerprint, reader_name};

use super::{Element, NEVER, NONE, Set};

impl<'a> Set<'a> {
    /// Explains that an element is lost, on one node or on all.
    pub(super) fn lost(&self, number: usize, element: &Element) -> Violation {
        let words = self.numbers.words(number);
        let (mut steps, mut shown) = self.describe_known(&words, element);
        let is_everywhere = element.last_seen == NONE || element.last_seen < element.last_absent;
        let is_on_one_node = self.eventual || !is_everywhere;
        let lacking = if is_on_one_node { element.missing } else { self.gone_from(element) };
        let lacking = self.read_view(lacking).expect("a lost element is lacked");

        match self.read_view(element.last_seen) {
            Some(last) => steps.push(format!(
                "The last read that returned it was by {}, {}.",
                describe_process(last),
                describe_interval(last)
            )),
            None => steps.push("No read ever returned it.".into()),
        }
        shown.extend(self.read_view(element.last_seen));

        let (place, why) = if is_on_one_node {
            let node = reader_name(lacking);
            (format!(" on {node}"), format!("It was the last read of {node}. {}", self.why_late))
        } else {
            (String::new(), "No read that began later has it.".into())
        };
        steps.push(format!(
            "The read by {}, {}, began after that and lacks it. {why}",
            describe_process(lacking),
            describe_interval(lacking)
        ));
        let last = self.read_view(element.last_absent).filter(|_| !is_on_one_node);
        shown.extend(last.filter(|last| last.invoked_time() > lacking.invoked_time()));
        let gap = self.describe_gap(element, lacking);
        // Fingerprints end in `: known`, here and below.
        let fingerprint = if is_on_one_node {
            fingerprint!("element {words} is lost on {}: known", reader_in_fingerprint(lacking))
        } else {
            fingerprint!("element {words} is lost: known")
        };
        let summary = format!("element {words} is lost{place}: {gap}");
        violation(lacking, fingerprint, &summary, steps, shown)
    }

    /// Returns the first read that began after an element was known and last seen. It dates the
    /// loss, which later reads only confirm.
    fn gone_from(&self, element: &Element) -> u32 {
        let last_seen = self.read_at(element.last_seen).map_or(0, |read| read.completed);
        let since = self.known(element).max(last_seen);
        let first = self.reads.partition_point(|(_, read)| read.invoked <= since);
        element.last_absent.min(first as u32)
    }

    /// Explains that a read lacks a known element which a later read has.
    pub(super) fn stale(&self, number: usize, element: &Element) -> Violation {
        let words = self.numbers.words(number);
        let (mut steps, mut shown) = self.describe_known(&words, element);
        let lacking = self.read_view(element.first_absent).expect("a stale element is lacked");
        steps.push(format!(
            "The read by {}, {}, began after that and lacks it. A read that may have come later \
             has it.",
            describe_process(lacking),
            describe_interval(lacking)
        ));
        shown.extend(self.read_view(element.last_seen));
        let gap = self.describe_gap(element, lacking);
        let fingerprint = fingerprint!("a stale read lacks element {words}: known");
        let summary = format!("a stale read lacks element {words}: {gap}");
        violation(lacking, fingerprint, &summary, steps, shown)
    }

    /// `known at 1.200 s, missing in a read that began at 3.400 s`.
    fn describe_gap(&self, element: &Element, lacking: View<'_>) -> String {
        let known = describe_moment(self.history, self.known(element) as usize);
        let absent = describe_begin(lacking);
        format!("known at {known}, missing in a read that began at {absent}")
    }

    /// Explains why the element was known, with the operations that prove it.
    fn describe_known(&self, words: &str, element: &Element) -> (Vec<String>, Vec<View<'a>>) {
        let add = self.history.view(element.add as usize);
        let first = self.read_view(element.first_seen);
        let mut shown = vec![add];
        let step = match first {
            Some(first) if element.acknowledged == NEVER => {
                shown.push(first);
                let adder = describe_process(add);
                let reader = describe_process(first);
                format!(
                    "{adder} added {words}, {}. {reader} read it, {}.",
                    describe_interval(add),
                    describe_interval(first)
                )
            }
            _ => format!(
                "{} added {words} successfully, {}.",
                describe_process(add),
                describe_interval(add)
            ),
        };
        (vec![step], shown)
    }

    /// Explains that a read returned an element that had not been added.
    pub(super) fn unexpected(&self, number: usize, element: &Element) -> Violation {
        let words = self.numbers.words(number);
        let read = self.read_view(element.first_seen).expect("an unexpected element was seen");
        let add =
            if element.add == NONE { None } else { Some(self.history.view(element.add as usize)) };
        let step = match add {
            None if self.key.is_empty() => format!("{words} was never added."),
            None => format!("{words} was never added to this key."),
            Some(add) if element.begun == NEVER => format!(
                "The only add of {words}, by {} ({}), failed and had no effect.",
                describe_process(add),
                describe_interval(add)
            ),
            Some(add) => format!(
                "{words} was added only later, by {} ({}).",
                describe_process(add),
                describe_interval(add)
            ),
        };
        let fingerprint = fingerprint!(
            "unexpected element {words} in the read by {}",
            process_in_fingerprint(read)
        );
        let summary =
            format!("unexpected element {words} in the read by {}", describe_process(read));
        let steps = vec![
            format!("{} read {words}, {}.", describe_process(read), describe_interval(read)),
            step,
        ];
        violation(read, fingerprint, &summary, steps, add.into_iter().collect())
    }

    pub(super) fn duplicated(&self, read: u32, number: usize) -> Violation {
        let words = self.numbers.words(number);
        let read = self.read_view(read).expect("it was read");
        let fingerprint = fingerprint!(
            "element {words} appears twice in the read by {}",
            process_in_fingerprint(read)
        );
        let summary =
            format!("element {words} appears twice in the read by {}", describe_process(read));
        let step = format!(
            "A set has every element once. The read was by {}, {}.",
            describe_process(read),
            describe_interval(read)
        );
        let add = self.elements[number].add;
        let add = if add == NONE { None } else { Some(self.history.view(add as usize)) };
        violation(read, fingerprint, &summary, vec![step], add.into_iter().collect())
    }
}
