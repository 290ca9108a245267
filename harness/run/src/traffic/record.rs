//! Reads the connections of an application into operations, and passes each to those who ask.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use checker::run_checks::commands::{RESPONSES, Unrecovered};
use checker::timeline::application::Period;
use faultline_base::recorder::Line;
use faultline_net::StreamEvent;
use faultline_spec::plan::CLIENTS;
use serde_json::json;

use super::connection::Connection;
use super::lock;
use super::operation::{CONNECT, HANG, Operation, Sender, TIMEOUT_MIN};
use super::owners::Owners;
use super::reach::{Executions, Reach};
use super::recovery::Recovery;
use super::situation::{Course, Situation};
use super::waits::Waits;
use crate::protocols::{Answer, Outcome};

pub(super) struct Record {
    pub(super) now: Duration,
    pub(super) has_finished: bool,
    pub(super) recovery: Recovery,
    pub(super) executions: Executions,
    /// By each address that they have had.
    pub(super) nodes: BTreeMap<IpAddr, String>,
    applications: Vec<String>,
    owners: Arc<Mutex<Owners>>,
    /// By the place of their clients, and their numbers there.
    open: BTreeMap<(String, u64), Open>,
    pub(super) course: Course,
    waits: Waits,
    ended_requests: u64,
    /// When the application last began a request, or a fault began or ended.
    last_activity: Duration,
    /// Whether all requests of the commands could be read. None before the first.
    is_readable: Option<bool>,
}

/// How many requests the commands have sent, including their attempts to connect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RequestCount {
    /// Those that wait on one connection count as one.
    pub(crate) begun: u64,
    pub(crate) ended: u64,
}

/// A connection to a node.
struct Open {
    ends: [SocketAddr; 2],
    node: String,
    /// None until the switch has seen the connection, which is later than the tap does.
    sender: Option<Sender>,
    process: Option<i32>,
    connection: Connection,
}

impl Record {
    pub(super) fn new(applications: &[String], owners: Arc<Mutex<Owners>>) -> Self {
        Self {
            now: Duration::ZERO,
            has_finished: false,
            recovery: Recovery::default(),
            nodes: BTreeMap::new(),
            applications: applications.into(),
            owners,
            open: BTreeMap::new(),
            course: Course::default(),
            executions: Executions::default(),
            waits: Waits::default(),
            ended_requests: 0,
            last_activity: Duration::ZERO,
            is_readable: None,
        }
    }

    /// Returns the line of a period, if one has ended.
    pub(super) fn advance(&mut self, situation: &Situation) -> Option<Line> {
        self.now = situation.now;
        let has_changed = self.course.advance(situation);
        self.recovery.advance(self.now, self.course.due, has_changed);
        if !has_changed || self.has_finished {
            return None;
        }
        self.last_activity = self.now;
        line_of(self.waits.end_period(self.now))
    }

    pub(super) fn add(&mut self, place: &str, number: u64, event: StreamEvent<'_>) {
        let key = (place.to_string(), number);
        if let StreamEvent::Opened { ends, is_published } = event {
            let open = self.connect(place, ends, is_published);
            return self.open.extend(open.map(|open| (key, open)));
        }
        let Some(mut open) = self.open.remove(&key) else { return };
        let answers = open.connection.add(event, self.now);
        let is_of_application = self.pass_on(place, &mut open, answers, false);
        if is_of_application && event != StreamEvent::Gone {
            self.open.insert(key, open);
        }
    }

    /// Forgets the connections of a network namespace that is gone.
    pub(super) fn forget(&mut self, place: &str) {
        self.open.retain(|(own, _), _| own != place);
    }

    pub(super) fn begin_execution(&mut self, execution: u64, place: &str) {
        self.executions.begin(execution, place);
    }

    pub(super) fn reach(&self, execution: u64) -> Reach {
        let mut own = self.open.values().filter(|open| self.is_of(open, execution));
        if own.any(|open| open.connection.waited(self.now) >= TIMEOUT_MIN) {
            return Reach::Troubled;
        }
        self.executions.reach(execution)
    }

    pub(super) fn requests(&self) -> RequestCount {
        let ended = self.ended_requests;
        RequestCount { begun: ended + self.waiting_requests().len() as u64, ended }
    }

    pub(super) fn end_execution(&mut self, execution: u64) {
        let own = self.open.iter().filter(|(_, open)| self.is_of(open, execution));
        self.abandon(own.map(|(key, _)| key.clone()).collect());
        self.executions.end(execution);
    }

    /// Returns the last lines.
    pub(super) fn finish(&mut self, decide: bool) -> Vec<Line> {
        if std::mem::replace(&mut self.has_finished, true) {
            return Vec::new();
        }
        self.abandon(self.open.keys().cloned().collect());

        let all = self.recovery.unrecovered(&self.course);
        // A client with several addresses may dial a former leader although all is well.
        let has_recovered = all.iter().all(|it| !it.is_required && it.kind == CONNECT);
        let last = self.waits.finish(self.now, &self.course, has_recovered);
        let mut lines = Vec::from_iter(line_of(last));
        for mut unrecovered in all {
            unrecovered.is_required &= decide;
            lines.push(Line::nemesis(Unrecovered::F, json!(unrecovered)));
        }
        let responses = json!({
            "readable": self.is_readable == Some(true),
            "rejected": self.recovery.rejecting_node(),
            "changed": self.recovery.changed_setup(),
        });
        lines.push(Line::nemesis(RESPONSES, responses));
        lines
    }

    /// Returns None unless the connection leads to a node, and may be an application's.
    fn connect(&self, place: &str, ends: [SocketAddr; 2], is_published: bool) -> Option<Open> {
        let [client, server] = ends.map(|end| end.ip());
        let (node, sender) = if server.is_loopback() || server == client {
            let has_commands = place != CLIENTS && self.executions.run_in(place);
            (has_commands.then(|| place.to_string())?, Some(Sender::Within(place.into())))
        } else {
            (self.nodes.get(&server)?.clone(), is_published.then_some(Sender::Outside))
        };
        Some(Open { ends, node, sender, process: None, connection: Connection::new(self.now) })
    }

    fn is_of(&self, open: &Open, execution: u64) -> bool {
        match &open.sender {
            Some(sender) => *sender == Sender::Execution(execution),
            None => {
                lock(&self.owners).found.get(&open.ends).is_some_and(|it| it.execution == execution)
            }
        }
    }

    fn abandon(&mut self, keys: Vec<(String, u64)>) {
        for key in keys {
            let Some(mut open) = self.open.remove(&key) else { continue };
            let left = open.connection.waited_until(self.now);
            let is_last = left >= self.last_activity && self.now < left + HANG;
            let answers = open.connection.abandon();
            self.pass_on(&key.0, &mut open, answers, is_last);
        }
    }

    /// Returns false if the connection has turned out not to be an application's.
    fn pass_on(
        &mut self,
        place: &str,
        open: &mut Open,
        answers: Vec<Answer>,
        is_last: bool,
    ) -> bool {
        if open.sender.is_none() {
            let owner = lock(&self.owners).found.remove(&open.ends);
            open.process = owner.map(|it| it.process);
            let execution = owner.map(|it| Sender::Execution(it.execution));
            let node = self.applications.iter().find(|node| *node == place);
            open.sender = execution.or_else(|| node.cloned().map(Sender::Node));
        }
        let Some(sender) = &open.sender else { return false };
        let opened = open.connection.opened;
        let ended = open.connection.waited_until(self.now);
        let node = &open.node;
        let process = open.process;
        for answer in answers {
            let is_last = is_last && matches!(answer.outcome, Outcome::TimedOut | Outcome::Hanging);
            self.add_operation(&Operation {
                sender,
                process,
                node,
                opened,
                answer,
                ended,
                is_last,
            });
        }
        true
    }

    /// Lists since when each connection of the commands has waited for a response.
    fn waiting_requests(&self) -> Vec<Duration> {
        let own = self.open.values().filter(|open| match &open.sender {
            Some(sender) => !matches!(sender, Sender::Node(_)),
            None => lock(&self.owners).found.contains_key(&open.ends),
        });
        own.filter_map(|open| open.connection.waiting_since()).collect()
    }

    fn add_operation(&mut self, operation: &Operation<'_>) {
        self.executions.add(operation, self.now);
        self.recovery.add(operation, &self.course);
        if matches!(operation.sender, Sender::Node(_)) {
            return;
        }
        if !operation.answer.statement.kinds.is_empty() {
            self.last_activity = self.last_activity.max(operation.began());
        }
        self.ended_requests += 1;
        if self.waits.may_end_longest(operation) {
            // A request without a response becomes an operation only long after it was given up.
            self.waiting_requests().into_iter().for_each(|since| self.waits.note_waiting(since));
        }
        self.waits.add(operation, &self.course);
        if !operation.is_connect() {
            *self.is_readable.get_or_insert(true) &= operation.answer.outcome != Outcome::Unread;
        }
    }
}

fn line_of(period: Option<Period>) -> Option<Line> {
    Some(Line::nemesis(Period::F, json!(period?)))
}
