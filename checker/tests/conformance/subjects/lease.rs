//! Leases, in the ways in which clients record them.

mod oracle;
mod server;

use checker::Model;
use checker::history::Outcome;
use serde_json::{Value, json};

use self::oracle::Request;
use self::server::Style;
use crate::case::{Case, Op};
use crate::mutation;
use crate::random::Random;
use crate::schedule::MS;
use crate::subject::Subject;

pub(crate) fn subjects() -> Vec<Box<dyn Subject>> {
    Style::ALL.into_iter().map(|style| Box::new(style) as Box<dyn Subject>).collect()
}

impl Subject for Style {
    fn name(&self) -> String {
        format!("lease ({self:?})")
    }

    fn model(&self) -> Model {
        Model::Lease
    }

    fn generate(&self, random: &mut Random) -> Case {
        server::run(*self, random)
    }

    fn is_valid(&self, case: &Case) -> Option<bool> {
        let requests: Option<Vec<_>> = case.ops.iter().map(|op| request(*self, case, op)).collect();
        let is_valid = oracle::is_valid(&requests?);
        if hides_locks(case) || !is_valid && (hides_refusal(*self, case) || names_holder(case)) {
            return None;
        }
        // Tokens that all equal their owners look like responses without a token.
        let mut grants = case.ops.iter().filter(|op| granted(*self, op).is_some()).peekable();
        let repeats = grants.peek().is_some() && grants.all(|op| op.response == op.argument);
        (is_valid || !repeats || *self != Self::NumberedOwners).then_some(is_valid)
    }

    fn mutate(&self, case: &mut Case, random: &mut Random) {
        let place = random.below(case.ops.len());
let other = random.pick(&case.ops);
        let op = &mut case.ops[place];
        match random.below(6) {
            0 | 1 if is_refused(op) => server::accept(*self, op, json!(random.within(1..=5))),
            2 if op.is_ok() => {
                op.outcome = Outcome::Fail;
op.error = Some("mismatch".into());
                op.response = op.argument.clone();
            }
            3 if op.is_ok() && op.f == "release" => op.f = "renew".into(),
            4 if op.is_ok() && op.fields.contains_key("token") => {
                mutation::change_value(&mut op.fields["token"], &json!(other.start % 4), random);
            }
            _ => mutation::mutate(case, random),
        }
    }

    fn output(&self, op: &Op) -> Value {
        let is_token = *self == Self::NumberedOwners && op.f == "acquire" && op.is_ok();
        // Beside `true`, null may be a refusal.
        let has_booleans = *self == Self::NoTokens;
        if op.response == op.argument && !is_token && !has_booleans && !is_refused(op) {
            Value::Null
        } else {
            op.response.clone()
        }
    }
}

fn is_refused(op: &Op) -> bool {
    op.error.is_some() || op.is_ok() && op.response == false
}

/// Reads an operation. Returns nothing if it is not clear what its client meant.
fn request(style: Style, case: &Case, op: &Op) -> Option<Request> {
    let issuer = |token: u64| {
        let is_issuer = |it: &&Op| granted(style, it) == Some(token) && it.start < op.start;
        case.ops.iter().filter(|it| lock(style, it) == lock(style, op)).rfind(is_issuer)
    };
    let named = match style {
        Style::ByToken | Style::Fenced => op.argument.as_u64(),
        _ => op.fields.get("token").and_then(Value::as_u64),
    };
    let is_lost = |it: &Op| it.f == "acquire" && it.is_indeterminate() && it.start < op.start;
    let may_be_looked_up = |token| issuer(token).is_none() && case.ops.iter().any(is_lost);
    let owner = match (style, op.f.as_str()) {
        (Style::ByToken, "renew") if op.is_ok() && may_be_looked_up(named?) => return None,
        (Style::ByToken, "renew" | "release") => {
            issuer(named?).map_or_else(|| json!(["unknown", named]), |it| json!(it.process))
        }
        (Style::NumberedOwners, "renew" | "release") if is_ambiguous(style, case, op) => {
            return None;
        }
        (Style::Anonymous, "renew" | "release") if is_stranger(case, op) => return None,
        _ => owner(style, op),
    };
    let is_own = |token: &u64| issuer(*token).is_some_and(|it| self::owner(style, it) == owner);
    let token = match op.f.as_str() {
        "acquire" => granted(style, op),
        "write" => Some(named?),
        _ => named.filter(is_own),
    };
    let ttl = op.fields.get("ttl_ms").and_then(Value::as_u64).map(|ttl| ttl * MS);
    let ttl = ttl.or_else(|| case.options["ttl"].as_u64())?;
    Some(Request {
        f: op.f.clone(),
        lock: lock(style, op).clone(),
        owner,
        token,
        promised_until: op.start + ttl - case.options["drift"].as_u64()?,
        start: op.start,
        end: (!op.is_indeterminate()).then_some(op.end),
        is_ok: op.is_ok() && !is_refused(op),
        is_refused: is_refused(op),
    })
}

fn lock(style: Style, op: &Op) -> &Value {
    if style == Style::Fields { &op.argument } else { &op.key }
}

fn owner(style: Style, op: &Op) -> Value {
    match style {
        Style::Fields => op.fields["owner"].clone(),
        Style::Maps => op.argument["owner"].clone(),
        Style::Anonymous | Style::ByToken => json!(op.process),
        _ => op.argument.clone(),
    }
}

/// Returns the token of an acquisition.
fn granted(style: Style, op: &Op) -> Option<u64> {
    let token = match style {
        _ if op.f != "acquire" || !op.is_ok() || is_refused(op) => return None,
        Style::Fields => op.fields.get("token")?,
        Style::Maps => &op.response["token"],
        _ => &op.response,
    };
    token.as_u64()
}

/// Whether the argument of an operation looks more like a token than like an owner.
fn is_ambiguous(style: Style, case: &Case, op: &Op) -> bool {
    let names =
        |it: &Op| it.f == "acquire" && it.argument == op.argument && it.outcome != Outcome::Fail;
    let is_token = |it: &Op| granted(style, it) == op.argument.as_u64();
    let is_other_name = |it: &Op| it.process == op.process && it.argument != op.argument;
    let is_named = case.ops.iter().any(names);
    case.ops.iter().any(|it| is_token(it) && (!is_named || is_other_name(it)))
}

/// Whether a process that never asked for the lease succeeded, perhaps for another process.
fn is_stranger(case: &Case, op: &Op) -> bool {
    let mut acquires = case.ops.iter().filter(|it| it.f == "acquire" && it.start < op.start);
    op.is_ok() && acquires.clone().next().is_some() && acquires.all(|it| it.process != op.process)
}

/// Whether a client got null or 0 in place of a token, which is how many services refuse.
fn hides_refusal(style: Style, case: &Case) -> bool {
    let is_empty = |op: &Op| op.response.is_null() || op.response == 0;
    matches!(style, Style::NumberedOwners | Style::ByToken)
        && case.ops.iter().any(|op| op.f == "acquire" && op.is_ok() && is_empty(op))
}

/// Whether a client got the name of another owner, which is how some services refuse.
fn names_holder(case: &Case) -> bool {
    let name = |value: &Value| value.get("owner").unwrap_or(value).as_str().map(String::from);
    let mut responses = case.ops.iter().filter(|op| op.is_ok());
    let states_refusals = case.ops.iter().any(|op| op.f == "acquire" && is_refused(op));
    !states_refusals && responses.any(|op| {
        let holder = name(&op.response);
        let is_owner = holder.is_some() && case.ops.iter().any(|it| name(&it.argument) == holder);
        is_owner && holder != name(&op.argument)
    })
}

/// Whether the names of several locks all equal their tokens, and so look like those.
fn hides_locks(case: &Case) -> bool {
    let may_grant = |op: &&Op| op.f == "acquire" && op.outcome != Outcome::Fail;
    let is_token = |op: &Op| op.fields.get("token") == Some(&op.argument);
    let mut values = case.ops.iter().filter(|op| op.f != "acquire" || may_grant(op));
    let has_two = values.next().is_some_and(|it| values.any(|op| op.argument != it.argument));
    let mut acquires = case.ops.iter().filter(may_grant).peekable();
    let mut others = case.ops.iter().filter(|op| op.f != "acquire" && op.outcome != Outcome::Fail);
    let shows_locks = others.any(|op| op.fields.contains_key("token") && !is_token(op));
    has_two && !shows_locks && acquires.peek().is_some() && acquires.all(is_token)
}
