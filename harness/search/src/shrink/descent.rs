//! Chooses the smaller cases to run, many at a time.
//!
//! A run can take a minute, so the number of rounds matters, and not that of runs. The *smallest*
//! case is that with the fewest faults which has shown the violation. All its simplifications may
//! run at once, and those that show the violation too are merged into one. Faults come first: no
//! time, client or setting is changed while one may still be removable.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use checker::sort::SharedSort;
use serde_json::Value;

use super::case::{Case, text};
use super::change::change;
use super::comparison::comes_back;
use super::journal::Attempt;
use super::merge::merge;
use super::rate::{HITS, Rate};
use super::simpler::{with_fewer_faults, with_less_detail};

/// No comparison is decided by fewer runs, so that many of one case may run at once.
const AT_ONCE: u32 = 2;
const ORIGINAL: usize = 0;

pub(super) struct Descent {
    trials: Vec<Trial>,
    /// The texts of all workloads that were considered, with the trials of those that can run.
    known: BTreeMap<String, Option<usize>>,
    shortcuts: Vec<Value>,
    runs_max: u32,
    /// The trial whose simplifications are in `untried`.
    expanded: Option<usize>,
    untried: VecDeque<(Phase, Value)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Faults,
    Details,
}

/// A case and its runs.
struct Trial {
    case: Case,
    /// The trial that it simplifies, and how many changes separate it from the original.
    parent: usize,
    depth: usize,
    phase: Phase,
    change: String,
    faults: usize,
    rate: Rate,
    started: u32,
}

impl Trial {
    fn running(&self) -> u32 {
        self.started - self.rate.runs
    }
}

impl Descent {
    /// Begins with a case, and with the simplifications to try first.
    pub(super) fn new(case: Case, shortcuts: Vec<Value>, runs_max: u32) -> Self {
        let (untried, known) = Default::default();
        let mut descent =
            Self { trials: Vec::new(), known, shortcuts, runs_max, expanded: None, untried };
        descent.add(case.file, ORIGINAL, 0, Phase::Faults);
        descent
    }

    /// Returns the trial to run now, and how often it has run before.
    pub(super) fn next(&mut self) -> Option<(usize, u32)> {
        let trial = self.choose()?;
        self.trials[trial].started += 1;
        Some((trial, self.trials[trial].started - 1))
    }

    /// Takes the result of a run. Returns whether its case has become the smallest.
    pub(super) fn record(&mut self, trial: usize, has_violation: bool) -> bool {
        let before = self.smallest();
        self.trials[trial].rate.add(has_violation);
        before != trial && self.smallest() == trial
    }

    pub(super) fn case(&self, trial: usize) -> &Case {
        &self.trials[trial].case
    }

    pub(super) fn original_rate(&self) -> Rate {
        self.trials[ORIGINAL].rate
    }

    /// Returns the steps from the original to the smallest case, or none if no run has shown the
    /// violation.
    pub(super) fn steps(&self) -> Vec<Case> {
        let smallest = Some(self.smallest()).filter(|it| self.trials[*it].rate.hits > 0);
        let parent = |trial: &usize| (*trial != ORIGINAL).then(|| self.trials[*trial].parent);
        let steps = Vec::from_iter(std::iter::successors(smallest, parent));
        steps.into_iter().rev().map(|trial| self.case(trial).clone()).collect()
    }

    pub(super) fn attempts(&self) -> impl Iterator<Item = Attempt> {
        let attempt = |(place, trial): (usize, &Trial)| Attempt {
            change: trial.change.clone(),
            still_there: self.decision(place),
            runs: trial.rate.runs.into(),
        };
        self.trials.iter().enumerate().skip(1).map(attempt)
    }

    fn choose(&mut self) -> Option<usize> {
        let (original, smallest) = (&self.trials[ORIGINAL], self.smallest());
        let is_unmeasured =
            original.started < self.runs_max && original.rate.hits + original.running() < HITS;
        // A smaller case is a good bet only until the original has missed.
        if smallest == ORIGINAL && original.rate.hits == 0 && original.rate.runs > 0 {
            return is_unmeasured.then_some(ORIGINAL);
        }
        self.expand(smallest);
        let has_tried_shortcuts =
            self.shortcuts.iter().all(|it| self.known.contains_key(&text(it)));
        if smallest == ORIGINAL && has_tried_shortcuts && self.trials[ORIGINAL].started == 0 {
            return Some(ORIGINAL);
        }
        // One run with the violation shows that its faults suffice. So removing more comes before
        // the runs that compare rates.
        let has_open_faults = |this: &Self| this.open(smallest, Phase::Faults).next().is_some();
        (self.merged(smallest).or_else(|| self.untried(smallest, Phase::Faults)))
            .or_else(|| is_unmeasured.then_some(ORIGINAL))
            .or_else(|| Some(smallest).filter(|it| *it != ORIGINAL && self.needs_run(*it)))
            .or_else(|| self.least_run(smallest, Phase::Faults))
            .or_else(|| (!has_open_faults(self)).then(|| self.next_detail(smallest))?)
    }

    fn next_detail(&mut self, smallest: usize) -> Option<usize> {
        self.untried(smallest, Phase::Details).or_else(|| self.least_run(smallest, Phase::Details))
    }

    /// Returns a simplification that has not run.
    fn untried(&mut self, smallest: usize, phase: Phase) -> Option<usize> {
        while let Some((_, file)) = self.untried.pop_front_if(|(own, _)| *own == phase) {
            let depth = self.trials[smallest].depth + 1;
            match self.known.get(&text(&file)).copied().flatten() {
                // It was first tried as a larger step from an earlier case, and may need more runs.
                Some(it) if self.trials[it].rate.hits == 0 && it != ORIGINAL => {
                    let trial = &mut self.trials[it];
                    (trial.parent, trial.depth, trial.phase) = (smallest, depth, phase);
                }
                _ if let Some(trial) = self.add(file, smallest, depth, phase) => {
                    return Some(trial);
                }
                _ => {}
            }
        }
        None
    }

    fn least_run(&self, smallest: usize, phase: Phase) -> Option<usize> {
        let open = self.open(smallest, phase).filter(|it| self.needs_run(*it));
        open.min_by_key(|it| self.trials[*it].started)
    }

    /// Returns the undecided trials that would be smaller than the smallest.
    fn open(&self, smallest: usize, phase: Phase) -> impl Iterator<Item = usize> {
        let family = [smallest, self.trials[smallest].parent];
        (1..self.trials.len()).filter(move |it| {
            family.contains(&self.trials[*it].parent)
                && self.trials[*it].phase == phase
                && self.size(*it) < self.size(smallest)
                && self.decision(*it).is_none()
        })
    }

    /// Returns a new case with the changes of the smallest one, and of all its siblings that have
    /// shown the violation.
    fn merged(&mut self, smallest: usize) -> Option<usize> {
        let Trial { case, parent, depth, phase, .. } = &self.trials[smallest];
        let (base, mut file) = (&self.trials[*parent].case.file, case.file.clone());
        for sibling in self.promising().filter(|it| self.trials[*it].parent == *parent) {
            file = merge(base, &file, &self.case(sibling).file).unwrap_or(file);
        }
        self.add(file, *parent, depth + 1, *phase)
    }

    /// Lists the simplifications of a trial. Changes that have failed elsewhere come last.
    fn expand(&mut self, smallest: usize) {
        if self.expanded.replace(smallest) == Some(smallest) {
            return;
        }
        let Trial { case, phase, .. } = &self.trials[smallest];
        let shortcuts = self.shortcuts.iter().filter(|_| smallest == ORIGINAL).cloned();
        let mut faults = Vec::from_iter(shortcuts.chain(with_fewer_faults(&case.file)));
        let mut details = with_less_detail(&case.file, &case.workload);
        if *phase == Phase::Details {
            // They were needed before this detail changed, and most likely still are.
            details.append(&mut faults);
        }
        let mut failures = BTreeMap::<&str, u32>::new();
        for trial in &self.trials {
            *failures.entry(&trial.change).or_default() += trial.started - trial.rate.hits;
        }
        details.shared_sort_by_key(|file| failures.get(&*change(&case.file, file)).copied());
        let faults = faults.into_iter().map(|file| (Phase::Faults, file));
        self.untried = faults.chain(details.into_iter().map(|it| (Phase::Details, it))).collect();
    }

    /// Adds the trial of a workload, unless that is known, invalid or has more faults.
    fn add(&mut self, file: Value, parent: usize, depth: usize, phase: Phase) -> Option<usize> {
        let text = text(&file);
        if self.known.contains_key(&text) {
            return None;
        }
        let known = self.known.entry(text).or_default();
        let (case, before) = (Case::new(file).ok()?, self.trials.get(parent));
        let faults = case.fault_count();
        if before.is_some_and(|before| faults > before.faults) {
            return None;
        }
        let change = before.map(|it| change(&it.case.file, &case.file)).unwrap_or_default();
        let (rate, started) = Default::default();
        self.trials.push(Trial { case, parent, depth, phase, change, faults, rate, started });
        *known = Some(self.trials.len() - 1);
        *known
    }

    fn smallest(&self) -> usize {
        self.promising().min_by_key(|trial| self.size(*trial)).unwrap_or(ORIGINAL)
    }

    fn size(&self, trial: usize) -> (usize, Reverse<usize>) {
        (self.trials[trial].faults, Reverse(self.trials[trial].depth))
    }

    /// Returns the simplifications that have shown the violation, and not too rarely.
    fn promising(&self) -> impl Iterator<Item = usize> {
        let is_promising =
            |it: &usize| self.trials[*it].rate.hits > 0 && self.decision(*it) != Some(false);
        (1..self.trials.len()).filter(is_promising)
    }

    fn decision(&self, trial: usize) -> Option<bool> {
        let original = self.original_rate();
        // Until the original has ended, its one failure is all that is known.
        let before = if original.runs == 0 { Rate { hits: 1, runs: 1 } } else { original };
        comes_back(self.trials[trial].rate, before, self.runs_max)
    }

    fn needs_run(&self, trial: usize) -> bool {
        let Trial { started, .. } = self.trials[trial];
        self.decision(trial).is_none()
            && self.trials[trial].running() < AT_ONCE
            && started < self.runs_max
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LARGE: &str = "\
name: large
system: { kind: raft, nodes: 5, snapshot_entries: 100 }
clients: { count: 10, rate: 500/s, routing: any }
workload: { kind: register, keys: 8, mix: { read: 5, write: 4, cas: 1 } }
duration: 30s
seed: 4
faults:
  - { at: 2s, for: 2s, all_of: [partition: { shape: halves }] }
  - { at: 7s, for: 2s, all_of: [kill: { node: any }, pause: { node: n1 }] }
  - { at: 12s, for: 4s, all_of: [packets: { loss: 10%, delay: 40ms }] }
  - { at: 17s, for: 2s, all_of: [kill: { node: leader }] }
expect: { recovers_within: 10s }
";

    /// Shrinks a workload with so many runs at a time. `shows` says whether the text of a case
    /// shows the violation. Also returns the round in which the faults were last reduced.
    fn shrunk(large: &str, width: usize, shows: impl Fn(&str, &Case) -> bool) -> (String, u32) {
        let mut descent = Descent::new(Case::read(large, None).unwrap(), Vec::new(), 10);
        let faults = |descent: &Descent| descent.trials[descent.smallest()].faults;
        let mut reduced_in = 0;
        for round in 1.. {
            let runs = Vec::from_iter(std::iter::from_fn(|| descent.next()).take(width));
            let before = faults(&descent);
            for (trial, _) in &runs {
                let case = descent.case(*trial);
                descent.record(*trial, shows(&case.text(), case));
            }
            reduced_in = if faults(&descent) < before { round } else { reduced_in };
            if runs.is_empty() {
                break;
            }
        }
        (descent.steps().last().map(Case::text).unwrap_or_default(), reduced_in)
    }

    #[test]
    fn only_what_the_violation_needs_is_left() {
        for width in [1, 8] {
            let (small, _) = shrunk(LARGE, width, |text, case| {
                text.contains("kill") && text.contains("pause") && case.workload.clients.count >= 3
            });
            let expected = "\
system: { kind: raft, nodes: 1 }
clients: { count: 3, rate: 1/s }
workload: { kind: register, keys: 1 }
duration: 100ms
faults:
  - { at: 0s, for: 100ms, all_of: [{ kill: { node: leader } }, { pause: { node: n1 } }] }
";
            assert_eq!(small, expected, "{width} at a time");
        }
        let (small, _) = shrunk(LARGE, 4, |_, case| case.workload.system.nodes >= 3);
        assert!(small.contains("nodes: 3 }") && small.contains("faults: none"), "{small}");
    }

    #[test]
    fn one_fault_is_left_even_if_no_other_can_be_left_out_alone() {
        let (small, _) = shrunk(LARGE, 4, |text, case| {
            let rules = case.workload.faults.len();
            rules == 4 || rules == 1 && text.contains("packets")
        });
        assert_eq!(small.matches("all_of").count(), 1, "{small}");
    }

    #[test]
    fn independent_faults_are_removed_in_two_rounds() {
        let step = |ms: u32| format!("{{ for: {ms}ms, all_of: [pause: {{ node: n1 }}] }}");
        let steps = Vec::from_iter((101..=109).map(step)).join(", ");
        let large = LARGE.split("faults:").next().unwrap().to_string()
            + &format!("faults: [{{ after: recovery, sequence: [{steps}] }}]");
        let (small, rounds) =
            shrunk(&large, 16, |text, _| text.contains("102ms") && text.contains("107ms"));
        assert_eq!((small.matches("pause").count(), rounds), (2, 2), "{small}");
    }

    #[test]
    fn violation_that_never_reproduces_has_no_steps() {
        assert_eq!(shrunk(LARGE, 8, |_, _| false).0, "");
    }
}
