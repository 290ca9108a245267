//! A server that is killed from 4 s to 5 s, and that each test lets misbehave in another way.

use checker_base::history::{Cause, Event};
use serde_json::{Value, json};

use super::*;
use crate::demands::Demands;
use crate::host::Host;

const MS: u64 = SECOND / 1_000;
const HEAL: f64 = 5.0;
const ERROR: Ending = Ending::Fail(Cause::Error);

/// A request as the server sees it.
struct Asked {
    time: f64,
    /// Its number among those of its client.
    number: u64,
    kind: &'static str,
    key: u64,
    node: &'static str,
}

struct Scenario {
    lines: Vec<(f64, Value)>,
    /// The node of each client. A client sends ten requests a second, if it gets the responses.
    clients: Vec<&'static str>,
    kinds: [&'static str; 2],
    keys: u64,
    end: f64,
    scope: Scope,
}

impl Scenario {
    fn new() -> Self {
        let lines = vec![(0.0, json!({ "f": "phase", "value": { "phase": "drive" } }))];
        let clients = vec!["n1"; 5];
        Self {
            lines,
            clients,
            kinds: ["read", "write"],
            keys: 4,
            end: 25.0,
            scope: Scope::Incident,
        }
        .fault(4.0, HEAL)
    }

    /// Compares as `recovers_to` does, with the final heal at a time.
    fn of_run(self, heal: f64) -> Self {
        let scenario = Self { scope: Scope::Run, ..self };
        scenario.line(heal, json!({ "f": "phase", "value": { "phase": "heal" } }))
    }

    fn fault(mut self, from: f64, to: f64) -> Self {
        for (time, stage) in [(from, "plan"), (from, "done"), (to, "end")] {
            let value = json!({ "forever": to.is_infinite() });
            let line =
                json!({ "f": "x", "fault": from.to_string(), "stage": stage, "value": value });
            self.lines.push((time, line));
        }
        self
    }

    fn line(mut self, time: f64, line: Value) -> Self {
        self.lines.push((time, line));
        self
    }

    /// Returns the calm times, given the outcome and the milliseconds of each request.
    fn calms(self, server: impl Fn(&Asked) -> (Ending, u64)) -> Vec<Calm> {
        let mut tracker = Tracker::new(self.scope, &Demands::default());
        // For each client: how many requests it has sent, when it acts next, and its open request.
        let mut clients =
            Vec::from_iter((0..self.clients.len() as u64).map(|id| (0, 7 * id, None)));
        for now in 0..(1e3 * self.end) as u64 {
            for (_, line) in self.lines.iter().filter(|(time, _)| (1e3 * time) as u64 == now) {
                tracker.note(&nemesis(now * MS, line.clone()));
            }
            for (id, (number, due, open)) in (0..).zip(&mut clients) {
                if let Some((_, ending)) = open.take_if(|(end, _)| *end <= now) {
                    tracker.end(now * MS, id, ending);
                }
                if open.is_some() || now < *due {
                    continue;
                }
                let kind = self.kinds[((*number + id) % 2) as usize];
                let key = (*number / 2 * 7 + id * 3) % self.keys;
                let node = self.clients[id as usize];
                let name = format!("k{key}");
                tracker.begin(now * MS, Request { id, kind, key: Some(&name), node: Some(node) });
                let asked = Asked { time: now as f64 / 1e3, number: *number, kind, key, node };
                let (ending, took) = server(&asked);
                *open = Some((now + took, ending));
                *number += 1;
                *due = now + 100;
            }
        }
        tracker.finish((1e9 * self.end) as u64)
    }

    /// Returns what had not returned within ten seconds.
    fn missed(self, server: impl Fn(&Asked) -> (Ending, u64)) -> Option<String> {
        let miss =
            |calm: &Calm| Miss::of(std::slice::from_ref(calm), DEFAULT_LIMIT, &Host::default());
        self.calms(server).iter().find_map(miss).map(|miss| miss.shortfall.to_string())
    }
}

fn nemesis(time: u64, mut line: Value) -> Event {
    line["index"] = json!(0);
    line["time"] = json!(time);
    line["process"] = json!("nemesis");
    line["type"] = json!("info");
    serde_json::from_value(line).unwrap()
}

fn fails_if(is_error: bool) -> (Ending, u64) {
    (if is_error { ERROR } else { Ending::Ok }, 2)
}

fn slow_if(is_slow: bool, milliseconds: u64) -> (Ending, u64) {
    (Ending::Ok, if is_slow { milliseconds } else { 2 })
}

#[test]
fn healthy_system_is_back_a_second_after_the_heal() {
    let is_back = |end| Scenario { end, ..Scenario::new() }.calms(|_| fails_if(false))[1].is_back();
    assert_eq!([is_back(5.9), is_back(6.0)], [false, true]);
}

#[test]
fn rests_neither_restart_the_limit_nor_count_towards_it() {
    // The clients rest for one second of every three.
    let is_missed = |back: f64| {
        let mut scenario = Scenario { end: 40.0, ..Scenario::new() };
        for from in (7..37).step_by(3).map(f64::from) {
            scenario = scenario
                .line(from, json!({ "f": "rest-started", "value": {} }))
                .line(from + 1.0, json!({ "f": "rest-ended", "value": {} }));
        }
        let is_bad = |it: &Asked| (HEAL..back).contains(&it.time) && !it.number.is_multiple_of(5);
        let calms = scenario.calms(|it| fails_if(is_bad(it)));
        calms
            .chunk_by(|_, next| next.continues_recovery)
            .any(|parts| Miss::of(parts, DEFAULT_LIMIT, &Host::default()).is_some())
    };
    assert_eq!([is_missed(HEAL + 12.0), is_missed(HEAL + 21.0)], [false, true]);
}

#[test]
fn one_key_that_rejects_writes_is_named_even_if_it_is_rare() {
    let server = |it: &Asked| fails_if(it.time > HEAL && it.kind == "write" && it.key == 0);
    for keys in [4, 20] {
        let missed = Scenario { keys, ..Scenario::new() }.missed(server).unwrap();
        assert!(missed.starts_with("writes of k0: 0 of "), "{missed}");
    }
}

#[test]
fn more_errors_are_a_warning_and_only_a_lower_rate_is_a_violation() {
    let severities = |server: fn(&Asked) -> (Ending, u64)| {
        [Scenario::new(), Scenario::new().of_run(HEAL)].map(|it| it.missed(server).is_some())
    };
    assert_eq!(
        severities(|it| fails_if(it.time > HEAL && it.number.is_multiple_of(3))),
        [true, false]
    );
    assert_eq!(
        severities(|it| fails_if(it.time > HEAL && !it.number.is_multiple_of(5))),
        [true, true]
    );
    assert_eq!(severities(|it| slow_if(it.time > HEAL, 90)), [true, false]);
    assert_eq!(severities(|it| slow_if(it.time > HEAL, 500)), [true, true]);
}

#[test]
fn errors_that_the_baseline_had_too_and_conflicts_are_normal() {
    assert_eq!(Scenario::new().missed(|it| fails_if(it.number.is_multiple_of(3))), None);
    let mismatch =
        |it: &Asked| (if it.time > HEAL { Ending::Fail(Cause::State) } else { Ending::Ok }, 2);
    assert_eq!(Scenario::new().missed(mismatch), None);
}

#[test]
fn aborts_are_errors_only_if_no_transaction_had_aborted_before() {
    let transactions = || Scenario { kinds: ["txn", "txn"], ..Scenario::new() };
    let is_rejected = |it: &Asked| it.time > HEAL && it.number.is_multiple_of(3);
    assert!(transactions().missed(|it| fails_if(is_rejected(it))).is_some());
    let has_conflict = |it: &Asked| it.number.is_multiple_of(10);
    assert_eq!(transactions().missed(|it| fails_if(is_rejected(it) || has_conflict(it))), None);
}

#[test]
fn node_is_compared_with_the_worst_one_before() {
    let five = || Scenario { clients: vec!["n1", "n2", "n3", "n4", "n5"], ..Scenario::new() };
    let is_bad = |it: &Asked| it.time > HEAL && it.node == "n2";
    let slow = five().missed(|it| slow_if(is_bad(it), 400)).unwrap();
    assert!(slow.contains(" at n2: the typical latency was 400"), "{slow}");
    let hanging = five().missed(|it| slow_if(is_bad(it), 60_000)).unwrap();
    assert!(hanging.contains(" at n2: 0.0 succeeded per second"), "{hanging}");

    // The nodes only exchange their roles.
    let is_far = |it: &Asked| it.node == if it.time < HEAL { "n1" } else { "n2" };
    assert_eq!(five().missed(|it| slow_if(is_far(it), 90)), None);
    assert_eq!(five().missed(|it| fails_if(is_far(it) && it.number.is_multiple_of(3))), None);
}

#[test]
fn limit_counts_from_each_heal_and_the_baseline_stays_meanwhile() {
    let slow_until = |cure: f64| move |it: &Asked| slow_if((HEAL..cure).contains(&it.time), 500);
    assert_eq!(Scenario::new().missed(slow_until(13.0)), None);
    assert_eq!(Scenario::new().fault(12.0, 13.0).missed(slow_until(21.0)), None);
    assert!(Scenario::new().fault(12.0, 13.0).missed(slow_until(25.0)).is_some());
    assert!(Scenario::new().fault(17.0, 18.0).missed(slow_until(17.0)).is_some());
}

#[test]
fn relapse_belongs_to_the_incident_unless_it_is_a_single_election() {
    let fails = |is_down: fn(f64) -> bool| Scenario::new().missed(|it| fails_if(is_down(it.time)));
    assert!(fails(|time| time > 8.0).is_some());
    assert!(fails(|time| time > 18.0).is_some());
    assert!(fails(|time| time > HEAL && time % 4.0 < 2.0).is_some());
    assert_eq!(fails(|time| (17.0..19.0).contains(&time)), None);
}

#[test]
fn lucky_seconds_after_a_relapse_do_not_stop_the_clients() {
    let server = |it: &Asked| fails_if((7.0..10.0).contains(&it.time));
    let goes_on =
        |end| Scenario { end, ..Scenario::new() }.calms(server)[1].needs_more_operations();
    assert_eq!([goes_on(13.0), goes_on(17.0)], [true, false]);
}

#[test]
fn fewer_clients_at_the_new_leader_are_no_shortfall() {
    let leader = |node, term| json!({ "f": "leader", "node": node, "value": { "term": term } });
    let scenario = || {
        let clients = vec!["n1", "n1", "n1", "n2", "n3"];
        Scenario { clients, ..Scenario::new() }
            .line(0.0, leader("n1", 1))
            .line(4.5, leader("n2", 2))
    };
    let follows = |it: &Asked| it.node != if it.time < 4.5 { "n1" } else { "n2" };
    assert_eq!(scenario().missed(|it| fails_if(follows(it))), None);
    assert_eq!(scenario().missed(|it| (fails_if(follows(it)).0, 150)), None, "all are busy");
    let leader_fails = |it: &Asked| it.time > HEAL && it.number.is_multiple_of(3);
    assert!(scenario().missed(|it| fails_if(follows(it) || leader_fails(it))).is_some());
    assert!(scenario().missed(|it| fails_if(it.time > HEAL && it.node == "n3")).is_some());
}

#[test]
fn system_may_slow_down_as_it_grows_and_respond_in_bursts() {
    let scenario = || Scenario { end: 60.0, ..Scenario::new() };
    assert_eq!(scenario().missed(|it| (Ending::Ok, (100.0 * (1.0 + it.time).sqrt()) as u64)), None);
    let until_burst = |time: f64| 1_500 - (1e3 * time) as u64 % 1_500;
    let bursts = Scenario { clients: vec!["n1"; 30], ..scenario() };
    assert_eq!(bursts.missed(|it| (Ending::Ok, until_burst(it.time))), None);
}

#[test]
fn gradual_decline_shows_only_in_the_whole_run() {
    let declines =
        |it: &Asked| (Ending::Ok, (100.0 * 1.09_f64.powf(it.time.max(HEAL) - HEAL)) as u64);
    let scenario = || Scenario { end: 30.0, ..Scenario::new() };
    assert_eq!(scenario().missed(declines), None);
    assert!(scenario().of_run(15.0).missed(declines).is_some());
}

#[test]
fn limit_of_the_whole_run_counts_from_the_final_heal() {
    let warms_up = |it: &Asked| slow_if((HEAL..20.0).contains(&it.time), 500);
    assert!(Scenario::new().of_run(HEAL).missed(warms_up).is_some());
    assert_eq!(Scenario::new().of_run(12.0).missed(warms_up), None);
}

#[test]
fn clients_go_on_while_a_rare_key_has_only_failed() {
    let server = |it: &Asked| fails_if(it.time > HEAL && it.kind == "write" && it.key == 0);
    for tenths in 65..90 {
        let scenario = Scenario { keys: 9, end: f64::from(tenths) / 10.0, ..Scenario::new() };
        assert!(scenario.calms(server)[1].needs_more_operations(), "{tenths}");
    }
}

#[test]
fn clients_go_on_while_a_node_fails_more_than_before() {
    let server = |it: &Asked| {
        let is_bad_moment = it.number == 20 || it.time > HEAL && it.number % 4 < 2;
        fails_if(it.node == "n1" && it.kind == "read" && is_bad_moment)
    };
    for end in [6.0, 7.0, 8.0] {
        let clients = ["n1"].into_iter().chain(["n2"; 9]).collect();
        let calms = Scenario { clients, end, ..Scenario::new() }.calms(server);
        assert!(calms[1].shortfalls.is_empty() && calms[1].needs_more_operations(), "{end}");
    }
}

#[test]
fn successes_count_at_a_follower_that_nobody_had_asked() {
    let leader = |node, term| json!({ "f": "leader", "node": node, "value": { "term": term } });
    let scenario = Scenario::new().line(0.0, leader("n1", 1)).line(4.5, leader("n2", 2));
    assert!(scenario.calms(|_| fails_if(false))[1].is_back());
}

#[test]
fn stalls_that_fill_most_of_the_time_lower_the_rate() {
    let stall = |time: f64| 1_600_u64.saturating_sub((1e3 * time) as u64 % 2_000).max(2);
    let missed = Scenario::new().missed(|it| slow_if(it.time > HEAL, stall(it.time))).unwrap();
    assert!(missed.contains("per second"), "{missed}");
}

#[test]
fn baseline_is_measured_after_an_early_fault_and_under_a_permanent_one() {
    let server = |it: &Asked| fails_if(it.time > HEAL && !it.number.is_multiple_of(5));
    assert!(Scenario::new().fault(0.05, 1.0).missed(server).is_some());
    assert!(Scenario::new().fault(0.05, f64::INFINITY).missed(server).is_some());
    let slower = |it: &Asked| slow_if(it.time > 2.0, 300);
    assert_eq!(Scenario::new().fault(2.0, f64::INFINITY).missed(slower), None);
}

#[test]
fn limit_begins_when_the_nodes_are_back() {
    let down = |nodes: &[&str]| json!({ "f": "conditions", "value": { "down": nodes } });
    let scenario = Scenario::new().line(4.1, down(&["n1"])).line(20.0, down(&[]));
    let calms = scenario.calms(|it| fails_if((4.0..20.0).contains(&it.time)));
    assert_eq!(Vec::from_iter(calms.iter().map(|it| it.time.start / SECOND)), [0, 20]);
    assert!(calms[1].is_back() && calms[1].shortfalls.is_empty());
}

#[test]
fn history_with_absurd_times_is_compared_at_once() {
    let mut tracker = Tracker::new(Scope::Incident, &Demands::default());
    tracker.note(&nemesis(0, json!({ "f": "phase", "value": { "phase": "drive" } })));
    tracker.begin(1, Request { id: 0, kind: "read", key: None, node: None });
    assert_eq!(tracker.finish(u64::MAX)[0].time, 0..u64::MAX);
}
