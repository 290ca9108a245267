//! Converts records to ordinary events.

use rustc_hash::{FxHashMap, FxHashSet};

use super::evaluate::{Evaluator, Record, intern, is_true, parse, unexpected, unquoted};
use super::notes::{Notes, UNSURE_MISMATCH};
use super::paths::Other;
use crate::escape::name;
use crate::history::clients::Naming;
use crate::history::names::NONE;
use crate::history::origin::Origin;
use crate::history::pairing::{ClientEvent, process_number};
use crate::history::read::events::collected::Collected;
use crate::history::read::events::collector::Collector;
use crate::history::read::events::order::NO_TIME;
use crate::history::read::options::rules::{Key, Mapping, Rules};
use crate::history::read::syntax::line::ChunkTables;
use crate::history::read::syntax::text::Place;
use crate::history::{EventType, FORBIDDEN, ValueId};
use crate::import::interpretation::column::is_read;
use crate::import::interpretation::{moment, status};
use crate::import::records::calls::Processes;

/// The events of the records so far.
pub(super) struct Events<'m> {
    mapping: &'m Mapping,
    evaluator: Evaluator,
    tables: ChunkTables,
    events: Vec<Collected>,
    origin: Origin,
    /// What takes the notes for each section of the map, once that section has applied.
    notes: Vec<Option<Notes<'m>>>,
    /// The first completion that is *info* only because no condition holds.
    first_default_info: Option<usize>,
    clients: Clients,
    processes: Processes,
    /// The invocations without a completion and their sections, by their id or else their client.
    open: FxHashMap<Box<str>, (ClientEvent, usize)>,
}

/// How an operation ended, by the rules.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Ending {
    /// The rules give this outcome.
    Stated(EventType),
    /// The state of the object forbade it, as when a cas finds another value.
    Mismatch,
    /// It did not succeed, and no rule says more.
    NotOk,
}

impl<'m> Events<'m> {
    pub(super) fn new(mapping: &'m Mapping, records: usize) -> Self {
        Self {
            mapping,
            evaluator: Evaluator::new(mapping),
            tables: ChunkTables::default(),
            events: Vec::with_capacity(2 * records),
            origin: Origin::default(),
            notes: (0..=mapping.operations.len()).map(|_| None).collect(),
            first_default_info: None,
            clients: Clients::default(),
            processes: Processes::default(),
            open: FxHashMap::default(),
        }
    }

    /// Adds the events of a record.
    pub(super) fn push(
        &mut self,
        slots: &[&str],
        others: &[Other<'_>],
        place: Place,
    ) -> Result<(), String> {
        let record = Record { slots, rules: &self.mapping.rules, section: 0, others };
        self.evaluator.usage.note_fields(slots);
        let is_filtered_out =
            record.rules.has(Key::Where) && !is_true(self.evaluator.rule(record, Key::Where)?);
        if is_filtered_out {
            return Ok(());
        }

        if !record.rules.has(Key::Invocation) {
            self.push_operation(record, place)
        } else if self.holds(record, Key::Invocation)? {
            self.push_invocation(record, place)
        } else {
            self.push_completion(record, place)
        }
    }

    /// Passes the events and the warnings about the map to the collector.
    pub(super) fn finish(mut self, collector: &mut Collector<'_>) -> Result<(), String> {
        self.evaluator.usage.check_fields(self.mapping)?;
        self.origin.warnings.extend(self.evaluator.usage.warnings(self.mapping));
        if let Some(at) = self.first_default_info {
            self.origin.warnings.push(format!(
                "no condition of the map holds for line {}, so such operations may take effect; \
                 add them to `ok`, `fail` (certainly no effect) or `info`",
                self.events[at].place.line
            ));
        }

        self.origin.ignored.clone_from(&self.mapping.ignored);
        self.origin.is_mapped = true;
        self.origin.succeeds_by_default =
            !self.mapping.rules.has(Key::Ok) && !self.mapping.rules.has(Key::Outcome);
        *collector.origin() = self.origin;
        collector.name_clients(self.processes.into_clients(self.clients.naming()));
        collector.take_all(self.events, self.tables, !self.mapping.rules.has(Key::Invocation));
        Ok(())
    }

    /// Adds the invocation and the completion of a record that holds a whole operation.
    fn push_operation(&mut self, record: Record<'_>, place: Place) -> Result<(), String> {
        let record = self.with_own_rules(record)?;
        let start = self.time(record, Key::Start)?.ok_or_else(|| no_start(record))?;
        // An end of 0 after a later start is a field that was never set.
        let end = match self.time(record, Key::End)? {
            Some(end) if end > 0 || start == 0 => Some(end),
            _ => self.time(record, Key::Duration)?.map(|time| start.saturating_add(time)),
        };

        let invocation = self.invocation(record, start)?;
        let fields = self.fields(record)?;
        self.add(invocation, &fields, place);

        self.origin.has_zero_end |= end == Some(0) && !self.is_settled(record);
        match end {
            Some(time) => {
                let mut notes = Vec::new();
                let completion =
                    self.completion(record, ClientEvent { time, ..invocation }, &mut notes)?;
                self.add(completion, &notes, place);
            }
            None if self.is_settled(record) => {
                let reason = "it has a result or an outcome but no end time: make `info` true";
                return Err(reason.into());
            }
            None => {}
        }
        Ok(())
    }

    /// Whether the rules expressly say that an operation succeeded or failed, or what it read.
    fn is_settled(&mut self, record: Record<'_>) -> bool {
        let is_stated = record.rules.has(Key::Outcome) || record.rules.has(Key::Ok);
        match self.ending(record) {
            Ok(Ending::Stated(EventType::Ok)) => is_stated || self.has_read(record),
            ending => ending == Ok(Ending::Stated(EventType::Fail)),
        }
    }

    /// Whether the record is a read with a result that is not empty.
    fn has_read(&mut self, record: Record<'_>) -> bool {
        self.evaluator.rule(record, Key::Op).is_ok_and(|op| is_read(&unquoted(op).to_lowercase()))
            && self.evaluator.rule(record, Key::Result).is_ok_and(is_true)
    }

    fn push_invocation(&mut self, record: Record<'_>, place: Place) -> Result<(), String> {
        let record = self.with_own_rules(record)?;
        let time = self.event_time(record)?;
        let mut event = self.invocation(record, time)?;
        event.process = process_number(self.processes.begin(event.process.into()))?;
        let id = self.evaluator.rule(record, id_key(record.rules))?;
        let earlier = self.open.insert(id.into(), (event, record.section));
        if earlier.is_some() {
            return Err(format!("{id} is invoked again before it completes: `id` must be unique"));
        }
        let fields = self.fields(record)?;
        self.add(event, &fields, place);
        Ok(())
    }

    fn push_completion(&mut self, record: Record<'_>, place: Place) -> Result<(), String> {
        let id = self.evaluator.rule(record, id_key(record.rules))?;
        let (invocation, section) = self.open.remove(id).ok_or_else(|| {
            format!("{id} completes without an invocation: check `invocation`, `id` and `where`")
        })?;
        let record = Record { rules: self.mapping.section(section), section, ..record };
        let time = self.event_time(record)?;
        let mut fields = self.fields(record)?;
        let event = self.completion(record, ClientEvent { time, ..invocation }, &mut fields)?;
        // An operation of unknown outcome may still take effect, so its process stays busy.
        if event.event_type != EventType::Info {
            self.processes.end(event.process.into());
        }
        self.add(event, &fields, place);
        Ok(())
    }

    /// Adds an event. `fields` has the names and values of its other fields.
    fn add(&mut self, event: ClientEvent, fields: &[ValueId], place: Place) {
        let fields =
            if fields.is_empty() { ValueId::NIL } else { self.tables.values.push_map(fields) };
        self.events.push(Collected { event, fields, has_outcome: true, place });
    }

    /// Gives a record the rules for its operation.
    fn with_own_rules<'r>(&mut self, record: Record<'r>) -> Result<Record<'r>, String>
    where
        'm: 'r,
    {
        let op = unquoted(self.evaluator.rule(record, Key::Op)?);
        let own =
            self.mapping.operations.iter().position(|(name, _)| name.eq_ignore_ascii_case(&op));
        let section = own.map_or(0, |at| at + 1); // Section 0 is the top level.
        let rules = self.mapping.section(section);
        self.evaluator.usage.applied[section] = true;
        self.notes[section]
            .get_or_insert_with(|| Notes::new(self.mapping, rules, &mut self.tables));
        Ok(Record { rules, section, ..record })
    }

    fn invocation(&mut self, record: Record<'_>, time: u64) -> Result<ClientEvent, String> {
        let function = self.function(record)?;
        // A key cannot be a boolean, a list or a map, so these are converted to text.
        let key = match self.value(record, Key::Key)? {
            key if key.is_scalar() && ![ValueId::TRUE, ValueId::FALSE].contains(&key) => key,
            key => self.tables.values.text(&self.tables.values.words(key)),
        };
        let node = match self.evaluator.rule(record, Key::Node)? {
            "null" => NONE,
            node => self.tables.nodes.id(&unquoted(node)).ok_or("more than 255 different nodes")?,
        };
        let process = self.clients.number(self.evaluator.rule(record, Key::Client)?);
        let value = self.value(record, Key::Argument)?;
        let event_type = EventType::Invoke;
        Ok(ClientEvent { time, process, key, value, event_type, function, node, error: NONE })
    }

    /// Interns the name of a record's operation, and checks the rules for a new one.
    fn function(&mut self, record: Record<'_>) -> Result<u8, String> {
        let op = self.evaluator.rule(record, Key::Op)?;
        if !op.starts_with('"') {
            return Err(unexpected(Key::Op, "a name such as 'read'", op));
        }
        let name = unquoted(op);
        if let Some(known) = self.tables.functions.known(name.as_bytes()) {
            return Ok(known);
        }

        let lower = name.to_lowercase();
        let needs_result = is_read(&lower) || lower == "txn";
        if needs_result && !record.rules.has(Key::Result) {
            return Err(format!("the map has no `result` for {op}"));
        }
        let has_own_result = record.section > 0 && !record.rules.inherited[Key::Result as usize];
        self.origin.maps_result_of_deletes |= has_own_result && matches!(&*lower, "delete" | "del");
        Ok(self.tables.functions.id(&name).ok_or("more than 255 different operations")?)
    }

    /// Returns the completion of an invocation, and adds notes on its outcome to `fields`.
    fn completion(
        &mut self,
        record: Record<'_>,
        event: ClientEvent,
        fields: &mut Vec<ValueId>,
    ) -> Result<ClientEvent, String> {
        let ending = self.ending(record)?;
        self.note_ending(record, ending, fields);
        if ending == Ending::Stated(EventType::Ok) {
            let value = self.value(record, Key::Result)?;
            return Ok(ClientEvent { event_type: EventType::Ok, value, ..event });
        }

        let error = Some(self.evaluator.rule(record, Key::Error)?).filter(|it| is_true(it));
        let (event_type, error) = match (ending, error.map(unquoted)) {
            (Ending::Stated(event_type), error) => (event_type, error),
            (Ending::Mismatch, _) => (EventType::Fail, Some(FORBIDDEN.into())),
            (Ending::NotOk, error) => {
                let success = if error.is_none() { unlisted_success(record) } else { None };
                let error =
                    error.or_else(|| success.map(unquoted)).unwrap_or_else(|| "not ok".into());
                self.origin.note_status(&error, success.is_some());
                self.first_default_info.get_or_insert(self.events.len());
                (EventType::Info, Some(error))
            }
        };
        let error = error.map_or(NONE, |error| self.tables.errors.id_or_other(&error));
        Ok(ClientEvent { event_type, error, value: ValueId::NIL, ..event })
    }

    /// Notes what may be wrong with an ending that makes a claim about the state.
    fn note_ending(&mut self, record: Record<'_>, ending: Ending, fields: &mut Vec<ValueId>) {
        let outcome = match ending {
            Ending::Stated(EventType::Ok) => Key::Ok,
            Ending::Mismatch => Key::Mismatch,
            _ => return,
        };
        if outcome == Key::Mismatch && self.may_be_failed_request(record) {
            fields.extend([self.tables.values.text(UNSURE_MISMATCH), ValueId::TRUE]);
        }
        if let Some(notes) = &self.notes[record.section] {
            notes.add_unnamed(record, outcome, &mut self.tables, fields);
        }
    }

    /// Whether `mismatch` saw only empty fields, while other fields show a failure. For example,
    /// `mismatch: not swapped` also holds for a request that the server refused without comparing.
    fn may_be_failed_request(&mut self, record: Record<'_>) -> bool {
        let Record { rules, slots, .. } = record;
        let Some(mismatch) = rules.get(Key::Mismatch) else { return false };
        if mismatch.has_field(&|slot| !slots[slot].is_empty() && is_true(slots[slot])) {
            return false;
        }
        let is_independent = |key| !mismatch.has_field(&|slot| rules.reads(key, slot));
        let has_failed = is_independent(Key::Fail) && self.holds(record, Key::Fail) == Ok(true);
        if has_failed {
            return true;
        }
        is_independent(Key::Ok) && self.is_ok(record) == Ok(false)
    }

    /// Returns the first outcome that `outcome` names or whose condition holds.
    fn ending(&mut self, record: Record<'_>) -> Result<Ending, String> {
        if self.holds(record, Key::Info)? {
            return Ok(Ending::Stated(EventType::Info));
        }
        let outcome = self.outcome(record)?;
        if let Some(ending @ (Ending::Stated(EventType::Info) | Ending::Mismatch)) = outcome {
            return Ok(ending);
        }
        if self.refutes(record, Key::Mismatch)? {
            return Ok(Ending::Mismatch);
        }
        let failure = Ending::Stated(EventType::Fail);
        if outcome == Some(failure) || self.refutes(record, Key::Fail)? {
            return Ok(failure);
        }
        if self.is_ok(record)? {
            return Ok(Ending::Stated(EventType::Ok));
        }
        Ok(Ending::NotOk)
    }

    /// Whether a condition of failure holds. It may overlap `ok` only if it is more specific.
    fn refutes(&mut self, record: Record<'_>, key: Key) -> Result<bool, String> {
        let holds = self.holds(record, key)?;
        let inherited = &record.rules.inherited;
        let overrides = inherited[Key::Ok as usize] && !inherited[key as usize];
        if holds && !overrides && self.holds(record, Key::Ok)? {
            return Err(format!("both `ok` and `{}` are true: narrow one of them", key.name()));
        }
        Ok(holds)
    }

    /// Evaluates the rule `outcome`; nothing if the map has none.
    fn outcome(&mut self, record: Record<'_>) -> Result<Option<Ending>, String> {
        let outcome = self.evaluator.rule(record, Key::Outcome)?;
        if !record.rules.has(Key::Outcome) {
            return Ok(None);
        }
        Ok(Some(match outcome {
            r#""ok""# => Ending::Stated(EventType::Ok),
            r#""fail""# => Ending::Stated(EventType::Fail),
            r#""info""# => Ending::Stated(EventType::Info),
            r#""mismatch""# => Ending::Mismatch,
            other => return Err(unexpected(Key::Outcome, "ok, fail, mismatch or info", other)),
        }))
    }

    /// Evaluates `ok`. Without that rule, an operation succeeds if `outcome` says so or if it has
    /// no error. The caller has dealt with all other values of `outcome`.
    fn is_ok(&mut self, record: Record<'_>) -> Result<bool, String> {
        if !record.rules.has(Key::Ok) {
            let is_stated = record.rules.has(Key::Outcome);
            return Ok(is_stated || !is_true(self.evaluator.rule(record, Key::Error)?));
        }
        let reason = "`ok` has no value: move it under `operations` if it applies to only some, or \
                      add `| default(true)` or `| default(false)`";
        Ok(self.evaluator.holds(record, Key::Ok)?.ok_or(reason)?)
    }

    fn holds(&mut self, record: Record<'_>, key: Key) -> Result<bool, String> {
        Ok(self.evaluator.holds(record, key)? == Some(true))
    }

    fn value(&mut self, record: Record<'_>, key: Key) -> Result<ValueId, String> {
        intern(&mut self.tables, self.evaluator.rule(record, key)?)
    }

    /// Lists the fields for the model and the notes on unused ones. Names and values alternate.
    fn fields(&mut self, record: Record<'_>) -> Result<Vec<ValueId>, String> {
        let mut entries = Vec::new();
        for (name, term) in &record.rules.fields {
            let value = intern(&mut self.tables, self.evaluator.term(record.slots, term)?)?;
            entries.extend([self.tables.values.text(name), value]);
        }
        if let Some(notes) = &self.notes[record.section] {
            notes.add_unused(record, &mut self.tables, &mut entries);
        }
        Ok(entries)
    }

    fn event_time(&mut self, record: Record<'_>) -> Result<u64, String> {
        match self.time(record, Key::Time)? {
            None if record.rules.has(Key::Time) => Err("`time` has no value".into()),
            time => Ok(time.unwrap_or(NO_TIME)),
        }
    }

    /// Returns a time in nanoseconds; nothing if it is absent or means *never*.
    fn time(&mut self, record: Record<'_>, key: Key) -> Result<Option<u64>, String> {
        let json = self.evaluator.rule(record, key)?;
        let text = unquoted(json);
        let unit = self.mapping.unit.unwrap_or(1);
        let time = match text.parse::<u64>() {
            Ok(moment::NEVER..) => return Ok(None),
            Ok(whole) => whole.saturating_mul(unit),
            Err(_) if json == "null" => return Ok(None),
            Err(_) => match text.parse::<f64>() {
                Ok(0.0..) if self.mapping.unit.is_none() => {
                    return Err(format!("the time {json} needs a `unit` in the map"));
                }
                Ok(float @ 0.0..) => {
                    moment::decimal(&text, unit).unwrap_or((float * unit as f64) as u64)
                }
                _ if let Some(time) = moment::with_own_unit(&text) => return Ok(Some(time)),
                _ if text.is_empty() || moment::is_date(&text) => {
                    return moment::nanoseconds(&parse(json)?, unit);
                }
                _ => return Err(unexpected(key, "a number or a date", json)),
            },
        };
        if time >= moment::NEVER {
            return Err(format!("the time {json} is too large for the map's `unit`"));
        }
        self.origin.assumed_unit = if self.mapping.unit.is_none() { Some(1) } else { None };
        Ok(Some(time))
    }
}

/// Finds a documented success that `ok` leaves out, as `ok: code == 200` does 204.
fn unlisted_success(record: Record<'_>) -> Option<&str> {
    let [comparison] = record.rules.get(Key::Ok)?.comparisons(true)[..] else { return None };
    let json = record.slots[comparison.slot];
    let status = parse(json).ok().filter(|it| !comparison.constants.contains(it))?;
    let is_success = |value: &_| status::outcome(value) == Some(EventType::Ok);
    let lists_successes =
        comparison.is_direct && !comparison.is_limit && comparison.constants.iter().all(is_success);
    if lists_successes && is_success(&status) { Some(json) } else { None }
}

/// Builds the error for a missing start. It lists the unused fields, which may hold the start.
fn no_start(record: Record<'_>) -> String {
    let others = Vec::from_iter(record.others.iter().map(|(field, _)| name(field)));
    if others.is_empty() {
        "`start` has no value".into()
    } else {
        format!("`start` has no value; unused fields are {}", others.join(", "))
    }
}

/// Returns the rule whose value joins an invocation and its completion.
fn id_key(rules: &Rules) -> Key {
    if rules.has(Key::Id) { Key::Id } else { Key::Client }
}

/// Numbers the clients. A client that is a small number keeps it, unless it is already assigned.
#[derive(Default)]
struct Clients {
    numbers: FxHashMap<Box<str>, u32>,
    /// The numbers that clients have kept.
    kept: FxHashSet<u32>,
    /// All numbers below this one are taken.
    next: u32,
}

impl Clients {
    /// Returns the number of a client. Each operation without a client has its own.
    fn number(&mut self, client: &str) -> u32 {
        if let Some(number) = self.numbers.get(client) {
            return *number;
        }
        let own = client.parse().ok().filter(|number| (self.next..u32::MAX / 2).contains(number));
        let number = match own {
            Some(number) => {
                self.kept.insert(number);
                number
            }
            None => self.take_unused(),
        };
        if client != "null" {
            self.numbers.insert(client.into(), number);
        }
        number
    }

    /// Returns what the numbers stand for.
    fn naming(self) -> Naming {
        if self.next == 0 {
            return Naming::Numbers;
        }
        let names =
            self.numbers.iter().map(|(json, number)| ((*number).into(), unquoted(json).into()));
        Naming::Names(names.collect())
    }

    fn take_unused(&mut self) -> u32 {
        while self.kept.contains(&self.next) {
            self.next += 1;
        }
        self.next += 1;
        self.next - 1
    }
}
