//! Explains anomalies of transactions in sentences.

use std::collections::BTreeSet;

use checker_base::escape::shortened;
use checker_base::history::{History, Outcome, ValueId, View};
use checker_base::models::Model;
use checker_base::proof::{Dependency, Edge};
use checker_base::report::{Fingerprint, OperationReport, Violation, fingerprint};
use checker_base::text::{describe_begin, describe_client, describe_end, describe_interval};
use checker_base::verdict::DependencyReport;

use super::anomaly::{Anomaly, Order};
use super::drawing::label;
use super::findings::FoundAnomaly;
use super::levels::{Assumed, Contradiction, Source};
use super::micro::{Action, Micro, Transactions};

/// Builds the violation for an anomaly, with its explanation.
pub(super) fn explain(
    transactions: &Transactions<'_>,
    found: &FoundAnomaly,
    contradiction: Option<&Contradiction>,
) -> Violation {
    let explanation =
        Explanation { transactions, history: transactions.history, found, contradiction };
    let witnesses = witnesses(transactions, found, contradiction);
    let mut shown: Vec<_> = found.transactions.clone();
    let view = |place: &u32| transactions.history.view(*place as usize);
    let time = shown.iter().filter_map(|place| view(place).completed_time()).max();
    shown.extend(witnesses.iter().map(|(_, reader)| *reader));
    shown.sort_unstable();
    shown.dedup();

    let mut steps = explanation.steps();
    steps.extend(witnesses.iter().map(|(key, reader)| explanation.witness(*key, *reader)));
    let has_key = found.key != ValueId::NIL;
    let key = has_key.then(|| transactions.history.values().words(found.key));
    Violation::new(explanation.fingerprint(), explanation.summary(), steps)
        .at(time)
        .on_key(key)
        .with_operations(shown.iter().map(view).map(OperationReport::of).collect())
        .with_cycle(cycle(transactions.history, found, &shown))
}

/// Returns the keys of lists whose order an anomaly uses although none of its transactions read it,
/// each with a transaction that did.
fn witnesses(
    transactions: &Transactions<'_>,
    found: &FoundAnomaly,
    contradiction: Option<&Contradiction>,
) -> Vec<(ValueId, u32)> {
    if transactions.model != Model::ListAppend {
        return Vec::new();
    }

    let cases: &[Assumed] = match contradiction {
        Some(contradiction) if found.cycle.is_empty() => &contradiction.cycles,
        _ => &[],
    };
    let edges = found.cycle.iter().chain(cases.iter().flat_map(|case| &case.cycle));
    let overwritten = edges.filter(|edge| edge.kind == Dependency::WriteWrite);
    let is_reordered = found.anomaly == Anomaly::ReorderedAppends;
    let reordered = is_reordered.then_some((found.key, found.value));
    let versions = overwritten.map(|edge| (edge.key, edge.value)).chain(reordered);

    // A witness is needed unless the anomaly's own reads show the list up to this element.
    let witness = |(key, value): (ValueId, ValueId)| {
        let (reader, longest) = longest_read(transactions, 0..transactions.len() as u32, key)?;
        let needed = &longest[..=longest.iter().position(|element| *element == value)?];
        let own = longest_read(transactions, found.transactions.iter().copied(), key);
        let is_shown = own.is_some_and(|(_, list)| list.starts_with(needed));
        if is_shown { None } else { Some((key, reader)) }
    };
    let witnesses: BTreeSet<_> = versions.take(WITNESSES_MAX).filter_map(witness).collect();
    witnesses.into_iter().collect()
}

/// Returns the longest list that some transactions read of a key, without their own appends.
fn longest_read<'a>(
    transactions: &Transactions<'a>,
    readers: impl Iterator<Item = u32>,
    key: ValueId,
) -> Option<(u32, &'a [ValueId])> {
    let mut longest: Option<(u32, &[ValueId])> = None;
    for reader in readers.filter(|place| transactions.outcome(*place) == Outcome::Ok) {
        let mut own = Vec::new();
        let is_of_key = |micro: &&Micro| transactions.keys[micro.key as usize] == key;
        for micro in transactions.micros(reader).iter().filter(is_of_key) {
            let list = transactions.elements(micro);
            let list = list.strip_suffix(&own[..]).unwrap_or(list);
            if micro.action == Action::Write {
                own.push(micro.value);
            } else if longest.is_none_or(|(_, known)| known.len() < list.len()) {
                longest = Some((reader, list));
            }
        }
    }
    longest
}

/// Describes the cycle by positions in `shown`, the sorted transactions of the violation.
fn cycle(history: &History, found: &FoundAnomaly, shown: &[u32]) -> Vec<DependencyReport> {
    let edges = found.cycle.iter().enumerate();
    let report = |(at, edge): (usize, &Edge)| {
        let next = found.cycle[(at + 1) % found.cycle.len()].from;
        let from = shown.binary_search(&edge.from).ok()?;
        let to = shown.binary_search(&next).ok()?;
        Some(DependencyReport::new(from, to, label(history, edge)))
    };
    edges.filter_map(report).collect()
}

struct Explanation<'a> {
    transactions: &'a Transactions<'a>,
    history: &'a History,
    found: &'a FoundAnomaly,
    /// Why no order of the versions fits.
    contradiction: Option<&'a Contradiction>,
}

impl Explanation<'_> {
    fn fingerprint(&self) -> Fingerprint {
        let FoundAnomaly { anomaly, key, .. } = self.found;
        let place = if *key == ValueId::NIL { "" } else { " of key" };
        if let Some((_, stray)) = self.transactions.stray_row {
            return fingerprint!("{anomaly}{place}: a scan returned a row {}", stray.how);
        }
        let order = assumed_order(*anomaly);
        fingerprint!("{anomaly}{place}: {}{order}", anomaly.meaning())
    }

    fn summary(&self) -> String {
        let FoundAnomaly { anomaly, key, count, .. } = self.found;
        let place = match *key {
            ValueId::NIL => String::new(),
            key => format!(" of key {}", self.words(key)),
        };
        if let Some((_, stray)) = self.transactions.stray_row {
            return format!("{anomaly}{place}: a scan returned a row {}", stray.how);
        }
        let more = match *count {
            1 => String::new(),
            count => format!(" ({count} times)"),
        };
        let order = assumed_order(*anomaly);
        format!("{anomaly}{place}: {}{order}{more}", anomaly.meaning())
    }

    fn words(&self, id: ValueId) -> String {
        checker_base::text::name(&self.history.values().words(id))
    }

    fn view(&self, place: u32) -> View<'_> {
        self.history.view(place as usize)
    }

    fn steps(&self) -> Vec<String> {
        match (self.found.anomaly, self.found.cycle.as_slice()) {
            (Anomaly::Contradiction(_) | Anomaly::Cycle(..), []) => self.contradiction(),
            (_, []) => self.anomaly(),
            (Anomaly::FracturedRead, [read, missed]) => self.fractured_read(read, missed),
            _ => self.cycle(),
        }
    }

    /// `Let T1 = [["append","x",3]] (line 17, process 3 on n2, from 1.200 s to 1.210 s).`
    fn introduce(&self, number: usize, place: u32) -> String {
        let view = self.view(place);
        let when = describe_interval(view);
        format!(
            "Let T{number} = {} (line {}, {}, {when}).",
            shortened(&checker_base::text::describe_value(&view.value()), TEXT_MAX),
            view.line(),
            describe_client(view)
        )
    }

    fn witness(&self, key: ValueId, reader: u32) -> String {
        let key = self.words(key);
        let line = self.view(reader).line();
        format!(
            "The transaction of line {line} read key {key}, and shows the order of its elements."
        )
    }

    fn fractured_read(&self, read: &Edge, missed: &Edge) -> Vec<String> {
        let seen = self.words(read.value);
        let lost = self.words(missed.value);
        let seen_key = self.words(read.key);
        let lost_key = self.words(missed.key);
        vec![
            self.introduce(1, read.from),
            self.introduce(2, read.to),
            format!(
                "T2 read {seen} of key {seen_key}, which T1 wrote, but read key {lost_key} without \
                 {lost}, which T1 wrote too: T2 saw only a part of T1."
            ),
        ]
    }

    fn cycle(&self) -> Vec<String> {
        let cycle = &self.found.cycle;
        let mut steps: Vec<_> =
            cycle.iter().enumerate().map(|(at, edge)| self.introduce(at + 1, edge.from)).collect();
        for (at, edge) in cycle.iter().enumerate() {
            let from = at + 1;
            let to = (at + 1) % cycle.len() + 1;
            let because = self.because(edge, from, to);
            let ending = if at + 1 < cycle.len() { "." } else { ": a contradiction." };
            let however = if at + 1 < cycle.len() { "" } else { "However, " };
            steps.push(format!(
                "{however}T{from} must come before T{to}, because {because}{ending}"
            ));
        }
        steps
    }

    /// Gives the reason for an edge. `from` and `to` are the numbers of its transactions.
    fn because(&self, edge: &Edge, from: usize, to: usize) -> String {
        let key = self.words(edge.key);
        let value = self.words(edge.value);
        match edge.kind {
            Dependency::WriteWrite => {
                format!("T{to} overwrote version {value} of key {key}, which T{from} wrote")
            }
            Dependency::WriteRead => {
                format!("T{to} read {value} of key {key}, which T{from} wrote")
            }
            Dependency::ReadWrite if edge.value == ValueId::NIL => {
                format!("T{from} read key {key} as it was before T{to} deleted it")
            }
            Dependency::ReadWrite if self.is_phantom(edge) => {
                format!(
                    "a scan of T{from} did not find key {key}, to which T{to} wrote {value} \
                     (a phantom)"
                )
            }
            Dependency::ReadWrite => {
                format!("T{from} read key {key} without {value}, which T{to} wrote")
            }
            Dependency::Process => {
                format!("{} did T{from} before T{to}", self.view(edge.from).client())
            }
            Dependency::RealTime => {
                let over = describe_end(self.view(edge.from));
                let began = describe_begin(self.view(edge.to));
                format!("T{from} completed at {over}, and T{to} began only at {began}")
            }
        }
    }

    /// Whether an anti-dependency begins at a gap of a scan, and at no read of an item.
    fn is_phantom(&self, edge: &Edge) -> bool {
        let micros = self.transactions.micros(edge.from).iter();
        let of_key = micros.filter(|it| self.transactions.keys[it.key as usize] == edge.key);
        let mut reads = of_key.take_while(|it| it.action == Action::Read).peekable();
        reads.peek().is_some() && reads.all(|read| read.is_gap)
    }

    fn anomaly(&self) -> Vec<String> {
        let found = self.found;
        let places = found.transactions.iter().enumerate();
        let mut steps: Vec<_> = places.map(|(at, place)| self.introduce(at + 1, *place)).collect();
        let key = self.words(found.key);
        let value = self.words(found.value);
        if let Some((_, stray)) = self.transactions.stray_row {
            steps.push(format!(
                "A scan of T1 returned key {key} {}, which no state explains.",
                stray.how
            ));
            return steps;
        }
        steps.push(match found.anomaly {
            Anomaly::ThinAir => format!("T1 read {value} of key {key}, which no transaction wrote."),
            Anomaly::DuplicateElements => format!("T1 read {value} twice in key {key}, though it was appended once."),
            Anomaly::CyclicVersions => format!("By the reads and writes of these transactions a version of key {key} comes both before and after another."),
            Anomaly::G1a => format!("T1 read {value} of key {key}, which T2 wrote; but T2 failed, so no transaction may see its writes."),
            Anomaly::G1b => format!(
                "T1 read {value} of key {key} as the last version, but T2 wrote that key again \
                 later: T1 saw an intermediate state of T2."),
            Anomaly::FutureRead => format!("T1 read {value} of key {key} before it wrote that value itself."),
            Anomaly::DirtyUpdate => format!("T2 failed, yet T1 wrote key {key} after T2's {value}, and T3 saw both."),
            Anomaly::IncompatibleOrder => format!(
                "T1 and T2 read key {key}, and neither read is a prefix of the other."),
            Anomaly::ReorderedAppends => format!(
                "T1 appended {value} to key {key} after other elements of its own, yet it appears \
                 before them."),
            Anomaly::Internal => format!("T1's read of key {key} that ends with {value} contradicts its own earlier reads and writes."),
            Anomaly::MissedOwnWrite => format!("T1 read key {key} after it had written it, but did not see its own last write."),
            Anomaly::LostUpdate if found.value == ValueId::NIL => format!("All of them read the initial state of key {key} and then wrote the key: only one of them can have overwritten that state."),
            Anomaly::LostUpdate => format!("All of them read version {value} of key {key} and then wrote the key: only one of them can have overwritten that version."),
            Anomaly::FracturedRead | Anomaly::Cycle(..) | Anomaly::Contradiction(_) => String::new(),
        });
        steps
    }

    /// Explains why no order of the versions fits: each has one of the cycles.
    fn contradiction(&self) -> Vec<String> {
        let transactions = &self.found.transactions;
        let number =
            |place: u32| transactions.iter().position(|of| *of == place).map_or(0, |at| at + 1);
        let places = transactions.iter().enumerate();
        let mut steps: Vec<_> = places.map(|(at, place)| self.introduce(at + 1, *place)).collect();
        let cycles = self.contradiction.map_or(&[][..], |contradiction| &contradiction.cycles);
        for Assumed { sources, order, cycle } in cycles.iter().take(CYCLES_MAX) {
            let pair =
                |(a, b): &(u32, u32)| format!("T{} wrote before T{}", number(*a), number(*b));
            let source = |source: &Source| {
                let reader = number(source.reader);
                let key = self.words(source.key);
                match source.delete.map(number) {
                    Some(writer) => format!("T{reader} saw the delete of key {key} by T{writer}"),
                    None => format!("T{reader} saw the initial state of key {key}"),
                }
            };
            let conditions: Vec<_> =
                sources.iter().map(source).chain(order.iter().map(pair)).collect();

            let reason = |edge: &Edge| self.because(edge, number(edge.from), number(edge.to));
            let reasons: Vec<_> = cycle.iter().map(reason).collect();
            let because = if reasons.is_empty() {
                "no order explains their reads".to_string()
            } else {
                reasons.join(", and ")
            };
            steps.push(if conditions.is_empty() {
                format!("These contradict each other: {because}.")
            } else {
                format!("If {}, these contradict each other: {because}.", conditions.join(" and "))
            });
        }
        if cycles.len() > CYCLES_MAX {
            steps.push(format!("There are {} more such cases.", cycles.len() - CYCLES_MAX));
        }
        steps.push("Every order of these transactions has such a contradiction.".into());
        steps
    }
}

/// Returns the clause that names the order in time on which a cycle rests, if there is one.
fn assumed_order(anomaly: Anomaly) -> &'static str {
    match anomaly {
        Anomaly::Cycle(_, Order::Process) => ", given the order of each process",
        Anomaly::Cycle(_, Order::RealTime) => ", given what was over before what began",
        _ => "",
    }
}

/// The most dependencies for which a read is looked up. Each takes a pass over the history.
const WITNESSES_MAX: usize = 16;

/// The most cycles that the explanation of a contradiction shows.
const CYCLES_MAX: usize = 6;

/// The longest text of a transaction that is shown whole, in characters.
const TEXT_MAX: usize = 400;
