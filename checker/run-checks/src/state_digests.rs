//! Nodes that have applied the same log have the same state.
//!
//! A node writes digests of its state to its trace (`state_digest`). For a system without traces
//! the recording program writes nemesis lines `state-digest` into the history
//! (`checker/base/src/nemesis/README.md`). Digests of the same applied index must be equal, on all
//! nodes. For a system that does not report its index the last digest of each node must be equal,
//! so it has to be taken when the system is quiet.
//!
//! Samples from during the run (`digest-sample`) show a divergence that is repaired before the end.
//! They never stand in for the last digests: a pass needs those.
//!
//! A node that was removed, permanently isolated or dead may share no index with the others.
//! Without an index, one that a fault still touches may be behind. The report names such nodes, and
//! the verdict rests on the others.

mod samples;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::{Event, History};
use checker_base::report::findings::Findings;
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, name, printable, seconds};
use checker_base::trace::{self, Trace};
use checker_timeline::conditions::conditions_at;
use checker_timeline::host::{Exemption, Host};
use checker_timeline::not_ready::NotReady;
use serde_json::{Value, json};

use self::samples::{Differences, show_compaction};

/// Name of the check.
pub const NAME: &str = "state-digests";

/// The name of the lines with a digest from during the run.
pub const SAMPLE: &str = "digest-sample";

/// The name of the lines with only the index of a node.
pub const APPLIED_INDEX: &str = "applied-index";

/// A digest of the state of a node.
struct Digest<'a> {
    node: &'a str,
    applied: Option<u64>,
    digest: Cow<'a, str>,
    time: u64,
}

/// Compares the digests of a history and of the traces of a run. A slow host exempts a node that is
/// still behind in its last digest, but never a difference at the same index.
pub fn check(history: &History, traces: &[Trace], host: &Host) -> CheckReport {
    let exemption = host.mostly_slow_end(history);
    Exemption::apply(exemption, compare(history, traces, true), |_| compare(history, traces, false))
}

/// Compares the digests with an index, and the last ones without if the nodes had time to catch up.
fn compare(history: &History, traces: &[Trace], had_time: bool) -> CheckReport {
    let mut findings = Findings::default();
    let (mut digests, mut doubts) = collect(history, traces);
    let touched = kept_behind(history, &digests);
    let must_be_current = |node: &str| had_time && !touched.contains(node);
    digests.retain(|digest| digest.applied.is_some() || must_be_current(digest.node));
    // A node that is not ready lags. `nodes-alive` keeps the run from passing.
    let lagging: BTreeSet<_> = NotReady::all(history).map(|line| line.node()).collect();
    digests.retain(|digest| digest.applied.is_some() || !lagging.contains(digest.node));

    // Compare the samples from during the run, and then the last digests.
    let samples = samples(history);
    let differences = Differences::among(&Vec::from_iter(&samples));
    for [first, other] in differences.confirmed.values() {
        findings.add("unequal", || unequal(first, other));
    }
    let groups = comparable(&digests);
    for group in &groups {
        let first = group[0];
        for other in group.iter().filter(|other| other.digest != first.digest) {
            findings.add("unequal", || unequal(first, other));
        }
    }

    // A pass needs at least one comparison between two nodes.
    let nodes: BTreeSet<_> = digests.iter().map(|digest| digest.node).collect();
    let compared = compared(&groups);
    let alone: Vec<_> = nodes.difference(&compared).copied().collect();
    if nodes.is_empty() && !touched.is_empty() {
        doubts.push("the digests differ while a fault affects a node that all may need".into());
    } else if compared.is_empty() {
        doubts.push(nothing_compared(&nodes));
    }

    // Say what was compared, and what was left out.
    let mut scope = format!(
        "{} of {}, {} compared",
        counted(digests.len(), "digest"),
        counted(nodes.len(), "node"),
        counted(groups.iter().filter(|group| has_two_nodes(group)).count(), "state")
    );
    if !samples.is_empty() {
        let during = comparable(&samples).iter().filter(|group| has_two_nodes(group)).count();
        scope += &format!(", and {during} during the run");
    }
    if differences.unconfirmed > 0 {
        let count = counted(differences.unconfirmed, "difference");
        if show_compaction(&samples) {
            scope += &format!("; {count} seen only once, as during a compaction");
        } else {
            doubts.push(format!(
                "{count} between replicas seen only once, which is a divergence unless they \
                 compact; with a lower `clients.rate`, more states are compared"
            ));
        }
    }
    if !compared.is_empty() && !alone.is_empty() {
        scope += &format!("; not compared, for lack of a common index: {}", alone.join(", "));
    }
    if !touched.is_empty() {
        let names: Vec<_> = touched.iter().map(String::as_str).collect();
        scope += &format!("; not compared, because a fault is still active: {}", names.join(", "));
    }
    if !lagging.is_empty() {
        scope += &format!("; not ready: {}", Vec::from_iter(lagging).join(", "));
    }

    let figures = BTreeMap::from([
        ("digests".to_string(), json!(digests.len())),
        ("nodes".to_string(), json!(nodes)),
        ("not_compared".to_string(), json!(alone)),
        ("unequal".to_string(), json!(findings.count("unequal"))),
    ]);
    findings.report(NAME, scope, &doubts, figures)
}

/// Returns all digests, and why some are missing.
fn collect<'a>(history: &'a History, traces: &'a [Trace]) -> (Vec<Digest<'a>>, Vec<String>) {
    let mut doubts = Vec::new();
    let mut digests: Vec<_> = traces.iter().flat_map(traced).collect();
    for event in history.nemesis().iter().filter(|event| event.f == "state-digest") {
        match read(event) {
            Some(digest) => digests.push(digest),
            None if event.value["error"].is_string() => doubts.push(why_absent(event)),
            None => doubts.push(format!(
                "the state-digest line at {} lacks a node or a digest, or its index is not a \
                 number",
                seconds(event.time)
            )),
        }
    }
    (digests, doubts)
}

fn samples(history: &History) -> Vec<Digest<'_>> {
    let lines = history.nemesis().iter().filter(|event| event.f == SAMPLE);
    lines.filter_map(read).filter(|digest| digest.applied.is_some()).collect()
}

/// Whether the history has digests, and none has an index.
pub fn are_without_index(history: &History) -> bool {
    let lines = history.nemesis().iter().filter(|event| event.f == "state-digest");
    let indexes: Vec<_> = lines.filter_map(read).map(|digest| digest.applied).collect();
    !indexes.is_empty() && indexes.iter().all(Option::is_none)
}

fn read(event: &Event) -> Option<Digest<'_>> {
    let node = event.node.as_deref().or_else(|| event.value["node"].as_str())?;
    let digest = match &event.value["digest"] {
        Value::Null => return None,
        Value::String(text) => text.into(),
        other => other.to_string().into(),
    };
    let applied = match &event.value["applied"] {
        Value::Null => None,
        index => Some(whole_number(index)?),
    };
    Some(Digest { node, applied, digest, time: event.time })
}

/// Describes a line that has an error instead of a digest.
fn why_absent(event: &Event) -> String {
    let error = printable(event.value["error"].as_str().unwrap_or_default());
    format!("no digest of {}: {error}", name(event.node.as_deref().unwrap_or("a node")))
}

/// Reads an index, which recorders also write as `"41"` or `41.0`.
pub(crate) fn whole_number(index: &Value) -> Option<u64> {
    let text = index.as_str().map_or_else(|| index.to_string(), str::to_string);
    text.strip_suffix(".0").unwrap_or(&text).parse().ok()
}

/// The nodes whose last digest has no index and differs from that of an untouched node, while a
/// fault touches them.
fn kept_behind(history: &History, digests: &[Digest<'_>]) -> BTreeSet<String> {
    let without_index = || digests.iter().filter(|digest| digest.applied.is_none());
    let last_time = without_index().map(|digest| digest.time).max();
    let active = last_time.and_then(|time| conditions_at(history, time)).unwrap_or_default();
    let Some(majority) = active.untouched_majority() else { return BTreeSet::new() };
    if active.touches_auxiliary(&majority) {
        // The nodes may replicate through it, so any of them may be behind.
        let last: Vec<_> = without_index().collect();
        let differ = last.iter().any(|digest| digest.digest != last[0].digest);
        if !differ {
            return BTreeSet::new();
        }
        return last.iter().map(|digest| digest.node.to_string()).collect();
    }

    let is_touched = |digest: &&Digest<'_>| {
        !majority.iter().any(|node| node == digest.node)
            && !active.is_untouched_non_voter(digest.node, &majority)
    };
    let (touched, untouched): (Vec<_>, Vec<_>) = without_index().partition(is_touched);
    let is_behind = |digest: &&&Digest<'_>| untouched.iter().any(|own| own.digest != digest.digest);
    touched.iter().filter(is_behind).map(|digest| digest.node.to_string()).collect()
}

/// The digests in a trace.
fn traced(trace: &Trace) -> impl Iterator<Item = Digest<'_>> {
    trace.lines.iter().filter_map(|line| match line.event {
        trace::Event::StateDigest { index, state } => Some(Digest {
            node: &trace.node,
            applied: Some(index),
            digest: state.to_string().into(),
            time: line.time,
        }),
        _ => None,
    })
}

/// Groups digests that must be equal: those of one applied index, and the last of each node without
/// an index.
fn comparable<'a>(digests: impl IntoIterator<Item = &'a Digest<'a>>) -> Vec<Vec<&'a Digest<'a>>> {
    let mut by_index: BTreeMap<u64, Vec<_>> = BTreeMap::new();
    let mut last: BTreeMap<&str, _> = BTreeMap::new();
    for digest in digests {
        match digest.applied {
            Some(applied) => by_index.entry(applied).or_default().push(digest),
            None => {
                last.insert(digest.node, digest);
            }
        }
    }
    let without_index: Vec<_> = last.into_values().collect();
    by_index.into_values().chain([without_index]).filter(|group| !group.is_empty()).collect()
}

fn has_two_nodes(group: &[&Digest<'_>]) -> bool {
    group.iter().any(|digest| digest.node != group[0].node)
}

/// The nodes whose state was compared with that of another node.
fn compared<'a>(groups: &[Vec<&Digest<'a>>]) -> BTreeSet<&'a str> {
    let shared = groups.iter().filter(|group| has_two_nodes(group));
    shared.flatten().map(|digest| digest.node).collect()
}

fn nothing_compared(nodes: &BTreeSet<&str>) -> String {
    match nodes.first() {
        None => "no node reported a digest of its state".to_string(),
        Some(node) if nodes.len() == 1 => format!("only {node} reported a digest of its state"),
        Some(_) => "no two nodes reported a digest of the same applied index".to_string(),
    }
}

fn unequal(first: &Digest<'_>, other: &Digest<'_>) -> Violation {
    let state = match first.applied {
        Some(applied) => format!("after applying {applied}"),
        None => "in their last digests".to_string(),
    };
    let pair = if first.node == other.node {
        format!("{} has two different states", first.node)
    } else {
        format!("{} and {} have different states", first.node, other.node)
    };
    let report = |digest: &Digest<'_>| {
        format!("{} reported {} at {}.", digest.node, digest.digest, seconds(digest.time))
    };
    Violation::new(
        fingerprint!("{pair} {state}"),
        format!("{pair} {state}"),
        vec![report(first), report(other)],
    )
    .at(first.time.max(other.time))
}
