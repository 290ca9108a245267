//! The last entry of a node's log, as its own trace shows it.

use checker_base::trace::Event;

/// Follows the end of a node's log through its traces.
#[derive(Clone, Debug, Default)]
pub(super) struct LogEnd {
    last_index: u64,
    /// For each term in the known part of the log, its first known index; in order.
    terms: Vec<(u64, u64)>,
}

impl LogEnd {
    /// Takes the next event of the node's trace.
    pub(super) fn follow(&mut self, event: &Event) {
        match event {
            Event::Started { .. } => *self = Self::default(),
            Event::Restarted { last_index, last_term, .. } => {
                *self = Self { last_index: *last_index, terms: vec![(*last_term, *last_index)] };
            }
            Event::Appended { at } => {
                self.truncate(at.index);
                self.last_index = at.index;
                if self.terms.last().is_none_or(|(term, _)| *term != at.entry_term) {
                    self.terms.push((at.entry_term, at.index));
                }
            }
            Event::Truncated { from } => self.truncate(*from),
            // Otherwise the log continues after the snapshot, and its end stays.
            Event::Installed { at, log_ends } if *log_ends == at.index => {
                *self = Self { last_index: at.index, terms: vec![(at.entry_term, at.index)] };
            }
            _ => {}
        }
    }

    /// Returns term and index of the last entry, 0 and 0 for an empty log. Later terms make a log
    /// more up to date, and then higher indexes (5.4.1), so these pairs can be compared. The term
    /// is unknown after a truncation to entries that the trace does not show.
    pub(super) fn last(&self) -> Option<(u64, u64)> {
        if self.last_index == 0 {
            return Some((0, 0));
        }
        let (term, _) = self.terms.last()?;
        Some((*term, self.last_index))
    }

    fn truncate(&mut self, from: u64) {
        if from <= self.last_index {
            self.last_index = from.saturating_sub(1);
            self.terms.retain(|(_, first)| *first < from);
        }
    }
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::traces;

    use super::*;

    fn check(text: &str, expected: Option<(u64, u64)>) {
        let mut end = LogEnd::default();
        for trace in &traces(text) {
            trace.lines.iter().for_each(|line| end.follow(&line.event));
        }
        assert_eq!(end.last(), expected, "{text}");
    }

    #[test]
    fn end_of_the_log_is_followed_or_unknown() {
        let log = "n1.1 1 append 1@1 a\nn1.1 1 append 2@1 b\nn1.1 2 append 3@2 c\n";
        check("n1.1 0 start", Some((0, 0)));
        check(log, Some((2, 3)));
        check(&(log.to_string() + "n1.1 3 truncate 3"), Some((1, 2)));
        check(&(log.to_string() + "n1.1 3 truncate 2\nn1.1 3 append 2@3 d"), Some((3, 2)));
        check(&(log.to_string() + "n1.1 3 truncate 1"), Some((0, 0)));
        check(&(log.to_string() + "n1.1 3 install 9@2 e 9"), Some((2, 9)));
        check(&(log.to_string() + "n1.1 3 install 2@1 b 3"), Some((2, 3)));
        check(&(log.to_string() + "n1.2 3 restart 5@3 f"), Some((3, 5)));
        check(&(log.to_string() + "n1.2 3 restart 5@3 f\nn1.2 4 truncate 5"), None);
    }
}
