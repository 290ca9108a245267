//! Names what is wrong with a read of a counter, by what can have been added.

use std::borrow::Cow;

use checker_base::history::{History, Object, Outcome, View};

use super::argument::views;

/// The sums that a read can have returned, as far as the intervals of the adds show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SumBounds {
    least: i128,
    most: i128,
}

impl SumBounds {
    /// Adds up what had certainly been added before a read began, and what may have been added
    /// before it completed.
    pub(super) fn of(history: &History, object: &Object<'_>, read: View<'_>) -> Self {
        let mut bounds = Self { least: 0, most: 0 };
        let adds = views(history, object).filter(|view| view.f() == "add");
        for add in adds.filter(|add| add.outcome() != Outcome::Fail) {
            let number = i128::from(add.value().as_i64().unwrap_or(0));
            let is_certain = add.outcome() == Outcome::Ok
                && add.completed().is_some_and(|end| end < read.invoked());
            let is_possible = read.completed().is_none_or(|end| add.invoked() < end);
            let may_lower = is_possible && number < 0;
            let may_raise = is_possible && number > 0;
            if is_certain || may_lower {
                bounds.least += number;
            }
            if is_certain || may_raise {
                bounds.most += number;
            }
        }
        bounds
    }

    /// Names the violation of a read that returned this sum.
    pub(super) fn kind(self, sum: i128) -> Cow<'static, str> {
        if sum > self.most {
            format!("counted twice or never added (at most {})", self.most).into()
        } else if sum < self.least {
            "stale read".into()
        } else {
            "impossible sum".into()
        }
    }
}
