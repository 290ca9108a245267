//! The storm of a gate: it finds what orderly faults miss, and passes the correct node.

use test_support::{Place, check};

const SIMULATE: [&str; 5] = ["simulate", "gate.yaml", "--seed", "1", "--short"];
const SHORT: &str = "{ name: survives-storm, duration: 24s }";

fn gate(guarantees: &str) -> Place {
    let place = Place::new();
    let gate = format!(
        "system: {{ kind: raft, nodes: 3, snapshot_entries: 20 }}
clients: {{ rate: 100/s, routing: pinned, follower_reads: true }}
workload: {{ kind: register, keys: 50 }}
guarantees: [{guarantees}]
expect: {{ progress: 40s, recovers_within: 60s }}"
    );
    place.file("gate.yaml", &gate);
    place
}

/// Returns when the faults of a kind began, in seconds.
fn times(place: &Place, kind: &str) -> Vec<f64> {
    let run = place.json("verdict.json")["guarantees"][0]["run"].take();
    let verdict = place.json(&format!("{}/verdict.json", run.as_str().unwrap()));
    let faults = verdict["faults"].as_array().unwrap().iter().filter(|it| it["kind"] == kind);
    faults.filter_map(|fault| Some(fault["began"].as_f64()? / 1e9)).collect()
}

#[test]
fn storm_has_the_length_and_the_faults_that_its_gate_asks_for() {
    let place = gate(SHORT);
    check(&place, &SIMULATE, 0, &["no disk fault, no power loss"]);
    let last = |kind| times(&place, kind).into_iter().fold(0.0, f64::max);
    assert!((24.0..36.0).contains(&last("partition")), "{}", last("partition"));
    assert!(last("kill") + 1.0 < last("partition"), "its end restarts nothing");

    let place = gate(&format!("survives-power-loss, {SHORT}"));
    let alone = ["--only=survives-storm", "--set=system.snapshot_entries=5000"];
    check(&place, &[&SIMULATE[..], &alone].concat(), 0, &["no forced snapshot"]);
    assert!(times(&place, "power_loss").len() >= 2);
    check(&place, &["simulate", "runs/latest/workload.yaml"], 0, &[]);
}

#[test]
fn storm_is_slower_for_a_system_with_a_slower_failover() {
    let place = gate("{ name: survives-storm, duration: 1m, failover: 100ms }");
    check(&place, &SIMULATE, 0, &["its storm was 3 times slower"]);
    assert!(times(&place, "partition").len() < 20);
}

#[test]
fn failure_in_a_storm_shows_the_last_faults() {
    let place = gate("survives-storm");
    let planted = [&SIMULATE[..], &["--plant=stale-log-wins", "--set=checks=[linearizable]"]];
    check(&place, &planted.concat(), 1, &["The last faults before the violation"]);
}

#[test]
fn shrink_reduces_a_storm_to_a_few_faults_with_their_times() {
    let rules = "{ after: recovery, every: 2s, during: 0s..30s, for: 1s, partition: leader }, \
                 { after: recovery, every: 1s, during: 0s..30s, for: 200ms, pause: follower }";
    let place = gate(&format!("{{ name: own, promise: It works., faults: [{rules}] }}"));
    let planted = ["--plant=minority-quorum", "--set=checks=[linearizable]"];
    check(&place, &[&SIMULATE[..], &planted].concat(), 1, &[]);
    check(
        &place,
        &["shrink", "runs/latest", "--times=3", "--jobs=1"],
        1,
        &["45 faults", "-> 1 fault "],
    );
    assert!(place.read("shrunk/gate.yaml").contains("- { at: "));
}

#[test]
fn storm_lets_the_system_serve_and_does_not_pass_without_writes() {
    let rule = "{ after: recovery, every: 1s, during: 0s..10s, for: 990ms, kill: all }";
    let place = gate(&format!("{{ name: own, promise: It works., faults: [{rule}] }}"));
    check(&place, &SIMULATE, 0, &[]);
    assert!((2..10).contains(&times(&place, "kill").len()));
    let idle = [&SIMULATE[..], &["--set=clients.rate=4/s"]].concat();
    check(&place, &idle, 3, &["UNKNOWN  own", "succeeded in its storm"]);
}

#[test]
fn storm_that_the_run_would_cut_short_is_refused() {
    let place = gate("{ name: survives-storm, duration: 3h }");
    check(&place, &["validate", "gate.yaml"], 2, &["raise `duration`"]);
    check(&gate(SHORT), &["validate", "gate.yaml", "--set=swarm=true"], 2, &["cannot be a swarm"]);
}

#[test]
fn rule_that_needs_an_unknown_guarantee_is_refused() {
    let rule = "{ after: recovery, needs: [survives-powerloss], for: 1s, kill: any }";
    let place = gate(&format!("{{ name: own, promise: It works., faults: [{rule}] }}"));
    check(&place, &["validate", "gate.yaml"], 2, &["no guarantee `survives-powerloss`"]);
}
