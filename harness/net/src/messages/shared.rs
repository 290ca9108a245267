//! All directed links of a run at the level of messages, as the tasks of the run share them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use faultline_spec::workload::{MessageKind, Messages};
use tokio::sync::{Notify, mpsc};

use super::link::{MessageCounters, MessageLink, Occurrence};
use super::{Journal, Message};
use crate::LinkName;
use crate::engine::Gone;

/// The links between all pairs of nodes, with their faults, their late messages and those who watch
/// them.
#[derive(Debug)]
pub struct MessageLinks {
    links: BTreeMap<LinkName, Arc<SharedLink>>,
    journal: Journal,
    next_watch: AtomicU64,
    /// Whether any link may have an active fault or a late message.
    is_disturbed: AtomicBool,
    /// Signals that a message may be due now, or earlier than before.
    changed: Notify,
}

/// One directed link.
#[derive(Debug)]
struct SharedLink(Mutex<LinkState>);

#[derive(Debug)]
struct LinkState {
    link: MessageLink,
    watchers: BTreeMap<u64, mpsc::UnboundedSender<LinkName>>,
}

impl LinkState {
    fn notify_watchers(&mut self, name: &LinkName, message: &Message) {
        for watch in self.link.watched(message.kind) {
            if let Some(watcher) = self.watchers.get(&watch) {
                let _ = watcher.send(name.clone());
            }
        }
    }
}

impl SharedLink {
    fn lock(&self) -> MutexGuard<'_, LinkState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl MessageLinks {
    /// Creates the links between all pairs of nodes.
    pub fn new(nodes: &[String], seed: u64, journal: Journal) -> Self {
        let pairs = nodes.iter().flat_map(|from| nodes.iter().map(move |to| (from, to)));
        let link = |(from, to): (&String, &String)| {
            let link = MessageLink::new(seed, from, to);
            let state = LinkState { link, watchers: BTreeMap::new() };
            ((from.clone(), to.clone()), Arc::new(SharedLink(Mutex::new(state))))
        };
        Self {
            links: pairs.filter(|(from, to)| from != to).map(link).collect(),
            journal,
            next_watch: AtomicU64::new(0),
            is_disturbed: AtomicBool::new(false),
            changed: Notify::new(),
        }
    }

    /// Records a message that a node sent, and decides whether it passes now. If not, it is lost or
    /// due later. `frame` is what [`Self::due`] will return of it.
    pub fn offer(&self, name: &LinkName, message: &Message, frame: &[u8]) -> bool {
        self.decide(name, message, frame).is_ok()
    }

    /// Like [`Self::offer`], but reports why a message does not pass now.
    pub fn decide(&self, name: &LinkName, message: &Message, frame: &[u8]) -> Result<(), Gone> {
        self.decide_sent(None, name, message, frame)
    }

    /// Like [`Self::decide`], for a message that was `sent` earlier and has reached its receiver
    /// now.
    pub fn decide_sent(
        &self,
        sent: Option<Duration>,
        name: &LinkName,
        message: &Message,
        frame: &[u8],
    ) -> Result<(), Gone> {
        let mut state = self.links[name].lock();
        state.notify_watchers(name, message);
        let now = self.journal.now();
        let (passes, fate) = state.link.arrive(message, frame, now);
        self.journal.note(now, sent, name, message, fate);
        if !state.link.is_idle() {
            self.mark_disturbed();
        }
        passes
    }

    /// Records a message that is carried elsewhere, so that no fault can affect it.
    pub(crate) fn observe(&self, name: &LinkName, message: &Message) {
        self.links[name].lock().notify_watchers(name, message);
        self.journal.note(self.journal.now(), None, name, message, None);
    }

    /// Records a message that no fault on single messages can affect, and its fate.
    pub fn note(
        &self,
        sent: Option<Duration>,
        name: &LinkName,
        message: &Message,
        fate: Option<&str>,
    ) {
        self.journal.note(self.journal.now(), sent, name, message, fate);
    }

    /// Returns the delayed, held and duplicated frames that are due, with their links.
    pub fn due(&self) -> Vec<(LinkName, Vec<u8>)> {
        let mut due = Vec::new();
        if !self.is_disturbed.swap(false, Ordering::Relaxed) {
            return due;
        }
        let now = self.journal.now();
        let mut is_disturbed = false;
        for (name, link) in &self.links {
            let link = &mut link.lock().link;
            for late in link.due(now) {
                self.journal.note_late(name, &late);
                due.push((name.clone(), late.frame));
            }
            is_disturbed |= !link.is_idle();
        }
        // Another task may have set the flag meanwhile, so it must not be overwritten.
        self.is_disturbed.fetch_or(is_disturbed, Ordering::Relaxed);
        due
    }

    /// Passes on late frames whenever they are due.
    pub async fn deliver(&self, pass_on: impl Fn(LinkName, Vec<u8>)) {
        loop {
            for (link, frame) in self.due() {
                pass_on(link, frame);
            }
            let changed = self.changed.notified();
            match self.next_due() {
                None => changed.await,
                Some(due) => {
                    let wait = due.saturating_sub(self.journal.now());
                    let _ = tokio::time::timeout(wait, changed).await;
                }
            }
        }
    }

    /// Activates a fault on the given links.
    pub fn begin(&self, fault: &str, links: &[LinkName], rule: &Messages) {
        for name in links {
            self.links[name].lock().link.begin(fault, rule, self.journal.now());
        }
        self.mark_disturbed();
    }

    /// Ends a fault, releases the messages that it held, and returns its counters by link.
    pub fn end(&self, fault: &str) -> BTreeMap<LinkName, MessageCounters> {
        let now = self.journal.now();
        let end = |link: &SharedLink| link.lock().link.end(fault, now);
        let links = self.links.iter();
        let ended = links.filter_map(|(name, link)| Some((name.clone(), end(link)?))).collect();
        self.mark_disturbed();
        ended
    }

    /// Watches for certain messages on any of the given links.
    pub fn watch(&self, links: &[LinkName], which: &Occurrence) -> MessageWatch {
        let id = self.next_watch.fetch_add(1, Ordering::Relaxed);
        let (sender, seen) = mpsc::unbounded_channel();
        let links: Vec<_> = links.iter().map(|name| self.links[name].clone()).collect();
        for link in &links {
            let mut state = link.lock();
            state.link.watch(id, which.clone());
            state.watchers.insert(id, sender.clone());
        }
        MessageWatch { id, links, seen }
    }

    /// Returns how many messages of each kind were sent on the given links so far.
    pub fn arrived(&self, links: &[LinkName]) -> BTreeMap<MessageKind, u64> {
        self.journal.arrived(links)
    }

    /// Completes the record of the messages.
    pub fn finish(&self) {
        self.journal.finish();
    }

    /// Returns when the next late message is due.
    fn next_due(&self) -> Option<Duration> {
        self.links.values().filter_map(|link| link.lock().link.next_due()).min()
    }

    /// Records that a message may become due, and wakes the task in [`Self::deliver`].
    fn mark_disturbed(&self) {
        self.is_disturbed.store(true, Ordering::Relaxed);
        self.changed.notify_one();
    }
}

/// A watch for certain messages. Dropping it cancels the watch.
#[derive(Debug)]
pub struct MessageWatch {
    id: u64,
    links: Vec<Arc<SharedLink>>,
    seen: mpsc::UnboundedReceiver<LinkName>,
}

impl MessageWatch {
    /// Waits for the next matching message and returns its link.
    pub async fn seen(&mut self) -> Option<LinkName> {
        self.seen.recv().await
    }

    /// Takes all matching messages that have not been waited for yet. Returns their number at once.
    pub fn take_seen(&mut self) -> u64 {
        std::iter::from_fn(|| self.seen.try_recv().ok()).count() as u64
    }
}

impl Drop for MessageWatch {
    fn drop(&mut self) {
        for link in &self.links {
            let mut state = link.lock();
            state.link.unwatch(self.id);
            state.watchers.remove(&self.id);
        }
    }
}
