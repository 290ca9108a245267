//! Finds the order of the versions of a key, as far as it is certain.
//!
//! The assumptions depend on the operations on the key:
//!
//! * **List** (with appends): the order of the longest list that was read. Every other read must be
//!   a prefix of it.
//! * **Growth** (only reads, and `cas` from `null` or an integer to a larger one): the order of the
//!   integers.
//! * **Real time** (other writes, each value written once): a version is older than another if its
//!   write, or a read that returned it, completed before the write of the other began. Overlapping
//!   writes are not ordered.
//!
//! Keys with appends and other writes have no order. The initial value `null` is older than every
//! version. Values that were written several times, or never, have no version. Neither has `null`
//! if it is written too.

mod explain;

use checker_base::history::{History, NEVER, Operation, Outcome, ValueId, Values, View};
use checker_base::text::describe_value;
use rustc_hash::{FxHashMap, FxHashSet};

use super::elements::Elements;

/// The interval in which a version became current: after `from` and no later than `by`. The unit is
/// the event, or the position in the order of versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Version {
    pub(super) from: u64,
    pub(super) by: u64,
}

impl Version {
    /// Whether this version is certainly older.
    pub(super) fn is_older_than(self, other: Self) -> bool {
        self.by < other.from
    }

    /// Whether this version is older or the same. In a total order that means *not newer*.
    pub(super) fn is_not_newer_than(self, other: Self) -> bool {
        self.by <= other.from
    }

    fn at(place: u64) -> Self {
        Self { from: place, by: place }
    }
}

/// The kind of an access.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Read,
    Write,
    Append,
    /// The write of a `cas`, which replaces this value.
    Replace(ValueId),
}

/// One read or write of one key, by an operation or as a step of a transaction.
#[derive(Clone, Copy, Debug)]
pub(super) struct Access {
    /// The operation.
    pub(super) place: u32,
    pub(super) key: u32,
    pub(super) kind: Kind,
    pub(super) value: ValueId,
}

/// The order of the versions of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    List,
    Growth,
    RealTime,
    /// Appends and other writes: no order is assumed.
    Mixed,
}

/// The kinds of accesses to a key.
#[derive(Clone, Copy, Default)]
struct Uses {
    appended: bool,
    /// Written, other than from an integer to a larger one.
    written: bool,
    /// A list was read.
    listed: bool,
    /// An integer was read, or replaced by a larger one.
    counted: bool,
    /// Something else was read.
    other: bool,
}

impl Uses {
    fn order(self) -> Order {
        match self {
            Self { appended: true, written: false, counted: false, other: false, .. } => {
                Order::List
            }
            Self { appended: true, .. } => Order::Mixed,
            Self { written: false, listed: false, other: false, .. } => Order::Growth,
            Self { written: false, counted: false, other: false, .. } => Order::List,
            _ => Order::RealTime,
        }
    }
}

/// Stands for a missing number.
const NONE: u32 = u32::MAX;

/// A value of a key, or an element of its list.
#[derive(Clone, Copy)]
struct Written {
    /// The first write that may have succeeded, else [`NONE`].
    writer: u32,
    /// The operation whose completion proves that the write had taken effect.
    proof: u32,
    version: Version,
    /// Whether the value occurs more than once, so that its version is ambiguous.
    again: bool,
}

/// All accesses of a history, and the versions of its keys.
pub(super) struct Versions<'a> {
    history: &'a History,
    keys: Elements<'a>,
    values: Elements<'a>,
    accesses: Vec<Access>,
    orders: Vec<Order>,
    /// By number; every access of a register and every append has one.
    written: Vec<Written>,
    /// The number of the value of each access; [`NONE`] where it has none.
    slots: Vec<u32>,
    /// For each key the longest list that was read.
    longest: Vec<&'a [ValueId]>,
    /// For each key, whether a read is not a prefix of the longest list.
    forked: Vec<bool>,
}

impl<'a> Versions<'a> {
    /// Finds the versions of a history.
    pub(super) fn of(history: &'a History) -> Self {
        let count = history.operations().len();
        let mut versions = Self {
            history,
            keys: Elements::new(history.values(), count),
            values: Elements::new(history.values(), count),
            accesses: Vec::with_capacity(count),
            orders: Vec::new(),
            written: Vec::new(),
            slots: Vec::new(),
            longest: Vec::new(),
            forked: Vec::new(),
        };
        for (place, operation) in history.operations().iter().enumerate() {
            if operation.outcome != Outcome::Fail {
                versions.add_accesses(place as u32, operation);
            }
        }
        versions.orders = versions.find_orders();
        versions.find_longest_lists();
        versions.number_values();
        versions.order_writes();
        versions.find_appenders();
        versions
    }

    /// Accesses in order of invocation. Those of operations that ended *fail* are left out.
    pub(super) fn accesses(&self) -> &[Access] {
        &self.accesses
    }

    /// The order of the versions of a key.
    pub(super) fn order(&self, key: u32) -> Order {
        self.orders[key as usize]
    }

    /// Returns the operation of an access.
    pub(super) fn operation(&self, access: &Access) -> &'a Operation {
        &self.history.operations()[access.place as usize]
    }

    /// The operation with its names.
    pub(super) fn view(&self, place: u32) -> View<'a> {
        self.history.view(place as usize)
    }

    /// `key k`, or `the object` in a history without keys.
    pub(super) fn key_words(&self, key: u32) -> String {
        self.key_name(key).map_or_else(
            || "the object".to_string(),
            |key| format!("key {}", checker_base::text::name(&key)),
        )
    }

    /// The key in words; nothing in a history without keys.
    pub(super) fn key_name(&self, key: u32) -> Option<String> {
        let id = self.keys.id(key as usize);
        if id == ValueId::NIL { None } else { Some(self.history.values().words(id)) }
    }

    /// Adds the accesses of an operation. Its reads count only if it succeeded.
    fn add_accesses(&mut self, place: u32, operation: &'a Operation) {
        let values = self.history.values();
        let f = self.history.view(place as usize).f();
        let succeeded = operation.outcome == Outcome::Ok;
        match f {
            "read" if succeeded => self.push(place, operation.key, Kind::Read, operation.value),
            "write" => self.push(place, operation.key, Kind::Write, operation.value),
            "append" => self.push(place, operation.key, Kind::Append, operation.value),
            "cas" => {
                let Some((old, new)) = values.pair(operation.value) else { return };
                if succeeded {
                    self.push(place, operation.key, Kind::Read, old);
                }
                self.push(place, operation.key, Kind::Replace(old), new);
            }
            "txn" => {
                for step in values.list(operation.value).unwrap_or_default() {
                    let Some((kind, key, value)) = self::step(values, *step) else { continue };
                    if succeeded || kind != Kind::Read {
                        self.push(place, key, kind, value);
                    }
                }
            }
            _ => {}
        }
    }

    fn push(&mut self, place: u32, key: ValueId, kind: Kind, value: ValueId) {
        let key = self.keys.number(key) as u32;
        self.accesses.push(Access { place, key, kind, value });
    }

    fn find_orders(&self) -> Vec<Order> {
        let mut uses = vec![Uses::default(); self.keys.len()];
        let values = self.history.values();
        let grows =
            |old: ValueId, new: ValueId| match (values.as_integer(old), values.as_integer(new)) {
                (Some(old), Some(new)) => old < new,
                (None, Some(_)) => old == ValueId::NIL,
                _ => false,
            };
        for access in &self.accesses {
            let uses = &mut uses[access.key as usize];
            match access.kind {
                Kind::Append => uses.appended = true,
                Kind::Read if access.value == ValueId::NIL => {}
                Kind::Read if values.list(access.value).is_some() => uses.listed = true,
                Kind::Read if values.as_integer(access.value).is_some() => uses.counted = true,
                Kind::Replace(old) if grows(old, access.value) => uses.counted = true,
                Kind::Read => uses.other = true,
                Kind::Write | Kind::Replace(_) => uses.written = true,
            }
        }
        uses.into_iter().map(Uses::order).collect()
    }

    /// Finds the longest read of each list, and whether all others are prefixes of it.
    fn find_longest_lists(&mut self) {
        self.longest = vec![&[]; self.keys.len()];
        self.forked = vec![false; self.keys.len()];
        let values = self.history.values();
        let lists: Vec<_> = self
            .accesses
            .iter()
            .filter(|access| access.kind == Kind::Read)
            .filter_map(|access| Some((access.key, values.list(access.value)?)))
            .collect();
        for (key, list) in &lists {
            let longest = &mut self.longest[*key as usize];
            if list.len() > longest.len() {
                *longest = list;
            }
        }
        for (key, list) in &lists {
            let beginning = self.longest[*key as usize].iter();
            let same = beginning.zip(*list).all(|(a, b)| values.same(*a, *b));
            self.forked[*key as usize] |= !same;
        }
    }

    /// Numbers the written values, so that each access is looked up once.
    fn number_values(&mut self) {
        let mut numbers =
            FxHashMap::with_capacity_and_hasher(self.accesses.len(), Default::default());

        // The elements of the longest lists come first. Their positions are their versions.
        for key in 0..self.longest.len() {
            for (place, element) in self.longest[key].iter().enumerate() {
                let version = Version::at(place as u64 + 1);
                let entry = pair(key as u32, self.values.number(*element));
                let again = numbers.insert(entry, self.written.len() as u32).is_some();
                self.written.push(Written { writer: NONE, proof: NONE, version, again });
            }
        }

        self.slots.reserve_exact(self.accesses.len());
        for access in &self.accesses {
            let is_listed = match self.orders[access.key as usize] {
                Order::List => access.kind == Kind::Append,
                Order::RealTime => true,
                Order::Growth | Order::Mixed => false,
            };
            if !is_listed {
                self.slots.push(NONE);
                continue;
            }

            let next = self.written.len() as u32;
            let entry = pair(access.key, self.values.number(access.value));
            let number = *numbers.entry(entry).or_insert(next);
            if number == next {
                // No read returned it: it comes after all others, or was lost.
                let from = self.longest[access.key as usize].len() as u64 + 1;
                let version = Version { from, by: u64::MAX };
                self.written.push(Written { writer: NONE, proof: NONE, version, again: false });
            }
            self.slots.push(number);
        }
    }

    /// Finds when each value of a register took effect.
    fn order_writes(&mut self) {
        // The first pass gives each value the interval of its write. The second narrows it,
        // because a value had taken effect by the time that a read returned it.
        for is_read in [false, true] {
            for (access, slot) in self.accesses.iter().zip(&self.slots) {
                if self.orders[access.key as usize] != Order::RealTime
                    || (access.kind == Kind::Read) != is_read
                {
                    continue;
                }
                let operation = &self.history.operations()[access.place as usize];
                let written = &mut self.written[*slot as usize];
                let by = completion_bound(operation);
                if is_read && written.writer != NONE && by < written.version.by {
                    written.version.by = by;
                    written.proof = access.place;
                } else if !is_read && written.writer != NONE {
                    written.again = true;
                } else if !is_read {
                    let version = Version { from: u64::from(operation.invoked) + 1, by };
                    let writer = access.place;
                    let proof = access.place;
                    // A written null cannot be told from the initial one.
                    let again = access.value == ValueId::NIL;
                    *written = Written { writer, proof, version, again };
                }
            }
        }
    }

    /// Finds the elements that were appended several times.
    fn find_appenders(&mut self) {
        for (access, slot) in self.accesses.iter().zip(&self.slots) {
            if self.orders[access.key as usize] == Order::List && access.kind == Kind::Append {
                let written = &mut self.written[*slot as usize];
                written.again |= written.writer != NONE;
                written.writer = access.place;
            }
        }
    }

    /// A number that the accesses of one value of a register share.
    pub(super) fn identity(&self, number: usize) -> u32 {
        self.slots[number]
    }

    /// Whether the reads of a list do not agree on an order.
    pub(super) fn is_forked(&self, key: u32) -> bool {
        self.order(key) == Order::List && self.forked[key as usize]
    }

    /// Returns an element that an access of a list saw or made, and that a read lacks.
    pub(super) fn missing_element(&self, earlier: usize, read: usize) -> Option<String> {
        let values = self.history.values();
        let elements = |access: usize| match &self.accesses[access] {
            Access { kind: Kind::Read, value, .. } => values.list(*value).unwrap_or_default(),
            Access { value, .. } => std::slice::from_ref(value),
        };
        let seen: FxHashSet<_> = elements(read).iter().collect();
        let is_seen = |element: &ValueId| {
            if element.is_scalar() {
                seen.contains(element)
            } else {
                seen.iter().any(|other| values.same(**other, *element))
            }
        };
        let missing = elements(earlier).iter().find(|element| !is_seen(element))?;
        Some(describe_value(&values.json(*missing)))
    }

    /// The version that an access, by its number, saw or made; or why it is not known.
    pub(super) fn version(&self, number: usize) -> Result<Version, &'static str> {
        let access = &self.accesses[number];
        let key = access.key as usize;
        match self.orders[key] {
            Order::Mixed => Err("belongs to a key that is a list and something else"),
            Order::List if self.forked[key] => {
                Err("belongs to a list whose reads do not agree on an order")
            }
            Order::List if access.kind == Kind::Read => {
                let length = self.history.values().list(access.value).map_or(0, <[_]>::len);
                Ok(Version::at(length as u64))
            }
            Order::List => match self.written[self.slots[number] as usize] {
                Written { again: true, .. } => Err("was appended several times"),
                written => Ok(written.version),
            },
            Order::Growth => Ok(match self.history.values().as_integer(access.value) {
                // Flipping the sign bit keeps the order of signed integers. Version 0 is null.
                Some(number) => Version::at((number as u64 ^ (1 << 63)).saturating_add(1)),
                None => Version::at(0),
            }),
            Order::RealTime => match self.written[self.slots[number] as usize] {
                Written { again: true, .. } => Err("was written several times"),
                Written { writer: NONE, .. } if access.value == ValueId::NIL => Ok(Version::at(0)),
                Written { writer: NONE, .. } => {
                    Err("was not written by any operation that may have succeeded")
                }
                Written { version, .. } if version.is_older_than(version) => {
                    Err("was read before any write of it began")
                }
                written => Ok(written.version),
            },
        }
    }
}

/// Reads a step of a transaction: what it does, its key and its value.
pub(super) fn step(values: &Values, step: ValueId) -> Option<(Kind, ValueId, ValueId)> {
    let [f, key, value @ ..] = values.list(step)? else { return None };
    let (kind, value) = match (values.as_text(*f)?, value) {
        ("r" | "read", []) => (Kind::Read, ValueId::NIL),
        ("r" | "read", [value]) => (Kind::Read, *value),
        ("w" | "write", [value]) => (Kind::Write, *value),
        ("d" | "del" | "delete", [] | [ValueId::NIL]) => (Kind::Write, ValueId::NIL),
        ("append", [value]) => (Kind::Append, *value),
        _ => return None,
    };
    Some((kind, *key, value))
}

/// Describes the first step of a transaction that is neither a read nor a write.
pub(super) fn unreadable_step(history: &History) -> Option<String> {
    let values = history.values();
    history.views().filter(|view| view.f() == "txn").find_map(|view| {
        let other = values.list(view.id())?.iter().find(|id| step(values, **id).is_none())?;
        let other = describe_value(&values.json(*other));
        let line = view.line();
        Some(format!("the step {other} in line {line} is not r, w, append or delete of one key"))
    })
}

/// Returns the event by which an operation had taken effect. It is shifted by one, because version
/// 0 is the initial value.
fn completion_bound(operation: &Operation) -> u64 {
    if operation.completed == NEVER { u64::MAX } else { u64::from(operation.completed) + 1 }
}

/// Packs a key and the number of a value into one hash key.
fn pair(key: u32, value: usize) -> u64 {
    u64::from(key) << 32 | value as u64
}
