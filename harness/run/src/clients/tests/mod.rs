//! Tests that the default clients of every kind of object find ordinary bugs of toy servers.

mod bed;
mod final_reads;
mod final_requests;
mod toy;

use checker::verdict::Verdict;
use faultline_spec::workload::{ObjectKind, Workload};
use serde_json::{Value, json};

use self::bed::{ToyRun, workload};
use self::toy::Quirk;
use self::toy::Quirk::*;

const RAFT: &str = "kind: raft";
const MAELSTROM: &str = "kind: maelstrom, program: toy";
const USERS_FILE: &str = "file: ../toy-js/system.yaml";

/// Expects a verdict for each server, in several seeds.
fn expect(verdict: Verdict, workload: &Workload, servers: &[Quirk]) {
    for (quirk, seed) in servers.iter().flat_map(|quirk| (1..=3).map(move |seed| (*quirk, seed))) {
        let run_verdict = ToyRun::new(workload, quirk, seed).check();
        let details: Vec<_> = run_verdict.checks.iter().map(|check| &check.detail).collect();
        assert_eq!(run_verdict.verdict, verdict, "{quirk:?}, seed {seed}: {details:?}");
    }
}

/// Defines a test for each kind, with the bugs that its clients must find. A kind that is missing
/// does not compile.
macro_rules! toys {
    ($($test:ident: $kind:pat, $system:expr, $work:expr, $bugs:expr;)*) => {
        const _: fn(ObjectKind) = |kind| match kind { $($kind => {})* ObjectKind::Commands => {} };
        $(#[test]
        fn $test() {
            let workload = workload($system, $work);
            assert!(matches!(workload.workload.kind, $kind));
            expect(Verdict::Valid, &workload, &[Correct]);
            expect(Verdict::Invalid, &workload, &$bugs);
        })*
    };
}

toys! {
    bugs_of_registers_are_found: ObjectKind::Register, RAFT, "kind: register, keys: 2",
        [Unconditional, WritesWhenRefusing, ComparesByOrder, DropsZero, ZeroIsNone, Racy];
    bugs_of_counters_are_found: ObjectKind::Counter, RAFT, "kind: counter, keys: 2",
        [Racy, IgnoresKey, Unreplicated, CatchesUpAfterRead];
    bugs_of_pn_counters_are_found: ObjectKind::PnCounter, MAELSTROM, "kind: pn-counter, keys: 1",
        [Racy, IgnoresSign, Unreplicated, CatchesUpAfterRead];
    bugs_of_sets_are_found: ObjectKind::Set, RAFT, "kind: set, keys: 2",
        [Unconditional, DropsZero, IgnoresKey, Racy];
    bugs_of_growing_sets_are_found: ObjectKind::SetFull, RAFT, "kind: set-full, keys: 2",
        [DropsZero, Racy, IgnoresKey, CatchesUpAfterRead];
    bugs_of_queues_are_found: ObjectKind::Queue, RAFT, "kind: queue, keys: 2",
        [DropsZero, ZeroIsNone, LastInFirstOut, Racy];
    bugs_of_brokers_are_found: ObjectKind::Broker, "kind: nats", "kind: broker, keys: 2",
        [DropsZero, NoRedelivery, Racy, IgnoresKey];
    bugs_of_locks_are_found: ObjectKind::Lock, RAFT, "kind: lock, keys: 2",
        [Unconditional, GrantsTwice, Racy];
    bugs_of_lists_are_found: ObjectKind::ListAppend, RAFT, "kind: list-append, keys: 8",
        [DropsZero, ReadsBeforeWrites, Racy];
    bugs_of_transactions_are_found: ObjectKind::RwRegister, RAFT, "kind: rw-register, keys: 8",
        [DropsZero, ZeroIsNone, ReadsBeforeWrites, Racy];
    bugs_of_banks_are_found: ObjectKind::Bank, RAFT, "kind: bank, keys: 2",
        [Unconditional, IgnoresSign];
    bugs_of_id_generators_are_found: ObjectKind::UniqueIds, RAFT, "kind: unique-ids, keys: 1",
        [Racy, Unreplicated];
    bugs_of_echoes_are_found: ObjectKind::Echo, MAELSTROM, "kind: echo, keys: 1",
        [EchoesPrevious, Truncates];
    bugs_of_streams_are_found: ObjectKind::Stream, RAFT, "kind: stream, keys: 2",
        [DropsZero, SkipsFirstEntry, Racy, IgnoresKey];
    bugs_of_leases_are_found: ObjectKind::Lease, "kind: redis", "kind: lease, keys: 2",
        [Unconditional, GrantsTwice, Unreplicated];
    bugs_of_custom_objects_are_found: ObjectKind::Custom(_),
        "file: ../toy-objects/system.yaml", "object: ../../objects/seat.yaml, keys: 2",
        [Unconditional, GrantsTwice, Racy];
}

#[test]
fn bugs_in_polls_of_several_keys_are_found() {
    let workload = workload(MAELSTROM, "kind: stream, keys: 8, commits: true");
    expect(Verdict::Valid, &workload, &[Correct]);
    expect(Verdict::Invalid, &workload, &[FirstOffsetForAll, SharesEntries]);
    // Templates and client adapters get one key at a time.
    expect(Verdict::Valid, &bed::workload("kind: nats", "kind: stream, keys: 8"), &[SharesEntries]);
}

#[test]
fn final_reads_wait_for_changes_that_spread_late() {
    for work in ["kind: stream, keys: 8", "kind: set-full, eventual: true, keys: 1"] {
        for system in [MAELSTROM, "kind: redis"] {
            expect(Verdict::Valid, &workload(system, work), &[Late]);
        }
    }
    expect(Verdict::Valid, &workload(MAELSTROM, "kind: pn-counter, keys: 1"), &[Late]);
}

#[test]
fn counter_for_maelstrom_is_changed_on_one_node_and_then_read_once_on_each() {
    let lines = ToyRun::new(&workload(MAELSTROM, "kind: pn-counter, keys: 1"), Late, 1).lines();
    let last = lines.iter().filter(|line| line["type"] == "invoke").rev().take(5);
    let mut last: Vec<_> = last.map(|line| (line["f"].as_str(), line["node"].as_str())).collect();
    last.sort_unstable();
    assert!(last[0] == last[1] && last[1].0 == Some("add"), "{last:?}");
    last.dedup();
    assert!(last.len() == 4 && last[1].0 == Some("read"), "{last:?}");
}

#[test]
fn eventual_set_that_loses_an_element_is_found() {
    for system in [MAELSTROM, "kind: redis"] {
        let workload = workload(system, "kind: set-full, eventual: true, keys: 1");
        expect(Verdict::Invalid, &workload, &[DropsZero, Unreplicated]);
    }
}

#[test]
fn users_system_may_have_zero_for_none_unless_the_workload_says_otherwise() {
    let by_default = workload(USERS_FILE, "kind: register, keys: 2");
    expect(Verdict::Valid, &by_default, &[Correct, ZeroIsNone]);
    expect(Verdict::Invalid, &by_default, &[DropsZero, Unconditional]);
    let last = ToyRun::new(&by_default, ZeroIsNone, 1).lines().pop().unwrap();
    assert!(last["error"].as_str().unwrap().contains("`workload.zero`"), "{last}");
    let with_zero = workload(USERS_FILE, "kind: register, keys: 2, zero: true");
    expect(Verdict::Invalid, &with_zero, &[ZeroIsNone]);
    for work in ["kind: register, keys: 2, zero: false", "kind: register, keys: 2, initial: 5"] {
        let lines = ToyRun::new(&workload(USERS_FILE, work), Correct, 1).lines();
        assert!(lines.iter().all(|line| line["value"] != 0), "{work}");
    }
}

/// Counts the `cas` that ended so.
fn count_cas(lines: &[Value], outcome: &str) -> usize {
    lines.iter().filter(|line| line["f"] == "cas" && line["type"] == outcome).count()
}

#[test]
fn wrong_cas_come_on_top_of_those_that_succeed_and_values_stay_unique() {
    let lines = ToyRun::new(&workload(RAFT, "kind: register, keys: 1"), Correct, 1).lines();
    // A third of 600 operations are cas.
    assert!(count_cas(&lines, "ok") > 160 && count_cas(&lines, "fail") > 70);
    let invoked = lines.iter().filter(|line| line["type"] == "invoke" && line["f"] != "read");
    let written =
        invoked.map(|line| line["value"].get(1).unwrap_or_else(|| &line["value"]).as_i64());
    let mut written: Vec<_> = written.collect();
    written.sort_unstable();
    assert!(written.windows(2).all(|pair| pair[0] < pair[1]) && written[0] == Some(0));
}

#[test]
fn nothing_is_refused_on_purpose_if_availability_is_limited() {
    let mut workload = workload(RAFT, "kind: register, keys: 1");
    workload.clients.count = 1;
    workload.expect.availability = Some(serde_json::from_value(json!("100%")).unwrap());
    let lines = ToyRun::new(&workload, Correct, 1).lines();
    assert!(count_cas(&lines, "ok") > 0 && count_cas(&lines, "fail") == 0);
}

#[test]
fn at_a_rate_of_zero_only_the_final_reads_are_sent() {
    let mut workload = workload(MAELSTROM, "kind: register, keys: 2");
    workload.clients.rate = 0.0;
    assert_eq!(ToyRun::new(&workload, Correct, 1).lines().len(), 4);
}

#[test]
fn final_steps_change_nothing_if_no_change_of_the_workload_succeeded() {
    for (system, work) in
        [(USERS_FILE, "kind: register, keys: 1"), (MAELSTROM, "kind: pn-counter, keys: 1")]
    {
        let mut workload = workload(system, work);
        workload.clients.rate = 0.0;
        let lines = ToyRun::new(&workload, Correct, 1).lines();
        assert!(!lines.is_empty() && lines.iter().all(|line| line["f"] == "read"), "{lines:?}");
    }
}

#[test]
fn run_with_too_few_keys_for_its_writes_is_unknown() {
    for (keys, verdict) in [(8, Verdict::Unknown), (40, Verdict::Valid)] {
        let work = format!("kind: stream, keys: {keys}, writes_per_key: 16");
        expect(verdict, &workload(RAFT, &work), &[Correct]);
    }
}
