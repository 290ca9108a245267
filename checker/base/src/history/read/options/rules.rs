//! The rules of a map (`--map`), as data. The layer `mapping` applies them to a file.

use std::collections::BTreeMap;
use std::fmt;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;

use serde_json::Value;
use strum::{EnumCount, EnumString, IntoStaticStr, VariantNames};

/// The meaning of the records of a file.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Mapping {
    /// The path of the list of records inside a wrapper.
    pub records: Vec<String>,
    /// The unit of numeric times, in nanoseconds.
    pub unit: Option<u64>,
    /// The rules for every record.
    pub rules: Rules,
    /// The rules that replace them for some values of [`Key::Op`].
    pub operations: Vec<(String, Rules)>,
    /// The fields that the user has declared irrelevant, such as `meta.region`.
    pub ignored: Vec<String>,
    /// The fields that terms use, and whether each may be absent from the whole file.
    pub(crate) fields: Vec<(Vec<String>, bool)>,
    /// The number of [`Call`]s in all terms.
    pub(crate) calls: usize,
}

/// What a rule gives. `docs/histories.md#maps` describes each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumCount, EnumString, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "lowercase")]
#[non_exhaustive]
pub enum Key {
    /// Whether the record belongs to the history.
    Where,
    /// Whether it is an invocation, in a file with two records for each operation.
    Invocation,
    /// What joins these two.
    Id,
    /// The time of such a record.
    Time,
    /// The client.
    Client,
    /// The name of the operation.
    Op,
    /// The key of the object.
    Key,
    /// The value of the invocation.
    Argument,
    /// The value of a successful completion.
    Result,
    /// The time of the invocation.
    Start,
    /// The time of the completion.
    End,
    /// The time between them.
    Duration,
    /// One of the next four, by name.
    Outcome,
    /// Whether the outcome is unknown.
    Info,
    /// Whether the state of the object forbade the operation.
    Mismatch,
    /// Whether it had no effect.
    Fail,
    /// Whether it took effect.
    Ok,
    /// The error, for the report.
    Error,
    /// The node, for the report.
    Node,
}

/// The terms that convert a record.
#[derive(Clone, Debug, Default)]
pub struct Rules {
    pub(crate) terms: [Option<Term>; Key::COUNT],
    /// Whether each term is that of the top level, in the rules of an operation.
    pub(crate) inherited: [bool; Key::COUNT],
    /// Further fields for the model, such as `owner`.
    pub fields: BTreeMap<String, Term>,
}

/// A compiled expression over a record.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Term {
    /// A field, from [`Mapping::field`]. It is `null` if absent.
    Field(usize),
    /// A value in JSON.
    Constant(String),
    /// A list.
    List(Vec<Self>),
    /// A condition, the value if it holds, and the value otherwise.
    If(Box<[Self; 3]>),
    /// Any other expression, from [`Mapping::call`].
    Call(Call),
}

type Function = dyn Fn(&[Value]) -> Result<Value, String> + Send + Sync;

/// A pure function with its arguments. Its results are cached.
#[derive(Clone)]
pub struct Call {
    /// Its number within the mapping, which selects its cache.
    pub(crate) number: usize,
    pub(crate) arguments: Vec<Term>,
    pub(crate) function: Arc<Function>,
    comparisons: Vec<Comparison>,
}

/// A field with the constants that a clause compares it with: `status in ['busy', 'late']`.
#[derive(Clone, Debug)]
pub struct Comparison {
    pub(crate) slot: usize,
    pub(crate) constants: Vec<Value>,
    /// Whether the field itself is compared, and no filter or slice of it.
    pub(crate) is_direct: bool,
    /// Whether the constant is a limit, as in `latency > 1000`.
    pub(crate) is_limit: bool,
}

impl Comparison {
    /// Creates a comparison of the field whose [`Term::Field`] has the number `slot`.
    pub fn new(slot: usize, constants: Vec<Value>, is_direct: bool, is_limit: bool) -> Self {
        Self { slot, constants, is_direct, is_limit }
    }
}

impl Mapping {
    /// Returns the term for a field. Unless it is optional, some record must have it.
    pub fn field(&mut self, path: Vec<String>, is_optional: bool) -> Term {
        let known = self.fields.iter().position(|(known, _)| *known == path);
        let slot = known.unwrap_or_else(|| {
            self.fields.push((path, false));
            self.fields.len() - 1
        });
        let (_, may_be_absent) = &mut self.fields[slot];
        *may_be_absent |= is_optional;
        Term::Field(slot)
    }

    /// Returns the term that calls a pure function.
    pub fn call(&mut self, arguments: Vec<Term>, function: Arc<Function>) -> Term {
        self.calls += 1;
        Term::Call(Call { number: self.calls - 1, arguments, function, comparisons: Vec::new() })
    }

    /// Returns the rules of the top level for 0, and those of each operation from 1 on.
    pub(crate) fn section(&self, number: usize) -> &Rules {
        number.checked_sub(1).map_or(&self.rules, |at| &self.operations[at].1)
    }
}

impl Key {
    /// The names of all keys in a map file.
    pub const NAMES: &[&str] = Self::VARIANTS;

    /// The conditions that give an operation its outcome.
    pub(crate) const CONDITIONS: [Self; 4] = [Self::Info, Self::Mismatch, Self::Fail, Self::Ok];

    /// Returns its name in a map file.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

impl Rules {
    /// Returns a copy for one operation, whose own rules take precedence.
    pub fn inherit(&self) -> Self {
        Self { inherited: [true; Key::COUNT], ..self.clone() }
    }

    /// Sets or replaces a rule.
    pub fn set(&mut self, key: Key, term: Term) {
        self.terms[key as usize] = Some(term);
        self.inherited[key as usize] = false;
    }

    /// Whether there is a rule.
    pub fn has(&self, key: Key) -> bool {
        self.get(key).is_some()
    }

    /// Whether a rule reads a field.
    pub(crate) fn reads(&self, key: Key, slot: usize) -> bool {
        self.get(key).is_some_and(|term| term.has_field(&|it| it == slot))
    }

    pub(crate) fn get(&self, key: Key) -> Option<&Term> {
        self.terms[key as usize].as_ref()
    }
}

impl Term {
    /// Notes what a call compares.
    pub fn with_comparisons(self, comparisons: Vec<Comparison>) -> Self {
        match self {
            Self::Call(call) => Self::Call(Call { comparisons, ..call }),
            other => other,
        }
    }

    /// Lists the comparisons of a condition, or of the conditions within a value.
    pub(crate) fn comparisons(&self, is_condition: bool) -> Vec<&Comparison> {
        match self {
            Self::Call(call) if is_condition => call.comparisons.iter().collect(),
            Self::List(terms) => terms.iter().flat_map(|it| it.comparisons(false)).collect(),
            Self::If(terms) => {
                let [condition, branches @ ..] = &**terms;
                let of_branches = branches.iter().flat_map(|it| it.comparisons(is_condition));
                of_branches.chain(condition.comparisons(true)).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Whether a field can become a part of the value, and does not only choose it.
    pub(crate) fn passes_on(&self, slot: usize) -> bool {
        match self {
            Self::If(terms) => {
                let [_, then, otherwise] = &**terms;
                then.passes_on(slot) || otherwise.passes_on(slot)
            }
            _ => self.has_field(&|it| it == slot),
        }
    }

    /// Whether the term reads a field whose slot `is_wanted` accepts.
    pub(crate) fn has_field(&self, is_wanted: &impl Fn(usize) -> bool) -> bool {
        let terms = match self {
            Self::Field(slot) => return is_wanted(*slot),
            Self::Constant(_) => return false,
            Self::List(terms) | Self::Call(Call { arguments: terms, .. }) => &terms[..],
            Self::If(terms) => &terms[..],
        };
        terms.iter().any(|term| term.has_field(is_wanted))
    }
}

// Functions cannot be compared, so a mapping equals only itself.
impl PartialEq for Mapping {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Eq for Mapping {}

// A pure function leaves nothing half changed.
impl UnwindSafe for Call {}
impl RefUnwindSafe for Call {}

impl fmt::Debug for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(&self.arguments).finish()
    }
}
