//! The thread that starts processes.
//!
//! Two things depend on the *thread* that starts a process, not on the harness. The kernel's
//! parent-death signal (`cli/guard.rs`) comes when that thread ends, and a new PID namespace
//! (`namespace.rs`) is for the children of one thread. Runtime threads come and go; this one lives
//! until its run is closed.

use std::io;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};

use netns::Namespace;
use tokio::sync::oneshot;

use crate::ledger::Ledger;
use crate::processes::namespace::FirstProcess;
use crate::processes::{Boot, Family, Hiding, Machine, Memory, Places, Visitor};
use crate::resolver::use_name_server;

/// Where a process starts. By default it sees what the harness sees.
#[derive(Clone, Debug, Default)]
pub struct Placement {
    pub network: Option<Arc<Namespace>>,
    /// The memory of a node, and where its files appear.
    pub memory: Option<(Arc<Memory>, Places)>,
    /// Directories that appear empty to a process outside the nodes.
    pub hidden: Vec<PathBuf>,
}

/// A request to the thread, with the channel for its reply.
enum Request {
    Spawn(Box<Command>, Placement, oneshot::Sender<io::Result<Child>>),
    CreateMachine(Boot, oneshot::Sender<Option<Machine>>),
    CreateMemory(Arc<Machine>, oneshot::Sender<Option<Memory>>),
    /// Call a function, which responds by itself. It gets the network namespace of the harness.
    Call(Box<dyn FnOnce(&Namespace) + Send>),
    /// End whatever the started processes left behind. The reply is the pid of the first process.
    Close(oneshot::Sender<Option<u32>>),
}

/// A handle to the thread.
#[derive(Clone, Debug)]
pub struct Spawner {
    requests: Sender<Request>,
    ledger: Arc<Ledger>,
    first_process: Option<u32>,
    has_own_mounts: bool,
}

impl Spawner {
    /// Starts the thread. Every process that it starts is in the ledger before the process is
    /// announced, and in a PID namespace of the run if `isolated` and the kernel allows it.
    ///
    /// They resolve host names by `name_server`, if one is given.
    pub fn start(
        ledger: Arc<Ledger>,
        isolated: bool,
        name_server: Option<Ipv4Addr>,
    ) -> io::Result<Self> {
        let (requests, queue) = channel();
        let (started, is_started) = channel();
        let home = Namespace::current()?;
        std::thread::Builder::new().name("spawner".into()).spawn(move || {
            let visitor = if isolated { Visitor::new().ok() } else { None };
            let named = name_server.map_or(Ok(()), use_name_server);
            let first_process =
                named.and_then(|()| if isolated { FirstProcess::start() } else { Ok(None) });
            match first_process {
                Ok(first_process) => {
                    let pid = first_process.as_ref().map(FirstProcess::pid);
                    let _ = started.send(Ok((pid, visitor.is_some())));
                    let was_closed = serve(&queue, first_process, &home, visitor.as_ref());
                    if was_closed {
                        return; // Its mounts end with it, and free their memory.
                    }
                }
                Err(error) => drop(started.send(Err(error))),
            }
            // All handles are gone, but the nodes may not be: their lives hang on this thread.
            loop {
                std::thread::park();
            }
        })?;
        let (first_process, has_own_mounts) =
            is_started.recv().expect("the thread always reports")?;
        if let Some(first_process) = first_process {
            ledger.started(first_process)?;
        }
        Ok(Self { requests, ledger, first_process, has_own_mounts })
    }

    /// Whether what the thread mounts is seen only by the processes that it starts.
    pub(crate) fn has_own_mounts(&self) -> bool {
        self.has_own_mounts
    }

    /// The ledger in which started processes are recorded.
    pub fn ledger(&self) -> &Arc<Ledger> {
        &self.ledger
    }

    /// Creates the machine of a node. None where the kernel allows no namespaces.
    pub fn create_machine(&self, boot: Boot) -> Option<Arc<Machine>> {
        self.request(|reply| Request::CreateMachine(boot, reply)).map(Arc::new)
    }

    /// Creates the memory of a node on a machine.
    pub fn create_memory(&self, machine: Arc<Machine>) -> Option<Arc<Memory>> {
        self.request(|reply| Request::CreateMemory(machine, reply)).map(Arc::new)
    }

    /// Creates the family for a start of the node that has this memory.
    pub fn create_family(&self, memory: Option<&Memory>) -> Family {
        Family::new(self.first_process.zip(memory.and_then(Memory::id)))
    }

    /// Starts a process. Blocks for as long as that takes, which is a few milliseconds.
    pub fn spawn(&self, command: Command) -> io::Result<Child> {
        self.spawn_in(None, command)
    }

    /// Starts a process in a network namespace, or in that of the harness.
    pub fn spawn_in(&self, network: Option<Arc<Namespace>>, command: Command) -> io::Result<Child> {
        self.spawn_at(Placement { network, ..Placement::default() }, command)
    }

    /// Starts a process in the namespaces of a node.
    pub fn spawn_at(&self, placement: Placement, mut command: Command) -> io::Result<Child> {
        command.envs(self.ledger.mark().environment());
        let mut child =
            self.request(|reply| Request::Spawn(Box::new(command), placement, reply))?;
        // Not on the spawner's thread, whose `/proc` has the pids of the run's namespace.
        if let Err(error) = self.ledger.started(child.id()) {
            // Kill it, because no process may run without an entry in the ledger.
            let _ = child.kill();
            let _ = child.wait();
            return Err(error);
        }
        Ok(child)
    }

    /// Calls a function in the namespaces of the processes that are started later. Blocks
    /// meanwhile.
    pub fn call<T: Send + 'static>(&self, call: impl FnOnce() -> T + Send + 'static) -> T {
        self.request(|reply| Request::Call(Box::new(move |_| drop(reply.send(call())))))
    }

    /// Like [`Self::call`], in the network namespace of a node.
    pub fn call_in<T: Send + 'static>(
        &self,
        namespace: Arc<Namespace>,
        call: impl FnOnce() -> T + Send + 'static,
    ) -> io::Result<T> {
        let call = move |home: &Namespace| within(Some(&namespace), home, || Ok(call()));
        self.request(|reply| Request::Call(Box::new(move |home| drop(reply.send(call(home))))))
    }

    /// Ends whatever nodes started and left behind, and closes the ledger. Nothing can be started
    /// afterwards.
    pub fn close(&self) {
        if let Some(first_process) = self.request(Request::Close) {
            self.ledger.ended(first_process);
        }
        self.ledger.close();
    }

    fn request<T>(&self, request: impl FnOnce(oneshot::Sender<T>) -> Request) -> T {
        let (reply, response) = oneshot::channel();
        self.requests.send(request(reply)).expect("the spawner never ends");
        tokio::task::block_in_place(|| response.blocking_recv())
            .expect("the spawner always replies")
    }
}

/// Serves requests. `home` is the network namespace of the harness. Returns whether the spawner was
/// closed.
fn serve(
    queue: &Receiver<Request>,
    mut first_process: Option<FirstProcess>,
    home: &Namespace,
    visitor: Option<&Visitor>,
) -> bool {
    let mut is_closed = false;
    let mut hiding = Hiding::default();
    for request in queue {
        match request {
            Request::Spawn(mut command, Placement { network, memory, hidden }, reply) => {
                if let Some((memory, _)) = &memory {
                    memory.machine().prepare(&mut command);
                }
                let mut spawn = || within(network.as_deref(), home, || command.spawn());
                let _ = reply.send(match (visitor, memory) {
                    (Some(visitor), Some((memory, place))) => {
                        visitor.within(&memory, &place, spawn)
                    }
                    (Some(visitor), None) if !hidden.is_empty() => {
                        hiding.within(visitor, &hidden, spawn)
                    }
                    _ => spawn(),
                });
            }
            Request::CreateMachine(boot, reply) => {
                let _ = reply.send(visitor.and_then(|visitor| Machine::create(visitor, boot).ok()));
            }
            Request::CreateMemory(machine, reply) => {
                let _ = reply.send(visitor.and_then(|visitor| visitor.create_memory(machine).ok()));
            }
            Request::Call(call) => call(home),
            Request::Close(reply) => {
                let pid = first_process.as_ref().map(FirstProcess::pid);
                if let Some(first_process) = first_process.take() {
                    first_process.end();
                }
                is_closed = true;
                let _ = reply.send(pid);
            }
        }
    }
    is_closed
}

/// Calls a function while this thread is in a network namespace. A process that it starts stays
/// there.
fn within<T>(
    namespace: Option<&Namespace>,
    home: &Namespace,
    call: impl FnOnce() -> io::Result<T>,
) -> io::Result<T> {
    let Some(namespace) = namespace else { return call() };
    namespace.enter()?;
    let result = call();
    home.enter()?;
    result
}
