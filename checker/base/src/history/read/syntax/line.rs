//! Parses the usual JSON lines without an allocation.
//!
//! Reading takes most of the time of checking a long history. This parser accepts fields in any
//! order, with integers, texts, `null`, booleans, and lists and maps of these. It leaves everything
//! else (escapes, floats, fields of faults) to serde: `None` means *not supported here*,
//! never *invalid*. A test shows that serde gives the same result for every accepted line.

use crate::history::names::{NONE, Names, is_same};
use crate::history::pairing::ClientEvent;
use crate::history::{Event, EventType, ValueId, Values};

/// The interned names and values of a chunk.
#[derive(Debug, Default)]
pub(crate) struct ChunkTables {
    pub(crate) values: Values,
    pub(crate) functions: Names,
    pub(crate) nodes: Names,
    pub(crate) errors: Names,
    /// The first texts, which are found without hashing. They include the frequent names of the
    /// steps of transactions.
    first_texts: Vec<(Box<[u8]>, ValueId)>,
    /// Elements of the lists that are being parsed.
    stack: Vec<ValueId>,
    /// The names and values of the other fields of the last line.
    fields: Vec<ValueId>,
}

/// How many texts are found without a hash.
const FIRST_TEXTS: usize = 4;

impl ChunkTables {
    /// Returns the map of the fields of the last line that an event does not have.
    #[inline]
    pub(crate) fn take_fields(&mut self) -> Option<ValueId> {
        if self.fields.is_empty() {
            return None;
        }
        Some(self.values.push_map(&self.fields))
    }

    /// Interns a value in JSON; nothing if serde must parse it.
    pub(crate) fn value(&mut self, json: &[u8]) -> Option<ValueId> {
        let mut cursor = Cursor { rest: json };
        let value = cursor.value(self, DEPTH_MAX)?;
        cursor.rest.trim_ascii().is_empty().then_some(value)
    }

    /// Adds the map whose names and values are on the stack. Equal maps have their names in the
    /// same order. Returns nothing if a name occurs twice.
    fn map(&mut self, base: usize) -> Option<ValueId> {
        let (entries, _) = self.stack[base..].as_chunks_mut::<2>();
        entries.sort_unstable_by_key(|[name, _]| self.values.as_text(*name));
        let are_distinct = entries.windows(2).all(|two| two[0][0] != two[1][0]);
        if !are_distinct {
            return None;
        }
        Some(self.values.push_map(&self.stack[base..]))
    }

    #[inline]
    fn text(&mut self, text: &[u8]) -> Option<ValueId> {
        if let Some((_, id)) = self.first_texts.iter().find(|(known, _)| is_same(known, text)) {
            return Some(*id);
        }
        if let Some(id) = self.values.known_text(text) {
            return Some(id);
        }
        let id = self.values.text(std::str::from_utf8(text).ok()?);
        if self.first_texts.len() < FIRST_TEXTS {
            self.first_texts.push((text.into(), id));
        }
        Some(id)
    }
}

/// Parses the first line of a text. Returns its index, its event and the text after its newline;
/// nothing if serde must parse the line.
#[inline]
pub(crate) fn event<'a>(
    text: &'a [u8],
    tables: &mut ChunkTables,
) -> Option<(u64, ClientEvent, &'a [u8])> {
    tables.fields.clear();
    let mut cursor = Cursor { rest: text };
    let Some(mut fields) = Fields::usual_beginning(&mut cursor, tables) else {
        let mut cursor = Cursor { rest: text };
        cursor.expect(b'{')?;
        return Fields::default().read_others(cursor, tables);
    };
    fields.read_usual_data(&mut cursor, tables)?;
    if cursor.skip(b"}").is_some() {
        return fields.finish(cursor);
    }
    cursor.expect(b',')?;
    fields.read_others(cursor, tables)
}

/// The fields of an event that a line has had so far.
#[derive(Default)]
struct Fields {
    index: Option<u64>,
    time: Option<u64>,
    process: Option<u32>,
    event_type: Option<EventType>,
    function: Option<u8>,
    key: Option<ValueId>,
    value: Option<ValueId>,
    node: Option<u8>,
    error: Option<u8>,
}

impl Fields {
    /// Reads the fields that stand before the value in most files. Comparing the expected
    /// names is faster than parsing each name and looking it up.
    #[inline]
    fn usual_beginning(cursor: &mut Cursor<'_>, tables: &mut ChunkTables) -> Option<Self> {
        let mut fields = Self::default();
        cursor.skip(b"{\"index\":")?;
        fields.index = Some(cursor.integer()?);
        cursor.skip(b",\"time\":")?;
        fields.time = Some(cursor.integer()?);
        cursor.skip(b",\"process\":")?;
        fields.process = Some(u32::try_from(cursor.integer()?).ok()?);
        cursor.skip(b",\"type\":")?;
        fields.event_type = Some(cursor.event_type()?);
        cursor.skip(b",\"f\":")?;
        fields.function = Some(named(&mut tables.functions, cursor.text()?)?);
        Some(fields)
    }

    /// Reads those of the key, the value and the node that follow in this order.
    #[inline]
    fn read_usual_data(&mut self, cursor: &mut Cursor<'_>, tables: &mut ChunkTables) -> Option<()> {
        if cursor.name(b",\"key\":") {
            self.key = Some(cursor.key(tables)?);
        }
        if cursor.name(b",\"value\":") {
            self.value = Some(cursor.value(tables, DEPTH_MAX)?);
        }
        if cursor.name(b",\"node\":") {
            self.node = Some(named(&mut tables.nodes, cursor.text()?)?);
        }
        Some(())
    }

    /// Reads the remaining fields, in any order. It is a function of its own, so that the fields of
    /// a usual line can stay in registers.
    #[inline(never)]
    fn read_others<'a>(
        mut self,
        mut cursor: Cursor<'a>,
        tables: &mut ChunkTables,
    ) -> Option<(u64, ClientEvent, &'a [u8])> {
        loop {
            let name = cursor.text()?;
            cursor.expect(b':')?;
            self.read(name, &mut cursor, tables)?;
            match cursor.next()? {
                b',' => cursor.skip_blanks(),
                b'}' => return self.finish(cursor),
                _ => return None,
            }
        }
    }

    /// Ends the line after its closing brace, and returns the same as [`event`].
    #[inline(always)]
    fn finish(self, mut cursor: Cursor<'_>) -> Option<(u64, ClientEvent, &[u8])> {
        cursor.end_line()?;
        let event = ClientEvent {
            time: self.time?,
            process: self.process?,
            key: self.key.unwrap_or(ValueId::NIL),
            value: self.value.unwrap_or(ValueId::NIL),
            event_type: self.event_type?,
            function: self.function?,
            node: self.node.unwrap_or(NONE),
            error: self.error.unwrap_or(NONE),
        };
        Some((self.index?, event, cursor.rest))
    }

    /// Reads the value of the field with this name.
    #[inline]
    fn read(
        &mut self,
        name: &[u8],
        cursor: &mut Cursor<'_>,
        tables: &mut ChunkTables,
    ) -> Option<()> {
        match name {
            b"index" => set_once(&mut self.index, cursor.integer()?),
            b"time" => set_once(&mut self.time, cursor.integer()?),
            b"process" => set_once(&mut self.process, u32::try_from(cursor.integer()?).ok()?),
            b"type" => set_once(&mut self.event_type, cursor.event_type()?),
            b"f" => set_once(&mut self.function, named(&mut tables.functions, cursor.text()?)?),
            b"key" => set_once(&mut self.key, cursor.key(tables)?),
            b"value" => set_once(&mut self.value, cursor.value(tables, DEPTH_MAX)?),
            b"node" => set_once(&mut self.node, named(&mut tables.nodes, cursor.text()?)?),
            b"error" => {
                let text = std::str::from_utf8(cursor.text()?).ok()?;
                set_once(&mut self.error, tables.errors.id_or_other(text))
            }
            // The remaining fields of an event, such as `fault`, are left to serde.
            _ if Event::FIELDS.iter().any(|known| known.as_bytes() == name) => None,
            _ => {
                let field = [tables.text(name)?, cursor.value(tables, DEPTH_MAX)?];
                tables.fields.extend(field);
                Some(())
            }
        }
    }
}

/// Sets a field; nothing if it was set before.
#[inline]
fn set_once<T>(field: &mut Option<T>, value: T) -> Option<()> {
    if field.is_some() {
        return None;
    }
    *field = Some(value);
    Some(())
}

/// Interns a name. Only a new one is checked for valid UTF-8.
#[inline(always)]
fn named(names: &mut Names, name: &[u8]) -> Option<u8> {
    match names.known(name) {
        Some(id) => Some(id),
        None => names.id(std::str::from_utf8(name).ok()?),
    }
}

/// Returns the first eight bytes of a text, the first as the lowest. Zeros follow its end.
#[inline(always)]
fn word(text: &[u8]) -> u64 {
    match text.first_chunk() {
        Some(bytes) => u64::from_le_bytes(*bytes),
        None => short_word(text),
    }
}

#[cold]
fn short_word(text: &[u8]) -> u64 {
    text.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte))
}

/// Repeats a byte in all places of a word.
#[inline(always)]
const fn each(byte: u8) -> u64 {
    u64::from_le_bytes([byte; 8])
}

/// Counts the bytes, up to eight, before the first quote, backslash or control character.
#[inline(always)]
fn plain_bytes(text: &[u8]) -> usize {
    let word = word(text);
    // Each subtraction sets the highest bit of an ASCII byte that it looks for. It may also spoil
    // the bytes after that one.
    let special = (word ^ each(b'"')).wrapping_sub(each(1))
        | (word ^ each(b'\\')).wrapping_sub(each(1))
        | word.wrapping_sub(each(b' '));
    (special & !word & each(0x80)).trailing_zeros() as usize / 8
}

/// The part of a line that is not parsed yet.
struct Cursor<'a> {
    rest: &'a [u8],
}

impl<'a> Cursor<'a> {
    #[inline]
    fn next(&mut self) -> Option<u8> {
        let (first, rest) = self.rest.split_first()?;
        self.rest = rest;
        Some(*first)
    }

    #[inline]
    fn skip_blanks(&mut self) {
        while let [b' ', rest @ ..] = self.rest {
            self.rest = rest;
        }
    }

    /// Reads a byte and the blanks after it.
    #[inline]
    fn expect(&mut self, byte: u8) -> Option<()> {
        if self.next()? != byte {
            return None;
        }
        self.skip_blanks();
        Some(())
    }

    /// Reads these bytes. Their number is a constant, so that they are compared without a call.
    #[inline(always)]
    fn skip<const N: usize>(&mut self, text: &[u8; N]) -> Option<()> {
        let (first, rest) = self.rest.split_first_chunk()?;
        if *first != *text {
            return None;
        }
        self.rest = rest;
        Some(())
    }

    /// Reads the name of a field with its punctuation and the blanks after it, if it comes next.
    #[inline(always)]
    fn name<const N: usize>(&mut self, text: &[u8; N]) -> bool {
        let is_next = self.skip(text).is_some();
        self.skip_blanks();
        is_next
    }

    /// Reads the rest of a line that has only white space left, with its newline.
    #[inline]
    fn end_line(&mut self) -> Option<()> {
        loop {
            match self.next() {
                None | Some(b'\n') => return Some(()),
                Some(b' ' | b'\t' | b'\r') => {}
                Some(_) => return None,
            }
        }
    }

    /// Reads a text without escapes and the blanks after it.
    #[inline(always)]
    fn text(&mut self) -> Option<&'a [u8]> {
        self.skip(b"\"")?;
        let mut length = 0;
        loop {
            let more = plain_bytes(&self.rest[length..]);
            length += more;
            if more < 8 {
                break;
            }
        }
        let (text, rest) = self.rest.split_at(length);
        self.rest = rest;
        self.skip(b"\"")?;
        self.skip_blanks();
        Some(text)
    }

    #[inline(always)]
    fn event_type(&mut self) -> Option<EventType> {
        let event_type = if self.skip(b"\"invoke\"").is_some() {
            EventType::Invoke
        } else if self.skip(b"\"ok\"").is_some() {
            EventType::Ok
        } else if self.skip(b"\"fail\"").is_some() {
            EventType::Fail
        } else {
            self.skip(b"\"info\"")?;
            EventType::Info
        };
        self.skip_blanks();
        Some(event_type)
    }

    /// Reads a non-negative integer and the blanks after it. A fraction or an exponent stays, and
    /// the caller then finds no separator.
    #[inline(always)]
    fn integer(&mut self) -> Option<u64> {
        let mut number = 0_u64;
        let mut length = 0;
        while let Some(digit @ b'0'..=b'9') = self.rest.get(length) {
            number = number.wrapping_mul(10).wrapping_add(u64::from(digit - b'0'));
            length += 1;
        }

        // JSON has no leading zeros.
        if !(1..=DIGITS_MAX).contains(&length) || (self.rest[0] == b'0') & (length > 1) {
            return None;
        }
        self.rest = &self.rest[length..];
        self.skip_blanks();
        Some(number)
    }

    #[inline(always)]
    fn literal<const N: usize>(&mut self, text: &[u8; N], value: ValueId) -> Option<ValueId> {
        self.skip(text)?;
        self.skip_blanks();
        Some(value)
    }

    /// Reads and interns a text, a number or `null`.
    #[inline(always)]
    fn key(&mut self, tables: &mut ChunkTables) -> Option<ValueId> {
        let key = self.value(tables, 0)?;
        if key == ValueId::TRUE || key == ValueId::FALSE { None } else { Some(key) }
    }

    /// Reads and interns a value that has at most `depth` levels of lists and maps.
    #[inline(always)]
    fn value(&mut self, tables: &mut ChunkTables, depth: u32) -> Option<ValueId> {
        match *self.rest.first()? {
            b'0'..=b'9' => {
                let number = self.integer()?;
                match ValueId::integer(number) {
                    Some(small) => Some(small),
                    None => Some(tables.values.integer(number.try_into().ok()?)),
                }
            }
            b'n' => self.literal(b"null", ValueId::NIL),
            _ => {
                // A copy, so that the cursor of the caller can stay in registers.
                let mut cursor = Cursor { rest: self.rest };
                let value = cursor.other_value(tables, depth);
                self.rest = cursor.rest;
                value
            }
        }
    }

    fn other_value(&mut self, tables: &mut ChunkTables, depth: u32) -> Option<ValueId> {
        match *self.rest.first()? {
            b'-' => {
                self.next();
                Some(tables.values.integer(-i64::try_from(self.integer()?).ok()?))
            }
            b'{' => self.map(tables, depth.checked_sub(1)?),
            b't' => self.literal(b"true", ValueId::TRUE),
            b'f' => self.literal(b"false", ValueId::FALSE),
            b'"' => {
                let text = self.text()?;
                tables.text(text)
            }
            b'[' => self.list(tables, depth.checked_sub(1)?),
            _ => None,
        }
    }

    fn list(&mut self, tables: &mut ChunkTables, depth: u32) -> Option<ValueId> {
        self.expect(b'[')?;
        let base = tables.stack.len();
        let list =
            self.elements(tables, depth).map(|()| tables.values.push_list(&tables.stack[base..]));
        tables.stack.truncate(base);
        self.skip_blanks();
        list
    }

    fn map(&mut self, tables: &mut ChunkTables, depth: u32) -> Option<ValueId> {
        self.expect(b'{')?;
        let base = tables.stack.len();
        let map = self.entries(tables, depth).and_then(|()| tables.map(base));
        tables.stack.truncate(base);
        self.skip_blanks();
        map
    }

    /// Pushes the names and values up to the closing brace onto the stack.
    fn entries(&mut self, tables: &mut ChunkTables, depth: u32) -> Option<()> {
        if self.skip(b"}").is_some() {
            return Some(());
        }
        loop {
            let name = tables.text(self.text()?)?;
            self.expect(b':')?;
            let value = self.value(tables, depth)?;
            tables.stack.extend([name, value]);
            match self.next()? {
                b',' => self.skip_blanks(),
                b'}' => return Some(()),
                _ => return None,
            }
        }
    }

    /// Pushes the elements up to the closing bracket onto the stack.
    fn elements(&mut self, tables: &mut ChunkTables, depth: u32) -> Option<()> {
        if let [b']', rest @ ..] = self.rest {
            self.rest = rest;
            return Some(());
        }
        loop {
            let value = self.value(tables, depth)?;
            tables.stack.push(value);
            match self.next()? {
                b',' => self.skip_blanks(),
                b']' => return Some(()),
                _ => return None,
            }
        }
    }
}

/// Lists that are nested deeper are left to serde, which has a limit of its own.
const DEPTH_MAX: u32 = 64;

/// Longer integers may overflow, and are left to serde.
const DIGITS_MAX: usize = u64::MAX.ilog10() as usize;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::*;
    use crate::history::pairing::{Tables, numbered};
    use crate::history::{Event, Process};

    const GOOD: &str = r#"{"index":7,"time":12,"process":3,"type":"ok","f":"cas","key":"k1","value":[1,[null,"x",true],{"b":-2,"a":{}}],"ttl":5000000000,"node":"n2","error":"mismatch"}"#;

    /// Parses a line with this parser and with serde.
    fn both(line: &[u8]) -> (Option<Event>, Option<Event>) {
        let mut tables = ChunkTables::default();
        let whole = event(line, &mut tables).filter(|(.., rest)| rest.is_empty());
        let quick = whole.map(|(index, event, _)| written_out(index, &event, &tables));
        (quick, Event::parse(line).ok().and_then(|event| normal(&event)))
    }

    fn written_out(index: u64, event: &ClientEvent, tables: &ChunkTables) -> Event {
        Event {
            index,
            time: event.time,
            process: Process::Client(event.process.into()),
            event_type: event.event_type,
            f: tables.functions.name(event.function).unwrap().into(),
            key: (event.key != ValueId::NIL).then(|| tables.values.json(event.key)),
            value: tables.values.json(event.value),
            node: tables.nodes.name(event.node).map(str::to_string),
            error: tables.errors.name(event.error).map(str::to_string),
            fault: None,
            stage: None,
        }
    }

    fn normal(event: &Event) -> Option<Event> {
        let mut tables = ChunkTables::default();
        let numbered = numbered(
            event,
            &mut Tables {
                values: &mut tables.values,
                functions: &mut tables.functions,
                nodes: &mut tables.nodes,
                errors: &mut tables.errors,
            },
        );
        numbered.ok().map(|client| written_out(event.index, &client, &tables))
    }

    #[test]
    fn usual_lines_are_parsed_like_serde() {
        let spaced = GOOD.replace(':', ": ").replace(',', ", ");
        let swapped = r#"{"value":null,"f":"read","type":"invoke","process":0,"time":1,"index":0}"#;
        let ends_early = r#"{"index":0,"time":1,"process":0,"type":"invoke","f":"read"}"#;
        let with_node = GOOD.replace(r#""ttl":5000000000,"#, "");
        let spaced_data = GOOD.replace(r#""key":"#, r#""key": "#).replace(",\"val", ", \"val");
        for line in [GOOD, &spaced, swapped, ends_early, &with_node, &spaced_data] {
            let (quick, strict) = both(line.as_bytes());
            assert!(quick.is_some() && quick == strict, "{line}");
        }
    }

    #[test]
    fn integers_of_every_length_end_at_their_last_digit() {
        let numbers = (1..20).map(|digits| 12_345_678_909_876_543_210 / 10_u64.pow(digits));
        for number in numbers.chain([0, 10_000_000, 100_000_000, 10_u64.pow(19) - 1]) {
            for after in ["", ",", "]", "e", "\u{e9}", ":00000000", "/9999999"] {
                let text = format!("{number}{after}");
                let mut cursor = Cursor { rest: text.as_bytes() };
                assert_eq!((cursor.integer(), cursor.rest), (Some(number), after.as_bytes()));
            }
        }
        for text in ["", "00", "012345678", ",1234567", "-1", "18446744073709551616"] {
            assert_eq!(Cursor { rest: text.as_bytes() }.integer(), None, "{text}");
        }
    }

    #[test]
    fn text_ends_at_its_first_special_byte() {
        for (length, byte) in (0..20).flat_map(|length| (0..=255).map(move |byte| (length, byte))) {
            let text = [b"\"", &[b'#'; 20][..length], &[byte], b"\""].concat();
            let expected = match byte {
                b'"' => Some(length),
                b'\\' | ..b' ' => None,
                _ => Some(length + 1),
            };
            assert_eq!(Cursor { rest: &text }.text().map(<[u8]>::len), expected, "{text:?}");
        }
    }

    #[test]
    fn invalid_json_is_left_to_serde() {
        let wrong = |from: &str, to: &str| GOOD.replace(from, to);
        let lines = [
            wrong("12", "012"),
            wrong("12", "1.5"),
            wrong("12", ""),
            wrong("\"k1\"", "[1]"),
            wrong("\"k1\"", "true"),
            wrong("\"n2\"", "\"n\u{1}2\""),
            wrong("\"ok\"", "\"okay\""),
            wrong("\"time\":12", "\"time\":12,\"time\":13"),
            wrong("\"key\":\"k1\"", "\"key\":\"k1\",\"key\":\"k2\""),
            wrong("true]", "true,]"),
            wrong("}", ""),
            wrong("}", "}}"),
            "[".repeat(100_000),
            format!(r#"{{"value":{}"#, "[".repeat(100_000)),
        ];
        for line in lines {
            assert_eq!(both(line.as_bytes()).0, None, "{line}");
        }
        let latin =
            [b"{\"index\":1,\"time\":1,\"process\":1,\"type\":\"ok\",\"f\":\"\xe9\",\"value\":1}"];
        assert_eq!(both(latin[0]).0, None);
    }

    proptest! {
        /// Changes a few bytes of a line and compares both parsers.
        #[test]
        fn serde_agrees_on_every_accepted_line(
            changes in prop::collection::vec((0..GOOD.len(), prop::sample::select(b"0123456789\"\\[]{},:. -eEntfulx\n\xe9".to_vec())), 0..4),
            value in any::<i64>(),
        ) {
            let mut line: Value = serde_json::from_str(GOOD).unwrap();
            line["value"] = json!([value, {"v": value}]);
            let mut line = if changes.len() % 2 == 0 { GOOD.to_string() } else { line.to_string() }.into_bytes();
            for (place, byte) in changes {
                let place = place % line.len();
                line[place] = byte;
            }
            let (quick, strict) = both(&line);
            if quick.is_some() {
                prop_assert_eq!(quick, strict, "{}", String::from_utf8_lossy(&line));
            }
        }
    }
}
