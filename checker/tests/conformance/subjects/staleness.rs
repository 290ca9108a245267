//! Registers whose reads may be old: a primary applies the writes, and replicas lag behind it.

use checker::Model;
use checker::history::Outcome;
use serde_json::{Value, json};

use crate::case::{Case, Op};
use crate::mutation;
use crate::random::Random;
use crate::schedule::{MS, Slot, schedule};
use crate::subject::Subject;

pub(crate) fn subjects() -> Vec<Box<dyn Subject>> {
    let bounds = [(true, false), (false, true), (true, true)];
    let of = |(limits_age, limits_versions)| {
        [false, true].map(|repeats| Staleness { limits_age, limits_versions, repeats })
    };
    bounds.into_iter().flat_map(of).map(|it| Box::new(it) as Box<dyn Subject>).collect()
}

struct Staleness {
    limits_age: bool,
    limits_versions: bool,
    /// Whether values are written more than once.
    repeats: bool,
}

impl Subject for Staleness {
    fn name(&self) -> String {
        let traits = [
            ("age", self.limits_age),
            ("versions", self.limits_versions),
            ("repeated values", self.repeats),
        ];
        let traits: Vec<_> = traits.into_iter().filter(|it| it.1).map(|it| it.0).collect();
        format!("bounded-staleness ({})", traits.join(", "))
    }

    fn model(&self) -> Model {
        Model::BoundedStaleness
    }

    fn generate(&self, random: &mut Random) -> Case {
        let bounds = Bounds {
            age: self.limits_age.then(|| random.within(0..=10) * MS),
            versions: self.limits_versions.then(|| random.pick(&[0, 1, 1, 1, 2])),
        };
        let initial = random.pick(&[Value::Null, Value::Null, json!(0)]);
        let mut server = Server { versions: vec![(initial.clone(), 0)], bounds, written: 0 };
        let count = random.within(7..=12);
        let slots = schedule(random, 3, count);
        let ops = slots.iter().map(|slot| server.perform(slot, self.repeats, random)).collect();
        let mut options =
            json!({"staleness_max": bounds.age, "versions_behind_max": bounds.versions});
        options["initial"] = if initial.is_null() { initial } else { json!({"all": initial}) };
        options.as_object_mut().unwrap().retain(|_, value| !value.is_null());
        Case::new(ops, options)
    }

    fn is_valid(&self, case: &Case) -> Option<bool> {
        let is_pair = |op: &Op| op.argument.as_array().is_some_and(|pair| pair.len() == 2);
        let is_clear = |op: &Op| match op.f.as_str() {
            "cas" => is_pair(op),
            "write" => op.response == op.argument,
            _ => true,
        };
        case.ops.iter().all(is_clear).then(|| Oracle::of(case).is_valid())
    }

    /// Most changes of a response give a value that was never written. Those of another write are
    /// harder to find.
    fn mutate(&self, case: &mut Case, random: &mut Random) {
        let values: Vec<_> = case.ops.iter().filter_map(written).cloned().collect();
        let place = random.below(case.ops.len());
        let op = &mut case.ops[place];
        match op.f.as_str() {
            "read" if op.is_ok() => {
                op.response = random.pick(&[values, vec![Value::Null]].concat())
            }
            "cas" if op.is_ok() && random.one_in(2) => refuse(op),
            "cas" if op.error.is_some() => (op.outcome, op.error) = (Outcome::Ok, None),
            _ => mutation::mutate(case, random),
        }
    }

    fn output(&self, op: &Op) -> Value {
        if op.f == "read" { op.response.clone() } else { Value::Null }
    }
}

#[derive(Clone, Copy)]
struct Bounds {
    age: Option<u64>,
    versions: Option<usize>,
}

struct Server {
    /// Each value with the time of its write.
    versions: Vec<(Value, u64)>,
    bounds: Bounds,
    written: usize,
}

impl Server {
    fn perform(&mut self, slot: &Slot, repeats: bool, random: &mut Random) -> Op {
        let old = self.replica(slot.at, random);
        if self.written == 6 || random.below(12) < 5 {
            return slot.op("read", Value::Null, old);
        }
        self.written += 1;
        let repeated = [Value::Null, json!(0), json!(false), json!("")];
        let new = if repeats { random.pick(&repeated) } else { json!(self.written) };
        let (f, argument) =
            if random.one_in(4) { ("cas", json!([old, new])) } else { ("write", new.clone()) };
        let mut op = slot.op(f, argument.clone(), argument);
        // A replica may reject a cas by itself.
        let seen = [&self.replica(slot.at, random), &self.versions.last().unwrap().0];
        if f == "write" || seen == [&old, &old] {
            self.versions.extend(slot.is_executed.then_some((new, slot.at)));
        } else if op.is_ok() {
            refuse(&mut op);
        }
        op
    }

    /// Returns the value of a replica that is within the bounds.
    fn replica(&self, now: u64, random: &mut Random) -> Value {
        let mut version = self.versions.len() - 1;
        while version > 0
            && self.bounds.age.is_none_or(|age| now - self.versions[version].1 <= age)
            && self.bounds.versions.is_none_or(|most| self.versions.len() - version <= most)
            && !random.one_in(3)
        {
            version -= 1;
        }
        self.versions[version].0.clone()
    }
}

fn refuse(op: &mut Op) {
    op.outcome = Outcome::Fail;
op.error = Some("mismatch".into());
}

fn written(op: &Op) -> Option<&Value> {
    match op.f.as_str() {
        "write" => Some(&op.argument),
        "cas" => op.argument.get(1),
        _ => None,
    }
}

/// Tries every order of the writes, and for every read every version. A read may return what was
/// the latest value at most `age` before it began, and at most `versions` writes before.
struct Oracle<'a> {
    bounds: Bounds,
    initial: &'a Value,
    writes: Vec<&'a Op>,
    /// With each cas that found another value.
    reads: Vec<&'a Op>,
}

/// The earliest and the latest time at which each write of an order may take effect.
type Windows = Vec<(u64, u64)>;

impl<'a> Oracle<'a> {
    fn of(case: &'a Case) -> Self {
        let versions = case.options["versions_behind_max"].as_u64().map(|most| most as usize);
        let ops = case.ops.iter();
        Self {
            bounds: Bounds { age: case.options["staleness_max"].as_u64(), versions },
            initial: &case.options["initial"]["all"],
            writes: ops
                .clone()
                .filter(|op| op.f != "read" && op.outcome != Outcome::Fail)
                .collect(),
            reads: ops.filter(|op| op.f == "read" && op.is_ok() || op.error.is_some()).collect(),
        }
    }

    fn is_valid(&self) -> bool {
        self.continues(&[], &self.writes)
    }

    fn continues(&self, order: &[&Op], left: &[&Op]) -> bool {
        let window = |op: &&Op| (op.start, if op.is_ok() { op.end } else { u64::MAX });
        let is_complete = left.iter().all(|op| op.is_indeterminate());
        if is_complete && self.explains(order, &self.reads, order.iter().map(window).collect()) {
            return true;
        }
        left.iter().enumerate().any(|(place, next)| {
            let fits = next.f != "cas" || next.argument[0] == *self.value(order, order.len());
            let rest = || [&left[..place], &left[place + 1..]].concat();
            fits && !left.iter().any(|other| other.precedes(next))
                && self.continues(&[order, &[next]].concat(), &rest())
        })
    }

    fn explains(&self, order: &[&Op], reads: &[&Op], windows: Windows) -> bool {
        let mut now = 0;
        let is_possible = windows.iter().all(|(earliest, latest)| {
            now = now.max(*earliest);
            now <= *latest
        });
        let Some((read, others)) = reads.split_first().filter(|_| is_possible) else {
            return is_possible;
        };
        let fits = |version: &usize| match read.f.as_str() {
            "read" => *self.value(order, *version) == read.response,
            _ => *self.value(order, *version) != read.argument[0],
        };
        let mut versions = (0..=order.len()).filter(fits);
        versions.any(|version| self.explains(order, others, self.narrowed(&windows, read, version)))
    }

    /// Returns the windows in which a read can return the value after so many writes.
    fn narrowed(&self, windows: &Windows, read: &Op, version: usize) -> Windows {
        let mut windows = windows.clone();
        for (place, (earliest, latest)) in windows.iter_mut().enumerate() {
            if place < version {
                *latest = read.end.min(*latest);
            } else if self.bounds.versions.is_some_and(|most| place - version >= most) {
                *earliest = read.start.max(*earliest);
            } else if let Some(age) = self.bounds.age {
                *earliest = read.start.saturating_sub(age).max(*earliest);
            }
        }
        windows
    }

    fn value<'b>(&'b self, order: &[&'b Op], version: usize) -> &'b Value {
        version.checked_sub(1).and_then(|last| written(order[last])).unwrap_or(self.initial)
    }
}
