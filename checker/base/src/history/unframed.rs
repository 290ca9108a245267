//! Outcomes that were read from a response without a length, which a crash may have truncated.

use std::collections::HashMap;

use super::{FORBIDDEN, History, NEVER, Outcome, ValueId};

/// How the error of such an operation begins, whether it is *ok* or *fail*.
#[doc(hidden)]
pub const UNFRAMED: &str = "unframed";

/// Returns the rest of an error that has the mark.
pub fn strip_unframed(error: &str) -> Option<&str> {
    let (mark, rest) = error.split_once(':').unwrap_or((error, ""));
    if mark == UNFRAMED { Some(rest.trim_start()) } else { None }
}

impl History {
    /// Returns the history in which these outcomes are *info*.
    #[doc(hidden)]
    pub fn without_unframed(&self) -> Self {
        let mut other = Self { rows: None, ..self.clone() };
        let mut last = self.operations.iter().map(|it| it.process).max().unwrap_or(0);
        // A process ends with an *info*, so a new one performs its later operations.
        let mut successors = HashMap::new();
        for (place, operation) in other.operations.iter_mut().enumerate() {
            let process = operation.process;
            operation.process = *successors.get(&process).unwrap_or(&process);
            if self.unframed_error(place).is_some() && operation.completed != NEVER {
                other.infos.push((place as u32, operation.completed));
                other.recorded[place].response = ValueId::NIL;
                operation.value = self.recorded[place].argument;
                operation.outcome = Outcome::Info;
                operation.completed = NEVER;
                last = last.wrapping_add(1);
                successors.insert(process, last);
            }
        }
        other.infos.sort_unstable_by_key(|(_, event)| *event);
        other
    }

    /// Returns the history in which marked mismatches count, if it has any. With the mark, they
    /// assert nothing about the state.
    #[doc(hidden)]
    pub fn with_unframed_mismatches(&self) -> Option<Self> {
        self.errors().find(|error| strip_unframed(error) == Some(FORBIDDEN))?;
        Some(self.with_ends(|_, place, it| {
            let is_mismatch = self.unframed_error(place) == Some(FORBIDDEN);
            let counts = is_mismatch && it.outcome == Outcome::Fail;
            counts.then_some((it.value, it.outcome))
        }))
    }

    fn unframed_error(&self, place: usize) -> Option<&str> {
        strip_unframed(self.view(place).error()?)
    }
}

#[cfg(test)]
mod tests {
    use super::super::names::Names;

    #[test]
    fn marks_survive_a_full_table_of_errors() {
        let mut names = Names::default();
        for letter in ('\u{4e00}'..).take(300) {
            names.id_or_other(&letter.to_string());
        }
        let errors = ["unframed: busy", "unframed: mismatch", "mismatch"];
        let kept = errors.map(|it| names.id_or_other(it)).map(|id| names.name(id).unwrap());
        assert_eq!(kept, ["unframed", "unframed: mismatch", "mismatch"]);
    }
}
