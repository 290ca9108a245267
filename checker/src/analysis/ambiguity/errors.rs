//! Errors and statuses that may say more than that an operation did not succeed. A read with the
//! status 404 after a successful put is harmless as a failure, but a violation if it found nothing.

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::{Cause, EventType, FORBIDDEN, Outcome, Shape, field_name};
use checker_base::import::status::{self, Hint};
use checker_base::import::wrapper::is_empty;
use checker_base::models::Model;
use checker_base::text::describe_value;
use checker_base::verdict::Verdict;
use checker_timeline::faults::faults;

use super::{Alternative, Case, Change, Kind, Op};

/// What an error may mean, with the words for it in the message.
const MEANINGS: [(Change, &str); 3] = [
    (Change::Negative, "that a read found nothing, or a cas another value (`mismatch`)"),
    (Change::Succeeded, "success (`ok`)"),
    (Change::Failed, "that the operation had no effect (`fail`)"),
];
/// The most errors that one message quotes.
const QUOTED_MAX: usize = 5;

/// Lists the stronger readings of errors.
pub(super) fn meanings(case: &Case<'_>) -> Vec<Alternative> {
    let errors = ambiguous_errors(case);
    let mut alternatives = Vec::new();
    for (change, meaning) in MEANINGS {
        let mut ops = Vec::new();
        for error in &errors {
            ops.extend(error.ops.iter().copied().filter(|op| error.may_mean(case, *op, change)));
        }
        let texts: BTreeSet<_> = ops.iter().filter_map(|op| op.view.error()).collect();
        let texts = texts.into_iter().take(QUOTED_MAX).map(|text| describe_value(&text.into()));
        let texts = Vec::from_iter(texts).join(" or ");
        alternatives.extend(change.of(ops, |_| {
            format!("whether {texts} means {meaning}, or an unknown outcome (a rule for `info`)")
        }));
    }
    alternatives
}

/// Lists the responses in a run that may say that a read found nothing, or a cas another value,
/// although its system file has no rule for them, or only too broad a `fail`.
pub(super) fn without_rule(case: &Case<'_>, kind: Kind) -> Vec<usize> {
    let mut by_text: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for op in case.ops().filter(|op| op.view.cause() == Some(Cause::Error)) {
        by_text.entry(op.view.error().unwrap_or_default()).or_default().push(op);
    }

    // If a rule has given that result, only a response that reads like it may mean it too.
    let has_rule = case.ops().any(|op| op.kind == kind && is_negative(case, op));
    let for_missing = codes_for_missing_keys(case);
    let mut places = Vec::new();
    for (text, ops) in by_text {
        // The status comes first, and counts for more than a word of the body.
        let hint = text.split(", ").find_map(Hint::of);
        let error = Error { hint, is_plain_failure: false, ..Error::new(case, text, ops) };
        if error.is_general || is_redirect(text) || (has_rule && hint.is_none()) {
            continue;
        }
        // A read has no effect, so a rule such as `fail: status != 200` takes "not found" along.
        let doubts_failure = kind == Kind::Read && !has_rule && for_missing.contains(code(text));
        for op in error.ops.iter().filter(|op| op.kind == kind) {
            let is_open = op.view.outcome() == Outcome::Info || doubts_failure;
            if is_open && error.may_be_negative(*op, true) {
                places.push(op.place);
            }
        }
    }
    places.sort_unstable();
    places
}

/// Returns the errors that reads got before the first fault only for keys without a write yet. That
/// is how the server says that a key is missing.
fn codes_for_missing_keys<'a>(case: &'a Case<'_>) -> BTreeSet<&'a str> {
    let first_fault = faults(case.history).iter().filter_map(|fault| fault.began).min();
    let mut written_at = BTreeMap::new();
    let mut for_unwritten = BTreeSet::new();
    let mut for_written = BTreeSet::new();
    for op in case.ops() {
        let Some(completed) = op.view.completed_time() else { continue };
        if first_fault.is_some_and(|began| began <= completed) {
            continue;
        }
        if op.kind != Kind::Read && op.is_ok {
            written_at.entry(op.view.key()).or_insert(completed);
        } else if op.kind == Kind::Read && op.view.cause() == Some(Cause::Error) {
            let written = written_at.get(&op.view.key());
            let is_written = written.is_some_and(|time| *time < op.view.invoked_time());
            let codes = if is_written { &mut for_written } else { &mut for_unwritten };
            codes.insert(code(op.view.error().unwrap_or_default()));
        }
    }
    &for_unwritten - &for_written
}

/// Returns the status or the exit code with which an error begins. Its text may name the key.
fn code(error: &str) -> &str {
    error.split(", ").next().unwrap_or_default()
}

/// Whether HTTP's status sends the client to another server, which says nothing about the object.
fn is_redirect(error: &str) -> bool {
    error.starts_with("status 3") || error.starts_with("status 421")
}

/// Whether a read found nothing, or the state of the object forbade an update.
fn is_negative(case: &Case<'_>, op: Op<'_>) -> bool {
    let has_nothing = match case.values().shape(op.value) {
        Shape::Nil | Shape::List([]) => true,
        // A register has 0 only if a client wrote it.
        Shape::Integer(0) => !case.returns_written(),
        _ => false,
    };
    let found_nothing = op.kind == Kind::Read && op.is_ok && has_nothing;
    found_nothing || op.view.cause() == Some(Cause::State)
}

/// Reads successes with an error as refusals. In `"status":200,"error":"nope"`, the status may only
/// say that the request returned.
pub(super) fn of_successes(case: &Case<'_>) -> Option<Alternative> {
    let errors = case.history.errors().filter(|text| !["", "0", "false"].contains(text));
    let errors = errors.filter(|text| status::of_word(text) != Some(EventType::Ok));
    let hints: BTreeMap<_, _> = errors.map(|text| (text, Hint::of(text))).collect();
    if !case.history.origin.is_inferred || hints.is_empty() {
        return None;
    }
    let ops = case.ops().filter(|op| op.is_ok).filter(|op| {
        let Some(hint) = op.view.error().and_then(|text| hints.get(text)) else { return false };
        match case.verdict {
            // A pass is tested against refusals, and a timeout is none.
            Verdict::Valid => op.kind == Kind::Conditional && *hint != Some(Hint::Unavailable),
            // Only a conditional update fails because there is no value.
            _ => op.kind == Kind::Conditional || *hint != Some(Hint::Absent),
        }
    });
    case.refusal().of(ops, |op| {
        let error = describe_value(&op.view.error().into());
        format!("whether it succeeded despite the error {error}")
    })
}

/// An error with its unsuccessful operations.
struct Error<'a> {
    text: &'a str,
    hint: Option<Hint>,
    /// Whether it may be a success. This is set only if it was read as *info* by default.
    may_be_success: Option<bool>,
    ops: Vec<Op<'a>>,
    /// Whether plain updates have it too, so that it is not about the state.
    is_general: bool,
    /// Whether it is a mere `failed`, or a `false` that can stand for nothing else.
    is_plain_failure: bool,
}

/// Lists the errors that may be about the state, or be successes.
fn ambiguous_errors<'a>(case: &'a Case<'_>) -> Vec<Error<'a>> {
    let origin = &case.history.origin;
    let texts = case.history.errors().filter(|text| match Hint::of(text) {
        // `quorum_timeout` leaves the outcome unknown, but `quorum_acked` may be a success.
        Some(Hint::Unavailable) => origin.status(text) == Some(true),
        _ if origin.status(text).is_some() || case.rows.is_some() => true,
        // A map is trusted. A native format states its outcomes too, so only a hint counts there.
        Some(_) => !origin.is_mapped && *text != FORBIDDEN,
        None => false,
    });
    let mut by_text: BTreeMap<_, _> = texts.map(|text| (text, Vec::new())).collect();
    if by_text.is_empty() {
        return Vec::new();
    }

    for op in case.ops().filter(|op| !op.is_ok) {
        if let Some(ops) = op.view.error().and_then(|text| by_text.get_mut(text)) {
            ops.push(op);
        }
    }

    by_text.into_iter().map(|(text, ops)| Error::new(case, text, ops)).collect()
}

/// Whether the outcome `false` may say that a read found nothing. It may if the file records
/// timeouts in another way, or if that convention is common and no read shows another.
fn may_false_be_a_miss(case: &Case<'_>) -> bool {
    let mut unknown = case.history.views().filter(|view| view.outcome() == Outcome::Info);
    let has_timeouts = unknown.any(|view| view.error().is_none());
    // `false` is how a read finds nothing in Go's `value, ok := get(key)`, and in most queues.
    let is_queue = matches!(case.model, Model::Queue | Model::Stack);
    let is_common = case.history.origin.has_ok_field || is_queue;
    let has_other_misses = case.successes(Kind::Read).any(|op| is_empty(case.values(), op.value));
    let follows_convention = is_common && !has_other_misses;
    has_timeouts || follows_convention
}

impl<'a> Error<'a> {
    fn new(case: &Case<'_>, text: &'a str, ops: Vec<Op<'a>>) -> Self {
        // A delete has no value, and its error may well say that it found nothing.
        let is_general = ops.iter().any(|op| op.kind == Kind::Update && !op.view.value().is_null());
        let is_plain_failure = match text {
            "false" => !may_false_be_a_miss(case),
            _ => text == "0" || status::of_word(text).is_some(),
        };
        let hint = Hint::of(text);
        let may_be_success = case.history.origin.status(text);
        Self { text, hint, may_be_success, ops, is_general, is_plain_failure }
    }

    /// Whether an operation with this error may have ended in another way.
    fn may_mean(&self, case: &Case<'_>, op: Op<'_>, change: Change) -> bool {
        // The outcome is a guess if the reader chose *info* for lack of a stated one.
        let has_only_error = case.rows.is_some_and(|rows| rows.all[op.place].has_error());
        let is_guess = self.may_be_success.is_some() || has_only_error;
        match (change, self.hint) {
            (Change::Negative, _) => self.may_be_negative(op, is_guess),
            (Change::Succeeded, _) if is_guess && is_printed_null(self.text) => true,
            (Change::Succeeded, Some(Hint::Absent | Hint::Mismatch)) => false,
            // An unknown status may be either a success or a definite failure.
            _ => self.may_be_success == Some(true),
        }
    }

    fn may_be_negative(&self, op: Op<'_>, is_guess: bool) -> bool {
        match op.kind {
            Kind::Read => self.may_be_miss(is_guess),
            _ => op.name == "cas" && self.may_be_mismatch(op, is_guess),
        }
    }

    /// Whether a read with this error may have found nothing.
    fn may_be_miss(&self, is_guess: bool) -> bool {
        match self.hint {
            // A stated failure is trusted with `no such host`, but not with `key x does not exist`.
            Some(Hint::Absent) => is_guess || status::is_about_key(self.text),
            Some(_) => false,
            None => is_guess && !self.is_general && !self.is_plain_failure,
        }
    }

    /// Whether a cas with this error may have found another value than it expected.
    fn may_be_mismatch(&self, op: Op<'_>, is_guess: bool) -> bool {
        let has_failed = op.view.outcome() == Outcome::Fail;
        // It was read as a mismatch already.
        if has_failed && self.text == FORBIDDEN {
            return false;
        }
        match self.hint {
            Some(Hint::Mismatch) if is_guess => true,
            _ if self.is_general => false,
            // A stated *info* is trusted, while a stated failure leaves its cause open.
            Some(Hint::Mismatch) | None => has_failed || is_guess,
            Some(_) => false,
        }
    }
}

/// Whether an error is the absence of one, which Go prints as `<nil>`.
fn is_printed_null(text: &str) -> bool {
    text.len() <= "<null>".len() && matches!(field_name(text).as_str(), "nil" | "null" | "none")
}
