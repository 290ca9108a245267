//! Decides if a last line without a newline is whole. Many tools write none at the end, and a
//! recorder that was killed may have written `1` of `17`.

use std::borrow::Cow;

use super::collected::Collected;
use crate::history::{Access, EventType, History, Shape, ValueId};

/// The kind of the last field of the last line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LastWord {
    /// Nothing that a verdict could rest on.
    Whole,
    /// Something that may go on, and would then say something else.
    CutOff,
    /// A value.
    Value,
    /// The time at which the operation ended.
    End,
}

/// The only error that a verdict may rest on: a `cas` saw another value than it expected.
const MISMATCH: &str = "mismatch";

impl LastWord {
    /// Whether the error of a failed operation may go on and say more: [`Self::CutOff`] then.
    pub(crate) fn of_failure(failure: Option<(&str, &str)>) -> Option<Self> {
        let (f, error) = failure?;
        let is_cas = matches!(f, "cas" | "compare-and-set" | "compare_and_set");
        if is_cas && may_become_mismatch(error) { Some(Self::CutOff) } else { None }
    }

    /// Whether the last line is whole, as far as the lines above it show.
    pub(crate) fn is_whole(
        self,
        above: &[Collected],
        last: &[Collected],
        history: &History,
    ) -> bool {
        match self {
            Self::Whole => true,
            Self::CutOff => false,
            Self::Value => last.iter().all(|last| is_whole_value(above, last, history)),
            // Nothing follows the latest end, so it makes no difference if it was later.
            Self::End => {
                let end = last.last().map_or(0, |last| last.event.time);
                above.iter().all(|above| above.event.time <= end)
            }
        }
    }
}

/// Whether an error is the begin of [`MISMATCH`], and not all of it.
pub(crate) fn may_become_mismatch(error: &str) -> bool {
    error.len() < MISMATCH.len() && MISMATCH.starts_with(error.trim_start_matches(':'))
}

/// The operations that read only what others stored.
const READS: [&str; 5] = ["read", "get", "dequeue", "deq", "cas"];

/// Whether an operation stores its argument. No model has resolved the aliases yet.
fn stores(f: &str) -> bool {
    Access::of(f) == Access::Store || matches!(f, "set" | "enq")
}

/// Whether the value at the end of the file can be trusted to be whole. It can if it repeats the
/// argument of its operation, or if a client stored it and no longer value begins with it. Had it
/// been truncated even so, no client would have written the whole value.
fn is_whole_value(above: &[Collected], last: &Collected, history: &History) -> bool {
    let Some(word) = word(history, last.event.value) else { return true };
    let clients = || above.iter().filter(|collected| collected.is_client());
    let is_same = |above: &Collected| {
        above.event.event_type == EventType::Invoke && above.event.value == last.event.value
    };
    let begin = clients().rfind(|above| above.event.process == last.event.process);
    if last.is_completion() && begin.is_some_and(is_same) {
        return true;
    }

    let f = |line: &Collected| history.functions.name(line.event.function).unwrap_or_default();
    let is_longer = |value: &ValueId| {
        let longer = self::word(history, *value);
        longer.is_some_and(|longer| longer.len() > word.len() && longer.starts_with(&*word))
    };
    let goes_on = |Collected { event, .. }: &Collected| {
        let elements = history.values.list(event.value).unwrap_or_default();
        is_longer(&event.value) || elements.iter().any(is_longer)
    };
    let was_stored = clients().any(|above| is_same(above) && stores(f(above)));
    let only_reads_and_stores =
        clients().all(|above| READS.contains(&f(above)) || stores(f(above)));
    was_stored && only_reads_and_stores && !clients().any(goes_on)
}

/// Returns a number or a text as written. Any other value would be visibly incomplete.
fn word(history: &History, value: ValueId) -> Option<Cow<'_, str>> {
    match history.values.shape(value) {
        Shape::Integer(number) => Some(number.to_string().into()),
        Shape::Number(number) => Some(number.to_string().into()),
        Shape::Text(text) => Some(text.into()),
        _ => None,
    }
}
