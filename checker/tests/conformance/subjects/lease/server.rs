//! A correct lock service with a storage that checks tokens, and its clients.

use checker::history::Outcome;
use serde_json::{Value, json};

use crate::case::{Case, Op, object};
use crate::random::Random;
use crate::schedule::{MS, Slot, schedule};

/// How clients name and record their leases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Style {
    /// As the harness does: two keys, and an owner for each acquisition.
    Tokens,
    /// One owner for each client, no tokens, and `false` for a refusal.
    NoTokens,
    /// One owner for each client, whose number may be that of a token.
    NumberedOwners,
    /// Neither owners nor tokens.
    Anonymous,
    /// No owners: the token names the lease.
    ByToken,
    /// Writes with tokens.
    Fenced,
    /// The value names one of two locks. Owner, token and time to live are fields, and any thread
    /// may act for an owner.
    Fields,
    /// Owner, token and time to live are keys of maps.
    Maps,
}

impl Style {
    pub(super) const ALL: [Self; 8] = [
        Self::Tokens,
        Self::NoTokens,
        Self::NumberedOwners,
        Self::Anonymous,
        Self::ByToken,
        Self::Fenced,
        Self::Fields,
        Self::Maps,
    ];
}

pub(super) fn run(style: Style, random: &mut Random) -> Case {
    let ttl = random.within(4..=24);
let drift = random.pick(&[0, MS]);
    let count = random.within(5..=10);
    let slots = schedule(random, 3, count);
    let (locks, known) = Default::default();
    let mut world = World { style, ttl, drift, locks, known, owners: 0 };
    let ops = slots.iter().map(|slot| world.perform(slot, random)).collect();
    Case::new(ops, json!({"ttl": ttl * MS, "drift": drift}))
}

/// Records that a request succeeded. `token` is that of a new lease.
pub(super) fn accept(style: Style, op: &mut Op, token: Value) {
    (op.outcome, op.error, op.response) = (Outcome::Ok, None, op.argument.clone());
    match style {
        _ if op.f != "acquire" => {}
        Style::NoTokens | Style::Anonymous => {}
        Style::Fields => drop(op.fields.insert("token".into(), token)),
        Style::Maps => op.response = json!({"token": token}),
        _ => op.response = token,
    }
}

/// What a client knows about a lease.
#[derive(Clone, Default)]
struct Claim {
    lock: usize,
    owner: Value,
    token: Option<u64>,
    ttl: u64,
    /// When the client learnt of it.
    since: u64,
}

#[derive(Default)]
struct Lock {
    holder: Option<Value>,
    until: u64,
    token: u64,
    written: u64,
}

struct World {
    style: Style,
    /// In milliseconds.
    ttl: u64,
    drift: u64,
    locks: [Lock; 2],
    known: [Option<Claim>; 3],
    owners: u64,
}

impl World {
    fn perform(&mut self, slot: &Slot, random: &mut Random) -> Op {
        let is_pool = self.style == Style::Fields && random.one_in(3);
        let client = if is_pool { random.below(3) } else { slot.client as usize };
        let (f, mut claim) = self.choose(slot, client, random);
        let mut op = self.record(slot, f, &claim);
        let until = slot.at + claim.ttl * MS - self.drift + random.pick(&[0, 0, 10 * MS]);
        let lock = &mut self.locks[claim.lock];
        let is_accepted = slot.is_executed && lock.execute(f, &claim, slot.at, until, self.style);
        match slot.outcome {
            Outcome::Ok if is_accepted => accept(self.style, &mut op, json!(lock.token)),
            Outcome::Ok if self.style == Style::NoTokens => op.response = json!(false),
            Outcome::Ok => (op.outcome, op.error) = (Outcome::Fail, Some("mismatch".into())),
            _ => {}
        }
        let is_granted = is_accepted && slot.outcome == Outcome::Ok;
        if f == "acquire" && (is_granted || op.is_indeterminate()) {
            claim.token = is_granted.then_some(lock.token);
claim.since = slot.end;
            self.known[client] = Some(claim);
        } else if f == "release" && !random.one_in(4) {
            self.known[client] = None;
        }
        op
    }

    fn choose(&mut self, slot: &Slot, client: usize, random: &mut Random) -> (&'static str, Claim) {
        let is_usable = |claim: &&Claim| match self.style {
            _ if claim.since >= slot.start => false,
            Style::Anonymous => claim.owner == slot.process,
            Style::ByToken | Style::Fenced => claim.token.is_some(),
            _ => true,
        };
        let steps: &[_] = match self.style {
            Style::Fenced => &["write", "write", "write", "write", "renew", "release", "acquire"],
            _ => &["renew", "renew", "release", "acquire"],
        };
        match (random.pick(steps), self.known[client].as_ref().filter(is_usable)) {
            ("acquire", _) | (_, None) => ("acquire", self.new_claim(slot, random)),
            (f, Some(claim)) => (f, claim.clone()),
        }
    }

    fn new_claim(&mut self, slot: &Slot, random: &mut Random) -> Claim {
        self.owners += 1;
        let owner = match self.style {
            Style::NoTokens => json!(["a", "b", "c"][slot.client as usize]),
            Style::NumberedOwners => json!(slot.client),
            Style::Anonymous | Style::ByToken => json!(slot.process),
            _ => json!(format!("o{}", self.owners)),
        };
        let has_two = matches!(self.style, Style::Tokens | Style::Fields);
        let ttl = if self.style == Style::Fields { random.within(4..=24) } else { self.ttl };
        Claim { lock: usize::from(has_two && random.one_in(6)), owner, token: None, ttl, since: 0 }
    }

    fn record(&self, slot: &Slot, f: &str, claim: &Claim) -> Op {
        let argument = match self.style {
            _ if f == "write" => json!(claim.token),
            Style::Anonymous => Value::Null,
            Style::ByToken => json!(claim.token),
            Style::Fields => json!(claim.lock),
            Style::Maps if f == "acquire" => json!({"owner": claim.owner, "ttl": claim.ttl}),
            Style::Maps => json!({"owner": claim.owner}),
            _ => claim.owner.clone(),
        };
        let mut op = slot.op(f, argument.clone(), argument);
        if self.style == Style::Tokens {
            op.key = json!(["x", "y"][claim.lock]);
        } else if self.style == Style::Fields {
            op.fields = object(json!({"owner": claim.owner, "ttl_ms": claim.ttl}));
            op.fields.extend(claim.token.map(|token| ("token".into(), json!(token))));
        }
        op
    }
}

impl Lock {
    /// Returns whether it accepts a request. A new or renewed lease lasts until `until`.
    fn execute(&mut self, f: &str, claim: &Claim, now: u64, until: u64, style: Style) -> bool {
        self.holder.take_if(|_| now >= self.until);
        let is_holder = self.holder.as_ref() == Some(&claim.owner);
        let is_current = is_holder && (style != Style::ByToken || claim.token == Some(self.token));
        match f {
            "write" if claim.token >= Some(self.written) => self.written = claim.token.unwrap(),
            "acquire" if self.holder.is_none() => {
                self.holder = Some(claim.owner.clone());
self.until = until;
                self.token += 1;
            }
            "acquire" if is_holder => self.until = until,
            "renew" if is_current => self.until = until,
            "release" if is_current => self.holder = None,
            _ => return false,
        }
        true
    }
}
