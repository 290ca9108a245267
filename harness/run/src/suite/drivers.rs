//! Schedules the commands that run under faults.

use std::ops::Range;
use std::sync::Arc;

use faultline_base::random::{Random, stream};
use faultline_systems::system_file::suite::{Command, Prefix};
use tokio::sync::{Mutex, RwLock};
use tokio::task::JoinSet;
use tokio::time::{Interval, MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::SuiteRunner;
use crate::traffic::Recovery;

/// Commands that several clients take turns with.
struct Pool {
    deck: Mutex<Deck>,
    /// Serial drivers lock it for writing, so that they run alone. All others lock it for reading.
    turn: RwLock<()>,
}

/// Deals every command once, in random order, before any is repeated.
struct Deck {
    all: Vec<Command>,
    /// The commands that were not yet dealt in this round.
    left: Vec<Command>,
    random: Random,
    /// Limits the rate at which commands start.
    pace: Interval,
}

impl SuiteRunner {
    /// Starts drivers until `stop`, and waits for those that still run.
    pub(crate) async fn drive(self: Arc<Self>, seed: u64, stop: CancellationToken) {
        self.traffic.recovery(Recovery::begin);
        let _idle = AbortOnDropHandle::new(tokio::spawn(self.clone().record_idle_times()));
        let mut clients = JoinSet::new();
        // Drivers share one pool, and the `anytime_` commands have another.
        for prefixes in [&[Prefix::Parallel, Prefix::Serial][..], &[Prefix::Anytime]] {
            let Some(pool) = self.pool(prefixes, seed) else { continue };
            let all = self.clients_of(prefixes[0]);
            for first in all.clone().take(self.clients) {
                let own = (first..all.end).step_by(self.clients).collect();
                clients.spawn(self.clone().repeat(pool.clone(), own, stop.clone()));
            }
        }
        for singleton in self.suite.with(&[Prefix::Singleton]) {
            self.run_once(singleton, &self.drivers).await;
        }
        clients.join_all().await;
    }

    /// Returns the numbers of the clients that run a kind of command.
    pub(super) fn clients_of(&self, prefix: Prefix) -> Range<usize> {
        match prefix {
            Prefix::Anytime if self.outline.has_drivers => self.turns..self.turns + 1,
            _ => 0..self.turns,
        }
    }

    /// Creates the pool of the commands with these prefixes. None if there are no such commands.
    fn pool(&self, prefixes: &[Prefix], seed: u64) -> Option<Arc<Pool>> {
        let all: Vec<_> = self.suite.with(prefixes).into_iter().cloned().collect();
        let random = stream(seed, all.first()?.prefix.f());
        let mut pace = interval(self.interval);
        pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let deck = Mutex::new(Deck { all, left: Vec::new(), random, pace });
        Some(Arc::new(Pool { deck, turn: RwLock::new(()) }))
    }

    /// Runs clients in turns, which execute commands from the pool until `stop`.
    async fn repeat(
        self: Arc<Self>,
        pool: Arc<Pool>,
        clients: Vec<usize>,
        stop: CancellationToken,
    ) {
        for client in clients.into_iter().cycle() {
            let next = async {
                let mut deck = pool.deck.lock().await;
                deck.pace.tick().await;
                self.take_untried(&deck.all, client).unwrap_or_else(|| deck.deal())
            };
            let Some(command) = stop.run_until_cancelled(next).await else { return };
            // The two guards differ in type, so a pair holds whichever was taken.
            let _turn = match command.prefix {
                Prefix::Serial => (None, Some(pool.turn.write().await)),
                _ => (Some(pool.turn.read().await), None),
            };
            let is_over = stop.is_cancelled()
                || self.drivers.kill.is_cancelled()
                || !self.may_start(&command);
            if !is_over && let Some(job) = self.job(&command, client, &self.drivers) {
                job.run().await;
            }
        }
    }
}

impl Deck {
    /// Returns a command with its nodes in random order.
    fn deal(&mut self) -> Command {
        if self.left.is_empty() {
            self.left.clone_from(&self.all);
            self.random.shuffle(&mut self.left);
        }
        let mut command = self.left.pop().expect("a pool has commands");
        self.random.shuffle(&mut command.nodes);
        command
    }
}
