//! A list whose elements are removed and put back in constant time (Knuth's dancing links).

/// Some of the numbers below a limit, in a fixed order.
#[derive(Debug)]
pub(in super::super) struct Links {
    /// The neighbours of each number. The last entry is the head of the list.
    neighbours: Vec<(u32, u32)>,
}

impl Links {
    /// Links numbers below `limit` in the given order.
    pub(in super::super) fn new(limit: usize, order: impl IntoIterator<Item = u32>) -> Self {
        let head = limit as u32;
        let mut neighbours: Vec<_> = (0..=head).map(|number| (number, number)).collect();
        let mut last = head;
        for number in order.into_iter().chain([head]) {
            neighbours[last as usize].1 = number;
            neighbours[number as usize].0 = last;
            last = number;
        }
        Self { neighbours }
    }

    /// Lists the numbers that are not removed.
    pub(in super::super) fn iter(&self) -> impl Iterator<Item = u32> {
        let head = self.neighbours.len() as u32 - 1;
        let next = move |at: &u32| Some(self.neighbours[*at as usize].1).filter(|it| *it != head);
        std::iter::successors(next(&head), next)
    }

    /// Removes a number. Does nothing with one that never was in the list.
    pub(in super::super) fn remove(&mut self, number: u32) {
        let (before, after) = self.neighbours[number as usize];
        self.neighbours[before as usize].1 = after;
        self.neighbours[after as usize].0 = before;
    }

    /// Puts back the number that was removed last.
    pub(in super::super) fn restore(&mut self, number: u32) {
        let (before, after) = self.neighbours[number as usize];
        self.neighbours[before as usize].1 = number;
        self.neighbours[after as usize].0 = number;
    }
}
