//! Evaluates one invariant on a sequence of responses.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use checker::run_checks::invariants::{Counterexample, Sample, Totals};
use faultline_base::sanitize::shortened;
use faultline_spec::template::{Expression, Scope};
use serde_json::{Number, Value};

use crate::system_file::file::response;
use crate::system_file::file::status::{Invariant, Rule};

/// How many values of `per` an `agree` remembers, and how long a value may be as JSON.
const GROUPS_MAX: usize = 50_000;
const VALUE_BYTES_MAX: usize = 1_000;
/// How much of a response or an error is recorded.
const TEXT_CHARS_MAX: usize = 2_000;

/// A response that certainly comes from one process.
pub(super) struct Response<'a> {
    pub(super) node: &'a str,
    pub(super) incarnation: u64,
    pub(super) time: u64,
    pub(super) scope: Scope,
    pub(super) peers: &'a [Value],
}

/// The name of the peer that a sample is about, if the invariant uses `peer`.
type Peer = Option<String>;

/// The node and the incarnation of a sample, if the invariant holds across restarts.
type Restart = Option<(String, u64)>;

/// An invariant, with the samples that later ones are compared with.
#[derive(Debug)]
pub(super) struct Tracker {
    pub(super) name: String,
    pub(super) totals: Totals,
    invariant: Invariant,
    uses_peer: bool,
    /// For `never_decreases`: the last sample of each node.
    last: BTreeMap<(String, Peer), Sample>,
    /// For `agree`: the first sample of each value of `per`, and those values, oldest first.
    first: BTreeMap<(String, Peer), Sample>,
    groups: VecDeque<(String, Peer)>,
    /// A fault may exempt the counterexample of one peer or of one restart, so each gets its own.
    violated: BTreeSet<(Peer, Restart)>,
}

impl Tracker {
    pub(super) fn new(name: &str, invariant: &Invariant) -> Self {
        let uses_peer = invariant.expressions().any(|expression| expression.uses("peer"));
        Self {
            name: name.into(),
            totals: Totals::default(),
            invariant: invariant.clone(),
            uses_peer,
            last: BTreeMap::new(),
            first: BTreeMap::new(),
            groups: VecDeque::new(),
            violated: BTreeSet::new(),
        }
    }

    /// Returns the new counterexamples. The responses of a node must come in the order in which it
    /// produced them.
    pub(super) fn observe(&mut self, response: &Response<'_>) -> Vec<Counterexample> {
        // An error counts as no response, unless `when` is written for errors.
        let is_expected = |when| !response::is_unexpected_error(when, &response.scope);
        if response::is_error(&response.scope) && !self.invariant.when.iter().any(is_expected) {
            self.note_request_error(&response.scope.summary());
            return Vec::new();
        }
        self.totals.nodes.insert(response.node.into());

        let with_peer = |peer: &Value| {
            (peer["name"].as_str().map(String::from), response.scope.clone().with("peer", peer))
        };
        let cases = if self.uses_peer {
            response.peers.iter().map(with_peer).collect()
        } else {
            vec![(None, response.scope.clone())]
        };

        let mut counterexamples = Vec::new();
        for (peer, scope) in cases {
            match self.evaluate(response, peer, &scope) {
                Ok(found) => counterexamples.extend(found),
                Err(error) => {
                    self.totals.errors += 1;
                    self.totals.error = Some(shortened(&error, TEXT_CHARS_MAX));
                }
            }
        }
        counterexamples
    }

    /// Notes why a request failed. Faults cause that, so it matters only if none succeeds.
    pub(super) fn note_request_error(&mut self, error: &str) {
        self.totals.request_error = Some(shortened(error, TEXT_CHARS_MAX));
    }

    /// Compares a response with the earlier samples. Returns a counterexample if it is the first
    /// one for this peer.
    fn evaluate(
        &mut self,
        response: &Response<'_>,
        peer: Peer,
        scope: &Scope,
    ) -> Result<Option<Counterexample>, String> {
        let Some((rule, sample)) = self.sample(response, scope)? else {
            self.totals.excluded += 1;
            // `when` may exclude a node while it starts, which must not hide what it has forgotten.
            if !self.invariant.across_restarts {
                self.last.remove(&(response.node.into(), peer));
            }
            return Ok(None);
        };
        let earlier = match rule {
            Rule::Holds => None,
            Rule::NeverDecreases => self.replace_last(&sample, &peer),
            Rule::Agree => self.first_of_group(&sample, &peer),
        };
        let is_violated = match (rule, &earlier) {
            (Rule::Holds, _) => sample.value == false,
            (_, None) => return Ok(None),
            (Rule::NeverDecreases, Some(earlier)) => is_less(&sample.value, &earlier.value),
            (Rule::Agree, Some(earlier)) => !is_same(&sample.value, &earlier.value),
        };
        self.totals.evaluations += 1;
        if !is_violated {
            return Ok(None);
        }
        let across_restarts = self.invariant.across_restarts;
        let has_restarted = earlier.as_ref().is_some_and(|it| it.incarnation != sample.incarnation);
        let restart = if across_restarts && has_restarted {
            Some((sample.node.clone(), sample.incarnation))
        } else {
            None
        };
        let is_first_violation = self.violated.insert((peer.clone(), restart));
        if !is_first_violation {
            return Ok(None);
        }

        let (_, expression) = self.invariant.rule()?;
        let text = scope.text("text").or_else(|| scope.text("output")).unwrap_or_default();
        let mut found = Counterexample::default();
        found.name = self.name.clone();
        found.peer = peer;
        found.across_restarts = across_restarts;
        found.earlier = earlier;
        found.sample = sample;
        found.expression = expression.source().into();
        found.response = shortened(text, TEXT_CHARS_MAX);
        Ok(Some(found))
    }

    /// Evaluates the expressions, unless `when` is false.
    fn sample(
        &self,
        response: &Response<'_>,
        scope: &Scope,
    ) -> Result<Option<(Rule, Sample)>, String> {
        if let Some(when) = &self.invariant.when
            && !when.holds(scope)
        {
            // `holds` is also false if `when` cannot be evaluated, which must be an error.
            return when.evaluate(scope).map(|_| None);
        }
        let (rule, expression) = self.invariant.rule()?;
        let mut sample = Sample::default();
        sample.node = response.node.into();
        sample.incarnation = response.incarnation;
        sample.time = response.time;
        sample.value = operand(rule, expression, scope)?;
        let per = self.invariant.per.as_ref();
        sample.per = per.map(|per| operand(Rule::Agree, per, scope)).transpose()?;
        Ok(Some((rule, sample)))
    }

    /// Stores a sample as the last of its node. Returns the previous one if the two can be
    /// compared: they have the same `per`, and no restart lets the number start over.
    fn replace_last(&mut self, sample: &Sample, peer: &Peer) -> Option<Sample> {
        let last = self.last.insert((sample.node.clone(), peer.clone()), sample.clone());
        let last = last.filter(|last| last.per == sample.per)?;
        let starts_over = last.incarnation != sample.incarnation && !self.invariant.across_restarts;
        if starts_over { None } else { Some(last) }
    }

    /// Returns the first sample with the same `per`. If there is none, stores this one as the
    /// first, and forgets the oldest group beyond the limit.
    fn first_of_group(&mut self, sample: &Sample, peer: &Peer) -> Option<Sample> {
        let group = (sample.per.as_ref().map(Value::to_string).unwrap_or_default(), peer.clone());
        if let Some(first) = self.first.get(&group) {
            return Some(first.clone());
        }
        self.first.insert(group.clone(), sample.clone());
        self.groups.push_back(group);
        if self.groups.len() > GROUPS_MAX {
            self.first.remove(&self.groups.pop_front()?);
        }
        None
    }
}

/// Evaluates an expression to a value of the type that a rule compares.
fn operand(rule: Rule, expression: &Expression, scope: &Scope) -> Result<Value, String> {
    let value = expression.evaluate(scope)?;
    let source = expression.source();
    if value.to_string().len() > VALUE_BYTES_MAX {
        return Err(format!("`{source}` is longer than {VALUE_BYTES_MAX} bytes"));
    }
    if is_incomplete(&value) {
        return Err(format!("`{source}` lacks a value: {value}"));
    }

    let error = match (rule, &value) {
        (Rule::NeverDecreases, Value::String(text)) if let Ok(number) = text.parse::<Number>() => {
            return Ok(number.into());
        }
        (Rule::NeverDecreases, _) if !value.is_number() => format!("is {value}, not a number"),
        (Rule::Holds, _) if !value.is_boolean() => format!("is {value}, not true or false"),
        (Rule::Holds, Value::Bool(false)) if orders_other_types(expression, scope) => {
            "compares a string or none: convert it with `int`".into()
        }
        _ => return Ok(value),
    };
    Err(format!("`{source}` {error}"))
}

/// A missing field within a list evaluates to none, which would merge different groups.
fn is_incomplete(value: &Value) -> bool {
    value.is_null() || value.as_array().is_some_and(|items| items.iter().any(is_incomplete))
}

/// Whether a condition is false only because "10" is less than "9", and none less than anything.
fn orders_other_types(condition: &Expression, scope: &Scope) -> bool {
    let Ok(body) = Expression::parse("body").and_then(|body| body.evaluate(scope)) else {
        return false;
    };
    // Evaluate it again with strings as numbers, and with none as the least and as the greatest
    // number. A real violation stays false in both cases.
    let is_false = |none: i64| {
        condition.evaluate(&scope.clone().with("body", as_numbers(&body, none))) == Ok(false.into())
    };
    let source = condition.source();
    if !source.contains(['<', '>']) || source.contains("none") {
        return false;
    }
    let stays_false = is_false(i64::MIN) && is_false(i64::MAX);
    !stays_false
}

/// Converts the numeric strings in a value to numbers, and replaces null with `none`.
fn as_numbers(value: &Value, none: i64) -> Value {
    match value {
        Value::Null => none.into(),
        Value::String(text) if let Ok(number) = text.parse::<Number>() => number.into(),
        Value::Array(items) => items.iter().map(|item| as_numbers(item, none)).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(key, field)| (key, as_numbers(field, none))).collect()
        }
        other => other.clone(),
    }
}

/// Compares two values, such that 1 equals 1.0.
fn is_same(one: &Value, other: &Value) -> bool {
    if one == other {
        return true;
    }
    let are_numbers = one.is_number() && other.is_number();
    are_numbers && !is_less(one, other) && !is_less(other, one)
}

fn is_less(one: &Value, other: &Value) -> bool {
    let integer = |value: &Value| value.as_number().and_then(Number::as_i128);
    match (integer(one), integer(other)) {
        (Some(one), Some(other)) => one < other,
        _ => one.as_f64() < other.as_f64(),
    }
}
