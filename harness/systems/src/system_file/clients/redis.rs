//! Operations on Redis, and on systems that speak its protocol.

#[cfg(test)]
mod integration;
#[cfg(test)]
mod tests;

mod redirects;
mod resp;

use async_trait::async_trait;
use bytes::BytesMut;
use checker::history::EventType;
use faultline_spec::plan::{Action, Lease, LeaseStep, Micro, Operation};
use faultline_spec::template::Scope;
use serde_json::{Value, json};
use tokio::time::Instant;

pub(super) use self::redirects::RedisClient;
use self::resp::{Command, Parser, Reply};
use super::response::{forbidden, succeeded};
use super::session::Session;
use super::wire::Wire;
use crate::Outcome;
use crate::http::Tls;
use crate::system_file::file::clients::redis::RedisSpec;
use crate::transcript::{self, Part};

/// Errors that Redis returns before it does anything. A script gets them at its first write only.
const REFUSALS: [&str; 14] = [
    "OOM",
    "BUSY",
    "READONLY",
    "NOREPLICAS",
    "MASTERDOWN",
    "LOADING",
    "CLUSTERDOWN",
    "MOVED",
    "ASK",
    "TRYAGAIN",
    "MISCONF",
    "NOAUTH",
    "NOPERM",
    "DENIED",
];

// Redis runs a script as a whole, before any other command.

/// Sets the key to `ARGV[2]` if it holds `ARGV[1]`. An empty text stands for a missing key.
const CAS: &str = "if (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return 0 end \
    redis.call('SET', KEYS[1], ARGV[2]) return 1";
/// Takes the lock and returns the next fencing token.
const ACQUIRE: &str = "if redis.call('SET', KEYS[1], ARGV[1], 'NX') then \
    return redis.call('INCR', KEYS[2]) end return false";
/// Deletes the lock if `ARGV[1]` owns it.
const RELEASE: &str =
    "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end return redis.call('DEL', KEYS[1])";
/// Makes the lease expire in `ARGV[2]` milliseconds if `ARGV[1]` owns it.
const RENEW: &str = "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end \
    return redis.call('PEXPIRE', KEYS[1], ARGV[2])";
/// Moves `ARGV[1]` from the first account to the second, if the first has that much.
const TRANSFER: &str = "if tonumber(redis.call('GET', KEYS[1]) or 0) < tonumber(ARGV[1]) then \
    return 0 end redis.call('DECRBY', KEYS[1], ARGV[1]) redis.call('INCRBY', KEYS[2], ARGV[1]) \
    return 1";

// A queue of a broker is a stream with a group of consumers.

/// Receives a message that its consumer has had for `ARGV[1]` milliseconds, or else the next one.
const RECEIVE: &str = "redis.pcall('XGROUP', 'CREATE', KEYS[1], 'all', '0', 'MKSTREAM') \
    local held = redis.call('XPENDING', KEYS[1], 'all', 'IDLE', ARGV[1], '-', '+', 1)[1] \
    local message = held and redis.call('XCLAIM', KEYS[1], 'all', 'one', ARGV[1], held[1])[1] \
    if not message then local new = \
    redis.call('XREADGROUP', 'GROUP', 'all', 'one', 'COUNT', 1, 'STREAMS', KEYS[1], '>') \
    if not new then return false end message = new[1][2][1] end return {message[1], message[2][2]}";
/// How long a consumer has a message before others get it, in milliseconds.
const HOLD_MS: u32 = 1000;
/// Executes the steps of a transaction: for each key a word and a value. Returns what was read.
const TRANSACTION: &str = "local seen = {} for i, key in ipairs(KEYS) do \
    local f, value = ARGV[2 * i - 1], ARGV[2 * i] seen[i] = false \
    if f == 'append' then redis.call('RPUSH', key, value) \
    elseif f == 'w' then redis.call('SET', key, value) \
    elseif redis.call('TYPE', key).ok == 'list' then seen[i] = redis.call('LRANGE', key, 0, -1) \
    else seen[i] = redis.call('GET', key) end end return seen";

/// The most entries of a stream that a poll returns.
const POLL_MAX: u32 = 100;

/// A connection to Redis.
pub(super) struct RedisSession {
    wire: Wire,
    /// How many replicas must acknowledge a change. With 0, no `WAIT` is sent.
    wait: u32,
    /// Whether the next operation follows an `ASK`.
    is_asking: bool,
}

#[async_trait]
impl Session for RedisSession {
    type Spec = RedisSpec;

    async fn open(spec: &RedisSpec, scope: &Scope) -> Result<Self, String> {
        let (address, wait) = spec.settings(scope)?;
        let mut wire = Wire::connect(&address).await?;
        if let Some(tls) = Tls::to_node(spec.tls.as_deref(), scope)? {
            wire = wire.start_tls(&tls).await?;
        }
        let mut session = Self { wire, wait, is_asking: false };
        let Some(login) = spec.login(scope)? else { return Ok(session) };
        match session.call(&Command::new("AUTH").args(login)).await? {
            Reply::Okay => Ok(session),
            Reply::Error(error) => Err(format!("AUTH: {error}")),
            other => Err(format!("AUTH: an unexpected reply: {other:?}")),
        }
    }

    fn is_usable(&self) -> bool {
        self.wire.is_usable()
    }

    fn may_take_effect(&self) -> bool {
        true
    }

    async fn perform(
        &mut self,
        operation: &Operation,
        deadline: Instant,
    ) -> Result<Outcome, String> {
        if std::mem::take(&mut self.is_asking) {
            // If the node refuses this, it redirects the operation.
            self.call(&Command::new("ASKING")).await?;
        }
        let outcome = classify(operation, self.call_noting(&command(operation)).await?);
        if self.wait == 0 || outcome.event_type != EventType::Ok || !is_change(operation) {
            return Ok(outcome);
        }

        // WAIT gets three quarters of the remaining time, so that Redis gives up before the client
        // does. A timeout of 0 would mean forever.
        let timeout_ms = (deadline - Instant::now()).as_millis() as u64 * 3 / 4;
        let wait = Command::new("WAIT").arg(self.wait).arg(timeout_ms.max(1));
        let reply = self.call_noting(&wait).await?;
        Ok(match reply {
            Reply::Int(replicas) if replicas >= i64::from(self.wait) => outcome,
            // It is done on this node, and may be lost with it.
            Reply::Int(replicas) => {
                let error = format!("{replicas} of {} replicas have it", self.wait);
                Outcome::error(EventType::Info, operation, error)
            }
            other => Outcome::error(EventType::Info, operation, format!("WAIT: {other:?}")),
        })
    }
}

impl RedisSession {
    /// Sends a command that a transcript may show, unlike a login.
    async fn call_noting(&mut self, command: &Command) -> Result<Reply, String> {
        transcript::note(Part::Request, || command.words());
        let reply = self.call(command).await?;
        transcript::note(Part::Response, || reply.to_string());
        Ok(reply)
    }

    async fn call(&mut self, command: &Command) -> Result<Reply, String> {
        self.wire.send(command.encode().as_bytes()).await?;
        let mut parser = Parser::default();
        let parse = |received: &mut BytesMut| {
            let reply = parser.parse(received);
            let reply = reply.map_err(|error| format!("not a Redis response: {error}"))?;
            // Surplus bytes must not be taken for the reply to the next command.
            Ok(reply.inspect(|_| received.clear()))
        };
        self.wire.receive(parse).await
    }
}

fn is_change(operation: &Operation) -> bool {
    match &operation.action {
        Action::Read { .. } | Action::Contains(_) | Action::ReadAccounts(_) => false,
        Action::Poll { .. } => false,
        Action::Transaction(steps) => !steps.iter().all(|step| matches!(step, Micro::Read { .. })),
        _ => true,
    }
}

/// Returns a command as people write it.
pub(super) fn shown(operation: &Operation) -> String {
    command(operation).words()
}

fn command(operation: &Operation) -> Command {
    let key = operation.key.clone().unwrap_or_default();
    let on = |name: &str| Command::new(name).arg(&key);
    match &operation.action {
        Action::Read { missing: Value::Array(_) } => on("SMEMBERS"),
        Action::Read { .. } => on("GET"),
        Action::Write(value) => on("SET").arg(value),
        Action::Cas { old, new } => {
            let old = old.map_or_else(String::new, |old| old.to_string());
            script(CAS, &[key], &[old, new.to_string()])
        }
        Action::Add(amount) => on("INCRBY").arg(amount),
        Action::Insert { element, .. } => on("SADD").arg(element),
        Action::Remove(element) => on("SREM").arg(element),
        Action::Contains(element) => on("SISMEMBER").arg(element),
        Action::Enqueue(element) => on("RPUSH").arg(element),
        Action::Dequeue => on("LPOP"),
        Action::Acquire(owner) => {
            let tokens = format!("{key}:tokens");
            script(ACQUIRE, &[key, tokens], std::slice::from_ref(owner))
        }
        Action::Release(owner) => script(RELEASE, &[key], std::slice::from_ref(owner)),
        Action::Lease(lease) => self::lease(&key, lease),
        Action::Generate => on("INCR"),
        Action::Commit(_) | Action::Committed => unreachable!("consumers of Redis commit nothing"),
        Action::Echo(text) => Command::new("ECHO").arg(text),
        Action::Session(_) => unreachable!("sessions need an adapter"),
        Action::Send(value) => on("XADD").arg("*").arg("value").arg(value),
        Action::Poll { from } => {
            let from = from.as_str().map_or_else(|| from.to_string(), str::to_string);
            on("XRANGE").arg(from).arg("+").arg("COUNT").arg(POLL_MAX)
        }
        Action::Transaction(steps) => transaction(steps),
        Action::Transfer { from, to, amount } => {
            script(TRANSFER, &[account(&key, *from), account(&key, *to)], &[amount.to_string()])
        }
        Action::ReadAccounts(accounts) => {
            let keys: Vec<_> = (0..*accounts).map(|number| account(&key, number)).collect();
            Command::new("MGET").args(keys)
        }
        Action::FillAccounts { accounts, balance } => {
            let fill = |number| [account(&key, number), balance.to_string()];
            Command::new("MSET").args((0..*accounts).flat_map(fill))
        }
        Action::Publish(message) => on("XADD").arg("*").arg("message").arg(message),
        Action::Receive(_) => script(RECEIVE, &[key], &[HOLD_MS.to_string()]),
        Action::Ack(delivery) => on("XACK").arg("all").arg(delivery.as_str().unwrap_or_default()),
        Action::Call { .. } => unreachable!("custom objects have requests or an adapter"),
    }
}

fn account(bank: &str, number: u32) -> String {
    format!("{bank}/{number}")
}

fn script(source: &str, keys: &[String], values: &[String]) -> Command {
    Command::new("EVAL").arg(source).arg(keys.len()).args(keys).args(values)
}

fn lease(key: &str, Lease { step, owner, ttl }: &Lease) -> Command {
    let ttl = ttl.as_millis().to_string();
    match step {
        LeaseStep::Acquire => Command::new("SET").arg(key).arg(owner).arg("NX").arg("PX").arg(ttl),
        LeaseStep::Renew => script(RENEW, &[key.into()], &[owner.clone(), ttl]),
        LeaseStep::Release => script(RELEASE, &[key.into()], std::slice::from_ref(owner)),
    }
}

fn transaction(steps: &[Micro]) -> Command {
    let mut keys = Vec::new();
    let mut values = Vec::new();
    for step in steps {
        let (f, key, value) = match step {
            Micro::Read { key } => ("r", key, None),
            Micro::Scan(_) => unreachable!("validation refuses scans"),
            Micro::Write { key, value } => ("w", key, Some(value)),
            Micro::Append { key, element } => ("append", key, Some(element)),
        };
        keys.push(key.clone());
        values.extend([f.to_string(), value.map_or_else(String::new, i64::to_string)]);
    }
    script(TRANSACTION, &keys, &values)
}

/// Classifies a reply, and converts it to the value of the completion.
fn classify(operation: &Operation, reply: Reply) -> Outcome {
    if let Reply::Error(error) = reply {
        let is_refused = is_refusal(&operation.action, &error);
        let event_type = if is_refused { EventType::Fail } else { EventType::Info };
        return Outcome::error(event_type, operation, error);
    }
    if !is_expected(&operation.action, &reply) {
        let error = format!("an unexpected reply: {reply:?}");
        return Outcome::not_understood(operation, error);
    }

    let reply = json_of(reply);
    match (&operation.action, reply.as_i64()) {
        (
            Action::Cas { .. }
            | Action::Release(_)
            | Action::Lease(_)
            | Action::Transfer { .. }
            | Action::Ack(_),
            Some(0),
        ) => forbidden(operation, "its condition does not hold"),
        (Action::Acquire(_) | Action::Lease(_), None) if reply.is_null() => {
            forbidden(operation, "held")
        }
        // Redis has no fencing tokens.
        (Action::Lease(_), _) => succeeded(operation, Value::Null),
        (Action::Insert { .. } | Action::Remove(_) | Action::Contains(_), Some(flag @ (0 | 1))) => {
            succeeded(operation, json!(flag == 1))
        }
        (Action::ReadAccounts(_), _) => {
            let balances = reply.as_array().into_iter().flatten().enumerate();
            let named = balances.map(|(number, balance)| (number.to_string(), balance.clone()));
            succeeded(operation, Value::Object(named.collect()))
        }
        // Each entry is its ID and its fields with their values.
        (Action::Poll { .. }, _) => {
            let entries = reply.as_array().into_iter().flatten();
            succeeded(operation, entries.map(|entry| json!([entry[0], entry[1][1]])).collect())
        }
        (Action::Transaction(steps), _) => {
            let seen = reply.as_array().cloned().unwrap_or_default();
            let with_result = |(step, seen): (&Micro, Value)| {
                let mut value = step.value();
                if matches!(step, Micro::Read { .. }) {
                    value[2] = seen; // A read is `["r", key, result]`.
                }
                value
            };
            succeeded(operation, steps.iter().zip(seen).map(with_result).collect())
        }
        _ => succeeded(operation, reply),
    }
}

/// Whether an error precedes every effect. A server may check memory and permissions at each write
/// of a script, and undoes none.
fn is_refusal(action: &Action, error: &str) -> bool {
    let code = error.split(' ').next().unwrap_or_default();
    let has_several_writes = matches!(
        action,
        Action::Transaction(_) | Action::Transfer { .. } | Action::Acquire(_) | Action::Receive(_)
    );
    let may_follow_a_write = has_several_writes && ["OOM", "NOPERM"].contains(&code);
    REFUSALS.contains(&code) && !may_follow_a_write
}

/// Whether a reply has the type that Redis documents for the command. Other servers and proxies
/// speak its protocol too, and the absence of an error is no success.
fn is_expected(action: &Action, reply: &Reply) -> bool {
    match action {
        Action::Write(_) | Action::FillAccounts { .. } => matches!(reply, Reply::Okay),
        Action::Lease(Lease { step: LeaseStep::Acquire, .. }) => {
            matches!(reply, Reply::Okay | Reply::Nil)
        }
        Action::Cas { .. }
        | Action::Release(_)
        | Action::Lease(_)
        | Action::Transfer { .. }
        | Action::Ack(_)
        | Action::Insert { .. }
        | Action::Remove(_) => matches!(reply, Reply::Int(0 | 1)),
        Action::Add(_) | Action::Enqueue(_) | Action::Generate => matches!(reply, Reply::Int(_)),
        Action::Publish(_) => matches!(reply, Reply::BulkString(_)),
        Action::ReadAccounts(_) => matches!(reply, Reply::Array(_)),
        Action::Poll { .. } => matches!(reply, Reply::Array(_) | Reply::Nil),
        // `succeeded` checks what the others return.
        _ => true,
    }
}

/// Converts a reply. Redis returns numbers that it stored as texts.
fn json_of(reply: Reply) -> Value {
    match reply {
        Reply::Nil => Value::Null,
        Reply::Int(number) => json!(number),
        Reply::BulkString(text) => {
            text.parse::<i64>().map_or_else(|_| json!(text), |number| json!(number))
        }
        Reply::Array(items) => items.into_iter().map(json_of).collect(),
        other => json!(format!("{other:?}")),
    }
}
