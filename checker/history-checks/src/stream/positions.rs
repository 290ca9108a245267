//! Tracks where each consumer is in each log, so that every response gets the position at which it
//! had to begin.

use std::ops::Range;

use checker_base::history::ValueId;
use rustc_hash::FxHashMap;

/// What a poll returned from one log. Without entries, it found the end of the log.
#[derive(Clone, Debug)]
pub(super) struct Batch {
    /// The operation.
    pub(super) place: u32,
    pub(super) log: u32,
    pub(super) position: Position,
    /// The operation that shows the position.
    pub(super) cause: u32,
    /// Indexes into the list of all polled entries.
    pub(super) polled: Range<u32>,
}

/// Where a consumer is in a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Position {
    /// Unknown, so the next poll may begin at any offset.
    Anywhere,
    Beginning,
    /// At an offset that the client named.
    At(ValueId),
    /// Directly after an entry, given by its index among the polled ones.
    After(u32),
    /// At or before an entry that the consumer got in a later poll.
    Before(u32),
}

/// The consumer of one process.
#[derive(Default)]
pub(super) struct Consumer {
    /// The system may move a subscribed consumer between any two of its operations.
    pub(super) is_subscribed: bool,
    /// By log.
    cursors: FxHashMap<u32, Cursor>,
    /// The operation that moved it to the beginning of all logs.
    rewound_by: Option<u32>,
    /// The last poll of all logs that succeeded, and its number.
    last_poll: Option<(u32, u32)>,
    /// How many polls of all logs have begun.
    polls: u32,
    /// The cursors as they were before the current operation, if that failed.
    undo: Vec<(u32, Option<Cursor>)>,
}

/// The state of a consumer in one log.
#[derive(Clone, Copy)]
struct Cursor {
    position: Position,
    /// The operation that shows the position.
    cause: u32,
    /// The number of the last poll of all logs that had this log in its response.
    poll: u32,
    /// The last operation that got an empty list.
    empty: Option<u32>,
}

impl Cursor {
    fn new(position: Position, cause: u32) -> Self {
        Self { position, cause, poll: 0, empty: None }
    }
}

impl Consumer {
    /// Lets the consumer continue anywhere. First adds an empty batch for each log that its last
    /// poll left out.
    pub(super) fn reset(&mut self, batches: &mut Vec<Batch>) {
        let mut cursors: Vec<_> = std::mem::take(&mut self.cursors).into_iter().collect();
        cursors.sort_unstable_by_key(|(log, _)| *log);
        batches.extend(cursors.iter().filter_map(|(log, cursor)| self.omitted(*log, cursor)));
        self.rewound_by = None;
        self.last_poll = None;
        self.undo.clear();
    }

    /// Lets the consumer continue anywhere, except in these logs.
    pub(super) fn reassign(&mut self, kept: &[u32], batches: &mut Vec<Batch>) {
        let cursor_of = |log: &u32| Some((*log, *self.cursors.get(log)?));
        let kept_cursors: Vec<_> = kept.iter().filter_map(cursor_of).collect();
        self.reset(batches);
        for (log, cursor) in kept_cursors {
            self.seek(log, cursor.position, cursor.cause);
        }
    }

    /// Moves the consumer to the beginning of all logs.
    pub(super) fn rewind(&mut self, cause: u32) {
        self.rewound_by = Some(cause);
    }

    pub(super) fn seek(&mut self, log: u32, position: Position, cause: u32) {
        self.cursors.insert(log, Cursor { poll: self.polls, ..Cursor::new(position, cause) });
    }

    /// Begins a poll of all logs.
    pub(super) fn begin_poll(&mut self) {
        self.polls += 1;
    }

    /// Ends a poll of all logs that succeeded: the logs that it left out had nothing new.
    pub(super) fn end_poll(&mut self, place: u32) {
        self.last_poll = if self.is_subscribed { None } else { Some((place, self.polls)) };
    }

    /// Adds a response to `all`, preceded by any empty poll that it implies, and moves the consumer
    /// past it.
    pub(super) fn take(&mut self, place: u32, log: u32, polled: Range<u32>, all: &mut Vec<Batch>) {
        let cursor = self.cursor(log);
        let batch = Batch { place, log, position: cursor.position, cause: cursor.cause, polled };
        all.extend(self.omitted(log, &cursor).or_else(|| self.revealed(&batch, &cursor)));
        let moved = match batch.polled.clone().next_back() {
            Some(last) => Cursor::new(Position::After(last), place),
            // It gets nothing from a log that the system has given to another consumer.
            None if self.is_subscribed && !matches!(cursor.position, Position::At(_)) => return,
            None => Cursor { empty: Some(place), ..cursor },
        };
        self.cursors.insert(log, Cursor { poll: self.polls, ..moved });
        all.push(batch);
    }

    /// Remembers a cursor that [`Self::roll_back`] restores.
    pub(super) fn save(&mut self, log: u32) {
        self.undo.push((log, self.cursors.get(&log).copied()));
    }

    /// Takes back the moves of an aborted transaction.
    pub(super) fn roll_back(&mut self) {
        while let Some((log, cursor)) = self.undo.pop() {
            match cursor {
                Some(cursor) => self.cursors.insert(log, cursor),
                None => self.cursors.remove(&log),
            };
        }
    }

    fn cursor(&self, log: u32) -> Cursor {
        match (self.cursors.get(&log), self.rewound_by) {
            (Some(cursor), _) => *cursor,
            (None, Some(cause)) => Cursor::new(Position::Beginning, cause),
            (None, None) => Cursor::new(Position::Anywhere, 0),
        }
    }

    /// The last poll that left the log out. It stands for the earlier ones, so that the number of
    /// batches does not grow with polls times logs.
    fn last_omission(&self, cursor: &Cursor) -> Option<u32> {
        self.last_poll.filter(|(_, number)| *number > cursor.poll).map(|(place, _)| place)
    }

    /// Returns an empty batch for the last poll that left the log out, if the position is known.
    fn omitted(&self, log: u32, cursor: &Cursor) -> Option<Batch> {
        if cursor.position == Position::Anywhere {
            return None;
        }
        let place = self.last_omission(cursor)?;
        Some(Batch { place, log, position: cursor.position, cause: cursor.cause, polled: 0..0 })
    }

    /// Returns a batch for an earlier empty poll at an unknown position. The first entry that the
    /// consumer gets afterwards shows where it was.
    fn revealed(&self, batch: &Batch, cursor: &Cursor) -> Option<Batch> {
        if cursor.position != Position::Anywhere {
            return None;
        }
        let first = batch.polled.clone().next()?;
        let place = self.last_omission(cursor).or(cursor.empty)?;
        let position = Position::Before(first);
        Some(Batch { place, log: batch.log, position, cause: batch.place, polled: 0..0 })
    }
}
