//! Ignored parts that may say that a successful operation did not succeed, as `"swapped":false` or
//! `"code":409` do.
//!
//! A name alone does not distinguish an outcome from a label, so the rules also ask which
//! operations have each value. They compare with *hits*: reads that found something, and so
//! certainly succeeded.

use checker_base::history::{EventType, Shape, ValueId};
use checker_base::import::Part;
use checker_base::import::status::{self, Hint};
use checker_base::import::wrapper::is_empty;
use checker_base::text::name;
use rustc_hash::{FxHashMap, FxHashSet};

use super::{Alternative, Case, Change, Kind, Op};

/// A status has at most so many values.
const STATUSES_MAX: usize = 12;
/// With fewer hits, a value may be absent from them by chance.
const HITS_MIN: usize = 4;
/// A larger number, as in `"ttl":3600`, is not taken for an error code.
const CODE_MAX: i64 = 999;

/// Lists the other readings of successful operations that an ignored part may contradict.
pub(super) fn alternatives(case: &Case<'_>, parts: &[Part]) -> Vec<Alternative> {
    let responses = parts.iter().filter(|part| part.is_response).flat_map(|part| &part.entries);
    let confirmations = responses.filter(|(_, value)| *value == ValueId::TRUE);
    let confirmed = confirmations.map(|(place, _)| *place).collect();
    let mut alternatives = Vec::new();
    for part in parts {
        let candidates = Flag::new(case, part).candidates(&confirmed);
        for change in [Change::Negative, Change::Unknown] {
            let all = candidates.iter().filter(|(.., proposed)| *proposed == change);
            // The two values of a flag are not both the refusal, so each is tried separately.
            for is_set in [false, true] {
                let group = all.clone().filter(|(_, it, _)| (*it == ValueId::TRUE) == is_set);
                let Some((_, value, _)) = group.clone().next() else { continue };
                alternatives.extend(change.of(group.map(|(place, ..)| case.op(*place)), |op| {
                    let value = case.show(*value);
                    let f = name(op.view.f());
                    format!("the ignored `{}`, which is {value} for this {f}", part.name)
                }));
            }
        }
    }
    alternatives
}

/// The place of an operation, its value of the part, and how else the operation may have ended.
type Candidate = (usize, ValueId, Change);

/// A part as a possible outcome.
struct Flag<'a> {
    case: &'a Case<'a>,
    part: &'a Part,
    /// Whether its name says that `true` is a failure, as `timed_out` does.
    names_failure: bool,
    /// Whether its name says that `true` means that there is a value, as `found` does.
    names_presence: bool,
    /// Whether `true` is a success: it is the whole response, or has a name such as `swapped`.
    names_success: bool,
    /// Whether it is a field outside the response that plain updates use too. Such a field is not
    /// about a comparison, because plain updates make none.
    is_general: bool,
    /// Its values on hits.
    of_hits: FxHashSet<ValueId>,
    /// The functions whose successes have more than one value.
    varying: FxHashSet<u8>,
    /// The functions for which it says `ok` at least once, and so is a status.
    with_status: FxHashSet<u8>,
}

/// What a value of the part says.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Meaning {
    /// A truth value. An omitted flag is false.
    Bool(bool),
    /// An error, with what it seems to be about.
    Error(Option<Hint>),
    /// A word or code that is neither data nor a known status, such as `REJECTED` or -1.
    UnknownStatus,
    /// Data, or a success.
    Neutral,
}

impl<'a> Flag<'a> {
    fn new(case: &'a Case<'a>, part: &'a Part) -> Self {
        let field = part.name.rsplit('.').next().unwrap_or_default();
        let mut flag = Self {
            case,
            part,
            names_failure: status::is_failure(field),
            names_presence: status::is_presence(field),
            names_success: part.is_whole_response() || status::is_confirmation(field),
            is_general: false,
            of_hits: FxHashSet::default(),
            varying: FxHashSet::default(),
            with_status: FxHashSet::default(),
        };
        let is_constant = part.values().all(|value| Some(value) == part.values().next());
        let mut first_values = FxHashMap::default();
        for (op, value) in case.entries(part) {
            if op.kind == Kind::Update && !part.is_response {
                // An empty value may be an unused field, unless no operation has another value.
                flag.is_general |= is_constant || !is_empty(case.values(), value);
            }
            if is_hit(case, op) {
                flag.of_hits.insert(value);
            }
            if op.is_ok && *first_values.entry(op.function).or_insert(value) != value {
                flag.varying.insert(op.function);
            }
            if case.values().as_text(value).and_then(status::of_word) == Some(EventType::Ok) {
                flag.with_status.insert(op.function);
            }
        }
        flag
    }

    /// Applies all rules. The `confirmed` operations have a `true` somewhere in their responses.
    fn candidates(&self, confirmed: &FxHashSet<usize>) -> Vec<Candidate> {
        let entries = self.successes().chain(self.omitted());
        let mut found = self.unexpected_states(confirmed);
        let conditional = entries.clone().filter(|(op, _)| op.kind == Kind::Conditional);
        if self.may_refuse_with_either_value(conditional.clone().map(|(_, value)| value)) {
            found.extend(conditional.map(|(op, value)| (op.place, value, self.case.refusal())));
        }
        found.extend(self.updates_with_extra_field());
        found.extend(self.by_value(entries, confirmed));
        found
    }

    /// Lists the operations whose own value of the part suggests another outcome.
    fn by_value(
        &self,
        entries: impl Iterator<Item = (Op<'a>, ValueId)>,
        confirmed: &FxHashSet<usize>,
    ) -> Vec<Candidate> {
        let error_codes = self.codes_by_frequency();
        // Finding a meaning can take a pass over the part, so it is done once for each value.
        let mut meanings = FxHashMap::default();
        let mut found = Vec::new();
        for (op, value) in entries {
            let meaning = *meanings.entry(value).or_insert_with(|| self.meaning(value));
            let mut change = if self.is_harmless(value) {
                None
            } else if op.kind == Kind::Read {
                self.change_of_read(op, value, meaning)
            } else if meaning == Meaning::UnknownStatus && confirmed.contains(&op.place) {
                // A `true` in the response outweighs a word that is not known to be an error.
                None
            } else {
                self.change_of_update(op, meaning)
            };

            // Where a value says nothing by itself, its frequency decides. But beside a stated
            // outcome, a plain response is no second one.
            let says_nothing = matches!(meaning, Meaning::Neutral | Meaning::UnknownStatus);
            let is_settled = self.part.is_whole_response() && self.has_stated_outcome(op);
            let may_be_error_code = says_nothing && error_codes.contains(&value) && !is_settled;
            if change.is_none() && may_be_error_code {
                change = Some(Change::Unknown);
            }
            if let Some(change) = change {
                found.push((op.place, value, change));
            }
        }
        found
    }

    /// Lists the operations that lack a flag which is only ever `true`. Go's `omitempty` leaves out
    /// `false`, so a cas without `swapped` may have been refused if another has `"swapped":true`.
    fn omitted(&self) -> Vec<(Op<'a>, ValueId)> {
        let is_only_true = self.part.values().all(|value| value == ValueId::TRUE);
        if !is_only_true || self.names_failure || self.is_general {
            return Vec::new();
        }
        let present = self.part.by_place();
        let functions: FxHashSet<_> = self.successes().map(|(op, _)| op.function).collect();
        // A read that returned null has found nothing, with or without the flag.
        let reads = self.case.successes(Kind::Read).filter(|op| op.value != ValueId::NIL);
        let all = self.case.successes(Kind::Conditional).chain(reads);
        let all = all.filter(|op| functions.contains(&op.function));
        all.filter(|op| !present.contains_key(&op.place)).map(|op| (op, ValueId::NIL)).collect()
    }

    /// Finds conditional updates that returned another value or owner than they expected. A cas
    /// from 7 to 6 that returns 5 was refused, if the part is the state that it found.
    fn unexpected_states(&self, confirmed: &FxHashSet<usize>) -> Vec<Candidate> {
        let case = self.case;
        let values = self.case.values();
        let unconfirmed = self.successes().filter(|(op, _)| !confirmed.contains(&op.place));
        let states = unconfirmed.filter(|(op, value)| match op.name {
            "cas" => !self.is_general,
            // An owner is a string. A number would be a token.
            "acquire" => self.part.is_response && values.as_text(*value).is_some(),
            _ => false,
        });
        // A part that is always 1 may mean `true`, so it is not enough to withhold a pass.
        let is_truth = states.clone().all(|(_, value)| values.as_integer(value) == Some(1));
        let is_certain = self.part.is_response && !is_truth;
        let change = if is_certain { case.refusal() } else { Change::Unknown };

        let mut found = Vec::new();
        let mut shows_other_write = false;
        for (op, value) in states {
            let is_written = case.written.contains(&value);
            if !is_written && !is_empty(values, value) {
                return Vec::new(); // The object never had this value, so the part is not its state.
            }
            let argument = case.history.recorded()[op.place].argument;
            let (expected, new) = values.pair(argument).unwrap_or((argument, argument));
            if value != expected {
                found.push((op.place, value, change));
                // The new value may be a mere echo of the request.
                shows_other_write |= is_written && value != new;
            }
        }
        if shows_other_write { found } else { Vec::new() }
    }

    /// Whether `true` may be the refusal as well as `false`, as in `"lost":true`. It takes the
    /// values of the conditional updates.
    fn may_refuse_with_either_value(&self, flags: impl Iterator<Item = ValueId> + Clone) -> bool {
        let has = |wanted| flags.clone().any(|value| value == wanted);
        if self.is_general || self.names_presence || !has(ValueId::TRUE) {
            return false;
        }
        // If the flag varies, its name is not trusted to say which value is the refusal.
        let varies = has(ValueId::FALSE) || has(ValueId::NIL);
        // Otherwise `true` is harmless if the name explains it, or if an operation has it that
        // cannot have been refused.
        let has_known_name = self.names_success || self.part.is_metadata();
        let mut unconditional = self.successes().filter(|(op, _)| op.kind != Kind::Conditional);
        let is_explained = has_known_name || unconditional.any(|(_, it)| it == ValueId::TRUE);
        varies || !is_explained
    }

    /// Lists the plain updates with a flag or code that other calls of their function and all hits
    /// lack. Go omits empty fields, so the one put with `"code":14` may be the one that failed.
    fn updates_with_extra_field(&self) -> Vec<Candidate> {
        let case = self.case;
        let part = self.part;
        if part.is_response || part.is_metadata() || !self.of_hits.is_empty() {
            return Vec::new();
        }
        let present = part.by_place();
        let lacking = case.successes(Kind::Update).filter(|op| !present.contains_key(&op.place));
        let functions: FxHashSet<_> = lacking.map(|op| op.function).collect();
        let suspects = self
            .successes()
            .filter(|(op, _)| !self.has_stated_outcome(*op) && functions.contains(&op.function));
        let extra = suspects.filter(|(_, value)| match case.values().shape(*value) {
            // Error codes are small or negative, unlike times and sizes.
            Shape::Integer(..=CODE_MAX) => !part.is_identifier(),
            shape => matches!(shape, Shape::Bool(_)),
        });
        extra.map(|(op, value)| (op.place, value, Change::Unknown)).collect()
    }

    /// Lists the values that occur like error codes, whatever the part is called. If all hits and
    /// most puts have `x: 3`, a put with `x: 8` may have failed.
    fn codes_by_frequency(&self) -> FxHashSet<ValueId> {
        let case = self.case;
        let values = self.case.values();
        let mut updates_by_value = FxHashMap::<_, usize>::default();
        for (op, value) in self.successes() {
            *updates_by_value.entry(value).or_default() += usize::from(op.kind == Kind::Update);
        }
        // A status has few values, of which only one stands for success.
        let may_be_status = updates_by_value.len() <= STATUSES_MAX && self.of_hits.len() <= 1;
        if !may_be_status || case.ops().filter(|op| is_hit(case, *op)).count() < HITS_MIN {
            return FxHashSet::default();
        }

        let half_of_updates = case.successes(Kind::Update).count().div_ceil(2).max(1);
        updates_by_value.retain(|value, updates| {
            // Neither a success of HTTP, nor the value of hits, nor an unset field is an error.
            let is_http_success = matches!(values.as_integer(*value), Some(200..300));
            if is_http_success || self.of_hits.contains(value) || is_empty(values, *value) {
                return false;
            }
            // A written value in a response is data.
            let is_data = self.part.is_response && case.written.contains(value);
            !is_data && *updates < half_of_updates
        });
        updates_by_value.into_keys().collect()
    }

    /// Whether a general field has this value on hits, which certainly succeeded.
    fn is_harmless(&self, value: ValueId) -> bool {
        // If no hit has `true`, `false` may only say that the field does not apply to reads.
        let may_be_unused = value == ValueId::FALSE && !self.of_hits.contains(&ValueId::TRUE);
        self.is_general && self.of_hits.contains(&value) && !may_be_unused
    }

    fn meaning(&self, value: ValueId) -> Meaning {
        let is_written = self.case.written.contains(&value);
        match self.case.values().shape(value) {
            Shape::Nil => Meaning::Bool(false),
            Shape::Bool(true) | Shape::Integer(1) if self.names_failure => Meaning::Error(None),
            Shape::Bool(false) | Shape::Integer(0) if self.names_failure => Meaning::Neutral,
            Shape::Bool(truth) => Meaning::Bool(truth),
            Shape::Integer(number) => self.meaning_of_number(number, is_written),
            Shape::Text(text) if !is_written => self.meaning_of_word(text),
            _ => Meaning::Neutral,
        }
    }

    fn meaning_of_number(&self, number: i64, is_written: bool) -> Meaning {
        let name = self.part.name.to_lowercase();
        let names_status = name.ends_with("code") || name.ends_with("status");
        let numbers = self.part.values().map(|value| self.case.values().as_integer(value));
        let mut others = numbers.filter(|other| *other != Some(number));
        match number {
            1 if !self.names_success && status::is_error(&self.part.name) => Meaning::Error(None),
            // A cas with `"rows":0` changed nothing.
            0 if !self.is_general && self.is_binary() => Meaning::Bool(false),
            // These are the usual codes for success.
            0 | 1 | 200..300 => Meaning::Neutral,
            400..600 if names_status => Meaning::Error(Hint::of(&number.to_string())),
            // Other numbers in a record are often the recorder's own, such as a count of retries.
            _ if !self.part.is_response => Meaning::Neutral,
            _ if names_status => Meaning::UnknownStatus,
            // Without such a name, the number must not be data, a count or a version. Those are not
            // negative, and do not jump between 200 and 409.
            _ if is_written => Meaning::Neutral,
            ..0 => Meaning::UnknownStatus,
            400..500 if others.all(|it| matches!(it, Some(200..205))) => Meaning::UnknownStatus,
            _ => Meaning::Neutral,
        }
    }

    fn meaning_of_word(&self, text: &str) -> Meaning {
        let is_word = !text.is_empty() && !text.contains(|it: char| it.is_ascii_digit());
        match (status::of_word(text), Hint::of(text)) {
            (Some(EventType::Ok), _) => Meaning::Neutral,
            // Unlike `not_leader`, this is the role of a node.
            _ if text.eq_ignore_ascii_case("leader") => Meaning::Neutral,
            (None, None) if is_word && !self.is_general => Meaning::UnknownStatus,
            // A word in a general field is a label, such as `"fault":"partition"`.
            (None, None) => Meaning::Neutral,
            (_, hint) => Meaning::Error(hint),
        }
    }

    /// Whether the part is always 0 or 1, as a count of changed rows is. If responses of other than
    /// conditional updates have it too, 0 may be an unset field of a struct that all of them share.
    fn is_binary(&self) -> bool {
        self.case.entries(self.part).all(|(op, value)| {
            let may_be_unused = self.part.is_response && op.kind != Kind::Conditional;
            matches!(self.case.values().as_integer(value), Some(0 | 1)) && !may_be_unused
        })
    }

    /// Decides whether the result of a read may be a placeholder.
    fn change_of_read(&self, op: Op<'_>, value: ValueId, meaning: Meaning) -> Option<Change> {
        let has_result = op.value != ValueId::NIL;
        let says_absent = match meaning {
            Meaning::Bool(false) => self.names_presence,
            Meaning::Error(hint) => hint == Some(Hint::Absent),
            _ => false,
        };
        if says_absent {
            // `{"value":0,"found":false}` found nothing. A null result says that already.
            return has_result.then_some(Change::Negative);
        }

        // A hit has succeeded, so a value that hits have is no error.
        if is_hit(self.case, op) || self.of_hits.contains(&value) {
            return None;
        }

        match meaning {
            Meaning::Neutral => None,
            Meaning::Error(_) => Some(Change::Unknown),
            // Beside 0 or `""`, `false` may mean no value. Beside null, it can only add a failure.
            Meaning::Bool(false) if !self.is_general && has_result => Some(self.case.refusal()),
            Meaning::Bool(false) if !self.is_general => Some(Change::Unknown),
            _ if self.names_presence => None,
            // Any other value counts only if it sets this read apart from others.
            _ => self.varying.contains(&op.function).then_some(Change::Unknown),
        }
    }

    /// Decides whether an update may have been refused, or may have failed.
    fn change_of_update(&self, op: Op<'_>, meaning: Meaning) -> Option<Change> {
        // A successful update may well return `{"ok":true,"found":false}`.
        if self.names_presence {
            return None;
        }

        let is_conditional = op.kind == Kind::Conditional;
        let refusal = self.case.refusal();
        match meaning {
            Meaning::Neutral => None,
            // A timeout says nothing about the state, so it is no refusal.
            Meaning::Error(Some(Hint::Unavailable)) => Some(Change::Unknown),
            Meaning::Bool(false) | Meaning::Error(_) if is_conditional => {
                Some(if self.is_general { Change::Unknown } else { refusal })
            }
            Meaning::UnknownStatus if is_conditional => {
                Some(if self.part.is_response { refusal } else { Change::Unknown })
            }
            // A plain update needs no earlier value.
            Meaning::Error(Some(Hint::Absent)) => None,
            Meaning::Error(_) => Some(Change::Unknown),
            // What a delete returns does not change its effect.
            _ if self.case.implies_value(op) => None,
            // For example, one put says `duplicate` where others say `ok`.
            Meaning::UnknownStatus if self.with_status.contains(&op.function) => Some(refusal),
            // Any other value counts only if it sets this update apart from others.
            _ => self.varying.contains(&op.function).then_some(Change::Unknown),
        }
    }

    /// Lists the successful operations that have the part, each with its value.
    fn successes(&self) -> impl Iterator<Item = (Op<'a>, ValueId)> + Clone {
        self.case.entries(self.part).filter(|(op, _)| op.is_ok)
    }

    /// Whether the file or its map states how an operation ended.
    fn has_stated_outcome(&self, op: Op<'_>) -> bool {
        let Case { rows, history, .. } = self.case;
        rows.map_or(!history.origin.succeeds_by_default, |rows| rows.all[op.place].has_outcome)
    }
}

/// Whether an operation is a successful read whose result cannot be a placeholder.
fn is_hit(case: &Case<'_>, op: Op<'_>) -> bool {
    match case.values().shape(op.value) {
        Shape::List([]) | Shape::Integer(-1) => false,
        _ => op.is_ok && op.kind == Kind::Read && !is_empty(case.values(), op.value),
    }
}
