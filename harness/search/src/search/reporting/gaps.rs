//! What a search cannot see or do, and which line would change that.

use faultline_spec::workload::RequestKind;

use crate::search::scenarios::catalog;
use crate::search::scenarios::crash_points::{never_syncs, tour};
use crate::search::scenarios::scenario::{ABSENCES, Writer};
use crate::search::state::State;
use crate::search::subject::Subject;
use crate::search::subject::setup::{CLIENT, choice};

const TLS_ADVICE: &str = "TLS hides their requests, so faults hit them only by position. Many drivers \
    choose TLS by themselves: turn it off with `sslmode=disable` for PostgreSQL, with \
    `ssl_disabled=True` or `sslMode=DISABLED` for MySQL, or with an http:// URL";

const NO_SNAPSHOT: &str = "catching up by a snapshot: no node logged the line of \
    `search.snapshots.log` during a complete scenario";

const ONLY_CLIENT: &str =
    "crash points, and most other faults of the store: your client is under test";

const NO_EFFECT: &str = "they had no effect on a cluster under load";

/// The most kinds of request that one sentence names.
const NAMES_MAX: usize = 8;

/// Returns a sentence for each gap.
pub(crate) fn gaps(subject: &Subject) -> Vec<String> {
    let omitted = subject.omitted.iter().map(|(name, why)| format!("`{name}` is omitted: {why}"));
    let uninstalled = subject.uninstalled.iter();
    let omitted = omitted
        .chain(uninstalled.map(|it| format!("`{it}` is omitted: its program is not installed")));
    let Some(file) = &subject.file else { return omitted.collect() };
    let (nodes, layout) = &subject.sizes[0];
    let is_replicated = layout.nodes.len() > 1;
    let has_majority = layout.voters().len() > 2;
    let detects_lost_updates = subject.clients.iter().any(|client| {
        let has_cas = client.work["mix"]["cas"].is_u64();
        has_cas || ["counter", "list-append", "bank", "commands"].contains(&client.name.as_str())
    });
    let is_guessed = file.search.nodes.is_empty() && subject.overrides["system"]["nodes"].is_null();
    let gaps = [
        (
            *nodes == 1 && is_guessed,
            "no template names `peers` or `nodes`, so one node was tested: for a cluster, set `search: { nodes: [3] }`",
        ),
        (
            is_replicated && !file.reports_leader() && !file.has_no_leaders(),
            "no `leader`: faults cannot aim at the leader",
        ),
        (
            is_replicated && !file.has_digest_probe(),
            "no `digest`: diverging replicas are invisible",
        ),
        (
            !detects_lost_updates,
            "no `cas`, `counter`, `list-append` or `bank` client: lost updates are invisible",
        ),
        (
            file.hooks.is_empty(),
            "no `hooks`: no crash during a snapshot, compaction or backup on demand",
        ),
        (
            has_majority && file.search.snapshots.is_none(),
            "no `search: { snapshots: … }`: it is not known whether a node catches up by a snapshot",
        ),
        (has_majority && file.members().is_none(), "no `members`: no node is replaced"),
        (
            has_majority && subject.damage().is_none(),
            "no `search: { damage: GLOB }`: no file is corrupted",
        ),
        (
            has_majority && file.reports_leader() && file.links.read.is_none(),
            "no `links`, which etcd's and HashiCorp's Raft can have: no single message is delayed",
        ),
        (
            file.search.upgrades.is_empty(),
            "no `versions` with `search: { upgrades: [VERSION] }`: no node is upgraded",
        ),
        (
            file.search.with.is_empty() && file.search.snapshots.is_none() && file.with.len() > 1,
            "no `search: { with: { KEY: [VALUE, …] } }`: only the default settings are tested",
        ),
    ];
    gaps.into_iter()
        .filter(|(applies, _)| *applies)
        .map(|(_, gap)| gap.to_string())
        .chain(omitted)
        .collect()
}

/// Returns a sentence for each thing that a search has left out.
pub(crate) fn skipped(subject: &Subject, state: &State) -> Vec<String> {
    let writer = &Writer::all(subject, &state.timing)[0];
    let of_disks = skipped_of_disks(writer, state);
    let faults = skipped_faults(writer, state);
    [of_disks, faults, skipped_outages(writer), skipped_of_clients(subject, state)].concat()
}

fn skipped_of_disks(writer: &Writer<'_>, state: &State) -> Vec<String> {
    let mut all = Vec::new();
    if state.points.as_deref().is_some_and(never_syncs) {
        all.push("most faults on `fsync`: no node synced while the search learned".into());
    }
    if writer.subject.has_built_in_store {
        all.push(ONLY_CLIENT.into());
    } else {
        for phase in tour(writer, &state.observed_phases) {
            all.push(format!("crash points during {}: no run has observed that phase", phase.name));
        }
    }
    let has_snapshot = state.scenarios.values().any(|plays| plays.with_snapshot > 0);
    if writer.subject.snapshots().is_some() && writer.voters() > 2 && !has_snapshot {
        all.push(NO_SNAPSHOT.into());
    }
    all
}

fn skipped_faults(writer: &Writer<'_>, state: &State) -> Vec<String> {
    let subject = writer.subject;
    let pointless = state.pointless.iter().map(String::as_str);
    let mut all = Vec::from_iter(pointless.map(|kind| (kind, NO_EFFECT)));

    let points = state.points.as_deref();
    let catalog = catalog::scenarios(subject, &state.timing, points, &state.requests);
    let why =
        if writer.voters() == 1 { "it has one voter" } else { "its links do not support them" };
    let not_for_it = "they do not apply to its nodes or clients";
    for (kind, why) in [("packets", why), ("connections", why), ("clock", not_for_it)] {
        if subject.allows(kind) && !catalog.iter().any(|scenario| scenario.needs.has(kind)) {
            all.push((kind, why));
        }
    }
    if subject.file.is_some() && subject.allows("responses") && state.requests.is_empty() {
        all.push(("responses", "no request over TCP was seen between two hosts"));
    }
    all.into_iter().map(|(kind, why)| format!("`{kind}` faults: {why}")).collect()
}

fn skipped_outages(writer: &Writer<'_>) -> Vec<String> {
    let timing = writer.timing;
    let why = if timing.has_no_failover() { "no failover was seen" } else { "raise --time" };
    let mut all = Vec::new();
    for fault in ABSENCES.into_iter().filter(|fault| !timing.fails_over(fault)) {
        if timing.failover.contains_key(fault) {
            let seen = timing.missed_failover(fault);
            all.push(format!("the check for outages while the leader is away: {seen}"));
        } else if writer.voters() > 1 && writer.subject.allows(fault) {
            all.push(format!("the check for outages after a {fault} of the leader: {why}"));
        }
    }
    all
}

fn skipped_of_clients(subject: &Subject, state: &State) -> Vec<String> {
    let mut all = Vec::new();
    let encrypted = state.requests.iter().filter(|(_, kind)| kind.name == RequestKind::ENCRYPTED);
    for (client, kind) in encrypted {
        let senders = if kind.of_clients { format!("`{client}` clients") } else { "nodes".into() };
        all.push(format!("lost commits of {senders}: {TLS_ADVICE}"));
    }
    for name in subject.clients.iter().map(|client| client.name.as_str()) {
        if !state.choices.contains_key(&choice(CLIENT, &name.into())) {
            all.push(format!("the client `{name}` was not used: raise --time"));
        }
    }
    all
}

/// Names the kinds of request that no scenario aims at.
pub(crate) fn rare_requests(state: &State) -> Option<String> {
    let has_scenario = |name: &str| state.requests.iter().any(|(_, kind)| kind.name == name);
    let names = state.rare_requests.iter().map(String::as_str).filter(|name| !has_scenario(name));
    let mut names = Vec::from_iter(names.take(NAMES_MAX + 1));
    if names.is_empty() {
        return None;
    }
    if let Some(last) = names.get_mut(NAMES_MAX) {
        *last = "and more";
    }
    Some(format!("lost responses that aim at a rare request: {}", names.join(", ")))
}
