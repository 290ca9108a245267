//! The argument that an object is not linearizable, and the violation that reports it.

use std::borrow::Cow;

use checker_base::history::{History, Object, Outcome, View};
use checker_base::models::Model;
use checker_base::report::{Fingerprint, OperationReport, Violation};
use checker_base::text::{
    describe_moment, describe_operation, describe_process, describe_value, object_name,
};

/// More operations or values than this do not help a reader.
pub(super) const SHOWN_MAX: usize = 12;
/// The kind of a violation for which there is no simpler argument than that every order fails.
pub(super) const IMPOSSIBLE: &str = "impossible result";

/// Why an object is not linearizable.
#[derive(Debug)]
pub(super) struct Contradiction {
    /// The places of operations that are not linearizable by themselves.
    pub(super) core: Vec<u32>,
    /// The explanation.
    pub(super) argument: Argument,
}

/// The steps that lead to a contradiction.
#[derive(Debug)]
pub(super) struct Argument {
    /// The name of the violation: `out of order`, `lost value`, …
    pub(super) kind: Cow<'static, str>,
    /// The place of the operation that cannot have had its result.
    pub(super) culprit: u32,
    /// The steps, one sentence each.
    pub(super) steps: Vec<String>,
    /// The places of the operations to list beside the culprit.
    pub(super) shown: Vec<u32>,
}

impl Argument {
    /// Returns the places of the operations to list, in order of invocation.
    pub(super) fn listed(&self) -> Vec<u32> {
        let mut places = [&self.shown[..], &[self.culprit]].concat();
        places.sort_unstable();
        places.dedup();
        places
    }

    fn fingerprint(&self, history: &History, model: Model) -> Fingerprint {
        let culprit = history.view(self.culprit as usize);
        let object = object_name(culprit, noun(model));
        Fingerprint::of_object(&self.kind, culprit.key().is_some(), &object)
    }

    /// Builds the report of the violation.
    pub(super) fn violation(self, history: &History, model: Model) -> Violation {
        let culprit = history.view(self.culprit as usize);
        let listed: Vec<_> = self.listed().iter().map(|at| history.view(*at as usize)).collect();

        // A culprit with unknown outcome has no completion, so the last listed one dates it.
        let ends = listed.iter().filter_map(View::completed);
        let end = culprit.completed().or_else(|| ends.max()).unwrap_or_else(|| culprit.invoked());
        let at = describe_moment(history, end);
        let object = object_name(culprit, noun(model));
        Violation::new(
            self.fingerprint(history, model),
            format!("{object}: {} at {at}: {}", self.kind, claim(culprit)),
            self.steps,
        )
        .at(history.time(end))
        .on_key(culprit.key().map(Cow::into_owned))
        .with_operations(listed.into_iter().map(OperationReport::of).collect())
    }
}

/// Names the object of a model.
pub(super) fn noun(model: Model) -> &'static str {
    match model {
        Model::Register | Model::CasRegister => "the register",
        Model::MultiRegister => "the map",
        Model::Kv => "the text",
        Model::Counter => "the counter",
        Model::Set => "the set",
        Model::Queue => "the queue",
        Model::Stack => "the stack",
        Model::Lock | Model::Mutex => "the lock",
        Model::List => "the list",
        _ => "the object",
    }
}

/// Returns the place of an operation in its history.
pub(super) fn place_of(history: &History, operation: View<'_>) -> u32 {
    let invoked = operation.operation().invoked;
    history.operations().partition_point(|other| other.invoked < invoked) as u32
}

/// Lists the operations of an object. A pass over the whole history for each violated key would
/// take quadratic time.
pub(super) fn views<'a>(
    history: &'a History,
    object: &Object<'_>,
) -> impl Iterator<Item = View<'a>> {
    object.iter().map(|(place, _)| history.view(place as usize))
}

/// Says what the culprit returned.
fn claim(culprit: View<'_>) -> String {
    let process = describe_process(culprit);
    let operation = describe_operation(culprit);
    match culprit.outcome() {
        Outcome::Ok => format!("{process} got ok for {operation}"),
        Outcome::Fail if culprit.f() == "cas" => {
            let expected = describe_value(&culprit.value()[0]);
            format!("{process} was told that the value was not {expected}")
        }
        _ => format!("{process} began {operation}"),
    }
}
