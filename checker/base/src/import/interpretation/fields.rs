//! The names of the fields of an operation that stands on one line.

use super::moment::{self, Unit};
use crate::history::field_name;
use crate::history::read::options::field_map::FieldMap;

/// The role of a field in an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Begin,
    End,
    Duration,
    Function,
    Client,
    Key,
    Input,
    Output,
    Outcome,
    /// Whether the outcome of the operation is unknown.
    Unknown,
    Error,
    Node,
}

impl Role {
    /// Returns the role of a field that stands alone.
    pub(crate) fn of(name: &str) -> Option<Self> {
        let (name, _) = moment::without_unit(name);
        NAMES.iter().find(|(_, names)| names.contains(&name.as_str())).map(|(role, _)| *role)
    }
}

/// The names of each role, the most specific first. A field has one role: the first that wants it.
/// Names are compared without case, blanks, units, and words such as `time` or `id`.
const NAMES: [(Role, &[&str]); 12] = [
    (Role::Begin, &["begin", "start", "started", "call", "called", "invoke", "invoked"]),
    (
        Role::End,
        &[
            "end",
            "ended",
            "finish",
            "finished",
            "stop",
            "complete",
            "completed",
            "return",
            "returned",
            "respond",
            "responded",
            "ret",
        ],
    ),
    (Role::Duration, &["duration", "latency", "elapsed", "took", "rtt"]),
    (
        Role::Function,
        &[
            "f",
            "op",
            "function",
            "func",
            "operation",
            "method",
            "command",
            "cmd",
            "action",
            "kind",
            "type",
            "optype",
            "operationtype",
        ],
    ),
    (
        Role::Client,
        &["client", "process", "thread", "worker", "session", "goroutine", "connection", "user"],
    ),
    (Role::Key, &["key", "k", "object", "register", "item"]),
    (
        Role::Input,
        &[
            "input",
            "in",
            "arg",
            "args",
            "argument",
            "arguments",
            "value",
            "val",
            "v",
            "request",
            "written",
        ],
    ),
    (
        Role::Output,
        &[
            "output", "out", "result", "response", "answer", "reply", "got", "read", "return",
            "returned", "ret",
        ],
    ),
    (Role::Outcome, &["outcome", "status", "ok", "success", "succeeded", "type"]),
    (Role::Unknown, &["unknown"]),
    (Role::Error, &["error", "err", "errormessage", "exception", "reason"]),
    (Role::Node, &["node", "server", "host", "replica", "endpoint"]),
];

/// The roles of the fields of a record. Each list has one entry per field, in the same order.
#[derive(Debug, Default)]
pub(crate) struct Fields {
    /// The names as they are written in the file.
    names: Vec<String>,
    roles: Vec<Option<Role>>,
    /// The unit of time in each name, as in `start_ms`.
    units: Vec<Option<Unit>>,
    /// The meaning that the user declared for each.
    meanings: Vec<Option<String>>,
}

impl Fields {
    /// Gives the fields their roles: first those that the user declared, then the others by name.
    pub(crate) fn of<'a>(names: impl Iterator<Item = &'a str>, map: &FieldMap) -> Self {
        let written: Vec<_> = names.map(str::to_string).collect();
        let meanings: Vec<_> =
            written.iter().map(|name| map.meaning(name).map(str::to_string)).collect();
        let (names, mut units): (Vec<_>, Vec<_>) =
            written.iter().map(|name| moment::without_unit(name)).unzip();

        let mut roles = vec![None; names.len()];
        for (place, meaning) in meanings.iter().enumerate() {
            if let Some(meaning) = meaning {
                roles[place] = Role::of(meaning);
                let (_, declared_unit) = moment::without_unit(meaning);
                units[place] = declared_unit.or(units[place]);
            }
        }

        // A role that the user declared goes to no other field, even if this record lacks it.
        let is_mapped = |role| map.entries().any(|(meaning, _)| Role::of(meaning) == Some(role));
        for (role, known) in NAMES.into_iter().filter(|(role, _)| !is_mapped(*role)) {
            let is_free = |place: &usize| roles[*place].is_none() && meanings[*place].is_none();
            // `op_id` numbers the operation if another field names it.
            let is_id = |place: &usize| field_name(&written[*place]).ends_with("_id");
            let places = known.iter().flat_map(|name| {
                (0..names.len()).filter(|place| is_free(place) && names[*place] == *name)
            });
            let is_last_resort = |place: &usize| role == Role::Function && is_id(place);
            if let Some(place) = places.min_by_key(is_last_resort) {
                roles[place] = Some(role);
            }
        }
        Self { names: written, roles, units, meanings }
    }

    /// Lists the names as they are written.
    pub(crate) fn names(&self) -> &[String] {
        &self.names
    }

    /// Returns the meaning that the user declared for a field, or else its name. A row of a table
    /// may have more cells than its head.
    pub(crate) fn meaning(&self, place: usize) -> &str {
        let meaning = self.meanings.get(place).and_then(Option::as_ref);
        meaning.or_else(|| self.names.get(place)).map_or("(cells without a name)", String::as_str)
    }

    /// Lists the meanings of the fields without a role.
    pub(crate) fn others(&self) -> impl Iterator<Item = &str> {
        let places = (0..self.names.len()).filter(|place| self.roles[*place].is_none());
        places.map(|place| self.meaning(place))
    }

    /// Whether the user declared which field has this role.
    pub(crate) fn is_declared(&self, role: Role) -> bool {
        self.place(role).is_some_and(|place| self.meanings[place].is_some())
    }

    /// Whether the fields describe a whole operation, with its begin and its end.
    pub(crate) fn are_an_operation(&self) -> bool {
        let has_end = self.has(Role::End) || self.has(Role::Duration);
        self.has(Role::Begin) && has_end
    }

    pub(crate) fn has(&self, role: Role) -> bool {
        self.place(role).is_some()
    }

    /// Returns the place of the field with this role.
    pub(crate) fn place(&self, role: Role) -> Option<usize> {
        self.roles.iter().position(|found| *found == Some(role))
    }

    /// Returns the name of the field with this role as it is written.
    pub(crate) fn name(&self, role: Role) -> &str {
        self.place(role).map_or("", |place| &self.names[place])
    }

    /// Returns the role of the field at a place.
    pub(crate) fn role(&self, place: usize) -> Option<Role> {
        self.roles.get(place).copied().flatten()
    }

    /// Returns the unit in the name of the field with this role.
    pub(crate) fn unit(&self, role: Role) -> Option<Unit> {
        self.place(role).and_then(|place| self.units[place])
    }
}
