//! Checks all registers of a history event by event.

use std::collections::{HashMap, HashSet};

use checker_base::history::{
    Event, EventType, Malformed, Outcome, Process, is_retired, strip_unframed,
};
use checker_base::report::{Fingerprint, Violation};
use checker_base::text::{name, seconds};
use rustc_hash::FxBuildHasher;
use serde_json::Value;

use super::followed::Followed;
use super::interner::{Interner, Symbol};
use super::open_operations::Ticket;
use super::operation::{Operation, Step};
use super::register::Register;

/// Checks registers event by event (see the [module](super)).
#[derive(Debug, Default)]
pub struct Registers {
    /// The index in `objects` of each key.
    keys: HashMap<Value, usize, FxBuildHasher>,
    objects: Vec<Object>,
    /// The open operation of each process.
    begun: HashMap<u64, OpenOperation, FxBuildHasher>,
    /// Processes with an *info* operation, which must not be used again.
    retired: HashSet<u64, FxBuildHasher>,
    names: Interner,
    events: u64,
    time: u64,
    /// The reason why no register is checked any more.
    foreign_operation: Option<String>,
}

/// A completion that no order of the operations on its register explains. Naming the violation
/// takes operations that have been forgotten, so that is left to the offline checker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Detection {
    /// `null` in a history without keys.
    pub key: Value,
    /// The process that got the response.
    pub process: u64,
    /// The time of the completion, in nanoseconds.
    pub time: u64,
}

#[derive(Debug)]
struct Object {
    /// `null` in a history without keys.
    key: Value,
    state: State,
}

#[derive(Debug)]
enum State {
    Followed(Box<Register>),
    /// The register is no longer checked, for this reason.
    Left(String),
    /// A violation has been reported. Its consequences are not reported again.
    Detected,
}

#[derive(Clone, Copy, Debug)]
struct OpenOperation {
    object: usize,
    operation: Operation,
    /// None if the register is not checked.
    ticket: Option<Ticket>,
}

impl Detection {
    /// Returns a violation without a proof, in case that the offline checker gives none.
    pub(super) fn unexplained(&self) -> Violation {
        let Self { key, process, time } = self;
        let object = text(key);
        let fingerprint = Fingerprint::of_object("impossible result", !key.is_null(), &object);
        let at = seconds(*time);
        let summary =
            format!("{object}: no order explains the response to process {process} at {at}");
        let advice = "The check of the whole history names the violation.";
        Violation::new(fingerprint, summary, vec![advice.into()]).at(*time).on_key(key_text(key))
    }
}

impl Registers {
    /// Processes the next event. Detects that the events so far are not linearizable, if those
    /// before were. Each key is reported at most once. Fails if the event cannot follow the
    /// previous ones.
    pub fn push(&mut self, event: &Event) -> Result<Option<Detection>, Malformed> {
        self.events += 1;
        let line = self.events as usize;
        self.take(event).map_err(|reason| Malformed { line, reason })
    }

    /// Returns how far the history has been checked.
    pub fn followed(&self) -> Followed {
        let left = self.objects.iter().filter_map(|object| match &object.state {
            State::Left(reason) => Some((text(&object.key), reason.clone())),
            State::Followed(_) | State::Detected => None,
        });
        Followed { events: self.events, keys: self.objects.len(), left: left.collect() }
    }

    /// Returns the number of events.
    pub(super) fn events(&self) -> u64 {
        self.events
    }

    /// Whether any key is no longer checked.
    pub(super) fn has_left(&self) -> bool {
        self.objects.iter().any(|object| matches!(object.state, State::Left(_)))
    }

    /// Returns how many writes and blocks operations can still join, over all keys.
    pub fn live(&self) -> usize {
        let followed = self.objects.iter().filter_map(|object| match &object.state {
            State::Followed(register) => Some(register.live()),
            State::Left(_) | State::Detected => None,
        });
        followed.sum()
    }

    fn take(&mut self, event: &Event) -> Result<Option<Detection>, String> {
        if event.time < self.time {
            return Err(format!("time runs backwards, from {} to {}", self.time, event.time));
        }
        self.time = event.time;
        match (event.process, event.event_type) {
            (Process::Nemesis, _) => Ok(None),
            (Process::Client(process), EventType::Invoke) => {
                self.begin(process, event).map(|()| None)
            }
            (Process::Client(process), _) => self.end(process, event),
        }
    }

    fn begin(&mut self, process: u64, event: &Event) -> Result<(), String> {
        if self.begun.contains_key(&process) {
            return Err(format!("process {process} begins an operation while another is open"));
        }
        if self.retired.contains(&process) {
            return Err(is_retired(process));
        }
        let object = self.object(event.key.as_ref().unwrap_or(&Value::Null));
        let step = self.step(event);
        let operation =
            Operation { step: step.unwrap_or(Step::Read(Symbol::NIL)), invoked: self.events };
        if step.is_none() {
            self.leave_all(&event.f);
        }
        let mut ticket = None;
        if let State::Followed(register) = &mut self.objects[object].state {
            match register.begin(&operation) {
                Ok(begun) => ticket = Some(begun),
                Err(super::register::RepeatedValue) => {
                    let value = &event.value;
                    self.leave(object, format!("a value is written twice ({value})"));
                }
            }
        }
        self.begun.insert(process, OpenOperation { object, operation, ticket });
        Ok(())
    }

    fn end(&mut self, process: u64, event: &Event) -> Result<Option<Detection>, String> {
        let begun = self.begun.remove(&process);
        let OpenOperation { object, mut operation, ticket } = begun.ok_or_else(|| {
            format!("process {process} completes an operation that it never began")
        })?;
        if event.event_type == EventType::Info {
            self.retired.insert(process);
        }
        let is_own = self.objects[object].key == *event.key.as_ref().unwrap_or(&Value::Null);
        if !is_own {
            return Err(another(process));
        }
        // Of a register that is not checked, only the key is known.
        let Some(ticket) = ticket else { return Ok(None) };
        if operation.f() != event.f {
            return Err(another(process));
        }

        let is_unframed = event.error.as_deref().and_then(strip_unframed).is_some();
        let outcome = if is_unframed {
            // The response may be truncated, so no violation may rest on it.
            Outcome::Info
        } else {
            match event.event_type {
                EventType::Ok => Outcome::Ok,
                EventType::Fail => Outcome::Fail,
                EventType::Info | EventType::Invoke => Outcome::Info,
            }
        };
        if outcome == Outcome::Ok {
            let matches_invocation = record_result(&mut operation, event, &mut self.names);
            if !matches_invocation {
                let f = &event.f;
                let reason =
                    format!("a {f} completed with a different value than it was invoked with");
                self.leave(object, reason);
            }
        }

        let mut detection = None;
        let Object { key, state } = &mut self.objects[object];
        if let State::Followed(register) = state
            && register.end(&operation, outcome, ticket, self.events).is_err()
        {
            *state = State::Detected;
            detection = Some(Detection { key: key.clone(), process, time: event.time });
        }
        if self.names.is_sweep_due() {
            self.sweep_names();
        }
        Ok(detection)
    }

    /// Reads the operation of an invocation. Returns nothing if registers do not have it.
    fn step(&mut self, event: &Event) -> Option<Step> {
        match (event.f.as_str(), &event.value) {
            ("read", Value::Null) => Some(Step::Read(Symbol::NIL)),
            ("write", value) => Some(Step::Write(self.names.of(value))),
            ("cas", Value::Array(pair)) => match pair.as_slice() {
                [old, new] => Some(Step::Cas(self.names.of(old), self.names.of(new))),
                _ => None,
            },
            _ => None,
        }
    }

    /// Returns the index of a key's register, and adds the register if it is new.
    fn object(&mut self, key: &Value) -> usize {
        if let Some(object) = self.keys.get(key) {
            return *object;
        }
        let state = match &self.foreign_operation {
            Some(reason) => State::Left(reason.clone()),
            None => State::Followed(Box::new(Register::new())),
        };
        self.objects.push(Object { key: key.clone(), state });
        self.keys.insert(key.clone(), self.objects.len() - 1);
        self.objects.len() - 1
    }

    /// Stops checking all registers, because an unknown operation may change any of them.
    fn leave_all(&mut self, f: &str) {
        self.foreign_operation.get_or_insert_with(|| format!("registers have no operation `{f}`"));
        for object in 0..self.objects.len() {
            self.leave(object, self.foreign_operation.clone().unwrap_or_default());
        }
    }

    /// Stops checking a register. The first reason is kept.
    fn leave(&mut self, object: usize, reason: String) {
        let state = &mut self.objects[object].state;
        if let State::Followed(_) = state {
            *state = State::Left(reason);
        }
    }

    fn sweep_names(&mut self) {
        let of_registers = self.objects.iter().filter_map(|object| match &object.state {
            State::Followed(register) => Some(register.names()),
            State::Left(_) | State::Detected => None,
        });
        let of_open = self.begun.values().flat_map(|begun| begun.operation.names());
        self.names.sweep(of_registers.flatten().chain(of_open));
    }
}

/// Stores the result of a successful read in its step. For a write or cas, returns false if the
/// completion contradicts the invocation.
fn record_result(operation: &mut Operation, event: &Event, names: &mut Interner) -> bool {
    match (&mut operation.step, &event.value) {
        (Step::Read(found), value) => {
            *found = names.of(value);
            true
        }
        (_, Value::Null) => true,
        (Step::Write(new), value) => names.of(value) == *new,
        (Step::Cas(old, new), Value::Array(pair)) => {
            pair.iter().map(|value| names.of(value)).eq([*old, *new])
        }
        (Step::Cas(..), _) => false,
    }
}

fn another(process: u64) -> String {
    format!("process {process} completes a different operation than it invoked")
}

/// Names a key.
fn text(key: &Value) -> String {
    key_text(key).map_or_else(|| "the register".into(), |key| format!("key {}", name(&key)))
}

fn key_text(key: &Value) -> Option<String> {
    match key {
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Checks lines of `process type f value`.
    fn follow(checker: &mut Registers, lines: &str) -> Vec<Detection> {
        let lines = lines.lines().map(str::trim).filter(|line| !line.is_empty());
        lines.filter_map(|line| checker.push(&event(checker, line)).unwrap()).collect()
    }

    /// Builds the next event from `process type f value`.
    fn event(checker: &Registers, line: &str) -> Event {
        let words: Vec<_> = line.splitn(4, ' ').collect();
        let value = words.get(3).map_or("null", |value| *value);
        let process: u64 = words[0].parse().unwrap();
        let value: Value = serde_json::from_str(value).unwrap();
        let index = checker.events;
        let time = checker.events * 1_000_000;
        let event = json!({
            "index": index, "time": time, "process": process, "type": words[1], "f": words[2], "key": "k", "value": value, "node": "n1",
        });
        serde_json::from_value(event).unwrap()
    }

    fn left(checker: &Registers) -> String {
        checker.followed().left.iter().map(|(key, reason)| format!("{key}: {reason}")).collect()
    }

    #[test]
    fn memory_is_bounded_by_open_operations() {
        let mut checker = Registers::default();
        for number in 0..3_000_u64 {
            // Writes and cas alternate, with an unobserved info write from time to time.
            let a = 3 * number + 1;
            let b = 3 * number + 2;
            let text = format!(
                "0 invoke write \"{a}\"\n1 invoke read\n0 ok write \"{a}\"\n0 invoke cas [\"{a}\",{b}]\n1 ok read \"{a}\"\n\
                 0 ok cas [\"{a}\",{b}]\n0 invoke write \"x{a}\"\n0 fail write \"x{a}\""
            );
            assert_eq!(follow(&mut checker, &text), []);
            assert!(checker.live() <= 4, "{}", checker.live());
        }
        let State::Followed(register) = &checker.objects[0].state else { panic!("followed") };
        assert!(register.held() < 20, "{}", register.held());
        assert!(checker.names.held() < 4_200, "{}", checker.names.held());
    }

    #[test]
    fn value_may_repeat_when_it_can_no_longer_be_read() {
        let mut checker = Registers::default();
        let again = "0 invoke write 1\n0 fail write 1\n0 invoke write 1\n0 ok write 1\n0 invoke write 2\n0 ok write 2
            0 invoke write 1\n0 ok write 1\n0 invoke read\n0 ok read 1";
        assert_eq!(follow(&mut checker, again), []);
        assert_eq!(left(&checker), "");
        follow(&mut checker, "0 invoke write 1");
        assert_eq!(left(&checker), "key k: a value is written twice (1)");
    }

    #[test]
    fn impossible_event_sequences_are_refused() {
        for (lines, reason) in [
            ("0 invoke read\n0 invoke read", "while another is open"),
            ("0 ok read 3", "never began"),
            ("0 invoke read\n0 ok write 3", "a different operation"),
            ("0 invoke write 1\n0 info write 1\n0 invoke read", "used again"),
        ] {
            let mut checker = Registers::default();
            let (before, last) = lines.rsplit_once('\n').unwrap_or(("", lines));
            assert_eq!(follow(&mut checker, before), []);
            let malformed = checker.push(&event(&checker, last)).unwrap_err();
            assert!(malformed.reason.contains(reason), "{malformed:?}");
        }
        let mut checker = Registers::default();
        follow(&mut checker, "0 invoke read\n0 ok read");
        let early = Event { time: 0, ..event(&checker, "0 invoke read") };
        let malformed = checker.push(&early).unwrap_err();
        assert!(malformed.reason.contains("time runs backwards"), "{malformed:?}");
    }

    #[test]
    fn other_objects_are_left_to_the_offline_check() {
        let mut checker = Registers::default();
        let violations = follow(
            &mut checker,
            "0 invoke read\n1 invoke add 1\n0 ok read 7\n2 invoke read\n2 ok read 8",
        );
        assert_eq!(violations, []);
        assert_eq!(left(&checker), "key k: registers have no operation `add`");
        let mut checker = Registers::default();
        follow(&mut checker, "0 invoke write 1\n0 ok write 2\n0 invoke read\n0 ok read 3");
        assert_eq!(
            left(&checker),
            "key k: a write completed with a different value than it was invoked with"
        );
    }
}
