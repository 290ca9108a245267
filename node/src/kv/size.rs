//! Sizes that a command would lead to, checked before it is executed.

use std::collections::BTreeMap;
use std::mem::{Discriminant, discriminant};

use super::command::{Command, Proposal, Step, check_response};
use super::limits::{ELEMENT_BYTES, Limits, SLOT_BYTES};
use super::object::Object;
use super::refusal::Refusal;
use super::session::Admission;
use super::store::Store;

/// The kind and size of an object after the steps so far.
struct Planned {
    kind: Discriminant<Object>,
    bytes: usize,
}

impl Store {
    /// Refuses a proposal that would exceed a limit of today, so that it need not enter the log.
    /// Nodes of other versions may have other limits, and would come to another state.
    ///
    /// `applied` is the last entry in this state, and `growth_bytes` is what later entries may add
    /// to an object.
    ///
    /// # Errors
    ///
    /// The refusal. Other reasons than limits are left to the execution.
    pub fn check_limits(
        &self,
        proposal: &Proposal,
        applied: u64,
        growth_bytes: usize,
    ) -> Result<(), Refusal> {
        let limits = Limits::CURRENT.less(growth_bytes);
        let command = match proposal {
            Proposal::Register => return Ok(()),
            Proposal::Plain(command) => command,
            // The entry that opens the session is not applied yet, so its state is unknown.
            Proposal::Once { session, .. } if *session > applied => return Ok(()),
            Proposal::Once { session, sequence, answered, command } => {
                match self.sessions.admission(&limits, *session, *sequence, *answered) {
                    Admission::Execute => command,
                    Admission::Repeated(_) => return Ok(()),
                    Admission::Refused(refusal) => return Err(refusal),
                }
            }
        };
        match self.check_size(&limits, command) {
            Err(Refusal::WrongKind) => Ok(()), // An entry before it may delete the object.
            checked => checked,
        }
    }

    /// Checks the sizes of the objects and of the response. For a transaction it checks the kinds
    /// of the objects too.
    pub(super) fn check_size(&self, limits: &Limits, command: &Command) -> Result<(), Refusal> {
        let elements = match command {
            Command::Transaction { steps } => return self.check_steps(limits, steps),
            Command::Append { key, .. } | Command::Send { key, .. } => {
                match self.objects.get(key) {
                    Some(Object::List(list)) => list.len(),
                    _ => 0,
                }
            }
            Command::Enqueue { key, .. } => match self.objects.get(key) {
                Some(Object::Queue(queue)) => queue.len(),
                _ => 0,
            },
            Command::Insert { key, element } => match self.objects.get(key) {
                Some(Object::Set(set)) if !set.contains(element) => set.len(),
                _ => 0,
            },
            // No other command adds an element.
            _ => return Ok(()),
        };
        check_object(limits, (elements + 1) * ELEMENT_BYTES)
    }

    /// Checks all steps of a transaction. A missing object gets the kind of the first step that
    /// writes to it.
    fn check_steps(&self, limits: &Limits, steps: &[Step]) -> Result<(), Refusal> {
        let mut objects: BTreeMap<&str, Planned> = BTreeMap::new();
        let mut response_bytes = 0;
        for step in steps {
            response_bytes += SLOT_BYTES;
            let (key, kind, added_bytes) = match step {
                Step::Read { key } => {
                    let planned = objects.get(key.as_str()).map(|object| object.bytes);
                    let stored = || self.objects.get(key).map_or(0, Object::bytes);
                    response_bytes += planned.unwrap_or_else(stored);
                    continue;
                }
                Step::Write { key, .. } => (key, discriminant(&Object::Register(0)), 0),
                Step::Append { key, .. } => {
                    (key, discriminant(&Object::List(vec![])), ELEMENT_BYTES)
                }
            };
            let object = objects.entry(key).or_insert_with(|| match self.objects.get(key) {
                Some(object) => Planned { kind: discriminant(object), bytes: object.bytes() },
                None => Planned { kind, bytes: 0 },
            });
            if object.kind != kind {
                return Err(Refusal::WrongKind);
            }
            object.bytes += added_bytes;
            check_object(limits, object.bytes)?;
        }
        check_response(limits, response_bytes)
    }
}

fn check_object(limits: &Limits, bytes: usize) -> Result<(), Refusal> {
    if bytes > limits.object_bytes { Err(Refusal::ObjectTooLarge) } else { Ok(()) }
}
