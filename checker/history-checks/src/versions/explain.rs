//! Explains why one version is older than another.

use checker_base::history::View;
use checker_base::text::{describe_begin, describe_end, describe_process, describe_value};

use super::{Access, Kind, NONE, Order, Versions};

impl<'a> Versions<'a> {
    /// Explains in a sentence why the version of one access is older than that of another, and
    /// returns the operations that show it. Accesses are given by number.
    pub(crate) fn why_older(&self, older: usize, newer: usize) -> (String, Vec<View<'a>>) {
        let key = self.accesses[older].key;
        match self.orders[key as usize] {
            Order::Growth => (format!("The values of {} only grow.", self.key_words(key)), vec![]),
            Order::RealTime => self.why_earlier(older, newer),
            Order::List | Order::Mixed => self.why_earlier_in_list(key, older, newer),
        }
    }

    /// Explains the order of two accesses by their places in the longest list that was read.
    fn why_earlier_in_list(&self, key: u32, older: usize, newer: usize) -> (String, Vec<View<'a>>) {
        let place = |access: usize| match self.version(access).map_or(0, |v| v.from) {
            0 => "is from before the first element".to_string(),
            place if place > self.longest[key as usize].len() as u64 => {
                "comes after everything that was read, or is lost".to_string()
            }
            place => format!("reaches to place {place}"),
        };
        let first = self.shown(older);
        let later = self.shown(newer);
        let at = place(older);
        let then = place(newer);
        let step = format!("In the longest list that was read, {first} {at}, and {later} {then}.");

        // A read shows by itself which elements come first.
        let are_appends = [older, newer].iter().all(|at| self.accesses[*at].kind != Kind::Read);
        let shown = if are_appends { Vec::from_iter(self.longest_read(key)) } else { Vec::new() };
        (step, shown)
    }

    /// The operation whose read of a list gives the order of its elements.
    fn longest_read(&self, key: u32) -> Option<View<'a>> {
        let is_longest = |access: &&Access| {
            let list = self.history.values().list(access.value);
            (access.key, access.kind, list) == (key, Kind::Read, Some(self.longest[key as usize]))
        };
        self.accesses.iter().find(is_longest).map(|access| self.view(access.place))
    }

    /// The operation that wrote the value of an access of a register.
    pub(crate) fn writer(&self, access: usize) -> Option<View<'a>> {
        let writer = self.written[self.slots[access] as usize].writer;
        if writer == NONE { None } else { Some(self.view(writer)) }
    }

    /// The value of an access in words.
    pub(crate) fn shown(&self, access: usize) -> String {
        describe_value(&self.history.values().json(self.accesses[access].value))
    }

    /// Explains the order of two accesses by the real time of the writes of their values.
    fn why_earlier(&self, older: usize, newer: usize) -> (String, Vec<View<'a>>) {
        let a = self.shown(older);
        let b = self.shown(newer);
        let written = |access: usize| self.written[self.slots[access] as usize];
        let first = written(older);
        let then = self.view(written(newer).writer);
        let writer = describe_process(then);
        let begun = describe_begin(then);
        if first.writer == NONE {
            let step =
                format!("{a} is from before the first write; {writer} wrote {b} from {begun} on.");
            return (step, vec![then]);
        }

        let wrote = self.view(first.writer);
        let proof = self.view(first.proof);
        let end = describe_end(proof);
        let step = format!(
            "{a}, written by {}, had taken effect by {end}; {writer} began to write {b} only after that, at {begun}.",
            describe_process(wrote)
        );
        (step, vec![wrote, proof, then])
    }
}
