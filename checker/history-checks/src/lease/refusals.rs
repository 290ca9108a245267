//! Finds the responses that may be refusals although their operations are recorded as `ok`, such as
//! 0 where others return 1, null where others return "OK", or "busy".

use checker_base::history::{
    FORBIDDEN, History, OUTPUT, Operation, Recorded, Shape, ValueId, Values, field_name,
};
use rustc_hash::{FxHashMap, FxHashSet};

use super::super::growing::is_counted;
use super::lines::{Action, Ending, Line, first};

const SUCCESS_WORDS: &str = "ok true yes success successful succeeded granted acquired locked \
                             renewed extended refreshed accepted written stored applied done";
const REFUSAL_WORDS: &str = "no not nil none null false err error fail failed failure busy taken \
                             already denied refused rejected expired lost stale fenced conflict \
                             timeout unavailable invalid";
/// The keys of a map that show the result, the most informative first.
const RESULT_KEYS: &str = "ok success succeeded acquired granted locked renewed accepted status \
                           result outcome state code token fencing_token fence revision";

/// Changes the lines as if the doubtful responses were refusals. Returns the place of the first
/// changed operation, and prefers one that is no longer a success.
pub(super) fn reread(history: &History, lines: &mut [Line]) -> Option<u32> {
    let mut found = if states_refusals(history) {
        Vec::new()
    } else {
        refuse_other_holders(history.values(), lines)
    };

    let mut grants_say_yes = false;
    for action in [Action::Acquire, Action::Renew, Action::Write] {
        let responses = Responses::of(history, lines, action, grants_say_yes);
        grants_say_yes |= responses.counts.contains_key(&Kind::Yes);
        for (at, kind) in &responses.kinds {
            let line = &mut lines[*at];
            if let Some(ending) = responses.other_ending(*kind) {
                line.ending = ending;
            } else if !responses.is_status(*kind) {
                continue;
            }
            line.response = ValueId::NIL;
            line.unnamed_number = ValueId::NIL;
            found.push((line.is_ok(), line.place));
        }
    }
    found.into_iter().min().map(|(_, place)| place)
}

/// Whether the history records the refusal of an `acquire` as such.
fn states_refusals(history: &History) -> bool {
    let acquire = history.function("acquire");
    let forbidden = history.error(FORBIDDEN);
    let mut acquires = history.operations().iter().filter(|it| Some(it.function) == acquire);
    acquires.any(|it| it.value == ValueId::FALSE || history.is_error(it, forbidden))
}

/// Rereads the responses that name another owner: a server may return the current holder. A bare
/// number is a token.
fn refuse_other_holders(values: &Values, lines: &mut [Line]) -> Vec<(bool, u32)> {
    let requester = |line: &Line| first([line.argument, line.owner]);
    let acquires = lines.iter().filter(|line| line.action == Action::Acquire);
    let owners: FxHashSet<_> = acquires.map(requester).collect();
    let mut found = Vec::new();
    for line in lines.iter_mut().filter(|line| line.is_ok() && line.action != Action::Write) {
        let name = if is_counted(values, line.response) { ValueId::NIL } else { line.response };
        let holder = first([line.holder, name]);
        let is_own = holder == line.owner && line.holder != holder;
        let is_other = !is_own && ![ValueId::NIL, requester(line), line.lock].contains(&holder);
        let are_known_owners = requester(line) != ValueId::NIL
            && owners.contains(&holder)
            && owners.contains(&requester(line));
        if is_other && are_known_owners {
            line.ending = Ending::Refused;
            line.response = ValueId::NIL;
            found.push((false, line.place));
        }
    }
    found
}

/// What a response says about the result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Kind {
    Yes,
    No,
    Null,
    Zero,
    One,
    /// Numbers that are also status codes of HTTP.
    HttpOk,
    HttpError,
    Number,
    Text(ValueId),
    Other,
}

impl Kind {
    fn of(values: &Values, id: ValueId) -> Self {
        match values.shape(id) {
            Shape::Nil | Shape::List([]) | Shape::Map([]) | Shape::Text("") => Self::Null,
            Shape::Bool(true) => Self::Yes,
            Shape::Bool(false) => Self::No,
            Shape::Integer(number) => Self::of_number(number),
            Shape::Number(number) => {
                number.as_f64().map_or(Self::Number, |it| Self::of_number(it.ceil() as i64))
            }
            Shape::Text(text) => match text.parse() {
                Ok(number) => Self::of_number(number),
                Err(_) if is_counted(values, id) => Self::Number,
                Err(_) => Self::of_text(text).unwrap_or(Self::Text(id)),
            },
            Shape::List([head, ..]) => Self::of(values, *head),
            Shape::Map(entries) => Self::of_map(values, entries),
        }
    }

    fn of_number(number: i64) -> Self {
        match number {
            ..0 => Self::No,
            0 => Self::Zero,
            1 => Self::One,
            200..=204 => Self::HttpOk,
            400..600 => Self::HttpError,
            _ => Self::Number,
        }
    }

    fn of_text(text: &str) -> Option<Self> {
        let name = field_name(text);
        let has = |words: &str| words.split(' ').any(|word| name.split('_').any(|it| it == word));
        if has(REFUSAL_WORDS) {
            Some(Self::No)
        } else if has(SUCCESS_WORDS) {
            Some(Self::Yes)
        } else {
            None
        }
    }

    fn of_map(values: &Values, entries: &[[ValueId; 2]]) -> Self {
        let named = |entry: &[ValueId; 2]| (field_name(&values.words(entry[0])), entry[1]);
        let entries: Vec<_> = entries.iter().map(named).collect();
        let get = |key: &str| entries.iter().find(|(name, _)| name == key).map(|(_, id)| *id);
        let is_error =
            |id| id != ValueId::FALSE && !matches!(Self::of(values, id), Self::Null | Self::Zero);
        if ["error", "err"].into_iter().filter_map(get).any(is_error) {
            return Self::No;
        }

        if let Some(result) = RESULT_KEYS.split(' ').find_map(get) {
            return Self::of(values, result);
        }
        if let [(_, only)] = entries.as_slice() {
            return Self::of(values, *only);
        }
        let has_false = entries.iter().any(|(_, id)| *id == ValueId::FALSE);
        if has_false { Self::No } else { Self::Other }
    }
}

/// The responses to the successful operations of one action.
#[derive(Default)]
struct Responses {
    /// The index of each line, with the kind of its response.
    kinds: Vec<(usize, Kind)>,
    /// The number of responses of each kind.
    counts: FxHashMap<Kind, usize>,
    /// Whether the action is `acquire`.
    are_grants: bool,
    /// Whether null stands out, even if this action returns nothing else.
    expects_word: bool,
    /// Whether the tokens begin at 0.
    counts_from_zero: bool,
}

impl Responses {
    fn of(history: &History, lines: &[Line], action: Action, grants_say_yes: bool) -> Self {
        let values = history.values();
        let own = (0..lines.len()).filter(|at| lines[*at].action == action && lines[*at].is_ok());
        // An output that only acknowledges is kept in a field, and differs from null.
        let outputs = history.field(OUTPUT);
        let recorded = |at: usize| {
            let place = lines[at].place as usize;
            let Recorded { argument, response } = history.recorded()[place];
            Recorded { argument, response: first([response, outputs.get(place)]) }
        };

        // A response that only repeats its argument says nothing about the result.
        let repeats = |at: usize| {
            let Recorded { argument, response } = recorded(at);
            argument != ValueId::NIL && values.same(argument, response)
        };
        let has_informative_response =
            own.clone().any(|at| !repeats(at) && recorded(at).response != ValueId::NIL);
        let mut all = Self { are_grants: action == Action::Acquire, ..Self::default() };

        // Protobuf omits a flag that is false: `{"revision":5}` beside `{"succeeded":true,…}`.
        let is_map = |at: usize| matches!(values.shape(recorded(at).response), Shape::Map(_));
        let says_yes = |at: usize| match values.shape(recorded(at).response) {
            Shape::Map(entries) => entries.as_flattened().contains(&ValueId::TRUE),
            _ => false,
        };
        let has_flag = own.clone().any(says_yes);
        let omits_flag = |at: usize| has_flag && is_map(at) && !says_yes(at);

        for at in own.filter(|at| has_informative_response || !repeats(*at)) {
            let kind = match Kind::of(values, recorded(at).response) {
                Kind::Null if all.are_grants && lines[at].token != ValueId::NIL => Kind::Number,
                Kind::Text(_) | Kind::No | Kind::Other if repeats(at) => continue,
                Kind::Number | Kind::One | Kind::HttpOk | Kind::HttpError if omits_flag(at) => {
                    Kind::No
                }
                kind => kind,
            };
            all.kinds.push((at, kind));
            *all.counts.entry(kind).or_default() += 1;
        }

        all.expects_word = grants_say_yes && !follows_own_grant(history, lines, action);
        all.counts_from_zero = all.are_grants && all.begins_with_zero(history, lines);
        all
    }

    /// Whether each 0 was returned before any other request for its lock began.
    fn begins_with_zero(&self, history: &History, lines: &[Line]) -> bool {
        let mut ends = FxHashMap::default();
        for (at, kind) in &self.kinds {
            let Operation { key, invoked, completed, .. } =
                history.operations()[lines[*at].place as usize];
            let lock = (key, lines[*at].lock);
            let is_zero = *kind == Kind::Zero;
            // Each lock remembers when its last request ended, if that returned 0.
            let Some(previous) = ends.insert(lock, is_zero.then_some(completed)) else { continue };
            let overlaps_zero = previous.is_some_and(|end| end >= invoked);
            if is_zero || overlaps_zero {
                return false;
            }
        }
        true
    }

    /// Returns how an operation may have ended instead. That is unknown where the responses differ
    /// and do not show which one is the success.
    fn other_ending(&self, kind: Kind) -> Option<Ending> {
        let has = |kind| self.counts.contains_key(&kind);
        let is_mixed = self.counts.len() > 1;
        let has_success = [Kind::Yes, Kind::One, Kind::HttpOk, Kind::Number].into_iter().any(has);
        // As with exit codes, 0 may be the success.
        let is_zero_first = || {
            let (_, first_kind) = self.kinds[0];
            first_kind == Kind::Zero && !self.counts_from_zero && !has(Kind::Number)
        };
        let may_be_http = || has(Kind::HttpOk) || !self.are_grants;

        match kind {
            Kind::No => Some(Ending::Refused),
            Kind::Zero if self.counts_from_zero => None,
            Kind::Zero | Kind::One if is_mixed && is_zero_first() => Some(Ending::Unknown),
            Kind::Zero if is_mixed || !self.are_grants => Some(Ending::Refused),
            Kind::Null if is_mixed && !has_success => Some(Ending::Unknown),
            Kind::Null if is_mixed || self.expects_word => Some(Ending::Refused),
            Kind::HttpError if !has(Kind::Number) && may_be_http() => Some(Ending::Refused),
            Kind::Text(_) | Kind::Other if has_success => Some(Ending::Unknown),
            Kind::Text(_) if is_mixed && self.counts[&kind] > 1 => Some(Ending::Unknown),
            _ => None,
        }
    }

    /// Whether a number that `acquire` returns may mean success, and be no token.
    fn is_status(&self, kind: Kind) -> bool {
        let has = |kind| self.counts.contains_key(&kind);
        let has_refusal = [Kind::No, Kind::Null, Kind::Zero].into_iter().any(has);
        let is_code = match kind {
            Kind::HttpOk => true,
            Kind::One => has_refusal,
            _ => false,
        };
        let may_be_status = self.are_grants && is_code && !has(Kind::Number);
        may_be_status && self.counts[&kind] > 1
    }
}

/// Whether the process that got the last grant succeeded with this action, which shows what a
/// success looks like.
fn follows_own_grant(history: &History, lines: &[Line], action: Action) -> bool {
    let mut holders = FxHashMap::default();
    lines.iter().filter(|line| line.is_ok()).any(|line| {
        let Operation { key, process, .. } = history.operations()[line.place as usize];
        if line.is_grant() {
            holders.insert(key, process);
        }
        line.action == action && holders.get(&key) == Some(&process)
    })
}
