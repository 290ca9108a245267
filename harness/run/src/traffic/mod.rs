//! The record of what an application sent and got (`docs/failover.md#the-rule-of-recovery`).
//!
//! A tap copies the packets at the application's end of the network, after the faults have had
//! their effect. `record.rs` reads them once, into *operations*, and three questions are put to
//! those:
//!
//! * `reach.rs`: can a fault have reached this execution of a command?
//! * `recovery/`: which kinds of request have not recovered?
//! * `waits.rs`: how long did the application wait, and what did a former leader acknowledge?
//!
//! Each keeps only sums, so the memory does not grow with the traffic. Probes use the same network,
//! and `owners.rs` tells them apart.

mod connection;
mod operation;
mod owners;
mod reach;
mod record;
mod recovery;
mod situation;
#[cfg(test)]
mod tests;
mod waits;

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};

use faultline_base::recorder::{Line, Recorder};
use faultline_net::{Address, Links, Streams, Tap};
use faultline_spec::plan::CLIENTS;

use self::owners::Owners;
pub(crate) use self::reach::Reach;
use self::record::Record;
pub(crate) use self::record::RequestCount;
pub(crate) use self::recovery::Recovery;
use self::situation::Situation;
use crate::observer::Observer;

pub(crate) struct Traffic {
    recorder: Arc<Recorder>,
    /// Weak, because the switch in turn knows this.
    links: Weak<dyn Links>,
    /// By node. A fault may change them.
    addresses: Vec<(String, Address)>,
    /// Set if the system has one leader.
    observer: OnceLock<Weak<Observer>>,
    owners: Arc<Mutex<Owners>>,
    state: Mutex<State>,
}

struct State {
    /// By the name of their node, or that of the clients.
    listeners: BTreeMap<String, Listener>,
    record: Record,
}

struct Listener {
    /// The id of its network namespace, and its address there.
    site: (u64, Ipv4Addr),
    tap: Arc<Tap>,
    streams: Streams,
}

impl std::fmt::Debug for Traffic {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Traffic").finish_non_exhaustive()
    }
}

impl Traffic {
    /// Starts to read the requests to these nodes. Those among them that are `applications` are
    /// clients too. Without a switch, the record stays empty.
    pub(crate) fn start(
        links: &Arc<dyn Links>,
        nodes: &[String],
        applications: &[String],
        recorder: &Arc<Recorder>,
    ) -> Arc<Self> {
        let address = |node: &String| Some((node.clone(), links.switch()?.current_address(node)));
        let owners = Arc::<Mutex<Owners>>::default();
        let record = Record::new(applications, owners.clone());
        let traffic = Arc::new(Self {
            recorder: recorder.clone(),
            links: Arc::downgrade(links),
            addresses: nodes.iter().filter_map(address).collect(),
            observer: OnceLock::new(),
            owners,
            state: Mutex::new(State { listeners: BTreeMap::new(), record }),
        });
        for place in applications.iter().map(String::as_str).chain([CLIENTS]) {
            traffic.listen(place);
        }
        traffic
    }

    /// Learns from now on when another node takes over.
    pub(crate) fn follow_leader(&self, observer: &Arc<Observer>) {
        self.observer.get_or_init(|| Arc::downgrade(observer));
    }

    /// Notes that a fault begins, so that requests may fail from now on.
    pub(crate) fn note_fault(&self) {
        self.update().record.course.due = None;
    }

    /// Notes that an execution is about to begin, in a node or beside the cluster.
    pub(crate) fn begin_execution(self: &Arc<Self>, execution: u64, node: Option<&str>) {
        let place = node.unwrap_or(CLIENTS);
        self.listen(place);
        lock(&self.state).record.begin_execution(execution, place);
    }

    /// Gives an execution the connections of this process, and of all below it.
    pub(crate) fn note_process(&self, execution: u64, node: Option<&str>, pid: u32) {
        lock(&self.owners).add(execution, node.unwrap_or(CLIENTS), pid);
    }

    /// Notes that a connection is being opened. The switch waits meanwhile.
    pub(crate) fn note_opening(&self, place: &str, ends: [SocketAddrV4; 2]) {
        lock(&self.owners).find(place, ends);
    }

    pub(crate) fn requests(&self) -> RequestCount {
        self.update().record.requests()
    }

    /// Says what the requests of an execution have met so far.
    pub(crate) fn reach(&self, execution: u64) -> Reach {
        self.update().record.reach(execution)
    }

    /// Returns when an execution opened its first connection to a node.
    pub(crate) fn first_contact(&self, execution: u64) -> Option<u64> {
        let time = self.update().record.executions.first_contact(execution)?;
        Some(time.as_nanos() as u64)
    }

    /// Notes that the last process of an execution has ended.
    pub(crate) fn end_execution(&self, execution: u64) {
        lock(&self.owners).remove(execution);
        self.update().record.end_execution(execution);
    }

    /// Asks about the recovery, or tells it of a new phase.
    pub(crate) fn recovery<T>(&self, ask: impl FnOnce(&mut Recovery) -> T) -> T {
        ask(&mut self.update().record.recovery)
    }

    /// Stops reading, and records the results. They `decide` nothing if the application was cut
    /// short. Further calls do nothing.
    pub(crate) fn finish(&self, decide: bool) {
        let mut state = self.update();
        state.listeners.clear();
        self.record(state.record.finish(decide));
    }

    /// Reads the packets that have arrived.
    fn update(&self) -> MutexGuard<'_, State> {
        let mut state = lock(&self.state);
        let State { listeners, record } = &mut *state;
        let observer = self.observer.get().and_then(Weak::upgrade);
        self.record(record.advance(&Situation::of(&self.recorder, observer.as_deref())));
        for (node, address) in &self.addresses {
            record.nodes.insert(address.get().into(), node.clone());
        }
        for (place, Listener { tap, streams, .. }) in listeners {
            tap.read(|packet| {
                record.now = self.recorder.now();
                streams.add(packet, &mut |number, event| record.add(place, number, event));
            });
        }
        state
    }

    fn record(&self, lines: impl IntoIterator<Item = Line>) {
        for line in lines {
            self.recorder.record(line);
        }
    }

    /// Traffic that cannot be seen is like traffic that cannot be read.
    fn listen(self: &Arc<Self>, place: &str) {
        let _ = self.try_to_listen(place);
    }

    /// Starts anew if a node has another address or network namespace, as after a power loss.
    fn try_to_listen(self: &Arc<Self>, place: &str) -> io::Result<()> {
        let links = self.links.upgrade();
        let Some(switch) = links.as_ref().and_then(|links| links.switch()) else { return Ok(()) };
        let network = switch.namespace(place);
        let site = (network.id()?, switch.address(place));
        let mut state = lock(&self.state);
        let is_current = state.listeners.get(place).is_some_and(|it| it.site == site);
        if is_current || state.record.has_finished {
            return Ok(());
        }

        let tap = Arc::new(network.within(Tap::open)?);
        let traffic = Arc::downgrade(self);
        let own = Arc::downgrade(&tap);
        std::thread::Builder::new()
            .name("tap".into())
            .spawn(move || keep_reading(&traffic, &own))?;
        state.record.forget(place);
        let streams = Streams::new(switch.address(place));
        state.listeners.insert(place.into(), Listener { site, tap, streams });
        Ok(())
    }
}

fn keep_reading(traffic: &Weak<Traffic>, tap: &Weak<Tap>) {
    while let Some(tap) = tap.upgrade() {
        tap.wait();
        let Some(traffic) = traffic.upgrade() else { return };
        drop(traffic.update());
    }
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}
