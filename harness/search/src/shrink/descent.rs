//! Chooses the smaller cases to run, many at a time.
//!
//! A run can take a minute, so the number of rounds matters, and not that of runs. The *smallest*
//! case is that with the fewest faults which has shown the violation. All its simplifications may
//! run at once, and those that show the violation too are merged into one. Faults come first: no
//! time, client or setting is changed while one may still be removable.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use serde_json::Value;

use super::case::{Case, text};
use super::change::change;
use super::comparison::reproduces_as_often;
use super::journal::Attempt;
use super::merge::merge;
use super::rate::{HITS, Rate};
use super::simpler::{with_fewer_faults, with_less_detail};

/// No comparison is decided by fewer runs, so that many of one case may run at once.
const CONCURRENT_RUNS_MAX: u32 = 2;
const ORIGINAL: CandidateId = 0;

/// The position of a candidate among those of its descent.
pub(super) type CandidateId = usize;

pub(super) struct Descent {
    candidates: Vec<Candidate>,
    /// The text of each workload that was considered, with its candidate if it can run.
    known: BTreeMap<String, Option<CandidateId>>,
    /// The simplifications of the original that its history suggests.
    shortcuts: Vec<Value>,
    /// How often a candidate runs, at most.
    runs_max: u32,
    /// The candidate whose simplifications are in `untried`.
    expanded: Option<CandidateId>,
    untried: VecDeque<(Phase, Value)>,
}

/// A run that the descent asks for.
pub(super) struct NextRun {
    pub(super) candidate: CandidateId,
    /// How many runs of that candidate have started before.
    pub(super) repetition: u32,
}

/// When a simplification has its turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// First, because it removes faults.
    Faults,
    /// Once no more faults can be removed.
    Details,
}

/// A case and its runs.
struct Candidate {
    case: Case,
    /// The candidate that it simplifies.
    parent: CandidateId,
    /// How many changes separate it from the original.
    depth: usize,
    phase: Phase,
    /// How it differs from its parent, in words.
    change: String,
    faults: usize,
    /// The results of its runs that have ended.
    rate: Rate,
    /// The number of its runs, with those in progress.
    started: u32,
}

impl Candidate {
    fn running(&self) -> u32 {
        self.started - self.rate.runs
    }
}

impl Descent {
    /// Begins with a case, and with the simplifications to try first.
    pub(super) fn new(case: Case, shortcuts: Vec<Value>, runs_max: u32) -> Self {
        let mut descent = Self {
            candidates: Vec::new(),
            known: BTreeMap::new(),
            shortcuts,
            runs_max,
            expanded: None,
            untried: VecDeque::new(),
        };
        descent.add(case.file, ORIGINAL, 0, Phase::Faults);
        descent
    }

    /// Returns the run to start now. None if only a result can show what else is worth running.
    pub(super) fn next(&mut self) -> Option<NextRun> {
        let candidate = self.choose()?;
        let repetition = self.candidates[candidate].started;
        self.candidates[candidate].started += 1;
        Some(NextRun { candidate, repetition })
    }

    /// Takes the result of a run. Returns whether its case has become the smallest.
    pub(super) fn record(&mut self, candidate: CandidateId, has_violation: bool) -> bool {
        let before = self.smallest();
        self.candidates[candidate].rate.add(has_violation);
        before != candidate && self.smallest() == candidate
    }

    pub(super) fn case(&self, candidate: CandidateId) -> &Case {
        &self.candidates[candidate].case
    }

    pub(super) fn original_rate(&self) -> Rate {
        self.candidates[ORIGINAL].rate
    }

    /// Returns the steps from the original to the smallest case, or none if no run has shown the
    /// violation.
    pub(super) fn steps(&self) -> Vec<Case> {
        let mut candidate = self.smallest();
        if self.candidates[candidate].rate.hits == 0 {
            return Vec::new();
        }

        let mut steps = vec![self.case(candidate).clone()];
        while candidate != ORIGINAL {
            candidate = self.candidates[candidate].parent;
            steps.push(self.case(candidate).clone());
        }
        steps.reverse();
        steps
    }

    pub(super) fn attempts(&self) -> impl Iterator<Item = Attempt> {
        let attempt = |(place, candidate): (usize, &Candidate)| Attempt {
            change: candidate.change.clone(),
            still_there: self.decision(place),
            runs: candidate.rate.runs.into(),
        };
        self.candidates.iter().enumerate().skip(1).map(attempt)
    }

    /// Returns the candidate whose next run is worth most.
    fn choose(&mut self) -> Option<CandidateId> {
        let smallest = self.smallest();

        // A smaller case is a good bet only until the original has missed.
        let original = self.original_rate();
        let has_only_missed = original.runs > 0 && original.hits == 0;
        if smallest == ORIGINAL && has_only_missed {
            return if self.original_needs_run() { Some(ORIGINAL) } else { None };
        }

        // Shortcuts may save most of the descent, so only they start before the original.
        self.expand(smallest);
        let has_original_started = self.candidates[ORIGINAL].started > 0;
        if smallest == ORIGINAL && !has_original_started && self.has_tried_shortcuts() {
            return Some(ORIGINAL);
        }

        // One run with the violation shows that its faults suffice. So removing more comes before
        // the runs that compare rates.
        if let Some(merged) = self.add_merged(smallest) {
            return Some(merged);
        }
        if let Some(untried) = self.add_untried(smallest, Phase::Faults) {
            return Some(untried);
        }

        // Every rate is compared with that of the original, so that is measured first.
        if self.original_needs_run() {
            return Some(ORIGINAL);
        }
        if smallest != ORIGINAL && self.needs_run(smallest) {
            return Some(smallest);
        }
        if let Some(open) = self.with_fewest_runs(smallest, Phase::Faults) {
            return Some(open);
        }

        // Runs in progress may still remove a fault, which would make work on details obsolete.
        let may_lose_fault = self.undecided(smallest, Phase::Faults).next().is_some();
        if may_lose_fault {
            return None;
        }
        if let Some(untried) = self.add_untried(smallest, Phase::Details) {
            return Some(untried);
        }
        self.with_fewest_runs(smallest, Phase::Details)
    }

    /// Whether the original has too few hits for a rate, even if all its runs in progress hit.
    fn original_needs_run(&self) -> bool {
        let original = &self.candidates[ORIGINAL];
        original.started < self.runs_max && original.rate.hits + original.running() < HITS
    }

    fn has_tried_shortcuts(&self) -> bool {
        self.shortcuts.iter().all(|file| self.known.contains_key(&text(file)))
    }

    /// Adds the next simplification of a phase that has not run.
    fn add_untried(&mut self, smallest: CandidateId, phase: Phase) -> Option<CandidateId> {
        let depth = self.candidates[smallest].depth + 1;
        while let Some((_, file)) = self.untried.pop_front_if(|(own, _)| *own == phase) {
            if let Some(&Some(known)) = self.known.get(&text(&file))
                && known != ORIGINAL
                && self.candidates[known].rate.hits == 0
            {
                // It was first tried as a larger step from an earlier case, and may need more runs.
                let candidate = &mut self.candidates[known];
                candidate.parent = smallest;
                candidate.depth = depth;
                candidate.phase = phase;
            } else if let Some(added) = self.add(file, smallest, depth, phase) {
                return Some(added);
            }
        }
        None
    }

    /// Returns the undecided candidate with the fewest runs, among those that may start another.
    fn with_fewest_runs(&self, smallest: CandidateId, phase: Phase) -> Option<CandidateId> {
        let open = self.undecided(smallest, phase).filter(|it| self.needs_run(*it));
        open.min_by_key(|it| self.candidates[*it].started)
    }

    /// Returns the undecided candidates that would be smaller than the smallest.
    fn undecided(&self, smallest: CandidateId, phase: Phase) -> impl Iterator<Item = CandidateId> {
        let family = [smallest, self.candidates[smallest].parent];
        (1..self.candidates.len()).filter(move |&id| {
            let candidate = &self.candidates[id];
            let is_child_or_sibling = family.contains(&candidate.parent);
            is_child_or_sibling
                && candidate.phase == phase
                && self.size(id) < self.size(smallest)
                && self.decision(id).is_none()
        })
    }

    /// Adds a candidate with the changes of the smallest one, and of all its siblings that have
    /// shown the violation.
    fn add_merged(&mut self, smallest: CandidateId) -> Option<CandidateId> {
        let Candidate { case, parent, depth, phase, .. } = &self.candidates[smallest];
        let base = &self.candidates[*parent].case.file;
        let mut file = case.file.clone();
        for sibling in self.promising().filter(|it| self.candidates[*it].parent == *parent) {
            file = merge(base, &file, &self.case(sibling).file).unwrap_or(file);
        }
        self.add(file, *parent, depth + 1, *phase)
    }

    /// Lists the simplifications of a candidate. Changes that have failed elsewhere come last.
    fn expand(&mut self, smallest: CandidateId) {
        if self.expanded == Some(smallest) {
            return;
        }
        self.expanded = Some(smallest);

        let Candidate { case, phase, .. } = &self.candidates[smallest];
        let mut faults = if smallest == ORIGINAL { self.shortcuts.clone() } else { Vec::new() };
        faults.extend(with_fewer_faults(&case.file));
        let mut details = with_less_detail(&case.file, &case.workload);
        if *phase == Phase::Details {
            // They were needed before this detail changed, and most likely still are.
            details.append(&mut faults);
        }

        // Count the runs of each change that have not shown the violation, with those in progress.
        let mut failures = BTreeMap::<&str, u32>::new();
        for candidate in &self.candidates {
            *failures.entry(&candidate.change).or_default() +=
                candidate.started - candidate.rate.hits;
        }
        details.sort_by_key(|file| failures.get(&*change(&case.file, file)).copied());

        let faults = faults.into_iter().map(|file| (Phase::Faults, file));
        let details = details.into_iter().map(|file| (Phase::Details, file));
        self.untried = faults.chain(details).collect();
    }

    /// Adds the candidate of a workload, unless that is known, invalid or has more faults.
    fn add(
        &mut self,
        file: Value,
        parent: CandidateId,
        depth: usize,
        phase: Phase,
    ) -> Option<CandidateId> {
        let text = text(&file);
        if self.known.contains_key(&text) {
            return None;
        }

        // A workload that is refused below stays known, so that it is validated only once.
        let known = self.known.entry(text).or_default();
        let case = Case::new(file).ok()?;
        let before = self.candidates.get(parent);
        let faults = case.fault_count();
        if before.is_some_and(|before| faults > before.faults) {
            return None;
        }

        let change = before.map(|it| change(&it.case.file, &case.file)).unwrap_or_default();
        let rate = Rate::default();
        self.candidates.push(Candidate {
            case,
            parent,
            depth,
            phase,
            change,
            faults,
            rate,
            started: 0,
        });
        *known = Some(self.candidates.len() - 1);
        *known
    }

    fn smallest(&self) -> CandidateId {
        self.promising().min_by_key(|candidate| self.size(*candidate)).unwrap_or(ORIGINAL)
    }

    /// Fewer faults are smaller. With as many, the candidate that was simplified more often is.
    fn size(&self, candidate: CandidateId) -> (usize, Reverse<usize>) {
        (self.candidates[candidate].faults, Reverse(self.candidates[candidate].depth))
    }

    /// Returns the simplifications that have shown the violation, and not too rarely.
    fn promising(&self) -> impl Iterator<Item = CandidateId> {
        let is_promising = |it: &CandidateId| {
            self.candidates[*it].rate.hits > 0 && self.decision(*it) != Some(false)
        };
        (1..self.candidates.len()).filter(is_promising)
    }

    /// Whether a candidate shows the violation about as often as the original, once that is clear.
    fn decision(&self, candidate: CandidateId) -> Option<bool> {
        let original = self.original_rate();
        // Until the original has ended, its one failure is all that is known.
        let before = if original.runs == 0 { Rate { hits: 1, runs: 1 } } else { original };
        reproduces_as_often(self.candidates[candidate].rate, before, self.runs_max)
    }

    fn needs_run(&self, candidate: CandidateId) -> bool {
        let Candidate { started, .. } = self.candidates[candidate];
        self.decision(candidate).is_none()
            && self.candidates[candidate].running() < CONCURRENT_RUNS_MAX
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
        let faults = |descent: &Descent| descent.candidates[descent.smallest()].faults;
        let mut reduced_in = 0;
        for round in 1.. {
            let runs = Vec::from_iter(std::iter::from_fn(|| descent.next()).take(width));
            let before = faults(&descent);
            for NextRun { candidate, .. } in &runs {
                let case = descent.case(*candidate);
                descent.record(*candidate, shows(&case.text(), case));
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
