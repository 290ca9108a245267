//! Parses the usual JSON lines without an allocation.
//!
//! Reading takes most of the time of checking a long history. This parser accepts fields in any
//! order, with integers, texts, `null`, booleans, and lists and maps of these. It leaves everything
//! else (escapes, floats, fields of faults) to serde: `None` means *not supported here*,
//! never *invalid*. A test shows that serde gives the same result for every accepted line.

use crate::history::names::{NONE, Names};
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
        Cursor { rest: json }.value(self, DEPTH_MAX)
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
        if let Some((_, id)) = self.first_texts.iter().find(|(known, _)| **known == *text) {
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

/// Parses an event and its index; nothing if serde must parse the line.
#[inline]
pub(crate) fn event(line: &[u8], tables: &mut ChunkTables) -> Option<(u64, ClientEvent)> {
    let mut cursor = Cursor { rest: line };
    tables.fields.clear();
    let mut fields = match Fields::usual_beginning(&mut cursor, tables) {
        Some(fields) => fields,
        None => {
            cursor.rest = line;
            cursor.expect(b'{')?;
            Fields::default()
        }
    };

    loop {
        let name = cursor.text()?;
        cursor.expect(b':')?;
        fields.read(name, &mut cursor, tables)?;
        match cursor.next()? {
            b',' => cursor.skip_blanks(),
            b'}' => break,
            _ => return None,
        }
    }
    if !cursor.rest.iter().all(u8::is_ascii_whitespace) {
        return None;
    }

    Some((
        fields.index?,
        ClientEvent {
            time: fields.time?,
            process: fields.process?,
            key: fields.key.unwrap_or(ValueId::NIL),
            value: fields.value.unwrap_or(ValueId::NIL),
            event_type: fields.event_type?,
            function: fields.function?,
            node: fields.node.unwrap_or(NONE),
            error: fields.error.unwrap_or(NONE),
        },
    ))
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
        fields.event_type = Some(event_type(cursor.text()?)?);
        cursor.skip(b",\"f\":")?;
        fields.function = Some(named(&mut tables.functions, cursor.text()?)?);
        cursor.skip(b",")?;
        Some(fields)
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
            b"type" => set_once(&mut self.event_type, event_type(cursor.text()?)?),
            b"f" => set_once(&mut self.function, named(&mut tables.functions, cursor.text()?)?),
            b"key" => {
                let key = cursor.value(tables, 0)?;
                if key.is_structure() || key == ValueId::TRUE || key == ValueId::FALSE {
                    return None;
                }
                set_once(&mut self.key, key)
            }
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

fn event_type(name: &[u8]) -> Option<EventType> {
    match name {
        b"invoke" => Some(EventType::Invoke),
        b"ok" => Some(EventType::Ok),
        b"fail" => Some(EventType::Fail),
        b"info" => Some(EventType::Info),
        _ => None,
    }
}

/// Interns a name. Only a new one is checked for valid UTF-8.
fn named(names: &mut Names, name: &[u8]) -> Option<u8> {
    match names.known(name) {
        Some(id) => Some(id),
        None => names.id(std::str::from_utf8(name).ok()?),
    }
}

/// Reads a plain integer of up to seven digits, all at once (Lemire 2018). Returns its value and
/// length.
#[inline]
fn short_integer(text: &[u8]) -> Option<(u64, usize)> {
    // The XOR turns the ASCII digits, and no other bytes, into 0 to 9.
    let digits = u64::from_le_bytes(*text.first_chunk()?) ^ 0x3030_3030_3030_3030;
    // The highest bit of each byte that is above 9.
    let others = (digits.wrapping_add(0x7676_7676_7676_7676) | digits) & 0x8080_8080_8080_8080;
    let length = others.trailing_zeros() as usize / 8;
    let has_leading_zero = digits & 0xff == 0 && length > 1;
    if length == 0 || length == 8 || has_leading_zero {
        return None;
    }

    // The shift drops the bytes after the number, and pads it to eight digits with leading zeros.
    let digits = digits << (64 - 8 * length);
    // Neighbouring digits are combined into four numbers below 100. The multiplications weight
    // these by 1,000,000, 10,000, 100 and 1, and add them up in the upper half.
    let pairs = digits.wrapping_mul(10).wrapping_add(digits >> 8);
    let first = pairs & 0x0000_00ff_0000_00ff;
    let second = (pairs >> 16) & 0x0000_00ff_0000_00ff;
    let sum = first
        .wrapping_mul(100 + (1_000_000 << 32))
        .wrapping_add(second.wrapping_mul(1 + (10_000 << 32)));
    Some((sum >> 32, length))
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

    #[inline]
    fn skip(&mut self, text: &[u8]) -> Option<()> {
        self.rest = self.rest.strip_prefix(text)?;
        Some(())
    }

    /// Reads a text without escapes and the blanks after it.
    #[inline]
    fn text(&mut self) -> Option<&'a [u8]> {
        if self.next()? != b'"' {
            return None;
        }
        let special = |byte: &u8| matches!(byte, b'"' | b'\\') || *byte < b' ';
        let end = self.rest.iter().position(special)?;
        if self.rest[end] != b'"' {
            return None;
        }
        let text = &self.rest[..end];
        self.rest = &self.rest[end + 1..];
        self.skip_blanks();
        Some(text)
    }

    /// Reads a non-negative integer and the blanks after it.
    #[inline]
    fn integer(&mut self) -> Option<u64> {
        let mut number = 0_u64;
        let mut length = 0;
        while let Some(byte) = self.rest.get(length) {
            let digit = byte.wrapping_sub(b'0');
            if digit > 9 {
                break;
            }
            number = number.wrapping_mul(10).wrapping_add(digit.into());
            length += 1;
        }

        // Integers of 19 digits always fit. JSON has no leading zeros. A point or an exponent makes
        // it a float.
        let plain = match length {
            1 => true,
            2..=19 => self.rest[0] != b'0',
            _ => false,
        };
        let next = self.rest.get(length);
        if !plain || matches!(next, Some(b'.' | b'e' | b'E')) {
            return None;
        }
        self.rest = &self.rest[length..];
        self.skip_blanks();
        Some(number)
    }

    fn literal(&mut self, text: &[u8], value: ValueId) -> Option<ValueId> {
        self.rest = self.rest.strip_prefix(text)?;
        self.skip_blanks();
        Some(value)
    }

    /// Reads and interns a value that has at most `depth` levels of lists and maps.
    fn value(&mut self, tables: &mut ChunkTables, depth: u32) -> Option<ValueId> {
        match *self.rest.first()? {
            b'0'..=b'9' => {
                let number = self.integer()?;
                ValueId::integer(number)
                    .or_else(|| Some(tables.values.integer(number.try_into().ok()?)))
            }
            b'-' => {
                self.next();
                Some(tables.values.integer(-i64::try_from(self.integer()?).ok()?))
            }
            b'{' => self.map(tables, depth.checked_sub(1)?),
            b'n' => self.literal(b"null", ValueId::NIL),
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
            // The fast path for lists of small integers.
            if let Some((number, length)) = short_integer(self.rest)
                && let next @ (b',' | b']') = self.rest[length]
            {
                tables.stack.push(ValueId::integer(number)?);
                self.rest = &self.rest[length + 1..];
                if next == b']' {
                    return Some(());
                }
                self.skip_blanks();
                continue;
            }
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
        let quick =
            event(line, &mut tables).map(|(index, event)| written_out(index, &event, &tables));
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
        for line in [GOOD, &spaced, swapped] {
            let (quick, strict) = both(line.as_bytes());
            assert!(quick.is_some() && quick == strict, "{line}");
        }
    }

    #[test]
    fn short_integers_have_their_value_and_length() {
        for number in [0, 7, 10, 99, 305, 4_096, 70_001, 123_456, 9_999_999] {
            for after in [",", "]", " ,1", "e", "\u{e9}", ":00000000", "/9999999"] {
                let text = format!("{number}{after}        ");
                let length = number.to_string().len();
                assert_eq!(short_integer(text.as_bytes()), Some((number, length)), "{text}");
            }
        }
        for text in ["00,     ", "12345678", ",1234567", "-1,     ", "12,"] {
            assert_eq!(short_integer(text.as_bytes()), None, "{text}");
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
