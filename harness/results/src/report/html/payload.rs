//! The run data as the script of the page reads it (`script/data.js`): names as JSON, then columns
//! of numbers, all packed.
//!
//! Nothing in it can become markup or code: it is base64 in an element that no browser runs, and
//! the script only draws its texts.

use std::collections::HashMap;
use std::hash::Hash;
use std::io::Write;
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use checker::analysis::{Class, Judgement};
use checker::history::{Client, Outcome, Source, ValueId, View};
use checker::nemesis::Note;
use checker::report::Violation;
use faultline_base::sanitize::shortened;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use serde_json::{Value, json};

use super::copies::{expected, shortage};
use super::messages::Message;
use super::quotes::Quotes;
use super::run_data::RunData;

/// More operations than these are not drawn, only counted.
const OPERATIONS_MAX: usize = 2_000_000;
/// The longest text of a value, in characters.
const VALUE_CHARS_MAX: usize = 200;
/// All texts of values together, in bytes. Further values are left out.
const VALUES_BYTES_MAX: usize = 16 << 20;
/// The longest name, in characters.
const NAME_CHARS_MAX: usize = 80;
/// From here on, a number in the column of values is the number of a text.
const FIRST_TEXT: u32 = 1 << 31;

/// Packs the run data for the script.
pub(super) fn payload(run_data: &RunData, run_verdict: &Judgement, quotes: &Quotes) -> String {
    let tick = tick(run_data.end);
    let mut columns = Columns { tick, ..Columns::default() };
    let shown = shown(run_data, run_verdict);
    let mut names = operations(run_data, shown.clone(), &mut columns);
    names["client"] = sources(run_data, shown.clone(), &mut columns).into();
    copies(run_data, run_verdict, &shown, &mut columns);
    let message_names = messages(run_data, &mut columns);
    let phases = run_data.phases.iter().map(|(name, time)| json!([name, time / tick]));
    let incidents =
        run_verdict.incidents.iter().map(|it| [it.began / tick, it.end().min(run_data.end) / tick]);
    let header = json!({
        "tick": tick,
        "counts": run_data.axis.noun(),
        "end": run_data.end / tick,
        "first": shown.start,
        "all": run_data.operations.len(),
        "names": names,
        "messageNames": message_names,
        "phases": phases.collect::<Vec<_>>(),
        "faults": faults(run_verdict, tick),
        "incidents": incidents.collect::<Vec<_>>(),
        "logs": quotes.rows(tick),
        "logCaveats": quotes.log.caveats,
        "roles": roles(run_data, tick),
        "address": leader_address(run_data, tick),
        "disks": run_data.copies.disks,
        "violations": violations(run_data, run_verdict, tick),
        "tables": columns.tables,
    });
    pack(&header, &columns.bytes)
}

/// Returns the length of a tick, the unit of all times, in nanoseconds. Every time fits into 32
/// bits.
fn tick(end: u64) -> u64 {
    let ticks = [1, 1_000, 1_000_000, 1_000_000_000];
    // In a short history, or one without times, every nanosecond counts.
    let fits = |tick: &u64| {
        let ticks_max: u64 = if *tick == 1 { 100_000_000 } else { 1 << 32 };
        end / tick < ticks_max
    };
    ticks.into_iter().find(fits).unwrap_or(1_000_000_000_000)
}

/// Chooses the operations to draw: all, or those around the first violation.
fn shown(run_data: &RunData, run_verdict: &Judgement) -> Range<usize> {
    let count = run_data.operations.len();
    let mut violations = run_verdict.checks.iter().flat_map(|check| &check.violations);
    let culprit = violations.find_map(|violation| places(run_data, violation).last().copied());
    let first = culprit.unwrap_or(0).saturating_sub(OPERATIONS_MAX / 2);
    let first = first.min(count.saturating_sub(OPERATIONS_MAX));
    first..count.min(first + OPERATIONS_MAX)
}

/// Adds the table of operations. Returns the texts to which its numbers refer.
fn operations(run_data: &RunData, shown: Range<usize>, columns: &mut Columns) -> Value {
    let history = &run_data.history;
    let mut functions = Names::default();
    let mut nodes = Names::default();
    let mut errors = Names::default();
    let mut keys = Names::default();
    let mut values = Names::default();
    let mut rows: [Vec<u32>; 7] = Default::default();
    for place in shown.clone() {
        let view = history.view(place);
        let name = |text: &str| shortened(text, NAME_CHARS_MAX);
        let key = view.operation().key;
        let row = [
            process(view),
            functions.number(view.f(), || name(view.f())),
            view.last_node().map_or(0, |node| nodes.number(node, || name(node))),
            view.error().map_or(0, |error| errors.number(error, || name(error))),
            view.key().map_or(0, |text| keys.number(key, || name(&text))),
            outcome(view.outcome()),
            value(&mut values, history.values(), view.id()),
        ];
        for (column, number) in rows.iter_mut().zip(row) {
            column.push(number);
        }
    }

    let points = &run_data.operations[shown.clone()];
    columns.table("operations", points.len());
    columns.times("invoked", points.iter().map(|point| point.invoked));
    let tick = columns.tick;
    let took = points.iter().map(|p| p.ended.map_or(0, |end| end / tick - p.invoked / tick));
    columns.column("took", took.map(|ticks| ticks as u32).collect());
    let names = ["process", "f", "node", "error", "key", "outcome", "value"];
    for (name, column) in names.into_iter().zip(rows) {
        columns.column(name, column);
    }
    json!({
        "f": functions.texts, "node": nodes.texts, "error": errors.texts, "key": keys.texts,
        "value": values.texts,
    })
}

/// Returns the process of an operation. A file of processes keeps its own numbers.
fn process(view: View<'_>) -> u32 {
    match view.client() {
        Client::Process(process) => process as u32,
        Client::Named(_) | Client::Unnamed => view.operation().process,
    }
}

/// Adds the column `line` to the operations of a history file, and `client` unless that file has
/// processes. Returns the names of the clients.
fn sources(run_data: &RunData, shown: Range<usize>, columns: &mut Columns) -> Vec<String> {
    let mut names = Names::default();
    let mut lines = Vec::new();
    let mut clients = Vec::new();
    for Source { client, line } in shown.map_while(|place| run_data.history.view(place).source()) {
        lines.push(line as u32);
        match client {
            Client::Process(_) => {}
            Client::Named(name) => {
                clients.push(names.number(name.clone(), || shortened(&name, NAME_CHARS_MAX)));
            }
            Client::Unnamed => clients.push(0),
        }
    }
    for (name, column) in [("line", lines), ("client", clients)] {
        if !column.is_empty() {
            columns.column(name, column);
        }
    }
    names.texts
}

/// Adds two columns to the operations: the number of disks that held each write plus 1, and whether
/// these were too few. Other operations have 0.
fn copies(
    run_data: &RunData,
    run_verdict: &Judgement,
    shown: &Range<usize>,
    columns: &mut Columns,
) {
    let expected = expected(run_verdict);
    let mut copies = vec![0; shown.len()];
    let mut shortages = vec![0; shown.len()];
    for write in run_data.copies.writes.iter().filter(|write| shown.contains(&write.operation)) {
        let row = write.operation - shown.start;
        copies[row] = write.durable as u32 + 1;
        shortages[row] = shortage(write, expected);
    }
    columns.column("copies", copies);
    columns.column("shortage", shortages);
}

fn outcome(outcome: Outcome) -> u32 {
    match outcome {
        Outcome::Ok => 0,
        Outcome::Fail => 1,
        Outcome::Info => 2,
        Outcome::Open => 3,
    }
}

/// Encodes a value: 0 for none, small integers plus 1, and the numbers of texts from
/// [`FIRST_TEXT`].
fn value(texts: &mut Names<ValueId>, values: &checker::history::Values, id: ValueId) -> u32 {
    if id == ValueId::NIL {
        return 0;
    }
    let small = values.as_integer(id).and_then(|number| u32::try_from(number).ok());
    if let Some(number) = small.filter(|number| *number < FIRST_TEXT - 1) {
        return number + 1;
    }
    if texts.bytes > VALUES_BYTES_MAX {
        return FIRST_TEXT;
    }
    FIRST_TEXT + texts.number(id, || shortened(&values.words(id), VALUE_CHARS_MAX))
}

/// Adds the table of messages. Returns the texts to which its numbers refer.
fn messages(run_data: &RunData, columns: &mut Columns) -> Value {
    let messages = &run_data.messages;
    let mut nodes = Names::default();
    let mut kinds = Names::default();
    let mut fates = Names::default();
    let number = |names: &mut Names<_>, text: &str| {
        names.number(text.to_string(), || shortened(text, NAME_CHARS_MAX))
    };

    columns.table("messages", messages.len());
    columns.times("time", messages.iter().map(|message| message.time));
    let tick = columns.tick;
    let travelled = messages.iter().map(|m| u32::try_from(m.time / tick - m.sent / tick));
    columns.column("travelled", travelled.map(|ticks| ticks.unwrap_or(u32::MAX)).collect());
    columns.column("from", messages.iter().map(|m| number(&mut nodes, &m.from)).collect());
    columns.column("to", messages.iter().map(|m| number(&mut nodes, &m.to)).collect());
    columns.column("kind", messages.iter().map(|m| number(&mut kinds, &m.kind)).collect());
    let fate = |m: &Message| if m.fate.is_empty() { 0 } else { number(&mut fates, &m.fate) };
    columns.column("fate", messages.iter().map(fate).collect());

    // Each number has a column of its own, in which 0 means that a message lacks it.
    let mut numbers: Vec<(&str, Vec<u32>)> = Vec::new();
    for (place, message) in messages.iter().enumerate() {
        for (name, number) in &message.numbers {
            let known = numbers.iter().position(|(known, _)| known == name);
            let column = known.unwrap_or_else(|| {
                numbers.push((name, vec![0; messages.len()]));
                numbers.len() - 1
            });
            let (_, cells) = &mut numbers[column];
            cells[place] = u32::try_from(*number + 1).unwrap_or(u32::MAX);
        }
    }

    numbers.truncate(MESSAGE_NUMBERS_MAX);
    let names: Vec<_> = numbers.iter().map(|(name, _)| shortened(name, NAME_CHARS_MAX)).collect();
    for (place, (_, column)) in numbers.into_iter().enumerate() {
        columns.column(&format!("number{place}"), column);
    }
    json!({ "node": nodes.texts, "kind": kinds.texts, "fate": fates.texts, "number": names })
}

/// The most different numbers that messages have.
const MESSAGE_NUMBERS_MAX: usize = 16;

fn faults(run_verdict: &Judgement, tick: u64) -> Vec<Value> {
    let began = run_verdict.faults.iter().filter_map(|fault| Some((fault, fault.began?)));
    began
        .map(|(fault, began)| {
            json!({
                "id": fault.id, "action": fault.action, "effect": fault.effect,
                "effective": fault.effective, "from": began / tick,
                "to": fault.ended.map(|ended| ended / tick),
            })
        })
        .collect()
}

fn roles(run_data: &RunData, tick: u64) -> Vec<Value> {
    let lanes = run_data.lanes.iter().map(|lane| {
        let segments = lane.segments.iter().map(|segment| {
            json!([segment.from / tick, segment.to / tick, segment.role.name(), segment.term])
        });
        json!({
            "node": shortened(&lane.node, NAME_CHARS_MAX),
            "segments": segments.collect::<Vec<_>>(),
        })
    });
    lanes.collect()
}

/// Lists each move of the address `leader`: its time, and the node.
fn leader_address(run_data: &RunData, tick: u64) -> Vec<Value> {
    let moves = Note::LeaderAddress.lines(&run_data.history).map(|line| {
        let node = line.node.as_deref().unwrap_or_default();
        json!([line.time / tick, shortened(node, NAME_CHARS_MAX)])
    });
    moves.collect()
}

fn violations(run_data: &RunData, run_verdict: &Judgement, tick: u64) -> Vec<Value> {
    let of_checks = run_verdict
        .checks
        .iter()
        .flat_map(|check| check.violations.iter().map(move |violation| (check, violation)));
    let shown = of_checks.map(|(check, violation)| {
        // Without operations, a violation has only one moment of its outage.
        let is_outage = Class::of(check) == Class::Outage && violation.operations.is_empty();
        let outage = match (&violation.outage, run_data.time_of(violation)) {
            (Some(outage), _) => Some([outage.began, outage.time.end]),
            (None, Some(time)) if is_outage => run_data.outage_at(time),
            _ => None,
        };
        json!({
            "check": check.name, "summary": violation.summary,
            "time": run_data.moment_of(violation).map(|time| time / tick),
            "operations": places(run_data, violation),
            "outage": outage.map(|period| period.map(|time| time / tick)),
        })
    });
    shown.collect()
}

/// Returns the operations of a violation as places in the history.
fn places(run_data: &RunData, violation: &Violation) -> Vec<usize> {
    let operations = violation.operations.iter();
    operations.filter_map(|reported| run_data.find(reported)).collect()
}

/// Numbers texts from 1. Number 0 means that there is none.
#[derive(Debug)]
struct Names<K> {
    numbers: HashMap<K, u32>,
    texts: Vec<String>,
    bytes: usize,
}

impl<K> Default for Names<K> {
    fn default() -> Self {
        Self { numbers: HashMap::new(), texts: Vec::new(), bytes: 0 }
    }
}

impl<K: Eq + Hash> Names<K> {
    /// Returns the number of a key. A new key gets the next number, and its text is stored.
    fn number(&mut self, key: K, text: impl FnOnce() -> String) -> u32 {
        *self.numbers.entry(key).or_insert_with(|| {
            let text = text();
            self.bytes += text.len();
            self.texts.push(text);
            self.texts.len() as u32
        })
    }
}

/// Tables of numbers, column by column. Of each column all lowest bytes come first, then all second
/// ones: similar bytes are adjacent, which compresses well.
#[derive(Debug, Default)]
struct Columns {
    tick: u64,
    tables: Vec<Value>,
    bytes: Vec<u8>,
}

impl Columns {
    fn table(&mut self, name: &str, rows: usize) {
        self.tables.push(json!({ "name": name, "rows": rows, "columns": [] }));
    }

    /// Adds a column to the last table.
    fn column(&mut self, name: &str, numbers: Vec<u32>) {
        let most = numbers.iter().copied().max().unwrap_or(0);
        // Store only as many bytes as the largest number needs.
        let width = (u32::BITS - most.leading_zeros()).div_ceil(8);
        for byte in 0..width {
            self.bytes.extend(numbers.iter().map(|number| (number >> (8 * byte)) as u8));
        }
        if let Some(columns) = self.tables.last_mut().and_then(|t| t["columns"].as_array_mut()) {
            columns.push(json!([name, width]));
        }
    }

    /// Adds a column of times that never run backwards, as the distances between them.
    fn times(&mut self, name: &str, times: impl Iterator<Item = u64>) {
        let mut last = 0;
        let distance = |time: u64| {
            let ticks = time / self.tick;
            let since_last = ticks - last;
            last = ticks;
            since_last as u32
        };
        let distances = times.map(distance).collect();
        self.column(name, distances);
    }
}

/// Compresses the length of the header, the header and the columns, and encodes them as base64.
fn pack(header: &Value, columns: &[u8]) -> String {
    let header = header.to_string();
    let mut packed = DeflateEncoder::new(Vec::new(), Compression::default());
    let parts = [&(header.len() as u32).to_le_bytes(), header.as_bytes(), columns];
    for part in parts {
        packed.write_all(part).expect("memory takes everything");
    }
    STANDARD.encode(packed.finish().expect("memory takes everything"))
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    #[test]
    fn columns_hold_their_lowest_bytes_first_and_times_as_distances() {
        let mut columns = Columns { tick: 10, ..Columns::default() };
        columns.table("t", 3);
        columns.times("time", [25, 40, 40_000].into_iter());
        columns.column("none", vec![0, 0, 0]);
        assert_eq!(columns.bytes, [2, 2, (3996 & 0xff) as u8, 0, 0, 15]);
        assert_eq!(columns.tables[0]["columns"], json!([["time", 2], ["none", 0]]));
    }

    #[test]
    fn packed_history_is_the_header_and_the_columns() {
        let text = pack(&json!({ "a": "</script>" }), &[1, 2]);
        assert!(!text.contains('<'));
        let packed = STANDARD.decode(text).unwrap();
        let mut bytes = Vec::new();
        flate2::read::DeflateDecoder::new(packed.as_slice()).read_to_end(&mut bytes).unwrap();
        assert_eq!(bytes, b"\x11\0\0\0{\"a\":\"</script>\"}\x01\x02");
    }

    #[test]
    fn every_time_fits_into_32_bits() {
        assert_eq!(tick(5_000), 1);
        assert_eq!(tick(60_000_000_000), 1_000);
        for end in [0, 1 << 40, 1 << 50, 1 << 60, u64::MAX] {
            assert!(end / tick(end) < 1 << 32, "{end}");
        }
    }
}
