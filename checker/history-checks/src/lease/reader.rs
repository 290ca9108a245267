//! Converts the operations of a history to [`Line`]s.
//!
//! Owner, token, lock and time to live can each be in the argument, in the response, or in an extra
//! field of the event. `labels.rs` splits these three sources, and this file chooses among them.
//!
//! Some servers respond to `acquire` with a *handle*, such as etcd's key `jobs/694d` for the lock
//! `jobs`. Later requests name the handle in place of the lock.

use checker_base::history::{
    FORBIDDEN, Field, History, Operation, Outcome, Recorded, Shape, ValueId, Values,
};
use rustc_hash::FxHashMap;

use super::super::elements::Elements;
use super::super::growing::is_counted;
use super::labels::{FIELDS, Labels, Parts, Role};
use super::lines::{Action, Ending, Line, LockGuess, at, first};
use super::ttl::Ttl;

/// Reads all operations, except for acquisitions and writes that had no effect.
pub(super) fn read(history: &History, guess: LockGuess) -> Result<Vec<Line>, String> {
    let mut reader = Reader::new(history, guess);
    let mut lines = Vec::new();
    for (place, operation) in (0..).zip(history.operations()) {
        let Some(action) = reader.actions[operation.function as usize] else { continue };
        let line = reader.line(place, action, operation).map_err(|why| at(history, place, &why))?;
        if line.matters() {
            lines.push(line);
        }
    }
    Ok(lines)
}

/// The three sources of one operation.
struct Sources {
    action: Action,
    /// The argument and the response before they were split.
    recorded: Recorded,
    request: Parts,
    response: Parts,
    fields: Parts,
}

impl Sources {
    fn owner(&self) -> Result<ValueId, String> {
        let owner = first([self.request.owner, self.fields.owner, self.response.owner]);
        let lacks_owner = owner == ValueId::NIL && self.action != Action::Write;
        if lacks_owner && self.request.unknown_keys > 1 {
            return Err("its value has several keys that may be the owner: call one `owner`".into());
        }
        Ok(owner)
    }

    /// The lock that was requested, apart from the key of the operation.
    fn lock(&self) -> ValueId {
        first([self.request.lock, self.fields.lock])
    }

    /// Whether the response has a name that the request lacks. For `acquire {"lock":"jobs"}`,
    /// `{"key":"jobs/694d"}` has a handle, and `{"key":"jobs"}` has none.
    fn has_handle(&self, key: ValueId, owner: ValueId) -> bool {
        let known = [ValueId::NIL, key, self.lock(), owner, self.request.unlabelled];
        !known.contains(&self.response.lock)
    }

    /// An `acquire` receives its token. Other requests present one, which a client may record only
    /// at the completion.
    fn token(&self) -> ValueId {
        match (self.action, self.recorded.argument) {
            (Action::Acquire, _) => first([self.response.token, self.fields.token]),
            (_, ValueId::NIL) => first([self.fields.token, self.response.token]),
            _ => first([self.request.token, self.fields.token]),
        }
    }

    /// The time to live that the server granted overrides the requested one.
    fn ttl(&self, values: &Values) -> Result<Option<Ttl>, String> {
        if !matches!(self.action, Action::Acquire | Action::Renew) {
            return Ok(None);
        }
        let ttl = self.response.ttl.or(self.fields.ttl).or(self.request.ttl);
        ttl.map(|(value, unit)| Ttl::read(values, value, unit)).transpose()
    }

    /// Whether the response is false, has a false flag, or leaves a renewed lease no time.
    fn is_refusal(&self, ttl: Option<Ttl>) -> bool {
        let writes_false = self.action == Action::Write && self.recorded.argument == ValueId::FALSE;
        let is_false = self.recorded.response == ValueId::FALSE && !writes_false;
        let is_expired = self.action == Action::Renew && ttl.is_some_and(Ttl::is_over);
        is_false || self.response.is_refusal || is_expired
    }
}

struct Reader<'a> {
    history: &'a History,
    values: &'a Values,
    guess: LockGuess,
    labels: Labels<'a>,
    /// The action of each function of the history.
    actions: Vec<Option<Action>>,
    /// The extra fields that the history has.
    fields: Vec<(Field, Role)>,
    /// The error that marks a failure as a refusal.
    forbidden: Option<u8>,
    /// The lock of each handle so far.
    handles: FxHashMap<ValueId, ValueId>,
    /// The first occurrence of each list and map.
    structures: Elements<'a>,
    /// The first occurrence of each integer, as a number or a string.
    integers: FxHashMap<i64, ValueId>,
}

impl<'a> Reader<'a> {
    fn new(history: &'a History, guess: LockGuess) -> Self {
        let actions = history.by_function(None, |f| match f {
            "acquire" => Some(Action::Acquire),
            "renew" => Some(Action::Renew),
            "release" => Some(Action::Release),
            "write" => Some(Action::Write),
            _ => None,
        });
        let present = history.field_names();
        let fields = FIELDS.iter().filter(|(name, _)| present.contains_key(*name));
        Self {
            history,
            values: history.values(),
            guess,
            labels: Labels::new(history.values()),
            actions,
            fields: fields.map(|(name, role)| (history.field(name), *role)).collect(),
            forbidden: history.error(FORBIDDEN),
            handles: FxHashMap::default(),
            structures: Elements::new(history.values(), 0),
            integers: FxHashMap::default(),
        }
    }

    fn line(&mut self, place: u32, action: Action, operation: &Operation) -> Result<Line, String> {
        let sources = self.sources(place as usize, action, operation);
        let owner = sources.owner()?;
        let token = sources.token();
        let ttl = sources.ttl(self.values)?;
        let ending = self.ending(operation, sources.is_refusal(ttl));

        let is_grant = action == Action::Acquire && ending == Ending::Ok;
        let (lock, is_lock_guessed) = if is_grant && sources.has_handle(operation.key, owner) {
            self.register_handle(&sources, operation.key)
        } else {
            (sources.lock(), sources.request.is_lock_guessed)
        };
        let Sources { recorded, request, response, .. } = sources;
        let unnamed_number = match (action, operation.outcome, token) {
            (Action::Acquire, Outcome::Ok, ValueId::NIL) => {
                self.labels.nested_number(recorded.argument, recorded.response)
            }
            _ => ValueId::NIL,
        };

        Ok(Line {
            place,
            action,
            ending,
            argument: self.canonical(request.unlabelled),
            response: self.canonical(first([response.token, response.unlabelled])),
            owner: self.canonical(owner),
            holder: self.canonical(response.owner),
            token: self.canonical(token),
            lock: self.canonical(lock),
            is_lock_guessed,
            unnamed_number,
            ttl,
        })
    }

    /// Remembers the lock of a granted handle. Returns the lock, and whether it is a guess.
    ///
    /// `acquire "alice"` without a key names no lock, so its response `{"key":"jobs"}` may be the
    /// lock itself.
    fn register_handle(&mut self, sources: &Sources, key: ValueId) -> (ValueId, bool) {
        let handle = sources.response.lock;
        let may_be_lock = first([key, sources.lock()]) == ValueId::NIL;
        let is_lock = may_be_lock && self.guess == LockGuess::ResponseOrArgument;
        let lock = if is_lock { handle } else { sources.lock() };
        self.handles.insert(handle, lock);
        (lock, may_be_lock || sources.request.is_lock_guessed)
    }

    fn sources(&mut self, place: usize, action: Action, operation: &Operation) -> Sources {
        let recorded = self.history.recorded()[place];
        let mut fields = Parts::default();
        for (field, role) in &self.fields {
            fields.add(Some(*role), field.get(place));
        }
        let request = match action {
            Action::Acquire => None,
            Action::Renew | Action::Release => self.request_by_handle(recorded.argument),
            Action::Write => Some(self.labels.split(recorded.argument)),
        };
        let request = request
            .unwrap_or_else(|| self.request_by_name(recorded.argument, operation.key, &fields));
        // The response to a failed request may describe the lease of another owner.
        let response = match operation.outcome {
            Outcome::Ok => self.labels.split(recorded.response),
            _ => Parts::default(),
        };
        Sources { action, recorded, request, response, fields }
    }

    /// Splits an argument that is a handle or contains one. A plain number is none: it may be a
    /// token.
    fn request_by_handle(&mut self, argument: ValueId) -> Option<Parts> {
        let plain = if is_counted(self.values, argument) { None } else { Some(argument) };
        let inner = [Role::Lock, Role::Key, Role::Name].map(|it| self.labels.find(argument, it));
        let handle = plain.into_iter().chain(inner).find(|it| self.handles.contains_key(it))?;
        let parts = self.labels.split(argument);
        let unlabelled = if argument == handle { ValueId::NIL } else { parts.unlabelled };
        Some(Parts { lock: self.handles[&handle], unlabelled, ..parts })
    }

    /// Splits any other argument. In `{"lock":"jobs","name":"alice"}` the lock is explicit, so
    /// `name` stays unlabelled and may be the owner.
    fn request_by_name(&mut self, argument: ValueId, key: ValueId, fields: &Parts) -> Parts {
        let labelled = self.labels.find(argument, Role::Lock);
        let explicit = [key, fields.lock, labelled];
        let (lock, is_lock_guessed) = match first(explicit) {
            ValueId::NIL => self.implicit_lock(argument, fields),
            _ => (labelled, false),
        };
        let parts =
            self.labels.split_with(argument, |name| name == lock || explicit.contains(&name));
        Parts { lock, is_lock_guessed, ..parts }
    }

    /// Takes the lock from the `key` or `name` of an argument, and says whether that is a guess.
    ///
    /// In `{"name":"jobs","owner":"alice"}` the lock is `jobs`. In `{"name":"x"}`, `x` is the lock
    /// or the owner, as the [`LockGuess`] says.
    fn implicit_lock(&mut self, argument: ValueId, fields: &Parts) -> (ValueId, bool) {
        let mut find = |role| self.labels.find(argument, role);
        let name = first([find(Role::Key), find(Role::Name)]);
        let has_owner = first([find(Role::Owner), fields.owner]) != ValueId::NIL;
        if name == ValueId::NIL || has_owner {
            return (name, false);
        }
        match self.guess {
            LockGuess::KeyOrName => (name, true),
            LockGuess::ResponseOrArgument => (ValueId::NIL, true),
        }
    }

    fn ending(&self, operation: &Operation, is_refusal: bool) -> Ending {
        match operation.outcome {
            Outcome::Ok if is_refusal => Ending::Refused,
            Outcome::Ok => Ending::Ok,
            Outcome::Fail if self.history.is_error(operation, self.forbidden) => Ending::Refused,
            Outcome::Fail => Ending::Failed,
            Outcome::Info | Outcome::Open => Ending::Unknown,
        }
    }

    /// Returns the same id for equal lists and maps, and for 1 and "1".
    fn canonical(&mut self, value: ValueId) -> ValueId {
        if value.is_scalar() {
            let integer = match self.values.shape(value) {
                Shape::Integer(integer) => Some(integer),
                Shape::Text(text) => text.parse().ok().filter(|it: &i64| it.to_string() == text),
                _ => None,
            };
            return integer.map_or(value, |it| *self.integers.entry(it).or_insert(value));
        }
        let number = self.structures.number(value);
        self.structures.id(number)
    }
}
