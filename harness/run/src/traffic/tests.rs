//! Plays what an application sends to Redis, and reads the lines of the record.

use std::time::Duration;

use checker::run_checks::commands::{Failure, Unrecovered};
use checker::timeline::application::Period;
use faultline_net::{Side, StreamEvent};

use super::owners::Owner;
use super::*;

const SECOND: Duration = Duration::from_secs(1);

/// n1 leads, and execution 1 runs.
struct Scene {
    record: Record,
    owners: Arc<Mutex<Owners>>,
    situation: Situation,
    connections: u64,
    /// The process that opens the next connections.
    process: i32,
    lines: Vec<Line>,
}

impl Scene {
    fn new() -> Self {
        let nodes = [1, 2].map(|number| ([10, 0, 0, number].into(), format!("n{number}")));
        let owners = Arc::<Mutex<Owners>>::default();
        let mut record = Record::new(&[], owners.clone());
        record.nodes = nodes.into();
        record.recovery.begin();
        record.begin_execution(1, CLIENTS);
        let situation =
            Situation { leaders: vec![("n1".into(), Duration::MAX)], ..Situation::default() };
        Self { record, owners, situation, connections: 0, process: 1, lines: Vec::new() }
    }

    fn wait(&mut self, time: Duration) {
        self.situation.now += time;
        self.lines.extend(self.record.advance(&self.situation));
    }

    fn set_fault(&mut self, is_active: bool) {
        self.situation.last_fault = Some(self.situation.now.as_nanos() as u64);
        self.situation.has_active_fault = is_active;
        self.record.course.due.take_if(|_| is_active);
        self.wait(SECOND);
    }

    fn restart(&mut self) {
        self.set_fault(true);
        self.set_fault(false);
    }

    /// Begins a fault, after which these nodes claim to lead.
    fn fail_over(&mut self, leaders: &[&str]) {
        self.set_fault(true);
        self.situation.leaders = leaders.iter().map(|it| (it.to_string(), Duration::MAX)).collect();
        self.wait(SECOND);
    }

    fn add(&mut self, connection: u64, event: StreamEvent<'_>) {
        self.wait(Duration::from_millis(1));
        self.record.add(CLIENTS, connection, event);
    }

    fn open(&mut self, node: u8, execution: Option<u64>, event: StreamEvent<'_>) -> u64 {
        self.connections += 1;
        let ends =
            [([10, 0, 0, 100], self.connections as u16).into(), ([10, 0, 0, node], 1).into()];
        self.add(self.connections, StreamEvent::Opened { ends, is_published: false });
        let owner = execution.map(|execution| Owner { execution, process: self.process });
        lock(&self.owners).found.extend(owner.map(|owner| (ends, owner)));
        self.add(self.connections, event);
        self.connections
    }

    fn connect(&mut self, node: u8) -> u64 {
        self.open(node, Some(1), StreamEvent::Accepted)
    }

    fn send(&mut self, connection: u64, command: &str) {
        let request = format!("*1\r\n${}\r\n{command}\r\n", command.len());
        self.add(connection, StreamEvent::Data(Side::Client, request.as_bytes()));
    }

    fn ask(&mut self, connection: u64, command: &str, reply: &str) {
        self.send(connection, command);
        self.add(connection, StreamEvent::Data(Side::Server, format!("{reply}\r\n").as_bytes()));
    }

    /// Sends commands on a new connection, each as `INCR :1`.
    fn call(&mut self, node: u8, exchanges: &[&str]) -> u64 {
        let connection = self.connect(node);
        for (command, reply) in exchanges.iter().filter_map(|it| it.split_once(' ')) {
            self.ask(connection, command, reply);
        }
        connection
    }

    fn finish<T: serde::de::DeserializeOwned>(&mut self, f: &str) -> Vec<T> {
        self.lines.extend(self.record.finish(true));
        let own = self.lines.iter().filter(|line| line.f == f);
        own.map(|line| T::deserialize(&line.value).unwrap()).collect()
    }

    fn required(&mut self) -> Vec<Unrecovered> {
        self.finish(Unrecovered::F).into_iter().filter(|it: &Unrecovered| it.is_required).collect()
    }
}

/// Returns the kinds that have not recovered from a restart.
fn unrecovered(before: &[&str], after: &[&str], are_drivers: bool) -> Vec<String> {
    let mut scene = Scene::new();
    scene.call(1, before);
    scene.restart();
    if are_drivers {
        scene.record.recovery.begin_repetition();
    }
    scene.call(1, after);
    scene.required().into_iter().map(|it| it.kind).collect()
}

#[test]
fn kind_that_worked_and_then_only_fails_has_not_recovered() {
    for are_drivers in [false, true] {
        let before = ["JSON.SET +OK", "JSON.GET :1"];
        let after = ["JSON.SET -OOM", "JSON.GET :1", "DEL -OOM"];
        assert_eq!(unrecovered(&before, &after, are_drivers), ["JSON.SET"]);
        assert!(unrecovered(&before, &[], are_drivers).is_empty());
        let flapping = ["JSON.SET -OOM", "JSON.SET +OK", "JSON.SET -OOM"];
        assert!(unrecovered(&before, &flapping, are_drivers).is_empty());
    }
}

#[test]
fn only_drivers_must_get_their_usual_results_again() {
    let (ok, error) = ("SET +OK", "SET -ERR");
    assert!(unrecovered(&[ok], &[error], false).is_empty());
    assert_eq!(unrecovered(&[ok], &[error], true), ["SET"]);
    assert_eq!(unrecovered(&[ok, error, error].repeat(5), &[error], true), ["SET"]);
    assert_eq!(unrecovered(&[error], &["SET -OOM"], true), ["SET"]);
    assert!(unrecovered(&[ok, error], &[error], true).is_empty());
}

#[test]
fn request_at_the_start_may_succeed_only_once() {
    let before = |times| [vec!["XGROUP +OK"; times], vec!["GET :1"; 9]].concat();
    assert!(unrecovered(&before(1), &["XGROUP -BUSYGROUP"], true).is_empty());
    assert_eq!(unrecovered(&before(2), &["XGROUP -BUSYGROUP"], true), ["XGROUP"]);
    assert_eq!(unrecovered(&before(1), &["XGROUP -OOM"], true), ["XGROUP"]);
}

#[test]
fn failures_during_a_fault_count_only_after_a_failover() {
    let mut scene = Scene::new();
    let old = scene.call(1, &["INCR :1"]);
    scene.set_fault(true);
    scene.ask(old, "INCR", "-READONLY");
    scene.set_fault(false);
    assert_eq!(scene.required(), []);
}

#[test]
fn failover_counts_while_its_fault_is_still_being_recorded() {
    let mut scene = Scene::new();
    let old = scene.call(1, &["INCR :1"]);
    scene.fail_over(&["n2"]);
    scene.situation.last_fault = Some(scene.situation.now.as_nanos() as u64);
    scene.send(old, "INCR");
    scene.set_fault(false);
    scene.add(old, StreamEvent::Data(Side::Server, b"-READONLY\r\n"));
    assert_eq!(scene.required().len(), 1);
}

#[test]
fn handshake_on_another_connection_is_no_recovery() {
    let mut scene = Scene::new();
    let old = scene.call(1, &["INCR :1"]);
    scene.fail_over(&["n2"]);
    scene.ask(old, "INCR", "-READONLY");
    scene.ask(old, "INCR", "-READONLY");
    scene.set_fault(false);
    scene.call(2, &["INFO +OK", "GET :1"]);
    let [found] = &scene.required()[..] else { panic!() };
    assert_eq!(
        (&*found.node, found.stayed, found.requests, &*found.error),
        ("n1", 1, 2, "READONLY")
    );
    assert_eq!(scene.finish::<Period>(Period::F).pop().unwrap().wait.unwrap().to, None);
}

#[test]
fn request_hangs_only_if_it_waits_long_for_a_response_that_is_due() {
    for (command, time, hangs) in
        [("GET", SECOND, true), ("GET", Duration::ZERO, false), ("BLPOP", SECOND, false)]
    {
        let mut scene = Scene::new();
        let old = scene.call(1, &["GET :1", "BLPOP :1"]);
        scene.restart();
        scene.send(old, command);
        scene.wait(time);
        let failure = scene.required().pop().map(|it| it.failure);
        assert_eq!(failure, hangs.then_some(Failure::NoResponse), "{command}");
    }
}

#[test]
fn pool_may_find_its_old_connections_broken() {
    for (after, expected) in [(Some("INCR :2"), None), (None, Some("connect"))] {
        let mut scene = Scene::new();
        let old = scene.call(1, &["PING +PONG", "INCR :1"]);
        scene.restart();
        scene.send(old, "PING");
        scene.add(old, StreamEvent::Reset(Side::Server));
        scene.open(1, Some(1), StreamEvent::Reset(Side::Server));
        after.map(|exchange| scene.call(1, &[exchange]));
        assert_eq!(scene.required().pop().map(|it| it.kind).as_deref(), expected);
    }
}

#[test]
fn writes_count_against_a_former_leader_only_while_it_claims_to_lead() {
    for (leaders, count) in [(&["n1", "n2"][..], 3), (&["n2"], 0)] {
        let mut scene = Scene::new();
        let old = scene.call(1, &["INCR :1"]);
        scene.fail_over(leaders);
        scene.ask(old, "INCR", ":2");
        scene.call(1, &["GET :2", "SET +QUEUED", "SET +QUEUED", "EXEC *0"]);
        let period = scene.finish::<Period>(Period::F).pop().unwrap();
        assert_eq!(period.former_leader_writes, count);
        assert_eq!(period.wait.unwrap().to.is_none(), count > 0);
        let failure = scene.required().pop().map(|it| it.failure);
        assert_eq!(failure, (count > 0).then_some(Failure::FormerLeader));
    }
}

#[test]
fn write_before_the_next_poll_of_a_former_leader_shows_nothing() {
    for is_polled in [false, true] {
        let mut scene = Scene::new();
        let old = scene.call(1, &["INCR :1"]);
        scene.set_fault(true);
        scene.situation.leaders = vec![("n1".into(), Duration::ZERO), ("n2".into(), Duration::MAX)];
        scene.ask(old, "INCR", ":2");
        if is_polled {
            scene.situation.leaders[0].1 = Duration::MAX;
            scene.ask(old, "INCR", ":3");
        }
        assert_eq!(scene.required().len(), usize::from(is_polled));
    }
}

#[test]
fn application_waits_from_its_first_failure_to_its_next_write() {
    let mut scene = Scene::new();
    let old = scene.call(1, &["INCR :1"]);
    scene.fail_over(&["n2"]);
    scene.ask(old, "INCR", "-READONLY");
    scene.wait(SECOND);
    scene.call(2, &["GET :1"]);
    scene.wait(SECOND);
    scene.call(2, &["INCR :2"]);
    let wait = scene.finish::<Period>(Period::F).pop().unwrap().wait.unwrap();
    assert_eq!(wait.length().unwrap() / 1_000_000_000, 2);
    assert_eq!(scene.required(), []);
}

#[test]
fn request_without_a_response_begins_a_wait() {
    let mut scene = Scene::new();
    let old = scene.call(1, &["INCR :1"]);
    scene.send(old, "INCR");
    scene.fail_over(&["n2"]);
    scene.call(2, &["INCR :2"]);
    let wait = scene.finish::<Period>(Period::F).pop().unwrap().wait.unwrap();
    assert_eq!(wait.length().unwrap() / 1_000_000_000, 2);
}

#[test]
fn execution_is_reached_only_by_the_trouble_of_its_own_requests() {
    let mut scene = Scene::new();
    for other in [None, Some(2)] {
        scene.open(1, other, StreamEvent::Reset(Side::Server));
    }
    assert_eq!(scene.record.reach(1), Reach::Unseen);
    scene.call(1, &["GET $-1", "INCR -WRONGTYPE"]);
    assert_eq!(scene.record.reach(1), Reach::Untouched);
    let encrypted = scene.connect(1);
    for side in [Side::Client, Side::Server] {
        scene.add(encrypted, StreamEvent::Data(side, b"\x17\x03\x03"));
    }
    assert_eq!(scene.record.reach(1), Reach::Unread);
    scene.call(1, &["GET -LOADING"]);
    assert_eq!(scene.record.reach(1), Reach::Troubled);
}

#[test]
fn late_response_counts_unless_the_client_has_gone() {
    for (end, reach) in [
        (StreamEvent::Finished(Side::Server), Reach::Untouched),
        (StreamEvent::Reset(Side::Client), Reach::Troubled),
    ] {
        let mut scene = Scene::new();
        let connection = scene.connect(1);
        scene.send(connection, "GET");
        scene.wait(SECOND);
        scene.add(connection, StreamEvent::Finished(Side::Client));
        scene.add(connection, StreamEvent::Data(Side::Server, b":1\r\n"));
        scene.add(connection, end);
        assert_eq!(scene.record.reach(1), reach);
    }
}

#[test]
fn request_that_is_merely_on_its_way_excuses_no_failure() {
    for (time, reach) in [(Duration::ZERO, Reach::Untouched), (SECOND, Reach::Troubled)] {
        let mut scene = Scene::new();
        let connection = scene.call(1, &["GET $-1"]);
        scene.send(connection, "PING");
        scene.wait(time);
        assert_eq!(scene.record.reach(1), reach);
        scene.add(connection, StreamEvent::Reset(Side::Client));
        assert_eq!(scene.record.reach(1), reach);
    }
}

#[test]
fn kind_that_waited_long_before_any_fault_may_do_so_afterwards() {
    let mut scene = Scene::new();
    let old = scene.call(1, &["GET :1"]);
    scene.send(old, "GET");
    scene.wait(2 * SECOND);
    scene.restart();
    scene.add(old, StreamEvent::Reset(Side::Server));
    let new = scene.connect(1);
    scene.send(new, "GET");
    scene.wait(2 * SECOND);
    assert_eq!(scene.required(), []);
}

#[test]
fn failure_on_the_leader_is_not_blamed_on_a_later_failover() {
    let mut scene = Scene::new();
    scene.call(1, &["DEL :1"]);
    scene.restart();
    scene.call(1, &["DEL -OOM"]);
    scene.fail_over(&["n2"]);
    assert_eq!(Vec::from_iter(scene.required().iter().map(|it| it.since)), [None]);
}

#[test]
fn request_counts_from_the_takeover_if_it_still_waits_at_the_end() {
    for has_given_up in [false, true] {
        let mut scene = Scene::new();
        let old = scene.call(1, &["INCR :1"]);
        scene.send(old, "INCR");
        scene.fail_over(&["n2"]);
        scene.wait(SECOND);
        if has_given_up {
            scene.add(old, StreamEvent::Finished(Side::Client));
        }
        scene.call(2, &["GET :1"]);
        if !has_given_up {
            scene.add(old, StreamEvent::Finished(Side::Client));
        }

        let expected = if has_given_up { Failure::NoWrite } else { Failure::NoResponse };
        assert_eq!(scene.required().pop().map(|it| (it.failure, it.stayed)), Some((expected, 1)));
        assert_eq!(scene.finish::<Period>(Period::F).pop().unwrap().wait.unwrap().to, None);
    }
}

#[test]
fn former_leader_shows_nothing_once_the_application_has_written_again() {
    let mut scene = Scene::new();
    let old = scene.call(1, &["INCR :1"]);
    scene.send(old, "INCR");
    scene.fail_over(&["n2"]);
    scene.call(2, &["SET +OK"]);
    for _ in 0..3 {
        scene.open(1, Some(1), StreamEvent::Reset(Side::Server));
        scene.wait(SECOND);
    }
    scene.call(2, &["GET :1"]);
    assert_eq!(scene.required(), []);
}

#[test]
fn polls_of_another_process_do_not_hide_a_writer_that_only_dials() {
    let mut scene = Scene::new();
    scene.call(1, &["INCR :1"]);
    scene.fail_over(&["n2"]);
    for _ in 0..3 {
        scene.process = 1;
        scene.open(1, Some(1), StreamEvent::Reset(Side::Server));
        scene.process = 2;
        scene.call(2, &["GET :1"]);
        scene.wait(SECOND);
    }
    assert_eq!(scene.required().pop().map(|it| it.failure), Some(Failure::Broken));
}

#[test]
fn new_connection_to_a_former_leader_counts_once_the_address_has_moved() {
    for has_moved in [false, true] {
        let mut scene = Scene::new();
        scene.call(1, &["INCR :1"]);
        scene.situation.sole_leader = has_moved.then(|| "n2".into());
        scene.fail_over(&["n1", "n2"]);
        scene.wait(SECOND);
        scene.call(1, &["INCR :2"]);
        let failure = scene.required().pop().map(|it| it.failure);
        assert_eq!(failure, has_moved.then_some(Failure::FormerLeader));
    }
}

#[test]
fn writer_that_keeps_dialing_a_former_leader_has_not_recovered() {
    // The pause between its attempts, what follows each, what follows the last, and the result.
    let cases: [(_, &[&str], _, _); 4] = [
        (SECOND, &[], "GET :1", Some(Failure::NoWrite)),
        (SECOND, &[], "INCR :2", None),
        (SECOND, &["GET :1"], "GET :1", None),
        (Duration::ZERO, &[], "GET :1", None),
    ];
    for (pause, after_each, at_end, expected) in cases {
        let mut scene = Scene::new();
        scene.call(1, &["INCR :1"]);
        scene.fail_over(&["n2"]);
        for _ in 0..3 {
            scene.open(1, Some(1), StreamEvent::Reset(Side::Server));
            if !after_each.is_empty() {
                scene.call(2, after_each);
            }
            scene.wait(pause);
        }
        scene.call(2, &[at_end]);
        assert_eq!(scene.required().pop().map(|it| it.failure), expected);
    }
}

#[test]
fn request_is_counted_while_it_waits_unless_it_is_a_probe() {
    let mut scene = Scene::new();
    scene.open(1, None, StreamEvent::Accepted);
    let connection = scene.call(1, &["GET :1"]);
    scene.send(connection, "GET");
    assert_eq!(scene.record.requests(), RequestCount { begun: 3, ended: 2 });
}

#[test]
fn script_may_poll_a_former_leader() {
    // It tries the nodes in turn, or waits until the first is back.
    for tries_next in [false, true] {
        let mut scene = Scene::new();
        scene.call(1, &["INCR :1"]);
        scene.fail_over(&["n2"]);
        for _ in 0..3 {
            scene.process += 1;
            scene.open(1, Some(1), StreamEvent::Reset(Side::Server));
            scene.process += 1;
            if tries_next {
                scene.call(2, &["GET :1"]);
            }
            scene.wait(SECOND);
        }
        if !tries_next {
            scene.call(1, &["GET :1"]);
        }
        assert_eq!(scene.required(), []);
    }
}

#[test]
fn request_that_hangs_to_the_end_of_a_fault_never_resumes_and_shows_nothing() {
    let mut scene = Scene::new();
    let old = scene.call(1, &["INCR :1"]);
    scene.set_fault(true);
    scene.send(old, "INCR");
    scene.wait(SECOND);
    assert_eq!(scene.required(), []);
    assert_eq!(scene.finish::<Period>(Period::F).pop().unwrap().wait.unwrap().to, None);
}

#[test]
fn writer_is_stranded_at_a_former_leader_that_accepts_it_and_refuses_its_login() {
    let mut scene = Scene::new();
    scene.call(1, &["INCR :1"]);
    scene.fail_over(&["n2"]);
    for _ in 0..3 {
        let connection = scene.connect(1);
        let startup = b"\0\0\0\x10\0\x03\0\0user\0a\0\0";
        scene.add(connection, StreamEvent::Data(Side::Client, startup));
        scene.add(connection, StreamEvent::Data(Side::Server, b"E\0\0\0\x0cC57P03\0\0"));
        scene.wait(SECOND);
    }
    scene.process = 2;
    scene.call(2, &["GET :1"]);
    assert_eq!(scene.required().pop().map(|it| it.error), Some("57P03".into()));
}

#[test]
fn handshake_that_hangs_at_a_former_leader_strands_only_a_client_whose_write_has_failed() {
    for (command, expected) in
        [("SET", Some(Failure::NoWrite)), ("MULTI", Some(Failure::NoWrite)), ("GET", None)]
    {
        let mut scene = Scene::new();
        let old = scene.call(1, &["SET +OK"]);
        scene.send(old, command);
        scene.add(old, StreamEvent::Finished(Side::Client));
        let new = scene.connect(1);
        scene.send(new, "HELLO");
        scene.fail_over(&["n2"]);
        scene.wait(SECOND);
        scene.add(new, StreamEvent::Finished(Side::Client));
        scene.call(2, &["HELLO +OK", "GET :1"]);
        assert_eq!(scene.required().pop().map(|it| it.failure), expected);
    }
}
