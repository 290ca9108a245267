//! Withholds a verdict that depends on how a file was read.
//!
//! Each submodule finds something that the reader ignored or assumed, and says what else it may
//! mean. The history is then checked again with that meaning. No verdict ever comes from such an
//! [`Alternative`]: it can only make the check ask for a map. So a rule that matches too much costs
//! the user a map, while a rule that matches too little lets a wrong verdict stand.
//!
//! For example, a cas returns `{"swapped":false}`, and the next read finds the old value. The
//! reader ignored `swapped`, so this is a violation. It is none if the cas was refused, so the
//! check names `swapped` and gives no verdict.
//!
//! A *part* is a field of a record or of its response, with its value for each operation. A *place*
//! is the index of an operation. A value is *empty* if it is null, `false`, 0 or `""`, which Go
//! writes for a field that was not set.

mod deletes;
mod errors;
mod flag;
mod ignored;
mod keys;
mod responses;
mod states;
mod types;
mod units;
mod updates;
mod values;

use std::time::{Duration, Instant};

use checker_base::history::{
    Completion, History, Layout, Operation, Outcome, Reading, Row, Rows, ValueId, Values, View,
};
use checker_base::import::mapping::{DRAFT_HINT, has_unused_fields, uncovered};
use checker_base::import::{Part, is_read};
use checker_base::models::Model;
use checker_base::models::names::{implies_value, own_name};
use checker_base::text::describe_value;
use checker_base::verdict::Verdict;
use rustc_hash::{FxHashMap, FxHashSet};

use super::outcome::Analysis;
use super::recheck::recheck;
use crate::settings::Settings;

/// Many unknown outcomes make a search slow, and asking for a map is better than waiting.
const WEAKENED_TIME_MAX: Duration = Duration::from_secs(10);
/// The most causes that one message names.
const CAUSES_MAX: usize = 3;

/// Fails with line and cause if another reading of the file changes the verdict. `rows` has the
/// outputs as they were written.
pub(super) fn rule_out(
    history: &History,
    rows: Option<&Rows>,
    checked: &Analysis,
    settings: &Settings,
) -> Result<(), String> {
    // The harness has classified the operations of its own runs, but see `without_rule`.
    if history.phase("drive").is_some() {
        return Ok(());
    }
    let case = Case::new(history, rows, checked.model, checked.of_model().verdict, settings);
    if case.verdict == Verdict::Unknown {
        // There is no verdict to reverse, but successes that were read as errors may be the reason.
        let success = errors::meanings(&case).into_iter().find(|it| it.change == Change::Succeeded);
        return success.map_or(Ok(()), |it| Err(format!("{}; {DRAFT_HINT}", it.cause)));
    }
    let Some(mut cause) = case.ambiguity() else { return Ok(()) };
    if case.time_left().is_zero() {
        cause += " (not ruled out within --time-limit)";
    }
    Err(if history.origin.is_mapped { cause } else { format!("{cause}; {DRAFT_HINT}") })
}

/// The history of a run in which responses without a rule have their likely meaning.
pub(super) struct RunReading {
    pub(super) history: History,
    /// The places of these responses.
    pub(super) places: Vec<usize>,
    pub(super) meaning: &'static str,
}

/// Lists the other readings of a run whose system file has no rule for some responses.
pub(super) fn without_rule(
    history: &History,
    model: Model,
    settings: &Settings,
) -> Vec<RunReading> {
    let case = Case::new(history, None, model, Verdict::Valid, settings);
    let meanings =
        [(Kind::Read, "the key is missing"), (Kind::Conditional, "the cas found another value")];
    let mut readings = Vec::new();
    for (kind, meaning) in meanings {
        let places = errors::without_rule(&case, kind);
        let ops = places.iter().map(|place| case.op(*place));
        if let Some(alternative) = Change::Negative.of(ops, |_| meaning) {
            readings.push(RunReading { history: case.changed(&[alternative]), places, meaning });
        }
    }
    readings
}

/// A history with its verdict.
struct Case<'a> {
    history: &'a History,
    /// The operations as the file has them, if their outputs had to be interpreted.
    rows: Option<&'a Rows>,
    model: Model,
    verdict: Verdict,
    settings: &'a Settings,
    /// The model's name for each function, and its kind.
    functions: Vec<(String, Kind)>,
    /// The values that updates write, if the file may have ignored parts.
    written: FxHashSet<ValueId>,
    /// All other readings share one time limit, which begins here.
    started: Instant,
}

/// An operation as the reader understood it.
#[derive(Clone, Copy)]
struct Op<'a> {
    place: usize,
    view: View<'a>,
    /// The number of its function. `put` and `delete` differ here, even if they share a `name`.
    function: u8,
    /// The model's name for its function.
    name: &'a str,
    kind: Kind,
    key: ValueId,
    /// Its result, or else its argument.
    value: ValueId,
    is_ok: bool,
}

/// What an operation does to its object.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Read,
    /// An update that a healthy server may refuse.
    Conditional,
    /// A plain update, which succeeds in any state.
    Update,
}

/// Another reading of some operations.
struct Alternative {
    places: Vec<usize>,
    change: Change,
    /// What was ignored or assumed, with its line.
    cause: String,
}

/// Another way in which an operation may have ended.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    /// It took effect.
    Succeeded,
    /// It had no effect, and says nothing about the state.
    Failed,
    /// A read found nothing, or the state of the object forbade an update.
    Negative,
    /// It may or may not have taken effect.
    Unknown,
    /// A cas expected no value, however it ended.
    FromAbsent,
}

impl<'a> Case<'a> {
    fn new(
        history: &'a History,
        rows: Option<&'a Rows>,
        model: Model,
        verdict: Verdict,
        settings: &'a Settings,
    ) -> Self {
        let functions = history.by_function((String::new(), Kind::Update), |f| {
            let name = own_name(model, f).unwrap_or(f).to_lowercase();
            let kind = match name.as_str() {
                "cas" | "acquire" | "renew" | "txn" | "transfer" => Kind::Conditional,
                name if is_read(name) => Kind::Read,
                _ => Kind::Update,
            };
            (name, kind)
        });

        let started = Instant::now();
        let written = FxHashSet::default();
        let mut case =
            Self { history, rows, model, verdict, settings, functions, written, started };
        if history.origin.is_inferred || has_unused_fields(history) {
            case.written = case.written_values();
        }
        case
    }

    /// Collects the values that updates write.
    fn written_values(&self) -> FxHashSet<ValueId> {
        let mut written = FxHashSet::default();
        for op in self.ops().filter(|op| op.kind != Kind::Read) {
            let argument = self.history.recorded()[op.place].argument;
            match op.name {
                "cas" => written.extend(self.values().pair(op.value).map(|(_, new)| new)),
                // It writes its owner. Its result comes from the server.
                "acquire" => written.extend([argument]),
                _ => written.extend([argument, op.value]),
            }
        }
        written.remove(&ValueId::NIL);
        written
    }

    /// Returns the first reason to withhold a pass or a violation.
    fn ambiguity(&self) -> Option<String> {
        let parts = ignored::parts(self);
        values::missing(self, &parts)
            .or_else(|| values::ignored_amount(self, &parts))
            .or_else(|| keys::in_arguments(self))
            .or_else(|| match self.verdict {
                Verdict::Valid => self.hidden_violation(&parts),
                _ => self.false_violation(&parts),
            })
            .or_else(|| units::decisive(self))
    }

    /// Finds a reading that turns a pass into a violation. Each alternative is tried alone.
    fn hidden_violation(&self, parts: &[Part]) -> Option<String> {
        let mut alternatives = Vec::from_iter(self.uncovered());
        alternatives.extend(errors::meanings(self));
        alternatives.extend(errors::of_successes(self));
        alternatives.extend(responses::unconfirmed(self, parts));
        alternatives.extend(flag::alternatives(self, parts));
        alternatives.extend(responses::of_unknown_outcomes(self, parts));
        // An unknown outcome allows all that a success does, so it cannot cause a violation.
        for alternative in alternatives.into_iter().filter(|it| it.change != Change::Unknown) {
            if self.is_reversed(&self.changed(std::slice::from_ref(&alternative))) {
                return Some(alternative.cause);
            }
        }
        keys::decisive(self, self.history, parts)
            .or_else(|| deletes::contradictory(self))
            .or_else(|| updates::contradictory(self, parts))
    }

    /// Finds a reading without the violation. All alternatives apply at once, because each misread
    /// operation may cause a violation of its own.
    fn false_violation(&self, parts: &[Part]) -> Option<String> {
        let mut alternatives = Vec::from_iter(types::misfit(self));
        alternatives.extend(values::unwritten_results(self));
        alternatives.extend(responses::unconfirmed(self, parts));
        alternatives.extend(responses::statuses_as_tokens(self));
        alternatives.extend(errors::of_successes(self));
        alternatives.extend(flag::alternatives(self, parts));
        if self.rows.is_some() && self.returns_written() {
            alternatives.extend(values::expected_zeros(self));
            alternatives.extend(values::omitted_zeros(self));
        }
        alternatives.extend(units::zero_ends(self));
        alternatives.extend(units::distant_ends(self));
        alternatives.extend(self.uncovered());
        if alternatives.is_empty() {
            return keys::decisive(self, self.history, parts);
        }
        let weakened = self.changed(&alternatives);
        if self.check(&weakened, WEAKENED_TIME_MAX) == Verdict::Invalid {
            return keys::decisive(self, &weakened, parts);
        }
        let causes = alternatives.into_iter().rev().take(CAUSES_MAX).map(|it| it.cause);
        Some(Vec::from_iter(causes).join("; "))
    }

    /// Reads the operations whose outcome a map leaves open as refusals.
    fn uncovered(&self) -> impl Iterator<Item = Alternative> {
        uncovered(self.history).into_iter().filter_map(|gap| {
            let ops = gap.places.iter().map(|place| self.op(*place));
            self.refusal().of(ops, |_| &gap.cause)
        })
    }

    /// Returns the history with these alternatives. The last change of an outcome wins.
    fn changed(&self, alternatives: &[Alternative]) -> History {
        let mut from_absent = FxHashSet::default();
        let mut outcomes = FxHashMap::default();
        for Alternative { places, change, .. } in alternatives {
            // One cas can have both: it expected no value, and it was refused.
            match change {
                Change::FromAbsent => from_absent.extend(places.iter().copied()),
                _ => outcomes.extend(places.iter().map(|place| (*place, *change))),
            }
        }

        // Turn the history back into rows, and read them again with the new outcomes.
        let mut other = self.history.clone();
        let mut rows = other.to_rows(Layout::default(), |at| (other.recorded()[at].response, true));
        rows.forget_outcomes(|place| outcomes.contains_key(&place));
        let names: Vec<_> = rows.functions().map(str::to_string).collect();
        other.read_rows(&rows, &names, |values, place, row| {
            let mut argument = row.input;
            let mut output = row.output;
            if let Some((_, new)) = values.pair(argument)
                && from_absent.contains(&place)
            {
                argument = values.push_list(&[ValueId::NIL, new]);
                output = ValueId::NIL;
            }
            // This is asked only for rows without an outcome, so a stated failure stays one.
            let completion = match outcomes.get(&place) {
                None | Some(Change::Succeeded | Change::FromAbsent) => Completion::Ok(output),
                Some(Change::Negative) if self.op(place).kind == Kind::Read => {
                    argument = ValueId::NIL;
                    Completion::Ok(ValueId::NIL)
                }
                Some(Change::Negative) => Completion::Mismatch,
                Some(Change::Failed) => Completion::Fail,
                Some(Change::Unknown) => Completion::Info,
            };
            Reading { argument, completion, unused: ValueId::NIL }
        });
        other
    }

    /// Whether another reading has the opposite verdict, or time ran out before that was known.
    fn is_reversed(&self, other: &History) -> bool {
        match self.check(other, Duration::MAX) {
            Verdict::Unknown => self.time_left().is_zero(),
            verdict => verdict != self.verdict,
        }
    }

    fn time_left(&self) -> Duration {
        self.settings.limits.time.saturating_sub(self.started.elapsed())
    }

    /// Returns the verdict of another reading. It is unknown if the model rejects that reading.
    fn check(&self, other: &History, time_max: Duration) -> Verdict {
        let mut settings = self.settings.clone();
        settings.limits.time = self.time_left().min(time_max);
        recheck(other, self.model, &settings, None)
            .map_or(Verdict::Unknown, |it| it.of_model().verdict)
    }

    /// Returns the reading of a possible refusal that is most likely to reverse the verdict. A pass
    /// needs one that makes a claim about the state, and a violation one that claims nothing.
    fn refusal(&self) -> Change {
        if self.verdict == Verdict::Valid { Change::Negative } else { Change::Unknown }
    }

    /// Whether reads return values that updates wrote.
    fn returns_written(&self) -> bool {
        use Model::{BoundedStaleness, CasRegister, Kv, Queue, Register, Stack};
        matches!(self.model, Register | CasRegister | Kv | Queue | Stack | BoundedStaleness)
    }

    /// Whether the name of an operation implies its value, as `delete` and `incr` do.
    fn implies_value(&self, op: Op<'_>) -> bool {
        implies_value(self.model, op.view.f())
    }

    fn op(&self, place: usize) -> Op<'_> {
        let view = self.history.view(place);
        let Operation { function, key, value, outcome, .. } = *view.operation();
        let (name, kind) = &self.functions[function as usize];
        Op { place, view, function, name, kind: *kind, key, value, is_ok: outcome == Outcome::Ok }
    }

    fn ops(&self) -> impl Iterator<Item = Op<'_>> + Clone {
        (0..self.history.operations().len()).map(|place| self.op(place))
    }

    /// Lists the successful operations of a kind.
    fn successes(&self, kind: Kind) -> impl Iterator<Item = Op<'_>> + Clone {
        self.ops().filter(move |op| op.is_ok && op.kind == kind)
    }

    /// Lists the operations that have a part, each with its value of the part.
    fn entries(&self, part: &Part) -> impl Iterator<Item = (Op<'_>, ValueId)> + Clone {
        part.entries.iter().map(|(place, value)| (self.op(*place), *value))
    }

    /// Lists the operations with their rows. The list is empty for a history without rows.
    fn ops_with_rows(&self) -> impl Iterator<Item = (Op<'_>, &Row)> + Clone {
        self.ops().zip(self.rows.into_iter().flat_map(|rows| &rows.all))
    }

    fn values(&self) -> &'a Values {
        self.history.values()
    }

    fn show(&self, value: ValueId) -> String {
        describe_value(&self.values().json(value))
    }
}

impl Change {
    /// Proposes this change for some operations, if there are any. `question` gets the first one,
    /// and completes the sentence "the verdict depends on".
    fn of<'a, T: std::fmt::Display>(
        self,
        ops: impl IntoIterator<Item = Op<'a>>,
        question: impl FnOnce(Op<'a>) -> T,
    ) -> Option<Alternative> {
        let mut ops = ops.into_iter().peekable();
        let op = *ops.peek()?;
        let cause = format!("line {}: the verdict depends on {}", op.view.line(), question(op));
        Some(Alternative { places: ops.map(|op| op.place).collect(), change: self, cause })
    }
}
