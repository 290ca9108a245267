//! Splits a value such as `{"owner": "a", "ttl_ms": 500}` into its parts, by the names of its keys.

use checker_base::history::{Shape, ValueId, Values, field_name};
use rustc_hash::FxHashMap;

use super::super::growing::is_counted;
use super::lines::first;
use super::ttl::Unit;

/// The meaning of a field, or of a key of a map.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Owner,
    Token,
    Lock,
    /// `key`, which is ambiguous: the lock, the owner, or a handle that each holder gets.
    Key,
    /// `name`, which is as ambiguous. `key` takes precedence.
    Name,
    Ttl(Option<Unit>),
    /// Whether the request succeeded. Only in a response.
    Success,
}

/// The names that have a role both as extra fields of an event and as keys of a map.
pub(super) const FIELDS: [(&str, Role); 15] = [
    ("owner", Role::Owner),
    ("holder", Role::Owner),
    ("token", Role::Token),
    ("fencing_token", Role::Token),
    ("fence", Role::Token),
    ("lock", Role::Lock),
    ("resource", Role::Lock),
    ("ttl_ns", Role::Ttl(Some(Unit::Nanoseconds))),
    ("ttl_us", Role::Ttl(Some(Unit::Microseconds))),
    ("ttl_ms", Role::Ttl(Some(Unit::Milliseconds))),
    ("ttl_millis", Role::Ttl(Some(Unit::Milliseconds))),
    ("ttl_s", Role::Ttl(Some(Unit::Seconds))),
    ("ttl_sec", Role::Ttl(Some(Unit::Seconds))),
    ("ttl_seconds", Role::Ttl(Some(Unit::Seconds))),
    ("ttl", Role::Ttl(None)),
];

/// The parts of an argument, of a response, or of the extra fields. Missing ones are nil.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Parts {
    pub(super) owner: ValueId,
    pub(super) token: ValueId,
    pub(super) lock: ValueId,
    pub(super) ttl: Option<(ValueId, Option<Unit>)>,
    /// Whether `lock` depends on a guess.
    pub(super) is_lock_guessed: bool,
    /// Whether a flag such as `acquired` is false.
    pub(super) is_refusal: bool,
    /// The value without a role.
    pub(super) unlabelled: ValueId,
    /// How many keys have no role.
    pub(super) unknown_keys: usize,
}

impl Parts {
    /// Adds a value. The first of each role wins.
    pub(super) fn add(&mut self, role: Option<Role>, value: ValueId) {
        if value == ValueId::NIL {
            return;
        }
        match role {
            Some(Role::Owner) => self.owner = first([self.owner, value]),
            Some(Role::Token) => self.token = first([self.token, value]),
            Some(Role::Lock | Role::Key | Role::Name) => self.lock = first([self.lock, value]),
            Some(Role::Ttl(unit)) => self.ttl = self.ttl.or(Some((value, unit))),
            Some(Role::Success) => self.is_refusal |= value == ValueId::FALSE,
            None => {
                self.unlabelled = value;
                self.unknown_keys += 1;
            }
        }
    }
}

/// Finds the roles of keys, and caches them.
pub(super) struct Labels<'a> {
    values: &'a Values,
    roles: FxHashMap<ValueId, Option<Role>>,
}

impl<'a> Labels<'a> {
    pub(super) fn new(values: &'a Values) -> Self {
        Self { values, roles: FxHashMap::default() }
    }

    /// Splits a map. Any other value is unlabelled as a whole.
    pub(super) fn split(&mut self, value: ValueId) -> Parts {
        self.split_with(value, |_| true)
    }

    /// Like [`Self::split`], but a `key` or `name` is unlabelled unless `is_lock` accepts it.
    pub(super) fn split_with(
        &mut self,
        value: ValueId,
        is_lock: impl Fn(ValueId) -> bool,
    ) -> Parts {
        let whole = Parts { unlabelled: value, ..Parts::default() };
        let Shape::Map(entries) = self.values.shape(value) else { return whole };
        let mut parts = Parts::default();
        for entry in entries {
            let part = entry[1];
            match self.role(entry[0]) {
                Some(Role::Key | Role::Name) if !is_lock(part) => parts.add(None, part),
                role => parts.add(role, part),
            }
        }
        match parts.unknown_keys {
            // A map of unknown keys is one name, such as the host and the pid of an owner.
            2.. if parts.unknown_keys == entries.len() / 2 => whole,
            // A single unknown key may be the missing owner.
            1 if parts.owner == ValueId::NIL => parts,
            _ => Parts { unlabelled: ValueId::NIL, ..parts },
        }
    }

    /// Returns the value that has a role in a map, or nil.
    pub(super) fn find(&mut self, map: ValueId, role: Role) -> ValueId {
        let Shape::Map(entries) = self.values.shape(map) else { return ValueId::NIL };
        let entry = entries.iter().find(|entry| self.role(entry[0]) == Some(role));
        entry.map_or(ValueId::NIL, |entry| entry[1])
    }

    /// Finds a number at any depth of a response, as in etcd's `header`, or returns nil. Prefers
    /// one that is labelled as a token.
    pub(super) fn nested_number(&mut self, argument: ValueId, response: ValueId) -> ValueId {
        if response.is_scalar() || self.values.same(argument, response) {
            return ValueId::NIL;
        }
        let token = self.number_in(response, false);
        token.or_else(|| self.number_in(response, true)).unwrap_or_default()
    }

    /// Finds the first number under a token's label, or with `any_label` under an unknown one too.
    fn number_in(&mut self, value: ValueId, any_label: bool) -> Option<ValueId> {
        let values = self.values;
        match values.shape(value) {
            Shape::List(elements) => elements.iter().find_map(|it| self.number_in(*it, any_label)),
            Shape::Map(entries) => entries.iter().find_map(|it| match self.role(it[0]) {
                Some(Role::Token) => self.number_in(it[1], true),
                Some(Role::Lock) if !it[1].is_scalar() => self.number_in(it[1], any_label),
                Some(_) => None,
                None => self.number_in(it[1], any_label),
            }),
            _ => {
                let is_number = any_label && is_counted(values, value);
                is_number.then_some(value)
            }
        }
    }

    fn role(&mut self, key: ValueId) -> Option<Role> {
        *self.roles.entry(key).or_insert_with(|| {
            match field_name(&self.values.words(key)).as_str() {
                "key" => Some(Role::Key),
                "name" => Some(Role::Name),
                "revision" => Some(Role::Token),
                "ok" | "success" | "succeeded" | "acquired" | "granted" | "locked" | "renewed"
                | "released" | "accepted" => Some(Role::Success),
                name => FIELDS.iter().find(|(known, _)| *known == name).map(|(_, role)| *role),
            }
        })
    }
}
