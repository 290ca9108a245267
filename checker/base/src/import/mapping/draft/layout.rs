//! Drafts the rules that find the operations in a file: their names, clients and times.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde_json::Value;

use super::document::{Draft, describe_tie};
use super::sample::{Field, fields, time, with_role};
use crate::history::read::syntax::edn::words;
use crate::history::{Access, field_name, is_observer};
use crate::import::interpretation::fields::Role;
use crate::import::interpretation::moment;
use crate::import::records::calls::{CALLS, IDS, TIMES, is_one};

/// A field with more values is an identifier, and not the name of the operation.
const OPERATIONS_MAX: usize = 24;

/// The completed operations with one value of `op`.
#[derive(Default)]
pub(super) struct Group<'a> {
    pub(super) op: String,
    /// The records of the invocations, and those of their completions. They may be the same.
    pub(super) requests: Vec<&'a Value>,
    pub(super) responses: Vec<&'a Value>,
}

impl Draft {
    /// Adds the rules that find the operations, and returns these grouped by their names.
    pub(super) fn add_layout<'a>(&mut self, records: &'a [Value]) -> Vec<Group<'a>> {
        let mut records = Vec::from_iter(records);
        let all = fields(&records);
        let client = with_role(&all, Role::Client);
        if let Some(client) = client
            && records.iter().any(|record| client.of(record) == "nemesis")
        {
            self.rules.push(("where", format!("{client} != 'nemesis'")));
            records.retain(|record| client.of(record) != "nemesis");
        }
        self.add_field("client", client);
        self.add_field("node", with_role(&all, Role::Node));

        let is_time = |field: &Field| field.distinct(&records).iter().any(|it| time(it).is_some());
        let times: Vec<_> = self.unused(&records).into_iter().filter(is_time).collect();
        let pairs = match marker(&all, &records) {
            Some((marker, call)) => self.add_events(&records, marker, call, client, &times),
            None => {
                self.add_interval(&records, &times);
                records.iter().map(|record| (*record, *record)).collect()
            }
        };
        self.add_op(&pairs)
    }

    /// Adds a rule to the section of one operation.
    pub(super) fn add_to(&mut self, group: &Group<'_>, key: &'static str, expression: String) {
        self.operations.entry(group.op.clone()).or_default().push((key, expression));
    }

    /// Lists the fields of some records that no rule reads yet.
    pub(super) fn unused(&self, records: &[&Value]) -> Vec<Field> {
        fields(records).into_iter().filter(|field| !self.used.contains(field)).collect()
    }

    /// Adds the rules for a file with two records for each operation, and returns those pairs.
    fn add_events<'a>(
        &mut self,
        records: &[&'a Value],
        marker: &Field,
        call: &Value,
        client: Option<&Field>,
        times: &[Field],
    ) -> Vec<(&'a Value, &'a Value)> {
        let invocation = format!("{} == {call}", self.read(marker));
        self.rules.push(("invocation", invocation));

        let id = self.unused(records).into_iter().find(|it| is_one(&IDS, &field_name(it.name())));
        // Each client may count its own calls.
        let client = client.filter(|it| records.iter().all(|record| !it.of(record).is_null()));
        match (&id, client) {
            (Some(id), Some(client)) => {
                let both = format!("[{client}, {}]", self.read(id));
                self.rules.push(("id", both));
            }
            (None, None) => self
                .ask("Which field joins an invocation and its completion? Add it as `id`".into()),
            (id, _) => self.add_field("id", id.as_ref()),
        }

        let time = times.iter().find(|field| {
            let (name, _) = moment::without_unit(field.name());
            is_one(&TIMES, &name)
        });
        if let (None, Some(start), Some(end)) =
            (time, with_role(times, Role::Begin), with_role(times, Role::End))
        {
            let either =
                format!("{} if {marker} == {call} else {}", self.read(start), self.read(end));
            self.rules.push(("time", either));
            self.add_unit(records, &[start]);
        } else {
            self.add_field("time", time);
            self.add_unit(records, time.as_slice());
        }

        // Pair the records as the drafted rules will.
        let mut open = HashMap::new();
        let mut pairs = Vec::new();
        for record in records.iter().copied() {
            let id = [id.as_ref(), client].map(|field| field.map(|it| it.of(record)));
            if marker.of(record) == call {
                open.insert(id, record);
            } else if let Some(request) = open.remove(&id) {
                pairs.push((request, record));
            }
        }
        pairs
    }

    /// Adds the rules for the times of a file with one record for each operation.
    fn add_interval(&mut self, records: &[&Value], times: &[Field]) {
        let start = with_role(times, Role::Begin);
        let end = with_role(times, Role::End);
        let duration = with_role(times, Role::Duration);
        let (start, key, end) = match (start, end, duration) {
            (Some(start), Some(end), _) => (start, "end", end),
            (Some(start), None, Some(duration)) => (start, "duration", duration),
            _ => {
                let Some((start, end)) = closest_times(records, times) else {
                    let question = "When does an operation begin and end? Add `start` and `end`, \
                                    or `invocation` if it has two records";
                    return self.ask(question.into());
                };
                self.comments.push("`start` and `end` were guessed from their values.".into());
                (start, "end", end)
            }
        };

        self.add_field("start", Some(start));
        let mut expression = self.read(end);
        if let (Some(of_start), Some(of_end)) = (unit(start), unit(end))
            && of_start != of_end
        {
            // A map has one unit, so the end is converted to that of the start.
            expression = format!("{end} * {of_end} / {of_start} if {end} is number else none");
        }
        self.rules.push((key, expression));
        self.add_unit(records, &[start, end]);
    }

    /// Adds the rule `unit`. As without a map, times with a decimal point and no unit are seconds.
    fn add_unit(&mut self, records: &[&Value], times: &[&Field]) {
        let named = times.iter().find_map(|field| unit(field));
        let has_point = times.iter().any(|field| records.iter().any(|it| field.of(it).is_f64()));
        match moment::UNITS.iter().find(|(known, _)| Some(*known) == named) {
            Some((_, names)) => self.rules.push(("unit", names[0].into())),
            None if has_point => self.rules.push(("unit", "s".into())),
            None => {}
        }
    }

    /// Adds the rule `op`, and groups the pairs of requests and responses by it.
    fn add_op<'a>(&mut self, pairs: &[(&'a Value, &'a Value)]) -> Vec<Group<'a>> {
        let requests = Vec::from_iter(pairs.iter().map(|(request, _)| *request));
        let best = op_fields(self.unused(&requests), &requests);
        let Some(op) = best.first() else {
            self.ask(
                "Which field names the operation? Add it as `op`, with `argument` and `result`"
                    .into(),
            );
            return Vec::new();
        };
        if best.len() > 1 {
            self.ask(format!(
                "Does `{op}` name the operation? If not, correct `op`{}",
                describe_tie(&best)
            ));
        }
        if requests.iter().any(|record| op.of(record).is_object()) {
            self.rules.push(("op", format!("{op} if {op} is string else {op} | first")))
        } else {
            self.add_field("op", Some(op))
        }

        let mut groups = BTreeMap::<_, Group<'_>>::new();
        for (request, response) in pairs {
            let Some(op) = op_name(op.of(request)) else { continue };
            let group =
                groups.entry(op.to_lowercase()).or_insert_with(|| Group { op, ..Group::default() });
            group.requests.push(request);
            group.responses.push(response);
        }
        self.operations = groups.values().map(|group| (group.op.clone(), Vec::new())).collect();
        groups.into_values().collect()
    }
}

/// Whether some model has an operation of this name.
pub(super) fn is_known(op: &str) -> bool {
    let f = usual_name(op);
    is_observer(&f) || f == "delete" || Access::of(&f) != Access::Unknown
}

/// Resolves the aliases of the operations of a register.
pub(super) fn usual_name(op: &str) -> String {
    match field_name(op).as_str() {
        "set" | "w" => "write".into(),
        "r" => "read".into(),
        "del" => "delete".into(),
        "compare_and_set" => "cas".into(),
        _ => op.to_lowercase(),
    }
}

/// Finds the field with the most known names of operations, or else one that is called like `op`.
/// Others follow it if they have as many, and disagree on which operations write.
fn op_fields(mut fields: Vec<Field>, requests: &[&Value]) -> Vec<Field> {
    let names =
        |field: &Field| BTreeSet::from_iter(requests.iter().filter_map(|it| op_name(field.of(it))));
    fields.retain(|field| !field.is_output() && (1..=OPERATIONS_MAX).contains(&names(field).len()));
    let by_name = with_role(&fields, Role::Function);
    let rank = |field: &&Field| {
        let known_operations = names(field).iter().filter(|it| is_known(it)).count();
        let has_fitting_name = Some(*field) == by_name;
        (known_operations, has_fitting_name)
    };
    // With neither a known operation nor a fitting name, the user is asked.
    let has_evidence = |field: &&Field| rank(field) > (0, false);
    // `max_by_key` returns the last of equals, so the reversal prefers the outermost field.
    let Some(best) = fields.iter().rev().max_by_key(rank).filter(has_evidence) else {
        return Vec::new();
    };

    let access =
        |field: &Field, record| op_name(field.of(record)).map(|op| Access::of(&usual_name(&op)));
    let disagrees = |field: &Field| requests.iter().any(|it| access(field, it) != access(best, it));
    let rivals = fields.iter().filter(|field| rank(field) == rank(&best) && disagrees(field));
    [best].into_iter().chain(rivals).cloned().collect()
}

/// Reads the name of an operation. It may be the only key of a map, because Rust writes a variant
/// with data as `{"Put":{"key":"a"}}`.
fn op_name(value: &Value) -> Option<String> {
    match value {
        Value::Object(variant) if variant.len() == 1 => variant.keys().next().cloned(),
        Value::Object(_) | Value::Array(_) | Value::Null => None,
        _ => Some(words(value.clone())),
    }
}

/// Finds the field that marks invocations, with its value for them.
fn marker<'a>(all: &'a [Field], records: &[&'a Value]) -> Option<(&'a Field, &'a Value)> {
    let first = fields(records.get(..1)?);
    // A record with both times needs no second one, even if some field says `call`.
    let is_whole_operation =
        [Role::Begin, Role::End].iter().all(|role| with_role(&first, *role).is_some());
    if is_whole_operation {
        return None;
    }
    all.iter().find_map(|field| {
        let is_call = |value: &&Value| match value {
            // Porcupine's `Kind` is a boolean, and `false` for a call.
            Value::Bool(false) => field.name().eq_ignore_ascii_case("kind"),
            Value::Bool(true) => is_one(&CALLS, field_name(field.name()).trim_start_matches("is_")),
            value => value.as_str().is_some_and(|word| is_one(&CALLS, word)),
        };
        Some((field, records.iter().map(|it| field.of(it)).find(is_call)?))
    })
}

/// Guesses the start and the end: the two fields with the smallest gap between their values. Only
/// fields whose values are mostly distinct can be times.
fn closest_times<'a>(records: &[&Value], fields: &'a [Field]) -> Option<(&'a Field, &'a Field)> {
    let fields = fields.iter().filter(|field| 2 * field.distinct(records).len() > records.len());
    let times = |field: &Field| Vec::from_iter(records.iter().map(|it| time(field.of(it))));
    let columns: Vec<_> = fields.map(|field| (field, times(field))).collect();

    let mut gaps = Vec::new();
    for (start, starts) in &columns {
        for (end, ends) in &columns {
            if let Some(gap) = median_gap(starts, ends) {
                gaps.push((gap, *start, *end));
            }
        }
    }
    let (_, start, end) = gaps.into_iter().min_by(|(a, ..), (b, ..)| f64::total_cmp(a, b))?;
    Some((start, end))
}

/// Returns the median of the durations, each relative to its end. Returns nothing unless each
/// operation has a start, and none ends before it.
fn median_gap(starts: &[Option<f64>], ends: &[Option<f64>]) -> Option<f64> {
    let mut gaps = Vec::new();
    for (start, end) in starts.iter().zip(ends) {
        // A recorder may write 0 or -1 for an operation that never ended.
        match ((*start)?, end.filter(|end| *end > 0.0)) {
            (start, Some(end)) if end < start => return None,
            (start, Some(end)) if end > start => gaps.push((end - start) / end),
            _ => {}
        }
    }
    gaps.sort_by(f64::total_cmp);
    gaps.get(gaps.len() / 2).copied()
}

/// Returns the unit that the name of a field has.
fn unit(field: &Field) -> Option<u64> {
    let (_, unit) = moment::without_unit(field.name());
    unit
}
