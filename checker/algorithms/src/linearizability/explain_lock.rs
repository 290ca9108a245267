//! Explains why a lock cannot have been acquired or released as recorded: who held it, since when,
//! and which operation came too late to change that.

use checker_base::history::{History, Object, Outcome, View};
use checker_base::text::{
    counted, describe, describe_begin, describe_end, describe_interval, describe_moment,
    describe_operation, describe_process,
};

use super::argument::{Argument, SHOWN_MAX, views};

/// Explains why the culprit, an `acquire` or a `release`, cannot have succeeded. The core are the
/// places of the operations that are not linearizable by themselves.
pub(super) fn explain_lock(
    history: &History,
    object: &Object<'_>,
    core: &[u32],
    culprit: u32,
) -> Argument {
    let view = |place: u32| history.view(place as usize);
    let others = core.iter().copied().filter(|other| *other != culprit);
    let shown = others.clone().rev().take(SHOWN_MAX).collect();
    let explainer =
        Explainer { history, object, culprit: view(culprit), others: others.map(view).collect() };
    let (kind, mut steps) = explainer.argue();
    steps.insert(0, format!("{}.", describe(view(culprit))));
    Argument { kind: kind.into(), culprit, steps, shown }
}

/// The lock was acquired while another process held it.
const ACQUIRED_WHILE_HELD: &str = "acquired while held";
/// The lock was released while no process held it.
const RELEASED_WHILE_FREE: &str = "released while free";

struct Explainer<'a> {
    history: &'a History,
    object: &'a Object<'a>,
    culprit: View<'a>,
    /// The other operations of the core, in order of invocation.
    others: Vec<View<'a>>,
}

impl Explainer<'_> {
    /// Returns the name of the violation and the steps that prove it.
    fn argue(&self) -> (&'static str, Vec<String>) {
        match (self.culprit.f(), self.others.as_slice()) {
            ("acquire", [other]) if other.f() == "acquire" => match self.token_order(*other) {
                Some(step) => ("fencing token not greater", vec![step]),
                None => (ACQUIRED_WHILE_HELD, self.held_by(*other)),
            },
            ("release", []) => (RELEASED_WHILE_FREE, self.never_held()),
            ("release", [other]) if other.f() == "release" => {
                (RELEASED_WHILE_FREE, self.released_by(*other))
            }
            ("acquire", _) => (ACQUIRED_WHILE_HELD, self.too_many("acquire", "release")),
            _ => (RELEASED_WHILE_FREE, self.too_many("release", "acquire")),
        }
    }

    /// Explains that an earlier acquire had returned a token that is as great.
    fn token_order(&self, earlier: View<'_>) -> Option<String> {
        let token = self.culprit.value().as_i64()?;
        let before = earlier.value().as_i64()?;
        let has_completed = earlier.completed()? < self.culprit.invoked();
        if !has_completed || token > before {
            return None;
        }
        Some(format!(
            "Each fencing token must be greater than all before it, but an earlier acquire had \
             returned {before}: {}.",
            describe(earlier)
        ))
    }

    fn held_by(&self, holder: View<'_>) -> Vec<String> {
        let process = describe_process(holder);
        let acquire = describe_operation(holder);
        let interval = describe_interval(holder);
        let since = describe_end(holder);
        let has_completed = holder.completed().is_some_and(|end| end < self.culprit.invoked());
        let held = if has_completed {
            format!(
                "{process} had held the lock since {since} at the latest: {acquire}, {interval}."
            )
        } else {
            format!("{process} acquired the lock at the same time: {acquire}, {interval}.")
        };
        let released = match self.next_release(holder) {
            Some(release) => {
                let begin = describe_begin(release);
                format!("{process} began to release it only at {begin}.")
            }
            None => format!("{process} never released it."),
        };
        let between = "No release can have taken effect between the two acquires.";
        vec![held, released, between.into()]
    }

    /// Explains that the lock was free, because every acquire had been followed by a release.
    fn never_held(&self) -> Vec<String> {
        let last_before = |f: &'static str| {
            let succeeded = move |view: &View<'_>| view.f() == f && view.outcome() == Outcome::Ok;
            let begin = self.culprit.invoked();
            let is_before = move |view: &View<'_>| view.completed().is_some_and(|end| end < begin);
            views(self.history, self.object)
                .filter(succeeded)
                .filter(is_before)
                .max_by_key(View::completed)
        };
        match (last_before("acquire"), last_before("release")) {
            (Some(acquire), Some(release)) => vec![
                format!("The last acquire before was {}.", describe(acquire)),
                format!("The lock was released by {}.", describe(release)),
                "No acquire can have taken effect since.".into(),
            ],
            _ => vec!["No acquire can have taken effect before.".into()],
        }
    }

    /// Finds the first release by the process that acquired the lock, after it did.
    fn next_release(&self, holder: View<'_>) -> Option<View<'_>> {
        views(self.history, self.object).find(|view| {
            view.f() == "release"
                && view.process() == holder.process()
                && view.invoked() > holder.invoked()
        })
    }

    fn released_by(&self, other: View<'_>) -> Vec<String> {
        vec![
            format!("The lock had been released by {}.", describe(other)),
            "No acquire can have taken effect between the two releases.".into(),
        ]
    }

    /// Explains that an operation succeeded too often for the number of its counterparts between.
    fn too_many(&self, f: &str, counterpart: &str) -> Vec<String> {
        let successes = || self.others.iter().chain([&self.culprit]).filter(|view| view.f() == f);
        let begin = successes().map(View::invoked).min().unwrap_or(0);
        let end = successes().filter_map(View::completed).max().unwrap_or(0);
        let between = self.others.iter().filter(|view| view.f() == counterpart).count();
        let mut steps = vec![format!(
            "From {} to {} {} succeeded, but at most {} can have taken effect between them.",
            describe_moment(self.history, begin),
            describe_moment(self.history, end),
            counted(successes().count(), f),
            counted(between, counterpart),
        )];
        if self.others.len() > SHOWN_MAX {
            let count = self.others.len() + 1;
            steps.push(format!("The last of these {count} operations are listed."));
        }
        steps
    }
}
