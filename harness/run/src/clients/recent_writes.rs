//! The objects that a client has just changed. A client that reads one of them soon sees most of
//! what a faulty system can get wrong.

use std::sync::Mutex;

/// The most objects that are remembered.
const OBJECTS_MAX: usize = 64;

/// The objects that were changed last, the latest at the end.
#[derive(Debug, Default)]
pub struct RecentWrites(Mutex<Vec<Change>>);

#[derive(Debug)]
struct Change {
    /// The client that made it.
    client: usize,
    key: String,
    /// Whether a client was sent to read it.
    is_read: bool,
}

impl RecentWrites {
    /// Remembers that a client changed an object.
    pub(super) fn add(&self, client: usize, key: &str) {
        let mut changes = self.0.lock().expect("no client panics");
        changes.retain(|change| change.key != key);
        if changes.len() == OBJECTS_MAX {
            changes.remove(0);
        }
        changes.push(Change { client, key: key.to_string(), is_read: false });
    }

    /// Returns the object for a client to read: the last one that another client changed and no
    /// client has read, or else the last one that another client changed.
    pub(super) fn next(&self, client: usize) -> Option<String> {
        let mut changes = self.0.lock().expect("no client panics");
        let of_others = |change: &Change| change.client != client;
        let unread = changes.iter().rposition(|change| of_others(change) && !change.is_read);
        let place = unread.or_else(|| changes.iter().rposition(of_others))?;
        let change = &mut changes[place];
        change.is_read = true;
        Some(change.key.clone())
    }

    /// Notes that a client that was sent to an object could not read it, so that the read is
    /// retried.
    pub(super) fn failed(&self, key: &str) {
        let mut changes = self.0.lock().expect("no client panics");
        if let Some(change) = changes.iter_mut().find(|change| change.key == key) {
            change.is_read = false;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unread_changes_of_other_clients_come_first() {
        let recent = RecentWrites::default();
        assert_eq!(recent.next(0), None);
        for (client, key) in [(1, "a"), (2, "b"), (1, "a"), (3, "c")] {
            recent.add(client, key);
        }
        let next = |client| recent.next(client).unwrap();
        assert_eq!([next(3), next(3), next(3)], ["a", "b", "a"]);
        assert_eq!([next(1), next(1)], ["c", "c"]);
        recent.failed("b");
        assert_eq!([next(1), next(1)], ["b", "c"]);
    }
}
