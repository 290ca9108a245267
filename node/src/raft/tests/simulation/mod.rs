//! Simulates whole clusters in one thread, from one seed. Links lose, delay, repeat and reorder
//! messages, and partitions come and go. Nodes crash between any two effects, and disks lose
//! acknowledged entries. Meanwhile operators change members and transfer the leadership, and the
//! checker validates the clients' history. After the faults the cluster must elect a leader and
//! serve every key.
//!
//! The harness simulates whole nodes (`faultline_run::simulation`). Here it is the core alone, so
//! that a node can crash between any two effects.
//!
//! The test suite runs 1,000 seeds. For more: `FAULTLINE_SIM_SEEDS=10000 cargo test -p
//! faultline-node --release sim`. For one: `FAULTLINE_SIM_SEED=17 cargo test -p faultline-node
//! sim`.

mod clients;
mod cluster;
mod faults;

use std::collections::BTreeMap;

use checker::analysis::Limits;
use checker::history::History;
use checker::linearizability;
use checker::models::Model;
use checker::report::CheckReport;
use checker::run_checks::consensus::raft;
use checker::verdict::Verdict;

use self::cluster::Sim;
use crate::bug::Bug;

/// The number of ticks with faults.
const FAULT_TICKS: u64 = 800;
/// The number of ticks within which a healed cluster must elect a leader and serve every key.
const LIVENESS_TICKS: u64 = 3_000;
const CLIENTS: u32 = 4;
/// The client that stays with its node and only reads.
const PINNED_READER: usize = 0;
const KEYS: u32 = 2;
/// A crash point that is never reached.
const NEVER: u32 = u32::MAX;
/// The number of nodes that are not members at first.
const SPARE_NODES: u32 = 2;
/// The minimal number of voters, so that one of them may fail.
const VOTERS_MIN: usize = 3;
/// The lease in clusters that use leases, well below every election timeout.
const LEASE_TICKS: u32 = 8;
/// The number of applied entries after which a node takes a snapshot.
const SNAPSHOT_ENTRIES: u64 = 15;
/// The number of seeds within which every planted bug must be detected.
const BUG_SEEDS_MAX: u64 = 400;
/// The checks that have something to check only if the members change.
const OF_CHANGES: [&str; 2] = [raft::membership_changes::NAME, raft::members_in_force::NAME];
/// The ticks after which a client abandons an operation.
const OPERATION_TIMEOUT_TICKS: u64 = 50;

/// Counters of a seed's events, which show whether a run proved anything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Counters {
    ok: u64,
    info: u64,
    leaders: u64,
    crashes: u64,
    lost: u64,
    repeated: u64,
    snapshots: u64,
    restored: u64,
    leased: u64,
    damaged: u64,
    transfers: u64,
    changes: u64,
}

impl std::ops::AddAssign for Counters {
    fn add_assign(&mut self, other: Self) {
        self.ok += other.ok;
        self.info += other.info;
        self.leaders += other.leaders;
        self.crashes += other.crashes;
        self.lost += other.lost;
        self.repeated += other.repeated;
        self.snapshots += other.snapshots;
        self.restored += other.restored;
        self.leased += other.leased;
        self.damaged += other.damaged;
        self.transfers += other.transfers;
        self.changes += other.changes;
    }
}

/// The result of a seed.
struct Run {
    counters: Counters,
    linearizable: CheckReport,
    /// The reports of every Raft property, checked on the traces.
    raft: Vec<CheckReport>,
    /// The history in its file format.
    history: String,
}

impl Run {
    /// The reports that are not valid. Not every run changes the members.
    fn not_valid(&self) -> Vec<&CheckReport> {
        let all = self.raft.iter().chain([&self.linearizable]);
        let is_idle = |report: &CheckReport| {
            report.verdict == Verdict::Unknown && OF_CHANGES.contains(&report.name.as_str())
        };
        all.filter(|report| report.verdict != Verdict::Valid && !is_idle(report)).collect()
    }
}

fn run(seed: u64, bug: Option<Bug>) -> Run {
    let mut sim = Sim::new(seed, bug);
    for _ in 0..FAULT_TICKS {
        sim.advance();
    }
    sim.check_recovery();
    let lines: Vec<_> = sim
        .history
        .iter()
        .map(|event| serde_json::to_string(event).expect("it serialises"))
        .collect();
    let history = History::pair(sim.history).expect("the simulation records a well-formed history");
    Run {
        counters: sim.counters,
        linearizable: linearizability::check(&history, Model::CasRegister, &Limits::default()),
        raft: raft::INVARIANTS.iter().map(|(_, check)| check(&sim.traces)).collect(),
        history: lines.join("\n"),
    }
}

/// The seeds to run: 1,000, or those that the environment sets.
#[expect(clippy::disallowed_methods, reason = "the environment chooses seeds, not results")]
fn seeds() -> std::ops::Range<u64> {
    let number = |name| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    match (number("FAULTLINE_SIM_SEED"), number("FAULTLINE_SIM_SEEDS")) {
        (Some(seed), _) => seed..seed + 1,
        (None, Some(count)) => 0..count,
        (None, None) => 0..1_000,
    }
}

#[test]
fn sim_correct_clusters_are_valid_and_recover() {
    let mut sum = Counters::default();
    let mut changed = 0;
    for seed in seeds() {
        let again = format!("FAULTLINE_SIM_SEED={seed} cargo test -p faultline-node sim");
        let Ok(run) = std::panic::catch_unwind(|| run(seed, None)) else {
            panic!("seed {seed} broke an assertion; again: {again}");
        };
        assert!(run.not_valid().is_empty(), "again: {again}\n{:#?}", run.not_valid());
        let Counters { ok, leaders, lost, .. } = run.counters;
        // A run without faults or without successful operations proves nothing.
        assert!(
            ok > 15 && leaders > 1 && lost > 50,
            "seed {seed} proved nothing: {:?}",
            run.counters
        );
        sum += run.counters;
        let checked = |report: &&CheckReport| OF_CHANGES.contains(&report.name.as_str());
        let mut of_changes = run.raft.iter().filter(checked);
        changed += u64::from(of_changes.all(|report| report.verdict == Verdict::Valid));
    }
    println!("{} seeds: {sum:?}", seeds().count());
    let count = seeds().count() as u64;
    let Counters { crashes, repeated, info, snapshots, restored, changes, transfers, .. } = sum;
    let rarest = [crashes, repeated, info, snapshots, restored, changes, transfers];
    assert!(rarest.iter().all(|happened| *happened > count), "{sum:?}");
    assert!(sum.damaged > count / 20 && sum.leased > count / 2, "{sum:?}");
    assert!(changed > count / 2, "only {changed} seeds changed the members");
}

#[test]
fn sim_the_same_seed_gives_the_same_bytes() {
    for seed in [3, 17] {
        let first = run(seed, None);
        let second = run(seed, None);
        assert_eq!(first.history, second.history);
        assert_eq!(first.counters, second.counters);
    }
    assert_ne!(run(3, None).history, run(4, None).history);
}

/// Requires that some seed exposes the bug, for each of these checks.
fn convict(bug: Bug, by: &[&str]) {
    let mut detections: BTreeMap<String, u32> = BTreeMap::new();
    for seed in 0..BUG_SEEDS_MAX {
        let run = run(seed, Some(bug));
        let invalid =
            run.not_valid().into_iter().filter(|report| report.verdict == Verdict::Invalid);
        for report in invalid {
            *detections.entry(report.name.clone()).or_default() += 1;
        }
        if by.iter().all(|check| detections.contains_key(*check)) {
            println!("{bug}: convicted within {} seeds by {detections:?}", seed + 1);
            return;
        }
    }
    panic!("{bug}: {BUG_SEEDS_MAX} seeds convict it by {detections:?}, expected {by:?}");
}

#[test]
fn sim_planted_bugs_are_detected() {
    convict(Bug::DoubleVote, &["vote-once", "election-safety"]);
    convict(Bug::VoteNotPersisted, &["vote-once"]);
    convict(Bug::MinorityQuorum, &["commit-quorum", "linearizable"]);
    convict(Bug::LocalLeaderRead, &["linearizable"]);
    convict(Bug::AckBeforeCommit, &["linearizable"]);
    convict(Bug::Figure8, &["commit-quorum"]);
    convict(Bug::StaleAppendTruncates, &["linearizable"]);
    convict(Bug::LeaseDrift, &["linearizable"]);
    convict(Bug::SingleServerChange2015, &["state-machine-safety", "membership-changes"]);
    convict(Bug::DuplicateVoteCounted, &["election-safety", "election-quorum"]);
    convict(Bug::StaleLogWins, &["linearizable", "election-restriction"]);
    convict(Bug::DefiniteFailureLie, &["linearizable"]);
    convict(Bug::OldSnapshotInstalled, &["index-order"]);
    convict(Bug::SelfVoteNotPersisted, &["vote-once"]);
    convict(Bug::TermRegresses, &["term-monotone"]);
    convict(Bug::ConflictTailKept, &["log-matching"]);
    convict(Bug::PrevLogUnchecked, &["log-matching"]);
    convict(Bug::LearnerCounts, &["commit-quorum"]);
    convict(Bug::NoNoop, &["linearizable"]);
    convict(Bug::FollowerReadOnTimeout, &["linearizable"]);
    convict(Bug::AppliedIndexNotAtomic, &["linearizable"]);
    convict(Bug::TermAndVoteSplit, &["vote-once"]);
    convict(Bug::WipedNodeVotes, &["vote-once"]);
    convict(Bug::ChangeUnderPartition, &["commit-quorum"]);
}
