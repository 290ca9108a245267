//! Drafts the key, the argument and the result of each operation.

use std::collections::{BTreeSet, HashSet};

use serde_json::Value;

use super::document::{Draft, describe_tie};
use super::layout::{Group, is_known, usual_name};
use super::sample::{Field, fields, is_empty, with_role};
use crate::history::{Access, field_name, is_observer};
use crate::import::interpretation::column::is_read;
use crate::import::interpretation::fields::Role;
use crate::import::interpretation::status::{self, Hint};
use crate::import::records::record::is_expected;

/// Where the operations of a file have their data.
pub(super) struct Data<'a> {
    /// The places of each group, in the order of the groups.
    pub(super) all: Vec<Places>,
    /// The values that some operation writes.
    pub(super) written: HashSet<&'a Value>,
}

/// Where one kind of operation has its data.
#[derive(Default)]
pub(super) struct Places {
    /// The name of the operation, in lower case. It is a guess if the file numbers them.
    pub(super) f: String,
    key: Option<Field>,
    /// What a cas expects, if that is a field of its own.
    old: Option<Field>,
    /// Whether neither names nor values show which of the two a cas expects.
    may_be_reversed: bool,
    pub(super) argument: Option<Field>,
    pub(super) result: Option<Field>,
    /// The fields whose values fit the argument or the result equally well, so that none is chosen.
    pub(super) tied: Vec<Field>,
    /// The fields of requests that may hold data.
    inputs: Vec<Field>,
    /// The fields of responses that may hold data.
    outputs: Vec<Field>,
}

impl<'a> Data<'a> {
    /// Finds the data among the fields that are not `used`: first by name, then by value.
    pub(super) fn of(groups: &[Group<'a>], used: &BTreeSet<Field>) -> Self {
        let all = groups.iter().map(|group| Places::by_name(group, used)).collect();
        let mut data = Self { all, written: HashSet::new() };
        data.split_argument_lists(groups);
        data.find_arguments(groups);
        data.find_swapped_values(groups);

        // Results come last, because they are recognised by the written values.
        for (places, group) in data.all.iter_mut().zip(groups) {
            if is_read(&places.f) {
                places.argument = None;
                places.result =
                    places.choose_or_record_tie(places.find_results(group, &data.written));
            } else if is_observer(&places.f) || places.f == "txn" {
                places.result = places.named_results(group).first().map(|it| (*it).clone());
            }
        }
        data
    }

    /// Whether a read returned a written value, and so certainly succeeded.
    pub(super) fn has_found(&self, places: &Places, response: &Value) -> bool {
        let result = places.result.as_ref().map_or(&Value::Null, |it| it.of(response));
        is_read(&places.f) && !is_empty(result) && self.written.contains(result)
    }

    /// Splits `args: [key]`, `[key, value]` and `[key, old, new]`, if all groups have such a list.
    fn split_argument_lists(&mut self, groups: &[Group<'a>]) {
        let length = |(places, group): (&Places, &Group<'_>)| {
            if places.key.is_some() {
                return None;
            }
            let list = places.argument.as_ref()?;
            list.of(group.requests[0])
                .as_array()
                .filter(|it| !it.iter().any(Value::is_array))
                .map(Vec::len)
        };
        let Some(lengths) = self.all.iter().zip(groups).map(length).collect::<Option<Vec<_>>>()
        else {
            return;
        };

        // A read has no argument, so its only element shows that the lists begin with the key.
        let begin_with_key = self
            .all
            .iter()
            .zip(&lengths)
            .any(|(places, length)| is_read(&places.f) && *length == 1);
        if !begin_with_key {
            return;
        }

        for (places, length) in self.all.iter_mut().zip(lengths) {
            let Some(list) = places.argument.take() else { continue };
            let mut elements = (0..length).map(|at| list.child(&at.to_string()));
            places.key = elements.next();
            places.argument = elements.next_back();
            places.old = elements.next();
            places.outputs.retain(|field| !field.overlaps(&list));
        }
    }

    /// Finds the arguments that no name reveals, and collects the written values. The argument of
    /// a write is the field with the most values that reads return.
    fn find_arguments(&mut self, groups: &[Group<'a>]) {
        let reads = self.all.iter().zip(groups).filter(|(places, _)| is_read(&places.f));
        let mut returned = HashSet::new();
        for (places, group) in reads {
            for field in &places.outputs {
                returned.extend(field.distinct(&group.responses));
            }
        }

        for (places, group) in self.all.iter_mut().zip(groups) {
            let lacks_argument = places.argument.is_none() && places.needs_argument();
            // A cas has two values, which `find_swapped_values` distinguishes.
            if lacks_argument && !places.is_cas() {
                let best = most_shared(&places.inputs, &group.requests, &returned);
                places.argument = places.choose_or_record_tie(best);
            }
            if !is_read(&places.f) {
                let values = places.argument.iter().flat_map(|it| it.distinct(&group.requests));
                // A cas with the argument `[old, new]` writes the second element.
                self.written.extend(
                    values.map(|it| if places.is_cas() && it.is_array() { &it[1] } else { it }),
                );
            }
        }
    }

    /// Finds the expected and the new value of a cas, in fields that reads lack. The expected value
    /// is in the field with the most written values.
    fn find_swapped_values(&mut self, groups: &[Group<'a>]) {
        let of_writes: Vec<_> = self.all.iter().filter_map(|it| it.argument.clone()).collect();
        let others = self.all.iter().filter(|places| !places.is_cas());
        let common: Vec<_> =
            others.flat_map(|it| it.inputs.clone()).filter(|it| !of_writes.contains(it)).collect();
        for (places, group) in self.all.iter_mut().zip(groups) {
            if !places.is_cas() || places.has_pair(group) {
                continue;
            }

            // The expected value.
            let mut own = places.inputs.clone();
            own.retain(|it| !common.contains(it) && Some(it) != places.argument.as_ref());
            let named = own.iter().find(|it| names_expected_value(it)).cloned();
            let is_named = named.is_some();
            places.old = places.old.take().or(named);
            if places.old.is_none() {
                let mut best = most_shared(&own, &group.requests, &self.written);
                // These are the two values, and `may_be_reversed` asks for their order.
                if places.argument.is_none() && own.len() == 2 {
                    best.truncate(1);
                }
                places.old = places.choose_or_record_tie(best);
            }

            // The new value.
            own.retain(|field| Some(field) != places.old.as_ref());
            if let (None, [new]) = (&places.argument, &own[..]) {
                // If both fields hold written values, either may be the expected one.
                places.may_be_reversed =
                    !is_named && count_shared(new, &group.requests, &self.written) > 0;
                self.written.extend(new.distinct(&group.requests));
                places.argument = Some(new.clone());
            }
        }
    }

    /// Finds what stands for "no value" in a field, such as a `""` that nothing wrote.
    fn placeholder(&self, field: &Field, records: &[&'a Value]) -> Option<&'a Value> {
        // Only writes that store a value show what a read can return. A counter may well be 0.
        let has_stores = self.all.iter().any(|places| Access::of(&places.f) == Access::Store);
        if !has_stores {
            return None;
        }
        let is_blank = |value: &Value| {
            is_empty(value)
                || *value == -1
                || value.as_str().and_then(Hint::of) == Some(Hint::Absent)
        };
        field.distinct(records).into_iter().find(|it| is_blank(it) && !self.written.contains(it))
    }
}

impl Places {
    pub(super) fn is_cas(&self) -> bool {
        self.f == "cas"
    }

    fn needs_argument(&self) -> bool {
        matches!(Access::of(&self.f), Access::Store | Access::Extend | Access::Transaction)
            || self.is_cas()
    }

    /// Whether the argument is a list, such as the `[old, new]` of a cas.
    fn has_pair(&self, group: &Group<'_>) -> bool {
        self.argument.as_ref().is_some_and(|it| it.of(group.requests[0]).is_array())
    }

    /// Finds the fields whose names say what they hold, among those that are not used yet.
    fn by_name(group: &Group<'_>, used: &BTreeSet<Field>) -> Self {
        let of_request =
            Vec::from_iter(fields(&group.requests).into_iter().filter(|it| !it.is_output()));
        let key = with_role(&of_request, Role::Key).cloned();
        let candidates = |mut fields: Vec<Field>, records| {
            fields.retain(|field| {
                let is_taken = used.iter().chain(&key).any(|it| it.overlaps(field));
                !is_taken && may_be_data(field, records)
            });
            fields
        };
        let inputs = candidates(of_request, &group.requests);
        let outputs = candidates(fields(&group.responses), &group.responses);

        // The innermost one, because `input` may only wrap `input.value`.
        let outer = inputs.iter().find(|field| field.role() == Some(Role::Input));
        let is_inner = |it: &&Field| {
            it.role() == Some(Role::Input) && outer.is_some_and(|outer| outer.overlaps(it))
        };
        let argument = inputs.iter().rfind(is_inner).cloned();

        let is_set = |it: &Field| !it.distinct(&group.requests).into_iter().all(is_empty);
        // A numbered operation is guessed from its argument, and `add_data` asks the user.
        let f = if group.op.starts_with(char::is_alphabetic) {
            usual_name(&group.op)
        } else if argument.as_ref().is_some_and(is_set) {
            "write".into()
        } else {
            "read".into()
        };
        Self { f, key, argument, inputs, outputs, ..Self::default() }
    }

    /// Returns the only candidate. Several are kept for the question to the user.
    fn choose_or_record_tie(&mut self, mut candidates: Vec<Field>) -> Option<Field> {
        if candidates.len() > 1 {
            self.tied = candidates;
            return None;
        }
        candidates.pop()
    }

    /// Lists the fields that fit the result best.
    fn find_results(&self, group: &Group<'_>, written: &HashSet<&Value>) -> Vec<Field> {
        let named = self.named_results(group);
        let has_written = |field: &&&Field| count_shared(field, &group.responses, written) > 0;
        // The elements of a set or a list are written values too, but its reads return all.
        let whole = Vec::from_iter(self.outputs.iter().filter(|it| !it.is_element()).cloned());
        let is_filled = |field: &&&Field| {
            field.distinct(&group.responses).iter().any(|it| !is_empty(it) && !it.is_object())
        };
        let by_name = named.iter().find(has_written).or_else(|| named.iter().find(is_filled));
        if let Some(field) = by_name {
            return vec![(*field).clone()];
        }

        let by_values = most_shared(&whole, &group.responses, written);
        if by_values.is_empty() { named.into_iter().take(1).cloned().collect() } else { by_values }
    }

    /// Lists the fields that the reader may take for the result, in its order of preference.
    fn named_results(&self, group: &Group<'_>) -> Vec<&Field> {
        let is_named_output = |field: &Field| field.is_output() && field.role().is_some();
        // One field, such as `value`, may hold the argument of a write and the result of a read.
        let is_input = |field: &Field| field.role() == Some(Role::Input);
        let named = self.outputs.iter().rev().filter(|it| is_named_output(it) || is_input(it));
        let mut named: Vec<_> =
            named.filter(|it| !it.distinct(&group.responses).is_empty()).collect();
        named.sort_by_key(|field| !field.is_output());
        named
    }
}

impl Draft {
    /// Adds the rules for the data of each operation, and asks about what it cannot find.
    pub(super) fn add_data<'a>(&mut self, groups: &[Group<'a>], data: &Data<'a>) {
        for (places, group) in data.all.iter().zip(groups) {
            let op = &group.op;
            // Models know these aliases, and `del` means something else to a set.
            if ![places.f.as_str(), "set", "del"].contains(&op.to_lowercase().as_str()) {
                self.add_to(group, "op", format!("\"{}\"", places.f));
            }
            if !op.starts_with(char::is_alphabetic) {
                self.ask(format!("Is operation {op} a {}? If not, correct its rules", places.f));
            }
            if places.may_be_reversed {
                self.ask(format!("Is the `argument` of {op} in the order `[expected, new]`?"));
            }

            if let Some(key) = &places.key {
                let key = self.read_in(op, key);
                self.add_to(group, "key", key);
            }
            let tie = describe_tie(&places.tied);
            match self.argument(places, group, data) {
                Some(argument) => self.add_to(group, "argument", argument),
                None if places.is_cas() => self.ask(format!(
                    "What does {op} expect and write? Give it an `argument` such as `[old, new]`{tie}"
                )),
                None if places.needs_argument() => {
                    self.ask(format!("What does {op} write? Give it an `argument`{tie}"))
                }
                None => {}
            }
            match self.result(places, group, data) {
                Some(result) => self.add_to(group, "result", result),
                None if is_read(&places.f) => {
                    self.ask(format!("What does {op} return? Give it a `result`{tie}"))
                }
                None => {}
            }
        }
    }

    /// Returns the expression for the argument of an operation.
    fn argument<'a>(
        &mut self,
        places: &Places,
        group: &Group<'a>,
        data: &Data<'a>,
    ) -> Option<String> {
        let field = places.argument.as_ref()?;
        if places.is_cas() && !places.has_pair(group) {
            let old = self.optional_value(&group.op, places.old.as_ref()?, &group.requests, data);
            return Some(format!("[{old}, {}]", self.read_in(&group.op, field)));
        }
        // Go writes every field of a struct, so a delete may have a `value` that is always empty.
        let is_unset = field.distinct(&group.requests).into_iter().all(is_empty);
        if is_unset && !places.needs_argument() {
            return None;
        }
        Some(self.read_in(&group.op, field))
    }

    /// Returns the expression for the result of an operation.
    fn result<'a>(
        &mut self,
        places: &Places,
        group: &Group<'a>,
        data: &Data<'a>,
    ) -> Option<String> {
        if !is_read(&places.f) {
            if let Some(result) = &places.result {
                return Some(self.read_in(&group.op, result));
            }
            if is_known(&places.f) {
                return None;
            }
            // An operation of a custom object or a lease gets its response as it is.
            let field = places.named_results(group).first().copied()?;
            let mut pairs = group.requests.iter().zip(&group.responses);
            // A field that only repeats the request is no response.
            let is_new = field.is_output()
                || pairs.any(|(request, response)| field.of(request) != field.of(response));
            return if is_new { Some(self.read_in(&group.op, field)) } else { None };
        }

        let result = places.result.as_ref()?;
        // A flag such as `found` says whether the result has a value.
        let is_flag = |field: &Field| {
            status::is_presence(field.name())
                && field.distinct(&group.responses).iter().all(|it| it.is_boolean())
        };
        Some(match fields(&group.responses).into_iter().find(is_flag) {
            Some(found) => format!(
                "{} if {} else none",
                self.read_in(&group.op, result),
                self.read_in(&group.op, &found)
            ),
            None => self.optional_value(&group.op, result, &group.responses, data),
        })
    }

    /// Returns an expression that reads a field, with `none` for its placeholder.
    fn optional_value<'a>(
        &mut self,
        op: &str,
        field: &Field,
        records: &[&'a Value],
        data: &Data<'a>,
    ) -> String {
        let value = self.read_in(op, field);
        match data.placeholder(field, records) {
            Some(placeholder) => format!("none if {value} == {placeholder} else {value}"),
            None => value,
        }
    }
}

/// Whether the name of a field says that a cas expects its value, as `old_value` does.
fn names_expected_value(field: &Field) -> bool {
    field_name(field.name()).split('_').any(|word| is_expected(word) || word == "old")
}

/// Whether a field is neither a flag nor a status, and is set unless its name says what it is.
fn may_be_data(field: &Field, records: &[&Value]) -> bool {
    let is_status =
        |value: &Value| value.is_boolean() || value.as_str().and_then(status::of_word).is_some();
    let mut values = field.distinct(records).into_iter();
    match field.role() {
        Some(Role::Input) => true,
        Some(Role::Output | Role::End) => !values.all(is_status),
        None if field_name(field.name()).rsplit('_').next() == Some("id") => false,
        None => values.any(|value| !is_empty(value) && !is_status(value)),
        Some(_) => false,
    }
}

/// Lists the fields that have the most of `values`. A field that only repeats another is left out.
fn most_shared(fields: &[Field], records: &[&Value], values: &HashSet<&Value>) -> Vec<Field> {
    let counts = Vec::from_iter(fields.iter().map(|field| count_shared(field, records, values)));
    let most = counts.iter().copied().max().unwrap_or(0);
    let mut best: Vec<Field> = Vec::new();
    for (field, count) in fields.iter().zip(counts) {
        let is_same = |other: &Field| records.iter().all(|it| other.of(it) == field.of(it));
        let has_most = count > 0 && count == most;
        if has_most && !best.iter().any(is_same) {
            best.push(field.clone());
        }
    }
    best
}

/// Counts the values of a field that are among `values`.
fn count_shared(field: &Field, records: &[&Value], values: &HashSet<&Value>) -> usize {
    field.distinct(records).iter().filter(|it| !is_empty(it) && values.contains(**it)).count()
}
