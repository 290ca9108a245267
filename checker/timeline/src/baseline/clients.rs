//! Counts the operations of the clients into windows.

use std::collections::BTreeMap;
use std::sync::Arc;

use checker_base::history::Cause;

use super::EXTRA_WAIT;
use super::situation::Role;
use super::tally::{Group, Tally, Window};

/// An operation, as its client begins it.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// No two open operations have the same.
    pub id: u64,
    /// See [`checker_base::history::operation_kind`].
    pub kind: &'a str,
    pub key: Option<&'a str>,
    pub node: Option<&'a str>,
}

/// How an operation has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    Ok,
    /// It certainly had no effect.
    Fail(Cause),
    Info(Cause),
}

#[derive(Debug, Default)]
pub(super) struct Clients {
    open: BTreeMap<u64, Open>,
    /// The window that is being counted, if it is calm.
    counting: Option<Counting>,
    /// By kind: how followers have treated operations while the baseline was measured.
    followers: BTreeMap<Arc<str>, Tally>,
    kinds: BTreeMap<Arc<str>, LastEndings>,
}

/// How the latest operations of a kind have ended.
#[derive(Debug, Default)]
struct LastEndings {
    /// When the latest one began that was served.
    served_from: Option<u64>,
    /// When the latest one failed that a node should have served.
    failed_at: Option<u64>,
}

#[derive(Debug)]
struct Open {
    target: Target,
    began: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Target {
    kind: Arc<str>,
    key: Option<Arc<str>>,
    node: Option<Arc<str>>,
    role: Role,
}

#[derive(Debug)]
struct Counting {
    /// When the calm time began. The fault may be why an earlier request fails.
    calm_from: u64,
    from: u64,
    tallies: BTreeMap<Target, Tally>,
}

impl Clients {
    pub(super) fn begin(&mut self, time: u64, request: Request<'_>, role: Role) {
        let Request { kind, key, node, .. } = request;
        let target = Target {
            kind: kind.into(),
            key: key.map(Into::into),
            node: node.map(Into::into),
            role,
        };
        self.open.insert(request.id, Open { target, began: time });
    }

    pub(super) fn end(&mut self, time: u64, id: u64, ending: Ending) {
        let Some(Open { target, began }) = self.open.remove(&id) else { return };
        let last = self.kinds.entry(target.kind.clone()).or_default();
        match ending {
            Ending::Ok | Ending::Fail(Cause::State) => {
                last.served_from = last.served_from.max(Some(began));
            }
            Ending::Fail(Cause::Planned) | Ending::Info(Cause::Planned) => {}
            _ if target.role == Role::Server => last.failed_at = Some(time),
            _ => {}
        }

        let Some(counting) = &mut self.counting else { return };
        let is_transaction = matches!(&*target.kind, "txn" | "transfer");
        let tally = counting.tallies.entry(target).or_default();
        tally.waited += time.saturating_sub(began.max(counting.from));
        if began < counting.calm_from {
            return;
        }
        match ending {
            Ending::Ok | Ending::Fail(Cause::State) => {
                let latency = time.saturating_sub(began).max(1);
                tally.served += 1;
                tally.log_latencies += (latency as f64).ln();
                tally.slowest = tally.slowest.max(latency);
            }
            Ending::Fail(Cause::Planned) | Ending::Info(Cause::Planned) => {}
            Ending::Fail(Cause::Error) if is_transaction => tally.aborted += 1,
            Ending::Fail(cause) | Ending::Info(cause) => {
                tally.errors += 1;
                tally.timeouts += u64::from(cause == Cause::Timeout);
            }
        }
    }

    /// See [`super::Tracker::lacks_kind`]. A single failure is forgotten before a wait can end.
    pub(super) fn lacks_kind(&self, now: u64) -> bool {
        let Some(Counting { calm_from, .. }) = self.counting else { return false };
        self.kinds.iter().any(|(kind, last)| {
            let has_stopped = last.served_from.is_some_and(|began| began < calm_from);
            let has_failed = last.failed_at >= Some(calm_from.max(now.saturating_sub(EXTRA_WAIT)));
            let is_open = |open: &Open| open.target.kind == *kind && open.began >= calm_from;
            has_stopped && (has_failed || self.open.values().any(is_open))
        })
    }

    pub(super) fn start_counting(&mut self, time: u64) {
        self.counting = Some(Counting { calm_from: time, from: time, tallies: BTreeMap::new() });
    }

    pub(super) fn stop_counting(&mut self) {
        self.counting = None;
    }

    /// Returns when the current window began.
    pub(super) fn counting_since(&self) -> Option<u64> {
        self.counting.as_ref().map(|counting| counting.from)
    }

    /// Ends the current window, and begins the next. One that `is_baseline` also shows which
    /// operations followers serve.
    pub(super) fn close_window(&mut self, to: u64, is_baseline: bool) -> Option<Window> {
        let counting = self.counting.as_mut()?;
        let from = std::mem::replace(&mut counting.from, to);
        let mut counted = std::mem::take(&mut counting.tallies);
        let calm_from = counting.calm_from;
        for Open { target, began } in self.open.values() {
            let tally = counted.entry(target.clone()).or_default();
            tally.waited = tally.waited.saturating_add(to.saturating_sub(from.max(*began)));
        }

        if is_baseline {
            for (target, tally) in counted.iter().filter(|(it, _)| it.role == Role::Follower) {
                *self.followers.entry(target.kind.clone()).or_default() += *tally;
            }
        }

        let mut tallies = BTreeMap::<Group, Tally>::new();
        // There may be many keys. The targets of each follow one another, so they need no look-up.
        let mut of_keys: Vec<(Group, Tally)> = Vec::new();
        for (target, tally) in counted {
            let Some(tally) = self.without_redirects(&target, tally) else { continue };
            let Target { kind, key, node, .. } = target;
            *tallies.entry(Group::All).or_default() += tally;
            *tallies.entry(Group::Kind(kind.clone())).or_default() += tally;
            if let Some(node) = node {
                for kind in [None, Some(kind.clone())] {
                    *tallies.entry(Group::Node { kind, node: node.clone() }).or_default() += tally;
                }
            }
            if let Some(key) = key {
                let group = Group::Key { kind, key };
                match of_keys.last_mut() {
                    Some((last, sum)) if *last == group => *sum += tally,
                    _ => of_keys.push((group, tally)),
                }
            }
        }
        tallies.append(&mut BTreeMap::from_iter(of_keys));
        let open =
            self.open.values().filter(|it| it.began >= calm_from && self.is_owed(&it.target));
        let longest_open = open.map(|open| to.saturating_sub(open.began)).max().unwrap_or(0);
        Some(Window { from, to, tallies, longest_open })
    }

    /// Whether a node should serve a request. A follower should if followers served most operations
    /// of that kind before the faults.
    fn is_owed(&self, target: &Target) -> bool {
        match target.role {
            Role::Server => true,
            Role::Follower => {
                self.followers.get(&target.kind).is_some_and(|it| 2 * it.served > it.ended())
            }
            Role::Outside => false,
        }
    }

    /// A follower's redirect is no error, however its server words that.
    fn without_redirects(&self, target: &Target, tally: Tally) -> Option<Tally> {
        if self.is_owed(target) {
            return Some(tally);
        }
        let has_served = target.role == Role::Follower && tally.served > 0;
        has_served.then_some(Tally { aborted: 0, errors: 0, timeouts: 0, ..tally })
    }
}
