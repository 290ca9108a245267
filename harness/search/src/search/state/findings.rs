//! Confirms, shrinks and groups violations.
//!
//! This is a pure function of the violations seen and of the workloads tried. Each finding names
//! the workload that it wants to see run next, and findings with the same cause share those runs.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::path::PathBuf;

use checker::report::{Signature, with_outage_signature};
use serde_json::Value;

use super::circumstances::Circumstances;
use super::data_loss::of_checker;
use super::record::{Outcome, Purpose, Record, Sighting};
use super::smaller::{smaller, with_rules};
use super::stalls::{Certainty, Observation, Stall};
use crate::known::Known;
use crate::search::needs::Needs;
use crate::shrink::{Rate, list, turns};

/// How often a workload may fail to show a violation before the next one is tried.
const TRIES: u32 = 3;
/// The most runs that are kept of one fingerprint, while none has been reproduced.
const EXAMPLES_MAX: usize = 10;
/// The most scenarios of a run that are repeated alone. After that, the whole run is.
const ALONE_MAX: usize = 5;
/// An exceeded time limit that was seen so often is a finding, even if it never reproduces.
const FREQUENT: u64 = 3;

#[derive(Debug, Default)]
pub(crate) struct Findings {
    /// The first violation of each fingerprint and set of faults.
    seen: Vec<Seen>,
    /// The results of confirming runs, by workload.
    repetitions: BTreeMap<String, Repetitions>,
    /// How many runs were added.
    runs: u64,
    /// A cache of the groups, which follow from the other fields. Every choice needs them.
    groups: OnceCell<Vec<Group>>,
}

#[derive(Debug)]
struct Seen {
    fingerprint: String,
    alias: Option<String>,
    signature: Signature,
    is_timeout: bool,
    observation: Observation,
    needs: Needs,
    example: Example,
    /// The seconds into the search.
    first: f64,
    count: u64,
    circumstances: Circumstances,
    /// What may reproduce it. The last one is the largest.
    workloads: Vec<Value>,
}

/// A run with a violation.
#[derive(Clone, Debug)]
pub(crate) struct Example {
    pub(crate) summary: String,
    pub(crate) explanation: Vec<String>,
    /// The kinds of fault whose turn never came in it.
    pub(crate) never_began: BTreeSet<String>,
    pub(crate) directory: Option<PathBuf>,
    /// How long its cluster lived, in seconds.
    pub(crate) seconds: f64,
}

/// The confirming runs of one workload.
#[derive(Debug, Default)]
struct Repetitions {
    runs: u32,
    /// Whether a cluster has served. Otherwise the runs say nothing about a violation.
    has_served: bool,
    has_verdict: bool,
    /// The violations of each run, in the order of the runs.
    hits: Vec<Hit>,
}

/// A violation in a confirming run.
#[derive(Debug)]
struct Hit {
    fingerprint: String,
    signature: Signature,
    example: Example,
}

impl Repetitions {
    /// Lists the runs that showed a violation again. Another outage is no repetition.
    fn hits_of(&self, fingerprint: &str, signature: &Signature) -> Vec<&Example> {
        let is_same =
            |hit: &&Hit| hit.fingerprint == fingerprint && signature.is_repeated_by(&hit.signature);
        self.hits.iter().filter(is_same).map(|hit| &hit.example).collect()
    }
}

impl Example {
    fn new(record: &Record, sighting: &Sighting) -> Self {
        Self {
            summary: sighting.summary.clone(),
            explanation: sighting.explanation.clone(),
            never_began: sighting.never_began.clone(),
            directory: record.directory.clone(),
            seconds: record.took - record.timing.start,
        }
    }
}

/// What is left to do for a finding, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    Reproduce,
    Shrink,
    /// To try an outage again that depends on luck.
    Retry,
}

/// Violations of one fingerprint that the same faults explain.
#[derive(Clone, Debug)]
pub(crate) struct Group {
    pub(crate) fingerprint: String,
    /// The fingerprint of the worst violation with the same cause.
    pub(crate) title: String,
    /// The other fingerprint of a crash that has two.
    pub(crate) alias: Option<String>,
    /// The signature of an outage, which `fingerprint` does not include.
    pub(crate) signature: Signature,
    /// Whether it only exceeds a time limit that the search has chosen.
    pub(crate) is_timeout: bool,
    pub(crate) observation: Observation,
    /// The fingerprints that come with it.
    pub(crate) also: BTreeSet<String>,
    pub(crate) needs: Needs,
    /// When it was first seen, in seconds into the search.
    pub(crate) first: f64,
    /// How often it was seen, without the confirming runs.
    pub(crate) count: u64,
    pub(crate) circumstances: Circumstances,
    /// The smallest workload that has shown it.
    pub(crate) workload: Value,
    /// Whether every smaller workload has run without it.
    pub(crate) is_shrunk: bool,
    /// How often `workload` has shown it.
    pub(crate) rate: Rate,
    /// How often all workloads that were tried for it have shown it.
    pub(crate) confirming: Rate,
    /// Whether one of those runs had a verdict.
    pub(crate) was_checked: bool,
    pub(crate) example: Example,
    /// The next confirming run that it needs, with its workload.
    pub(crate) next: Option<(Stage, Value)>,
}

impl Findings {
    pub(crate) fn add(&mut self, record: &Record) {
        self.runs += 1;
        if record.purpose == Purpose::Confirm || !record.violations.is_empty() {
            self.groups.take(); // The cache is out of date.
        }

        let is_cut_short = record.outcome == Outcome::Interrupted && record.violations.is_empty();
        if record.purpose == Purpose::Confirm && !is_cut_short {
            self.add_repetition(record);
        }
        for sighting in &record.violations {
            self.add_sighting(record, sighting);
        }
    }

    /// Keeps only the stalls and the new violations of an interrupted repetition. With any other,
    /// it would count as a whole run in which its stall did not recur.
    pub(crate) fn drop_old_violations(&self, record: &mut Record) {
        record.violations.retain(|it| {
            Stall::of(&it.fingerprint).is_some()
                || !self.seen.iter().any(|old| old.has_symptom_of(it))
        });
    }

    /// Counts a confirming run for its workload, with the violations that it showed.
    fn add_repetition(&mut self, record: &Record) {
        let repetitions = self.repetitions.entry(record.workload.to_string()).or_default();
        repetitions.runs += 1;
        repetitions.has_served |= !matches!(record.outcome, Outcome::Failed(_));
        repetitions.has_verdict |= record.outcome == Outcome::Checked;

        let all = record.violations.iter();
        let certain = all.filter(|it| it.observation.certainty != Certainty::Unexplained);
        let distinct = BTreeMap::from_iter(certain.map(|it| (&it.fingerprint, it)));
        for (fingerprint, sighting) in distinct {
            repetitions.hits.push(Hit {
                fingerprint: fingerprint.clone(),
                signature: sighting.signature.clone(),
                example: Example::new(record, sighting),
            });
        }
    }

    /// Notes a new violation, or counts one that was seen before. Repetitions do not count.
    fn add_sighting(&mut self, record: &Record, sighting: &Sighting) {
        let is_repetition = record.purpose == Purpose::Confirm;
        // A repetition may be that of a run in which the cluster did not have to serve.
        if is_repetition && Stall::of(&sighting.fingerprint) == Some(Stall::Other) {
            return;
        }

        let count = u64::from(!is_repetition);
        let circumstances = Circumstances::of_run(self.runs, &record.workload);
        let Some(seen) = self.seen.iter_mut().find(|seen| seen.is(sighting)) else {
            self.seen.push(Seen {
                fingerprint: sighting.fingerprint.clone(),
                alias: sighting.alias.clone(),
                signature: sighting.signature.clone(),
                is_timeout: sighting.is_timeout,
                observation: sighting.observation,
                needs: sighting.needs.clone(),
                example: Example::new(record, sighting),
                first: record.ended,
                count,
                circumstances,
                workloads: reproducers(record, sighting),
            });
            return;
        };

        seen.count += count;
        seen.circumstances.add(&circumstances);
        // That an earlier outage ended says nothing about this one.
        let is_open = seen.observation.certainty == Certainty::Suspected
            && Stall::of(&seen.fingerprint).is_some_and(Stall::is_decisive);
        if !is_repetition && is_open {
            seen.workloads.extend(reproducers(record, sighting));
        }
    }

    /// Whether a run may become the example of a finding.
    pub(crate) fn wants(&self, record: &Record) -> bool {
        let repetitions = self.repetitions_of(&record.workload);
        let is_new = |sighting: &Sighting| {
            if self.is_explained(sighting) || self.seen.iter().any(|seen| seen.is(sighting)) {
                return false;
            }
            let earlier = self.seen.iter().filter(|seen| seen.has_symptom_of(sighting));
            earlier.filter(|seen| seen.example.directory.is_some()).count() < EXAMPLES_MAX
        };
        record.violations.iter().any(|it| match record.purpose {
            Purpose::Confirm => repetitions
                .is_none_or(|earlier| earlier.hits_of(&it.fingerprint, &it.signature).is_empty()),
            _ => is_new(it),
        })
    }

    /// Whether there are violations, and each belongs to a group that was reproduced.
    pub(crate) fn has_reproduced(&self, violations: &[Sighting]) -> bool {
        !violations.is_empty() && violations.iter().all(|sighting| self.is_explained(sighting))
    }

    /// Whether some faults include those with which a group was reproduced.
    pub(crate) fn is_triggered_by(&self, needs: &Needs) -> bool {
        let mut reproduced = self.groups().iter().filter(|group| group.is_reproduced());
        reproduced.any(|group| group.needs.has_fault() && group.needs.is_subset(needs))
    }

    fn is_explained(&self, sighting: &Sighting) -> bool {
        let Sighting { fingerprint, signature, needs, observation, .. } = sighting;
        let mut reproduced = self.groups().iter().filter(|group| group.is_reproduced());
        reproduced.any(|group| group.explains(fingerprint, signature, needs, *observation))
    }

    /// Returns the groups in the order in which they were first seen.
    pub(crate) fn groups(&self) -> &[Group] {
        self.groups.get_or_init(|| self.regroup())
    }

    fn regroup(&self) -> Vec<Group> {
        let mut groups: Vec<Group> = Vec::new();
        for seen in &self.seen {
            // One that did not reproduce says nothing about the next. Nor do the last faults of an
            // outage, which may be due to earlier ones.
            let may_explain = |it: &&mut Group| {
                let is_open_suspicion =
                    it.awaits_repetition() && it.observation.certainty == Certainty::Suspected;
                it.is_reproduced() || is_open_suspicion
            };
            let mut earlier = groups.iter_mut().filter(may_explain);
            match earlier.find(|it| {
                it.explains(&seen.fingerprint, &seen.signature, &seen.needs, seen.observation)
            }) {
                Some(group) => group.add_occurrences(seen.count, &seen.circumstances),
                None => add_group(&mut groups, self.group(seen)),
            }
        }
        groups.sort_by(|a, b| a.first.total_cmp(&b.first));
        groups
    }

    fn repetitions_of(&self, workload: &Value) -> Option<&Repetitions> {
        self.repetitions.get(&workload.to_string())
    }

    /// Returns how often a workload has shown a violation.
    pub(crate) fn rate(&self, workload: &Value, fingerprint: &str, signature: &Signature) -> Rate {
        let Some(repetitions) = self.repetitions_of(workload) else { return Rate::default() };
        let hits = repetitions.hits_of(fingerprint, signature).len() as u32;
        Rate { runs: repetitions.runs, hits }
    }

    /// Follows the repetitions from a violation to its smallest workload so far.
    fn group(&self, seen: &Seen) -> Group {
        let Seen { fingerprint, alias, signature, needs, example, first, count, workloads, .. } =
            seen;
        let whole = workloads.last().cloned().unwrap_or_default();
        let mut group = Group {
            fingerprint: fingerprint.clone(),
            title: with_outage_signature(fingerprint, signature),
            alias: alias.clone(),
            signature: signature.clone(),
            is_timeout: seen.is_timeout,
            observation: seen.observation,
            also: BTreeSet::new(),
            needs: needs.clone(),
            first: *first,
            count: *count,
            circumstances: seen.circumstances.clone(),
            rate: self.rate(&whole, fingerprint, signature),
            workload: whole,
            confirming: Rate::default(),
            was_checked: false,
            is_shrunk: false,
            example: example.clone(),
            next: None,
        };
        self.follow(&mut group, workloads);
        group
    }

    /// Updates a group from its confirming runs: descends to the smallest workload that has
    /// reproduced it, and plans its next run.
    fn follow(&self, group: &mut Group, reproducers: &[Value]) {
        let fingerprint = &group.fingerprint.clone();
        let stall = group.stall();
        let signature = &group.signature.clone();
        let hit = |workload: &Value| {
            self.repetitions_of(workload)?.hits_of(fingerprint, signature).first().copied()
        };
        let Some(place) = reproducers.iter().position(|it| hit(it).is_some()) else {
            self.count_runs(group, reproducers);
            group.next = self.next_repetition(stall, reproducers);
            return;
        };

        // A stall that stays a suspicion is not worth a minute for each smaller workload.
        let shrinks = stall.is_none_or(Stall::is_outage);
        let candidates = |workload: &Value| match hit(workload) {
            Some(example) if shrinks => smaller(workload, example.seconds),
            _ => Vec::new(),
        };
        let mut all = reproducers.to_vec();
        let mut smallest = reproducers[place].clone();
        loop {
            let candidates = candidates(&smallest);
            // The first one that reproduces wins at every step, as it has in stored searches.
            let next = candidates.iter().find(|it| hit(it).is_some()).cloned();
            all.extend(candidates);
            let Some(next) = next else { break };
            smallest = next;
        }

        self.count_runs(group, &all);
        group.example = hit(&smallest).expect("the descent follows only hits").clone();
        group.rate = self.rate(&smallest, fingerprint, signature);
        group.needs = Needs::of(&smallest);

        let mut open = Vec::new();
        if stall.is_some() {
            // The first step from the whole history of an outage is its last scenario alone.
            let is_untried = |workload: &&Value| self.repetitions_of(workload).is_none();
            open.extend(reproducers[..place].iter().filter(is_untried).cloned());
        }
        open.extend(candidates(&smallest));
        group.workload = smallest;
        if shrinks {
            self.plan_shrinking(group, &open);
        }
    }

    /// Chooses the next run of a group that has not reproduced. A violation is tried in its
    /// scenario alone, which is quick, and then with the whole history of its cluster. A stall
    /// mostly needs that past, so it begins there.
    fn next_repetition(
        &self,
        stall: Option<Stall>,
        reproducers: &[Value],
    ) -> Option<(Stage, Value)> {
        let Some(stall) = stall else {
            return self.least_tried(reproducers, TRIES).map(|it| (Stage::Reproduce, it));
        };
        let largest_first = Vec::from_iter(reproducers.iter().rev().cloned());
        if let Some(untried) = self.least_tried(&largest_first, 1) {
            return Some((Stage::Reproduce, untried));
        }
        // Which majority is left depends on the elections, so that gets more if there is time.
        let tries = if stall == Stall::Majority { TRIES } else { 1 };
        self.least_tried(&largest_first, tries).map(|it| (Stage::Retry, it))
    }

    /// Chooses the next run of a group that none of these smaller workloads has reproduced yet.
    fn plan_shrinking(&self, group: &mut Group, candidates: &[Value]) {
        // A violation that shows in one of n runs needs about n tries of each candidate.
        let tries = group.rate.runs.div_ceil(group.rate.hits).min(TRIES);
        let next = self.least_tried(candidates, tries);
        let has_served =
            |workload: &Value| self.repetitions_of(workload).is_some_and(|it| it.has_served);
        group.is_shrunk = next.is_none() && candidates.iter().all(has_served);
        group.next = next.map(|workload| (Stage::Shrink, workload));
    }

    /// Returns the workload with the fewest runs, unless all have had `tries`. So every workload
    /// gets its first try before any gets its second.
    fn least_tried(&self, workloads: &[Value], tries: u32) -> Option<Value> {
        let runs = |workload: &Value| self.repetitions_of(workload).map_or(0, |it| it.runs);
        let open = workloads.iter().filter(|it| runs(it) < tries);
        open.min_by_key(|it| runs(it)).cloned()
    }

    /// Adds up the runs of all workloads that were considered for a group.
    fn count_runs(&self, group: &mut Group, workloads: &[Value]) {
        let distinct = BTreeSet::from_iter(workloads.iter().map(Value::to_string));
        for repetitions in distinct.iter().filter_map(|it| self.repetitions.get(it)) {
            group.confirming.hits +=
                repetitions.hits_of(&group.fingerprint, &group.signature).len() as u32;
            group.confirming.runs += repetitions.runs;
            group.was_checked |= repetitions.has_verdict;
        }
    }
}

impl Seen {
    fn is(&self, sighting: &Sighting) -> bool {
        self.has_symptom_of(sighting)
            && self.needs == sighting.needs
            && self.observation == sighting.observation
    }

    /// Outages with similar signatures stay apart here, because a known line may accept only one.
    fn has_symptom_of(&self, sighting: &Sighting) -> bool {
        self.fingerprint == sighting.fingerprint
            && self.signature.text() == sighting.signature.text()
    }
}

impl Group {
    pub(crate) fn add_occurrences(&mut self, count: u64, circumstances: &Circumstances) {
        self.count += count;
        self.circumstances.add(circumstances);
    }

    pub(crate) fn stall(&self) -> Option<Stall> {
        Stall::of(&self.fingerprint)
    }

    /// Returns its fingerprint as reports print it, and as `--allow-known` matches it.
    pub(crate) fn printed_fingerprint(&self) -> String {
        with_outage_signature(of_checker(&self.fingerprint), &self.signature)
    }

    pub(crate) fn is_reproduced(&self) -> bool {
        self.rate.hits > 0
    }

    /// Whether an outage has violated a check, in its own run or in a repetition.
    pub(crate) fn is_established(&self) -> bool {
        self.is_reproduced() || self.observation.certainty == Certainty::Violation
    }

    /// Whether it proves no violation, such as a time limit that was exceeded rarely.
    pub(crate) fn is_suspicion(&self) -> bool {
        match self.stall() {
            Some(Stall::Outage | Stall::Majority | Stall::Replica) => !self.is_established(),
            Some(Stall::Node | Stall::Other) => true,
            Some(Stall::Degraded) | None => {
                let is_rare = !self.is_reproduced() && self.count < FREQUENT;
                self.is_timeout && is_rare
            }
        }
    }

    pub(crate) fn awaits_repetition(&self) -> bool {
        matches!(self.next, Some((Stage::Reproduce, _)))
    }

    /// Whether the user accepts its fingerprint, or does so with the faults that it needs.
    pub(crate) fn is_known(&self, known: &Known) -> bool {
        // A line for a loss of data accepts that, and so does one for all stale reads.
        let mut names = vec![self.fingerprint.clone(), self.printed_fingerprint()];
        if self.is_shrunk {
            names = names.iter().map(|name| with_needs(name, &self.needs)).collect();
        }
        names.iter().any(|name| known.contains(name))
            || self.alias.as_deref().is_some_and(|alias| known.names(alias))
    }

    /// Whether a line has its fingerprint, alone or with the faults that it needs.
    pub(crate) fn is_mentioned(&self, known: &Known) -> bool {
        known.mentions(&self.printed_fingerprint())
    }

    /// Whether a line with `needs:` may yet accept it, once its faults have been minimized.
    pub(crate) fn may_become_known(&self, known: &Known) -> bool {
        !self.is_shrunk && !self.is_known(known) && self.is_mentioned(known)
    }

    /// Whether a violation with this fingerprint and these faults belongs to this group.
    fn explains(
        &self,
        fingerprint: &str,
        signature: &Signature,
        needs: &Needs,
        observation: Observation,
    ) -> bool {
        // A loss of data shows as stale reads too.
        let is_loss_behind = self.is_reproduced() && of_checker(&self.fingerprint) == fingerprint;
        let is_as_certain =
            self.is_reproduced() || self.observation.certainty >= observation.certainty;
        let is_same_symptom = self.fingerprint == fingerprint || is_loss_behind;
        is_same_symptom
            && self.signature.text() == signature.text()
            && self.needs.is_subset(needs)
            && self.observation.is_leaderless == observation.is_leaderless
            && is_as_certain
    }
}

/// Returns the line of `--allow-known` that accepts a violation only after certain faults.
pub(crate) fn with_needs(fingerprint: &str, needs: &dyn Display) -> String {
    format!("{fingerprint}; needs: {needs}")
}

/// Adds a group. Shrinking may have led it to a known cause, or to the cause of earlier groups.
fn add_group(groups: &mut Vec<Group>, mut group: Group) {
    let causes = |cause: &Group, it: &Group| {
        cause.is_reproduced()
            && cause.explains(&it.fingerprint, &it.signature, &it.needs, it.observation)
    };
    if let Some(known) = groups.iter_mut().find(|it| causes(it, &group)) {
        known.add_occurrences(group.count, &group.circumstances);
        return;
    }
    for other in Vec::from_iter(groups.extract_if(.., |it| causes(&group, it))) {
        group.add_occurrences(other.count, &other.circumstances);
        group.first = group.first.min(other.first);
    }
    groups.push(group);
}

/// Returns the workloads that may reproduce a violation, the smallest first.
fn reproducers(record: &Record, sighting: &Sighting) -> Vec<Value> {
    let whole = &record.workload;
    let rules = list(&record.workload["faults"]);
    let scenarios = Vec::from_iter(turns(rules));
    let has_several_scenarios =
        scenarios.len() > 1 && rules.iter().all(|rule| rule["after"].is_string());
    let mut workloads = Vec::new();
    if let Some(schedule) = &record.schedule {
        workloads.push(with_rules(whole, schedule.clone()));
    } else if has_several_scenarios && sighting.rules.len() <= ALONE_MAX {
        let suspects = sighting.rules.iter().filter_map(|place| scenarios.get(*place));
        workloads.extend(suspects.map(|rules| with_rules(whole, rules.to_vec())));
    }

    let Some(stall) = Stall::of(&sighting.fingerprint) else {
        workloads.push(whole.clone());
        return workloads;
    };
    // Only a workload with its seed repeats the history of a cluster.
    let has_history = record.schedule.is_none() && whole["seed"].is_u64() && stall.is_decisive();
    if workloads.is_empty() || stall == Stall::Outage || has_history {
        workloads.push(whole.clone());
    }
    workloads.into_iter().map(|workload| stall.confirming(workload)).collect()
}
