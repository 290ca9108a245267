//! Drafts the conditions that say how an operation ended.

use std::collections::{BTreeMap, HashSet};

use serde_json::Value;

use super::data::{Data, Places};
use super::document::Draft;
use super::layout::Group;
use super::sample::{Field, fields, with_role};
use crate::history::EventType;
use crate::history::read::syntax::edn::words;
use crate::import::interpretation::column::is_read;
use crate::import::interpretation::fields::Role;
use crate::import::interpretation::status::{self, Hint};

/// How many values of a status a draft classifies. The check of the map names any others.
const STATUSES_MAX: usize = 32;

/// The field with the outcomes.
struct Status<'a> {
    field: Field,
    /// Its distinct values, at most [`STATUSES_MAX`].
    values: Vec<&'a Value>,
    /// Its values on reads that returned a written value.
    of_successes: HashSet<&'a Value>,
}

/// Why a field seems to hold the outcomes, from the strongest reason to the weakest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    /// Both its name and a value say so: `status: "ok"`.
    NameAndValue,
    /// Only its name says so: `status: "stored"`.
    Name,
    /// Only a value says so: `note: "ok"`.
    Value,
    /// It is the output, and a flag: `result: true`.
    OutputFlag,
    /// It is a flag whose name confirms an operation: `applied: true`.
    ConfirmingFlag,
}

/// The alternatives of each condition, by its key.
type Conditions = BTreeMap<&'static str, Vec<String>>;

impl Draft {
    /// Adds the rule for `error`, and the conditions of the outcomes of each operation.
    pub(super) fn add_outcomes<'a>(&mut self, groups: &[Group<'a>], data: &Data<'a>) {
        let responses = Vec::from_iter(groups.iter().flat_map(|it| it.responses.clone()));
        let status = Status::find(groups, data, &responses);
        self.used.extend(status.iter().map(|it| it.field.clone()));
        let unused = self.unused(&responses);
        let error = with_role(&unused, Role::Error);
        if let Some(error) = error {
            let expression = format!("{} | default(none)", self.read(error));
            self.rules.push(("error", expression));
        }

        // A flag such as `timed_out` leaves the outcome of any operation unknown.
        let is_timeout = |it: &&Field| is_flag(it, &responses) && status::is_indefinite(it.name());
        let timeouts = unused.iter().filter(is_timeout);
        let timeouts =
            Vec::from_iter(timeouts.map(|it| format!("{} | default(false)", self.read(it))));
        let unknown = status.as_ref().map(|it| it.unknown_values(groups, data)).unwrap_or_default();

        for (places, group) in data.all.iter().zip(groups) {
            let mut conditions =
                status.as_ref().map(|it| it.conditions(places, group, data)).unwrap_or_default();
            if let Some(status) = &status
                && !(conditions.is_empty() && unknown.is_empty())
            {
                self.read_in(&group.op, &status.field);
            }
            conditions.entry("info").or_default().extend(timeouts.iter().cloned());
            if let Some(flag) = self.success_flag(places, group, groups) {
                require_swap(&mut conditions, &flag, error);
            }
            if places.is_cas() && !conditions.contains_key("mismatch") {
                conditions.insert("mismatch", Vec::from_iter(mismatch_in_error(group, error)));
            }
            for (key, alternatives) in conditions {
                if !alternatives.is_empty() {
                    self.add_to(group, key, alternatives.join(" or "));
                }
            }
        }

        if let Some(Status { field, .. }) = status
            && !unknown.is_empty()
        {
            self.ask(format!(
                "What does `{field} in {}` mean? Add each value to `fail` (no effect), `info` (may \
                 take effect), `mismatch` (a cas found another value) or `ok`",
                Value::from(unknown)
            ));
        }
    }

    /// Finds the flag that says whether a cas swapped: the reader's, or one that only a cas sets.
    fn success_flag(
        &mut self,
        places: &Places,
        group: &Group<'_>,
        all: &[Group<'_>],
    ) -> Option<String> {
        if !places.is_cas() {
            return None;
        }
        let others = all.iter().filter(|it| it.op != group.op).flat_map(|it| &it.responses);
        let is_own = |field: &Field| others.clone().all(|record| field.of(record) != true);
        let mut flags = fields(&group.responses);
        flags.retain(|it| is_flag(it, &group.responses) && !status::is_indefinite(it.name()));

        let is_named =
            |it: &&Field| it.is_output() && matches!(it.role(), Some(Role::Output | Role::Outcome));
        let named = flags.iter().find(is_named);
        let flag = named
            .or_else(|| flags.iter().find(|it| is_own(it) && status::is_confirmation(it.name())))?;
        Some(self.read_in(&group.op, flag))
    }
}

impl<'a> Status<'a> {
    /// Finds the field with the strongest [`Evidence`] of holding the outcomes.
    fn find(groups: &[Group<'a>], data: &Data<'a>, responses: &[&'a Value]) -> Option<Self> {
        let mut all: Vec<(&Places, &'a Value)> = Vec::new();
        for (places, group) in data.all.iter().zip(groups) {
            all.extend(group.responses.iter().map(|response| (places, *response)));
        }

        // A flag that only reads or a cas set is their result.
        let writes: Vec<&'a Value> = all
            .iter()
            .filter(|(places, _)| !is_read(&places.f) && !places.is_cas())
            .map(|(_, response)| *response)
            .collect();
        let sample = if writes.is_empty() { responses } else { &writes };
        let rank = |field: &Field| {
            // A client may write any value, even "ok".
            let is_argument = data.all.iter().any(|it| it.argument.as_ref() == Some(field));
            if is_argument {
                return None;
            }
            Evidence::of(field, &field.distinct(sample))
        };
        let ranked = fields(responses).into_iter().filter_map(|it| Some((rank(&it)?, it)));
        let (_, field) = ranked.min_by_key(|(evidence, _)| *evidence)?;

        let mut with_status = Vec::new();
        let mut of_successes = HashSet::new();
        for (places, response) in all {
            // The same field may hold the status of a write and the result of a read.
            let holds_result = places.result.as_ref().is_some_and(|it| it.overlaps(&field));
            if holds_result {
                continue;
            }
            with_status.push(response);
            if data.has_found(places, response) {
                of_successes.insert(field.of(response));
            }
        }
        let mut values = field.distinct(&with_status);
        values.truncate(STATUSES_MAX);
        Some(Self { field, values, of_successes })
    }

    /// Returns the key of the condition to which a value belongs, if that is known.
    fn meaning(&self, value: &Value, places: &Places) -> Option<&'static str> {
        let word = words(value.clone());
        // If 0 is the success, 1 is not.
        let is_exit_code = self.of_successes.contains(&Value::from(0));
        let outcome = if is_exit_code { None } else { status::outcome(value) };
        // For these, "not found" is a response about the object, and no failure.
        let may_find_nothing = is_read(&places.f) || places.f == "delete";
        match (outcome, Hint::of(&word)) {
            (Some(EventType::Ok), _) => Some("ok"),
            (Some(EventType::Fail), _) => Some("fail"),
            (_, Some(Hint::Absent)) if may_find_nothing => Some("ok"),
            (_, Some(Hint::Mismatch)) if places.is_cas() => Some("mismatch"),
            // For any other operation, only the user knows what these mean.
            (_, Some(Hint::Absent | Hint::Mismatch)) => None,
            _ if status::is_indefinite(&word) => Some("info"),
            (None, _) if self.of_successes.contains(value) => Some("ok"),
            _ => None,
        }
    }

    /// Returns the conditions that the status gives one kind of operation.
    fn conditions(&self, places: &Places, group: &Group<'_>, data: &Data<'_>) -> Conditions {
        let field = &self.field;
        let holds_result = places.result.as_ref().is_some_and(|it| it.overlaps(field));
        // The output of other operations says nothing about one that never has any.
        if field.is_output() && group.responses.iter().all(|it| field.of(it).is_null()) {
            return Conditions::new();
        }
        if self.values.iter().all(|value| value.is_boolean()) {
            // In an output, the flag of a read says whether it found a value.
            let is_result = holds_result || (field.is_output() && places.is_cas());
            // A read that found a value without the flag shows that reads do not set it.
            let is_unset = is_read(&places.f) && self.of_successes.iter().any(|it| **it != true);
            if is_result || is_unset {
                return Conditions::new();
            }
            return Conditions::from([("ok", vec![format!("{field} == true")])]);
        }

        let mut values = BTreeMap::<_, Vec<Value>>::new();
        for value in &self.values {
            // A written value is data, even if it reads like a status.
            let is_data = holds_result && data.written.contains(*value);
            if is_data {
                continue;
            }
            match self.meaning(value, places) {
                // Any result is a success, so `ok` cannot list them.
                Some("ok") if holds_result => {}
                Some(key) => values.entry(key).or_default().push((*value).clone()),
                None => {}
            }
        }

        let mut conditions = Conditions::new();
        for (key, listed) in values {
            conditions.insert(key, vec![format!("{field} in {}", Value::from(listed))]);
        }
        conditions
    }

    /// Lists the values that some operation has, and whose meaning for it is not known.
    fn unknown_values(&self, groups: &[Group<'_>], data: &Data<'_>) -> Vec<Value> {
        let mut unknown = Vec::new();
        for &value in &self.values {
            if is_plain_failure(value) {
                continue;
            }
            let occurs_in =
                |group: &Group<'_>| group.responses.iter().any(|it| self.field.of(it) == value);
            let mut operations = data.all.iter().zip(groups);
            if operations
                .any(|(places, group)| self.meaning(value, places).is_none() && occurs_in(group))
            {
                unknown.push(value.clone());
            }
        }
        unknown
    }
}

impl Evidence {
    fn of(field: &Field, values: &[&Value]) -> Option<Self> {
        let has_success_word =
            values.iter().any(|it| it.as_str().and_then(status::of_word) == Some(EventType::Ok));
        // A flag that is always `false` was never set, and a map only wraps other fields.
        let is_set = values.iter().any(|it| **it != false && !it.is_object());
        let is_ever_true = values.contains(&&Value::Bool(true));
        match field.role() {
            Some(Role::Outcome) if has_success_word => Some(Self::NameAndValue),
            Some(Role::Outcome) if is_set => Some(Self::Name),
            _ if has_success_word => Some(Self::Value),
            Some(Role::Output) if is_ever_true => Some(Self::OutputFlag),
            None if is_ever_true && status::is_confirmation(field.name()) => {
                Some(Self::ConfirmingFlag)
            }
            _ => None,
        }
    }
}

/// Finds the errors that name a failed comparison.
fn mismatch_in_error(group: &Group<'_>, error: Option<&Field>) -> Option<String> {
    let error = error?;
    let mut errors = error.distinct(&group.responses);
    errors.retain(|it| it.as_str().and_then(Hint::of) == Some(Hint::Mismatch));
    if errors.is_empty() {
        return None;
    }
    Some(format!("{error} | default(none) in {}", Value::from_iter(errors.into_iter().cloned())))
}

/// Makes the outcome of a cas depend on the flag that says whether it swapped.
fn require_swap(conditions: &mut Conditions, flag: &str, error: Option<&Field>) {
    // A request that failed has not compared anything.
    let if_served = match (conditions.get("ok"), error) {
        (Some(ok), _) => ok.concat() + " and ",
        (None, Some(error)) => format!("not {error} | default(none) and "),
        (None, None) => String::new(),
    };
    conditions.entry("mismatch").or_default().push(format!("{if_served}not {flag}"));
    conditions.entry("ok").and_modify(|ok| ok[0] += &format!(" and {flag} == true"));
}

/// Whether the reader takes a status for *info*, as it does `false` and `error`.
fn is_plain_failure(value: &Value) -> bool {
    status::of_word(&words(value.clone())) == Some(EventType::Info)
}

/// Whether a field has only boolean values in these records.
fn is_flag(field: &Field, records: &[&Value]) -> bool {
    field.distinct(records).iter().all(|value| value.is_boolean())
}
