//! Drafts the conditions that say how an operation ended.

use std::collections::{BTreeMap, HashSet};

use serde_json::Value;

use super::data::{Data, Places};
use super::document::Draft;
use super::layout::Group;
use super::sample::{Field, fields, is_empty, with_role};
use crate::history::EventType;
use crate::history::read::interpretation::column::is_read;
use crate::history::read::interpretation::fields::Role;
use crate::history::read::interpretation::status::{self, Hint};
use crate::history::read::syntax::edn::words;

/// How many values of a status a draft sorts. The check of the map names any others.
const STATUSES_MAX: usize = 32;

/// The field with the outcomes.
struct Status<'a> {
    field: Field,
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
        let is_timeout = |it: &&Field| is_flag(it, &responses) && status::is_indefinite(it.name());
        let timeouts = unused.iter().filter(is_timeout);
        let timeouts =
            Vec::from_iter(timeouts.map(|it| format!("{} | default(false)", self.read(it))));
        let unknown = status.as_ref().map(|it| it.unknown_values(groups, data)).unwrap_or_default();
        for (places, group) in data.all.iter().zip(groups) {
            let mut conditions =
                status.as_ref().map(|it| it.conditions(places, data)).unwrap_or_default();
            conditions.entry("info").or_default().extend(timeouts.iter().cloned());
            if let Some(flag) = self.success_flag(places, group, groups) {
                // A request that failed has not compared anything.
                let was_served = conditions.get("ok").map(|ok| ok.concat());
                let was_served =
                    was_served.or_else(|| error.map(|it| format!("not {it} | default(none)")));
                let prefix = was_served.map(|it| it + " and ").unwrap_or_default();
                conditions.entry("mismatch").or_default().push(format!("{prefix}not {flag}"));
                conditions.entry("ok").and_modify(|ok| ok[0] += &format!(" and {flag} == true"));
            }
            if places.is_cas() && !conditions.contains_key("mismatch") {
                conditions.insert("mismatch", Vec::from_iter(self.other_mismatch(group, error)));
            }
            for (key, alternatives) in conditions.into_iter().filter(|it| !it.1.is_empty()) {
                self.add_to(group, key, alternatives.join(" or "));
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

    /// Finds the errors that name a failed comparison. Otherwise asks about a response that may.
    fn other_mismatch(&mut self, group: &Group<'_>, error: Option<&Field>) -> Option<String> {
        if let Some(error) = error {
            let errors = error.distinct(&group.responses).into_iter().cloned();
            let errors = Vec::from_iter(
                errors.filter(|it| it.as_str().and_then(Hint::of) == Some(Hint::Mismatch)),
            );
            if !errors.is_empty() {
                return Some(format!("{error} | default(none) in {}", Value::from(errors)));
            }
        }
        let is_set = |field: &Field| {
            field.distinct(&group.responses).iter().any(|it| !is_empty(it) && !it.is_object())
        };
        let field =
            self.unused(&group.responses).into_iter().find(|it| it.is_output() && is_set(it))?;
        self.ask(format!(
            "Does `{field}` show that a {} found another value? Then add `mismatch`",
            group.op
        ));
        None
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
        Some(self.read(flag))
    }
}

impl<'a> Status<'a> {
    /// Prefers a name such as `status` to a value such as `OK`, and both to a boolean output.
    fn find(groups: &[Group<'a>], data: &Data<'a>, responses: &[&'a Value]) -> Option<Self> {
        let all = || {
            data.all
                .iter()
                .zip(groups)
                .flat_map(|(places, it)| it.responses.iter().map(move |it| (places, *it)))
        };
        // A flag that only reads or a cas set is their result.
        let is_write = |places: &Places| !is_read(&places.f) && !places.is_cas();
        let writes = Vec::from_iter(all().filter(|it| is_write(it.0)).map(|it| it.1));
        let rank = |field: &Field| {
            // A client may write any value, even "ok".
            let is_argument = data.all.iter().any(|it| it.argument.as_ref() == Some(field));
            if is_argument {
                return None;
            }
            Evidence::of(
                field,
                &field.distinct(if writes.is_empty() { responses } else { &writes }),
            )
        };
        let field = fields(responses)
            .into_iter()
            .filter_map(|it| Some((rank(&it)?, it)))
            .min_by_key(|it| it.0)?
            .1;
        // The same field may hold the status of a write and the result of a read.
        let has_status =
            |it: &(&Places, _)| !it.0.result.as_ref().is_some_and(|it| it.overlaps(&field));
        let successes = all().filter(has_status).filter(|it| data.has_found(it.0, it.1));
        let of_successes = successes.map(|it| field.of(it.1)).collect();
        let mut values = field.distinct(&Vec::from_iter(all().filter(has_status).map(|it| it.1)));
        values.truncate(STATUSES_MAX);
        Some(Self { field, values, of_successes })
    }

    /// Returns the key of the condition to which a value belongs, if that is known.
    fn meaning(&self, value: &Value, places: &Places) -> Option<&'static str> {
        let word = words(value.clone());
        // If 0 is the success, 1 is not.
        let is_exit_code = self.of_successes.contains(&Value::from(0));
        // For these, "not found" is a response about the object, and no failure.
        let may_find_nothing = is_read(&places.f) || places.f == "delete";
        match (status::outcome(value).filter(|_| !is_exit_code), Hint::of(&word)) {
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

    fn conditions(&self, places: &Places, data: &Data<'_>) -> Conditions {
        let field = &self.field;
        let holds_result = places.result.as_ref().is_some_and(|it| it.overlaps(field));
        if self.values.iter().all(|value| value.is_boolean()) {
            // In an output, the flag of a read says whether it found a value.
            let is_result = holds_result || (field.is_output() && places.is_cas());
            // A read that found a value without the flag shows that reads do not set it.
            let is_unset = is_read(&places.f) && self.of_successes.iter().any(|it| **it != true);
            let ok = ("ok", vec![format!("{field} == true")]);
            return Conditions::from_iter((!is_result && !is_unset).then_some(ok));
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
        values
            .into_iter()
            .map(|(key, it)| (key, vec![format!("{field} in {}", Value::from(it))]))
            .collect()
    }

    /// Lists the values that some operation has, and whose meaning for it is not known.
    fn unknown_values(&self, groups: &[Group<'_>], data: &Data<'_>) -> Vec<Value> {
        let is_unknown = |value: &&&Value| {
            let mut all =
                data.all.iter().zip(groups).filter(|it| self.meaning(value, it.0).is_none());
            all.any(|(_, group)| group.responses.iter().any(|it| self.field.of(it) == **value))
        };
        self.values
            .iter()
            .filter(|it| !is_plain_failure(it))
            .filter(is_unknown)
            .map(|it| (*it).clone())
            .collect()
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

/// Whether the reader takes a status for *info*, as it does `false` and `error`.
fn is_plain_failure(value: &Value) -> bool {
    status::of_word(&words(value.clone())) == Some(EventType::Info)
}

fn is_flag(field: &Field, records: &[&Value]) -> bool {
    field.distinct(records).iter().all(|value| value.is_boolean())
}
