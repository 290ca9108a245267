//! Finds a quoted cell of a table that does not end where it seems to. The parser reads on to the
//! next quote, and takes whatever stands between for one text.

/// Follows the quotes of a table, byte by byte.
#[derive(Clone, Copy, Debug)]
pub(super) struct Quotes {
    separator: u8,
    place: Within,
    /// The line of the next byte.
    line: u64,
    /// The line on which the last quoted cell begins.
    opened: u64,
    /// The first quoted cell that goes on over several lines and ends within a word: its line, and
    /// the number of bytes up to there.
    unclosed: Option<(u64, u64)>,
    /// The number of bytes so far.
    pub(super) bytes: u64,
    pub(super) last: u8,
}

/// The place of the next byte in its cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Within {
    /// Before the first byte of a cell.
    Begin,
    Plain,
    Quoted,
    /// Behind a quote that ends the cell, unless it is the first of two.
    Closed,
}

impl Quotes {
    pub(super) fn new(separator: u8) -> Self {
        let place = Within::Begin;
        Self { separator, place, line: 1, opened: 1, unclosed: None, bytes: 0, last: 0 }
    }

    /// Follows the next byte of the table.
    pub(super) fn see(&mut self, byte: u8) {
        let is_end = byte == b'\n' || byte == self.separator;
        self.place = match (self.place, byte) {
            (Within::Begin, b'"') => {
                self.opened = self.line;
                Within::Quoted
            }
            (Within::Closed, b'"') => Within::Quoted,
            (Within::Quoted, b'"') => Within::Closed,
            (Within::Quoted, _) => Within::Quoted,
            _ if is_end => Within::Begin,
            (Within::Closed, _) if self.opened < self.line && !byte.is_ascii_whitespace() => {
                self.unclosed = self.unclosed.or(Some((self.opened, self.bytes)));
                Within::Plain
            }
            _ => Within::Plain,
        };
        self.line += u64::from(byte == b'\n');
        self.bytes += 1;
        self.last = byte;
    }

    /// Returns the line of the first quoted cell before this offset that has no end of its own.
    pub(super) fn unclosed(&self, end: u64) -> Option<u64> {
        self.unclosed.filter(|(_, at)| *at < end).map(|(line, _)| line)
    }

    /// Returns the line on which a quoted cell begins that has not ended yet.
    pub(super) fn open(&self) -> Option<u64> {
        if self.place == Within::Quoted { Some(self.opened) } else { None }
    }
}
