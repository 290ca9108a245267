//! Decides whether a suite did real work after the last fault.
//!
//! Exit code 0 does not show that: drivers absorb errors, and an Always holds over zero writes. So
//! a suite is compared with what it did before the first fault, and while the cluster was down.

use std::collections::{BTreeMap, BTreeSet};

use super::lines::{End, Execution, Outline};
use super::{CONTROL, last_words, quoted};

const ADVICE: &str = "`ok_output` can define what counts as work";

/// Says what the executions lack to show work. `first_fault` is when the first fault began, and
/// `healed` when the last had ended. The harness runs drivers until nothing is missing.
pub fn missing_work<'a>(
    outline: &Outline,
    all: impl IntoIterator<Item = &'a Execution>,
    first_fault: Option<u64>,
    healed: u64,
) -> Option<String> {
    let mut all: Vec<_> = all.into_iter().filter(|it| it.f != "first").collect();
    let blind = all.iter().copied().filter(|it| it.without_cluster).collect();
    all.retain(|it| it.f != CONTROL);
    let is_after =
        |it: &&Execution| healed <= if outline.is_singleton { it.ended } else { it.began };
    let is_before = |it: &&Execution| it.end == End::Ok && Some(it.ended) < first_fault;
    let after = all.iter().copied().filter(is_after).collect();
    let before = all.iter().copied().filter(is_before).collect();
    let work = Work { outline, all, blind, before, after, healed };
    let missing = outline.is_singleton.then(|| work.idle_singleton()).flatten();
    missing.or_else(|| work.idle_drivers()).or_else(|| work.never_succeeded()).or_else(|| {
        let missing = work.no_assertion().or_else(|| work.lost_assertion());
        let missing = missing.or_else(|| work.no_goal()).or_else(|| work.changed_output());
        let missing = missing.or_else(|| work.only_errors());
        let missing = missing.filter(|_| !outline.has_ok_output)?;
        Some(format!("{missing} ({ADVICE})"))
    })
}

struct Work<'a> {
    outline: &'a Outline,
    all: Vec<&'a Execution>,
    /// Those that ran without a cluster, with the controls.
    blind: Vec<&'a Execution>,
    /// Those that succeeded before the first fault.
    before: Vec<&'a Execution>,
    /// Those after the last fault.
    after: Vec<&'a Execution>,
    healed: u64,
}

impl Work<'_> {
    fn idle_drivers(&self) -> Option<String> {
        let f = if self.outline.has_drivers { "driver" } else { "anytime" };
        let drivers = || self.after.iter().filter(|it| it.f == f);
        let Some(last) = drivers().rfind(|it| self.has_worked(it)) else {
            let what = match self.outline.has_ok_output {
                true => "succeeded with output that matches `ok_output`",
                false => "succeeded",
            };
            let last = drivers().next_back().map(|it| format!("; the last: {}", last_words(it)));
            return Some(format!("no driver {what} after the heal{}", last.unwrap_or_default()));
        };
        let vacuous: BTreeSet<_> = self.blind.iter().flat_map(|it| it.satisfied()).collect();
        let reached = self.after.iter().filter(|it| !it.is_final()).flat_map(|it| &it.reached);
        // A singleton has no time limit, so its control might still have succeeded.
        let is_open = |it: &Execution| self.outline.is_singleton && it.end == End::TimedOut;
        let blind = self.blind.iter().filter(|it| self.has_worked(it) || is_open(it));
        let blind: BTreeSet<_> = blind.map(|it| &it.command).collect();
        let is_shown = self.outline.has_ok_output
            || drivers().flat_map(|it| &it.held).chain(reached).any(|it| !vacuous.contains(it))
            || drivers().any(|it| self.has_worked(it) && !blind.contains(&it.command));
        let command = quoted(&last.command);
        let does = if self.outline.is_singleton { "does not fail" } else { "also succeeds" };
        (!is_shown)
            .then(|| format!("{command} {does} while the cluster is down or corrupt ({ADVICE})"))
    }

    /// A singleton is not restarted, so it has to outlast the faults.
    fn idle_singleton(&self) -> Option<String> {
        let Some(driver) = self.all.iter().find(|it| it.f == "driver") else {
            return Some("the singleton driver did not run".into());
        };
        let missing = if driver.ended < self.healed {
            "the singleton driver ended before the last fault did"
        } else if !self.has_worked(driver) {
            "the singleton driver showed no work"
        } else {
            return None;
        };
        Some(format!("{missing}: {}", last_words(driver)))
    }

    /// A load generator may never exit.
    fn has_worked(&self, execution: &Execution) -> bool {
        let is_ok = execution.end == End::Ok;
        match self.outline.has_ok_output {
            true => execution.has_ok_output && (is_ok || execution.was_killed()),
            false => is_ok || execution.was_killed() && execution.satisfied().next().is_some(),
        }
    }

    /// Names a command that only hangs or gives up after the faults. It may be the one that checks.
    fn never_succeeded(&self) -> Option<String> {
        // One that has matched `ok_output` before must do so again.
        let matched = self.all.iter().filter(|it| it.has_ok_output && self.outline.has_ok_output);
        let matched: BTreeSet<_> = matched.map(|it| &it.command).collect();
        let is_ok = |it: &Execution| it.end == End::Ok && !matched.contains(&it.command);
        let worked = self.after.iter().filter(|it| is_ok(it) || self.has_worked(it));
        let worked: BTreeSet<_> = worked.map(|it| &it.command).collect();
        let stuck = self.all.iter().rfind(|it| {
            // Templates expect `eventually_` to cut their drivers short.
            let was_cut_short = it.f == "driver" && it.end == End::Killed && it.ended > self.healed;
            !it.is_final() && !was_cut_short && !worked.contains(&it.command)
        })?;
        Some(format!("after the heal, a command never succeeded: {}", last_words(stuck)))
    }

    fn no_assertion(&self) -> Option<String> {
        let is_silent = self.all.iter().any(|it| it.uses_sdk)
            && self.after.iter().all(|it| it.satisfied().next().is_none());
        is_silent.then(|| "the commands use an SDK, but no assertion held after the heal".into())
    }

    /// Names an assertion that a command always satisfied before the faults, and none did after.
    fn lost_assertion(&self) -> Option<String> {
        let (mut executions, mut usual) = (BTreeMap::new(), BTreeMap::new());
        for execution in &self.before {
            *executions.entry(&execution.command).or_insert(0) += 1;
            for message in execution.satisfied() {
                *usual.entry((&execution.command, message)).or_insert(0) += 1;
            }
        }
        let satisfied: BTreeSet<_> = self.after.iter().flat_map(|it| it.satisfied()).collect();
        let missed: BTreeSet<_> = self.after.iter().flat_map(|it| &it.missed).collect();
        let ((_, lost), _) = usual.into_iter().find(|((command, message), count)| {
            // A message that was seen once may have a run-time value in it.
            let is_usual =
                *count >= executions[command] && (*count > 1 || missed.contains(message));
            is_usual && !satisfied.contains(message)
        })?;
        Some(format!(
            "{} always held before the first fault, and never after the heal",
            quoted(lost)
        ))
    }

    /// Names a command that repeated its words before the faults, and prints only others now. A
    /// client such as `redis-cli` exits with 0 after an error response.
    fn changed_output(&self) -> Option<String> {
        let mut usual = BTreeMap::<_, (usize, BTreeSet<_>)>::new();
        for execution in &self.before {
            let (count, wordings) = usual.entry(&execution.command).or_default();
            *count += 1;
            wordings.insert(execution.wording);
        }
        usual.retain(|_, (count, wordings)| *count >= 2 * wordings.len());
        let successes = || self.after.iter().filter(|it| it.end == End::Ok);
        for execution in successes() {
            if usual.get(&execution.command).is_some_and(|it| it.1.contains(&execution.wording)) {
                usual.remove(&execution.command);
            }
        }
        let changed = successes().rfind(|it| usual.contains_key(&it.command))?;
        Some(format!(
            "after the heal, a command never printed what it did before the first fault: {}",
            last_words(changed)
        ))
    }

    /// Names a command that prints an error whenever it succeeds, and satisfies no assertion.
    fn only_errors(&self) -> Option<String> {
        let successes = || self.after.iter().filter(|it| it.end == End::Ok && !it.is_final());
        let clean = successes().filter(|it| !it.prints_error || it.satisfied().next().is_some());
        let clean: BTreeSet<_> = clean.map(|it| &it.command).collect();
        let last = successes().rfind(|it| !clean.contains(&it.command))?;
        Some(format!("after the heal, a command always printed an error: {}", last_words(last)))
    }

    fn no_goal(&self) -> Option<String> {
        let missed = self.after.iter().find_map(|it| it.missed.first())?;
        self.after.iter().all(|it| it.reached.is_empty()).then(|| {
            format!("every Sometimes was false after the heal, such as {}", quoted(missed))
        })
    }
}
