//! The state of the store, and the effect of each command.

use std::collections::BTreeMap;

use super::command::{Answer, Command, Outcome, Proposal};
use super::limits::Limits;
use super::object::Object;
use super::refusal::Refusal;
use super::session::{Admission, Sessions};

/// The state of the store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Store {
    pub(super) objects: BTreeMap<String, Object>,
    pub(super) sessions: Sessions,
}

impl Store {
    /// Applies the proposal of the log entry at `index` under today's limits. Indexes must grow but
    /// may have gaps.
    pub fn apply(&mut self, index: u64, proposal: &Proposal) -> Outcome {
        self.apply_within(&Limits::CURRENT, index, proposal)
    }

    /// Applies a proposal like [`Self::apply`], under the limits that its entry names.
    pub fn apply_within(&mut self, limits: &Limits, index: u64, proposal: &Proposal) -> Outcome {
        match proposal {
            Proposal::Plain(command) => self.execute(limits, index, command),
            Proposal::Register => Ok(Answer::Session(self.sessions.register(index))),
            Proposal::Once { session, sequence, answered, command } => {
                match self.sessions.admit(limits, *session, *sequence, *answered, index) {
                    Admission::Repeated(outcome) => outcome,
                    Admission::Refused(refusal) => Err(refusal),
                    Admission::Execute => {
                        let outcome = self.execute(limits, index, command);
                        self.sessions.remember(limits, *session, *sequence, outcome.clone());
                        outcome
                    }
                }
            }
        }
    }

    fn execute(&mut self, limits: &Limits, index: u64, command: &Command) -> Outcome {
        self.check_size(limits, command)?;
        match command {
            Command::Write { key, value } => {
                *self.register(key)? = *value;
                Ok(Answer::Done)
            }
            Command::Cas { key, old, new } => self.cas(key, *old, *new),
            Command::Delete { key } => Ok(Answer::Flag(self.objects.remove(key).is_some())),
            Command::Add { key, amount } => {
                let sum = self.counter(key)?;
                *sum = sum.checked_add(*amount).ok_or(Refusal::Overflow)?;
                Ok(Answer::Integer(*sum))
            }
            Command::Append { key, element } => {
                self.list(key)?.push(*element);
                Ok(Answer::Done)
            }
            Command::Send { key, element } => {
                let list = self.list(key)?;
                list.push(*element);
                Ok(Answer::Integer(list.len() as i64 - 1))
            }
            Command::Insert { key, element } => Ok(Answer::Flag(self.set(key)?.insert(*element))),
            Command::Remove { key, element } => Ok(Answer::Flag(self.set(key)?.remove(element))),
            Command::Enqueue { key, element } => {
                self.queue(key)?.push_back(*element);
                Ok(Answer::Done)
            }
            Command::Dequeue { key } => Ok(Answer::Element(self.queue(key)?.pop_front())),
            Command::Acquire { key, owner } => {
                self.lock(key)?.acquire(owner, index).map(Answer::Token)
            }
            // `lock` would create the missing object, and a refusal must change nothing.
            Command::Release { key, .. } if !self.objects.contains_key(key) => {
                Err(Refusal::NotHeld)
            }
            Command::Release { key, owner } => {
                self.lock(key)?.release(owner)?;
                Ok(Answer::Done)
            }
            Command::Transfer { from, to, amount } => self.transfer(from, to, *amount),
            Command::Transaction { steps } => self.transaction(steps),
        }
    }

    fn cas(&mut self, key: &str, old: Option<i64>, new: i64) -> Outcome {
        let held = match self.objects.get(key) {
            None => None,
            Some(Object::Register(value)) => Some(*value),
            Some(_) => return Err(Refusal::WrongKind),
        };
        if held != old {
            return Err(Refusal::Mismatch);
        }
        *self.register(key)? = new;
        Ok(Answer::Done)
    }

    /// Transfers an amount; a missing account is empty. Both new balances are checked before either
    /// is written.
    fn transfer(&mut self, from: &str, to: &str, amount: u32) -> Outcome {
        let balance = |key: &str| match self.objects.get(key) {
            None => Ok(0),
            Some(Object::Register(balance)) => Ok(*balance),
            Some(_) => Err(Refusal::WrongKind),
        };
        let from_balance = balance(from)?;
        let to_balance = balance(to)?;
        let amount = i64::from(amount);
        if from_balance < amount {
            return Err(Refusal::Insufficient);
        }
        if from != to {
            let credited = to_balance.checked_add(amount).ok_or(Refusal::Overflow)?;
            *self.register(from)? = from_balance - amount;
            *self.register(to)? = credited;
        }
        Ok(Answer::Done)
    }
}
