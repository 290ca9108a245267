//! Validates the states in which objects begin.

use faultline_spec::workload::ObjectKind;
use faultline_spec::yaml::Segment;
use serde_json::Value;

use super::Validation;

impl Validation<'_> {
    pub(super) fn initial(&mut self) {
        let work = &self.workload.workload;
        let Some(initial) = &work.initial else { return };
        let path = path!["workload", "initial"];
        let name = work.kind.name();
        let (fits, needed): (fn(&Value) -> bool, _) = match work.kind {
            ObjectKind::Register | ObjectKind::Counter | ObjectKind::RwRegister => {
                (Value::is_i64, "a whole number")
            }
            ObjectKind::Set | ObjectKind::SetFull | ObjectKind::ListAppend => {
                (is_list, "a list of distinct whole numbers")
            }
            ObjectKind::Bank => {
                let message = "use `balance` to set the initial value of accounts";
                return self.require(false, &path, message);
            }
            ObjectKind::Described(_) => {
                let message = "use `state` in the object file to set the initial state";
                return self.require(false, &path, message);
            }
            ObjectKind::Queue
            | ObjectKind::Broker
            | ObjectKind::Lock
            | ObjectKind::Lease
            | ObjectKind::UniqueIds
            | ObjectKind::PnCounter
            | ObjectKind::Echo
            | ObjectKind::Stream => {
                let message = format!("`initial` does not apply to `kind: {name}`");
                return self.require(false, &path, message);
            }
        };
        let early = self.workload.system.first_election_timeout.is_some();
        let message = "initial values are written before the first fault, which needs a leader";
        self.require(!early, &path!["system", "first_election_timeout"], message);
        let message = format!("the initial value of a {name} must be {needed}");
        let Some(keys) = initial.as_object() else {
            return self.require(fits(initial), &path, message);
        };
        let known = work.key_names();
        for (key, value) in keys {
            let path = super::extended(&path, [key.as_str().into()]);
            let unknown =
                format!("there is no object `{key}`: they are k0 to k{}", known.len() - 1);
            self.require(known.contains(key), &path, unknown);
            self.require(fits(value), &path, message.as_str());
        }
    }
}

fn is_list(value: &Value) -> bool {
    let Some(elements) = value.as_array() else { return false };
    let mut numbers: Vec<_> = elements.iter().filter_map(Value::as_i64).collect();
    numbers.sort_unstable();
    numbers.len() == elements.len() && numbers.windows(2).all(|two| two[0] != two[1])
}
