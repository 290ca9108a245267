//! Levels that put moments in one order: the commits of all transactions, and the snapshots from
//! which they read. A version was committed before every snapshot that shows it, and after every
//! snapshot that lacks it.

use super::super::budget::LimitReached;
use super::super::graph::{Next, components};
use super::super::rows::Rows;
use super::super::versions::NONE;
use super::conflict::{Attempt, Conflict, Link};
use super::facts::{Facts, Read};

/// When transactions read, and what that guarantees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Snapshots {
    /// Every read has a snapshot of its own, none older than the last.
    EachRead,
    /// All reads of a transaction have one snapshot.
    Shared,
    /// Transactions read at the moment of their commit.
    AtCommit,
    /// Transactions read at the moment of their commit, but only writers share one order. Each
    /// read-only transaction must fit into that order by itself.
    AtCommitOfUpdates,
}

/// Finds moments that must precede each other in a circle.
pub(super) fn conflicts(
    snapshots: Snapshots,
    attempt: &mut Attempt<'_>,
) -> Result<Vec<Conflict>, LimitReached> {
    let facts = attempt.facts;
    let is_late = |read: &&Read| !attempt.order.missed(read).is_empty();
    let late: Vec<Read> = facts.reads.all().iter().filter(is_late).copied().collect();
    if late.is_empty() {
        // The order of the commits explains every read.
        return Ok(vec![]);
    }
    let timeline = Timeline::of(snapshots, attempt);
    let component = components(timeline.after.len(), |moment, at| {
        timeline.after.row(moment).get(at).map_or(Next::End, |step| Next::Node(step.to))
    });
    let mut walk = Walk { met: vec![0; 2 * component.len()], round: 0, queue: vec![] };
    let mut covered = vec![false; component.len()];
    let mut conflicts = Vec::new();

    // A read precedes the first write that it missed, so a path from that write back to the read
    // closes a cycle. One conflict for each component is enough.
    for read in late {
        let start = attempt.order.missed(&read)[0];
        let goal = timeline.moment_of(facts, &read);
        let of_both = component[start as usize];
        let is_covered = covered[of_both as usize];
        if of_both == component[goal as usize] && !is_covered {
            let found = walk.find(&timeline, &component, start, goal, attempt)?;
            covered[of_both as usize] = found.is_some();
            conflicts.extend(found.map(|mut conflict| {
                conflict.push(Link::miss(facts, &read, start));
                conflict
            }));
        }
    }
    Ok(conflicts)
}

/// A moment that comes later, and the dependency that proves it; nothing within a transaction.
#[derive(Clone, Copy)]
struct Step {
    to: u32,
    link: Option<Link>,
}

/// The commit of each node has its number. The snapshots follow.
struct Timeline {
    snapshots: Snapshots,
    after: Rows<Step>,
}

impl Timeline {
    fn of(snapshots: Snapshots, attempt: &Attempt<'_>) -> Self {
        let facts = attempt.facts;
        let count = match snapshots {
            Snapshots::EachRead => facts.len() + facts.reads.all().len(),
            Snapshots::Shared => 2 * facts.len(),
            Snapshots::AtCommit | Snapshots::AtCommitOfUpdates => facts.len(),
        };
        let mut timeline = Self { snapshots, after: Rows::default() };
        let mut steps = Vec::new();
        for node in 0..facts.len() as u32 {
            timeline.within(facts, node, &mut steps);
            timeline.between(attempt, node, &mut steps);
        }
        timeline.after = Rows::of(count, steps.iter().copied());
        timeline
    }

    /// Returns the moment at which a read took place.
    fn moment_of(&self, facts: &Facts, read: &Read) -> u32 {
        if self.snapshots != Snapshots::EachRead {
            return self.begin(facts, read.reader);
        }
        let reads = facts.reads.range(read.reader);
        let of_reader = facts.reads.row(read.reader);
        let place = of_reader.partition_point(|other| other.at < read.at);
        (facts.len() + reads.start + place) as u32
    }

    /// Returns the first moment of a node.
    fn begin(&self, facts: &Facts, node: u32) -> u32 {
        match self.snapshots {
            Snapshots::EachRead => match facts.reads.row(node).first() {
                Some(first) => self.moment_of(facts, first),
                None => node,
            },
            Snapshots::Shared => facts.len() as u32 + node,
            Snapshots::AtCommit | Snapshots::AtCommitOfUpdates => node,
        }
    }

    /// Adds the order of the moments of one transaction.
    fn within(&self, facts: &Facts, node: u32, steps: &mut Vec<(u32, Step)>) {
        let mut last = self.begin(facts, node);
        let moments = facts.reads.row(node).iter().map(|read| self.moment_of(facts, read));
        for moment in moments.chain([node]).filter(|moment| *moment != last).collect::<Vec<_>>() {
            steps.push((last, Step { to: moment, link: None }));
            last = moment;
        }
    }

    /// Adds the dependencies on a transaction and its reads.
    fn between(&self, attempt: &Attempt<'_>, node: u32, steps: &mut Vec<(u32, Step)>) {
        let facts = attempt.facts;
        let order = attempt.order;
        let mut add = |from, to, link| steps.push((from, Step { to, link: Some(link) }));
        for read in facts.reads.row(node) {
            let moment = self.moment_of(facts, read);
            if read.source != NONE {
                add(read.source, moment, Link::read(read));
            }
            if let Some(next) = order.overwriters(read).iter().find(|writer| **writer != node) {
                add(moment, *next, Link::miss(facts, read, *next));
            }
        }
        for write in facts.writes.row(node) {
            let Some(before) = order.version_before(write.key, node) else { continue };
            add(before, node, Link::overwrite(facts, write.key, before, node));
        }
        let before = facts.previous[node as usize];
        if before != NONE {
            add(before, self.begin(facts, node), Link::process(before, node));
        }
    }

    /// Whether a node has no place in the common order.
    fn is_apart(&self, facts: &Facts, moment: u32) -> bool {
        self.snapshots == Snapshots::AtCommitOfUpdates && facts.writes.row(moment).is_empty()
    }
}

/// A breadth-first search along the timeline.
struct Walk {
    /// The last round in which each moment was met, with and without a node that has no place in
    /// the common order.
    met: Vec<u32>,
    round: u32,
    queue: Vec<Visit>,
}

/// A moment that the search has reached.
#[derive(Clone, Copy)]
struct Visit {
    moment: u32,
    /// How many nodes on the path have no place in the common order: 0 or 1.
    apart: u32,
    /// The index in the queue of the previous visit, or [`NONE`].
    before: u32,
    /// The dependency that led here, if any.
    link: Option<Link>,
}

impl Walk {
    /// Finds a shortest path from one moment to another within a component. At most one node on it
    /// may have no place in the common order, so that a transaction that only reads is checked
    /// without others of its kind.
    fn find(
        &mut self,
        timeline: &Timeline,
        component: &[u32],
        start: u32,
        goal: u32,
        attempt: &mut Attempt<'_>,
    ) -> Result<Option<Conflict>, LimitReached> {
        let facts = attempt.facts;
        self.round += 1;
        self.queue.clear();
        let apart = u32::from(timeline.is_apart(facts, goal));
        self.queue.push(Visit { moment: start, apart, before: NONE, link: None });
        let mut at = 0;
        while let Some(Visit { moment, apart, .. }) = self.queue.get(at).copied() {
            if moment == goal {
                return Ok(Some(self.path(at as u32)));
            }
            for step in timeline.after.row(moment) {
                attempt.step()?;
                let is_counted = step.to != goal && timeline.is_apart(facts, step.to);
                let apart = apart + u32::from(is_counted);
                if apart > 1 || component[step.to as usize] != component[goal as usize] {
                    continue;
                }
                let met = &mut self.met[(2 * step.to + apart) as usize];
                if std::mem::replace(met, self.round) != self.round {
                    self.queue.push(Visit {
                        moment: step.to,
                        apart,
                        before: at as u32,
                        link: step.link,
                    });
                }
            }
            at += 1;
        }
        Ok(None)
    }

    fn path(&self, mut at: u32) -> Conflict {
        let mut path = Vec::new();
        while at != NONE {
            let Visit { before, link, .. } = self.queue[at as usize];
            path.extend(link);
            at = before;
        }
        path.reverse();
        path
    }
}
