//! Names each request that crosses the switch, and shows it to the active faults of responses.
//!
//! It begins before the nodes start, because a connection may prepare a statement long before a
//! fault. It goes on after a fault, because a client may repeat its request only then.

use std::collections::BTreeMap;
use std::net::{SocketAddr, SocketAddrV4};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use anyhow::Context;
use checker::nemesis::{FaultLine, Note};
use faultline_base::calls::Call;
use faultline_base::recorder::{Line, Recorder};
use faultline_base::sanitize;
use faultline_net::{Connection, Replacement, Selector, Switch, Turn};
use faultline_os::processes::SocketOwners;
use faultline_spec::plan::CLIENTS;

use super::census::Census;
use super::selection::SeenNames;
use super::{ActiveFault, NAME_CHARS_MAX};
use crate::protocols::{Reply, Request, RequestReader};
use crate::traffic::{RequestCount, Traffic};

/// The most requests that are recorded for an operation after it has lost a response.
const LATER_REQUESTS_MAX: usize = 50;
/// The most programs that are remembered for a connection. Each test command is a new one.
const PROGRAMS_MAX: usize = 100;

/// Watches the requests of a run.
#[derive(Debug)]
pub(crate) struct RequestWatch {
    recorder: Arc<Recorder>,
    state: Mutex<State>,
    /// Set if the run has test commands.
    traffic: OnceLock<Arc<Traffic>>,
}

#[derive(Debug, Default)]
struct State {
    has_started: bool,
    faults: Vec<ActiveFault>,
    /// The count for `observe_requests`, while that goes on.
    census: Option<Census>,
    /// By server.
    seen: BTreeMap<String, SeenNames>,
    /// By the addresses of client and server.
    connections: BTreeMap<[SocketAddrV4; 2], ConnectionState>,
    owners: SocketOwners,
}

#[derive(Debug, Default)]
struct ConnectionState {
    reader: RequestReader,
    /// Whether it belongs to each program that was looked at, by pid.
    is_of_program: BTreeMap<u32, bool>,
}

impl RequestWatch {
    pub(crate) fn new(recorder: Arc<Recorder>) -> Arc<Self> {
        Arc::new(Self { recorder, state: Mutex::default(), traffic: OnceLock::new() })
    }

    /// Starts to watch, unless it has. That slows the switch, so most runs never do.
    pub(crate) fn start(self: &Arc<Self>, switch: &Switch) -> anyhow::Result<()> {
        let has_started = std::mem::replace(&mut self.state().has_started, true);
        if has_started {
            return Ok(());
        }
        self.recorder.calls.enable();
        let started = switch.intercept_responses(self.clone());
        started.context("cannot list the ports on which the servers listen")
    }

    /// Starts to count the requests that nodes respond to.
    pub(crate) fn begin_census(&self) {
        self.state().census = Some(Census::default());
    }

    /// Records the counts, if there are any.
    pub(crate) fn finish_census(&self) {
        let Some(census) = self.state().census.take() else { return };
        let line = FaultLine::default().requests(census.kinds());
        self.recorder.record(Line::note(Note::Requests, line));
    }

    /// Tells the record of the traffic about each new connection, so that it finds the owner.
    pub(crate) fn announce_connections(&self, traffic: &Arc<Traffic>) {
        self.traffic.get_or_init(|| traffic.clone());
    }

    /// Tells the record of the traffic that a fault of any kind begins.
    pub(crate) fn announce_fault(&self) {
        if let Some(traffic) = self.traffic.get() {
            traffic.note_fault();
        }
    }

    /// Counts the requests of test commands.
    pub(crate) fn of_commands(&self) -> RequestCount {
        self.traffic.get().map_or_default(|traffic| traffic.requests())
    }

    pub(super) fn add_fault(&self, fault: ActiveFault) {
        self.state().faults.push(fault);
    }

    pub(super) fn remove_fault(&self, id: &str) -> Option<ActiveFault> {
        self.state().faults.extract_if(.., |fault| fault.id == id).next()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no thread panics while it watches requests")
    }

    fn record(&self, note: Note, server: &str, line: FaultLine) {
        self.recorder.record(Line { node: Some(server.into()), ..Line::note(note, line) });
    }
}

impl Selector for RequestWatch {
    fn select(&self, connection: Connection<'_>, turn: Turn<'_>) -> Option<Replacement> {
        let (server, client) = connection.link;
        let mut state = self.state();
        let request = state.name(connection, turn);
        let mut calls = self.recorder.calls.open();
        state.maybe_count(connection, &request, &calls);

        let Some((fault, replacement)) = state.offer(connection, &request, turn) else {
            // What an operation sends after a loss shows how its client deals with that.
            calls.retain(|call| is_followed(call));
            let call = state.owner(connection, &calls)?;
            *call.state().requests_since_loss.get_or_insert(0) += 1;
            let line = line_of(&request, turn).processes(&call.processes);
            self.record(Note::RequestAfterLoss, server, line);
            return None;
        };

        let instead = replacement.instead;
        let name = sanitize::shortened(&request.name, NAME_CHARS_MAX);
        let what =
            format!("{fault}: {client} got {instead} instead of {server}'s response to {name}");
        let mut line = line_of(&request, turn).what(&what).to(client).instead(instead);
        if let Some(call) = state.owner(connection, &calls) {
            call.state().requests_since_loss.get_or_insert(0);
            line = line.processes(&call.processes);
        }
        state.connections.remove(&connection.ends);
        self.record(Note::ResponseLost, server, line.detail("of", fault));
        Some(replacement)
    }

    fn note_opening(&self, client: &str, ends: [SocketAddrV4; 2]) {
        if let Some(traffic) = self.traffic.get() {
            traffic.note_opening(client, ends);
        }
    }
}

impl State {
    /// Names a request.
    fn name(&mut self, connection: Connection<'_>, turn: Turn<'_>) -> Request {
        let (server, _) = connection.link;
        let own = self.connections.entry(connection.ends).or_default();
        if connection.is_new {
            *own = ConnectionState::default();
        }
        let request = own.reader.read(turn);

        self.seen.entry(server.clone()).or_default().add(&request);
        request
    }

    /// Counts a request to a node for the census, if it comes from a node or an operation. Probes
    /// come from the clients' address too, and no check sees what becomes of their responses.
    fn maybe_count(&mut self, connection: Connection<'_>, request: &Request, calls: &[Arc<Call>]) {
        let (server, client) = connection.link;
        if self.census.is_none() || server == CLIENTS {
            return;
        }
        let is_probe = client == CLIENTS && self.owner(connection, calls).is_none();
        if !is_probe && let Some(census) = &mut self.census {
            census.count(connection.link, request);
        }
    }

    /// Shows a request to each fault, until one hits it. Returns the id of that fault.
    fn offer(
        &mut self,
        connection: Connection<'_>,
        request: &Request,
        turn: Turn<'_>,
    ) -> Option<(String, Replacement)> {
        let (server, _) = connection.link;
        let seen = &self.seen[server];
        self.faults.iter_mut().find_map(|fault| {
            let replacement = fault.select(connection.link, request, turn, seen)?;
            Some((fault.id.clone(), replacement))
        })
    }

    /// Returns the call that a connection belongs to, if it is one of these.
    fn owner<'a>(
        &mut self,
        connection: Connection<'_>,
        calls: &'a [Arc<Call>],
    ) -> Option<&'a Call> {
        let [client, _] = connection.ends;
        let local = SocketAddr::V4(client);
        let is_of_program = &mut self.connections.get_mut(&connection.ends)?.is_of_program;
        if is_of_program.len() > PROGRAMS_MAX + calls.len() {
            is_of_program.clear();
        }

        let mut has_connection = |program: &u32| {
            *is_of_program.entry(*program).or_insert_with(|| self.owners.has(*program, local))
        };
        let found = calls.iter().find(|call| {
            let programs = call.state().programs.clone();
            let has_socket = call.state().sockets.contains(&local);
            has_socket || programs.iter().any(&mut has_connection)
        });
        found.map(Arc::as_ref)
    }
}

fn is_followed(call: &Call) -> bool {
    call.state().requests_since_loss.is_some_and(|count| count < LATER_REQUESTS_MAX)
}

/// Begins the line of a request, with the status that its server responded with.
fn line_of(request: &Request, turn: Turn<'_>) -> FaultLine {
    let name = sanitize::shortened(&request.name, NAME_CHARS_MAX);
    let line = FaultLine::default().name(&name).is_read(request.is_read());
    match Reply::read(request.protocol, turn.response) {
        Some(Reply { words, is_error }) => {
            line.status(&sanitize::shortened(&words, NAME_CHARS_MAX)).is_error(is_error)
        }
        None => line,
    }
}
