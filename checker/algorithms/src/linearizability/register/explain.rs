//! Explains why a register is not linearizable.
//!
//! The search names the operation whose completion no order explains. The explanation adds the few
//! operations that convince a reader: who wrote the value that the operation observed, and which
//! write had certainly replaced it.

use checker_base::history::{History, Outcome, ValueId, View};
use checker_base::report::STALE_READ;
use checker_base::text::{
    describe, describe_begin, describe_interval, describe_operation, describe_process,
    describe_value,
};

use super::super::argument::{Argument, IMPOSSIBLE, SHOWN_MAX, place_of};
use super::calls::{self, Call, Dense, Function, Register};

/// The evidence that a register is not linearizable.
pub(super) struct Evidence<'a> {
    /// All operations on the key, including failed ones.
    pub(super) operations: &'a [View<'a>],
    /// The operations that are not linearizable by themselves.
    pub(super) core: &'a Register,
    /// The place in the core of the operation that no order explains.
    pub(super) at: usize,
    /// The values that the register may have had just before, where the search knows them.
    pub(super) possible: Option<Vec<Dense>>,
}

/// Explains why the operation at `evidence.at` cannot have had its result. If only the order of the
/// whole core shows that, and another of its reads is plainly stale, that read is the culprit.
pub(super) fn explain(history: &History, evidence: Evidence<'_>) -> Argument {
    let Evidence { operations, core, at, possible } = evidence;
    let view = |call: &Call| history.view(call.operation as usize);
    let culprit = view(&core.calls[at]);
    let core_operations: Vec<_> = core.calls.iter().map(view).collect();
    let functions = &calls::functions(history);
    let explainer = Explainer { history, functions, operations, core: &core_operations, culprit };
    let mut reason = explainer.argue();
    if reason.kind == IMPOSSIBLE
        && let Some(argument) = explainer.other_stale_read()
    {
        return argument;
    }
    if let Some(possible) = possible {
        reason.steps.push(explainer.possible_values(core, &possible));
    }
    explainer.argument(reason)
}

#[derive(Clone, Copy)]
struct Explainer<'a> {
    history: &'a History,
    functions: &'a [Function],
    operations: &'a [View<'a>],
    core: &'a [View<'a>],
    culprit: View<'a>,
}

/// The steps that lead to a contradiction.
struct Reason<'a> {
    /// The name of the violation.
    kind: &'static str,
    steps: Vec<String>,
    /// A likely cause that the history suggests but does not prove.
    hint: Option<String>,
    /// The operations that the steps name.
    shown: Vec<View<'a>>,
}

impl<'a> Reason<'a> {
    fn new(kind: &'static str, steps: Vec<String>, shown: Vec<View<'a>>) -> Self {
        Self { kind, steps, hint: None, shown }
    }
}

impl<'a> Explainer<'a> {
    fn argument(&self, reason: Reason<'a>) -> Argument {
        let Reason { kind, mut steps, hint, shown } = reason;
        steps.extend(hint);
        let place = |operation| place_of(self.history, operation);
        let shown = shown.into_iter().map(place).collect();
        Argument { kind: kind.into(), culprit: place(self.culprit), steps, shown }
    }

    /// Finds another operation of the core that observed a value that was written only once, and
    /// had certainly been replaced.
    fn other_stale_read(&self) -> Option<Argument> {
        let others = self.core.iter().filter(|other| **other != self.culprit);
        others.take(SHOWN_MAX).find_map(|other| {
            let explainer = Self { culprit: *other, ..*self };
            let value = self.observed(*other)?;
            // The initial value, null, is unique if no operation wrote it.
            let is_unique = self.writers(value).count() == usize::from(value != ValueId::NIL);
            if !is_unique {
                return None;
            }
            let reason = explainer.argue();
            if reason.kind == STALE_READ { Some(explainer.argument(reason)) } else { None }
        })
    }

    fn argue(&self) -> Reason<'a> {
        let mut reason = match self.observed(self.culprit) {
            Some(value) => self.about_value(value),
            None => self.no_order("No order of the operations before it leads to such a value."),
        };
        reason.steps.insert(0, format!("{}.", describe(self.culprit)));
        reason
    }

    /// Explains why the register did not have the value that the culprit observed.
    fn about_value(&self, observed: ValueId) -> Reason<'a> {
        let writers: Vec<_> = self.writers(observed).collect();
        let observed = self.history.values().json(observed);
        let value = describe_value(&observed);
        let not_failed: Vec<_> =
            writers.iter().copied().filter(|writer| writer.outcome() != Outcome::Fail).collect();
        let has_begun =
            |writer: &View<'_>| writer.invoked() < self.culprit.completed().unwrap_or(usize::MAX);
        match (writers.first(), not_failed.first()) {
            (None, _) if observed.is_null() => self.overwritten(None),
            (None, _) => {
                let step = format!("No operation wrote {value}.");
                Reason::new("value never written", vec![step], vec![])
            }
            (Some(writer), None) => {
                let step = format!(
                    "Only {} wrote {value} ({}). That write failed, so it had no effect.",
                    describe_process(*writer),
                    describe_interval(*writer)
                );
                Reason::new("aborted read", vec![step], vec![*writer])
            }
            (_, Some(writer)) if !not_failed.iter().any(has_begun) => {
                let step = format!(
                    "{value} was written only later, by {} ({}).",
                    describe_process(*writer),
                    describe_interval(*writer)
                );
                Reason::new("read from the future", vec![step], vec![*writer])
            }
            (_, Some(writer)) => self.overwritten(Some(*writer)),
        }
    }

    /// Explains that the register once had the value, and that a later write had certainly replaced
    /// it. Without a writer the value is the initial one.
    fn overwritten(&self, writer: Option<View<'a>>) -> Reason<'a> {
        let mut steps = Vec::new();
        let mut shown: Vec<View<'_>> = Vec::new();
        let settled = writer.and_then(|writer| self.settled(writer));
        if let Some(writer) = writer {
            steps.push(format!("The value was written by {}.", describe(writer)));
            shown.push(writer);
        }
        if let Some(seen) = settled
            && writer.is_some_and(|writer| writer != seen)
        {
            steps.push(format!("It was read by {}.", describe(seen)));
            shown.push(seen);
        }

        let since = settled.and_then(|settled| settled.completed());
        let Some((proof, later)) = self.replacement(writer, since) else {
            let mut reason =
                self.no_order("No order of the operations around it leads to that value.");
            reason.steps.splice(0..0, steps);
            reason.shown.extend(shown);
            return reason;
        };
        let value = if writer.is_some() { "It" } else { "The initial value" };
        steps.push(format!("{value} was definitely overwritten by {}.", describe(later)));
        shown.push(later);
        if proof != later {
            steps.push(format!("The new value was read by {}.", describe(proof)));
            shown.push(proof);
        }
        steps.push(format!(
            "That had completed before the {} began at {}.",
            self.culprit.f(),
            describe_begin(self.culprit)
        ));

        let hint = self.is_missing_since(later).then(|| {
            let write = describe_operation(later);
            format!("No operation after the acknowledged `{write}` observed it: it may be lost.")
        });
        Reason { hint, ..Reason::new(STALE_READ, steps, shown) }
    }

    fn no_order(&self, step: &str) -> Reason<'a> {
        // The core, as far as it helps a reader.
        let shown = self.core.iter().take(SHOWN_MAX).copied().collect();
        Reason::new(IMPOSSIBLE, vec![step.into()], shown)
    }

    /// Finds the first operation whose completion proves that a write had taken effect: the write
    /// itself, or one that observed its value.
    fn settled(&self, writer: View<'a>) -> Option<View<'a>> {
        let value = self.written(writer);
        let operations = self.operations.iter().copied();
        let proofs = operations.filter(|operation| {
            let is_proof = *operation == writer || self.saw(*operation, value);
            is_proof && *operation != self.culprit
        });
        let completed = proofs.filter(|operation| operation.completed().is_some());
        completed.min_by_key(|operation| operation.completed())
    }

    /// Finds a write that began after the value was certainly there (`since`), with the operation
    /// that proves that it had taken effect before the culprit began. The proof is the write
    /// itself, or an operation that observed its value.
    fn replacement(
        &self,
        writer: Option<View<'a>>,
        since: Option<usize>,
    ) -> Option<(View<'a>, View<'a>)> {
        let before_culprit = |operation: &View<'_>| {
            operation.completed().is_some_and(|end| end < self.culprit.invoked())
        };
        let is_later = |change: &View<'_>| {
            writer.is_none() || since.is_some_and(|since| since < change.invoked())
        };
        // Each proof costs a search for its writer, so those that cannot help are left out first.
        let may_be_later = |operation: &View<'_>| {
            writer.is_none() || since.is_some_and(|since| operation.completed() > Some(since))
        };
        let proofs =
            self.operations.iter().copied().filter(|operation| operation.outcome() == Outcome::Ok);
        proofs.filter(before_culprit).filter(may_be_later).rev().find_map(|proof| {
            let value = self.written(proof).or_else(|| self.observed(proof))?;
            if self.saw(self.culprit, Some(value)) {
                return None;
            }
            let change = self.writers(value).find(|change| change.outcome() != Outcome::Fail)?;
            let is_other = writer.is_none_or(|writer| writer.invoked() != change.invoked());
            if is_other && is_later(&change) { Some((proof, change)) } else { None }
        })
    }

    /// Returns the operations that write a value if they take effect, including failed ones.
    fn writers(&self, value: ValueId) -> impl Iterator<Item = View<'a>> {
        let explainer = *self;
        let writes = move |operation: &View<'_>| {
            explainer.are_same(explainer.written(*operation), Some(value))
        };
        self.operations.iter().copied().filter(writes)
    }

    /// Whether every operation that began after a write was acknowledged still observed the value
    /// that the culprit did.
    fn is_missing_since(&self, write: View<'_>) -> bool {
        if write.outcome() != Outcome::Ok {
            return false;
        }
        let Some(acknowledged) = write.completed() else { return false };
        let later = self.operations.iter().filter(|operation| operation.invoked() > acknowledged);
        let mut observed = later.filter_map(|operation| self.observed(*operation));
        observed.all(|value| self.saw(self.culprit, Some(value)))
    }

    fn possible_values(&self, core: &Register, possible: &[Dense]) -> String {
        let values: Vec<_> = possible
            .iter()
            .filter_map(|value| core.value(*value))
            .take(SHOWN_MAX)
            .map(|id| describe_value(&self.history.values().json(id)))
            .collect();
        match values.as_slice() {
            [] => "No value that the register may have had at that moment explains it.".into(),
            [value] => {
                format!("The only value that the register can have had at that moment is {value}.")
            }
            values => format!(
                "The values that the register can have had at that moment: {}.",
                values.join(", ")
            ),
        }
    }

    /// Returns the value that an operation observed.
    fn observed(&self, operation: View<'_>) -> Option<ValueId> {
        match (self.function(operation), operation.outcome()) {
            (Function::Read, Outcome::Ok) => Some(operation.id()),
            (Function::Cas, Outcome::Ok) => {
                self.history.values().pair(operation.id()).map(|(old, _)| old)
            }
            _ => None,
        }
    }

    /// Returns the value that an operation writes if it takes effect.
    fn written(&self, operation: View<'_>) -> Option<ValueId> {
        match self.function(operation) {
            Function::Write => Some(operation.id()),
            Function::Cas => self.history.values().pair(operation.id()).map(|(_, new)| new),
            _ => None,
        }
    }

    fn function(&self, operation: View<'_>) -> Function {
        self.functions[operation.operation().function as usize]
    }

    fn saw(&self, operation: View<'_>, value: Option<ValueId>) -> bool {
        self.are_same(self.observed(operation), value)
    }

    /// Whether both values are known and equal.
    fn are_same(&self, a: Option<ValueId>, b: Option<ValueId>) -> bool {
        a.zip(b).is_some_and(|(a, b)| self.history.values().same(a, b))
    }
}
