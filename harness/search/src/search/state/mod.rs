//! Everything that a search knows: a fold over the lines of its log.

pub(super) mod archive;
pub(super) mod circumstances;
pub(super) mod data_loss;
mod endings;
pub(super) mod findings;
pub(super) mod record;
pub(super) mod smaller;
pub(super) mod stalls;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use checker::report::check_of;
use checker::run_checks::{evidence, nodes_alive};

use self::endings::Endings;
use self::findings::Findings;
use self::record::{
    Header, Line, Outcome, Played, Purpose, Record, Sighting, Suspicion, UnknownCause,
};
use self::stalls::Stall;
use super::needs::Needs;
use super::scenarios::catalog::Requests;
use super::scenarios::crash_points::CrashPoint;
use super::scenarios::scenario::Family;
use super::subject::setup::{CLIENT, Setup};
use super::timing::Timing;
use crate::campaign::Assertions;

/// The most groups of suspicions, and of runs without a verdict, that are listed.
const GROUPS_MAX: usize = 30;
/// A choice is given up after so many failures.
const FAILURES_MAX: usize = 2;

#[derive(Debug, Default)]
pub struct State {
    /// The hashes of the lines, so that a shard that is merged twice counts once.
    pub(super) lines: BTreeSet<String>,
    /// The run directories that were kept.
    pub(super) kept: BTreeSet<PathBuf>,
    /// One for each shard.
    pub(super) headers: Vec<Header>,
    /// Whether the results are expected to be those of all shards.
    pub(super) is_merged: bool,
    pub(super) endings: Endings,
    pub(super) timing: Timing,
    /// How often each failover time was measured.
    pub(super) measured: BTreeMap<String, u64>,
    /// The kinds of faults that had no effect while the search learned.
    pub(super) pointless: BTreeSet<String>,
    /// The operations that a client lacks, each with that client.
    pub(super) unsupported: BTreeSet<(String, String)>,
    /// None until nodes have run with their file operations intercepted.
    pub(super) points: Option<Vec<CrashPoint>>,
    /// The phases in which they were.
    pub(super) observed_phases: BTreeSet<String>,
    /// The kinds of request that nodes have responded to.
    pub(super) requests: Requests,
    /// The names of those that some run found too rare for a scenario.
    pub(super) rare_requests: BTreeSet<String>,
    /// The fewest durable copies of a write while the search learned.
    pub(super) copies: Option<u64>,
    /// Why the system cannot be searched at all.
    pub(super) failure: Option<String>,
    /// Why the last baseline was unknown, as any other run would be.
    pub(super) cannot_pass: Option<String>,
    pub(super) spent: BTreeMap<Purpose, Spent>,
    /// The seconds since the search began.
    pub(super) clock: f64,
    /// The seconds that runs took before their first operation.
    pub(super) starting: f64,
    /// The fewest seconds that an exploring run took for its start and its final checks. The mean
    /// would include stalls.
    pub(super) overhead: Option<f64>,
    /// The seconds of the runs that had a stall.
    pub(super) stalled: f64,
    /// The number of attempts that were repeated on a slow host.
    pub(super) repeated: u64,
    /// The seconds of those attempts.
    pub(super) discarded: f64,
    pub(super) next_number: u64,
    pub(super) scenarios: BTreeMap<String, Plays>,
    /// How each choice of a setup has fared.
    pub(super) choices: BTreeMap<String, Uses>,
    /// In how many runs each SDK assertion was reached.
    pub(super) assertions: Assertions,
    pub(super) findings: Findings,
    pub(super) suspicions: BTreeMap<String, Tally>,
    /// The crash messages that a run without faults has logged and survived, by their groups.
    pub(super) routine_messages: BTreeMap<String, String>,
    /// Why runs had no verdict.
    pub(super) reasons: BTreeMap<String, Tally>,
    /// The first reasons of the two kinds that keep a search from passing, however rare they are.
    pub(super) possible_violation: Option<String>,
    pub(super) missing_evidence: Option<String>,
}

/// The runs of one purpose.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Spent {
    /// The runs that were not interrupted.
    pub(super) runs: u64,
    /// The runs with a verdict.
    pub(super) checked: u64,
    pub(super) seconds: f64,
    pub(super) scenarios: u64,
    pub(super) scenario_seconds: f64,
    /// The part of `seconds` for scenarios that had not begun before.
    pub(super) new_seconds: f64,
}

/// How one scenario has fared.
#[derive(Debug)]
pub(super) struct Plays {
    pub(super) family: Family,
    /// How often it began.
    pub(super) tries: u64,
    /// How often all its faults took effect in a run with a verdict.
    pub(super) complete: u64,
    /// In how many of those plays a node installed a snapshot.
    pub(super) with_snapshot: u64,
    /// Whether a violation may have happened in it.
    pub(super) has_failed: bool,
    /// Whether it was complete on a cluster that worked until the final reads.
    pub(super) has_passed: bool,
    /// The faults with which its cluster did not recover.
    pub(super) outage: Option<Needs>,
    /// Why it was not complete the last time.
    pub(super) missed: Option<String>,
}

/// How one choice of a setup, such as a client or an option, has fared.
#[derive(Debug, Default)]
pub(super) struct Uses {
    pub(super) runs: BTreeMap<Purpose, u64>,
    /// Whether a cluster with it has served.
    pub(super) works: bool,
    pub(super) checked: u64,
    /// The runs that only repeated a finding which was reproduced.
    pub(super) repeats: u64,
    /// The errors of the runs in which it was the only choice that had never worked.
    failures: Vec<String>,
}

impl Uses {
    /// Returns why it is not chosen any more.
    pub(super) fn failure(&self) -> Option<&String> {
        if self.works {
            return None;
        }
        self.failures.get(FAILURES_MAX - 1)
    }
}

/// Events of one kind, with the first as an example.
#[derive(Clone, Debug)]
pub(super) struct Tally {
    pub(super) text: String,
    pub(super) count: u64,
    pub(super) directory: Option<PathBuf>,
}

impl State {
    pub(super) fn add(&mut self, line: &Line) {
        match line {
            Line::Search(header) => {
                self.endings.begin_log(header);
                if !self.headers.contains(header) {
                    self.headers.push(*header.clone());
                }
            }
            Line::Scenarios(scenarios) => {
                for (family, name) in scenarios {
                    self.register_scenario(*family, name);
                }
            }
            Line::Run(record) => self.add_run(record),
            Line::End(ending) => self.endings.add(ending),
        }
    }

    pub(super) fn spent(&self, purpose: Purpose) -> Spent {
        self.spent.get(&purpose).copied().unwrap_or_default()
    }

    /// Whether a cluster with a choice of a setup has served.
    pub(super) fn works(&self, choice: &str) -> bool {
        self.choices.get(choice).is_some_and(|uses| uses.works)
    }

    pub(super) fn has_given_up(&self, choice: &str) -> bool {
        self.choices.get(choice).and_then(Uses::failure).is_some()
    }

    /// Whether a run without faults has measured how fast the system serves.
    pub(super) fn has_baseline(&self) -> bool {
        self.timing.rate > 0.0
    }

    pub(super) fn mostly_stalls(&self) -> bool {
        2.0 * self.stalled > self.spent.values().map(|spent| spent.seconds).sum()
    }

    /// Whether the nodes never served while their file operations were observed.
    pub(super) fn lacks_crash_points(&self) -> bool {
        self.points.is_none() && self.spent(Purpose::Files).runs > 0
    }

    /// Whether crash points are lacking, and no cluster has served on a disk that can fail either.
    pub(super) fn lacks_disk_faults(&self) -> bool {
        let disks = Setup::default().prepared_for(["power_loss", "disk"]);
        self.lacks_crash_points() && !disks.choices().any(|choice| self.works(&choice))
    }

    /// Whether a run is the first of its kind, so that a reader may want to see it.
    pub(super) fn wants(&self, record: &Record) -> bool {
        let is_new = |groups: &BTreeMap<_, _>, group: &String| {
            groups.len() < GROUPS_MAX && !groups.contains_key(group)
        };
        let has_new_reason = reasons(record).any(|it| is_new(&self.reasons, &it.group));
        let has_new_suspicion =
            || self.suspicions_of(record).iter().any(|it| is_new(&self.suspicions, &it.group));
        let has_new_violation = || !record.violations.is_empty() && self.findings.wants(record);
        has_new_reason || has_new_suspicion() || has_new_violation()
    }

    fn register_scenario(&mut self, family: Family, name: &str) {
        self.scenarios.entry(name.into()).or_insert(Plays {
            family,
            tries: 0,
            complete: 0,
            with_snapshot: 0,
            has_failed: false,
            has_passed: false,
            outage: None,
            missed: None,
        });
    }

    fn add_run(&mut self, record: &Record) {
        self.next_number = self.next_number.max(record.number.saturating_add(1));
        self.add_time(record);
        self.findings.add(record);
        self.assertions.add(record.assertions.clone());
        // An interrupted run has used time and may have a violation, but proves nothing else.
        if record.outcome == Outcome::Interrupted {
            return;
        }

        self.register_combinations(record);
        self.count_run(record);
        self.note_overhead(record);
        self.note_routine_messages(record);
        for suspicion in self.suspicions_of(record) {
            tally(&mut self.suspicions, suspicion, record);
        }
        for reason in reasons(record) {
            tally(&mut self.reasons, reason, record);
        }
        self.note_unknown(record);
        self.learn(record);

        // If a new client or option broke the cluster, its scenarios have not had their try.
        let is_setup_at_fault = self.add_choices(record);
        if !is_setup_at_fault {
            for rule in 0..record.scenarios.len() {
                self.add_played(record, rule);
            }
        }
        if record.violations.iter().any(|it| it.is_timeout) {
            self.blame_outages();
        }
    }

    fn add_time(&mut self, record: &Record) {
        self.clock = self.clock.max(record.ended);
        self.starting += record.timing.start;
        let shows_stall = record.violations.iter().any(|it| Stall::of(&it.fingerprint).is_some());
        if shows_stall || record.has_stalled {
            self.stalled += record.took;
        }
        self.repeated += record.earlier.len() as u64;
        self.discarded += record.discarded;
        self.spent.entry(record.purpose).or_default().seconds += record.took;
    }

    /// No catalog lists the random combinations of a stored search.
    fn register_combinations(&mut self, record: &Record) {
        if record.purpose == Purpose::Explore(Family::Random) {
            for played in &record.scenarios {
                self.register_scenario(Family::Random, &played.name);
            }
        }
    }

    /// Counts a run and its scenarios for its purpose, while they still count as untried.
    fn count_run(&mut self, record: &Record) {
        let spent = self.spent.entry(record.purpose).or_default();
        spent.runs += 1;
        spent.checked += u64::from(record.outcome == Outcome::Checked);
        for played in record.scenarios.iter().filter(|played| played.seconds > 0.0) {
            spent.scenarios += 1;
            spent.scenario_seconds += played.seconds;
        }
        let is_new = |played: &&Played| {
            self.scenarios.get(&played.name).is_some_and(|it| {
                it.tries == 0 || [Family::Swarm, Family::Storm].contains(&it.family)
            })
        };
        spent.new_seconds +=
            record.scenarios.iter().filter(is_new).map(|it| it.seconds).sum::<f64>();
    }

    fn note_overhead(&mut self, record: &Record) {
        // The scenario of a swarm lasts for its whole run.
        let has_rules = matches!(record.purpose, Purpose::Explore(it) if it != Family::Swarm);
        if has_rules && record.outcome == Outcome::Checked && record.violations.is_empty() {
            let own = record.took - record.scenarios.iter().map(|it| it.seconds).sum::<f64>();
            self.overhead = Some(self.overhead.map_or(own, |least| least.min(own)));
        }
    }

    /// No fault is to blame for what a system logs while it works. Another shard may have been
    /// suspicious of it before.
    fn note_routine_messages(&mut self, record: &Record) {
        if record.purpose != Purpose::Baseline || record.outcome != Outcome::Checked {
            return;
        }
        for Suspicion { group, text } in &record.suspicions {
            self.suspicions.remove(group);
            self.routine_messages.entry(group.clone()).or_insert_with(|| text.clone());
        }
    }

    /// Remembers the first possible violation, and the first run that lacked evidence.
    fn note_unknown(&mut self, record: &Record) {
        let Some((cause, why)) = record.unknown() else { return };
        // The run that finds an operation missing lacks evidence of it. Later ones leave it out.
        let has_found_gap = lacking_operations(record).any(|it| !self.unsupported.contains(&it));
        let first = match cause {
            UnknownCause::PossibleViolation => &mut self.possible_violation,
            UnknownCause::Check(name) if name == evidence::NAME && !has_found_gap => {
                &mut self.missing_evidence
            }
            UnknownCause::Check(_) => return,
        };
        first.get_or_insert_with(|| why.into());
    }

    /// Counts a scenario as played and failed once its outage has become a finding.
    fn blame_outages(&mut self) {
        let mut groups = self.findings.groups().to_vec();
        groups.retain(|it| it.stall().is_some_and(Stall::is_outage) && it.is_established());
        for plays in self.scenarios.values_mut() {
            let is_explained =
                |needs: &mut Needs| groups.iter().any(|it| it.needs.is_subset(needs));
            let explained = plays.outage.take_if(is_explained);
            if explained.is_some() {
                plays.has_failed = true;
                plays.complete = plays.complete.max(1);
            }
        }
    }

    /// Takes over what a run has measured or observed of the system.
    fn learn(&mut self, record: &Record) {
        self.timing.longest_wait = self.timing.longest_wait.max(record.timing.longest_wait);
        self.unsupported.extend(lacking_operations(record));
        self.requests.extend(record.requests.clone());
        self.rare_requests.extend(record.rare_requests.clone());
        self.pointless.extend(record.pointless.clone());

        match (record.purpose, &record.outcome) {
            (Purpose::Baseline, Outcome::Failed(why)) => self.failure = Some(why.clone()),
            (Purpose::Baseline, _) => {
                self.cannot_pass.clone_from(&record.cannot_pass);
                if self.cannot_pass.is_some() {
                    return;
                }
                let Timing { start, rate, writes, accepting, .. } = record.timing;
                self.timing = Timing { start, rate, writes, accepting, ..self.timing.clone() };
            }
            (Purpose::Failover, _) => {
                for (fault, seconds) in &record.timing.failover {
                    *self.measured.entry(fault.clone()).or_default() += 1;
                    self.timing.failover.insert(fault.clone(), *seconds);
                    self.timing.missed.remove(fault);
                }
                self.timing.missed.extend(record.timing.missed.clone());
            }
            (Purpose::Files, Outcome::Checked | Outcome::Unknown(_)) => self.add_points(record),
            _ => {}
        }
    }

    fn add_points(&mut self, record: &Record) {
        let points = self.points.get_or_insert_default();
        for new in &record.points {
            if !points.iter().any(|known| known.phase == new.phase && known.is_like(new)) {
                // A later run sees fewer phases, so a frequent operation may look rare in it.
                let totals = points.iter().filter(|known| known.is_like(new)).map(|it| it.total);
                let total = totals.fold(new.total, u64::max);
                points.push(CrashPoint { total, ..new.clone() });
            }
        }
        let begun = record.scenarios.iter().filter(|phase| phase.seconds > 0.0);
        self.observed_phases.extend(begun.map(|phase| phase.name.clone()));
        self.copies = self.copies.or(record.copies);
    }

    fn add_played(&mut self, record: &Record, rule: usize) {
        let played = &record.scenarios[rule];
        let Some(plays) = self.scenarios.get_mut(&played.name) else { return };
        plays.missed = played.missed.clone();
        if plays.missed.is_none() && record.outcome != Outcome::Checked {
            plays.missed = Some("its run had no verdict".into());
        }

        plays.tries += 1;
        plays.complete += u64::from(plays.missed.is_none());
        plays.with_snapshot += u64::from(plays.missed.is_none() && played.has_snapshot);
        let breaks_cluster =
            |it: &Sighting| it.is_timeout || check_of(&it.fingerprint) == nodes_alive::NAME;
        plays.has_passed |= plays.missed.is_none() && !record.violations.iter().any(breaks_cluster);

        let is_outage = |it: &&Sighting| {
            Stall::of(&it.fingerprint).is_some_and(Stall::is_outage) && it.rules == [rule]
        };
        if let Some(outage) = record.violations.iter().find(is_outage) {
            plays.outage = Some(outage.needs.clone());
        }
        let mut violations = record.violations.iter().filter(|it| !it.is_timeout);
        plays.has_failed |= violations.any(|it| it.rules.contains(&rule));
    }

    /// Counts the choices of a run. Returns whether it failed because of the one choice that has
    /// never worked.
    fn add_choices(&mut self, record: &Record) -> bool {
        let new = Vec::from_iter(record.setup.choices().filter(|choice| !self.works(choice)));
        let is_repeat = self.findings.has_reproduced(&record.violations);
        for choice in record.setup.choices() {
            let is_only_new = new == [choice.as_str()];
            let uses = self.choices.entry(choice).or_default();
            *uses.runs.entry(record.purpose).or_default() += 1;
            uses.checked += u64::from(record.outcome == Outcome::Checked);
            uses.repeats += u64::from(is_repeat);
            match &record.outcome {
                Outcome::Failed(why) if is_only_new => uses.failures.push(why.clone()),
                Outcome::Failed(_) => {}
                _ => uses.works = true,
            }
        }
        new.len() == 1 && matches!(record.outcome, Outcome::Failed(_))
    }

    fn suspicions_of(&self, record: &Record) -> Vec<Suspicion> {
        let mut suspicions = record.suspicions.clone();
        suspicions.retain(|it| !self.routine_messages.contains_key(&it.group));
        if let (Some(now), Some(usual)) = (record.copies, self.copies)
            && now < usual
        {
            suspicions.push(Suspicion {
                group: "durable copies".into(),
                text: format!(
                    "a write was acknowledged with {now} durable copies instead of {usual}"
                ),
            });
        }
        suspicions
    }
}

/// Returns the operations that the client of a run lacks, each with that client.
fn lacking_operations(record: &Record) -> impl Iterator<Item = (String, String)> {
    let client = record.setup.0.get(CLIENT).and_then(|client| client.as_str());
    record.unsupported.iter().filter_map(move |name| Some((name.clone(), client?.into())))
}

/// Returns why the attempts of a run had no verdict.
fn reasons(record: &Record) -> impl Iterator<Item = Suspicion> {
    let repeated = |why| Suspicion {
        group: "repeated".into(),
        text: format!("repeated on a slow host: {why}"),
    };
    record.earlier.iter().map(repeated).chain(reason(record))
}

/// Returns why a run has no verdict. Those of one check, or with one error, form a group.
fn reason(record: &Record) -> Option<Suspicion> {
    if let Outcome::Failed(why) = &record.outcome {
        // Remove digits, so that errors that differ only in numbers form one group.
        let group = why.replace(|c: char| c.is_ascii_digit(), "");
        return Some(Suspicion { group, text: why.clone() });
    }
    let (cause, why) = record.unknown()?;
    Some(Suspicion { group: cause.name().into(), text: why.into() })
}

/// Counts an event in its group. Beyond [`GROUPS_MAX`], new groups share one that sorts last.
fn tally(groups: &mut BTreeMap<String, Tally>, event: Suspicion, record: &Record) {
    let is_listed = groups.len() < GROUPS_MAX || groups.contains_key(&event.group);
    let tally = if is_listed {
        let first = Tally { text: event.text, count: 0, directory: record.directory.clone() };
        groups.entry(event.group).or_insert(first)
    } else {
        let others = Tally { text: "others".into(), count: 0, directory: None };
        groups.entry("~".into()).or_insert(others)
    };
    tally.count += 1;
}
