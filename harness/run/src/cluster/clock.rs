//! Keeps the clocks of a node skewed while a fault lasts.
//!
//! What a process starts sees its clocks at once. A thread makes the clocks strobe, and adds the
//! processes that the harness starts: those of a node that was restarted.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

use faultline_base::recorder::Recorder;
use faultline_os::processes::kernel;
use faultline_spec::workload::{ClockChange, Strobe, WhichClocks};
use lossyfs::DiskControl;
use tokio::sync::oneshot;
use vdso::{Clock, Measured, ProcessClocks, Shift};

/// How often to look for what the tracer is not notified of.
const LOOK: Duration = Duration::from_millis(200);
/// How often to list the processes of a node, which may fork until they are traced.
const PASSES: u32 = 3;

/// The clocks of the processes of a node, from its first clock fault on. An active fault is healed
/// when this is dropped.
#[derive(Debug)]
pub(super) struct NodeClocks {
    clocks: Arc<ProcessClocks>,
    /// The way to the thread of the active fault.
    fault: Option<Sender<Request>>,
}

#[derive(Debug)]
enum Request {
    /// The node runs as another process now.
    Follow(u32),
    /// Set the clocks right, but keep counting.
    Reset(oneshot::Sender<io::Result<ClocksBegan>>),
    /// Set the clocks right, report what happened, and end the thread.
    End(oneshot::Sender<ClockReport>),
}

/// What each clock of a process showed.
pub(crate) type Measurements = Vec<(Clock, Measured)>;

/// What the main process saw just before its clocks were changed, and after.
#[derive(Debug)]
pub(crate) struct ClocksBegan {
    pub pid: u32,
    pub before: Measurements,
    pub(crate) during: Measurements,
}

/// What became of the clocks of a node.
#[derive(Debug)]
pub(crate) struct ClockReport {
    /// How often its processes asked for the time of a changed clock.
    pub asked: u64,
    /// How many processes were seen with changed clocks.
    pub processes: usize,
    /// What the clocks showed just before they were set right, and after. None if the node was
    /// down.
    pub end: io::Result<(Measurements, Measurements)>,
}

impl NodeClocks {
    pub(super) fn new(node: &str, recorder: Arc<Recorder>) -> io::Result<Self> {
        let node = node.to_string();
        let clocks = ProcessClocks::new(move |what| recorder.record_unsupported(&node, what))?;
        Ok(Self { clocks: Arc::new(clocks), fault: None })
    }

    /// Gives the files on a disk the times of these clocks.
    pub(super) fn skew_files(&self, disk: Option<DiskControl>) {
        disk.iter().for_each(|disk| disk.follow_clock(self.clocks.wall_offset()));
    }

    pub(super) fn has_fault(&self) -> bool {
        self.fault.is_some()
    }

    /// Changes the clocks of all processes of the node, whose main process is `pid`.
    pub(super) async fn change(
        &mut self,
        pid: u32,
        change: ClockChange,
    ) -> anyhow::Result<ClocksBegan> {
        let (requests, queue) = channel();
        let (started, is_started) = oneshot::channel();
        let fault = ActiveFault {
            clocks: self.clocks.clone(),
            main: pid,
            change,
            before: Vec::new(),
            calls_before: 0,
            failed: BTreeSet::new(),
        };
        std::thread::Builder::new()
            .name(format!("clock-{pid}"))
            .spawn(move || fault.run(started, &queue))?;
        let began = is_started.await.expect("the thread always reports")?;
        self.fault = Some(requests);
        Ok(began)
    }

    /// Notes that the node runs as another process now.
    pub(super) fn follow(&self, pid: u32) {
        if let Some(fault) = &self.fault {
            fault.send(Request::Follow(pid)).expect("the thread waits for requests");
        }
    }

    /// Sets the clocks right before the fault ends. Returns None if no fault is active.
    pub(super) async fn reset(&self) -> Option<io::Result<ClocksBegan>> {
        Some(request(self.fault.as_ref()?, Request::Reset).await)
    }

    /// Heals the active fault, if there is one.
    pub(super) async fn heal(&mut self) -> Option<ClockReport> {
        Some(request(&self.fault.take()?, Request::End).await)
    }
}

async fn request<T>(
    fault: &Sender<Request>,
    request: impl FnOnce(oneshot::Sender<T>) -> Request,
) -> T {
    let (reply, response) = oneshot::channel();
    fault.send(request(reply)).expect("the thread waits for requests");
    response.await.expect("the thread always replies")
}

/// The state of the thread. The tracer reports its own failure, so a change of a clock need not.
struct ActiveFault {
    clocks: Arc<ProcessClocks>,
    main: u32,
    change: ClockChange,
    /// How far each changed clock was off before.
    before: Vec<(Clock, Shift)>,
    calls_before: u64,
    /// The processes whose clocks cannot be changed.
    failed: BTreeSet<u32>,
}

impl ActiveFault {
    /// Begins the fault and reports that to `started`. Then strobes the clocks and serves requests
    /// until the fault ends.
    fn run(mut self, started: oneshot::Sender<io::Result<ClocksBegan>>, queue: &Receiver<Request>) {
        let began = self.begin();
        if began.is_err() {
            self.heal();
            let _ = started.send(began);
            return;
        }
        let _ = started.send(began);

        let mut is_set_forward = true;
        let mut last_strobe = Instant::now();
        let mut looked = Instant::now();
        loop {
            if looked.elapsed() >= LOOK {
                self.look();
                looked = Instant::now();
            }
            let mut pause = LOOK.saturating_sub(looked.elapsed());
            if let Some(Strobe { by, every }) = self.change.strobe {
                if last_strobe.elapsed() >= every {
                    last_strobe += every;
                    is_set_forward = !is_set_forward;
                    self.jump(if is_set_forward { by.least } else { -by.least });
                }
                pause = pause.min(every.saturating_sub(last_strobe.elapsed()));
            }
            match queue.recv_timeout(pause) {
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return self.heal(),
                Ok(Request::Follow(pid)) => self.follow(pid),
                Ok(Request::Reset(reply)) => {
                    self.change.strobe = None;
                    let _ = reply.send(self.reset());
                }
                Ok(Request::End(reply)) => {
                    let _ = reply.send(self.end());
                    return;
                }
            }
        }
    }

    /// Takes over the clocks of all processes and changes them.
    fn begin(&mut self) -> io::Result<ClocksBegan> {
        if self.clocks.processes()?.is_empty() {
            // The node has been restarted since an earlier fault, and has the real time.
            self.clocks.heal(Clock::Monotonic, |_| Shift::default())?;
        }
        self.clocks.add(self.main)?;
        self.add_processes();
        for clock in clocks_of(self.change.which) {
            self.before.push((*clock, self.clocks.shift(*clock)?));
        }
        let before = self.measure()?;
        self.calls_before = self.calls();

        if let Some(rate) = self.change.rate {
            for &(clock, _) in &self.before {
                self.clocks.change(clock, move |shift| shift.at_rate(rate, clock.now()))?;
            }
        }
        // A strobe begins in its forward position, so its amount adds to the jump.
        let strobe = self.change.strobe.map_or(0, |strobe| strobe.by.least);
        self.jump(self.change.jump.map_or(0, |jump| jump.least) + strobe);
        Ok(ClocksBegan { pid: self.main, before, during: self.measure()? })
    }

    fn reset(&self) -> io::Result<ClocksBegan> {
        let before = self.measure();
        self.heal();
        Ok(ClocksBegan { pid: self.main, before: before?, during: self.measure()? })
    }

    fn end(&mut self) -> ClockReport {
        self.look();
        let during = self.measure();
        let asked = self.calls().saturating_sub(self.calls_before);
        self.heal();
        let end = during.and_then(|during| Ok((during, self.measure()?)));
        ClockReport { asked, processes: self.clocks.processes().unwrap_or_default().len(), end }
    }

    /// Sets wall clocks to what they were. Monotonic clocks run on from where they are, at their
    /// old speed, unless they may run backwards.
    fn heal(&self) {
        let backwards = self.change.backwards;
        for &(clock, before) in &self.before {
            let _ = self.clocks.heal(clock, move |shift| match clock {
                Clock::Monotonic if !backwards => shift.at_rate(1.0, clock.now()),
                _ => before,
            });
        }
    }

    fn jump(&self, milliseconds: i64) {
        for (clock, _) in &self.before {
            let _ = self.clocks.change(*clock, move |shift| shift.jumped(milliseconds * 1_000_000));
        }
    }

    /// Lets the main process ask for the time.
    fn measure(&self) -> io::Result<Measurements> {
        let measured = |&(clock, _)| Ok((clock, self.clocks.measure(self.main, clock)?));
        self.before.iter().map(measured).collect()
    }

    /// Returns how often the processes have read the changed clocks.
    fn calls(&self) -> u64 {
        self.before.iter().filter_map(|(clock, _)| self.clocks.calls(*clock).ok()).sum()
    }

    /// Extends the fault to the new main process of a restarted node.
    fn follow(&mut self, main: u32) {
        if !self.change.backwards {
            // It may have read the real monotonic time already, which must not run backwards.
            let catch_up = |shift: Shift| shift.jumped(-shift.at(Clock::Monotonic.now()).min(0));
            let _ = self.clocks.change(Clock::Monotonic, catch_up);
        }
        self.main = main;
        let _ = self.clocks.add(main);
        self.add_processes();
    }

    /// Checks periodically for what the tracer is not notified of, such as new processes.
    fn look(&mut self) {
        // The count of a program is lost when it executes another, unless it was read before.
        self.calls();
        let _ = self.clocks.inspect();
        self.add_processes();
    }

    /// Adds the processes of the node that do not see its clocks yet. The tracer reports a failure.
    fn add_processes(&mut self) {
        for _ in 0..PASSES {
            let known = BTreeSet::from_iter(self.clocks.processes().unwrap_or_default());
            let new = &(&kernel::descendants(self.main) - &known) - &self.failed;
            // The pid of a main process that has ended may belong to anybody.
            if new.is_empty() || !known.contains(&self.main) {
                return;
            }
            self.failed.extend(new.into_iter().filter(|pid| self.clocks.add(*pid).is_err()));
        }
    }
}

fn clocks_of(which: WhichClocks) -> &'static [Clock] {
    match which {
        WhichClocks::Wall => &[Clock::Wall],
        WhichClocks::Monotonic => &[Clock::Monotonic],
        WhichClocks::Both => &[Clock::Wall, Clock::Monotonic],
    }
}
