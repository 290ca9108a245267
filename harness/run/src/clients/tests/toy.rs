//! A toy server for every kind of object, which has at most one bug.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use faultline_spec::plan::{Action, Lease, LeaseStep, Micro, Operation};
use faultline_systems::{Client, Outcome};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

const FOREVER: Duration = Duration::from_secs(3_600);
/// When a broker delivers a message again.
const REDELIVERY: Duration = Duration::from_secs(1);
/// How long a change stays invisible in a server that is [`Quirk::Late`].
const LAG: Duration = Duration::from_secs(3);

/// What sets a server apart. All but the first two are bugs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Quirk {
    Correct,
    /// Shows changes after a while, which eventually consistent objects and streams may.
    Late,
    /// Reads its state, and writes it back a moment later, without a lock.
    Racy,
    /// Acknowledges a write of 0, and drops it.
    DropsZero,
    /// Returns no value if the value is 0.
    ZeroIsNone,
    /// Never checks the condition of a cas, a transfer, a release, a renewal or a removal.
    Unconditional,
    /// Refuses a cas, and writes all the same.
    WritesWhenRefusing,
    /// A cas succeeds if it expects at least the value.
    ComparesByOrder,
    /// Gives away a lock, a lease or a seat that is already held.
    GrantsTwice,
    /// Has one object for all keys.
    IgnoresKey,
    /// Each node has a state of its own.
    Unreplicated,
    /// A node learns of the changes of others only after it has served a read.
    CatchesUpAfterRead,
    /// Adds where it should subtract.
    IgnoresSign,
    /// Takes the newest element of a queue.
    LastInFirstOut,
    /// Never delivers a message again.
    NoRedelivery,
    /// A transaction does not see its own writes.
    ReadsBeforeWrites,
    /// A poll begins behind its offset.
    SkipsFirstEntry,
    /// A poll of several keys uses the offset of the first for all.
    FirstOffsetForAll,
    /// A poll of several keys returns for each also the entries of those before it.
    SharesEntries,
    /// Sends back the text that it got before.
    EchoesPrevious,
    /// Sends back the first characters only.
    Truncates,
}

/// The connection of a client to the server.
#[derive(Clone)]
pub(super) struct Toy {
    quirk: Quirk,
    /// By node; all share the first unless the server is [`Quirk::Unreplicated`].
    states: Arc<Mutex<BTreeMap<String, State>>>,
}

impl Toy {
    pub(super) fn new(quirk: Quirk) -> Self {
        Self { quirk, states: Arc::default() }
    }

    fn with_state<T>(&self, node: &str, work: impl FnOnce(&mut State) -> T) -> T {
        let owner = if self.quirk == Quirk::Unreplicated { node } else { "" };
        work(self.states.lock().unwrap().entry(owner.into()).or_default())
    }
}

#[async_trait]
impl Client for Toy {
    async fn attempt(
        &mut self,
        node: &str,
        it: &Operation,
        _: Option<u64>,
        _: Duration,
    ) -> Outcome {
        let quirk = self.quirk;
        let copy = (quirk == Quirk::Racy).then(|| self.with_state(node, |state| state.clone()));
        sleep(Duration::from_millis(1)).await;
        let result = self.with_state(node, |state| {
            if let Some(copy) = copy {
                *state = copy;
            }
            state.apply(quirk, node, it)
        });
        result.map_or_else(|| Outcome::mismatch(it), Outcome::ok)
    }

    async fn attempt_together(
        &mut self,
        node: &str,
        operations: &[Operation],
        limit: Duration,
    ) -> Vec<Outcome> {
        let mut outcomes = Vec::new();
        let mut entries = Vec::new();
        for mut operation in operations.iter().cloned() {
            let is_poll = operation.f() == "poll";
            if is_poll && self.quirk == Quirk::FirstOffsetForAll {
                operation.action = operations[0].action.clone();
            }
            let mut outcome = self.attempt(node, &operation, None, limit).await;
            if is_poll && self.quirk == Quirk::SharesEntries {
                entries.append(outcome.value.as_array_mut().unwrap());
                outcome.value = json!(entries);
            }
            outcomes.push(outcome);
        }
        outcomes
    }
}

#[derive(Clone, Default)]
struct State(BTreeMap<String, Object>);

/// An object of any kind.
#[derive(Clone, Default)]
struct Object {
    /// The value of a register, the last identifier or token, or the committed offset.
    value: Option<i64>,
    /// The additions, elements, entries or messages, each with the time when it becomes visible.
    items: Vec<(i64, Instant)>,
    /// By node: how many of the items it knows.
    known: BTreeMap<String, usize>,
    balances: Vec<i64>,
    /// Who has the lock, the lease or the seat, and until when.
    holder: Option<(Value, Instant)>,
    text: String,
}

impl State {
    /// Returns the result of an operation, or none if it is refused.
    fn apply(&mut self, quirk: Quirk, node: &str, operation: &Operation) -> Option<Value> {
        if let Action::Transaction(steps) = &operation.action {
            let mut before = self.clone();
            let step = |step: &Micro| match (step, quirk) {
                (Micro::Read { .. }, Quirk::ReadsBeforeWrites) => before.step(quirk, step),
                _ => self.step(quirk, step),
            };
            return Some(steps.iter().map(step).collect());
        }
        self.object(quirk, operation.key.as_deref()?).apply(quirk, node, operation)
    }

    fn step(&mut self, quirk: Quirk, step: &Micro) -> Value {
        let mut done = step.value();
        let object = self.object(quirk, done[1].as_str().unwrap());
        match step {
            Micro::Read { .. } if object.items.is_empty() => done[2] = object.read(quirk),
            Micro::Read { .. } => done[2] = json!(object.visible()),
            Micro::Scan(_) => unreachable!("no toy workload scans"),
            Micro::Write { value, .. } => object.write(quirk, *value),
            Micro::Append { element, .. } => object.push(quirk, *element),
        }
        done
    }

    fn object(&mut self, quirk: Quirk, key: &str) -> &mut Object {
        self.0.entry(if quirk == Quirk::IgnoresKey { "" } else { key }.into()).or_default()
    }
}

impl Object {
    fn apply(&mut self, quirk: Quirk, node: &str, operation: &Operation) -> Option<Value> {
        let now = Instant::now();
        match &operation.action {
            Action::Read { missing: Value::Null } => return Some(self.read(quirk)),
            Action::Read { missing } => {
                let items = self.known_to(quirk, node);
                let sum = json!(items.iter().sum::<i64>());
                return Some(if missing.is_array() { json!(items) } else { sum });
            }
            Action::Write(value) => self.write(quirk, *value),
            Action::Cas { old, new } => self.compare_and_set(quirk, *old, *new)?,
            Action::Add(amount) if quirk == Quirk::IgnoresSign => self.push(quirk, amount.abs()),
            Action::Insert { element, reports_change: true } => {
                let is_new = !self.visible().contains(element);
                is_new.then(|| self.push(quirk, *element));
                return Some(json!([element, is_new]));
            }
            Action::Add(item)
            | Action::Insert { element: item, .. }
            | Action::Enqueue(item)
            | Action::Publish(item) => self.push(quirk, *item),
            Action::Remove(element) => {
                let was_there = self.remove(*element) || quirk == Quirk::Unconditional;
                return Some(json!([element, was_there]));
            }
            Action::Contains(it) => return Some(json!([it, self.visible().contains(it)])),
            Action::Dequeue => return Some(json!(self.dequeue(quirk))),
            Action::Receive(_) => return Some(self.receive(quirk)),
            Action::Ack(id) => drop(self.remove(id.as_str()?.split('/').next()?.parse().ok()?)),
            Action::Send(value) => {
                let offset = self.items.len();
                self.push(quirk, *value);
                return Some(json!([offset, value]));
            }
            Action::Poll { from } => {
                let first = from.as_u64()? as usize + usize::from(quirk == Quirk::SkipsFirstEntry);
                let entries = self.visible().into_iter().enumerate().skip(first);
                return Some(json!(entries.collect::<Vec<_>>()));
            }
            Action::Commit(offset) => self.value = offset.as_i64(),
            Action::Committed => return Some(json!(self.value)),
            Action::Acquire(owner) => return self.acquire(quirk, json!(owner), now + FOREVER),
            Action::Release(owner) => self.hold(quirk, json!(owner), now)?,
            Action::Lease(Lease { step, owner, ttl }) => match step {
                LeaseStep::Acquire => return self.acquire(quirk, json!(owner), now + *ttl),
                LeaseStep::Renew => self.hold(quirk, json!(owner), now + *ttl)?,
                LeaseStep::Release => self.hold(quirk, json!(owner), now)?,
            },
            Action::Call { f, argument } => return self.seat(quirk, f, argument.clone()),
            Action::FillAccounts { accounts, balance } => {
                self.balances = vec![i64::from(*balance); *accounts as usize];
            }
            Action::Transfer { from, to, amount } => self.transfer(quirk, *from, *to, *amount)?,
            Action::ReadAccounts(_) => {
                return Some(json!(BTreeMap::from_iter(self.balances.iter().enumerate())));
            }
            Action::Generate => return Some(json!(self.next())),
            Action::Echo(text) => return Some(json!(self.echo(quirk, text))),
            Action::Transaction(_) | Action::Session(_) => unreachable!("it has no single object"),
        }
        Some(operation.value())
    }

    fn read(&self, quirk: Quirk) -> Value {
        json!(self.value.filter(|value| *value != 0 || quirk != Quirk::ZeroIsNone))
    }

    fn write(&mut self, quirk: Quirk, value: i64) {
        if value != 0 || quirk != Quirk::DropsZero {
            self.value = Some(value);
        }
    }

    fn compare_and_set(&mut self, quirk: Quirk, old: Option<i64>, new: i64) -> Option<()> {
        let matches = match quirk {
            Quirk::Unconditional => true,
            Quirk::ComparesByOrder => old >= self.value,
            _ => old == self.value,
        };
        if matches || quirk == Quirk::WritesWhenRefusing {
            self.value = Some(new);
        }
        matches.then_some(())
    }

    fn push(&mut self, quirk: Quirk, item: i64) {
        let lag = if quirk == Quirk::Late { LAG } else { Duration::ZERO };
        if item != 0 || quirk != Quirk::DropsZero {
            self.items.push((item, Instant::now() + lag));
        }
    }

    fn remove(&mut self, item: i64) -> bool {
        let place = self.items.iter().position(|(it, _)| *it == item);
        place.map(|place| self.items.remove(place)).is_some()
    }

    fn visible(&self) -> Vec<i64> {
        let items = self.items.iter().filter(|(_, from)| *from <= Instant::now());
        items.map(|(item, _)| *item).collect()
    }

    fn known_to(&mut self, quirk: Quirk, node: &str) -> Vec<i64> {
        let mut items = self.visible();
        if quirk == Quirk::CatchesUpAfterRead {
            items.truncate(self.known.insert(node.into(), items.len()).unwrap_or(0));
        }
        items
    }

    fn dequeue(&mut self, quirk: Quirk) -> Option<i64> {
        let last = self.items.len().checked_sub(1)?;
        let (item, _) = self.items.remove(if quirk == Quirk::LastInFirstOut { last } else { 0 });
        Some(item).filter(|item| *item != 0 || quirk != Quirk::ZeroIsNone)
    }

    fn receive(&mut self, quirk: Quirk) -> Value {
        let now = Instant::now();
        let delivery = self.next();
        let Some((message, from)) = self.items.iter_mut().find(|(_, from)| *from <= now) else {
            return Value::Null;
        };
        *from = now + if quirk == Quirk::NoRedelivery { FOREVER } else { REDELIVERY };
        json!([format!("{message}/{delivery}"), message])
    }

    fn next(&mut self) -> i64 {
        *self.value.insert(self.value.unwrap_or(0) + 1)
    }

    fn holder(&self) -> Option<&Value> {
        self.holder.as_ref().filter(|(_, end)| Instant::now() < *end).map(|(owner, _)| owner)
    }

    /// Returns the fencing token.
    fn acquire(&mut self, quirk: Quirk, owner: Value, end: Instant) -> Option<Value> {
        (self.holder().is_none() || quirk == Quirk::GrantsTwice).then(|| {
            self.holder = Some((owner, end));
            json!(self.next())
        })
    }

    /// Lets the holder keep what it has until `end`.
    fn hold(&mut self, quirk: Quirk, owner: Value, end: Instant) -> Option<()> {
        let is_holder = self.holder() == Some(&owner) || quirk == Quirk::Unconditional;
        is_holder.then(|| self.holder = Some((owner, end)))
    }

    /// Performs an operation of `workloads/objects/seat.yaml`.
    fn seat(&mut self, quirk: Quirk, f: &str, client: Value) -> Option<Value> {
        match f {
            "reserve" => self.acquire(quirk, client, Instant::now() + FOREVER).map(|_| Value::Null),
            "cancel" => self.hold(quirk, client, Instant::now()).map(|()| Value::Null),
            _ => Some(json!(self.holder())),
        }
    }

    fn transfer(&mut self, quirk: Quirk, from: u32, to: u32, amount: u32) -> Option<()> {
        let amount = i64::from(amount);
        (self.balances[from as usize] >= amount || quirk == Quirk::Unconditional).then(|| {
            self.balances[from as usize] -= amount;
            self.balances[to as usize] +=
                if quirk == Quirk::IgnoresSign { -amount } else { amount };
        })
    }

    fn echo(&mut self, quirk: Quirk, text: &str) -> String {
        let previous = std::mem::replace(&mut self.text, text.into());
        match quirk {
            Quirk::EchoesPrevious => previous,
            Quirk::Truncates => text.chars().take(10).collect(),
            _ => text.into(),
        }
    }
}
