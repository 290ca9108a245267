//! Gives violations with one cause one title, and puts the worst first.
//!
//! A crash or an outage is grouped by its signature. A violation that was only ever seen together
//! with another is a variant of that one. Everything else is grouped by the mildest kind of fault
//! that showed it, unless nothing else connects two violations.

use std::collections::BTreeSet;

use checker::report::{check_of, is_outage, status_only, without_signature};
use checker::run_checks::{commands, invariants, node_logs, nodes_alive, state_digests};

use crate::known::Known;
use crate::search::needs::Harshness;
use crate::search::state::circumstances::Circumstances;
use crate::search::state::data_loss::DATA_LOSS;
use crate::search::state::findings::{Findings, Group};
use crate::search::state::stalls::Stall;

/// Returns the groups for a reader: first those that need no fault, and then those that lose data.
pub(crate) fn grouped(findings: &Findings, known: &Known) -> Vec<Group> {
    let mut all = findings.groups().to_vec();
    // The first of a cause gives it its title and its workload.
    all.sort_by_key(|it| {
        // Only a title shows programs that a stale read is a loss of data.
        let is_labelled = it.fingerprint == DATA_LOSS;
        (it.needs.has_fault(), !is_labelled, !loses_data(it), !diverges(it), !it.is_reproduced())
    });

    // Merge repetitions and further symptoms into the first group of their cause.
    let mut groups: Vec<Group> = Vec::new();
    for group in all {
        let mut alike = groups.iter_mut().filter(|it| are_alike(it, &group, known));
        let belongs_to = |first: &&mut Group| {
            is_same_violation(first, &group)
                || is_repetition(first, &group)
                || comes_with(first, &group, findings)
        };
        match alike.find(belongs_to) {
            Some(first) => absorb(first, group),
            None => groups.push(group),
        }
    }

    give_titles(&mut groups, findings.groups(), known);
    groups
}

/// Gives the groups with one cause the same title. They stay separate, as variants.
fn give_titles(groups: &mut [Group], all: &[Group], known: &Known) {
    // Each variant has the place of its host. The other groups get their titles first.
    let mut variants = Vec::new();
    let mut leading = Vec::<usize>::new();
    for place in 0..groups.len() {
        // Of two groups that always come together, the earlier one is the host.
        let accompanied = |other: &usize| {
            let is_mutual = accompanies(&groups[*other], &groups[place], all, known);
            accompanies(&groups[place], &groups[*other], all, known)
                && (!is_mutual || *other < place)
        };
        match (0..groups.len()).find(accompanied) {
            Some(host) => variants.push((place, host)),
            None => leading.push(place),
        }
    }

    for (count, &place) in leading.iter().enumerate() {
        let group = &groups[place];
        let earlier = leading[..count].iter().map(|it| &groups[*it]);
        let mut alike = earlier.filter(|it| are_alike(it, group, known));
        if let Some(first) = alike.find(|it| have_one_cause(it, group, all, known)) {
            groups[place].title = first.title.clone();
        }
    }

    for &(place, mut host) in &variants {
        while let Some((_, further)) = variants.iter().find(|(it, _)| *it == host) {
            host = *further;
        }
        groups[place].title = groups[host].title.clone();
    }
}

/// Whether a violation was only ever seen in runs that had another. One that needs no fault is in
/// every run, and so explains nothing. A loss of data keeps its title, which programs look for.
fn accompanies(group: &Group, host: &Group, all: &[Group], known: &Known) -> bool {
    let is_anomaly = |it: &Group| matches!(cause(it, all, known), Cause::Fault(_));
    group.fingerprint != host.fingerprint
        && host.needs.has_fault()
        && (loses_data(host) || !loses_data(group))
        && are_alike(group, host, known)
        && is_anomaly(group)
        && is_anomaly(host)
        && Sightings::of(group, all).seen.is_only_seen_with(&Sightings::of(host, all).seen)
}

/// Whether two groups count the same for the exit code. A new bug must not get a known one's title.
fn are_alike(one: &Group, other: &Group, known: &Known) -> bool {
    let kind = |it: &Group| (it.is_timeout, it.stall(), it.is_known(known), it.is_suspicion());
    kind(one) == kind(other)
}

/// Whether two groups are one violation of one run. A repetition of many scenarios counts for the
/// group that it repeats, and also begins one for the scenario in which the violation came.
fn is_same_violation(first: &Group, other: &Group) -> bool {
    let run = &first.example.directory;
    first.fingerprint == other.fingerprint && run.is_some() && *run == other.example.directory
}

/// Whether two groups have one fingerprint, were never reproduced, and have faults that can lose
/// data in the same ways. An outage that was kept is shown anyway, because its signature may be
/// too general to distinguish two bugs.
fn is_repetition(first: &Group, other: &Group) -> bool {
    let is_established_outage = other.stall().is_some() && other.is_established();
    let is_kept_outage = is_established_outage && other.example.directory.is_some();
    if first.is_reproduced() || other.is_reproduced() || is_kept_outage {
        return false;
    }
    // A stall that breaks no guarantee is never minimized, so its faults say little.
    let has_like_faults =
        first.needs.losses() == other.needs.losses() || other.stall() == Some(Stall::Other);
    has_fingerprint(first, &other.fingerprint)
        && has_like_faults
        && first.observation == other.observation
        && first.signature.text() == other.signature.text()
}

/// Whether a group is another symptom of the same faults. Bugs that need no fault show in any run,
/// so sharing one says nothing about them.
fn comes_with(first: &Group, other: &Group, findings: &Findings) -> bool {
    let is_other_symptom = first.fingerprint != other.fingerprint && first.needs == other.needs;
    let is_as_certain = first.is_reproduced() || !other.is_reproduced();
    if !is_other_symptom || !is_as_certain {
        return false;
    }
    if have_one_check(first, other) {
        return true;
    }

    let run = &first.example.directory;
    let has_same_example = run.is_some() && *run == other.example.directory;
    let is_same_run = has_same_example
        || findings.rate(&first.workload, &other.fingerprint, &other.signature).hits > 0;
    let is_crash = signature(other).is_some();
    first.needs.has_fault() && is_same_run && !is_crash
}

/// Merges a group into another: as more occurrences of its fingerprint, or as a further symptom.
fn absorb(first: &mut Group, other: Group) {
    first.first = first.first.min(other.first);
    if has_fingerprint(first, &other.fingerprint) {
        first.add_occurrences(other.count, &other.circumstances);
        let next = first.next.take().into_iter().chain(other.next);
        first.next = next.min_by_key(|(stage, _)| *stage);
    } else {
        first.also.insert(other.fingerprint);
    }
}

fn have_one_cause(one: &Group, other: &Group, all: &[Group], known: &Known) -> bool {
    match (cause(one, all, known), cause(other, all, known)) {
        (Cause::Outage, Cause::Outage) => {
            one.fingerprint == other.fingerprint && one.signature.agrees_with(&other.signature)
        }
        (Cause::Fault(own), Cause::Fault(others)) => {
            own == others && Sightings::of(one, all).may_share_cause(&Sightings::of(other, all))
        }
        (one, other) => one == other,
    }
}

/// All that was seen of one fingerprint.
struct Sightings<'a> {
    seen: Circumstances,
    /// The kinds of fault that it was seen with, or that it needs.
    faults: BTreeSet<&'a str>,
}

impl<'a> Sightings<'a> {
    fn of(group: &Group, all: &'a [Group]) -> Self {
        let mut sightings = Self { seen: Circumstances::default(), faults: BTreeSet::new() };
        for same in all.iter().filter(|it| it.fingerprint == group.fingerprint) {
            sightings.seen.add(&same.circumstances);
            // However a node was stopped, it has to read its files again.
            sightings.faults.extend(same.needs.kinds().map(|kind| match kind {
                "terminate" | "restart" => "kill",
                kind => kind,
            }));
        }
        sightings
    }

    /// Whether two violations were in one run, or else under the same settings and a common fault.
    fn may_share_cause(&self, other: &Self) -> bool {
        let has_own_setting =
            self.seen.has_own_setting(&other.seen) || other.seen.has_own_setting(&self.seen);
        let has_common_fault =
            self.faults == other.faults || !self.faults.is_disjoint(&other.faults);
        self.seen.shares_run_with(&other.seen) || has_common_fault && !has_own_setting
    }
}

#[derive(PartialEq, Eq)]
enum Cause<'a> {
    Crash(&'a str),
    /// Signatures of outages agree without being equal, so the caller compares them.
    Outage,
    Fault(Harshness),
}

fn cause<'a>(group: &'a Group, all: &'a [Group], known: &Known) -> Cause<'a> {
    if group.stall().is_some() || is_outage(&group.fingerprint) {
        return Cause::Outage;
    }
    let crash = all.iter().find(|crash| is_line_of(group, crash)).unwrap_or(group);
    if let Some(signature) = signature(crash) {
        return Cause::Crash(signature);
    }
    let alike = all.iter().filter(|it| are_alike(it, group, known));
    let showing = alike.filter(|it| it.fingerprint == group.fingerprint);
    Cause::Fault(showing.map(|it| it.needs.harshness()).fold(group.needs.harshness(), Ord::min))
}

/// Whether a group is a forbidden line in the run in which a node has crashed.
fn is_line_of(line: &Group, crash: &Group) -> bool {
    let run = &line.example.directory;
    check_of(&line.fingerprint) == node_logs::NAME
        && check_of(&crash.fingerprint) == nodes_alive::NAME
        && run.is_some()
        && *run == crash.example.directory
}

/// Whether two groups violate the same check. Each invariant and each assertion is a check of its
/// own, and so is each kind of crash or stall.
fn have_one_check(one: &Group, other: &Group) -> bool {
    let check = check_of(&one.fingerprint);
    let is_anomaly = |it: &Group| signature(it).is_none() && it.stall().is_none();
    check == check_of(&other.fingerprint)
        && ![invariants::NAME, commands::NAME].contains(&check)
        && is_anomaly(one)
        && is_anomaly(other)
}

/// Returns what a crash has in common with others of its cause, at a start or later. A crash that
/// is also a line of a log has the signature of its exit. One bug may end a process in several
/// ways, so the status counts only if there is nothing else.
fn signature(group: &Group) -> Option<&str> {
    let is_line = check_of(&group.fingerprint) == node_logs::NAME;
    let fingerprint = match &group.alias {
        Some(alias) if is_line => alias,
        _ => &group.fingerprint,
    };
    let signature = fingerprint.strip_prefix(without_signature(fingerprint))?;
    let message = status_only(fingerprint).and_then(|status| fingerprint.strip_prefix(status));
    message.into_iter().chain([signature]).find(|it| !it.is_empty())
}

fn has_fingerprint(group: &Group, fingerprint: &str) -> bool {
    group.fingerprint == fingerprint || group.also.contains(fingerprint)
}

/// Whether a group is a loss of data. Every check calls that "lost", and fingerprints never change.
fn loses_data(group: &Group) -> bool {
    group.fingerprint == DATA_LOSS || group.fingerprint.split(' ').any(|word| word == "lost")
}

fn diverges(group: &Group) -> bool {
    check_of(&group.fingerprint) == state_digests::NAME
}
